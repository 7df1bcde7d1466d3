/*
 * etcd_commands.c - the writes of etcd.h, and its quota. They call the rest of the state machine,
 * while transactions and saves call the reads in etcd.c.
 */
#include "engine/kv/etcd.h"

#include "base/limits.h"
#include "engine/kv/erasure.h"
#include "engine/kv/state.h"
#include "protocol/wire/announcement.h"

/* ---- the quota ---- */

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

/* ---- writes ---- */

enum { EXPIRED_LEASES_MAX = 4096 }; // per entry: about 2 ms, which cannot be paced

/* Without keys it takes no revision (N1). */
static uint64_t end_lease(struct kv *kv, struct lease *lease, uint64_t revision)
{
    uint64_t count = lease->key_count;
    kv->revision = count > 0 ? revision : kv->revision;
    kv->counts.leases_ended++;
    state_end_lease(kv, lease);
    return count;
}

void kv_etcd_expire(struct kv *kv, uint64_t time_ms, uint64_t revision, uint64_t keys_max)
{
    uint64_t keys = 0;
    for (uint32_t i = 0; i < EXPIRED_LEASES_MAX && keys < keys_max; i++) {
        struct lease *lease = leases_first_due(&kv->items.leases);
        if (lease == nullptr || lease->terms.deadline_ms > time_ms) {
            return;
        }
        keys += end_lease(kv, lease, revision);
        kv->counts.leases_expired++;
    }
}

static void refuse(enum kv_reason cause, struct response *out_response)
{
    out_response->result.status = reason_status(cause);
    out_response->trace.cause = (uint8_t)cause;
}

static void grant_lease(struct kv *kv,
                        const struct command *command,
                        uint64_t time_ms,
                        struct response *out_response)
{
    bool is_account = command->user != 0 && command->generation != 0;
    const struct kv_lease terms = {
        .id = command->op.lease,
        .user = is_account ? KV_LEASE_SHARED : command->user,
        .ttl_ms = (uint64_t)command->op.amount,
        .deadline_ms = time_ms + (uint64_t)command->op.amount,
        .first_revision = kv->level >= LEVEL_SAME_OWNERS ? kv->revision + 1 : 0,
        .author = kv->author};
    if (terms.id == 0 || terms.ttl_ms < 1 || terms.ttl_ms > LIMIT_LEASE_MS) {
        refuse(REASON_LEASE_TERMS, out_response);
    } else if (leases_find(&kv->items.leases, terms.id) != nullptr) {
        refuse(REASON_LEASE_EXISTS, out_response);
    } else {
        // A save that is running began without it.
        leases_add(&kv->items.leases, &terms)->saved = (uint32_t)kv->save_count;
        kv->counts.leases_granted++;
        out_response->result.status = CS_CREATED;
        out_response->result.ttl_ms = terms.ttl_ms;
    }
}

/* Returns NULL if it has refused the command. */
static struct lease *
find_lease(struct kv *kv, const struct command *command, struct response *out_response)
{
    struct kv_lease terms;
    enum kv_reason cause = kv_find_lease(kv, command->user, command->op.lease, &terms);
    if (cause != REASON_NONE) {
        refuse(cause, out_response);
        return nullptr;
    }
    return leases_find(&kv->items.leases, terms.id);
}

static void renew(struct kv *kv,
                  const struct command *command,
                  uint64_t time_ms,
                  struct response *out_response)
{
    struct lease *lease = find_lease(kv, command, out_response);
    if (lease != nullptr) {
        save_lease(kv, lease);
        leases_renew(&kv->items.leases, lease, time_ms + lease->terms.ttl_ms);
        out_response->result.ttl_ms = lease->terms.ttl_ms;
    }
}

static void
revoke_lease(struct kv *kv, const struct command *command, struct response *out_response)
{
    struct lease *lease = find_lease(kv, command, out_response);
    if (lease != nullptr) {
        (void)end_lease(kv, lease, kv->revision + 1);
        out_response->result.status = CS_DELETED;
    }
}

/* Like etcd, it accepts the mark 0 once. */
static void compact(struct kv *kv, int64_t mark, struct response *out_response)
{
    if (mark < 0 || (uint64_t)mark < kv->compacted_revisions) {
        refuse(REASON_COMPACTED, out_response);
        out_response->oldest_revision = kv_compaction_mark(kv);
    } else if ((uint64_t)mark > kv->revision) {
        out_response->result.status = CS_FUTURE_REVISION;
    } else {
        kv->compacted_revisions = (uint64_t)mark + 1;
    }
}

/* An empty etcd has revision 1, and Kubernetes refuses a store at revision 0 (N3). */
static void
announce(struct kv *kv, const struct operation *operation, struct response *out_response)
{
    if (operation->value.bytes > URL_BYTES_MAX) {
        out_response->result.status = CS_TOO_LARGE;
        return;
    }
    urls_set(&kv->urls, operation->key, operation->value);
    // Only in old logs is the whole value the URL.
    struct cs_view url = kv->level >= LEVEL_INNER_ADDRESSES
                             ? announcement_unpack(operation->value).etcd
                             : operation->value;
    if (kv->revision == 0 && url.bytes > 0) {
        kv->revision = 1;
    }
}

void kv_etcd_apply(struct kv *kv,
                   const struct command *command,
                   uint64_t time_ms,
                   struct response *out_response)
{
    out_response->result.status = CS_OK;
    switch ((int)command->op.number) {
    case OP_LEASE_GRANT:
        grant_lease(kv, command, time_ms, out_response);
        break;
    case OP_LEASE_RENEW:
        renew(kv, command, time_ms, out_response);
        break;
    case OP_LEASE_REVOKE:
        revoke_lease(kv, command, out_response);
        break;
    case OP_COMPACT:
        compact(kv, command->op.amount, out_response);
        break;
    case OP_DEFRAGMENT:
        kv_raise_level(kv, LEVEL_WHOLE_ERASE);
        erasure_begin_compacted(kv);
        break;
    case OP_MEMBER_ENTRY:
        kv_raise_level(kv, LEVEL_MEMBER_TABLE);
        refuse(member_table_apply(&kv->members, command->op.value), out_response);
        break;
    default:
        announce(kv, &command->op, out_response);
        break;
    }
}
