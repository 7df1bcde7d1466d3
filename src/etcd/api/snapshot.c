/*
 * snapshot.c - Maintenance.Snapshot. The call begins a native backup, which checks the admin right
 * and yields a snapshot with every acknowledged write (R5). An export thread then reads that file
 * itself, and the call sends its parts as the client reads.
 */
#include "base/clock.h"
#include "base/limits/resources.h"
#include "etcd/api/handlers.h"
#include "etcd/file/export_thread.h"

enum {
    CREATE_MS_MAX = 600 * 1000, // for the node to create the snapshot
    CHECK_MS = 1000,            // between checks of the credential
    ATTEMPTS_MAX = 3,
    LAST_PART_BYTES = 4096,
};

struct transfer {
    struct export_thread *export_thread;
    uint32_t attempt_count;
    uint64_t give_up_ms;
    uint64_t slot;
    uint64_t
        held_bytes; // the size of the snapshot, while the engine keeps it for this call
    uint64_t check_ms;
};

static void begin(struct etcd_call *call, const ProtobufCMessage *request);
static void advance(struct etcd_call *call, void *context);

static void close_feed(struct etcd_call *call)
{
    struct transfer *transfer = call->state;
    (void)call_watch_signal(call, -1);
    export_thread_destroy(&transfer->export_thread);
}

/* ---- sending ---- */

/*
 * Ends the transfer if its caller has lost the right to it. Other errors do not concern the file.
 */
static void
take_check(struct etcd_call *call, void *context, const struct response *response)
{
    struct transfer *transfer = context;
    enum cs_status status = response->result.status;
    if (status == CS_UNAUTHORIZED || status == CS_FORBIDDEN) {
        call_refuse(call, response);
    }
    transfer->check_ms = clock_now_ms() + CHECK_MS;
    advance(call, transfer);
}

/*
 * The engine keeps a snapshot until its last part is read, so this first reads that part: the
 * export thread has the file open by now. Later it checks the credential every CHECK_MS. True: the
 * call waits for the engine.
 */
static bool maybe_ask(struct etcd_call *call, struct transfer *transfer)
{
    struct request request = {.command.op = {.number = OP_PERMIT, .amount = 1}};
    if (transfer->held_bytes > 0) {
        request.command.op = (struct operation){.number = OP_SNAPSHOT};
        request.snapshot_slot = transfer->slot;
        request.offset = transfer->held_bytes - LAST_PART_BYTES;
        transfer->held_bytes = 0;
    } else if (clock_now_ms() < transfer->check_ms) {
        return false;
    }
    (void)call_ask(call, &request, take_check, transfer);
    return true;
}

static void send_part(struct etcd_call *call, const struct export_thread_part *part)
{
    static char version[] =
        "3.6.0"; // the oldest release that has this field, and reads the file
    Pb__SnapshotResponse response;
    pb__snapshot_response__init(&response);
    Pb__Header header = call->header;
    header.revision = (int64_t)part->revision;
    response.header = &header;
    response.remaining_bytes = part->remaining_bytes;
    response.blob = message_bytes(part->bytes);
    response.version = version;
    call_send(call, &response.base);
}

/* Sends the ready parts. If a newer snapshot has replaced the file too early, it begins again. */
static void advance(struct etcd_call *call, void *context)
{
    struct transfer *transfer = context;
    struct export_thread_part part;
    if (etcd_is_ending(call->etcd)) {
        call_end(call, FAILURE_STOPPED);
    }
    if (call->has_ended ||
        (export_thread_state(transfer->export_thread) != EXPORT_THREAD_OPENING &&
         maybe_ask(call, transfer))) {
        return;
    }
    while (!call->sink->is_full(call->sink) &&
           export_thread_take(transfer->export_thread, &part)) {
        send_part(call, &part);
    }
    enum export_thread_state state = export_thread_state(transfer->export_thread);
    if (state == EXPORT_THREAD_DONE) {
        // The thread has read the file itself, so the engine cannot know that all of it was sent.
        struct request sent = {
            .command.op = {.number = OP_PERMIT, .amount = PERMIT_BACKUP_SENT}};
        call_tell(call, &sent);
        call_end(call, FAILURE_NONE);
    } else if (state == EXPORT_THREAD_UNREADABLE &&
               transfer->attempt_count < ATTEMPTS_MAX) {
        close_feed(call);
        begin(call, nullptr);
    } else if (state == EXPORT_THREAD_UNREADABLE || state == EXPORT_THREAD_FAILED) {
        call_fail(call, ETCD_INTERNAL, "consens: %s",
                  export_thread_error(transfer->export_thread));
    } else {
        call_pause(call, advance, transfer);
    }
}

/* ---- the native backup ---- */

/* Avoids UNAVAILABLE, after which Go's client retries without end and a backup job would hang. */
static void refuse(struct etcd_call *call, const struct response *response)
{
    enum cs_status status = response->result.status;
    struct cs_view detail =
        response->detail.bytes > 0 ? response->detail : view_of_text(status_text(status));
    bool lacks_quorum = status == CS_NO_QUORUM || status == CS_NO_LEADER;
    if (lacks_quorum && !call->needs_leader) {
        call_fail(call, ETCD_FAILED_PRECONDITION,
                  "consens: this node has no quorum, so its snapshot could lack "
                  "acknowledged writes. Use another node, or `consens "
                  "snapshot save --local` and `consens snapshot convert`");
    } else if (status == CS_DISK_FULL || status == CS_STARTING ||
               status == CS_TIMED_OUT) {
        call_fail(call,
                  status == CS_DISK_FULL ? ETCD_RESOURCE_EXHAUSTED
                                         : ETCD_FAILED_PRECONDITION,
                  "consens: %.*s", (int)detail.bytes, (const char *)detail.data);
    } else {
        call_refuse(call, response);
    }
}

/* Starts the export once the snapshot exists. Creating it may outlast several requests. */
static void
take_snapshot(struct etcd_call *call, void *context, const struct response *response)
{
    struct transfer *transfer = context;
    enum cs_status status = response->result.status;
    if (status == CS_TIMED_OUT && clock_now_ms() < transfer->give_up_ms) {
        // With a minimum revision, the request continues the same backup.
        struct request request = {.command.op.number = OP_SNAPSHOT,
                                  .min_revision = response->revision > 0 ? 1 : 0};
        // It also times out while it waits for a leader, which it must not do again.
        bool needs_leader = call->needs_leader;
        call->needs_leader = true;
        (void)call_ask(call, &request, take_snapshot, transfer);
        call->needs_leader = needs_leader;
        return;
    }
    if (status != CS_OK) {
        refuse(call, response);
        return;
    }
    transfer->slot = response->snapshot_slot;
    transfer->held_bytes = response->result.value.bytes < response->snapshot_bytes
                               ? response->snapshot_bytes
                               : 0;
    transfer->check_ms = clock_now_ms() + CHECK_MS;
    int signal = export_thread_start(
        transfer->export_thread, call->etcd->settings->data_directory, transfer->slot);
    if (signal < 0 || !call_watch_signal(call, signal)) {
        call_end(call, FAILURE_OVERLOADED);
    }
    advance(call, transfer);
}

static void begin(struct etcd_call *call, const ProtobufCMessage *request)
{
    (void)request;
    struct transfer *transfer = call->state;
    struct request backup = {.command.op.number = OP_SNAPSHOT};
    transfer->attempt_count++;
    transfer->give_up_ms = clock_now_ms() + CREATE_MS_MAX;
    transfer->export_thread = export_thread_new();
    if (transfer->export_thread == nullptr) {
        call_fail(call, ETCD_RESOURCE_EXHAUSTED, "consens: %s",
                  limit_refuse(&(struct limit_claim){.resource = RESOURCE_BACKUPS}).text);
    }
    (void)call_ask(call, &backup, take_snapshot, transfer);
}

const struct etcd_handler etcd_snapshot_handler = {.state_bytes = sizeof(struct transfer),
                                                   .receive = begin,
                                                   .close = close_feed};
