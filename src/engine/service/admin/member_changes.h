/*
 * member_changes.h - requests to remove, promote or demote a member. The leader judges each one
 * (Z6). This node puts one at a time to it, in the order of arrival, and repeats that request until
 * it has a verdict. From its first attempt on, a request without a verdict can only end with 504.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_ENGINE_SERVICE_ADMIN_MEMBER_CHANGES_H
#define CONSENS_ENGINE_SERVICE_ADMIN_MEMBER_CHANGES_H

#include "engine/service/pending/responder.h"

struct member_changes {
    struct replica *replica;
    struct responder *responder;
    struct waiter_list waiting; // only the first can be in the state WAITER_CHANGING
    uint64_t ask_at_ms;
};

void member_changes_add(struct member_changes *changes,
                        const struct requester *from,
                        const struct request *request);
/* End of a turn: ends the requests that cannot succeed, and asks the leader again. */
void member_changes_flush(struct member_changes *changes);
/* UINT64_MAX: no request is waiting. */
uint64_t member_changes_next_ms(const struct member_changes *changes);

/* Ignores the verdict on a request that has ended. */
void member_changes_take_verdict(struct member_changes *changes,
                                 const struct paxos_change *change);
/* This node has been removed (Z7): the requests for that have succeeded. */
void member_changes_note_removed(struct member_changes *changes);

#endif
