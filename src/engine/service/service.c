/* service.c - connects the parts, passes the replica's reports to them, and orders a turn. */
#include "engine/service/service.h"

#include "base/alloc.h"
#include "base/extremes.h"
#include "engine/kv/pace.h"
#include "engine/kv/store/authors.h"
#include "engine/service/members/member_set.h"
#include "engine/service/reports/health.h"
#include "engine/service/state.h"
#include "engine/service/token_uses.h"

#include <stdlib.h>

static_assert(RESPONSE_LAG_UNKNOWN == UINT64_MAX, "as replica_lag_ms() returns it");

/* ---- reports of the replica ---- */

static void key_changed(void *context, const struct kv_change *change)
{
    struct service *service = context;
    if (long_polls_has_held(&service->polls)) {
        long_polls_note_change(&service->polls, change->item.key);
    }
    if (change->reason >= REASON_EXPIRED) {
        expiry_log_add(&service->expiries, change);
        audit_removal(&service->audit, change);
    }
    if (service->watches.count > 0) {
        watches_note_change(&service->watches, change);
    }
}

/*
 * Logs a large deletion with its caller, so that an operator can trace and undo it. Every node logs
 * it, because the request may have timed out, or its node may have failed; only that node knows the
 * address. A node that replays its log stays silent, as those deletions are old.
 */
static void log_deletion(struct service *service,
                         const struct command *command,
                         const struct response *response,
                         uint64_t request_id)
{
    const struct responder *responder = &service->responder;
    bool is_catching_up =
        request_id == 0 && replica_lag_ms(responder->replica) == RESPONSE_LAG_UNKNOWN;
    if (is_catching_up || !audit_admit_deletion(&service->audit, response->effect,
                                                replica_now_ms(responder->replica))) {
        return;
    }
    const struct waiter *waiter = waiters_find(&responder->waiters, request_id);
    const struct cs_view user = kv_author_of(replica_state(responder->replica), command);
    struct caller caller = {};
    if (waiter != nullptr) {
        const struct usage_row *row = usage_row_of(&responder->usage, &waiter->identity);
        caller = (struct caller){.credential = view_of(row->name, row->name_bytes),
                                 .address = view_of(row->address, row->address_bytes)};
    }
    audit_deletion(&service->audit, user, &caller, response);
}

/* `waiter` is NULL if another node has received the write, or if it has timed out. */
static void log_command(struct service *service,
                        const struct command *command,
                        const struct response *response,
                        struct waiter *waiter)
{
    struct audit_entry *begun = waiter != nullptr ? waiter->audit_entry : nullptr;
    if (audit_command(&service->audit, command, response, begun) && begun != nullptr) {
        free(begun);
        waiter->audit_entry = nullptr;
    }
}

static void command_applied(void *context,
                            const struct command *command,
                            struct response *response,
                            uint64_t request_id)
{
    struct service *service = context;
    uint32_t number = command->op.number;
    // A transaction that has deleted keys may have broken a lock (K20).
    bool has_deleted = response->effect != nullptr && response->effect->deleted_count > 0;
    bool is_of_keys =
        number == OP_PUT || number == OP_DELETE || (number == OP_TXN && !has_deleted);
    if (service->settings.audits_writes || !is_of_keys) { // saves plain writes the call
        log_command(service, command, response,
                    waiters_find(&service->responder.waiters, request_id));
    }
    if (command->once.bytes > 0) {
        long_polls_note_applied(&service->polls, command);
    }
    if (has_deleted) {
        expiry_log_skip(&service->expiries, response->revision);
        log_deletion(service, command, response, request_id);
    }
    if (request_id == 0) {
        if (response->result.status == CS_PRECONDITION) {
            long_polls_note_rival(&service->polls);
        }
        return; // another node responds
    }
    if (service->responder.charges.orphans.bytes > 0) {
        charges_end_kept(&service->responder.charges, request_id, 0);
    }
    if (audit_is_order(&command->op)) {
        orders_note_applied(&service->orders, request_id, response);
    }
    if (service->undo.count > 0) {
        lock_undo_note_applied(&service->undo, request_id, &response->result);
    }
    struct waiter *waiter = waiters_find(&service->responder.waiters, request_id);
    if (waiter != nullptr) { // otherwise it has timed out
        write_path_finish(&service->writes, waiter, response);
    }
}

/* The client gets no response yet, because this node's reads would not show the write. */
static void
leader_applied(void *context, uint64_t request_id, const struct key_result *result)
{
    lock_undo_note_applied(&((struct service *)context)->undo, request_id, result);
}

static void write_refused(void *context, uint64_t request_id, enum cs_status status)
{
    struct responder *responder = &((struct service *)context)->responder;
    struct waiter *waiter = waiters_find(&responder->waiters, request_id);
    if (status == CS_OVERLOADED) { // at the leader
        (void)limit_count_refusal(RESOURCE_REQUESTS);
    }
    if (status == CS_NO_QUORUM && responder_awaits_leader(responder, &waiter->identity)) {
        replica_submit(responder->replica, waiter->item);
    } else {
        responder_finish_error(responder, waiter, status);
    }
}

/* Continues the requests whose barrier or minimum revision has been reached. */
static void serve_passed(struct service *service)
{
    struct waiter *waiter = nullptr;
    while ((waiter = barrier_take_passed(&service->barrier)) != nullptr) {
        if (waiter->item != nullptr) {
            write_path_conclude(&service->writes, waiter);
        } else if (waiter->operation == OP_SNAPSHOT) {
            backups_confirm(&service->backups, waiter);
        } else {
            read_path_confirm(&service->reads, waiter);
        }
    }
    read_path_serve_reached(&service->reads);
}

static void advanced(void *context, const struct read_barriers *barriers)
{
    struct service *service = context;
    barrier_advance(&service->barrier, barriers);
    serve_passed(service);
}

static bool snapshot_read(void *context,
                          uint64_t request_id,
                          const struct snapshot_notice *part,
                          uint64_t revision)
{
    struct service *service = context;
    const struct waiter *waiter = waiters_find(&service->responder.waiters, request_id);
    // etcd's Snapshot call reports its own backups, with PERMIT_BACKUP_SENT.
    if (waiter != nullptr && !waiter->identity.is_etcd && part->data.bytes > 0 &&
        part->offset + part->data.bytes == part->bytes) {
        peer_reports_note_backup(&service->peer_reports);
    }
    return backups_take_part(&service->backups, request_id, part, revision);
}

static void change_judged(void *context, const struct paxos_change *change)
{
    member_changes_take_verdict(&((struct service *)context)->changes, change);
}

/* Peers' reports, samples and queries of `top` share one message; the id tells them apart. */
static void note_received(void *context, const struct peer_note *note)
{
    struct service *service = context;
    if (note->is_answer && note->id == PEER_REPORTS_NOTE_ID) {
        peer_reports_receive(&service->peer_reports, note);
    } else if (note->is_answer && note->id >= ACTIVITY_NOTE_FURTHER) {
        activity_receive(&service->activity, note);
        if (note->id == ACTIVITY_NOTE_FIRST) {
            dispatch_share_activity(service, ACTIVITY_NOTE_FURTHER);
        }
    } else {
        top_and_brake_receive(&service->queries, note);
    }
}

/* ---- start and end ---- */

/*
 * Links the parts that check callers. Each gets pointers, because none may see the whole service.
 */
static void connect_access(struct service *service)
{
    struct replica *replica = service->replica;
    struct responder *responder = &service->responder;
    struct barrier *barrier = &service->barrier;
    service->callers.replica = replica;
    service->callers.settings = &service->settings;
    service->callers.storage = &service->storage;
    service->callers.clock.replica = replica;
    service->callers.clock.callbacks = &responder->callbacks;
    login_tokens_init(&service->callers.logins, replica, &service->callers.clock,
                      service->settings.login_ttl_s);
    service->logins = (struct logins){.replica = replica,
                                      .settings = &service->settings,
                                      .responder = responder,
                                      .barrier = barrier,
                                      .writes = &service->writes,
                                      .on_own = password_callers_settle,
                                      .own_context = &service->passwords};
    service->passwords.logins = &service->logins;
    service->passwords.postponed = &service->postponed;
    service->audit.replica = replica;
    service->audit.settings = &service->settings;
    service->audit.storage = &service->storage;
    service->audit.callbacks = &responder->callbacks;
    service->authorizer.replica = replica;
    service->authorizer.settings = &service->settings;
    service->authorizer.responder = responder;
    service->authorizer.barrier = barrier;
    service->authorizer.postponed = &service->postponed;
    service->authorizer.callers = &service->callers;
    service->authorizer.audit = &service->audit;
    service->authorizer.storage = &service->storage;
}

static void connect_parts(struct service *service)
{
    struct replica *replica = service->replica;
    struct responder *responder = &service->responder;
    struct long_polls *polls = &service->polls;
    struct barrier *barrier = &service->barrier;
    long_polls_init(polls, replica, &responder->waiters);
    *barrier = (struct barrier){.replica = replica, .responder = responder};
    service->reads = (struct read_path){.replica = replica,
                                        .responder = responder,
                                        .polls = polls,
                                        .barrier = barrier,
                                        .writes = &service->writes,
                                        .storage = &service->storage,
                                        .work = replica_turn_work(replica)};
    service->reads.pins = &service->pins;
    service->reads.times.replica = replica;
    responder->misses.timeline = &service->reads.times.timeline;
    service->reads.times.wall_us =
        service->settings.records_times ? responder->callbacks.wall_us : nullptr;
    service->pins = (struct revision_pins){.replica = replica, .responder = responder};
    service->writes = (struct write_path){.replica = replica,
                                          .responder = responder,
                                          .polls = polls,
                                          .barrier = barrier};
    service->writes.failure.storage = &service->storage;
    service->writes.pacer.responder = responder;
    queue_positions_init(&service->writes.positions);
    lock_undo_init(&service->undo, &service->writes);
    service->orders = (struct orders){replica, responder, &service->postponed};
    service->handovers = (struct handovers){.replica = replica, .responder = responder};
    service->changes =
        (struct member_changes){.replica = replica, .responder = responder};
    service->backups =
        (struct backups){.replica = replica, .responder = responder, .barrier = barrier};
    watches_init(&service->watches, responder);
    service->watches.postponed = &service->postponed;
    service->watches.etcd_sync_ms = service->settings.progress_interval_ms;
    service->admission = (struct watch_admission){.replica = replica,
                                                  .responder = responder,
                                                  .barrier = barrier,
                                                  .watches = &service->watches};
    connect_access(service);
    service->announcer = (struct announcer){.replica = replica,
                                            .settings = &service->settings,
                                            .writes = &service->writes};
    service->etcd_admission = (struct etcd_admission){.replica = replica,
                                                      .settings = &service->settings,
                                                      .responder = responder,
                                                      .barrier = barrier,
                                                      .postponed = &service->postponed,
                                                      .announcer = &service->announcer,
                                                      .registrar = &service->registrar};
    service->registrar = (struct registrar){.replica = replica,
                                            .settings = &service->settings,
                                            .writes = &service->writes};
    subscriptions_init(&responder->index.names);
    postponed_init(&service->postponed, &responder->index);
    service->postponed.callers = &service->callers;
    service->revocation =
        (struct revocation){.responder = responder, .watches = &service->watches};
}

struct service *service_new(struct replica *replica,
                            const struct service_settings *settings,
                            const struct service_callbacks *callbacks)
{
    const struct replica_settings *limits = replica_settings_of(replica);
    struct service *service = alloc_zeroed(1, sizeof *service);
    service->replica = replica;
    service->settings = *settings;
    service->responder = (struct responder){.replica = replica,
                                            .polls = &service->polls,
                                            .callers = &service->callers,
                                            .audit = &service->audit,
                                            .callbacks = *callbacks};
    waiters_init(&service->responder.waiters, limits->requests_waiting_max,
                 limits->request_bytes_waiting_max);
    // After a disk rollback, a boot number can repeat (G3). Random request ids prevent commands of
    // the earlier run from completing requests of this one.
    service->responder.waiters.last_id = limits->core.nonce >> 2;
    usage_init(&service->responder.usage, &service->callers);
    service->expiries.replica = replica;
    service->expiries.callbacks = &service->responder.callbacks;
    service->brakes.replica = replica;
    service->brakes.usage = &service->responder.usage;
    service->brakes.callbacks = &service->responder.callbacks;
    service->queries.responder = &service->responder;
    service->queries.brakes = &service->brakes;
    service->queries.queues = &service->polls.queues;
    service->queries.last_ids[0] = service->queries.last_ids[1] =
        service->responder.waiters.last_id;
    service->peer_reports.replica = replica;
    service->peer_reports.settings = &service->settings;
    service->peer_reports.wall_us = callbacks->wall_us;
    service->peer_reports.clock = &service->callers.clock;
    service->activity =
        (struct activity){.replica = replica, .settings = &service->settings};
    connect_parts(service);
    const struct replica_observer observer = {
        .context = service,
        .key_changed = key_changed,
        .command_applied = command_applied,
        .leader_applied = leader_applied,
        .write_refused = write_refused,
        .advanced = advanced,
        .snapshot_read = snapshot_read,
        .change_judged = change_judged,
        .note_received = note_received,
    };
    replica_observe(replica, &observer);
    return service;
}

static void drop_response(void *context, uint64_t client, struct response *response)
{
    (void)context;
    (void)client;
    (void)response;
}

void service_destroy(struct service **service_slot)
{
    struct service *service = *service_slot;
    if (service == nullptr) {
        return;
    }
    // The fronts are closed by now, so the requests end without a response or an audit line.
    service->responder.callbacks.respond = drop_response;
    service->responder.callbacks.audit = nullptr;
    endings_stop_all(service);
    waiters_fini(&service->responder.waiters);
    charges_fini(&service->responder.charges);
    free(service->logins.queue);
    password_callers_fini(&service->passwords);
    login_tokens_fini(&service->callers.logins);
    lock_undo_fini(&service->undo);
    revision_pins_fini(&service->pins);
    audit_fini(&service->audit);
    activity_fini(&service->activity);
    long_polls_fini(&service->polls);
    watches_fini(&service->watches);
    subscriptions_fini(&service->responder.index.names);
    usage_fini(&service->responder.usage);
    queue_positions_fini(&service->writes.positions);
    buffer_fini(&service->writes.failure.found);
    buffer_fini(&service->writes.failure.results);
    buffer_fini(&service->reads.memory.page);
    timeline_fini(&service->reads.times.timeline);
    free(service);
    *service_slot = nullptr;
}

/* ---- credentials ---- */

void service_set_roots(struct service *service,
                       const struct token_digests *roots,
                       uint32_t count)
{
    callers_set_roots(&service->callers, roots, count);
    login_tokens_set_secrets(&service->callers.logins, roots, count);
}

void service_on_password(struct service *service,
                         const struct password_job *job,
                         uint64_t now_ms)
{
    replica_set_time(service->replica, now_ms);
    if (replica_halt(service->replica) == PAXOS_HALT_NONE) {
        logins_take_job(&service->logins, job);
    }
}

enum service_verdict
service_identify(struct service *service, const struct caller *caller, uint64_t *barrier)
{
    struct identity identity;
    const struct user *user = callers_find(&service->callers, caller, &identity);
    if (user != nullptr) { // an open node would give it all rights (B3)
        bool is_limited = !user->is_admin && service->settings.security == SERVICE_OPEN;
        return is_limited ? SERVICE_UNKNOWN : SERVICE_KNOWN;
    }
    if (callers_find_lapse(&service->callers, caller) != nullptr) {
        return SERVICE_KNOWN; // a refused handshake could not say why (U16, U18)
    }
    if (barrier == nullptr) {
        return SERVICE_UNKNOWN;
    }
    if (*barrier == 0) {
        *barrier = barrier_want(&service->barrier);
    }
    return barrier_has_passed(&service->barrier, *barrier) ? SERVICE_UNKNOWN
                                                           : SERVICE_UNDECIDED;
}

/* ---- a turn ---- */

void service_on_tick(struct service *service, uint64_t now_ms)
{
    replica_on_tick(service->replica, now_ms);
    endings_expire(service, now_ms);
}

static void refuse_held(struct responder *responder, enum cs_status status)
{
    for (uint32_t i = 0; i < responder->waiters.used; i++) {
        struct waiter *waiter = &responder->waiters.table[i];
        if (waiter->state == WAITER_HELD) {
            responder_finish_error(responder, waiter, status);
        }
    }
}

/*
 * Continues the long polls whose keys have changed in this turn. A node that has long lacked a
 * quorum would see no change, so it refuses them all and their clients move on.
 */
static void serve_woken(struct service *service)
{
    const struct long_polls *polls = &service->polls;
    struct waiter *waiter = nullptr;
    enum cs_status refusal = replica_refusal(service->replica, LONG_POLLS_NO_QUORUM_MS);
    if (long_polls_has_held(polls) && refusal != CS_OK) {
        refuse_held(&service->responder, refusal);
    }
    write_path_refuse_returned(&service->writes);
    while ((waiter = polls->woken.first) != nullptr) {
        waiter_list_remove(waiter);
        if (waiter->item != nullptr) { // a retry: it gets the stored response (K5)
            write_path_retry(&service->writes, waiter);
        } else {
            read_path_serve(&service->reads, waiter);
        }
    }
    write_path_serve_queues(&service->writes);
}

/* False while long polls and watches have seen only some of the revision's deletions (Q2). */
static bool is_revision_complete(const struct replica *replica)
{
    return kv_is_complete(replica_state(replica));
}

/* A removal is no crash: each client learns at once that it must use another node. */
static void maybe_take_leave(struct service *service)
{
    if (replica_halt(service->replica) == PAXOS_HALT_REMOVED) {
        member_changes_note_removed(&service->changes);
        endings_stop_all(service);
    }
}

/* Background work yields to requests, but a snapshot not to the backups that wait for it. */
static bool is_busy(const struct service *service)
{
    return service->responder.waiters.count > service->backups.new.count;
}

void service_flush(struct service *service, uint64_t now_ms)
{
    struct replica *replica = service->replica;
    waiters_count_memory(&service->responder.waiters);
    revision_pins_flush(&service->pins, now_ms);
    if (!replica_flush_slots(replica, now_ms)) {
        maybe_take_leave(service);
        return;
    }
    history_misses_sample(&service->responder.misses, replica);
    revocation_flush(&service->revocation);
    slow_log_flush(&service->responder.slow, &service->responder.usage,
                   &service->responder.callbacks, now_ms);
    brakes_flush(&service->brakes);
    usage_flush(&service->responder.usage, now_ms);
    audit_flush(&service->audit, now_ms);
    read_path_resume(&service->reads);
    announcer_flush(&service->announcer);
    token_uses_flush(&service->callers, &service->writes);
    etcd_admission_flush(&service->etcd_admission);
    registrar_flush(&service->registrar,
                    etcd_admission_is_current(&service->etcd_admission));
    dispatch_serve_postponed(service, replica_now_ms(replica));
    serve_passed(service);
    logins_flush(&service->logins);
    admission_flush(&service->admission);
    timekeeper_sample(&service->reads.times);
    // Reads first: the Accepts of the writes then carry their barrier to the followers.
    barrier_flush(&service->barrier);
    backups_flush(&service->backups);
    if (is_revision_complete(replica)) {
        expiry_log_flush(&service->expiries);
        serve_woken(service);
    }
    lock_undo_flush(&service->undo);
    pacer_flush(&service->writes.pacer);
    replica_flush_writes(replica);
    handover_flush(&service->handovers);
    member_changes_flush(&service->changes);
    replica_flush_background(replica, is_busy(service));
    if (peer_reports_is_due(&service->peer_reports)) {
        dispatch_report_to_peers(service);
    }
    if (is_revision_complete(replica)) {
        watches_flush(&service->watches);
        large_revisions_flush(&service->watches);
    }
}

uint64_t service_next_tick_ms(const struct service *service)
{
    const struct waiters *waiters = &service->responder.waiters;
    uint64_t now_ms = replica_now_ms(service->replica);
    if (service->writes.deletions.waiting.first != nullptr ||
        read_path_has_work(&service->reads) ||
        revocation_has_work(&service->revocation) || dispatch_has_work(service)) {
        return now_ms;
    }
    uint64_t next_ms = replica_next_tick_ms(service->replica, is_busy(service));
    if (service->reads.ready.has_waiters || service->writes.pacer.lanes.has_waiters ||
        service->postponed.lists[POSTPONED_FOR_ORDER].count > 0) {
        next_ms = smaller(next_ms,
                          now_ms + 1); // neither a front nor the log reports its progress
    }
    next_ms = smaller(next_ms, watches_next_ms(&service->watches));
    next_ms = smaller(next_ms, admission_next_ms(&service->admission));
    const struct wait_entry *first = wait_index_next(&service->responder.index, nullptr);
    next_ms = smaller(next_ms, first != nullptr ? first->deadline_ms.number : UINT64_MAX);
    next_ms = smaller(next_ms, logins_next_ms(&service->logins));
    next_ms = smaller(next_ms, announcer_next_ms(&service->announcer));
    next_ms = smaller(next_ms, token_uses_next_ms(&service->callers));
    next_ms = smaller(next_ms, revocation_next_ms(&service->revocation));
    next_ms = smaller(next_ms, registrar_next_ms(&service->registrar));
    next_ms = smaller(next_ms, member_changes_next_ms(&service->changes));
    next_ms = smaller(next_ms, peer_reports_next_ms(&service->peer_reports));
    next_ms = smaller(next_ms, barrier_next_ms(&service->barrier));
    next_ms = smaller(next_ms, lock_undo_next_ms(&service->undo));
    next_ms = smaller(next_ms, long_polls_next_ms(&service->polls));
    next_ms = smaller(next_ms, waiters_next_deadline(waiters));
    uint64_t refuse_ms =
        replica_liveness_of(service->replica)->quorum_ms + QUORUM_PATIENCE_MS;
    return waiters->count > 0 && refuse_ms > now_ms ? smaller(next_ms, refuse_ms)
                                                    : next_ms;
}

bool service_is_catching_up(const struct service *service)
{
    return etcd_admission_is_catching_up(&service->etcd_admission);
}

/* A ready node may still postpone etcd's requests, so the log line for that API waits for more. */
bool service_serves_etcd(const struct service *service)
{
    return health_is_ready(service->replica) &&
           etcd_admission_serves(&service->etcd_admission) &&
           !service_is_catching_up(service);
}

cs_slot service_shown_slot(const struct service *service)
{
    return etcd_admission_is_current(&service->etcd_admission)
               ? replica_newest_slot(service->replica)
               : service->settings.shown_slot;
}

/* The service has no disk, so the node loads and saves this table of times and revisions. */
struct timeline *service_timeline(struct service *service)
{
    return &service->reads.times.timeline;
}

void service_stop(struct service *service, uint64_t now_ms)
{
    refuse_held(&service->responder, CS_STOPPING); // clients can retry on another node
    endings_stop(service, WAIT_TOP_QUERY);
    admission_stop(&service->admission);
    endings_stop(service, WAIT_LOGIN);
    replica_stop(service->replica, now_ms);
    if (replica_received(service->replica)->slot != 0) {
        // The node applies nothing more before it restarts.
        endings_expire(service, UINT64_MAX);
    }
}

bool service_is_drained(const struct service *service)
{
    const struct replica *replica = service->replica;
    const struct paxos_view *view = replica_view(replica);
    bool is_alone = true; // a peer that has stopped still counts as heard for some rounds
    MEMBER_SET_FOREACH(member, view->heard_mask & view->peers)
    {
        is_alone &= !paxos_member_of(replica_core(replica), member).is_answering;
    }
    return service->responder.waiters.count == 0 && service->watches.count == 0 &&
           postponed_next(&service->postponed, nullptr) == nullptr &&
           service->undo.count == 0 && (!replica_is_candidate(replica) || is_alone);
}
