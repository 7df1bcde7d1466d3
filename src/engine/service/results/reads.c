#include "engine/service/results/reads.h"

#include "base/check.h"
#include "base/work.h"
#include "engine/kv/auth/accounts.h"
#include "engine/kv/etcd.h"
#include "engine/kv/history/history.h"
#include "engine/kv/kv.h"
#include "engine/kv/pace.h"
#include "engine/kv/store/authors.h"
#include "engine/kv/store/list_page.h"
#include "engine/replica/inspect.h"
#include "engine/service/results/history_misses.h"
#include "engine/service/results/token_list.h"
#include "engine/service/results/undo_reads.h"
#include "protocol/wire/auth_change.h"
#include "protocol/wire/client_response.h"

#include <inttypes.h>

enum { JSON_VISIT_BYTES = 8 }; // writing them costs as much as visiting a key

void read_keep(struct state_read *read, struct cs_buffer *storage)
{
    struct operation *op = &read->op;
    struct cs_view *views[] = {&op->end,        &op->listing.after,   &op->listing.owner,
                               &read->branches, &read->undoing.state, &op->key};
    const size_t count = sizeof views / sizeof(struct cs_view *);
    size_t bytes = 0;
    for (size_t i = 0; i < count; i++) {
        bytes += views[i]->bytes;
    }
    uint8_t *to = buffer_extend(storage, bytes + 1);
    for (size_t i = 0; i < count; i++) {
        store_view(to, *views[i]);
        views[i]->data = to;
        to += views[i]->bytes;
    }
    *to = 0; // with this byte the key is the end of a range that holds only the key
}

/* ---- the revision ---- */

static uint64_t find_oldest(const struct kv *kv, const struct state_read *read)
{
    uint64_t oldest = history_oldest_readable(kv_history(kv));
    bool has_begun = (read->scan_flags & SCAN_HAS_BEGUN) != 0;
    uint64_t mark = read->is_etcd && !has_begun ? kv_compaction_mark(kv) : 0;
    return mark > oldest ? mark : oldest;
}

/* Sets the revision to show, or the refusal. */
static void choose_revision(const struct kv *kv,
                            const struct state_read *read,
                            struct error *message,
                            struct response *response)
{
    const uint64_t current = kv_revision(kv);
    const uint64_t wanted =
        read->past.revision != 0 ? read->past.revision : read->past.preferred;
    response->revision = current;
    if (wanted == 0) {
        return;
    }
    const uint64_t oldest = find_oldest(kv, read);
    response->current_revision = current;
    const bool is_skipped = history_is_skipped(kv_history(kv), wanted);
    if (wanted >= oldest && wanted <= current && !is_skipped) {
        response->revision = wanted;
    } else if (read->past.revision != 0 && is_skipped) {
        response->result.status = history_misses_refuse_skipped(kv, wanted, message);
        response->oldest_revision = kv_history(kv)->jump_end;
    } else if (read->past.revision > current) {
        response->result.status = CS_FUTURE_REVISION;
        (void)error_set(message,
                        "revision %" PRIu64 " is in the future: this node is at %" PRIu64
                        ". To wait for it, also give it as the minimum revision",
                        wanted, current);
    } else if (read->past.revision != 0) {
        response->result.status = CS_CHANGES_LOST;
        response->oldest_revision = oldest;
        (void)error_set(message,
                        "revision %" PRIu64 " is no longer in this node's history, which "
                        "begins at %" PRIu64 ". Read a later revision. The history is "
                        "bounded by server/limits/retention and "
                        "server/limits/history, and shrinks at a restart",
                        wanted, oldest);
    }
    if (response->result.status != CS_OK) {
        response->detail = view_of_text(message->text);
    }
}

/* ---- keys and pages ---- */

static struct key_result result_of(const struct state_read *read,
                                   const struct response_item *item)
{
    return (struct key_result){
        .item_revision = item->modified_revision,
        .created_revision = item->created_revision,
        .version = item->version,
        .value =
            op_row_of(read->op.number)->has_value ? item->value : view_of(nullptr, 0),
        .ttl_ms = item->ttl_ms,
        .owner = item->owner,
        .lease = item->lease,
        .user = read->is_etcd ? view_of(nullptr, 0) : item->user,
    };
}

/* False: only the history knows the key at the response's revision. */
static bool try_key(const struct replica *replica,
                    const struct state_read *read,
                    struct response *response)
{
    const struct kv *kv = replica_state(replica);
    const bool is_current = response->revision == kv_revision(kv);
    struct kv_item item;
    if (kv_get(kv, read->op.key, &item) != CS_OK ||
        item.modified_revision > response->revision) {
        response->result.status = CS_NOT_FOUND;
        return is_current;
    }
    struct response_item found = response_item_of(&item, true);
    found.lease = item.lease;
    found.user = author_name(item.author);
    response->result = result_of(read, &found);
    if (is_current) {
        response->result.ttl_left_ms =
            kv_ttl_left_ms(kv, &item, replica_log_time_ms(replica));
    }
    return true;
}

struct page_query read_query(const struct state_read *read)
{
    const struct operation *op = &read->op;
    if (op->number == OP_LIST) {
        return (struct page_query){
            .range = {op->key, op->end},
            .listing = op->listing,
            .bytes_max = read->page_bytes != 0 ? read->page_bytes : LIMIT_LIST_BYTES,
            .has_leases = read->is_etcd || read->wants_leases,
            .has_users = read->wants_users,
            .wants_last = (read->scan_flags & SCAN_WANTS_LAST) != 0,
            .omits_values = (read->scan_flags & SCAN_OMITS_VALUES) != 0};
    }
    return (struct page_query){
        .range = {op->key, view_of(op->key.data, op->key.bytes + 1)},
        .listing = {.limit = 1, .keys_only = op->number == OP_HEAD},
        .bytes_max = LIMIT_LIST_BYTES,
        .has_leases = true,
        .has_users = true};
}

struct response read_conclude(const struct replica *replica,
                              const struct state_read *read,
                              uint64_t revision,
                              const struct list_page *page,
                              struct read_memory *memory)
{
    struct response response = {.revision = revision};
    struct cs_view items = view_of(memory->page.data + RESPONSE_HEAD_BYTES,
                                   memory->page.bytes - RESPONSE_HEAD_BYTES);
    struct response_item item;
    if (read->past.revision != 0 || read->past.preferred != 0) {
        response.current_revision = kv_revision(replica_state(replica));
    }
    if (read->op.number == OP_LIST) {
        response.is_list = true;
        response.list_count = page->item_count;
        response.has_more = page->has_more;
        response.result.value = items;
        response.page = &memory->page;
        response.result.lease = read->wants_leases ? 0 : page->lease;
        response.result.has_count = read->op.listing.counts;
        response.result.count = read->op.listing.counts ? page->count : 0;
    } else if (page->item_count == 0) {
        response.result.status = CS_NOT_FOUND;
    } else {
        bool is_item = response_item_take(&items, &item);
        CHECK(is_item);
        response.result = result_of(read, &item);
    }
    return response;
}

/* A page of the current state takes one step: its limits bound the work, also of its count. */
static bool try_page(const struct replica *replica,
                     const struct state_read *read,
                     struct read_memory *memory,
                     uint64_t *work,
                     struct response *response)
{
    const struct kv *kv = replica_state(replica);
    const struct page_query query = read_query(read);
    struct list_page page;
    if (response->revision != kv_revision(kv) || query.listing.owner.bytes > 0) {
        return false;
    }
    (void)buffer_extend(&memory->page, RESPONSE_HEAD_BYTES);
    (void)page_read(kv, &query, UINT64_MAX, &memory->page, &page);
    *work += page.work;
    *response = read_conclude(replica, read, response->revision, &page, memory);
    return true;
}

/* ---- auth_read, whose results never hold a password's hash ---- */

enum { VISIT_BYTES = 8 }; // of a result, for each unit of work

static void put_name(struct cs_buffer *page, struct cs_view name)
{
    buffer_append(page, name.data, name.bytes);
    buffer_append(page, "", 1);
}

static enum auth_verdict get_user(const struct account *account, struct cs_buffer *page)
{
    for (uint32_t i = 0; account != nullptr && i < account->role_count; i++) {
        put_name(page, account->roles[i]);
    }
    return account != nullptr ? AUTH_OK : AUTH_NO_USER;
}

static enum auth_verdict get_role(const struct role *role, struct cs_buffer *page)
{
    if (role == nullptr) {
        return AUTH_NO_ROLE;
    }
    if (view_is_text(role->name, ROLE_ROOT_NAME)) {
        permission_pack(page, &(struct permission){.type = PERMISSION_READWRITE,
                                                   .end = view_of("", 1)});
        return AUTH_OK;
    }
    for (uint32_t i = 0; i < role->permission_count; i++) {
        permission_pack(page, &role->permissions[i]);
    }
    return AUTH_OK;
}

static enum auth_verdict
fill(const struct kv *kv, const struct operation *operation, struct cs_buffer *page)
{
    switch (operation->amount) {
    case AUTH_GET_STATUS:
        *buffer_extend(page, 1) = kv_auth_is_enabled(kv);
        store_u64(buffer_extend(page, sizeof(uint64_t)), kv_auth_revision(kv));
        return AUTH_OK;
    case AUTH_GET_USER:
        return get_user(kv_account_by_name(kv, operation->key), page);
    case AUTH_GET_ROLE:
        return get_role(kv_role_by_name(kv, operation->key), page);
    case AUTH_LIST_USERS:
        for (const struct account *account = kv_account_after(kv, view_of(nullptr, 0));
             account != nullptr; account = kv_account_after(kv, account->name)) {
            put_name(page, account->name);
        }
        return AUTH_OK;
    case AUTH_LIST_ROLES:
        for (const struct role *role = kv_role_after(kv, view_of(nullptr, 0));
             role != nullptr; role = kv_role_after(kv, role->name)) {
            put_name(page, role->name);
        }
        return AUTH_OK;
    default:
        return AUTH_INVALID;
    }
}

/* Sets the status and the value, which is in `page`. Returns the work. */
static uint64_t serve_auth_read(const struct kv *kv,
                                const struct operation *operation,
                                struct cs_buffer *page,
                                struct response *response)
{
    enum auth_verdict verdict = fill(kv, operation, page);
    response->result.status = verdict == AUTH_OK ? CS_OK : CS_CHANGE_REFUSED;
    response->result.value = view_of_buffer(page);
    response->detail = view_of_text(auth_verdict_text(verdict));
    return page->bytes * WORK_OF_VISIT / VISIT_BYTES;
}

/* ---- leases ---- */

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
    bool shows_keys =
        operation->listing.limit > 1 || kv_account_by_id(kv, user) == nullptr;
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
    bool is_account = kv_account_by_id(kv, user) != nullptr;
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

/*
 * Reads the current state for this user (identity.user). The response's value is in `page`.
 * Returns the work of the scan (base/work.h).
 */
static uint64_t serve_lease_read(const struct replica *replica,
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

/* ---- other reads ---- */

static uint64_t read_txn(const struct replica *replica,
                         const struct state_read *read,
                         struct response *out_response)
{
    const struct kv *kv = replica_state(replica);
    const struct command command = {.op.number = OP_TXN,
                                    .branches = read->branches,
                                    .user = read->user};
    const uint64_t before = kv_work(kv);
    kv_read_txn(kv, &command, replica_log_time_ms(replica), out_response);
    out_response->is_read_only = true;
    return kv_work(kv) - before +
           (read->branches.bytes + out_response->results.bytes) / WORK_COPIED_BYTES;
}

bool read_try(const struct replica *replica,
              const struct state_read *read,
              struct read_memory *memory,
              uint64_t *work,
              struct response *out_response)
{
    *out_response = (struct response){};
    memory->page.bytes = 0;
    *work += WORK_OF_STEP;
    if (read->op.number == OP_UNDO) {
        return undo_reads_serve(replica, read, memory, work, out_response);
    }
    choose_revision(replica_state(replica), read, &memory->message, out_response);
    if (out_response->result.status != CS_OK) {
        return true;
    }
    switch ((int)read->op.number) {
    case OP_LIST:
        return try_page(replica, read, memory, work, out_response);
    case OP_TXN:
        *work += read_txn(replica, read, out_response);
        return true;
    case OP_TOKENS:
        token_list_write(replica_state(replica), read->user, &memory->page);
        out_response->result.value = view_of_buffer(&memory->page);
        *work += memory->page.bytes * WORK_OF_VISIT / JSON_VISIT_BYTES;
        return true;
    case OP_AUTH_READ:
        *work += serve_auth_read(replica_state(replica), &read->op, &memory->page,
                                 out_response);
        return true;
    case OP_LEASE:
    case OP_LEASES:
        *work +=
            serve_lease_read(replica, read->user, &read->op, &memory->page, out_response);
        return true;
    default:
        return try_key(replica, read, out_response);
    }
}
