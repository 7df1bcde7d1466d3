/* dispatch.c - the way of a new request: postponed, checked, and passed on by its kind. */
#include "base/text.h"
#include "engine/kv/auth/accounts.h"
#include "engine/paxos/member.h"
#include "engine/service/members/unavailability.h"
#include "engine/service/pending/cluster.h"
#include "engine/service/reports/etcd_metrics.h"
#include "engine/service/reports/health.h"
#include "engine/service/reports/warning_kinds.h"
#include "engine/service/state.h"

/*
 * Gathers the figures that the node keeps outside the service, and adds the service's own. Only
 * etcd's clients list again after a miss in the history, so only a node with that API warns of one.
 */
static void describe(const struct service *service, struct security_stats *out)
{
    const struct service_callbacks *callbacks = &service->responder.callbacks;
    if (callbacks->describe != nullptr) {
        callbacks->describe(callbacks->context, out);
    }
    const struct history_misses *misses = &service->responder.misses;
    struct error *history = &out->warnings[NODE_STATS_WARNING_HISTORY];
    if (view_of_text(service->settings.etcd_url).bytes > 0) {
        history_misses_warn(misses, service->replica, history);
    }
    if (history->text[0] != '\0' && !out->hides_users) {
        history_writers_add_heaviest(&misses->writers, history);
    }
    out->usage = &service->responder.usage;
    out->too_old_peers = peer_reports_find_too_old(&service->peer_reports);
    out->cut_peers = peer_reports_find_cut(
        &service->peer_reports, replica_settings_of(service->replica)->core.member_index);
}

/* Appends this node's own warnings, which the log and the peers both get. */
static void collect_warnings(const struct service *service, struct cs_buffer *out)
{
    struct security_stats stats = {};
    describe(service, &stats);
    (void)warnings_collect(service->replica, &service->settings, &stats, out);
}

/* For the log. A wrong clock shows only beside the peers' reports, so it is added separately. */
void service_collect_warnings(const struct service *service, struct cs_buffer *out)
{
    struct overview overview;
    struct error clocks;
    collect_warnings(service, out);
    overview_take(&service->peer_reports, (struct cs_view){}, true, &overview);
    if (overview_explain_clocks(&overview, &clocks)) {
        buffer_append(out, "clock", sizeof "clock");
        buffer_append(out, clocks.text, strlen(clocks.text) + 1);
    }
}

/*
 * Sends this node's warnings to its peers, so that any node can show the whole cluster. Also notes
 * whether its clock differs from theirs, because reads at a time depend on that clock.
 */
void dispatch_report_to_peers(struct service *service)
{
    struct cs_buffer warnings = {};
    collect_warnings(service, &warnings);
    peer_reports_send(&service->peer_reports, view_of_buffer(&warnings));
    buffer_fini(&warnings);
    struct overview overview;
    overview_take(&service->peer_reports, (struct cs_view){}, true, &overview);
    service->reads.times.is_out_of_sync = mask_has(
        overview.out_of_sync, replica_settings_of(service->replica)->core.member_index);
}

/* Any caller of any member may get the sample, so its warnings name no user. */
void dispatch_share_activity(struct service *service, uint64_t note_id)
{
    if (!activity_is_due(&service->activity)) {
        return;
    }
    struct security_stats stats = {.hides_users = true};
    struct cs_buffer warnings = {};
    struct overview overview;
    describe(service, &stats);
    (void)warnings_collect(service->replica, &service->settings, &stats, &warnings);
    overview_take(&service->peer_reports, view_of_buffer(&warnings), false, &overview);
    activity_share(&service->activity, &overview, view_of_buffer(&warnings), note_id);
    buffer_fini(&warnings);
}

/*
 * Names the likeliest cause in the log line of a warning, so that an operator knows whom to brake:
 * the caller with the most watches if memory or files run out, the busiest if a table fills.
 */
void service_blame(const struct service *service,
                   const char *warning,
                   struct cs_buffer *out)
{
    bool is_held = warning_kinds_has("memory open_files ", view_of_text(warning));
    bool is_written =
        warning_kinds_has("quota nospace idempotency ", view_of_text(warning));
    const struct usage_row *row = usage_find_most(
        &service->responder.usage, is_held ? usage_by_watches : usage_by_work);
    if ((is_held || is_written) && row->is_used) {
        text_append(out, is_held ? " holds_most=" : " busiest=");
        audit_quote(out, view_of_text(usage_caller_of(row).text));
    }
}

/*
 * Responds to status, metrics and the like from this node's own state, so they work without a
 * quorum. Only the reports for monitors pay for collecting the warnings.
 */
static void serve_local(struct service *service,
                        const struct requester *from,
                        const struct request *request)
{
    struct security_stats stats = {};
    const struct user *user = callers_user_of(&service->callers, &from->identity);
    struct cs_buffer warnings = {};
    uint32_t warning_count = 0;
    struct overview overview = {};
    if (op_row_of(request->command.op.number)->right == NEEDS_MONITOR) {
        stats.hides_users = user == nullptr;
        describe(service, &stats);
        warning_count =
            warnings_collect(service->replica, &service->settings, &stats, &warnings);
        overview_take(&service->peer_reports, view_of_buffer(&warnings), user != nullptr,
                      &overview);
    }
    const struct status_facts facts = {
        .misses = &service->responder.misses,
        .replica = service->replica,
        .settings = &service->settings,
        .stats = &stats,
        .callers = &service->callers,
        .user = user,
        .overview = &overview,
        .warnings = view_of_buffer(&warnings),
        .warning_count = warning_count,
        .brakes = service->brakes.count,
        .requests_waiting = service->responder.waiters.count,
        .watches = service->watches.count,
        .anonymous_open =
            service->responder.waiters.anonymous_count + service->watches.anonymous_count,
        .reads_answered = service->reads.answered_count,
        .requests_refused = service->responder.refused_count,
        .writes_pending = replica_count_pending(service->replica),
        .writes_failed = service->responder.failed_write_count,
    };
    if (request->command.op.number == OP_PERMIT &&
        request->command.op.amount == PERMIT_BACKUP_SENT &&
        (user == nullptr || user->is_admin)) {
        peer_reports_note_backup(&service->peer_reports);
    }
    struct cs_buffer text = {};
    enum cs_status status = CS_OK;
    if (request->caller.asks_name) {
        const struct cs_view name = callers_identify(user, &request->caller).name;
        buffer_append(&text, name.data, name.bytes);
    } else if (request->command.op.number == OP_METRICS && request->is_etcd) {
        etcd_metrics_write(&facts, &text);
    } else if (request->command.op.number == OP_ACTIVITY) {
        dispatch_share_activity(service, ACTIVITY_NOTE_FIRST);
        activity_write(&service->activity, &overview, &text);
    } else {
        status = status_write(&facts, request->command.op.number, &text);
    }
    struct response response = response_of(status, view_of_buffer(&text));
    responder_send(&service->responder, from, &response);
    buffer_fini(&text);
    buffer_fini(&warnings);
}

static void serve_cluster(struct service *service, const struct requester *from)
{
    struct cs_buffer report = {};
    cluster_write_report(service->replica, from->identity.visibility,
                         etcd_admission_serves(&service->etcd_admission), &report);
    responder_send_public(&service->responder, from, CS_OK, view_of_buffer(&report));
    buffer_fini(&report);
}

/*
 * An order is given when no quorum can confirm a token or a password, so only the secret counts.
 * Without one, the users of a backup that is being restored have no say before its cluster starts.
 */
static void serve_bootstrap(struct service *service,
                            const struct requester *from,
                            const struct operation *op)
{
    const struct service_callbacks *callbacks = &service->responder.callbacks;
    bool is_root = from->identity.root != 0;
    if (callbacks->bootstrap == nullptr ||
        (!is_root && service->settings.security == SERVICE_SECURE)) {
        responder_refuse_text(
            &service->responder, from, CS_FORBIDDEN,
            "consens bootstrap needs the cluster's secret, not a token. "
            "Pass --config or --secret, and unset CONSENS_TOKEN");
        return;
    }
    const struct bootstrap_call call = {
        op->key, op->value, is_root,
        .may_order = is_root || !kv_auth_is_enabled(replica_state(service->replica)) ||
                     paxos_config_of(replica_core(service->replica))->started == 0};
    struct cs_buffer text = {};
    enum cs_status status = callbacks->bootstrap(callbacks->context, &call, &text);
    responder_send_public(&service->responder, from, status, view_of_buffer(&text));
    buffer_fini(&text);
}

static void dispatch(struct service *service,
                     const struct requester *from,
                     const struct request *request)
{
    switch (op_row_of(request->command.op.number)->kind) {
    case OP_IS_WRITE:
        if (read_path_takes_txn(&service->reads, request)) {
            read_path_add(&service->reads, from, request);
        } else if (request->command.op.number == OP_AUTH_CHANGE) {
            logins_add_change(&service->logins, from, request);
        } else if (request->caller.undo_step == UNDO_NOTE) {
            lock_undo_add_write(&service->undo, from, request);
        } else {
            (void)write_path_add(&service->writes, from, request);
        }
        return;
    case OP_IS_READ:
        if (request->command.op.number == OP_LOGIN) {
            logins_add(&service->logins, from, request);
        } else {
            read_path_add(&service->reads, from, request);
        }
        return;
    case OP_IS_LOCAL:
        if (request->command.op.number == OP_CLUSTER) {
            serve_cluster(service, from);
        } else if (request->command.op.number == OP_BOOTSTRAP) {
            serve_bootstrap(service, from, &request->command.op);
        } else if (request->command.op.number == OP_CALLERS ||
                   request->command.op.number == OP_BRAKE ||
                   request->command.op.number == OP_WAITERS) {
            top_and_brake_add(&service->queries, from, request);
        } else {
            serve_local(service, from, request);
        }
        return;
    case OP_IS_ORDER:
        if (op_changes_members(request->command.op.number)) {
            member_changes_add(&service->changes, from, request);
        } else {
            handover_add(&service->handovers, from, request);
        }
        return;
    case OP_IS_FILE:
        backups_add(&service->backups, from, request);
        return;
    case OP_IS_WATCH:
        admission_add(&service->admission, from, request);
        return;
    case OP_IS_END:
        return; // service_on_request() takes a cancel before any check
    }
}

/*
 * Refuses the request with 429 if an operator has limited its caller's rate. Its key is still
 * sampled, so that `top` shows what a braked caller keeps asking for.
 */
static bool passes_brakes(struct service *service,
                          const struct requester *from,
                          const struct request *request)
{
    struct error why;
    bool passes = brakes_admit(&service->brakes, &from->identity, request, &why);
    if (!passes) {
        usage_offer(&service->responder.usage, &from->identity, &request->command,
                    &(struct response){});
        responder_refuse_text(&service->responder, from, CS_OVERLOADED, why.text);
    }
    return passes;
}

/* The only way to dispatch(). */
static void check_and_serve(struct service *service,
                            uint64_t client,
                            struct request *request,
                            enum attempt attempt)
{
    struct requester from = requester_of(&service->settings, client, request);
    orders_choose_way(&service->orders, request);
    if (!authorizer_can_check(&service->authorizer, &from, request, attempt) ||
        (request->caller.kind == CREDENTIAL_PASSWORD &&
         !password_callers_replace(&service->passwords, client, request)) ||
        !authorizer_check(&service->authorizer, &from, request, attempt) ||
        !orders_admit(&service->orders, &from, request)) {
        return;
    }
    from.identity.row =
        usage_add_request(&service->responder.usage, &from.identity, request);
    from.identity.is_etcd = request->is_etcd;
    from.identity.awaits_leader = etcd_admission_awaits_leader(request);
    request->command.is_patient = request->wait_ms > 0;
    uint32_t obstacles = unavailability_of_request(service->replica, request);
    if (request->command.op.number == OP_ANNOUNCE) {
        responder_refuse_text(
            &service->responder, &from, CS_FORBIDDEN,
            "only a node announces its URL: change its setting etcd instead");
    } else if (request->command.op.number == OP_MEMBER_ENTRY &&
               (!request->is_etcd || audit_is_order(&request->command.op))) {
        responder_refuse_text(
            &service->responder, &from, CS_FORBIDDEN,
            "only etcd's API changes the member table: use etcdctl member");
    } else if (obstacles != 0) {
        responder_refuse(&service->responder, &from, unavailability_status(obstacles));
    } else if (service->brakes.count == 0 || passes_brakes(service, &from, request)) {
        dispatch(service, &from, request);
    }
}

void service_on_request(struct service *service,
                        uint64_t client,
                        struct request *request,
                        uint64_t now_ms)
{
    replica_set_time(service->replica, now_ms);
    if (replica_halt(service->replica) == PAXOS_HALT_REMOVED &&
        request->command.op.number != OP_CANCEL) {
        const struct requester from = requester_of(&service->settings, client, request);
        responder_refuse(&service->responder, &from, CS_STOPPING);
    }
    if (replica_halt(service->replica) != PAXOS_HALT_NONE) {
        return; // the process is about to exit, which the client will notice
    }
    if (request->caller.scan.id != 0 &&
        revision_pins_note(&service->pins, client, request)) {
        return;
    }
    if (request->caller.undo_step >= UNDO_KEEP) {
        lock_undo_decide(&service->undo, client, request);
    } else if (request->command.op.number == OP_CANCEL) {
        const struct request_name name = {client, request->ticket};
        struct wait_entry *entry = wait_index_find(&service->responder.index, name);
        if (entry != nullptr) {
            endings_end(service, entry, ENDING_CANCEL);
        }
    } else if (!request->is_etcd ||
               etcd_admission_check(&service->etcd_admission, client, request)) {
        check_and_serve(service, client, request, ATTEMPT_FIRST);
    }
}

/* ---- postponed requests ---- */

/* Asks the part that postponed the request. False: it waits on. Otherwise CS_OK lets it go on. */
static bool judge(const struct service *service,
                  const struct postponed_request *copy,
                  enum cs_status *out_status)
{
    if (copy->reason == POSTPONED_FOR_PASSWORD) {
        *out_status = copy->login.status;
        return copy->login.is_over;
    }
    if (copy->reason == POSTPONED_FOR_ORDER) {
        return orders_judge(&service->orders, copy);
    }
    return copy->reason == POSTPONED_FOR_ETCD
               ? etcd_admission_judge(&service->etcd_admission, copy, out_status)
               : authorizer_judge(&service->authorizer, copy, out_status);
}

void dispatch_serve_postponed(struct service *service, uint64_t now_ms)
{
    struct postponed_request *next = postponed_next(&service->postponed, nullptr);
    while (next != nullptr) {
        struct postponed_request *copy = next;
        enum cs_status status = CS_OK;
        next = postponed_next(&service->postponed, copy);
        if (!judge(service, copy, &status)) {
            continue;
        }
        if (status != CS_OK) {
            endings_refuse_postponed(service, copy, status);
        } else if (now_ms - copy->arrival_ms >= copy->request.timeout_ms) {
            endings_end(service, &copy->entry, ENDING_DEADLINE);
        } else if (request_needs_client(&copy->request) &&
                   responder_has_lost(&service->responder, copy->client,
                                      copy->request.descriptor)) {
            endings_end(service, &copy->entry, ENDING_CANCEL);
        } else {
            copy->request.timeout_ms -= now_ms - copy->arrival_ms;
            check_and_serve(service, copy->client, &copy->request,
                            authorizer_attempt_of(&service->authorizer, copy));
            postponed_remove(&service->postponed, copy);
        }
    }
}

/* Keeps the engine from sleeping while a postponed request could be served or refused. */
bool dispatch_has_work(const struct service *service)
{
    const struct postponed_request *copy = postponed_next(&service->postponed, nullptr);
    enum cs_status status = CS_OK;
    while (copy != nullptr && !judge(service, copy, &status)) {
        copy = postponed_next(&service->postponed, copy);
    }
    return copy != nullptr;
}
