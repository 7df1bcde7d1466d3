#include "engine/kv/history/changed_keys.h"

#include "base/extremes.h"
#include "base/work.h"
#include "engine/kv/history/key_sort.h"
#include "engine/kv/history/revision_view.h"
#include "engine/kv/store/items.h"

enum { SEARCH_WORK = WORK_OF_STEP / 2 }; // in one part

struct part { // consecutive records, ordered by key and then by position
    struct revision_view_run run;
    struct key_sort sort; // at both ends of the span, where the index has no run
    uint32_t last_rank;   // where the next search begins
};

static size_t count_parts(const struct changed_keys *keys)
{
    return keys->parts.bytes / sizeof(struct part);
}

static struct part *part_at(const struct changed_keys *keys, size_t index)
{
    return (struct part *)(void *)keys->parts.data + index;
}

bool changed_keys_init(struct changed_keys *keys,
                       const struct history *history,
                       uint64_t since,
                       uint64_t until,
                       uint64_t work_max,
                       uint64_t *work)
{
    const uint64_t end = history_find_after(history, until);
    *keys = (struct changed_keys){.history = history};
    for (uint64_t position = history_find_after(history, since); position < end;) {
        struct part part = {};
        while (!revision_view_find_run(history, position, end, &part.run, work)) {
            if (*work >= work_max) {
                return false;
            }
        }
        if (part.run.sorted == nullptr) {
            key_sort_init(&part.sort, position, part.run.count);
        }
        while (!key_sort_is_done(&part.sort)) {
            *work += key_sort_step(&part.sort, history);
        }
        buffer_append(&keys->parts, &part, sizeof part);
        position += part.run.count;
    }
    return true;
}

void changed_keys_fini(struct changed_keys *keys)
{
    for (size_t i = 0; i < count_parts(keys); i++) {
        key_sort_fini(&part_at(keys, i)->sort);
    }
    buffer_fini(&keys->parts);
}

static uint64_t position_at(const struct part *part, uint32_t rank)
{
    return part->run.sorted != nullptr
               ? revision_view_run_position(&part->run, rank)
               : part->sort.first + key_sort_get(&part->sort, rank);
}

/*
 * The number of records before the cursor. In a walk it is the last rank or the next one, which the
 * first two comparisons find. Only then does the search bisect.
 */
static uint32_t
rank_of(const struct history *history, struct part *part, struct key_cursor cursor)
{
    uint32_t low = 0;
    uint32_t high = part->run.count;
    for (uint32_t step = 0, guess = part->last_rank; low < high; step++) {
        const uint32_t at =
            step < 2 ? (uint32_t)smaller(guess, high - 1) : low + (high - low) / 2;
        if (key_cursor_precedes(cursor, history_key(history, position_at(part, at)))) {
            high = at;
        } else {
            guess = low = at + 1;
        }
    }
    part->last_rank = low;
    return low;
}

uint64_t changed_keys_find(const struct changed_keys *keys,
                           struct key_cursor cursor,
                           uint64_t *work)
{
    uint64_t first = 0;
    for (size_t i = 0; i < count_parts(keys); i++) {
        struct part *part = part_at(keys, i);
        const uint32_t rank = rank_of(keys->history, part, cursor);
        const uint64_t position = rank < part->run.count ? position_at(part, rank) : 0;
        if (position != 0 &&
            (first == 0 || view_compare(history_key(keys->history, position),
                                        history_key(keys->history, first)) < 0)) {
            first = position;
        }
        *work += SEARCH_WORK * (1 + visits_of_long_key(cursor.key.bytes));
    }
    return first;
}

uint64_t changed_keys_find_last(const struct changed_keys *keys,
                                struct cs_view key,
                                uint64_t *work)
{
    for (size_t i = count_parts(keys); i-- > 0;) {
        struct part *part = part_at(keys, i);
        const uint32_t rank =
            rank_of(keys->history, part, (struct key_cursor){AFTER_KEY, key});
        const uint64_t position = rank > 0 ? position_at(part, rank - 1) : 0;
        *work += SEARCH_WORK * (1 + visits_of_long_key(key.bytes));
        if (position != 0 &&
            view_compare(history_key(keys->history, position), key) == 0) {
            return position;
        }
    }
    return 0;
}
