/*
 * warning_log.h - logs when a warning of the status begins and ends.
 *
 * A warning must last a second to begin, and be gone for five to end, which bounds the rate.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_NODE_RUNNING_WARNING_LOG_H
#define CONSENS_NODE_RUNNING_WARNING_LOG_H

#include "service/service.h"

enum { WARNING_LOG_KINDS = 64 };

struct seen_warning {
    char name[32];
    uint64_t first_ms;
    uint64_t last_ms;
    bool is_logged;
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
