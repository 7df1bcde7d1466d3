#include "unit/support/client_hand.h"

#include "base/clock.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

static void join(struct client_hand *hand, uint32_t node)
{
    struct link *link = &hand->calls->links.items[node];
    void *context = hand->calls->links.zmq_context;
    char name[32];
    int none = 0;
    // A closed socket keeps its name for a moment.
    (void)snprintf(name, sizeof name, "inproc://node-%u", hand->join_count++);
    if (hand->nodes[node] != NULL) {
        (void)zmq_close(hand->nodes[node]);
    }
    hand->nodes[node] = zmq_socket(context, ZMQ_DEALER);
    link->dealer = zmq_socket(context, ZMQ_DEALER);
    assert_non_null(hand->nodes[node]);
    assert_non_null(link->dealer);
    (void)zmq_setsockopt(hand->nodes[node], ZMQ_LINGER, &none, sizeof none);
    (void)zmq_setsockopt(link->dealer, ZMQ_LINGER, &none, sizeof none);
    assert_int_equal(zmq_bind(hand->nodes[node], name), 0);
    assert_int_equal(zmq_connect(link->dealer, name), 0);
    link->state = LINK_READY;
    link->report.identity = (struct link_identity){.cluster = CLIENT_HAND_CLUSTER};
}

int client_hand_open(void **state)
{
    struct client_hand *hand = calloc(1, sizeof *hand);
    struct consens_client *client = client_alloc();
    struct endpoints endpoints;
    struct error error = {0};
    assert_non_null(hand);
    assert_true(
        endpoints_parse("tcp://127.0.0.1:1,tcp://127.0.0.1:2", &endpoints, &error));
    hand->client = client;
    hand->calls = calls_new(client, &endpoints);
    assert_non_null(hand->calls);
    hand->calls->survey.cluster = CLIENT_HAND_CLUSTER;
    client->calls = hand->calls;
    client->thread = pthread_self();
    for (uint32_t node = 0; node < CLIENT_HAND_NODES; node++) {
        join(hand, node);
    }
    *state = hand;
    return 0;
}

int client_hand_close(void **state)
{
    struct client_hand *hand = *state;
    calls_complete_all(hand->calls);
    (void)client_run_callbacks(hand->client);
    for (uint32_t node = 0; node < CLIENT_HAND_NODES; node++) {
        (void)zmq_close(hand->nodes[node]);
    }
    calls_destroy(&hand->calls);
    assert_int_equal(hand->client->reference_count, 1); // no future is left
    client_release(hand->client);
    buffer_fini(&hand->message);
    free(hand);
    return 0;
}

consens_future_t *client_hand_send(struct client_hand *hand, consens_request_t *request)
{
    uint64_t time_ms = request->base.timeout_ms + request->base.wait_ms;
    consens_future_t *future = consens_send(hand->client, request);
    hand->now_ms = future->deadline_ms - time_ms;
    consens_request_destroy(&request);
    client_hand_pass(hand, 0);
    return future;
}

void client_hand_pass(struct client_hand *hand, uint64_t time_ms)
{
    hand->now_ms += time_ms;
    do {
        (void)client_take_submitted(hand->client);
        calls_scan(hand->calls, hand->now_ms);
    } while (client_run_callbacks(hand->client) || calls_next_ms(hand->calls) == 0);
}

static bool receive(struct client_hand *hand, uint32_t node)
{
    zmq_msg_t frame;
    (void)zmq_msg_init(&frame);
    bool is_there = zmq_msg_recv(&frame, hand->nodes[node], ZMQ_DONTWAIT) >= 0;
    hand->message.bytes = 0;
    if (is_there) {
        buffer_append(&hand->message, zmq_msg_data(&frame), zmq_msg_size(&frame));
    }
    (void)zmq_msg_close(&frame);
    return is_there;
}

struct request client_hand_take(struct client_hand *hand, uint32_t node)
{
    struct client_message message;
    struct request request;
    const char *reason = "";
    assert_true(receive(hand, node));
    if (!client_message_open(view_of_buffer(&hand->message), NULL, &message, &reason)) {
        fail_msg("%s", reason);
    }
    request = *client_message_take(&message);
    return request;
}

bool client_hand_is_quiet(struct client_hand *hand, uint32_t node)
{
    return !receive(hand, node);
}

void client_hand_answer(struct client_hand *hand,
                        uint32_t node,
                        const struct response *reply)
{
    calls_receive(hand->calls, node, reply, hand->now_ms);
    client_hand_pass(hand, 0);
}

void client_hand_say(struct client_hand *hand,
                     uint32_t node,
                     const struct request *request,
                     enum cs_status status)
{
    const struct response reply = {.id = request->ticket,
                                   .word = view_of_text(status_word(status)),
                                   .result.status = status,
                                   .applied = status_applied(status),
                                   .is_retryable = status_is_retryable(status),
                                   .revision = 3};
    client_hand_answer(hand, node, &reply);
}

void client_hand_cut(struct client_hand *hand, uint32_t node)
{
    struct link *link = &hand->calls->links.items[node];
    link_close(link);
    calls_lose_link(hand->calls, node, hand->now_ms);
    join(hand, node);
    client_hand_pass(hand, 0);
}
