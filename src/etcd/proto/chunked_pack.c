/*
 * chunked_pack.c - encodes a response that is too large to hold at once. Its frame is the message
 * without the pairs of its large ranges, which are sent later into the frame's gaps. Lengths
 * precede the data, so every size computed here must be exact.
 */
#include "etcd/proto/chunked_pack.h"

#include "base/check.h"
#include "base/varint.h"
#include "etcd/proto/json.h"

/* ---- protobuf ---- */

enum { RESPONSES_FIELD = 3, LENGTH_DELIMITED = 2 };

struct gaps { // those that a walk of the message has not reached yet
    struct chunked_pack_gap *next;
    const struct chunked_pack_gap *end;
};

/* Returns the next gap and passes it, if it belongs to this message; otherwise NULL. */
static struct chunked_pack_gap *take_gap(struct gaps *gaps,
                                         const ProtobufCMessage *message)
{
    if (gaps->next == gaps->end) {
        return nullptr;
    }
    const struct chunked_pack_gap *gap = gaps->next;
    return message ==
                   (gap->deletion != nullptr ? &gap->deletion->base : &gap->range->base)
               ? gaps->next++
               : nullptr;
}

/* The size of a field that holds a message of this size. */
static uint64_t field_bytes(uint64_t bytes)
{
    return 1 + varint_bytes(bytes) + bytes;
}

static void put_field_head(struct cs_buffer *out, unsigned field, uint64_t bytes)
{
    *buffer_extend(out, 1) = (uint8_t)(field << 3 | LENGTH_DELIMITED);
    (void)varint_store(buffer_extend(out, varint_bytes(bytes)), bytes);
}

/* The part of a txn that protobuf-c can pack. The lengths of its steps must include their gaps. */
static Pb__TxnResponse without_steps(const Pb__TxnResponse *txn)
{
    Pb__TxnResponse head = *txn;
    head.n_responses = 0;
    return head;
}

/* The pairs lie between the header and the other fields, so these are packed separately. */
static void
put_range(struct cs_buffer *out, const Pb__RangeResponse *range, struct gaps *gaps)
{
    struct chunked_pack_gap *gap = take_gap(gaps, &range->base);
    Pb__RangeResponse rest = *range;
    if (gap != nullptr) {
        Pb__RangeResponse head = PB__RANGE_RESPONSE__INIT;
        head.header = range->header; // cppcheck-suppress unreadVariable
        rest.header = nullptr;       // cppcheck-suppress unreadVariable
        message_pack(out, &head.base);
        gap->offset = out->bytes;
    }
    message_pack(out, &rest.base);
}

/* A range, a put or a deletion. The pairs of a deletion are its last field. */
static void
put_leaf(struct cs_buffer *out, const ProtobufCMessage *message, struct gaps *gaps)
{
    if (message->descriptor == &pb__range_response__descriptor) {
        put_range(out, (const Pb__RangeResponse *)message, gaps);
        return;
    }
    struct chunked_pack_gap *gap = take_gap(gaps, message);
    message_pack(out, message);
    if (gap != nullptr) {
        gap->offset = out->bytes;
    }
}

static const ProtobufCMessage *leaf_of(const Pb__StepResult *step)
{
    return step->kind_case == PB__STEP_RESULT__KIND_RESPONSE_RANGE
               ? &step->response_range->base
           : step->kind_case == PB__STEP_RESULT__KIND_RESPONSE_PUT
               ? &step->response_put->base
               : &step->response_delete_range->base;
}

// A response is nested as deeply as its request. NOLINTBEGIN(misc-no-recursion)

/* The size of the message in a step, with its gaps. */
static uint64_t measure_step(const Pb__StepResult *step, struct gaps *gaps)
{
    if (step->kind_case != PB__STEP_RESULT__KIND_RESPONSE_TXN) {
        const struct chunked_pack_gap *gap = take_gap(gaps, leaf_of(step));
        return protobuf_c_message_get_packed_size(leaf_of(step)) +
               (gap != nullptr ? gap->bytes : 0);
    }
    const Pb__TxnResponse *txn = step->response_txn;
    const Pb__TxnResponse head = without_steps(txn);
    uint64_t bytes = protobuf_c_message_get_packed_size(&head.base);
    for (size_t i = 0; i < txn->n_responses; i++) {
        bytes += field_bytes(field_bytes(measure_step(txn->responses[i], gaps)));
    }
    return bytes;
}

static void put_txn(struct cs_buffer *out, const Pb__TxnResponse *txn, struct gaps *gaps)
{
    const Pb__TxnResponse head = without_steps(txn);
    message_pack(out, &head.base);
    for (size_t i = 0; i < txn->n_responses; i++) {
        const Pb__StepResult *step = txn->responses[i];
        struct gaps ahead = *gaps;
        uint64_t bytes = measure_step(step, &ahead);
        put_field_head(out, RESPONSES_FIELD, field_bytes(bytes));
        put_field_head(out, (unsigned)step->kind_case, bytes);
        if (step->kind_case != PB__STEP_RESULT__KIND_RESPONSE_TXN) {
            put_leaf(out, leaf_of(step), gaps);
        } else {
            put_txn(out, step->response_txn, gaps);
        }
    }
}

// NOLINTEND(misc-no-recursion)

/* ---- JSON: each pair has a bracket or a comma before it ---- */

#define NAME_BYTES(name) (sizeof(",\"" name "\":\"\"") - 1)

/* The size of a number's JSON field. A zero is omitted. */
static uint64_t number_bytes(size_t name_bytes, int64_t number)
{
    uint64_t bytes = number == 0 ? 0 : name_bytes + (number < 0 ? 1 : 0);
    for (; number != 0; number /= 10) {
        bytes++;
    }
    return bytes;
}

static uint64_t base64_bytes(size_t name_bytes, size_t bytes)
{
    return bytes == 0 ? 0 : name_bytes + (bytes + 2) / 3 * 4;
}

/*
 * The size of a pair as json.c writes it. A pair always has a key, whose comma stands for the one
 * before the pair.
 */
static uint64_t json_pair_bytes(const Pb__KeyValue *pair)
{
    return strlen("{}") + base64_bytes(NAME_BYTES("key"), pair->key.len) +
           number_bytes(NAME_BYTES("create_revision"), pair->create_revision) +
           number_bytes(NAME_BYTES("mod_revision"), pair->mod_revision) +
           number_bytes(NAME_BYTES("version"), pair->version) +
           base64_bytes(NAME_BYTES("value"), pair->value.len) +
           number_bytes(NAME_BYTES("lease"), pair->lease);
}

static void set_pairs(struct chunked_pack_gap *gap, Pb__KeyValue **pairs, size_t count)
{
    if (gap->deletion != nullptr) {
        gap->deletion->n_prev_kvs = count;
        gap->deletion->prev_kvs = pairs;
    } else {
        gap->range->n_kvs = count;
        gap->range->kvs = pairs;
    }
}

/*
 * Encodes the message with placeholders, and cuts them out to find the offsets. An empty pair marks
 * each gap. No other array begins with an empty object, or holds a bracket.
 */
static void put_json_frame(struct cs_buffer *out,
                           const ProtobufCMessage *message,
                           struct chunked_pack_gap *gaps,
                           size_t gap_count)
{
    static const char MARK[] = "[{}";
    Pb__KeyValue *no_pair = nullptr;
    struct cs_buffer marked = {};
    struct json json = json_over(&marked);
    for (size_t i = 0; i < gap_count; i++) {
        set_pairs(&gaps[i], &no_pair, 1);
    }
    json_put_message(&json, nullptr, message);
    *buffer_extend(&marked, 1) = '\0';
    const char *rest = (const char *)marked.data;
    for (size_t i = 0; i < gap_count; i++) {
        const char *mark = strstr(rest, MARK);
        CHECK(mark != nullptr);
        buffer_append(out, rest, (size_t)(mark - rest));
        rest = mark + strlen(MARK);
        gaps[i].offset = out->bytes;
        set_pairs(&gaps[i], nullptr, 0);
    }
    buffer_append(out, rest, strlen(rest));
    buffer_fini(&marked);
}

/* ---- both ---- */

/* Reads only lengths, because the first pass over a range does not fetch large values. */
uint64_t chunked_pack_pair_bytes(enum chunked_pack_format format,
                                 const Pb__KeyValue *pair)
{
    if (format == CHUNKED_PACK_JSON) {
        return json_pair_bytes(pair);
    }
    Pb__KeyValue rest = *pair; // protobuf-c may take a value without data for none
    rest.value.len = 0;
    return field_bytes(protobuf_c_message_get_packed_size(&rest.base) +
                       (pair->value.len > 0 ? field_bytes(pair->value.len) : 0));
}

void chunked_pack_put_frame(struct cs_buffer *out,
                            enum chunked_pack_format format,
                            const ProtobufCMessage *message,
                            struct chunked_pack_gap *gaps,
                            size_t gap_count)
{
    if (format == CHUNKED_PACK_JSON) {
        put_json_frame(out, message, gaps, gap_count);
        return;
    }
    struct gaps left = {gaps, gaps + gap_count};
    if (message->descriptor != &pb__txn_response__descriptor) {
        put_leaf(out, message, &left);
    } else {
        put_txn(out, (const Pb__TxnResponse *)message, &left);
    }
    CHECK(left.next == left.end);
}

void chunked_pack_put_pairs(struct cs_buffer *out,
                            enum chunked_pack_format format,
                            const Pb__RangeResponse *pairs,
                            bool is_first)
{
    if (format == CHUNKED_PACK_PROTOBUF) {
        message_pack(out, &pairs->base);
        return;
    }
    for (size_t i = 0; i < pairs->n_kvs; i++) {
        struct json json = json_over(out);
        *buffer_extend(out, 1) = is_first && i == 0 ? '[' : ',';
        json_put_message(&json, nullptr, &pairs->kvs[i]->base);
    }
}

/* The previous pairs of a deletion have another field number than those of a range. */
void chunked_pack_put_previous(struct cs_buffer *out,
                               enum chunked_pack_format format,
                               const Pb__RangeResponse *pairs,
                               bool is_first)
{
    if (format == CHUNKED_PACK_JSON) {
        chunked_pack_put_pairs(out, format, pairs, is_first);
        return;
    }
    Pb__DeleteResponse deletion = PB__DELETE_RESPONSE__INIT;
    deletion.n_prev_kvs = pairs->n_kvs; // cppcheck-suppress unreadVariable
    deletion.prev_kvs = pairs->kvs;     // cppcheck-suppress unreadVariable
    message_pack(out, &deletion.base);
}
