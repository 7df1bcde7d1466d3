#include "unit/support/fake_node.h"

#include "client/links.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <zmq.h>

#include <cmocka.h>

void fake_node_open(struct fake_node *node)
{
    int none = 0;
    size_t bytes = sizeof node->endpoint;
    // A test reads every request, so its clients must not poll for members.
    // NOLINTNEXTLINE(concurrency-mt-unsafe): only this thread creates clients
    assert_int_equal(setenv("CONSENS_DISCOVERY", "off", 0), 0);
    *node = (struct fake_node){.context = zmq_ctx_new()};
    node->router = zmq_socket(node->context, ZMQ_ROUTER);
    assert_non_null(node->router);
    (void)zmq_setsockopt(node->router, ZMQ_LINGER, &none, sizeof none);
    (void)zmq_setsockopt(node->router, ZMQ_RCVHWM, &none, sizeof none);
    (void)zmq_setsockopt(node->router, ZMQ_SNDHWM, &none, sizeof none);
    assert_int_equal(zmq_bind(node->router, "tcp://127.0.0.1:*"), 0);
    assert_int_equal(
        zmq_getsockopt(node->router, ZMQ_LAST_ENDPOINT, node->endpoint, &bytes), 0);
}

void fake_node_close(struct fake_node *node)
{
    if (node->router != NULL) {
        (void)zmq_close(node->router);
        (void)zmq_ctx_term(node->context);
        node->router = NULL;
        node->taken_count = node->request_count;
        buffer_fini(&node->bytes);
    }
}

static void receive(struct fake_node *node)
{
    zmq_msg_t frame;
    int count = zmq_recv(node->router, node->name, sizeof node->name, ZMQ_DONTWAIT);
    assert_in_range(count, 1, sizeof node->name);
    node->name_bytes = (size_t)count;
    (void)zmq_msg_init(&frame);
    assert_true(zmq_msg_recv(&frame, node->router, ZMQ_DONTWAIT) >= 0);
    assert_false(zmq_msg_more(&frame));
    node->bytes.bytes = 0;
    buffer_append(&node->bytes, zmq_msg_data(&frame), zmq_msg_size(&frame));
    (void)zmq_msg_close(&frame);
    struct client_message message;
    const char *reason = NULL;
    assert_true(
        client_message_open(view_of_buffer(&node->bytes), NULL, &message, &reason));
    bool is_hidden = !node->shows_identity_requests &&
                     client_message_take(&message)->ticket == IDENTITY_ID;
    node->request_count = is_hidden ? 0 : message.request_count;
    node->taken_count = 0;
    if (is_hidden) {
        struct fake_call call = {
            .name_bytes = node->name_bytes,
            .request = {.ticket = IDENTITY_ID, .command.op.number = OP_ENDPOINTS}};
        memcpy(call.name, node->name, sizeof call.name);
        fake_node_say(node, &call, CS_STARTING);
    }
}

static bool has_input(struct fake_node *node, long wait_ms)
{
    zmq_pollitem_t item = {.socket = node->router, .events = ZMQ_POLLIN};
    while (node->taken_count == node->request_count && zmq_poll(&item, 1, wait_ms) > 0) {
        receive(node);
    }
    return node->taken_count < node->request_count;
}

bool fake_node_is_quiet(struct fake_node *node, uint32_t wait_ms)
{
    return !has_input(node, (long)wait_ms);
}

struct fake_call fake_node_take(struct fake_node *node)
{
    struct fake_call call = {0};
    struct client_message message;
    const char *reason = NULL;
    assert_true(has_input(node, FAKE_PATIENCE_MS));
    memcpy(call.name, node->name, sizeof call.name);
    call.name_bytes = node->name_bytes;
    buffer_append(&call.bytes, node->bytes.data, node->bytes.bytes);
    assert_true(
        client_message_open(view_of_buffer(&call.bytes), NULL, &message, &reason));
    node->taken_count++;
    while (message.taken_count < node->taken_count) {
        call.request = *client_message_take(&message);
    }
    return call;
}

void fake_call_fini(struct fake_call *call)
{
    buffer_fini(&call->bytes);
}

void fake_node_send(struct fake_node *node,
                    const struct fake_call *call,
                    struct cs_view bytes)
{
    assert_true(zmq_send(node->router, call->name, call->name_bytes, ZMQ_SNDMORE) >= 0);
    assert_true(zmq_send(node->router, bytes.data, bytes.bytes, 0) >= 0);
}

void fake_node_answer(struct fake_node *node,
                      const struct fake_call *call,
                      const struct response *reply)
{
    struct cs_buffer out = {0};
    struct response answer = *reply;
    answer.id = call->request.ticket;
    answer.result.has_value = reply->result.status == CS_OK &&
                              (op_row_of(call->request.command.op.number)->has_value ||
                               reply->event == WATCH_EVENT_CHANGES);
    response_pack(&out, &answer);
    fake_node_send(node, call, view_of_buffer(&out));
    buffer_fini(&out);
}

void fake_node_say(struct fake_node *node,
                   const struct fake_call *call,
                   enum cs_status status)
{
    struct response reply = {.result.status = status, .revision = 3};
    fake_node_answer(node, call, &reply);
}

void fake_node_open_session(struct fake_node *node, uint64_t session)
{
    struct fake_call call = fake_node_take(node);
    struct response reply = {.result.status = CS_OK, .session = session};
    assert_int_equal(call.request.command.op.number, OP_SESSION);
    fake_node_answer(node, &call, &reply);
    fake_call_fini(&call);
}

void fake_node_serve(struct fake_node *node, enum cs_status status)
{
    struct fake_call call = fake_node_take(node);
    fake_node_say(node, &call, status);
    fake_call_fini(&call);
}

struct request fake_node_ignore(struct fake_node *node)
{
    struct fake_call call = fake_node_take(node);
    struct request request = call.request;
    fake_call_fini(&call);
    return request; // its views are gone, its numbers are not
}
