/*
 * expiry_log.c - no request stands behind an expiry, so the audit log would not show where the keys
 * went. This logs each large one with its revision, from which an operator can restore them.
 */
#include "engine/service/access/expiry_log.h"

#include "base/extremes.h"
#include "base/text.h"
#include "engine/replica/inspect.h"

enum { KEYS_MIN = 10, QUIET_MS = 10 * 1000 };

/*
 * Logs the counted revision if many keys expired in it, unless the node is only replaying its log.
 * For QUIET_MS after a line, only an expiry of twice the size gets another.
 */
void expiry_log_flush(struct expiry_log *log)
{
    const uint64_t count = log->count;
    log->count = 0;
    if (count < KEYS_MIN || log->revision == log->commanded_revision ||
        replica_lag_ms(log->replica) == RESPONSE_LAG_UNKNOWN ||
        (replica_now_ms(log->replica) < log->quiet_until_ms &&
         count < 2 * log->logged_count)) {
        return;
    }
    log->logged_count = count;
    log->quiet_until_ms = replica_now_ms(log->replica) + QUIET_MS;
    struct cs_buffer line = {};
    text_append(&line, "event=keys_expired");
    audit_add_number(&line, "deleted", count);
    audit_add_number(&line, "revision", log->revision);
    text_append(&line, " key=");
    audit_quote(&line, view_of(log->key, log->key_bytes));
    audit_log_event(log->callbacks, &line);
}

/* Counts a key that expired or went with its owner or lease. A revision's first is the example. */
void expiry_log_add(struct expiry_log *log, const struct kv_change *change)
{
    if (change->revision != log->revision) {
        expiry_log_flush(log);
        log->revision = change->revision;
        log->key_bytes = smaller(change->item.key.bytes, sizeof log->key);
        store_view(log->key, view_of(change->item.key.data, log->key_bytes));
    }
    log->count++;
}

/* Marks a revision in which a command deleted keys, so that they are not logged as expired. */
void expiry_log_skip(struct expiry_log *log, uint64_t revision)
{
    if (revision != log->revision) {
        expiry_log_flush(log);
    }
    log->commanded_revision = revision;
}
