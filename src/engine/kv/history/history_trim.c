/*
 * history_trim.c - keeps the history within its limits.
 *
 * Each record has a limit: the cap, or the minimum once it is older than the retention, or the cap
 * and more while it is held. Above that limit, the history drops its oldest revision if the changes
 * with their new values take more than five eighths of it. Otherwise it drops its oldest old value.
 * So updates fill the whole history, and a large deletion leaves the earlier changes in place.
 *
 * An old value that is also the new value of a remaining record is spared until that record goes
 * (V6). A revision is dropped at once, and freed record by record.
 */
#include "base/alloc.h"
#include "base/extremes.h"
#include "base/work.h"
#include "engine/kv/history/history_store.h"
#include "engine/kv/history/revision_view.h"
#include "engine/kv/memory/huge.h"

#include <stdlib.h>

enum {
    CHANGE_EIGHTHS = 5,
    GAP_SHARE = 16,          // a fifo wastes at most a page of its smallest chunk
    SLACK_SHARE = 128,       // of a limit, for the unused parts of chunks
    RECORDS_MAX = INT32_MAX, // the links in blocks have 32 bits
    FREED_BYTES = 1024,      // per unit of work
    // A record frees at least 60 bytes, so appends free memory faster than they take it.
    APPEND_WORK = 16,
    APPEND_WORK_BYTES = 32,
    IDLE_MS = 10 * 1000, // without a change; then the spare chunks are freed
};

/* ---- freeing ------------------------------------------------------------------------- */

static size_t extras_bytes_at(const void *start, size_t offset)
{
    struct extras extras;
    memcpy(&extras, (const uint8_t *)start + offset, sizeof extras);
    return sizeof extras + extras.owner_bytes;
}

/* The memory of an old value that is somewhere. */
static size_t old_bytes_of(const struct header *header)
{
    const size_t bytes = header->old_value_bytes;
    if (header->place == VALUE_IN_ITEM) {
        return sizeof(struct item) + bytes;
    }
    return bytes + (header->has_old_extras ? extras_bytes_at(header->old, bytes) : 0);
}

static void *copy_to_heap(const void *data, size_t bytes)
{
    return memcpy(alloc_bytes(bytes), data, bytes);
}

/* Returns the work. */
static inline uint64_t free_old_value(struct history *history, struct header *header)
{
    if (header->place == VALUE_NOWHERE) {
        return 0;
    }
    const size_t bytes = old_bytes_of(header);
    if (header->place == VALUE_IN_FIFO) {
        fifo_pop(&history->values, bytes);
    } else if (header->place == VALUE_IN_HEAP) {
        free(header->old);
    } else {
        if (header->is_key_apart) {
            *(void **)(header + 1) =
                copy_to_heap(header_key(header).data, header->key_bytes);
        }
        items_release(history->items, header->old);
    }
    history->apart_bytes -= header->place == VALUE_IN_FIFO ? 0 : bytes;
    history->used_bytes -= bytes;
    history->spared_count -= header->is_spared;
    header->is_spared = false;
    header->place = VALUE_NOWHERE;
    return bytes / FREED_BYTES;
}

/* A block's table serves its last revision, which may continue in the next blocks. */
static void free_blocks(struct history *history)
{
    while (history->first_block < history->tail / BLOCK_RECORDS &&
           (history->tail == history->end ||
            entry_at(history, history->first_block)->last_revision <
                header_at(history, history->tail)->revision)) {
        fifo_pop(&history->blocks, sizeof(struct block));
        history->first_block++;
    }
}

/* Frees the oldest dropped record, and returns the work. */
static uint64_t free_record(struct history *history)
{
    struct header *header = header_at(history, history->tail);
    uint64_t work = WORK_OF_VISIT + header->key_bytes / WORK_COPIED_BYTES;
    if (history->spared_count > 0 && header->reason == REASON_WRITTEN) {
        struct header *later = history_find_successor(history, header);
        work += later != nullptr && later->is_spared ? free_old_value(history, later) : 0;
    }
    work += free_old_value(history, header);
    if (header->is_key_apart) {
        free(*(void **)(header + 1));
        history->apart_bytes -= header->key_bytes;
    }
    if (header->has_authors) {
        author_release(header_authors(header).of_change);
        author_release(header_authors(header).of_old_item);
    }
    size_t bytes = extras_offset(header);
    bytes = align_record(bytes +
                         (header->has_own_extras ? extras_bytes_at(header, bytes) : 0));
    history->used_bytes -= record_cost(header, bytes);
    history->change_bytes -= record_cost(header, bytes) + header->value_bytes;
    __builtin_prefetch((const uint8_t *)header + 1024);
    fifo_pop(&history->records, bytes);
    history->first_value += history->first_value == history->tail ? 1 : 0;
    history->tail++;
    free_blocks(history);
    return work;
}

void history_forget(struct history *history, uint64_t revision)
{
    history->first = history->end;
    while (history->tail < history->end) {
        (void)free_record(history);
    }
    CHECK((history->used_bytes | history->apart_bytes | history->spared_count) == 0);
    history->floor = revision;
    history->lost_revision = 0;
}

/* ---- dropping ------------------------------------------------------------------------ */

static inline uint64_t age_at(const struct header *header, uint64_t time_ms)
{
    return time_ms > header->time_ms ? time_ms - header->time_ms : 0;
}

/*
 * Records how far back the history reached when a limit made it drop this revision, so that
 * operators can see whether it is too short. Call it before `floor` or `lost_revision` rises.
 */
static void note_cut(struct history *history, uint64_t revision, uint64_t age_ms)
{
    if (revision > history_oldest_readable(history)) {
        history->cut =
            (struct history_cut){revision, age_ms, history->last_revision - revision};
    }
}

static void drop_revision(struct history *history, uint64_t time_ms)
{
    const struct header *header = header_at(history, history->first++);
    note_cut(history, header->revision, age_at(header, time_ms));
    history->floor = header->revision;
    if (history->first < history->end &&
        header_at(history, history->first)->revision == history->floor) {
        history->first = history_find_after(history, history->floor);
    }
}

/* Returns the work. */
static uint64_t drop_old_value(struct history *history, uint64_t time_ms)
{
    struct header *header = header_at(history, history->first_value++);
    if (header->place == VALUE_NOWHERE || header->is_spared) {
        return WORK_OF_VISIT;
    }
    if (header->revision > history->lost_revision) {
        note_cut(history, header->revision, age_at(header, time_ms));
        history->lost_revision = header->revision;
    }
    if (header_numbers(header).modified <= history->floor) {
        return WORK_OF_VISIT + free_old_value(history, header);
    }
    header->is_spared = true;
    history->spared_count++;
    if (header->place == VALUE_IN_ITEM) {
        return WORK_OF_VISIT;
    }
    const size_t bytes = old_bytes_of(header);
    header->old = copy_to_heap(header->old, bytes);
    header->place = VALUE_IN_HEAP;
    history->apart_bytes += bytes;
    fifo_pop(&history->values, bytes);
    return WORK_OF_VISIT + bytes / WORK_COPIED_BYTES;
}

/* ---- the limits ---------------------------------------------------------------------- */

void history_set_limits(struct history *history, struct history_limits limits)
{
    // Each of the two fifos leaves up to two chunks unused.
    const bool has_slack =
        limits.bytes_max / SLACK_SHARE >= (uint64_t)4 * HUGE_PAGE_BYTES;
    history->limits = limits;
    history->records.may_be_huge = has_slack;
    history->values.may_be_huge = has_slack;
}

static inline uint64_t
limit_for(const struct history *history, uint64_t revision, uint64_t age_ms)
{
    const struct history_limits *limits = &history->limits;
    uint64_t extra_bytes = 0;
    for (size_t i = 0; i < HISTORY_HOLDERS; i++) {
        const struct history_hold *hold = &history->holds[i];
        extra_bytes += hold->revision < revision ? hold->extra_bytes : 0;
    }
    bool has_expired = limits->retention_ms > 0 && age_ms > limits->retention_ms &&
                       history->last_revision - revision >= limits->retention_revisions &&
                       extra_bytes == 0 && limits->bytes_min < limits->bytes_max;
    uint64_t bytes = has_expired ? limits->bytes_min : limits->bytes_max;
    return bytes - bytes / SLACK_SHARE + extra_bytes;
}

static inline uint64_t
limit_at(const struct history *history, uint64_t position, uint64_t time_ms)
{
    const struct header *header = header_at(history, position);
    return limit_for(history, header->revision, age_at(header, time_ms));
}

enum step { STEP_NONE, STEP_FREE, STEP_DROP_REVISION, STEP_DROP_VALUE, STEP_NO_ROOM };

static inline uint64_t count_used(const struct history *history)
{
    return history->used_bytes + history->records.gap_bytes + history->values.gap_bytes;
}

bool history_fits_cap(const struct history *history)
{
    return count_used(history) <= limit_for(history, 0, 0);
}

/* Earlier changes give way only down to their share. The fifos leave gaps between large values. */
uint64_t history_room(const struct history *history)
{
    const uint64_t limit = limit_for(history, 0, 0);
    const uint64_t room =
        limit - smaller(count_used(history), limit / 8 * CHANGE_EIGHTHS);
    return room - room / GAP_SHARE;
}

static inline enum step choose_step(const struct history *history,
                                    const struct history_need *need)
{
    if (history->tail < history->first) {
        return STEP_FREE;
    }
    if (history->first == history->end) {
        return STEP_NO_ROOM;
    }
    const uint64_t limit = limit_at(history, history->first, need->time_ms);
    const uint64_t bytes = count_used(history) + need->record_bytes;
    if (bytes + need->old_bytes <= limit) {
        return history->end - history->first < RECORDS_MAX ? STEP_NONE
                                                           : STEP_DROP_REVISION;
    }
    if (history->change_bytes + need->record_bytes + need->value_bytes >
        limit / 8 * CHANGE_EIGHTHS) {
        return STEP_DROP_REVISION;
    }
    if (history->first_value == history->end) {
        return bytes > limit ? STEP_DROP_REVISION : STEP_NO_ROOM;
    }
    return bytes + need->old_bytes >
                   limit_at(history, history->first_value, need->time_ms)
               ? STEP_DROP_VALUE
               : STEP_NONE;
}

/* Adds the work to *work. Returns the next step, if work_max has ended it. */
static inline enum step take_steps(struct history *history,
                                   const struct history_need *need,
                                   uint64_t work_max,
                                   uint64_t *work)
{
    enum step step = choose_step(history, need);
    for (; step != STEP_NONE && step != STEP_NO_ROOM && *work < work_max;
         step = choose_step(history, need)) {
        if (step == STEP_DROP_REVISION) {
            drop_revision(history, need->time_ms);
        }
        *work += step == STEP_DROP_VALUE ? drop_old_value(history, need->time_ms)
                                         : free_record(history);
    }
    return step;
}

uint64_t history_make_room(struct history *history, const struct history_need *need)
{
    const uint64_t bytes = need->record_bytes + need->old_bytes;
    uint64_t work = 0;
    if (take_steps(history, need, APPEND_WORK + bytes / APPEND_WORK_BYTES, &work) ==
        STEP_NO_ROOM) {
        const uint64_t limit = limit_for(history, need->revision, 0);
        if (history->first == history->end && need->record_bytes > limit) {
            note_cut(history, need->revision, 0);
            history->floor = need->revision;
        } else if (need->old_bytes > 0 && count_used(history) + bytes > limit) {
            note_cut(history, need->revision, 0);
            history->lost_revision = need->revision;
        }
    }
    return work;
}

static bool has_spare_chunks(const struct history *history, uint64_t time_ms)
{
    return time_ms > history->last_ms + IDLE_MS &&
           (history->records.spare != nullptr || history->values.spare != nullptr ||
            history->blocks.spare != nullptr);
}

bool history_needs_trim(const struct history *history, uint64_t time_ms)
{
    enum step step = choose_step(history, &(struct history_need){.time_ms = time_ms});
    return (step != STEP_NONE && step != STEP_NO_ROOM) ||
           has_spare_chunks(history, time_ms) ||
           revision_view_index_needs_trim(history, time_ms);
}

void history_trim(struct history *history, uint64_t time_ms, uint64_t work)
{
    uint64_t done = revision_view_index_trim(history, time_ms, work);
    (void)take_steps(history, &(struct history_need){.time_ms = time_ms}, work, &done);
    if (has_spare_chunks(history, time_ms)) {
        fifo_shrink(&history->records);
        fifo_shrink(&history->values);
        fifo_shrink(&history->blocks);
    }
}
