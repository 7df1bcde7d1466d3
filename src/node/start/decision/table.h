/*
 * table.h - the decision about a node's directory: one pure step function over two tables.
 *
 * Thread: any. No I/O.
 */
#ifndef CONSENS_NODE_START_DECISION_TABLE_H
#define CONSENS_NODE_START_DECISION_TABLE_H

#include "node/start/decision/facts.h"
#include "node/start/decision/reasons.h"

#include <stdint.h>

enum {
    START_LISTEN_MS = 3000, // a running member calls at least once a second
    START_QUESTIONS_MAX = 24,
};

enum start_phase {     // in this order; each knows more facts
    START_AS_ETCD = 1, // once, and only as etcd: the settings have only the own node
    START_LOOKED,      // nothing is created or locked yet
    START_LOCKED,      // the directory is locked
    START_READ,        // etcd's files; only in an import
    START_OPENED,      // the log is open
    START_PLACED,      // the node has its index among the members
    START_RUNNING,     // again and again, while peers and orders are heard
    START_REMOVED,     // the core has halted for that reason
    START_END,
};

enum start_action {
    DO_NOTHING,
    DO_REFUSE, // exit with the reason's code, and change no file
    // The members of a node that starts as etcd:
    DO_LIST,       // those of initial-cluster
    DO_RESUME,     // its stored ones
    DO_TAKE_OVER,  // etcd's
    DO_TAKE_ALONE, // of etcd's, only itself
    // Each of these finds facts, and the step is repeated:
    DO_ASK_TO_JOIN,
    DO_ASK_URL,
    DO_ASK_PORT,
    // An empty directory founds a cluster with the other founders: by itself, or now, for an order.
    DO_FOUND,
    DO_WAIT, // ... or it joins one, or waits for an order
    // While each step says so, the replica fetches the data of etcd's best log:
    DO_FETCH,
    // Notes in the directory:
    DO_NOTE_OUTLIVED,
    DO_YIELD, // note DISK_REPLACED, and refuse
    // A running node first restarts within its process:
    DO_RESTART,
    DO_DISCARD,   // replace the files by nothing, and drop them
    DO_RESTORE,   // ... by the backup
    DO_IMPORT,    // ... by etcd's data
    DO_SET_ASIDE, // replace the files by nothing, and keep them
    DO_RECOVER,   // ... by a cluster of one with their data
    DO_STAGE,     // run on an empty stage
    DO_COMMIT,    // replace the files by that stage
    // No row has these. The replica has ended the last run for them:
    DO_TAKE_SNAPSHOT, // continue from the snapshot that a peer has sent (S6)
    DO_TAKE_FETCHED,  // ... or from the data of etcd's best log (C14)
    DO_MARK_STALE,    // a peer has proved the directory out of date (M1)
};

struct start { // begins as zero, and lasts as long as the process
    bool facts[START_FACTS];
    struct start_timer {
        const void *row;
        uint64_t since_ms;
    } timers[START_QUESTIONS_MAX];
    uint64_t step_ms; // of the last step while the node ran
};

struct start_plan {
    enum start_action action;
    enum start_reason reason;                   // of the action
    enum start_reason warnings[START_WARNINGS]; // for the status
};

/* Asks all questions of the phase. The caller carries the plan out. */
struct start_plan
start_step(struct start *start, enum start_phase phase, uint64_t now_ms);

#endif
