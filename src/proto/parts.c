#include "proto/parts.h"

#include "base/check.h"
#include "proto/json.h"

/* ---- protobuf ---- */

enum { RESPONSES_FIELD = 3, LENGTH_DELIMITED = 2 };

struct gaps { // those that a walk of the message has not reached yet
    struct parts_gap *next;
    const struct parts_gap *end;
};

static struct parts_gap *take_gap(struct gaps *gaps, const Pb__RangeResponse *range)
{
    return gaps->next < gaps->end && gaps->next->range == range ? gaps->next++ : NULL;
}

/* The size of a field that holds a message of this size. */
static uint64_t field_bytes(uint64_t bytes)
{
    uint64_t head_bytes = 2;
    for (uint64_t rest = bytes >> 7; rest > 0; rest >>= 7) {
        head_bytes++;
    }
    return head_bytes + bytes;
}

static void put_field_head(struct cs_buffer *out, unsigned field, uint64_t bytes)
{
    *buffer_extend(out, 1) = (uint8_t)(field << 3 | LENGTH_DELIMITED);
    for (; bytes > 0x7f; bytes >>= 7) {
        *buffer_extend(out, 1) = (uint8_t)(bytes | 0x80);
    }
    *buffer_extend(out, 1) = (uint8_t)bytes;
}

static Pb__TxnResponse without_steps(const Pb__TxnResponse *txn)
{
    Pb__TxnResponse head = *txn;
    head.n_responses = 0;
    return head;
}

static void
put_range(struct cs_buffer *out, const Pb__RangeResponse *range, struct gaps *gaps)
{
    struct parts_gap *gap = take_gap(gaps, range);
    Pb__RangeResponse rest = *range;
    if (gap != NULL) {
        Pb__RangeResponse head = PB__RANGE_RESPONSE__INIT;
        head.header = range->header; // cppcheck-suppress unreadVariable
        rest.header = NULL;          // cppcheck-suppress unreadVariable
        message_pack(out, &head.base);
        gap->offset = out->bytes;
    }
    message_pack(out, &rest.base);
}

// A response is nested as deeply as its request. NOLINTBEGIN(misc-no-recursion)

/* The size of the range or the txn in a step, with its gaps. */
static uint64_t measure_step(const Pb__StepResult *step, struct gaps *gaps)
{
    if (step->kind_case == PB__STEP_RESULT__KIND_RESPONSE_RANGE) {
        const struct parts_gap *gap = take_gap(gaps, step->response_range);
        return protobuf_c_message_get_packed_size(&step->response_range->base) +
               (gap != NULL ? gap->bytes : 0);
    }
    CHECK(step->kind_case == PB__STEP_RESULT__KIND_RESPONSE_TXN);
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
        if (step->kind_case == PB__STEP_RESULT__KIND_RESPONSE_RANGE) {
            put_range(out, step->response_range, gaps);
        } else {
            put_txn(out, step->response_txn, gaps);
        }
    }
}

// NOLINTEND(misc-no-recursion)

/* ---- JSON: each pair has a bracket or a comma before it ---- */

#define NAME_BYTES(name) (sizeof(",\"" name "\":\"\"") - 1)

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

/* A pair always has a key, whose comma stands for the one before the pair. */
static uint64_t json_pair_bytes(const Pb__KeyValue *pair)
{
    return strlen("{}") + base64_bytes(NAME_BYTES("key"), pair->key.len) +
           number_bytes(NAME_BYTES("create_revision"), pair->create_revision) +
           number_bytes(NAME_BYTES("mod_revision"), pair->mod_revision) +
           number_bytes(NAME_BYTES("version"), pair->version) +
           base64_bytes(NAME_BYTES("value"), pair->value.len) +
           number_bytes(NAME_BYTES("lease"), pair->lease);
}

/* An empty pair marks each gap. No other array begins with an empty object, or holds a bracket. */
static void put_json_frame(struct cs_buffer *out,
                           const ProtobufCMessage *message,
                           struct parts_gap *gaps,
                           size_t gap_count)
{
    static const char MARK[] = "[{}";
    Pb__KeyValue *no_pair = NULL;
    struct cs_buffer marked = {0};
    struct json json = json_over(&marked);
    for (size_t i = 0; i < gap_count; i++) {
        gaps[i].range->n_kvs = 1;
        gaps[i].range->kvs = &no_pair;
    }
    json_put_message(&json, NULL, message);
    *buffer_extend(&marked, 1) = '\0';
    const char *rest = (const char *)marked.data;
    for (size_t i = 0; i < gap_count; i++) {
        const char *mark = strstr(rest, MARK);
        CHECK(mark != NULL);
        buffer_append(out, rest, (size_t)(mark - rest));
        rest = mark + strlen(MARK);
        gaps[i].offset = out->bytes;
        gaps[i].range->n_kvs = 0;
        gaps[i].range->kvs = NULL;
    }
    buffer_append(out, rest, strlen(rest));
    buffer_fini(&marked);
}

/* ---- both ---- */

uint64_t parts_pair_bytes(enum parts_format format, const Pb__KeyValue *pair)
{
    if (format == PARTS_JSON) {
        return json_pair_bytes(pair);
    }
    Pb__KeyValue rest = *pair; // protobuf-c may take a value without data for none
    rest.value.len = 0;
    return field_bytes(protobuf_c_message_get_packed_size(&rest.base) +
                       (pair->value.len > 0 ? field_bytes(pair->value.len) : 0));
}

void parts_put_frame(struct cs_buffer *out,
                     enum parts_format format,
                     const ProtobufCMessage *message,
                     struct parts_gap *gaps,
                     size_t gap_count)
{
    if (format == PARTS_JSON) {
        put_json_frame(out, message, gaps, gap_count);
        return;
    }
    struct gaps left = {gaps, gaps + gap_count};
    if (message->descriptor == &pb__range_response__descriptor) {
        put_range(out, (const Pb__RangeResponse *)message, &left);
    } else {
        put_txn(out, (const Pb__TxnResponse *)message, &left);
    }
    CHECK(left.next == left.end);
}

void parts_put_pairs(struct cs_buffer *out,
                     enum parts_format format,
                     const Pb__RangeResponse *pairs,
                     bool is_first)
{
    if (format == PARTS_PROTOBUF) {
        message_pack(out, &pairs->base);
        return;
    }
    for (size_t i = 0; i < pairs->n_kvs; i++) {
        struct json json = json_over(out);
        *buffer_extend(out, 1) = is_first && i == 0 ? '[' : ',';
        json_put_message(&json, NULL, &pairs->kvs[i]->base);
    }
}
