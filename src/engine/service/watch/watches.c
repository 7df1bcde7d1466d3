/*
 * watches.c - schedules changes, and sends them to watchers.
 *
 * A change is in the history (engine/kv/history/history.h), and is linked for each watched key or
 * prefix that it matches. At the end of a turn, watchers with changes are served in order, within a
 * work budget, so that thousands of them do not delay requests. A watcher whose next change has
 * been overwritten is resynchronized (resync.c, recovery.c).
 *
 * The client has all changes up to the revision of each message, and can resume from that revision
 * on any node (K7).
 */
#include "engine/service/watch/watches.h"

#include "base/extremes.h"
#include "engine/kv/history/revision_view.h"
#include "engine/service/members/unavailability.h"

enum {
    TURN_WORK = 4000,          // takes about 0.4 ms
    RESYNC_WORK_PER_MS = 1000, // takes a tenth of the time
    PERIOD_MS = 2,             // after PERIOD_WORK, events wait for the period's end
    PERIOD_WORK = 4 * WATCH_MESSAGE_WORK, // 2,000 messages a second
    UNPAUSED_MAX_MS = 128,   // between pauses that batch nothing: they cost under 2 %
    FEW_REVISIONS = 64,      // a watcher that is no further behind keeps up
    SYNC_MS = 1000,          // between syncs while the revision rises
    ETCD_SYNC_MS = 5000,     // ... for etcd's API, as its progress notifications
    QUIET_SYNC_MS = 15000,   // ... and while it does not
    SLOW_MS = 10,            // between checks of clients with too many unread messages
    SLOW_CHECKS = 256,       // watchers per check, at least
    SLOW_ROUND_CHECKS = 100, // visit them all
    SYNCS_PER_MS = 20,       // with more watchers, their syncs are further apart
    BEAT_CHECK_MS = 250,     // between visits of an idle watcher with heartbeats
    BEAT_LAG_MS = 2000,      // a node whose state is older sends no heartbeats
    TURN_SYNCS = 32,         // even in a turn whose work is spent on events
};

/* ---- changes ---- */

/* Each list begins with the watchers that have no unsent changes, so the others cost nothing. */
static void wake(struct watches *watches,
                 struct subscription_list *list,
                 uint64_t position,
                 uint64_t sent_revision)
{
    struct watcher *watcher = TAILQ_FIRST(list)->owner;
    while (watcher->position == 0) {
        watcher->position = position;
        watcher->link = *subscription_list_number(list);
        watcher->sent_revision = larger(watcher->sent_revision, sent_revision);
        TAILQ_REMOVE(list, &watcher->subscription, links);
        TAILQ_INSERT_TAIL(list, &watcher->subscription, links);
        if (watcher->queue == &watches->idle || watcher->queue == &watches->quiet ||
            watcher->queue == &watches->beating) {
            watches_move(watches, watcher, &watches->due);
        }
        watcher = TAILQ_FIRST(list)->owner;
    }
}

void watches_note_change(struct watches *watches, const struct kv_change *change)
{
    struct subscription_list *list = nullptr;
    uint32_t length = SUBSCRIPTION_KEY;
    if (watches->count > 0) {
        large_revisions_note_change(watches);
    }
    while ((list = subscriptions_find(&watches->subscriptions, change->item.key,
                                      &length)) != nullptr) {
        uint64_t *last = subscription_list_number(list);
        *last = chains_add(&watches->chains, *last, change->position);
        wake(watches, list, change->position, change->revision - 1);
        watches->has_news = true;
    }
}

/* ---- messages ---- */

/* For searches of the history's index: -1 before the watched range, 0 within it, 1 after it. */
static int place_key(const void *watcher, struct cs_view key)
{
    return view_compare(key, watcher_range(watcher).key) < 0
               ? -1
               : !watcher_has_key(watcher, key);
}

/*
 * A watcher that catches up has no links to its changes, so it skips those of other keys with the
 * history's index instead of reading each (Q8). False: the caller handles the next record.
 */
static bool maybe_skip(struct watches *watches, struct watcher *watcher)
{
    const struct history *history = watches_history(watches);
    const struct revision_view_range range = {place_key, watcher};
    uint64_t work = 1;
    if (watcher->link != 0 || watcher->position < history->first ||
        watcher->position + 1 == history->end ||
        watcher_has_key(watcher, history_key(history, watcher->position))) {
        return false;
    }
    watcher->position = revision_view_skip(history, watcher->position, range, &work);
    watcher->sent_revision =
        larger(watcher->sent_revision, history_revision(history, watcher->position) - 1);
    watches->work -= (int64_t)work;
    return true;
}

/* The watcher has missed changes after sent_revision. */
static void fall_behind(struct watches *watches, struct watcher *watcher)
{
    if (watcher->is_etcd && !watcher->is_split &&
        watcher->sent_revision < watches_history(watches)->floor) {
        subscriptions_remove(&watches->subscriptions, &watcher->subscription);
        watcher->position = 0;
        recovery_begin(watches, watcher);
        return;
    }
    if (watcher->watching.is_every) {
        watcher->is_lost = true;
        return;
    }
    if (!watcher->is_resyncing) {
        resync_begin(watcher, watcher->sent_revision, WATCH_EVENT_SKIPPED);
    } else if (watcher->sent_revision < watcher->missed) {
        watcher->missed = watcher->sent_revision;
    }
    watcher->sent_revision = kv_revision(replica_state(watches->replica));
    watches_subscribe(watches, watcher);
}

/* The watcher has no link to its next change, which may still be in the history. */
static void catch_up(struct watches *watches, struct watcher *watcher, uint64_t position)
{
    if (watcher->watching.is_latest) {
        fall_behind(watches, watcher);
    } else {
        watches_read_from(watches, watcher, position);
    }
}

/* True if the watcher's links were overwritten although its client keeps up. */
static bool has_met_large_revision(const struct watches *watches,
                                   const struct watcher *watcher)
{
    return watcher->is_split || watches->burst.bytes > 0 ||
           kv_revision(replica_state(watches->replica)) <=
               watcher->sent_revision + FEW_REVISIONS;
}

/* Moves a watcher whose place has been overwritten. True: its turn is over. */
static bool regain_place(struct watches *watches, struct watcher *watcher)
{
    const struct history *history = watches_history(watches);
    if (watcher->position != 0 && watcher->position < history->first &&
        watcher->sent_revision >= history->floor) { // it starts after the lost changes
        watches_read_from(watches, watcher,
                          history_find_after(history, watcher->sent_revision));
    }
    if (watcher->position != 0 && watcher->link != 0 &&
        !chains_has(&watches->chains, watcher->link)) {
        if (has_met_large_revision(watches, watcher)) {
            watches_read_from(watches, watcher, watcher->position);
        } else {
            catch_up(watches, watcher, watcher->position);
        }
        return true;
    }
    return false;
}

/* False: the client reads too slowly. */
static bool send_events(struct watches *watches, struct watcher *watcher)
{
    if (regain_place(watches, watcher)) {
        return true;
    }
    while (watcher->position != 0 && watches->work > 0) {
        if (maybe_skip(watches, watcher)) {
            continue;
        }
        uint64_t position = watcher->position;
        uint64_t link = watcher->link;
        uint64_t sent_revision = watcher->sent_revision;
        if (!changes_take(watches, watcher)) {
            watches_clear_message(watches);
            if (watcher->opening == WATCH_EVENT_NONE) {
                fall_behind(watches, watcher);
            } else {
                watcher->position = position;
                watcher->link = link;
            }
            return true;
        }
        bool is_split = watches->is_message_full;
        uint64_t known = watcher->is_resyncing ? watcher->since : watcher->sent_revision;
        if (watches->message_items > 0 &&
            !watches_send(watches, watcher, WATCH_EVENT_CHANGES, known)) {
            watcher->position = position;
            watcher->link = link;
            watcher->sent_revision = sent_revision;
            return false;
        }
        watcher_set_split(watcher, is_split);
        if (watcher->position == 0) {
            watches_subscribe(watches, watcher);
        }
    }
    return true;
}

/* The time after which an idle watcher may need a sync. */
static uint64_t idle_ms_of(const struct watches *watches)
{
    uint64_t idle_ms = (watches->count - watches->quiet.count) / SYNCS_PER_MS;
    uint64_t least_ms = SYNC_MS;
    if (watches->etcd_sync_ms > 0) { // divides it into equal steps of at most SYNC_MS
        uint64_t steps = (watches->etcd_sync_ms + SYNC_MS - 1) / SYNC_MS;
        least_ms = (watches->etcd_sync_ms + steps - 1) / steps;
    }
    idle_ms = larger(idle_ms, least_ms);
    return smaller(idle_ms, QUIET_SYNC_MS);
}

/* A node that hears a quorum may still be cut off from the leader, or unable to apply. */
static bool is_fresh(const struct watches *watches)
{
    const struct replica *replica = watches->replica;
    uint64_t round_ms = replica_settings_of(replica)->core.heartbeat_ms;
    return replica_hears_quorum(replica) &&
           replica_lag_ms(replica) <= BEAT_LAG_MS + round_ms;
}

/* True from the visit that is nearest to the end of the interval. */
static bool is_time_for_heartbeat(const struct watches *watches,
                                  const struct watcher *watcher)
{
    uint64_t age_ms = replica_now_ms(watches->replica) - watcher->synced_ms;
    return watcher->watching.heartbeat_ms > 0 &&
           age_ms + BEAT_CHECK_MS / 2 >= watcher->watching.heartbeat_ms &&
           is_fresh(watches);
}

static bool is_time_for_sync(const struct watches *watches,
                             const struct watcher *watcher,
                             uint64_t revision)
{
    uint64_t age_ms = replica_now_ms(watches->replica) - watcher->synced_ms;
    if (watcher->watching.heartbeat_ms > 0) {
        return is_time_for_heartbeat(watches, watcher);
    }
    if (watcher->is_etcd && watches->etcd_sync_ms > 0) {
        return age_ms >= watches->etcd_sync_ms;
    }
    uint64_t period_ms = watcher->is_etcd ? ETCD_SYNC_MS : SYNC_MS;
    return age_ms + idle_ms_of(watches) >= QUIET_SYNC_MS + SYNC_MS ||
           (age_ms >= period_ms && revision > watcher->synced);
}

/* False: the client reads too slowly. */
static bool maybe_send_sync(struct watches *watches, struct watcher *watcher)
{
    uint64_t revision = kv_revision(replica_state(watches->replica));
    bool is_due = watcher->owes_sync || is_time_for_sync(watches, watcher, revision);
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
    watcher->has_skipped = false;
    watcher->synced = revision;
    watcher->synced_ms = replica_now_ms(watches->replica);
    return true;
}

/* A scan may find nothing for long, and a sync would end it. So its heartbeat is an empty event. */
static bool maybe_send_empty(struct watches *watches, struct watcher *watcher)
{
    if (watcher_has_unsent(watcher) || !is_time_for_heartbeat(watches, watcher)) {
        return true;
    }
    watcher->synced_ms = replica_now_ms(watches->replica);
    return watches_send(watches, watcher, WATCH_EVENT_CHANGES, watcher->since);
}

/* ---- serving ---- */

/* Its first event is a sync with the revision after which it starts, at most the current one. */
static void begin_etcd(const struct watches *watches, struct watcher *watcher)
{
    const struct kv *kv = replica_state(watches->replica);
    uint64_t mark = kv_compaction_mark(kv);
    watcher->opening = WATCH_EVENT_SYNC;
    watcher->since = smaller(watcher->sent_revision, kv_revision(kv));
    watcher->synced = watcher->since;
    watcher->bare_revision = mark; // etcd has discarded the items before it
    watcher->is_lost = mark > 0 && watcher->sent_revision < mark - 1;
}

/* The client gets a reset, and then all keys. */
static void start_over(struct watches *watches, struct watcher *watcher)
{
    resync_begin(watcher, 0, WATCH_EVENT_RESET);
    watcher->sent_revision = kv_revision(replica_state(watches->replica));
    watches_subscribe(watches, watcher);
}

/*
 * Handles a client that may know changes which were lost before a jump (M8). One that resyncs may
 * know them although its revision precedes the gap. False: the watcher is not affected.
 */
static bool maybe_cross_jump(struct watches *watches, struct watcher *watcher)
{
    if (watcher_is_from_gap(watches, watcher)) {
        watcher->is_lost = true;
        return true;
    }
    const struct watching *watching = &watcher->watching;
    if (watcher->is_etcd || watching->is_every || !watching->has_since ||
        watching->since >= watches_history(watches)->jump_end) {
        return false;
    }
    start_over(watches, watcher);
    return true;
}

/* Clients may have resumed between the start of the cluster and its jump. */
static void maybe_note_jump(struct watches *watches)
{
    if (watches->jump_end == watches_history(watches)->jump_end) {
        return;
    }
    watches->jump_end = watches_history(watches)->jump_end;
    struct watcher *watcher = nullptr;
    TAILQ_FOREACH(watcher, &watches->all, all_links)
    {
        if (watcher->has_begun && maybe_cross_jump(watches, watcher)) {
            watches_move(watches, watcher, &watches->due);
        }
    }
}

static void begin(struct watches *watches, struct watcher *watcher)
{
    const struct history *history = watches_history(watches);
    uint64_t revision = kv_revision(replica_state(watches->replica));
    watcher->has_begun = true;
    watcher->synced_ms = replica_now_ms(watches->replica);
    watcher->owes_sync = !watcher->is_etcd;
    if (!watcher->watching.has_since) {
        watcher->sent_revision = revision;
    }
    if (watcher->is_etcd) {
        begin_etcd(watches, watcher);
    }
    if (maybe_cross_jump(watches, watcher)) {
        return;
    }
    if (watcher->watching.has_since && watcher->sent_revision == 0 && !watcher->is_etcd) {
        start_over(watches, watcher);
    } else if (watcher->sent_revision >= revision) {
        watches_subscribe(watches, watcher);
    } else if (watcher->sent_revision < history->floor) {
        fall_behind(watches, watcher);
    } else {
        catch_up(watches, watcher, history_find_after(history, watcher->sent_revision));
    }
}

static bool can_send(const struct watches *watches, const struct watcher *watcher)
{
    const struct service_callbacks *callbacks = &watches->responder->callbacks;
    return callbacks->can_send == nullptr ||
           callbacks->can_send(callbacks->context, watcher->client);
}

static bool awaits_barrier(const struct watches *watches, const struct watcher *watcher)
{
    return watcher->barrier_id > watches->confirmed_id &&
           (watcher_has_unsent(watcher) || watcher->is_resyncing);
}

void watches_confirm(struct watches *watches, uint64_t barrier_id)
{
    if (barrier_id <= watches->confirmed_id) {
        return;
    }
    watches->confirmed_id = barrier_id;
    for (uint32_t left = watches->unconfirmed.count; left > 0; left--) {
        watches_move(watches, watcher_queue_first(&watches->unconfirmed), &watches->due);
    }
}

/* False: the client reads too slowly. */
static bool send_due(struct watches *watches, struct watcher *watcher)
{
    if (watcher_must_wait(watcher)) {
        return false;
    }
    // Since check_slow(), the watchers before this one may have taken the free memory.
    if (watcher->is_refused && !can_send(watches, watcher)) {
        return false;
    }
    if (watcher->opening != WATCH_EVENT_NONE) {
        if (!watches_send(watches, watcher, watcher->opening, watcher->since)) {
            return false;
        }
        watcher->opening = WATCH_EVENT_NONE;
    }
    if (awaits_barrier(watches, watcher)) {
        return true;
    }
    if (!send_events(watches, watcher)) {
        return false;
    }
    if (watcher->is_lost || watcher_has_unsent(watcher)) {
        return true;
    }
    if (!watcher->is_resyncing) {
        return watcher->watching.is_quiet || maybe_send_sync(watches, watcher);
    }
    if (watcher->queue != &watches->resyncing) {
        return true;
    }
    if (watcher->recovery != nullptr) {
        return recovery_continue(watches, watcher);
    }
    return resync_continue(watches, watcher) &&
           (watcher->is_resyncing ? maybe_send_empty(watches, watcher)
                                  : maybe_send_sync(watches, watcher));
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
    watcher->is_refused = !can_read;
    if (watcher->is_lost) {
        watches_end_lost(watches, watcher);
    } else if (!can_read) {
        watches_move(watches, watcher, &watches->slow);
    } else if (awaits_barrier(watches, watcher)) {
        watches_move(watches, watcher, &watches->unconfirmed);
    } else if (watcher_has_unsent(watcher)) {
        watches_move(watches, watcher, &watches->due);
    } else if (watcher->is_resyncing) {
        watches_move(watches, watcher, &watches->resyncing);
    } else if (watcher->watching.heartbeat_ms > 0) {
        watches_move(watches, watcher, &watches->beating);
    } else {
        watches_move(watches, watcher,
                     watcher->watching.is_quiet ? &watches->quiet : &watches->idle);
    }
}

/* The time at which the queue's first watcher has rested that long; UINT64_MAX: it is empty. */
static uint64_t rested_ms(const struct watcher_queue *queue, uint64_t rest_ms)
{
    const struct watcher *watcher = watcher_queue_first(queue);
    return watcher == nullptr ? UINT64_MAX : watcher->at_ms + rest_ms;
}

/* An idle watcher becomes due when it may need a sync. False: none does. */
static bool wake_idle(struct watches *watches)
{
    uint64_t now_ms = replica_now_ms(watches->replica);
    bool needs_beat = now_ms >= rested_ms(&watches->beating, BEAT_CHECK_MS);
    if (!needs_beat && now_ms < rested_ms(&watches->idle, idle_ms_of(watches))) {
        return false;
    }
    watches_move(watches,
                 watcher_queue_first(needs_beat ? &watches->beating : &watches->idle),
                 &watches->due);
    return true;
}

/*
 * Slow watchers become due once their client has read something. Building messages of up to 4 MiB
 * only to have them refused would keep the node busy.
 */
static void check_slow(struct watches *watches)
{
    struct watcher *watcher = nullptr;
    if (replica_now_ms(watches->replica) < watches->check_ms) {
        return;
    }
    watches->check_ms = replica_now_ms(watches->replica) + SLOW_MS;
    uint32_t checks = SLOW_CHECKS + watches->slow.count / SLOW_ROUND_CHECKS;
    for (uint32_t i = 0;
         i < checks && (watcher = watcher_queue_first(&watches->slow)) != nullptr; i++) {
        watches_move(watches, watcher,
                     can_send(watches, watcher) ? &watches->due : &watches->slow);
    }
}

bool watches_can_serve(const struct watches *watches)
{
    return unavailability_find(watches->replica, UNAVAILABILITY_OLD_STATE) == 0 &&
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
    struct watcher *watcher = nullptr;
    while (watches->work > 0 && (watcher = watcher_queue_first(queue)) != nullptr) {
        watches->work--;
        serve(watches, watcher);
    }
}

/*
 * A pause saves work only if it gathers the changes of several turns. If it ends with those of one,
 * and no write is in flight, the writer probably awaits its events. Pauses then become rarer.
 */
static void judge_pause(struct watches *watches)
{
    const struct replica *replica = watches->replica;
    if (watches->held_turns == 1 && !watches->has_news &&
        replica_view(replica)->length == replica_applied(replica)) {
        watches->unpaused_ms =
            smaller(larger(2 * watches->unpaused_ms, PERIOD_MS), UNPAUSED_MAX_MS);
        watches->may_pause_ms = replica_now_ms(replica) + watches->unpaused_ms;
    } else if (watches->held_turns + watches->has_news > 1) {
        watches->unpaused_ms = 0;
    }
    watches->held_turns = 0;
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
    for (uint32_t i = 0; i < TURN_SYNCS && wake_idle(watches); i++) {
    }
    watches->work = TURN_WORK;
    do { // further syncs get the work that events leave
        serve_all(watches, &watches->due);
    } while (watches->work > 0 && wake_idle(watches));
    watches->period_work += TURN_WORK - watches->work;
    if (watches->period_work >= PERIOD_WORK && watches->work > 0 &&
        replica_now_ms(watches->replica) >= watches->may_pause_ms) {
        watches->serve_ms = watches->period_end_ms;
    }
}

void watches_flush(struct watches *watches)
{
    if (watches->count == 0 || !watches_can_serve(watches)) {
        return;
    }
    maybe_note_jump(watches);
    check_slow(watches);
    if (replica_now_ms(watches->replica) >= watches->serve_ms) {
        judge_pause(watches);
        serve_due(watches);
    } else {
        watches->held_turns += watches->has_news;
    }
    watches->has_news = false;
    watches->work = count_resync_work(watches);
    serve_all(watches, &watches->resyncing);
    watches->resync_work = watches->work;
    memo_clear(&watches->memo);
    watches->work = TURN_WORK;
    watch_progress_flush(watches);
}

uint64_t watches_next_ms(const struct watches *watches)
{
    if (watches->count == 0 || !watches_can_serve(watches)) {
        return UINT64_MAX;
    }
    if (watches->due.count > 0 && replica_now_ms(watches->replica) >= watches->serve_ms) {
        return replica_now_ms(watches->replica);
    }
    if (watches->resyncing.count > 0) {
        bool is_busy = watches->responder->waiters.count > 0 && watches->resync_work <= 0;
        return replica_now_ms(watches->replica) + (is_busy ? 1 : 0);
    }
    if (replica_now_ms(watches->replica) < watches->serve_ms) {
        return watches->serve_ms;
    }
    bool has_checks = watches->slow.count > 0 || watches->asking.count > 0;
    uint64_t slow_ms = !has_checks ? UINT64_MAX : watches->check_ms;
    uint64_t idle_ms = rested_ms(&watches->idle, idle_ms_of(watches));
    uint64_t beat_ms = rested_ms(&watches->beating, BEAT_CHECK_MS);
    idle_ms = smaller(beat_ms, idle_ms);
    return smaller(slow_ms, idle_ms);
}
