/* Requests that wait: a node holds them, and the client knows whether it still does. */
#include "client/holds.h"

#include "protocol/wire/slot_key.h"
#include "unit/support/client_hand.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

enum { WAIT_MS = 30 * 1000, TIMEOUT_MS = 1000 };

static consens_request_t *lock_request(void)
{
    consens_request_t *request = consens_request_put("lock", 4, "me", 2);
    consens_request_set_condition(request, CONSENS_IF_ABSENT, 0);
    consens_request_set_wait(request, WAIT_MS);
    consens_request_set_timeout(request, TIMEOUT_MS);
    return request;
}

static void
assert_end(consens_future_t *future, enum consens_code code, enum consens_applied applied)
{
    assert_true(consens_future_is_done(future));
    const struct consens_answer *answer = consens_future_get(future);
    if (answer->code != code || answer->applied != applied) {
        fail_msg("%s, applied %d: %s", answer->word, (int)answer->applied,
                 answer->detail);
    }
    consens_future_destroy(&future);
}

static void a_request_that_waits_stays_with_a_node_that_is_ready(void **state)
{
    struct client_hand *hand = *state;
    consens_future_t *future = client_hand_send(hand, lock_request());
    struct request lock = client_hand_take(hand, 0);
    assert_int_equal(lock.wait_ms, WAIT_MS);
    assert_in_range(lock.timeout_ms, 1, TIMEOUT_MS);
    assert_int_equal(lock.command.condition, COMMAND_IF_ABSENT);
    assert_int_equal(lock.command.session, 0); // its own lost try would hold it up
    assert_true(lock.command.once.bytes > 0);
    for (int i = 0; i < 20; i++) {
        client_hand_pass(hand, TIMEOUT_MS / 2);
        struct request asked = client_hand_take(hand, 0);
        assert_int_equal(asked.command.op.number, OP_READY);
        client_hand_say(hand, 0, &asked, CS_OK);
    }
    assert_true(client_hand_is_quiet(hand, 0));
    assert_true(client_hand_is_quiet(hand, 1));
    client_hand_say(hand, 0, &lock, CS_CREATED);
    assert_true(client_hand_is_quiet(hand, 0)); // there is nothing to cancel
    assert_end(future, CONSENS_CREATED, CONSENS_APPLIED_YES);
}

/* Each commit takes longer than the client waits for one node. */
static void a_write_in_doubt_stays_open_at_a_slow_node_until_the_deadline(void **state)
{
    struct client_hand *hand = *state;
    consens_request_t *request = consens_request_incr("n", 1, 1);
    consens_request_set_timeout(request, 5000);
    consens_future_t *future = client_hand_send(hand, request);
    struct request first = client_hand_take(hand, 0);
    assert_in_range(first.timeout_ms, 1, 999);
    client_hand_pass(hand, 1000);
    struct request second = client_hand_take(hand, 1);
    assert_in_range(second.timeout_ms, 3900, 4000);
    client_hand_pass(hand, 1000);
    client_hand_pass(hand, 100);
    (void)client_hand_take(hand, 0); // it still fails over
    client_hand_say(hand, 1, &second, CS_UPDATED);
    assert_end(future, CONSENS_UPDATED, CONSENS_APPLIED_YES);
}

/* The lock moves to node 1. Its idempotency key is copied to *out_once. */
static struct request move(struct client_hand *hand, struct cs_buffer *out_once)
{
    struct request lock = client_hand_take(hand, 0);
    uint64_t ticket = lock.ticket;
    buffer_append(out_once, lock.command.once.data, lock.command.once.bytes);
    client_hand_pass(hand, TIMEOUT_MS / 2);
    struct request asked = client_hand_take(hand, 0);
    assert_int_equal(asked.command.op.number, OP_READY);
    client_hand_say(hand, 0, &asked, CS_NO_QUORUM);
    client_hand_pass(hand, TIMEOUT_MS / 2);
    struct request cancel = client_hand_take(hand, 0);
    assert_int_equal(cancel.command.op.number, OP_CANCEL);
    assert_int_equal(cancel.ticket, ticket);
    lock = client_hand_take(hand, 1);
    assert_int_equal(lock.wait_ms, WAIT_MS - TIMEOUT_MS);
    assert_int_equal(lock.command.once.bytes, out_once->bytes);
    assert_memory_equal(lock.command.once.data, out_once->data, out_once->bytes);
    return lock;
}

static void a_node_that_is_not_ready_loses_what_it_holds(void **state)
{
    struct client_hand *hand = *state;
    struct cs_buffer once = {0};
    consens_future_t *future = client_hand_send(hand, lock_request());
    struct request lock = move(hand, &once);
    client_hand_say(hand, 1, &lock, CS_CREATED);
    assert_end(future, CONSENS_CREATED, CONSENS_APPLIED_YES);
    buffer_fini(&once);
}

static void a_failure_that_others_may_outlive_is_settled_by_one_more_try(void **state)
{
    struct client_hand *hand = *state;
    struct cs_buffer once = {0};
    consens_future_t *future = client_hand_send(hand, lock_request());
    struct request first = {.ticket = 0};
    struct request second = move(hand, &once);
    first.ticket = second.ticket - (1 << 11); // the try before it
    client_hand_say(hand, 0, &first, CS_PRECONDITION);
    assert_false(consens_future_is_done(future)); // node 1 still has it
    client_hand_say(hand, 1, &second, CS_PRECONDITION);
    assert_false(consens_future_is_done(future));
    client_hand_pass(hand, TIMEOUT_MS / 10);
    struct request last = client_hand_take(hand, 1);
    assert_int_equal(last.wait_ms, 0);
    assert_memory_equal(last.command.once.data, once.data, once.bytes);
    client_hand_say(hand, 0, &first, CS_PRECONDITION);
    assert_false(consens_future_is_done(future));
    client_hand_say(hand, 1, &last, CS_PRECONDITION);
    assert_end(future, CONSENS_PRECONDITION_FAILED, CONSENS_APPLIED_NO);
    buffer_fini(&once);
}

static void the_answer_to_its_own_cancel_does_not_end_a_waiting_read(void **state)
{
    struct client_hand *hand = *state;
    consens_request_t *request = consens_request_get("k", 1);
    consens_request_set_wait(request, WAIT_MS);
    consens_request_set_timeout(request, TIMEOUT_MS);
    consens_future_t *future = client_hand_send(hand, request);
    const struct request first = {.ticket = client_hand_take(hand, 0).ticket};
    client_hand_pass(hand, TIMEOUT_MS / 2);
    client_hand_pass(hand, TIMEOUT_MS / 2);
    struct request second = client_hand_take(hand, 1);
    client_hand_say(hand, 0, &first, CS_NOT_FOUND);
    client_hand_say(hand, 1, &second, CS_OK);
    assert_end(future, CONSENS_OK, CONSENS_APPLIED_YES);
}

static void a_wait_that_nobody_needs_is_ended_on_the_node(void **state)
{
    struct client_hand *hand = *state;
    consens_future_t *cancelled = client_hand_send(hand, lock_request());
    struct request lock = client_hand_take(hand, 0);
    uint64_t ticket = lock.ticket;
    assert_true(consens_future_cancel(cancelled));
    client_hand_pass(hand, 0);
    struct request cancel = client_hand_take(hand, 0);
    assert_int_equal(cancel.command.op.number, OP_CANCEL);
    assert_int_equal(cancel.ticket, ticket);
    client_hand_say(hand, 0, &cancel, CS_TIMED_OUT); // nobody waits for this
    assert_end(cancelled, CONSENS_CANCELLED, CONSENS_APPLIED_UNKNOWN);
    // A request that does not wait is not cancelled: it is over soon.
    consens_request_t *request = consens_request_get("k", 1);
    consens_future_t *read = client_hand_send(hand, request);
    (void)client_hand_take(hand, 0);
    consens_future_destroy(&read);
    client_hand_pass(hand, 0);
    assert_true(client_hand_is_quiet(hand, 0));
}

static void revoke_at(struct client_hand *hand, uint32_t node)
{
    const struct response reply = {.id = client_hand_take(hand, node).ticket,
                                   .word = view_of_text("unauthorized"),
                                   .result.status = CS_UNAUTHORIZED,
                                   .is_retryable = true};
    client_hand_answer(hand, node, &reply);
}

static void a_revoked_wait_is_tried_again_unless_it_is_in_doubt(void **state)
{
    struct client_hand *hand = *state;
    consens_future_t *future = client_hand_send(hand, lock_request());
    revoke_at(hand, 0);
    struct request again = client_hand_take(hand, 1);
    client_hand_say(hand, 1, &again, CS_UNAUTHORIZED);
    assert_end(future, CONSENS_UNAUTHORIZED, CONSENS_APPLIED_NO);
    future = client_hand_send(hand, lock_request());
    (void)client_hand_take(hand, 1);
    client_hand_cut(hand, 1);
    revoke_at(hand, 0);
    assert_end(future, CONSENS_OUTCOME_UNKNOWN, CONSENS_APPLIED_UNKNOWN);
}

static void the_time_out_begins_when_the_wait_is_over(void **state)
{
    struct client_hand *hand = *state;
    consens_request_t *request = consens_request_get("k", 1);
    consens_request_set_wait(request, TIMEOUT_MS);
    consens_request_set_timeout(request, 2 * TIMEOUT_MS);
    consens_future_t *future = client_hand_send(hand, request);
    client_hand_pass(hand, 3 * TIMEOUT_MS - 1);
    assert_false(consens_future_is_done(future));
    client_hand_pass(hand, 1);
    assert_end(future, CONSENS_UNREACHABLE, CONSENS_APPLIED_NO);
}

static void a_wait_at_most_once_has_one_node_only(void **state)
{
    struct client_hand *hand = *state;
    consens_request_t *request = lock_request();
    consens_request_set_delivery(request, CONSENS_AT_MOST_ONCE);
    consens_future_t *future = client_hand_send(hand, request);
    struct request lock = client_hand_take(hand, 0);
    assert_int_equal(lock.command.once.bytes, 0);
    client_hand_pass(hand, WAIT_MS);
    assert_false(consens_future_is_done(future));
    client_hand_cut(hand, 0);
    assert_true(client_hand_is_quiet(hand, 1));
    assert_end(future, CONSENS_OUTCOME_UNKNOWN, CONSENS_APPLIED_UNKNOWN);
}

/* Sends the request, whose first node dies. Returns what the other one gets. */
static struct request
send_twice(struct client_hand *hand, consens_request_t *request, consens_future_t **out)
{
    *out = client_hand_send(hand, request);
    (void)client_hand_take(hand, hand->calls->links.preferred);
    client_hand_cut(hand, hand->calls->links.preferred);
    return client_hand_take(hand, hand->calls->links.preferred);
}

static void each_write_is_made_safe_to_send_again(void **state)
{
    struct client_hand *hand = *state;
    consens_future_t *future = NULL;
    struct request again = send_twice(hand, consens_request_incr("n", 1, -5), &future);
    assert_int_equal(again.command.op.amount, -5);
    assert_true(again.command.once.bytes > 0);
    consens_future_destroy(&future);
    again = send_twice(hand, consens_request_touch("k", 1), &future);
    assert_int_equal(again.command.once.bytes, 0); // twice is as good as once
    consens_future_destroy(&future);
    consens_request_t *named = consens_request_put("k", 1, "v", 1);
    consens_request_set_once(named, "mine", 4);
    again = send_twice(hand, named, &future);
    assert_true(view_is_text(again.command.once, "mine"));
    assert_int_equal(again.command.session, 0);
    consens_future_destroy(&future);
    client_hand_pass(hand, 0);
}

static struct slot_key send_incr(struct client_hand *hand, consens_future_t **out)
{
    struct slot_key key;
    *out = client_hand_send(hand, consens_request_incr("n", 1, 1));
    struct cs_view once = client_hand_take(hand, 0).command.once;
    assert_true(slot_key_is(once));
    memcpy(key.bytes, once.data, sizeof key.bytes);
    return key;
}

static void only_a_write_that_is_over_hands_its_slot_on(void **state)
{
    struct client_hand *hand = *state;
    consens_future_t *futures[2];
    const struct slot_key first = send_incr(hand, &futures[0]);
    const struct slot_key second = send_incr(hand, &futures[1]);
    assert_memory_not_equal(first.bytes, second.bytes, SLOT_KEY_NUMBER_AT);
    consens_future_destroy(&futures[0]);
    client_hand_pass(hand, 0);
    const struct slot_key third = send_incr(hand, &futures[0]);
    assert_memory_equal(first.bytes, third.bytes, SLOT_KEY_NUMBER_AT);
    assert_true(memcmp(first.bytes, third.bytes, SLOT_KEY_BYTES) < 0);
    consens_future_destroy(&futures[0]);
    consens_future_destroy(&futures[1]);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        CLIENT_HAND_TEST(a_request_that_waits_stays_with_a_node_that_is_ready),
        CLIENT_HAND_TEST(a_write_in_doubt_stays_open_at_a_slow_node_until_the_deadline),
        CLIENT_HAND_TEST(a_node_that_is_not_ready_loses_what_it_holds),
        CLIENT_HAND_TEST(a_failure_that_others_may_outlive_is_settled_by_one_more_try),
        CLIENT_HAND_TEST(the_answer_to_its_own_cancel_does_not_end_a_waiting_read),
        CLIENT_HAND_TEST(a_wait_that_nobody_needs_is_ended_on_the_node),
        CLIENT_HAND_TEST(a_revoked_wait_is_tried_again_unless_it_is_in_doubt),
        CLIENT_HAND_TEST(the_time_out_begins_when_the_wait_is_over),
        CLIENT_HAND_TEST(a_wait_at_most_once_has_one_node_only),
        CLIENT_HAND_TEST(each_write_is_made_safe_to_send_again),
        CLIENT_HAND_TEST(only_a_write_that_is_over_hands_its_slot_on),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
