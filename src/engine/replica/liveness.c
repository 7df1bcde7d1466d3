/* liveness.c - whether a quorum and the leader are heard, and how old the state is. */
#include "base/extremes.h"
#include "engine/paxos/member_health.h"
#include "engine/replica/internal.h"

enum {
    BRIDGED_MS = 600, // see has_missed_leader()
    UNFED_WAITS = 2,  // of find_wait_ms(), without an entry: a large one may just be slow
};

bool replica_hears_quorum(const struct replica *replica)
{
    const struct paxos_view *view = &replica->view;
    // A leader that is heard hears a quorum, even if this node does not.
    bool is_led = view->leader_index != NO_MEMBER &&
                  view->leader_index != replica->settings.core.member_index;
    // While the cluster forms, requests wait for it up to their deadline.
    return view->quorum_heard || is_led || view->role == PAXOS_FORMING;
}

static bool has_missed_quorum(const struct replica *replica, uint64_t patience_ms)
{
    return !replica_hears_quorum(replica) &&
           replica->now_ms >= replica->liveness.quorum_ms + patience_ms;
}

bool replica_lacks_quorum(const struct replica *replica)
{
    return has_missed_quorum(replica, QUORUM_PATIENCE_MS);
}

/*
 * A second, or the time for which peers may still seem to follow a dead leader: their idle round,
 * and this node's round that waits for that leader. The stall time could outlast clients' leases.
 */
static uint64_t find_wait_ms(const struct replica *replica)
{
    const struct paxos_settings *core = &replica->settings.core;
    return larger(QUORUM_PATIENCE_MS, core->idle_heartbeat_ms + core->patience_min_ms);
}

/*
 * True if a leader has served others but not this node for `patience_ms` and a margin. The margin
 * keeps clients from noticing an outage that TCP bridges: its third retransmission comes after 1.4
 * s, and the follower then needs up to 0.3 s to serve again. The heartbeats miss a leader after
 * 0.15 s at the earliest.
 */
static bool has_missed_leader(const struct replica *replica, uint64_t patience_ms)
{
    patience_ms = larger(patience_ms, find_wait_ms(replica)) + BRIDGED_MS;
    const struct replica_liveness *liveness = &replica->liveness;
    return liveness->missed_leader != NO_MEMBER &&
           replica->now_ms >= liveness->missed_ms + patience_ms;
}

/* Lets the service report this node as unavailable although the cluster has a leader. */
bool replica_is_cut_off(const struct replica *replica)
{
    return replica_refusal(replica, QUORUM_PATIENCE_MS) == CS_NO_LEADER;
}

enum cs_status liveness_link_refusal(const struct replica *replica, uint64_t patience_ms)
{
    if (has_missed_leader(replica, patience_ms)) {
        return CS_NO_LEADER;
    }
    return has_missed_quorum(replica, patience_ms) ? CS_NO_QUORUM : CS_OK;
}

/*
 * The status with which to refuse requests that need the leader, so that clients try another node
 * instead of waiting for their deadlines. CS_OK: the requests may wait.
 */
enum cs_status replica_refusal(const struct replica *replica, uint64_t patience_ms)
{
    enum cs_status refusal = liveness_link_refusal(replica, patience_ms);
    return refusal == CS_OK && paxos_is_left_behind(replica->core) ? CS_NO_LEADER
                                                                   : refusal;
}

/* True if the leader has decided further slots, and only the network keeps them from this node. */
static bool awaits_entries(const struct replica *replica)
{
    const struct paxos_view *view = &replica->view;
    return paxos_leader_told(replica->core) > view->decided &&
           replica->applied == view->decided && view->durable_token == view->last_token &&
           view->lost_first == 0 && replica->has_space && !replica_is_receiving(replica);
}

/*
 * The member index of a leader that works but does not serve this node, or NO_MEMBER. Hearing it is
 * not enough: heartbeats have their own connection, and may pass while entries or writes do not.
 */
static uint32_t find_missed_leader(const struct replica *replica)
{
    const struct paxos_view *view = &replica->view;
    // Heartbeats name the transferee, but only a Nack or its Prepare ends this node's ballot.
    bool is_outbid = (view->role == PAXOS_PREPARING || view->role == PAXOS_LEADER) &&
                     paxos_ballot_compare(view->leader, view->promised) > 0;
    if (view->role != PAXOS_FOLLOWER && !is_outbid) {
        return NO_MEMBER;
    }
    if (view->leader_index == NO_MEMBER || is_outbid) {
        return paxos_leader_of_peers(replica->core);
    }
    bool is_unfed =
        replica->now_ms >= replica->liveness.fed_ms + UNFED_WAITS * find_wait_ms(replica);
    return is_unfed || forward_disconnected_ms(replica) != UINT64_MAX ? view->leader_index
                                                                      : NO_MEMBER;
}

/*
 * True if writes have waited without a result since a leader was last missed. A flapping link can
 * pass heartbeats, markers and entries, and fail again before a write has made its round trip.
 * Another leader gets a wait of its own: a failover begins and ends with a briefly missed leader.
 */
static bool still_awaits_results(const struct replica *replica)
{
    const struct replica_liveness *liveness = &replica->liveness;
    bool is_same = liveness->missed_leader == NO_MEMBER ||
                   liveness->missed_leader == liveness->awaited_leader;
    return liveness->awaited_leader != NO_MEMBER && is_same &&
           replica->writes.own_count + replica->inflight.count > 0;
}

/* After each step of the core, updates the times from which outages and stalls are measured. */
void liveness_note_step(struct replica *replica,
                        cs_slot decided_before,
                        cs_slot length_before)
{
    struct replica_liveness *liveness = &replica->liveness;
    const struct paxos_view *view = &replica->view;
    if (replica_hears_quorum(replica)) {
        liveness->quorum_ms = replica->now_ms;
    }
    if (decided_before == length_before || view->decided > decided_before) {
        liveness->progress_ms = replica->now_ms;
    }
    bool is_fed = view->decided > decided_before || view->length > length_before ||
                  !awaits_entries(replica);
    if (is_fed) {
        liveness->fed_ms = replica->now_ms;
    }
    liveness->missed_leader = find_missed_leader(replica);
    if (!liveness->is_in_outage && !still_awaits_results(replica)) {
        liveness->missed_ms = replica->now_ms;
        liveness->awaited_leader = NO_MEMBER;
    }
    if (liveness->missed_leader != NO_MEMBER) {
        liveness->awaited_leader = liveness->missed_leader;
    }
    liveness->is_in_outage =
        liveness->missed_leader != NO_MEMBER || (liveness->is_in_outage && !is_fed);
    // On a flapping link that time runs on while the heartbeats fail too.
    liveness->missed_ms = smaller(liveness->missed_ms, forward_disconnected_ms(replica));
}

static void take_proof(struct replica *replica, struct paxos_proof proof)
{
    struct freshness *fresh = &replica->freshness;
    if (proof.is_given && replica->applied >= proof.slot) {
        fresh->is_known = true;
        fresh->fresh_ms = larger(fresh->fresh_ms, proof.at_ms);
    }
}

void liveness_note_freshness(struct replica *replica)
{
    struct freshness *fresh = &replica->freshness;
    const struct paxos_proof newest = paxos_proof_of(replica->core);
    if (!fresh->has_synced) {
        fresh->has_synced = replica->view.accepted.round != 0;
        fresh->synced = replica->view.decided;
    }
    take_proof(replica, fresh->awaited);
    take_proof(replica, newest);
    // Under load the newest proof always names a slot that is not applied yet. So one is kept until
    // its slot is applied, or a lower one comes: its slot may never be decided.
    if (replica->applied >= fresh->awaited.slot || newest.slot <= fresh->awaited.slot) {
        fresh->awaited = newest;
    }
}

uint64_t replica_lag_ms(const struct replica *replica)
{
    const struct freshness *fresh = &replica->freshness;
    return fresh->is_known ? replica->now_ms - fresh->fresh_ms : UINT64_MAX;
}

/*
 * False while a new member still replays old entries. Its state may then have users and rights that
 * were revoked long ago, so it must not authorize requests (U13).
 */
bool replica_has_caught_up(const struct replica *replica)
{
    const struct freshness *fresh = &replica->freshness;
    return fresh->is_known || (fresh->has_synced && replica->applied >= fresh->synced);
}
