/*
 * write_path.c - writes, including blocking writes that wait for their conditions.
 *
 * A write is proposed (pacer.h). If a condition fails, a blocking write waits for a change of
 * that condition's key, and is proposed again once all conditions are true on this node. The writes
 * that wait for one key form a queue. Only the oldest write whose conditions are true is proposed,
 * and the next one after that is applied. Releasing a lock with thousands of waiters therefore
 * costs one proposal per node (K4). A new write joins an existing queue untried, because it could
 * otherwise overtake the others on its way to the log.
 *
 * The leader learns of a release first, so its clients would always win. The revision of the change
 * therefore picks one node, and the others briefly yield to it.
 *
 * The response to a timed-out wait states that the condition is still false. A partitioned node
 * cannot know that, so the write passes a read barrier first.
 *
 * A disconnect cancels the request, so that a client that has left does not acquire a lock.
 */
#include "engine/service/keys/write_path.h"

#include "base/level.h"
#include "base/work.h"
#include "engine/kv/pace.h"
#include "engine/paxos/member.h"
#include "engine/paxos/member_health.h"
#include "engine/replica/origin.h"
#include "engine/service/access/new_users.h"
#include "engine/service/keys/lock_txn.h"
#include "protocol/wire/client_response.h"

enum {
    STEP_WORK = 5 * WORK_OF_STEP, // a search among the groups of a queue
    EVALUATED_BYTES = 2, // command bytes per unit of work; a condition has at least six
};

/* ---- failed conditions ---- */

static void explain_key(struct write_failure *failure, struct response *response)
{
    if (response->result.item_revision == 0) {
        (void)error_set(&failure->message,
                        "the condition does not hold: the key does not exist");
    } else {
        (void)error_set(&failure->message,
                        "the condition does not hold: the key exists, at revision %llu",
                        (unsigned long long)response->result.item_revision);
    }
}

/* Reveals the created revision only to a condition that tests it. */
static struct cs_view hide_created(struct write_failure *failure,
                                   const struct command *command,
                                   struct cs_view found)
{
    struct branches branches;
    struct key_result result;
    const char *reason = nullptr;
    failure->results.bytes = 0;
    bool is_read =
        branches_unpack(command->branches, failure->storage, &branches, &reason);
    for (uint32_t i = 0;
         is_read && i < LIMIT_CASE_PARTS && key_result_take(&found, &result); i++) {
        if (branches.conditions[i].what != CONDITION_CREATED) {
            result.created_revision = 0;
        }
        key_result_pack(&failure->results, &result);
    }
    return view_of_buffer(&failure->results);
}

/* Reports on all conditions, in the client's order. A replay keeps its stored results. */
static void explain_txn(struct write_failure *failure,
                        const struct kv *kv,
                        const struct command *command,
                        struct response *response)
{
    struct key_result result;
    uint32_t count = 0;
    uint32_t first = 0; // the first false condition, from 1
    if (!response->is_replay) {
        failure->found.bytes = 0;
        kv_explain(kv, command, &failure->found);
        response->results = view_of_buffer(&failure->found);
    }
    response->results = hide_created(failure, command, response->results);
    for (struct cs_view rest = response->results; key_result_take(&rest, &result);) {
        count++;
        first = first == 0 && result.status == CS_PRECONDITION ? count : first;
    }
    if (first > 0) {
        (void)error_set(&failure->message, "condition %u of %u does not hold", first,
                        count);
    }
}

/*
 * Adds the actual values to the response. A failed write changes nothing, so the state is still the
 * one that it saw. A key's created revision is its holder's fencing token, so a refusal omits it
 * (K6).
 */
static void explain_failure(struct write_path *writes,
                            const struct waiter *waiter,
                            struct response *response)
{
    struct write_failure *failure = &writes->failure;
    const struct kv *kv = replica_state(writes->replica);
    const struct command command = write_item_command(waiter->item);
    struct kv_obstacle obstacle = {};
    struct kv_item item = {};
    response->result.created_revision = 0;
    // The default: the state has changed since, or the request came too late.
    (void)error_set(&failure->message, "the condition did not hold in time");
    if (waiter->operation == OP_TXN) {
        explain_txn(failure, kv, &command, response);
    } else if (response->is_replay &&
               (response->result.item_revision > 0 || command.once.bytes == 0)) {
        explain_key(failure, response); // as on the first attempt
    } else if (response->is_replay) {
        (void)error_set(
            &failure->message,
            "the condition did not hold on the first attempt"); // or its fence
    } else if (kv_find_obstacle(kv, &command, &obstacle)) {
        if (obstacle.what == CONDITION_CLAIM) {
            response->detail = view_of_text("a client of etcd's API holds the lock");
            return;
        }
        (void)kv_get(kv, obstacle.key, &item);
        bool is_fence = obstacle.what == CONDITION_CREATED;
        response->result.item_revision = is_fence ? 0 : item.modified_revision;
        response->result.version = is_fence ? 0 : item.version;
        if (is_fence) {
            (void)error_set(&failure->message,
                            "the fencing token is not valid: its key %s",
                            item.version > 0 ? "was created at a different revision"
                                             : "does not exist");
        } else {
            explain_key(failure, response);
        }
    }
    response->detail = view_of_text(failure->message.text);
}

/* ---- new writes and their results ---- */

/* A retry with a stored response gets that response, and must not wait for its own lock. */
static bool is_blocked(const struct write_path *writes,
                       const struct command *command,
                       struct kv_obstacle *out_obstacle)
{
    return !kv_has_stored_response(replica_state(writes->replica), command) &&
           kv_find_obstacle(replica_state(writes->replica), command, out_obstacle);
}

/* Returns false if the write must be submitted instead, usually because its key has no queue. */
static bool join_queue(struct write_path *writes, struct waiter *waiter)
{
    struct long_polls *polls = writes->polls;
    const struct command command = write_item_command(waiter->item);
    if (!queue_positions_take(&writes->positions, &command,
                              replica_now_ms(writes->replica), &waiter->place)) {
        waiter->place = waiter->id;
    }
    struct kv_obstacle obstacle;
    bool is_free = !kv_find_obstacle(replica_state(writes->replica), &command, &obstacle);
    if (obstacle.is_final ||
        kv_has_stored_response(replica_state(writes->replica), &command) ||
        !replica_hears_quorum(writes->replica) || replica_is_cut_off(writes->replica)) {
        return false;
    }
    struct queue *queue = queues_find(&polls->queues, obstacle.key, obstacle.is_prefix);
    if (queue == nullptr) {
        return false;
    }
    waiter->is_untried = true;
    long_polls_hold_write(writes->polls, waiter, command.once, &obstacle);
    if (is_free) {
        queue_note_change(queue);
        long_polls_wake_queue(polls, queue);
    }
    return true;
}

static bool may_add_user(struct responder *responder,
                         const struct requester *from,
                         const struct command *command)
{
    const char *text = nullptr;
    enum cs_status refusal = new_users_check(responder->callers, command, &text);
    if (refusal != CS_OK) {
        responder_refuse_text(responder, from, refusal, text);
    }
    return refusal == CS_OK;
}

static struct paxos_id cluster_id_of(const struct write_path *writes)
{
    return paxos_config_of(replica_core(writes->replica))->cluster_id;
}

/* Root and the node have no id. A mark tells their writes from those of strangers (U9). */
static struct write_item *new_write(struct write_path *writes,
                                    const struct waiter *waiter,
                                    const struct command *command)
{
    bool is_marked = (waiter->identity.root != 0 && !command->is_root) ||
                     waiter->identity.is_node || waiter->identity.is_inherited;
    if (!is_marked && command->session == 0) {
        return replica_new_write(writes->replica, command, waiter->id);
    }
    struct command logged = *command;
    logged.generation = is_marked ? GENERATION_ANY : command->generation;
    logged.session = origin_translate_session(cluster_id_of(writes), command->session);
    return replica_new_write(writes->replica, &logged, waiter->id);
}

static struct write_item *new_lock(struct write_path *writes,
                                   const struct waiter *waiter,
                                   const struct command *put)
{
    struct cs_buffer branches = {};
    const struct command txn =
        lock_txn_of(put, kv_level(replica_state(writes->replica)), &branches);
    struct write_item *item = new_write(writes, waiter, &txn);
    buffer_fini(&branches);
    return item;
}

/* Until the node has caught up, its state may show a lower level than the cluster has. */
static enum cs_status check_level(const struct replica *replica,
                                  const struct request *request)
{
    const bool is_supported = replica_supports(replica, &request->command);
    if (is_supported && (!request->takes_lock ||
                         kv_level(replica_state(replica)) >= LEVEL_GUARDED_LOCKS)) {
        return CS_OK;
    }
    if (replica_lag_ms(replica) == RESPONSE_LAG_UNKNOWN) {
        return CS_STARTING;
    }
    return is_supported ? CS_OK : CS_OLD_RELEASE;
}

uint64_t write_path_add(struct write_path *writes,
                        const struct requester *from,
                        const struct request *request)
{
    if (request->command.op.number == OP_TOKEN_ADD &&
        !may_add_user(writes->responder, from, &request->command)) {
        return 0;
    }
    if (request->command.session != 0 && id_is_none(cluster_id_of(writes))) {
        // The session's number depends on the id, so the write cannot wait in the queue (X7).
        responder_refuse(writes->responder, from, CS_STARTING);
        return 0;
    }
    enum cs_status refusal = check_level(writes->replica, request);
    if (refusal == CS_OK) {
        refusal = responder_is_closed(writes->responder, from)
                      ? CS_STOPPING
                      : replica_check_space(writes->replica, &request->command);
    }
    // No renewal may prolong a lock that this node cannot release. Only an undo passes (H8).
    if (refusal == CS_OK && request->caller.undo_step != UNDO_NOW &&
        paxos_is_left_behind(replica_core(writes->replica))) {
        refusal = CS_NO_LEADER;
    }
    if (refusal != CS_OK) {
        responder_refuse(writes->responder, from, refusal);
        return 0;
    }
    struct waiter *waiter = responder_await(writes->responder, from, request);
    if (waiter == nullptr) {
        return 0;
    }
    waiter->state = WAITER_SUBMITTED;
    waiter->item = request->takes_lock ? new_lock(writes, waiter, &request->command)
                                       : new_write(writes, waiter, &request->command);
    if (request->must_be_undoable) {
        waiter->must_be_undoable =
            deletion_size_applies(replica_state(writes->replica), &request->command);
    }
    if (request->wait_ms > 0 && join_queue(writes, waiter)) {
        return waiter->id;
    }
    if (request->must_be_undoable && waiter->must_be_undoable) {
        waiter->is_untried = true;
        barrier_add(writes->barrier, waiter); // a node that lags would miss keys
    } else {
        pacer_add(&writes->pacer, waiter, &request->command);
    }
    return waiter->id;
}

static void keep_place(struct write_path *writes, const struct waiter *waiter)
{
    const struct command command = write_item_command(waiter->item);
    queue_positions_keep(&writes->positions, &command, waiter->place,
                         replica_now_ms(writes->replica));
}

/* Call when a condition has failed. Returns false if the write cannot wait. */
static bool maybe_hold(struct write_path *writes, struct waiter *waiter)
{
    if (waiter->wait_until_ms == 0 || replica_is_stopping(writes->replica)) {
        return false;
    }
    if (callers_is_revoked(writes->responder->callers, &waiter->identity)) {
        return false; // it was in flight, so the sweep has passed it by
    }
    if (replica_now_ms(writes->replica) >= waiter->wait_until_ms) {
        keep_place(writes, waiter);
        return false;
    }
    const struct command command = write_item_command(waiter->item);
    struct kv_obstacle obstacle;
    // The write was just applied. If it has no obstacle, its refusal is the stored response of an
    // earlier attempt, and another attempt would get the same.
    if (!is_blocked(writes, &command, &obstacle) || obstacle.is_final) {
        return false;
    }
    replica_withdraw(writes->replica, waiter->item);
    long_polls_hold_write(writes->polls, waiter, command.once, &obstacle);
    return true;
}

static void explain_cause(uint32_t operation, struct txn_trace trace, struct error *out)
{
    (void)error_set(out, "%s", reason_text(trace.cause));
    if (operation == OP_TXN && trace.operation > 0) {
        struct cs_view branch = txn_branch_name(trace.branch);
        error_add(out, " (operation %u of branch %.*s)", (unsigned)trace.operation,
                  (int)branch.bytes, (const char *)branch.data);
    }
}

/* The results are the outcome of a transaction, even if there is only one. */
static void complete_txn(struct response *response)
{
    enum cs_status status = response->result.status;
    bool is_done = status_applied(status) == CS_APPLIED_YES || status == CS_NOT_FOUND;
    response->result = (struct key_result){.status = is_done ? CS_OK : status};
    if (is_done && response->trace.branch != 0) {
        response->branch = txn_branch_name(response->trace.branch);
    }
}

/*
 * A replay has the value and items of a single operation only among the stored results. A lock has
 * all of its result there, before that of its marker.
 */
static void complete_single(struct response *response)
{
    struct key_result only;
    if (response->results.bytes > 0 && key_result_take(&response->results, &only)) {
        if (response->result.status == CS_OK && response->results.bytes > 0) {
            response->result = only;
        }
        response->result.has_value = only.has_value;
        response->result.value = only.value;
        response->result.items = only.items;
        response->result.item_count = only.item_count;
        response->result.has_more_items = only.has_more_items;
    }
    response->results = view_of(nullptr, 0);
}

/* True for the replay of an applied write whose stored response lacks values or items (J3). */
static bool has_lost_reads(const struct response *response)
{
    struct cs_view rest = response->results;
    struct key_result result;
    bool is_lost = false;
    if (response->is_replay && !response_is_error(response->result.status)) {
        while (!is_lost && key_result_take(&rest, &result)) {
            is_lost = key_result_is_dropped(&result);
        }
    }
    return is_lost;
}

/* False for a transaction whose operations have only read, renewed, or found nothing to delete. */
static bool has_written(const struct response *response)
{
    struct cs_view rest = response->results;
    struct key_result result;
    while (key_result_take(&rest, &result)) {
        if (result.status != CS_OK && result.status != CS_NOT_FOUND) {
            return true;
        }
    }
    return response->results.bytes == 0;
}

static void explain_lost(const struct response *response, struct error *out)
{
    static const char LOST[] =
        "its response has lost what it read: a repeated request gets no value above "
        "1 KiB, and none that may have been erased";
    if (has_written(response)) {
        (void)error_set(
            out,
            "the write was applied as revision %llu, but %s. Do not repeat the "
            "write. The history may have the previous values",
            (unsigned long long)response->revision, LOST);
    } else {
        (void)error_set(
            out,
            "the transaction has run and written no value, but %s. To read the "
            "current values, send it as a new request",
            LOST);
    }
}

void write_path_explain_txn(struct write_path *writes,
                            struct cs_view branches,
                            struct response *response)
{
    struct write_failure *failure = &writes->failure;
    const struct command command = {.op.number = OP_TXN, .branches = branches};
    complete_txn(response);
    if (response->trace.cause != REASON_NONE) {
        explain_cause(OP_TXN, response->trace, &failure->message);
    } else if (response->result.status == CS_PRECONDITION) {
        explain_txn(failure, replica_state(writes->replica), &command, response);
    } else {
        return;
    }
    response->detail = view_of_text(failure->message.text);
}

void write_path_finish(struct write_path *writes,
                       struct waiter *waiter,
                       struct response *response)
{
    enum cs_status status = response->result.status;
    prefetch(waiter->item, 1);
    // Writes are applied in order of arrival, which is usually that of their deadlines.
    prefetch(TAILQ_NEXT(waiter, by_deadline), offsetof(struct waiter, key));
    if (waiter->operation == OP_TXN) {
        pacer_note_applied(&writes->pacer, waiter, response);
    }
    if (status == CS_OVERLOADED) {
        responder_finish_text(writes->responder, waiter, CS_OVERLOADED,
                              limit_count_refusal(RESOURCE_IDEMPOTENCY));
        return;
    }
    if (status == CS_PRECONDITION && maybe_hold(writes, waiter)) {
        return;
    }
    if (response->is_replay && waiter->needs_client) { // it may have acquired a lock
        const struct command command = write_item_command(waiter->item);
        response->is_gone =
            kv_has_ended_lock(replica_state(writes->replica), &command, response);
    }
    const bool is_lost = has_lost_reads(response);
    if (waiter->operation == OP_TXN) {
        complete_txn(response);
    } else if (waiter->operation == OP_SESSION) {
        response->session =
            origin_translate_session(cluster_id_of(writes), response->session);
        response->has_spare =
            response->session != 0 &&
            kv_session_count(replica_state(writes->replica)) <= LIMIT_SESSIONS / 2;
    } else {
        complete_single(response);
    }
    if (response->trace.cause != REASON_NONE) {
        explain_cause(waiter->operation, response->trace, &writes->failure.message);
        if (waiter->operation == OP_TOKEN_ADD) {
            const struct command command = write_item_command(waiter->item);
            new_users_explain(replica_state(writes->replica), &command.op, response,
                              &writes->failure.message);
        }
        response->detail = view_of_text(writes->failure.message.text);
    } else if (status == CS_PRECONDITION) {
        explain_failure(writes, waiter, response);
    } else if (is_lost) {
        response->result.status = CS_RESULT_LOST;
        explain_lost(response, &writes->failure.message);
        response->detail = view_of_text(writes->failure.message.text);
    }
    responder_finish(writes->responder, waiter, response);
}

/* ---- held writes ---- */

/* Ends the wait with 412. Nothing was applied. */
static void finish_held(struct write_path *writes, struct waiter *waiter)
{
    struct response response = {.result.status = CS_PRECONDITION};
    explain_failure(writes, waiter, &response);
    responder_finish(writes->responder, waiter, &response);
}

static void refuse_disconnected(struct write_path *writes, struct waiter *waiter)
{
    responder_finish_text(writes->responder, waiter, CS_TIMED_OUT, REQUEST_CLIENT_GONE);
}

static void submit(struct write_path *writes, struct waiter *waiter)
{
    waiter->state = WAITER_SUBMITTED;
    waiter->is_untried = false;
    if (waiter->must_be_undoable) {
        waiter_list_push(&writes->deletions.waiting, waiter);
    } else {
        replica_submit(writes->replica, waiter->item);
    }
}

void write_path_retry(struct write_path *writes, struct waiter *waiter)
{
    if (responder_has_lost(writes->responder, waiter->client, waiter->descriptor)) {
        refuse_disconnected(writes, waiter);
        return;
    }
    if (responder_maybe_end_revoked(writes->responder, waiter)) {
        return; // the state machine would not notice that root's token is gone
    }
    long_polls_resume(writes->polls, waiter, WAITER_SUBMITTED);
    submit(writes, waiter);
}

/* The write's conditions are true. The queue is idle until the write has its outcome. */
static void
give_turn(struct write_path *writes, struct queue *queue, struct waiter *waiter)
{
    if (replica_now_ms(writes->replica) < queue->yield_until_ms) {
        queue_move(queue, &writes->polls->yielding);
        return;
    }
    queue->yield_until_ms = 0;
    queue_move(queue, nullptr);
    waiter->has_turn = true;
    waiter->key.bytes = 0;
    buffer_append(&waiter->key, queue->key, queue->key_bytes);
    waiter->waits_for_prefix = queue->is_prefix;
    write_path_retry(writes, waiter);
}

/*
 * Takes one step towards the oldest write that can succeed; may free the queue. Older writes that
 * are now blocked by another key move to that key's queue. An untried write is never refused here,
 * because this node's state may be older than the request. Returns the work of evaluating the
 * write, excluding key counts.
 */
static uint64_t serve_queue(struct write_path *writes, struct queue *queue)
{
    if (queue_unblock(queue, replica_state(writes->replica))) {
        return 0;
    }
    struct waiter *waiter = queue_first_ready(queue);
    if (waiter == nullptr) {
        queue->yield_until_ms = 0;
        queue_move(queue, nullptr);
        return 0;
    }
    uint64_t work = write_item_bytes(waiter->item) / EVALUATED_BYTES;
    const struct command command = write_item_command(waiter->item);
    struct kv_obstacle obstacle;
    if (!is_blocked(writes, &command, &obstacle) ||
        (obstacle.is_final && waiter->is_untried)) {
        give_turn(writes, queue, waiter);
    } else if (obstacle.is_final) {
        finish_held(writes, waiter);
    } else if (!queue_block(waiter, &obstacle)) {
        long_polls_hold_write(writes->polls, waiter, command.once, &obstacle);
    }
    return work;
}

/* ---- end of a turn ---- */

/* A write is returned if the leader refuses it, or is replaced without deciding it. */
void write_path_refuse_returned(struct write_path *writes)
{
    struct waiter *next = writes->cancelled.first;
    while (next != nullptr && replica_has_queued_writes(writes->replica)) {
        struct waiter *waiter = next;
        next = waiter->list_next;
        if (!write_item_is_in_flight(waiter->item)) {
            refuse_disconnected(writes, waiter);
        }
    }
}

void write_path_serve_queues(struct write_path *writes)
{
    struct long_polls *polls = writes->polls;
    struct queue *queue = nullptr;
    // The list is sorted by time, to within YIELD_MS.
    while ((queue = TAILQ_FIRST(&polls->yielding)) != nullptr &&
           replica_now_ms(writes->replica) >= queue->yield_until_ms) {
        long_polls_wake_queue(polls, queue);
    }
    uint64_t end = kv_work(replica_state(writes->replica)) + WORK_OF_TURN;
    for (uint64_t work = 0; work + kv_work(replica_state(writes->replica)) < end &&
                            (queue = TAILQ_FIRST(&polls->due)) != nullptr;) {
        queue_move(queue, &polls->due); // round-robin
        work += STEP_WORK + serve_queue(writes, queue);
    }
    deletion_check_flush(&writes->deletions, &writes->pacer);
}

/* ---- timeouts and cancellation ---- */

/* True if the held write was tried, and this node's state shows that it is still blocked. */
static bool is_still_blocked(const struct write_path *writes, const struct waiter *waiter)
{
    const struct command command = write_item_command(waiter->item);
    struct kv_obstacle obstacle;
    return !waiter->is_untried && kv_is_readable(replica_state(writes->replica)) &&
           is_blocked(writes, &command, &obstacle);
}

void write_path_expire(struct write_path *writes, struct waiter *waiter)
{
    if (is_still_blocked(writes, waiter)) {
        long_polls_resume(writes->polls, waiter, WAITER_BARRIER);
        barrier_add(writes->barrier, waiter);
    } else {
        write_path_retry(writes, waiter);
    }
}

void write_path_conclude(struct write_path *writes, struct waiter *waiter)
{
    if (waiter->is_untried) {
        submit(writes, waiter);
    } else if (is_still_blocked(writes, waiter)) {
        keep_place(writes, waiter);
        finish_held(writes, waiter);
    } else {
        write_path_retry(writes, waiter);
    }
}

/*
 * True if no later write can pass this one: it is not in the pacer's lanes, and there is a leader.
 * A cancel then leaves it alone, because some clients send writes and close without waiting.
 */
static bool keeps_order(const struct write_path *writes, const struct waiter *waiter)
{
    bool is_in_lane = waiter->list != nullptr;
    return !is_in_lane && replica_view(writes->replica)->leader_index != NO_MEMBER;
}

void write_path_cancel(struct write_path *writes, struct waiter *waiter)
{
    write_item_cancel(waiter->item);
    if (write_item_is_in_flight(waiter->item)) {
        waiter_list_remove(waiter);
        waiter_list_push(&writes->cancelled, waiter);
    } else if (waiter->state == WAITER_HELD && is_still_blocked(writes, waiter)) {
        finish_held(writes, waiter);
    } else if (waiter->needs_client || !keeps_order(writes, waiter)) {
        refuse_disconnected(writes, waiter);
    }
}
