/*
 * Loading: records that are damaged, forged, cut off or of a later release are refused with
 * a sentence.
 */
#include "engine/kv/records/load.h"

#include "engine/kv/records/record.h"
#include "engine/kv/records/save.h"
#include "unit/support/draw.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

#define DAMAGED "a record in it is damaged"
#define CUT_OFF "a record in it is cut off"
#define UNKNOWN "it has records of an unknown type: a later release wrote it"
#define MISSING "records are missing in it, or their digest is wrong"

static void write(struct kv *kv, const struct command *command)
{
    struct response response;
    kv_apply(kv, command, 1000, &response);
    assert_int_equal(status_applied(response.result.status), CS_APPLIED_YES);
}

/* Four items, two sessions, one of them with two results. */
static void save_example(struct cs_buffer *out)
{
    struct kv *kv = kv_new();
    const struct command open = {.op.number = OP_SESSION};
    write(kv, &open);
    write(kv, &open);
    const char *const keys[] = {"b", "c", "a", "d"};
    for (uint64_t i = 0; i < 4; i++) {
        struct command put = {.op.number = OP_PUT, .op.key = view_of_text(keys[i])};
        put.op.value = view_of_text(i == 3 ? "" : "value");
        put.session = i < 2 ? 1 : 0;
        put.sequence = i < 2 ? i + 1 : 0;
        write(kv, &put);
    }
    kv_save_begin(kv, out);
    assert_int_equal(kv_save_next(kv, SIZE_MAX), KV_SAVE_DONE);
    kv_destroy(&kv);
}

/* The load's first refusal; NULL: it was loaded. */
static const char *load(struct cs_view records)
{
    struct kv_load *load = kv_load_begin();
    struct kv *kv = NULL;
    const char *early = kv_load_records(load, records);
    const char *refusal = kv_load_end(&load, &kv);
    assert_null(load);
    assert_true(early == NULL || early == refusal);
    assert_true((kv == NULL) == (refusal != NULL));
    kv_destroy(&kv);
    return refusal;
}

static void every_prefix_is_refused(void **state)
{
    (void)state;
    struct cs_buffer records = {0};
    save_example(&records);
    assert_null(load(view_of_buffer(&records)));
    for (size_t bytes = 0; bytes < records.bytes; bytes++) {
        // A copy of its own, so that a sanitizer sees each byte read behind the end.
        struct cs_buffer prefix = {0};
        buffer_append(&prefix, records.data, bytes);
        assert_non_null(load(view_of_buffer(&prefix)));
        buffer_fini(&prefix);
    }
    buffer_fini(&records);
}

static void every_changed_bit_and_any_noise_is_refused(void **state)
{
    (void)state;
    struct cs_buffer records = {0};
    save_example(&records);
    for (size_t bit = 0; bit < 8 * records.bytes; bit++) {
        records.data[bit / 8] ^= (uint8_t)(1U << (bit % 8));
        assert_non_null(load(view_of_buffer(&records)));
        records.data[bit / 8] ^= (uint8_t)(1U << (bit % 8));
    }
    uint64_t seed = 1;
    for (int i = 0; i < 20000; i++) {
        struct cs_buffer noisy = {0};
        buffer_append(&noisy, records.data, records.bytes);
        uint32_t at = draw_below(&seed, (uint32_t)noisy.bytes);
        uint32_t bytes = 1 + draw_below(&seed, (uint32_t)noisy.bytes - at);
        draw_bytes(&seed, noisy.data + at, bytes < 12 ? bytes : 12);
        bool is_same = memcmp(noisy.data, records.data, records.bytes) == 0;
        assert_true((load(view_of_buffer(&noisy)) == NULL) == is_same);
        buffer_fini(&noisy);
    }
    buffer_fini(&records);
}

/* ---- forged records, one rule each ------------------------------------------------- */

/* Revision 9, sessions up to number 5, of which two may be open. */
static const uint64_t TOTALS[KV_TOTALS] = {
    [KV_TOTAL_REVISION] = 9,
    [KV_TOTAL_LAST_SESSION] = 5,
    [KV_TOTAL_SESSIONS_MAX] = 2,
};

static void put_totals(struct cs_buffer *out)
{
    kv_record_put_words(out, KV_RECORD_TOTALS, TOTALS, KV_TOTALS);
}

/* What these records are told before the end comes. */
static const char *refusal_of(struct cs_buffer *records)
{
    struct kv_load *load = kv_load_begin();
    struct kv *kv = NULL;
    const char *refusal = kv_load_records(load, view_of_buffer(records));
    assert_non_null(kv_load_end(&load, &kv)); // the digest is wrong in any case
    buffer_fini(records);
    return refusal == NULL ? "taken" : refusal;
}

static void totals_come_first_and_once_with_possible_limits(void **state)
{
    (void)state;
    const struct {
        uint64_t sessions_max;
        const char *refusal;
    } rows[] = {{0, DAMAGED},
                {1, "taken"},
                {LIMIT_SESSIONS, "taken"},
                {LIMIT_SESSIONS + 1, DAMAGED}};
    struct cs_buffer records = {0};
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        uint64_t totals[KV_TOTALS] = {[KV_TOTAL_SESSIONS_MAX] = rows[i].sessions_max};
        kv_record_put_words(&records, KV_RECORD_TOTALS, totals, KV_TOTALS);
        assert_string_equal(refusal_of(&records), rows[i].refusal);
    }
    put_totals(&records);
    put_totals(&records);
    assert_string_equal(refusal_of(&records), DAMAGED);
    kv_record_put_words(&records, KV_RECORD_TOTALS, TOTALS, KV_TOTALS - 1);
    assert_string_equal(refusal_of(&records), DAMAGED);
    put_totals(&records);
    store_u32(buffer_extend(&records, 4), 0); // half a field more
    store_u32(records.data, (uint32_t)records.bytes);
    assert_string_equal(refusal_of(&records), DAMAGED);
    const uint64_t session[] = {1, 0, 0, 0};
    kv_record_put_words(&records, KV_RECORD_SESSION, session, 4);
    assert_string_equal(refusal_of(&records), DAMAGED);
    const struct kv_item item = {.key = view_of_text("k")};
    kv_record_put_item(&records, &item);
    assert_string_equal(refusal_of(&records), DAMAGED);
}

static void a_type_that_is_not_known_is_of_a_later_release(void **state)
{
    (void)state;
    struct cs_buffer records = {0};
    put_totals(&records);
    kv_record_put_words(&records, KV_RECORD_NEWEST + 1, TOTALS, 1);
    assert_string_equal(refusal_of(&records), UNKNOWN);
}

static void a_record_ends_within_the_bytes_and_is_not_too_large(void **state)
{
    (void)state;
    const uint32_t sizes[] = {0, STATE_RECORD_HEAD_BYTES - 1, STATE_RECORD_BYTES_MAX + 1,
                              UINT32_MAX};
    for (size_t i = 0; i < sizeof(sizes) / sizeof(sizes[0]); i++) {
        struct cs_buffer records = {0};
        memset(buffer_extend(&records, STATE_RECORD_BYTES_MAX + 8), 0,
               STATE_RECORD_BYTES_MAX + 8);
        store_u32(records.data, sizes[i]);
        assert_string_equal(refusal_of(&records), CUT_OFF);
    }
    struct cs_buffer short_of_one = {0};
    memset(buffer_extend(&short_of_one, STATE_RECORD_HEAD_BYTES), 0,
           STATE_RECORD_HEAD_BYTES);
    store_u32(short_of_one.data, STATE_RECORD_HEAD_BYTES + 1);
    assert_string_equal(refusal_of(&short_of_one), CUT_OFF);
}

static void items_have_possible_revisions_and_keys_of_their_own(void **state)
{
    (void)state;
    const struct {
        const char *key;
        uint64_t created_revision;
        uint64_t modified_revision;
        const char *refusal;
    } rows[] = {
        {"m", 9, 9, "taken"}, {"", 1, 1, DAMAGED},  {"x", 10, 10, DAMAGED},
        {"x", 3, 2, DAMAGED}, {"x", 0, 1, DAMAGED}, {"k", 1, 1, DAMAGED},
        {"b", 1, 1, DAMAGED},
    };
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        struct cs_buffer records = {0};
        put_totals(&records);
        const char *const keys[] = {"b", "k", rows[i].key};
        for (size_t j = 0; j < 3; j++) {
            const struct kv_item item = {
                .key = view_of_text(keys[j]),
                .created_revision = j < 2 ? 1 : rows[i].created_revision,
                .modified_revision = j < 2 ? 1 : rows[i].modified_revision,
            };
            kv_record_put_item(&records, &item);
        }
        assert_string_equal(refusal_of(&records), rows[i].refusal);
    }
}

/* An item with this many bytes behind its fixed fields, and this size of its key. */
static const char *load_item(size_t bytes, uint32_t key_bytes)
{
    struct cs_buffer records = {0};
    put_totals(&records);
    size_t at = records.bytes;
    memset(buffer_extend(&records, STATE_RECORD_HEAD_BYTES + 28 + bytes), 0,
           STATE_RECORD_HEAD_BYTES + 28 + bytes);
    store_u32(records.data + at, (uint32_t)(STATE_RECORD_HEAD_BYTES + 28 + bytes));
    store_u32(records.data + at + 4, KV_RECORD_ITEM);
    store_u64(records.data + at + STATE_RECORD_HEAD_BYTES, 1); // created
    store_u64(records.data + at + STATE_RECORD_HEAD_BYTES + 8, 1);
    store_u32(records.data + at + STATE_RECORD_HEAD_BYTES + 24, key_bytes);
    return refusal_of(&records);
}

static void keys_and_values_are_within_the_limits(void **state)
{
    (void)state;
    assert_string_equal(load_item(5, 5), "taken");
    assert_string_equal(load_item(5, 6), DAMAGED);
    assert_string_equal(load_item(5, UINT32_MAX), DAMAGED);
    assert_string_equal(load_item(LIMIT_KEY_BYTES + 1, LIMIT_KEY_BYTES), "taken");
    assert_string_equal(load_item(LIMIT_KEY_BYTES + 1, LIMIT_KEY_BYTES + 1), DAMAGED);
    assert_string_equal(load_item(LIMIT_VALUE_BYTES + 1, 1), "taken");
    assert_string_equal(load_item(LIMIT_VALUE_BYTES + 2, 1), DAMAGED);
    struct cs_buffer records = {0};
    put_totals(&records);
    kv_record_put_words(&records, KV_RECORD_ITEM, TOTALS, 3); // 4 bytes are missing
    assert_string_equal(refusal_of(&records), DAMAGED);
}

/* Loads session 1 and then this one. */
static const char *load_session(const uint64_t *words, size_t count)
{
    struct cs_buffer records = {0};
    const uint64_t first[] = {1, 0, 0, 0};
    put_totals(&records);
    kv_record_put_words(&records, KV_RECORD_SESSION, first, 4);
    kv_record_put_words(&records, KV_RECORD_SESSION, words, count);
    return refusal_of(&records);
}

static void sessions_have_possible_numbers_and_results(void **state)
{
    (void)state;
    enum { WORDS = 4 + 2 * 6 };
    const struct {
        uint64_t words[WORDS]; // number, used, highest, acknowledged; write, status, ...
        size_t count;
        const char *refusal;
    } rows[] = {
        {{5, 0, 0, 0}, 4, "taken"},
        {{5, 0, 0, 0}, 3, DAMAGED},
        {{5, 0, 18, 0, 18, 1, 0, 0, 0}, 9, DAMAGED}, // a result without its end
        {{0, 0, 0, 0}, 4, DAMAGED},
        {{6, 0, 0, 0}, 4, DAMAGED}, // never opened
        {{1, 0, 0, 0}, 4, DAMAGED}, // there already
        {{5, 0, 18, 0, 18, 1, 0, 0, 0, 0, 17, 1}, WORDS, "taken"},
        {{5, 0, 18, 0, 18, 1, 0, 0, 0, 0, 2, 1}, WORDS, DAMAGED},  // the same place
        {{5, 0, 18, 0, 18, 1, 0, 0, 0, 0, 19, 1}, WORDS, DAMAGED}, // above the highest
        {{5, 0, 18, 0, 18, 1, 0, 0, 0, 0, 0, 1}, WORDS, DAMAGED},
        {{5, 0, 18, 0, 18, CS_STATUS_COUNT}, 10, DAMAGED},
    };
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        assert_string_equal(load_session(rows[i].words, rows[i].count), rows[i].refusal);
    }
    static const uint64_t too_many[4 + 17 * 6] = {5, 0, 18};
    assert_string_equal(load_session(too_many, 4 + 17 * 6), DAMAGED);
}

static void there_are_no_more_sessions_than_the_limit(void **state)
{
    (void)state;
    struct cs_buffer records = {0};
    put_totals(&records);
    for (uint64_t i = 1; i <= 3; i++) {
        const uint64_t session[] = {i, 0, 0, 0};
        kv_record_put_words(&records, KV_RECORD_SESSION, session, 4);
    }
    assert_string_equal(refusal_of(&records), DAMAGED);
}

static void a_missing_record_shows_at_the_end(void **state)
{
    (void)state;
    struct cs_buffer records = {0};
    save_example(&records);
    struct cs_view rest = view_of_buffer(&records);
    struct state_record record;
    size_t count = 0;
    while (state_record_take(&rest, &record)) {
        count++;
        if (count > 1) { // without the last ones
            size_t bytes = (size_t)(record.fields.data - records.data);
            assert_string_equal(
                load(view_of(records.data, bytes - STATE_RECORD_HEAD_BYTES)), MISSING);
        }
    }
    assert_int_equal(count, 1 + 2 + 4);
    assert_string_equal(load(view_of(NULL, 0)), MISSING);
    buffer_fini(&records);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_prefix_is_refused),
        cmocka_unit_test(every_changed_bit_and_any_noise_is_refused),
        cmocka_unit_test(totals_come_first_and_once_with_possible_limits),
        cmocka_unit_test(a_type_that_is_not_known_is_of_a_later_release),
        cmocka_unit_test(a_record_ends_within_the_bytes_and_is_not_too_large),
        cmocka_unit_test(items_have_possible_revisions_and_keys_of_their_own),
        cmocka_unit_test(keys_and_values_are_within_the_limits),
        cmocka_unit_test(sessions_have_possible_numbers_and_results),
        cmocka_unit_test(there_are_no_more_sessions_than_the_limit),
        cmocka_unit_test(a_missing_record_shows_at_the_end),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
