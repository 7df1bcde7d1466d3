/* A response in parts has the bytes of the whole one. */
#include "etcd/proto/chunked_pack.h"

#include "etcd/proto/json.h"
#include "unit/support/draw.h"
#include "unit/support/draw_message.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { GAPS_MAX = 128 };

static uint64_t seed;
static struct arena arena;
static struct chunked_pack_gap gaps[GAPS_MAX];
static size_t gap_count;

static size_t *count_of(const struct chunked_pack_gap *gap)
{
    return gap->deletion != nullptr ? &gap->deletion->n_prev_kvs : &gap->range->n_kvs;
}

static Pb__KeyValue **pairs_of(const struct chunked_pack_gap *gap)
{
    return gap->deletion != nullptr ? gap->deletion->prev_kvs : gap->range->kvs;
}

/* Also gives each pair a key, as every stored one has. */
static void maybe_add_gap(struct chunked_pack_gap gap)
{
    for (size_t i = 0; i < *count_of(&gap); i++) {
        ProtobufCBinaryData *key = &pairs_of(&gap)[i]->key;
        *key = key->len > 0 ? *key : message_bytes(view_of_text("k"));
    }
    if (*count_of(&gap) > 0 && draw_below(&seed, 4) > 0) {
        assert_true(gap_count < GAPS_MAX);
        gaps[gap_count++] = gap;
    }
}

// NOLINTNEXTLINE(misc-no-recursion): draw_message() bounds the depth
static void choose_gaps(ProtobufCMessage *message)
{
    if (message->descriptor == &pb__range_response__descriptor) {
        maybe_add_gap((struct chunked_pack_gap){.range = (Pb__RangeResponse *)message});
    } else if (message->descriptor == &pb__delete_response__descriptor) {
        maybe_add_gap(
            (struct chunked_pack_gap){.deletion = (Pb__DeleteResponse *)message});
    } else if (message->descriptor == &pb__txn_response__descriptor) {
        const Pb__TxnResponse *txn = (Pb__TxnResponse *)message;
        for (size_t i = 0; i < txn->n_responses; i++) {
            choose_gaps(
                (void *)txn->responses[i]->response_txn); // any member of the union
        }
    }
}

static void put_in_parts(struct cs_buffer *out,
                         enum chunked_pack_format format,
                         const ProtobufCMessage *message)
{
    Pb__RangeResponse whole[GAPS_MAX] = {};
    struct cs_buffer frame = {};
    size_t offset = 0;
    for (size_t i = 0; i < gap_count; i++) {
        whole[i].kvs = pairs_of(&gaps[i]);
        whole[i].n_kvs = *count_of(&gaps[i]);
        *count_of(&gaps[i]) = 0;
        for (size_t k = 0; k < whole[i].n_kvs; k++) {
            gaps[i].bytes += chunked_pack_pair_bytes(format, whole[i].kvs[k]);
        }
    }
    chunked_pack_put_frame(&frame, format, message, gaps, gap_count);
    (void)buffer_reserve(&frame, 1); // so that an empty frame has an address
    for (size_t i = 0; i < gap_count; i++) {
        buffer_append(out, frame.data + offset, gaps[i].offset - offset);
        offset = gaps[i].offset;
        size_t start = out->bytes;
        for (size_t k = 0; k < whole[i].n_kvs; k++) {
            Pb__RangeResponse pairs = PB__RANGE_RESPONSE__INIT;
            pairs.n_kvs = 1;
            pairs.kvs = &whole[i].kvs[k];
            (gaps[i].deletion != nullptr
                 ? chunked_pack_put_previous
                 : chunked_pack_put_pairs)(out, format, &pairs, k == 0);
        }
        assert_int_equal(out->bytes - start, gaps[i].bytes);
    }
    buffer_append(out, frame.data + offset, frame.bytes - offset);
    buffer_fini(&frame);
}

/* If it fails after a change of etcd.proto, chunked_pack.c omits the new field or misplaces it. */
static void the_parts_equal_the_whole_message(void **state)
{
    (void)state;
    for (unsigned i = 0; i < 2000; i++) {
        enum chunked_pack_format format =
            i % 2 == 0 ? CHUNKED_PACK_PROTOBUF : CHUNKED_PACK_JSON;
        struct cs_buffer whole = {};
        struct cs_buffer parts = {};
        struct json json = json_over(&whole);
        seed = i;
        gap_count = 0;
        ProtobufCMessage *message =
            draw_message(&seed,
                         i % 5 == 0   ? &pb__range_response__descriptor
                         : i % 5 == 1 ? &pb__delete_response__descriptor
                                      : &pb__txn_response__descriptor,
                         &arena);
        choose_gaps(message);
        if (format == CHUNKED_PACK_JSON) {
            json_put_message(&json, nullptr, message);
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
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
