#include "service/authorizer.h"

#include "api/range.h"
#include "base/error.h"
#include "service/access/rights.h"
#include "service/members/obstacles.h"
#include "wire/branches.h"

static const char NO_SECRET[] =
    "this cluster has no secret, so it has no users or tokens and everybody has all "
    "rights. consens init creates a secure cluster; security.md explains how to secure "
    "a running one";
static const char NO_CREDENTIAL[] =
    "this request needs a token. An administrator creates one with consens token add";
static const char UNKNOWN_TOKEN[] =
    "the token is unknown: it was revoked, is mistyped, or belongs to another cluster. "
    "An administrator creates one with consens token add";
static const char UNKNOWN_NAME[] =
    "the CN of the client certificate is not the name of a user. An administrator "
    "creates that user with consens token add";
static const char UNDECIDED[] =
    "this node does not know the credential, and cannot tell at present whether it is "
    "new. Nothing was applied; retry, or use another node";
static const char LOG_BEHIND[] =
    "writes arrive faster than this node can write its audit log. Nothing was applied; "
    "retry later";

/* ---- strangers ---- */

/* The response says nothing about the cluster. */
static void refuse_stranger(struct authorizer *authorizer,
                            uint64_t client,
                            const struct request *request,
                            enum denial_kind kind)
{
    struct responder *responder = authorizer->responder;
    const struct audit_subject subject = {.request = request,
                                          .key = request->command.op.key};
    const char *unknown =
        request->caller.kind == CREDENTIAL_NAME ? UNKNOWN_NAME : UNKNOWN_TOKEN;
    const char *message = kind == DENIAL_MISSING ? NO_CREDENTIAL : unknown;
    struct response response = {
        .id = request->ticket,
        .result.status = kind == DENIAL_UNDECIDED ? CS_TIMED_OUT : CS_UNAUTHORIZED,
        .detail = view_of_text(kind == DENIAL_UNDECIDED ? UNDECIDED : message),
    };
    authorizer->callers->denials[kind]++;
    responder->refused_count++;
    audit_refusal(authorizer->audit, &subject, response.result.status,
                  replica_now_ms(authorizer->replica));
    responder->callbacks.respond(responder->callbacks.context, client, &response);
}

static bool can_decide(const struct replica *replica)
{
    return obstacles_find(replica, OBSTACLES_HOPELESS) == 0;
}

static void
postpone(struct authorizer *authorizer, uint64_t client, const struct request *request)
{
    struct postponed_request *copy = NULL;
    if (can_decide(authorizer->replica)) {
        copy = postponed_add(authorizer->postponed, POSTPONED_FOR_CREDENTIAL, client,
                             request, replica_now_ms(authorizer->replica));
    }
    if (copy == NULL) {
        refuse_stranger(authorizer, client, request, DENIAL_UNDECIDED);
        return;
    }
    copy->barrier_id = barrier_want(authorizer->barrier);
}

bool authorizer_judge(const struct authorizer *authorizer,
                      const struct postponed_request *copy,
                      enum cs_status *out_status)
{
    uint64_t now_ms = replica_now_ms(authorizer->replica);
    struct identity identity;
    bool is_known =
        callers_find(authorizer->callers, &copy->request.caller, &identity) != NULL;
    if (is_known && now_ms - copy->arrival_ms < copy->request.timeout_ms) {
        *out_status = CS_OK;
        return true;
    }
    if (!is_known && barrier_has_passed(authorizer->barrier, copy->barrier_id)) {
        *out_status = CS_UNAUTHORIZED;
        return true;
    }
    *out_status = CS_TIMED_OUT;
    return now_ms >= copy->deadline_ms || !can_decide(authorizer->replica);
}

void authorizer_refuse(struct authorizer *authorizer,
                       const struct postponed_request *copy,
                       enum cs_status status)
{
    refuse_stranger(authorizer, copy->client, &copy->request,
                    status == CS_UNAUTHORIZED ? DENIAL_UNKNOWN : DENIAL_UNDECIDED);
}

/* ---- users ---- */

static void explain_range(const struct missing_right *missing, struct error *out)
{
    struct cs_buffer range = {0};
    audit_quote(&range, missing->key);
    if (range_is_endless((struct key_range){missing->key, missing->end})) {
        buffer_append(&range, " onwards", strlen(" onwards"));
    } else {
        buffer_append(&range, " to ", strlen(" to "));
        audit_quote(&range, missing->end);
    }
    error_add(out,
              " on the range from %.*s. A range must lie within one of the prefixes "
              "that whoami shows",
              (int)range.bytes, (const char *)range.data);
    buffer_fini(&range);
}

static void explain_missing(const struct user *user,
                            uint32_t operation,
                            const struct missing_right *missing,
                            struct error *out)
{
    (void)error_set(out, "the user %.*s lacks the right %s", (int)user->name.bytes,
                    (const char *)user->name.data, missing->right);
    if (missing->role == NULL) {
        error_add(out, ", which %s needs. Use a token that was created with --%s",
                  op_row_of(operation)->word, missing->right);
        return;
    }
    if (missing->end.bytes > 0) {
        explain_range(missing, out);
        return;
    }
    struct cs_buffer key = {0};
    audit_quote(&key, missing->key);
    error_add(out,
              " on the %s %.*s. Stay within one of the prefixes that whoami shows, or "
              "use a token that was created with --%s for a prefix of it",
              missing->role, (int)key.bytes, (const char *)key.data, missing->right);
    buffer_fini(&key);
}

static void forbid(struct authorizer *authorizer,
                   const struct requester *from,
                   const struct audit_subject *asked,
                   const struct missing_right *missing)
{
    const struct request *request = asked->request;
    const struct audit_subject subject = {
        .user = asked->user,
        .request = request,
        .key = missing->role != NULL ? missing->key : asked->key,
    };
    struct error why;
    explain_missing(asked->user, request->command.op.number, missing, &why);
    authorizer->callers->denials[DENIAL_FORBIDDEN]++;
    audit_refusal(authorizer->audit, &subject, CS_FORBIDDEN,
                  replica_now_ms(authorizer->replica));
    responder_refuse_text(authorizer->responder, from, CS_FORBIDDEN, why.text);
}

static bool is_audited(const struct service_settings *settings,
                       const struct request *request)
{
    enum op_right right = op_row_of(request->command.op.number)->right;
    if (right == NEEDS_ADMIN || right == NEEDS_TOKENS) {
        return settings->security != SERVICE_OPEN || settings->audits_writes;
    }
    return settings->audits_writes && (right == NEEDS_WRITE || right == NEEDS_BRANCHES ||
                                       op_changes_etcd(request->command.op.number));
}

static bool begin_audit(struct authorizer *authorizer,
                        struct requester *from,
                        const struct audit_subject *subject)
{
    uint64_t now_ms = replica_now_ms(authorizer->replica);
    if (audit_is_behind(authorizer->audit, subject->request)) {
        audit_refusal(authorizer->audit, subject, CS_OVERLOADED, now_ms);
        responder_refuse_text(authorizer->responder, from, CS_OVERLOADED, LOG_BEHIND);
        return false;
    }
    from->audit_entry = audit_begin(authorizer->audit, subject, now_ms);
    return true;
}

/* `user` is NULL for a caller that needs no credential. */
static bool check_rights(struct authorizer *authorizer,
                         struct requester *from,
                         const struct request *request,
                         const struct user *user)
{
    const struct command *command = &request->command;
    bool is_limited = user != NULL && !user->is_admin;
    bool is_logged = is_audited(authorizer->settings, request);
    struct branches branches = {0};
    struct audit_subject subject = {user, request, NULL, command->op.key};
    struct missing_right missing = {0};
    if ((is_limited || is_logged) && op_takes(command->op.number, TAKES_BRANCHES)) {
        const char *reason = NULL;
        if (!branches_unpack(command->branches, authorizer->storage, &branches,
                             &reason)) {
            responder_refuse(authorizer->responder, from, CS_MALFORMED);
            return false;
        }
        subject.branches = &branches;
        is_logged = is_logged && !txn_only_reads(&branches);
    }
    if (user != NULL && !rights_suffice(user, command, &branches, &missing)) {
        forbid(authorizer, from, &subject, &missing);
        return false;
    }
    return !is_logged || begin_audit(authorizer, from, &subject);
}

/* ---- the check ---- */

/* For a caller without a credential, or any caller in SERVICE_OPEN. */
static bool check_anonymous(struct authorizer *authorizer,
                            struct requester *from,
                            const struct request *request)
{
    uint32_t security = authorizer->settings->security;
    uint32_t number = request->command.op.number;
    enum op_right right = op_row_of(number)->right;
    bool needs_credential = right == NEEDS_TOKENS || number == OP_WHOAMI;
    if (security == SERVICE_SECURE) {
        needs_credential = right != NEEDS_NOTHING;
    }
    if (needs_credential && security == SERVICE_OPEN) {
        responder_refuse_text(authorizer->responder, from, CS_FORBIDDEN, NO_SECRET);
        return false;
    }
    if (needs_credential) {
        refuse_stranger(authorizer, from->client, request, DENIAL_MISSING);
        return false;
    }
    authorizer->callers->anonymous_count += right != NEEDS_NOTHING;
    return !is_audited(authorizer->settings, request) ||
           check_rights(authorizer, from, request, NULL);
}

bool authorizer_check(struct authorizer *authorizer,
                      struct requester *from,
                      struct request *request)
{
    request->command.user = 0;
    if (!command_is_valid(&request->command)) {
        responder_refuse(authorizer->responder, from, CS_MALFORMED);
        return false;
    }
    if (authorizer->settings->security == SERVICE_OPEN ||
        request->caller.kind == CREDENTIAL_NONE) {
        return check_anonymous(authorizer, from, request);
    }
    const struct user *user =
        callers_find(authorizer->callers, &request->caller, &from->identity);
    if (user != NULL) {
        request->command.user = user->id;
        return check_rights(authorizer, from, request, user);
    }
    if (op_row_of(request->command.op.number)->right == NEEDS_NOTHING) {
        return true; // as a stranger
    }
    postpone(authorizer, from->client, request);
    return false;
}
