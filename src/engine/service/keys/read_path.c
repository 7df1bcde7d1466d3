#include "engine/service/keys/read_path.h"

#include "base/marks.h"
#include "base/work.h"
#include "engine/kv/pace.h"
#include "engine/service/results/undo_reads.h"
#include "protocol/wire/branches.h"

enum { SLICES_PER_TURN = 4 }; // of the budget; a full page usually fits into one

static uint64_t slice_work(const struct read_path *reads)
{
    return (uint64_t)replica_turn_work(reads->replica) / SLICES_PER_TURN + 1;
}

static struct state_read read_of(const struct request *request)
{
    // A preferred revision below the minimum would hide the caller's own writes.
    const struct past past = {.revision = request->past.revision,
                              .at_s = request->past.at_s,
                              .preferred =
                                  request->past.preferred > 0 &&
                                          request->past.preferred < request->min_revision
                                      ? UINT64_MAX
                                      : request->past.preferred};
    return (struct state_read){.op = request->command.op,
                               .branches = request->command.branches,
                               .past = past,
                               .undoing = request->undoing,
                               .user = request->command.user,
                               .is_etcd = request->is_etcd,
                               .wants_leases = request->wants_leases,
                               .wants_users = request->wants_users,
                               .page_bytes = request->caller.scan.page_bytes,
                               .scan_flags = (uint8_t)request->caller.scan.flags};
}

/* Stored responses and waits are the log's business, so these transactions go there. */
bool read_path_takes_txn(struct read_path *reads, const struct request *request)
{
    const struct command *command = &request->command;
    struct branches branches;
    const char *reason = nullptr;
    return command->op.number == OP_TXN && command->once.bytes == 0 &&
           command->session == 0 && command->fence.bytes == 0 && request->wait_ms == 0 &&
           branches_unpack(command->branches, reads->storage, &branches, &reason) &&
           txn_only_reads(&branches);
}

/* ---- responses ---- */

/* Reads wait while a large write has paused (Q4). */
static bool is_readable(const struct read_path *reads)
{
    return kv_is_readable(replica_state(reads->replica));
}

/*
 * Runs the read, after turning its time into a revision, and charges it to the turn's budget. A
 * revision that it could not get is noted for the warning about a short history. False: the read
 * needs a scan, which may take several turns.
 */
static bool
try_read(struct read_path *reads, struct state_read *read, struct response *out_response)
{
    struct error *why = &reads->memory.message;
    enum cs_status status = read->past.at_s != 0
                                ? timekeeper_resolve(&reads->times, &read->past, why)
                                : CS_OK;
    if (status != CS_OK) {
        *out_response = response_of(status, view_of_text(why->text));
        return true;
    }
    uint64_t work = 0;
    bool is_done = read_try(reads->replica, read, &reads->memory, &work, out_response);
    reads->work -= (int64_t)work;
    out_response->work = work;
    uint64_t wanted =
        read->past.revision != 0 ? read->past.revision : read->past.preferred;
    if (wanted != 0 && wanted != out_response->revision && read->op.number != OP_UNDO) {
        history_misses_note(&reads->responder->misses, reads->replica, MISS_READ, wanted);
    }
    return is_done;
}

static void complete(struct read_path *reads,
                     const struct state_read *read,
                     struct response *response)
{
    if (read->op.number == OP_TXN) {
        write_path_explain_txn(reads->writes, read->branches, response);
    }
    if (read->past.revision != 0 &&
        (read->op.number == OP_GET || read->op.number == OP_HEAD) &&
        !response_is_error(response->result.status)) {
        uint64_t written = response->result.item_revision;
        response->time_s = timeline_find_time(
            &reads->times.timeline, written != 0 ? written : response->revision);
    }
    // The writes of a long undo must not push the rest of it out of the history.
    if (read->undoing.is_confirmed && response->result.status == CS_OK) {
        revision_pins_note_undo(reads->pins, undo_reads_since(read), response->has_more);
    }
    reads->answered_count++;
    reads->work -= (int64_t)(response->result.value.bytes / WORK_COPIED_BYTES);
}

/* Puts the read into a list that read_path_resume() serves. */
static void
defer(struct read_path *reads, struct waiter *waiter, struct waiter_list *list)
{
    if (waiter->state == WAITER_HELD) { // its wait may be nearly over
        long_polls_resume(reads->polls, waiter, WAITER_READY);
        waiters_set_deadline(&reads->responder->waiters, waiter,
                             replica_now_ms(reads->replica) + waiter->timeout_ms);
    }
    waiter->state = WAITER_READY;
    waiter_list_remove(waiter);
    waiter_list_push(list, waiter);
}

static void defer_to_lane(struct read_path *reads, struct waiter *waiter)
{
    defer(reads, waiter, &reads->ready.lists[waiter->lane]);
    reads->ready.has_waiters = true;
    responder_extend(reads->responder, waiter);
}

/* True if the read waits for another result than this one. */
static bool is_waiting(const struct read_path *reads,
                       const struct waiter *waiter,
                       const struct response *response)
{
    const struct key_result *result = &response->result;
    bool is_past = waiter->read.past.revision != 0 || waiter->read.past.preferred != 0;
    if (replica_now_ms(reads->replica) >= waiter->wait_until_ms ||
        replica_is_stopping(reads->replica) || is_past ||
        response_is_error(result->status)) {
        return false;
    }
    if (waiter->operation == OP_LIST) {
        return response->list_count == 0;
    }
    return waiter->has_unless_revision
               ? result->status == CS_OK &&
                     result->item_revision == waiter->unless_revision
               : result->status == CS_NOT_FOUND;
}

static void
respond_or_hold(struct read_path *reads, struct waiter *waiter, struct response *response)
{
    const struct operation *op = &waiter->read.op;
    if (!is_waiting(reads, waiter, response)) {
        complete(reads, &waiter->read, response);
        responder_finish(reads->responder, waiter, response);
    } else if (response->revision != kv_revision(replica_state(reads->replica))) {
        defer_to_lane(reads, waiter); // the awaited change may have come during its scan
    } else if (op->number == OP_LIST) {
        const struct key_range range = {op->key, op->end};
        long_polls_hold_read(reads->polls, waiter, range_common_prefix(range), true);
    } else {
        long_polls_hold_read(reads->polls, waiter, op->key, false);
    }
}

/* ---- scans ---- */

static bool has_scan_place(const struct read_path *reads)
{
    return reads->scanning.count < READ_SCANS_MAX;
}

/* Frees the scan. Its items become the current page. */
static void end_scan(struct read_path *reads, struct waiter *waiter)
{
    page_scan_destroy(&waiter->scan);
    buffer_fini(&reads->memory.page);
    reads->memory.page = waiter->page;
    waiter->page = (struct cs_buffer){};
}

/* Runs one slice. True: the scan needs another, and the waiter is unchanged. */
static bool run_slice(struct read_path *reads, struct waiter *waiter)
{
    struct list_page page;
    enum scan_state state = page_scan_continue(waiter->scan, slice_work(reads), &page);
    reads->work -= (int64_t)page.work;
    waiter->scan_work += page.work;
    if (state == SCAN_RUNNING) {
        return true;
    }
    end_scan(reads, waiter);
    if (state == SCAN_ERASED && waiter->read.past.revision != 0) {
        struct response refusal = response_of(
            CS_CHANGES_LOST,
            view_of_text("an administrator has erased a value of this revision. Read a "
                         "later revision, other keys, or only the keys without values"));
        respond_or_hold(reads, waiter, &refusal);
        return false;
    }
    if (state == SCAN_ERASED) {
        waiter->read.past.preferred = kv_revision(replica_state(reads->replica));
    }
    if (state != SCAN_DONE) {
        // The next attempt fails, or scans the current revision, which cannot be lost (V2).
        defer_to_lane(reads, waiter);
        return false;
    }
    struct response response = read_conclude(
        reads->replica, &waiter->read, waiter->scan_revision, &page, &reads->memory);
    response.work = waiter->scan_work;
    respond_or_hold(reads, waiter, &response);
    return false;
}

/* Every scan gets a first slice, so a short one never waits for the place of a long one. */
static void begin_read(struct read_path *reads, struct waiter *waiter, bool has_place)
{
    struct response response;
    if (try_read(reads, &waiter->read, &response)) {
        respond_or_hold(reads, waiter, &response);
        return;
    }
    if (waiter->operation == OP_UNDO) { // the history keeps its progress
        defer_to_lane(reads, waiter);
        return;
    }
    const struct page_query query = read_query(&waiter->read);
    waiter->page = reads->memory.page;
    reads->memory.page = (struct cs_buffer){};
    (void)buffer_extend(&waiter->page, RESPONSE_HEAD_BYTES);
    waiter->scan_revision = response.revision;
    waiter->scan = page_scan_new(replica_state(reads->replica), &query, response.revision,
                                 &waiter->page);
    if (!run_slice(reads, waiter)) {
        return;
    }
    if (!has_place) {
        end_scan(reads, waiter);
    }
    defer(reads, waiter, has_place ? &reads->scanning : &reads->unplaced);
}

/* Gives the scans half of a turn's budget, round-robin. Other reads keep the other half. */
static void continue_scans(struct read_path *reads)
{
    const int64_t spared_work = reads->work / 2;
    while (reads->work > spared_work) {
        struct waiter *waiter = reads->scanning.first;
        if (reads->unplaced.first != nullptr && has_scan_place(reads)) {
            begin_read(reads, reads->unplaced.first, true);
        } else if (waiter == nullptr) {
            return;
        } else if (run_slice(reads, waiter)) {
            defer(reads, waiter, &reads->scanning);
        }
    }
    reads->work = spared_work + 1; // even after an overrun
}

/* ---- the way of a read ---- */

void read_path_finish(struct read_path *reads, struct waiter *waiter)
{
    if (!is_readable(reads)) {
        defer_to_lane(reads, waiter);
        return;
    }
    begin_read(reads, waiter, reads->unplaced.first == nullptr && has_scan_place(reads));
}

/*
 * A read waits if the turn's budget is spent, or its response would pile up in a congested front.
 */
static bool
may_begin(const struct read_path *reads, uint64_t client, const struct operation *op)
{
    return reads->work > 0 &&
           !responder_must_wait(reads->responder, client, op->number, op->key);
}

void read_path_serve(struct read_path *reads, struct waiter *waiter)
{
    if (may_begin(reads, waiter->client, &waiter->read.op)) {
        read_path_finish(reads, waiter);
    } else {
        defer_to_lane(reads, waiter);
    }
}

void read_path_add(struct read_path *reads,
                   const struct requester *from,
                   const struct request *request)
{
    struct state_read read = read_of(request);
    struct response response;
    bool is_local = request->consistency == REQUEST_LOCAL;
    bool is_ready =
        is_local && kv_revision(replica_state(reads->replica)) >= request->min_revision;
    if (is_ready && may_begin(reads, from->client, &read.op) && is_readable(reads) &&
        try_read(reads, &read, &response)) {
        complete(reads, &read, &response);
        usage_offer(&reads->responder->usage, &from->identity, &request->command,
                    &response);
        responder_send(reads->responder, from, &response);
        return;
    }
    struct waiter *waiter = responder_await(reads->responder, from, request);
    if (waiter == nullptr) {
        return;
    }
    waiter->read = read;
    read_keep(&waiter->read, &waiter->key);
    if (is_local) {
        waiter->wait_until_ms = 0; // a local read does not wait for its key
    }
    if (is_ready) {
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
    struct waiter *waiter = nullptr;
    uint64_t revision = kv_revision(replica_state(reads->replica));
    while ((waiter = waiters_take_reached(&reads->responder->waiters, revision)) !=
           nullptr) {
        read_path_serve(reads, waiter);
    }
}

bool read_path_has_work(const struct read_path *reads)
{
    return (reads->ready.has_waiters && reads->work <= 0) ||
           reads->scanning.first != nullptr || reads->unplaced.first != nullptr;
}

void read_path_resume(struct read_path *reads)
{
    reads->work = replica_turn_work(reads->replica);
    if (!is_readable(reads)) {
        return;
    }
    continue_scans(reads);
    struct waiter *waiter = nullptr;
    while (reads->work > 0 &&
           (waiter = responder_take_next(reads->responder, &reads->ready)) != nullptr) {
        read_path_finish(reads, waiter);
    }
}
