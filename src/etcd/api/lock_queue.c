/*
 * lock_queue.c - reads and watches the keys below NAME/, whose oldest holds the lock or leads. A
 * contender looks for its predecessor, so that a release wakes only one. An observer (Leader,
 * Observe) has no key of its own, and looks for the oldest.
 */
#include "etcd/api/lock_queue.h"

#include "protocol/wire/client_response.h"

enum { NAME_BYTES_MAX = LIMIT_KEY_BYTES - (sizeof "/-8000000000000000" - 1) };

/* etcd's Lock and Election services give their errors the code UNKNOWN. */
void lineup_fail(struct etcd_call *call, const char *text)
{
    call_end(call, (struct failure){ETCD_UNKNOWN, text});
}

bool lineup_init(struct lineup *lineup, struct etcd_call *call, ProtobufCBinaryData name)
{
    if (name.len > NAME_BYTES_MAX) {
        call_fail(call, ETCD_INVALID_ARGUMENT,
                  "consens: the name has %zu bytes, and the limit is %d", name.len,
                  NAME_BYTES_MAX);
        return false;
    }
    uint8_t *prefix = arena_copy(&call->arena, message_view(name));
    prefix[name.len] = '/';
    lineup->prefix = view_of(prefix, name.len + 1);
    lineup->fail = call_end;
    return true;
}

void lineup_fini(struct lineup *lineup)
{
    buffer_fini(&lineup->packed);
}

static bool is_observer(const struct lineup *lineup)
{
    return lineup->own_key.bytes == 0;
}

static void end_watch(struct lineup *lineup, struct etcd_call *call)
{
    for (size_t i = 0; i < sizeof lineup->watch_tickets / sizeof(uint32_t); i++) {
        if (lineup->watch_tickets[i] != 0) {
            call_cancel(call, lineup->watch_tickets[i]);
            lineup->watch_tickets[i] = 0;
        }
    }
}

/* An error goes to `fail`, so that a contender can undo its writes before its call ends. */
bool lineup_check(struct lineup *lineup,
                  struct etcd_call *call,
                  const struct response *response)
{
    enum cs_status status = response->result.status;
    if (!response_is_error(status)) {
        return !call->has_ended;
    }
    struct error storage;
    end_watch(lineup, call);
    lineup->fail(call, status == CS_NO_LEASE
                           ? (struct failure){ETCD_UNKNOWN, FAILURE_NO_LEASE.text}
                           : call_failure_of(call, response, &storage));
    return false;
}

/* ---- reading ---- */

static bool is_better(const struct lineup *lineup, uint64_t created)
{
    if (is_observer(lineup)) {
        return !lineup->has_found || created < lineup->found.created_revision;
    }
    return created < lineup->own_created &&
           (!lineup->has_found || created > lineup->found.created_revision);
}

/* Keeps the best key so far as a copy, because its page is gone when the next one comes. */
static void consider(struct lineup *lineup, const struct response_item *item)
{
    if (item->created_revision == lineup->own_created &&
        view_compare(item->key, lineup->own_key) == 0) {
        lineup->own_modified = item->modified_revision;
    }
    if (is_better(lineup, item->created_revision)) {
        lineup->packed.bytes = 0;
        response_item_pack(&lineup->packed, item);
        struct cs_view copy = view_of_buffer(&lineup->packed);
        lineup->has_found = response_item_take(&copy, &lineup->found);
    }
}

static call_callback take_page;

static void ask_page(struct lineup *lineup, struct etcd_call *call, struct cs_view after)
{
    struct request request = {
        .command.op = {.number = OP_LIST,
                       .key = lineup->prefix,
                       .listing = {.after = after,
                                   .limit = LIMIT_LIST_KEYS,
                                   .keys_only = !is_observer(lineup)}},
        .consistency = lineup->consistency,
        .past.revision = lineup->revision};
    (void)call_ask(call, &request, take_page, lineup);
}

static void
take_page(struct etcd_call *call, void *context, const struct response *response)
{
    struct lineup *lineup = context;
    if (response->result.status == CS_CHANGES_LOST) {
        lineup_read(lineup, call, REQUEST_LINEARIZABLE, lineup->done);
        return;
    }
    if (!lineup_check(lineup, call, response)) {
        return;
    }
    struct cs_view last = {};
    struct response_item item;
    for (struct cs_view rest = response->result.value;
         response_item_take(&rest, &item);) {
        consider(lineup, &item);
        last = item.key;
    }
    lineup->revision = lineup->revision != 0 ? lineup->revision : response->revision;
    if (response->has_more) {
        ask_page(lineup, call, last);
    } else {
        lineup->done(call);
    }
}

void lineup_read(struct lineup *lineup,
                 struct etcd_call *call,
                 enum request_consistency consistency,
                 void (*done)(struct etcd_call *call))
{
    end_watch(lineup, call);
    lineup->consistency = consistency;
    lineup->done = done;
    lineup->revision = 0;
    lineup->own_modified = 0;
    lineup->has_found = false;
    ask_page(lineup, call, view_of(nullptr, 0));
}

/* ---- watching ---- */

/* If a watch ends or loses changes, a release may have been missed, so the keys are read again. */
static void
take_event(struct etcd_call *call, void *context, const struct response *response)
{
    struct lineup *lineup = context;
    uint32_t *ticket = &lineup->watch_tickets[response->id == lineup->watch_tickets[1]];
    if (response->id != *ticket) {
        return; // of a cancelled watch
    }
    if (response->event == WATCH_EVENT_CHANGES) {
        lineup->changed(call, lineup, response);
    } else if (response->event == WATCH_EVENT_NONE) {
        *ticket = 0;
        if (response->result.status == CS_CHANGES_LOST ||
            lineup_check(lineup, call, response)) {
            lineup_read(lineup, call, REQUEST_LINEARIZABLE, lineup->done);
        }
    }
}

static uint32_t ask_watch(struct lineup *lineup,
                          struct etcd_call *call,
                          struct cs_view key,
                          uint64_t since)
{
    struct request request = {.command.op = {.number = OP_WATCH,
                                             .key = key.bytes > 0 ? key : lineup->prefix,
                                             .listing.keys_only = !is_observer(lineup)},
                              .watching = {.has_since = true,
                                           .since = since,
                                           .is_exact = key.bytes > 0,
                                           .is_quiet = true}};
    return call_ask(call, &request, take_event, lineup);
}

/* A contender also watches its own key, to fail at once when its lease ends. */
void lineup_watch(struct lineup *lineup,
                  struct etcd_call *call,
                  struct cs_view key,
                  uint64_t since,
                  call_callback *changed)
{
    end_watch(lineup, call);
    lineup->changed = changed;
    lineup->watch_tickets[0] = ask_watch(lineup, call, key, since);
    if (!is_observer(lineup)) {
        lineup->watch_tickets[1] = ask_watch(lineup, call, lineup->own_key, since);
    }
}
