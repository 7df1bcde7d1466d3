/*
 * key_sort.h - sorts up to 65,536 consecutive records of the history by their keys, in steps.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_ENGINE_KV_HISTORY_KEY_SORT_H
#define CONSENS_ENGINE_KV_HISTORY_KEY_SORT_H

#include "engine/kv/history/history.h"

struct key_sort {
    uint64_t first;  // the position of the first record
    uint64_t *words; // the low 16 bits of each are a record's offset from there
    uint64_t *scratch;
    struct cs_buffer groups; // a stack of the parts of `words` that are not in order yet
};

void key_sort_init(struct key_sort *sort, uint64_t first, uint32_t count);
void key_sort_fini(struct key_sort *sort);

static inline bool key_sort_is_done(const struct key_sort *sort)
{
    return sort->groups.bytes == 0;
}

/* The history must still have the records. Returns the work, which is a few ms at most. */
uint64_t key_sort_step(struct key_sort *sort, const struct history *history);

/* Once it is done: the offset of the record that has this rank. */
static inline uint16_t key_sort_get(const struct key_sort *sort, uint32_t rank)
{
    return (uint16_t)sort->words[rank];
}

#endif
