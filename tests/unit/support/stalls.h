/*
 * stalls.h - links between the nodes of nodes.h that hold their frames back, and deliver them late.
 *
 * Thread: the test's.
 */
#ifndef CONSENS_TESTS_UNIT_SUPPORT_STALLS_H
#define CONSENS_TESTS_UNIT_SUPPORT_STALLS_H

#include "unit/support/nodes.h"

enum stall {
    STALL_FORWARDS = 1, // the writes that the node forwards
    STALL_OUTPUT,       // all that it sends
    STALL_INPUT,        // all that it receives
};

/* Takes over the filter of the nodes. Each stall lasts until stalls_end() or stalls_drop(). */
void stalls_begin(struct nodes *nodes, uint32_t seat, enum stall stall);
/* Ends the stalls of all nodes, and delivers the held frames in order. */
void stalls_end(struct nodes *nodes);
/* Ends them, and loses the frames. */
void stalls_drop(void);

#endif
