/*
 * inflight.h - tracks this node's writes in flight: those that it has proposed or forwarded. After
 * a change of leader or a lost frame it finds the writes that are certainly not applied, long
 * before their deadlines. inflight.c has the rule and its proof.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_ENGINE_REPLICA_INFLIGHT_H
#define CONSENS_ENGINE_REPLICA_INFLIGHT_H

#include "engine/replica/write_queue.h"

enum { INFLIGHT_BUCKETS = 4096 }; // request ids are consecutive, so the chains stay short

LIST_HEAD(write_chain, write_item);

struct sent_write { // a forwarded write and its frame
    uint64_t request_id;
    uint64_t sequence; // 0: none
    struct paxos_ballot ballot;
};

struct inflight {
    struct write_chain buckets[INFLIGHT_BUCKETS]; // the writes in flight, by request id
    uint32_t count;
    struct paxos_ballot accepted; // view.accepted after the last step
    cs_slot accepted_length;      // the length of the log when that changed
    struct paxos_ballot settled;  // writes under smaller ballots are settled
    uint64_t applied_sequence;    // of the last FORWARD frame with an applied write
    struct sent_write withdrawn;  // the latest whose request ended before it was applied
    struct paxos_ballot gap_ballot; // under this ballot, the writes of the frames ...
    uint64_t gap_sequence;          // ... before this one are settled
    bool has_risen; // `settled` or `gap_sequence` has, since inflight_requeue()
    struct paxos_ballot leader; // the ballot for which open_count was counted
    uint32_t open_count;        // writes in flight under other ballots than that
    uint64_t ask_at_ms;         // when to ask for a slot that settles them
    uint32_t slot_members;      // on a leader: mask of the nodes that want an empty slot
};

void inflight_init(struct inflight *inflight, const struct paxos_recovered *recovered);

/* The write is now in flight under this ballot; `state` says how. */
void inflight_add(struct inflight *inflight,
                  struct write_item *item,
                  enum write_state state,
                  struct paxos_ballot ballot);
/* NULL: no write with this id is in flight. */
struct write_item *inflight_find(const struct inflight *inflight, uint64_t request_id);
/* Makes a write in flight idle. */
void inflight_forget(struct inflight *inflight, struct write_item *item);
/* The same for a write whose request has ended, and which may still be applied. */
void inflight_withdraw(struct inflight *inflight, struct write_item *item);

/* Call after each step of the core. `decided_before`: view.decided before the step. */
void inflight_note_step(struct inflight *inflight,
                        const struct paxos_view *view,
                        const struct paxos_event *event,
                        cs_slot decided_before);
/* Call when a write of this process is applied, before it is withdrawn. */
void inflight_note_applied(struct inflight *inflight, uint64_t request_id);
/*
 * Call once all decided slots are applied. Requeues the writes that are certainly not applied, or
 * refuses them to the observer if their frame was lost, and they are cancelled or were lost before.
 */
void inflight_requeue(struct inflight *inflight,
                      struct write_queue *queue,
                      const struct replica_observer *observer);

/* Packs the last frame that is unanswered under this ballot. Returns its number, or 0. */
uint64_t inflight_pack_last(struct inflight *inflight,
                            struct paxos_ballot ballot,
                            struct batch_builder *out_batch);
/* True if only a new slot can settle some writes, and it is time to ask for one. */
bool inflight_needs_slot(struct inflight *inflight,
                         struct paxos_ballot leader,
                         uint64_t now_ms);

#endif
