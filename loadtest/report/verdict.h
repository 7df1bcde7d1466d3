/*
 * verdict.h - the summary that opens every report: the result of the linearizability check, and a
 * warning for each way in which the run differed from its plan.
 *
 * Thread: main.
 */
#ifndef CONSENS_LOADTEST_REPORT_VERDICT_H
#define CONSENS_LOADTEST_REPORT_VERDICT_H

#include "loadtest/report/report.h"

enum {
    VERDICT_TEXT_BYTES = 400,
    VERDICT_OTHER_WARNINGS_MAX = 8, // of the run and of its faults
    VERDICT_WARNINGS_MAX = PLAN_ENDPOINTS_MAX + PLAN_NODES_MAX + PLAN_PIDS_MAX +
                           OPERATION_KINDS + VERDICT_OTHER_WARNINGS_MAX,
};

struct verdict_warning {
    const char *kind; // for scripts; loadtest/README.md lists them
    char text[VERDICT_TEXT_BYTES];
};

struct verdict {
    const char *check;  // for scripts: passed, violated, undecided or not_checked
    const char *answer; // to "linearizable?"
    char reason[VERDICT_TEXT_BYTES];
    struct verdict_warning warnings[VERDICT_WARNINGS_MAX];
    uint32_t warning_count;
};

void verdict_init(struct verdict *verdict, const struct report *report);

#endif
