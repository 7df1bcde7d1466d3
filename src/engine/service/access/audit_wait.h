/*
 * audit_wait.h - holds back the response to an audited request that bypasses the log, such as a
 * change of members or a backup, until its line is written. No restart could repeat it (U30).
 *
 * Thread: engine only.
 */
#ifndef CONSENS_ENGINE_SERVICE_ACCESS_AUDIT_WAIT_H
#define CONSENS_ENGINE_SERVICE_ACCESS_AUDIT_WAIT_H

#include "engine/service/service.h"

enum {
    AUDIT_WAIT_MS = 3000, // less than a client's default timeout
    AUDIT_WAIT_BYTES =
        16 * 1024 * 1024, // of all held responses; further ones leave at once
};

struct audit_wait { // all zero: empty
    struct held_response *first;
    struct held_response *last;
    size_t bytes;
};

/* Copies the response to the last line of administration. False: send it now. */
bool audit_wait_hold(struct audit_wait *wait,
                     const struct service_callbacks *callbacks,
                     uint64_t client,
                     const struct response *response,
                     uint64_t now_ms);
/* Sends the responses that need not wait any longer; all of them if `now_ms` is UINT64_MAX. */
void audit_wait_flush(struct audit_wait *wait,
                      const struct service_callbacks *callbacks,
                      uint64_t now_ms);

#endif
