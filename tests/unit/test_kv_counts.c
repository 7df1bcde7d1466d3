/* Counts from the tree of keys (engine/kv/store/item_tree.c) are exact, and cost no walk. */
#include "engine/kv/store/items.h"

#include "base/level.h"
#include "base/work.h"
#include "engine/kv/pace.h"
#include "engine/kv/store/list_page.h"
#include "protocol/wire/client_response.h"
#include "unit/support/cases_rig.h"
#include "unit/support/draw.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

enum { KEYS = 625, KEY_BYTES = 4, SEEDS = 12, STEPS = 3000 };
enum presence { ABSENT, PRESENT, MARKED };

static uint8_t names[KEYS][KEY_BYTES]; // ascending
static enum presence model[KEYS];

static struct cs_view key_of(uint32_t number)
{
    return view_of(names[number], KEY_BYTES);
}

static int name_keys(void **state)
{
    (void)state;
    static const uint8_t DIGITS[5] = {0, 1, 'a', 0xfe, 0xff};
    for (uint32_t i = 0; i < KEYS; i++) {
        for (uint32_t at = KEY_BYTES, rest = i; at > 0; rest /= 5) {
            names[i][--at] = DIGITS[rest % 5];
        }
    }
    return 0;
}

/* Checks the links and the balance of a subtree, and returns its height. */
// NOLINTNEXTLINE(misc-no-recursion): as deep as the tree
static int check_shape(const struct item *item, const struct item *parent)
{
    if (item == nullptr) {
        return 0;
    }
    assert_ptr_equal(item->links.parent, parent);
    int left = check_shape(item->links.children[TREE_LEFT], item);
    int right = check_shape(item->links.children[TREE_RIGHT], item);
    assert_true(item->links.balance == right - left && abs(right - left) <= 1);
    return 1 + (left > right ? left : right);
}

static void check_order(const struct items *items)
{
    struct item *item = items_find_from(items, view_of(nullptr, 0));
    struct item *unmarked = items_skip_marked(items, item);
    uint64_t rank = 0;
    for (uint32_t i = 0; i < KEYS; i++) {
        if (model[i] == ABSENT) {
            continue;
        }
        assert_non_null(item);
        assert_int_equal(view_compare(item_key(item), key_of(i)), 0);
        assert_int_equal(item_tree_rank(&items->tree, item), rank);
        assert_int_equal(item == unmarked, model[i] == PRESENT);
        item = items_next(item);
        if (model[i] == PRESENT) {
            unmarked = items_skip_marked(items, item);
            rank++;
        }
    }
    assert_true(item == nullptr && unmarked == nullptr);
}

/* A prefix, an endless range, or one with any end, also before its key. */
static void check_count(const struct items *items, uint64_t *chance)
{
    struct key_range range = {.key = key_of(draw_below(chance, KEYS))};
    range.key.bytes = draw_below(chance, KEY_BYTES + 1);
    range.end = key_of(draw_below(chance, KEYS));
    range.end.bytes = draw_below(chance, KEY_BYTES + 1);
    uint64_t count = 0;
    for (uint32_t i = 0; i < KEYS; i++) {
        count += model[i] == PRESENT && range_has(range, key_of(i)) ? 1 : 0;
    }
    assert_int_equal(items_count(items, range), count);
}

/* Mostly in order, like a snapshot that was saved under writes. */
static void load(struct items *items, uint64_t *chance)
{
    struct item *last = nullptr;
    memset(model, 0, sizeof model);
    for (uint32_t i = 0; i < KEYS; i++) {
        uint32_t number = draw_below(chance, 8) == 0 ? draw_below(chance, KEYS) : i;
        const struct kv_item item = {.key = key_of(number)};
        assert_int_equal(items_load(items, &item, &last), model[number] == ABSENT);
        model[number] = PRESENT;
    }
    items_finish_load(items);
}

static void change(struct items *items, uint64_t *chance, uint32_t created_percent)
{
    uint32_t number = draw_below(chance, KEYS);
    struct item *item = items_find_from(items, key_of(number));
    bool grows = draw_below(chance, 100) < created_percent;
    if (grows && model[number] == ABSENT) {
        (void)items_create(items, &(struct kv_item){.key = key_of(number)});
        model[number] = PRESENT;
    } else if (grows && model[number] == PRESENT) { // another length moves the item
        (void)items_update(items, item, view_of(names, draw_below(chance, 40)), 1);
    } else if (model[number] == PRESENT && draw_below(chance, 2) == 0) {
        items_mark(items, item, REASON_DELETED);
        model[number] = MARKED;
    } else if (model[number] != ABSENT) {
        items_remove(items, item);
        model[number] = ABSENT;
    }
}

static void counts_equal_those_of_a_walk(void **state)
{
    (void)state;
    for (uint64_t seed = 0; seed < SEEDS; seed++) {
        uint64_t chance = seed;
        struct items items;
        items_init(&items);
        load(&items, &chance);
        for (uint32_t step = 0; step < 3 * STEPS; step++) {
            change(&items, &chance, step / STEPS == 1 ? 90 : (uint32_t)seed * 4);
            if (step % 16 == 0) {
                (void)check_shape(items.tree.root, nullptr);
                check_order(&items);
                check_count(&items, &chance);
            }
        }
        items_fini(&items);
    }
}

static struct list_page read_page(const struct kv *kv, struct listing listing)
{
    const struct page_query query = {.range.key = view_of_text("k"),
                                     .listing = listing,
                                     .bytes_max = LIMIT_LIST_BYTES};
    struct cs_buffer items = {};
    struct list_page page;
    assert_true(page_read(kv, &query, UINT64_MAX, &items, &page));
    buffer_fini(&items);
    assert_in_range(page.work, 1,
                    (uint64_t)4 * WORK_OF_STEP + 2 * listing.limit * WORK_OF_VISIT);
    return page;
}

static void a_page_with_its_count_costs_its_own_length(void **state)
{
    (void)state;
    enum { COUNT = 20000 };
    struct kv *kv = kv_new();
    kv_raise_level(kv, LEVEL_OWN);
    struct listing listing = {.limit = 10, .counts = true};
    assert_int_equal(cases_rig_fill(kv, OPERATION(PUT, "k"), COUNT), CS_OK);
    assert_int_equal(read_page(kv, listing).count, COUNT);
    listing.after = view_of_text("k000099");
    assert_int_equal(read_page(kv, listing).count, COUNT - 100);
    // The common prefix "k0" stands for all keys.
    const struct listing grouped = {.limit = 10, .delimiter = '0', .counts = true};
    assert_int_equal(read_page(kv, grouped).count, COUNT);

    kv_mark_after(kv, 0);
    assert_int_equal(APPLY(kv, OPERATION(CLEAR, "k00")), CS_OK);
    assert_int_equal(kv_marked_count(kv), COUNT / 2);
    const struct list_page page = read_page(kv, listing);
    assert_true(page.count == COUNT / 2 && page.item_count == 10 && page.has_more);
    kv_destroy(&kv);
}

static void the_last_keys_are_found_without_a_walk(void **state)
{
    (void)state;
    const struct page_query query = {
        .range = {view_of_text("k"), view_of_text("k000900")},
        .listing = {.limit = 2, .counts = true},
        .bytes_max = LIMIT_LIST_BYTES,
        .wants_last = true};
    struct kv *kv = kv_new();
    struct cs_buffer items = {};
    struct response_item item;
    struct list_page page;
    kv_raise_level(kv, LEVEL_OWN);
    assert_int_equal(cases_rig_fill(kv, OPERATION(PUT, "k"), 1000), CS_OK);
    kv_mark_after(kv, 0);
    assert_int_equal(APPLY(kv, OPERATION(CLEAR, "k00089")), CS_OK);
    assert_true(page_read(kv, &query, 2, &items, &page));
    assert_true(page.count == 890 && page.item_count == 2 && !page.has_more);
    struct cs_view rest = view_of_buffer(&items);
    assert_true(response_item_take(&rest, &item) && view_is_text(item.key, "k000888"));
    buffer_fini(&items);
    kv_destroy(&kv);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(counts_equal_those_of_a_walk),
        cmocka_unit_test(a_page_with_its_count_costs_its_own_length),
        cmocka_unit_test(the_last_keys_are_found_without_a_walk),
    };
    return cmocka_run_group_tests(tests, name_keys, nullptr);
}
