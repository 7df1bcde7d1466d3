/*
 * levels.h - the effect of cluster/max-level, for the status and for refusals (K3).
 *
 * Thread: engine only.
 */
#ifndef CONSENS_SERVICE_LEVELS_H
#define CONSENS_SERVICE_LEVELS_H

#include "base/error.h"
#include "replica/inspect.h"

/* The members whose setting keeps the cluster from the next level, as a mask. */
uint32_t levels_find_holders(const struct replica *replica);

/* These append a sentence and return true, or append nothing. */

/* Names the members that hold the level. */
bool levels_add_held(const struct replica *replica, struct error *out);
/* Says that this node's setting has come too late. */
bool levels_add_passed(const struct replica *replica, struct error *out);

#endif
