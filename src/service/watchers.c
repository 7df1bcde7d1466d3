/* watchers.c - the table of watchers, and the messages sent to them. */
#include "base/check.h"
#include "service/cluster.h"
#include "service/errors.h"
#include "service/watches.h"
#include "wire/client_response.h"

#include <stdlib.h>

enum {
    WORK_BYTES = 128, // message bytes per unit of work
    // Besides the guaranteed history, the ring holds the event before it, and the gap left when an
    // event does not fit before the ring's end.
    EVENTS_RING_BYTES = LIMIT_EVENT_BUFFER_BYTES + 2 * LIMIT_COMMAND_BYTES,
    LINKS_RING_BYTES = LIMIT_EVENT_BUFFER_BYTES / 2, // about 100,000 links
};

void watches_init(struct watches *watches, const struct responder *responder)
{
    *watches = (struct watches){.replica = responder->replica, .responder = responder};
    watches->events.ring_bytes = EVENTS_RING_BYTES;
    watches->links.ring_bytes = LINKS_RING_BYTES;
    TAILQ_INIT(&watches->all);
    TAILQ_INIT(&watches->pending);
    TAILQ_INIT(&watches->due);
    TAILQ_INIT(&watches->resyncing);
    TAILQ_INIT(&watches->slow);
    TAILQ_INIT(&watches->idle);
    subscriptions_init(&watches->subscriptions);
    subscriptions_init(&watches->names);
}

void watches_move(const struct watches *watches,
                  struct watcher *watcher,
                  struct watcher_queue *queue)
{
    if (watcher->queue != NULL) {
        TAILQ_REMOVE(watcher->queue, watcher, links);
    }
    watcher->queue = queue;
    watcher->at_ms = replica_now_ms(watches->replica);
    TAILQ_INSERT_TAIL(queue, watcher, links);
}

static void forget(struct watches *watches, struct watcher *watcher)
{
    TAILQ_REMOVE(watcher->queue, watcher, links);
    TAILQ_REMOVE(&watches->all, watcher, all_links);
    subscriptions_remove(&watches->subscriptions, &watcher->subscription);
    subscriptions_remove(&watches->names, &watcher->name);
    watches->anonymous_count -= identity_is_anonymous(&watcher->identity);
    buffer_fini(&watcher->cursor);
    free(watcher);
    watches->count--;
}

struct watcher *watches_find_served(const struct watches *watches)
{
    const struct watcher_queue *const queues[] = {&watches->due, &watches->resyncing,
                                                  &watches->slow, &watches->idle};
    struct watcher *watcher = NULL;
    for (int i = 0; i < 4 && watcher == NULL; i++) {
        watcher = TAILQ_FIRST(queues[i]);
    }
    return watcher;
}

static struct watcher *find_any(const struct watches *watches)
{
    struct watcher *pending = TAILQ_FIRST(&watches->pending);
    return pending != NULL ? pending : watches_find_served(watches);
}

void watches_fini(struct watches *watches)
{
    struct watcher *watcher = NULL;
    while ((watcher = find_any(watches)) != NULL) {
        forget(watches, watcher);
    }
    subscriptions_fini(&watches->subscriptions);
    subscriptions_fini(&watches->names);
    event_buffer_fini(&watches->events);
    event_buffer_fini(&watches->links);
    buffer_fini(&watches->item);
    buffer_fini(&watches->message);
}

struct watcher *
watches_add(struct watches *watches, uint64_t client, const struct request *request)
{
    struct cs_view key = request->command.op.key;
    const struct request_name name = {client, request->ticket};
    struct watcher *watcher = calloc(1, sizeof *watcher + key.bytes);
    CHECK(watcher != NULL);
    watcher->identity = watches->responder->identity;
    watcher->client = client;
    watcher->ticket = request->ticket;
    watcher->watching = request->watching;
    watcher->keys_only = request->command.op.listing.keys_only;
    watcher->sent_revision = request->watching.since;
    watcher->deadline_ms = replica_now_ms(watches->replica) + request->timeout_ms;
    watcher->read_id = UINT64_MAX;
    watcher->key_bytes = (uint32_t)key.bytes;
    if (key.bytes > 0) {
        memcpy(watcher->key, key.data, key.bytes);
    }
    watcher->name.owner = watcher;
    watcher->subscription.owner = watcher;
    subscriptions_add(&watches->names, &watcher->name, view_of(&name, sizeof name),
                      false);
    watches_move(watches, watcher, &watches->pending);
    TAILQ_INSERT_TAIL(&watches->all, watcher, all_links);
    watches->count++;
    watches->anonymous_count += identity_is_anonymous(&watcher->identity);
    return watcher;
}

void watches_end(struct watches *watches,
                 struct watcher *watcher,
                 enum cs_status status,
                 const char *message)
{
    struct response response = {
        .id = watcher->ticket,
        .result.status = status,
        .revision = watcher->is_resyncing ? watcher->since : watcher->sent_revision,
        .leader = view_of_text(replica_leader_name(watches->replica)),
        .detail = view_of_text(message),
    };
    uint64_t client = watcher->client;
    identity_redact(&watcher->identity, &response);
    cluster_stamp(watches->replica, &watcher->identity, &response);
    forget(watches, watcher);
    watches->responder->callbacks.respond(watches->responder->callbacks.context, client,
                                          &response);
}

bool watches_maybe_end_revoked(struct watches *watches, struct watcher *watcher)
{
    struct callers *callers = watches->responder->callers;
    if (!callers_is_revoked(callers, &watcher->identity)) {
        return false;
    }
    callers->denials[DENIAL_REVOKED]++;
    watches_end(watches, watcher, CS_UNAUTHORIZED, CALLER_REVOKED);
    return true;
}

void watches_cancel(struct watches *watches, uint64_t client, uint64_t ticket)
{
    const struct request_name name = {client, ticket};
    const struct subscription_list *list =
        subscriptions_of(&watches->names, view_of(&name, sizeof name), false);
    if (list != NULL) {
        watches_end(watches, TAILQ_FIRST(list)->owner, CS_OK, "");
    }
}

void watches_stop(struct watches *watches)
{
    struct watcher *watcher = NULL;
    struct error why = {0};
    errors_set_status(watches->replica, CS_STOPPING, NULL, &why);
    while ((watcher = find_any(watches)) != NULL) {
        watches_end(watches, watcher, CS_STOPPING, why.text);
    }
}

/* ---- messages ---- */

bool watcher_has_key(const struct watcher *watcher, struct cs_view key)
{
    return view_begins_with(key, view_of(watcher->key, watcher->key_bytes)) &&
           (!watcher->watching.is_exact || key.bytes == watcher->key_bytes);
}

void watches_add_item(struct watches *watches,
                      const struct watcher *watcher,
                      struct response_item *item)
{
    item->has_value = item->has_value && !watcher->keys_only;
    response_item_pack(&watches->message, item);
    watches->message_items++;
}

bool watches_send(struct watches *watches,
                  const struct watcher *watcher,
                  enum watch_event event,
                  uint64_t revision)
{
    struct response response = {
        .id = watcher->ticket,
        .result.status = CS_OK,
        .revision = revision,
        .leader = view_of_text(replica_leader_name(watches->replica)),
        .event = event,
        .is_list = event == WATCH_EVENT_CHANGES,
        .list_count = watches->message_items,
        .has_more = watches->is_message_full,
        .result.value = view_of_buffer(&watches->message),
    };
    cluster_stamp(watches->replica, &watcher->identity, &response);
    watches->work -= WATCH_MESSAGE_WORK + (int64_t)(watches->message.bytes / WORK_BYTES);
    watches->message.bytes = 0;
    watches->message_items = 0;
    watches->is_message_full = false;
    return watches->responder->callbacks.send_event(watches->responder->callbacks.context,
                                                    watcher->client, &response);
}
