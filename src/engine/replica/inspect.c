#include "engine/replica/inspect.h"

#include "base/extremes.h"
#include "base/work.h"
#include "engine/replica/internal.h"
#include "engine/replica/origin.h"

enum { OTHER_RELEASE_MS = 10 * 1000 }; // how long a refused frame causes a warning

bool replica_is_unwritten(const struct replica *replica)
{
    // The etcd port takes revision 1 without a write.
    const uint64_t first =
        origin_first_revision(paxos_config_of(replica->core)->cluster_id);
    return kv_revision(replica->kv) <= larger(first, 1) &&
           kv_item_count(replica->kv) == 0;
}

const struct replica_settings *replica_settings_of(const struct replica *replica)
{
    return &replica->settings;
}

const struct member_info *replica_member_info(const struct replica *replica,
                                              uint32_t member)
{
    static const struct member_info NONE;
    return member < PAXOS_MEMBERS_MAX ? &replica->members.address_book.infos[member]
                                      : &NONE;
}

const struct address_book *replica_address_book(const struct replica *replica)
{
    return &replica->members.address_book;
}

const char *replica_name(const struct replica *replica, uint32_t member)
{
    const char *name = replica_member_info(replica, member)->name;
    return name[0] != '\0' ? name : "?";
}

const char *replica_own_name(const struct replica *replica)
{
    return replica_name(replica, replica->settings.core.member_index);
}

const char *replica_leader_name(const struct replica *replica)
{
    return replica->view.leader_index != NO_MEMBER
               ? replica_name(replica, replica->view.leader_index)
               : nullptr;
}

int64_t replica_turn_work(const struct replica *replica)
{
    return replica->settings.turn_work > 0 ? replica->settings.turn_work : WORK_OF_TURN;
}

uint64_t replica_now_ms(const struct replica *replica)
{
    return replica->now_ms;
}

const struct paxos_core *replica_core(const struct replica *replica)
{
    return replica->core;
}

const struct paxos_view *replica_view(const struct replica *replica)
{
    return &replica->view;
}

bool replica_is_candidate(const struct replica *replica)
{
    return replica->view.role == PAXOS_LEADER || replica->view.role == PAXOS_PREPARING;
}

bool replica_is_stopping(const struct replica *replica)
{
    return replica->is_stopping;
}

const struct replica_liveness *replica_liveness_of(const struct replica *replica)
{
    return &replica->liveness;
}

const struct kv *replica_state(const struct replica *replica)
{
    return replica->kv;
}

cs_slot replica_applied(const struct replica *replica)
{
    return replica->applied;
}

cs_slot replica_newest_slot(const struct replica *replica)
{
    return replica->applied + (replica->backlog.is_begun ? 1 : 0);
}

struct cs_digest replica_digest(const struct replica *replica)
{
    return replica->backlog.is_begun ? replica->backlog.digest_before
                                     : kv_digest(replica->kv);
}

uint64_t replica_age_ms(const struct replica *replica, uint64_t time_ms)
{
    uint64_t at_ms = replica->applied_at_ms;
    at_ms = at_ms > replica->settings.core.now_ms ? at_ms : replica->settings.core.now_ms;
    uint64_t now_ms = replica->applied_time_ms + (replica->now_ms - at_ms);
    return now_ms > time_ms ? now_ms - time_ms : 0;
}

bool replica_has_state(const struct replica *replica)
{
    return replica->applied >= replica->saving.base.slot;
}

bool replica_awaits_cluster(const struct replica *replica)
{
    return replica->awaits_cluster;
}

bool replica_is_behind(const struct replica *replica)
{
    return replica->applied + replica->backlog.count < replica->view.base;
}

bool replica_is_receiving(const struct replica *replica)
{
    return replica->receiver.stage != RECEIVE_NONE;
}

const struct wal_base *replica_received(const struct replica *replica)
{
    return &replica->receiver.done;
}

const struct replica_stats *replica_stats_of(const struct replica *replica)
{
    return &replica->stats;
}

struct replica_storage replica_storage_of(const struct replica *replica)
{
    const struct saving *saving = &replica->saving;
    uint64_t least_bytes = budget_capacity_min(replica->settings.segment_bytes);
    const struct replica_budget *budget = &replica->space.budget;
    uint64_t needed_bytes = budget->needed_bytes;
    return (struct replica_storage){
        .space_error = replica->has_space ? nullptr : replica->space_error,
        .snapshot_error =
            replica->snapshot_error[0] != '\0' ? replica->snapshot_error : nullptr,
        .damage = replica->saving.damage[0] != '\0' ? replica->saving.damage : nullptr,
        .vanished = replica->vanished[0] != '\0' ? replica->vanished : nullptr,
        .capacity_bytes = replica->space.capacity_bytes,
        .used_bytes = snapshot_usage_sum(&replica->space.usage),
        .free_bytes = replica->space.free_bytes,
        .log_file_bytes = replica->space.usage.log_bytes,
        .needed_bytes = needed_bytes > least_bytes ? needed_bytes : least_bytes,
        .confined_bytes =
            budget->is_confined && !budget->is_short ? budget->state_bytes_max : 0,
        .log_first_slot = saving->compacted + 1,
        .log_bytes = saving->log_bytes,
        .snapshot_slot = saving->base.slot,
        .snapshot_bytes = saving->base_bytes,
        .snapshot_ms = saving->base_ms,
        .history_bytes = replica->space.usage.history_bytes,
        .is_saving = saving->stage != SAVE_NONE,
        .is_saving_paused = replica->now_ms < saving->retry_at_ms,
        .receive_slot = replica->receiver.slot,
        .receive_member = replica->receiver.slot_member,
        .receive_offset = replica->receiver.offset,
        .receive_bytes = replica->receiver.file_bytes,
    };
}

const struct history_chain *replica_history_chain(const struct replica *replica)
{
    return &replica->saving.history;
}

uint32_t replica_too_old(const struct replica *replica)
{
    return replica->members.too_old;
}

const char *replica_other_release(const struct replica *replica)
{
    bool is_now = replica->other_release != WIRE_OK &&
                  replica->now_ms <= replica->other_release_ms + OTHER_RELEASE_MS;
    return is_now ? wire_status_text(replica->other_release) : nullptr;
}

void replica_lost_slots(const struct replica *replica,
                        cs_slot *out_first,
                        cs_slot *out_last)
{
    const struct wal_fault *fault = &replica->repair.fault;
    bool is_decided = fault->first != 0;
    *out_first = is_decided ? fault->first : replica->view.lost_first;
    *out_last = is_decided ? fault->last : replica->view.lost_last;
}

uint32_t replica_halt(const struct replica *replica)
{
    return replica->halt;
}

uint32_t replica_halt_peer(const struct replica *replica)
{
    return replica->halt_peer;
}

uint32_t replica_needed_level(const struct replica *replica)
{
    return replica->levels.needed;
}

/*
 * The replica's observations of other clusters, by which the node decides to exit or rejoin.
 */
const struct rejoin *replica_rejoin(const struct replica *replica)
{
    return &replica->settings.rejoin;
}
