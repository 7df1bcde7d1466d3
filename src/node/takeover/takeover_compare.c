#include "node/takeover/takeover_compare.h"

#include "base/escape.h"
#include "engine/kv/auth/account_table.h"
#include "engine/kv/records/import.h"
#include "engine/kv/records/record.h"
#include "etcd/file/backup_totals.h"
#include "etcd/file/survey.h"

#include <stdlib.h>

struct comparison {
    const struct kv *own;
    uint64_t common_revision;
    struct error *why;
    // Own keys from up to that revision which the best state has not accounted for.
    uint64_t unseen_count;
    // Of the best state:
    struct cs_buffer other_ttls; // the ids of its leases whose TTL differs, in order
    uint64_t forgotten_revision;
    uint64_t auth_revision;
    bool is_auth_enabled;
    struct cs_digest accounts;
};

/* False: the states differ. */
typedef bool record_visit(struct comparison *run, const struct state_record *record);

/* ---- leases ---- */

static int compare_ids(const void *left, const void *right)
{
    uint64_t left_id = *(const uint64_t *)left;
    uint64_t right_id = *(const uint64_t *)right;
    return (left_id > right_id) - (left_id < right_id);
}

/* Another TTL alone is no damage, because a client may revoke a lease and use its id again. */
static bool note_lease(struct comparison *run, const struct state_record *record)
{
    struct kv_lease best;
    struct kv_lease own;
    if (backup_totals_is_lease(record) && kv_record_take_lease(record->fields, &best) &&
        kv_find_lease(run->own, 0, best.id, &own) == REASON_NONE &&
        own.ttl_ms != best.ttl_ms) {
        buffer_append(&run->other_ttls, &best.id, sizeof best.id);
    }
    return true;
}

static bool has_other_ttl(const struct comparison *run, uint64_t id)
{
    return run->other_ttls.bytes > 0 &&
           bsearch(&id, run->other_ttls.data, run->other_ttls.bytes / sizeof id,
                   sizeof id, compare_ids) != nullptr;
}

/* ---- keys ---- */

static bool count_common(void *context, const struct kv_item *item)
{
    struct comparison *run = context;
    run->unseen_count += item->modified_revision <= run->common_revision;
    return true;
}

static bool name_key(const struct comparison *run, struct cs_view key)
{
    struct excerpt excerpt = excerpt_of(key);
    size_t bytes = excerpt_view(&excerpt).bytes;
    escape_mask(excerpt.head, bytes);
    return error_set(run->why, "the key %.*s", (int)bytes, (const char *)excerpt.head);
}

static bool is_equal(const struct kv_item *left, const struct kv_item *right)
{
    return left->created_revision == right->created_revision &&
           left->modified_revision == right->modified_revision &&
           left->version == right->version && left->lease == right->lease &&
           view_compare(left->value, right->value) == 0;
}

/* True if the end of the own log, which the best one lacks, may have deleted the key. */
static bool may_have_deleted(const struct comparison *run, struct cs_view key)
{
    struct kv_deletion deletion;
    return kv_forgotten_revision(run->own) > run->common_revision ||
           (kv_next_deletion(run->own, key, &deletion) &&
            view_compare(deletion.key, key) == 0 &&
            deletion.revision > run->common_revision);
}

/* `best` is the key's item in the best state. NULL: it was deleted there, in that revision. */
static bool check_key(struct comparison *run,
                      struct cs_view key,
                      uint64_t revision,
                      const struct kv_item *best)
{
    struct kv_item own;
    bool exists = kv_get(run->own, key, &own) == CS_OK;
    bool is_common = exists && own.modified_revision <= run->common_revision;
    run->unseen_count -= is_common;
    if (revision > run->common_revision || (exists && !is_common)) {
        return true;
    }
    bool agrees = best == nullptr ? !exists
                  : exists        ? is_equal(&own, best) && !has_other_ttl(run, own.lease)
                                  : may_have_deleted(run, key);
    return agrees || name_key(run, key);
}

/* ---- the whole ---- */

static bool check_record(struct comparison *run, const struct state_record *record)
{
    enum { AUTH_ENABLED = 1, AUTH_CHANGES, AUTH_WORDS };
    struct kv_item item;
    struct kv_deletion deletion;
    uint64_t words[AUTH_WORDS];
    if (backup_totals_is_item(record) && kv_record_take_item(record, &item)) {
        return check_key(run, item.key, item.modified_revision, &item);
    }
    if (backup_totals_take_deletion(record, &deletion)) {
        return check_key(run, deletion.key, deletion.revision, nullptr);
    }
    if (record->type == KV_RECORD_TXNS) {
        (void)kv_record_take_words(record->fields, &run->forgotten_revision, 1);
    } else if (record->type == KV_RECORD_LATER) {
        digest_add(&run->accounts, accounts_digest_record(record->fields));
        if (kv_record_kind(record->fields) == KV_LATER_AUTH &&
            kv_record_take_mixed(record->fields, words, AUTH_WORDS,
                                 &(struct cs_view){})) {
            run->is_auth_enabled = words[AUTH_ENABLED] != 0;
            run->auth_revision = words[AUTH_CHANGES] + 1;
        }
    }
    return true;
}

/* No replay changes users or roles, so ours are committed. `auth enable` has no revision. */
static bool has_same_accounts(const struct comparison *run)
{
    uint64_t own_revision = kv_auth_revision(run->own);
    if (run->auth_revision != own_revision) {
        return run->auth_revision > own_revision;
    }
    const struct cs_digest own = kv_import_digest_accounts(run->own);
    return run->accounts.high == own.high && run->accounts.low == own.low &&
           (run->is_auth_enabled || !kv_auth_is_enabled(run->own));
}

/* After a compaction beyond the common revision, a key may be gone without a tombstone. */
static bool check_totals(const struct comparison *run, uint64_t best_revision)
{
    if (best_revision < run->common_revision) {
        return error_set(run->why, "their revisions");
    }
    if (run->unseen_count > 0 && run->forgotten_revision <= run->common_revision) {
        return error_set(run->why, "keys that only this member has");
    }
    return has_same_accounts(run) || error_set(run->why, "their users or roles");
}

static enum takeover_verdict
scan(struct comparison *run, struct snapshot_reader *best, record_visit *visit)
{
    for (uint64_t chunk = 0; chunk < best->head.chunk_count; chunk++) {
        struct cs_view rest = snapshot_reader_chunk(best, chunk);
        struct state_record record;
        if (rest.bytes == 0) {
            (void)error_set(run->why, "%s", best->error);
            return VERDICT_UNREADABLE;
        }
        while (state_record_take(&rest, &record)) {
            if (!visit(run, &record)) {
                return VERDICT_DIFFERS;
            }
        }
    }
    return VERDICT_AGREES;
}

enum takeover_verdict takeover_compare(const struct kv *own,
                                       struct snapshot_reader *best,
                                       uint64_t common_revision,
                                       struct error *out_why)
{
    struct comparison run = {.own = own,
                             .common_revision = common_revision,
                             .why = out_why,
                             .auth_revision = 1};
    kv_walk_from(own, view_of_text(""), count_common, &run);
    enum takeover_verdict verdict = scan(&run, best, note_lease);
    if (run.other_ttls.bytes > 0) {
        qsort(run.other_ttls.data, run.other_ttls.bytes / sizeof(uint64_t),
              sizeof(uint64_t), compare_ids);
    }
    verdict = verdict == VERDICT_AGREES ? scan(&run, best, check_record) : verdict;
    buffer_fini(&run.other_ttls);
    return verdict == VERDICT_AGREES && !check_totals(&run, best->head.revision)
               ? VERDICT_DIFFERS
               : verdict;
}
