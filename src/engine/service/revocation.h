/*
 * revocation.h - ends the pending requests and the watches of users that were removed (U3), have
 * expired (U18) or have lost a right (U20).
 *
 * The sweep may take several turns. No response depends on its pace: responder.c and watches.c
 * check the caller again before they send anything.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_ENGINE_SERVICE_REVOCATION_H
#define CONSENS_ENGINE_SERVICE_REVOCATION_H

#include "engine/service/watch/watches.h"

enum { REVOCATION_TURN_STEPS = 256 }; // about 1 ms if each step ends a request

struct revocation {
    struct responder *responder;
    struct watches *watches;
    uint64_t generation; // callers_generation() when the last sweep began
    uint64_t swept_ms;   // and callers_wall_ms()
    bool is_sweeping;
    uint32_t next_waiter; // its index
    uint32_t watchers_left;
};

/* End of a turn: continues the sweep. */
void revocation_flush(struct revocation *revocation);
/* When the next token expires, on the replica's clock. */
uint64_t revocation_next_ms(const struct revocation *revocation);
bool revocation_has_work(const struct revocation *revocation);

#endif
