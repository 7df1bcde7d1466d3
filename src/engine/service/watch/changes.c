/*
 * changes.c - builds a watcher's next message from the history, or copies that of an equal watcher.
 */
#include "engine/service/watch/watches.h"

// Of a message with several revisions. A client that has read all its events gets one of this size
// even if slow clients hold the memory (CLIENT_EXEMPT_BYTES).
enum { RUN_BYTES = 16 * 1024 };

struct place { // how far a watcher and the message have got
    uint64_t position, link, sent_revision;
    size_t message_bytes;
    uint32_t message_items;
};

static struct place place_of(const struct watches *watches, const struct watcher *watcher)
{
    return (struct place){watcher->position, watcher->link, watcher->sent_revision,
                          watches->message.bytes, watches->message_items};
}

static void
set_place(struct watches *watches, struct watcher *watcher, struct place place)
{
    watcher->position = place.position;
    watcher->link = place.link;
    watcher->sent_revision = place.sent_revision;
    watches->message.bytes = place.message_bytes;
    watches->message_items = place.message_items;
    watches->is_message_full = false;
}

/* False if the key is outside the watch, or if the resync has yet to reach it. */
static bool is_for(const struct watcher *watcher, struct cs_view key)
{
    return watcher_has_key(watcher, key) &&
           (!watcher->is_resyncing ||
            view_compare(key, view_of_buffer(&watcher->cursor)) < 0);
}

/* An erased value is left out, but only after the client was told so (V8). */
static bool may_leave_out(struct watcher *watcher)
{
    if (watcher->has_skipped || watcher->watching.is_every) {
        return watcher->has_skipped;
    }
    watcher->opening = WATCH_EVENT_SKIPPED;
    watcher->since = watcher->sent_revision;
    watcher->has_skipped = watcher->owes_sync = true;
    return false;
}

/* Adds the watcher's next change to the message, unless that is full. False: it is incomplete. */
static bool add_change(struct watches *watches, struct watcher *watcher, size_t bytes_max)
{
    const struct history_record record =
        history_read(watches_history(watches), watcher->position);
    if (record.is_value_erased && !watcher->keys_only) {
        return may_leave_out(watcher);
    }
    struct response_item item = watch_item_of(&record.item);
    item.reason = record.reason;
    watches->has_deletion |= record.reason != REASON_WRITTEN;
    const bool has_previous = record.old.modified_revision != 0 &&
                              watcher_needs_previous(watcher, record.revision);
    if (has_previous && record.is_old_value_erased && !watcher->keys_only) {
        if (!may_leave_out(watcher)) {
            return false;
        }
    } else if (has_previous) {
        if (record.is_old_value_lost && !record.is_old_value_erased) {
            return false;
        }
        struct response_item old = watch_item_of(&record.old);
        watches->item.bytes = 0;
        watcher_pack_item(watcher, &old, &watches->item);
        item.previous = view_of_buffer(&watches->item);
    }
    size_t bytes = watches->message.bytes;
    watches_add_item(watches, watcher, &item);
    if (watches->message.bytes > bytes_max) {
        watches->message.bytes = bytes;
        watches->message_items--;
        watches->is_message_full = true;
    }
    return true;
}

static void advance(const struct watches *watches, struct watcher *watcher)
{
    if (watcher->link == 0) {
        watcher->position = watcher->position + 1 < watches_history(watches)->end
                                ? watcher->position + 1
                                : 0;
        return;
    }
    watcher->link = chains_get(&watches->chains, watcher->link).next;
    watcher->position =
        watcher->link == 0 ? 0 : chains_get(&watches->chains, watcher->link).position;
}

/* Moves the unsent changes of one revision into the message. Returns false if some are missing. */
static bool
take_revision(struct watches *watches, struct watcher *watcher, size_t bytes_max)
{
    const struct history *history = watches_history(watches);
    if (watcher->position < history->first) {
        return false;
    }
    uint64_t known = watcher->sent_revision;
    uint64_t revision = history_revision(history, watcher->position);
    do {
        watches->work--;
        if (revision > known &&
            is_for(watcher, history_key(history, watcher->position)) &&
            !add_change(watches, watcher, bytes_max)) {
            return false;
        }
        if (watches->is_message_full) {
            watcher->sent_revision = revision - 1;
            return !watcher->watching.is_latest; // that gets only whole revisions
        }
        advance(watches, watcher);
    } while (watcher->position != 0 &&
             history_revision(history, watcher->position) == revision);
    watcher->sent_revision = revision > known ? revision : known;
    return true;
}

/*
 * Adds further whole revisions to a small message (K14). A deleted item does not name its revision,
 * so it must belong to the message's last one. A revision outside the range would become the
 * message's, so the run ends before it.
 */
static void extend_run(struct watches *watches, struct watcher *watcher)
{
    while (watcher->position != 0 && watches->work > 0 && !watches->has_deletion &&
           watches->message.bytes < RUN_BYTES / 2) {
        const struct place whole = place_of(watches, watcher);
        if (!take_revision(watches, watcher, RUN_BYTES) || watches->is_message_full ||
            watches->message_items == whole.message_items) {
            set_place(watches, watcher, whole);
            return;
        }
    }
}

/*
 * The key has all that shapes a message within one turn (K15). The link implies the position and
 * whether the watch is exact, and linked changes are newer than `bare_revision`.
 */
bool changes_take(struct watches *watches, struct watcher *watcher)
{
    if (watcher->link == 0 || watcher->is_resyncing || watcher->is_split) {
        return take_revision(watches, watcher, WATCH_MESSAGE_BYTES);
    }
    const uint64_t start[] = {watcher->link,       watcher->sent_revision,
                              watcher->is_etcd,    watcher->wants_previous,
                              watcher->keys_only,  watcher->key_bytes,
                              watcher->wants_users};
    const struct memo_key key = {
        view_of(start, sizeof start),
        view_of(watcher->key, watcher->key_bytes + watcher->end_bytes)};
    const struct cs_view known = memo_find(&watches->memo, &key);
    struct place end; // in the cache, it follows the items
    if (known.data != nullptr) {
        memcpy(&end, known.data + known.bytes - sizeof end, sizeof end);
        buffer_append(&watches->message, known.data, end.message_bytes);
    } else {
        const bool is_complete = take_revision(watches, watcher, WATCH_MESSAGE_BYTES);
        if (!is_complete || watches->is_message_full || watches->message_items == 0) {
            return is_complete;
        }
        if (watcher->is_etcd) { // native clients are promised one revision in a message
            extend_run(watches, watcher);
        }
        end = place_of(watches, watcher);
        buffer_append(&watches->message, &end, sizeof end);
        // Without work no watcher follows in this turn. One that has skipped gets fewer items.
        if (watches->work > 0 && !watcher->has_skipped) {
            memo_add(&watches->memo, &key, view_of_buffer(&watches->message));
        }
    }
    watches->work--;
    set_place(watches, watcher, end);
    return true;
}
