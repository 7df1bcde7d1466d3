#include "kv/etcd_quota.h"

#include "kv/state.h"

enum {
    ETCD_ROW_BYTES = 40, // at least, besides the key and the value (etcd/file/layout.h)
    ETCD_EMPTY_BYTES = 4 * 4096, // two meta pages, the free list and the root
};

uint64_t kv_etcd_quota_bytes(const struct kv *kv)
{
    const struct items *items = &kv->items;
    uint64_t each = items_count_bytes(1, 0) - ETCD_ROW_BYTES +
                    (items->leases.count > 0 ? sizeof(struct expiry) : 0);
    uint64_t bytes = kv_bytes(kv) - items->bytes + items->count * each;
    return bytes > ETCD_EMPTY_BYTES ? bytes - ETCD_EMPTY_BYTES : 0;
}
