/*
 * etcd's database lags behind its WAL, so a takeover replays the rest to keep every acknowledged
 * write. The WAL also holds requests that etcd refused when it applied them, so the replay repeats
 * etcd's checks of rights and alarms.
 *
 * A function that returns text returns NULL if the entry was applied or skipped as in etcd, and
 * otherwise why its outcome cannot be reproduced. The replay then stops rather than guess.
 */
#include "node/takeover/takeover_log.h"

#include "engine/kv/auth/accounts.h"
#include "engine/kv/records/import.h"
#include "etcd/api/plan.h"
#include "etcd/file/members.h"
#include "etcd/file/message.h"

enum { // the fields of an entry's data
    REQUEST_ID = 1,
    REQUEST_V2 = 2, // also the method of a bare v2 request
    REQUEST_RANGE = 3,
    REQUEST_PUT = 4,
    REQUEST_DELETE = 5,
    REQUEST_TXN = 6,
    REQUEST_COMPACT = 7,
    REQUEST_GRANT = 8,
    REQUEST_REVOKE = 9,
    REQUEST_ALARM = 10,
    REQUEST_CHECKPOINT = 11,
    REQUEST_HEADER = 100,
    REQUEST_AUTH_ENABLE = 1000,
    REQUEST_AUTH_DISABLE = 1011,
    REQUEST_LOGIN = 1012,
    REQUEST_AUTH_STATUS = 1013,
    REQUEST_USER_ADD = 1100,
    REQUEST_USER_DELETE = 1101,
    REQUEST_USER_GET = 1102,
    REQUEST_USER_PASSWORD = 1103,
    REQUEST_USER_GRANT = 1104,
    REQUEST_USER_REVOKE = 1105,
    REQUEST_USER_LIST = 1106,
    REQUEST_ROLE_LIST = 1107,
    REQUEST_ROLE_ADD = 1200,
    REQUEST_ROLE_DELETE = 1201,
    REQUEST_ROLE_GET = 1202,
    REQUEST_ROLE_GRANT = 1203,
    REQUEST_ROLE_REVOKE = 1204,
    REQUEST_CLUSTER_VERSION = 1300,
    REQUEST_MEMBER_ATTRIBUTES = 1301,
    REQUEST_DOWNGRADE = 1302,
};

enum { ALARM_NOSPACE = 1, ALARM_CORRUPT, ALARM_KINDS, MS_PER_S = 1000 };

#define BEYOND_LIMITS "is malformed, or beyond the limits of consens"
#define UNCERTAIN     "has an outcome that only etcd can tell"

struct execution {
    const struct takeover_state *state;
    struct kv *kv;
    struct takeover_alarm alarms[ALARM_KINDS]; // those that etcd obeys
    // Of the current entry:
    struct arena arena;
    const struct account *account; // NULL: there is none, or authentication is off
    bool is_unknown_caller; // it has no account, or an outdated revision of the accounts
};

/* ---- alarms ---- */

/* Raises or clears one member's alarm. True if that has cleared the last one of its kind. */
static bool change_alarm(struct takeover_alarm *alarm, uint64_t member, bool is_on)
{
    uint32_t at = 0;
    while (at < alarm->count && alarm->members[at] != member) {
        at++;
    }
    if (is_on && at == alarm->count && at < ETCD_MEMBERS_MAX) {
        alarm->members[alarm->count++] = member;
    } else if (!is_on && at < alarm->count) {
        alarm->members[at] = alarm->members[--alarm->count];
        return alarm->count == 0;
    }
    return false;
}

/*
 * Tracks both the alarms that etcd obeys and the CORRUPT alarms that it lists. They differ: etcd
 * stops obeying both kinds when the last alarm of either is cleared. A listed CORRUPT alarm makes
 * the takeover refuse this data.
 */
static void set_alarm(struct execution *run, uint64_t member, uint64_t kind, bool is_on)
{
    if (kind == ALARM_CORRUPT) {
        (void)change_alarm(run->state->out_corrupt, member, is_on);
    }
    if (change_alarm(&run->alarms[kind < ALARM_KINDS ? kind : 0], member, is_on)) {
        memset(run->alarms, 0, sizeof run->alarms);
    }
}

/* Loads the database's alarms, because they decide which of the following writes etcd refused. */
static void read_alarms(struct execution *run)
{
    struct bolt_cursor cursor;
    struct bolt_row row;
    (void)bolt_cursor_open(&cursor, run->state->bolt, "alarm");
    while (bolt_cursor_next(&cursor, &row)) {
        set_alarm(run, message_get(row.key, 1).value, message_get(row.key, 2).value,
                  true);
    }
    bolt_cursor_close(&cursor);
}

/* ---- keys ---- */

/* The command runs as the entry's user, so that the state machine checks that user's rights. */
static struct command command_of(const struct account *account,
                                 struct operation operation)
{
    return (struct command){.op = operation,
                            .user = account != nullptr ? account->user->id : 0,
                            .generation = GENERATION_ANY};
}

static enum cs_status apply(struct kv *kv, const struct command *command)
{
    struct response response;
    kv_apply(kv, command, ETCD_IMPORT_TIME_MS, &response);
    return response.result.status;
}

/* Indexes the steps of both branches as one list. */
static Pb__Step *step_at(const Pb__TxnRequest *txn, size_t i)
{
    return i < txn->n_success ? txn->success[i] : txn->failure[i - txn->n_success];
}

/*
 * Checks the sizes, as a front would, and finds txns whose outcome the imported state cannot tell.
 * Nobody waits for the results of reads, so they become cheap counts.
 */
// NOLINTNEXTLINE(misc-no-recursion): message_unpack() has bounded the depth
static const char *prepare(const struct execution *run, const Pb__TxnRequest *txn)
{
    const struct etcd_limits *limits = &run->state->limits;
    const char *why = nullptr;
    for (size_t i = 0; i < txn->n_compare; i++) {
        if (txn->compare[i]->target == PB__COMPARE__TARGET__LEASE &&
            run->state->survey->missing_leases > 0) {
            return UNCERTAIN; // the import has changed the lease of such keys
        }
    }
    for (size_t i = 0; why == nullptr && i < txn->n_success + txn->n_failure; i++) {
        Pb__Step *step = step_at(txn, i);
        if (step->kind_case == PB__STEP__KIND_REQUEST_TXN) {
            why = prepare(run, step->request_txn);
        } else if (step->kind_case == PB__STEP__KIND_REQUEST_PUT) {
            const Pb__PutRequest *put = step->request_put;
            why = put->key.len > limits->key_bytes || put->value.len > limits->value_bytes
                      ? BEYOND_LIMITS
                      : nullptr;
        } else if (step->kind_case == PB__STEP__KIND_REQUEST_RANGE) {
            uint64_t revision = (uint64_t)step->request_range->revision;
            bool exists = revision >= kv_compaction_mark(run->kv) &&
                          revision <= kv_revision(run->kv);
            why = revision == 0 || exists ? nullptr : UNCERTAIN;
            step->request_range->revision = 0;
            step->request_range->count_only = true;
        }
    }
    return why;
}

/*
 * Strips the parts whose rights only late releases of etcd check: nested txns, and the options of
 * puts. If the rest is still forbidden, every release has refused the txn.
 */
static void keep_what_all_check(const Pb__TxnRequest *txn)
{
    for (size_t i = 0; i < txn->n_success + txn->n_failure; i++) {
        Pb__Step *step = step_at(txn, i);
        if (step->kind_case == PB__STEP__KIND_REQUEST_TXN) {
            *step->request_txn = (Pb__TxnRequest)PB__TXN_REQUEST__INIT;
        } else if (step->kind_case == PB__STEP__KIND_REQUEST_PUT) {
            step->request_put->lease = 0;
            step->request_put->prev_kv = false;
        }
    }
}

/* Translates the txn with the code that serves live clients, so that it has the same effect. */
static enum cs_status apply_txn(struct execution *run, const Pb__TxnRequest *txn)
{
    const struct plan_terms terms = {DEFERRED_ALL_POSSIBLE, .has_account = true};
    struct command command =
        command_of(run->account, (struct operation){.number = OP_TXN});
    struct cs_buffer packed = {};
    struct txn_plan plan;
    enum cs_status status = CS_MALFORMED;
    if (plan_make(txn, terms, &run->arena, &plan, &packed).code == ETCD_OK) {
        command.branches = view_of_buffer(&packed);
        status = apply(run->kv, &command);
    }
    buffer_fini(&packed);
    return status;
}

/* A Put or a DeleteRange becomes the only step of a txn. NULL: the bytes are malformed. */
static Pb__TxnRequest *unpack_txn(struct message_field request, struct arena *arena)
{
    struct error unused;
    bool is_put = request.number == REQUEST_PUT;
    void *message =
        message_unpack(request.number == REQUEST_TXN ? &pb__txn_request__descriptor
                       : is_put                      ? &pb__put_request__descriptor
                                                     : &pb__delete_request__descriptor,
                       request.bytes, arena, &unused);
    if (message == nullptr || request.number == REQUEST_TXN) {
        return message;
    }
    Pb__TxnRequest *txn = message_new(&pb__txn_request__descriptor, arena);
    Pb__Step *step = message_new(&pb__step__descriptor, arena);
    step->kind_case =
        is_put ? PB__STEP__KIND_REQUEST_PUT : PB__STEP__KIND_REQUEST_DELETE_RANGE;
    step->request_put = message; // the union's pointers are all alike
    txn->success = arena_reserve(arena, sizeof(Pb__Step *));
    txn->success[txn->n_success++] = step;
    return txn;
}

/* Replays a Put, DeleteRange or Txn. etcd refused unknown callers, and puts under NOSPACE. */
static const char *write_keys(struct execution *run, struct message_field request)
{
    const Pb__TxnRequest *txn = unpack_txn(request, &run->arena);
    bool is_refused = run->is_unknown_caller;
    for (size_t i = 0; txn != nullptr && i < txn->n_success + txn->n_failure; i++) {
        is_refused |= run->alarms[ALARM_NOSPACE].count > 0 &&
                      step_at(txn, i)->kind_case == PB__STEP__KIND_REQUEST_PUT;
    }
    const char *why = txn != nullptr ? prepare(run, txn) : BEYOND_LIMITS;
    if (is_refused || why != nullptr) {
        return is_refused ? nullptr : why;
    }
    enum cs_status status = apply_txn(run, txn);
    if (status == CS_FORBIDDEN && request.number == REQUEST_TXN) {
        keep_what_all_check(txn);
        return apply_txn(run, txn) == CS_FORBIDDEN ? nullptr : UNCERTAIN;
    }
    bool is_as_etcd = !response_is_error(status) || status == CS_FORBIDDEN ||
                      status == CS_NO_KEY || status == CS_NO_LEASE;
    return is_as_etcd ? nullptr : BEYOND_LIMITS;
}

/* ---- leases ---- */

/* Replays a LeaseGrant, which needs no right, unless etcd refused its TTL or id or had no space. */
static void grant(const struct execution *run, struct cs_view request)
{
    int64_t ttl_s = (int64_t)message_get(request, 1).value;
    uint64_t id = message_get(request, 2).value;
    ttl_s = ttl_s > run->state->lease_min_s ? ttl_s : run->state->lease_min_s;
    if (id != 0 && (uint64_t)ttl_s <= LIMIT_LEASE_MS / MS_PER_S &&
        run->alarms[ALARM_NOSPACE].count == 0 && !kv_import_has_lease(run->kv, id)) {
        uint64_t ttl_ms = (uint64_t)ttl_s * MS_PER_S;
        kv_import_lease(run->kv,
                        &(struct kv_lease){id, KV_LEASE_SHARED, ttl_ms,
                                           ETCD_IMPORT_TIME_MS + ttl_ms, 0, nullptr});
    }
}

/* Ends the walk at the first key: revoke() only asks whether the lease has any. */
static bool note_item(void *context, const struct kv_item *item)
{
    (void)item;
    *(bool *)context = true;
    return false;
}

/* Anybody may revoke a lease without keys. An expiry is a revocation by root. */
static const char *revoke(const struct execution *run, uint64_t id)
{
    bool has_keys = false;
    if (!kv_import_has_lease(run->kv, id)) {
        return nullptr;
    }
    kv_walk_lease(run->kv, id, view_of_text(""), note_item, &has_keys);
    if (has_keys &&
        run->is_unknown_caller) { // late releases do not compare an admin's revision
        return run->account != nullptr && run->account->user->is_admin ? UNCERTAIN
                                                                       : nullptr;
    }
    const struct command command = command_of(
        run->account, (struct operation){.number = OP_LEASE_REVOKE, .lease = id});
    enum cs_status status = apply(run->kv, &command);
    return status == CS_DELETED || status == CS_FORBIDDEN ? nullptr : BEYOND_LIMITS;
}

/* ---- users and roles ---- */

/*
 * True if this request on users or roles failed or had no effect in etcd. Installers repeat such
 * calls and ignore the errors, which must not prevent a takeover.
 */
static bool changes_no_account(const struct kv *kv, struct message_field request)
{
    struct cs_view root = view_of_text("root");
    struct cs_view name = request.number == REQUEST_AUTH_ENABLE
                              ? root
                              : message_get(request.bytes, 1).bytes;
    struct cs_view role = message_get(request.bytes, 2).bytes;
    const struct account *user = kv_account_by_name(kv, name);
    switch (request.number) {
    case REQUEST_AUTH_ENABLE:
        return kv_auth_is_enabled(kv) || user == nullptr || !user->user->is_admin;
    case REQUEST_AUTH_DISABLE:
        return !kv_auth_is_enabled(kv);
    case REQUEST_USER_ADD:
        return user != nullptr;
    case REQUEST_USER_DELETE:
    case REQUEST_USER_PASSWORD:
        return user == nullptr;
    case REQUEST_USER_GRANT:
        return user == nullptr || account_has_role(user, role) ||
               (view_compare(role, root) != 0 && kv_role_by_name(kv, role) == nullptr);
    case REQUEST_USER_REVOKE:
        return user == nullptr || !account_has_role(user, role);
    case REQUEST_ROLE_ADD:
        return kv_role_by_name(kv, name) != nullptr;
    case REQUEST_ROLE_DELETE:
    case REQUEST_ROLE_GRANT:
    case REQUEST_ROLE_REVOKE:
        return kv_role_by_name(kv, name) == nullptr;
    default:
        return false;
    }
}

/* Changes of users and roles are not replayed, so only one without an effect may be skipped. */
static const char *check_account_change(const struct execution *run,
                                        struct message_field request)
{
    bool is_denied = kv_auth_is_enabled(run->kv) &&
                     (run->account == nullptr || !run->account->user->is_admin);
    if (request.number < REQUEST_AUTH_ENABLE || request.number > REQUEST_ROLE_REVOKE) {
        return "is of an unknown kind";
    }
    return is_denied || changes_no_account(run->kv, request) ? nullptr
                                                             : "changes users or roles";
}

/* ---- entries ---- */

/* Replays one field of an entry. Under the alarm CORRUPT, etcd refused those on keys and leases. */
static const char *execute_request(struct execution *run, struct message_field request)
{
    enum { ALARM_ACTIVATE = 1, ALARM_DISARM };
    uint64_t first = message_get(request.bytes, 1).value;
    const struct command compaction = command_of(
        nullptr, (struct operation){.number = OP_COMPACT, .amount = (int64_t)first});
    if (run->alarms[ALARM_CORRUPT].count > 0 && request.number <= REQUEST_REVOKE) {
        return nullptr;
    }
    switch (request.number) {
    case REQUEST_PUT:
    case REQUEST_DELETE:
    case REQUEST_TXN:
        return write_keys(run, request);
    case REQUEST_COMPACT:
        (void)apply(run->kv, &compaction);
        return nullptr;
    case REQUEST_GRANT:
        grant(run, request.bytes);
        return nullptr;
    case REQUEST_REVOKE:
        return revoke(run, first);
    case REQUEST_ALARM:
        if (first == ALARM_ACTIVATE || first == ALARM_DISARM) {
            set_alarm(run, message_get(request.bytes, 2).value,
                      message_get(request.bytes, 3).value, first == ALARM_ACTIVATE);
        }
        return nullptr;
    case REQUEST_ID:
    case REQUEST_HEADER:
    case REQUEST_RANGE:
    case REQUEST_LOGIN:
    case REQUEST_AUTH_STATUS:
    case REQUEST_USER_GET:
    case REQUEST_USER_LIST:
    case REQUEST_ROLE_GET:
    case REQUEST_ROLE_LIST:
    case REQUEST_CHECKPOINT:
    case REQUEST_CLUSTER_VERSION:
    case REQUEST_MEMBER_ATTRIBUTES:
    case REQUEST_DOWNGRADE:
        return nullptr;
    default:
        return check_account_change(run, request);
    }
}

/*
 * Replays an entry as the user in its header. A login from before the last change of the accounts
 * counts as unknown, as in etcd.
 */
static const char *execute_entry(struct execution *run, struct cs_view rest)
{
    enum { USER = 2, AUTH_REVISION };
    const struct cs_view header = message_get(rest, REQUEST_HEADER).bytes;
    uint64_t memory_bytes = run->state->limits.memory_bytes;
    struct message_field field;
    const char *why = message_is_valid(rest) ? nullptr : BEYOND_LIMITS;
    if (kv_auth_is_enabled(run->kv)) {
        run->account = kv_account_by_name(run->kv, message_get(header, USER).bytes);
        run->is_unknown_caller =
            run->account == nullptr ||
            message_get(header, AUTH_REVISION).value < kv_auth_revision(run->kv);
    }
    while (why == nullptr && message_take(&rest, &field)) {
        why = execute_request(run, field);
    }
    arena_fini(&run->arena);
    return memory_bytes > 0 && kv_bytes(run->kv) > memory_bytes
               ? "needs more memory than CONSENS_LIMITS_MEMORY allows"
               : why;
}

/* Replays the WAL onto the imported state. After a failure, out->index names the entry. */
const char *takeover_log_execute(const struct raft_log *log,
                                 const struct takeover_state *state,
                                 struct takeover_replay *out)
{
    struct execution run = {.state = state, .kv = state->kv};
    const char *why =
        log->missing_index != 0 ? "is too far ahead of the database" : nullptr;
    *out = (struct takeover_replay){.index = log->missing_index,
                                    .revision = kv_revision(run.kv),
                                    .committed_revision = kv_revision(run.kv)};
    state->out_corrupt->count = 0;
    read_alarms(&run);
    for (size_t i = 0; why == nullptr && i < raft_log_count(log); i++) {
        const struct raft_entry entry = raft_log_entry(log, i);
        // etcd/file/members.c reads the changes of members. The v2 API has a store of its own.
        if (!entry.is_change && !message_get(entry.data, REQUEST_V2).has_bytes) {
            out->index = entry.index;
            why = execute_entry(&run, entry.data);
        }
        out->revision = why == nullptr ? kv_revision(run.kv) : out->revision;
        if (entry.index <= log->commit_index) {
            out->committed_revision = out->revision;
        }
    }
    return why;
}
