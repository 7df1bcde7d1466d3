#include "service/results/lease_reads.h"

#include "base/work.h"
#include "kv/etcd.h"
#include "kv/pace.h"
#include "kv/page.h"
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

static uint64_t read_lease(const struct replica *replica,
                           uint64_t user,
                           const struct operation *operation,
                           struct cs_buffer *page,
                           struct response *response)
{
    const struct kv *kv = replica_state(replica);
    struct kv_lease lease;
    enum kv_cause cause = kv_find_lease(kv, user, operation->lease, &lease);
    if (cause != CAUSE_NONE) {
        response->result.status = cause_status(cause);
        response->detail = view_of_text(cause_text(cause));
        return 0;
    }
    const struct kv_item attached = {.lease = lease.id};
    response->result.ttl_ms = lease.ttl_ms;
    response->result.ttl_left_ms =
        kv_ttl_left_ms(kv, &attached, replica_log_time_ms(replica));
    response->is_list = true;
    struct key_page keys = {page, operation->listing.limit, response};
    kv_walk_lease(kv, lease.id, operation->listing.after, add_key, &keys);
    return (response->list_count + kv_marked_count(kv)) * WORK_OF_VISIT;
}

static uint64_t list_leases(const struct kv *kv,
                            uint64_t user,
                            uint64_t after,
                            struct cs_buffer *page,
                            struct response *response)
{
    uint64_t count = 0;
    uint64_t id = kv_lease_after(kv, user, after);
    for (; id != 0 && count < CLIENT_LIST_DEFAULT_KEYS; count++) {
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
