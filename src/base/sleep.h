/*
 * sleep.h - notices that the process has slept: it was stopped, frozen or suspended. Such a node
 * must drop its input, whose senders may have had their writes applied elsewhere long ago (X10).
 *
 * Thread: any.
 */
#ifndef CONSENS_BASE_SLEEP_H
#define CONSENS_BASE_SLEEP_H

#include <stdint.h>

// With the longest timeout of a request, this leaves three of K5's five minutes for retries.
enum { SLEEP_MS = 60 * 1000 };

/*
 * Returns the time since *awake_ms, and then sets that to `now_ms`. After a gap of SLEEP_MS it
 * stays unchanged, so that every later call finds the sleep too. The clock must count a suspension.
 */
uint64_t sleep_measure_ms(_Atomic uint64_t *awake_ms, uint64_t now_ms);

#endif
