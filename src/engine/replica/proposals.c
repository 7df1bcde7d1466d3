/*
 * proposals.c - queues submitted writes, and proposes them here or forwards them to the leader.
 * Writes that accumulate while the core's window is full share the next slot (A7).
 */
#include "base/check.h"
#include "base/extremes.h"
#include "base/level.h"
#include "engine/kv/response_limit.h"
#include "engine/kv/store/member_table.h"
#include "engine/paxos/log_time.h"
#include "engine/paxos/sync_times.h"
#include "engine/replica/internal.h"
#include "engine/replica/origin.h"

enum {
    ASK_AGAIN_BEATS = 4,      // heartbeats between requests for an empty slot
    UNLOGGED_MS = 500,        // a new leader loses this plus a round: under 1 s (K2)
    GATHER_MS = 2,            // after a proposal: the longest wait of a small batch
    GATHER_BYTES = 32 * 1024, // a larger batch costs far more than its slot
};

struct write_item *replica_new_write(struct replica *replica,
                                     const struct command *command,
                                     uint64_t request_id)
{
    const struct command_origin origin = {
        .member_index = replica->settings.core.member_index,
        .boot = replica->settings.core.boot,
        .request_id = request_id,
    };
    return write_quota_new_item(replica, &origin, command);
}

void replica_submit(struct replica *replica, struct write_item *item)
{
    write_queue_push(&replica->writes, item);
}

void replica_withdraw(struct replica *replica, struct write_item *item)
{
    if (item->state == WRITE_QUEUED) {
        write_queue_remove(&replica->writes, item);
    } else if (item->state != WRITE_IDLE) {
        inflight_withdraw(&replica->inflight, item);
    }
}

void replica_end_write(struct replica *replica, struct write_item **item)
{
    const bool is_applied = (*item)->origin.request_id == replica->backlog.reported_id;
    if ((*item)->state == WRITE_PROPOSED && !is_applied) { // its growth may still come
        store_shares_release_at(&replica->growth.shares, &(*item)->charge,
                                replica->view.length);
    }
    replica_withdraw(replica, *item);
    write_quota_end_item(replica, item);
}

bool replica_has_queued_writes(const struct replica *replica)
{
    return replica->writes.own_count > 0;
}

/* ---- proposing ---- */

/* The first `count` items of the queue are in the log now, which decides their outcome. */
static void note_proposed(struct replica *replica, cs_slot slot, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        struct write_item *item = TAILQ_FIRST(&replica->writes.items);
        write_queue_remove(&replica->writes, item);
        if (item->is_foreign) {
            store_shares_release_at(&replica->growth.shares, &item->charge, slot);
            write_item_destroy(&replica->writes, &item);
        } else {
            inflight_add(&replica->inflight, item, WRITE_PROPOSED,
                         replica->view.promised);
        }
    }
}

/* On slow disks the window must last for two syncs, or writes would wait for a third (A7). */
static uint64_t find_gather_ms(const struct replica *replica)
{
    const struct paxos_settings *core = &replica->settings.core;
    uint64_t disks_ms = paxos_stall_ms(replica->core) - core->stall_ms;
    return GATHER_MS + disks_ms / 2 / core->window_entries;
}

/* Proposes one slot. Returns false if the core accepts none now. */
static bool propose_batch(struct replica *replica)
{
    // A forwarded command is proposed only under the ballot that its frame named (forward.c).
    CHECK(replica->writes.foreign_count == 0 ||
          ballot_is(replica->forwarding.taken_ballot, replica->view.promised));
    struct write_pack pack = write_queue_pack(&replica->writes, &replica->settings);
    cs_slot slot = effects_propose(replica, &replica->writes.builder.bytes,
                                   pack.members_mask | replica->inflight.slot_members);
    if (slot == 0) {
        return false;
    }
    CHECK(slot > replica->applied);
    renewals_note_proposed(replica, slot, pack.count);
    note_proposed(replica, slot, pack.count);
    catch_up_note_proposed(&replica->saving.catch_up, pack.payload.bytes);
    replica->inflight.slot_members = 0;
    replica->gather_until_ms = replica->now_ms + find_gather_ms(replica);
    return true;
}

/*
 * Each slot costs messages and syncs, so a busy leader lets a small batch grow until a slot is
 * decided. The time limit keeps a long round trip from adding to the latency (A7).
 */
static bool is_gathering(const struct replica *replica)
{
    const struct replica_settings *settings = &replica->settings;
    const struct write_queue *queue = &replica->writes;
    uint64_t in_flight = replica->view.length - replica->view.decided;
    return settings->eager_slots_max > 0 && in_flight >= settings->eager_slots_max &&
           replica->now_ms < replica->gather_until_ms && !TAILQ_EMPTY(&queue->items) &&
           queue->own_count + queue->foreign_count < settings->batch_commands_max &&
           queue->bytes < GATHER_BYTES && queue->bytes < settings->batch_bytes_max;
}

uint64_t proposals_next_batch_ms(const struct replica *replica)
{
    return is_gathering(replica) ? replica->gather_until_ms : UINT64_MAX;
}

static void propose_queue(struct replica *replica)
{
    while (
        (!TAILQ_EMPTY(&replica->writes.items) || replica->inflight.slot_members != 0) &&
        replica->view.can_propose && replica->backlog.count == 0) {
        if (is_gathering(replica) || catch_up_delays_writes(&replica->saving.catch_up) ||
            !propose_batch(replica)) {
            return;
        }
    }
}

/* ---- the cluster level (K3) ---- */

/* The highest level that all members support. One that is unheard supports LEVEL_BASE. */
static uint32_t find_common_level(const struct replica *replica)
{
    uint32_t common = UINT32_MAX;
    for (uint32_t member = 0; replica->view.members >> member != 0; member++) {
        if (mask_has(replica->view.members, member)) {
            uint32_t level = paxos_member_of(replica->core, member).level;
            common = level < common ? level : common;
        }
    }
    return common > LEVEL_BASE ? common : LEVEL_BASE;
}

/* True while an increase is in flight. One of an earlier ballot may have been replaced. */
static bool is_raising_level(const struct replica *replica)
{
    return ballot_is(replica->levels.ballot, replica->view.promised) &&
           replica->applied < replica->levels.proposed_slot;
}

/* On a leader: proposes an increase if the state is below the common level. */
static void maybe_raise_level(struct replica *replica)
{
    const struct paxos_view *view = &replica->view;
    if (!view->can_propose || is_raising_level(replica) ||
        replica->applied < view->decided) {
        return;
    }
    uint32_t level = find_common_level(replica);
    if (level > kv_level(replica->kv)) {
        replica->levels.ballot = view->promised;
        replica->levels.proposed_slot = effects_propose_level(replica, level);
    }
}

bool replica_awaits_level(const struct replica *replica)
{
    uint32_t leader = replica->view.leader_index;
    if (kv_level(replica->kv) >= LEVEL_BASE) {
        return false;
    }
    if (replica_is_candidate(replica)) {
        return !is_raising_level(replica);
    }
    // A leader of the last release has a lower base level, at which it would log the command.
    return leader == NO_MEMBER ||
           paxos_member_of(replica->core, leader).level <= LEVEL_BASE;
}

bool replica_supports(const struct replica *replica, const struct command *command)
{
    uint64_t level = larger(kv_level(replica->kv), LEVEL_BASE);
    return level >= LEVEL_OWN || level >= kv_level_needed(replica->kv, command);
}

/* ---- the jump after an adoption (M8), or after an order to begin empty (C10) ---- */

static uint64_t chosen_jump(const struct replica *replica)
{
    return replica->settings.has_jump ? replica->settings.jump : ORIGIN_JUMP_BY_CLOCK;
}

/* 0 once the state has a revision. */
static uint64_t find_first_revision(const struct replica *replica)
{
    return kv_revision(replica->kv) == 0
               ? origin_first_revision(paxos_config_of(replica->core)->cluster_id)
               : 0;
}

bool replica_must_jump(const struct replica *replica)
{
    return (replica->view.needs_jump && chosen_jump(replica) != 0) ||
           (replica->view.role == PAXOS_LEADER && find_first_revision(replica) != 0);
}

/* The revision after an adoption; 0: the clock is not set. */
static uint64_t find_jump_end(const struct replica *replica)
{
    const struct replica_settings *settings = &replica->settings;
    uint64_t revision = larger(kv_revision(replica->kv), find_first_revision(replica));
    if (settings->has_jump) {
        uint64_t room = minus(ORIGIN_REVISION_MAX, revision);
        return revision + smaller(settings->jump, room);
    }
    uint64_t wall_us = settings->wall_us != nullptr ? settings->wall_us() : 0;
    return origin_is_clock_set(wall_us) ? origin_next_revision(revision, wall_us) : 0;
}

static struct jump plan_adoption(const struct replica *replica)
{
    // Members that run as etcd have entries in that table, and take no root token.
    const enum kv_credentials doubtful = origin_find_doubtful(
        (struct origin_loss){.jump = chosen_jump(replica),
                             .is_lone = mask_count(replica->view.members) == 1,
                             .has_root_token = replica->settings.has_root_token &&
                                               kv_member_table(replica->kv)->count == 0});
    return (struct jump){find_jump_end(replica), kv_has_credentials(replica->kv, doubtful)
                                                     ? doubtful
                                                     : KV_NO_CREDENTIALS};
}

/* The jump starts from the revision at the end of the log, so it waits until that is applied. */
static void maybe_jump(struct replica *replica)
{
    if (!replica_must_jump(replica) || !replica->view.can_propose ||
        replica->applied < replica->view.length) {
        return;
    }
    const struct jump jump =
        replica->view.needs_jump
            ? plan_adoption(replica)
            : (struct jump){.revision = find_first_revision(replica)};
    if (jump.revision != 0) {
        struct cs_buffer payload = {};
        jump_pack(&payload, jump);
        replica->levels.ballot = replica->view.promised; // a jump raises the level, too
        replica->levels.proposed_slot = effects_propose(replica, &payload, 0);
    }
}

/* ---- the capacity for stored responses (X9) ---- */

/* Only one is in flight at a time, like an increase of the level. */
static void maybe_log_capacity(struct replica *replica)
{
    if (!replica->view.can_propose || is_raising_level(replica) ||
        kv_idempotency_bytes(replica->kv) == 0 || space_is_for_deletes(replica)) {
        return;
    }
    const uint64_t own_bytes = replica->settings.responses_limit_bytes;
    const uint64_t bytes = response_limit_choose(
        replica->kv, own_bytes != 0 ? own_bytes : replica_state_limit(replica).bytes_max);
    if (bytes != 0) {
        struct cs_buffer payload = {};
        capacity_pack(&payload, bytes);
        replica->levels.ballot = replica->view.promised;
        replica->levels.proposed_slot = effects_propose(replica, &payload, 0);
    }
}

/* ---- end of a turn ---- */

/*
 * Refuses the queued writes. They are not in flight, so they are certainly not applied. The
 * observer may submit a write again, which keeps their order.
 */
static void refuse_queue(struct replica *replica, enum cs_status status)
{
    for (uint32_t left = replica->writes.own_count; left > 0; left--) {
        struct write_item *item = TAILQ_FIRST(&replica->writes.items);
        CHECK(!item->is_foreign);
        write_queue_remove(&replica->writes, item);
        replica->observer.write_refused(replica->observer.context,
                                        item->origin.request_id, status);
    }
}

/* True if a key has a TTL, and no slot in flight would advance the log time. */
static bool is_idle_with_ttls(const struct replica *replica)
{
    return kv_next_deadline(replica->kv) != UINT64_MAX && replica->view.can_propose &&
           replica->applied == replica->view.length && replica_hears_quorum(replica);
}

/*
 * An idle leader proposes an empty slot to expire keys, and to record the log time for the next
 * leader (K2). The latter must not use up the space that is reserved for deletes (W6).
 */
static void advance_log_time(struct replica *replica)
{
    bool is_log_old = is_idle_with_ttls(replica) && !space_is_for_deletes(replica) &&
                      paxos_unlogged_ms(replica->core) >= UNLOGGED_MS;
    if (is_log_old || proposals_next_expiry_ms(replica) <= replica->now_ms) {
        replica->inflight.slot_members |= 1u << replica->settings.core.member_index;
    }
}

/* While a TTL runs, the leader logs its time often. A longer silence may be an outage (T3). */
uint64_t replica_log_time_ms(const struct replica *replica)
{
    if (replica->view.role == PAXOS_LEADER) {
        return paxos_log_time(replica->core, replica->now_ms);
    }
    uint64_t passed_ms = replica->now_ms - replica->applied_at_ms;
    // A read can see a part of the next slot (Q1), whose TTLs count from that slot's time.
    return larger(replica->applied_time_ms + smaller(passed_ms, UNLOGGED_MS),
                  replica->backlog.is_begun ? replica->backlog.run.time_ms : 0);
}

uint64_t proposals_next_expiry_ms(const struct replica *replica)
{
    if (!is_idle_with_ttls(replica)) {
        return UINT64_MAX;
    }
    uint64_t deadline_ms = kv_next_deadline(replica->kv);
    uint64_t log_ms = paxos_log_time(replica->core, replica->now_ms);
    if (deadline_ms <= log_ms) {
        return replica->now_ms;
    }
    return space_is_for_deletes(replica) ? UINT64_MAX // log time stands (T5)
                                         : replica->now_ms + (deadline_ms - log_ms);
}

/*
 * Asks for an empty slot if only that can settle writes (inflight.c), if a snapshot is wanted
 * and the log has no slot to save, or to end an adoption (M8).
 */
static void ask_for_slot(struct replica *replica)
{
    struct inflight *inflight = &replica->inflight;
    bool is_needed = inflight_needs_slot(inflight, replica->view.leader, replica->now_ms);
    cs_slot begin = has_restored_base(replica) ? replica->saving.base.slot : 0;
    // Elections and restarts fill the log without adding a slot, and only a newer snapshot compacts
    // it.
    bool is_empty = (replica->applied == begin && replica->saving.is_wanted) ||
                    (replica->applied == replica->saving.base.slot &&
                     (replica->space.budget.wants_snapshot || replica->saving.is_flawed ||
                      (saves_is_erasure_due(replica) && !space_is_for_deletes(replica))));
    is_empty = (is_empty || paxos_config_of(replica->core)->is_adopted != 0) &&
               replica->now_ms >= inflight->ask_at_ms;
    if (!is_needed && !is_empty) {
        return;
    }
    if (replica->view.role == PAXOS_LEADER) {
        inflight->slot_members |= 1u << replica->settings.core.member_index;
    } else if (!forward_ask_slot(replica)) {
        return;
    }
    inflight->ask_at_ms =
        replica->now_ms + (uint64_t)ASK_AGAIN_BEATS * replica->settings.core.heartbeat_ms;
}

void replica_flush_writes(struct replica *replica)
{
    write_quota_flush(replica);
    forward_refuse_orphans(replica);
    forward_check_link(replica);
    enum cs_status refusal = liveness_link_refusal(replica, QUORUM_PATIENCE_MS);
    if (refusal != CS_OK) {
        forward_refuse_all(replica);
        replica->inflight.slot_members = 0;
        refuse_queue(replica, refusal);
        return;
    }
    if (!replica_hears_quorum(replica)) {
        return; // they could not be decided, and a queued write can still be refused
    }
    ask_for_slot(replica);
    advance_log_time(replica);
    if (replica->view.wants_entry) {
        replica->inflight.slot_members |= 1u << replica->settings.core.member_index;
    }
    if (replica_is_candidate(replica)) {
        write_quota_admit_queued(replica);
        renewals_note_queued(replica);
        maybe_jump(replica);
        if (!replica_must_jump(replica)) {
            maybe_raise_level(replica);
            maybe_log_capacity(replica);
            if (!replica_awaits_level(replica)) {
                propose_queue(replica);
            }
        }
        renewals_note_left(replica);
    } else {
        replica->inflight.slot_members = 0;
        if (!replica_awaits_level(replica)) {
            forward_queue(replica);
        }
    }
}
