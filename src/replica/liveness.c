/* liveness.c - whether a quorum is heard, and how old the state is. */
#include "replica/internal.h"

bool replica_hears_quorum(const struct replica *replica)
{
    const struct paxos_view *view = &replica->view;
    // A leader that is heard hears a quorum, even if this node does not.
    bool is_led =
        view->leader_seat != NO_SEAT && view->leader_seat != replica->settings.core.seat;
    // While the cluster forms, requests wait for it up to their deadline.
    return view->quorum_heard || is_led || view->role == PAXOS_FORMING;
}

bool replica_lacks_quorum(const struct replica *replica)
{
    return !replica_hears_quorum(replica) &&
           replica->now_ms >= replica->liveness.quorum_ms + QUORUM_PATIENCE_MS;
}

void liveness_note_freshness(struct replica *replica)
{
    struct freshness *fresh = &replica->freshness;
    cs_slot slot = 0;
    uint64_t at_ms = 0;
    bool is_announced = paxos_leader_told(replica->core, &slot, &at_ms);
    if (!fresh->has_synced) {
        fresh->has_synced = replica->view.accepted.round != 0;
        fresh->synced = replica->view.decided;
    }
    // Under load the newest message always names a slot that is not applied yet. So one message is
    // kept until its slot is applied, and the state is then as fresh as that message.
    if (is_announced && at_ms >= fresh->announced_ms &&
        replica->applied >= fresh->announced) {
        fresh->is_announced = true;
        fresh->announced = slot;
        fresh->announced_ms = at_ms;
    }
    if (fresh->is_announced && replica->applied >= fresh->announced) {
        fresh->is_known = true;
        fresh->fresh_ms = fresh->announced_ms;
    }
}

uint64_t replica_lag_ms(const struct replica *replica)
{
    const struct freshness *fresh = &replica->freshness;
    return fresh->is_known ? replica->now_ms - fresh->fresh_ms : UINT64_MAX;
}

bool replica_has_caught_up(const struct replica *replica)
{
    const struct freshness *fresh = &replica->freshness;
    return fresh->is_known || (fresh->has_synced && replica->applied >= fresh->synced);
}
