/*
 * curve_rig.h - a CURVE client port over loopback with the test in the service's place, and clients
 * of it. Users are numbers: each has a key, and a verdict that the test sets.
 *
 * Thread: the test's.
 */
#ifndef CONSENS_TESTS_UNIT_SUPPORT_CURVE_RIG_H
#define CONSENS_TESTS_UNIT_SUPPORT_CURVE_RIG_H

#include "base/clock.h"
#include "front/zmq/router.h"

#include <setjmp.h>
#include <stdarg.h>
#include <zmq.h>

#include <cmocka.h>

enum {
    CURVE_RIG_PATIENCE_MS = 20 * 1000,
    CURVE_RIG_USERS = 4,
    CURVE_RIG_SOCKETS_MAX = 16,
    CURVE_RIG_TAKEN_MAX = 16,
    CURVE_RIG_RAW_MAX = 256,
};

struct curve_rig_taken {
    uint64_t client;
    uint32_t operation;
    int user; // -1: no credential
    char address[64];
};

struct curve_rig {
    void *context;
    void *client_context;
    struct zap *zap;
    struct router *router;
    struct router_handler handler;
    char endpoint[64];
    uint16_t port;
    struct curve_pair server; // the key that new clients expect
    struct curve_pair users[CURVE_RIG_USERS];
    enum zap_verdict verdicts[CURVE_RIG_USERS]; // at first ZAP_ADMIT
    uint32_t judged_count;                      // calls about handshakes
    uint64_t skipped_ms;                        // added to the clock
    uint64_t refusals_before[REFUSAL_REASONS];
    struct curve_rig_taken taken[CURVE_RIG_TAKEN_MAX];
    uint32_t taken_count;
    void *sockets[CURVE_RIG_SOCKETS_MAX];
    uint32_t socket_count;
    int raws[CURVE_RIG_RAW_MAX];
    uint32_t raw_count;
};

#define CURVE_RIG_TEST(name)                                                             \
    cmocka_unit_test_setup_teardown(name, curve_rig_open, curve_rig_close)
int curve_rig_open(void **state);
int curve_rig_open_plain(void **state);
int curve_rig_close(void **state);

/* One turn of an engine. */
void curve_rig_turn(struct curve_rig *rig);
#define CURVE_RIG_UNTIL(rig, condition)                                                  \
    for (uint64_t until_ms = clock_now_ms() + CURVE_RIG_PATIENCE_MS; !(condition);       \
         curve_rig_turn(rig)) {                                                          \
        assert_true(clock_now_ms() < until_ms);                                          \
    }

/* Refusals of the port since the rig was opened. */
uint64_t curve_rig_refusals(const struct curve_rig *rig, enum refusal_reason reason);

/* A DEALER with this user's key, or a plain one for -1. It is not connected yet. */
void *curve_rig_socket(struct curve_rig *rig, int user);
void *curve_rig_connect(struct curve_rig *rig, int user);
void curve_rig_hang_up(struct curve_rig *rig, void *socket);
/* A socket that becomes readable with the first of these ZMQ_EVENT_s. */
void *curve_rig_monitor(struct curve_rig *rig, void *socket, int events);
bool curve_rig_is_readable(void *socket);

/* Sends [id, op, "k"]. */
void curve_rig_send(void *socket, uint8_t id, const char *op);
/* The same; returns the request once the port has taken it. */
const struct curve_rig_taken *
curve_rig_ask(struct curve_rig *rig, void *socket, uint8_t id, const char *op);
void curve_rig_respond(struct curve_rig *rig,
                       const struct curve_rig_taken *taken,
                       enum cs_status status);
/* The socket's next response must have this id and status. */
void curve_rig_expect(struct curve_rig *rig,
                      void *socket,
                      uint8_t id,
                      enum cs_status status);

/* A TCP connection from 127.0.0.`host` that has sent these bytes. The port has accepted it. */
int curve_rig_raw(struct curve_rig *rig, uint8_t host, const void *bytes, size_t count);
/* Discards what the port has sent. */
bool curve_rig_has_ended(int raw);

#endif
