#include "unit/support/curve_node.h"

#include "base/check.h"
#include "base/socket.h"
#include "net/crypto/authority.h"
#include "unit/support/scratch.h"

#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { ZAP_FRAMES = 7, ZAP_ID = 1, ZAP_KEY = 6, FRAME_BYTES = 64 };

struct secret curve_node_secret(uint8_t value)
{
    struct secret secret;
    memset(secret.bytes, value, sizeof secret.bytes);
    return secret;
}

/* Returns false once the context is terminated. */
static bool answer_zap(struct curve_node *node)
{
    uint8_t frames[ZAP_FRAMES][FRAME_BYTES];
    int bytes[ZAP_FRAMES];
    char status[16];
    for (int i = 0; i < ZAP_FRAMES; i++) {
        bytes[i] = zmq_recv(node->zap, frames[i], FRAME_BYTES, 0);
        if (bytes[i] < 0) {
            return false;
        }
    }
    while (atomic_load(&node->zap_status) == CURVE_NODE_DEFERS) {
        (void)poll(nullptr, 0, 1);
    }
    bool is_known = memcmp(frames[ZAP_KEY], node->admitted, CURVE_KEY_BYTES) == 0;
    (void)snprintf(status, sizeof status, "%d",
                   is_known ? atomic_load(&node->zap_status) : 400);
    (void)zmq_send(node->zap, "1.0", 3, ZMQ_SNDMORE);
    (void)zmq_send(node->zap, frames[ZAP_ID], (size_t)bytes[ZAP_ID], ZMQ_SNDMORE);
    (void)zmq_send(node->zap, status, 3, ZMQ_SNDMORE);
    (void)zmq_send(node->zap, "", 0, ZMQ_SNDMORE);
    (void)zmq_send(node->zap, "user", 4, ZMQ_SNDMORE);
    return zmq_send(node->zap, "", 0, 0) >= 0;
}

static void *serve_zap(void *context)
{
    struct curve_node *node = context;
    while (answer_zap(node)) {
    }
    (void)zmq_close(node->zap);
    return nullptr;
}

void curve_node_open(struct curve_node *node,
                     const struct secret *secret,
                     const struct token *token)
{
    struct fake_node *fake = &node->fake;
    struct curve_pair pair = secret_port_pair(secret);
    size_t bytes = sizeof fake->endpoint;
    // As in fake_node_open(): a test reads every request, so its clients must not poll.
    // NOLINTNEXTLINE(concurrency-mt-unsafe): only this thread creates clients
    CHECK(setenv("CONSENS_DISCOVERY", "off", 0) == 0);
    memcpy(node->admitted, token_digests_of(token).key, CURVE_KEY_BYTES);
    atomic_store(&node->zap_status, 200);
    fake->context = zmq_ctx_new();
    node->zap = zmq_socket(fake->context, ZMQ_REP);
    socket_set(node->zap, ZMQ_LINGER, 0);
    CHECK(zmq_bind(node->zap, "inproc://zeromq.zap.01") == 0);
    CHECK(pthread_create(&node->thread, nullptr, serve_zap, node) == 0);
    fake->router = zmq_socket(fake->context, ZMQ_ROUTER);
    socket_set(fake->router, ZMQ_LINGER, 0);
    socket_set(fake->router, ZMQ_CURVE_SERVER, 1);
    CHECK(zmq_setsockopt(fake->router, ZMQ_CURVE_SECRETKEY, pair.secret_key,
                         CURVE_KEY_BYTES) == 0);
    CHECK(zmq_bind(fake->router, "tcp://127.0.0.1:*") == 0);
    CHECK(zmq_getsockopt(fake->router, ZMQ_LAST_ENDPOINT, fake->endpoint, &bytes) == 0);
}

void curve_node_close(struct curve_node *node)
{
    if (node->fake.router != nullptr) {
        atomic_store(&node->zap_status, 500); // ends a deferral
        fake_node_close(&node->fake);
        CHECK(pthread_join(node->thread, nullptr) == 0);
    }
}

void curve_node_write_ca(const char *name, uint8_t first, uint8_t second)
{
    const struct secrets secrets = {
        .count = second != 0 ? 2 : 1,
        .lines = {curve_node_secret(first), curve_node_secret(second)}};
    struct cs_buffer text = {};
    authority_append_file(&secrets, &text);
    scratch_write_bytes(name, text.data, text.bytes);
    buffer_fini(&text);
}
