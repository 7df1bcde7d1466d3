/*
 * pace.h - a rate limit that lets a few changes pass at once, and delays only a steady stream.
 *
 * Each run costs time, which passes as the clock does. The next run may begin once no more than the
 * credit is owed. So n runs in a row span at least n - 1 costs minus the credit.
 *
 * Thread: any.
 */
#ifndef CONSENS_CLI_DELIVER_PACE_H
#define CONSENS_CLI_DELIVER_PACE_H

#include "base/extremes.h"

struct pace {         // zero at first
    uint64_t paid_ms; // when all earlier runs are paid for
};

/* Charges a run that began at `began_ms`. Returns the earliest time of the next one. */
static inline uint64_t
pace_charge(struct pace *pace, uint64_t began_ms, uint64_t cost_ms, uint64_t credit_ms)
{
    pace->paid_ms = larger(pace->paid_ms, began_ms) + cost_ms;
    return minus(pace->paid_ms, credit_ms);
}

#endif
