#include "engine/kv/store/member_table.h"

#include "engine/kv/state.h"

enum { RECORD_WORDS = 2 }; // kind, etcd's cluster id

const struct member_table *kv_member_table(const struct kv *kv)
{
    return &kv->members;
}

const struct member_entry *member_table_find_id(const struct member_table *table,
                                                uint64_t id)
{
    for (uint32_t i = 0; i < table->count; i++) {
        if (table->entries[i].id == id) {
            return &table->entries[i];
        }
    }
    return nullptr;
}

const struct member_entry *member_table_find_name(const struct member_table *table,
                                                  struct cs_view name)
{
    for (uint32_t i = 0; i < table->count && name.bytes > 0; i++) {
        if (view_compare(table->entries[i].name, name) == 0) {
            return &table->entries[i];
        }
    }
    return nullptr;
}

static const struct member_entry *
find_urls(const struct member_table *table, struct cs_view urls, uint64_t except_id)
{
    for (uint32_t i = 0; i < table->count; i++) {
        const struct member_entry *entry = &table->entries[i];
        if (entry->id != except_id && entry_urls_overlap(entry->peer_urls, urls)) {
            return entry;
        }
    }
    return nullptr;
}

const struct member_entry *member_table_find_urls(const struct member_table *table,
                                                  struct cs_view urls)
{
    return find_urls(table, urls, 0);
}

/* ---- changes ---- */

static void drop(struct member_table *table, const struct member_entry *entry)
{
    size_t at = (size_t)(entry - table->entries);
    buffer_fini(&table->packed[at]);
    size_t rest = --table->count - at;
    memmove(table->entries + at, table->entries + at + 1, rest * sizeof *table->entries);
    memmove(table->packed + at, table->packed + at + 1, rest * sizeof *table->packed);
}

/* Adds the entry, or replaces the one with its id, into which its views may point. */
static enum kv_reason put(struct member_table *table, const struct member_entry *entry)
{
    const struct member_entry *old = member_table_find_id(table, entry->id);
    const struct member_entry *namesake = member_table_find_name(table, entry->name);
    if (!member_entry_is_valid(entry)) {
        return REASON_ENTRY_MALFORMED;
    }
    if (find_urls(table, entry->peer_urls, entry->id) != nullptr ||
        (namesake != nullptr && namesake != old)) {
        return REASON_ENTRY_EXISTS;
    }
    if (old == nullptr && table->count == PAXOS_MEMBERS_MAX) {
        return REASON_TOO_MANY_MEMBERS;
    }
    struct cs_buffer packed = {};
    struct member_entry copy;
    member_entry_pack(&packed, entry);
    (void)member_entry_unpack(view_of_buffer(&packed), &copy);
    if (old != nullptr) {
        drop(table, old);
    }
    uint32_t at = table->count++;
    for (; at > 0 && table->entries[at - 1].id > copy.id; at--) {
        table->entries[at] = table->entries[at - 1];
        table->packed[at] = table->packed[at - 1];
    }
    table->entries[at] = copy;
    table->packed[at] = packed;
    return REASON_NONE;
}

static enum kv_reason add(struct member_table *table, const struct member_entry *entry)
{
    return member_table_find_id(table, entry->id) != nullptr ? REASON_ENTRY_EXISTS
                                                             : put(table, entry);
}

static enum kv_reason reserve(struct member_table *table,
                              const struct entry_change *change)
{
    const struct member_entry *given = &change->entries[0];
    const struct member_entry entry = {.id = given->id,
                                       .is_learner = given->is_learner,
                                       .peer_urls = given->peer_urls};
    uint32_t learners = 0;
    for (uint32_t i = 0; i < table->count; i++) {
        learners += table->entries[i].is_learner ? 1 : 0;
    }
    bool is_new = member_table_find_urls(table, entry.peer_urls) == nullptr;
    return is_new && entry.is_learner && learners >= change->learners_max
               ? REASON_TOO_MANY_LEARNERS
               : add(table, &entry);
}

/* A change may be late, so each kind says at which stages it applies. */
static enum kv_reason edit(struct member_table *table,
                           uint32_t kind,
                           const struct member_entry *old,
                           const struct member_entry *given)
{
    struct member_entry entry = *old;
    bool is_admitted = old->stage >= ENTRY_ADMITTED;
    if (kind == ENTRY_DROP || (kind == ENTRY_CANCEL && !is_admitted)) {
        drop(table, old);
        return REASON_NONE;
    }
    if (kind == ENTRY_UPDATE) {
        entry.peer_urls = given->peer_urls;
        entry.is_updated = true;
    } else if (kind == ENTRY_CLAIM && !is_admitted) {
        entry.stage = ENTRY_CLAIMED;
        entry.name = given->name;
    } else if (kind == ENTRY_ADMIT && old->stage != ENTRY_RESERVED) {
        entry.stage = is_admitted ? old->stage : ENTRY_ADMITTED;
        entry.is_learner = false;
    } else if (kind == ENTRY_ANNOUNCE && is_admitted) {
        entry.stage = ENTRY_STARTED;
        entry.client_urls = given->client_urls;
    } else {
        return REASON_ENTRY_STAGE;
    }
    return put(table, &entry);
}

enum kv_reason member_table_apply(struct member_table *table, struct cs_view value)
{
    struct entry_change change;
    if (!entry_change_unpack(value, &change)) {
        return REASON_ENTRY_MALFORMED;
    }
    if (change.kind == ENTRY_FOUND) {
        uint32_t count = table->count == 0 ? change.count : 0;
        for (uint32_t i = 0; i < count; i++) {
            (void)add(table, &change.entries[i]);
        }
        return REASON_NONE;
    }
    if (change.kind == ENTRY_RESERVE) {
        return reserve(table, &change);
    }
    if (change.kind == ENTRY_ENTER) {
        return add(table, &change.entries[0]);
    }
    const struct member_entry *old = member_table_find_id(table, change.entries[0].id);
    return old != nullptr ? edit(table, change.kind, old, &change.entries[0])
                          : REASON_ENTRY_MISSING;
}

/* ---- the whole table ---- */

void member_table_fini(struct member_table *table)
{
    while (table->count > 0) {
        drop(table, &table->entries[0]);
    }
    table->cluster_id = 0;
}

bool member_table_is_empty(const struct member_table *table)
{
    return table->count == 0 && table->cluster_id == 0;
}

uint64_t member_table_digest(const struct member_table *table)
{
    uint64_t digest = table->cluster_id;
    for (uint32_t i = 0; i < table->count; i++) {
        digest = digest_64(table->packed[i].data, table->packed[i].bytes, digest);
    }
    return digest;
}

/* It cannot use kv_raise_level(), because kv.c calls this file. */
static void note_import(struct kv *kv)
{
    kv->members.is_imported = true;
    kv->level = kv->level > LEVEL_MEMBER_TABLE ? kv->level : LEVEL_MEMBER_TABLE;
}

bool kv_import_member(struct kv *kv, const struct member_entry *member)
{
    struct member_entry entry = *member;
    entry.stage = member->name.bytes > 0 ? ENTRY_STARTED : ENTRY_RESERVED;
    entry.is_updated = true;
    note_import(kv);
    return add(&kv->members, &entry) == REASON_NONE;
}

void kv_import_cluster_id(struct kv *kv, uint64_t cluster_id)
{
    kv->members.cluster_id = cluster_id;
    note_import(kv);
}

void kv_forget_members(struct kv *kv)
{
    if (!kv->members.is_imported) {
        member_table_fini(&kv->members);
    }
}

/* ---- as records (record.h) ---- */

void member_table_save(const struct member_table *table, struct cs_buffer *out)
{
    const uint64_t words[RECORD_WORDS] = {KV_LATER_MEMBER, table->cluster_id};
    if (table->count == 0 && table->cluster_id != 0) {
        kv_record_put_words(out, KV_RECORD_LATER, words, RECORD_WORDS);
    }
    for (uint32_t i = 0; i < table->count; i++) {
        kv_record_put_mixed(out, KV_RECORD_LATER, words, RECORD_WORDS,
                            view_of_buffer(&table->packed[i]));
    }
}

bool member_table_load(struct member_table *table, struct cs_view fields)
{
    uint64_t words[RECORD_WORDS];
    struct cs_view packed = {};
    struct member_entry entry;
    if (!kv_record_take_mixed(fields, words, RECORD_WORDS, &packed) ||
        (!member_table_is_empty(table) && words[1] != table->cluster_id)) {
        return false;
    }
    table->cluster_id = words[1];
    return packed.bytes == 0 ||
           (member_entry_unpack(packed, &entry) && add(table, &entry) == REASON_NONE);
}
