/*
 * clones.h - the warnings about processes that run on copies of a member's data directory (G6), and
 * about members that call from an address that this node refuses to dial (Z9).
 *
 * Thread: engine only.
 */
#ifndef CONSENS_SERVICE_CLONES_H
#define CONSENS_SERVICE_CLONES_H

#include "base/error.h"
#include "replica/inspect.h"

enum {
    CLONES_WARNING_MS = 60 * 1000
}; // a clone halts at once, so its warning must outlast it

/* Each appends its warning and returns true, or appends nothing. */
bool clones_add_running(const struct replica *replica, struct error *out);
bool clones_add_refused(const struct replica *replica, struct error *out);

#endif
