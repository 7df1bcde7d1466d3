/*
 * trim.h - returns free memory of glibc's heaps to the system: after a flood of connections, when
 * the node becomes idle after it has grown, and periodically. glibc keeps freed memory unless it
 * lies at the end of a heap, so one surviving allocation can pin all that clients have used.
 *
 * Trimming blocks allocations for up to 4 microseconds per hole in a heap. The data lives elsewhere
 * (engine/kv/memory/cells.h), so the number of holes does not grow with it.
 *
 * Thread: main.
 */
#ifndef CONSENS_NODE_RUN_TRIM_H
#define CONSENS_NODE_RUN_TRIM_H

#include <stdint.h>

enum {
    TRIM_STRANGERS_MIN = 64, // fewer leave too little behind
    TRIM_DELAY_MS = 2000,    // for the rest to leave
    TRIM_FAULTS_MIN =
        4096, // new pages since the last trim; fewer leave too little behind
    TRIM_LASTING_BYTES = 16 * 1024 * 1024, // freed by watches and connections
    TRIM_IDLE_MS = 500,                    // the node is idle if within this time ...
    TRIM_IDLE_CPU_MS = 50,                 // ... it uses no more CPU time than this
    TRIM_PERIOD_MS =
        20000, // for a busy node, and for memory that was freed without growth
};

struct trim_usage {
    uint32_t stranger_count;
    uint64_t lasting_bytes; // of watches and connections
    // Of the process, since its start.
    uint64_t fault_count;
    uint64_t cpu_ms;
};

struct trim {                    // starts zeroed
    uint32_t peak;               // of strangers, since the last trim
    uint64_t lasting_peak_bytes; // likewise
    uint64_t due_ms;             // after a flood; 0: no trim is due
    uint64_t fault_count;        // at the last trim
    uint64_t trimmed_ms;         // its time, or that of the first call
    uint64_t busy_ms;            // when the node was last seen busy ...
    uint64_t busy_cpu_ms;        // ... and its CPU time then
};

/* The usage of this process, without strangers. */
struct trim_usage trim_measure(void);
/* Call several times a second. Returns true if it has trimmed. */
bool trim_maybe(struct trim *trim, const struct trim_usage *usage, uint64_t now_ms);

#endif
