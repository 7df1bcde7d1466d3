#include "unit/support/port_rig.h"

#include "base/clock.h"

#include <stdlib.h>
#include <string.h>

void port_rig_answer(struct port_rig *rig,
                     const struct port_rig_taken *taken,
                     struct cs_view value)
{
    struct response reply = {.id = taken->ticket,
                             .result.status =
                                 op_is_write(taken->operation) ? CS_CREATED : CS_OK,
                             .revision = 3,
                             .result.item_revision = 2,
                             .result.value = value};
    router_respond(rig->port, taken->client, &reply);
}

static void take(void *context, uint64_t client, struct request *request)
{
    struct port_rig *rig = context;
    struct port_rig_taken taken = {.client = client,
                                   .ticket = request->ticket,
                                   .operation = request->command.op.number};
    assert_int_equal(router_number_of(client), PORT_RIG_NUMBER);
    if (rig->answers_at_once) {
        port_rig_answer(rig, &taken, view_of("v", 1));
        return;
    }
    assert_true(rig->taken_count < PORT_RIG_TAKEN_MAX);
    rig->taken[rig->taken_count++] = taken;
}

int port_rig_open(void **state)
{
    struct port_rig *rig = calloc(1, sizeof *rig);
    assert_non_null(rig);
    rig->context = zmq_ctx_new();
    rig->client_context = zmq_ctx_new();
    rig->taken = calloc(PORT_RIG_TAKEN_MAX, sizeof *rig->taken);
    assert_non_null(rig->taken);
    char error[256];
    struct router_settings settings = {.number = PORT_RIG_NUMBER,
                                       .endpoint = "tcp://127.0.0.1:*",
                                       .value_bytes_max = LIMIT_VALUE_BYTES,
                                       .traffic = &rig->traffic};
    rig->port = router_open(rig->context, &settings, error, sizeof error);
    assert_non_null(rig->port);
    size_t bytes = sizeof rig->endpoint;
    assert_int_equal(zmq_getsockopt(polled_use(router_socket(rig->port)),
                                    ZMQ_LAST_ENDPOINT, rig->endpoint, &bytes),
                     0);
    msgpack_unpacked_init(&rig->unpacked);
    (void)zmq_msg_init(&rig->answer);
    *state = rig;
    return 0;
}

void port_rig_close_clients(struct port_rig *rig)
{
    while (rig->client_count > 0) {
        (void)zmq_close(rig->clients[--rig->client_count]);
    }
}

int port_rig_close(void **state)
{
    struct port_rig *rig = *state;
    // Of a test that failed too: zmq_ctx_term() waits for every socket to be closed.
    port_rig_close_clients(rig);
    msgpack_unpacked_destroy(&rig->unpacked);
    (void)zmq_msg_close(&rig->answer);
    (void)zmq_ctx_term(rig->client_context);
    router_close(&rig->port);
    (void)zmq_ctx_term(rig->context);
    free(rig->taken);
    free(rig);
    return 0;
}

void *port_rig_connect(struct port_rig *rig, int type)
{
    assert_true(rig->client_count < PORT_RIG_CLIENTS_MAX);
    void *socket = zmq_socket(rig->client_context, type);
    int none = 0;
    int patience_ms = PORT_RIG_PATIENCE_MS;
    assert_non_null(socket);
    rig->clients[rig->client_count++] = socket;
    (void)zmq_setsockopt(socket, ZMQ_LINGER, &none, sizeof none);
    (void)zmq_setsockopt(socket, ZMQ_RCVTIMEO, &patience_ms, sizeof patience_ms);
    assert_int_equal(zmq_connect(socket, rig->endpoint), 0);
    return socket;
}

static void wait_for_input(struct port_rig *rig, const struct router_handler *taker)
{
    zmq_pollitem_t items[] = {
        {.socket = polled_use(router_socket(rig->port)), .events = ZMQ_POLLIN},
        {.socket = polled_use(router_monitor_socket(rig->port)), .events = ZMQ_POLLIN}};
    (void)zmq_poll(items, 2, 10);
    router_read_monitor(rig->port, taker);
}

void port_rig_take(struct port_rig *rig, uint32_t count)
{
    struct router_handler taker = {.context = rig, .take = take};
    uint64_t deadline_ms = clock_now_ms() + PORT_RIG_PATIENCE_MS;
    while (rig->taken_count < count && clock_now_ms() < deadline_ms) {
        wait_for_input(rig, &taker);
        while (rig->taken_count < count && router_receive(rig->port, &taker)) {
        }
    }
    assert_int_equal(rig->taken_count, count);
}

void port_rig_receive(struct port_rig *rig)
{
    struct router_handler taker = {.context = rig, .take = take};
    uint64_t deadline_ms = clock_now_ms() + PORT_RIG_PATIENCE_MS;
    while (!router_receive(rig->port, &taker)) {
        assert_true(clock_now_ms() < deadline_ms);
        wait_for_input(rig, &taker);
    }
}

void port_rig_send(void *socket, const char *bytes, size_t count)
{
    assert_int_equal(zmq_send(socket, bytes, count, 0), count);
}

const msgpack_object *port_rig_read(struct port_rig *rig, void *socket)
{
    zmq_msg_t *message = &rig->answer; // what is unpacked looks into it
    assert_true(zmq_msg_recv(message, socket, 0) >= 0);
    assert_false(zmq_msg_more(message));
    size_t at = 0;
    assert_int_equal(msgpack_unpack_next(&rig->unpacked, zmq_msg_data(message),
                                         zmq_msg_size(message), &at),
                     MSGPACK_UNPACK_SUCCESS);
    assert_int_equal(rig->unpacked.data.type, MSGPACK_OBJECT_ARRAY);
    return &rig->unpacked.data;
}

void port_rig_assert_answer(const msgpack_object *answer,
                            uint64_t id,
                            const char *code_word)
{
    const msgpack_object *fields = answer->via.array.ptr;
    assert_int_equal(answer->via.array.size, 8);
    assert_int_equal(fields[0].via.u64, id);
    assert_int_equal(fields[1].via.str.size, strlen(code_word));
    assert_memory_equal(fields[1].via.str.ptr, code_word, strlen(code_word));
}
