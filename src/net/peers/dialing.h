/*
 * dialing.h - chooses how to connect to a peer, and explains why its handshakes fail.
 *
 * A method is CURVE with one line of the secret file, or plain. The dialling node cannot know which
 * one the peer expects, so it tries them in turn. Only failures that persist are reported.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_NET_PEERS_DIALING_H
#define CONSENS_NET_PEERS_DIALING_H

#include "base/error.h"
#include "net/peers/keys.h"

enum {
    DIALING_PLAIN = SECRETS_MAX, // a method; the others are line numbers from 0
    DIALING_QUIET_MS = 1000,     // failures are normal for this long
    DIALING_MEMORY_MS = 5000,    // a failure is forgotten after this time
    DIALING_PAUSE_MAX_MS = 500,  // between two rounds of all methods
    DIALING_LOG_INTERVAL_MS = 60 * 1000,
};

enum dialing_failure { // the most telling one comes last
    DIALING_CLOSED,    // the peer closed the connection without a reason
    DIALING_MISMATCH,  // one end is plain and the other CURVE
    DIALING_DENIED,    // the peer has the expected key, but does not know this node's
    DIALING_FAILURES,
};

struct dialing {
    const struct peer_keys *keys; // NULL: this node has no secret
    uint32_t member_index;        // of the peer
    bool allows_plain;
    uint32_t method;
    uint8_t server_key[CURVE_KEY_BYTES]; // of the method, unless that is plain
    struct dialing_streak {              // the failures since the last success
        uint32_t count;
        uint64_t first_ms;
        uint64_t last_ms;
        uint64_t forget_at_ms[DIALING_FAILURES];
        uint64_t log_at_ms[DIALING_FAILURES];
    } streak;
};

/* `keys` must stay valid. Without keys, the only method is plain. */
void dialing_init(struct dialing *dialing,
                  const struct peer_keys *keys,
                  uint32_t member,
                  bool is_mixed);

/* Sets the options for the next zmq_connect(). */
void dialing_prepare(const struct dialing *dialing, void *dealer);

/* Call it when the keys have changed. False: the line in use is gone, so disconnect. */
bool dialing_follow_keys(struct dialing *dialing);

void dialing_succeed(struct dialing *dialing);
/* Moves on to the next method. Returns the time at which to try it. */
uint64_t
dialing_fail(struct dialing *dialing, enum dialing_failure failure, uint64_t now_ms);

/* Appends why the peer `name` refuses this node, and what to do. False: it does not. */
bool dialing_explain(const struct dialing *dialing,
                     const char *name,
                     uint64_t now_ms,
                     struct error *out);
/* Logs the explanation, at most once in DIALING_LOG_INTERVAL_MS for each kind of failure. */
void dialing_maybe_log(struct dialing *dialing,
                       const char *name,
                       const char *address,
                       uint64_t now_ms);

#endif
