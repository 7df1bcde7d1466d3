/*
 * history_erase.c - erases old values: those of one key (V8), or all up to a revision (N7).
 *
 * The records stay, and the values keep their memory, filled with zeros. So the history's sizes and
 * its index do not change, and readers that need no value notice nothing.
 */
#include "base/extremes.h"
#include "base/work.h"
#include "engine/kv/history/history_store.h"

/* Returns the work. */
static uint64_t erase_old_value(struct header *header)
{
    header->is_erased = true;
    if (header->place == VALUE_NOWHERE) {
        return 0;
    }
    uint8_t *value = header->old;
    if (header->place == VALUE_IN_ITEM) {
        value += item_value(header->old).data - value;
    }
    memset(value, 0, header->old_value_bytes);
    return (uint64_t)header->old_value_bytes / WORK_COPIED_BYTES;
}

void history_erase_begin(struct history *history, struct cs_view key, uint64_t revision)
{
    CHECK(!history_is_erasing(history));
    buffer_append(&history->erasing_key, key.data, key.bytes);
    history->erasing_position = history->tail;
    history->erasing_revision = revision;
    history->erasure_count++;
    history->erased_revision = key.bytes > 0 ? revision : history->erased_revision;
}

uint64_t history_erase_continue(struct history *history, uint64_t work_max)
{
    uint64_t work = 0;
    uint64_t position = larger(history->erasing_position, history->tail);
    for (; position < history->end && work <= work_max; position++) {
        struct header *header = header_at(history, position);
        work += WORK_OF_VISIT + header->key_bytes / WORK_COPIED_BYTES;
        work += header_is_erased(history, header) ? erase_old_value(header) : 0;
    }
    history->erasing_position = position;
    if (position == history->end) {
        buffer_fini(&history->erasing_key);
        history->erasing_key = (struct cs_buffer){};
        history->erasing_position = 0;
    }
    return work;
}
