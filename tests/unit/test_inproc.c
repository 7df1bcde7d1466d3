// also under: tsan
/*
 * The fronts' client and the engine's port for it, over inproc, with the test in the replica's
 * place: answers that come late, twice or never.
 */
#include "front/inproc/inproc.h"

#include "base/limits.h"
#include "base/limits/memory.h"
#include "front/zmq/router.h"
#include "protocol/wire/client_request.h"

#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <zmq.h>

#include <cmocka.h>

enum {
    PATIENCE_MS = 60000,
    ECHO_CALLS = 2000,
    CROWD = 16,
    KEY_BYTES = 32,
};

static void *context;

static int make_context(void **state)
{
    (void)state;
    context = zmq_ctx_new();
    return context == nullptr ? -1 : 0;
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
    zmq_pollitem_t item = {.socket = polled_use(router_socket(port)),
                           .events = ZMQ_POLLIN};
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
}

/* Answers each request with its key as the value, until it sees the key "stop". */
static void *echo(void *port)
{
    struct taken taken = {};
    while (strcmp(taken.key, "stop") != 0) {
        if (!receive(port, &taken)) {
            return nullptr;
        }
        answer(port, &taken, 1);
    }
    return port;
}

/* ---- the worker's end -------------------------------------------------------------- */

static thread_local int client_poll = -1; // stays open

static struct inproc *open_client(void)
{
    client_poll = client_poll < 0 ? epoll_create1(EPOLL_CLOEXEC) : client_poll;
    return inproc_open(context, client_poll, nullptr);
}

static uint32_t ask(struct inproc *client, const char *key, uint32_t *tickets)
{
    struct request request = {
        .command = {.op.number = OP_GET, .op.key = view_of_text(key)},
        .timeout_ms = 1000,
    };
    return inproc_ask(client, &request,
                      &(struct inproc_pending){tickets, tickets, .operation = OP_GET});
}

// Returns the owner of the next response.
static void *await(struct inproc *client, struct response *out_reply)
{
    struct inproc_pending pending = {};
    struct epoll_event event;
    (void)inproc_flush(client);
    while (!inproc_take(client, out_reply, &pending) &&
           epoll_wait(client_poll, &event, 1, PATIENCE_MS) == 1) {
    }
    return pending.owner;
}

static bool call(struct inproc *client, const char *key, struct response *out_reply)
{
    uint32_t tickets = 0;
    (void)ask(client, key, &tickets);
    return await(client, out_reply) == &tickets && tickets == 0;
}

static bool has_value(const struct response *reply, const char *value)
{
    return reply->result.value.bytes == strlen(value) &&
           memcmp(reply->result.value.data, value, reply->result.value.bytes) == 0;
}

static void *call_many(void *ignored)
{
    (void)ignored;
    struct inproc *client = open_client();
    uintptr_t wrong = client == nullptr ? 1 : 0;
    for (int i = 0; i < ECHO_CALLS && wrong == 0; i++) {
        char key[KEY_BYTES];
        struct response reply = {};
        (void)snprintf(key, sizeof(key), "%p-%d", (void *)client, i);
        wrong += call(client, key, &reply) && has_value(&reply, key) ? 0 : 1;
    }
    inproc_close(&client);
    return (void *)wrong; // NOLINT(performance-no-int-to-ptr)
}

/* ---- tests ------------------------------------------------------------------------- */

static void answers_reach_the_worker_that_asked(void **state)
{
    (void)state;
    struct router *port = open_port();
    pthread_t engine = {};
    assert_int_equal(pthread_create(&engine, nullptr, echo, port), 0);
    pthread_t crowd[CROWD] = {};
    for (int i = 0; i < CROWD; i++) {
        assert_int_equal(pthread_create(&crowd[i], nullptr, call_many, nullptr), 0);
    }
    for (int i = 0; i < CROWD; i++) {
        void *wrong = nullptr;
        pthread_join(crowd[i], &wrong);
        assert_null(wrong);
    }
    struct inproc *client = open_client();
    struct response reply = {};
    assert_true(call(client, "stop", &reply));
    assert_true(has_value(&reply, "stop"));
    void *ended = nullptr;
    pthread_join(engine, &ended);
    assert_ptr_equal(ended, port);
    inproc_close(&client);
    assert_null(client);
    router_close(&port);
    end_context();
}

static void a_client_may_open_before_the_engine_listens(void **state)
{
    (void)state;
    struct inproc *client = open_client();
    struct taken taken = {};
    (void)ask(client, "early", nullptr);
    assert_true(inproc_flush(client));
    struct router *port = open_port();
    assert_true(receive(port, &taken));
    assert_string_equal(taken.key, "early");
    inproc_close(&client);
    answer(port, &taken, 1); // and is dropped
    router_close(&port);
    end_context();
}

static void a_late_answer_is_not_taken_for_that_of_the_next_call(void **state)
{
    (void)state;
    struct router *port = open_port();
    struct inproc *client = open_client();
    struct response reply = {};
    struct taken first = {};
    struct taken second = {};
    uint32_t tickets = 0;
    inproc_abandon(client, ask(client, "first", &tickets));
    assert_true(tickets == 0 && inproc_count_abandoned(client) == 1);
    assert_true(inproc_flush(client) && receive(port, &first));
    (void)ask(client, "second", &tickets);
    assert_true(inproc_flush(client) && receive(port, &second));
    answer(port, &first, 100);
    answer(port, &second, 200);
    router_tick(port, 0);
    assert_null(await(client, &reply));
    assert_int_equal(inproc_count_abandoned(client), 0);
    assert_ptr_equal(await(client, &reply), &tickets);
    assert_true(reply.revision == 200 && has_value(&reply, "second"));
    inproc_close(&client);
    router_close(&port);
    end_context();
}

enum { BUNDLED = 20, LARGE_INDEX = 9 };

static void take_all(void *all_pointer, uint64_t client, struct request *request)
{
    struct taken *all = all_pointer;
    while (all->count > 0) {
        all++;
    }
    take(all, client, request);
}

static void a_busy_link_has_bundles_both_ways_in_order(void **state)
{
    (void)state;
    static const uint8_t large[64 * 1024];
    struct router *port = open_port();
    struct inproc *client = open_client();
    struct taken all[BUNDLED + 1] = {};
    struct request get = {.command.op = {.number = OP_GET, .key = view_of("k", 1)},
                          .timeout_ms = 1000,
                          .is_etcd = true};
    for (size_t i = 0; i < BUNDLED; i++) {
        (void)inproc_ask(client, &get, &(struct inproc_pending){.owner = &all[i]});
    }
    assert_true(inproc_flush(client));
    zmq_pollitem_t item = {.socket = polled_use(router_socket(port)),
                           .events = ZMQ_POLLIN};
    assert_int_equal(zmq_poll(&item, 1, PATIENCE_MS), 1);
    (void)router_receive(port,
                         &(struct router_handler){.context = all, .take = take_all});
    assert_int_equal(all[BUNDLED - 1].count, 1);
    for (size_t i = 0; i < BUNDLED; i++) {
        struct response reply = {.id = all[i].ticket,
                                 .result.value =
                                     view_of(large, i == LARGE_INDEX ? sizeof large : i)};
        router_respond(port, all[i].client, &reply);
    }
    assert_true(router_has_remainders(port));
    router_tick(port, 0);
    assert_false(router_has_remainders(port));
    for (size_t i = 0; i < BUNDLED; i++) {
        struct response reply;
        assert_ptr_equal(await(client, &reply), &all[i]);
        assert_int_equal(reply.result.value.bytes, i == LARGE_INDEX ? sizeof large : i);
    }
    inproc_close(&client);
    router_close(&port);
    end_context();
}

/* Twice as many bytes as all ZeroMQ clients together may have waiting. */
static void workers_have_no_shares(void **state)
{
    enum { CALLS = 2 * LIMIT_REQUEST_BYTES_WAITING / LIMIT_VALUE_BYTES };
    (void)state;
    static uint8_t value[LIMIT_VALUE_BYTES];
    struct router *port = open_port();
    struct inproc *client = open_client();
    struct request put = {.command = {.op.number = OP_PUT,
                                      .op.key = view_of("k", 1),
                                      .op.value = view_of(value, sizeof value)},
                          .timeout_ms = 1000};
    struct taken taken = {};
    for (uint32_t i = 0; i < CALLS; i++) {
        (void)inproc_ask(client, &put, &(struct inproc_pending){});
        assert_true(inproc_flush(client) && receive(port, &taken));
        assert_int_equal(taken.value_bytes, sizeof value);
    }
    inproc_close(&client);
    router_close(&port);
    end_context();
}

static void a_kept_answer_outlasts_the_next_one(void **state)
{
    (void)state;
    static uint8_t value[LIMIT_VALUE_BYTES];
    struct router *port = open_port();
    struct inproc *client = open_client();
    struct response replies[2] = {};
    struct inproc_message *kept[2] = {nullptr};
    struct taken taken = {};
    for (size_t i = 0; i < 2; i++) {
        (void)ask(client, "k", nullptr);
        assert_true(inproc_flush(client) && receive(port, &taken));
        memset(value, (int)i, sizeof value);
        struct response reply = {.id = taken.ticket,
                                 .result.value = view_of(value, sizeof value)};
        router_respond(port, taken.client, &reply);
        (void)await(client, &replies[i]);
        kept[i] = inproc_keep(client);
    }
    for (size_t i = 0; i < 2; i++) {
        memset(value, (int)i, sizeof value);
        assert_int_equal(
            view_compare(replies[i].result.value, view_of(value, sizeof value)), 0);
        inproc_free(&kept[i]);
    }
    inproc_close(&client);
    router_close(&port);
    end_context();
}

static void kept_answers_share_bundles_that_the_budget_need_not_count(void **state)
{
    (void)state;
    static uint8_t values[BUNDLED][2000];
    struct router *port = open_port();
    struct inproc *client = open_client();
    struct taken all[BUNDLED] = {};
    struct response replies[BUNDLED];
    struct inproc_message *kept[BUNDLED];
    for (size_t i = 0; i < BUNDLED; i++) {
        (void)ask(client, "k", nullptr);
        assert_true(inproc_flush(client) && receive(port, &all[i]));
    }
    const uint64_t counted_bytes = memory_used(MEMORY_TRANSFERS);
    for (size_t i = 0; i < BUNDLED; i++) {
        memset(values[i], (int)i, sizeof values[i]);
        struct response reply = {.id = all[i].ticket,
                                 .result.value = view_of(values[i], sizeof values[i])};
        router_respond(port, all[i].client, &reply);
    }
    router_tick(port, 0);
    for (size_t i = 0; i < BUNDLED; i++) {
        (void)await(client, &replies[i]);
        kept[i] = inproc_keep(client);
    }
    assert_true(kept[0] == kept[1] && kept[0] != kept[BUNDLED / 2]);
    assert_int_equal(memory_used(MEMORY_TRANSFERS), counted_bytes);
    inproc_close(&client);
    for (size_t i = 0; i < BUNDLED; i++) {
        assert_memory_equal(replies[i].result.value.data, values[i], sizeof values[i]);
        inproc_free(&kept[i]);
        assert_null(kept[i]);
    }
    router_close(&port);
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
    struct inproc *clients[4] = {nullptr};
    int opened = 0;
    for (int i = 0; i < 4; i++) {
        clients[i] = inproc_open(small, -1, nullptr);
        opened += clients[i] != nullptr ? 1 : 0;
    }
    assert_in_range(opened, 1, 2);
    for (int i = 0; i < 4; i++) {
        inproc_close(&clients[i]);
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
        IN_CONTEXT(a_late_answer_is_not_taken_for_that_of_the_next_call),
        IN_CONTEXT(a_busy_link_has_bundles_both_ways_in_order),
        IN_CONTEXT(workers_have_no_shares),
        IN_CONTEXT(a_kept_answer_outlasts_the_next_one),
        IN_CONTEXT(kept_answers_share_bundles_that_the_budget_need_not_count),
        IN_CONTEXT(one_engine_listens_and_the_next_one_at_once_after_it),
        IN_CONTEXT(a_client_is_refused_when_there_are_no_more_sockets),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
