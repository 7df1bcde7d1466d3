/*
 * deferred_reads.h - finds the reads of a txn that need not pass through the log with its writes.
 *
 * The result of a logged txn is limited (J2), and has no past revision. But a range that no earlier
 * write of the txn can touch shows the revision before the txn, and one that no later write can
 * touch shows the revision after it. A scan can read it there, at any size. The same holds for the
 * previous keys of a deletion.
 *
 * Thread: any.
 */
#ifndef CONSENS_ETCD_API_DEFERRED_READS_H
#define CONSENS_ETCD_API_DEFERRED_READS_H

#include "etcd/proto/message.h"

enum deferred_source {
    DEFERRED_NEVER = 0, // the native result has it
    DEFERRED_BEFORE,    // or at the revision that the range names
    DEFERRED_AFTER,
};

struct deferred_read {
    const Pb__Step *step;
    enum deferred_source source;
};

struct deferred_reads { // in the order of the request, with success before failure
    struct deferred_read *reads;
    size_t count;
    int64_t revision_min; // that they name; 0: none
    int64_t revision_max;
};

enum deferred_scope { DEFERRED_NAMED_REVISIONS, DEFERRED_ALL_POSSIBLE };

/* The txn has passed its checks, and has `step_count` ranges and writes on all levels. */
struct deferred_reads deferred_find(const Pb__TxnRequest *txn,
                                    size_t step_count,
                                    enum deferred_scope scope,
                                    struct arena *arena);
/* *cursor starts at 0. The steps of successive calls are in the order of the request. */
enum deferred_source deferred_source_of(const struct deferred_reads *deferred,
                                        const Pb__Step *step,
                                        size_t *cursor);

#endif
