/* Keys above 1,024 bytes in the state machine: their level, stored names, and limits (J5). */
#include "base/level.h"
#include "engine/kv/records/load.h"
#include "engine/kv/records/save.h"
#include "engine/kv/txn/refusal_reason.h"
#include "protocol/wire/branches.h"
#include "protocol/wire/client_response.h"
#include "unit/support/txn_rig.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static const uint8_t ZEROS[LIMIT_VALUE_BYTES];
static struct operation steps[LIMIT_CASE_PARTS];
static struct cs_buffer packed;

/* Of the first steps. It is valid until the next call. */
static struct command txn_of(const struct condition *condition, uint32_t step_count)
{
    const struct branch_size size = {condition != nullptr ? 1 : 0, step_count};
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

/* Replaces the state by one loaded from its records. */
static void reload(struct kv **kv)
{
    struct cs_buffer records = {};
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
    struct kv *kv = txn_rig_new(LEVEL_BASE);
    const struct operation put = {.number = OP_PUT,
                                  .key = view_of_text("k"),
                                  .value = view_of(ZEROS, LIMIT_ONCE_VALUE_BYTES),
                                  .ttl_ms = LIMIT_TTL_MS};
    (void)apply(kv, (struct command){.op = put});
    for (uint32_t i = 0; i < LIMIT_CASE_PARTS; i++) {
        steps[i] = (struct operation){.number = i < ADDS ? OP_ADD : OP_GET};
        steps[i].key = i < ADDS ? view_of(ZEROS, PREFIX_BYTES) : put.key;
    }
    struct command txn = txn_of(nullptr, LIMIT_CASE_PARTS);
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
    struct kv *kv = txn_rig_new(LEVEL_BASE);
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
    assert_int_equal(apply(kv, txn_of(nullptr, LISTS)).trace.cause, REASON_NONE);
    assert_int_equal(apply(kv, txn_of(nullptr, LISTS + 1)).trace.cause,
                     REASON_VISITS_TOO_MANY);
    kv_destroy(&kv);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_stored_response_keeps_all_long_names_and_fits_a_record),
        cmocka_unit_test(a_list_in_a_txn_counts_the_bytes_of_long_keys_as_visits),
    };
    int failed_count = cmocka_run_group_tests(tests, nullptr, nullptr);
    buffer_fini(&packed);
    return failed_count;
}
