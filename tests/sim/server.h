/*
 * server.h - the sizes and timers of a server with default settings (src/node/start/boot.c).
 * Times are judged only in worlds that have them.
 *
 * Thread: any.
 */
#ifndef CONSENS_TESTS_SIM_SERVER_H
#define CONSENS_TESTS_SIM_SERVER_H

#include "base/limits.h"

#include <consens/paxos.h>

enum {
    SERVER_HEARTBEAT_MS = 50,
    SERVER_EAGER_SLOTS = 1,
    // No seed fills this queue either, and each start would have to clear a server's.
    SERVER_REQUESTS_WAITING = 1024,
};

void server_set_core(struct paxos_settings *core);
/* 0, as in a server. In half of the seeds a leader sends votes (A12) on short links too. */
uint32_t server_draw_vote_trip_ms(uint64_t seed);

#endif
