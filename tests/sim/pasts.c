#include "sim/pasts.h"

#include "base/digest.h"
#include "base/extremes.h"
#include "engine/kv/history/history.h"
#include "engine/replica/history_chain.h"
#include "engine/replica/inspect.h"
#include "engine/wal/snapshot_files.h"
#include "support/disk.h"

enum { HARM_PERMILLE = 150, HARMED_BYTES = 160, RANDOM_STREAM = 1280 };

struct past_record {
    uint64_t revision;
    uint64_t digest;     // of the fields that a record always has
    uint64_t old_digest; // of the others; 0: the old value is lost or erased
    cs_slot erased_slot; // of the first snapshot at which it was erased; 0: none
};

void pasts_reset(struct pasts *pasts, uint64_t seed, uint32_t index)
{
    pasts_fini(pasts);
    *pasts = (struct pasts){};
    random_init(&pasts->random, seed, RANDOM_STREAM + index);
}

void pasts_fini(struct pasts *pasts)
{
    buffer_fini(&pasts->records);
}

static const struct history *history_of(const struct replica *replica)
{
    return kv_history(replica_state(replica));
}

static struct past_record
read_record(const struct history *history, uint64_t position, cs_slot slot)
{
    const struct history_record record = history_read_old(history, position);
    const struct kv_item *old = &record.old;
    const uint64_t fields[] = {record.time_ms,          record.reason,
                               record.item.value.bytes, record.item.ttl_ms,
                               record.deleted_revision, old->version,
                               old->created_revision,   old->modified_revision};
    const uint64_t extras[] = {old->ttl_ms, old->deadline_ms, old->lease,
                               digest_64(old->owner.data, old->owner.bytes, 0)};
    const uint64_t old_digest =
        digest_64(old->value.data, old->value.bytes, digest_64(extras, sizeof extras, 0));
    return (struct past_record){.revision = record.revision,
                                .digest =
                                    digest_64(record.item.key.data, record.item.key.bytes,
                                              digest_64(fields, sizeof fields, 0)),
                                .old_digest = record.is_old_value_lost ? 0 : old_digest,
                                .erased_slot = record.is_old_value_erased ? slot : 0};
}

/* The first noted record above the revision, or the end of all. */
static struct past_record *find_noted(const struct pasts *pasts, uint64_t revision)
{
    struct past_record *records = (struct past_record *)(void *)pasts->records.data;
    size_t index = 0;
    while (index < pasts->records.bytes / sizeof *records &&
           records[index].revision <= revision) {
        index++;
    }
    return index > 0 ? records + index : records;
}

static void
note_erasures(struct pasts *pasts, const struct history *history, cs_slot slot)
{
    const uint64_t floor = larger(pasts->floor, history->floor);
    struct past_record *noted = find_noted(pasts, floor);
    for (uint64_t at = history_find_after(history, floor);
         at < history->end && history_revision(history, at) <= pasts->revision;
         at++, noted++) {
        if (noted->erased_slot == 0) {
            noted->erased_slot = read_record(history, at, slot).erased_slot;
        }
    }
    pasts->erasure_count = history->erasure_count;
}

void pasts_note_snapshot(struct pasts *pasts, const struct replica *replica)
{
    const cs_slot slot = replica_applied(replica);
    const struct history *history = history_of(replica);
    if (!pasts->is_judged) {
        return;
    }
    if (pasts->erasure_count != history->erasure_count) {
        note_erasures(pasts, history, slot);
    }
    for (uint64_t at =
             history_find_after(history, larger(pasts->revision, history->floor));
         at < history->end; at++) {
        const struct past_record record = read_record(history, at, slot);
        buffer_append(&pasts->records, &record, sizeof record);
    }
    pasts->revision = kv_revision(replica_state(replica));
}

void pasts_note_end(struct pasts *pasts, const struct replica *replica)
{
    if (pasts->is_judged) {
        pasts->last_floor = history_of(replica)->floor;
        pasts->last_readable = history_oldest_readable(history_of(replica));
    }
    pasts->is_judged = false;
}

/* ---- a start ----------------------------------------------------------------------- */

static void note_slot(void *context, const char *name)
{
    cs_slot slot = 0;
    if (snapshot_parse_history_name(name, &slot)) {
        buffer_append(context, &slot, sizeof slot);
    }
}

bool pasts_maybe_damage(struct pasts *pasts, struct sim_disk *disk)
{
    struct random *random = &pasts->random;
    struct cs_buffer slots = {};
    bool is_damaged = false;
    if (random_permille(random, HARM_PERMILLE)) {
        sim_disk_list(disk, &(struct files_listing){note_slot, &slots});
    }
    if (slots.bytes > 0) {
        char name[FILES_NAME_BYTES];
        const uint64_t index = random_below(random, slots.bytes / sizeof(cs_slot));
        const uint64_t page = random_below(random, 4) * FILES_ALIGN_BYTES;
        const uint64_t at = page + random_below(random, HARMED_BYTES);
        const uint64_t kind = random_below(random, 4);
        snapshot_history_name(name, load_u64(slots.data + index * sizeof(cs_slot)));
        is_damaged = kind == 0   ? sim_disk_remove(disk, name)
                     : kind == 1 ? sim_disk_make_unreadable(disk, name, page)
                                 : sim_disk_overwrite(disk, name, at, "\x05", 1);
    }
    buffer_fini(&slots);
    pasts->has_reason = pasts->has_reason || is_damaged;
    return is_damaged;
}

static void
judge_reach(struct pasts *pasts, const struct replica *replica, struct pasts_verdict *out)
{
    const struct history *history = history_of(replica);
    const bool is_shorter = history->floor > pasts->last_floor ||
                            history_oldest_readable(history) > pasts->last_readable;
    const bool is_full = history->cut.revision > 0;
    out->is_lost = replica_history_chain(replica)->loss != HISTORY_LOSS_NONE;
    out->is_loaded = !out->is_lost && history->first < history->end;
    if (out->is_lost ? !pasts->has_reason && !pasts->was_short : is_shorter && !is_full) {
        out->rule = "V4";
        (void)error_set(&out->why, "its history reached back to %llu, now to %llu, %s",
                        (unsigned long long)pasts->last_readable,
                        (unsigned long long)history_oldest_readable(history),
                        out->is_lost ? "without a reason" : "and it says nothing");
    }
    pasts->has_reason = pasts->has_reason && out->is_lost;
}

static void judge_records(const struct pasts *pasts,
                          const struct replica *replica,
                          struct pasts_verdict *out)
{
    const struct history *history = history_of(replica);
    const cs_slot slot = replica_applied(replica);
    const uint64_t floor = larger(pasts->floor, history->floor);
    const uint64_t last = smaller(pasts->revision, kv_revision(replica_state(replica)));
    const struct past_record *noted = find_noted(pasts, floor);
    const struct past_record *end = find_noted(pasts, larger(last, floor));
    uint64_t at = history_find_after(history, floor);
    for (; noted != end && at < history->end; noted++, at++) {
        const struct past_record got = read_record(history, at, slot);
        const bool has_value = got.old_digest != 0;
        if (has_value && noted->erased_slot != 0 && noted->erased_slot <= slot) {
            out->rule = "V11";
            (void)error_set(&out->why, "the erased value before revision %llu is back",
                            (unsigned long long)got.revision);
            return;
        }
        // An earlier image of the disk may have a value that was erased or dropped since.
        if (got.revision != noted->revision || got.digest != noted->digest ||
            (has_value && noted->old_digest != 0 &&
             got.old_digest != noted->old_digest)) {
            break;
        }
        out->erased_count += got.erased_slot != 0;
    }
    if (noted != end || (at < history->end && history_revision(history, at) <= last)) {
        out->rule = "V4";
        (void)error_set(&out->why, "its history has changed, at revision %llu",
                        (unsigned long long)(noted != end ? noted->revision : last));
    }
}

struct pasts_verdict pasts_judge(struct pasts *pasts, const struct replica *replica)
{
    const struct paxos_id incarnation = replica_settings_of(replica)->core.incarnation;
    struct pasts_verdict verdict = {};
    if (memcmp(&pasts->incarnation, &incarnation, sizeof incarnation) != 0) {
        pasts->has_reason = replica_applied(replica) > 0; // a copy of another directory
    } else if (replica_applied(replica) > 0) {
        judge_reach(pasts, replica, &verdict);
        judge_records(pasts, replica, &verdict);
    }
    pasts->incarnation = incarnation;
    pasts->records.bytes = 0;
    pasts->floor = pasts->revision = history_of(replica)->floor;
    pasts->erasure_count = 0;
    pasts->is_judged = true;
    pasts_note_snapshot(pasts, replica);
    return verdict;
}
