/*
 * timers.h - derives the core's timers from the setting server/heartbeat (E13).
 *
 * Thread: any.
 */
#ifndef CONSENS_ENGINE_PAXOS_TIMERS_H
#define CONSENS_ENGINE_PAXOS_TIMERS_H

#include <consens/paxos.h>

enum {
    // An idle round then stays under a second, and two rounds under half of one. The fixed times of
    // probes, joins, watches and clients rely on that.
    TIMERS_ROUND_MAX_MS = 200,
    TIMERS_PATIENCE_BEATS = 3,
    TIMERS_STALL_BEATS = 20,
    // Waits for a large message allow for a link of this rate, 0.4 Mbit/s (E6, A11).
    TIMERS_SLOW_BYTES_PER_MS = 50,
    TIMERS_LARGE_BYTES = 64 * 1024, // such a message can fill the queue of that link (E9)
};

/* Sets the lengths of rounds, the intervals of repetitions, the patience and the stall time. */
void paxos_set_timers(struct paxos_settings *settings, uint32_t heartbeat_ms);

#endif
