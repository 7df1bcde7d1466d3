/*
 * The index consists of runs: aligned sequences of records, sorted by key. There are runs of three
 * lengths, so that any sequence of records is made up of few runs, and of some single records at
 * both ends. A run never changes. A walk merges its parts of them with a heap.
 *
 * Of the records of one key after revision R, only the first can have an old item that is not newer
 * than R. That is the item of R. Groups of entries let a walk skip the others, and sum up the
 * creations and deletions, without reading their records.
 */
#include "engine/kv/history/revision_view.h"

#include "base/alloc.h"
#include "base/extremes.h"
#include "base/tree.h"
#include "base/work.h"
#include "engine/kv/history/history_store.h"
#include "engine/kv/history/key_sort.h"

#include <stdlib.h>

enum {
    SHORT_RUN_MAX = 1024,       // records; the others have 8 and 64 times as many
    SHORT_RUN_CAP_BYTES = 8192, // of the history's cap for each of these records
    RUN_FACTOR = 8,
    GROUP_ENTRIES = 64,
    UNUSED_MS = 30 * 1000,
};

struct entry {
    uint32_t age; // of the old item at the run's last revision, plus 1; 0: there is none
    uint16_t offset;
    int16_t growth; // 1: a creation; -1: a deletion
};

struct group {
    uint32_t age_max;
    int32_t growth; // of all earlier groups
};

struct run {
    RB_ENTRY(run) links;
    uint64_t first; // position
    uint32_t count;
    uint64_t last_revision;
    struct key_sort sort; // until it is built
    struct group *groups; // NULL: it is not built yet
    struct entry entries[];
};

RB_HEAD(run_tree, run);

struct past_index {
    struct run_tree runs;
    uint64_t bytes;
    uint64_t walk_count;
    bool was_used; // since used_ms
    uint64_t used_ms;
};

struct cursor {
    uint64_t position;
    const struct run *run; // NULL: a single record
    uint32_t at;           // these two are indexes of its entries
    uint32_t end;
};

static int compare_runs(const struct run *left, const struct run *right)
{
    return left->first != right->first
               ? (left->first > right->first) - (left->first < right->first)
               : (left->count > right->count) - (left->count < right->count);
}

TREE_DEFINE(run_tree, run, links, compare_runs);

/* ---- runs ---------------------------------------------------------------------------- */

static size_t run_bytes(uint32_t count)
{
    return sizeof(struct run) + count * sizeof(struct entry) +
           (count / GROUP_ENTRIES + 1) * sizeof(struct group);
}

static struct run *get_run(struct past_index *index, uint64_t first, uint32_t count)
{
    struct run wanted = {.first = first, .count = count};
    struct run *run = RB_FIND(run_tree, &index->runs, &wanted);
    if (run == nullptr) {
        run = alloc_bytes(run_bytes(count));
        *run = wanted;
        key_sort_init(&run->sort, first, count);
        (void)RB_INSERT(run_tree, &index->runs, run);
        index->bytes += run_bytes(count);
    }
    return run;
}

static void remove_run(struct past_index *index, struct run *run)
{
    (void)RB_REMOVE(run_tree, &index->runs, run);
    index->bytes -= run_bytes(run->count);
    key_sort_fini(&run->sort);
    free(run);
}

/* A history has fewer than 2^31 revisions, so the largest age is older than any of them. */
static uint32_t age_of(uint64_t revision, uint64_t last_revision)
{
    uint64_t age = last_revision - revision + 1;
    return age < UINT32_MAX ? (uint32_t)age : UINT32_MAX;
}

static struct entry entry_of(const struct header *header, uint64_t last_revision)
{
    const struct numbers old = header_numbers(header);
    if (old.version == 0) {
        return (struct entry){.growth = 1};
    }
    return (struct entry){.age = age_of(old.modified, last_revision),
                          .growth = header->reason == REASON_WRITTEN ? 0 : -1};
}

/* The sort must be done. */
static void finish_run(struct run *run, const struct history *history)
{
    int32_t growth = 0;
    run->last_revision = history_revision(history, run->first + run->count - 1);
    run->groups = (struct group *)(void *)(run->entries + run->count);
    run->groups[0] = (struct group){};
    for (uint32_t i = 0; i < run->count; i++) {
        const uint16_t offset = key_sort_get(&run->sort, i);
        struct group *group = &run->groups[i / GROUP_ENTRIES];
        struct entry *entry = &run->entries[i];
        *entry = entry_of(header_at(history, run->first + offset), run->last_revision);
        entry->offset = offset;
        growth += entry->growth;
        group->age_max = entry->age > group->age_max ? entry->age : group->age_max;
        if ((i + 1) % GROUP_ENTRIES == 0) {
            group[1] = (struct group){.growth = growth};
        }
    }
    key_sort_fini(&run->sort);
}

/*
 * Continues to sort a run, in a bounded step so that the engine is not blocked. Returns the work.
 */
static uint64_t build_run(struct run *run, const struct history *history)
{
    uint64_t work = 0;
    while (work < run->count && !key_sort_is_done(&run->sort)) {
        work += key_sort_step(&run->sort, history);
    }
    if (key_sort_is_done(&run->sort)) {
        finish_run(run, history);
    }
    return work;
}

static int64_t growth_before(const struct run *run, uint32_t at)
{
    int64_t growth = run->groups[at / GROUP_ENTRIES].growth;
    for (uint32_t i = at - at % GROUP_ENTRIES; i < at; i++) {
        growth += run->entries[i].growth;
    }
    return growth;
}

/* ---- the index ----------------------------------------------------------------------- */

struct past_index *revision_view_index_new(void)
{
    return alloc_zeroed(1, sizeof(struct past_index));
}

void revision_view_index_destroy(struct past_index **index)
{
    while (!RB_EMPTY(&(*index)->runs)) {
        // NOLINTNEXTLINE(clang-analyzer-unix.Malloc): the removal sets a new root
        remove_run(*index, RB_ROOT(&(*index)->runs));
    }
    free(*index);
    *index = nullptr;
}

uint64_t revision_view_index_bytes(const struct past_index *index)
{
    return index->bytes;
}

/* NULL: there is none. A walk that has a run of dropped records is lost. */
static struct run *find_useless(const struct history *history, uint64_t time_ms)
{
    struct past_index *index = history->index;
    struct run *run = RB_MIN(run_tree, &index->runs);
    bool is_unused = index->walk_count == 0 && !index->was_used &&
                     time_ms > index->used_ms + UNUSED_MS;
    return run != nullptr && (is_unused || run->first < history->first) ? run : nullptr;
}

bool revision_view_index_needs_trim(const struct history *history, uint64_t time_ms)
{
    return find_useless(history, time_ms) != nullptr;
}

uint64_t
revision_view_index_trim(struct history *history, uint64_t time_ms, uint64_t work_max)
{
    struct past_index *index = history->index;
    struct run *run = nullptr;
    uint64_t work = 0;
    index->used_ms = index->was_used ? time_ms : index->used_ms;
    index->was_used = false;
    // NOLINTNEXTLINE(clang-analyzer-unix.Malloc): the removal unlinks the run
    while (work < work_max && (run = find_useless(history, time_ms)) != nullptr) {
        work += WORK_OF_STEP + run_bytes(run->count) / WORK_COPIED_BYTES;
        remove_run(index, run);
    }
    return work;
}

/* ---- the heap ------------------------------------------------------------------------ */

static struct cursor *cursors_of(const struct revision_view_walk *walk)
{
    return (struct cursor *)(void *)walk->heap.data;
}

static struct cs_view key_at(const struct revision_view_walk *walk, uint64_t position)
{
    return header_key(header_at(walk->history, position));
}

static bool precedes(const struct revision_view_walk *walk,
                     const struct cursor *left,
                     const struct cursor *right)
{
    return view_compare(key_at(walk, left->position), key_at(walk, right->position)) < 0;
}

static void push(struct revision_view_walk *walk, struct cursor cursor)
{
    size_t at = walk->heap.bytes / sizeof cursor;
    (void)buffer_extend(&walk->heap, sizeof cursor);
    struct cursor *heap = cursors_of(walk);
    for (; at > 0 && precedes(walk, &cursor, &heap[(at - 1) / 2]); at = (at - 1) / 2) {
        heap[at] = heap[(at - 1) / 2];
    }
    heap[at] = cursor;
}

static void replace_first(struct revision_view_walk *walk, struct cursor cursor)
{
    const size_t count = walk->heap.bytes / sizeof cursor;
    struct cursor *heap = cursors_of(walk);
    size_t at = 0;
    for (size_t child = 1; child < count; at = child, child = 2 * at + 1) {
        child +=
            child + 1 < count && precedes(walk, &heap[child + 1], &heap[child]) ? 1 : 0;
        if (!precedes(walk, &heap[child], &cursor)) {
            break;
        }
        heap[at] = heap[child];
    }
    heap[at] = cursor;
}

/* ---- walks --------------------------------------------------------------------------- */

/* Moves the cursor on to an item of the walk's revision. False: its run has no more. */
static bool settle(const struct revision_view_walk *walk, struct cursor *cursor)
{
    const struct run *run = cursor->run;
    const uint32_t age = age_of(walk->revision, run->last_revision);
    while (cursor->at < cursor->end) {
        if (run->groups[cursor->at / GROUP_ENTRIES].age_max < age) {
            cursor->at += GROUP_ENTRIES - cursor->at % GROUP_ENTRIES;
        } else if (run->entries[cursor->at].age < age) {
            cursor->at++;
        } else {
            cursor->position = run->first + run->entries[cursor->at].offset;
            return true;
        }
    }
    return false;
}

static int place_of(const struct revision_view_walk *walk, uint64_t position)
{
    return walk->range.place(walk->range.context, key_at(walk, position));
}

/* The first entry whose place is at least this one. */
static uint32_t
find_entry(const struct revision_view_walk *walk, const struct run *run, int place)
{
    uint32_t low = 0;
    uint32_t high = run->count;
    while (low < high) {
        uint32_t middle = low + (high - low) / 2;
        if (place_of(walk, run->first + run->entries[middle].offset) >= place) {
            high = middle;
        } else {
            low = middle + 1;
        }
    }
    return low;
}

/* Takes a step of building the next run, or adds it to the heap. Returns the work. */
static uint64_t add_run(struct revision_view_walk *walk, uint32_t count)
{
    struct run *run = get_run(walk->history->index, walk->position, count);
    if (run->groups == nullptr) {
        return build_run(run, walk->history);
    }
    struct cursor cursor = {.run = run,
                            .at = find_entry(walk, run, 0),
                            .end = find_entry(walk, run, 1)};
    if (cursor.at < cursor.end) {
        walk->growth += growth_before(run, cursor.end) - growth_before(run, cursor.at);
    }
    if (settle(walk, &cursor)) {
        push(walk, cursor);
    }
    walk->position += count;
    return 2 * (uint64_t)WORK_OF_STEP;
}

static void add_record(struct revision_view_walk *walk)
{
    const uint64_t position = walk->position++;
    if (place_of(walk, position) == 0) {
        const struct header *header = header_at(walk->history, position);
        const struct entry entry = entry_of(header, header->revision);
        walk->growth += entry.growth;
        if (entry.age >= age_of(walk->revision, header->revision)) {
            push(walk, (struct cursor){.position = position});
        }
    }
}

/* A small history has short runs. */
static uint32_t shortest_run(const struct history *history)
{
    uint32_t count = SHORT_RUN_MAX;
    while (count > 2 &&
           (uint64_t)count * SHORT_RUN_CAP_BYTES > history->limits.bytes_max) {
        count /= 2;
    }
    return count;
}

/*
 * The length of the longest aligned run that starts at the walk's position and ends within the
 * walk. Longer runs leave less to merge. A result below `shortest` means that none fits.
 */
static uint32_t next_run(const struct revision_view_walk *walk, uint32_t shortest)
{
    uint32_t count = shortest * RUN_FACTOR * RUN_FACTOR;
    while (count >= shortest &&
           ((walk->position & (count - 1)) != 0 || count > walk->end - walk->position)) {
        count /= RUN_FACTOR;
    }
    return count;
}

bool revision_view_walk_prepare(struct revision_view_walk *walk,
                                uint64_t work_max,
                                uint64_t *work)
{
    const uint32_t shortest =
        walk->position < walk->end ? shortest_run(walk->history) : 0;
    while (walk->position < walk->end && *work < work_max) {
        const uint32_t count = next_run(walk, shortest);
        if (count >= shortest) {
            *work += add_run(walk, count);
            walk->history->index->was_used = true;
        } else {
            *work += walk->position % 2 * WORK_OF_VISIT; // they are in sequence
            add_record(walk);
        }
    }
    return walk->position == walk->end;
}

void revision_view_walk_init(struct revision_view_walk *walk,
                             const struct history *history,
                             uint64_t revision,
                             struct revision_view_range range)
{
    const uint64_t start = history_find_after(history, revision);
    *walk = (struct revision_view_walk){.history = history,
                                        .range = range,
                                        .revision = revision,
                                        .start = start,
                                        .end = history->end,
                                        .position = start,
                                        .skip_count = shortest_run(history)};
    history->index->walk_count++;
}

void revision_view_walk_fini(struct revision_view_walk *walk)
{
    if (walk->history != nullptr) {
        walk->history->index->walk_count--;
    }
    buffer_fini(&walk->heap);
    *walk = (struct revision_view_walk){};
}

bool revision_view_walk_is_lost(const struct revision_view_walk *walk)
{
    return (walk->position < walk->end || walk->heap.bytes > 0) &&
           walk->start < walk->history->first;
}

uint64_t revision_view_walk_peek(const struct revision_view_walk *walk)
{
    return walk->heap.bytes == 0 ? 0 : cursors_of(walk)->position;
}

void revision_view_walk_advance(struct revision_view_walk *walk)
{
    struct cursor cursor = *cursors_of(walk);
    cursor.at++;
    if (cursor.run == nullptr || !settle(walk, &cursor)) {
        walk->heap.bytes -= sizeof cursor;
        cursor = cursors_of(walk)[walk->heap.bytes / sizeof cursor];
    }
    replace_first(walk, cursor);
}

/*
 * Lets a watcher that is catching up skip the changes of other keys without reading each. Returns
 * the position of the range's next record, or an earlier one: a call covers at most one run.
 */
uint64_t revision_view_skip(const struct history *history,
                            uint64_t position,
                            struct revision_view_range range,
                            uint64_t *work)
{
    const struct revision_view_walk walk = {.history = history,
                                            .range = range,
                                            .position = position,
                                            .end = history->end - 1};
    const uint32_t shortest = shortest_run(history);
    uint32_t count = next_run(&walk, shortest);
    if (count < shortest) {
        const uint64_t end = smaller((position | (shortest - 1)) + 1, walk.end);
        for (; position < end && place_of(&walk, position) != 0; position++) {
            *work += position % 2 * WORK_OF_VISIT;
        }
        return position;
    }
    struct run *run = get_run(history->index, position, count);
    history->index->was_used = true;
    if (run->groups == nullptr) {
        *work += build_run(run, history);
        return position;
    }
    const uint32_t first = find_entry(&walk, run, 0);
    const uint32_t end = find_entry(&walk, run, 1);
    for (uint32_t at = first; at < end; at++) {
        count = run->entries[at].offset < count ? run->entries[at].offset : count;
    }
    *work += 2 * WORK_OF_STEP + (end - first) / GROUP_ENTRIES;
    return position + count;
}

bool revision_view_find_run(const struct history *history,
                            uint64_t position,
                            uint64_t end,
                            struct revision_view_run *out_run,
                            uint64_t *work)
{
    const uint32_t shortest = shortest_run(history);
    const uint32_t count = next_run(
        &(struct revision_view_walk){.position = position, .end = end}, shortest);
    if (count < shortest) {
        const uint64_t next = smaller((position | (shortest - 1)) + 1, end);
        *out_run = (struct revision_view_run){.count = (uint32_t)(next - position)};
        return true;
    }
    struct run *run = get_run(history->index, position, count);
    history->index->was_used = true;
    *out_run = (struct revision_view_run){run, count};
    const bool is_built = run->groups != nullptr;
    *work += is_built ? WORK_OF_VISIT : build_run(run, history);
    return is_built;
}

uint64_t revision_view_run_position(const struct revision_view_run *run, uint32_t rank)
{
    return run->sorted->first + run->sorted->entries[rank].offset;
}

/* ---- new keys ------------------------------------------------------------------------ */

struct gap {
    const struct item *after;
    const struct item *last;
    uint64_t count; // of live items
};

static int place_in_gap(const void *context, struct cs_view key)
{
    const struct gap *gap = context;
    if (view_compare(key, item_key(gap->after)) <= 0) {
        return -1;
    }
    return view_compare(key, item_key(gap->last)) <= 0 ? 0 : 1;
}

/* True if the gap had no key at the walk's revision. False also if the work is spent. */
static bool was_empty(const struct revision_view_walk *walk,
                      const struct gap *gap,
                      uint64_t work_max,
                      uint64_t *work)
{
    struct revision_view_walk probe;
    revision_view_walk_init(&probe, walk->history, walk->revision,
                            (struct revision_view_range){place_in_gap, gap});
    bool is_empty = revision_view_walk_prepare(&probe, work_max, work) &&
                    probe.growth == (int64_t)gap->count;
    revision_view_walk_fini(&probe);
    return is_empty;
}

/* Lengthens its stride until that is too long, and then halves it. */
struct item *revision_view_walk_skip_new(const struct revision_view_walk *walk,
                                         struct item *item,
                                         uint64_t work_max,
                                         uint64_t *work)
{
    const struct item_tree *tree = &walk->history->items->tree;
    uint64_t stride = walk->revision < walk->history->floor ? 0 : walk->skip_count;
    bool is_growing = true;
    while (stride >= walk->skip_count && *work < work_max) {
        struct item *last =
            item_tree_find_rank(tree, item_tree_rank(tree, item) + stride);
        bool skips = last != nullptr && last->created_revision > walk->revision &&
                     was_empty(walk, &(struct gap){item, last, stride}, work_max, work);
        item = skips ? last : item;
        is_growing = is_growing && skips;
        stride = is_growing ? 4 * stride : stride / 2;
        *work += WORK_OF_STEP;
    }
    return item;
}
