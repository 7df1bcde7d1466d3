/*
 * warning_log.h - logs when a warning of the status begins, changes its remedy, and ends. No other
 * code logs these warnings.
 *
 * A text must last a second to be logged, and a warning must be gone for five to end, so that a
 * flapping warning cannot flood the log.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_NODE_RUN_WARNING_LOG_H
#define CONSENS_NODE_RUN_WARNING_LOG_H

#include "engine/service/service.h"

enum { WARNING_LOG_KINDS = 64 };

struct seen_warning {
    char name[32];
    uint64_t first_ms;
    uint64_t last_ms;
    uint64_t version;        // of its text at the last check
    uint64_t logged_version; // 0: not logged yet
};

struct warning_log {
    uint64_t next_ms;
    uint32_t count;
    struct seen_warning seen[WARNING_LOG_KINDS];
};

/* Call after each turn. */
void warning_log_update(struct warning_log *logged,
                        const struct service *service,
                        uint64_t now_ms);

#endif
