#include "engine/replica/history_chain.h"

#include "base/check.h"
#include "base/extremes.h"
#include "engine/kv/history/history_pack.h"

enum {
    SMALL_SHARE = 128, // a file is small up to this part of the history's cap ...
    SMALL_BYTES_MIN = 16 * 1024, // ... or this size
};

static_assert(1024 * 1024 + HISTORY_PACKED_BYTES_MAX <= HISTORY_BLOCK_BYTES_MAX);

void history_chain_fini(struct history_chain *chain)
{
    buffer_fini(&chain->data);
}

/* ---- the table ---- */

void history_chain_prepend(struct history_chain *chain, const struct chain_file *file)
{
    CHECK(chain->count < HISTORY_CHAIN_FILES_MAX - 1);
    memmove(chain->files + 1, chain->files, chain->count * sizeof *file);
    chain->files[0] = *file;
    chain->cursor.index = ++chain->count;
}

/* Takes files out of the chain, none of them after the cursor. */
static void drop(struct history_chain *chain, uint32_t first, uint32_t count)
{
    CHECK(first + count <= chain->cursor.index);
    chain->count -= count;
    chain->cursor.index -= count;
    memmove(chain->files + first, chain->files + first + count,
            (chain->count - first) * sizeof *chain->files);
    chain->cursor.absorbed =
        (uint32_t)smaller(chain->cursor.absorbed, chain->cursor.index);
    chain->absorbed = (uint32_t)smaller(chain->absorbed, minus(chain->count, 1));
    chain->has_strays = chain->has_strays || count > 0;
}

static uint64_t count_bytes(const struct history_chain *chain)
{
    uint64_t bytes = chain->cursor.bytes;
    for (uint32_t i = 0; i < chain->count; i++) {
        bytes += chain->files[i].bytes;
    }
    return bytes;
}

/* Gives up the oldest files until these bytes fit. False: they do not fit even then. */
static bool make_room(struct history_chain *chain, uint64_t bytes, uint64_t bytes_max)
{
    while (count_bytes(chain) + bytes > bytes_max && chain->cursor.index > 0) {
        drop(chain, 0, 1);
    }
    if (count_bytes(chain) + bytes > bytes_max && chain->count > 0 &&
        chain->files[0].bytes > 0) {
        chain->files[0].bytes = 0; // the old copy of the file that is being rewritten
        chain->has_strays = true;
    }
    return count_bytes(chain) + bytes <= bytes_max;
}

bool history_chain_is_writing(const struct history_chain *chain)
{
    return chain->cursor.index < chain->count;
}

/*
 * Any file may hold an erased value, even one that the history has dropped, so an erasure has
 * them all rewritten (V11).
 */
void history_chain_extend(struct history_chain *chain,
                          const struct history *history,
                          const struct history_anchor *anchor)
{
    CHECK(!history_chain_is_writing(chain) && chain->count < HISTORY_CHAIN_FILES_MAX);
    chain->files[chain->count++] =
        (struct chain_file){.anchor = *anchor, .floor = chain->revision};
    chain->revision = anchor->revision;
    chain->written_bytes = 0;
    if (chain->erasure_count != history->erasure_count) {
        chain->erasure_count = history->erasure_count;
        chain->cursor.index = 0;
    }
}

void history_chain_note_compacted(struct history_chain *chain)
{
    CHECK(!history_chain_is_writing(chain));
    if (chain->absorbed > 0) {
        drop(chain, chain->count - 1 - chain->absorbed, chain->absorbed);
        chain->absorbed = 0;
    }
    while (chain->count > 1 && chain->files[0].anchor.revision <= chain->floor) {
        drop(chain, 0, 1);
    }
}

/* ---- writing a file ---- */

static uint64_t find_after(const struct history *history, uint64_t revision)
{
    return history_find_after(history, larger(revision, history->floor));
}

/* The file to which the cursor's file will lead; nullptr: there is none. */
static const struct chain_file *find_previous(const struct history_chain *chain)
{
    const uint32_t count = chain->cursor.index - chain->cursor.absorbed;
    return count > 0 ? &chain->files[count - 1] : nullptr;
}

/* The position at which the cursor's file ends. */
static uint64_t find_first(const struct history_chain *chain,
                           const struct history *history)
{
    const struct chain_file *previous = find_previous(chain);
    return find_after(history, previous != nullptr ? previous->anchor.revision : 0);
}

/*
 * A new file repeats small ones, so that there are few: from the newest on, their sizes at least
 * double. It repeats all if they lack the oldest changes, and the disk has room for these again.
 */
static bool should_absorb(const struct history_chain *chain,
                          const struct history *history,
                          const struct chain_limits *limits)
{
    const struct chain_cursor *cursor = &chain->cursor;
    const struct chain_file *previous = find_previous(chain);
    if (previous == nullptr || cursor->index + 1 < chain->count) {
        return false;
    }
    const uint64_t own_bytes = cursor->bytes + history_file_block_bytes(0);
    const uint64_t whole_bytes = HISTORY_PACKED_PER_BYTE * history_bytes(history);
    const uint64_t small_bytes =
        larger(history->limits.bytes_max / SMALL_SHARE, SMALL_BYTES_MIN);
    return previous->bytes <= smaller(2 * own_bytes, small_bytes) ||
           chain->count - cursor->absorbed == HISTORY_CHAIN_FILES_MAX ||
           (history_chain_unsaved(chain, history) > 0 &&
            count_bytes(chain) - cursor->bytes + whole_bytes <= limits->disk_bytes);
}

/* A file that is wholly below the floor is not rewritten, because it is about to go. */
static void begin_file(struct history_chain *chain, const struct history *history)
{
    struct chain_cursor *cursor = &chain->cursor;
    while (cursor->index + 1 < chain->count &&
           chain->files[cursor->index].anchor.revision <= history->floor) {
        cursor->index++;
    }
    cursor->floor = chain->files[cursor->index].anchor.revision;
    cursor->end = find_after(history, cursor->floor);
    cursor->bytes = history_file_block_bytes(0);
}

/*
 * The end has the history's floor. A start loads nothing below it, because later records may lack
 * the old values that are the new values of those changes (V6).
 */
static struct history_part end_file(struct history_chain *chain,
                                    const struct history *history)
{
    struct chain_cursor *cursor = &chain->cursor;
    const struct history_anchor *anchor = &chain->files[cursor->index].anchor;
    const struct chain_file *previous = find_previous(chain);
    struct history_part part = {.anchor = *anchor,
                                .floor = smaller(history->floor, anchor->revision),
                                .link = HISTORY_LINK_BROKEN};
    if (cursor->end <= history->first) {
        part.link = HISTORY_LINK_NONE;
        cursor->floor = part.floor;
    } else if (previous != nullptr) {
        part.link = history_file_link(&previous->anchor);
        cursor->floor = previous->anchor.revision;
    }
    chain->floor = part.floor;
    cursor->bytes += history_file_block_bytes(0);
    cursor->is_ended = true;
    return part;
}

/* Plans the next block, and makes room for it. It has no bytes if the file ends here. */
static struct history_span plan_block(struct history_chain *chain,
                                      const struct history *history,
                                      const struct chain_limits *limits)
{
    struct chain_cursor *cursor = &chain->cursor;
    if (cursor->bytes == 0) {
        begin_file(chain, history);
    }
    while (cursor->end <= find_first(chain, history) &&
           should_absorb(chain, history, limits)) {
        cursor->absorbed++;
    }
    const struct history_span span = history_span_between(
        history, find_first(chain, history), cursor->end, limits->block_bytes);
    const uint64_t bytes =
        history_file_block_bytes(span.bytes) + history_file_block_bytes(0);
    return make_room(chain, bytes, limits->disk_bytes) ? span : (struct history_span){};
}

static struct snapshot_order order_part(struct history_chain *chain,
                                        const struct history *history,
                                        const struct history_span *span)
{
    struct chain_cursor *cursor = &chain->cursor;
    struct snapshot_order order = {
        .kind = ORDER_HISTORY,
        .slot = chain->files[cursor->index].anchor.slot,
        .history = {.anchor = chain->files[cursor->index].anchor, .floor = span->floor}};
    chain->is_waiting = true;
    if (span->bytes == 0) {
        order.history = end_file(chain, history);
        return order;
    }
    history_pack(history, span, buffer_extend(&chain->data, span->bytes));
    order.data = view_of_buffer(&chain->data);
    cursor->end = span->first;
    cursor->floor = span->floor;
    cursor->bytes += history_file_block_bytes(span->bytes);
    chain->written_bytes += span->bytes;
    return order;
}

static struct snapshot_order order_removal(struct history_chain *chain)
{
    for (uint32_t i = 0; i < chain->count; i++) {
        const struct chain_file *file = &chain->files[i];
        const cs_slot slot = file->bytes > 0 ? file->anchor.slot : 0; // 0: the unfinished
        buffer_append(&chain->data, &slot, sizeof slot);
    }
    chain->has_strays = false;
    return (struct snapshot_order){.kind = ORDER_KEEP_HISTORY,
                                   .data = view_of_buffer(&chain->data)};
}

bool history_chain_next_order(struct history_chain *chain,
                              const struct history *history,
                              const struct chain_limits *limits,
                              struct snapshot_order *out_order)
{
    struct history_span span = {};
    buffer_fini(&chain->data);
    if (chain->is_waiting) {
        return false;
    }
    if (history_chain_is_writing(chain)) {
        span = plan_block(chain, history, limits);
    } else {
        (void)make_room(chain, 0, limits->disk_bytes);
    }
    if (!chain->has_strays && !history_chain_is_writing(chain)) {
        return false;
    }
    *out_order =
        chain->has_strays ? order_removal(chain) : order_part(chain, history, &span);
    return true;
}

/* A file that cannot be written breaks the chain, so the older ones go with it. */
void history_chain_take_notice(struct history_chain *chain,
                               const struct snapshot_notice *notice)
{
    const struct chain_cursor cursor = chain->cursor;
    const bool has_failed = notice->message[0] != '\0';
    CHECK(chain->is_waiting && history_chain_is_writing(chain));
    chain->is_waiting = false;
    if (has_failed || cursor.is_ended) {
        chain->files[cursor.index].floor = cursor.floor;
        chain->files[cursor.index].bytes = cursor.bytes;
        chain->absorbed = cursor.absorbed;
        chain->cursor = (struct chain_cursor){.index = cursor.index + 1};
    }
    if (has_failed) {
        drop(chain, 0, chain->cursor.index);
    }
}

/* ---- losses ---- */

uint64_t history_chain_unsaved(const struct history_chain *chain,
                               const struct history *history)
{
    const uint64_t floor = chain->count > 0 ? chain->files[0].floor : chain->revision;
    return floor > history->floor ? floor : 0;
}

struct error history_chain_describe_loss(const struct history_chain *chain,
                                         const struct history *history)
{
    static const char *const LOSSES[] = {
        [HISTORY_LOSS_NO_FILE] = "its snapshot came without them, or their files were "
                                 "removed",
        [HISTORY_LOSS_MISSING] = "a file is missing, as after a full disk or a snapshot "
                                 "from another node",
        [HISTORY_LOSS_DAMAGE] = "a file is damaged, so check the disk",
    };
    const uint64_t unsaved = history_chain_unsaved(chain, history);
    struct error text = {};
    if (unsaved > 0) {
        (void)error_set(&text,
                        "the history up to revision %llu is only in memory, because its "
                        "files could not be kept, usually for lack of disk space. After "
                        "a restart, this node would lack those changes. Free or "
                        "enlarge the volume, and the next snapshot saves them",
                        (unsigned long long)unsaved);
    } else if (chain->loss != HISTORY_LOSS_NONE &&
               history->floor <= chain->lost_revision) {
        (void)error_set(&text,
                        "this node has started without the history up to revision %llu: "
                        "%s. All keys are there, but for those changes, ask another node",
                        (unsigned long long)chain->lost_revision, LOSSES[chain->loss]);
    }
    return text;
}
