/* How much the history holds, for how long, and what a page of the past costs (V1, V7). */
#include "engine/kv/history/history.h"

#include "base/limits.h"
#include "base/work.h"
#include "engine/kv/memory/compact.h"
#include "engine/kv/store/list_page.h"
#include "protocol/wire/client_response.h"
#include "unit/support/cases_rig.h"
#include "unit/support/draw.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

enum { MIB = 1024 * 1024, MINUTE_MS = 60 * 1000, RETENTION_MS = 5 * MINUTE_MS };

static uint8_t noise[LIMIT_VALUE_BYTES];
static struct kv *kv;
static const struct history *history;
static uint64_t now_ms;

static void start(struct history_limits limits)
{
    kv_destroy(&kv);
    kv = kv_new();
    kv_raise_level(kv, LEVEL_OWN);
    kv_keep_history(kv, limits);
    history = kv_history(kv);
    now_ms = CASES_RIG_NOW_MS;
}

static int stop(void **state)
{
    (void)state;
    kv_destroy(&kv);
    return 0;
}

enum { KEY_BYTES = 12 };

/* Valid until the next call. */
static struct cs_view key_of(uint32_t number)
{
    static char key[KEY_BYTES + 1];
    (void)snprintf(key, sizeof key, "k/%010u", number);
    return view_of_text(key);
}

static void apply(struct operation operation)
{
    struct response response;
    kv_apply(kv, &(struct command){.op = operation}, now_ms, &response);
}

static void put(uint32_t number, size_t bytes)
{
    apply((struct operation){.number = OP_PUT,
                             .key = key_of(number),
                             .value = view_of(noise, bytes)});
}

static void delete_key(uint32_t number)
{
    apply((struct operation){.number = OP_DELETE, .key = key_of(number)});
}

/* Returns the number of steps. */
static uint32_t trim(void)
{
    uint32_t steps = 0;
    for (; history_needs_trim(history, now_ms); steps++) {
        assert_in_range(steps, 0, 10000);
        kv_trim_history(kv, now_ms, 1000);
    }
    return steps;
}

/* A tenth of 300 updates a second of 150,000 keys in 700 MB. */
static void five_minutes_of_updates_cost_one_value_each_and_then_expire(void **state)
{
    (void)state;
    enum { CAP_BYTES = 70 * 1000 * 1000, KEYS = 15000, UPDATES = 9000, BYTES = 7000 };
    start((struct history_limits){CAP_BYTES, (uint64_t)8 * MIB, RETENTION_MS, 0});
    for (uint32_t i = 0; i < KEYS; i++) {
        put(i, BYTES);
    }
    assert_in_range(history_bytes(history), 1, 2 * MIB);
    for (uint32_t i = 0; i < 2 * UPDATES; i++) {
        now_ms += RETENTION_MS / UPDATES;
        put(i * 7919 % KEYS, BYTES);
        assert_in_range(history_bytes(history), 1, CAP_BYTES);
    }
    uint64_t depth = kv_revision(kv) - history_oldest_readable(history);
    assert_in_range(depth, UPDATES, UPDATES + UPDATES / 50);
    assert_in_range(now_ms - history_read_old(history, history->first).time_ms,
                    RETENTION_MS - 100, RETENTION_MS);

    now_ms += RETENTION_MS + MINUTE_MS;
    assert_in_range(trim(), 10, UINT32_MAX);
    assert_in_range(history_bytes(history), 7 * MIB, 9 * MIB);
    assert_in_range(kv_revision(kv) - history_oldest_readable(history), 1100, 1200);
}

static void a_retention_in_revisions_outlasts_that_in_time(void **state)
{
    (void)state;
    enum { BYTES = 10 * 1000, REVISIONS = 300 };
    start((struct history_limits){(uint64_t)8 * MIB, MIB, RETENTION_MS, REVISIONS});
    for (uint32_t i = 0; i < 2 * REVISIONS; i++) {
        put(1, BYTES);
    }
    assert_int_equal(history->cut.revision, 0);
    now_ms += RETENTION_MS + 1;
    (void)trim();
    assert_int_equal(kv_revision(kv) - history_oldest_readable(history), REVISIONS);
    assert_int_equal(history->cut.kept_revisions, REVISIONS);
    assert_int_equal(history->cut.kept_ms, RETENTION_MS + 1);
}

static void a_lost_old_value_counts_as_a_cut(void **state)
{
    (void)state;
    enum { KEYS = 20 };
    start((struct history_limits){.bytes_max = MIB});
    put(KEYS, MIB + 1);
    for (uint32_t i = 0; i < KEYS; i++) {
        put(i, MIB / 10);
    }
    for (uint32_t i = 0; i <= KEYS; i++) {
        now_ms += 1000;
        delete_key(i);
        assert_int_equal(history->cut.revision, history_oldest_readable(history));
    }
    assert_int_equal(history->cut.revision, kv_revision(kv));
    assert_int_equal(history->cut.kept_ms, 0);
}

static void a_hold_keeps_a_revision_within_its_extra_bytes(void **state)
{
    (void)state;
    enum { BYTES = 10 * 1000, EACH_MIB = 100 };
    start((struct history_limits){MIB, MIB / 2, RETENTION_MS, 0});
    put(1, BYTES);
    kv_hold_history(kv, 1, (uint64_t)2 * MIB);
    for (uint32_t i = 0; i < 3 * EACH_MIB; i++) {
        put(1, BYTES);
    }
    now_ms += (uint64_t)2 * RETENTION_MS;
    (void)trim();
    assert_int_equal(history_oldest_readable(history), 1);
    for (uint32_t i = 0; i < EACH_MIB; i++) {
        put(1, BYTES);
    }
    assert_in_range(history_oldest_readable(history), EACH_MIB / 2, EACH_MIB);
    kv_hold_history(kv, 0, 0);
    (void)trim();
    assert_in_range(history_bytes(history), MIB, MIB + MIB / 2);
}

/* The earlier deletions leave the slabs half empty, so the items move. */
static void a_large_deletion_hands_its_items_to_the_history(void **state)
{
    (void)state;
    enum { COUNT = 3000, BYTES = 7000 };
    uint64_t seed = 1;
    start((struct history_limits){.bytes_max = (uint64_t)64 * MIB});
    draw_bytes(&seed, noise, BYTES);
    for (uint32_t i = 0; i < 2 * COUNT; i++) {
        put(i, BYTES);
    }
    struct kv_item last;
    for (uint32_t i = 0; i < COUNT; i++) {
        delete_key(2 * i + 1);
    }
    assert_int_equal(kv_get(kv, key_of(2 * COUNT - 2), &last), CS_OK);
    assert_int_equal(APPLY(kv, OPERATION(CLEAR, "k/")), CS_OK);
    assert_ptr_equal(history_read(history, history->end - 1).old.value.data,
                     last.value.data);
    while (kv_needs_compaction(kv)) {
        kv_compact(kv, WORK_OF_TURN);
    }
    for (uint32_t i = 0; i < 2 * COUNT; i++) {
        const struct kv_item item = history_read(history, history->first + i).item;
        assert_int_equal(view_compare(item.value, view_of(noise, BYTES)), 0);
    }
    assert_in_range(kv_footprint_bytes(kv), 0, 8 * MIB);
}

/* ---- against two fixed rings ---- */

enum { CHANGES = 40000, RINGS_BYTES = 2 * MIB };

static struct sizes {
    uint64_t revision;
    size_t change_bytes;
    size_t old_bytes;
} sizes[4 * CHANGES];
static size_t value_bytes[CHANGES];

static void note_sizes(void *context, const struct kv_change *change)
{
    char digits[KEY_BYTES] = {};
    (void)context;
    memcpy(digits, change->item.key.data + 2, KEY_BYTES - 2);
    size_t *bytes = &value_bytes[strtoul(digits, nullptr, 10)];
    sizes[change->position] =
        (struct sizes){change->revision, 60 + 16 + change->item.value.bytes, *bytes};
    *bytes = change->item.value.bytes;
}

/* Release 0.5.0 had five eighths of the memory for changes, and the rest for old values. */
static void assert_no_less_than_rings(void)
{
    size_t change_bytes = 0;
    size_t old_bytes = 0;
    for (uint64_t position = history->end - 1; position > 1; position--) {
        change_bytes += sizes[position].change_bytes;
        old_bytes += sizes[position].old_bytes;
        if (change_bytes > RINGS_BYTES / 8 * 5 - RINGS_BYTES / 64) {
            return;
        }
        if (sizes[position - 1].revision < sizes[position].revision) {
            assert_true(history->floor < sizes[position].revision);
            assert_true(history_oldest_readable(history) < sizes[position].revision ||
                        old_bytes > (uint64_t)RINGS_BYTES / 8 * 3);
        }
    }
}

static void no_mix_of_changes_is_held_for_less_than_in_fixed_rings(void **state)
{
    (void)state;
    static const uint32_t SIZES[] = {1, 100, 2000, 50000};
    for (uint64_t run = 0; run < 8; run++) {
        uint64_t seed = run + 1;
        uint32_t keys = 1;
        uint32_t bytes = 1;
        uint32_t deletions = 0;
        start(run % 2 == 0
                  ? (struct history_limits){.bytes_max = RINGS_BYTES}
                  : (struct history_limits){(uint64_t)64 * MIB, RINGS_BYTES, 1, 0});
        memset(value_bytes, 0, sizeof value_bytes);
        kv_observe(kv, note_sizes, nullptr);
        for (uint32_t i = 0; i < CHANGES; i++, now_ms++) {
            if (i % 2000 == 0) {
                bytes = SIZES[draw_below(&seed, 4)];
                keys = 1 + draw_below(&seed, bytes > 2000 ? 500 : CHANGES / 4);
                deletions = draw_below(&seed, 5);
            }
            if (draw_below(&seed, 3000) == 0) {
                assert_int_equal(APPLY(kv, OPERATION(CLEAR, "k/000000")), CS_OK);
                assert_no_less_than_rings();
            } else if (draw_below(&seed, 4) < deletions) {
                delete_key(draw_below(&seed, keys));
            } else {
                put(draw_below(&seed, keys), draw_below(&seed, bytes));
            }
            if (i % 200 == 0) {
                (void)trim();
                assert_no_less_than_rings();
            }
        }
    }
}

/* ---- pages ---- */

enum { OLD_KEYS = 40000, SPACING = 51200, PAGE_KEYS = 500 };

/* Checks the page from this key on at the revision that had OLD_KEYS. Returns its work. */
static uint64_t read_page(uint32_t index)
{
    char from[KEY_BYTES];
    memcpy(from, key_of(index * SPACING).data, KEY_BYTES);
    const struct page_query query = {
        .range = {view_of(from, KEY_BYTES), view_of_text("k0")},
        .listing = {.limit = PAGE_KEYS, .counts = true},
        .bytes_max = LIMIT_LIST_BYTES};
    struct cs_buffer items = {};
    struct page_scan *scan = page_scan_new(kv, &query, OLD_KEYS, &items);
    struct list_page page;
    uint64_t work = 0;
    enum scan_state state = SCAN_RUNNING;
    while (state == SCAN_RUNNING) {
        state = page_scan_continue(scan, WORK_OF_TURN, &page);
        assert_in_range(page.work, 0, 4 * WORK_OF_TURN);
        work += page.work;
    }
    assert_int_equal(state, SCAN_DONE);
    assert_int_equal(page.count, OLD_KEYS - index);
    assert_int_equal(page.item_count, PAGE_KEYS);
    struct cs_view rest = view_of_buffer(&items);
    for (struct response_item item; response_item_take(&rest, &item); index++) {
        assert_int_equal(view_compare(item.key, key_of(index * SPACING)), 0);
        assert_int_equal(item.modified_revision, index + 1);
        assert_int_equal(item.value.bytes, 10 + index % 7);
    }
    page_scan_destroy(&scan);
    buffer_fini(&items);
    return work;
}

static void a_page_of_the_past_costs_its_own_length(void **state)
{
    (void)state;
    enum { PAGE_WORK = 20000 }; // 2 ms
    uint64_t seed = 1;
    start((struct history_limits){.bytes_max = (uint64_t)256 * MIB});
    for (uint32_t i = 0; i < OLD_KEYS; i++) {
        put(i * SPACING, 10 + i % 7);
    }
    for (uint32_t i = 0; i < 50000; i++) {
        put(draw_below(&seed, OLD_KEYS) * SPACING, 5);
        put(draw_below(&seed, OLD_KEYS * SPACING) | 1, 5);
        put(700 * SPACING, 5);          // a hot key
        put(1200 * SPACING + 1 + i, 5); // a burst of new keys
        put(1700 * SPACING + 1 + i, 5); // a queue
        delete_key(1700 * SPACING + i);
        delete_key((OLD_KEYS / 2 + i / 5) * SPACING);
    }
    const uint64_t bytes = history_bytes(history);
    assert_in_range(read_page(0), PAGE_WORK, 2000000); // it builds the index
    for (uint32_t index = 0; index < OLD_KEYS; index += PAGE_KEYS) {
        assert_in_range(read_page(index), PAGE_KEYS, PAGE_WORK);
    }
    assert_in_range(history_bytes(history), bytes + 1, bytes + bytes / 5);
    kv_trim_history(kv, now_ms, 1);
    now_ms += MINUTE_MS;
    (void)trim();
    assert_in_range(history_bytes(history), 1, bytes);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(five_minutes_of_updates_cost_one_value_each_and_then_expire),
        cmocka_unit_test(a_retention_in_revisions_outlasts_that_in_time),
        cmocka_unit_test(a_lost_old_value_counts_as_a_cut),
        cmocka_unit_test(a_hold_keeps_a_revision_within_its_extra_bytes),
        cmocka_unit_test(a_large_deletion_hands_its_items_to_the_history),
        cmocka_unit_test(no_mix_of_changes_is_held_for_less_than_in_fixed_rings),
        cmocka_unit_test(a_page_of_the_past_costs_its_own_length),
    };
    return cmocka_run_group_tests(tests, nullptr, stop);
}
