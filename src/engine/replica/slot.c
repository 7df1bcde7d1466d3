#include "engine/replica/slot.h"

#include "base/level.h"
#include "engine/kv/erasure.h"
#include "engine/kv/pace.h"
#include "engine/kv/records/save.h"
#include "engine/kv/response_limit.h"

void slot_begin(struct slot_run *run,
                struct kv *kv,
                const struct paxos_entry *entry,
                struct cs_view payload)
{
    uint32_t level = 0;
    struct jump jump = {};
    uint64_t capacity_bytes = 0;
    run->kv = kv; // the group is large, and needs no clearing
    run->time_ms = entry->time_ms;
    run->reader = (struct reader){};
    run->left_count = run->group_count = run->applied_count = 0;
    if (!level_unpack(payload, &level) && !jump_unpack(payload, &jump) &&
        !capacity_unpack(payload, &capacity_bytes)) {
        (void)batch_open(payload, &run->reader, &run->left_count);
    }
    run->needed_level = level > LEVEL_OWN ? level : 0;
    if (entry->type != PAXOS_ENTRY_BATCH || run->needed_level != 0) {
        run->reader.has_failed = true;
    }
    if (!run->reader.has_failed) {
        kv_note_slot(kv, entry->slot);
        kv_raise_level(kv, level);
        if (jump.revision != 0) {
            kv_jump_to(kv, jump.revision);
        }
        if (jump.credentials != KV_NO_CREDENTIALS) {
            kv_raise_level(kv, LEVEL_SUSPENDED_ACCOUNTS);
            kv_suspend(kv, (enum kv_credentials)jump.credentials);
        }
        kv_expire(kv, entry->time_ms);
        if (capacity_bytes != 0) {
            response_limit_apply(kv, capacity_bytes);
        }
    }
}

/* The commands before one that cannot be decoded are still applied. */
static void decode_group(struct slot_run *run)
{
    struct cs_view keys[KV_PREFETCH_KEYS];
    uint32_t count = 0;
    while (
        count < KV_PREFETCH_KEYS && count < run->left_count && !run->reader.has_failed &&
        batch_take(&run->reader, &run->group[count].origin, &run->group[count].command)) {
        keys[count] = run->group[count].command.op.key;
        count++;
    }
    run->left_count -= count;
    run->group_count = count;
    run->applied_count = 0;
    if (count > 0) {
        kv_prefetch(run->kv, keys, count);
    }
}

/* NULL: none is left. */
static const struct slot_command *peek(struct slot_run *run)
{
    if (run->applied_count == run->group_count) {
        decode_group(run);
    }
    return run->applied_count < run->group_count ? &run->group[run->applied_count]
                                                 : nullptr;
}

bool slot_prepare(struct slot_run *run, uint64_t work)
{
    const struct slot_command *next = kv_is_saving(run->kv) ? peek(run) : nullptr;
    return next != nullptr && kv_save_ahead(run->kv, &next->command, work);
}

bool slot_next(struct slot_run *run)
{
    const struct slot_command *next = peek(run);
    if (next == nullptr) {
        return false;
    }
    run->applied_count++;
    run->origin = &next->origin;
    run->command = &next->command;
    kv_apply(run->kv, run->command, run->time_ms, &run->response);
    // A node of a later release has applied it: skipping it would lose a write.
    if (run->response.result.status == CS_OLD_RELEASE) {
        run->reader.has_failed = true;
        run->group_count = run->applied_count;
        return false;
    }
    return true;
}

bool slot_end(const struct slot_run *run)
{
    return run->left_count == 0 && reader_end(&run->reader);
}

void slot_explain(cs_slot slot, uint32_t needed_level, struct error *out)
{
    if (needed_level != 0) {
        error_add(out,
                  "the cluster is at level %u, and this release supports levels up to "
                  "%u. Use a later release than " RELEASE_VERSION,
                  needed_level, LEVEL_OWN);
        return;
    }
    error_add(out,
              "the commands near slot %llu cannot be decoded, although their checksums "
              "are valid. A newer or faulty release wrote them: start the release that "
              "wrote them",
              (unsigned long long)slot);
}
