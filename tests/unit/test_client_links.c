/*
 * Which node a call is sent to: one that hangs gets a share of the time-out, and leaves time for
 * the others.
 */
#include "unit/support/client_hand.h"
#include "unit/support/client_world.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <zmq.h>

#include <cmocka.h>

enum { SHARE = 4, SHORT_MS = 1000, ROUNDS_MAX = 10 };

/* Takes the request, does not answer, and returns the time limit that it names. */
static uint64_t ignore_limit(struct fake_node *node, uint32_t operation)
{
    struct request request = fake_node_ignore(node);
    assert_int_equal(request.command.op.number, operation);
    return request.timeout_ms;
}

static void a_silent_node_has_a_share_of_the_time_out(void **state)
{
    struct client_world *world = *state;
    consens_future_t *get =
        client_world_send(world, consens_request_get("k", 1), CLIENT_WORLD_AMPLE_MS);
    assert_in_range(ignore_limit(&world->nodes[0], OP_GET), 1,
                    CLIENT_WORLD_AMPLE_MS / SHARE);
    fake_node_serve(&world->nodes[1], CS_NOT_FOUND);
    client_world_assert_end(get, CONSENS_NOT_FOUND, CONSENS_APPLIED_NO);
}

static void opening_a_session_is_as_impatient_as_its_write(void **state)
{
    struct client_world *world = *state;
    consens_future_t *put = client_world_send(world, consens_request_put("k", 1, "v", 1),
                                              CLIENT_WORLD_AMPLE_MS);
    assert_in_range(ignore_limit(&world->nodes[0], OP_SESSION), 1,
                    CLIENT_WORLD_AMPLE_MS / SHARE);
    fake_node_open_session(&world->nodes[1], 7);
    fake_node_serve(&world->nodes[1], CS_CREATED);
    client_world_assert_end(put, CONSENS_CREATED, CONSENS_APPLIED_YES);
}

/* It may have been applied, so another node must not get it. */
static void a_write_without_a_session_waits_to_its_end(void **state)
{
    struct client_world *world = *state;
    consens_request_t *request = consens_request_put("k", 1, "v", 1);
    consens_request_set_delivery(request, CONSENS_AT_MOST_ONCE);
    consens_future_t *put = client_world_send(world, request, SHORT_MS / 2);
    assert_in_range(ignore_limit(&world->nodes[0], OP_PUT), SHORT_MS / 2 / SHARE + 1,
                    SHORT_MS);
    assert_int_equal(consens_future_get(put)->try_count, 1);
    client_world_assert_end(put, CONSENS_OUTCOME_UNKNOWN, CONSENS_APPLIED_UNKNOWN);
    client_world_assert_idle(world, &world->nodes[1], NULL);
}

static consens_future_t *send_at_most_once(struct client_hand *hand, uint32_t wait_ms)
{
    consens_request_t *request = consens_request_put("k", 1, "v", 1);
    consens_request_set_delivery(request, CONSENS_AT_MOST_ONCE);
    consens_request_set_condition(request, CONSENS_IF_ABSENT, 0);
    consens_request_set_wait(request, wait_ms);
    consens_request_set_timeout(request, CLIENT_WORLD_AMPLE_MS);
    return client_hand_send(hand, request);
}

/* The node is silent for silent_ms, and responds after the next write has gone to next_node. */
static void assert_next_node(struct client_hand *hand,
                             uint32_t wait_ms,
                             uint32_t silent_ms,
                             uint32_t next_node)
{
    consens_future_t *first = send_at_most_once(hand, wait_ms);
    const struct request late = client_hand_take(hand, 0);
    client_hand_pass(hand, silent_ms);
    assert_true(client_hand_is_quiet(hand, 1));
    consens_future_t *second = send_at_most_once(hand, 0);
    const struct request next = client_hand_take(hand, next_node);
    client_hand_say(hand, next_node, &next, CS_CREATED);
    client_hand_say(hand, 0, &late, CS_CREATED);
    client_world_assert_end(first, CONSENS_CREATED, CONSENS_APPLIED_YES);
    client_world_assert_end(second, CONSENS_CREATED, CONSENS_APPLIED_YES);
}

static void new_calls_leave_the_silent_node_of_a_write_that_stays(void **state)
{
    assert_next_node(*state, 0, CLIENT_WORLD_AMPLE_MS / SHARE - 1, 0);
    assert_next_node(*state, 0, CLIENT_WORLD_AMPLE_MS / SHARE, 1);
}

static void the_wait_of_a_write_that_stays_is_no_silence(void **state)
{
    enum { WAIT_MS = 60 * 1000 };
    assert_next_node(*state, WAIT_MS, WAIT_MS, 0);
    assert_next_node(*state, WAIT_MS, WAIT_MS + CLIENT_WORLD_AMPLE_MS / SHARE, 1);
}

static void calls_stay_at_the_node_that_took_over_from_a_skipped_one(void **state)
{
    struct client_hand *hand = *state;
    struct link *skipped = &hand->calls->links.items[0];
    skipped->failure_count = 1; // a reconnection has no precedence
    skipped->state = LINK_CONNECTING;
    for (int i = 0; i < 2; i++) {
        consens_future_t *put = send_at_most_once(hand, 0);
        const struct request request = client_hand_take(hand, 1);
        client_hand_say(hand, 1, &request, CS_CREATED);
        client_world_assert_end(put, CONSENS_CREATED, CONSENS_APPLIED_YES);
        skipped->state = LINK_READY;
    }
}

/* Serves the second node until the future is done. True: with this answer. */
static bool
ends_with(struct client_world *world, consens_future_t *future, enum consens_code code)
{
    struct fake_node *node = &world->nodes[1];
    while (!consens_future_is_done(future)) {
        if (!fake_node_is_quiet(node, 5)) {
            struct fake_call call = fake_node_take(node);
            bool is_session = call.request.command.op.number == OP_SESSION;
            struct response reply = {.result.status = is_session ? CS_OK : CS_CREATED,
                                     .session = is_session ? 7 : 0};
            fake_node_answer(node, &call, &reply);
            fake_call_fini(&call);
        }
    }
    bool is_it = consens_future_get(future)->code == code;
    consens_future_destroy(&future);
    return is_it;
}

static consens_future_t *send_put(struct client_world *world, uint32_t timeout_ms)
{
    return client_world_send(world, consens_request_put("k", 1, "v", 1), timeout_ms);
}

static void renew_client(struct client_world *world, const char *first)
{
    char endpoints[256];
    char error[256] = "";
    (void)snprintf(endpoints, sizeof endpoints, "%s,%s", first, world->nodes[1].endpoint);
    consens_client_destroy(&world->client);
    world->client = consens_client_new(endpoints, error, sizeof error);
    assert_non_null(world->client);
}

/* Where the test was off the processor for too long, a round shows nothing and is played again. */
static void an_impatient_write_does_not_wait_with_a_patient_one(void **state)
{
    struct client_world *world = *state;
    bool is_shown = false;
    for (int round = 0; round < ROUNDS_MAX && !is_shown; round++) {
        renew_client(world, world->nodes[0].endpoint);
        consens_future_t *patient = send_put(world, CONSENS_TIMEOUT_MAX_MS);
        (void)ignore_limit(&world->nodes[0], OP_SESSION);
        is_shown = ends_with(world, send_put(world, SHORT_MS), CONSENS_CREATED);
        consens_future_destroy(&patient);
    }
    assert_true(is_shown);
}

/* As a frozen process does: the kernel takes the connection, and nobody says a word. */
static void a_short_time_out_passes_over_a_hung_connection(void **state)
{
    struct client_world *world = *state;
    char mute_endpoint[64];
    size_t bytes = sizeof mute_endpoint;
    void *context = zmq_ctx_new();
    void *mute = zmq_socket(context, ZMQ_STREAM);
    bool is_shown = false;
    assert_int_equal(zmq_bind(mute, "tcp://127.0.0.1:*"), 0);
    (void)zmq_getsockopt(mute, ZMQ_LAST_ENDPOINT, mute_endpoint, &bytes);
    for (int round = 0; round < ROUNDS_MAX && !is_shown; round++) {
        renew_client(world, mute_endpoint);
        is_shown = ends_with(world, send_put(world, SHORT_MS), CONSENS_CREATED);
    }
    assert_true(is_shown);
    (void)zmq_close(mute);
    (void)zmq_ctx_term(context);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        CLIENT_WORLD_TEST(a_silent_node_has_a_share_of_the_time_out),
        CLIENT_WORLD_TEST(opening_a_session_is_as_impatient_as_its_write),
        CLIENT_WORLD_TEST(a_write_without_a_session_waits_to_its_end),
        CLIENT_HAND_TEST(new_calls_leave_the_silent_node_of_a_write_that_stays),
        CLIENT_HAND_TEST(the_wait_of_a_write_that_stays_is_no_silence),
        CLIENT_HAND_TEST(calls_stay_at_the_node_that_took_over_from_a_skipped_one),
        CLIENT_WORLD_TEST(an_impatient_write_does_not_wait_with_a_patient_one),
        CLIENT_WORLD_TEST(a_short_time_out_passes_over_a_hung_connection),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
