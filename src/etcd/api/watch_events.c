/*
 * watch_events.c - buffers the changes of one watch in their compact native form, and converts them
 * to etcd's events only to send them. Clients resume by revision, so a response has whole revisions
 * or is marked as a fragment.
 */
#include "etcd/api/watch_events.h"

#include "base/check.h"
#include "etcd/api/keys.h"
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

/* Records where a revision's items end, because the event of a deletion needs its revision. */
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

struct reader {
    const struct watch_events *events;
    struct cs_view rest;
    size_t taken_count;
    size_t end_at; // in `revisions`, of that of the next item or an earlier one
};

static struct revision_end end_at(const struct watch_events *events, size_t at)
{
    struct revision_end end;
    CHECK(at < events->revisions.bytes);
    memcpy(&end, events->revisions.data + at, sizeof end);
    return end;
}

/* Converts the next item that the filters leave. NULL: there is none. */
static Pb__Event *read_event(struct reader *reader, struct arena *arena)
{
    const struct watch_events *events = reader->events;
    while (reader->taken_count < events->item_count) {
        while (end_at(events, reader->end_at).item_count <= reader->taken_count) {
            reader->end_at += sizeof(struct revision_end);
        }
        const struct response_item item = take_item(&reader->rest);
        reader->taken_count++;
        if (item.reason == REASON_WRITTEN ? !events->omits_puts
                                          : !events->omits_deletes) {
            struct event *event = arena_alloc(arena, sizeof *event);
            convert(&item, end_at(events, reader->end_at).revision, event);
            return &event->message;
        }
    }
    return NULL;
}

/*
 * Fills in the reply's events, and returns true if others are left for the next fragment. Converted
 * events are many times larger than small items, so only those of one message exist at a time.
 */
static bool read_events(struct reader *reader,
                        bool splits,
                        struct arena *arena,
                        Pb__WatchResponse *reply)
{
    enum { FRAMING_BYTES = 5 }; // an event's tag and length
    size_t count_max = reader->events->item_count - reader->taken_count;
    size_t bytes = 0;
    reply->events = (Pb__Event **)arena_alloc(arena, count_max * sizeof(Pb__Event *));
    reply->n_events = 0;
    struct reader next = *reader;
    for (Pb__Event *event = NULL; (event = read_event(&next, arena)) != NULL;
         *reader = next) {
        bytes += splits ? FRAMING_BYTES + pb__event__get_packed_size(event) : 0;
        if (bytes > LIMIT_ETCD_REQUEST_BYTES && reply->n_events > 0) {
            return true;
        }
        reply->events[reply->n_events++] = event;
    }
    return false;
}

/*
 * Sends and frees all events, in fragments if allowed. `has_more`: the last revision goes on.
 * Returns the last revision, or 0 if it has sent nothing.
 */
static uint64_t send_events(struct watch_events *events,
                            struct etcd_call *call,
                            int64_t id,
                            bool has_more)
{
    struct reader reader = {.events = events, .rest = view_of_buffer(&events->items)};
    Pb__Header header = call->header;
    // Not the node's revision: some clients resume after that of the header.
    header.revision =
        (int64_t)end_at(events, events->revisions.bytes - sizeof(struct revision_end))
            .revision;
    Pb__WatchResponse reply = watch_response_empty();
    reply.header = &header;
    reply.watch_id = id;
    const bool splits = events->may_fragment || events->is_fragmented || has_more;
    bool sends = false;
    for (bool is_due = true; is_due;) {
        struct arena arena = {0};
        is_due = read_events(&reader, splits, &arena, &reply);
        reply.fragment = is_due || has_more;
        // The filters may leave nothing of the last part, but clients wait for it.
        if (reply.n_events > 0 || (events->is_fragmented && !has_more)) {
            sends = true;
            call_send(call, &reply.base);
        }
        arena_fini(&arena);
    }
    watch_events_fini(events);
    events->is_fragmented = has_more && (sends || events->is_fragmented);
    return sends ? (uint64_t)header.revision : 0;
}

/* Sends a fragment. The response names the last complete revision, so this is the next one. */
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
