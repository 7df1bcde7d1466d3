/*
 * range_sender.c - sends a large response at the client's pace, so that the node holds about one
 * page of it. scan.c has measured its ranges; this second pass reads their pairs at the same
 * revision. The frame is the encoded response without those pairs, with a gap for each range.
 */
#include "etcd/api/range_sender.h"

#include "base/clock.h"
#include "base/limits/memory.h"
#include "base/limits/resources.h"

#include <inttypes.h>

enum {
    FETCHED_BYTES_MIN =
        4096,       // that one value counts for; it bounds the requests in flight
    RETRY_MS = 100, // after a refusal, so that other responses can free their memory
};

struct fetch {
    struct range_sender *sender;
    Pb__KeyValue *pair;
};

static void advance(struct etcd_call *call, void *context);

void range_sender_fini(struct range_sender *sender)
{
    buffer_fini(&sender->frame);
    buffer_fini(&sender->after);
    arena_fini(&sender->values);
}

/* ---- output ---- */

/* RangeStream sends each part as a message of its own. */
static void send_piece(struct etcd_call *call, Pb__RangeResponse *piece)
{
    Pb__RangeStreamResponse message = PB__RANGE_STREAM_RESPONSE__INIT;
    message.range_response = piece;
    call_send(call, &message.base);
}

/* Sends the frame up to `offset`, which is the next gap or its end. */
static void send_frame(struct etcd_call *call, struct range_sender *sender, size_t offset)
{
    size_t bytes = offset - sender->frame_sent_bytes;
    struct cs_buffer *out = bytes > 0 ? call_extend(call) : nullptr;
    if (out != nullptr) {
        buffer_append(out, sender->frame.data + sender->frame_sent_bytes, bytes);
    }
    sender->frame_sent_bytes = offset;
}

/*
 * The length is already announced, so other pairs than the measured ones would corrupt the message.
 */
static void fail_as_changed(struct etcd_call *call)
{
    call_end(call,
             OWN_FAILURE(INTERNAL, "the range has changed while it was sent, though "
                                   "its revision has not. Read it again"));
}

/* Sends these rows of the range, unless they differ from what the first pass has measured. */
static void
send_rows(struct etcd_call *call, struct range_sender *sender, size_t first, size_t count)
{
    const struct range_response *range = sender->scan->range_response;
    Pb__RangeResponse pairs = PB__RANGE_RESPONSE__INIT;
    bool is_first = sender->sent_count == 0;
    uint64_t bytes = 0;
    // Clients stop reading at their limit, so the last pairs come with the header (N6).
    if (sender->last_piece != nullptr &&
        sender->sent_count + count == range->late_count) {
        pairs = *sender->last_piece;
    }
    pairs.n_kvs = count;
    pairs.kvs = arena_reserve(&sender->values, count * sizeof(Pb__KeyValue *));
    for (size_t i = 0; i < count; i++) {
        pairs.kvs[i] = range_response_pair(range, first + i);
        bytes += chunked_pack_pair_bytes(range->format, pairs.kvs[i]);
    }
    sender->scan->step.rest_bytes -= bytes;
    sender->sent_bytes += bytes;
    sender->sent_count += count;
    if (sender->sent_count == range->late_count
            ? sender->sent_bytes != range->late_bytes
            : sender->sent_bytes >= range->late_bytes) {
        fail_as_changed(call);
    } else if (count > 0 && sender->last_piece != nullptr) {
        send_piece(call, &pairs);
    } else if (count > 0) {
        struct cs_buffer *out = call_extend(call);
        if (out != nullptr && range->deletion != nullptr) {
            chunked_pack_put_previous(out, range->format, &pairs, is_first);
        } else if (out != nullptr) {
            chunked_pack_put_pairs(out, range->format, &pairs, is_first);
        }
    }
    arena_fini(&sender->values);
    sender->batch_count = 0;
    sender->refused_ms = 0;
}

/*
 * True if the budget has no room for the page as JSON. The engine admits only its own copy of a
 * page, and JSON's stays until the client has read it. gRPC drops unsent reads instead. After a
 * warning, the call may have reserved its memory.
 */
static bool lacks_memory(const struct etcd_call *call,
                         const struct range_sender *sender,
                         uint64_t page_bytes)
{
    return call->sink->format == CHUNKED_PACK_JSON &&
           call->held_bytes <= sender->row_bytes &&
           !memory_allows((atomic_load(&call->etcd->scan_count) - 1) * page_bytes,
                          2 * page_bytes);
}

/*
 * True if the response can be used. A part has been sent, so the call cannot begin again: without
 * memory it retries for SCAN_WAIT_MS, and a lost revision is UNAVAILABLE, which clients retry.
 */
static bool check(struct etcd_call *call,
                  struct range_sender *sender,
                  const struct response *response)
{
    if (response->result.status == CS_OVERLOADED ||
        (response->result.status == CS_OK &&
         lacks_memory(call, sender, response->result.value.bytes))) {
        uint64_t now_ms = clock_now_ms();
        sender->refused_ms = sender->refused_ms != 0 ? sender->refused_ms : now_ms;
        sender->retry_ms = now_ms + RETRY_MS;
        if (now_ms - sender->refused_ms >= SCAN_WAIT_MS) {
            (void)limit_count_refusal(RESOURCE_TRANSFERS);
            call_end(call, FAILURE_OVERLOADED);
        }
        return false;
    }
    if (response->result.status == CS_CHANGES_LOST &&
        sender->scan->range_response->request->revision <= 0) {
        call_end(call, SCAN_FAILURE_LOST);
    }
    return call_check(call, response);
}

/* ---- a range in key order ---- */

static void
take_page(struct etcd_call *call, void *context, const struct response *response)
{
    struct range_sender *sender = context;
    struct range_response *range = sender->scan->range_response;
    struct key_result result = response->result;
    struct cs_view last_key;
    if (!check(call, sender, response)) {
        advance(call, sender);
        return;
    }
    result.items = result.value;
    range_response_add(range, &result, &last_key);
    sender->after.bytes = 0;
    buffer_append(&sender->after, last_key.data, last_key.bytes);
    uint64_t left_count = range->late_count - sender->sent_count;
    size_t count = range_response_row_count(range);
    if (count < left_count && !response->has_more) {
        fail_as_changed(call);
        return;
    }
    send_rows(call, sender, 0, count < left_count ? count : (size_t)left_count);
    range_response_clear(range);
    advance(call, sender);
}

static void ask_page(struct etcd_call *call, struct range_sender *sender)
{
    struct operation operation = range_response_operation(sender->scan->range_response);
    operation.listing.after = view_of_buffer(&sender->after);
    operation.listing.counts = false;
    scan_ask_again(call, sender->scan, operation, take_page, sender);
}

/* ---- a sorted range ---- */

/* Fills in one value. The batch is sent once it has all, because its rows must keep their order. */
static void
take_value(struct etcd_call *call, void *context, const struct response *response)
{
    const struct fetch *fetch = context;
    struct range_sender *sender = fetch->sender;
    if (check(call, sender, response)) {
        if (response->result.item_revision != (uint64_t)fetch->pair->mod_revision) {
            fail_as_changed(call);
        }
        fetch->pair->value.len = response->result.value.bytes;
        fetch->pair->value.data = arena_copy(&sender->values, response->result.value);
    }
    if (--sender->pending_count == 0 && sender->retry_ms == 0 && !call->has_ended) {
        send_rows(call, sender, (size_t)sender->sent_count, sender->batch_count);
    }
    advance(call, sender);
}

/* Asks for the values that the next page of rows lacks. A repeated page is never shorter. */
static void ask_values(struct etcd_call *call, struct range_sender *sender)
{
    const struct range_response *range = sender->scan->range_response;
    const uint64_t page_bytes = scan_page_bytes(call);
    size_t index = (size_t)sender->sent_count;
    const size_t end_min = index + sender->batch_count;
    for (uint64_t bytes = 0;
         (bytes < page_bytes || index < end_min) && index < range->late_count; index++) {
        Pb__KeyValue *pair = range_response_pair(range, index);
        bytes += chunked_pack_pair_bytes(CHUNKED_PACK_PROTOBUF, pair);
        if (pair->value.len > 0 && pair->value.data == nullptr) {
            struct fetch *fetch = arena_reserve(&sender->values, sizeof *fetch);
            const struct operation get = {.number = OP_GET,
                                          .key = message_view(pair->key)};
            *fetch = (struct fetch){sender, pair};
            bytes += pair->value.len < FETCHED_BYTES_MIN ? FETCHED_BYTES_MIN : 0;
            sender->pending_count++;
            scan_ask_again(call, sender->scan, get, take_value, fetch);
        }
    }
    sender->batch_count = index - (size_t)sender->sent_count;
}

/* ---- the response ---- */

/* Sends the frame up to the next large range, or else ends the call. */
static void begin_next_range(struct etcd_call *call, struct range_sender *sender)
{
    struct scan *scan = sender->scan;
    while (sender->next_index < scan->range_response_count) {
        scan->range_response = &scan->range_responses[sender->next_index++];
        if (scan->range_response->late_count > 0) {
            sender->sent_count = 0;
            sender->sent_bytes = 0;
            sender->after.bytes = 0;
            range_response_rewind(scan->range_response);
            send_frame(call, sender, sender->next_gap++->offset);
            return;
        }
    }
    if (sender->last_piece != nullptr && sender->sent_count == 0) { // it is the only one
        send_piece(call, sender->last_piece);
    }
    send_frame(call, sender, sender->frame.bytes);
    call_end(call, FAILURE_NONE);
}

/* The engine responds once the revision becomes too costly to keep for a slow client. */
static void
take_warning(struct etcd_call *call, void *context, const struct response *response)
{
    struct range_sender *sender = context;
    sender->is_warned = response->result.status == CS_OK;
    if (sender->is_paused) {
        call_pause(call, nullptr, nullptr);
        advance(call, sender);
    }
}

/*
 * True if the client has room for more. After the engine's warning that it cannot keep the
 * revision, the call reserves memory for the rest instead of waiting for the client.
 */
static bool may_read(struct etcd_call *call, const struct range_sender *sender)
{
    uint64_t bytes = sender->row_bytes + sender->scan->step.rest_bytes;
    return (sender->retry_ms == 0 || clock_now_ms() >= sender->retry_ms) &&
           ((sender->is_warned && call_try_hold(call, bytes)) ||
            !call->sink->is_full(call->sink));
}

/* Waits for a slow client. The first pause asks the engine to warn before it drops the revision. */
static bool maybe_pause(struct etcd_call *call, struct range_sender *sender)
{
    if (may_read(call, sender)) {
        sender->retry_ms = 0;
        return false;
    }
    sender->is_paused = true;
    call_pause(call, advance, sender);
    if (!sender->has_asked) {
        struct request request = {.command.op.number = OP_READY,
                                  .caller.scan = sender->scan->step};
        request.caller.scan.flags |= SCAN_RETRIES;
        sender->has_asked = true;
        (void)call_ask(call, &request, take_warning, sender);
    }
    return true;
}

static void advance(struct etcd_call *call, void *context)
{
    struct range_sender *sender = context;
    sender->is_paused = false;
    while (!call->has_ended && sender->pending_count == 0) {
        const struct range_response *range = sender->scan->range_response;
        if (sender->sent_count == range->late_count) {
            begin_next_range(call, sender);
        } else if (maybe_pause(call, sender)) {
            return;
        } else if (!range_response_is_sorted(range)) {
            ask_page(call, sender);
            return;
        } else {
            ask_values(call, sender);
            if (sender->pending_count == 0) {
                send_rows(call, sender, (size_t)sender->sent_count, sender->batch_count);
            }
        }
    }
}

/*
 * Gives the transport the total size, which precedes the message. False: the response is too large,
 * and the call has ended.
 */
static bool announce(struct etcd_call *call, uint64_t bytes)
{
    if (call->sink->format == CHUNKED_PACK_PROTOBUF &&
        bytes > LIMIT_ETCD_RESPONSE_BYTES) {
        call_fail(call, ETCD_RESOURCE_EXHAUSTED,
                  "consens: the response would have %" PRIu64 " MiB, and a gRPC message "
                  "holds less than 2 GiB. Set `limit` and read the keys in pages, or use "
                  "RangeStream",
                  bytes >> 20);
        return false;
    }
    counters_add(call, COUNT_SENT);
    call->sink->announce(call->sink, bytes);
    return true;
}

/*
 * Replies at once if no range was large. Otherwise it packs the frame, and starts the second pass.
 */
void range_sender_begin(struct etcd_call *call,
                        struct range_sender *sender,
                        struct scan *scan,
                        ProtobufCMessage *message)
{
    call->sink->is_read = !call->has_written;
    if (scan->step.id == 0 && !call->method->gives_stream) {
        call_reply(call, message);
        return;
    }
    struct chunked_pack_gap *gaps =
        arena_reserve(&call->arena, scan->range_response_count * sizeof *gaps);
    size_t gap_count = 0;
    uint64_t late_bytes = 0;
    uint64_t row_bytes = 0;
    for (size_t i = 0; i < scan->range_response_count; i++) {
        const struct range_response *range = &scan->range_responses[i];
        late_bytes += range->late_bytes;
        row_bytes += range_response_bytes(range);
        if (range->late_count > 0) {
            gaps[gap_count++] = (struct chunked_pack_gap){.range = range->response,
                                                          .deletion = range->deletion,
                                                          .bytes = range->late_bytes};
        }
    }
    *sender = (struct range_sender){.scan = scan, .next_gap = gaps};
    scan->step.rest_bytes = late_bytes;
    if (call->method->gives_stream) {
        sender->last_piece = (Pb__RangeResponse *)message;
    } else {
        chunked_pack_put_frame(&sender->frame, call->sink->format, message, gaps,
                               gap_count);
        if (!announce(call, sender->frame.bytes + late_bytes)) {
            return;
        }
    }
    sender->row_bytes = row_bytes + sender->frame.bytes + call->arena.bytes;
    call_count(call, sender->row_bytes);
    begin_next_range(call, sender);
    advance(call, sender);
}
