/*
 * watch.c - the Watch stream. Each of its watches is a native watch on the stream's own link.
 *
 * The stream handles one request at a time, so responses have the order of the requests. The engine
 * confirms a watch with a first sync, and its further syncs drive `progress_notify`: they come
 * every 5 s while the revision rises, or at the configured interval. Without that option, the watch
 * is quiet.
 *
 * Go's client loses responses that come between the fragments of a revision. The engine sends no
 * events of other watches there (V7), and responses without events wait in the stream.
 */
#include "base/alloc.h"
#include "base/check.h"
#include "base/clock.h"
#include "base/limits/memory.h"
#include "base/tree.h"
#include "etcd/api/handlers.h"
#include "etcd/api/keys.h"
#include "etcd/api/watch_events.h"

#include <stdlib.h>

enum {
    NO_WATCH_ID = -1, // of a refusal, and of the progress of all watches
    BATCH_BYTES =
        256 * 1024, // revisions that are at hand share a response up to this size
    COUNTED_BYTES_MIN = 4096, // a smaller batch is not worth an atomic operation
    WHOLE_BYTES_MAX =
        64 * 1024 * 1024, // a larger revision is sent in fragments, asked or not
    // Likewise above this share of the free memory: several watches may pack it at the same time.
    WHOLE_SHARE = 24,
    // Between notifications while the revision stays. Syncs are 15 s apart, so at most 10 minutes.
    QUIET_NOTIFY_MS = 9 * 60 * 1000 + 30 * 1000,
};

struct watch {
    RB_ENTRY(watch) links;
    int64_t id; // until it is created, 0 asks for any
    uint32_t ticket;
    bool is_created;
    bool notifies;
    bool has_sent_events;   // since its last sync
    uint64_t sent_revision; // this and the next: of its last response
    uint64_t sent_ms;
    struct watch_events events;
};

RB_HEAD(watch_tree, watch);

struct waiting { // a response without events; its reason follows, with a zero byte
    Pb__WatchResponse reply;
    Pb__Header header;
    size_t reason_bytes;
};

struct stream {
    struct watch_tree watches; // the created ones
    uint32_t count;
    int64_t next_id;
    struct watch *awaited;     // the current request creates or cancels it
    struct watch *batching;    // it has complete revisions that are not sent yet
    struct watch *fragmenting; // it has sent a part of a revision
    struct cs_buffer waiting;  // for the last fragment
    const char *refusal;       // of the current request
    uint64_t held_bytes;       // by the events of all watches
    bool has_input_ended;
    bool may_be_resumed; // its last watch came just after this node had ended a stream
};

static int compare(const struct watch *left, const struct watch *right)
{
    return (left->id > right->id) - (left->id < right->id);
}

TREE_DEFINE(watch_tree, watch, links, compare);

static struct watch *find(struct stream *stream, int64_t id)
{
    struct watch wanted = {.id = id};
    return RB_FIND(watch_tree, &stream->watches, &wanted);
}

/* Lets the transport deliver the stream's next request. */
static void finish_request(struct etcd_call *call)
{
    struct stream *stream = call->state;
    stream->awaited = nullptr;
    call->is_busy = false;
}

static void forget(struct etcd_call *call, struct watch *watch)
{
    struct stream *stream = call->state;
    if (watch == stream->awaited) {
        finish_request(call);
    }
    if (watch->is_created) {
        (void)RB_REMOVE(watch_tree, &stream->watches, watch);
        stream->count--;
    }
    stream->held_bytes -= watch->events.items.bytes;
    watch_events_fini(&watch->events);
    free(watch);
}

/* ---- responses ---- */

/*
 * Charges the buffered events to the memory budget. Without room the stream ends with UNAVAILABLE,
 * because clients would give up their watches after call_hold()'s error.
 */
static void hold(struct etcd_call *call)
{
    const struct stream *stream = call->state;
    if (!call_try_hold(call, stream->held_bytes)) {
        call_end(call,
                 OWN_FAILURE(UNAVAILABLE,
                             "this node has no memory for the events of this stream. "
                             "Watch again from the last revision that you received"));
    }
}

static void send_batch(struct etcd_call *call)
{
    struct stream *stream = call->state;
    struct watch *watch = stream->batching;
    if (watch == nullptr) {
        return;
    }
    stream->batching = nullptr;
    stream->held_bytes -= watch->events.items.bytes;
    uint64_t revision = watch_events_send(&watch->events, call, watch->id, false);
    if (revision != 0 && watch->notifies) {
        watch->has_sent_events = true;
        watch->sent_revision = revision;
        watch->sent_ms = clock_now_ms();
    }
    hold(call);
}

/* Sends a response without events, after the events that precede it. */
static void
respond(struct etcd_call *call, int64_t id, uint64_t revision, Pb__WatchResponse reply)
{
    struct stream *stream = call->state;
    Pb__Header header = call->header;
    send_batch(call);
    header.revision = (int64_t)revision;
    reply.header = &header;
    reply.watch_id = id;
    if (stream->fragmenting == nullptr) {
        call_send(call, &reply.base);
        return;
    }
    const char *reason = reply.cancel_reason != nullptr ? reply.cancel_reason : "";
    const struct waiting waiting = {reply, header, strlen(reason) + 1};
    buffer_append(&stream->waiting, &waiting, sizeof waiting);
    buffer_append(&stream->waiting, reason, waiting.reason_bytes);
    stream->held_bytes += sizeof waiting + waiting.reason_bytes;
    hold(call);
}

/* Sends the responses that had to wait for the last fragment of a revision. */
static void end_fragments(struct etcd_call *call)
{
    struct stream *stream = call->state;
    struct waiting waiting;
    stream->fragmenting = nullptr;
    for (size_t at = 0; at < stream->waiting.bytes;
         at += sizeof waiting + waiting.reason_bytes) {
        memcpy(&waiting, stream->waiting.data + at, sizeof waiting);
        waiting.reply.header = &waiting.header;
        waiting.reply.cancel_reason = (char *)stream->waiting.data + at + sizeof waiting;
        call_send(call, &waiting.reply.base);
    }
    stream->held_bytes -= stream->waiting.bytes;
    buffer_fini(&stream->waiting);
}

static void send_progress(struct etcd_call *call, int64_t id, uint64_t revision)
{
    respond(call, id, revision, watch_response_empty());
}

/* etcd refuses a watch with both `created` and `canceled`. The stream's other watches go on. */
static void send_refusal(struct etcd_call *call, const char *reason)
{
    Pb__WatchResponse reply = watch_response_empty();
    reply.created = true;
    reply.canceled = true;
    reply.cancel_reason = (char *)message_bytes(view_of_text(reason)).data;
    respond(call, NO_WATCH_ID, (uint64_t)call->header.revision, reply);
}

/*
 * Go's client resumes its watches on another node after any code 14 but "no leader", which it
 * passes on to the program. Only a stream with `hasleader` has asked for that. But a node
 * without a quorum cannot know whether the others serve, so the client of a running stream first
 * gets time to look for one. It picks a node at random, and may come back here a few times.
 */
static void end_stream(struct etcd_call *call, const struct response *response)
{
    enum { RESUMING_MS = 1000 };
    const struct stream *stream = call->state;
    enum cs_status status = response->result.status;
    bool may_resume = call->sink->format != CHUNKED_PACK_JSON &&
                      (call->was_admitted || stream->may_be_resumed);
    if (call->was_admitted) {
        call->etcd->resuming_until_ms = clock_now_ms() + RESUMING_MS;
    }
    send_batch(call);
    if (status == CS_STOPPING || status == CS_NO_LEADER || !status_is_retryable(status)) {
        call_refuse(call, response);
    } else if (status == CS_NO_QUORUM && call->needs_leader) {
        call_end(call, may_resume ? FAILURE_CUT_OFF : FAILURE_NO_LEADER);
    } else {
        call_end(call, FAILURE_TIMED_OUT);
    }
}

/* ---- the engine's responses to a watch ---- */

/*
 * Assigns the watch's id, and reports it as created. Without a start revision, the watch begins
 * right after the revision of this response.
 */
static void confirm(struct etcd_call *call, struct watch *watch)
{
    struct stream *stream = call->state;
    if (watch->id == 0) {
        while (find(stream, stream->next_id) != nullptr) {
            stream->next_id++;
        }
        watch->id = stream->next_id++;
    }
    (void)RB_INSERT(watch_tree, &stream->watches, watch);
    stream->count++;
    watch->is_created = true;
    watch->sent_revision = (uint64_t)call->header.revision;
    watch->sent_ms = clock_now_ms();
    Pb__WatchResponse reply = watch_response_empty();
    reply.created = true;
    respond(call, watch->id, watch->sent_revision, reply);
    finish_request(call);
}

/*
 * Batches complete revisions into one response. An incomplete one is collected, because clients
 * resume by revision, unless the client accepts fragments or it grows too large.
 */
static void
take_changes(struct etcd_call *call, struct watch *watch, const struct response *response)
{
    struct stream *stream = call->state;
    if (stream->batching != watch || response->has_more ||
        watch->events.items.bytes + response->result.value.bytes > BATCH_BYTES) {
        send_batch(call);
    }
    stream->held_bytes += watch_events_add(&watch->events, response);
    if (!response->has_more) {
        stream->batching = watch;
        if (stream->fragmenting == watch) {
            send_batch(call);
            end_fragments(call);
        } else if (watch->events.items.bytes >= BATCH_BYTES) {
            send_batch(call); // or a stream that is not read would take another message
        } else if (stream->held_bytes >= COUNTED_BYTES_MIN) {
            call_count(call, stream->held_bytes);
        }
        return;
    }
    const size_t bytes = watch->events.items.bytes;
    if (watch->events.may_fragment || stream->fragmenting == watch ||
        bytes > WHOLE_BYTES_MAX || bytes > memory_room(MEMORY_TRANSFERS) / WHOLE_SHARE) {
        stream->fragmenting = watch;
        (void)watch_events_send(&watch->events, call, watch->id, true);
        stream->held_bytes -= bytes - watch->events.items.bytes;
    }
    hold(call);
}

/*
 * Sends a progress notification. With a configured interval it is due after each one without
 * events, as in etcd; otherwise once the revision has risen, or after QUIET_NOTIFY_MS.
 */
static void maybe_notify(struct etcd_call *call, struct watch *watch, uint64_t revision)
{
    send_batch(call);
    uint64_t now_ms = clock_now_ms();
    bool is_due = call->etcd->settings->progress_interval_ms > 0
                      ? !watch->has_sent_events
                      : revision > watch->sent_revision ||
                            now_ms - watch->sent_ms >= QUIET_NOTIFY_MS;
    watch->has_sent_events = false;
    if (is_due) {
        watch->sent_revision = revision;
        watch->sent_ms = now_ms;
        send_progress(call, watch->id, revision);
    }
}

/* NULL unless the response denies a right, or a credential that this stream never had accepted. */
static const char *find_denial(const struct etcd_call *call,
                               const struct response *response)
{
    struct error storage = {};
    return response->result.status == CS_OK
               ? nullptr
               : call_cancel_reason(call, call_failure_of(call, response, &storage));
}

/*
 * Handles the end of a native watch. A cause that concerns only this watch leaves the stream open.
 */
static void
take_end(struct etcd_call *call, struct watch *watch, const struct response *response)
{
    struct stream *stream = call->state;
    enum cs_status status = response->result.status;
    const char *denial = find_denial(call, response);
    Pb__WatchResponse reply = watch_response_empty();
    reply.canceled = true;
    if (stream->fragmenting == watch) { // its end precedes the waiting responses (N6)
        stream->fragmenting = nullptr;
    }
    if (status == CS_OK) {
        respond(call, watch->id, (uint64_t)call->header.revision, reply);
    } else if (status == CS_CHANGES_LOST) {
        if (!watch->is_created) {
            confirm(call, watch);
        }
        reply.compact_revision = (int64_t)response->oldest_revision;
        respond(call, watch->id, 0, reply);              // etcd sends no revision with it
    } else if (denial != nullptr && watch->is_created) { // its account has lost the right
        reply.cancel_reason = (char *)message_bytes(view_of_text(denial)).data;
        respond(call, watch->id, (uint64_t)call->header.revision, reply);
    } else if (denial != nullptr) {
        send_refusal(call, denial);
    } else if (status == CS_OVERLOADED && !watch->is_created) {
        struct error reason = {};
        (void)error_set(&reason,
                        "rpc error: code = ResourceExhausted desc = etcdserver: too many "
                        "requests: %.*s",
                        (int)response->detail.bytes, (const char *)response->detail.data);
        send_refusal(call, reason.text);
    } else {
        end_stream(call, response);
    }
    if (stream->fragmenting == nullptr) {
        end_fragments(call);
    }
    forget(call, watch);
}

static void take(struct etcd_call *call, void *context, const struct response *response)
{
    struct watch *watch = context;
    if (response->event == WATCH_EVENT_NONE) {
        take_end(call, watch, response);
    } else if (!watch->is_created) {
        confirm(call, watch);
    } else if (response->event == WATCH_EVENT_CHANGES) {
        take_changes(call, watch, response);
    } else if (watch->notifies) {
        maybe_notify(call, watch, response->revision);
    }
}

/* ---- requests ---- */

static bool is_empty_range(const Pb__WatchCreate *create)
{
    const struct key_range range = {message_view(create->key),
                                    message_view(create->range_end)};
    return range.end.bytes > 0 && !range_is_endless(range) &&
           view_compare(range.key, range.end) >= 0;
}

static const char *find_refusal(struct stream *stream, const Pb__WatchCreate *create)
{
    if (create->start_revision < 0) {
        return FAILURE_COMPACTED.text;
    }
    if (is_empty_range(create)) {
        return "mvcc: watcher range is empty";
    }
    if (create->watch_id != 0 && find(stream, create->watch_id) != nullptr) {
        return "mvcc: duplicate watch ID provided on the WatchStream";
    }
    return nullptr;
}

static void
finish_refusal(struct etcd_call *call, void *context, const struct response *response)
{
    const struct stream *stream = call->state;
    (void)context;
    if (response->result.status == CS_OK) {
        send_refusal(call, stream->refusal);
    } else {
        end_stream(call, response);
    }
    finish_request(call);
}

static struct watch *watch_new(const Pb__WatchCreate *create)
{
    struct watch *watch = alloc_zeroed(1, sizeof *watch);
    watch->id = create->watch_id;
    watch->notifies = create->progress_notify;
    watch->events.may_fragment = create->fragment;
    for (size_t i = 0; i < create->n_filters; i++) {
        watch->events.omits_puts |= create->filters[i] == PB__WATCH_CREATE__FILTER__NOPUT;
        watch->events.omits_deletes |=
            create->filters[i] == PB__WATCH_CREATE__FILTER__NODELETE;
    }
    return watch;
}

static void create_watch(struct etcd_call *call, const Pb__WatchCreate *create)
{
    struct stream *stream = call->state;
    call->is_busy = true;
    stream->refusal = find_refusal(stream, create);
    if (stream->refusal != nullptr) {
        struct request request = {.command.op.number = OP_CLUSTER}; // for the header
        (void)call_ask(call, &request, finish_refusal, nullptr);
        return;
    }
    struct arena arena = {};
    struct key_range range = keys_range_of(create->key, create->range_end, &arena);
    bool has_start = create->start_revision > 0;
    struct request request = {
        .command.op = {.number = OP_WATCH,
                       .key = range.key,
                       .end = range.end,
                       .flags = create->prev_kv ? OPERATION_PREV_ITEM : 0},
        .watching = {.has_since = has_start,
                     .since = has_start ? (uint64_t)create->start_revision - 1 : 0,
                     .is_exact = range.end.bytes == 0,
                     .is_quiet = !create->progress_notify}};
    stream->awaited = watch_new(create);
    stream->awaited->ticket = call_ask(call, &request, take, stream->awaited);
    arena_fini(&arena);
}

/* Like etcd, this ignores an unknown id. */
static void cancel_watch(struct etcd_call *call, int64_t id)
{
    struct stream *stream = call->state;
    stream->awaited = find(stream, id);
    if (stream->awaited != nullptr) {
        call->is_busy = true;
        call_cancel(call, stream->awaited->ticket);
    }
}

/* Like etcd, this drops the request if a watch is behind or ahead. Clients ask again. */
static void
finish_progress(struct etcd_call *call, void *context, const struct response *response)
{
    enum cs_status status = response->result.status;
    (void)context;
    if (status == CS_OK) {
        send_progress(call, NO_WATCH_ID, response->revision);
    } else if (status != CS_TIMED_OUT && status != CS_FUTURE_REVISION &&
               status != CS_OVERLOADED && find_denial(call, response) == nullptr) {
        end_stream(call, response);
    }
    finish_request(call);
}

static void receive(struct etcd_call *call, const ProtobufCMessage *message)
{
    const Pb__WatchRequest *request = (const Pb__WatchRequest *)message;
    CHECK(!call->is_busy);
    if (call->sink->refusal != nullptr) {
        if (request->kind_case == PB__WATCH_REQUEST__KIND_CREATE_REQUEST) {
            send_refusal(call, call->sink->refusal);
        }
    } else if (request->kind_case == PB__WATCH_REQUEST__KIND_CREATE_REQUEST) {
        ((struct stream *)call->state)->may_be_resumed =
            clock_now_ms() < call->etcd->resuming_until_ms;
        create_watch(call, request->create_request);
    } else if (request->kind_case == PB__WATCH_REQUEST__KIND_CANCEL_REQUEST) {
        cancel_watch(call, request->cancel_request->watch_id);
    } else if (request->kind_case == PB__WATCH_REQUEST__KIND_PROGRESS_REQUEST) {
        struct request progress = {.command.op.number = OP_PROGRESS};
        call->is_busy = true;
        (void)call_ask(call, &progress, finish_progress, nullptr);
    }
}

/*
 * Sends the batch once no further event is ready. It also ends a stream without watches or further
 * input, which etcd leaves open: here it would use up one of the connection's streams.
 */
static void drain(struct etcd_call *call)
{
    const struct stream *stream = call->state;
    send_batch(call);
    if (stream->has_input_ended && stream->count == 0 && !call->is_busy) {
        call_end(call, FAILURE_NONE);
    }
}

static void end_input(struct etcd_call *call)
{
    struct stream *stream = call->state;
    stream->has_input_ended = true;
    drain(call);
}

static void close_stream(struct etcd_call *call)
{
    struct stream *stream = call->state;
    if (stream->awaited != nullptr && !stream->awaited->is_created) {
        forget(call, stream->awaited);
    }
    for (struct watch *watch = RB_MIN(watch_tree, &stream->watches); watch != nullptr;) {
        struct watch *next = RB_NEXT(watch_tree, &stream->watches, watch);
        forget(call, watch);
        watch = next;
    }
    buffer_fini(&stream->waiting);
}

const struct etcd_handler etcd_watch_handler = {.state_bytes = sizeof(struct stream),
                                                .receive = receive,
                                                .end_input = end_input,
                                                .drain = drain,
                                                .close = close_stream};
