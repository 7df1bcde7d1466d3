#include "engine/kv/erasure.h"

#include "base/extremes.h"
#include "base/level.h"
#include "engine/kv/state.h"

void kv_note_slot(struct kv *kv, uint64_t slot)
{
    kv->slot = slot;
}

uint64_t kv_erased_slot(const struct kv *kv)
{
    return larger(kv->erased_slot, kv->old_erased_slot);
}

void erasure_begin_key(struct kv *kv, struct cs_view key)
{
    history_erase_begin(&kv->history, key, kv->revision);
    if (kv->level >= LEVEL_WHOLE_ERASE) {
        kv->erased_slot = kv->slot;
        idempotency_erase_begin(&kv->idempotency, key, kv->revision);
    } else {
        kv->old_erased_slot = kv->slot;
        idempotency_note_erasure(&kv->idempotency, kv->time_ms);
    }
    erasure_continue(kv, minus(kv->mark_at_work, kv->work));
}

/* A client defragments each member in turn. Only the first call finds anything to erase. */
void erasure_begin_compacted(struct kv *kv)
{
    const uint64_t mark = kv_compaction_mark(kv);
    if (mark > kv->erased_mark) {
        kv->erased_mark = mark;
        kv->erased_slot = kv->slot;
        history_erase_begin(&kv->history, view_of(nullptr, 0), mark);
        idempotency_erase_begin(&kv->idempotency, view_of(nullptr, 0), mark);
        erasure_continue(kv, minus(kv->mark_at_work, kv->work));
    }
}

bool erasure_is_running(const struct kv *kv)
{
    return history_is_erasing(&kv->history) || idempotency_is_erasing(&kv->idempotency);
}

void erasure_continue(struct kv *kv, uint64_t work_max)
{
    const uint64_t work = history_is_erasing(&kv->history)
                              ? history_erase_continue(&kv->history, work_max)
                              : 0;
    kv->work +=
        work + idempotency_erase_continue(&kv->idempotency, minus(work_max, work));
}
