#include "engine/kv/records/import.h"

#include "engine/kv/state.h"

void kv_import_lease(struct kv *kv, const struct kv_lease *lease)
{
    (void)leases_add(&kv->items.leases, lease);
}

bool kv_import_has_lease(const struct kv *kv, uint64_t id)
{
    return leases_find(&kv->items.leases, id) != nullptr;
}

bool kv_import_item(struct kv *kv, const struct kv_item *item)
{
    struct item *last = nullptr;
    return items_load(&kv->items, item, &last);
}

uint64_t kv_import_item_bytes(const struct kv_item *item)
{
    return items_count_bytes(1, item->key.bytes + item->value.bytes) +
           (item_needs_expiry(item) ? sizeof(struct expiry) : 0);
}

void kv_import_deletion(struct kv *kv, struct cs_view key, uint64_t revision)
{
    enum change_reason ignored = REASON_DELETED;
    (void)deletions_drop(&kv->deletions, key, &ignored);
    if (key.bytes > LIMIT_KEY_BYTES) {
        deletions_forget(&kv->deletions, revision);
    } else if (revision > kv->deletions.forgotten) {
        deletions_add(&kv->deletions, &(struct kv_item){.key = key}, revision,
                      REASON_DELETED);
    }
}

struct cs_digest
kv_import_finish(struct kv *kv, uint64_t revision, uint64_t mark, uint64_t forgotten)
{
    items_finish_load(&kv->items);
    kv->revision = revision;
    kv->compacted_revisions = mark > 0 ? mark + 1 : 0;
    kv_raise_level(kv, LEVEL_IMPORTS);
    history_forget(&kv->history, revision);
    if (forgotten > kv->deletions.forgotten) {
        deletions_forget(&kv->deletions, forgotten);
    }
    return kv_import_digest(kv);
}

struct cs_digest kv_import_digest(const struct kv *kv)
{
    struct cs_buffer records = {};
    deletions_save(&kv->deletions, nullptr, &records);
    struct cs_digest digest = kv_digest(kv);
    digest_add(&digest, digest_128(records.data, records.bytes, kv->deletions.forgotten));
    buffer_fini(&records);
    return digest;
}

void kv_import_align(struct kv *kv, uint64_t time_ms)
{
    struct leases *leases = &kv->items.leases;
    for (uint64_t id = 0; (id = kv_lease_after(kv, 0, id)) != 0;) {
        struct lease *lease = leases_find(leases, id);
        leases_renew(leases, lease, time_ms + lease->terms.ttl_ms);
    }
    if (kv->compacted_revisions > kv->deletions.forgotten + 1) {
        deletions_forget(&kv->deletions, kv->compacted_revisions - 1);
    }
}

struct cs_digest kv_import_digest_data(struct kv *kv)
{
    uint64_t compacted_revisions = kv->compacted_revisions;
    kv->compacted_revisions = 0;
    struct cs_digest digest = kv_digest(kv);
    kv->compacted_revisions = compacted_revisions;
    return digest;
}

struct cs_digest kv_import_digest_accounts(const struct kv *kv)
{
    return kv->accounts.sum;
}
