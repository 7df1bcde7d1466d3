// also under: tsan
/* Writes that must take effect once: numbered in a session, and sent again with their number. */
#include "unit/support/client_world.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

enum { PUTS = 20 };

static void a_write_is_numbered_in_a_session_that_was_opened_for_it(void **state)
{
    struct client_world *world = *state;
    struct fake_node *node = &world->nodes[0];
    consens_future_t *first = client_world_put(world, CONSENS_EXACTLY_ONCE);
    fake_node_open_session(node, 42);
    struct fake_call call = fake_node_take(node);
    assert_int_equal(call.request.command.session, 42);
    assert_int_equal(call.request.command.sequence, 1);
    assert_int_equal(call.request.command.acknowledged, 0);
    assert_int_equal(call.request.command.op.value.bytes, 1);
    fake_node_say(node, &call, CS_CREATED);
    fake_call_fini(&call);
    client_world_assert_end(first, CONSENS_CREATED, CONSENS_APPLIED_YES);
    consens_future_t *second = client_world_put(world, CONSENS_EXACTLY_ONCE);
    call = fake_node_take(node);
    assert_int_equal(call.request.command.session, 42);
    assert_int_equal(call.request.command.sequence, 2);
    assert_int_equal(call.request.command.acknowledged, 1);
    fake_node_say(node, &call, CS_UPDATED);
    fake_call_fini(&call);
    client_world_assert_end(second, CONSENS_UPDATED, CONSENS_APPLIED_YES);
}

static void no_more_writes_than_the_window_are_under_way(void **state)
{
    struct client_world *world = *state;
    struct fake_node *node = &world->nodes[0];
    consens_future_t *futures[PUTS];
    struct fake_call calls[PUTS];
    for (int i = 0; i < PUTS; i++) {
        futures[i] = client_world_put(world, CONSENS_EXACTLY_ONCE);
    }
    fake_node_open_session(node, 1);
    for (int i = 0; i < CONSENS_SESSION_WRITES_MAX; i++) {
        calls[i] = fake_node_take(node);
        assert_int_equal(calls[i].request.command.sequence, i + 1);
    }
    fake_node_serve(node, CS_MALFORMED); // no second session; the writes keep waiting
    // All but the first are answered: it holds the window back.
    for (int i = 1; i < CONSENS_SESSION_WRITES_MAX; i++) {
        fake_node_say(node, &calls[i], CS_UPDATED);
    }
    client_world_assert_end(futures[1], CONSENS_UPDATED, CONSENS_APPLIED_YES);
    client_world_assert_idle(world, node, NULL);
    fake_node_say(node, &calls[0], CS_CREATED);
    for (int i = CONSENS_SESSION_WRITES_MAX; i < PUTS; i++) {
        calls[i] = fake_node_take(node);
        assert_int_equal(calls[i].request.command.acknowledged,
                         CONSENS_SESSION_WRITES_MAX);
        fake_node_say(node, &calls[i], CS_UPDATED);
    }
    for (int i = 0; i < PUTS; i++) {
        fake_call_fini(&calls[i]);
        if (i != 1) {
            client_world_assert_end(futures[i],
                                    i == 0 ? CONSENS_CREATED : CONSENS_UPDATED,
                                    CONSENS_APPLIED_YES);
        }
    }
}

static void a_write_whose_node_died_is_sent_again_with_its_number(void **state)
{
    struct client_world *world = *state;
    consens_future_t *future = client_world_put(world, CONSENS_EXACTLY_ONCE);
    fake_node_open_session(&world->nodes[0], 7);
    struct request first = fake_node_ignore(&world->nodes[0]);
    fake_node_close(&world->nodes[0]);
    struct fake_call again = fake_node_take(&world->nodes[1]);
    assert_int_equal(again.request.command.session, 7);
    assert_int_equal(again.request.command.sequence, first.command.sequence);
    struct response reply = {.result.status = CS_CREATED, .is_replay = true};
    fake_node_answer(&world->nodes[1], &again, &reply);
    fake_call_fini(&again);
    assert_true(consens_future_get(future)->is_replay);
    assert_int_equal(consens_future_get(future)->try_count, 2);
    client_world_assert_end(future, CONSENS_CREATED, CONSENS_APPLIED_YES);
}

static void an_unknown_outcome_is_asked_again_in_a_session_only(void **state)
{
    struct client_world *world = *state;
    consens_future_t *once = client_world_put(world, CONSENS_EXACTLY_ONCE);
    fake_node_open_session(&world->nodes[0], 7);
    fake_node_serve(&world->nodes[0], CS_UNKNOWN);
    fake_node_serve(&world->nodes[1], CS_CREATED);
    client_world_assert_end(once, CONSENS_CREATED, CONSENS_APPLIED_YES);
    consens_future_t *plain = client_world_put(world, CONSENS_AT_MOST_ONCE);
    fake_node_serve(&world->nodes[1], CS_UNKNOWN);
    client_world_assert_end(plain, CONSENS_OUTCOME_UNKNOWN, CONSENS_APPLIED_UNKNOWN);
    client_world_assert_idle(world, &world->nodes[0], &world->nodes[1]);
}

static void an_expired_session_is_replaced_when_nothing_was_done(void **state)
{
    struct client_world *world = *state;
    consens_future_t *future = client_world_put(world, CONSENS_EXACTLY_ONCE);
    fake_node_open_session(&world->nodes[0], 7);
    fake_node_serve(&world->nodes[0], CS_SESSION_EXPIRED);
    fake_node_open_session(&world->nodes[1], 8);
    struct fake_call call = fake_node_take(&world->nodes[1]);
    assert_int_equal(call.request.command.session, 8);
    assert_int_equal(call.request.command.sequence, 1);
    fake_node_say(&world->nodes[1], &call, CS_CREATED);
    fake_call_fini(&call);
    client_world_assert_end(future, CONSENS_CREATED, CONSENS_APPLIED_YES);
}

static void an_expired_session_says_no_of_a_write_that_was_tried_once(void **state)
{
    struct client_world *world = *state;
    consens_future_t *future = client_world_send(
        world, consens_request_put("k", 1, "v", 1), CLIENT_WORLD_AMPLE_MS);
    fake_node_open_session(&world->nodes[0], 7);
    fake_node_serve(&world->nodes[0], CS_SESSION_EXPIRED);
    (void)fake_node_ignore(&world->nodes[1]); // another session is not opened in time
    client_world_assert_end(future, CONSENS_SESSION_EXPIRED, CONSENS_APPLIED_NO);
}

static void
an_expired_session_is_the_answer_when_something_may_have_been_done(void **state)
{
    struct client_world *world = *state;
    consens_future_t *future = client_world_put(world, CONSENS_EXACTLY_ONCE);
    fake_node_open_session(&world->nodes[0], 7);
    (void)fake_node_ignore(&world->nodes[0]);
    fake_node_close(&world->nodes[0]);
    fake_node_serve(&world->nodes[1], CS_SESSION_EXPIRED);
    client_world_assert_end(future, CONSENS_SESSION_EXPIRED, CONSENS_APPLIED_UNKNOWN);
    // The next write has a new session.
    consens_future_t *next = client_world_put(world, CONSENS_EXACTLY_ONCE);
    fake_node_open_session(&world->nodes[1], 8);
    fake_node_serve(&world->nodes[1], CS_UPDATED);
    client_world_assert_end(next, CONSENS_UPDATED, CONSENS_APPLIED_YES);
}

static void a_session_that_cannot_be_opened_says_why(void **state)
{
    struct client_world *world = *state;
    consens_future_t *first = client_world_put(world, CONSENS_EXACTLY_ONCE);
    fake_node_serve(&world->nodes[0], CS_MALFORMED);
    client_world_assert_end(first, CONSENS_MALFORMED, CONSENS_APPLIED_NO);
    consens_future_t *second = client_world_send(
        world, consens_request_put("k", 1, "v", 1), CLIENT_WORLD_AMPLE_MS);
    while (!consens_future_is_done(second)) {
        for (int i = 0; i < CLIENT_WORLD_NODES; i++) {
            if (!fake_node_is_quiet(&world->nodes[i], 10)) {
                fake_node_serve(&world->nodes[i], CS_DISK_FULL);
            }
        }
    }
    client_world_assert_end(second, CONSENS_DISK_FULL, CONSENS_APPLIED_NO);
}

/* Of a write that was never sent nobody can have applied anything. */
static void a_session_whose_opening_is_unknown_says_no_of_the_write(void **state)
{
    struct client_world *world = *state;
    consens_future_t *future = client_world_send(
        world, consens_request_put("k", 1, "v", 1), CLIENT_WORLD_AMPLE_MS);
    fake_node_serve(&world->nodes[0], CS_UNKNOWN);
    (void)fake_node_ignore(&world->nodes[1]);
    const struct consens_answer *answer = consens_future_get(future);
    assert_string_equal(answer->word, "unreachable");
    assert_non_null(strstr(answer->detail, "no session could be opened in time: "));
    assert_null(strstr(answer->detail, "may not be applied"));
    assert_true(answer->is_retryable);
    assert_int_equal(answer->try_count, 0);
    client_world_assert_end(future, CONSENS_UNREACHABLE, CONSENS_APPLIED_NO);
}

static void a_node_that_opens_no_session_is_named(void **state)
{
    struct client_world *world = *state;
    consens_future_t *future =
        client_world_send(world, consens_request_put("k", 1, "v", 1), 1700);
    (void)fake_node_ignore(&world->nodes[0]);
    assert_non_null(strstr(consens_future_get(future)->detail,
                           "no session could be opened in time: "));
    client_world_assert_end(future, CONSENS_UNREACHABLE, CONSENS_APPLIED_NO);
}

static void a_write_that_times_out_in_the_queue_does_not_blame_the_node(void **state)
{
    struct client_world *world = *state;
    consens_future_t *earlier[CONSENS_SESSION_WRITES_MAX];
    for (int i = 0; i < CONSENS_SESSION_WRITES_MAX; i++) {
        earlier[i] = client_world_put(world, CONSENS_EXACTLY_ONCE);
    }
    fake_node_open_session(&world->nodes[0], 1);
    (void)fake_node_ignore(&world->nodes[0]);
    consens_future_t *future =
        client_world_send(world, consens_request_put("k", 1, "v", 1), 20);
    assert_non_null(strstr(consens_future_get(future)->detail, "this client's queue"));
    client_world_assert_end(future, CONSENS_UNREACHABLE, CONSENS_APPLIED_NO);
    for (int i = 0; i < CONSENS_SESSION_WRITES_MAX; i++) {
        consens_future_destroy(&earlier[i]);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        CLIENT_WORLD_TEST(a_write_is_numbered_in_a_session_that_was_opened_for_it),
        CLIENT_WORLD_TEST(no_more_writes_than_the_window_are_under_way),
        CLIENT_WORLD_TEST(a_write_whose_node_died_is_sent_again_with_its_number),
        CLIENT_WORLD_TEST(an_unknown_outcome_is_asked_again_in_a_session_only),
        CLIENT_WORLD_TEST(an_expired_session_is_replaced_when_nothing_was_done),
        CLIENT_WORLD_TEST(an_expired_session_says_no_of_a_write_that_was_tried_once),
        CLIENT_WORLD_TEST(
            an_expired_session_is_the_answer_when_something_may_have_been_done),
        CLIENT_WORLD_TEST(a_session_that_cannot_be_opened_says_why),
        CLIENT_WORLD_TEST(a_session_whose_opening_is_unknown_says_no_of_the_write),
        CLIENT_WORLD_TEST(a_node_that_opens_no_session_is_named),
        CLIENT_WORLD_TEST(a_write_that_times_out_in_the_queue_does_not_blame_the_node),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
