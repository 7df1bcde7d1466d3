/* Large removals in slices (Q2), and the work of changes. */
#include "kv/pace.h"

#include "base/limits.h"
#include "base/work.h"
#include "kv/load.h"
#include "kv/save.h"
#include "support/kv_next.h"
#include "unit/support/cases_rig.h"
#include "unit/support/draw.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { KEYS = 40, ROUNDS = 3000, SLICE_WORK = 3 * WORK_OF_STEP };

static uint8_t large[LIMIT_VALUE_BYTES];

/* The order of changes within a revision does not count. */
static void add_change(void *context, const struct kv_change *change)
{
    *(uint64_t *)context += digest_64(change->item.key.data, change->item.key.bytes,
                                      change->revision * CHANGE_REASONS + change->reason);
}

static bool add_item(void *context, const struct kv_item *item)
{
    *(uint64_t *)context += digest_64(item->key.data, item->key.bytes, item->deadline_ms);
    return true;
}

static struct cs_view key_of(uint64_t number)
{
    static char keys[KEYS][4];
    (void)snprintf(keys[number], sizeof keys[number], "%02u", (unsigned)number % KEYS);
    return view_of_text(keys[number]);
}

/* All that readers can find out, as one number. */
static uint64_t look_at(const struct kv *kv)
{
    uint64_t sum = kv_revision(kv) * KEYS + kv_item_count(kv);
    struct kv_item item;
    kv_walk_from(kv, view_of(NULL, 0), add_item, &sum);
    for (uint64_t i = 0; i < KEYS; i++) {
        const struct condition few = {.what = CONDITION_COUNT,
                                      .relation = RELATION_LESS,
                                      .number = i};
        const struct branch_size size = {.condition_count = 1};
        struct cs_buffer bytes = {0};
        struct kv_obstacle obstacle;
        branches_pack(&bytes,
                      &(struct branches){.count = 1, .sizes = &size, .conditions = &few});
        const struct command txn = {.op.number = OP_TXN,
                                    .branches = view_of_buffer(&bytes)};
        sum += kv_find_obstacle(kv, &txn, &obstacle) ? 1 : 0;
        buffer_fini(&bytes);
        (void)(kv_get(kv, key_of(i), &item) == CS_OK && add_item(&sum, &item));
        (void)(kv_next(kv, key_of(i), &item) == CS_OK && add_item(&sum, &item));
    }
    return sum;
}

static struct operation draw_operation(uint64_t *seed, uint64_t now_ms)
{
    static const size_t sizes[] = {0, 5, 1024, 1025, 16 * 1024UL, 16 * 1024UL + 1};
    struct operation operation = {.number = OP_PUT, .key = key_of(draw(seed) % KEYS)};
    uint64_t ttl_ms = now_ms - CASES_RIG_NOW_MS + (1 + draw(seed) % 4) * 10;
    uint64_t kind = draw(seed) % 40;
    if (kind == 0) {
        operation.number = OP_CLEAR;
        operation.key.bytes = 1;
    } else if (kind < 4) {
        operation.number = OP_DELETE;
    } else if (kind < 10) {
        operation.number = OP_TOUCH;
        operation.ttl_ms = ttl_ms;
    } else {
        operation.value = view_of(large, sizes[draw(seed) % 6]);
        operation.ttl_ms = draw(seed) % 3 == 0 ? ttl_ms : 0;
        operation.owner = kind % 2 == 0 && operation.key.data[0] != '0'
                              ? key_of(draw(seed) % 3)
                              : view_of(NULL, 0);
    }
    return operation;
}

struct twins {
    struct kv *eager;
    struct kv *paced;
    uint64_t eager_changes;
    uint64_t paced_changes;
    uint64_t slice_count;
    struct cs_buffer records; // of the paced state, which is always being saved
};

static void save_some(struct twins *twins)
{
    if (!kv_is_saving(twins->paced)) {
        return;
    }
    enum kv_save_step step = kv_save_next(twins->paced, 200);
    assert_int_not_equal(step, KV_SAVE_DAMAGED);
    if (step == KV_SAVE_DONE) {
        struct kv_load *load = kv_load_begin();
        struct kv *loaded = NULL;
        assert_null(kv_load_records(load, view_of_buffer(&twins->records)));
        assert_null(kv_load_end(&load, &loaded));
        kv_destroy(&loaded);
        twins->records.bytes = 0;
    }
}

static void sweep_and_compare(struct twins *twins)
{
    while (kv_marked_count(twins->paced) > 0) {
        uint64_t count = kv_marked_count(twins->paced);
        assert_int_equal(look_at(twins->paced), look_at(twins->eager));
        save_some(twins);
        kv_sweep(twins->paced, SLICE_WORK);
        assert_in_range(count - kv_marked_count(twins->paced), 1, 4);
        twins->slice_count++;
    }
    assert_int_equal(kv_digest(twins->paced).low, kv_digest(twins->eager).low);
    assert_int_equal(kv_bytes(twins->paced), kv_bytes(twins->eager));
    assert_int_equal(twins->paced_changes, twins->eager_changes);
    if (!kv_is_saving(twins->paced)) {
        kv_save_begin(twins->paced, &twins->records);
    }
    save_some(twins);
}

static void the_pace_changes_nothing_that_can_be_seen(void **state)
{
    (void)state;
    struct twins twins = {.eager = kv_new(), .paced = kv_new()};
    uint64_t seed = 1;
    kv_observe(twins.eager, add_change, &twins.eager_changes);
    kv_observe(twins.paced, add_change, &twins.paced_changes);
    for (uint64_t round = 0; round < ROUNDS; round++) {
        uint64_t now_ms = CASES_RIG_NOW_MS + round / 20 * 10;
        const struct operation first = draw_operation(&seed, now_ms);
        const struct operation second = draw_operation(&seed, now_ms);
        kv_mark_after(twins.paced, draw(&seed) % SLICE_WORK);
        kv_expire(twins.eager, now_ms);
        kv_expire(twins.paced, now_ms);
        sweep_and_compare(&twins);
        kv_mark_after(twins.paced, draw(&seed) % SLICE_WORK);
        assert_int_equal(APPLY(twins.paced, first, second),
                         APPLY(twins.eager, first, second));
        sweep_and_compare(&twins);
    }
    assert_true(twins.slice_count > ROUNDS / 20);
    kv_destroy(&twins.eager);
    kv_destroy(&twins.paced);
    buffer_fini(&twins.records);
}

static void a_renewal_leaves_a_large_value_where_it_is(void **state)
{
    (void)state;
    struct kv *kv = kv_new();
    struct operation put = OPERATION(PUT, "k");
    struct operation touch = OPERATION(TOUCH, "k");
    struct kv_item before;
    struct kv_item after;
    put.value = view_of(large, sizeof large);
    assert_int_equal(APPLY(kv, put), CS_OK);
    assert_int_equal(kv_get(kv, put.key, &before), CS_OK);
    for (touch.ttl_ms = 100; touch.ttl_ms <= 200;
         touch.ttl_ms += 100) { // the first one, too
        uint64_t work = kv_work(kv);
        assert_int_equal(APPLY(kv, touch), CS_OK);
        assert_in_range(kv_work(kv) - work, 1, 2 * WORK_OF_STEP);
        assert_int_equal(kv_get(kv, put.key, &after), CS_OK);
        assert_ptr_equal(after.value.data, before.value.data);
        assert_int_equal(kv_next_deadline(kv), CASES_RIG_NOW_MS + touch.ttl_ms);
    }
    kv_destroy(&kv);
}

static void large_values_are_saved_before_one_txn(void **state)
{
    (void)state;
    enum { COUNT = 8, VALUE_WORK = sizeof large / WORK_COPIED_BYTES };
    struct kv *kv = kv_new();
    struct operation puts[COUNT];
    for (uint32_t i = 0; i < COUNT; i++) {
        struct operation put = puts[i] =
            (struct operation){.number = OP_PUT, .key = key_of(i)};
        put.value = view_of(large, sizeof large);
        assert_int_equal(APPLY(kv, put), CS_OK);
    }
    const struct branch_size size = {.operation_count = COUNT};
    struct cs_buffer bytes = {0};
    struct cs_buffer records = {0};
    branches_pack(&bytes,
                  &(struct branches){.count = 1, .sizes = &size, .operations = puts});
    const struct command txn = {.op.number = OP_TXN, .branches = view_of_buffer(&bytes)};
    kv_save_begin(kv, &records);
    uint32_t slices = 0;
    while (kv_save_ahead(kv, &txn, VALUE_WORK / 2)) {
        assert_in_range(++slices, 1, COUNT);
    }
    assert_int_equal(slices, COUNT);

    size_t saved_bytes = records.bytes;
    kv_mark_after(kv, 0);
    assert_int_equal(cases_rig_apply(kv, puts, COUNT), CS_OK);
    assert_int_equal(records.bytes, saved_bytes);
    assert_int_equal(kv_save_next(kv, SIZE_MAX), KV_SAVE_DONE); // each value once
    buffer_fini(&records);
    buffer_fini(&bytes);
    kv_destroy(&kv);
}

static void incr_reads_no_megabyte_of_zeros(void **state)
{
    (void)state;
    static char zeros[LIMIT_NUMBER_BYTES + 1];
    struct kv *kv = kv_new();
    struct operation put = OPERATION(PUT, "k");
    memset(zeros, '0', sizeof zeros);
    put.value = view_of(zeros, sizeof zeros);
    assert_int_equal(APPLY(kv, put), CS_OK);
    assert_int_equal(APPLY(kv, OPERATION(INCR, "k")), CS_OK); // as old entries did
    kv_raise_level(kv, LEVEL_SHORT_NUMBERS);
    assert_int_equal(APPLY(kv, put), CS_OK);
    assert_int_equal(APPLY(kv, OPERATION(INCR, "k")), CS_NO_NUMBER);
    put.value.bytes--;
    assert_int_equal(APPLY(kv, put), CS_OK);
    assert_int_equal(APPLY(kv, OPERATION(INCR, "k")), CS_OK);
    kv_destroy(&kv);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_pace_changes_nothing_that_can_be_seen),
        cmocka_unit_test(a_renewal_leaves_a_large_value_where_it_is),
        cmocka_unit_test(large_values_are_saved_before_one_txn),
        cmocka_unit_test(incr_reads_no_megabyte_of_zeros),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
