/*
 * errors.h - error messages: what happened, why, and what to do.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_ENGINE_SERVICE_PENDING_ERRORS_H
#define CONSENS_ENGINE_SERVICE_PENDING_ERRORS_H

#include "base/error.h"
#include "engine/replica/inspect.h"
#include "engine/service/pending/waiters.h"

/* `waiter` is the request, or NULL. CS_OVERLOADED means that the leader refused the write. */
void errors_set_status(const struct replica *replica,
                       enum cs_status status,
                       const struct waiter *waiter,
                       struct error *out);
/* Appends that these peers are too old, and the remedy. False: `members` is empty. */
bool errors_add_too_old(const struct replica *replica,
                        uint32_t members,
                        struct error *out);
/* "2 of 3 nodes cannot be reached from n1 (no response from n2, n3); ..." */
void errors_add_no_quorum(const struct replica *replica, struct error *out);
/* Explains the limit of the data. Returns false unless quota-backend-bytes may set it. */
bool errors_add_etcd_quota(const struct replica *replica, struct error *out);
/* "nodes" if all members have a vote, otherwise "voters". */
const char *errors_voters_word(const struct replica *replica);
/* Names the voters that are reachable but do not vote now. Returns false if there are none. */
bool errors_add_learners(const struct replica *replica, struct error *out);
/* Explains why this node does not vote or serve yet. Returns false if it does. */
bool errors_add_repair(const struct replica *replica, struct error *out);
/* Appends a sentence about the reserve (S15), if the store has one. */
void errors_add_reserve(const struct replica *replica, struct error *out);

#endif
