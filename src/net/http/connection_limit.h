/*
 * connection_limit.h - how many connections the listener may keep. Its idle ones are cheap to open
 * again, so they yield open files and memory to all other clients.
 *
 * Thread: the listener's.
 */
#ifndef CONSENS_NET_HTTP_CONNECTION_LIMIT_H
#define CONSENS_NET_HTTP_CONNECTION_LIMIT_H

#include "net/http/connection.h"

enum { CONNECTION_LIMIT_MIN = 256 }; // even without memory

/* The limit by open files, which leaves some for the clients of other protocols. */
uint64_t connection_limit_max(void);

/*
 * Any thread. Whether a connection must close after its reply: open files or memory are
 * short, and its address holds many. Connections that are never idle could otherwise keep new
 * clients out.
 */
bool connection_limit_must_close(const struct share *share);

/*
 * The oldest idle connection of the largest address. One within `grace_ms` is preferred only if its
 * address holds most of all connections.
 */
struct connection *connection_limit_find_idle(struct connection *oldest,
                                              uint32_t grace_ms);

#endif
