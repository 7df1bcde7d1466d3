/*
 * changed_keys.h - finds the keys that a span of revisions has changed, in key order. It searches
 * the history's index (revision_view.h), so its cost does not depend on other keys or revisions.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_ENGINE_KV_HISTORY_CHANGED_KEYS_H
#define CONSENS_ENGINE_KV_HISTORY_CHANGED_KEYS_H

#include "engine/kv/history/history.h"
#include "engine/kv/store/key_cursor.h"

// Valid until the next apply, sweep or trim. All zero: there are none.
struct changed_keys {
    const struct history *history;
    struct cs_buffer parts;
};

/*
 * Covers the revisions after `since`, which is not below the floor, up to `until`. Adds to *work.
 * False: it has spent work_max on building the index, where a later call continues. Call
 * changed_keys_fini() in any case.
 */
bool changed_keys_init(struct changed_keys *keys,
                       const struct history *history,
                       uint64_t since,
                       uint64_t until,
                       uint64_t work_max,
                       uint64_t *work);
void changed_keys_fini(struct changed_keys *keys);

/* The position of the first record of the first key at the cursor. 0: there is none. */
uint64_t changed_keys_find(const struct changed_keys *keys,
                           struct key_cursor cursor,
                           uint64_t *work);
/* The position of the last record of that key. 0: there is none. */
uint64_t changed_keys_find_last(const struct changed_keys *keys,
                                struct cs_view key,
                                uint64_t *work);

#endif
