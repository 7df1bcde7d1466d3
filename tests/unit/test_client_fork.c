/*
 * fork(), daemon(): the child has a copy of the client without its I/O thread, and with locks
 * that nobody may ever open. No call of the child waits for either.
 */
#include "client/future.h"

#include "base/clock.h"
#include "unit/support/client_world.h"

#include <sched.h>
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

enum { CHILD_S_MAX = 20 };

/* Lets the threads that have just started come to rest before fork(). */
static int set_up(void **state)
{
    (void)client_world_open(state);
    struct client_world *world = *state;
    client_world_assert_idle(world, &world->nodes[0], NULL);
    return 0;
}

/* Returns true if the child saw what it should. */
typedef bool child_function(struct client_world *world, consens_future_t *future);

/* Forks while a thread of the parent, here the test, holds the client's lock. */
static void assert_in_child(struct client_world *world,
                            consens_future_t *future,
                            child_function *check)
{
    int status = 0;
    pthread_mutex_t *lock = &world->client->lock;
    assert_int_equal(pthread_mutex_lock(lock), 0);
    pid_t child = fork();
    if (child == 0) {
        (void)alarm(CHILD_S_MAX);
        _exit(check(world, future) ? 0 : 1);
    }
    assert_int_equal(pthread_mutex_unlock(lock), 0);
    assert_true(child > 0);
    assert_int_equal(waitpid(child, &status, 0), child);
    assert_int_equal(status, 0);
}

static bool is_answer(consens_future_t *future, enum consens_applied applied)
{
    const struct consens_answer *answer = consens_future_get(future);
    return consens_future_is_done(future) && consens_future_wait(future, 0) &&
           answer != NULL && answer->code == CONSENS_CLOSED &&
           strcmp(answer->word, "closed") == 0 && answer->applied == applied &&
           strstr(answer->detail, "fork()") != NULL;
}

static void count_call(consens_future_t *future, void *context)
{
    atomic_int *count = context;
    (void)atomic_fetch_add(count, consens_future_is_done(future) ? 1 : 0);
}

/* Until the callback has left something there. */
static void wait_for(atomic_int *value)
{
    uint64_t deadline_ms = clock_now_ms() + FAKE_PATIENCE_MS;
    while (atomic_load(value) == 0 && clock_now_ms() < deadline_ms) {
        (void)sched_yield();
    }
    assert_int_not_equal(atomic_load(value), 0);
}

static void count_end(const struct consens_event *event, void *context)
{
    atomic_int *count = context;
    bool is_closed =
        event->kind == CONSENS_EVENT_END && event->answer->code == CONSENS_CLOSED;
    (void)atomic_fetch_add(count, is_closed ? 1 : 0);
}

static bool watching_is_refused(struct client_world *world, consens_future_t *none)
{
    (void)none;
    atomic_int called = 0;
    consens_request_t *request = consens_request_watch("", 0);
    consens_future_t *watch = consens_watch(world->client, request, count_end, &called);
    bool is_refused = is_answer(watch, CONSENS_APPLIED_NO) && called == 1;
    consens_future_destroy(&watch);
    consens_request_destroy(&request);
    return is_refused;
}

static bool sending_is_refused(struct client_world *world, consens_future_t *none)
{
    (void)none;
    atomic_int called = 0;
    consens_future_t *put = client_world_put(world, CONSENS_EXACTLY_ONCE);
    consens_future_then(put, count_call, &called);
    bool is_refused =
        is_answer(put, CONSENS_APPLIED_NO) && !consens_future_cancel(put) && called == 1;
    consens_future_destroy(&put);
    consens_client_destroy(&world->client);
    consens_client_destroy(&world->client);
    return is_refused && put == NULL && world->client == NULL;
}

static void watch_again(const struct consens_event *event, void *client)
{
    (void)event;
    consens_request_t *request = consens_request_watch("", 0);
    consens_future_t *watch = consens_watch(client, request, watch_again, client);
    consens_future_destroy(&watch);
    consens_request_destroy(&request);
}

static bool restarts_end(struct client_world *world, consens_future_t *none)
{
    watch_again(NULL, world->client);
    return watching_is_refused(world, none);
}

static void a_child_is_told_at_once_that_the_client_is_its_parents(void **state)
{
    struct client_world *world = *state;
    assert_in_child(world, NULL, sending_is_refused);
    assert_in_child(world, NULL, watching_is_refused);
    assert_in_child(world, NULL, restarts_end);
    client_world_assert_idle(world, &world->nodes[0], NULL);
}

static bool is_left_to_the_parent(struct client_world *world, consens_future_t *future)
{
    (void)world;
    atomic_int called = 0;
    bool is_write = request_is_write(future->request);
    bool is_told =
        is_answer(future, is_write ? CONSENS_APPLIED_UNKNOWN : CONSENS_APPLIED_NO);
    consens_future_then(future, count_call, &called);
    bool is_cancelled = consens_future_cancel(future);
    consens_future_destroy(&future);
    return is_told && called == 1 && !is_cancelled;
}

static void what_was_under_way_is_answered_to_the_parent_only(void **state)
{
    struct client_world *world = *state;
    atomic_int called = 0;
    consens_future_t *read = client_world_get(world);
    struct fake_call first = fake_node_take(&world->nodes[0]);
    consens_future_t *write = client_world_put(world, CONSENS_AT_MOST_ONCE);
    struct fake_call second = fake_node_take(&world->nodes[0]);
    consens_future_then(read, count_call, &called);
    assert_in_child(world, read, is_left_to_the_parent);
    assert_in_child(world, write, is_left_to_the_parent);
    fake_node_say(&world->nodes[0], &first, CS_NOT_FOUND);
    fake_node_say(&world->nodes[0], &second, CS_CREATED);
    fake_call_fini(&first);
    fake_call_fini(&second);
    client_world_assert_end(write, CONSENS_CREATED, CONSENS_APPLIED_YES);
    wait_for(&called);
    assert_int_equal(called, 1);
    client_world_assert_end(read, CONSENS_NOT_FOUND, CONSENS_APPLIED_NO);
}

static bool is_still_there(struct client_world *world, consens_future_t *future)
{
    (void)world;
    bool is_found = consens_future_get(future)->code == CONSENS_NOT_FOUND;
    consens_future_destroy(&future);
    return is_found;
}

static void an_answer_from_before_can_be_read(void **state)
{
    struct client_world *world = *state;
    consens_future_t *future = client_world_get(world);
    fake_node_serve(&world->nodes[0], CS_NOT_FOUND);
    assert_true(consens_future_wait(future, FAKE_PATIENCE_MS));
    assert_in_child(world, future, is_still_there);
    client_world_assert_end(future, CONSENS_NOT_FOUND, CONSENS_APPLIED_NO);
}

// In a child the sanitizers' own locks may be held for ever: it must do little there.
#if !defined(__SANITIZE_ADDRESS__) && !defined(__SANITIZE_THREAD__)
static bool own_client_works(struct client_world *world, consens_future_t *none)
{
    (void)none;
    char error[256];
    world->client = consens_client_new(world->nodes[0].endpoint, error, sizeof error);
    consens_future_t *future = client_world_get(world);
    bool is_found = consens_future_get(future)->code == CONSENS_NOT_FOUND;
    consens_future_destroy(&future);
    consens_client_destroy(&world->client);
    return is_found;
}

static void a_child_may_make_a_client_of_its_own(void **state)
{
    struct client_world *world = *state;
    pid_t child = fork();
    if (child == 0) {
        (void)alarm(CHILD_S_MAX);
        _exit(own_client_works(world, NULL) ? 0 : 1);
    }
    int status = 0;
    fake_node_serve(&world->nodes[0], CS_NOT_FOUND);
    assert_int_equal(waitpid(child, &status, 0), child);
    assert_int_equal(status, 0);
}

static void fork_here(consens_future_t *future, void *context)
{
    atomic_int *out_child = context;
    pid_t child = fork();
    atomic_store(out_child, child);
    if (child == 0) {
        (void)alarm(CHILD_S_MAX);
        consens_future_destroy(&future);
    }
}

/* The child goes on as the I/O thread, and must not do its work. */
static void a_callback_may_fork_and_the_child_ends_with_it(void **state)
{
    struct client_world *world = *state;
    atomic_int child = 0;
    int status = -1;
    consens_future_t *future = client_world_get(world);
    consens_future_then(future, fork_here, &child);
    fake_node_serve(&world->nodes[0], CS_NOT_FOUND);
    wait_for(&child);
    client_world_assert_end(future, CONSENS_NOT_FOUND, CONSENS_APPLIED_NO);
    assert_int_equal(waitpid(child, &status, 0), child);
    assert_int_equal(status, 0);
    client_world_assert_idle(world, &world->nodes[0], NULL);
}

#endif

static void nothing_can_be_destroyed(void **state)
{
    (void)state;
    consens_client_t *client = NULL;
    consens_future_t *future = NULL;
    consens_request_t *request = NULL;
    consens_client_destroy(&client);
    consens_future_destroy(&future);
    consens_request_destroy(&request);
    consens_client_destroy(NULL);
    consens_future_destroy(NULL);
    consens_request_destroy(NULL);
}

#define FORK_TEST(name) cmocka_unit_test_setup_teardown(name, set_up, client_world_close)

int main(void)
{
    const struct CMUnitTest tests[] = {
        FORK_TEST(a_child_is_told_at_once_that_the_client_is_its_parents),
        FORK_TEST(what_was_under_way_is_answered_to_the_parent_only),
        FORK_TEST(an_answer_from_before_can_be_read),
#if !defined(__SANITIZE_ADDRESS__) && !defined(__SANITIZE_THREAD__)
        FORK_TEST(a_child_may_make_a_client_of_its_own),
        FORK_TEST(a_callback_may_fork_and_the_child_ends_with_it),
#endif
        cmocka_unit_test(nothing_can_be_destroyed),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
