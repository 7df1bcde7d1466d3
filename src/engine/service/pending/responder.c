#include "engine/service/pending/responder.h"

#include "base/extremes.h"
#include "engine/kv/store/teams.h"
#include "engine/service/members/unavailability.h"
#include "engine/service/pending/cluster.h"
#include "engine/service/pending/errors.h"

#include <stdlib.h>

enum { LARGE_VALUE_BYTES = 16 * 1024 };

static void deliver(struct responder *responder,
                    uint64_t client,
                    const struct identity *identity,
                    const struct audit_entry *audit_entry,
                    struct response *response)
{
    if (identity->is_node) {
        return;
    }
    if (audit_entry != nullptr) {
        audit_finish(responder->audit, audit_entry, response);
    }
    usage_add_response(usage_row_of(&responder->usage, identity), response);
    // A replay repeats the revision of the first response, even if that is 0.
    uint64_t own_revision = kv_revision(replica_state(responder->replica));
    if (response->revision == 0 && !response->is_replay) {
        response->revision = own_revision;
    }
    // A renewal may have the leader's revision (T6), which a later local read would go back from.
    if (identity->is_etcd && response->revision > own_revision) {
        response->revision = own_revision;
    }
    response->leader = view_of_text(replica_leader_name(responder->replica));
    response->lag_ms = replica_lag_ms(responder->replica);
    response->knows_long_keys = kv_has_had_long_key(replica_state(responder->replica));
    identity_redact(identity, response);
    cluster_stamp(responder->replica, identity, response);
    responder->callbacks.respond(responder->callbacks.context, client, response);
}

void responder_send(struct responder *responder,
                    const struct requester *from,
                    struct response *response)
{
    response->id = from->ticket;
    deliver(responder, from->client, &from->identity, from->audit_entry, response);
    free(from->audit_entry);
}

void responder_send_public(struct responder *responder,
                           const struct requester *from,
                           enum cs_status status,
                           struct cs_view value)
{
    struct response response = response_of(status, value);
    response.id = from->ticket;
    if (from->identity.visibility == SEES_NOTHING) {
        responder->callbacks.respond(responder->callbacks.context, from->client,
                                     &response);
    } else {
        responder_send(responder, from, &response);
    }
}

void responder_notify(struct responder *responder,
                      struct awaiter *awaiter,
                      enum cs_status status)
{
    if (awaiter->is_waiting) {
        const struct requester stranger = {awaiter->client, .ticket = awaiter->ticket};
        awaiter->is_waiting = false;
        responder_send(responder, &stranger, &(struct response){.result.status = status});
    }
}

static bool is_anonymous(const struct waiter *waiter)
{
    return identity_is_anonymous(&waiter->identity) &&
           op_row_of(waiter->operation)->right != NEEDS_NOTHING;
}

/* Returns all that the request held. */
static void forget(struct responder *responder, struct waiter *waiter)
{
    if (waiter->operation == OP_TXN && waiter->charge > 0) {
        charges_keep(&responder->charges, waiter, responder->waiters.last_id);
    }
    if (waiter->item != nullptr) {
        replica_end_write(responder->replica, &waiter->item);
    }
    waiter_list_remove(waiter);
    if (waiter->is_cancellable) {
        long_polls_end(responder->polls, waiter);
        wait_index_remove(&responder->index, &waiter->entry);
    }
    responder->waiters.anonymous_count -= is_anonymous(waiter);
    usage_row_of(&responder->usage, &waiter->identity)->waiting--;
    waiters_remove(&responder->waiters, waiter);
}

/* Rebuilds the command for a new check of rights or a sample, as a waiter keeps no request. */
static struct command command_of(const struct waiter *waiter)
{
    if (waiter->item != nullptr) {
        return write_item_command(waiter->item);
    }
    if (waiter->operation == OP_TXN || op_row_of(waiter->operation)->kind == OP_IS_READ) {
        return (struct command){.op = waiter->read.op, .branches = waiter->read.branches};
    }
    return (struct command){.op.number = waiter->operation};
}

/* True if the slow log covers the request. Backups and orders are expected to take long. */
static bool is_timed(const struct waiter *waiter)
{
    enum op_kind kind = op_row_of(waiter->operation)->kind;
    return !waiter->identity.is_node && (kind == OP_IS_READ || kind == OP_IS_WRITE);
}

/*
 * Samples the key of a request that is its caller's costliest, for `top`, or slow, for the slow
 * log. Inlining it would slow down all other requests.
 */
__attribute__((noinline)) static void note_unusual(struct responder *responder,
                                                   const struct waiter *waiter,
                                                   const struct response *response)
{
    const struct command command = command_of(waiter);
    usage_offer(&responder->usage, &waiter->identity, &command, response);
    uint64_t now_ms = replica_now_ms(responder->replica);
    if (now_ms >= waiter->slow_ms && is_timed(waiter) &&
        slow_log_add(&responder->slow, now_ms - waiter->slow_ms + SLOW_REQUEST_MS,
                     now_ms)) {
        responder->slow.row = waiter->identity.row;
        responder->slow.sample =
            usage_sample_of(&responder->usage, &command, usage_work_of(response));
    }
}

/* Every response passes here, so two comparisons decide whether it is worth a sample. */
static void note_cost(struct responder *responder,
                      const struct waiter *waiter,
                      const struct response *response)
{
    const struct usage_row *row = usage_row_of(&responder->usage, &waiter->identity);
    if (usage_work_of(response) > row->now.costliest.work ||
        replica_now_ms(responder->replica) >= waiter->slow_ms) {
        note_unusual(responder, waiter, response);
    }
}

static void
finish(struct responder *responder, struct waiter *waiter, struct response *response)
{
    response->id = waiter->ticket;
    // Only the state knows whose a lease is (N2).
    responder->callers->denials[DENIAL_FORBIDDEN] +=
        response->result.status == CS_FORBIDDEN;
    note_cost(responder, waiter, response);
    deliver(responder, waiter->client, &waiter->identity, waiter->audit_entry, response);
    forget(responder, waiter);
}

static bool maybe_end_restricted(struct responder *responder, struct waiter *waiter)
{
    const struct command command = command_of(waiter);
    if (callers_may_still_run(responder->callers, &waiter->identity, &command)) {
        return false;
    }
    struct response response = response_of(CS_FORBIDDEN, view_of_text(CALLER_RESTRICTED));
    finish(responder, waiter, &response);
    return true;
}

bool responder_maybe_end_revoked(struct responder *responder, struct waiter *waiter)
{
    static const char OF_WRITE[] =
        CALLER_REVOKED ". This attempt was not applied; an earlier one may have been";
    if (!callers_is_revoked(responder->callers, &waiter->identity)) {
        return callers_must_check_again(responder->callers, &waiter->identity) &&
               maybe_end_restricted(responder, waiter);
    }
    struct response response =
        response_of(CS_UNAUTHORIZED,
                    view_of_text(waiter->item != nullptr ? OF_WRITE : CALLER_REVOKED));
    response.is_retryable = true;
    responder->callers->denials[DENIAL_REVOKED]++;
    finish(responder, waiter, &response);
    return true;
}

void responder_finish(struct responder *responder,
                      struct waiter *waiter,
                      struct response *response)
{
    bool is_change = waiter->item != nullptr || waiter_has_ordered(waiter);
    bool is_outcome =
        is_change && status_applied(response->result.status) != CS_APPLIED_NO;
    if (is_outcome || !responder_maybe_end_revoked(responder, waiter)) {
        finish(responder, waiter, response);
    }
}

/* ---- errors ---- */

/* Nodes refuse growth with MEMORY_FULL. Clients get DISK_FULL unless a memory limit explains it. */
static enum cs_status for_client(const struct replica *replica, enum cs_status status)
{
    if (status != CS_MEMORY_FULL) {
        return status;
    }
    struct state_limit limit = replica_state_limit(replica);
    return limit.is_for_disk || limit.bytes_max == UINT64_MAX ? CS_DISK_FULL : status;
}

static void set_overloaded(const struct responder *responder,
                           const struct requester *from,
                           struct error *out)
{
    const struct waiters *waiters = &responder->waiters;
    const char *plain = limit_count_refusal(RESOURCE_REQUESTS);
    if (from->identity.visibility != SEES_ALL) {
        (void)error_set(out, "%s", plain);
        return;
    }
    (void)error_set(
        out,
        "%s has too many pending requests: %u with %llu bytes (the limits are %u and "
        "%llu bytes, or what its memory allows). Nothing was applied; retry later",
        replica_own_name(responder->replica), waiters->count,
        (unsigned long long)waiters->held_bytes, waiters->capacity,
        (unsigned long long)waiters->held_bytes_max);
}

void responder_refuse_text(struct responder *responder,
                           const struct requester *from,
                           enum cs_status status,
                           const char *text)
{
    struct response response = response_of(status, view_of_text(text));
    responder->refused_count++;
    responder_send(responder, from, &response);
}

void responder_refuse(struct responder *responder,
                      const struct requester *from,
                      enum cs_status status)
{
    struct error why;
    if (status == CS_OVERLOADED) {
        set_overloaded(responder, from, &why);
    } else {
        errors_set_status(responder->replica, status, nullptr, &why);
    }
    responder_refuse_text(responder, from, for_client(responder->replica, status),
                          why.text);
}

bool responder_is_closed(const struct responder *responder, const struct requester *from)
{
    return replica_is_stopping(responder->replica) && !from->identity.is_node;
}

/*
 * Long polls stay for long, so one caller's could fill the table of waiters. A large one counts as
 * several places, because the table also limits bytes. False: it has been refused.
 */
__attribute__((noinline)) static bool admit_long_poll(struct responder *responder,
                                                      struct waiter *waiter,
                                                      const struct caller *caller)
{
    const struct waiters *all = &responder->waiters;
    const uint64_t place_bytes = waiters_place_bytes(all);
    const struct limit_claim claim = {
        RESOURCE_POLLS, callers_key_of(responder->callers, &waiter->identity, caller),
        .amount = 1 + waiter->held_bytes / place_bytes,
        .used = larger(all->count - 1, all->held_bytes / place_bytes),
        .capacity = all->capacity};
    waiter->share = limit_hold(&claim);
    bool is_allowed = limit_allows(&claim);
    if (!is_allowed) {
        responder_finish_text(responder, waiter, CS_OVERLOADED,
                              limit_refuse(&claim).text);
    }
    return is_allowed;
}

/* Any request can wait for long, so one team's could fill the table. False: it has been refused. */
static bool admit_for_team(struct responder *responder, struct waiter *waiter)
{
    const struct kv *kv = replica_state(responder->replica);
    if (!kv_has_teams(kv) || waiter->identity.is_node ||
        waiters_take_share(&responder->waiters, waiter,
                           kv_team_of_user(kv, waiter->identity.user))) {
        return true;
    }
    (void)limit_count_refusal(RESOURCE_REQUESTS);
    responder_finish_text(responder, waiter, CS_OVERLOADED,
                          "this user has too many pending requests on this node. Nothing "
                          "was applied; retry later");
    return false;
}

struct waiter *responder_await(struct responder *responder,
                               const struct requester *from,
                               const struct request *request)
{
    struct replica *replica = responder->replica;
    if (responder_is_closed(responder, from)) {
        responder_refuse(responder, from, CS_STOPPING);
        return nullptr;
    }
    struct waiter *waiter =
        waiters_add(&responder->waiters, from->client, request, replica_now_ms(replica));
    if (waiter == nullptr) {
        responder_refuse(responder, from, CS_OVERLOADED);
        return nullptr;
    }
    waiter->identity = from->identity;
    waiter->slow_ms = replica_now_ms(replica) + request->wait_ms + SLOW_REQUEST_MS;
    waiter->audit_entry = from->audit_entry;
    if (waiter->audit_entry != nullptr) {
        waiter->held_bytes += (uint32_t)waiter->audit_entry->bytes;
        responder->waiters.held_bytes += waiter->audit_entry->bytes;
    }
    responder->waiters.anonymous_count += is_anonymous(waiter);
    usage_row_of(&responder->usage, &waiter->identity)->waiting++;
    if (waiter->is_cancellable) {
        wait_index_add(&responder->index, &waiter->entry, WAIT_WAITER, waiter,
                       (struct request_name){from->client, request->ticket});
    }
    const bool is_admitted =
        (request->wait_ms <= 1 || admit_long_poll(responder, waiter, &request->caller)) &&
        admit_for_team(responder, waiter);
    return is_admitted ? waiter : nullptr;
}

void responder_finish_text(struct responder *responder,
                           struct waiter *waiter,
                           enum cs_status status,
                           const char *text)
{
    struct response response = response_of(status, view_of_text(text));
    responder->refused_count += status != CS_OK;
    responder_finish(responder, waiter, &response);
}

void responder_finish_error(struct responder *responder,
                            struct waiter *waiter,
                            enum cs_status status)
{
    struct error why;
    errors_set_status(responder->replica, status, waiter, &why);
    responder->failed_write_count +=
        waiter->item != nullptr && (status == CS_UNKNOWN || status == CS_TIMED_OUT ||
                                    status == CS_NO_LEADER || status == CS_NO_QUORUM);
    responder_finish_text(responder, waiter, for_client(responder->replica, status),
                          why.text);
}

/* Keeps a request that has waited from taking effect after its client has disconnected. */
bool responder_has_lost(const struct responder *responder, uint64_t client, int socket)
{
    const struct service_callbacks *front = &responder->callbacks;
    return (front->has_left != nullptr && front->has_left(front->context, client)) ||
           (front->has_hung_up != nullptr && front->has_hung_up(socket));
}

bool responder_awaits_leader(const struct responder *responder,
                             const struct identity *identity)
{
    return identity->awaits_leader && !replica_is_stopping(responder->replica);
}

/*
 * The status for a request that needs the leader; CS_OK if it may wait. etcd's clients expect a
 * call to wait for a quorum until its deadline, so the lack of one does not refuse them.
 */
enum cs_status responder_refusal(const struct responder *responder,
                                 const struct identity *identity)
{
    enum cs_status refusal = replica_refusal(responder->replica, QUORUM_PATIENCE_MS);
    bool waits = refusal == CS_NO_QUORUM && responder_awaits_leader(responder, identity);
    return waits ? CS_OK : refusal;
}

static enum cs_status status_at_deadline(const struct replica *replica,
                                         const struct waiter *waiter)
{
    if (waiter->item != nullptr && write_item_is_in_flight(waiter->item)) {
        return CS_UNKNOWN;
    }
    if (waiter->state == WAITER_CHANGING) {
        return CS_UNKNOWN;
    }
    if (waiter->identity.is_etcd && replica_is_stopping(replica) &&
        !waiter_has_ordered(waiter)) {
        return CS_STOPPING; // gRPC clients then repeat it on another node
    }
    uint32_t obstacles = unavailability_find(replica, UNAVAILABILITY_LATE);
    if (waiter->state == WAITER_REVISION || waiter->state == WAITER_READY ||
        (waiter->state == WAITER_BACKUP &&
         (obstacles & (OBSTACLE_FORMING | OBSTACLE_RECEIVING)) == 0)) {
        return CS_TIMED_OUT;
    }
    if (obstacles != 0) {
        return unavailability_status(obstacles);
    }
    return waiter->state == WAITER_HANDOVER ? CS_UNKNOWN : CS_TIMED_OUT;
}

void responder_finish_late(struct responder *responder, struct waiter *waiter)
{
    responder_finish_error(responder, waiter,
                           status_at_deadline(responder->replica, waiter));
}

void responder_finish_all(struct responder *responder)
{
    struct waiter *waiter = nullptr;
    while ((waiter = waiters_first_due(&responder->waiters, UINT64_MAX)) != nullptr) {
        bool is_open = waiter_has_ordered(waiter) ||
                       (waiter->item != nullptr && write_item_is_in_flight(waiter->item));
        responder_finish_error(responder, waiter, is_open ? CS_UNKNOWN : CS_STOPPING);
    }
}

/* A small value adds little to a front's backlog, so only the get of a large one waits for it. */
static bool has_large_value(const struct replica *replica, struct cs_view key)
{
    struct kv_item item;
    return kv_get(replica_state(replica), key, &item) == CS_OK &&
           item.value.bytes >= LARGE_VALUE_BYTES;
}

/*
 * True if the response may be large while the client's front has yet to take earlier ones. Waiting
 * costs less memory than a queue of such responses.
 */
bool responder_must_wait(const struct responder *responder,
                         uint64_t client,
                         uint32_t operation,
                         struct cs_view key)
{
    const struct service_callbacks *callbacks = &responder->callbacks;
    return (operation == OP_LIST || operation == OP_TXN || operation == OP_UNDO ||
            operation == OP_GET) &&
           callbacks->is_congested != nullptr &&
           callbacks->is_congested(callbacks->context, client) &&
           (operation != OP_GET || has_large_value(responder->replica, key));
}

/*
 * Doubles the default timeout of a call of etcd's API that must yield to others, once: it should
 * not fail because this healthy node made it wait. A client's own timeout stays.
 */
void responder_extend(struct responder *responder, struct waiter *waiter)
{
    if (waiter->identity.is_etcd && waiter->timeout_ms == ETCD_TIMEOUT_MS &&
        replica_hears_quorum(responder->replica)) {
        waiter->timeout_ms += ETCD_TIMEOUT_MS;
        waiters_set_deadline(&responder->waiters, waiter,
                             waiter->deadline_ms + ETCD_TIMEOUT_MS);
    }
}

/*
 * Takes a waiter from the lanes in turn, so that one connection's backlog cannot starve others.
 * Skips a lane whose front is congested. NULL: none can go on now.
 */
struct waiter *responder_take_next(const struct responder *responder,
                                   struct waiter_lanes *lanes)
{
    bool has_waiters = false;
    for (uint32_t i = 0; lanes->has_waiters && i < WAITER_LANES; i++) {
        struct waiter *waiter = lanes->lists[lanes->next++ % WAITER_LANES].first;
        if (waiter != nullptr &&
            !responder_must_wait(responder, waiter->client, waiter->operation,
                                 waiter->read.op.key)) {
            waiter_list_remove(waiter);
            return waiter;
        }
        has_waiters = has_waiters || waiter != nullptr;
    }
    lanes->has_waiters = has_waiters;
    return nullptr;
}
