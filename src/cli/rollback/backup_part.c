#include "cli/rollback/backup_part.h"

#include "base/extremes.h"
#include "protocol/wire/undo.h"

struct part {
    const struct backup *backup;
    struct key_range range;
    struct undo_page page; // `after` is the last key so far
    struct cs_buffer changes;
    struct cs_view last_owner;
    uint32_t count;
    bool is_own; // the backup is of the cluster that is rolled back
};

static struct undo_change change_of(const struct part *part, const struct kv_item *item)
{
    const uint64_t left_ms = minus(item->deadline_ms, part->backup->head.time_ms);
    // Another cluster's keys count as older than all here, so no owner or lease here is theirs.
    const uint64_t revision = part->backup->kv == nullptr ? 0
                              : part->is_own              ? item->modified_revision
                                                          : 1;
    return (struct undo_change){.revision = revision,
                                .write = {.key = item->key,
                                          .value = item->value,
                                          .ttl_ms = item->ttl_ms,
                                          .ttl_left_ms = smaller(left_ms, item->ttl_ms),
                                          .owner = item->owner,
                                          .lease = item->lease}};
}

/* Adds the marker of a lock, which may lie outside the part. Returns the number of added keys. */
static uint32_t add_marker(struct part *part, const struct kv_item *item)
{
    if (item->ttl_ms == 0 && item->owner.bytes == 0) {
        return 0;
    }
    struct cs_buffer name = {};
    struct kv_item marker;
    undo_append_marker(&name, item->key);
    const bool is_lock =
        part->backup->kv != nullptr &&
        kv_get(part->backup->kv, view_of_buffer(&name), &marker) == CS_OK;
    buffer_fini(&name);
    if (is_lock) {
        const struct undo_change change = change_of(part, &marker);
        undo_change_pack(&part->changes, &change);
    }
    return is_lock ? 1 : 0;
}

static bool add_item(void *context, const struct kv_item *item)
{
    struct part *part = context;
    const size_t bytes = part->changes.bytes;
    struct kv_item owner;
    if (view_compare(item->key, part->page.after) <= 0) {
        return true;
    }
    if (!range_reaches(part->range, item->key)) {
        return false;
    }
    struct undo_change change = change_of(part, item);
    undo_change_pack(&part->changes, &change);
    uint32_t count = 1 + add_marker(part, item);
    if (item->owner.bytes > 0 && view_compare(item->owner, part->last_owner) != 0 &&
        kv_get(part->backup->kv, item->owner, &owner) == CS_OK) {
        change = change_of(part, &owner);
        undo_change_pack(&part->changes, &change);
        count += add_marker(part, &owner);
        part->last_owner = item->owner;
    }
    if (part->count + count > UNDO_PAGE_KEYS ||
        (part->count > 0 && part->changes.bytes > UNDO_PAGE_BYTES)) {
        part->changes.bytes = bytes;
        part->page.has_more = true;
        return false;
    }
    part->page.after = item->key;
    part->count += count;
    return true;
}

static void finish(struct part *part, struct cs_buffer *out)
{
    part->page.changes = view_of_buffer(&part->changes);
    undo_page_pack(out, &part->page);
    buffer_fini(&part->changes);
}

uint32_t backup_part_pack(struct cs_buffer *out,
                          const struct backup *backup,
                          uint64_t cluster,
                          struct key_range range,
                          struct cs_view after)
{
    // Another cluster's log time does not tell the backup's age.
    const bool is_own = !backup->is_foreign && backup->head.cluster_id.high == cluster;
    struct part part = {
        .backup = backup,
        .range = range,
        .is_own = is_own,
        .page = {.after = after, .time_ms = is_own ? backup->head.time_ms : 0}};
    kv_walk_from(backup->kv, after.bytes > 0 ? after : range.key, add_item, &part);
    finish(&part, out);
    return part.count;
}

void backup_part_pack_items(struct cs_buffer *out,
                            struct backup_items items,
                            struct cs_view after)
{
    struct part part = {.backup = &(struct backup){}, .page.after = after};
    for (size_t i = 0; i < items.count && add_item(&part, &items.items[i]);) {
        i++;
    }
    finish(&part, out);
}
