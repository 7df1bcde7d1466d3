#include "service/read_path.h"

#include "base/marks.h"
#include "base/work.h"
#include "kv/pace.h"
#include "service/lease_reads.h"
#include "wire/client_response.h"
#include "wire/user.h"

enum { JSON_VISIT_BYTES = 8 }; // writing them costs as much as visiting a key

/* ---- lists ---- */

static void read_page(const struct kv *kv,
                      struct cs_view prefix,
                      const struct listing *listing,
                      struct cs_buffer *items,
                      struct response *response)
{
    const struct page_query query = {.range.key = prefix,
                                     .listing = *listing,
                                     .bytes_max = LIMIT_LIST_BYTES};
    struct page page;
    items->bytes = 0;
    (void)page_read(kv, &query, UINT64_MAX, items, &page);
    response->result.status = CS_OK;
    response->is_list = true;
    response->list_count = page.item_count;
    response->has_more = page.has_more;
    response->result.value = view_of_buffer(items);
}

/* ---- tokens ---- */

/* The limits of the users' number and size bound it. */
static void list_users(const struct kv *kv, struct cs_buffer *text)
{
    struct json json = json_over(text);
    text->bytes = 0;
    json_open_object(&json, NULL);
    json_open_array(&json, "tokens");
    for (const struct user *user = kv_user_after(kv, view_of(NULL, 0)); user != NULL;
         user = kv_user_after(kv, user->name)) {
        user_put_json(&json, user);
    }
    json_close_array(&json);
    json_close_line(&json);
}

/* ---- reads ---- */

static void
count_read(struct read_path *reads, const struct response *response, uint64_t scan_work)
{
    reads->answered_count++;
    reads->work -= (int64_t)(WORK_OF_STEP + scan_work +
                             response->result.value.bytes / WORK_COPIED_BYTES);
}

static struct response read_item(struct read_path *reads,
                                 uint32_t operation,
                                 struct cs_view key,
                                 const struct listing *listing)
{
    struct kv_item item = {0};
    struct response response = {.revision = kv_revision(replica_state(reads->replica))};
    if (operation == OP_TOKENS) {
        list_users(replica_state(reads->replica), &reads->page);
        response.result.value = view_of_buffer(&reads->page);
        count_read(reads, &response,
                   reads->page.bytes * WORK_OF_VISIT / JSON_VISIT_BYTES);
        return response;
    }
    if (operation == OP_LIST) {
        read_page(replica_state(reads->replica), key, listing, &reads->page, &response);
        // A page also steps over marked keys, and seeks again after each common prefix.
        uint64_t each = listing->delimiter != 0 ? WORK_OF_STEP : WORK_OF_VISIT;
        count_read(reads, &response,
                   response.list_count * each +
                       kv_marked_count(replica_state(reads->replica)) * WORK_OF_VISIT);
        return response;
    }
    response.result.status = kv_get(replica_state(reads->replica), key, &item);
    if (response.result.status == CS_OK) {
        response.result.item_revision = item.modified_revision;
        response.result.created_revision = item.created_revision;
        response.result.version = item.version;
        response.result.value =
            op_row_of(operation)->has_value ? item.value : view_of(NULL, 0);
    }
    count_read(reads, &response, 0);
    return response;
}

static void
respond_now(struct read_path *reads, uint64_t client, const struct request *request)
{
    const struct command *command = &request->command;
    struct response response = read_item(reads, command->op.number, command->op.key,
                                         &request->command.op.listing);
    response.id = request->ticket;
    responder_send(reads->responder, client, &response);
}

void read_path_finish(struct read_path *reads, struct waiter *waiter)
{
    struct cs_view key = view_of(waiter->key.data, waiter->key_bytes);
    struct listing listing = waiter->listing;
    listing.after = view_of(waiter->key.data + waiter->key_bytes,
                            waiter->key.bytes - waiter->key_bytes);
    struct response response;
    if (op_takes(waiter->operation, TAKES_LEASE)) {
        const struct operation operation = {.number = waiter->operation,
                                            .lease = waiter->lease,
                                            .listing = listing};
        uint64_t work = lease_reads_serve(reads->replica, waiter->identity.user,
                                          &operation, &reads->page, &response);
        count_read(reads, &response, work);
    } else {
        response = read_item(reads, waiter->operation, key, &listing);
    }
    responder_finish(reads->responder, waiter, &response);
}

/* Returns false if the read must respond now. */
static bool maybe_hold(struct read_path *reads, struct waiter *waiter)
{
    struct kv_item item = {0};
    struct cs_view key = view_of(waiter->key.data, waiter->key_bytes);
    bool exists = kv_get(replica_state(reads->replica), key, &item) == CS_OK;
    bool is_same = waiter->has_unless_revision && exists &&
                   item.modified_revision == waiter->unless_revision;
    bool is_awaited = waiter->has_unless_revision ? is_same : !exists;
    if (waiter->operation == OP_LIST || !is_awaited ||
        replica_now_ms(reads->replica) >= waiter->wait_until_ms ||
        replica_is_stopping(reads->replica)) {
        return false;
    }
    long_polls_hold_read(reads->polls, waiter, key);
    return true;
}

void read_path_serve(struct read_path *reads, struct waiter *waiter)
{
    if (reads->work > 0) {
        if (!maybe_hold(reads, waiter)) {
            read_path_finish(reads, waiter);
        }
        return;
    }
    if (waiter->state == WAITER_HELD) { // its wait may be nearly over
        waiters_set_deadline(&reads->responder->waiters, waiter,
                             replica_now_ms(reads->replica) + waiter->timeout_ms);
    }
    waiter->state = WAITER_READY;
    waiter_list_remove(waiter);
    waiter_list_push(&reads->ready[waiter->connection % READ_LANES], waiter);
    reads->has_ready = true;
}

void read_path_add(struct read_path *reads,
                   uint64_t client,
                   const struct request *request)
{
    bool is_local = request->consistency == REQUEST_LOCAL;
    bool is_ready =
        is_local && kv_revision(replica_state(reads->replica)) >= request->min_revision;
    if (is_ready && reads->work > 0) {
        respond_now(reads, client, request);
        return;
    }
    struct waiter *waiter = responder_await(reads->responder, client, request);
    if (waiter == NULL) {
        return;
    }
    struct cs_view key = request->command.op.key;
    struct cs_view after = request->command.op.listing.after;
    buffer_append(&waiter->key, key.data, key.bytes);
    buffer_append(&waiter->key, after.data, after.bytes);
    waiter->key_bytes = key.bytes;
    waiter->lease = request->command.op.lease;
    waiter->listing = request->command.op.listing;
    if (is_ready) {
        waiter->wait_until_ms = 0; // a local read does not wait for its key
        read_path_serve(reads, waiter);
    } else if (is_local) {
        waiters_await_revision(&reads->responder->waiters, waiter);
    } else {
        barrier_add(reads->barrier, waiter);
    }
}

void read_path_confirm(struct read_path *reads, struct waiter *waiter)
{
    if (kv_revision(replica_state(reads->replica)) >= waiter->min_revision) {
        read_path_serve(reads, waiter);
        return;
    }
    MARK(R4);
    waiters_await_revision(&reads->responder->waiters, waiter);
}

void read_path_serve_reached(struct read_path *reads)
{
    struct waiter *waiter = NULL;
    uint64_t revision = kv_revision(replica_state(reads->replica));
    while ((waiter = waiters_take_reached(&reads->responder->waiters, revision)) !=
           NULL) {
        waiter->wait_until_ms = 0; // it has waited for its revision instead
        read_path_serve(reads, waiter);
    }
}

void read_path_resume(struct read_path *reads)
{
    reads->work = replica_turn_work(reads->replica);
    uint32_t empty_count = 0; // consecutive empty lanes
    while (reads->has_ready && reads->work > 0) {
        struct waiter *waiter = reads->ready[reads->next_lane++ % READ_LANES].first;
        empty_count = waiter == NULL ? empty_count + 1 : 0;
        reads->has_ready = empty_count < READ_LANES;
        if (waiter != NULL) {
            read_path_serve(reads, waiter);
        }
    }
}
