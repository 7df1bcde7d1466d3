#include "engine/kv/memory/compact.h"

#include "base/work.h"
#include "engine/kv/pace.h"
#include "engine/kv/state.h"

// Enough to free the memory of the largest command by moving the smallest items.
enum { IN_STEP_WORK = 4 * WORK_OF_TURN };

static void relink_item(struct kv *kv, struct item *old, struct item *moved)
{
    if (item_is_kept(moved)) {
        history_move_item(&kv->history, moved->created_revision, moved);
    } else {
        items_relink(&kv->items, old, moved);
    }
}

static uint64_t relink(void *context, enum cell_kind kind, void *from, void *to)
{
    struct kv *kv = context;
    if (kind == CELL_ITEM) {
        relink_item(kv, from, to);
    } else if (kind == CELL_EXPIRY_AND_ITEM) {
        relink_item(kv, item_of_expiry(from), item_of_expiry(to));
    } else if (kind == CELL_LEASE) {
        leases_relink(&kv->items.leases, from, to);
    } else if (kind == CELL_RESPONSE) {
        idempotency_relink(&kv->idempotency, from, to);
    } else {
        const struct owner *owner = to;
        expiries_relink_owner(&kv->items.expiries, from, to);
        return WORK_OF_STEP + owner->owned_count * WORK_OF_VISIT;
    }
    return WORK_OF_STEP;
}

bool kv_needs_compaction(const struct kv *kv)
{
    return cells_are_loose(&kv->items.cells) && kv_is_complete(kv);
}

void kv_compact(struct kv *kv, uint64_t work)
{
    if (kv_needs_compaction(kv)) {
        (void)cells_compact(&kv->items.cells, &(struct cell_mover){relink, kv}, work);
    }
}

void compact_in_step(struct kv *kv)
{
    kv->work +=
        cells_repay(&kv->items.cells, &(struct cell_mover){relink, kv}, IN_STEP_WORK);
}

uint64_t kv_footprint_bytes(const struct kv *kv)
{
    return kv->items.cells.pages.resident_bytes - kv->items.kept_bytes +
           hash_index_bytes(&kv->items.index) + kv->deletions.bytes +
           sessions_bytes(&kv->sessions) + kv->users.bytes;
}
