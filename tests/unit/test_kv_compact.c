/* Compaction (Q7): the memory follows the data, and nothing else shows that cells have moved. */
#include "engine/kv/memory/compact.h"

#include "base/work.h"
#include "engine/kv/etcd.h"
#include "engine/kv/pace.h"
#include "engine/kv/records/save.h"
#include "engine/kv/state.h"
#include "protocol/wire/slot_key.h"
#include "unit/support/cases_rig.h"
#include "unit/support/draw.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum {
    GROUPS = 30000,
    MIB = 1024 * 1024,
    SHORT_MS = 10000, // nine of ten groups end then
    LONG_MS = 1000000,
    SLICE_WORK = 30 * WORK_OF_STEP,
};

struct twin {
    struct kv *kv;
    uint64_t seen; // depends on all changes and responses, and on their order
    struct cs_buffer records;
};

static struct twin twins[2]; // only the second one is compacted
static uint64_t now_ms;
static uint8_t value[100000];

static void note_change(void *context, const struct kv_change *change)
{
    uint64_t *seen = context;
    *seen = digest_64(change->item.key.data, change->item.key.bytes,
                      *seen + change->revision + change->reason);
}

static bool note_item(void *context, const struct kv_item *item)
{
    uint64_t *seen = context;
    *seen = digest_64(item->key.data, item->key.bytes, *seen + item_digest(item).low);
    return true;
}

static int start(void **state)
{
    (void)state;
    now_ms = CASES_RIG_NOW_MS;
    for (size_t i = 0; i < 2; i++) {
        twins[i] = (struct twin){.kv = kv_new()};
        kv_raise_level(twins[i].kv, LEVEL_OWN);
        kv_observe(twins[i].kv, note_change, &twins[i].seen);
    }
    return 0;
}

static int stop(void **state)
{
    (void)state;
    for (size_t i = 0; i < 2; i++) {
        kv_destroy(&twins[i].kv);
        buffer_fini(&twins[i].records);
    }
    return 0;
}

static void apply_to_both(const struct command *command)
{
    twins[0].kv->items.cells.owed_bytes = 0;
    for (size_t i = 0; i < 2; i++) {
        struct response response;
        kv_apply(twins[i].kv, command, now_ms, &response);
        assert_int_equal(status_applied(response.result.status), CS_APPLIED_YES);
        twins[i].seen = digest_64(response.results.data, response.results.bytes,
                                  twins[i].seen + response.revision);
    }
}

static void apply_all(const struct operation *steps, uint32_t count, struct cs_view once)
{
    const struct branch_size size = {.operation_count = count};
    struct cs_buffer bytes = {};
    branches_pack(&bytes,
                  &(struct branches){.count = 1, .sizes = &size, .operations = steps});
    apply_to_both(&(struct command){.op.number = OP_TXN,
                                    .branches = view_of_buffer(&bytes),
                                    .once = once});
    buffer_fini(&bytes);
}

/* An owner with two keys, two keys of a lease, a plain key, and a stored response. */
static void write_group(uint32_t group, uint64_t ttl_ms, uint64_t number)
{
    static const uint8_t CLIENT[SLOT_KEY_CLIENT_BYTES];
    char keys[6][16];
    struct operation steps[6];
    for (uint32_t i = 0; i < 6; i++) {
        (void)snprintf(keys[i], sizeof keys[i], "%05u/%u", group, i);
        steps[i] = OPERATION(PUT, keys[i]);
        steps[i].value = view_of(value, group % 97 == 0 ? 17000 + 16000 * i : 8 * i);
    }
    steps[0].ttl_ms = ttl_ms;
    steps[1].owner = steps[2].owner = steps[0].key;
    steps[2].ttl_ms = 2 * ttl_ms;
    steps[3].lease = steps[4].lease = 1 + group;
    const struct slot_key once = slot_key_of(CLIENT, (uint16_t)group, number);
    apply_all(steps, 6, view_of(once.bytes, sizeof once.bytes));
}

static void assert_twins_are_equal(void)
{
    for (size_t i = 0; i < 2; i++) {
        const struct kv *kv = twins[i].kv;
        kv_walk_from(kv, view_of(nullptr, 0), note_item, &twins[i].seen);
        for (uint64_t id = 0; (id = kv_lease_after(kv, 0, id)) != 0;) {
            kv_walk_lease(kv, id, view_of(nullptr, 0), note_item, &twins[i].seen);
        }
        twins[i].seen += kv_digest(kv).low + kv_bytes(kv) + kv_next_deadline(kv);
    }
    assert_int_equal(twins[0].seen, twins[1].seen);
}

/* Compaction is offered while keys are marked, too. */
static void expire_at(uint64_t time_ms)
{
    now_ms = time_ms;
    for (size_t i = 0; i < 2; i++) {
        struct kv *kv = twins[i].kv;
        uint32_t steps = 0;
        while (kv_next_deadline(kv) <= now_ms) {
            assert_in_range(++steps, 0, 100 * GROUPS);
            kv_mark_after(kv, 10 * (uint64_t)WORK_OF_TURN);
            kv_expire(kv, now_ms);
            while (kv_needs_sweep(kv)) {
                assert_in_range(++steps, 0, 100 * GROUPS);
                kv_compact(kv, i * SLICE_WORK);
                kv_sweep(kv, SLICE_WORK);
            }
        }
    }
}

static void fill_and_thin_out(void)
{
    for (uint32_t group = 0; group < GROUPS; group++) {
        uint64_t ttl_ms = group % 10 == 0 ? LONG_MS : SHORT_MS;
        apply_to_both(&(struct command){.op = {.number = OP_LEASE_GRANT,
                                               .lease = 1 + group,
                                               .amount = (int64_t)ttl_ms}});
        write_group(group, ttl_ms, 1);
    }
    expire_at(now_ms + SHORT_MS);
    for (uint32_t group = 0; group < GROUPS; group++) {
        static const uint8_t CLIENT[SLOT_KEY_CLIENT_BYTES];
        char key[16];
        (void)snprintf(key, sizeof key, "%05u/5", group);
        const struct slot_key once = slot_key_of(CLIENT, (uint16_t)group, 2);
        if (group % 10 != 0) { // its response replaces one of another size
            apply_all(&OPERATION(DELETE, key), 1, view_of(once.bytes, sizeof once.bytes));
        }
    }
}

static void saves_retries_and_expiry_do_not_notice_moves(void **state)
{
    (void)state;
    uint64_t seed = 1;
    fill_and_thin_out();
    kv_save_begin(twins[0].kv, &twins[0].records);
    kv_save_begin(twins[1].kv, &twins[1].records);
    for (uint64_t round = 0; kv_needs_compaction(twins[1].kv); round++) {
        assert_in_range(round, 0, 100 * GROUPS);
        uint32_t group = 10 * draw_below(&seed, GROUPS / 20);
        kv_compact(twins[1].kv, SLICE_WORK);
        write_group(group, LONG_MS, 3 + round);
        write_group(group + GROUPS / 2, LONG_MS, 1); // a retry
        for (size_t i = 0; i < 2; i++) {
            assert_int_equal(kv_save_next(twins[i].kv, 100), KV_SAVE_MORE);
        }
    }
    for (size_t i = 0; i < 2; i++) {
        assert_int_equal(kv_save_next(twins[i].kv, SIZE_MAX), KV_SAVE_DONE);
    }
    assert_int_equal(twins[0].records.bytes, twins[1].records.bytes);
    assert_memory_equal(twins[0].records.data, twins[1].records.data,
                        twins[0].records.bytes);
    assert_twins_are_equal();

    const struct kv *kv = twins[1].kv;
    assert_in_range(kv_footprint_bytes(kv) - kv_deletion_bytes(kv), kv_bytes(kv) / 10 * 9,
                    kv_bytes(kv) / 5 * 6 + PAGES_SPARE_BYTES + 3 * (uint64_t)MIB);
    expire_at(now_ms + LONG_MS);
    assert_twins_are_equal();
    assert_int_equal(kv_item_count(kv), GROUPS / 10);
}

static void writes_alone_reuse_the_memory_of_other_sizes(void **state)
{
    (void)state;
    enum { SMALL_COUNT = 100000, LARGE_COUNT = 8000 };
    struct kv *kv = twins[1].kv;
    struct operation put = OPERATION(PUT, "a");
    put.value = view_of(value, 320);
    assert_int_equal(cases_rig_fill(kv, put, SMALL_COUNT), CS_OK);
    uint64_t full_bytes = kv_footprint_bytes(kv);
    for (uint32_t i = 0; i < SMALL_COUNT; i++) {
        char key[16];
        (void)snprintf(key, sizeof key, "a%06u", i);
        assert_true(i % 10 == 0 || APPLY(kv, OPERATION(DELETE, key)) == CS_OK);
    }
    for (uint32_t i = 0; i < LARGE_COUNT; i++) {
        char key[16];
        (void)snprintf(key, sizeof key, "b%06u", i);
        put = OPERATION(PUT, key);
        put.value = view_of(value, 4000);
        assert_int_equal(APPLY(kv, put), CS_OK);
        assert_in_range(kv_footprint_bytes(kv) - kv_deletion_bytes(kv), 0,
                        full_bytes + 4 * (uint64_t)MIB);
    }
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, start, stop)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(saves_retries_and_expiry_do_not_notice_moves),
        TEST(writes_alone_reuse_the_memory_of_other_sizes),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
