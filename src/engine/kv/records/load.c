#include "engine/kv/records/load.h"

#include "base/alloc.h"
#include "base/limits.h"
#include "engine/kv/auth/account_records.h"
#include "engine/kv/records/record.h"
#include "engine/kv/state.h"

#include <stdlib.h>

struct kv_load {
    struct kv *kv;
    struct item *last;          // items arrive mostly in key order
    uint64_t totals[KV_TOTALS]; // as announced by the first record
    struct author_list authors;
    bool has_totals;
    bool has_deletions;  // the records cover tombstones, even if there are none
    const char *refusal; // NULL: none so far
};

struct kv_load *kv_load_begin(void)
{
    struct kv_load *load = alloc_zeroed(1, sizeof(*load));
    load->kv = kv_new();
    return load;
}

static bool load_totals(struct kv_load *load, struct cs_view fields)
{
    const uint64_t *totals = load->totals;
    if (load->has_totals ||
        kv_record_take_words(fields, load->totals, KV_TOTALS) != KV_TOTALS ||
        totals[KV_TOTAL_SESSIONS_MAX] < 1 ||
        totals[KV_TOTAL_SESSIONS_MAX] > LIMIT_SESSIONS) {
        return false;
    }
    load->has_totals = true;
    load->kv->revision = totals[KV_TOTAL_REVISION];
    history_forget(&load->kv->history, load->kv->revision);
    load->kv->sessions.last_id = totals[KV_TOTAL_LAST_SESSION];
    kv_limit_sessions(load->kv, totals[KV_TOTAL_SESSIONS_MAX],
                      totals[KV_TOTAL_SESSION_IDLE_MS]);
    return true;
}

/* Until the totals are loaded the revision is 0, so every item is refused. */
static bool load_item(struct kv_load *load, const struct state_record *record)
{
    struct kv_item item = {};
    if (!kv_record_take_item(record, &item) || item.created_revision == 0 ||
        item.created_revision > item.modified_revision ||
        item.modified_revision > load->kv->revision) {
        return false;
    }
    if (!author_list_find(&load->authors, item.author_number, &item.author)) {
        return false;
    }
    if (item.lease != 0) {
        leases_expect(&load->kv->items.leases, item.lease);
    }
    return items_load(&load->kv->items, &item, &load->last);
}

static bool load_lease(struct kv_load *load, struct cs_view fields)
{
    struct leases *leases = &load->kv->items.leases;
    struct kv_lease terms;
    if (!kv_record_take_lease(fields, &terms) ||
        !author_list_find(&load->authors, kv_record_lease_author(fields),
                          &terms.author)) {
        return false;
    }
    const struct lease *duplicate = leases_find(leases, terms.id);
    if (duplicate != nullptr && duplicate->terms.ttl_ms != 0) {
        return false;
    }
    (void)leases_add(leases, &terms);
    return true;
}

static bool load_mark(struct kv *kv, struct cs_view fields)
{
    uint64_t words[2];
    if (kv_record_take_words(fields, words, 2) != 2 || words[1] > kv->revision ||
        kv->compacted_revisions != 0) {
        return false;
    }
    kv->compacted_revisions = words[1] + 1;
    return true;
}

static bool load_erased(struct kv *kv, struct cs_view fields)
{
    uint64_t words[3];
    if (kv_record_take_words(fields, words, 3) != 3 || words[1] == 0 ||
        kv->erased_slot != 0) {
        return false;
    }
    kv->erased_slot = words[1];
    kv->erased_mark = words[2];
    return true;
}

/* The cluster has applied transactions. Only old snapshots depend on this for their level. */
static bool load_txns(struct kv_load *load, struct cs_view fields)
{
    uint64_t forgotten = 0;
    kv_raise_level(load->kv, LEVEL_FIRST);
    load->has_deletions = true;
    if (kv_record_take_words(fields, &forgotten, 1) != 1 ||
        forgotten > load->kv->revision) {
        return false;
    }
    load->kv->deletions.forgotten = forgotten;
    return true;
}

static bool load_level(struct kv_load *load, struct cs_view fields)
{
    uint64_t level = 0;
    if (kv_record_take_words(fields, &level, 1) != 1 || level <= LEVEL_FIRST ||
        level > LEVEL_OWN) {
        return false;
    }
    kv_raise_level(load->kv, (uint32_t)level);
    return true;
}

static bool load_later(struct kv_load *load, const struct state_record *record)
{
    struct cs_view fields = record->fields;
    struct kv *kv = load->kv;
    switch (kv_record_kind(fields)) {
    case KV_LATER_USERS:
        return kv->level >= LEVEL_USERS && users_load_counters(&kv->users, fields);
    case KV_LATER_USER:
        return users_load(&kv->users, fields);
    case KV_LATER_SUSPENDED:
        return kv->level >= LEVEL_SUSPENDED_TOKENS && users_load(&kv->users, fields);
    case KV_LATER_AUTH:
    case KV_LATER_ROLE:
    case KV_LATER_ACCOUNT:
        return kv->level >= LEVEL_ACCOUNTS && accounts_load(kv, fields);
    case KV_LATER_AUTHOR:
        return authors_load(&kv->items.authors, fields, &load->authors);
    case KV_LATER_LEASE:
        return load_lease(load, fields);
    case KV_LATER_LEASED:
        return load_item(load, record);
    case KV_LATER_MARK:
        return load_mark(kv, fields);
    case KV_LATER_ERASED:
        return kv->level >= LEVEL_WHOLE_ERASE && load_erased(kv, fields);
    case KV_LATER_URL:
        return urls_load(&kv->urls, fields);
    case KV_LATER_MEMBER:
        return kv->level >= LEVEL_MEMBER_TABLE && member_table_load(&kv->members, fields);
    default:
        return load_level(load, fields);
    }
}

static const char *load_record(struct kv_load *load, const struct state_record *record)
{
    bool is_valid = false;
    switch (record->type) {
    case KV_RECORD_TOTALS:
        is_valid = load_totals(load, record->fields);
        break;
    case KV_RECORD_SESSION:
        is_valid = sessions_load(&load->kv->sessions, record->fields);
        break;
    case KV_RECORD_ITEM:
    case KV_RECORD_EXPIRING:
        is_valid = load_item(load, record);
        break;
    case KV_RECORD_DELETION:
        is_valid = deletions_load(&load->kv->deletions, record->fields, &load->authors);
        load->has_deletions = true;
        break;
    case KV_RECORD_TXNS:
        is_valid = load_txns(load, record->fields);
        break;
    case KV_RECORD_LATER:
        is_valid = load_later(load, record);
        break;
    case KV_RECORD_RESPONSE:
        is_valid = idempotency_load(&load->kv->idempotency, record->fields);
        break;
    default:
        return "it has records of an unknown type: a later release wrote it";
    }
    return is_valid ? nullptr : "a record in it is damaged";
}

const char *kv_load_records(struct kv_load *load, struct cs_view records)
{
    struct cs_view rest = records;
    struct state_record record = {};
    while (load->refusal == nullptr && rest.bytes > 0) {
        load->refusal = state_record_take(&rest, &record) ? load_record(load, &record)
                                                          : "a record in it is cut off";
    }
    return load->refusal;
}

/* True if the state matches the totals that the first record announced. */
static bool is_complete(const struct kv_load *load)
{
    uint64_t totals[KV_TOTALS];
    state_count(load->kv, totals);
    return memcmp(totals, load->totals, sizeof(totals)) == 0 &&
           load->kv->items.leases.expected_count == 0 &&
           (load->kv->level >= LEVEL_AUTHORS || load->authors.references.bytes == 0) &&
           (load->kv->level >= LEVEL_ETCD || !state_has_etcd(load->kv));
}

const char *kv_load_end(struct kv_load **load, struct kv **out_kv)
{
    const char *refusal = (*load)->refusal;
    if (refusal == nullptr && !is_complete(*load)) {
        refusal = "records are missing in it, or their digest is wrong";
    }
    author_list_fini(&(*load)->authors);
    if (refusal != nullptr) {
        kv_destroy(&(*load)->kv);
    } else {
        items_finish_load(&(*load)->kv->items);
    }
    if (refusal == nullptr && !(*load)->has_deletions) { // old data, saved at LEVEL_PLAIN
        deletions_forget(&(*load)->kv->deletions, (*load)->kv->revision);
    }
    *out_kv = (*load)->kv;
    free(*load);
    *load = nullptr;
    return refusal;
}
