/*
 * progress_bar.h - the progress of a long command, as one line that is rewritten on a terminal.
 *
 * Thread: its owner's.
 */
#ifndef CONSENS_BASE_PROGRESS_BAR_H
#define CONSENS_BASE_PROGRESS_BAR_H

#include <stdint.h>

struct progress_bar { // all zero: it shows nothing
    bool is_on;
    bool has_line;
    const char *step;
    uint64_t next_ms; // of the next update
};

/* A bar that is on if stderr is a terminal. */
struct progress_bar progress_bar_of_stderr(void);

/*
 * Reports `done` of `total` bytes of a step, such as "reading". A total of 0 is unknown. The bar
 * may be NULL.
 */
void progress_bar_show(struct progress_bar *bar,
                       const char *step,
                       uint64_t done,
                       uint64_t total);
/* Erases the line. Call it before any other output. */
void progress_bar_clear(struct progress_bar *bar);

#endif
