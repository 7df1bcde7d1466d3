/*
 * long_keys.h - the port's rules for keys above LIMIT_SHORT_KEY_BYTES.
 *
 * limits/key bounds only the keys that a write stores, so every node can read and delete what
 * another has accepted. A client may have buffers for short keys only. It gets a long key only if
 * its request has the option `long_keys`, or names such a key itself.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_FRONT_ZMQ_LONG_KEYS_H
#define CONSENS_FRONT_ZMQ_LONG_KEYS_H

#include "front/zmq/internal.h"

/* CS_OK, or CS_KEY_TOO_LONG with a reason in router->error. */
struct router_refusal long_keys_check(struct router *router,
                                      const struct operation *operation);
/* The same for each step. Sets wants_long_keys if a step or a condition names a long key. */
struct router_refusal long_keys_check_txn(struct router *router,
                                          const struct branches *branches,
                                          struct request *request);

/* Sets needs_short_keys in both, after a transaction has been checked. */
void long_keys_note(const struct router *router,
                    struct request *request,
                    struct part *part);

/*
 * Removes unwanted long keys from a response. A read becomes CS_KEY_TOO_LONG. A write has been
 * applied, so it loses the reads that have such a key, which are marked as dropped (J5).
 *
 * A node that has never stored a long key reports a missing one above its limit as too long.
 */
void long_keys_review(struct router *router,
                      const struct part *part,
                      struct response *response);

#endif
