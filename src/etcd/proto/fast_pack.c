/*
 * fast_pack.c - packs Range and Put responses and watch events directly, which is faster than
 * protobuf-c and yields the same bytes. The field numbers are those of etcd.proto.
 */
#include "etcd/proto/fast_pack.h"

#include "base/varint.h"
#include "etcd/proto/message.h"

enum {
    HAS_LENGTH = 2,         // the wire type
    FRAME_BYTES_MAX = 6,    // a tag and a length
    NUMBERS_BYTES_MAX = 64, // of a response, without its pairs
};

static inline uint8_t *put_field(uint8_t *to, unsigned tag, uint64_t value)
{
    *to++ = (uint8_t)tag;
    return varint_store(to, value);
}

static inline uint8_t *put_number(uint8_t *to, unsigned field, int64_t value)
{
    return value == 0 ? to : put_field(to, field << 3, (uint64_t)value);
}

static inline uint8_t *put_length(uint8_t *to, unsigned field, size_t bytes)
{
    return put_field(to, field << 3 | HAS_LENGTH, bytes);
}

static uint8_t *put_bytes(uint8_t *to, unsigned field, ProtobufCBinaryData bytes)
{
    return bytes.len == 0
               ? to
               : store_view(put_length(to, field, bytes.len), message_view(bytes));
}

/* The size of a tag and a varint. Protobuf omits a field that is 0. */
static inline size_t measure_number(int64_t value)
{
    return value == 0 ? 0 : 1 + varint_bytes((uint64_t)value);
}

static inline size_t measure_pair(const Pb__KeyValue *pair)
{
    return measure_number((int64_t)pair->key.len) + pair->key.len +
           measure_number(pair->create_revision) + measure_number(pair->mod_revision) +
           measure_number(pair->version) + measure_number((int64_t)pair->value.len) +
           pair->value.len + measure_number(pair->lease);
}

/* The size of a pair with its tag and length, which even an empty pair has. */
static size_t measure_field(const Pb__KeyValue *pair)
{
    size_t bytes = pair != nullptr ? measure_pair(pair) : 0;
    return pair != nullptr ? measure_number((int64_t)(bytes | 1)) + bytes : 0;
}

static uint8_t *put_pair(uint8_t *to, unsigned field, const Pb__KeyValue *pair)
{
    if (pair == nullptr) {
        return to;
    }
    to = put_length(to, field, measure_pair(pair));
    to = put_bytes(to, 1, pair->key);
    to = put_number(to, 2, pair->create_revision);
    to = put_number(to, 3, pair->mod_revision);
    to = put_number(to, 4, pair->version);
    to = put_bytes(to, 5, pair->value);
    return put_number(to, 6, pair->lease);
}

/* Reserves the whole response, and writes its header, whose length takes one byte. */
static uint8_t *begin(struct cs_buffer *out, const Pb__Header *header, size_t pairs_bytes)
{
    uint8_t *start = buffer_reserve(out, NUMBERS_BYTES_MAX + pairs_bytes);
    if (header == nullptr) {
        return start;
    }
    uint8_t *to = put_number(start + 2, 1, (int64_t)header->cluster_id);
    to = put_number(to, 2, (int64_t)header->member_id);
    to = put_number(to, 3, header->revision);
    to = put_number(to, 4, (int64_t)header->raft_term);
    (void)put_length(start, 1, (size_t)(to - start) - 2);
    return to;
}

static uint8_t *pack_range(struct cs_buffer *out, const Pb__RangeResponse *range)
{
    size_t bytes = 0;
    for (size_t i = 0; i < range->n_kvs; i++) {
        bytes += measure_field(range->kvs[i]);
    }
    uint8_t *to = begin(out, range->header, bytes);
    for (size_t i = 0; i < range->n_kvs; i++) {
        to = put_pair(to, 2, range->kvs[i]);
    }
    return put_number(put_number(to, 3, range->more != 0), 4, range->count);
}

static size_t measure_event(const Pb__Event *event)
{
    return measure_number((int32_t)event->type) + measure_field(event->kv) +
           measure_field(event->prev_kv);
}

/* pack_events() does not write these rare fields, so a response with one goes to protobuf-c. */
static bool has_only_events(const Pb__WatchResponse *reply)
{
    return !reply->created && !reply->canceled && reply->compact_revision == 0 &&
           (reply->cancel_reason == nullptr || reply->cancel_reason[0] == '\0');
}

static uint8_t *pack_events(struct cs_buffer *out, const Pb__WatchResponse *reply)
{
    size_t bytes = 0;
    for (size_t i = 0; i < reply->n_events; i++) {
        bytes += FRAME_BYTES_MAX + measure_event(reply->events[i]);
    }
    uint8_t *to = put_number(begin(out, reply->header, bytes), 2, reply->watch_id);
    to = put_number(to, 7, reply->fragment != 0);
    for (size_t i = 0; i < reply->n_events; i++) {
        const Pb__Event *event = reply->events[i];
        to =
            put_number(put_length(to, 11, measure_event(event)), 1, (int32_t)event->type);
        to = put_pair(put_pair(to, 2, event->kv), 3, event->prev_kv);
    }
    return to;
}

/* False: the message has no fast path, and the caller must use protobuf-c. */
bool fast_pack(struct cs_buffer *out, const ProtobufCMessage *message)
{
    const uint8_t *end = nullptr;
    if (message->descriptor == &pb__range_response__descriptor) {
        end = pack_range(out, (const Pb__RangeResponse *)message);
    } else if (message->descriptor == &pb__put_response__descriptor) {
        const Pb__PutResponse *put = (const Pb__PutResponse *)message;
        end = put_pair(begin(out, put->header, measure_field(put->prev_kv)), 2,
                       put->prev_kv);
    } else if (message->descriptor == &pb__watch_response__descriptor &&
               has_only_events((const Pb__WatchResponse *)message)) {
        end = pack_events(out, (const Pb__WatchResponse *)message);
    } else {
        return false;
    }
    out->bytes = (size_t)(end - out->data);
    return true;
}
