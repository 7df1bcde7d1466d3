/*
 * watches.c - records changes, and schedules and sends them to watchers.
 *
 * A change is packed once into the event buffer and linked for each watched key or prefix that it
 * matches. At the end of a turn, watchers with events are served in order, within a work budget, so
 * that thousands of them do not delay requests. A watcher whose next event has been overwritten is
 * resynchronized (resync.c).
 *
 * The client has all changes up to the revision of each message, and can resume from that revision
 * on any node (K7).
 */
#include "service/watches.h"

#include "base/check.h"
#include "wire/client_response.h"

enum {
    TURN_WORK = 4000,          // takes about 0.4 ms
    RESYNC_WORK_PER_MS = 1000, // takes a tenth of the time
    PERIOD_MS = 16,            // after PERIOD_WORK, events wait for the period's end
    PERIOD_WORK = 32 * WATCH_MESSAGE_WORK, // 2,000 messages a second
    SYNC_MS = 1000,                        // between syncs while the revision rises
    QUIET_SYNC_MS = 15000,                 // ... and while it does not
    SLOW_MS = 10,      // between checks of clients with too many unread messages
    SLOW_CHECKS = 256, // watchers per check
    // libconsens accepts no larger message.
    MESSAGE_BYTES_MAX = LIMIT_CLIENT_ANSWER_BYTES - 4096,
};

/* ---- changes ---- */

static void pack(struct watches *watches, const struct kv_change *change)
{
    struct response_item item = response_item_of(&change->item, true);
    item.reason = change->reason;
    watches->item.bytes = 0;
    response_item_pack(&watches->item, &item);
}

/* Each list begins with the watchers that have no unsent events, so the others cost nothing. */
static void wake(struct watches *watches,
                 struct subscription_list *list,
                 uint64_t next_event,
                 uint64_t sent_revision)
{
    struct watcher *watcher = TAILQ_FIRST(list)->owner;
    while (watcher->next_event == 0) {
        watcher->next_event = next_event;
        if (sent_revision > watcher->sent_revision) {
            watcher->sent_revision = sent_revision;
        }
        TAILQ_REMOVE(list, &watcher->subscription, links);
        TAILQ_INSERT_TAIL(list, &watcher->subscription, links);
        if (watcher->queue == &watches->idle) {
            watches_move(watches, watcher, &watches->due);
        }
        watcher = TAILQ_FIRST(list)->owner;
    }
}

void watches_note_change(struct watches *watches, const struct kv_change *change)
{
    struct subscription_list *list = NULL;
    uint32_t length = SUBSCRIPTION_KEY;
    if (watches->last_event == 0) {
        watches->buffered_since = change->revision - 1;
    }
    pack(watches, change);
    watches->last_event =
        event_buffer_add(&watches->events, watches->last_event, change->revision,
                         view_of_buffer(&watches->item));
    struct cs_view link = view_of(&watches->last_event, sizeof watches->last_event);
    while ((list = subscriptions_find(&watches->subscriptions, change->item.key,
                                      &length)) != NULL) {
        uint64_t *last = subscription_list_number(list);
        *last = event_buffer_add(&watches->links, *last, change->revision, link);
        wake(watches, list, *last, change->revision - 1);
    }
}

/* ---- messages ---- */

/* False if the key is outside the watch, or if the resync has yet to reach it. */
static bool is_for(const struct watcher *watcher, struct cs_view key)
{
    return (!watcher->reads_all || watcher_has_key(watcher, key)) &&
           (!watcher->is_resyncing ||
            view_compare(key, view_of_buffer(&watcher->cursor)) < 0);
}

/* Moves the unsent events of one revision into the message. Returns false if some are missing. */
static bool take_revision(struct watches *watches, struct watcher *watcher)
{
    struct buffered_event entry;
    uint64_t known = watcher->sent_revision;
    uint64_t revision = 0;
    while (watcher->next_event != 0) {
        if (watcher->reads_all
                ? !event_buffer_get(&watches->events, watcher->next_event, &entry)
                : !event_buffer_get_linked(&watches->events, &watches->links,
                                           watcher->next_event, &entry)) {
            return false;
        }
        if (revision != 0 && entry.revision != revision) {
            break;
        }
        if (watches->message.bytes >= LIMIT_LIST_BYTES && !watcher->watching.is_every) {
            return false; // a resync sends them in smaller messages
        }
        revision = entry.revision;
        watches->work--;
        struct cs_view rest = entry.item;
        struct response_item item;
        CHECK(response_item_take(&rest, &item));
        if (revision > known && is_for(watcher, item.key)) {
            if (watches->message.bytes + entry.item.bytes > MESSAGE_BYTES_MAX) {
                watches->is_message_full = true;
                return true; // sent_revision stays below this revision
            }
            watches_add_item(watches, watcher, &item);
        }
        watcher->next_event = entry.next;
    }
    watcher->sent_revision = revision > known ? revision : known;
    return true;
}

/* The watcher has no unsent events, so it moves to the front of its list. */
static void mark_caught_up(struct watches *watches, struct watcher *watcher)
{
    watcher->next_event = 0;
    if (watcher->reads_all) { // from now on it reads only its own events
        struct cs_view key = view_of(watcher->key, watcher->key_bytes);
        watcher->reads_all = false;
        subscriptions_add(&watches->subscriptions, &watcher->subscription, key,
                          !watcher->watching.is_exact);
        return;
    }
    struct subscription_list *list = subscription_list_of(&watcher->subscription);
    TAILQ_REMOVE(list, &watcher->subscription, links);
    TAILQ_INSERT_HEAD(list, &watcher->subscription, links);
}

/* The watcher has missed changes after sent_revision. */
static void fall_behind(struct watches *watches, struct watcher *watcher)
{
    watcher->is_lost = watcher->watching.is_every;
    if (!watcher->is_resyncing) {
        resync_begin(watcher, watcher->sent_revision, WATCH_EVENT_SKIPPED);
    } else if (watcher->sent_revision < watcher->missed) {
        watcher->missed = watcher->sent_revision;
    }
    watcher->sent_revision = kv_revision(replica_state(watches->replica));
    mark_caught_up(watches, watcher);
}

/* False: the client reads too slowly. */
static bool send_events(struct watches *watches, struct watcher *watcher)
{
    while (watcher->next_event != 0 && watches->work > 0) {
        uint64_t next_event = watcher->next_event;
        uint64_t sent_revision = watcher->sent_revision;
        if (!take_revision(watches, watcher)) {
            watches->message.bytes = 0;
            watches->message_items = 0;
            // The chain of all events may reach further back than the watcher's links.
            if (watcher->reads_all || !resync_from_buffer(watches, watcher)) {
                fall_behind(watches, watcher);
            }
            return true;
        }
        uint64_t known = watcher->is_resyncing ? watcher->since : watcher->sent_revision;
        if (watches->message_items > 0 &&
            !watches_send(watches, watcher, WATCH_EVENT_CHANGES, known)) {
            watcher->next_event = next_event;
            watcher->sent_revision = sent_revision;
            return false;
        }
        if (watcher->next_event == 0) {
            mark_caught_up(watches, watcher);
        }
    }
    return true;
}

/* False: the client reads too slowly. */
static bool maybe_send_sync(struct watches *watches, struct watcher *watcher)
{
    uint64_t revision = kv_revision(replica_state(watches->replica));
    uint64_t age_ms = replica_now_ms(watches->replica) - watcher->synced_ms;
    bool is_due = watcher->owes_sync || age_ms >= QUIET_SYNC_MS ||
                  (age_ms >= SYNC_MS && revision > watcher->synced);
    // A client that resumed from another node may be ahead of this one.
    if (!is_due || revision < watcher->sent_revision ||
        !replica_hears_quorum(watches->replica)) {
        return true;
    }
    if (!watches_send(watches, watcher, WATCH_EVENT_SYNC, revision)) {
        return false;
    }
    watcher->sent_revision = revision;
    watcher->owes_sync = false;
    watcher->synced = revision;
    watcher->synced_ms = replica_now_ms(watches->replica);
    return true;
}

/* ---- serving ---- */

static bool has_unsent(const struct watcher *watcher)
{
    return watcher->next_event != 0 || watcher->opening != WATCH_EVENT_NONE;
}

static void begin(struct watches *watches, struct watcher *watcher)
{
    const struct watching *watching = &watcher->watching;
    uint64_t revision = kv_revision(replica_state(watches->replica));
    watcher->has_begun = true;
    watcher->owes_sync = true;
    if (!watching->has_since) {
        watcher->sent_revision = revision;
    }
    bool has_missed =
        watching->has_since && (watching->since == 0 || watching->since < revision);
    if (has_missed && watching->since != 0) {
        watcher->is_lost = !resync_from_buffer(watches, watcher) && watching->is_every;
        if (watcher->reads_all || watcher->is_lost) {
            return;
        }
    }
    subscriptions_add(&watches->subscriptions, &watcher->subscription,
                      view_of(watcher->key, watcher->key_bytes), !watching->is_exact);
    if (has_missed) {
        resync_begin(watcher, watching->since, WATCH_EVENT_SKIPPED);
        watcher->sent_revision = revision;
    }
}

/* False: the client reads too slowly. */
static bool send_due(struct watches *watches, struct watcher *watcher)
{
    if (watcher->opening != WATCH_EVENT_NONE) {
        if (!watches_send(watches, watcher, watcher->opening, watcher->since)) {
            return false;
        }
        watcher->opening = WATCH_EVENT_NONE;
    }
    if (!send_events(watches, watcher)) {
        return false;
    }
    if (watcher->is_lost || has_unsent(watcher)) {
        return true;
    }
    bool may_resync = watcher->queue == &watches->resyncing;
    if (watcher->is_resyncing && may_resync && !resync_continue(watches, watcher)) {
        return false;
    }
    return watcher->is_resyncing || maybe_send_sync(watches, watcher);
}

static void serve(struct watches *watches, struct watcher *watcher)
{
    if (watches_maybe_end_revoked(watches, watcher)) {
        return;
    }
    if (!watcher->has_begun) {
        begin(watches, watcher);
    }
    bool can_read = watcher->is_lost || send_due(watches, watcher);
    if (watcher->is_lost) {
        watches_end(watches, watcher, CS_CHANGES_LOST, status_text(CS_CHANGES_LOST));
    } else if (!can_read) {
        watches_move(watches, watcher, &watches->slow);
    } else if (has_unsent(watcher)) {
        watches_move(watches, watcher, &watches->due);
    } else if (watcher->is_resyncing) {
        watches_move(watches, watcher, &watches->resyncing);
    } else {
        watches_move(watches, watcher, &watches->idle);
    }
}

/* Idle watchers become due when they may need a sync. */
static void wake_idle(struct watches *watches)
{
    struct watcher *watcher = NULL;
    while ((watcher = TAILQ_FIRST(&watches->idle)) != NULL &&
           replica_now_ms(watches->replica) >= watcher->at_ms + SYNC_MS) {
        watches_move(watches, watcher, &watches->due);
    }
}

/*
 * Slow watchers become due once their client has read something. Building messages of up to 1 MiB
 * only to have them refused would keep the node busy.
 */
static void check_slow(struct watches *watches)
{
    const struct service_callbacks *callbacks = &watches->responder->callbacks;
    struct watcher *watcher = NULL;
    if (replica_now_ms(watches->replica) < watches->check_ms) {
        return;
    }
    watches->check_ms = replica_now_ms(watches->replica) + SLOW_MS;
    for (int i = 0; i < SLOW_CHECKS && (watcher = TAILQ_FIRST(&watches->slow)) != NULL;
         i++) {
        bool is_due = callbacks->can_send == NULL ||
                      callbacks->can_send(callbacks->context, watcher->client);
        watches_move(watches, watcher, is_due ? &watches->due : &watches->slow);
    }
}

bool watches_can_serve(const struct watches *watches)
{
    return replica_has_state(watches->replica) &&
           !replica_is_receiving(watches->replica) &&
           !replica_is_behind(watches->replica) &&
           replica_lag_ms(watches->replica) != RESPONSE_LAG_UNKNOWN;
}

/* While requests are pending, resyncs get only a fraction of the time. */
static int64_t count_resync_work(struct watches *watches)
{
    uint64_t age_ms = replica_now_ms(watches->replica) - watches->resync_ms;
    bool is_busy =
        watches->responder->waiters.count > 0 && age_ms < TURN_WORK / RESYNC_WORK_PER_MS;
    int64_t work = watches->resync_work +
                   (is_busy ? (int64_t)age_ms * RESYNC_WORK_PER_MS : (int64_t)TURN_WORK);
    watches->resync_ms = replica_now_ms(watches->replica);
    return work < TURN_WORK ? work : TURN_WORK;
}

static void serve_all(struct watches *watches, const struct watcher_queue *queue)
{
    struct watcher *watcher = NULL;
    while (watches->work > 0 && (watcher = TAILQ_FIRST(queue)) != NULL) {
        watches->work--;
        serve(watches, watcher);
    }
}

/*
 * A message that is sent alone costs a system call and several wake-ups, which doubles request
 * latency. A node with many messages therefore sends them in one batch per period.
 */
static void serve_due(struct watches *watches)
{
    if (replica_now_ms(watches->replica) >= watches->period_end_ms) {
        watches->period_end_ms = replica_now_ms(watches->replica) + PERIOD_MS;
        watches->period_work = 0;
    }
    watches->work = TURN_WORK;
    serve_all(watches, &watches->due);
    watches->period_work += TURN_WORK - watches->work;
    if (watches->period_work >= PERIOD_WORK && TAILQ_EMPTY(&watches->due)) {
        watches->serve_ms = watches->period_end_ms;
    }
}

void watches_flush(struct watches *watches)
{
    if (watches->count == 0 || !watches_can_serve(watches)) {
        return;
    }
    check_slow(watches);
    wake_idle(watches);
    if (replica_now_ms(watches->replica) >= watches->serve_ms) {
        serve_due(watches);
    }
    watches->work = count_resync_work(watches);
    serve_all(watches, &watches->resyncing);
    watches->resync_work = watches->work;
}

uint64_t watches_next_ms(const struct watches *watches)
{
    const struct watcher *idle = TAILQ_FIRST(&watches->idle);
    if (watches->count == 0 || !watches_can_serve(watches)) {
        return UINT64_MAX;
    }
    if (!TAILQ_EMPTY(&watches->due) &&
        replica_now_ms(watches->replica) >= watches->serve_ms) {
        return replica_now_ms(watches->replica);
    }
    if (!TAILQ_EMPTY(&watches->resyncing)) {
        bool is_busy = watches->responder->waiters.count > 0 && watches->resync_work <= 0;
        return replica_now_ms(watches->replica) + (is_busy ? 1 : 0);
    }
    if (replica_now_ms(watches->replica) < watches->serve_ms) {
        return watches->serve_ms;
    }
    uint64_t slow_ms = TAILQ_EMPTY(&watches->slow) ? UINT64_MAX : watches->check_ms;
    uint64_t idle_ms = idle == NULL ? UINT64_MAX : idle->at_ms + SYNC_MS;
    return slow_ms < idle_ms ? slow_ms : idle_ms;
}
