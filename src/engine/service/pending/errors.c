#include "engine/service/pending/errors.h"
#include "base/level.h"
#include "base/plural.h"
#include "engine/paxos/member.h"
#include "engine/paxos/member_health.h"
#include "engine/replica/store_shares.h"
#include "engine/service/members/advice.h"
#include "engine/service/members/member_set.h"

const char *errors_voters_word(const struct replica *replica)
{
    const struct paxos_view *view = replica_view(replica);
    return view->voters == view->members ? "nodes" : "voters";
}

bool errors_add_learners(const struct replica *replica, struct error *out)
{
    const struct paxos_view *view = replica_view(replica);
    uint32_t learners = view->voters & view->heard_mask & ~view->voter_mask;
    uint32_t count = advice_add_names(replica, learners, out);
    if (count > 0) {
        error_add(out, " %s not vote at present", count == 1 ? "does" : "do");
    }
    return count > 0;
}

bool errors_add_too_old(const struct replica *replica,
                        uint32_t members,
                        struct error *out)
{
    uint32_t count = advice_add_names(replica, members, out);
    if (count > 0) {
        error_add(out,
                  " %s a release before " RELEASE_OLDEST_PEER ", which is too old to run "
                  "beside " RELEASE_VERSION ". Stop all nodes, upgrade them, and start "
                  "them again",
                  count == 1 ? "runs" : "run");
    }
    return count > 0;
}

void errors_add_no_quorum(const struct replica *replica, struct error *out)
{
    // A replaced node ignores its peers, which may well run.
    if (replica_rejoin(replica)->is_replaced) {
        error_add(out,
                  "%s no longer votes, because its cluster was recovered on another "
                  "node. Use the new cluster; /-/status here has the steps for this node",
                  replica_own_name(replica));
        return;
    }
    struct error names = {};
    uint32_t voters = replica_view(replica)->voters;
    uint32_t unreachable =
        advice_add_names(replica, voters & member_set_of_unheard(replica), &names);
    uint32_t voter_count = mask_count(voters);
    uint32_t quorum = paxos_quorum_accept(voter_count);
    if (unreachable > 0) {
        error_add(out, "%u of %u %s cannot be reached from %s (no response from %s); ",
                  unreachable, voter_count, errors_voters_word(replica),
                  replica_own_name(replica), names.text);
    }
    if (voter_count - unreachable >= quorum && errors_add_learners(replica, out)) {
        error_add(out, "; ");
    }
    error_add(
        out, "writes and linearizable reads need a quorum of %u. %s", quorum,
        unreachable > 0
            ? "Start or reconnect the missing nodes; local reads (consistency=local) "
              "still work. If their disks are permanently lost, see recovery.md"
            : "Local reads (consistency=local) still work");
}

static const char *const OBSTACLES[] = {
    [PAXOS_OBSTACLE_NO_LEADER] = "the cluster has no leader that could admit it",
    [PAXOS_OBSTACLE_FULL] = "the cluster has the largest number of members. Remove one",
    [PAXOS_OBSTACLE_NAME] = "a running member has its name. If that member has replaced "
                            "this node, stop this one",
    [PAXOS_OBSTACLE_UNREACHED] =
        "the leader has not reached its peer address yet. If that "
        "is new, the node needs --join",
};

static void add_learner(const struct replica *replica, struct error *out)
{
    const char *own = replica_own_name(replica);
    uint32_t obstacle = paxos_standing_of(replica_core(replica)).obstacle;
    if (obstacle != PAXOS_OBSTACLE_NONE) {
        error_add(out, "%s has not joined yet: %s", own, OBSTACLES[obstacle]);
        return;
    }
    if (replica_view(replica)->role >= PAXOS_FOLLOWER) {
        error_add(out,
                  "%s is a learner and is catching up with the other nodes (slot "
                  "%llu); it does not vote until it has caught up",
                  own, (unsigned long long)replica_view(replica)->decided);
        return;
    }
    error_add(out,
              "%s does not vote: its data directory %s. It "
              "will catch up once a majority of the other nodes is reachable and has "
              "seen no other process named %s for 3 s",
              own,
              paxos_config_of(replica_core(replica))->member_count == 0
                  ? "is empty"
                  : "is a copy, or outdated",
              own);
}

static void add_receiving(const struct replica *replica, struct error *out)
{
    const struct replica_storage storage = replica_storage_of(replica);
    error_add(out, "%s is receiving a snapshot from the other nodes, because %s",
              replica_own_name(replica),
              replica_has_state(replica)
                  ? "they have compacted the log entries that it needs"
                  : "its own snapshot is lost");
    if (storage.receive_slot > 0) {
        error_add(out, " (%llu of %llu MB from %s)",
                  (unsigned long long)(storage.receive_offset / 1000000),
                  (unsigned long long)(storage.receive_bytes / 1000000),
                  replica_name(replica, storage.receive_member));
    }
}

bool errors_add_repair(const struct replica *replica, struct error *out)
{
    if (replica_is_receiving(replica)) {
        add_receiving(replica, out);
        return true;
    }
    cs_slot first = 0;
    cs_slot last = 0;
    replica_lost_slots(replica, &first, &last);
    if (paxos_config_of(replica_core(replica))->is_joining != 0) {
        add_learner(replica, out);
        return true;
    }
    if (first != 0) {
        bool votes = first != replica_view(replica)->lost_first;
        error_add(out,
                  "slots %llu to %llu of the log of %s are damaged on its disk and are "
                  "being repaired from the other nodes%s",
                  (unsigned long long)first, (unsigned long long)last,
                  replica_own_name(replica),
                  votes ? "" : "; it does not vote until the repair is complete");
        return true;
    }
    if (replica_is_behind(replica)) {
        error_add(out, "%s has repaired its log and is replaying it: slot %llu of %llu",
                  replica_own_name(replica), (unsigned long long)replica_applied(replica),
                  (unsigned long long)replica_view(replica)->decided);
        return true;
    }
    return false;
}

static void add_starting(const struct replica *replica, struct error *out)
{
    const char *own = replica_own_name(replica);
    struct error unreachable = {};
    uint32_t voters = replica_view(replica)->voters;
    if (errors_add_repair(replica, out)) {
        return;
    }
    if (replica_view(replica)->role == PAXOS_FOLLOWER &&
        replica_view(replica)->leader_index != NO_MEMBER) {
        error_add(out,
                  "%s has not yet caught up with the leader. Nothing was applied; retry, "
                  "or use another node",
                  own);
        return;
    }
    if (replica_view(replica)->role == PAXOS_FORMING &&
        replica_settings_of(replica)->awaits_bootstrap) {
        error_add(out,
                  "%s has no data, and waits for its cluster or for consens bootstrap. "
                  "Nothing was applied; its log and /-/status say what to check first",
                  own);
        return;
    }
    if (replica_view(replica)->role == PAXOS_FORMING) {
        advice_add_forming(replica, out);
        error_add(out, " for the first start");
    } else if (replica_settings_of(replica)->core.adopts) {
        error_add(out,
                  "%s was started with --adopt and must first contact all other nodes. "
                  "If its data directory is not a copy, start it without --adopt. If "
                  "another node is lost for good, recover instead (recovery.md)",
                  own);
    } else {
        uint32_t others =
            paxos_quorum_promise(mask_count(voters)) -
            mask_has(voters, replica_settings_of(replica)->core.member_index);
        error_add(out, "%s has just started and must first contact %s", own,
                  plural_of(others, "other node").text);
    }
    if (advice_add_names(replica, member_set_of_unheard(replica), &unreachable) > 0) {
        error_add(out, " (no response from %s)", unreachable.text);
    }
    error_add(out, ". Nothing was applied; start the other nodes and retry");
}

static void add_timed_out(const struct replica *replica,
                          const struct waiter *waiter,
                          struct error *out)
{
    const char *own = replica_own_name(replica);
    uint32_t state = waiter != nullptr ? waiter->state : WAITER_FREE;
    if (state == WAITER_REVISION) {
        error_add(out,
                  "%s is at revision %llu; revision %llu did not arrive in time. Use "
                  "another node, increase the timeout, or omit the minimum revision",
                  own, (unsigned long long)kv_revision(replica_state(replica)),
                  (unsigned long long)waiter->min_revision);
    } else if (state == WAITER_READY && waiter->scan != nullptr) {
        error_add(
            out,
            "%s could not scan the keys of this read in time. Read a smaller range, "
            "or increase the timeout",
            own);
    } else if (state == WAITER_READY) {
        error_add(out,
                  "%s was busy with other large reads until the timeout. Request fewer "
                  "at once, increase the timeout, or use another node",
                  own);
    } else if (state == WAITER_BACKUP) {
        error_add(out,
                  "the snapshot of %s was not ready in time and is still being created. "
                  "Retry the request",
                  own);
    } else if (state == WAITER_CHANGE_QUEUED) {
        error_add(out,
                  "%s could not begin this change of members in time: it was waiting for "
                  "an earlier one. Nothing was changed; retry",
                  own);
    } else if (waiter != nullptr && waiter->item == nullptr) {
        error_add(out,
                  "the leader did not confirm this read to %s in time. Retry, or read "
                  "with consistency=local",
                  own);
    } else if (replica_awaits_level(replica) &&
               replica_view(replica)->leader_index != NO_MEMBER) {
        error_add(
            out,
            "%s has not reached cluster level %d, so the write was not proposed and "
            "will not be applied. Retry. If this lasts, stop all nodes, upgrade "
            "them, and start them again",
            own, LEVEL_BASE);
    } else {
        error_add(out,
                  "%s could not submit the write in time: it was not proposed and will "
                  "not be applied. Retry the request",
                  own);
    }
}

static void
add_unknown(const struct replica *replica, const struct waiter *waiter, struct error *out)
{
    if (waiter != nullptr && waiter->state == WAITER_HANDOVER) {
        const char *target = replica_name(replica, waiter->target);
        error_add(out,
                  "%s did not become the leader in time, but may still do so. /-/members "
                  "shows the leader and the lag of %s",
                  target, target);
        return;
    }
    if (waiter != nullptr && waiter->state == WAITER_CHANGING) {
        error_add(out,
                  "%s did not see this change of members complete, but it may still do "
                  "so. Repeat the request, or check /-/members",
                  replica_own_name(replica));
        return;
    }
    error_add(out,
              "the write was submitted, but %s did not see it committed in time: it "
              "may or may not be applied. A read cannot settle this, because the write "
              "may still be applied later. A retry can apply it twice, unless both "
              "have the same idempotency key or condition",
              replica_own_name(replica));
}

static void add_disk_full(const struct replica *replica,
                          const struct waiter *waiter,
                          struct error *out)
{
    const char *why = replica_storage_of(replica).space_error;
    if (why == nullptr && paxos_lacks_space(replica_core(replica))) {
        error_add(out, "the cluster rejects new values because every quorum has a full "
                       "disk; /-/status names the nodes");
    } else if (waiter != nullptr) {
        error_add(out,
                  "the leader rejects new values because its log cannot grow; see its "
                  "/-/status for the reason");
    } else {
        error_add(out, "%s rejects new values: %s", replica_own_name(replica),
                  why != nullptr ? why : "");
    }
    struct error absent = {};
    if (advice_add_names(replica, member_set_of_unheard(replica), &absent) > 0) {
        error_add(out,
                  ". Free space on that disk, or bring back %s. Once the log is full, "
                  "other requests can fail too",
                  absent.text);
        return;
    }
    error_add(out,
              ". Reads still work, and so do deletes while the existing log segments "
              "have space; the last is reserved for deletes. Free space on that disk, "
              "or delete keys to shrink the next snapshot");
}

bool errors_add_etcd_quota(const struct replica *replica, struct error *out)
{
    const struct replica_settings *own = replica_settings_of(replica);
    const struct state_limit limit = replica_state_limit(replica);
    if ((!own->needs_entry && own->quota_bytes == 0) || limit.is_for_disk ||
        limit.bytes_max == own->state_bytes_max) {
        return false;
    }
    // A peer does not report the cause of its limit, but members usually have the same flag.
    bool is_certain = own->quota_bytes > 0 && limit.bytes_max >= own->quota_bytes;
    error_add(
        out,
        "the data takes %llu of the %llu bytes that --quota-backend-bytes%s allows on "
        "%s. At that quota, writes that add data are not applied. Delete keys, or "
        "raise it and restart the members one at a time",
        (unsigned long long)kv_bytes(replica_state(replica)),
        (unsigned long long)limit.bytes_max, is_certain ? "" : " or the memory",
        replica_name(replica, limit.member_index));
    return true;
}

void errors_add_reserve(const struct replica *replica, struct error *out)
{
    const uint64_t bytes_max = replica_state_limit(replica).bytes_max;
    if (replica_shares(replica)->is_shared && bytes_max != UINT64_MAX) {
        error_add(
            out,
            ". The space above %llu bytes is a reserve for all users, of which each "
            "gets only a small part",
            (unsigned long long)store_shares_reserve_start(bytes_max));
    }
}

static void add_memory_full(const struct replica *replica, struct error *out)
{
    struct state_limit limit = replica_state_limit(replica);
    const char *name = replica_name(replica, limit.member_index);
    unsigned long long bytes = kv_bytes(replica_state(replica));
    unsigned long long bytes_max = limit.bytes_max;
    if (limit.bytes_max == UINT64_MAX) {
        error_add(out,
                  "the leader reports that a node has no space for more data; nothing "
                  "was applied");
    } else if (limit.is_for_disk) {
        error_add(out,
                  "the data takes %llu bytes, and the disk of %s allows at most %llu, "
                  "as it must hold two snapshots and the log: this write needs more "
                  "and was not applied. Delete keys, or enlarge that disk",
                  bytes, name, bytes_max);
        if (kv_idempotency_bytes(replica_state(replica)) > REPLICA_ANSWERS_BYTES) {
            error_add(out,
                      ". Stored responses count for 5 minutes, so an idempotency key "
                      "needs space too");
        }
    } else if (!errors_add_etcd_quota(replica, out)) {
        error_add(out,
                  "the data takes %llu bytes, and %s allows at most %llu "
                  "(server/limits/memory): this write needs more and was not applied. "
                  "Delete keys, or give that node more memory",
                  bytes, name, bytes_max);
    }
    errors_add_reserve(replica, out);
    error_add(out, ". Reads, deletes and writes that add no data still work");
}

/*
 * Explains CS_NO_LEADER. A follower that knows its leader has this status only if their link or its
 * disk fails; a retry would not help then, so the advice differs from that during an election.
 */
static void add_no_leader(const struct replica *replica, struct error *out)
{
    const struct paxos_view *view = replica_view(replica);
    const char *own = replica_own_name(replica);
    bool is_cut_off = replica_is_cut_off(replica);
    uint32_t leader =
        is_cut_off ? replica_liveness_of(replica)->missed_leader : view->leader_index;
    if (paxos_is_held_by_disk(replica_core(replica))) {
        bool is_full = replica_storage_of(replica).space_error != nullptr;
        error_add(out,
                  "%s cannot follow the leader because its disk is %s. Nothing was "
                  "applied; use another node, and %s that disk. Local reads "
                  "(consistency=local) still work",
                  own, is_full ? "full" : "stuck", is_full ? "free space on" : "check");
    } else if (is_cut_off ||
               (view->role == PAXOS_FOLLOWER && leader != PAXOS_MEMBERS_MAX)) {
        error_add(out,
                  "the link between %s and the leader %s %s. Nothing was applied; use "
                  "another node, and check that link. "
                  "Local reads (consistency=local) still work",
                  own, replica_name(replica, leader),
                  mask_has(view->heard_mask, leader) ? "is too slow, or loses packets"
                                                     : "is down");
    } else {
        error_add(out,
                  "%s has no leader: an election is in progress. Nothing was applied; "
                  "retry shortly",
                  own);
    }
}

void errors_set_status(const struct replica *replica,
                       enum cs_status status,
                       const struct waiter *waiter,
                       struct error *out)
{
    const char *own = replica_own_name(replica);
    out->text[0] = '\0';
    bool is_stuck =
        status == CS_NO_QUORUM || status == CS_NO_LEADER || status == CS_STARTING;
    if (is_stuck && !replica_view(replica)->happy &&
        (errors_add_too_old(replica, replica_too_old(replica), out) ||
         advice_add(replica, out))) {
        error_add(out, ". Nothing was applied");
    } else if (status == CS_NO_QUORUM) {
        errors_add_no_quorum(replica, out);
    } else if (status == CS_NO_LEADER) {
        add_no_leader(replica, out);
    } else if (status == CS_STARTING) {
        add_starting(replica, out);
    } else if (status == CS_STOPPING) {
        error_add(out, "%s %s; use another node", own,
                  replica_halt(replica) == PAXOS_HALT_REMOVED ? "is no longer a member"
                  : replica_received(replica)->slot == 0
                      ? "is shutting down"
                      : "is restarting to load a snapshot from the other nodes");
    } else if (status == CS_OVERLOADED) {
        error_add(out,
                  "the leader has reached its limit of forwarded requests; the write "
                  "was not proposed. Retry later");
    } else if (status == CS_TIMED_OUT) {
        add_timed_out(replica, waiter, out);
    } else if (status == CS_UNKNOWN) {
        add_unknown(replica, waiter, out);
    } else if (status == CS_DISK_FULL) {
        add_disk_full(replica, waiter, out);
    } else if (status == CS_MEMORY_FULL) {
        add_memory_full(replica, out);
    } else {
        error_add(out, "%s", status_text(status));
    }
}
