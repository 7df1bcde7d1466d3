#include "service/keys/pacer.h"

#include "base/extremes.h"
#include "base/work.h"
#include "kv/pace.h"

enum { DEBT_TURNS = 3, HALVINGS_MAX = 16, LOST_MS = 1000 };

void pacer_add(struct pacer *pacer, struct waiter *waiter, const struct command *command)
{
    struct replica *replica = pacer->responder->replica;
    if (waiter->operation != OP_TXN || waiter->identity.is_node ||
        kv_estimate_reads(replica_state(replica), command) < WORK_OF_RANGE) {
        replica_submit(replica, waiter->item);
        return;
    }
    if (pacer->lanes.lists[waiter->lane].first == NULL) {
        pacer->halvings[waiter->lane] = 0;
    }
    if (pacer->debt > 0 || pacer->lanes.has_waiters) {
        responder_extend(pacer->responder, waiter);
    }
    waiter_lanes_push(&pacer->lanes, waiter);
}

void pacer_flush(struct pacer *pacer)
{
    if (pacer->debt == 0 && !pacer->lanes.has_waiters) {
        return;
    }
    struct replica *replica = pacer->responder->replica;
    const uint64_t now_ms = replica_now_ms(replica);
    const uint64_t commit_ms = replica_commit_ms(replica);
    const uint64_t debt_max =
        DEBT_TURNS * (uint64_t)replica_turn_work(replica) + commit_ms * WORK_OF_MS;
    struct waiter *waiter = NULL;
    if (replica_applied(replica) >= replica_view(replica)->decided &&
        now_ms >= pacer->active_ms + LOST_MS + 2 * commit_ms) {
        pacer->debt = 0;
    }
    while (pacer->debt < debt_max &&
           (waiter = responder_take_next(pacer->responder, &pacer->lanes)) != NULL) {
        if (responder_maybe_end_revoked(pacer->responder, waiter)) {
            continue;
        }
        const struct command command = write_item_command(waiter->item);
        uint64_t work = kv_estimate_reads(replica_state(replica), &command);
        waiter->charge = larger(work >> pacer->halvings[waiter->lane], WORK_OF_RANGE);
        pacer->debt += waiter->charge;
        pacer->active_ms = now_ms;
        replica_submit(replica, waiter->item);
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
    pacer->debt = minus(pacer->debt, waiter->charge);
    waiter->charge = 0;
}
