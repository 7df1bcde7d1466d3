/*
 * revision_view.h - the items of a past revision that have changed since, in key order.
 *
 * A walk reads them from an index of the history by key. Walks build that index as they need it,
 * and share it, so writes pay nothing for it. It is freed when nobody reads the past.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_ENGINE_KV_HISTORY_REVISION_VIEW_H
#define CONSENS_ENGINE_KV_HISTORY_REVISION_VIEW_H

#include "engine/kv/history/history.h"

struct revision_view_range {
    /* Negative: the key precedes the range. Positive: it follows. Fixed until a walk is ready. */
    int (*place)(const void *context, struct cs_view key);
    const void *context;
};

struct revision_view_walk {
    const struct history *history;
    struct revision_view_range range;
    uint64_t revision;
    uint64_t start; // it covers the records from here to `end`
    uint64_t end;
    uint64_t position; // the records from here on are not in the heap yet
    int64_t growth; // once it is ready: their creations minus deletions within the range
    struct cs_buffer heap;
    uint32_t
        skip_count; // revision_view_walk_skip_new() pays after so many new items in a row
};

/* Covers the changes that the history has now. The revision must not be below its floor. */
void revision_view_walk_init(struct revision_view_walk *walk,
                             const struct history *history,
                             uint64_t revision,
                             struct revision_view_range range);
/* Also takes a zeroed walk, which is ready and has no items. */
void revision_view_walk_fini(struct revision_view_walk *walk);

/* True if the history has dropped a record that it may need. Then it can only be ended. */
bool revision_view_walk_is_lost(const struct revision_view_walk *walk);
/* Adds its work to *work, and stops at about work_max. True: the walk is ready. */
bool revision_view_walk_prepare(struct revision_view_walk *walk,
                                uint64_t work_max,
                                uint64_t *work);
/* The position of the record whose old item is the next one. 0: there is none. */
uint64_t revision_view_walk_peek(const struct revision_view_walk *walk);
void revision_view_walk_advance(struct revision_view_walk *walk);
/*
 * Returns a live item, from this one on, up to which the walk's revision has no further key. No
 * key may be marked (pace.h).
 */
struct item *revision_view_walk_skip_new(const struct revision_view_walk *walk,
                                         struct item *item,
                                         uint64_t work_max,
                                         uint64_t *work);

/*
 * Returns a position, from this one up to the history's last, before which the range has no record.
 * It takes one step, and adds its work to *work. A step that builds the index skips nothing.
 */
uint64_t revision_view_skip(const struct history *history,
                            uint64_t position,
                            struct revision_view_range range,
                            uint64_t *work);

struct revision_view_run { // consecutive records; valid until the next trim
    // By key, and then by position. NULL: the index has no run for them.
    const struct run *sorted;
    uint32_t count;
};

/* Finds records from `position` on, before `end`. False: it has taken a step to build their run. */
bool revision_view_find_run(const struct history *history,
                            uint64_t position,
                            uint64_t end,
                            struct revision_view_run *out_run,
                            uint64_t *work);
/* The position of the record that has this rank in a sorted run. */
uint64_t revision_view_run_position(const struct revision_view_run *run, uint32_t rank);

/* ---- for the history ---- */

struct past_index *revision_view_index_new(void);
void revision_view_index_destroy(struct past_index **index);
uint64_t revision_view_index_bytes(const struct past_index *index);
bool revision_view_index_needs_trim(const struct history *history, uint64_t time_ms);
/* Frees the parts whose records are dropped, or all if it is unused. Returns the work. */
uint64_t
revision_view_index_trim(struct history *history, uint64_t time_ms, uint64_t work_max);

#endif
