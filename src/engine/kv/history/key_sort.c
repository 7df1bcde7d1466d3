/*
 * A step takes a group of records whose keys agree up to some depth. It loads the next bytes of
 * each key into a word, sorts the words, and leaves a new group for each set of equal ones. That
 * reads a key once or twice where a sort by comparisons would read it 32 times.
 *
 *   word: WORD_KEY_BYTES of the key, their number (one more if the key goes on), the offset
 */
#include "engine/kv/history/key_sort.h"

#include "base/alloc.h"
#include "base/work.h"
#include "engine/kv/history/history_store.h"

#include <stdlib.h>

enum {
    OFFSET_BITS = 16,
    WORD_KEY_BYTES = 5,
    SKIPPED_BYTES_MAX = 256, // of a common prefix, in one step
    INSERTED_MAX = 48,       // words; more are sorted by radix
};

struct group {
    uint32_t from;
    uint32_t count;
    size_t depth;
};

static void push_group(struct key_sort *sort, struct group group)
{
    buffer_append(&sort->groups, &group, sizeof group);
}

void key_sort_init(struct key_sort *sort, uint64_t first, uint32_t count)
{
    CHECK(count > 0 && count <= 1 << OFFSET_BITS);
    uint64_t *words = alloc_bytes(2 * sizeof *words * count);
    *sort = (struct key_sort){.first = first, .words = words, .scratch = words + count};
    for (uint32_t i = 0; i < count; i++) {
        words[i] = i;
    }
    push_group(sort, (struct group){.count = count});
}

void key_sort_fini(struct key_sort *sort)
{
    free(sort->words);
    buffer_fini(&sort->groups);
    *sort = (struct key_sort){};
}

static struct cs_view rest_of_key(const struct key_sort *sort,
                                  const struct history *history,
                                  uint64_t word,
                                  size_t depth)
{
    struct cs_view key = header_key(header_at(history, sort->first + (uint16_t)word));
    return view_of(key.data + depth, key.bytes - depth);
}

/* The number of further bytes in which all keys of the group agree. */
static size_t count_common(const struct key_sort *sort,
                           const struct history *history,
                           struct group group)
{
    const uint64_t *words = sort->words + group.from;
    const struct cs_view first = rest_of_key(sort, history, words[0], group.depth);
    size_t bytes = first.bytes < SKIPPED_BYTES_MAX ? first.bytes : SKIPPED_BYTES_MAX;
    for (uint32_t i = 1; i < group.count && bytes > 0; i++) {
        const struct cs_view key = rest_of_key(sort, history, words[i], group.depth);
        if (key.bytes < bytes || memcmp(key.data, first.data, bytes) != 0) {
            size_t same = 0;
            while (same < key.bytes && key.data[same] == first.data[same]) {
                same++;
            }
            bytes = same;
        }
    }
    return bytes;
}

static uint64_t word_of(struct cs_view key, uint16_t offset)
{
    uint64_t word = 0;
    for (size_t i = 0; i < WORD_KEY_BYTES; i++) {
        word = word << 8 | (i < key.bytes ? key.data[i] : 0U);
    }
    word = word << 8 | (key.bytes > WORD_KEY_BYTES ? WORD_KEY_BYTES + 1 : key.bytes);
    return word << OFFSET_BITS | offset;
}

static void sort_by_insertion(uint64_t *words, uint32_t count)
{
    for (uint32_t i = 1; i < count; i++) {
        const uint64_t word = words[i];
        uint32_t at = i;
        for (; at > 0 && words[at - 1] > word; at--) {
            words[at] = words[at - 1];
        }
        words[at] = word;
    }
}

static void
sort_by_byte(uint64_t *words, uint64_t *scratch, uint32_t count, unsigned shift)
{
    uint32_t starts[256 + 1] = {};
    for (uint32_t i = 0; i < count; i++) {
        starts[(uint8_t)(words[i] >> shift) + 1]++;
    }
    for (size_t i = 1; i < 256; i++) {
        starts[i] += starts[i - 1];
    }
    for (uint32_t i = 0; i < count; i++) {
        scratch[starts[(uint8_t)(words[i] >> shift)]++] = words[i];
    }
    memcpy(words, scratch, count * sizeof *words);
}

uint64_t key_sort_step(struct key_sort *sort, const struct history *history)
{
    struct group group;
    sort->groups.bytes -= sizeof group;
    memcpy(&group, sort->groups.data + sort->groups.bytes, sizeof group);
    group.depth += count_common(sort, history, group);
    uint64_t *words = sort->words + group.from;
    uint64_t differences = 0;
    for (uint32_t i = 0; i < group.count; i++) {
        words[i] = word_of(rest_of_key(sort, history, words[i], group.depth),
                           (uint16_t)words[i]);
        differences |= words[i] ^ words[0];
    }
    if (group.count <= INSERTED_MAX) {
        sort_by_insertion(words, group.count);
    }
    for (unsigned shift = OFFSET_BITS; shift < 64 && group.count > INSERTED_MAX;
         shift += 8) {
        if ((uint8_t)(differences >> shift) != 0) {
            sort_by_byte(words, sort->scratch, group.count, shift);
        }
    }
    for (uint32_t from = 0, to = 1; from < group.count; from = to++) {
        while (to < group.count && (words[to] ^ words[from]) >> OFFSET_BITS == 0) {
            to++;
        }
        if (to - from > 1 && (uint8_t)(words[from] >> OFFSET_BITS) > WORD_KEY_BYTES) {
            push_group(sort, (struct group){group.from + from, to - from,
                                            group.depth + WORD_KEY_BYTES});
        }
    }
    return (uint64_t)group.count * WORK_OF_VISIT;
}
