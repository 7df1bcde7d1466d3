/*
 * backup_totals.c - the first passes of an export, which validate the backup and gather the facts
 * that single rows depend on. etcd has neither TTLs of keys nor owner keys, so both become leases.
 * Such a lease's id is `first_lease` plus the place of the key's record.
 */
#include "etcd/file/backup_totals.h"

#include "base/alloc.h"
#include "engine/kv/records/record.h"

#include <stdlib.h>

enum {
    OWNERS_MIN = 256,
    RANGES_MAX = 64, // of ids, that are tried
};

struct owner {
    struct cs_digest key; // all zero: the entry is free
    uint64_t place;
    uint64_t deadline_ms; // 0: none
};

bool backup_totals_is_item(const struct state_record *record)
{
    return record->type == KV_RECORD_ITEM || record->type == KV_RECORD_EXPIRING ||
           (record->type == KV_RECORD_LATER &&
            kv_record_kind(record->fields) == KV_LATER_LEASED);
}

bool backup_totals_is_lease(const struct state_record *record)
{
    return record->type == KV_RECORD_LATER &&
           kv_record_kind(record->fields) == KV_LATER_LEASE;
}

bool backup_totals_take_deletion(const struct state_record *record,
                                 struct kv_deletion *out_deletion)
{
    uint64_t words[3];
    if (record->type != KV_RECORD_DELETION ||
        !kv_record_take_mixed(record->fields, words, 3, &out_deletion->key)) {
        return false;
    }
    out_deletion->revision = words[0];
    return true;
}

/* ---- owners ---- */

/*
 * Identifies an owner without storing its key. Nobody can choose keys that collide, because the
 * seed depends on them. The result is never 0, which marks a free entry.
 */
static struct cs_digest digest_of(const struct backup_totals *totals, struct cs_view key)
{
    struct cs_digest digest =
        digest_128(key.data, key.bytes, totals->backup->reader->head.digest.low);
    digest.high |= 1;
    return digest;
}

/* The key's entry, or the free one that it would take. */
static struct owner *find_owner(const struct backup_totals *totals, struct cs_digest key)
{
    for (size_t i = key.low;; i++) {
        struct owner *owner = &totals->owners[i & (totals->owner_capacity - 1)];
        if (owner->key.high == 0 ||
            (owner->key.high == key.high && owner->key.low == key.low)) {
            return owner;
        }
    }
}

static bool grow_owners(struct backup_totals *totals)
{
    struct owner *old = totals->owners;
    size_t old_capacity = totals->owner_capacity;
    size_t capacity = old_capacity == 0 ? OWNERS_MIN : 2 * old_capacity;
    if (!backup_reader_hold(totals->backup,
                            (capacity - old_capacity / 2) * sizeof *old)) {
        return false;
    }
    totals->owners = alloc_zeroed(capacity, sizeof *old);
    totals->owner_capacity = capacity;
    for (size_t i = 0; i < old_capacity; i++) {
        if (old[i].key.high != 0) {
            *find_owner(totals, old[i].key) = old[i];
        }
    }
    free(old);
    return true;
}

static bool add_owner(struct backup_totals *totals, struct cs_view name)
{
    if (totals->owner_count >= totals->owner_capacity / 4 * 3 && !grow_owners(totals)) {
        return false;
    }
    struct cs_digest key = digest_of(totals, name);
    struct owner *owner = find_owner(totals, key);
    totals->owner_count += owner->key.high == 0;
    owner->key = key;
    return true;
}

/* Finds each owner's place and deadline. It takes a second pass: an owner may precede its keys. */
static bool locate_owner(void *context, const struct backup_reader_record *record)
{
    const struct backup_totals *totals = context;
    struct kv_item item;
    if (record->parsed.type == KV_RECORD_EXPIRING &&
        kv_record_take_item(&record->parsed, &item) && item.owner.bytes == 0) {
        struct owner *owner = find_owner(totals, digest_of(totals, item.key));
        if (owner->key.high != 0) {
            owner->place = record->place;
            owner->deadline_ms = item.deadline_ms;
        }
    }
    return true;
}

/* The item's lease in etcd, or 0. An owned key shares its owner's, unless it expires earlier. */
uint64_t backup_totals_lease_of(const struct backup_totals *totals,
                                const struct kv_item *item,
                                uint64_t place)
{
    if (item->owner.bytes > 0) {
        const struct owner *owner = find_owner(totals, digest_of(totals, item->owner));
        if (owner->deadline_ms != 0 &&
            (item->deadline_ms == 0 || owner->deadline_ms <= item->deadline_ms)) {
            return totals->first_lease + owner->place;
        }
    }
    return item->deadline_ms != 0 ? totals->first_lease + place : item->lease;
}

/* ---- the passes ---- */

/* The first pass: validates a record, bounds the number of rows, and notes owners and accounts. */
static bool check_record(void *context, const struct backup_reader_record *record)
{
    struct backup_totals *totals = context;
    const uint64_t revision = totals->backup->reader->head.revision;
    struct kv_item item;
    struct kv_lease lease;
    uint64_t forgotten_revision = 0;
    if (backup_totals_is_item(&record->parsed)) {
        if (!kv_record_take_item(&record->parsed, &item) || item.created_revision == 0 ||
            item.created_revision > item.modified_revision ||
            item.modified_revision > revision) {
            return backup_reader_refuse(totals->backup);
        }
        totals->row_count_max += record->parsed.type == KV_RECORD_EXPIRING ? 3
                                 : item.author_number != 0                 ? 2
                                                                           : 1;
        return item.owner.bytes == 0 || add_owner(totals, item.owner);
    }
    totals->row_count_max += 2;
    totals->has_tokens |= record->parsed.type == KV_RECORD_LATER &&
                          kv_record_is_user(record->parsed.fields);
    if (backup_totals_is_lease(&record->parsed)) {
        if (!kv_record_take_lease(record->parsed.fields, &lease)) {
            return backup_reader_refuse(totals->backup);
        }
        totals->has_collision |=
            (lease.id ^ totals->first_lease) >> BACKUP_READER_PLACE_BITS == 0;
    } else if (record->parsed.type == KV_RECORD_TXNS &&
               kv_record_take_words(record->parsed.fields, &forgotten_revision, 1) == 1 &&
               forgotten_revision == revision) {
        // etcd serves a watch from the file's revision, which would miss some of these deletions.
        totals->revision = revision + 1;
    }
    return auth_rows_note(&totals->auth, totals->backup, &record->parsed);
}

/*
 * Picks another range of lease ids after a collision with a real lease. They are positive, as
 * etcd's are, and depend only on the backup, so that the output is reproducible.
 */
static uint64_t draw_range(const struct backup_reader *backup, uint64_t attempt)
{
    const uint64_t words[] = {backup->reader->head.digest.low, attempt};
    return (digest_words(words, 2).low >> (BACKUP_READER_PLACE_BITS + 1) | 1)
           << BACKUP_READER_PLACE_BITS;
}

/* Repeats the first pass until it has a range of ids that no real lease uses. */
bool backup_totals_take(struct backup_totals *totals, struct backup_reader *backup)
{
    uint64_t revision = backup->reader->head.revision;
    *totals =
        (struct backup_totals){.backup = backup,
                               .revision = revision > 0 ? revision : 1, // etcd's first
                               .has_collision = true};
    for (uint64_t i = 0; totals->has_collision; i++) {
        if (i == RANGES_MAX) {
            return error_set(backup->error,
                             "%s cannot be converted: its leases leave no range of ids "
                             "free. Revoke some, and take a new backup",
                             backup->reader->name);
        }
        totals->first_lease = i == 0 ? BACKUP_TOTALS_FIRST_LEASE : draw_range(backup, i);
        totals->has_collision = false;
        totals->row_count_max = 0;
        auth_rows_fini(&totals->auth);
        if (!backup_reader_scan(backup, check_record, totals)) {
            return false;
        }
    }
    return totals->owner_count == 0 || backup_reader_scan(backup, locate_owner, totals);
}

void backup_totals_fini(struct backup_totals *totals)
{
    free(totals->owners);
    auth_rows_fini(&totals->auth);
}
