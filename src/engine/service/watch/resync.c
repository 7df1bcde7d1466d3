/*
 * resync.c - a watcher that has missed changes scans its keys in order, one slice at a time. It
 * receives the items and deletions that are newer than its last complete revision. Deletions are
 * retained for a limited time (engine/kv/history/deletions.h). After that, the watcher gets a
 * reset: its client must discard all keys that the scan does not send.
 *
 * Writes continue meanwhile. Changes of keys before the cursor are sent as events (watches.c); the
 * scan finds the others. If those events are overwritten before the client has read them, another
 * resync follows.
 */

#include "engine/service/watch/watches.h"

enum {
    SLICE_KEYS = 2000,     // takes 0.1 to 0.2 ms
    SLICE_KEYS_BUSY = 500, // while requests are pending
    SLICE_BYTES = 64 * 1024,
};

struct slice {
    struct watches *watches;
    struct watcher *watcher;
    resync_visit *visit;
    uint32_t keys_left;
    bool is_full;
    struct cs_view stop;         // the next slice begins with this key
    struct kv_deletion deletion; // the next deleted key
    bool has_deletion;
    struct cs_buffer successor; // scratch: the key after `deletion`
};

void resync_set_cursor(struct watcher *watcher, struct cs_view key)
{
    watcher->cursor.bytes = 0;
    buffer_append(&watcher->cursor, key.data, key.bytes);
}

void resync_begin(struct watcher *watcher, uint64_t since, enum watch_event event)
{
    watcher->is_resyncing = true;
    watcher->opening = since == 0 ? WATCH_EVENT_RESET : event;
    watcher->has_skipped = !watcher->watching.is_every;
    watcher->since = since;
    watcher->missed = UINT64_MAX;
    resync_set_cursor(watcher, view_of(watcher->key, watcher->key_bytes));
}

static void finish(struct watches *watches, struct watcher *watcher)
{
    if (watcher->missed != UINT64_MAX) {
        resync_begin(watcher, watcher->missed, WATCH_EVENT_NONE);
        return;
    }
    watcher->is_resyncing = false;
    watcher->owes_sync = true;
    watcher->sent_revision = kv_revision(replica_state(watches->replica));
    buffer_fini(&watcher->cursor);
}

/* Counts the key against the slice's limits. Returns false if the slice ends before it. */
static bool take_key(struct slice *slice, struct cs_view key)
{
    if (slice->keys_left == 0 || slice->watches->message.bytes >= SLICE_BYTES) {
        slice->is_full = true;
        slice->stop = key;
        return false;
    }
    slice->keys_left--;
    return true;
}

/* ---- deleted keys ---- */

static void find_deletion(struct slice *slice, struct cs_view from)
{
    bool has_no_keys = slice->watcher->since == 0 && !slice->watcher->is_etcd; // a reset
    slice->has_deletion = !has_no_keys &&
                          kv_next_deletion(replica_state(slice->watches->replica), from,
                                           &slice->deletion) &&
                          watcher_has_key(slice->watcher, slice->deletion.key);
}

/* Adds the deletions before `until`, or all if its data is NULL. False: the slice is full. */
static bool add_deletions(struct slice *slice, struct cs_view until)
{
    while (slice->has_deletion &&
           (until.data == nullptr || view_compare(slice->deletion.key, until) < 0)) {
        struct response_item item = {.key = slice->deletion.key,
                                     .reason = slice->deletion.reason,
                                     .user = author_name(slice->deletion.author)};
        if (!take_key(slice, item.key)) {
            return false;
        }
        if (slice->deletion.revision > slice->watcher->since) {
            slice->visit(slice->watches, slice->watcher, &item, slice->deletion.revision);
        }
        slice->successor.bytes = 0;
        buffer_append(&slice->successor, item.key.data, item.key.bytes);
        buffer_append(&slice->successor, "", 1);
        find_deletion(slice, view_of_buffer(&slice->successor));
    }
    return true;
}

/* ---- items ---- */

static bool visit_item(void *context, const struct kv_item *item)
{
    struct slice *slice = context;
    if (!watcher_has_key(slice->watcher, item->key) || !add_deletions(slice, item->key) ||
        !take_key(slice, item->key)) {
        return false;
    }
    if (item->modified_revision > slice->watcher->since) {
        struct response_item entry = watch_item_of(item);
        slice->visit(slice->watches, slice->watcher, &entry, item->modified_revision);
    }
    return true;
}

struct cs_view
resync_scan(struct watches *watches, struct watcher *watcher, resync_visit *visit)
{
    uint32_t keys = watches->responder->waiters.count > 0 ? SLICE_KEYS_BUSY : SLICE_KEYS;
    struct slice slice = {.watches = watches,
                          .watcher = watcher,
                          .visit = visit,
                          .keys_left = keys};
    struct cs_view from = view_of_buffer(&watcher->cursor);
    find_deletion(&slice, from);
    kv_walk_from(replica_state(watches->replica), from, visit_item, &slice);
    if (!slice.is_full) {
        (void)add_deletions(&slice, view_of(nullptr, 0));
    }
    buffer_fini(&slice.successor);
    watches->work -= keys - slice.keys_left;
    return slice.stop;
}

static void add_to_message(struct watches *watches,
                           struct watcher *watcher,
                           struct response_item *item,
                           uint64_t revision)
{
    (void)revision;
    watches_add_item(watches, watcher, item);
}

bool resync_continue(struct watches *watches, struct watcher *watcher)
{
    if (watcher->since != 0 &&
        watcher->since < kv_forgotten_revision(replica_state(watches->replica))) {
        resync_begin(watcher, 0, WATCH_EVENT_NONE);
        return true;
    }
    struct cs_view stop = resync_scan(watches, watcher, add_to_message);
    if (watches->message_items > 0 &&
        !watches_send(watches, watcher, WATCH_EVENT_CHANGES, watcher->since)) {
        return false;
    }
    if (stop.bytes > 0) {
        resync_set_cursor(watcher, stop);
    } else {
        finish(watches, watcher);
    }
    return true;
}
