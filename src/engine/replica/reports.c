/*
 * reports.c - exchanges state reports between the nodes: the digest after each checkpoint, to
 * detect a wrong state (S8), the size limit of the state (S9), and snapshots in progress (S13).
 */
#include "base/extremes.h"
#include "engine/kv/etcd.h"
#include "engine/paxos/member_health.h"
#include "engine/replica/internal.h"

enum {
    CHANGES_MS = 100,       // minimum interval between reports of a new limit
    REPEAT_MS = 10 * 1000,  // without a change, as frames get lost
    RESTART_MS = 60 * 1000, // the disk limit of an unheard node counts this long
};

/* The limit that the memory sets, or the quota. Data that fitted in etcd fits here. */
static uint64_t memory_limit(const struct replica *replica)
{
    const struct replica_settings *settings = &replica->settings;
    uint64_t bytes_max =
        settings->state_bytes_max > 0 ? settings->state_bytes_max : UINT64_MAX;
    uint64_t quota = settings->quota_bytes > 0
                         ? settings->quota_bytes + kv_etcd_quota_bytes(replica->kv)
                         : UINT64_MAX;
    return quota < bytes_max ? quota : bytes_max;
}

void reports_init(struct replica *replica)
{
    const struct replica_settings *settings = &replica->settings;
    struct reports *reports = &replica->reports;
    uint32_t slots = settings->checkpoint_slots;
    checkpoints_init(&reports->checkpoints, slots > 0 ? slots : CHECKPOINT_SLOTS,
                     settings->core.member_index, replica->view.voters);
    for (uint32_t member = 0; member < PAXOS_MEMBERS_MAX; member++) {
        reports->limits[member].bytes_max = UINT64_MAX;
    }
    reports->limits[settings->core.member_index].bytes_max = memory_limit(replica);
}

void reports_set_disk(struct replica *replica, uint64_t bytes_max)
{
    struct state_limit *limit =
        &replica->reports.limits[replica->settings.core.member_index];
    uint64_t memory_max = memory_limit(replica);
    limit->is_for_disk = bytes_max < memory_max;
    limit->is_confined = limit->is_for_disk && replica->space.budget.is_confined;
    limit->bytes_max = limit->is_for_disk ? bytes_max : memory_max;
}

void reports_forget(struct replica *replica, uint32_t member)
{
    struct reports *reports = &replica->reports;
    checkpoints_forget(&reports->checkpoints, member);
    reports->limits[member] = (struct state_limit){.bytes_max = UINT64_MAX};
    reports->reported_mask &= ~(1u << member);
}

bool reports_is_too_small(const struct replica *replica)
{
    uint32_t own = replica->settings.core.member_index;
    return kv_bytes(replica->kv) > replica->reports.limits[own].bytes_max;
}

/* Reports to the other nodes first, so that they can name this one. */
static void halt_outvoted(struct replica *replica, uint32_t peer)
{
    reports_flush(replica);
    set_halt(replica, PAXOS_HALT_OUTVOTED, peer);
}

void reports_note_slot(struct replica *replica)
{
    struct checkpoints *checkpoints = &replica->reports.checkpoints;
    uint32_t own = replica->settings.core.member_index;
    checkpoints->voters = replica->view.voters;
    if (checkpoints_has(checkpoints, replica->applied) &&
        checkpoints_note(checkpoints, own, replica->applied, kv_digest(replica->kv))) {
        halt_outvoted(replica, own);
    }
}

void reports_receive(struct replica *replica, const struct wire_report *report)
{
    struct reports *reports = &replica->reports;
    bool is_confined =
        report->is_for_disk != 0 && report->bytes_max >= WIRE_LIMIT_CONFINED;
    reports->limits[report->from] = (struct state_limit){
        .bytes_max = report->bytes_max - (is_confined ? WIRE_LIMIT_CONFINED : 0),
        .is_confined = is_confined,
        .is_for_disk = report->is_for_disk != 0,
    };
    // A node that has restarted within a heartbeat was never missed, but has forgotten all limits.
    uint64_t boot = paxos_member_of(replica->core, report->from).boot;
    if (boot != reports->boots[report->from]) {
        reports->boots[report->from] = boot;
        reports->reported_mask &= ~(1u << report->from);
    }
    reports->checkpoints.voters = replica->view.voters;
    if (report->slot == WIRE_SLOT_SAVING) {
        reports->peer_saving_ms = replica->now_ms;
    } else if (checkpoints_note(&reports->checkpoints, report->from, report->slot,
                                report->state)) {
        halt_outvoted(replica, report->from);
    }
}

/* ---- sending ---- */

/* The other nodes that are heard. */
static uint32_t others_mask(const struct replica *replica)
{
    return replica->view.heard_mask & ~(1u << replica->settings.core.member_index);
}

static bool has_update(const struct replica *replica, cs_slot slot)
{
    const struct reports *reports = &replica->reports;
    const struct state_limit *limit =
        &reports->limits[replica->settings.core.member_index];
    bool is_new = limit->bytes_max != reports->reported_limit.bytes_max ||
                  limit->is_for_disk != reports->reported_limit.is_for_disk ||
                  limit->is_confined != reports->reported_limit.is_confined ||
                  (others_mask(replica) & ~reports->reported_mask) != 0;
    return slot != reports->reported_slot ||
           replica->now_ms >= reports->reported_ms + (is_new ? CHANGES_MS : REPEAT_MS);
}

static void send_to_all(struct replica *replica, struct wire_report *report)
{
    uint32_t others = others_mask(replica);
    replica->reports.reported_mask = 0;
    for (uint32_t member = 0; member < PAXOS_MEMBERS_MAX; member++) {
        if (mask_has(others, member)) {
            report->to = member;
            replica->reports.reported_mask |= 1u << member;
            wire_pack_report(&replica->output.frame, report);
            output_send_frame(replica, member);
        }
    }
}

void reports_flush(struct replica *replica)
{
    struct reports *reports = &replica->reports;
    const struct paxos_config *config = paxos_config_of(replica->core);
    uint32_t own = replica->settings.core.member_index;
    struct wire_report report = {.from = own, .cluster_id = config->cluster_id};
    report.slot = checkpoints_last(&reports->checkpoints, &report.state);
    for (uint32_t member = 0; member < PAXOS_MEMBERS_MAX; member++) {
        if ((replica->view.heard_mask >> member & 1u) != 0) {
            reports->heard_ms[member] = replica->now_ms;
        }
    }
    reports->reported_mask &= others_mask(replica); // report again to a node that returns
    bool is_member = config->is_joining == 0 && replica->view.role >= PAXOS_FOLLOWER;
    bool reports_saving = saves_is_writing(&replica->saving) &&
                          mask_has(replica->view.voters, own) &&
                          replica->now_ms >= reports->saving_ms + CHORES_REPORT_MS;
    if (!is_member || (!reports_saving && !has_update(replica, report.slot))) {
        return;
    }
    report.bytes_max = reports->limits[own].bytes_max +
                       (reports->limits[own].is_confined ? WIRE_LIMIT_CONFINED : 0);
    report.is_for_disk = reports->limits[own].is_for_disk;
    send_to_all(replica, &report);
    reports->reported_slot = report.slot;
    reports->reported_limit = reports->limits[own];
    reports->reported_ms = replica->now_ms;
    if (reports_saving) {
        report.slot = WIRE_SLOT_SAVING;
        send_to_all(replica, &report);
        reports->saving_ms = replica->now_ms;
    }
}

/* ---- queries ---- */

uint32_t replica_differing(const struct replica *replica)
{
    uint32_t mask = 0;
    for (uint32_t member = 0; member < PAXOS_MEMBERS_MAX; member++) {
        bool differs = replica->reports.checkpoints.differing[member] != 0;
        mask |= (differs ? 1u : 0u) << member;
    }
    return mask;
}

/* Removes the troubled voters, if the others have a quorum that stores. */
static uint32_t
maybe_do_without(const struct replica *replica, uint32_t voters, uint32_t troubled)
{
    uint32_t others = voters & ~troubled;
    bool can_go_on =
        others != voters && mask_count(others & paxos_fit_members(replica->core)) >=
                                paxos_quorum_accept(mask_count(replica->view.voters));
    return can_go_on ? others : voters;
}

/*
 * The voters whose limits count (S9). Writes in flight and stored responses can take the state a
 * little past a limit, which must not make it void.
 */
static uint32_t find_limiting(const struct replica *replica)
{
    uint32_t voters = replica->view.voters;
    uint64_t bytes = minus(kv_bytes(replica->kv), kv_idempotency_bytes(replica->kv));
    uint32_t outgrown = 0;
    uint32_t confined = 0;
    for (uint32_t member = 0; voters >> member != 0; member++) {
        const struct state_limit *limit = &replica->reports.limits[member];
        bool is_outgrown =
            minus(bytes, limit->bytes_max) > limit->bytes_max / STATE_OUTGROWN_PART;
        outgrown |= (uint32_t)is_outgrown << member;
        confined |= (uint32_t)limit->is_confined << member;
    }
    return maybe_do_without(replica, maybe_do_without(replica, voters, outgrown),
                            confined);
}

/* At most the limit of replica_state_limit(), and cheap enough for each write. */
uint64_t reports_least_limit(const struct replica *replica)
{
    uint64_t least = UINT64_MAX;
    for (uint32_t rest = replica->view.voters; rest != 0; rest &= rest - 1) {
        least = smaller(least, replica->reports.limits[__builtin_ctz(rest)].bytes_max);
    }
    return least;
}

struct state_limit replica_own_state_limit(const struct replica *replica)
{
    return replica->reports.limits[replica->settings.core.member_index];
}

struct state_limit replica_state_limit(const struct replica *replica)
{
    const struct state_limit *limits = replica->reports.limits;
    uint32_t own = replica->settings.core.member_index;
    struct state_limit smallest = {.bytes_max = UINT64_MAX, .member_index = own};
    uint32_t voters = find_limiting(replica);
    if (mask_has(voters, own)) {
        smallest = limits[own];
        smallest.member_index = own;
    }
    for (uint32_t member = 0; voters >> member != 0; member++) {
        bool is_heard = (replica->view.heard_mask >> member & 1u) != 0;
        // Otherwise the state could outgrow a volume while its node restarts (S10).
        is_heard = is_heard ||
                   (limits[member].is_for_disk &&
                    replica->now_ms < replica->reports.heard_ms[member] + RESTART_MS);
        if (is_heard && mask_has(voters, member) &&
            limits[member].bytes_max < smallest.bytes_max) {
            smallest = limits[member];
            smallest.member_index = member;
        }
    }
    return smallest;
}
