#include "engine/service/admin/handover.h"

#include "engine/paxos/member.h"
#include "engine/paxos/member_health.h"
#include "engine/service/admin/orders.h"
#include "engine/service/members/advice.h"
#include "engine/service/members/member_set.h"

enum { SILENT_MS = 1000 }; // a node unreachable for this long is refused as target

/*
 * True once the member has completed phase 1 and this node has adopted its log; requests then go
 * directly to it. An abstaining node follows without adopting the log.
 */
static bool is_led_by(const struct replica *replica, uint32_t member)
{
    const struct paxos_view *view = replica_view(replica);
    bool abstains =
        view->lost_first != 0 || paxos_config_of(replica_core(replica))->is_joining != 0;
    return view->leader_index == member &&
           (abstains || ballot_is(view->accepted, view->leader));
}

/* 0 if the member is reachable, or was within SILENT_MS. */
static uint64_t silent_ms(const struct replica *replica, uint32_t member)
{
    uint64_t heard_ms = paxos_member_of(replica_core(replica), member).heard_ms;
    bool is_heard = (replica_view(replica)->heard_mask >> member & 1u) != 0;
    return is_heard || replica_now_ms(replica) < heard_ms + SILENT_MS
               ? 0
               : replica_now_ms(replica) - heard_ms;
}

/* A node that is silent or starting may be back in a moment, so the request waits for it. */
static void
maybe_refuse_unfit(struct handovers *handovers, struct waiter *waiter, bool was_asked)
{
    const struct paxos_core *core = replica_core(handovers->replica);
    uint32_t problem = paxos_problem_of(core, waiter->target);
    if (mask_has(paxos_fit_members(core), waiter->target) ||
        problem == PAXOS_PROBLEM_DOWN || problem == PAXOS_PROBLEM_STARTING) {
        return;
    }
    const struct health_message *words = health_message_of(problem);
    struct error message = {};
    error_add(&message, "%s %s: it %s. %s. %s",
              replica_name(handovers->replica, waiter->target),
              was_asked ? "has not taken over" : "cannot become the leader", words->state,
              words->remedy,
              was_asked ? "It may still take over: check who leads"
                        : "Nothing was changed");
    responder_finish_text(handovers->responder, waiter,
                          was_asked ? CS_UNKNOWN : CS_PRECONDITION, message.text);
}

/* Responds unless waiting may still help. A target that was asked can take over when it returns. */
static void
maybe_finish(struct handovers *handovers, struct waiter *waiter, bool was_asked)
{
    struct error message = {};
    const char *target = replica_name(handovers->replica, waiter->target);
    uint64_t silence_ms = silent_ms(handovers->replica, waiter->target);
    if (is_led_by(handovers->replica, waiter->target)) {
        error_add(&message, "%s is %s the leader", target, was_asked ? "now" : "already");
        responder_finish_text(handovers->responder, waiter, CS_OK, message.text);
    } else if (!mask_has(replica_view(handovers->replica)->voters, waiter->target)) {
        error_add(&message,
                  "%s cannot become the leader: it has no vote. Promote it first",
                  target);
        responder_finish_text(handovers->responder, waiter, CS_PRECONDITION,
                              message.text);
    } else if (was_asked &&
               (silence_ms > 0 || replica_lacks_quorum(handovers->replica))) {
        error_add(&message,
                  "%s has not taken over, as %s no longer reaches %s. It may "
                  "still do so: check who leads",
                  target, replica_own_name(handovers->replica),
                  replica_lacks_quorum(handovers->replica) ? "a quorum" : "it");
        responder_finish_text(handovers->responder, waiter, CS_UNKNOWN, message.text);
    } else if (replica_lacks_quorum(handovers->replica)) {
        responder_finish_error(handovers->responder, waiter, CS_NO_QUORUM);
    } else if (silence_ms > 0) {
        error_add(&message,
                  "%s cannot become the leader: it has been unreachable from %s for "
                  "%llu s. Nothing was changed",
                  target, replica_own_name(handovers->replica),
                  (unsigned long long)silence_ms / 1000);
        responder_finish_text(handovers->responder, waiter, CS_PRECONDITION,
                              message.text);
    } else {
        maybe_refuse_unfit(handovers, waiter, was_asked);
    }
}

void handover_add(struct handovers *handovers,
                  const struct requester *from,
                  const struct request *request)
{
    struct waiter *waiter = responder_await(handovers->responder, from, request);
    if (waiter == nullptr) {
        return;
    }
    waiter->state = WAITER_HANDOVER;
    waiter->target = member_set_find(handovers->replica, request->command.op.key);
    if (waiter->target == NO_MEMBER) {
        struct error message = {.text = "no node has that name; the members are "};
        (void)advice_add_names(handovers->replica, UINT32_MAX, &message);
        responder_finish_text(handovers->responder, waiter, CS_MALFORMED, message.text);
        return;
    }
    waiter_list_push(&handovers->waiting, waiter);
    handovers->ask_at_ms = replica_now_ms(handovers->replica);
    maybe_finish(handovers, waiter, false);
}

void handover_flush(struct handovers *handovers)
{
    struct waiter *waiter = handovers->waiting.first;
    while (waiter != nullptr) {
        struct waiter *next = waiter->list_next;
        maybe_finish(handovers, waiter, true);
        waiter = next;
    }
    // The latest request wins: two requests with different targets must not alternate.
    waiter = handovers->waiting.last;
    if (waiter != nullptr && replica_now_ms(handovers->replica) >= handovers->ask_at_ms) {
        handovers->ask_at_ms = replica_now_ms(handovers->replica) + REPLICA_ASK_AGAIN_MS;
        if (orders_may_send(handovers->responder, waiter)) {
            replica_hand_over(handovers->replica, waiter->target);
        }
    }
}
