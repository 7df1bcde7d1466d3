/*
 * guarded.h - the model's own reading of a transaction with guards (J6).
 *
 * Thread: any.
 */
#ifndef CONSENS_TESTS_SIM_GUARDED_H
#define CONSENS_TESTS_SIM_GUARDED_H

#include "protocol/api/txn.h"

enum { GUARDED_MAX = 8 }; // branches, conditions and operations

struct selected {
    uint32_t count;
    struct operation steps[GUARDED_MAX];
    uint32_t decision_count;
    uint8_t decisions[GUARDED_MAX];
};

/* `truths` says which conditions hold. If it is NULL, the decisions of a response do. */
struct selected select_guarded(const bool *truths,
                               const struct branches *branches,
                               struct cs_view decisions);

#endif
