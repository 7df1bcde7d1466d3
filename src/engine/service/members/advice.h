/*
 * advice.h - tells operators what is wrong with the members, and what to do: one cannot be relied
 * on to store writes (Z12), waits to be admitted again (Z14), has a clone (G6) or calls from an
 * address that this node refuses to dial (Z9); the data directories do not belong together (C9),
 * or too few of them can vote (M7).
 *
 * Thread: engine only.
 */
#ifndef CONSENS_ENGINE_SERVICE_MEMBERS_ADVICE_H
#define CONSENS_ENGINE_SERVICE_MEMBERS_ADVICE_H

#include "base/error.h"
#include "engine/paxos/member.h"
#include "engine/replica/inspect.h"

#include <stdint.h>

/* ---- an unhealthy member ---- */

struct health_message {
    const char *state;  // follows the member's name
    const char *remedy; // a sentence without its period
};

/* For enum paxos_problem. NONE stands for a reason that the leader did not give. */
const struct health_message *health_message_of(uint32_t problem);

/* ---- the data directories of the voters ---- */

/* Appends the names of these members, as in "n2, n3". Returns their number. */
uint32_t
advice_add_names(const struct replica *replica, uint32_t members, struct error *out);

/* The same for a sentence: "n2", or "n2, n3 and n4". */
void advice_add_list(const struct replica *replica, uint32_t members, struct error *out);

/* Appends `before`, the names and `after`, unless `members` is empty. */
void advice_add_members(const struct replica *replica,
                        const char *before,
                        uint32_t members,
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

/* Appends a text on how to recover from this node (Z13). False: it is no survivor. */
bool advice_add_recovery(const struct replica *replica, struct error *out);

/* ---- clones and moved members ---- */

enum {
    CLONES_WARNING_MS = 60 * 1000
}; // a clone halts at once, so its warning must outlast it

/* Each appends its warning and returns true, or appends nothing. */
bool clones_add_running(const struct replica *replica, struct error *out);
bool clones_add_refused(const struct replica *replica, struct error *out);

#endif
