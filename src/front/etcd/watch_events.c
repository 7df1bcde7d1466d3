#include "front/etcd/watch_events.h"

#include "base/check.h"
#include "front/etcd/keys.h"
#include "wire/client_response.h"

struct revision_end {
    uint64_t revision;
    size_t item_count; // of this revision and the earlier ones
};

struct event {
    Pb__Event message;
    Pb__KeyValue pair;
    Pb__KeyValue previous;
};

void watch_events_fini(struct watch_events *events)
{
    buffer_fini(&events->items);
    buffer_fini(&events->revisions);
    events->item_count = 0;
}

static void end_revision(struct watch_events *events, uint64_t revision)
{
    const struct revision_end end = {revision, events->item_count};
    buffer_append(&events->revisions, &end, sizeof end);
}

void watch_events_add(struct watch_events *events, const struct response *response)
{
    buffer_append(&events->items, response->result.value.data,
                  response->result.value.bytes);
    events->item_count += response->list_count;
    if (!response->has_more) {
        end_revision(events, response->revision);
    }
}

static void
convert(const struct response_item *item, uint64_t revision, struct event *out)
{
    pb__event__init(&out->message);
    out->message.kv = &out->pair;
    if (item->reason == REASON_WRITTEN) {
        out->pair = keys_pair_of_item(item);
    } else {
        pb__key_value__init(&out->pair);
        out->pair.key = message_bytes(item->key);
        out->pair.mod_revision = (int64_t)revision;
        out->message.type = PB__EVENT__TYPE__DELETE;
    }
    struct cs_view rest = item->previous;
    struct response_item previous;
    if (rest.bytes > 0 && response_item_take(&rest, &previous)) {
        out->previous = keys_pair_of_item(&previous);
        out->message.prev_kv = &out->previous;
    }
}

static struct response_item take_item(struct cs_view *rest)
{
    struct response_item item;
    bool is_taken = response_item_take(rest, &item);
    CHECK(is_taken);
    return item;
}

/* Fills in the reply's events, and its revision. */
static void convert_all(const struct watch_events *events,
                        struct arena *arena,
                        Pb__WatchResponse *reply)
{
    struct event *converted = arena_alloc(arena, events->item_count * sizeof *converted);
    struct cs_view rest = view_of_buffer(&events->items);
    size_t taken = 0;
    reply->events =
        (Pb__Event **)arena_alloc(arena, events->item_count * sizeof(Pb__Event *));
    for (size_t at = 0; at < events->revisions.bytes; at += sizeof(struct revision_end)) {
        struct revision_end end;
        memcpy(&end, events->revisions.data + at, sizeof end);
        for (; taken < end.item_count; taken++) {
            const struct response_item item = take_item(&rest);
            if (item.reason == REASON_WRITTEN ? !events->omits_puts
                                              : !events->omits_deletes) {
                convert(&item, end.revision, &converted[taken]);
                reply->events[reply->n_events++] = &converted[taken].message;
            }
        }
        // Not the node's revision: some clients resume after that of the header.
        reply->header->revision = (int64_t)end.revision;
    }
    CHECK(taken == events->item_count);
}

/* The number of events in the next fragment, at least 1. */
static size_t count_fitting(Pb__Event *const *events, size_t count)
{
    enum { FRAMING_BYTES = 5 }; // an event's tag and length
    size_t bytes = 0;
    for (size_t i = 0; i < count; i++) {
        bytes += FRAMING_BYTES + pb__event__get_packed_size(events[i]);
        if (bytes > LIMIT_ETCD_REQUEST_BYTES && i > 0) {
            return i;
        }
    }
    return count;
}

/* Returns the last revision, or 0 if it has sent nothing. */
static uint64_t send_events(struct watch_events *events,
                            struct etcd_call *call,
                            int64_t id,
                            bool has_more)
{
    struct arena arena = {0};
    Pb__Header header = call->header;
    Pb__WatchResponse reply = watch_response_empty();
    reply.header = &header;
    reply.watch_id = id;
    convert_all(events, &arena, &reply);
    const bool splits = events->may_fragment || events->is_fragmented || has_more;
    // The filters may leave nothing of the last part, but clients wait for it.
    const bool sends = reply.n_events > 0 || (events->is_fragmented && !has_more);
    size_t left = reply.n_events;
    for (bool is_due = sends; is_due; is_due = left > 0) {
        reply.n_events = splits ? count_fitting(reply.events, left) : left;
        left -= reply.n_events;
        reply.fragment = left > 0 || has_more;
        call_send(call, &reply.base);
        reply.events += reply.n_events;
    }
    arena_fini(&arena);
    watch_events_fini(events);
    events->is_fragmented = has_more && (sends || events->is_fragmented);
    return sends ? (uint64_t)header.revision : 0;
}

void watch_events_send_part(struct watch_events *events,
                            struct etcd_call *call,
                            int64_t id,
                            const struct response *response)
{
    end_revision(events, response->revision + 1);
    (void)send_events(events, call, id, true);
}

uint64_t
watch_events_send(struct watch_events *events, struct etcd_call *call, int64_t id)
{
    return send_events(events, call, id, false);
}
