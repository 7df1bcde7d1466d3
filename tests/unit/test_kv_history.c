/* The history, and the pages that are read from it (V1, V2). */
#include "engine/kv/history/history.h"

#include "base/limits.h"
#include "base/work.h"
#include "engine/kv/pace.h"
#include "engine/kv/records/load.h"
#include "engine/kv/records/save.h"
#include "engine/kv/store/list_page.h"
#include "protocol/wire/client_response.h"
#include "unit/support/cases_rig.h"
#include "unit/support/draw.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

enum {
    KEYS = 3 + 9 + 27, // of up to three letters
    STATES = 4096,     // more revisions than the largest history holds, or a scan lasts
    RECORDS = 2 * STATES,
    SCANS = 3,
    ROUNDS = 2500,
    LEASE = 7,
    LONG_BYTES = 130, // of each letter b, in some runs
};

static uint8_t noise[LIMIT_VALUE_BYTES];
static char keys[KEYS][3 * LONG_BYTES + 1]; // in order

struct lister {
    struct page_scan *scan;
    struct page_query query;
    bool is_current;
    struct cs_buffer items;
    struct cs_buffer expected_items;
    struct list_page expected;
};

static struct world {
    struct kv *kv;
    uint64_t seed;
    struct kv_item states[STATES][KEYS]; // by revision; version 0: absent
    struct lister listers[SCANS];
    uint64_t next_position;
    struct kv_item written[RECORDS]; // by position
    struct cs_view owners[2];
    uint64_t counts[SCAN_LOST + 1];
} world;

static struct cs_view draw_key(void)
{
    return view_of_text(keys[draw_below(&world.seed, KEYS)]);
}

static bool chance(uint32_t one_in)
{
    return draw_below(&world.seed, one_in) == 0;
}

static size_t index_of(struct cs_view key)
{
    size_t i = 0;
    while (!view_is_text(key, keys[i])) {
        i++;
    }
    return i;
}

/* A value is determined by its length, so a recorded item needs no copy. */
static struct cs_view value_of(size_t bytes)
{
    return view_of(noise + bytes, bytes);
}

static struct kv_item lasting_copy(struct kv_item item)
{
    item.key = view_of_text(keys[index_of(item.key)]);
    item.value = value_of(item.value.bytes);
    item.owner = item.owner.bytes == 0 ? view_of(nullptr, 0)
                                       : view_of_text(keys[index_of(item.owner)]);
    return item;
}

static void record_state(void)
{
    for (size_t i = 0; i < KEYS; i++) {
        struct kv_item *item = &world.states[kv_revision(world.kv) % STATES][i];
        *item = (struct kv_item){};
        (void)kv_get(world.kv, view_of_text(keys[i]), item);
        item->key = view_of_text(keys[i]);
        *item = lasting_copy(*item);
    }
}

static void assert_same_item(const struct kv_item *item, const struct kv_item *other)
{
    assert_int_equal(view_compare(item->key, other->key), 0);
    assert_int_equal(item->version, other->version);
    assert_int_equal(item->created_revision, other->created_revision);
    assert_int_equal(item->modified_revision, other->modified_revision);
    assert_int_equal(item->ttl_ms, other->ttl_ms);
    assert_int_equal(item->lease, other->lease);
    assert_int_equal(view_compare(item->value, other->value), 0);
    assert_int_equal(view_compare(item->owner, other->owner), 0);
}

static void check_change(void *context, const struct kv_change *change)
{
    (void)context;
    const struct history *history = kv_history(world.kv);
    assert_int_equal(change->position, world.next_position++);
    world.written[change->position % RECORDS] = lasting_copy(change->item);
    if (change->position < history->first) {
        assert_int_equal(history->floor, change->revision);
        return;
    }
    const struct history_record record = history_read(history, change->position);
    assert_int_equal(record.revision, change->revision);
    assert_int_equal(record.reason, change->reason);
    assert_same_item(&record.item, &change->item);
}

/* Every record keeps its new item, whatever has become of the key and of old values. */
static void check_records(void)
{
    const struct history *history = kv_history(world.kv);
    assert_in_range(history->end - history->first, 0, RECORDS);
    for (uint64_t position = history->first; position < history->end; position++) {
        const struct history_record record = history_read(history, position);
        assert_same_item(&record.item, &world.written[position % RECORDS]);
        assert_true(record.revision > history->floor);
        if (record.is_old_value_lost) {
            assert_true(record.revision <= history_oldest_readable(history));
        } else if (record.old.version > 0 &&
                   record.old.modified_revision < record.revision) {
            assert_same_item(
                &record.old,
                &world.states[(record.revision - 1) % STATES][index_of(record.old.key)]);
        }
    }
}

static struct operation draw_operation(void)
{
    struct operation operation = {.number = OP_PUT, .key = draw_key()};
    if (chance(25)) {
        operation.number = OP_CLEAR;
    } else if (chance(6)) {
        operation.number = OP_DELETE;
    } else {
        operation.value = value_of(draw_below(&world.seed, chance(20) ? 3000 : 40));
        operation.ttl_ms = chance(5) ? 1 + draw_below(&world.seed, 1000) : 0;
        operation.lease = operation.ttl_ms == 0 && chance(8) ? LEASE : 0;
        if (operation.lease == 0 && operation.key.bytes > 1 && chance(2)) {
            operation.owner = world.owners[chance(3) ? 0 : 1];
        }
    }
    return operation;
}

/* Takes one step of a sweep, or applies a request. It may be refused. */
static void write_once(void)
{
    if (kv_needs_sweep(world.kv)) {
        kv_sweep(world.kv, WORK_OF_STEP);
        return;
    }
    const struct operation first = draw_operation();
    const struct operation second = draw_operation();
    kv_mark_after(world.kv, draw_below(&world.seed, 4 * WORK_OF_STEP));
    (void)(chance(3) ? APPLY(world.kv, first, second) : APPLY(world.kv, first));
    record_state();
}

static struct page_query draw_query(void)
{
    struct page_query query = {.range.key = draw_key()};
    query.range.key.bytes = draw_below(&world.seed, (uint32_t)query.range.key.bytes + 1);
    if (chance(2)) {
        query.range.end = chance(3) ? view_of("", 1) : draw_key();
    }
    query.listing.after = chance(3) ? draw_key() : view_of(nullptr, 0);
    query.listing.owner = chance(5) ? world.owners[1] : view_of(nullptr, 0);
    query.listing.limit = draw_below(&world.seed, chance(2) ? 5 : KEYS);
    query.listing.delimiter = chance(3) ? '/' : 0;
    query.listing.keys_only = chance(4);
    query.listing.counts = chance(2);
    query.bytes_max = chance(4) ? 1 + draw_below(&world.seed, 200) : LIMIT_LIST_BYTES;
    query.has_leases = chance(2);
    return query;
}

static struct response_item entry_of(const struct page_query *query,
                                     const struct kv_item *item)
{
    for (size_t i = range_common_prefix(query->range).bytes; i < item->key.bytes; i++) {
        if (item->key.data[i] == query->listing.delimiter) {
            return (struct response_item){.key = view_of(item->key.data, i + 1),
                                          .is_prefix = true};
        }
    }
    struct response_item entry = response_item_of(item, !query->listing.keys_only);
    entry.lease = query->has_leases ? item->lease : 0;
    return entry;
}

/* The page of a recorded state, key by key. */
static void expect(struct lister *lister, uint64_t revision)
{
    const struct page_query *query = &lister->query;
    const struct listing *listing = &query->listing;
    struct list_page *page = &lister->expected;
    struct cs_view last = {};
    *page = (struct list_page){};
    lister->expected_items.bytes = 0;
    for (size_t i = 0; i < KEYS; i++) {
        const struct kv_item *item = &world.states[revision % STATES][i];
        const struct response_item entry = entry_of(query, item);
        if (item->version == 0 || !range_has(query->range, item->key) ||
            view_compare(item->key, listing->after) <= 0 ||
            view_compare(entry.key, listing->after) == 0 ||
            (listing->owner.bytes > 0 &&
             view_compare(item->owner, listing->owner) != 0)) {
            continue;
        }
        page->count++;
        if (view_compare(entry.key, last) == 0) {
            continue;
        }
        last = entry.key;
        page->has_more = page->item_count >= listing->limit ||
                         lister->expected_items.bytes >= query->bytes_max;
        if (!page->has_more) {
            response_item_pack(&lister->expected_items, &entry);
            page->item_count++;
        }
    }
}

static void assert_expected(const struct lister *lister, const struct list_page *page)
{
    assert_int_equal(page->item_count, lister->expected.item_count);
    assert_int_equal(page->has_more, lister->expected.has_more);
    assert_true(!lister->query.listing.counts || page->count == lister->expected.count);
    assert_int_equal(view_compare(view_of_buffer(&lister->items),
                                  view_of_buffer(&lister->expected_items)),
                     0);
}

static void begin_scan(struct lister *lister)
{
    const uint64_t current = kv_revision(world.kv);
    const uint64_t depth = current - history_oldest_readable(kv_history(world.kv));
    struct list_page page;
    assert_in_range(depth, 0, STATES - 1);
    lister->query = draw_query();
    lister->items.bytes = 0;
    expect(lister, current);
    assert_true(page_read(world.kv, &lister->query, KEYS, &lister->items, &page));
    assert_expected(lister, &page);

    uint64_t back = chance(4) ? depth : draw_below(&world.seed, (uint32_t)depth + 1);
    back = chance(4) ? 0 : back;
    lister->is_current = back == 0;
    lister->items.bytes = 0;
    expect(lister, current - back);
    lister->scan =
        page_scan_new(world.kv, &lister->query, current - back, &lister->items);
}

static void read_once(struct lister *lister)
{
    struct list_page page;
    const bool is_new = lister->scan == nullptr;
    if (is_new) {
        begin_scan(lister);
    }
    const bool is_whole = is_new && chance(3);
    const uint64_t work = is_whole ? UINT32_MAX : 1 + draw_below(&world.seed, 30);
    const enum scan_state state = page_scan_continue(lister->scan, work, &page);
    world.counts[state]++;
    assert_true(!is_whole || state == SCAN_DONE || kv_marked_count(world.kv) > 0);
    assert_true(!lister->is_current || state != SCAN_LOST);
    if (state == SCAN_DONE) {
        assert_expected(lister, &page);
    }
    if (state != SCAN_RUNNING) {
        page_scan_destroy(&lister->scan);
    }
}

/* Holds come and go, and the history is trimmed as if it were old. */
static void disturb(void)
{
    const struct history *history = kv_history(world.kv);
    if (chance(100)) {
        kv_hold_history(world.kv, chance(2) ? kv_revision(world.kv) : 0,
                        history->limits.bytes_max / 2);
    }
    if (chance(10)) {
        kv_trim_history(world.kv, CASES_RIG_NOW_MS + (chance(100) ? 100000 : 0),
                        1 + draw_below(&world.seed, 500));
    }
    if (chance(20)) {
        check_records();
    }
}

static void make_keys(size_t b_bytes)
{
    size_t count = 0;
    memset(keys, 0, sizeof keys);
    for (uint32_t i = 0; i < 4 * 4 * 4; i++) {
        const char text[3] = {"\0/ab"[i / 16], "\0/ab"[i / 4 % 4], "\0/ab"[i % 4]};
        if (text[0] != 0 && (text[1] != 0 || text[2] == 0)) {
            for (size_t at = 0; at < 3; at++) {
                memset(keys[count] + strlen(keys[count]), text[at],
                       text[at] == 'b' ? b_bytes : 1);
            }
            count++;
        }
    }
    assert_int_equal(count, KEYS);
}

static void run(uint64_t seed, uint64_t bytes, size_t b_bytes)
{
    const struct command grant = {
        .op = {.number = OP_LEASE_GRANT, .amount = 5000, .lease = LEASE}};
    struct response response;
    memset(&world, 0, sizeof world);
    world.kv = kv_new();
    world.seed = seed;
    make_keys(b_bytes);
    world.owners[0] = view_of_text(keys[KEYS / 3]);
    world.owners[1] = view_of_text(keys[2 * KEYS / 3]);
    world.next_position = 1;
    kv_raise_level(world.kv, LEVEL_OWN);
    kv_keep_history(world.kv, (struct history_limits){.bytes_max = bytes,
                                                      .bytes_min = bytes / 2,
                                                      .retention_ms = 1});
    kv_observe(world.kv, check_change, nullptr);
    kv_apply(world.kv, &grant, CASES_RIG_NOW_MS, &response);
    assert_int_equal(response.result.status, CS_CREATED);
    record_state();
    for (uint32_t round = 0; round < ROUNDS; round++) {
        for (uint32_t i = draw_below(&world.seed, chance(50) ? 40 : 3); i > 0; i--) {
            write_once();
        }
        for (size_t i = 0; i < SCANS; i++) {
            read_once(&world.listers[i]);
        }
        disturb();
    }
    assert_in_range(world.counts[SCAN_DONE], ROUNDS / 2, UINT32_MAX);
    assert_in_range(world.counts[SCAN_RUNNING], ROUNDS / 2, UINT32_MAX);
    assert_in_range(world.counts[SCAN_LOST], 1, ROUNDS / 2);
    for (size_t i = 0; i < SCANS; i++) {
        page_scan_destroy(&world.listers[i].scan);
        buffer_fini(&world.listers[i].items);
        buffer_fini(&world.listers[i].expected_items);
    }
    kv_destroy(&world.kv);
}

static void pages_of_the_past_equal_the_recorded_states(void **state)
{
    (void)state;
    uint64_t seed = 1;
    draw_bytes(&seed, noise, 6000);
    run(1, 1500, 1);
    run(2, 4000, LONG_BYTES);
    run(3, 16000, 1);
    run(4, 16000, LONG_BYTES);
    run(5, 300000, 7); // more than one block
}

static struct kv *new_state(uint64_t bytes)
{
    struct kv *kv = kv_new();
    kv_raise_level(kv, LEVEL_OWN);
    kv_keep_history(kv, (struct history_limits){.bytes_max = bytes});
    return kv;
}

static void deleting_large_values_loses_only_the_old_values(void **state)
{
    (void)state;
    enum { COUNT = 40, BYTES = 64 * 1024 };
    struct kv *kv = new_state(BYTES);
    const struct history *history = kv_history(kv);
    struct operation large = OPERATION(PUT, "k");
    large.value = view_of(noise, BYTES / 8);
    assert_int_equal(cases_rig_fill(kv, large, COUNT), CS_OK);
    large.key = view_of_text("k000007");
    large.value = view_of(noise + 1, BYTES / 8);
    assert_int_equal(APPLY(kv, large), CS_OK);
    assert_int_equal(history->floor, 0); // creations copy no value

    assert_int_equal(APPLY(kv, OPERATION(CLEAR, "k")), CS_OK);
    assert_int_equal(history->floor, 1);
    assert_int_equal(history->end - history_find_after(history, 2), COUNT);
    assert_int_equal(history_oldest_readable(history), 3);
    const struct history_record put = history_read(history, history->first);
    assert_int_equal(view_compare(put.item.value, large.value), 0);
    assert_true(history_read(history, history->first + 1).is_old_value_lost);
    assert_int_equal(history_read(history, history->first + 1).old.modified_revision, 1);

    assert_int_equal(APPLY(kv, OPERATION(PUT, "k000001")), CS_OK);
    const struct history_record created = history_read(history, history->end - 1);
    assert_int_equal(created.deleted_revision, 3);
    assert_int_equal(created.deleted_reason, REASON_DELETED);
    kv_destroy(&kv);
}

static void the_history_begins_anew_after_a_load_and_in_a_new_cluster(void **state)
{
    (void)state;
    struct kv *kv = new_state(4096);
    struct kv *loaded = nullptr;
    struct cs_buffer records = {};
    assert_int_equal(APPLY(kv, OPERATION(PUT, "a")), CS_OK);
    assert_int_equal(history_oldest_readable(kv_history(kv)), 0);
    kv_save_begin(kv, &records);
    assert_int_equal(kv_save_next(kv, 1 << 20), KV_SAVE_DONE);
    struct kv_load *load = kv_load_begin();
    assert_null(kv_load_records(load, view_of_buffer(&records)));
    assert_null(kv_load_end(&load, &loaded));
    assert_int_equal(history_oldest_readable(kv_history(loaded)), 1);

    kv_leave_cluster(kv, 100, 1);
    assert_int_equal(history_oldest_readable(kv_history(kv)), 101);
    buffer_fini(&records);
    kv_destroy(&loaded);
    kv_destroy(&kv);
}

/* Its keys are too many to sort, so the scan walks the range. */
static void a_large_owner_is_listed_in_slices_while_it_is_deleted(void **state)
{
    (void)state;
    enum { COUNT = 9000, SLICE_WORK = 500 };
    const struct page_query query = {
        .listing = {.owner = view_of_text("o"), .limit = 2, .counts = true},
        .bytes_max = LIMIT_LIST_BYTES};
    struct kv *kv = new_state(4096);
    struct cs_buffer items = {};
    struct response_item item;
    struct list_page page;
    assert_int_equal(APPLY(kv, OPERATION(PUT, "a"), OPERATION(PUT, "o")), CS_OK);
    assert_int_equal(cases_rig_fill(kv, OWNED("k", "o"), COUNT), CS_OK);
    assert_false(page_read(kv, &query, COUNT, &items, &page));
    items.bytes = 0;

    struct page_scan *scan = page_scan_new(kv, &query, kv_revision(kv), &items);
    assert_int_equal(page_scan_continue(scan, SLICE_WORK, &page), SCAN_RUNNING);
    assert_in_range(page.work, SLICE_WORK, SLICE_WORK + WORK_OF_STEP);
    assert_int_equal(APPLY(kv, OPERATION(DELETE, "o")), CS_OK);
    assert_int_equal(page_scan_continue(scan, SLICE_WORK, &page), SCAN_DONE);
    assert_int_equal(page.count, COUNT);
    assert_true(page.item_count == 2 && page.has_more);
    struct cs_view rest = view_of_buffer(&items);
    assert_true(response_item_take(&rest, &item) && view_is_text(item.key, "k000000"));
    page_scan_destroy(&scan);
    buffer_fini(&items);
    kv_destroy(&kv);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(pages_of_the_past_equal_the_recorded_states),
        cmocka_unit_test(deleting_large_values_loses_only_the_old_values),
        cmocka_unit_test(the_history_begins_anew_after_a_load_and_in_a_new_cluster),
        cmocka_unit_test(a_large_owner_is_listed_in_slices_while_it_is_deleted),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
