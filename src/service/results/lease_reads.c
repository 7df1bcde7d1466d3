#include "service/results/lease_reads.h"

#include "base/work.h"
#include "kv/auth/accounts.h"
#include "kv/etcd.h"
#include "kv/pace.h"
#include "kv/store/list_page.h"
#include "wire/client_response.h"

struct key_page {
    struct cs_buffer *items;
    uint64_t limit;
    struct response *response;
};

static bool add_key(void *context, const struct kv_item *item)
{
    struct key_page *page = context;
    struct response *response = page->response;
    response->has_more =
        response->list_count >= page->limit || page->items->bytes >= LIMIT_LIST_BYTES;
    if (!response->has_more) {
        const struct response_item entry = response_item_of(item, false);
        response_item_pack(page->items, &entry);
        response->list_count++;
    }
    return !response->has_more;
}

static bool look_at(const struct kv *kv,
                    uint64_t user,
                    uint64_t id,
                    bool shows_keys,
                    struct kv_lease *out_lease,
                    struct response *response)
{
    enum kv_reason cause = kv_look_at_lease(kv, user, id, shows_keys, out_lease);
    response->result.status = reason_status(cause);
    response->detail = view_of_text(reason_text(cause));
    return cause == REASON_NONE;
}

static uint64_t read_lease(const struct replica *replica,
                           uint64_t user,
                           const struct operation *operation,
                           struct cs_buffer *page,
                           struct response *response)
{
    const struct kv *kv = replica_state(replica);
    struct kv_lease lease;
    // An account may ask for the TTL alone, with a limit of 1. It then gets no key.
    bool shows_keys = operation->listing.limit > 1 || kv_account_by_id(kv, user) == NULL;
    if (!look_at(kv, user, operation->lease, shows_keys, &lease, response)) {
        return 0;
    }
    const struct kv_item attached = {.lease = lease.id};
    response->result.ttl_ms = lease.ttl_ms;
    response->result.ttl_left_ms =
        kv_ttl_left_ms(kv, &attached, replica_log_time_ms(replica));
    response->is_list = true;
    struct key_page keys = {page, operation->listing.limit, response};
    if (shows_keys) {
        kv_walk_lease(kv, lease.id, operation->listing.after, add_key, &keys);
    }
    return (response->list_count + kv_marked_count(kv)) * WORK_OF_VISIT;
}

static uint64_t list_leases(const struct kv *kv,
                            uint64_t user,
                            uint64_t after,
                            struct cs_buffer *page,
                            struct response *response)
{
    uint64_t count = 0;
    bool is_account = kv_account_by_id(kv, user) != NULL;
    uint64_t id = kv_lease_after(kv, user, after);
    for (; id != 0 && count < CLIENT_LIST_DEFAULT_KEYS; count++) {
        struct kv_lease lease;
        // As in etcd, an account gets the list only if it may read the keys of all leases.
        if (is_account && !look_at(kv, user, id, true, &lease, response)) {
            page->bytes = 0;
            return count * WORK_OF_STEP;
        }
        store_u64(buffer_extend(page, sizeof id), id);
        id = kv_lease_after(kv, user, id);
    }
    response->has_more = id != 0;
    return count * WORK_OF_STEP;
}

uint64_t lease_reads_serve(const struct replica *replica,
                           uint64_t user,
                           const struct operation *operation,
                           struct cs_buffer *page,
                           struct response *out_response)
{
    const struct kv *kv = replica_state(replica);
    *out_response = (struct response){.revision = kv_revision(kv)};
    page->bytes = 0;
    uint64_t work = operation->number == OP_LEASE
                        ? read_lease(replica, user, operation, page, out_response)
                        : list_leases(kv, user, operation->lease, page, out_response);
    out_response->result.value = view_of_buffer(page);
    return work;
}
