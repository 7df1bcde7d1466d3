/* watchers.c - the table of watchers, and the messages sent to them. */
#include "base/alloc.h"
#include "base/extremes.h"
#include "base/limits/memory.h"
#include "engine/service/pending/cluster.h"
#include "engine/service/pending/errors.h"
#include "engine/service/watch/watches.h"
#include "protocol/wire/client_response.h"

#include <stdlib.h>

enum {
    WORK_BYTES = 128, // message bytes per unit of work
    SHARED_WORK = 4,  // of an event that shares a message with the others of its turn
};

void watches_init(struct watches *watches, struct responder *responder)
{
    *watches = (struct watches){.replica = responder->replica, .responder = responder};
    TAILQ_INIT(&watches->all);
    TAILQ_INIT(&watches->pending.list);
    TAILQ_INIT(&watches->due.list);
    TAILQ_INIT(&watches->resyncing.list);
    TAILQ_INIT(&watches->slow.list);
    TAILQ_INIT(&watches->unconfirmed.list);
    TAILQ_INIT(&watches->idle.list);
    TAILQ_INIT(&watches->quiet.list);
    TAILQ_INIT(&watches->beating.list);
    TAILQ_INIT(&watches->asking.list);
    subscriptions_init(&watches->connections);
    subscriptions_init(&watches->subscriptions);
}

static void leave_queue(struct watcher *watcher)
{
    TAILQ_REMOVE(&watcher->queue->list, watcher, links);
    watcher->queue->count--;
}

void watches_move(const struct watches *watches,
                  struct watcher *watcher,
                  struct watcher_queue *queue)
{
    if (watcher->queue != nullptr) {
        leave_queue(watcher);
    }
    watcher->queue = queue;
    watcher->at_ms = replica_now_ms(watches->replica);
    TAILQ_INSERT_TAIL(&queue->list, watcher, links);
    queue->count++;
}

void watches_admit(struct watches *watches, struct watcher *watcher)
{
    watches_move(watches, watcher,
                 watcher->is_progress ? &watches->asking : &watches->due);
    if (!watcher->is_progress) {
        wait_index_schedule(&watches->responder->index, &watcher->entry, 0);
    }
    // Such a client sends its next request only after the response, so that is not batched.
    if (watcher->is_progress || watcher->is_etcd) {
        watches->serve_ms = 0;
    }
}

/* Each list begins with the watchers that have no unsent changes. */
void watches_subscribe(struct watches *watches, struct watcher *watcher)
{
    watcher->position = 0;
    watcher->link = 0;
    if (watcher->subscription.topic == nullptr) {
        subscriptions_add(&watches->subscriptions, &watcher->subscription,
                          range_common_prefix(watcher_range(watcher)),
                          !watcher->watching.is_exact);
        return;
    }
    struct subscription_list *list = subscription_list_of(&watcher->subscription);
    TAILQ_REMOVE(list, &watcher->subscription, links);
    TAILQ_INSERT_HEAD(list, &watcher->subscription, links);
}

void watches_read_from(struct watches *watches,
                       struct watcher *watcher,
                       uint64_t position)
{
    if (position == kv_history(replica_state(watches->replica))->end) {
        watches_subscribe(watches, watcher);
        return;
    }
    subscriptions_remove(&watches->subscriptions, &watcher->subscription);
    watcher->position = position;
    watcher->link = 0;
}

/* The number of a connection's list is watcher_read_ms() times 2, plus this flag. */
enum { CONNECTION_IS_SPLIT = 1 };

static uint64_t *connection_number(const struct watcher *watcher)
{
    return subscription_list_number(subscription_list_of(&watcher->membership));
}

uint64_t watcher_read_ms(const struct watcher *watcher)
{
    return *connection_number(watcher) / 2;
}

void watcher_set_split(struct watcher *watcher, bool is_split)
{
    if (watcher->is_etcd && watcher->is_split != is_split) {
        *connection_number(watcher) ^= CONNECTION_IS_SPLIT;
    }
    watcher->is_split = is_split;
}

bool watcher_must_wait(const struct watcher *watcher)
{
    return watcher->is_etcd && !watcher->is_split &&
           (*connection_number(watcher) & CONNECTION_IS_SPLIT) != 0;
}

static void forget(struct watches *watches, struct watcher *watcher)
{
    leave_queue(watcher);
    if (watches->shedding == watcher) {
        watches->shedding = TAILQ_PREV(watcher, watcher_list, all_links);
    }
    TAILQ_REMOVE(&watches->all, watcher, all_links);
    watcher_set_split(watcher, false);
    subscriptions_remove(&watches->subscriptions, &watcher->subscription);
    wait_index_remove(&watches->responder->index, &watcher->entry);
    watches->anonymous_count -= identity_is_anonymous(&watcher->identity);
    subscriptions_remove(&watches->connections, &watcher->membership);
    recovery_end(watches, watcher);
    buffer_fini(&watcher->cursor);
    memory_count(MEMORY_WATCHES, &watches->counted_bytes,
                 watches->counted_bytes - watcher->memory.amount);
    struct usage_row *row = usage_row_of(&watches->responder->usage, &watcher->identity);
    row->watches--;
    row->watch_bytes -= watcher->memory.amount;
    limit_return(&watcher->memory);
    limit_return(&watcher->heartbeat);
    free(watcher);
    watches->count--;
    if (watches->count == 0 && watches->chains.capacity > CHAIN_LINKS) {
        chains_fini(&watches->chains);
    }
}

struct watcher *watches_find_served(const struct watches *watches)
{
    const struct watcher_queue *const queues[] = {
        &watches->due,   &watches->resyncing, &watches->slow,   &watches->idle,
        &watches->quiet, &watches->beating,   &watches->asking, &watches->unconfirmed};
    struct watcher *watcher = nullptr;
    for (size_t i = 0; i < sizeof queues / sizeof queues[0] && watcher == nullptr; i++) {
        watcher = watcher_queue_first(queues[i]);
    }
    return watcher;
}

void watches_fini(struct watches *watches)
{
    subscriptions_fini(&watches->subscriptions);
    subscriptions_fini(&watches->connections);
    chains_fini(&watches->chains);
    buffer_fini(&watches->item);
    buffer_fini(&watches->message);
}

struct watcher *watches_add(struct watches *watches,
                            const struct requester *from,
                            const struct request *request)
{
    struct cs_view key = request->command.op.key;
    struct cs_view end = request->command.op.end;
    const struct request_name name = {from->client, from->ticket};
    struct watcher *watcher = alloc_zeroed(1, sizeof *watcher + key.bytes + end.bytes);
    watcher->identity = from->identity;
    watcher->client = from->client;
    watcher->ticket = from->ticket;
    watcher->watching = request->watching;
    watcher->keys_only = request->command.op.listing.keys_only;
    watcher->wants_users = request->wants_users;
    watcher->wants_previous = (request->command.op.flags & OPERATION_PREV_ITEM) != 0;
    watcher->is_etcd = request->is_etcd;
    watcher->needs_short_keys = request->needs_short_keys;
    watcher->watching.is_every |= request->is_etcd;
    watcher->watching.is_latest &= !watcher->watching.is_every;
    watcher->watching.is_quiet &= request->is_etcd;
    watcher->is_progress = request->command.op.number == OP_PROGRESS;
    watcher->connection = request->connection;
    watcher->sent_revision = request->watching.since;
    watcher->key_bytes = (uint32_t)key.bytes;
    store_view(watcher->key, key);
    watcher->end_bytes = (uint32_t)end.bytes;
    store_view(watcher->key + key.bytes, end);
    if (!watcher->is_progress) {
        watcher->membership.owner = watcher;
        subscriptions_add(&watches->connections, &watcher->membership,
                          view_of(&watcher->connection, sizeof watcher->connection),
                          false);
    }
    watcher->subscription.owner = watcher;
    watches_move(watches, watcher, &watches->pending);
    struct wait_index *index = &watches->responder->index;
    wait_index_add(index, &watcher->entry, WAIT_WATCHER, watcher, name);
    wait_index_schedule(index, &watcher->entry, watcher->at_ms + request->timeout_ms);
    TAILQ_INSERT_TAIL(&watches->all, watcher, all_links);
    watches->count++;
    chains_reserve(&watches->chains, watches->count);
    const uint64_t bytes = LIMIT_WATCH_BYTES + 2 * (key.bytes + end.bytes);
    memory_count(MEMORY_WATCHES, &watches->counted_bytes, watches->counted_bytes + bytes);
    struct usage_row *row = usage_row_of(&watches->responder->usage, &watcher->identity);
    row->watches++;
    row->watch_bytes += bytes;
    watches->anonymous_count += identity_is_anonymous(&watcher->identity);
    const struct caller_key caller =
        callers_key_of(watches->responder->callers, &from->identity, &request->caller);
    watcher->memory =
        limit_hold(&(struct limit_claim){RESOURCE_WATCHES, caller, .amount = bytes});
    if (watcher->watching.heartbeat_ms > 0) {
        watcher->heartbeat =
            limit_hold(&(struct limit_claim){RESOURCE_HEARTBEATS, .caller = caller});
    }
    return watcher;
}

static void describe_node(const struct watches *watches,
                          const struct watcher *watcher,
                          struct response *response)
{
    response->leader = view_of_text(replica_leader_name(watches->replica));
    cluster_stamp(watches->replica, &watcher->identity, response);
    if (watcher->is_etcd) {
        response->current_revision = kv_revision(replica_state(watches->replica));
    }
}

static void
finish(struct watches *watches, struct watcher *watcher, struct response *response)
{
    uint64_t client = watcher->client;
    response->id = watcher->ticket;
    response->revision = watcher->is_resyncing ? watcher->since : watcher->sent_revision;
    describe_node(watches, watcher, response);
    identity_redact(&watcher->identity, response);
    forget(watches, watcher);
    watches->responder->callbacks.respond(watches->responder->callbacks.context, client,
                                          response);
}

void watches_end(struct watches *watches,
                 struct watcher *watcher,
                 enum cs_status status,
                 const char *message)
{
    struct response response = {.result.status = status, .detail = view_of_text(message)};
    finish(watches, watcher, &response);
}

/* A watch of etcd's API names the revision after `since`, which may be the end of the jump. */
bool watcher_is_from_gap(const struct watches *watches, const struct watcher *watcher)
{
    const struct history *history = watches_history(watches);
    const struct watching *watching = &watcher->watching;
    return watching->has_since && history_is_skipped(history, watching->since) &&
           (watcher->is_etcd ? history_is_skipped(history, watching->since + 1)
                             : watching->is_every);
}

void watches_end_lost(struct watches *watches, struct watcher *watcher)
{
    const struct kv *kv = replica_state(watches->replica);
    struct response response = {.result.status = CS_CHANGES_LOST,
                                .detail = view_of_text(status_text(CS_CHANGES_LOST))};
    history_misses_note(&watches->responder->misses, watches->replica, MISS_WATCH,
                        watcher->sent_revision);
    if (watcher->long_key_bytes > 0) {
        response_refuse_long_key(&response, watcher->long_key_bytes);
    } else if (watcher->is_etcd) {
        uint64_t oldest =
            1 + (watcher->wants_previous ? history_oldest_readable(kv_history(kv))
                                         : kv_history(kv)->floor);
        uint64_t mark = kv_compaction_mark(kv);
        if (oldest <= watcher->sent_revision + 1) { // it may have met an erased value
            oldest = larger(oldest, kv_history(kv)->erased_revision + 1);
        }
        // Clients read at this revision, so it is in the future only if the current one is lost.
        if (oldest > kv_revision(kv) && watcher->sent_revision + 1 < kv_revision(kv)) {
            oldest = kv_revision(kv);
        }
        if (watcher_is_from_gap(watches, watcher)) {
            oldest = kv_history(kv)->jump_end;
        }
        response.oldest_revision = mark > oldest ? mark : oldest;
    }
    finish(watches, watcher, &response);
}

static bool maybe_end_restricted(struct watches *watches, struct watcher *watcher)
{
    struct callers *callers = watches->responder->callers;
    const struct command command = {
        .op = {.number = watcher->is_progress         ? OP_PROGRESS
                         : watcher->watching.is_exact ? OP_GET
                                                      : OP_WATCH,
               .key = view_of(watcher->key, watcher->key_bytes),
               .end = view_of(watcher->key + watcher->key_bytes, watcher->end_bytes)}};
    if (callers_may_still_run(callers, &watcher->identity, &command)) {
        return false;
    }
    callers->denials[DENIAL_FORBIDDEN]++;
    watches_end(watches, watcher, CS_FORBIDDEN, CALLER_RESTRICTED);
    return true;
}

bool watches_maybe_end_revoked(struct watches *watches, struct watcher *watcher)
{
    struct callers *callers = watches->responder->callers;
    if (!callers_is_revoked(callers, &watcher->identity)) {
        return callers_must_check_again(callers, &watcher->identity) &&
               maybe_end_restricted(watches, watcher);
    }
    struct response response = {.result.status = CS_UNAUTHORIZED,
                                .detail = view_of_text(CALLER_REVOKED),
                                .is_retryable = true};
    callers->denials[DENIAL_REVOKED]++;
    finish(watches, watcher, &response);
    return true;
}

void watches_stop(struct watches *watches, uint32_t count)
{
    struct watcher *watcher = nullptr;
    struct error why = {};
    errors_set_status(watches->replica, CS_STOPPING, nullptr, &why);
    for (uint32_t i = 0; i < count && (watcher = TAILQ_FIRST(&watches->all)) != nullptr;
         i++) {
        watches_end(watches, watcher, CS_STOPPING, why.text);
    }
}

/* ---- messages ---- */

bool watcher_has_key(const struct watcher *watcher, struct cs_view key)
{
    return range_has(watcher_range(watcher), key) &&
           (!watcher->watching.is_exact || key.bytes == watcher->key_bytes);
}

bool watcher_needs_previous(const struct watcher *watcher, uint64_t revision)
{
    return watcher->wants_previous && revision != watcher->bare_revision;
}

void watcher_pack_item(const struct watcher *watcher,
                       struct response_item *item,
                       struct cs_buffer *out)
{
    item->has_value = item->has_value && !watcher->keys_only;
    item->lease = watcher->is_etcd ? item->lease : 0;
    item->user = watcher->wants_users ? item->user : view_of(nullptr, 0);
    response_item_pack(out, item);
}

void watches_add_item(struct watches *watches,
                      const struct watcher *watcher,
                      struct response_item *item)
{
    watcher_pack_item(watcher, item, &watches->message);
    watches->message_items++;
}

struct response_item watch_item_of(const struct kv_item *item)
{
    struct response_item result = response_item_of(item, true);
    result.lease = item->lease;
    result.user = author_name(item->author);
    return result;
}

void watches_clear_message(struct watches *watches)
{
    watches->work -= (int64_t)(watches->message.bytes / WORK_BYTES);
    watches->message.bytes = 0;
    watches->message_items = 0;
    watches->is_message_full = watches->has_deletion = false;
}

/* Charges an event to the watcher's caller, so that `consens top` shows the load of watches too. */
static void count_event(struct caller_usage *usage,
                        const struct watcher *watcher,
                        const struct response *event)
{
    struct usage_row *row = usage_row_of(usage, &watcher->identity);
    usage_add_response(row, event);
    if (usage_work_of(event) > row->now.costliest.work) {
        const struct command command = {
            .op = {.number = OP_WATCH, .key = watcher_range(watcher).key}};
        usage_offer(usage, &watcher->identity, &command, event);
    }
}

bool watches_send(struct watches *watches,
                  struct watcher *watcher,
                  enum watch_event event,
                  uint64_t revision)
{
    struct response response = {
        .id = watcher->ticket,
        .result.status = CS_OK,
        .revision = revision,
        .event = event,
        .work = (uint64_t)watches->message_items * WORK_OF_STEP,
        .is_list = event == WATCH_EVENT_CHANGES,
        .list_count = watches->message_items,
        .has_more = watches->is_message_full,
        .result.value = view_of_buffer(&watches->message),
    };
    describe_node(watches, watcher, &response);
    // Its front still needs a system call, so the period counts the whole work.
    const int64_t spared_work = watcher->is_etcd ? WATCH_MESSAGE_WORK - SHARED_WORK : 0;
    watches->work -= WATCH_MESSAGE_WORK - spared_work;
    watches->period_work += spared_work;
    watches_clear_message(watches);
    size_t long_key_bytes = watcher->needs_short_keys
                                ? response_items_find_long_key(response.result.value)
                                : 0;
    if (long_key_bytes > 0) {
        watcher->long_key_bytes = (uint16_t)long_key_bytes;
        watcher->is_lost = true;
        return false;
    }
    const struct service_callbacks *callbacks = &watches->responder->callbacks;
    if (!callbacks->send_event(callbacks->context, watcher->client, &response)) {
        return false;
    }
    count_event(&watches->responder->usage, watcher, &response);
    uint64_t *number = connection_number(watcher);
    *number = 2 * replica_now_ms(watches->replica) + (*number & CONNECTION_IS_SPLIT);
    return true;
}
