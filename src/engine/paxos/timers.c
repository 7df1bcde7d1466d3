#include "engine/paxos/timers.h"

#include "base/extremes.h"

enum { IDLE_BEATS = 4, RESEND_BEATS = 2, READ_RETRY_BEATS = 3 };

void paxos_set_timers(struct paxos_settings *settings, uint32_t heartbeat_ms)
{
    uint32_t round_ms = (uint32_t)smaller(heartbeat_ms, TIMERS_ROUND_MAX_MS);
    settings->heartbeat_ms = round_ms;
    settings->idle_heartbeat_ms = IDLE_BEATS * round_ms;
    settings->resend_ms = RESEND_BEATS * round_ms;
    settings->read_retry_ms = READ_RETRY_BEATS * round_ms;
    settings->patience_min_ms = TIMERS_PATIENCE_BEATS * heartbeat_ms;
    settings->stall_ms = TIMERS_STALL_BEATS * heartbeat_ms;
}
