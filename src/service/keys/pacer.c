#include "service/keys/pacer.h"

#include "base/extremes.h"
#include "base/work.h"
#include "kv/pace.h"

enum { DEBT_TURNS = 3, HALVINGS_MAX = 16 };

static bool has_room(const struct responder *responder)
{
    const struct replica *replica = responder->replica;
    return responder->charges.debt < DEBT_TURNS * (uint64_t)replica_turn_work(replica) +
                                         replica_commit_ms(replica) * WORK_OF_MS;
}

static void submit(struct pacer *pacer, struct waiter *waiter, uint64_t work)
{
    struct responder *responder = pacer->responder;
    charges_add(&responder->charges, waiter,
                larger(work >> pacer->halvings[waiter->lane], WORK_OF_RANGE),
                replica_now_ms(responder->replica));
    replica_submit(responder->replica, waiter->item);
}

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
    if (pacer->lanes.lists[waiter->lane].first == NULL) {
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

void pacer_flush(struct pacer *pacer)
{
    struct responder *responder = pacer->responder;
    struct waiter *waiter = NULL;
    charges_review(&responder->charges, responder->replica);
    while (pacer->lanes.has_waiters && has_room(responder) &&
           (waiter = responder_take_next(responder, &pacer->lanes)) != NULL) {
        if (responder_has_lost(responder, waiter->client, waiter->descriptor)) {
            responder_finish_text(responder, waiter, CS_TIMED_OUT, REQUEST_CLIENT_GONE);
        } else if (!responder_maybe_end_revoked(responder, waiter)) {
            const struct command command = write_item_command(waiter->item);
            submit(pacer, waiter,
                   kv_estimate_reads(replica_state(responder->replica), &command));
        }
    }
}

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
