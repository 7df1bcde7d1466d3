/* Calls that are queued together: which ones share a message, and how many sessions they open. */
#include "client/batches.h"

#include "base/clock.h"
#include "unit/support/client_hand.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static consens_future_t *futures[CONSENS_IN_FLIGHT_MAX];
static uint32_t future_count;

/* The client sends it with the next client_hand_pass(). */
static void queue(struct client_hand *hand, consens_request_t *request)
{
    hand->now_ms = future_count == 0 ? clock_now_ms() : hand->now_ms;
    futures[future_count] = consens_send(hand->client, request);
    futures[future_count++]->deadline_ms = hand->now_ms + request->base.timeout_ms;
    consens_request_destroy(&request);
}

static void destroy_futures(void)
{
    while (future_count > 0) {
        consens_future_destroy(&futures[--future_count]);
    }
}

static consens_request_t *get(void)
{
    return consens_request_get("k", 1);
}

static consens_request_t *plain_put(size_t value_bytes)
{
    static const char value[BATCH_VALUE_BYTES + 1];
    consens_request_t *request = consens_request_put("k", 1, value, value_bytes);
    consens_request_set_delivery(request, CONSENS_AT_MOST_ONCE);
    return request;
}

/* Returns the first request of the node's next message. */
static struct request
expect(struct client_hand *hand, uint32_t node, uint32_t operation, uint32_t count)
{
    struct client_message message;
    const char *reason = "";
    struct request first = client_hand_take(hand, node);
    assert_true(
        client_message_open(view_of_buffer(&hand->message), nullptr, &message, &reason));
    assert_int_equal(first.command.op.number, operation);
    assert_int_equal(message.request_count, count);
    assert_int_equal(message.is_batch, count > 1);
    return first;
}

static void only_calls_that_wait_alike_share_a_message(void **state)
{
    struct client_hand *hand = *state;
    for (int i = 0; i < 2; i++) {
        consens_request_t *local = get();
        consens_request_set_consistency(local, CONSENS_LOCAL);
        queue(hand, plain_put(BATCH_VALUE_BYTES));
        queue(hand, get());
        queue(hand, local);
    }
    consens_request_t *alone[] = {plain_put(BATCH_VALUE_BYTES + 1), plain_put(1), get(),
                                  get(), get()};
    consens_request_set_ttl(alone[1], 1000);
    consens_request_set_min_revision(alone[2], 9);
    consens_request_set_wait(alone[3], 1000);
    consens_request_set_timeout(alone[4], 400);
    for (int i = 0; i < 5; i++) {
        queue(hand, alone[i]);
    }
    for (int i = 0; i < BATCH_TRIES + 1; i++) {
        queue(hand, get());
    }
    client_hand_pass(hand, 0);
    assert_int_equal(expect(hand, 0, OP_GET, 2).consistency, REQUEST_LOCAL);
    assert_int_equal(expect(hand, 0, OP_GET, 2).consistency, REQUEST_LINEARIZABLE);
    (void)expect(hand, 0, OP_PUT, 2);
    for (int i = 0; i < 5; i++) {
        (void)expect(hand, 0, i < 2 ? OP_PUT : OP_GET, 1);
    }
    (void)expect(hand, 0, OP_GET, BATCH_TRIES);
    (void)expect(hand, 0, OP_GET, 1);
    assert_true(client_hand_is_quiet(hand, 0));
    destroy_futures();
}

static void a_large_value_is_read_alone_and_so_are_the_next(void **state)
{
    static const uint8_t large[BATCH_VALUE_BYTES + 1];
    struct client_hand *hand = *state;
    for (int i = 0; i < 2; i++) {
        queue(hand, get());
    }
    client_hand_pass(hand, 0);
    struct request sent = expect(hand, 0, OP_GET, 2);
    client_hand_say(hand, 0, &sent, CS_TOO_LARGE);
    client_hand_answer(hand, 0,
                       &(struct response){.id = expect(hand, 0, OP_GET, 1).ticket,
                                          .result.has_value = true,
                                          .result.value = view_of(large, sizeof large)});
    assert_int_equal(consens_future_get(futures[0])->value_bytes, sizeof large);
    for (int i = 0; i < 2; i++) {
        queue(hand, get());
    }
    client_hand_pass(hand, 0);
    (void)expect(hand, 0, OP_GET, 1);
    destroy_futures();
}

static void results_of_any_size_outlive_their_message(void **state)
{
    struct client_hand *hand = *state;
    uint8_t value[2 * FUTURE_RESULT_BYTES];
    for (size_t bytes = 0; bytes < sizeof value; bytes++) {
        memset(value, (int)bytes, bytes);
        queue(hand, get());
        client_hand_pass(hand, 0);
        client_hand_answer(hand, 0,
                           &(struct response){.id = expect(hand, 0, OP_GET, 1).ticket,
                                              .result.has_value = true,
                                              .result.value = view_of(value, bytes)});
    }
    for (size_t bytes = 0; bytes < sizeof value; bytes++) {
        const struct consens_answer *answer = consens_future_get(futures[bytes]);
        memset(value, (int)bytes, bytes);
        value[bytes] = 0;
        assert_memory_equal(answer->value, value, bytes + 1);
        assert_memory_equal(futures[bytes]->arguments, "k", 1); // after the storage
    }
    destroy_futures();
}

/* Otherwise the write would be sent again, and applied twice. */
static void the_rejection_of_a_batch_is_not_taken_for_that_of_another_call(void **state)
{
    struct client_hand *hand = *state;
    for (int i = 0; i < 2; i++) {
        queue(hand, get());
    }
    client_hand_pass(hand, 0);
    destroy_futures();
    queue(hand, plain_put(1));
    client_hand_pass(hand, 0);
    client_hand_say(hand, 0, &(struct request){.ticket = 0}, CS_OVERLOADED);
    client_hand_pass(hand, 1000);
    assert_true(client_hand_is_quiet(hand, 1));
    assert_false(consens_future_is_done(futures[0]));
    destroy_futures();
}

/* The node accepts the first batch, rejects the second, and has a third put that was sent alone. */
static void a_rejected_batch_is_retried_once_it_is_known_which(void **state)
{
    struct client_hand *hand = *state;
    for (int i = 0; i < 5; i++) {
        queue(hand, plain_put(1));
        if (i % 2 == 1 || i == 4) {
            client_hand_pass(hand, 0);
        }
    }
    client_hand_say(hand, 0, &(struct request){.ticket = 0}, CS_OVERLOADED);
    assert_true(client_hand_is_quiet(hand, 1));
    for (int i = 0; i < 2; i++) {
        const struct request sent = {.ticket = tries_id(&futures[i]->call)};
        client_hand_say(hand, 0, &sent, CS_CREATED);
    }
    calls_end_batch(hand->calls, 0, hand->now_ms);
    client_hand_pass(hand, 0);
    for (int i = 2; i < 4; i++) {
        const struct request sent = expect(hand, 1, OP_PUT, 1);
        client_hand_say(hand, 1, &sent, CS_FORBIDDEN);
        assert_true(consens_future_is_done(futures[i]));
        assert_int_equal(consens_future_get(futures[i])->applied, CONSENS_APPLIED_NO);
    }
    assert_true(client_hand_is_quiet(hand, 1));
    destroy_futures();
}

static void open_session(struct client_hand *hand, uint32_t node, uint64_t id)
{
    client_hand_answer(hand, node,
                       &(struct response){.id = expect(hand, node, OP_SESSION, 1).ticket,
                                          .session = id});
}

static void a_backlog_opens_sessions_up_to_a_limit_and_they_expire_together(void **state)
{
    struct client_hand *hand = *state;
    struct request sent = {};
    for (int i = 0; i < CONSENS_IN_FLIGHT_MAX; i++) {
        queue(hand, consens_request_put("k", 1, "v", 1));
    }
    client_hand_pass(hand, 0);
    for (uint64_t id = 1; id <= CONSENS_SESSIONS; id++) {
        open_session(hand, 0, id);
        struct request first = expect(hand, 0, OP_PUT, CONSENS_SESSION_WRITES_MAX);
        assert_int_equal(first.command.session, id);
        sent = id == 1 ? first : sent;
    }
    assert_true(client_hand_is_quiet(hand, 0));
    client_hand_say(hand, 0, &sent, CS_CREATED);
    sent = expect(hand, 0, OP_PUT, 1);
    assert_int_equal(sent.command.session, 1);
    assert_int_equal(sent.command.sequence, CONSENS_SESSION_WRITES_MAX + 1);
    client_hand_say(hand, 0, &sent, CS_SESSION_EXPIRED);
    (void)expect(hand, 1, OP_SESSION, 1);
    destroy_futures();
}

/* The first `spare_count` of them are reported as spare. */
static void
expect_sessions(struct client_hand *hand, uint64_t spare_count, uint64_t count)
{
    for (int i = 0; i < CONSENS_IN_FLIGHT_MAX; i++) {
        queue(hand, consens_request_put("k", 1, "v", 1));
    }
    client_hand_pass(hand, 0);
    for (uint64_t id = 0; id < count;) {
        uint64_t tickets[TRIES_OPENERS];
        const size_t at_once = id < CONSENS_SESSIONS ? 1 : TRIES_OPENERS;
        client_hand_pass(hand, 0);
        for (size_t i = 0; i < at_once; i++) {
            tickets[i] = expect(hand, 0, OP_SESSION, 1).ticket;
        }
        for (size_t i = 0; i < at_once; i++) {
            id++;
            client_hand_answer(hand, 0,
                               &(struct response){.id = tickets[i],
                                                  .session = id,
                                                  .has_spare = id <= spare_count});
            (void)expect(hand, 0, OP_PUT, CONSENS_SESSION_WRITES_MAX);
        }
    }
    assert_true(client_hand_is_quiet(hand, 0));
    destroy_futures();
}

static void spare_sessions_number_all_calls(void **state)
{
    expect_sessions(*state, UINT64_MAX, CONSENS_SESSIONS_MAX);
}

static void a_client_stops_after_a_session_that_is_not_spare(void **state)
{
    expect_sessions(*state, CONSENS_SESSIONS + 3, CONSENS_SESSIONS + TRIES_OPENERS);
}

static void a_client_may_be_given_a_session_for_all_its_calls(void **state)
{
    struct client_hand *hand = *state;
    consens_client_set_sessions(hand->client, UINT32_MAX);
    expect_sessions(hand, 0, CONSENS_SESSIONS_MAX);
}

static void a_given_limit_is_at_least_one_and_holds_for_spare_sessions(void **state)
{
    struct client_hand *hand = *state;
    consens_client_set_sessions(hand->client, 0);
    expect_sessions(hand, UINT64_MAX, 1);
}

/* Returns the repetition. */
static struct request
refuse(struct client_hand *hand, const struct request *request, enum cs_status status)
{
    client_hand_say(hand, 0, request, status);
    client_hand_pass(hand, 0);
    return client_hand_take(hand, 0);
}

static void a_get_asks_for_long_keys_only_once_it_needs_them(void **state)
{
    struct client_hand *hand = *state;
    consens_request_t *request = consens_request_get("k", 1);
    consens_request_set_long_keys(request);
    consens_future_t *future = client_hand_send(hand, request);
    const struct request first = client_hand_take(hand, 0);
    assert_false(first.wants_long_keys);
    const struct request second = refuse(hand, &first, CS_KEY_TOO_LONG);
    assert_true(second.wants_long_keys);
    client_hand_say(hand, 0, &second, CS_KEY_TOO_LONG);
    assert_true(consens_future_is_done(future));
    consens_future_destroy(&future);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        CLIENT_HAND_TEST(a_get_asks_for_long_keys_only_once_it_needs_them),
        CLIENT_HAND_TEST(only_calls_that_wait_alike_share_a_message),
        CLIENT_HAND_TEST(a_large_value_is_read_alone_and_so_are_the_next),
        CLIENT_HAND_TEST(results_of_any_size_outlive_their_message),
        CLIENT_HAND_TEST(the_rejection_of_a_batch_is_not_taken_for_that_of_another_call),
        CLIENT_HAND_TEST(a_rejected_batch_is_retried_once_it_is_known_which),
        CLIENT_HAND_TEST(a_backlog_opens_sessions_up_to_a_limit_and_they_expire_together),
        CLIENT_HAND_TEST(a_client_may_be_given_a_session_for_all_its_calls),
        CLIENT_HAND_TEST(a_given_limit_is_at_least_one_and_holds_for_spare_sessions),
        CLIENT_HAND_TEST(spare_sessions_number_all_calls),
        CLIENT_HAND_TEST(a_client_stops_after_a_session_that_is_not_spare),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
