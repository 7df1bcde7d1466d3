/*
 * zap.h - the ZAP handler (ZeroMQ RFC 27), which decides whether a CURVE key may connect.
 *
 * A ZeroMQ context has one handler. Each port is a ZAP domain with its own judge. A port without a
 * judge, or without a handler, admits nobody.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_NET_HANDSHAKE_ZAP_H
#define CONSENS_NET_HANDSHAKE_ZAP_H

#include "base/curve.h"
#include "base/error.h"
#include "base/poll_set.h"
#include "net/handshake/refusals.h"

enum {
    ZAP_USER_ID_BYTES = 96,  // with the terminating NUL
    ZAP_TURN_REQUESTS = 64,  // taken by one zap_receive()
    ZAP_DEFERRED_MAX = 1024, // beyond it the oldest one gets 300
    // After 300, libzmq keeps the connection silent until the handshake's time limit. So the reply
    // is deferred for most of that time.
    ZAP_DEFER_MS = 4000,
};

enum zap_verdict {
    ZAP_REFUSE, // 400: the client's libzmq never connects again
    ZAP_ADMIT,  // 200
    ZAP_DEFER,  // zap_retry() asks again; in the end 300, and the client reconnects
};

struct zap_request {
    uint8_t key[CURVE_KEY_BYTES]; // the client has proven that it holds the secret key
    uint64_t mark;                // 0 at first; kept for the judge while it defers
    // Set by the judge that admits: the User-Id property of the connection's messages.
    char user_id[ZAP_USER_ID_BYTES];
};

typedef enum zap_verdict zap_judge(void *context, struct zap_request *request);

struct zap;

/* Returns NULL and sets out_error on failure. */
struct zap *zap_open(void *zmq_context, struct error *out_error);
/* Another handler can be opened at once. */
void zap_close(struct zap **zap);

void zap_serve(struct zap *zap, enum curve_port port, zap_judge *judge, void *context);
/* A part of zap_require(): without a handler, no key is admitted. False: this libzmq cannot. */
bool zap_enforce_domain(void *socket);
/* Makes the socket's next zmq_bind() a CURVE server that asks the port's judge. */
void zap_require(void *socket,
                 enum curve_port port,
                 const uint8_t secret_key[CURVE_KEY_BYTES]);

/* Poll this for input, then call zap_receive(). */
struct polled_socket *zap_socket(struct zap *zap);
void zap_receive(struct zap *zap, uint64_t now_ms);
/* Judges deferred requests in order, until one is deferred again. */
void zap_retry(struct zap *zap, uint64_t now_ms);

#endif
