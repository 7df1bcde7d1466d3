/*
 * watches.h - watchers, and the position of each in the stream of changes.
 *
 *  admitted --> resync, if it has missed changes --> up to date: receives events
 *                 ^                                        |
 *                 +----- its next change was overwritten --+
 *
 * A watcher is a range of keys, and the revision up to which it has all changes. No events are
 * kept for it, however slowly its client reads.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_ENGINE_SERVICE_WATCH_WATCHES_H
#define CONSENS_ENGINE_SERVICE_WATCH_WATCHES_H

#include "base/limits/memo.h"
#include "engine/kv/history/history.h"
#include "engine/kv/store/authors.h"
#include "engine/service/pending/postponed.h"
#include "engine/service/pending/responder.h"
#include "engine/service/watch/chains.h"
#include "protocol/api/range.h"

#include "protocol/wire/client_response.h"

struct watcher_queue {
    TAILQ_HEAD(watcher_list, watcher) list;
    uint32_t count;
};

struct watcher {
    TAILQ_ENTRY(watcher) links;
    TAILQ_ENTRY(watcher) all_links;
    struct identity identity;
    struct share memory;
    struct share heartbeat;
    struct watcher_queue *queue;
    uint64_t at_ms; // when it entered that queue
    uint64_t client;
    uint64_t ticket;
    uint64_t connection;
    struct watching watching; // as requested
    bool keys_only;
    bool wants_previous;
    bool wants_users;
    bool is_etcd;
    bool needs_short_keys;
    uint16_t long_key_bytes; // of the key that has therefore ended it, as if it were lost
    bool is_progress;        // a `progress` request, not a watch
    uint64_t bare_revision;  // its changes go without previous items; 0: none
    bool has_begun;
    bool is_refused;                  // its client could not take the last message
    bool is_lost;                     // it needs every change, and one is lost
    struct subscription subscription; // to its key, or to the common prefix of its range
    struct wait_entry entry;          // an admitted watch has no deadline
    struct subscription membership;   // by connection
    uint64_t position;      // of the first unsent change in the history; 0: none
    uint64_t link;          // to that position; 0: it reads all changes
    uint64_t sent_revision; // complete up to here, apart from a running resync
    bool is_split;          // it has a part of the next revision
    bool owes_sync;
    bool has_skipped; // its client knows that changes are left out until the next sync
    uint64_t synced;  // revision of the last sync
    uint64_t synced_ms;
    uint64_t barrier_id; // that it waits for (admission.c); 0: none
    // While it is resyncing (resync.c).
    bool is_resyncing;
    enum watch_event opening;  // must be sent before all other events; 0: none
    uint64_t since;            // sends changes after this revision; 0: all keys
    uint64_t missed;           // events after it were lost meanwhile; UINT64_MAX: none
    struct cs_buffer cursor;   // the first key that is not scanned yet
    struct recovery *recovery; // replaces the resync of an etcd watch (recovery.c)
    uint32_t key_bytes;
    uint32_t end_bytes;
    uint8_t key[]; // followed by the end of its range
};

struct burst {
    uint64_t served_bytes; // the history's appended_bytes when watchers were last served
    uint64_t data_bytes;   // kv_bytes() before the burst
    uint64_t bytes;        // its size; 0: there is none
    uint64_t revision;     // the history keeps the changes after it
    uint64_t check_ms;
};

struct watches {
    const struct replica *replica;
    struct responder *responder;
    const struct postponed *postponed;
    uint32_t
        etcd_sync_ms; // a fixed interval between the syncs of etcd's watches; 0: none
    uint32_t count;
    uint32_t anonymous_count; // of those, the ones without a credential
    struct watcher_list all;  // by all_links, the newest last; revocation.c rotates it
    struct watcher
        *shedding;          // of those, the next that admission.c visits; NULL: the last
    uint64_t counted_bytes; // in MEMORY_WATCHES
    struct watcher_queue pending;     // not admitted yet
    struct watcher_queue due;         // to be served
    struct watcher_queue resyncing;   // to be served within resync_work
    struct watcher_queue slow;        // their clients have too many unread messages
    uint64_t check_ms;                // next check of the slow watchers
    struct watcher_queue unconfirmed; // their values wait for their barrier (V8)
    uint64_t confirmed_id;            // the last barrier that has passed
    struct watcher_queue idle;        // up to date
    struct watcher_queue quiet;       // likewise, and they need no syncs
    struct watcher_queue beating;     // likewise, and they need heartbeats
    struct watcher_queue asking;      // `progress` requests
    struct subscriptions subscriptions;
    struct subscriptions connections;
    struct chains chains;
    struct burst burst;
    uint64_t jump_end;        // of the history, when the watchers were last checked (M8)
    uint64_t recovered_bytes; // held by all recoveries
    int64_t work;             // budget left in this turn, in units of about 0.1 us
    int64_t resync_work;      // budget for resyncs; negative after an overrun
    uint64_t resync_ms;       // when that was last refilled
    uint64_t period_end_ms;
    int64_t period_work;      // spent on due watchers in this period
    uint64_t serve_ms;        // due watchers wait until then
    bool has_news;            // a watched key has changed in this turn
    uint32_t held_turns;      // that had news during this pause
    uint64_t unpaused_ms;     // after the last pause, if that has batched nothing
    uint64_t may_pause_ms;    // the end of that time
    struct cs_buffer item;    // scratch: a previous item
    struct cs_buffer message; // scratch: items
    uint32_t message_items;
    bool is_message_full; // its revision continues in the next message
    bool has_deletion;    // the message has a deleted item
    struct memo memo;     // the messages of this turn
};

/* ---- watches.c: serves the watchers ---- */

/* Called from within the state machine. */
void watches_note_change(struct watches *watches, const struct kv_change *change);
/* False while the node starts, replays its log or receives a snapshot. */
bool watches_can_serve(const struct watches *watches);
/* The barriers up to this one have passed. */
void watches_confirm(struct watches *watches, uint64_t barrier_id);
/* End of a turn: serves watchers until the work budget is spent. */
void watches_flush(struct watches *watches);
/* The time of the next scheduled work; UINT64_MAX: none. */
uint64_t watches_next_ms(const struct watches *watches);

/* ---- changes.c ---- */

/*
 * Moves the watcher's next changes into the empty message. False: some are missing. If that has set
 * `opening`, the watcher can try again after that event.
 */
bool changes_take(struct watches *watches, struct watcher *watcher);

/* ---- large_revisions.c ---- */

/* Called after each change. */
void large_revisions_note_change(struct watches *watches);
/* Called at the end of each turn whose revision is complete. */
void large_revisions_flush(struct watches *watches);

/* ---- watch_progress.c ---- */

/* Answers the `progress` requests whose watches are up to date, within watches->work. */
void watch_progress_flush(struct watches *watches);

/* ---- resync.c ---- */

/* Starts a scan for the changes after `since`. `event` announces it to the client. */
void resync_begin(struct watcher *watcher, uint64_t since, enum watch_event event);
/* Scans one slice; the watcher must have no unsent events. False: its client reads too slowly. */
bool resync_continue(struct watches *watches, struct watcher *watcher);

/* Receives an item or a tombstone, with the revision of its last change. */
typedef void resync_visit(struct watches *watches,
                          struct watcher *watcher,
                          struct response_item *item,
                          uint64_t revision);
/*
 * Visits one slice of the keys that have changed after watcher->since, from the cursor on. Returns
 * the first key of the next slice, valid until the next apply; empty: the scan is complete.
 */
struct cs_view
resync_scan(struct watches *watches, struct watcher *watcher, resync_visit *visit);
void resync_set_cursor(struct watcher *watcher, struct cs_view key);

/* ---- recovery.c ---- */

/* The history lacks changes after sent_revision. The watcher must not be subscribed. */
void recovery_begin(struct watches *watches, struct watcher *watcher);
/* Does one slice. The watcher ends up lost, or reads on. False: its client reads too slowly. */
bool recovery_continue(struct watches *watches, struct watcher *watcher);
/* Does nothing if the watcher has no recovery. */
void recovery_end(struct watches *watches, struct watcher *watcher);

/* ---- watchers.c: the table of watchers, and the messages sent to them ---- */

void watches_init(struct watches *watches, struct responder *responder);
/* All watches must have ended. */
void watches_fini(struct watches *watches);
/* A new watcher is pending until admission.c admits or ends it. */
struct watcher *watches_add(struct watches *watches,
                            const struct requester *from,
                            const struct request *request);
void watches_admit(struct watches *watches, struct watcher *watcher);
/* The watcher has no unsent changes, and waits for the next one in its range. */
void watches_subscribe(struct watches *watches, struct watcher *watcher);
/* The watcher reads all changes from this position on, and subscribes at the history's end. */
void watches_read_from(struct watches *watches,
                       struct watcher *watcher,
                       uint64_t position);
void watches_move(const struct watches *watches,
                  struct watcher *watcher,
                  struct watcher_queue *queue);
/* Any admitted watcher, or NULL. */
struct watcher *watches_find_served(const struct watches *watches);
/* Sends the final response and frees the watcher. */
void watches_end(struct watches *watches,
                 struct watcher *watcher,
                 enum cs_status status,
                 const char *message);
/* True if it needs every change after a revision that a jump has skipped (M8). */
bool watcher_is_from_gap(const struct watches *watches, const struct watcher *watcher);
/* Ends it with CS_CHANGES_LOST. */
void watches_end_lost(struct watches *watches, struct watcher *watcher);
/* Returns true if it has ended the watch, because its caller has been revoked. */
bool watches_maybe_end_revoked(struct watches *watches, struct watcher *watcher);
/* Ends up to `count` watches with CS_STOPPING. Their clients can resume on another node. */
void watches_stop(struct watches *watches, uint32_t count);

enum {
    WATCH_MESSAGE_WORK = 40, // the cost of sending one message
    // libconsens accepts no larger message.
    WATCH_MESSAGE_BYTES = LIMIT_CLIENT_ANSWER_BYTES - 4096,
};

static inline const struct history *watches_history(const struct watches *watches)
{
    return kv_history(replica_state(watches->replica));
}

static inline struct watcher *watcher_queue_first(const struct watcher_queue *queue)
{
    return TAILQ_FIRST(&queue->list);
}

static inline struct key_range watcher_range(const struct watcher *watcher)
{
    return (struct key_range){
        .key = view_of(watcher->key, watcher->key_bytes),
        .end = view_of(watcher->key + watcher->key_bytes, watcher->end_bytes)};
}

static inline bool watcher_has_unsent(const struct watcher *watcher)
{
    return watcher->position != 0 || watcher->opening != WATCH_EVENT_NONE;
}

/* The last time at which a message for a watcher of its connection was accepted. */
uint64_t watcher_read_ms(const struct watcher *watcher);
/* Sets is_split. The parts of a revision of etcd's API follow each other on their connection. */
void watcher_set_split(struct watcher *watcher, bool is_split);
/* True while another watcher of its connection is between such parts. */
bool watcher_must_wait(const struct watcher *watcher);
bool watcher_has_key(const struct watcher *watcher, struct cs_view key);
/* Whether the changes of this revision must have their previous items. */
bool watcher_needs_previous(const struct watcher *watcher, uint64_t revision);
/* With all fields. */
struct response_item watch_item_of(const struct kv_item *item);
/* Appends the item, without the fields that the watcher has not asked for. */
void watcher_pack_item(const struct watcher *watcher,
                       struct response_item *item,
                       struct cs_buffer *out);
/* Adds an item to the message that watches_send() sends next. */
void watches_add_item(struct watches *watches,
                      const struct watcher *watcher,
                      struct response_item *item);
/* Counts the work of building it. */
void watches_clear_message(struct watches *watches);
/* Returns false if the client has too many unread messages. Always clears the message. */
bool watches_send(struct watches *watches,
                  struct watcher *watcher,
                  enum watch_event event,
                  uint64_t revision);

#endif
