/* A response in parts has the bytes of the whole one. */
#include "etcd/proto/chunked_pack.h"

#include "etcd/proto/json.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

enum { GAPS_MAX = 128, STEPS_MAX = 4, DEPTH_MAX = 3, PAIRS_MAX = 4 };

static unsigned seed;
static struct arena arena;
static Pb__RangeResponse *ranges[GAPS_MAX];
static size_t range_count;

static unsigned pick(unsigned count)
{
    return (unsigned)rand_r(&seed) % count;
}

static int64_t pick_number(void)
{
    static const int64_t NUMBERS[] = {0, 1, 9, 10, 127, 128, -1, INT64_MAX, INT64_MIN};
    return NUMBERS[pick(sizeof NUMBERS / sizeof *NUMBERS)];
}

static ProtobufCBinaryData pick_bytes(size_t bytes_min)
{
    static const size_t NEAR[] = {0, 100, 16350}; // where a length needs another byte
    size_t bytes = bytes_min + NEAR[pick(3)] + (uint64_t)pick(2) * pick(40);
    return (ProtobufCBinaryData){bytes, memset(arena_reserve(&arena, bytes), '[', bytes)};
}

static Pb__Header *new_header(void)
{
    Pb__Header *header = message_new(&pb__header__descriptor, &arena);
    header->revision = pick_number();
    return header;
}

static Pb__RangeResponse *new_range(void)
{
    Pb__RangeResponse *range = message_new(&pb__range_response__descriptor, &arena);
    range->header = new_header();
    range->more = (int)pick(2);
    range->count = pick_number();
    range->n_kvs = pick(PAIRS_MAX);
    range->kvs = arena_reserve(&arena, PAIRS_MAX * sizeof(Pb__KeyValue *));
    for (size_t i = 0; i < range->n_kvs; i++) {
        Pb__KeyValue *pair = message_new(&pb__key_value__descriptor, &arena);
        pair->key = pick_bytes(1);
        pair->value = pick_bytes(0);
        pair->create_revision = pick_number();
        pair->mod_revision = pick_number();
        pair->version = pick_number();
        pair->lease = pick_number();
        range->kvs[i] = pair;
    }
    if (range->n_kvs > 0 && pick(4) > 0) {
        ranges[range_count++] = range;
    }
    return range;
}

// NOLINTNEXTLINE(misc-no-recursion): bounded by DEPTH_MAX
static Pb__TxnResponse *new_txn(unsigned depth)
{
    Pb__TxnResponse *txn = message_new(&pb__txn_response__descriptor, &arena);
    txn->header = new_header();
    txn->succeeded = (int)pick(2);
    txn->n_responses = pick(STEPS_MAX);
    txn->responses = arena_reserve(&arena, STEPS_MAX * sizeof(Pb__StepResult *));
    for (size_t i = 0; i < txn->n_responses; i++) {
        Pb__StepResult *step = message_new(&pb__step_result__descriptor, &arena);
        if (depth < DEPTH_MAX && pick(3) == 0) {
            step->kind_case = PB__STEP_RESULT__KIND_RESPONSE_TXN;
            step->response_txn = new_txn(depth + 1);
        } else {
            step->kind_case = PB__STEP_RESULT__KIND_RESPONSE_RANGE;
            step->response_range = new_range();
        }
        txn->responses[i] = step;
    }
    return txn;
}

static void put_in_parts(struct cs_buffer *out,
                         enum chunked_pack_format format,
                         const ProtobufCMessage *message)
{
    struct chunked_pack_gap gaps[GAPS_MAX];
    Pb__RangeResponse whole[GAPS_MAX] = {0};
    struct cs_buffer frame = {0};
    size_t offset = 0;
    for (size_t i = 0; i < range_count; i++) {
        whole[i] = *ranges[i];
        gaps[i] = (struct chunked_pack_gap){.range = ranges[i]};
        ranges[i]->n_kvs = 0;
        for (size_t k = 0; k < whole[i].n_kvs; k++) {
            gaps[i].bytes += chunked_pack_pair_bytes(format, whole[i].kvs[k]);
        }
    }
    chunked_pack_put_frame(&frame, format, message, gaps, range_count);
    for (size_t i = 0; i < range_count; i++) {
        buffer_append(out, frame.data + offset, gaps[i].offset - offset);
        offset = gaps[i].offset;
        size_t start = out->bytes;
        for (size_t k = 0; k < whole[i].n_kvs; k++) {
            Pb__RangeResponse pairs = PB__RANGE_RESPONSE__INIT;
            pairs.n_kvs = 1;
            pairs.kvs = &whole[i].kvs[k];
            chunked_pack_put_pairs(out, format, &pairs, k == 0);
        }
        assert_int_equal(out->bytes - start, gaps[i].bytes);
    }
    buffer_append(out, frame.data + offset, frame.bytes - offset);
    buffer_fini(&frame);
}

static void the_parts_equal_the_whole_message(void **state)
{
    (void)state;
    for (unsigned i = 0; i < 1000; i++) {
        enum chunked_pack_format format =
            i % 2 == 0 ? CHUNKED_PACK_PROTOBUF : CHUNKED_PACK_JSON;
        struct cs_buffer whole = {0};
        struct cs_buffer parts = {0};
        struct json json = json_over(&whole);
        seed = i;
        range_count = 0;
        const ProtobufCMessage *message =
            i % 5 == 0 ? &new_range()->base : &new_txn(1)->base;
        if (format == CHUNKED_PACK_JSON) {
            json_put_message(&json, NULL, message);
        } else {
            message_pack(&whole, message);
        }
        put_in_parts(&parts, format, message);
        assert_int_equal(view_compare(view_of_buffer(&parts), view_of_buffer(&whole)), 0);
        buffer_fini(&whole);
        buffer_fini(&parts);
        arena_fini(&arena);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_parts_equal_the_whole_message)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
