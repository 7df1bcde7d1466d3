/*
 * history_recorder.h - records each operation and its result in the format of
 * tests/lincheck/lines.h, and checks that this history is linearizable.
 *
 * Thread: history_recorder_add() from any.
 */
#ifndef CONSENS_LOADTEST_WORKLOAD_HISTORY_RECORDER_H
#define CONSENS_LOADTEST_WORKLOAD_HISTORY_RECORDER_H

#include "loadtest/drivers/driver.h"

#include <stdatomic.h>
#include <stdio.h>

enum history_check {
    HISTORY_UNCHECKED,
    HISTORY_PASSED,
    HISTORY_VIOLATED,
    HISTORY_UNDECIDED, // the search ran out of steps
    HISTORY_LOST,      // the file could not be written or read
    HISTORY_EMPTY,     // no operation succeeded, so a pass would mean nothing
};

struct history_recorder {
    FILE *file;
    char path[256];
    bool is_temporary;
    const char *prefix;
    atomic_bool has_success;
};

/* Returns false and sets errno if the file cannot be created. */
bool history_recorder_open(struct history_recorder *history, const struct plan *plan);

struct history_call {
    uint32_t client; // unique across threads
    uint64_t invoked_ns;
    uint64_t returned_ns;
};

/* Omits local reads, which may be stale and so need not be linearizable. */
void history_recorder_add(struct history_recorder *history,
                          const struct driver_operation *operation,
                          const struct history_call *call);

/*
 * Closes and checks the history. A temporary file is deleted unless the check fails or is
 * undecided. The caller frees `out_details`, the checker's output.
 */
enum history_check history_recorder_check(struct history_recorder *history,
                                          char **out_details);

#endif
