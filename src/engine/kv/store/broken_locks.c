#include "engine/kv/store/broken_locks.h"

#include "base/digest.h"
#include "base/extremes.h"
#include "base/text.h"
#include "protocol/api/lock.h"

static size_t cell_of(struct cs_view prefix)
{
    return digest_64(prefix.data, prefix.bytes, 0) % BROKEN_LOCK_CELLS;
}

/* A holder ends its command before its own TTL does (K8), but not before a shorter one. */
static bool has_holder_ended(const struct broken_locks *locks,
                             const struct kv_item *marker)
{
    uint64_t ttl_ms = 0;
    bool is_released = marker->ttl_ms > 0;
    return is_released ||
           (text_parse_u64(marker->value, &ttl_ms) && locks->expired_ttl_ms >= ttl_ms);
}

void broken_locks_note(struct broken_locks *locks,
                       const struct kv_item *removed,
                       enum change_reason reason,
                       uint64_t time_ms)
{
    if (reason != REASON_OWNER_DELETED) {
        locks->expired_ttl_ms = reason == REASON_EXPIRED ? removed->ttl_ms : 0;
    }
    const struct cs_view prefix = lock_prefix_of_marker(removed->key, removed->owner);
    if (prefix.bytes > 0 && !has_holder_ended(locks, removed)) {
        locks->until_ms[cell_of(prefix)] = time_ms + LOCK_GRACE_MS;
    }
}

uint64_t broken_locks_grace_ms(const struct broken_locks *locks,
                               struct cs_view prefix,
                               uint64_t time_ms)
{
    return smaller(minus(locks->until_ms[cell_of(prefix)], time_ms), LOCK_GRACE_MS);
}
