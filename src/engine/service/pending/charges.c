#include "engine/service/pending/charges.h"

struct orphan { // the charge of a write whose request has ended in flight
    uint64_t request_id;
    uint64_t last_id; // writes with larger ids were submitted after this one
    uint64_t until_ms;
    uint64_t work;
};

void charges_fini(struct charges *charges)
{
    buffer_fini(&charges->orphans);
}

/* Counts a submitted transaction's work in the debt, by which the pacer holds back further ones. */
void charges_add(struct charges *charges,
                 struct waiter *waiter,
                 uint64_t work,
                 uint64_t now_ms)
{
    waiter->charge = work;
    waiter->charged_ms = now_ms;
    charges->debt += work;
}

/* The write is applied or withdrawn, so its work no longer holds back other transactions. */
void charges_end(struct charges *charges, struct waiter *waiter)
{
    charges->debt -= waiter->charge;
    waiter->charge = 0;
}

/*
 * Keeps the charge of a write that has timed out in flight. It still has to be applied, so a client
 * with short timeouts could otherwise fill the log with heavy transactions.
 */
void charges_keep(struct charges *charges, struct waiter *waiter, uint64_t last_id)
{
    const struct orphan orphan = {waiter->id, last_id,
                                  waiter->charged_ms + CLIENT_TIMEOUT_DEFAULT_MS,
                                  waiter->charge};
    if (write_item_is_in_flight(waiter->item)) {
        buffer_append(&charges->orphans, &orphan, sizeof orphan);
        waiter->charge = 0;
    }
    charges_end(charges, waiter);
}

/*
 * Ends the kept charges whose write is applied, or counts as lost: a later write has been applied,
 * or its time is over. They would otherwise block the pacer forever. Either argument may be 0.
 */
void charges_end_kept(struct charges *charges, uint64_t applied_id, uint64_t now_ms)
{
    struct cs_buffer *orphans = &charges->orphans;
    size_t kept_bytes = 0;
    for (size_t at = 0; at < orphans->bytes; at += sizeof(struct orphan)) {
        struct orphan orphan;
        memcpy(&orphan, orphans->data + at, sizeof orphan);
        if (applied_id == orphan.request_id || applied_id > orphan.last_id ||
            now_ms >= orphan.until_ms) {
            charges->debt -= orphan.work;
        } else {
            memcpy(orphans->data + kept_bytes, &orphan, sizeof orphan);
            kept_bytes += sizeof orphan;
        }
    }
    orphans->bytes = kept_bytes;
}

/*
 * A change of leader may lose the writes in flight, so it ends all kept charges; else only old
 * ones.
 */
void charges_review(struct charges *charges, const struct replica *replica)
{
    const struct paxos_view *view = replica_view(replica);
    bool has_lost_leader = view->leader_index == NO_MEMBER ||
                           paxos_ballot_compare(view->leader, charges->leader) != 0;
    charges->leader = view->leader;
    charges_end_kept(charges, 0, has_lost_leader ? UINT64_MAX : replica_now_ms(replica));
}
