/*
 * recovery.c - serves a watch of etcd's API from behind the history's floor, where that is exact.
 *
 * The keys and tombstones at a revision B show only the last change of each key. If none of those
 * is later than the first revision that the watcher lacks, they are all the changes up to B. The
 * watcher gets them, and reads the history from B on. Otherwise it is lost (K11).
 *
 * B is the current revision at first, which is enough for a quiet range. If the range has a change
 * that the history still holds, the recovery starts again with the floor as B.
 *
 * The scan takes many turns. Before each slice it reads the history to its end: the first record of
 * a key after B has the key's state at B. So a key is examined once, either there or by the scan.
 */
#include "base/alloc.h"
#include "engine/service/watch/watches.h"

#include <stdlib.h>

enum { RECOVERED_BYTES_MAX = 8 * WATCH_MESSAGE_BYTES }; // for all watchers together

struct recovery {
    uint64_t base;          // B
    uint64_t position;      // of the first record that is not examined yet
    uint64_t first_match;   // the position of the range's first change after B; 0: none
    uint64_t latest;        // the revision of the range's last change up to B, so far
    bool is_scanned;        // only sending is left
    struct cs_buffer items; // the changes of the first revision that the watcher lacks
    uint32_t item_count;
};

void recovery_end(struct watches *watches, struct watcher *watcher)
{
    if (watcher->recovery != nullptr) {
        watches->recovered_bytes -= watcher->recovery->items.bytes;
        buffer_fini(&watcher->recovery->items);
        free(watcher->recovery);
        watcher->recovery = nullptr;
    }
}

static void start(struct watches *watches, struct watcher *watcher, uint64_t base)
{
    recovery_end(watches, watcher);
    watcher->recovery = alloc_zeroed(1, sizeof *watcher->recovery);
    watcher->recovery->base = base;
    watcher->recovery->position = history_find_after(watches_history(watches), base);
    resync_set_cursor(watcher, watcher_range(watcher).key);
}

void recovery_begin(struct watches *watches, struct watcher *watcher)
{
    watcher->is_resyncing = true;
    watcher->since = watcher->sent_revision;
    start(watches, watcher, kv_revision(replica_state(watches->replica)));
}

/* Ignores a state that is not the key's state at B, or that the watcher has. */
static void examine(struct watches *watches,
                    struct watcher *watcher,
                    struct response_item *item,
                    uint64_t revision)
{
    struct recovery *recovery = watcher->recovery;
    if (revision <= watcher->since || revision > recovery->base) {
        return;
    }
    recovery->latest = revision > recovery->latest ? revision : recovery->latest;
    if (revision > watcher->since + 1) {
        // Earlier changes of this key would be invisible, unless the history has this one.
        watcher->is_lost |= revision <= watches_history(watches)->floor;
        return;
    }
    bool is_creation = item->reason == REASON_WRITTEN && item->version == 1;
    watcher->is_lost |= !is_creation && watcher_needs_previous(watcher, revision);
    if (!watcher->is_lost) {
        size_t bytes = recovery->items.bytes;
        watcher_pack_item(watcher, item, &recovery->items);
        recovery->item_count++;
        watches->recovered_bytes += recovery->items.bytes - bytes;
        watcher->is_lost = recovery->items.bytes > WATCH_MESSAGE_BYTES ||
                           watches->recovered_bytes > RECOVERED_BYTES_MAX;
    }
}

/* Examines the state that the key had before this change. */
static void examine_record(struct watches *watches,
                           struct watcher *watcher,
                           const struct history_record *record)
{
    if (record->old.modified_revision == 0) {
        struct response_item tombstone = {.key = record->item.key,
                                          .reason = record->deleted_reason};
        examine(watches, watcher, &tombstone, record->deleted_revision);
        return;
    }
    struct response_item old = watch_item_of(&record->old);
    watcher->is_lost |=
        record->is_old_value_lost && old.modified_revision == watcher->since + 1;
    examine(watches, watcher, &old, old.modified_revision);
}

/* Returns true if it has reached the end of the history. */
static bool read_history(struct watches *watches, struct watcher *watcher)
{
    const struct history *history = watches_history(watches);
    struct recovery *recovery = watcher->recovery;
    for (; recovery->position < history->end && watches->work > 0; recovery->position++) {
        struct cs_view key = history_key(history, recovery->position);
        watches->work--;
        if (!watcher_has_key(watcher, key)) {
            continue;
        }
        if (recovery->first_match == 0) {
            recovery->first_match = recovery->position;
        }
        if (view_compare(key, view_of_buffer(&watcher->cursor)) >= 0) {
            const struct history_record record =
                history_read_old(history, recovery->position);
            examine_record(watches, watcher, &record);
        }
    }
    return recovery->position == history->end;
}

static void scan(struct watches *watches, struct watcher *watcher)
{
    const struct history *history = watches_history(watches);
    struct recovery *recovery = watcher->recovery;
    if (recovery->position < history->first ||
        watcher->since < kv_forgotten_revision(replica_state(watches->replica))) {
        watcher->is_lost = true;
        return;
    }
    if (read_history(watches, watcher)) {
        struct cs_view stop = resync_scan(watches, watcher, examine);
        recovery->is_scanned = stop.bytes == 0;
        resync_set_cursor(watcher, stop);
    }
    if (!watcher->is_lost && recovery->latest > watcher->since + 1) {
        start(watches, watcher, history->floor);
    }
}

bool recovery_continue(struct watches *watches, struct watcher *watcher)
{
    if (!watcher->recovery->is_scanned) {
        scan(watches, watcher);
    }
    const struct recovery *recovery = watcher->recovery;
    if (watcher->is_lost || !recovery->is_scanned) {
        return true;
    }
    if (recovery->item_count > 0) {
        buffer_append(&watches->message, recovery->items.data, recovery->items.bytes);
        watches->message_items = recovery->item_count;
        if (!watches_send(watches, watcher, WATCH_EVENT_CHANGES, watcher->since + 1)) {
            return false;
        }
    }
    watcher->is_resyncing = false;
    watcher->sent_revision = recovery->base;
    watches_read_from(watches, watcher,
                      recovery->first_match != 0 ? recovery->first_match
                                                 : recovery->position);
    recovery_end(watches, watcher);
    buffer_fini(&watcher->cursor);
    return true;
}
