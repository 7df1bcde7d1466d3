/* Large removals in slices (Q2), and the work of changes. */
#include "engine/kv/pace.h"

#include "base/limits.h"
#include "base/work.h"
#include "engine/kv/records/load.h"
#include "engine/kv/records/save.h"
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
    kv_walk_from(kv, view_of(nullptr, 0), add_item, &sum);
    for (uint64_t i = 0; i < KEYS; i++) {
        const struct condition few = {.what = CONDITION_COUNT,
                                      .relation = RELATION_LESS,
                                      .number = i};
        const struct branch_size size = {.condition_count = 1};
        struct cs_buffer bytes = {};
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
                              : view_of(nullptr, 0);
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
        struct kv *loaded = nullptr;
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

/* ---- pauses (Q4) ---- */

/* Gives the state new budgets until nothing is left to do. Returns their number. */
static uint32_t go_on(struct kv *kv, struct response *response, uint64_t work)
{
    uint32_t count = 0;
    for (; kv_needs_sweep(kv) || kv_is_applying(kv); count++) {
        uint64_t before = kv_work(kv);
        if (kv_needs_sweep(kv)) {
            kv_sweep(kv, work);
        } else {
            kv_mark_after(kv, work);
            kv_continue(kv, response);
        }
        assert_in_range(kv_work(kv) - before, 0, 2 * LIMIT_VISITED_KEYS);
    }
    return count;
}

/* One branch with a guard. The response's views last until the next call. */
static uint32_t apply_guarded(struct kv *kv,
                              struct branch_size size,
                              const struct condition *conditions,
                              const struct operation *operations,
                              uint64_t work,
                              struct response *out_response)
{
    struct cs_buffer bytes = {};
    branches_pack(&bytes, &(struct branches){.count = 1,
                                             .sizes = &size,
                                             .guards = &(struct guard){},
                                             .conditions = conditions,
                                             .operations = operations});
    const struct command txn = {.op.number = OP_TXN, .branches = view_of_buffer(&bytes)};
    kv_mark_after(kv, work);
    kv_apply(kv, &txn, CASES_RIG_NOW_MS, out_response);
    uint32_t pauses = go_on(kv, out_response, work);
    buffer_fini(&bytes);
    return pauses;
}

static void pauses_change_neither_the_state_nor_the_response(void **state)
{
    (void)state;
    enum { STEPS = 4 };
    struct twins twins = {.eager = kv_new(), .paced = kv_new()};
    uint64_t seed = 2;
    kv_observe(twins.eager, add_change, &twins.eager_changes);
    kv_observe(twins.paced, add_change, &twins.paced_changes);
    kv_raise_level(twins.eager, LEVEL_BASE);
    kv_raise_level(twins.paced, LEVEL_BASE);
    for (uint64_t round = 0; round < ROUNDS; round++) {
        const struct branch_size size = {.operation_count = STEPS};
        struct operation steps[STEPS];
        struct response eager;
        struct response paced;
        for (uint32_t i = 0; i < STEPS; i++) {
            steps[i] = draw_operation(&seed, CASES_RIG_NOW_MS);
            steps[i].flags = draw(&seed) % 3 == 0 ? OPERATION_PREV_ITEM : 0;
            if (steps[i].number == OP_TOUCH) {
                steps[i] = (struct operation){.number = OP_LIST, .listing.counts = true};
            }
        }
        assert_int_equal(
            apply_guarded(twins.eager, size, nullptr, steps, UINT32_MAX, &eager), 0);
        twins.slice_count += apply_guarded(twins.paced, size, nullptr, steps,
                                           1 + draw(&seed) % SLICE_WORK, &paced);
        assert_int_equal(paced.result.status, eager.result.status);
        assert_int_equal(paced.revision, eager.revision);
        assert_int_equal(view_compare(paced.results, eager.results), 0);
        sweep_and_compare(&twins);
    }
    assert_true(twins.slice_count > ROUNDS / 2);
    kv_destroy(&twins.eager);
    kv_destroy(&twins.paced);
    buffer_fini(&twins.records);
}

enum { MANY_KEYS = LIMIT_CLEARED_KEYS + 2 };

static struct kv *new_large_lease(void)
{
    const struct command grant = {
        .op = {.number = OP_LEASE_GRANT, .lease = 1, .amount = 500}};
    struct operation put = OPERATION(PUT, "k");
    struct response response;
    struct kv *kv = kv_new();
    put.lease = 1;
    kv_raise_level(kv, LEVEL_LARGE_LEASES);
    kv_apply(kv, &grant, CASES_RIG_NOW_MS, &response);
    assert_int_equal(cases_rig_fill(kv, put, MANY_KEYS), CS_OK);
    return kv;
}

static void a_txn_with_guards_compares_and_deletes_any_number_of_keys(void **state)
{
    (void)state;
    const struct condition all_new = {.what = CONDITION_VERSION,
                                      .relation = RELATION_EQUAL,
                                      .key = view_of_text("k"),
                                      .end = view_of_text("l"),
                                      .number = 1};
    const struct branch_size size = {1, 1};
    const struct operation clear = OPERATION(CLEAR, "k");
    struct kv *kv = new_large_lease();
    struct response response;
    assert_int_equal(APPLY(kv, clear), CS_TOO_MANY);
    for (uint32_t last = LIMIT_VISITED_KEYS; last < MANY_KEYS; last++) {
        char key[8]; // the first one after the pause, and the next
        (void)snprintf(key, sizeof key, "k%06u", last);
        assert_int_equal(APPLY(kv, OPERATION(PUT, key)), CS_OK);
        assert_int_equal(
            apply_guarded(kv, size, &all_new, &clear, WORK_OF_TURN, &response), 1);
        assert_true(view_is_text(response.branch, "0"));
        assert_int_equal(APPLY(kv, OPERATION(DELETE, key)), CS_OK);
        assert_int_equal(APPLY(kv, OPERATION(PUT, key)), CS_OK);
    }
    uint64_t revision = kv_revision(kv);
    assert_true(apply_guarded(kv, size, &all_new, &clear, WORK_OF_TURN, &response) > 10);
    assert_true(view_is_text(response.branch, "1"));
    assert_true(view_is_text(response.result.value, "100002"));
    assert_int_equal(response.revision, revision + 1);
    assert_int_equal(kv_item_count(kv), 0);
    kv_destroy(&kv);
}

static void a_large_lease_ends_in_one_revision_over_many_turns(void **state)
{
    (void)state;
    struct kv *kv = new_large_lease();
    struct cs_buffer records = {};
    struct kv *loaded = nullptr;
    uint64_t revision = kv_revision(kv);
    struct cs_digest before = kv_digest(kv);
    kv_save_begin(kv, &records);
    kv_mark_after(kv, WORK_OF_TURN);
    kv_expire(kv, CASES_RIG_NOW_MS + 500);
    assert_false(kv_is_readable(kv) || kv_marked_count(kv) > 0);
    assert_true(go_on(kv, nullptr, WORK_OF_TURN) > 10);
    assert_true(kv_is_complete(kv));
    assert_int_equal(kv_revision(kv), revision + 1);
    assert_int_equal(kv_bytes(kv), 0);

    // The offline tools give no budget.
    while (kv_save_next(kv, SIZE_MAX) == KV_SAVE_MORE) {
    }
    struct kv_load *load = kv_load_begin();
    assert_null(kv_load_records(load, view_of_buffer(&records)));
    assert_null(kv_load_end(&load, &loaded));
    assert_int_equal(kv_digest(loaded).low, before.low);
    kv_expire(loaded, CASES_RIG_NOW_MS + 500);
    assert_true(kv_is_complete(loaded));
    assert_int_equal(kv_digest(loaded).low, kv_digest(kv).low);
    buffer_fini(&records);
    kv_destroy(&loaded);
    kv_destroy(&kv);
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
    struct cs_buffer bytes = {};
    struct cs_buffer records = {};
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
        cmocka_unit_test(pauses_change_neither_the_state_nor_the_response),
        cmocka_unit_test(a_txn_with_guards_compares_and_deletes_any_number_of_keys),
        cmocka_unit_test(a_large_lease_ends_in_one_revision_over_many_turns),
        cmocka_unit_test(a_renewal_leaves_a_large_value_where_it_is),
        cmocka_unit_test(large_values_are_saved_before_one_txn),
        cmocka_unit_test(incr_reads_no_megabyte_of_zeros),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
