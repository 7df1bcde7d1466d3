/*
 * cluster.c - the Cluster service, and most of Maintenance. A call checks its caller, fetches the
 * engine's report on the node and the members, and passes that to its `finish` function. MemberAdd
 * only makes a reservation, which becomes a member when the new node joins.
 */
#include "protocol/wire/cluster.h"

#include "base/check.h"
#include "base/entropy.h"
#include "base/extremes.h"
#include "etcd/api/handlers.h"
#include "etcd/api/member_urls.h"
#include "protocol/wire/member_entry.h"

struct query {       // the state of a call that needs the node's report
    bool needs_root; // although its method does not
    const ProtobufCMessage *request;
    void (*finish)(struct etcd_call *call, const struct cluster_report *report);
    // Of MemberRemove and MemberPromote
    struct cluster_report *after; // the members that the change leads to
    struct member_entry entry;    // of MemberAdd
};

struct member_query {   // the state of a call that returns the members
    struct query query; // must come first
    struct local_address local;
};

/* Records the address by which the client came: it decides which members' URLs it can reach. */
static void note_local_address(struct etcd_call *call, const struct etcd_caller *caller)
{
    ((struct member_query *)call->state)->local =
        local_address_find(caller->authority, caller->default_port, caller->descriptor);
}

static void
take_report(struct etcd_call *call, void *context, const struct response *response)
{
    const struct query *query = context;
    struct cluster_report report;
    if (call_check(call, response)) {
        bool is_unpacked = cluster_report_unpack(response->result.value, &report);
        CHECK(is_unpacked);
        query->finish(call, &report);
    }
}

static void ask_report(struct etcd_call *call)
{
    struct request request = {.command.op.number = OP_CLUSTER};
    (void)call_ask(call, &request, take_report, call->state);
}

static void
take_caller(struct etcd_call *call, void *context, const struct response *response)
{
    (void)context;
    if (call_check(call, response)) {
        ask_report(call);
    }
}

/* The report itself needs no credential, so `permit` checks that first. */
static void begin(struct etcd_call *call, struct query query)
{
    *(struct query *)call->state = query;
    if (call->method->is_public) {
        ask_report(call);
        return;
    }
    struct request request = {
        .command.op = {.number = OP_PERMIT,
                       .amount = call->method->needs_root || query.needs_root}};
    (void)call_ask(call, &request, take_caller, nullptr);
}

static char *copy_text(struct etcd_call *call, struct cs_view text)
{
    return (char *)arena_copy(&call->arena, text);
}

/* NULL: no member has this id. */
static const struct cluster_member *find_member(const struct cluster_report *report,
                                                uint64_t id)
{
    for (uint32_t i = 0; i < report->member_count; i++) {
        if (report->members[i].id == id) {
            return &report->members[i];
        }
    }
    return nullptr;
}

/* ---- MemberList ---- */

static void finish_members(struct etcd_call *call, const struct cluster_report *report)
{
    const struct member_query *query = call->state;
    Pb__Member *members[CLUSTER_MEMBERS_MAX];
    Pb__MembersResponse reply = PB__MEMBERS_RESPONSE__INIT;
    member_urls_list(call, &query->local, report, members);
    call->header.revision = 0; // as in etcd
    reply.header = &call->header;
    reply.members = members;
    reply.n_members = report->member_count;
    call_reply(call, &reply.base);
}

/* The list is public, so a bad credential only makes it a local one. */
static void
take_barrier(struct etcd_call *call, void *context, const struct response *response)
{
    (void)context;
    if (response->result.status == CS_UNAUTHORIZED || call_check(call, response)) {
        begin(call, (struct query){.finish = finish_members});
    }
}

/*
 * A linearizable list follows a read that any user may make, and that finds nothing. Strangers get
 * the local list, because they must not occupy the places of waiting requests.
 */
static void receive_members(struct etcd_call *call, const ProtobufCMessage *message)
{
    bool is_stranger = call->etcd->security == SETTINGS_SECURE &&
                       call->credential.kind == CREDENTIAL_NONE;
    if (((const Pb__MemberListRequest *)message)->linearizable && !is_stranger) {
        struct request read = {.command.op = {.number = OP_LEASES, .lease = UINT64_MAX}};
        (void)call_ask(call, &read, take_barrier, nullptr);
    } else {
        begin(call, (struct query){.finish = finish_members});
    }
}

const struct etcd_handler etcd_members_handler = {.state_bytes =
                                                      sizeof(struct member_query),
                                                  .open = note_local_address,
                                                  .receive = receive_members};

/* ---- changes of members ---- */

/* The member may just have been added through another node, so a barrier comes first. */
static void begin_change(struct etcd_call *call, struct query query)
{
    if (!call->etcd->settings->as_etcd.is_on) {
        begin(call, query);
        return;
    }
    struct request read = {.command.op = {.number = OP_LEASES, .lease = UINT64_MAX}};
    *(struct query *)call->state = query;
    (void)call_ask(call, &read, take_caller, nullptr);
}

static void ask_change(struct etcd_call *call,
                       const struct entry_change *change,
                       call_callback *callback)
{
    struct cs_buffer value = {};
    entry_change_pack(&value, change);
    struct request request = {
        .command.op = {.number = OP_MEMBER_ENTRY, .value = view_of_buffer(&value)}};
    (void)call_ask(call, &request, callback, call->state);
    buffer_fini(&value);
}

/* ---- MemberAdd and MemberUpdate ---- */

/* Maps a refused MemberAdd or MemberUpdate to etcd's error, or fetches the new member list. */
static void
take_entry(struct etcd_call *call, void *context, const struct response *response)
{
    (void)context;
    enum cs_status status = response->result.status;
    if (status == CS_NOT_FOUND) {
        call_end(call, FAILURE_NO_MEMBER);
    } else if (status == CS_PRECONDITION) {
        call_end(call, FAILURE_URL_EXISTS);
    } else if (status == CS_CHANGE_REFUSED) {
        call_end(call, FAILURE_MANY_LEARNERS);
    } else if (call_check(call, response)) {
        call->has_written = true;
        ask_report(call);
    }
}

static void finish_add(struct etcd_call *call, const struct cluster_report *report)
{
    const struct member_query *query = call->state;
    const struct cluster_member *added = find_member(report, query->query.entry.id);
    Pb__Member *members[CLUSTER_MEMBERS_MAX];
    Pb__MemberAddResponse reply = PB__MEMBER_ADD_RESPONSE__INIT;
    if (added == nullptr) { // another client has removed it already
        call_end(call, FAILURE_NO_MEMBER);
        return;
    }
    member_urls_list(call, &query->local, report, members);
    call->header.revision = 0;
    reply.header = &call->header;
    reply.member = members[added - report->members];
    reply.members = members;
    reply.n_members = report->member_count;
    call_reply(call, &reply.base);
}

static void add_member(struct etcd_call *call, const struct cluster_report *report)
{
    struct query *query = call->state;
    uint32_t setting = call->etcd->settings->as_etcd.learners_max;
    struct entry_change change = {.kind = ENTRY_RESERVE,
                                  .learners_max = setting > 0 ? setting : 1,
                                  .count = 1,
                                  .entries = {query->entry}};
    bool is_known = false;
    for (uint32_t i = 0; i < report->member_count; i++) {
        const struct cluster_member *member = &report->members[i];
        is_known =
            is_known || entry_urls_overlap(member->peer_urls.bytes > 0 ? member->peer_urls
                                                                       : member->peer,
                                           query->entry.peer_urls);
        // The state machine counts the reservations itself.
        if (member->is_learner && !member->is_reserved && change.learners_max > 0) {
            change.learners_max--;
        }
    }
    if (is_known) {
        call_end(call, FAILURE_URL_EXISTS);
    } else if (report->member_count >= PAXOS_MEMBERS_MAX) {
        call_fail(
            call, ETCD_FAILED_PRECONDITION,
            "consens: the cluster has %d members, which is the maximum: remove one first",
            PAXOS_MEMBERS_MAX);
    } else if (member_urls_check_security(call, query->entry.peer_urls)) {
        query->finish = finish_add;
        ask_change(call, &change, take_entry);
    }
}

static void receive_add(struct etcd_call *call, const ProtobufCMessage *message)
{
    const Pb__MemberAddRequest *request = (const Pb__MemberAddRequest *)message;
    // Positive for clients with signed numbers, and always of 16 hexadecimal digits.
    struct member_entry entry = {.id = entropy_draw_u64() >> 2 | UINT64_C(1) << 62,
                                 .is_learner = request->islearner};
    if (member_urls_join(call, request->peerurls, request->n_peerurls,
                         &entry.peer_urls)) {
        begin_change(call, (struct query){.finish = add_member, .entry = entry});
    }
}

static void receive_update(struct etcd_call *call, const ProtobufCMessage *message)
{
    const Pb__MemberUpdateRequest *request = (const Pb__MemberUpdateRequest *)message;
    struct entry_change change = {.kind = ENTRY_UPDATE,
                                  .count = 1,
                                  .entries = {{.id = request->id}}};
    if (member_urls_join(call, request->peerurls, request->n_peerurls,
                         &change.entries[0].peer_urls) &&
        call_pass(call, request->id == 0 ? FAILURE_NO_MEMBER : FAILURE_NONE)) {
        *(struct query *)call->state = (struct query){.finish = finish_members};
        ask_change(call, &change, take_entry);
    }
}

const struct etcd_handler etcd_member_add_handler = {.state_bytes =
                                                         sizeof(struct member_query),
                                                     .open = note_local_address,
                                                     .receive = receive_add};
const struct etcd_handler etcd_member_update_handler = {.state_bytes =
                                                            sizeof(struct member_query),
                                                        .open = note_local_address,
                                                        .receive = receive_update};

/* ---- MemberRemove and MemberPromote ---- */

/* Copies a text of the report, whose bytes last only as long as the engine's response. */
static struct cs_view keep(struct etcd_call *call, struct cs_view text)
{
    return view_of_text(copy_text(call, text));
}

/*
 * Builds the member list as it will be after the change. It is needed in advance, because a node
 * that has removed itself gives no further report.
 */
static struct cluster_report *predict(struct etcd_call *call,
                                      const struct cluster_report *report,
                                      const struct cluster_member *changed)
{
    struct cluster_report *after = arena_reserve(&call->arena, sizeof *after);
    after->member_count = 0;
    for (uint32_t i = 0; i < report->member_count; i++) {
        const struct cluster_member *member = &report->members[i];
        if (member != changed || call->method->action == OP_MEMBER_PROMOTE) {
            after->members[after->member_count++] = (struct cluster_member){
                .id = member->id,
                .is_unstarted = member->is_unstarted,
                .peer_urls = keep(call, member->peer_urls),
                .client_urls = keep(call, member->client_urls),
                .name = keep(call, member->name),
                .peer = keep(call, member->peer),
                .url = keep(call, member->url),
                .is_learner = member->is_learner && member != changed,
            };
        }
    }
    return after;
}

static void
take_change(struct etcd_call *call, void *context, const struct response *response)
{
    const struct query *query = context;
    enum cs_status status = response->result.status;
    if (status == CS_NOT_FOUND) {
        call_end(call, FAILURE_NO_MEMBER);
    } else if (status == CS_PRECONDITION) {
        ask_report(call); // the reservation has become a member meanwhile
    } else if (status == CS_CHANGE_REFUSED && call->method->action == OP_MEMBER_PROMOTE) {
        call_end(call, FAILURE_LEARNER_BEHIND); // clients retry after this one
    } else if (call_check(call, response)) {
        finish_members(call, query->after);
    }
}

static void change_member(struct etcd_call *call, const struct cluster_report *report)
{
    struct query *query = call->state;
    const struct cluster_member *member =
        find_member(report, ((const Pb__MemberRequest *)query->request)->id);
    if (member == nullptr) {
        call_end(call, FAILURE_NO_MEMBER);
    } else if (call->method->action == OP_MEMBER_PROMOTE && !member->is_learner) {
        call_end(call, FAILURE_NO_LEARNER);
    } else if (call->method->action == OP_MEMBER_PROMOTE && member->is_unstarted) {
        call_end(call, FAILURE_LEARNER_BEHIND);
    } else if (member->is_reserved) {
        query->after = predict(call, report, member);
        ask_change(call,
                   &(struct entry_change){.kind = ENTRY_CANCEL,
                                          .count = 1,
                                          .entries = {{.id = member->id}}},
                   take_change);
    } else {
        struct request request = {
            .command.op = {.number = call->method->action, .key = member->name}};
        query->after = predict(call, report, member);
        (void)call_ask(call, &request, take_change, query);
    }
}

static void receive_change(struct etcd_call *call, const ProtobufCMessage *message)
{
    begin_change(call, (struct query){.request = message, .finish = change_member});
}

const struct etcd_handler etcd_member_change_handler = {.state_bytes =
                                                            sizeof(struct member_query),
                                                        .open = note_local_address,
                                                        .receive = receive_change};

/* ---- Status ---- */

/* Returns the leader's member id, or 0 without a leader. The report has only its name. */
static uint64_t find_leader(const struct cluster_report *report)
{
    for (uint32_t i = 0; i < report->member_count && report->leader.bytes > 0; i++) {
        if (view_compare(report->members[i].name, report->leader) == 0) {
            return report->members[i].id;
        }
    }
    return 0;
}

static void finish_status(struct etcd_call *call, const struct cluster_report *report)
{
    char *errors[2];
    Pb__Empty no_downgrade = PB__EMPTY__INIT;
    Pb__StatusResponse reply;
    pb__status_response__init(&reply);
    reply.header = &call->header;
    reply.version = copy_text(call, view_of_text(ETCD_VERSION));
    reply.storageversion = copy_text(call, view_of_text(ETCD_CLUSTER_VERSION));
    reply.downgradeinfo = &no_downgrade;
    // etcdctl divides by the size, also if the store is empty or the caller may not see it.
    reply.dbsize = report->state_bytes > 0 ? (int64_t)report->state_bytes : 1;
    reply.dbsizeinuse = reply.dbsize;
    reply.dbsizequota = (int64_t)smaller(report->state_bytes_max, INT64_MAX);
    reply.leader = find_leader(report);
    reply.raftindex = report->decided;
    reply.raftappliedindex = report->applied;
    reply.raftterm = call->header.raft_term;
    reply.errors = errors;
    if (reply.leader == 0) {
        errors[reply.n_errors++] = copy_text(call, view_of_text(FAILURE_NO_LEADER.text));
    }
    if (report->is_full) {
        struct error alarm = {};
        (void)error_set(&alarm, "memberID:%llu alarm:NOSPACE ",
                        (unsigned long long)call->header.member_id);
        errors[reply.n_errors++] = copy_text(call, view_of_text(alarm.text));
    }
    const struct cluster_member *own = find_member(report, call->header.member_id);
    // A stranger's header may lack the id.
    reply.islearner = own != nullptr ? own->is_learner : call->header.member_id != 0;
    call_reply(call, &reply.base);
}

/* Status needs no credential, but a token must be valid: its client would miss the sizes. */
static void open_status(struct etcd_call *call, const struct etcd_caller *caller)
{
    const struct failure failure = call_read_credential(call, caller);
    if (!failure_is(failure, FAILURE_NO_USER)) {
        (void)call_pass(call, failure);
    }
}

/* A client with a password may have a certificate that names no user. */
static void
take_status_caller(struct etcd_call *call, void *context, const struct response *response)
{
    if (response->result.status == CS_UNAUTHORIZED &&
        call->credential.kind == CREDENTIAL_NAME) {
        ask_report(call);
    } else {
        take_caller(call, context, response);
    }
}

/* RabbitMQ's client asks for the leader before it logs in. */
static void receive_status(struct etcd_call *call, const ProtobufCMessage *message)
{
    struct request permit = {.command.op.number = OP_PERMIT};
    *(struct query *)call->state =
        (struct query){.request = message, .finish = finish_status};
    if (call->credential.kind == CREDENTIAL_NONE) {
        ask_report(call);
    } else {
        (void)call_ask(call, &permit, take_status_caller, nullptr);
    }
}

const struct etcd_handler etcd_status_handler = {.state_bytes = sizeof(struct query),
                                                 .open = open_status,
                                                 .receive = receive_status};

/* ---- Alarm: NOSPACE shows that the node is full, and ends by itself ---- */

static void finish_alarm(struct etcd_call *call, const struct cluster_report *report)
{
    const struct query *query = call->state;
    const Pb__AlarmRequest *request = (const Pb__AlarmRequest *)query->request;
    Pb__Alarm alarm = PB__ALARM__INIT;
    Pb__Alarm *alarms[] = {&alarm};
    Pb__AlarmResponse reply = PB__ALARM_RESPONSE__INIT;
    alarm.memberid = call->header.member_id;
    alarm.alarm = PB__ALARM__TYPE__NOSPACE;
    bool is_wanted =
        request->action == PB__ALARM_REQUEST__ACTION__GET &&
        (request->alarm == PB__ALARM__TYPE__NONE || request->alarm == alarm.alarm);
    reply.header = &call->header;
    reply.alarms = alarms;
    reply.n_alarms = is_wanted && report->is_full ? 1 : 0;
    call_reply(call, &reply.base);
}

static void receive_alarm(struct etcd_call *call, const ProtobufCMessage *message)
{
    if (((const Pb__AlarmRequest *)message)->action ==
        PB__ALARM_REQUEST__ACTION__ACTIVATE) {
        call_end(call,
                 OWN_FAILURE(UNIMPLEMENTED,
                             "an alarm cannot be activated: alarms follow the state "
                             "of the node, which `consens status` shows"));
        return;
    }
    bool changes =
        ((const Pb__AlarmRequest *)message)->action != PB__ALARM_REQUEST__ACTION__GET;
    begin(call, (struct query){.needs_root = changes,
                               .request = message,
                               .finish = finish_alarm});
}

const struct etcd_handler etcd_alarm_handler = {.state_bytes = sizeof(struct query),
                                                .receive = receive_alarm};

/* ---- MoveLeader ---- */

static void move_leader(struct etcd_call *call, const struct cluster_report *report)
{
    const struct query *query = call->state;
    uint64_t target = ((const Pb__MoveLeaderRequest *)query->request)->targetid;
    const struct cluster_member *member = find_member(report, target);
    if (member == nullptr || member->is_learner || member->is_reserved) {
        call_end(call, FAILURE_BAD_TRANSFEREE);
        return;
    }
    struct request request = {.command.op = {.number = OP_LEADER, .key = member->name}};
    (void)call_ask(call, &request, call_reply_header, nullptr);
}

static void receive_move_leader(struct etcd_call *call, const ProtobufCMessage *message)
{
    begin(call, (struct query){.request = message, .finish = move_leader});
}

const struct etcd_handler etcd_move_leader_handler = {.state_bytes = sizeof(struct query),
                                                      .receive = receive_move_leader};
