/*
 * trim.h - returns memory to the system after a flood. glibc keeps freed memory unless it lies at
 * the end of a heap, and one surviving connection can pin all that strangers have used.
 *
 * Thread: main.
 */
#ifndef CONSENS_NODE_TRIM_H
#define CONSENS_NODE_TRIM_H

#include <stdbool.h>
#include <stdint.h>

enum {
    TRIM_STRANGERS_MIN = 64, // fewer leave too little behind
    TRIM_DELAY_MS = 2000, // for the rest to leave; also the least time between two trims
    // Trimming blocks the engine's allocations for up to 4 microseconds per hole in its heap. In a
    // process that has been larger, that could cost the leadership.
    TRIM_PROCESS_KIB_MAX = 512 * 1024,
};

struct trim {        // starts zeroed
    uint32_t peak;   // of strangers, since the last trim
    uint64_t due_ms; // 0: none is due
};

/* Call several times a second. True: half of the strangers have left, so it has trimmed. */
bool trim_maybe(struct trim *trim, uint32_t stranger_count, uint64_t now_ms);

#endif
