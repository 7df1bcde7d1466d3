/*
 * shared.h - immutable bytes with a reference count, so that several owners need no copy each.
 * Every function that returns a `struct shared` returns one reference to it.
 *
 * Thread: any. The thread that releases the last reference frees the bytes.
 */
#ifndef CONSENS_BASE_SHARED_H
#define CONSENS_BASE_SHARED_H

#include "base/bytes.h"

struct shared;

struct shared *shared_copy(struct cs_view bytes);
/* Takes the memory of a buffer that is not empty, and leaves the buffer zeroed. */
struct shared *shared_take_buffer(struct cs_buffer *buffer);
/* Takes bytes that stay valid until the last release calls `free_owner(owner)`. */
struct shared *
shared_adopt(struct cs_view bytes, void (*free_owner)(void *owner), void *owner);

/* Adds the bytes to a total of the process until the last release. Further calls add nothing. */
void shared_charge(struct shared *shared);
/* That total, for the memory budget (base/limits/memory.h). */
uint64_t shared_charged_bytes(void);

struct shared *shared_retain(struct shared *shared);
/* Accepts a pointer to NULL. */
void shared_release(struct shared **shared);

/* Valid while the caller holds a reference. */
struct cs_view shared_view(const struct shared *shared);

#endif
