/*
 * The hash index (engine/kv/store/hash_index.c) finds exactly its items while it grows and shrinks
 * in steps.
 */
#include "engine/kv/memory/huge.h"
#include "engine/kv/store/hash_index.h"
#include "engine/kv/store/items.h"

#include "unit/support/draw.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

enum { KEYS = 8192, KEY_BYTES_MAX = 8 };

static char names[KEYS][KEY_BYTES_MAX];
static struct cs_view keys[KEYS];
static struct item *items[KEYS]; // NULL: absent

static struct item *new_item(uint32_t number)
{
    struct item *item = calloc(1, sizeof *item + keys[number].bytes);
    assert_non_null(item);
    item->key_bytes = (uint16_t)keys[number].bytes;
    memcpy(item->bytes, keys[number].data, keys[number].bytes);
    return item;
}

/* Adds, replaces or removes the key's item, and checks that this moved only a few buckets. */
static void set(struct hash_index *index, uint32_t number, bool is_present)
{
    uint64_t bucket_count = index->bucket_count;
    struct item *old = items[number];
    items[number] = is_present ? new_item(number) : nullptr;
    if (old != nullptr && is_present) {
        hash_index_replace(index, old, items[number]);
    } else if (old != nullptr) {
        hash_index_remove(index, old);
    } else if (is_present) {
        hash_index_add(index, items[number]);
    }
    free(old);
    assert_in_range(index->bucket_count, bucket_count - 2, bucket_count + 1);
    assert_in_range(index->bucket_count, index->item_count, 2 * index->item_count + 2);
}

static void expect_items(const struct hash_index *index)
{
    for (uint32_t i = 0; i < KEYS; i++) {
        if (i % KV_PREFETCH_KEYS == 0) {
            hash_index_prefetch(index, &keys[i], KV_PREFETCH_KEYS);
        }
        assert_ptr_equal(hash_index_find(index, keys[i]), items[i]);
    }
}

static void items_are_found_at_every_size(void **state)
{
    (void)state;
    static const uint32_t PERCENTS[] = {1,  90,  5,
                                        60, 100, 30}; // of the keys that are present
    struct hash_index index;
    uint64_t chance = 1;
    hash_index_init(&index);
    for (size_t round = 0; round < sizeof PERCENTS / sizeof PERCENTS[0]; round++) {
        for (uint32_t i = 0; i < KEYS; i++) {
            set(&index, i, draw_below(&chance, 100) < PERCENTS[round]);
            if (i % 1024 == 1023) {
                expect_items(&index);
            }
        }
    }
    for (uint32_t i = 0; i < KEYS; i++) {
        set(&index, i, false);
    }
    expect_items(&index);
    assert_null(index.segments[1]);
    hash_index_fini(&index);
}

static void a_reserved_index_does_not_grow(void **state)
{
    (void)state;
    enum { RESERVED = 5000 };
    struct hash_index index;
    hash_index_init(&index);
    hash_index_reserve(&index, RESERVED);
    for (uint32_t i = 0; i < RESERVED; i++) {
        items[i] = new_item(i);
        hash_index_add(&index, items[i]);
        assert_int_equal(index.bucket_count, RESERVED);
    }
    expect_items(&index);
    for (uint32_t i = 0; i < RESERVED; i++) {
        set(&index, i, false);
    }
    hash_index_fini(&index);
}

static void each_index_has_its_own_seed(void **state)
{
    (void)state;
    struct hash_index first;
    struct hash_index second;
    hash_index_init(&first);
    hash_index_init(&second);
    assert_int_not_equal(first.seed, second.seed);
    hash_index_fini(&first);
    hash_index_fini(&second);
}

static void a_large_table_is_aligned_to_huge_pages(void **state)
{
    (void)state;
    uint8_t *table = huge_allocate(HUGE_PAGE_BYTES + 1);
    table[HUGE_PAGE_BYTES] = 1;
    assert_int_equal((uintptr_t)table % HUGE_PAGE_BYTES, 0);
    free(table);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(items_are_found_at_every_size),
        cmocka_unit_test(a_reserved_index_does_not_grow),
        cmocka_unit_test(each_index_has_its_own_seed),
        cmocka_unit_test(a_large_table_is_aligned_to_huge_pages),
    };
    for (uint32_t i = 0; i < KEYS; i++) { // some keys are prefixes of others
        (void)snprintf(names[i], sizeof names[i], "%u", i);
        keys[i] = view_of_text(names[i]);
    }
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
