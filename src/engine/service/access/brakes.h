/*
 * brakes.h - an operator's limits on the request rates of callers. They live in this node's memory.
 *
 * A brake refuses a request before it has any effect. It lets renewals pass, and the further steps
 * of a call that has begun (U14).
 *
 * Thread: engine only.
 */
#ifndef CONSENS_ENGINE_SERVICE_ACCESS_BRAKES_H
#define CONSENS_ENGINE_SERVICE_ACCESS_BRAKES_H

#include "engine/service/access/usage.h"
#include "protocol/wire/top_json.h"

enum { BRAKES_MAX = 32 };

struct brake { // a token bucket that holds one second
    struct brake_order order;
    uint64_t until_ms;
    uint64_t credit; // in thousandths of a request
    uint64_t credit_ms;
    uint64_t refused_count;
};

struct brakes {
    const struct replica *replica;
    const struct caller_usage *usage;
    const struct service_callbacks *callbacks;
    uint32_t count;
    struct brake items[BRAKES_MAX];
};

/* Adds, replaces or removes the brake of that caller. False: there are BRAKES_MAX others. */
bool brakes_set(struct brakes *brakes, const struct brake_order *order);
/* Removes those whose time has passed. Call it in each turn. */
void brakes_flush(struct brakes *brakes);

bool brake_matches(const struct brake *brake,
                   struct cs_view name,
                   struct cs_view address);
/* False: refuse the request with CS_OVERLOADED and this message. */
bool brakes_admit(struct brakes *brakes,
                  const struct identity *identity,
                  const struct request *request,
                  struct error *out_why);

#endif
