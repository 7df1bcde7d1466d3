/*
 * cluster.h - the cluster as etcd's API shows it: its id, the term, and the result of `cluster`.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_ENGINE_SERVICE_PENDING_CLUSTER_H
#define CONSENS_ENGINE_SERVICE_PENDING_CLUSTER_H

#include "engine/service/access/callers.h"

/* The id that etcd's API shows for the member. */
uint64_t cluster_id_of_member(const struct replica *replica, const char *name);

/* Sets cluster_id, member_id and term, if the request came from etcd's API. */
void cluster_stamp(const struct replica *replica,
                   const struct identity *identity,
                   struct response *response);

/* At least 1 and below 2^53. A higher ballot has a higher term; cluster.c has the exception. */
uint64_t cluster_term_of(struct paxos_ballot ballot);

/* Whether this node rejects new values, at the quota or for lack of disk space. */
bool cluster_is_full(const struct replica *replica);
/* True for a replica too. */
bool cluster_is_learner(const struct replica *replica);

/*
 * Appends a packed report (protocol/wire/cluster.h). A stranger gets only the names and URLs, a
 * user also the leader, the members without a vote, the quota and is_full; the right monitor adds
 * peer addresses, slots and bytes.
 */
void cluster_write_report(const struct replica *replica,
                          enum visibility visibility,
                          bool serves_etcd, // etcd_admission_serves()
                          struct cs_buffer *out);

#endif
