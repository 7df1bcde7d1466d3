/*
 * cluster.c - the members, and the Maintenance service.
 */
#include "wire/cluster.h"

#include "base/check.h"
#include "front/etcd/handlers.h"
#include "front/etcd/member_urls.h"

struct query {       // the state of a call that needs the node's report
    bool needs_root; // although its method does not
    const ProtobufCMessage *request;
    void (*finish)(struct etcd_call *call, const struct cluster_report *report);
    // Of MemberRemove and MemberPromote
    uint32_t operation;
    struct cluster_report *after; // the members that the change leads to
};

struct member_query {   // the state of a call that returns the members
    struct query query; // must come first
    struct arrival arrival;
};

static void note_arrival(struct etcd_call *call, const struct etcd_caller *caller)
{
    ((struct member_query *)call->state)->arrival =
        arrival_find(caller->authority, caller->default_port, caller->descriptor);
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
    (void)call_ask(call, &request, take_caller, NULL);
}

static char *copy_text(struct etcd_call *call, struct cs_view text)
{
    return (char *)arena_copy(&call->arena, text);
}

/* Returns the number of texts in the list: 0 for an empty text, otherwise 1. */
static size_t make_list(struct etcd_call *call, struct cs_view text, char ***out_list)
{
    *out_list = (char **)arena_reserve(&call->arena, sizeof(char *));
    **out_list = copy_text(call, text);
    return text.bytes > 0 ? 1 : 0;
}

/* NULL: no member has this id. */
static const struct cluster_member *find_member(const struct cluster_report *report,
                                                uint64_t id)
{
    for (uint32_t i = 0; i < report->member_count; i++) {
        if (call_member_id(report->members[i].name) == id) {
            return &report->members[i];
        }
    }
    return NULL;
}

/* ---- MemberList ---- */

static void finish_members(struct etcd_call *call, const struct cluster_report *report)
{
    const struct member_query *query = call->state;
    const struct settings_node *own = &call->etcd->settings->own_written;
    Pb__Member *members[PAXOS_MEMBERS_MAX];
    Pb__MembersResponse reply = PB__MEMBERS_RESPONSE__INIT;
    for (uint32_t i = 0; i < report->member_count; i++) {
        const struct cluster_member *known = &report->members[i];
        const struct member_urls urls =
            member_urls_choose(own, &query->arrival, report, i);
        Pb__Member *member = message_new(&pb__member__descriptor, &call->arena);
        member->id = call_member_id(known->name);
        member->name = copy_text(call, known->name);
        member->n_peerurls = make_list(call, view_of_text(urls.peer), &member->peerurls);
        member->n_clienturls =
            make_list(call, view_of_text(urls.client), &member->clienturls);
        member->islearner = known->is_learner;
        members[i] = member;
    }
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
        (void)call_ask(call, &read, take_barrier, NULL);
    } else {
        begin(call, (struct query){.finish = finish_members});
    }
}

const struct etcd_handler etcd_members_handler = {.state_bytes =
                                                      sizeof(struct member_query),
                                                  .open = note_arrival,
                                                  .receive = receive_members};

/* ---- MemberRemove and MemberPromote ---- */

static struct cs_view keep(struct etcd_call *call, struct cs_view text)
{
    return view_of_text(copy_text(call, text));
}

/* Made in advance, because a node that has removed itself gives no further report. */
static struct cluster_report *predict(struct etcd_call *call,
                                      const struct cluster_report *report,
                                      const struct cluster_member *changed)
{
    const struct query *query = call->state;
    struct cluster_report *after = arena_reserve(&call->arena, sizeof *after);
    after->member_count = 0;
    for (uint32_t i = 0; i < report->member_count; i++) {
        const struct cluster_member *member = &report->members[i];
        if (member != changed || query->operation == OP_MEMBER_PROMOTE) {
            after->members[after->member_count++] = (struct cluster_member){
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
    } else if (status == CS_CHANGE_REFUSED && query->operation == OP_MEMBER_PROMOTE) {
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
    if (member == NULL) {
        call_end(call, FAILURE_NO_MEMBER);
    } else if (query->operation == OP_MEMBER_PROMOTE && !member->is_learner) {
        call_end(call, FAILURE_NO_LEARNER);
    } else {
        struct request request = {
            .command.op = {.number = query->operation, .key = member->name}};
        query->after = predict(call, report, member);
        (void)call_ask(call, &request, take_change, query);
    }
}

static void receive_remove(struct etcd_call *call, const ProtobufCMessage *message)
{
    begin(call, (struct query){.request = message,
                               .finish = change_member,
                               .operation = OP_MEMBER_REMOVE});
}

static void receive_promote(struct etcd_call *call, const ProtobufCMessage *message)
{
    begin(call, (struct query){.request = message,
                               .finish = change_member,
                               .operation = OP_MEMBER_PROMOTE});
}

const struct etcd_handler etcd_member_remove_handler = {.state_bytes =
                                                            sizeof(struct member_query),
                                                        .open = note_arrival,
                                                        .receive = receive_remove};
const struct etcd_handler etcd_member_promote_handler = {.state_bytes =
                                                             sizeof(struct member_query),
                                                         .open = note_arrival,
                                                         .receive = receive_promote};

/* ---- Status ---- */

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
    reply.dbsizequota = report->state_bytes_max < INT64_MAX
                            ? (int64_t)report->state_bytes_max
                            : INT64_MAX;
    reply.leader = report->leader.bytes > 0 ? call_member_id(report->leader) : 0;
    reply.raftindex = report->decided;
    reply.raftappliedindex = report->applied;
    reply.raftterm = call->header.raft_term;
    reply.errors = errors;
    if (reply.leader == 0) {
        errors[reply.n_errors++] = copy_text(call, view_of_text(FAILURE_NO_LEADER.text));
    }
    if (report->is_full) {
        struct error alarm = {0};
        (void)error_set(&alarm, "memberID:%llu alarm:NOSPACE ",
                        (unsigned long long)call->header.member_id);
        errors[reply.n_errors++] = copy_text(call, view_of_text(alarm.text));
    }
    const struct cluster_member *own = find_member(report, call->header.member_id);
    reply.islearner = own == NULL || own->is_learner;
    call_reply(call, &reply.base);
}

static void receive_status(struct etcd_call *call, const ProtobufCMessage *message)
{
    begin(call, (struct query){.request = message, .finish = finish_status});
}

const struct etcd_handler etcd_status_handler = {.state_bytes = sizeof(struct query),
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

/* ---- Defragment: there is nothing to do ---- */

static void finish_defragment(struct etcd_call *call, const struct cluster_report *report)
{
    (void)report;
    Pb__HeaderResponse reply = PB__HEADER_RESPONSE__INIT;
    reply.header = &call->header;
    call_reply(call, &reply.base);
}

static void receive_defragment(struct etcd_call *call, const ProtobufCMessage *message)
{
    begin(call, (struct query){.request = message, .finish = finish_defragment});
}

const struct etcd_handler etcd_defragment_handler = {.state_bytes = sizeof(struct query),
                                                     .receive = receive_defragment};

/* ---- MoveLeader ---- */

static void move_leader(struct etcd_call *call, const struct cluster_report *report)
{
    const struct query *query = call->state;
    uint64_t target = ((const Pb__MoveLeaderRequest *)query->request)->targetid;
    const struct cluster_member *member = find_member(report, target);
    if (member == NULL || member->is_learner) {
        call_end(call, FAILURE_BAD_TRANSFEREE);
        return;
    }
    struct request request = {.command.op = {.number = OP_LEADER, .key = member->name}};
    (void)call_ask(call, &request, call_reply_header, NULL);
}

static void receive_move_leader(struct etcd_call *call, const ProtobufCMessage *message)
{
    begin(call, (struct query){.request = message, .finish = move_leader});
}

const struct etcd_handler etcd_move_leader_handler = {.state_bytes = sizeof(struct query),
                                                      .receive = receive_move_leader};
