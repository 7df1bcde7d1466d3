/*
 * expiry_log.h - logs a revision in which many keys have expired, so that they can be restored.
 *
 *   event=keys_expired deleted=500 revision=5208 key="jobs/1"
 *
 * Thread: engine only.
 */
#ifndef CONSENS_ENGINE_SERVICE_ACCESS_EXPIRY_LOG_H
#define CONSENS_ENGINE_SERVICE_ACCESS_EXPIRY_LOG_H

#include "engine/service/access/audit.h"

struct expiry_log {
    const struct replica *replica;
    const struct service_callbacks *callbacks;
    uint64_t commanded_revision; // the last one in which a command deleted keys
    uint64_t revision;           // that is being counted
    uint64_t count;
    size_t key_bytes;
    uint8_t key[AUDIT_KEY_BYTES]; // its first
    uint64_t logged_count;
    uint64_t quiet_until_ms; // until then, only twice as many keys are logged
};

/* Takes a key that has expired, or has been deleted with its owner or lease. */
void expiry_log_add(struct expiry_log *log, const struct kv_change *change);
/* A command has deleted the keys of this revision. Some may be added only later (Q2). */
void expiry_log_skip(struct expiry_log *log, uint64_t revision);
/* Call when a revision is complete. */
void expiry_log_flush(struct expiry_log *log);

#endif
