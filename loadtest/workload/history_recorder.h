/*
 * history_recorder.h - what clients asked and were told, written as tests/lincheck/lines.h reads it.
 *
 * Thread: chronicle_add() from any.
 */
#ifndef CONSENS_LOADTEST_WORKLOAD_HISTORY_RECORDER_H
#define CONSENS_LOADTEST_WORKLOAD_HISTORY_RECORDER_H

#include "loadtest/drivers/driver.h"

#include <stdatomic.h>
#include <stdio.h>

enum chronicle_check {
    CHRONICLE_UNCHECKED,
    CHRONICLE_PASSED,
    CHRONICLE_VIOLATED,
    CHRONICLE_UNDECIDED, // the search ran out of steps
    CHRONICLE_LOST,      // the file could not be written or read
    CHRONICLE_EMPTY,     // no operation succeeded, so a pass would mean nothing
};

struct chronicle {
    FILE *file;
    char path[256];
    bool is_temporary;
    const char *prefix;
    atomic_bool has_answer;
};

/* False: errno says why. */
bool chronicle_open(struct chronicle *history, const struct plan *plan);

struct chronicle_moment {
    uint32_t client; // of all threads
    uint64_t invoked_ns;
    uint64_t returned_ns;
};

/* Local reads are left out: they promise nothing that could be judged. */
void chronicle_add(struct chronicle *history,
                   const struct driver_operation *operation,
                   const struct chronicle_moment *moment);

/* Closes and checks the history. A temporary file stays only if it needs a look. The caller frees
 * `out_details`, the checker's lines. */
enum chronicle_check chronicle_judge(struct chronicle *history, char **out_details);

#endif
