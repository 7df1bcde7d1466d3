/*
 * late.h - finds the reads of a txn that need not pass through the log with its writes.
 *
 * The result of a logged txn is limited (J2), and has no past revision. But a range that no earlier
 * write of the txn can touch shows the revision before the txn, and one that no later write can
 * touch shows the revision after it. A scan can read it there, at any size. The same holds for the
 * previous keys of a deletion.
 *
 * Thread: any.
 */
#ifndef CONSENS_ETCD_API_LATE_H
#define CONSENS_ETCD_API_LATE_H

#include "etcd/proto/message.h"

enum late_source {
    LATE_NEVER = 0, // the native result has it
    LATE_BEFORE,    // or at the revision that the range names
    LATE_AFTER,
};

struct late_read {
    const Pb__Step *step;
    enum late_source source;
};

struct late_reads { // in the order of the request, with success before failure
    struct late_read *reads;
    size_t count;
    int64_t revision_min; // that they name; 0: none
    int64_t revision_max;
};

enum late_scope { LATE_NAMED_REVISIONS, LATE_ALL_POSSIBLE };

/* The txn has passed its checks, and has `step_count` ranges and writes on all levels. */
struct late_reads late_find(const Pb__TxnRequest *txn,
                            size_t step_count,
                            enum late_scope scope,
                            struct arena *arena);
/* *cursor starts at 0. The steps of successive calls are in the order of the request. */
enum late_source
late_source_of(const struct late_reads *late, const Pb__Step *step, size_t *cursor);

#endif
