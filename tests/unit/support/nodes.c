#include "unit/support/nodes.h"

#include "base/check.h"
#include "engine/kv/records/record.h"
#include "engine/replica/internal.h"
#include "engine/wal/record.h"
#include "support/address_book.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

enum { DISK_BYTES = 64 * 1024 * 1024 }; // of snapshots

static const char *const NAMES[NODES_MAX] = {"n1", "n2", "n3", "n4", "n5"};

/* ---- callbacks ---- */

static void queue_frame(struct nodes_node *node, uint32_t seat, struct cs_view bytes)
{
    struct nodes *nodes = node->nodes;
    struct wire_frame *frame = calloc(1, sizeof *frame);
    CHECK(frame != NULL);
    assert_int_equal(wire_unpack(bytes, frame), WIRE_OK);
    CHECK(nodes->frame_count < NODES_FRAMES_MAX);
    uint32_t at = (nodes->frame_first + nodes->frame_count) % NODES_FRAMES_MAX;
    struct nodes_frame *queued = &nodes->frames[at];
    queued->from = node->seat;
    queued->to = seat;
    queued->kind = frame->kind;
    queued->bytes.bytes = 0;
    buffer_append(&queued->bytes, bytes.data, bytes.bytes);
    free(frame);
    if (nodes->filter == NULL || nodes->filter(nodes->context, queued)) {
        nodes->frame_count++;
    }
}

static void send_peer(void *context, uint32_t seat, struct cs_buffer *buffer)
{
    struct nodes_node *node = context;
    bool is_routed = seat < NODES_MAX && strcmp(node->routes[seat], NAMES[seat]) == 0;
    if (is_routed || !node->replica->has_ticked) {
        queue_frame(node, seat, view_of_buffer(buffer));
    }
}

static void reply_peer(void *context, struct cs_view frame)
{
    struct nodes_node *node = context;
    if (node->nodes->sender < NODES_MAX) {
        queue_frame(node, node->nodes->sender, frame);
    }
}

static void route(void *context, uint32_t seat, const char *name, const char *address)
{
    struct nodes_node *node = context;
    (void)name;
    (void)snprintf(node->routes[seat], sizeof node->routes[seat], "%s",
                   address != NULL ? address : "");
}

static void store_book(void *context, const struct address_book *book)
{
    struct nodes_node *node = context;
    assert_int_equal(book->own_index, node->seat);
    node->books_stored++;
}

/* Slots written anew are there again. */
static void keep_repaired(struct nodes_node *node, const struct record *record)
{
    if (node->lost.first == 0) {
        return; // the test has put them back already
    }
    struct record_cursor cursor = record_entries(record);
    struct paxos_entry entry = {0};
    struct cs_view payload = {0};
    while (record_take_entry(&cursor, &entry, &payload)) {
        struct nodes_entry *kept = &node->log[entry.slot];
        assert_memory_equal(&kept->entry, &entry, sizeof entry);
        assert_int_equal(kept->payload.bytes, payload.bytes);
        assert_memory_equal(kept->payload.data, payload.data, payload.bytes);
        assert_int_equal(entry.slot, node->lost.first);
        node->lost.first++;
        node->lost.before_chain = entry.chain;
    }
    if (node->lost.first > node->lost.last) {
        node->lost = (struct wal_fault){0};
    }
}

/* What is written over is lost no more. */
static void forget_replaced(struct nodes_node *node, const struct paxos_persist *record)
{
    struct wal_fault *lost = &node->lost;
    if (record->entry_count == 0 || lost->first == 0 || record->first_slot > lost->last) {
        return;
    }
    lost->last = record->first_slot - 1;
    lost->knows_after = false;
    if (lost->last < lost->first) {
        *lost = (struct wal_fault){0};
    }
}

/* Keeps what the log would: the core's entries as they are now. */
static void keep_record(struct nodes_node *node, struct cs_view records)
{
    const struct replica *replica = node->replica;
    assert_true(records.bytes > 0);
    struct record record = {0};
    assert_true(record_unpack(records, &record));
    node->notes += record.persist.kind == PAXOS_PERSIST_NOTE;
    node->block += records_are_reported(records);
    node->has_unsynced = true;
    node->unsynced_bytes += records.bytes;
    if (record.persist.kind == PAXOS_PERSIST_REPAIR && record.persist.token == 0) {
        keep_repaired(node, &record);
        return;
    }
    forget_replaced(node, &record.persist);
    for (cs_slot slot = replica->view.base + 1; slot <= replica->view.length; slot++) {
        CHECK(slot < NODES_SLOTS_MAX);
        struct nodes_entry *kept = &node->log[slot];
        kept->entry = *paxos_entry_at(replica->core, slot);
        struct cs_view payload =
            shared_view(payloads_get(&replica->payloads, &kept->entry));
        kept->payload.bytes = 0;
        buffer_append(&kept->payload, payload.data, payload.bytes);
    }
}

static void append_log(void *context, struct queued_record **queued)
{
    struct cs_buffer packed = {0};
    queued_record_pack(*queued, buffer_extend(&packed, queued_record_bytes(*queued)));
    queued_record_destroy(queued);
    keep_record(context, view_of_buffer(&packed));
    buffer_fini(&packed);
}

static void read_log(void *context,
                     cs_slot first,
                     cs_slot last,
                     uint32_t max_entries,
                     uint64_t max_bytes,
                     uint64_t cookie)
{
    struct nodes_node *node = context;
    (void)max_bytes;
    node->log_reads++;
    node->read_cookie = cookie;
    node->read_first = first;
    node->read_last = last - first + 1 > max_entries ? first + max_entries - 1 : last;
}

/* The keeper works at once, and its notice comes with a later turn. */
static void order_snapshot(void *context, const struct snapshot_order *order)
{
    struct nodes_node *node = context;
    struct nodes_keeper *keeper = node->keeper;
    struct snapshot_notice notice;
    if (snapshot_worker_do(keeper->keeper, order, &notice)) {
        if (order->kind == ORDER_READ) { // one at a time
            keeper->part.bytes = 0;
            buffer_append(&keeper->part, notice.data.data, notice.data.bytes);
            notice.data = view_of_buffer(&keeper->part);
        }
        CHECK(keeper->notice_count < NODES_NOTICES_MAX);
        keeper->notices[keeper->notice_count++] = notice;
    }
}

static void set_base(void *context, const struct wal_base *base)
{
    struct nodes_node *node = context;
    assert_int_equal(node->keeper->base.slot, 0);
    node->keeper->base = *base;
}

static void answer(void *context, uint64_t client, struct response *reply)
{
    struct nodes_node *node = context;
    struct nodes *nodes = node->nodes;
    assert_int_equal(client, 77);
    assert_null(nodes_answer_to(nodes, reply->id)); // each client exactly once
    CHECK(nodes->answer_count < NODES_ANSWERS_MAX);
    struct nodes_answer *kept = &nodes->answers[nodes->answer_count];
    nodes->answer_count++;
    kept->ticket = reply->id;
    kept->reply = *reply;
    buffer_append(&kept->value, reply->result.value.data, reply->result.value.bytes);
    buffer_append(&kept->value, reply->detail.data, reply->detail.bytes);
    buffer_append(&kept->value, "", 1);
    kept->reply.result.value.data = kept->value.data;
    kept->reply.detail.data = kept->value.data + reply->result.value.bytes;
}

static bool tell(void *context, uint64_t client, const struct response *reply)
{
    const struct nodes_node *node = context;
    assert_int_equal(client, 77);
    assert_null(nodes_answer_to(node->nodes, reply->id)); // that was its last one
    return node->nodes->tell(node->nodes->context, node->seat, reply);
}

static void trace(void *context, const struct paxos_trace *trace)
{
    struct nodes_node *node = context;
    if (trace->kind == PAXOS_TRACE_ADMITTED) {
        assert_string_equal(replica_name(node->replica, trace->peer), NAMES[trace->peer]);
    }
    node->nodes->trace_counts[trace->kind % 32]++;
}

/* ---- nodes ---- */

static struct nodes_keeper *new_keeper(uint32_t seat)
{
    struct nodes_keeper *keeper = calloc(1, sizeof *keeper);
    CHECK(keeper != NULL);
    keeper->disk = sim_disk_new(seat + 1, DISK_BYTES);
    keeper->files = sim_disk_files(keeper->disk);
    keeper->keeper = snapshot_worker_new(&keeper->files, KV_RECORD_NEWEST);
    return keeper;
}

static void destroy_keeper(struct nodes_keeper *keeper)
{
    if (keeper != NULL) {
        snapshot_worker_destroy(&keeper->keeper);
        sim_disk_destroy(&keeper->disk);
        buffer_fini(&keeper->part);
        free(keeper);
    }
}

struct nodes *nodes_new_saving(uint32_t count, uint64_t slots, uint64_t log_bytes)
{
    struct nodes *nodes = calloc(1, sizeof *nodes);
    CHECK(nodes != NULL);
    nodes->count = count;
    nodes->now_ms = 1000;
    nodes->incarnation = 7;
    nodes->requests_waiting_max = 64;
    nodes->window_entries = 8;
    nodes->batch_commands_max = 16;
    nodes->snapshot_slots = slots;
    nodes->snapshot_log_bytes = log_bytes;
    nodes->checkpoint_slots = 8;
    for (uint32_t seat = 0; seat < count; seat++) {
        nodes->node[seat].nodes = nodes;
        nodes->node[seat].seat = seat;
        nodes->node[seat].keeper = slots + log_bytes > 0 ? new_keeper(seat) : NULL;
        struct paxos_recovered nothing = {0};
        nodes_start(nodes, seat, &nothing, 1);
    }
    return nodes;
}

struct nodes *nodes_new(uint32_t count)
{
    return nodes_new_saving(count, 0, 0);
}

void nodes_free(struct nodes **slot)
{
    struct nodes *nodes = *slot;
    for (uint32_t seat = 0; seat < nodes->count; seat++) {
        nodes_kill(nodes, seat);
        destroy_keeper(nodes->node[seat].keeper);
        for (uint32_t i = 0; i < NODES_SLOTS_MAX; i++) {
            buffer_fini(&nodes->node[seat].log[i].payload);
        }
    }
    for (uint32_t i = 0; i < NODES_FRAMES_MAX; i++) {
        buffer_fini(&nodes->frames[i].bytes);
    }
    for (uint32_t i = 0; i < nodes->answer_count; i++) {
        buffer_fini(&nodes->answers[i].value);
    }
    free(nodes);
    *slot = NULL;
}

static struct paxos_settings
core_settings(const struct nodes *nodes, uint32_t seat, uint64_t boot)
{
    struct paxos_settings settings = {
        .member_index = seat,
        .member_count = nodes->count,
        .incarnation = {.high = nodes->incarnation,
                        .low = (nodes->joins ? nodes->incarnation * 64 : 0) + seat + 1},
        .fresh_cluster_id = nodes->cluster_id.high != 0
                                ? nodes->cluster_id
                                : (struct paxos_id){.high = 99, .low = 98},
        .boot = boot,
        .nonce = 1000 * boot + seat + 1,
        .seed = seat + 1,
        .now_ms = nodes->now_ms,
        .heartbeat_ms = 50,
        .resend_ms = 100,
        .tell_ms = 2,
        .stall_ms = 1000,
        .read_retry_ms = 150,
        .window_entries = nodes->window_entries,
        .window_bytes = LIMIT_WINDOW_BYTES,
        .ring_entries = 64,
        .ring_bytes = 4096,
        .message_entries = 16,
        .message_bytes = LIMIT_MESSAGE_BYTES,
        .joins = nodes->joins,
        .is_replica = nodes->is_replica,
    };
    return settings;
}

/* The report only says whether the caller may give an order. */
static enum cs_status
take_order(void *context, const struct bootstrap_call *call, struct cs_buffer *out)
{
    (void)context;
    const char *text = call->may_order ? "may order" : "may ask";
    buffer_append(out, text, strlen(text));
    return CS_OK;
}

static void make_service(struct nodes_node *node)
{
    static const char *const URLS[NODES_MAX] = {"http://n1", "http://n2", "http://n3",
                                                "http://n4", "http://n5"};
    const char *url = node->nodes->is_as_etcd ? URLS[node->seat] : NULL;
    const struct service_settings settings = {
        .cluster_name = "t\xc3\xabst \"1\" \xeb", // UTF-8, and a byte that is not
        .durability = node->nodes->durability,
        .log_io = node->nodes->log_io,
        .version = "1.0-test",
        .etcd_url = url,
        .peer_urls = url,
        .client_urls = url,
        .initial_cluster = "n1=http://n1,n2=http://n2,n3=http://n3",
    };
    const struct service_callbacks callbacks = {.context = node,
                                                .respond = answer,
                                                .send_event = tell,
                                                .bootstrap = take_order};
    node->service = service_new(node->replica, &settings, &callbacks);
}

void nodes_start(struct nodes *nodes,
                 uint32_t seat,
                 const struct paxos_recovered *recovered,
                 uint64_t boot)
{
    struct nodes_node *node = &nodes->node[seat];
    struct replica_callbacks callbacks = {
        .context = node,
        .send_peer = send_peer,
        .reply_peer = reply_peer,
        .route = route,
        .store_address_book = store_book,
        .append_log = append_log,
        .read_log = read_log,
        .order_snapshot = node->keeper == NULL ? NULL : order_snapshot,
        .set_base = set_base,
        .trace = trace,
    };
    struct address_book book = {0};
    for (uint32_t i = 0; i < nodes->count; i++) {
        address_book_list(&book, i, NAMES[i], NAMES[i]);
    }
    struct replica_settings settings = {
        .core = core_settings(nodes, seat, boot),
        .address_book = &book,
        .requests_waiting_max = nodes->requests_waiting_max,
        .request_bytes_waiting_max = 1024 * 1024,
        .batch_commands_max = nodes->batch_commands_max,
        .batch_bytes_max = 4096,
        .eager_slots_max = nodes->eager_slots_max,
        .snapshot_slots = nodes->snapshot_slots,
        .snapshot_log_bytes = nodes->snapshot_log_bytes,
        .checkpoint_slots = nodes->checkpoint_slots,
        .state_bytes_max = nodes->state_bytes_max,
        .needs_entry = nodes->is_as_etcd,
        .never_founds = nodes->is_as_etcd && nodes->joins,
    };
    assert_null(node->replica);
    memset(node->routes, 0, sizeof node->routes);
    node->has_unsynced = false;
    const struct wal_recovery recovery = {.core = *recovered};
    node->replica = replica_new(&settings, &callbacks, &recovery);
    make_service(node);
    // No slot has to raise the level, so that tests can count slots from their first write.
    kv_raise_level(node->replica->kv, LEVEL_OWN);
}

void nodes_join(struct nodes *nodes, uint32_t seat, uint64_t boot)
{
    nodes->count = seat < nodes->count ? nodes->count : seat + 1;
    nodes->node[seat].nodes = nodes;
    nodes->node[seat].seat = seat;
    nodes->node[seat].block = 0;
    nodes->incarnation++;
    nodes->joins = true;
    nodes_start(nodes, seat, &(struct paxos_recovered){0}, boot);
    nodes->joins = false;
}

void nodes_kill(struct nodes *nodes, uint32_t seat)
{
    service_destroy(&nodes->node[seat].service);
    replica_destroy(&nodes->node[seat].replica);
}

/* ---- time ---- */

static void deliver_slice(struct nodes_node *node)
{
    uint64_t cookie = node->read_cookie;
    uint32_t count = (uint32_t)(node->read_last - node->read_first + 1);
    struct wal_slice slice = {0};
    const struct wal_fault *lost = &node->lost;
    if (lost->first != 0 && node->read_last >= lost->first &&
        node->read_first <= lost->last) {
        count = lost->first > node->read_first
                    ? (uint32_t)(lost->first - node->read_first)
                    : 0;
        slice.fault = *lost;
    }
    slice.entry_count = count;
    struct paxos_entry entries[64];
    struct cs_view payloads[64];
    CHECK(count <= 64);
    for (uint32_t i = 0; i < count; i++) {
        const struct nodes_entry *kept = &node->log[node->read_first + i];
        entries[i] = kept->entry;
        payloads[i] = view_of_buffer(&kept->payload);
    }
    slice.entries = entries;
    slice.payloads = payloads;
    slice.before_chain = node->log[node->read_first - 1].entry.chain;
    node->read_cookie = 0;
    replica_on_slice(node->replica, cookie, &slice, node->nodes->now_ms);
}

static bool sync_disk(struct nodes_node *node)
{
    if (node->is_disk_held || !node->has_unsynced) {
        return false;
    }
    node->has_unsynced = false;
    struct paxos_view view = *replica_view(node->replica);
    const struct wal_commit done = {.token = view.last_token,
                                    .block = node->block,
                                    .bytes = node->unsynced_bytes};
    node->unsynced_bytes = 0;
    replica_on_durable(node->replica, &done, 100, node->nodes->now_ms);
    return true;
}

static void deliver_notices(struct nodes_node *node)
{
    struct nodes_keeper *keeper = node->keeper;
    if (keeper == NULL || keeper->is_held) {
        return;
    }
    uint32_t count = keeper->notice_count;
    keeper->notice_count = 0;
    for (uint32_t i = 0; i < count; i++) {
        // The replica gives new orders only at the end of a turn.
        replica_on_snapshot(node->replica, &keeper->notices[i], node->nodes->now_ms);
        assert_int_equal(keeper->notice_count, 0);
    }
    struct wal_base base = keeper->base;
    keeper->base.slot = 0;
    if (base.slot != 0) {
        replica_on_compacted(node->replica, base.slot, base.chain, base.slot + 1,
                             node->nodes->now_ms);
    }
}

static void deliver_first(struct nodes *nodes)
{
    struct nodes_frame *frame = &nodes->frames[nodes->frame_first];
    uint32_t frame_to = frame->to;
    nodes->sender = frame->from;
    struct replica *replica = nodes->node[frame_to].replica;
    struct cs_buffer bytes = {0};
    buffer_append(&bytes, frame->bytes.data, frame->bytes.bytes);
    nodes->frame_first = (nodes->frame_first + 1) % NODES_FRAMES_MAX;
    nodes->frame_count--;
    if (replica != NULL) {
        replica_on_frame(replica, view_of_buffer(&bytes), NULL, nodes->now_ms);
        service_flush(nodes->node[frame_to].service, nodes->now_ms);
    }
    buffer_fini(&bytes);
}

static bool turn(struct nodes *nodes)
{
    bool is_busy = nodes->frame_count > 0;
    for (uint32_t i = nodes->frame_count; i > 0; i--) {
        deliver_first(nodes);
    }
    for (uint32_t seat = 0; seat < nodes->count; seat++) {
        struct nodes_node *node = &nodes->node[seat];
        if (node->replica == NULL) {
            continue;
        }
        if (node->read_cookie != 0) {
            deliver_slice(node);
        }
        if (nodes->now_ms >= service_next_tick_ms(node->service)) {
            service_on_tick(node->service, nodes->now_ms);
        }
        is_busy = sync_disk(node) || is_busy;
        deliver_notices(node);
        service_flush(node->service, nodes->now_ms);
    }
    return is_busy;
}

void nodes_run(struct nodes *nodes, uint64_t ms)
{
    for (uint64_t i = 0; i < ms; i++) {
        nodes->now_ms++;
        for (int turns = 0; turns < 50 && turn(nodes); turns++) {
        }
    }
}

uint32_t nodes_run_until_led(struct nodes *nodes)
{
    for (int i = 0; i < 5000; i++) {
        nodes_run(nodes, 1);
        for (uint32_t seat = 0; seat < nodes->count; seat++) {
            struct replica *replica = nodes->node[seat].replica;
            if (replica != NULL && replica_view(replica)->can_propose) {
                return seat;
            }
        }
    }
    fail_msg("no leader within 5 s");
    return 0;
}

const struct nodes_answer *nodes_await(struct nodes *nodes, uint64_t ticket, uint64_t ms)
{
    for (uint64_t i = 0; i < ms && nodes_answer_to(nodes, ticket) == NULL; i++) {
        nodes_run(nodes, 1);
    }
    const struct nodes_answer *found = nodes_answer_to(nodes, ticket);
    if (found == NULL) {
        fail_msg("no answer within %d ms", (int)ms);
    }
    return found;
}

/* ---- requests ---- */

void nodes_flush(struct nodes *nodes, uint32_t seat)
{
    service_flush(nodes->node[seat].service, nodes->now_ms);
}

void nodes_request(struct nodes *nodes, uint32_t seat, const struct request *request)
{
    struct request own = *request;
    service_on_request(nodes->node[seat].service, 77, &own, nodes->now_ms);
}

static uint64_t write(struct nodes *nodes, uint32_t seat, const struct command *command)
{
    struct request request = {
        .ticket = ++nodes->last_ticket,
        .command = *command,
        .timeout_ms = 5000,
    };
    nodes_request(nodes, seat, &request);
    return request.ticket;
}

uint64_t nodes_put(struct nodes *nodes, uint32_t seat, const char *key, const char *value)
{
    struct command command = {
        .op.number = OP_PUT,
        .op.key = view_of_text(key),
        .op.value = view_of_text(value),
    };
    return write(nodes, seat, &command);
}

uint64_t nodes_delete(struct nodes *nodes, uint32_t seat, const char *key)
{
    struct command command = {
        .op.number = OP_DELETE,
        .op.key = view_of_text(key),
    };
    return write(nodes, seat, &command);
}

uint64_t nodes_get(struct nodes *nodes,
                   uint32_t seat,
                   const char *key,
                   uint32_t consistency,
                   uint64_t min_revision)
{
    struct request request = {
        .ticket = ++nodes->last_ticket,
        .command = {.op.number = OP_GET, .op.key = view_of_text(key)},
        .consistency = consistency,
        .min_revision = min_revision,
        .timeout_ms = 5000,
    };
    nodes_request(nodes, seat, &request);
    return request.ticket;
}

uint64_t nodes_ask(struct nodes *nodes, uint32_t seat, uint32_t operation)
{
    struct request request = {
        .ticket = ++nodes->last_ticket,
        .command = {.op.number = operation},
        .timeout_ms = 5000,
    };
    nodes_request(nodes, seat, &request);
    return request.ticket;
}

const struct nodes_answer *nodes_answer_to(const struct nodes *nodes, uint64_t ticket)
{
    for (uint32_t i = 0; i < nodes->answer_count; i++) {
        if (nodes->answers[i].ticket == ticket) {
            return &nodes->answers[i];
        }
    }
    return NULL;
}

enum cs_status nodes_status_of(const struct nodes *nodes, uint64_t ticket)
{
    const struct nodes_answer *found = nodes_answer_to(nodes, ticket);
    if (found == NULL) {
        fail_msg("request %d is not answered", (int)ticket);
        return CS_UNKNOWN;
    }
    return found->reply.result.status;
}

void nodes_deliver(struct nodes *nodes, uint32_t seat, struct cs_view bytes)
{
    nodes->sender = NODES_MAX;
    replica_on_frame(nodes->node[seat].replica, bytes, NULL, nodes->now_ms);
}
