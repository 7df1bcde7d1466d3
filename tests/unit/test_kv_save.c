/*
 * Saving: random commands between the slices of a save. What is loaded afterwards must be a
 * copy that was kept at the beginning, and go on as the saved state went on.
 */
#include "engine/kv/records/save.h"

#include "engine/kv/records/load.h"
#include "engine/kv/state.h"
#include "support/kv_next.h"
#include "unit/support/draw.h"
#include "unit/support/same_response.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

enum { KEYS = 60, SESSIONS_MAX = 5, SESSION_IDLE_MS = 300, TEXT_BYTES = 16 };

/* ---- the same commands for several states ------------------------------------------ */

struct stream {
    uint64_t seed;
    uint64_t time_ms;
};

static struct kv *make_kv(void)
{
    struct kv *kv = kv_new();
    kv_limit_sessions(kv, SESSIONS_MAX, SESSION_IDLE_MS);
    return kv;
}

static struct response write_next(struct kv *kv, struct stream *stream)
{
    char key[TEXT_BYTES];
    uint8_t value[40] = {0};
    uint32_t number = draw_below(&stream->seed, KEYS);
    (void)snprintf(key, sizeof(key), "%x%s", number, number % 3 == 0 ? "/long" : "");
    draw_bytes(&stream->seed, value, sizeof(value));
    uint32_t kind = draw_below(&stream->seed, 10);
    uint32_t value_bytes = draw_below(&stream->seed, sizeof(value));
    struct command command = {.op.number = kind < 4 ? OP_DELETE : OP_PUT};
    command.op.key = view_of_text(key);
    command.op.value = view_of(value, command.op.number == OP_PUT ? value_bytes : 0);
    if (kind == 9) {
        command = (struct command){.op.number = OP_SESSION};
    } else if (kind % 2 == 0) {
        command.session = 1 + draw_below(&stream->seed, 40);
        command.sequence = 1 + draw_below(&stream->seed, 30);
        command.acknowledged = draw_below(&stream->seed, (uint32_t)command.sequence);
    }
    stream->time_ms += draw_below(&stream->seed, 20);
    struct response response;
    memset(&response, 0, sizeof(response));
    kv_apply(kv, &command, stream->time_ms, &response);
    return response;
}

static void write_many(struct kv *kv, struct stream *stream, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        (void)write_next(kv, stream);
    }
}

/* ---- comparing --------------------------------------------------------------------- */

static void assert_same_view(struct cs_view left, struct cs_view right)
{
    assert_int_equal(left.bytes, right.bytes);
    assert_true(left.bytes == 0 || memcmp(left.data, right.data, left.bytes) == 0);
}

static void assert_same_state(const struct kv *left, const struct kv *right)
{
    struct kv_item one = {0};
    struct kv_item other = {0};
    while (kv_next(left, one.key, &one) == CS_OK) {
        assert_int_equal(kv_next(right, other.key, &other), CS_OK);
        assert_same_view(one.key, other.key);
        assert_same_view(one.value, other.value);
        assert_int_equal(one.created_revision, other.created_revision);
        assert_int_equal(one.modified_revision, other.modified_revision);
        assert_int_equal(one.version, other.version);
    }
    assert_int_equal(kv_next(right, other.key, &other), CS_NOT_FOUND);
    assert_int_equal(kv_revision(left), kv_revision(right));
    assert_int_equal(kv_item_count(left), kv_item_count(right));
    assert_int_equal(kv_session_count(left), kv_session_count(right));
    assert_int_equal(kv_bytes(left), kv_bytes(right));
    struct cs_digest left_digest = kv_digest(left);
    struct cs_digest right_digest = kv_digest(right);
    assert_memory_equal(&left_digest, &right_digest, sizeof(left_digest));
}

/* Sessions show only in what they answer and in which of them ends next. */
static void assert_goes_on_alike(struct kv *left, struct kv *right, struct stream stream)
{
    struct stream same = stream;
    for (int i = 0; i < 200; i++) {
        struct response one = write_next(left, &stream);
        struct response other = write_next(right, &same);
        assert_true(responses_are_equal(&one, &other));
    }
    assert_same_state(left, right);
}

static struct kv *load(const struct cs_buffer *records)
{
    struct kv_load *load = kv_load_begin();
    struct kv *kv = NULL;
    assert_null(kv_load_records(load, view_of_buffer(records)));
    assert_null(kv_load_end(&load, &kv));
    assert_non_null(kv);
    return kv;
}

/* ---- tests ------------------------------------------------------------------------- */

/* Writes between the slices; some saves are given up, and the next one begins later. */
static void save_among_writes(struct kv *kv,
                              struct kv *copy,
                              struct stream *stream,
                              uint64_t *chance,
                              struct cs_buffer *out)
{
    bool is_abandoned = draw_below(chance, 3) == 0;
    kv_save_begin(kv, out);
    assert_true(kv_is_saving(kv));
    enum kv_save_step step = KV_SAVE_MORE;
    while (step == KV_SAVE_MORE) {
        uint32_t count = draw_below(chance, 12);
        for (uint32_t i = 0; i < count; i++) {
            (void)write_next(kv, stream);
        }
        if (is_abandoned && draw_below(chance, 8) == 0) {
            kv_save_abandon(kv);
            break;
        }
        step = kv_save_next(kv, 1 + draw_below(chance, 800));
    }
    assert_false(kv_is_saving(kv));
    assert_int_not_equal(step, KV_SAVE_DAMAGED);
    if (step == KV_SAVE_DONE) {
        struct kv *loaded = load(out);
        assert_same_state(loaded, copy);
        assert_goes_on_alike(loaded, copy, *stream);
        kv_destroy(&loaded);
    }
}

static void what_is_loaded_is_the_state_at_the_beginning_of_the_save(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= 400; seed++) {
        uint64_t chance = seed;
        struct stream stream = {.seed = ~seed, .time_ms = 1000};
        struct kv *kv = make_kv();
        for (int round = 0; round < 3; round++) {
            struct stream again = {.seed = ~seed, .time_ms = 1000};
            struct kv *copy = make_kv();
            while (again.seed != stream.seed) {
                (void)write_next(copy, &again);
            }
            struct cs_buffer out = {0};
            save_among_writes(kv, copy, &stream, &chance, &out);
            write_many(kv, &stream, draw_below(&chance, 100));
            buffer_fini(&out);
            kv_destroy(&copy);
        }
        kv_destroy(&kv);
    }
}

static void an_empty_state_can_be_saved(void **state)
{
    (void)state;
    struct kv *kv = kv_new();
    struct cs_buffer out = {0};
    kv_save_begin(kv, &out);
    assert_int_equal(kv_save_next(kv, 1), KV_SAVE_DONE);
    struct kv *loaded = load(&out);
    assert_same_state(loaded, kv);
    kv_destroy(&loaded);
    buffer_fini(&out);
    kv_destroy(&kv);
}

static void fill(struct kv *kv, uint32_t count, const char *value)
{
    for (uint32_t i = 0; i < count; i++) {
        char key[TEXT_BYTES];
        (void)snprintf(key, sizeof(key), "%08x", i);
        struct command command = {.op.number = OP_PUT,
                                  .op.key = view_of_text(key),
                                  .op.value = view_of_text(value)};
        struct response response;
        kv_apply(kv, &command, 1000, &response);
    }
}

static void a_slice_is_bounded_also_where_nothing_is_left_to_save(void **state)
{
    (void)state;
    enum { ITEMS = 1000, SLICE_BYTES = 10 * ITEM_HEAD_BYTES };
    struct kv *kv = kv_new();
    struct cs_buffer out = {0};
    fill(kv, ITEMS, "old");
    kv_save_begin(kv, &out);
    for (size_t before_bytes = 0; kv_save_next(kv, SLICE_BYTES) == KV_SAVE_MORE;) {
        assert_true(out.bytes - before_bytes < 2UL * SLICE_BYTES);
        before_bytes = out.bytes;
    }
    out.bytes = 0;
    kv_save_begin(kv, &out);
    fill(kv, ITEMS, "new");
    size_t full_bytes = out.bytes;
    uint32_t slices = 1;
    while (kv_save_next(kv, SLICE_BYTES) == KV_SAVE_MORE) {
        slices++;
    }
    assert_int_equal(out.bytes, full_bytes); // the writes had appended all
    assert_true(slices >= ITEMS / 10);
    buffer_fini(&out);
    kv_destroy(&kv);
}

static enum kv_save_step save_whole(struct kv *kv)
{
    struct cs_buffer out = {0};
    kv_save_begin(kv, &out);
    enum kv_save_step step = kv_save_next(kv, SIZE_MAX);
    buffer_fini(&out);
    return step;
}

static void memory_that_changed_by_itself_is_noticed(void **state)
{
    (void)state;
    struct kv *kv = make_kv();
    struct stream stream = {.seed = 1, .time_ms = 1000};
    write_many(kv, &stream, 300);
    fill(kv, 1, "value");
    assert_int_equal(save_whole(kv), KV_SAVE_DONE);
    struct item *item = items_find(&kv->items, view_of_text("00000000"));
    item->bytes[item->key_bytes] ^= 1;
    assert_int_equal(save_whole(kv), KV_SAVE_DAMAGED);
    item->bytes[item->key_bytes] ^= 1;
    item->version ^= 1U << 20;
    assert_int_equal(save_whole(kv), KV_SAVE_DAMAGED);
    item->version ^= 1U << 20;
    kv->sessions.sum.low ^= 1; // what a session's changed bytes come to
    assert_int_equal(save_whole(kv), KV_SAVE_DAMAGED);
    kv->sessions.sum.low ^= 1;
    assert_int_equal(save_whole(kv), KV_SAVE_DONE);
    kv_destroy(&kv);
}

static void a_state_can_be_destroyed_while_it_is_saved(void **state)
{
    (void)state;
    struct kv *kv = kv_new();
    struct cs_buffer out = {0};
    fill(kv, 10, "value");
    kv_save_begin(kv, &out);
    assert_int_equal(kv_save_next(kv, 1), KV_SAVE_MORE);
    kv_destroy(&kv);
    buffer_fini(&out);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(what_is_loaded_is_the_state_at_the_beginning_of_the_save),
        cmocka_unit_test(an_empty_state_can_be_saved),
        cmocka_unit_test(a_slice_is_bounded_also_where_nothing_is_left_to_save),
        cmocka_unit_test(memory_that_changed_by_itself_is_noticed),
        cmocka_unit_test(a_state_can_be_destroyed_while_it_is_saved),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
