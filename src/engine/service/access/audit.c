/*
 * audit.c - decides which acts get a line, and passes the lines on. Lines about refusals and
 * deletions are limited in each period, so that clients cannot flood the log.
 */
#include "engine/service/access/audit.h"

#include "base/alloc.h"
#include "base/digest.h"
#include "base/log.h"
#include "base/text.h"
#include "engine/kv/auth/accounts.h"
#include "engine/kv/store/authors.h"
#include "engine/service/access/callers.h"
#include "protocol/wire/auth_change.h"
#include "protocol/wire/branches.h"

#include <stdio.h>

void audit_fini(struct audit *audit)
{
    buffer_fini(&audit->line);
    buffer_fini(&audit->entry);
    buffer_fini(&audit->tail);
}

/* ---- passing lines on ---- */

void audit_log_event(const struct service_callbacks *callbacks, struct cs_buffer *line)
{
    buffer_append(line, "", 1);
    if (callbacks->audit != nullptr) {
        callbacks->audit(
            callbacks->context,
            &(struct audit_line){LOG_SHARE_EVENTS, .text = (char *)line->data});
    }
    buffer_fini(line);
}

static cs_slot next_slot(const struct audit *audit)
{
    return replica_applied(audit->replica) + 1;
}

static void emit(struct audit *audit, struct audit_line line)
{
    buffer_append(&audit->line, "", 1);
    line.text = (const char *)audit->line.data;
    if (audit->callbacks->audit != nullptr) {
        audit->callbacks->audit(audit->callbacks->context, &line);
    }
}

static void emit_event(struct audit *audit)
{
    emit(audit, (struct audit_line){.share = LOG_SHARE_EVENTS});
}

/* Logs each line of an entry, followed by audit->tail. */
static void emit_entry(struct audit *audit, struct cs_view lines, struct audit_line form)
{
    form.slot = next_slot(audit);
    for (struct cs_view line; text_take_part(&lines, '\n', &line);) {
        audit->line.bytes = 0;
        buffer_append(&audit->line, line.data, line.bytes);
        buffer_append(&audit->line, audit->tail.data, audit->tail.bytes);
        emit(audit, form);
    }
}

/* ---- requests that this node has received ---- */

static bool is_administration(uint32_t operation)
{
    enum op_right right = op_row_of(operation)->right;
    return right == NEEDS_ADMIN || right == NEEDS_TOKENS;
}

static enum log_share share_of(uint32_t operation)
{
    return is_administration(operation) ? LOG_SHARE_ADMINISTRATION : LOG_SHARE_WRITES;
}

bool audit_covers(const struct audit *audit, uint32_t operation)
{
    const struct service_settings *settings = audit->settings;
    enum op_right right = op_row_of(operation)->right;
    if (!is_administration(operation)) {
        return settings->audits_writes &&
               (right == NEEDS_WRITE || right == NEEDS_BRANCHES ||
                op_changes_etcd(operation));
    }
    if (operation == OP_CALLERS || operation == OP_TOKEN_USE) {
        return false; // `consens top` asks every 2 s, and nobody orders a token_use
    }
    return settings->security != SERVICE_OPEN || settings->audits_writes ||
           operation == OP_AUTH_CHANGE || operation == OP_ERASE ||
           operation == OP_DEFRAGMENT ||
           kv_auth_is_enabled(replica_state(audit->replica));
}

/* An administrator is never refused, as it may have to revoke the user that floods the log. */
bool audit_is_behind(const struct audit *audit, const struct audit_subject *subject)
{
    enum log_share share = share_of(subject->request->command.op.number);
    bool is_admin = subject->user == nullptr || subject->user->is_admin;
    if (audit->callbacks->audit_backlog == nullptr ||
        (share == LOG_SHARE_ADMINISTRATION && is_admin)) {
        return false;
    }
    const struct audit_backlog backlog =
        audit->callbacks->audit_backlog(audit->callbacks->context);
    return backlog.shares[share].bytes >= LOG_BEHIND_BYTES && !backlog.is_stalled;
}

static void
begin_line(struct cs_buffer *out, const char *event, const struct audit_subject *subject)
{
    const struct caller_key key =
        callers_identify(subject->user, &subject->request->caller);
    out->bytes = 0;
    text_append(out, event);
    audit_add_caller(out, subject->user != nullptr ? key.name : view_of(nullptr, 0),
                     key.name, key.address);
}

static void add_request(struct cs_buffer *out, const struct audit_subject *subject)
{
    struct operation operation = subject->request->command.op;
    operation.key = subject->branches == nullptr ? subject->key : view_of(nullptr, 0);
    audit_add_operation(out, &operation);
}

/* Stays the same for a line, with user, address and slot, during one AUDIT_READER_MS. */
static uint64_t digest_reader(const struct audit *audit, struct cs_view line)
{
    return digest_64(line.data, line.bytes,
                     replica_now_ms(audit->replica) / AUDIT_READER_MS);
}

static bool is_known_reader(const struct audit *audit, struct cs_view line)
{
    const uint64_t digest = digest_reader(audit, line);
    bool is_known = false;
    for (uint32_t i = 0; i < AUDIT_READERS; i++) {
        is_known |= audit->readers[i] == digest;
    }
    return is_known;
}

void audit_note_reader(struct audit *audit, const struct audit_entry *begun)
{
    if (begun->operation == OP_SNAPSHOT) {
        audit->readers[audit->next_reader++ % AUDIT_READERS] =
            digest_reader(audit, view_of(begun->lines, begun->bytes));
    }
}

struct audit_entry *audit_begin(struct audit *audit, const struct audit_subject *subject)
{
    const struct request *request = subject->request;
    struct cs_buffer *text = &audit->line;
    begin_line(text, "event=audit", subject);
    size_t caller_bytes = text->bytes;
    add_request(text, subject);
    if (subject->branches != nullptr) {
        audit_add_steps(text, subject->branches->operations,
                        subject->branches->total.operation_count, nullptr);
    }
    if (request->command.op.number == OP_SNAPSHOT && request->snapshot_slot != 0) {
        audit_add_number(text, "slot", request->snapshot_slot);
        if (request->offset != 0 && is_known_reader(audit, view_of_buffer(text))) {
            return nullptr;
        }
    }
    struct audit_entry *begun = alloc_bytes(sizeof *begun + text->bytes);
    begun->operation = request->command.op.number;
    begun->caller_bytes = caller_bytes;
    begun->bytes = text->bytes;
    memcpy(begun->lines, text->data, text->bytes);
    return begun;
}

void audit_finish(struct audit *audit,
                  const struct audit_entry *begun,
                  const struct response *response)
{
    enum log_share share = share_of(begun->operation);
    audit->tail.bytes = 0;
    audit_add_outcome(&audit->tail, response);
    emit_entry(audit, view_of(begun->lines, begun->bytes),
               (struct audit_line){share, .is_admitted = share == LOG_SHARE_WRITES});
}

/* ---- orders ---- */

// The outcome gets a line of its own, from the node that has the request.
static const char ORDERED[] = " result=ordered";

/* The member table refuses such a value in every release, so the entry needs no cluster level. */
struct operation audit_describe_order(const struct audit_entry *begun)
{
    return (struct operation){.number = OP_MEMBER_ENTRY,
                              .value = view_of(begun->lines + begun->caller_bytes,
                                               begun->bytes - begun->caller_bytes)};
}

bool audit_is_order(const struct operation *operation)
{
    return operation->number == OP_MEMBER_ENTRY &&
           view_begins_with(operation->value, view_of_text(" operation="));
}

static struct audit_backlog find_backlog(const struct audit *audit)
{
    const struct service_callbacks *callbacks = audit->callbacks;
    return callbacks->audit_backlog != nullptr
               ? callbacks->audit_backlog(callbacks->context)
               : (struct audit_backlog){};
}

uint64_t audit_order(struct audit *audit, const struct audit_entry *begun)
{
    audit->tail.bytes = 0;
    text_append(&audit->tail, ORDERED);
    emit_entry(audit, view_of(begun->lines, begun->bytes),
               (struct audit_line){.share = LOG_SHARE_ADMINISTRATION});
    return find_backlog(audit).shares[LOG_SHARE_ADMINISTRATION].queued_count;
}

bool audit_awaits_line(const struct audit *audit, uint64_t line_count)
{
    const struct audit_backlog backlog = find_backlog(audit);
    return !backlog.is_stalled &&
           backlog.shares[LOG_SHARE_ADMINISTRATION].written_count < line_count;
}

/* ---- commands that this node applies ---- */

/* False if an earlier run has written the lines of the slot that is being applied. */
static bool is_unwritten(const struct audit *audit)
{
    return next_slot(audit) > audit->settings->audited_slot;
}

/* Until it has caught up, the node may apply slots for the second time. */
static void add_replay_mark(struct audit *audit)
{
    if (replica_lag_ms(audit->replica) == RESPONSE_LAG_UNKNOWN) {
        text_append(&audit->tail, " replayed=1");
    }
}

/* A user that the state no longer has after its command has removed or replaced itself. */
static struct cs_view find_author(const struct kv *kv, const struct command *command)
{
    const struct cs_view name = kv_author_of(kv, command);
    struct auth_change change;
    if (name.bytes > 0 || command->user == 0) {
        return name;
    }
    return command->op.number == OP_AUTH_CHANGE &&
                   auth_change_unpack(command->op.value, &change)
               ? change.user
               : command->op.key;
}

/*
 * The operation that the line names. The log has most single writes as transactions, and only the
 * node that received one knows whether the client sent it so. NULL: the command only reads.
 */
static const struct operation *find_operation(struct audit *audit,
                                              const struct command *command,
                                              const struct audit_entry *begun)
{
    struct branches branches;
    const char *reason = nullptr;
    if (command->op.number != OP_TXN) {
        return &command->op;
    }
    if (!branches_unpack(command->branches, audit->storage, &branches, &reason) ||
        txn_only_reads(&branches)) {
        return nullptr;
    }
    bool is_single = begun != nullptr
                         ? begun->operation != OP_TXN
                         : branches.count == 1 && branches.guards == nullptr &&
                               branches.total.operation_count == 1;
    return is_single ? branches.operations : &command->op;
}

/* Leaves the lines in audit->entry, and what each ends with in audit->tail. */
static void describe_txn(struct audit *audit, const struct response *response)
{
    struct response outcome = *response;
    outcome.result.status = CS_OK; // not that of its only operation
    if (response->trace.branch != 0) {
        outcome.branch = txn_branch_name(response->trace.branch);
    }
    audit_add_steps(&audit->entry, response->effect->operations,
                    response->effect->operation_count, response);
    audit_add_outcome(&audit->tail, &outcome);
}

static void describe_single(struct audit *audit,
                            const struct operation *operation,
                            const struct response *response)
{
    audit_add_outcome(&audit->entry, response);
    audit_add_effect(&audit->entry, replica_state(audit->replica), operation, response);
}

/* A transaction has also run if its only operation has found no key. */
static bool has_run(const struct operation *operation, enum cs_status status)
{
    return status_applied(status) == CS_APPLIED_YES ||
           (status == CS_NOT_FOUND && operation->number == OP_TXN) ||
           audit_is_order(operation);
}

/* A break gets its line under any settings (K20). */
static bool breaks_lock(const struct write_effect *effect)
{
    uint64_t flags = 0;
    for (uint32_t i = 0; effect != nullptr && i < effect->operation_count; i++) {
        flags |= effect->operations[i].flags;
    }
    return (flags & OPERATION_BREAKS_LOCK) != 0;
}

bool audit_command(struct audit *audit,
                   const struct command *command,
                   const struct response *response,
                   const struct audit_entry *begun)
{
    // Each node announces its addresses by itself.
    bool is_wanted =
        begun != nullptr ||
        (is_unwritten(audit) && command->op.number != OP_ANNOUNCE &&
         (audit_covers(audit, command->op.number) || breaks_lock(response->effect)));
    if (!is_wanted || response->effect == nullptr) {
        return false;
    }
    const struct operation *operation = find_operation(audit, command, begun);
    if (operation == nullptr || !has_run(operation, response->result.status)) {
        return false;
    }
    audit->entry.bytes = audit->tail.bytes = 0;
    if (begun != nullptr) {
        buffer_append(&audit->entry, begun->lines, begun->caller_bytes);
    } else {
        text_append(&audit->entry, "event=audit");
        audit_add_caller(&audit->entry,
                         find_author(replica_state(audit->replica), command),
                         view_of(nullptr, 0), view_of(nullptr, 0));
    }
    if (audit_is_order(operation)) {
        buffer_append(&audit->entry, operation->value.data, operation->value.bytes);
        text_append(&audit->entry, ORDERED);
    } else if (operation->number == OP_TXN) {
        audit_add_operation(&audit->entry, operation);
        describe_txn(audit, response);
    } else {
        audit_add_operation(&audit->entry, operation);
        describe_single(audit, operation, response);
    }
    char place[64];
    (void)snprintf(place, sizeof place, " entry=%llu.%u",
                   (unsigned long long)next_slot(audit),
                   replica_command_index(audit->replica));
    text_append(&audit->tail, place);
    if (begun == nullptr) {
        add_replay_mark(audit);
    }
    enum log_share share = share_of(operation->number);
    emit_entry(audit, view_of_buffer(&audit->entry),
               (struct audit_line){share, .is_admitted = begun != nullptr &&
                                                         share == LOG_SHARE_WRITES});
    return true;
}

void audit_removal(struct audit *audit, const struct kv_change *change)
{
    if (!audit->settings->audits_writes || !is_unwritten(audit)) {
        return;
    }
    audit->removal_count =
        change->revision == audit->removal_revision ? audit->removal_count + 1 : 1;
    audit->removal_revision = change->revision;
    if (audit->removal_count > AUDIT_REMOVED_KEYS) {
        return;
    }
    audit->entry.bytes = audit->tail.bytes = 0;
    text_append(&audit->entry, "event=key_removed key=");
    audit_quote(&audit->entry, change->item.key);
    text_append(&audit->entry, change->reason == REASON_EXPIRED
                                   ? " reason=expired"
                                   : " reason=owner_deleted");
    audit_add_number(&audit->entry, "revision", change->revision);
    text_append(&audit->entry,
                audit->removal_count == AUDIT_REMOVED_KEYS ? " more=1" : "");
    add_replay_mark(audit);
    emit_entry(audit, view_of_buffer(&audit->entry),
               (struct audit_line){.share = LOG_SHARE_WRITES});
}

/* ---- deletions and refusals ---- */

/* Logs how many lines the rate limit has suppressed, so that the gap is visible. */
static void emit_skipped(struct audit *audit, const char *event, uint64_t count)
{
    if (count > 0) {
        audit->line.bytes = 0;
        text_append(&audit->line, event);
        audit_add_number(&audit->line, "count", count);
        emit_event(audit);
    }
}

void audit_flush(struct audit *audit, uint64_t now_ms)
{
    if (audit->period.end_ms != 0 && now_ms >= audit->period.end_ms) {
        emit_skipped(audit, "event=refusals_not_logged", audit->period.skipped_refusals);
        emit_skipped(audit, "event=deletions_not_logged",
                     audit->period.skipped_deletions);
        audit->period = (struct audit_period){};
    }
}

/* Returns the counters of the rate limit's current period, and starts one if none is running. */
static struct audit_period *enter_period(struct audit *audit, uint64_t now_ms)
{
    audit_flush(audit, now_ms);
    if (audit->period.end_ms == 0) {
        audit->period.end_ms = now_ms + AUDIT_PERIOD_MS;
    }
    return &audit->period;
}

/*
 * True if the deletion gets a line: it removed a range or many keys, and the rate limit allows it.
 * One that is twice the period's largest always passes, so that routine ones cannot hide it.
 */
bool audit_admit_deletion(struct audit *audit,
                          const struct write_effect *effect,
                          uint64_t now_ms)
{
    bool is_wanted = effect->deleted_count >= AUDIT_MANY_KEYS;
    for (uint32_t i = 0; i < effect->operation_count; i++) {
        is_wanted |= effect->operations[i].number == OP_CLEAR;
    }
    if (!is_wanted) {
        return false;
    }
    struct audit_period *period = enter_period(audit, now_ms);
    if (effect->deleted_count >= 2 * period->largest_count) {
        period->largest_count = effect->deleted_count;
    } else if (period->deletion_lines >= AUDIT_PERIOD_DELETIONS) {
        period->skipped_deletions++;
        return false;
    }
    period->deletion_lines++;
    return true;
}

/* Logs who deleted which keys, with the revision that an operator needs to restore them. */
void audit_deletion(struct audit *audit,
                    struct cs_view user,
                    const struct caller *caller,
                    const struct response *response)
{
    struct cs_buffer *out = &audit->line;
    out->bytes = 0;
    text_append(out, "event=keys_deleted");
    audit_add_caller(out, user, caller->credential, caller->address);
    audit_add_number(out, "deleted", response->effect->deleted_count);
    audit_add_number(out, "revision", response->revision);
    audit_add_deletions(out, response);
    emit_event(audit);
}

/* Strangers have a share of their own, so that they cannot hide the refusals of a user. */
void audit_refusal(struct audit *audit,
                   const struct audit_subject *subject,
                   enum cs_status result,
                   uint64_t now_ms)
{
    struct audit_period *period = enter_period(audit, now_ms);
    uint32_t *lines =
        subject->user != nullptr ? &period->user_lines : &period->stranger_lines;
    if (*lines == AUDIT_PERIOD_REFUSALS) {
        period->skipped_refusals++;
        return;
    }
    (*lines)++;
    begin_line(&audit->line, "event=refused", subject);
    add_request(&audit->line, subject);
    audit_add_outcome(&audit->line, &(struct response){.result.status = result});
    emit_event(audit);
}
