/* The limits of decoding, and the arena that holds the result. */
#include "etcd/proto/message.h"
#include "unit/support/protobuf.h"

#include "unit/support/draw_message.h"

#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { SUCCESS = 2, STEP_PUT = 2, STEP_TXN = 4, STACK_BYTES = 1024 * 1024 };

static struct cs_buffer bytes;
static struct arena arena;
static struct error error;

static int release(void **state)
{
    (void)state;
    buffer_fini(&bytes);
    arena_fini(&arena);
    return 0;
}

/* Makes the bytes a field of another message, `count` times. */
static void wrap(uint8_t field, size_t count)
{
    struct cs_buffer outer = {};
    for (size_t i = 0; i < count; i++) {
        protobuf_put_bytes(&outer, field, view_of_buffer(&bytes));
    }
    buffer_fini(&bytes);
    bytes = outer;
}

static void *unpack(void *unused)
{
    (void)unused;
    arena_fini(&arena);
    return message_unpack(&pb__txn_request__descriptor, view_of_buffer(&bytes), &arena,
                          &error);
}

static void *unpack_on_small_stack(void)
{
    pthread_t thread;
    pthread_attr_t attributes;
    void *message = nullptr;
    assert_int_equal(pthread_attr_init(&attributes), 0);
    assert_int_equal(pthread_attr_setstacksize(&attributes, STACK_BYTES), 0);
    assert_int_equal(pthread_create(&thread, &attributes, unpack, nullptr), 0);
    assert_int_equal(pthread_join(thread, &message), 0);
    assert_int_equal(pthread_attr_destroy(&attributes), 0);
    return message;
}

static void the_deepest_message_fits_a_small_stack(void **state)
{
    (void)state;
    for (int depth = 1; depth + 2 <= MESSAGE_DEPTH_MAX; depth += 2) {
        wrap(STEP_TXN, 1);
        wrap(SUCCESS, 1);
    }
    assert_non_null(unpack_on_small_stack());
    wrap(STEP_TXN, 1);
    wrap(SUCCESS, 1);
    assert_null(unpack_on_small_stack());
    assert_string_equal(error.text, "the message is nested more than 264 levels deep");
}

static void many_small_fields_take_bounded_memory(void **state)
{
    (void)state;
    wrap(1, MESSAGE_FIELDS_MAX); // compares, the largest element
    assert_non_null(unpack(nullptr));
    assert_in_range(arena.bytes, 1, 200 * MESSAGE_FIELDS_MAX);
    buffer_append(&bytes, "\x78\x01", 2); // an unknown field
    assert_null(unpack(nullptr));
    assert_string_equal(error.text, "the message has more than 65536 fields");
    assert_int_equal(arena.bytes, 0);
}

static void a_wide_txn_packs_to_the_same_bytes_and_no_cut_of_it_unpacks(void **state)
{
    (void)state;
    struct cs_buffer again = {};
    buffer_append(&bytes, "\x0a\x01k\x12\x01v\x18\x07", 8); // key, value, lease
    wrap(STEP_PUT, 1);
    wrap(SUCCESS, 64);
    wrap(STEP_TXN, 1);
    wrap(SUCCESS, 64);
    const ProtobufCMessage *message = unpack(nullptr);
    assert_non_null(message);
    message_pack(&again, message);
    assert_int_equal(view_compare(view_of_buffer(&again), view_of_buffer(&bytes)), 0);
    buffer_fini(&again);
    for (bytes.bytes = bytes.bytes / 64 - 1; bytes.bytes > 0; bytes.bytes--) {
        assert_null(unpack(nullptr));
        assert_string_equal(error.text, "the message is not a valid TxnRequest");
    }
}

static void pieces_of_an_arena_are_aligned_zeroed_and_apart(void **state)
{
    (void)state;
    enum { COUNT = 300, STEP = 97 };
    uint8_t *pieces[COUNT];
    for (size_t i = 0; i < COUNT; i++) {
        size_t size = 1 + i % 7 * i * STEP % 20000;
        pieces[i] = arena_alloc(&arena, size);
        assert_int_equal((uintptr_t)pieces[i] % alignof(max_align_t), 0);
        assert_int_equal(pieces[i][0] | pieces[i][size - 1], 0);
        memset(pieces[i], (int)(1 + i % 255), size);
    }
    for (size_t i = 0; i < COUNT; i++) {
        assert_int_equal(pieces[i][0], 1 + i % 255);
    }
    assert_string_equal((const char *)arena_copy(&arena, view_of("abc", 2)), "ab");
}

static void assert_packs_like_the_library(const ProtobufCMessage *message)
{
    uint8_t *expected =
        arena_alloc(&arena, protobuf_c_message_get_packed_size(message) + 1);
    buffer_fini(&bytes);
    message_pack(&bytes, message);
    assert_int_equal(bytes.bytes, protobuf_c_message_pack(message, expected));
    assert_memory_equal(bytes.data, expected, bytes.bytes);
}

/* If it fails after a change of etcd.proto, fast_pack.c lacks the new field. */
static void frequent_responses_have_the_bytes_of_protobuf_c(void **state)
{
    uint64_t seed = 1;
    for (int i = 0; i < 3000; i++) {
        assert_packs_like_the_library(
            draw_message(&seed, &pb__range_response__descriptor, &arena));
        assert_packs_like_the_library(
            draw_message(&seed, &pb__put_response__descriptor, &arena));
        Pb__WatchResponse *watch =
            draw_message(&seed, &pb__watch_response__descriptor, &arena);
        assert_packs_like_the_library(&watch->base);
        // Few random ones take the fast path, which is only for events.
        watch->created = watch->canceled = false;
        watch->compact_revision = 0;
        watch->cancel_reason = nullptr;
        assert_packs_like_the_library(&watch->base);
        (void)release(state);
    }
}

static void only_a_whole_plain_put_is_borrowed(void **state)
{
    (void)state;
    static const char LEASED[] = "\x0a\x01k\x12\x02vv\x18\x07";
    Pb__PutRequest put;
    for (size_t cut = 0; cut < sizeof LEASED; cut++) {
        assert_int_equal(message_borrow_put(view_of(LEASED, cut), &put),
                         cut == 0 || cut == 3 || cut == 7);
    }
    assert_true(message_borrow_put(view_of(LEASED, 7), &put));
    assert_true(view_is_text(message_view(put.key), "k"));
    assert_ptr_equal(put.value.data, LEASED + 5);
    assert_int_equal(put.value.len, 2);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_a_whole_plain_put_is_borrowed),
        cmocka_unit_test_teardown(frequent_responses_have_the_bytes_of_protobuf_c,
                                  release),
        cmocka_unit_test_teardown(the_deepest_message_fits_a_small_stack, release),
        cmocka_unit_test_teardown(many_small_fields_take_bounded_memory, release),
        cmocka_unit_test_teardown(
            a_wide_txn_packs_to_the_same_bytes_and_no_cut_of_it_unpacks, release),
        cmocka_unit_test_teardown(pieces_of_an_arena_are_aligned_zeroed_and_apart,
                                  release),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
