/*
 * bell.h - wakes the HTTP workers whose responses are in their inproc sockets.
 *
 * libzmq wakes a reader with one system call of the sender and three of the reader. It needs none
 * if the reader never finds its socket empty. So a worker sleeps on a bell (a futex) instead, and
 * the engine rings up to 32 bells with one call at the end of its turn.
 *
 * A bell is only a hint, so several sockets may share one. Its name is the socket's routing id.
 *
 * Thread: any; a `struct bell` or `struct bell_set` belongs to one.
 */
#ifndef CONSENS_BASE_BELL_H
#define CONSENS_BASE_BELL_H

#include "base/bytes.h"

enum { BELL_NAME_BYTES = 9, BELL_ROWS = 32, BELL_ROW_BELLS = 32 };

struct bell {
    uint8_t name[BELL_NAME_BYTES]; // unique in the process
    uint32_t number;
    uint32_t heard_count; // of its rings
};

struct bell_set { // starts zeroed
    uint32_t rows[BELL_ROWS];
    uint32_t count;
};

void bell_init(struct bell *bell);
/* Returns once the bell has rung since the last call, or after the timeout. */
void bell_wait(struct bell *bell, uint32_t timeout_ms);

/* Does nothing if `name` is not that of a bell. */
void bell_set_add(struct bell_set *set, struct cs_view name);
/*
 * Rings the bells of the set, and empties it. After several, it yields the processor to the woken
 * threads. If processors are scarce, the engine's next turn then finds their requests together.
 */
void bell_set_ring(struct bell_set *set);

#endif
