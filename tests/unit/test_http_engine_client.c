// also under: tsan
/*
 * A worker's client and the engine's port for it, over inproc, with the test in the replica's
 * place: answers that come late, twice or never.
 */
#include "front/rest/engine_client.h"

#include "base/clock.h"
#include "base/limits.h"
#include "front/zmq/router.h"

#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <zmq.h>

#include <cmocka.h>

enum {
    PATIENCE_MS = 60000,
    SHORT_MS = 20,
    ECHO_CALLS = 2000,
    CROWD = 16,
    KEY_BYTES = 32,
};

static void *context;

static int make_context(void **state)
{
    (void)state;
    context = zmq_ctx_new();
    return context == NULL ? -1 : 0;
}

// Not a teardown: after a failed test it would wait for ever for the ends left open.
static void end_context(void)
{
    assert_int_equal(zmq_ctx_term(context), 0);
}

/* ---- the engine's end -------------------------------------------------------------- */

struct taken { // the newest request that the port has handed over
    uint32_t count;
    uint64_t client;
    uint64_t ticket;
    size_t value_bytes;
    char key[KEY_BYTES];
};

static struct router *try_to_open_port(void *zmq_context)
{
    char error[256] = "";
    const struct router_settings settings = {.is_inner = true,
                                             .endpoint = CLIENT_INNER_ENDPOINT,
                                             .value_bytes_max = LIMIT_VALUE_BYTES};
    return router_open(zmq_context, &settings, error, sizeof error);
}

static struct router *open_port(void)
{
    struct router *port = try_to_open_port(context);
    assert_non_null(port);
    return port;
}

static void take(void *taken_pointer, uint64_t client, struct request *request)
{
    struct taken *taken = taken_pointer;
    struct cs_view key = request->command.op.key;
    taken->count++;
    taken->client = client;
    taken->ticket = request->ticket;
    taken->value_bytes = request->command.op.value.bytes;
    (void)snprintf(taken->key, sizeof taken->key, "%.*s", (int)key.bytes,
                   (const char *)key.data);
}

/* False: none came in time. */
static bool receive(struct router *port, struct taken *taken)
{
    const struct router_handler taker = {.context = taken, .take = take};
    zmq_pollitem_t item = {.socket = router_socket(port), .events = ZMQ_POLLIN};
    uint32_t before = taken->count;
    if (zmq_poll(&item, 1, PATIENCE_MS) == 1) {
        (void)router_receive(port, &taker);
    }
    return taken->count > before;
}

static void answer(struct router *port, const struct taken *taken, uint64_t revision)
{
    struct response reply = {.id = taken->ticket,
                             .result.status = CS_OK,
                             .revision = revision,
                             .result.value = view_of_text(taken->key)};
    router_respond(port, taken->client, &reply);
    router_wake_workers(port);
}

/* Answers each request with its key as the value, until it sees the key "stop". */
static void *echo(void *port)
{
    struct taken taken = {0};
    while (strcmp(taken.key, "stop") != 0) {
        if (!receive(port, &taken)) {
            return NULL;
        }
        answer(port, &taken, 1);
    }
    return port;
}

/* ---- the worker's end -------------------------------------------------------------- */

static bool call(struct engine_client *client,
                 const char *key,
                 uint64_t wait_ms,
                 struct response *out_reply)
{
    struct request request = {
        .command = {.op.number = OP_GET, .op.key = view_of_text(key)},
        .timeout_ms = 1000,
    };
    return engine_client_call(client, &request, wait_ms, out_reply);
}

static bool has_value(const struct response *reply, const char *value)
{
    return reply->result.value.bytes == strlen(value) &&
           memcmp(reply->result.value.data, value, reply->result.value.bytes) == 0;
}

static void *call_many(void *ignored)
{
    (void)ignored;
    struct engine_client *client = engine_client_open(context);
    uintptr_t wrong = client == NULL ? 1 : 0;
    for (int i = 0; i < ECHO_CALLS && wrong == 0; i++) {
        char key[KEY_BYTES];
        struct response reply = {0};
        (void)snprintf(key, sizeof(key), "%p-%d", (void *)client, i);
        wrong += call(client, key, PATIENCE_MS, &reply) && has_value(&reply, key) ? 0 : 1;
    }
    engine_client_close(&client);
    return (void *)wrong; // NOLINT(performance-no-int-to-ptr)
}

/* ---- tests ------------------------------------------------------------------------- */

static void answers_reach_the_worker_that_asked(void **state)
{
    (void)state;
    struct router *port = open_port();
    pthread_t engine = {0};
    assert_int_equal(pthread_create(&engine, NULL, echo, port), 0);
    pthread_t crowd[CROWD] = {0};
    for (int i = 0; i < CROWD; i++) {
        assert_int_equal(pthread_create(&crowd[i], NULL, call_many, NULL), 0);
    }
    for (int i = 0; i < CROWD; i++) {
        void *wrong = NULL;
        pthread_join(crowd[i], &wrong);
        assert_null(wrong);
    }
    struct engine_client *client = engine_client_open(context);
    struct response reply = {0};
    assert_true(call(client, "stop", PATIENCE_MS, &reply));
    assert_true(has_value(&reply, "stop"));
    void *ended = NULL;
    pthread_join(engine, &ended);
    assert_ptr_equal(ended, port);
    engine_client_close(&client);
    assert_null(client);
    router_close(&port);
    end_context();
}

static void a_client_may_open_before_the_engine_listens(void **state)
{
    (void)state;
    struct engine_client *client = engine_client_open(context);
    struct response reply = {0};
    struct taken taken = {0};
    assert_non_null(client);
    assert_false(call(client, "early", SHORT_MS, &reply));
    struct router *port = open_port();
    assert_true(receive(port, &taken));
    assert_string_equal(taken.key, "early");
    engine_client_close(&client);
    router_close(&port);
    end_context();
}

static void a_call_without_an_answer_ends_in_time(void **state)
{
    (void)state;
    struct router *port = open_port();
    struct engine_client *client = engine_client_open(context);
    struct response reply = {0};
    uint64_t started_ms = clock_now_ms();
    assert_false(call(client, "k", SHORT_MS, &reply));
    assert_in_range(clock_now_ms() - started_ms, SHORT_MS - 1, PATIENCE_MS);
    engine_client_close(&client);
    router_close(&port);
    end_context();
}

/* Answers the first request only once the second is there, and then both. */
static void *answer_late(void *port)
{
    struct taken first = {0};
    struct taken second = {0};
    if (!receive(port, &first) || !receive(port, &second)) {
        return NULL;
    }
    answer(port, &first, 100);
    answer(port, &second, 200);
    return port;
}

static void a_late_answer_is_not_taken_for_that_of_the_next_call(void **state)
{
    (void)state;
    struct router *port = open_port();
    struct engine_client *client = engine_client_open(context);
    struct response reply = {0};
    assert_false(call(client, "first", SHORT_MS, &reply));
    pthread_t thread = {0};
    assert_int_equal(pthread_create(&thread, NULL, answer_late, port), 0);
    assert_true(call(client, "second", PATIENCE_MS, &reply));
    assert_int_equal(reply.revision, 200);
    assert_true(has_value(&reply, "second"));
    void *ended = NULL;
    pthread_join(thread, &ended);
    assert_ptr_equal(ended, port);
    engine_client_close(&client);
    router_close(&port);
    end_context();
}

/* Twice as many bytes as all ZeroMQ clients together may have waiting. */
static void workers_have_no_shares(void **state)
{
    enum { CALLS = 2 * LIMIT_REQUEST_BYTES_WAITING / LIMIT_VALUE_BYTES };
    _Static_assert(CALLS <= 2 * ENGINE_UNANSWERED_MAX, "two clients may ask so many");
    (void)state;
    static uint8_t value[LIMIT_VALUE_BYTES];
    struct router *port = open_port();
    struct engine_client *clients[2] = {engine_client_open(context),
                                        engine_client_open(context)};
    struct request put = {.command = {.op.number = OP_PUT,
                                      .op.key = view_of("k", 1),
                                      .op.value = view_of(value, sizeof value)},
                          .timeout_ms = 1000};
    struct response reply = {0};
    struct taken taken = {0};
    for (uint32_t i = 0; i < CALLS; i++) {
        struct engine_client *client = clients[i / ENGINE_UNANSWERED_MAX];
        assert_false(engine_client_call(client, &put, 0, &reply));
        assert_true(receive(port, &taken));
        assert_int_equal(taken.value_bytes, sizeof value);
    }
    engine_client_close(&clients[0]);
    engine_client_close(&clients[1]);
    router_close(&port);
    end_context();
}

static uint8_t large_value[LIMIT_VALUE_BYTES];

static void *answer_with_much(void *port)
{
    struct taken taken = {0};
    if (!receive(port, &taken)) {
        return NULL;
    }
    struct response reply = {.id = taken.ticket,
                             .result.value = view_of(large_value, sizeof large_value)};
    router_respond(port, taken.client, &reply);
    router_wake_workers(port);
    return port;
}

static void a_value_of_a_megabyte_comes_back(void **state)
{
    (void)state;
    struct router *port = open_port();
    struct engine_client *client = engine_client_open(context);
    struct response reply = {0};
    pthread_t thread = {0};
    memset(large_value, 0xa5, sizeof large_value);
    assert_int_equal(pthread_create(&thread, NULL, answer_with_much, port), 0);
    assert_true(call(client, "k", PATIENCE_MS, &reply));
    pthread_join(thread, NULL);
    assert_int_equal(reply.result.value.bytes, sizeof large_value);
    assert_memory_equal(reply.result.value.data, large_value, sizeof large_value);
    engine_client_release(client);
    assert_false(call(client, "k", SHORT_MS, &reply));
    engine_client_close(&client);
    router_close(&port);
    end_context();
}

static void an_answer_to_a_closed_client_is_dropped(void **state)
{
    (void)state;
    struct router *port = open_port();
    struct engine_client *leaving = engine_client_open(context);
    struct response reply = {0};
    struct taken taken = {0};
    assert_false(call(leaving, "bye", SHORT_MS, &reply));
    assert_true(receive(port, &taken));
    engine_client_close(&leaving);
    answer(port, &taken, 1);
    struct engine_client *staying = engine_client_open(context);
    assert_false(call(staying, "k", SHORT_MS, &reply));
    engine_client_close(&staying);
    router_close(&port);
    end_context();
}

static void too_many_calls_without_an_answer_fail_at_once(void **state)
{
    (void)state;
    struct router *port = open_port();
    struct engine_client *client = engine_client_open(context);
    struct response reply = {0};
    struct taken taken = {0};
    for (int i = 0; i < ENGINE_UNANSWERED_MAX; i++) {
        assert_false(call(client, "k", 0, &reply));
    }
    uint64_t started_ms = clock_now_ms();
    assert_false(call(client, "one too many", PATIENCE_MS, &reply));
    assert_in_range(clock_now_ms() - started_ms, 0, PATIENCE_MS - 1);
    while (taken.count < ENGINE_UNANSWERED_MAX) {
        assert_true(receive(port, &taken));
        answer(port, &taken, 1);
    }
    const struct router_handler taker = {.context = &taken, .take = take};
    assert_int_equal(router_receive(port, &taker), 0); // it was not sent
    // The late answers make room again.
    assert_false(call(client, "another", SHORT_MS, &reply));
    assert_true(receive(port, &taken));
    assert_string_equal(taken.key, "another");
    engine_client_close(&client);
    router_close(&port);
    end_context();
}

static void a_waiting_call_ends_when_told_to_stop(void **state)
{
    (void)state;
    atomic_bool is_stopping = true;
    struct engine_client *client = engine_client_open(context);
    struct response reply = {0};
    engine_client_stop_with(client, &is_stopping);
    uint64_t started_ms = clock_now_ms();
    assert_false(call(client, "k", 60 * 1000, &reply));
    assert_in_range(clock_now_ms() - started_ms, 0, 20 * 1000);
    engine_client_close(&client);
    end_context();
}

/* A node that turns out to be a guest starts its engine again in the same process. */
static void one_engine_listens_and_the_next_one_at_once_after_it(void **state)
{
    (void)state;
    struct router *port = open_port();
    assert_null(try_to_open_port(context));
    for (int i = 0; i < 100; i++) {
        router_close(&port);
        port = open_port();
    }
    router_close(&port);
    end_context();
}

static void a_client_is_refused_when_there_are_no_more_sockets(void **state)
{
    (void)state;
    void *small = zmq_ctx_new();
    assert_int_equal(zmq_ctx_set(small, ZMQ_MAX_SOCKETS, 3), 0);
    // With a port, so that no connection is pending: libzmq needs a socket to end those.
    struct router *port = try_to_open_port(small);
    assert_non_null(port);
    struct engine_client *clients[4] = {NULL};
    int opened = 0;
    for (int i = 0; i < 4; i++) {
        clients[i] = engine_client_open(small);
        opened += clients[i] != NULL ? 1 : 0;
    }
    assert_in_range(opened, 1, 2);
    for (int i = 0; i < 4; i++) {
        engine_client_close(&clients[i]);
    }
    router_close(&port);
    assert_int_equal(zmq_ctx_term(small), 0);
    end_context();
}

int main(void)
{
#define IN_CONTEXT(test) cmocka_unit_test_setup(test, make_context)
    const struct CMUnitTest tests[] = {
        IN_CONTEXT(answers_reach_the_worker_that_asked),
        IN_CONTEXT(a_client_may_open_before_the_engine_listens),
        IN_CONTEXT(a_call_without_an_answer_ends_in_time),
        IN_CONTEXT(a_late_answer_is_not_taken_for_that_of_the_next_call),
        IN_CONTEXT(workers_have_no_shares),
        IN_CONTEXT(a_value_of_a_megabyte_comes_back),
        IN_CONTEXT(an_answer_to_a_closed_client_is_dropped),
        IN_CONTEXT(too_many_calls_without_an_answer_fail_at_once),
        IN_CONTEXT(a_waiting_call_ends_when_told_to_stop),
        IN_CONTEXT(one_engine_listens_and_the_next_one_at_once_after_it),
        IN_CONTEXT(a_client_is_refused_when_there_are_no_more_sockets),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
