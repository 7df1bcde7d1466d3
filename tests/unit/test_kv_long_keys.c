/* Keys above 1,024 bytes in the state machine: their level, stored names, and limits (J5). */
#include "base/level.h"
#include "kv/records/load.h"
#include "kv/records/save.h"
#include "kv/txn/refusal_reason.h"
#include "unit/support/txn_rig.h"
#include "wire/branches.h"
#include "wire/client_response.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static const uint8_t ZEROS[LIMIT_VALUE_BYTES];
static struct operation steps[LIMIT_CASE_PARTS];
static struct cs_buffer packed;

/* Of the first steps. It is valid until the next call. */
static struct command txn_of(const struct condition *condition, uint32_t step_count)
{
    const struct branch_size size = {condition != NULL ? 1 : 0, step_count};
    const struct branches branches = {.count = 1,
                                      .sizes = &size,
                                      .conditions = condition,
                                      .operations = steps};
    packed.bytes = 0;
    branches_pack(&packed, &branches);
    return (struct command){.op.number = OP_TXN, .branches = view_of_buffer(&packed)};
}

static struct response apply(struct kv *kv, struct command command)
{
    struct response response;
    kv_apply(kv, &command, 0, &response);
    return response;
}

static void assert_level(const struct kv *kv, struct command command, bool is_long)
{
    assert_int_equal(kv_level_needed(kv, &command) == LEVEL_LONG_KEYS, is_long);
}

static void a_long_key_in_any_place_needs_its_level(void **state)
{
    (void)state;
    struct kv *kv = txn_rig_new(LEVEL_MEMBERS);
    const struct cs_view k = view_of_text("k");
    for (size_t extra = 0; extra <= 1; extra++) {
        const struct cs_view key = view_of(ZEROS, LIMIT_SHORT_KEY_BYTES + extra);
        const struct operation operations[] = {
            {.number = OP_PUT, .key = key},
            {.number = OP_DELETE, .key = key},
            {.number = OP_PUT, .key = k, .owner = key},
            {.number = OP_ADD, .key = view_of(ZEROS, key.bytes - ADDED_NAME_BYTES)},
            {.number = OP_CLEAR, .key = k, .end = key},
            {.number = OP_LIST, .listing.after = key},
            {.number = OP_LIST, .listing.owner = key},
        };
        for (size_t i = 0; i < sizeof operations / sizeof *operations; i++) {
            steps[0] = operations[i];
            assert_level(kv, (struct command){.op = steps[0]}, extra == 1);
            assert_level(kv, txn_of(NULL, 1), extra == 1);
        }
        steps[0] = (struct operation){.number = OP_PUT, .key = k};
        assert_level(kv, (struct command){.op = steps[0], .fence = key}, extra == 1);
        struct condition condition = {CONDITION_VERSION, RELATION_EQUAL, .key = key};
        assert_level(kv, txn_of(&condition, 1), extra == 1);
        condition.key = k;
        condition.end = key;
        assert_level(kv, txn_of(&condition, 1), extra == 1);
        steps[0].value = view_of(ZEROS, LIMIT_VALUE_BYTES);
        steps[1] = (struct operation){.number = OP_PUT, .key = view_of_text("l")};
        steps[1].value = view_of(ZEROS, extra * 32 * 1024);
        assert_level(kv, txn_of(NULL, 2), extra == 1);
    }
    kv_destroy(&kv);
}

/* Replaces the state by one loaded from its records. */
static void reload(struct kv **kv)
{
    struct cs_buffer records = {0};
    kv_save_begin(*kv, &records);
    assert_int_equal(kv_save_next(*kv, SIZE_MAX), KV_SAVE_DONE);
    kv_destroy(kv);
    struct kv_load *load = kv_load_begin();
    assert_null(kv_load_records(load, view_of_buffer(&records)));
    assert_null(kv_load_end(&load, kv));
    buffer_fini(&records);
}

static void a_stored_response_keeps_all_long_names_and_fits_a_record(void **state)
{
    (void)state;
    enum { ADDS = 180, PREFIX_BYTES = LIMIT_KEY_BYTES - ADDED_NAME_BYTES - 5 };
    struct kv *kv = txn_rig_new(LEVEL_LONG_KEYS);
    const struct operation put = {.number = OP_PUT,
                                  .key = view_of_text("k"),
                                  .value = view_of(ZEROS, LIMIT_ONCE_VALUE_BYTES),
                                  .ttl_ms = LIMIT_TTL_MS};
    (void)apply(kv, (struct command){.op = put});
    for (uint32_t i = 0; i < LIMIT_CASE_PARTS; i++) {
        steps[i] = (struct operation){.number = i < ADDS ? OP_ADD : OP_GET};
        steps[i].key = i < ADDS ? view_of(ZEROS, PREFIX_BYTES) : put.key;
    }
    struct command txn = txn_of(NULL, LIMIT_CASE_PARTS);
    txn.once = view_of_text("once");
    assert_int_equal(apply(kv, txn).result.status, CS_OK);
    reload(&kv);
    struct response replay = apply(kv, txn);
    assert_true(replay.is_replay);
    for (uint32_t i = 0; i < LIMIT_CASE_PARTS; i++) {
        struct key_result result;
        struct kv_item item;
        assert_true(key_result_take(&replay.results, &result));
        assert_true(i < ADDS ? kv_get(kv, result.value, &item) == CS_OK
                             : key_result_is_dropped(&result));
    }
    kv_destroy(&kv);
}

static void a_list_in_a_txn_counts_the_bytes_of_long_keys_as_visits(void **state)
{
    (void)state;
    enum {
        KEYS = 100,
        LISTS = LIMIT_VISITED_KEYS / (KEYS * (1 + LIMIT_KEY_BYTES / 512))
    };
    static uint8_t key[LIMIT_KEY_BYTES];
    struct kv *kv = txn_rig_new(LEVEL_LONG_KEYS);
    const struct cs_view owner = view_of_text("owner");
    const struct operation put = {.number = OP_PUT,
                                  .key = view_of(key, sizeof key),
                                  .owner = owner};
    (void)apply(kv, (struct command){.op = {.number = OP_PUT, .key = owner}});
    for (uint32_t i = 0; i < KEYS; i++) {
        key[sizeof key - 1] = (uint8_t)i;
        (void)apply(kv, (struct command){.op = put});
        steps[i] = (struct operation){.number = OP_LIST,
                                      .listing = {.owner = owner, .limit = 1}};
    }
    assert_int_equal(apply(kv, txn_of(NULL, LISTS)).trace.cause, REASON_NONE);
    assert_int_equal(apply(kv, txn_of(NULL, LISTS + 1)).trace.cause,
                     REASON_VISITS_TOO_MANY);
    kv_destroy(&kv);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_long_key_in_any_place_needs_its_level),
        cmocka_unit_test(a_stored_response_keeps_all_long_names_and_fits_a_record),
        cmocka_unit_test(a_list_in_a_txn_counts_the_bytes_of_long_keys_as_visits),
    };
    int failed_count = cmocka_run_group_tests(tests, NULL, NULL);
    buffer_fini(&packed);
    return failed_count;
}
