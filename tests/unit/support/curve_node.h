/*
 * curve_node.h - a fake node (fake_node.h) whose client port speaks CURVE.
 *
 * Thread: the test's; a thread of its own answers ZAP.
 */
#ifndef CONSENS_TESTS_UNIT_SUPPORT_CURVE_NODE_H
#define CONSENS_TESTS_UNIT_SUPPORT_CURVE_NODE_H

#include "net/crypto/secret.h"
#include "unit/support/fake_node.h"

#include <pthread.h>
#include <stdatomic.h>

// As zap_status: the reply waits until the status changes, as at a node that cannot know yet.
enum { CURVE_NODE_DEFERS = 0 };

struct curve_node {
    struct fake_node fake;
    void *zap;
    pthread_t thread;
    uint8_t admitted[CURVE_KEY_BYTES]; // the only client key that it knows
    atomic_int zap_status;             // for that key, at first 200; other keys get 400
};

/* A secret whose bytes all have this value. */
struct secret curve_node_secret(uint8_t value);

/* Has the client port's key of `secret`, and admits `token`. */
void curve_node_open(struct curve_node *node,
                     const struct secret *secret,
                     const struct token *token);
/* Does nothing if it is closed. */
void curve_node_close(struct curve_node *node);

/* Writes a CA file with the server keys of these values of curve_node_secret(); 0 is left out. */
void curve_node_write_ca(const char *name, uint8_t first, uint8_t second);

#endif
