#include "engine/wal/extents.h"

#include "base/alloc.h"
#include "base/check.h"

#include <stdlib.h>
#include <string.h>

void extents_truncate(struct extents *extents, cs_slot first)
{
    while (extents->count > 0 && extents->items[extents->count - 1].first >= first) {
        extents->count--;
        extents->is_open = false;
    }
    if (extents->count > 0 && extents->items[extents->count - 1].last >= first) {
        extents->items[extents->count - 1].last = first - 1;
        extents->is_open = false;
    }
}

void extents_close_last(struct extents *extents)
{
    extents->is_open = false;
}

/* Inserts an uninitialized extent at index `at`. */
static struct extent *add(struct extents *extents, size_t at)
{
    extents->items = alloc_room(extents->items, extents->count, &extents->capacity,
                                sizeof *extents->items);
    memmove(&extents->items[at + 1], &extents->items[at],
            (extents->count - at) * sizeof *extents->items);
    extents->count++;
    return &extents->items[at];
}

/* True if the last extent may take these slots: they follow it within its span. */
static bool
can_grow(const struct extents *extents, cs_slot first, const struct extent_place *place)
{
    if (!extents->is_open || extents->count == 0) {
        return false;
    }
    const struct extent *last = &extents->items[extents->count - 1];
    return last->last + 1 == first && last->place.segment == place->segment &&
           place->offset_bytes - last->place.offset_bytes < EXTENT_SPAN_BYTES;
}

void extents_put(struct extents *extents,
                 cs_slot first,
                 uint32_t count,
                 const struct extent_place *place)
{
    CHECK(first > 0);
    extents_truncate(extents, first);
    if (count == 0) {
        return;
    }
    if (can_grow(extents, first, place)) {
        extents->items[extents->count - 1].last = first + count - 1;
        return;
    }
    *add(extents, extents->count) = (struct extent){.first = first,
                                                    .last = first + count - 1,
                                                    .from = first,
                                                    .place = *place};
    extents->is_open = true;
}

/* Index of the extent that holds the slot, else of the next one. */
static size_t index_of(const struct extents *extents, cs_slot slot)
{
    size_t low = 0;
    size_t high = extents->count;
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        if (extents->items[middle].last < slot) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

const struct extent *extents_find(const struct extents *extents, cs_slot slot)
{
    size_t at = index_of(extents, slot);
    bool is_found = at < extents->count && extents->items[at].first <= slot;
    return is_found ? &extents->items[at] : nullptr;
}

void extents_fill(struct extents *extents,
                  cs_slot first,
                  uint32_t count,
                  const struct extent_place *place)
{
    CHECK(first > 0);
    cs_slot end = first + count; // the slot after the last
    cs_slot slot = first;
    while (slot < end) {
        size_t at = index_of(extents, slot);
        cs_slot next = at < extents->count ? extents->items[at].first : end;
        next = next < end ? next : end;
        if (next > slot) {
            *add(extents, at) = (struct extent){.first = slot,
                                                .last = next - 1,
                                                .from = first,
                                                .place = *place};
            // The next slots of the log do not follow this record on disk.
            extents->is_open = extents->is_open && at + 1 < extents->count;
            slot = next;
        } else {
            slot = extents->items[at].last + 1;
        }
    }
}

cs_slot extents_drop_rest(struct extents *extents, cs_slot slot)
{
    size_t at = index_of(extents, slot);
    CHECK(at < extents->count);
    struct extent *extent = &extents->items[at];
    CHECK(extent->first <= slot);
    cs_slot last = extent->last;
    extents->is_open = extents->is_open && at + 1 < extents->count;
    if (extent->first < slot) {
        extent->last = slot - 1;
        return last;
    }
    extents->count--;
    memmove(extent, extent + 1, (extents->count - at) * sizeof *extent);
    return last;
}

void extents_forget(struct extents *extents, uint64_t last_segment)
{
    size_t kept = 0;
    for (size_t i = 0; i < extents->count; i++) {
        if (extents->items[i].place.segment > last_segment) {
            extents->items[kept++] = extents->items[i];
        }
    }
    extents->count = kept;
}

cs_slot extents_run_first(const struct extents *extents, cs_slot slot)
{
    cs_slot first = slot + 1;
    const struct extent *extent = extents_find(extents, slot);
    while (extent != nullptr) {
        first = extent->first;
        extent = extent > extents->items && extent[-1].last + 1 == first ? extent - 1
                                                                         : nullptr;
    }
    return first;
}

void extents_fini(struct extents *extents)
{
    free(extents->items);
    *extents = (struct extents){};
}
