#include "engine/service/keys/pacer.h"

#include "base/extremes.h"
#include "base/work.h"
#include "engine/kv/pace.h"

enum { DEBT_TURNS = 3, HALVINGS_MAX = 16 };

/*
 * True if another heavy transaction may be submitted. The bound grows with the time of a commit,
 * because a slow disk or a distant quorum needs more work in flight to keep the engine busy.
 */
static bool has_room(const struct responder *responder)
{
    const struct replica *replica = responder->replica;
    return responder->charges.debt < DEBT_TURNS * (uint64_t)replica_turn_work(replica) +
                                         replica_commit_ms(replica) * WORK_OF_MS;
}

/* Charges the estimate until the write is applied; less if its connection's have been too high. */
static void submit(struct pacer *pacer, struct waiter *waiter, uint64_t work)
{
    struct responder *responder = pacer->responder;
    charges_add(&responder->charges, waiter,
                larger(work >> pacer->halvings[waiter->lane], WORK_OF_RANGE),
                replica_now_ms(responder->replica));
    replica_submit(responder->replica, waiter->item);
}

/*
 * Every node applies the log in order, so many heavy transactions in it would delay all other
 * writes. A cheap write is therefore submitted at once. A heavy one waits in its connection's lane
 * unless there is room and no other waits. An empty lane loses its discount, because its next
 * transaction may be of another kind.
 */
void pacer_add(struct pacer *pacer, struct waiter *waiter, const struct command *command)
{
    struct responder *responder = pacer->responder;
    uint64_t work = waiter->operation == OP_TXN && !waiter->identity.is_node
                        ? kv_estimate_reads(replica_state(responder->replica), command)
                        : 0;
    if (work < WORK_OF_RANGE) {
        replica_submit(responder->replica, waiter->item);
        return;
    }
    if (pacer->lanes.lists[waiter->lane].first == nullptr) {
        pacer->halvings[waiter->lane] = 0;
    }
    if (!pacer->lanes.has_waiters && has_room(responder) &&
        !responder_must_wait(responder, waiter->client, OP_TXN, command->op.key)) {
        submit(pacer, waiter, work);
    } else {
        responder_extend(responder, waiter);
        waiter_lanes_push(&pacer->lanes, waiter);
    }
}

/*
 * Submits waiting transactions while there is room. The client may have left or lost its rights
 * meanwhile, and the keys may have changed, so each is checked and estimated again.
 */
void pacer_flush(struct pacer *pacer)
{
    struct responder *responder = pacer->responder;
    struct waiter *waiter = nullptr;
    charges_review(&responder->charges, responder->replica);
    while (pacer->lanes.has_waiters && has_room(responder) &&
           (waiter = responder_take_next(responder, &pacer->lanes)) != nullptr) {
        if (responder_has_lost(responder, waiter->client, waiter->descriptor)) {
            responder_finish_text(responder, waiter, CS_TIMED_OUT, REQUEST_CLIENT_GONE);
        } else if (!responder_maybe_end_revoked(responder, waiter)) {
            const struct command command = write_item_command(waiter->item);
            submit(pacer, waiter,
                   kv_estimate_reads(replica_state(responder->replica), &command));
        }
    }
}

/*
 * Returns the charge, and corrects the lane's estimates by the real work: a compare of many keys
 * may fail at the first, and such transactions should not be slowed down.
 */
void pacer_note_applied(struct pacer *pacer,
                        struct waiter *waiter,
                        const struct response *response)
{
    uint8_t *halvings = &pacer->halvings[waiter->lane];
    uint64_t work =
        WORK_OF_RANGE + response->work + response->results.bytes / WORK_RESULT_BYTES;
    if (work < waiter->charge / 2 && *halvings < HALVINGS_MAX) {
        ++*halvings;
    } else if (waiter->charge > 0 && work > 2 * waiter->charge) {
        *halvings = 0;
    }
    charges_end(&pacer->responder->charges, waiter);
}
