/*
 * watch_events.c - buffers the changes of one watch in their compact native form, and converts them
 * to etcd's events only to send them. Clients resume by revision, so a response has whole revisions
 * or is marked as a fragment.
 */
#include "etcd/api/watch_events.h"

#include "base/check.h"
#include "base/limits/memo.h"
#include "etcd/api/keys.h"
#include "etcd/proto/json.h"
#include "protocol/wire/client_response.h"

// Items up to this size need no fragments: as events they are less than three times as large.
// Larger ones take a turn of the engine for each watcher, so they would rarely meet in the cache.
enum { SHARED_BYTES_MAX = LIMIT_ETCD_REQUEST_BYTES / 6 };

// No item begins with this byte. The revision of the next deletions follows it.
enum { REVISION_MARK = 0xc1, MARK_BYTES = 1 + sizeof(uint64_t) };

struct event {
    Pb__Event message;
    Pb__KeyValue pair;
    Pb__KeyValue previous;
};

void watch_events_fini(struct watch_events *events)
{
    buffer_fini(&events->items);
    events->item_count = 0;
}

size_t watch_events_add(struct watch_events *events, const struct response *response)
{
    const size_t bytes = MARK_BYTES + response->result.value.bytes;
    uint8_t *to = buffer_extend(&events->items, bytes);
    // A part names the last complete revision.
    events->revision = response->revision + (response->has_more ? 1 : 0);
    events->item_count += response->list_count;
    *to = REVISION_MARK;
    store_u64(to + 1, events->revision);
    store_view(to + MARK_BYTES, response->result.value);
    return bytes;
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
    uint64_t revision;   // of the last mark
    struct cs_view item; // of the last event
};

/* Converts the next item that the filters leave. NULL: there is none. */
static Pb__Event *read_event(struct reader *reader, struct arena *arena)
{
    const struct watch_events *events = reader->events;
    while (reader->taken_count < events->item_count) {
        while (reader->rest.data[0] == REVISION_MARK) {
            reader->revision = load_u64(reader->rest.data + 1);
            reader->rest =
                view_of(reader->rest.data + MARK_BYTES, reader->rest.bytes - MARK_BYTES);
        }
        const struct cs_view from = reader->rest;
        const struct response_item item = take_item(&reader->rest);
        reader->taken_count++;
        if (item.reason == REASON_WRITTEN ? !events->omits_puts
                                          : !events->omits_deletes) {
            struct event *event = arena_alloc(arena, sizeof *event);
            convert(&item, reader->revision, event);
            reader->item = view_of(from.data, from.bytes - reader->rest.bytes);
            return &event->message;
        }
    }
    return nullptr;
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
    for (Pb__Event *event = nullptr; (event = read_event(&next, arena)) != nullptr;
         *reader = next) {
        bytes += splits ? FRAMING_BYTES + pb__event__get_packed_size(event) : 0;
        if (bytes > LIMIT_ETCD_REQUEST_BYTES && reply->n_events > 0) {
            return true;
        }
        reply->events[reply->n_events++] = event;
    }
    return false;
}

/* Encodes a response that has only the events, or nothing if the filters leave none. */
static void
encode(struct reader *reader, enum chunked_pack_format format, struct cs_buffer *out)
{
    Pb__WatchResponse reply = watch_response_empty();
    struct arena arena = {};
    (void)read_events(reader, false, &arena, &reply);
    if (reply.n_events > 0 && format == CHUNKED_PACK_JSON) {
        json_put_message(&(struct json){.out = out}, nullptr, &reply.base);
    } else if (reply.n_events > 0) {
        message_pack(out, &reply.base);
    }
    arena_fini(&arena);
}

/* Sends the watch's own header and id with events that equal watches share (K15). False: none. */
static bool
send_shared(struct reader *reader, struct etcd_call *call, const Pb__WatchResponse *reply)
{
    const struct watch_events *events = reader->events;
    const uint64_t form[] = {events->revision, events->items.bytes, call->sink->format,
                             events->omits_puts, events->omits_deletes};
    const struct memo_key key = {view_of(form, sizeof form), reader->rest};
    struct cs_view encoded = memo_find(call_memo(call), &key);
    struct cs_buffer own = {};
    if (encoded.data == nullptr) {
        encode(reader, call->sink->format, &own);
        encoded = view_of_buffer(&own);
        memo_add(call_memo(call), &key, encoded);
    }
    if (encoded.bytes > 0) {
        call->sink->tail = encoded;
        call_send(call, &reply->base);
        call->sink->tail = view_of(nullptr, 0);
    }
    buffer_fini(&own);
    return encoded.bytes > 0;
}

uint64_t watch_events_send(struct watch_events *events,
                           struct etcd_call *call,
                           int64_t id,
                           bool has_more)
{
    struct reader reader = {.events = events,
                            .rest = view_of_buffer(&events->items),
                            .revision = events->revision};
    Pb__Header header = call->header;
    // Not the node's revision: some clients resume after that of the header.
    header.revision = (int64_t)events->revision;
    Pb__WatchResponse reply = watch_response_empty();
    reply.header = &header;
    reply.watch_id = id;
    const bool splits = events->may_fragment || events->is_fragmented || has_more;
    const bool is_shared =
        !has_more && !events->is_fragmented && events->items.bytes <= SHARED_BYTES_MAX;
    bool sends = is_shared && send_shared(&reader, call, &reply);
    for (bool is_due = !is_shared; is_due;) {
        struct arena arena = {};
        is_due = read_events(&reader, splits, &arena, &reply);
        reply.fragment = is_due || has_more;
        // The last fragment needs an event (N6), and the filters may leave none of the next parts.
        reply.n_events -= has_more && !is_due && reply.n_events > 0 ? 1 : 0;
        if (reply.n_events > 0) {
            sends = true;
            call_send(call, &reply.base);
        }
        arena_fini(&arena);
    }
    struct cs_buffer kept = {};
    if (has_more && reader.item.bytes > 0) {
        buffer_append(&kept, reader.item.data, reader.item.bytes);
    }
    buffer_fini(&events->items);
    events->items = kept;
    events->item_count = kept.bytes > 0 ? 1 : 0;
    events->is_fragmented = has_more && (sends || events->is_fragmented);
    return sends ? (uint64_t)header.revision : 0;
}
