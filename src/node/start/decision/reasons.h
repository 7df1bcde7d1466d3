/*
 * reasons.h - the refusals and warnings of a start, with their texts and exit codes.
 *
 * Thread: any. No I/O.
 */
#ifndef CONSENS_NODE_START_DECISION_REASONS_H
#define CONSENS_NODE_START_DECISION_REASONS_H

#include "base/error.h"

enum engine_exit { // exit codes of the process, as in sysexits.h
    ENGINE_EXIT_OK = 0,
    ENGINE_EXIT_REFUSED = 1,      // a node that started as etcd may not join (Z15)
    ENGINE_EXIT_SETTINGS = 2,     // they must be corrected
    ENGINE_EXIT_DAMAGED = 65,     // EX_DATAERR: a restart does not help
    ENGINE_EXIT_PORT_BUSY = 69,   // EX_UNAVAILABLE; also an unset clock at a restore
    ENGINE_EXIT_OS_ERROR = 71,    // EX_OSERR: out of memory, files, sockets or threads
    ENGINE_EXIT_DIRECTORY = 73,   // EX_CANTCREAT: unusable, or locked by another process
    ENGINE_EXIT_DISK_FAILED = 74, // EX_IOERR
    ENGINE_EXIT_AGAIN = 75,       // EX_TEMPFAIL: the node needs a restart
    ENGINE_EXIT_REMOVED = 256,    // no longer a member; the process exits with 0
};

enum start_warning { // the status shows one reason of each
    WARNING_OF_CLUSTERS,
    WARNING_OF_BOOTSTRAP,
    WARNING_OF_RECOVER,
    WARNING_OF_TAKEOVER, // the errors of requests show this one
    START_WARNINGS,
};

// Begins each remedy that needs etcd, which no longer starts where a takeover has finished (C13).
#define START_ETCD_AGAIN                                                                 \
    ". Unless member/snap is a plain file on some member, start etcd again on "

#define START_NO_CLOCK                                                                   \
    "this machine's clock shows a time before this release was made. The new revisions " \
    "follow from the clock, so fencing tokens could repeat. Set the clock"

enum start_reason {
    WHY_NONE,
    WHY_BESIDE_ETCD,
    WHY_TAKEOVER_GONE,
    WHY_PARTIAL_LOG,
    WHY_CORRUPT,
    WHY_FORCE_CORRUPT,
    WHY_FORCE_REMOVED,
    WHY_TAKEOVER_LEFT,
    WHY_TAKEOVER_SPLIT,
    WHY_TAKEOVER_FORMED,
    WHY_TAKEOVER_DIFFERS,
    WHY_TAKEOVER_RESTORED,
    WHY_TAKEOVER_SILENT,
    WHY_TAKEOVER_WAITS,
    WHY_TAKEOVER_FETCHES,
    WHY_NEARBY,
    WHY_REJOIN_UNREADABLE,
    WHY_REMOVED,
    WHY_HALTED,
    WHY_SMALLER_RECOVERY,
    WHY_RESTORED_JOINS,
    WHY_OTHER_CLUSTER,
    WHY_OUT_OF_TOUCH,
    WHY_MISPLACED,
    WHY_REJOIN_ALONE,
    WHY_EXISTING_ALONE,
    WHY_REPLACED,
    WHY_BESIDE_PREDECESSOR,
    WHY_BESIDE_OTHER,
    WHY_CALLED,
    WHY_DROPPED_BY_COPY,
    WHY_EMPTY_ADOPTS,
    WHY_EMPTY_BESIDE_KEPT,
    WHY_EMPTY_WAITS,
    WHY_NO_CLOCK,
    WHY_ORDER_BESIDE_RESTORE,
    WHY_ORDER_NO_FOUNDER,
    WHY_ORDER_HEARS_DATA,
    WHY_ORDER_WAITS,
    WHY_RESTORE_BESIDE_LEADER,
    WHY_ORDER_FAILED,
    WHY_RECOVER_NO_DATA,
    WHY_RECOVER_HAS_QUORUM,
    WHY_RECOVER_TWICE,
    WHY_RECOVER_FAILED,
    WHY_RECOVER_NEWER,
    WHY_RECOVER_NO_EVIDENCE,
    WHY_FORCE_DIALED,
    WHY_FORCE_EMPTY,
    WHY_FORCE_SPENT,
    WHY_FORCE_FAILED,
    WHY_FORCE_NEWER,
    START_REASONS,
};

struct start_word {   // stands for {name} in a text
    const char *name; // NULL ends a list
    const char *text;
};

/* Fills in the words. An unknown one stays as it is. */
void start_format(const char *text, const struct start_word *words, struct error *out);
/*
 * The same for the text of a reason. Returns the exit code of a refusal. For a warning about an
 * order, any code but 0 means that the order has failed for good.
 */
enum engine_exit start_explain(enum start_reason reason,
                               const struct start_word *words,
                               struct error *out);

#endif
