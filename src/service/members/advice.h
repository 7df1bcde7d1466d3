/*
 * advice.h - error messages for a cluster that needs an operator: its data directories do not
 * belong together (C9), or too few of them can vote (M7).
 *
 * Thread: engine only.
 */
#ifndef CONSENS_SERVICE_ADVICE_H
#define CONSENS_SERVICE_ADVICE_H

#include "base/error.h"
#include "paxos/member.h"
#include "replica/inspect.h"

/* Appends the names of these members, as in "n2, n3". Returns their number. */
uint32_t
advice_add_names(const struct replica *replica, uint32_t seats, struct error *out);

/* The same for a sentence: "n2", or "n2, n3 and n4". */
void advice_add_list(const struct replica *replica, uint32_t seats, struct error *out);

/* Appends `before`, the names and `after`, unless `seats` is empty. */
void advice_add_seats(const struct replica *replica,
                      const char *before,
                      uint32_t seats,
                      const char *after,
                      struct error *out);

/*
 * Appends the problem, its cause and its remedy, based on the data directories that the peers
 * report. The text has no final period and is short, because HTTP errors are truncated to 320
 * bytes. Returns false if there is no such problem.
 */
bool advice_add(const struct replica *replica, struct error *out);

/* Appends "n1 is waiting for the cluster to form: all 3 nodes must be running". */
void advice_add_forming(const struct replica *replica, struct error *out);

/* Appends a text with this node's value for server/recover (Z13). False: it has none. */
bool advice_add_recover_value(const struct replica *replica, struct error *out);

#endif
