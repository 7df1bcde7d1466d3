/*
 * audit.c - logs who changed, deleted or was refused what, without values or credentials. Lines
 * about refusals and deletions are limited in each period, so that clients cannot flood the log.
 */
#include "engine/service/access/audit.h"

#include "base/alloc.h"
#include "base/digest.h"
#include "base/escape.h"
#include "base/log.h"
#include "base/text.h"
#include "engine/service/access/callers.h"
#include "protocol/wire/auth_change.h"
#include "protocol/wire/client_response.h"

#include <stdio.h>

// A line this long gets no further key. One more, escaped, must fit into a line of the log.
enum { LINE_FULL_BYTES = 2048 };
static_assert(LINE_FULL_BYTES + 4 * AUDIT_KEY_BYTES + 512 < LOG_LINE_BYTES, "fits");

void audit_fini(struct audit *audit)
{
    buffer_fini(&audit->line);
}

void audit_add_number(struct cs_buffer *out, const char *name, uint64_t number)
{
    char text[64];
    (void)snprintf(text, sizeof text, " %s=%llu", name, (unsigned long long)number);
    text_append(out, text);
}

void audit_quote(struct cs_buffer *out, struct cs_view key)
{
    bool is_cut = key.bytes > (size_t)AUDIT_KEY_BYTES;
    size_t end = is_cut ? (size_t)AUDIT_KEY_BYTES : key.bytes;
    text_append(out, "\"");
    for (size_t at = 0; at < end;) {
        const uint8_t *quote = memchr(key.data + at, '"', end - at);
        size_t bytes = quote != NULL ? (size_t)(quote - key.data) - at : end - at;
        escape_append(out, view_of(key.data + at, bytes));
        text_append(out, quote != NULL ? "\\x22" : "");
        at += bytes + 1;
    }
    text_append(out, is_cut ? "\"..." : "\"");
}

/* A token that was pasted in place of a user's name is too long for a name. */
static bool has_key(const struct audit_subject *subject)
{
    uint32_t number = subject->request->command.op.number;
    if (op_changes_users(number)) {
        return subject->key.bytes > 0 && subject->key.bytes <= LIMIT_USER_NAME_BYTES;
    }
    return subject->key.bytes > 0 ||
           (op_takes(number, TAKES_PREFIX) && number != OP_AUTH_READ);
}

static void add_arguments(struct cs_buffer *out, const struct operation *operation)
{
    if (operation->end.bytes > 0) {
        text_append(out, " end=");
        audit_quote(out, operation->end);
    }
    if (operation->lease != 0) {
        audit_add_number(out, "lease", operation->lease);
    }
}

static void add_text(struct cs_buffer *out, const char *name, struct cs_view text)
{
    if (text.bytes > 0) {
        text_append(out, name);
        audit_quote(out, text);
    }
}

/* Everything but the password or its hash. */
static void add_auth_change(struct cs_buffer *out, struct cs_view value)
{
    static const char *const TYPES[PERMISSION_TYPES] = {"read", "write", "readwrite"};
    struct auth_change change;
    (void)auth_change_unpack(value, &change);
    text_append(out, auth_action_word(change.action));
    add_text(out,
             " name=", change.action < AUTH_ROLE_ADD ? change.user : view_of(NULL, 0));
    add_text(out, " role=", change.role);
    if (change.action >= AUTH_ROLE_GRANT) {
        add_text(out, " key=", change.permission.key);
        add_text(out, " end=", change.permission.end);
    }
    if (change.action == AUTH_ROLE_GRANT && change.permission.type < PERMISSION_TYPES) {
        text_append(out, " right=");
        text_append(out, TYPES[change.permission.type]);
    }
}

static void begin_line(struct cs_buffer *out,
                       const char *event,
                       const struct user *user,
                       const struct caller *caller)
{
    const struct caller_key key = callers_identify(user, caller);
    out->bytes = 0;
    text_append(out, event);
    text_append(out, " user=");
    escape_append(out, user != NULL ? key.name : view_of_text("-"));
    if (user == NULL && key.name.bytes > 0) {
        text_append(out, " certificate=");
        audit_quote(out, key.name);
    }
    text_append(out, " address=");
    escape_append(out, key.address.bytes > 0 ? key.address : view_of_text("-"));
}

static void
describe(struct cs_buffer *out, const char *event, const struct audit_subject *subject)
{
    begin_line(out, event, subject->user, &subject->request->caller);
    text_append(out, " operation=");
    if (subject->request->command.op.number == OP_AUTH_CHANGE) {
        add_auth_change(out, subject->request->command.op.value);
        return;
    }
    text_append(out, op_row_of(subject->request->command.op.number)->word);
    if (subject->branches == NULL && has_key(subject)) {
        text_append(out, " key=");
        audit_quote(out, subject->key);
    }
    add_arguments(out, &subject->request->command.op);
}

/* Takes the step's result off `results`, and returns the number of keys that the step deleted. */
static uint64_t take_count(const struct operation *step, struct cs_view *results)
{
    struct key_result result;
    uint64_t count = 0;
    if (!key_result_take(results, &result)) {
        return 1; // a plain command has one step, and packs no result
    }
    return step->number == OP_CLEAR && text_parse_u64(result.value, &count)
               ? count
               : result.status == CS_DELETED;
}

/*
 * True if the next step might overflow a line of the log. A range also needs room for its end, of
 * which each byte may take four when escaped.
 */
static bool is_line_full(size_t bytes, const struct operation *next)
{
    return bytes + (next->end.bytes > 0 ? 4 * AUDIT_KEY_BYTES : 0) >= LINE_FULL_BYTES;
}

/* Appends one operation, such as put="a". The revocation of a lease has no key. */
static void add_step(struct cs_buffer *out, const struct operation *step)
{
    if (step->number != OP_LEASE_REVOKE) {
        text_append(out, " ");
        text_append(out, op_row_of(step->number)->word);
        text_append(out, "=");
        audit_quote(out, step->key);
    }
    add_arguments(out, step);
}

/*
 * Appends the writes of a transaction to the line in `out`. Further lines repeat its head, so that
 * each names the caller. `results` is empty if the transaction has not run.
 */
static void add_steps(struct cs_buffer *out,
                      const struct operation *steps,
                      uint32_t count,
                      struct cs_view results)
{
    size_t head_bytes = out->bytes;
    size_t line_start = 0;
    uint32_t line_count = 1;
    const bool has_run = results.bytes > 0;
    for (uint32_t i = 0; i < count; i++) {
        uint64_t deleted_count = take_count(&steps[i], &results);
        if (!op_is_write(steps[i].number)) {
            continue;
        }
        if (is_line_full(out->bytes - line_start, &steps[i])) {
            text_append(out, "\n");
            line_start = out->bytes;
            uint8_t *head = buffer_extend(out, head_bytes);
            memcpy(head, out->data, head_bytes);
            audit_add_number(out, "line", ++line_count);
        }
        add_step(out, &steps[i]);
        if (has_run && (steps[i].number == OP_DELETE || steps[i].number == OP_CLEAR)) {
            audit_add_number(out, "count", deleted_count);
        }
    }
}

/* Appends the result. A revision is named only if this write created it. */
static void add_outcome(struct cs_buffer *out, const struct response *response)
{
    const struct write_effect *effect = response->effect;
    text_append(out, " result=");
    text_append(out, status_word(response->result.status));
    if (response->branch.bytes > 0) {
        uint8_t first = response->branch.data[0];
        text_append(out, " branch=");
        escape_append(out, first == DECISION_HOLDS   ? txn_branch_name(1)
                           : first == DECISION_FAILS ? txn_branch_name(2)
                                                     : response->branch);
    }
    text_append(out, response->is_replay ? " replay=1" : "");
    if (effect != NULL && effect->deleted_count > 0) {
        audit_add_number(out, "deleted", effect->deleted_count);
    }
    if (effect != NULL && effect->prior_revision != response->revision) {
        audit_add_number(out, "revision", response->revision);
    }
}

/* Logs a line that another module has built, and frees it. */
void audit_log_event(const struct service_callbacks *callbacks, struct cs_buffer *line)
{
    buffer_append(line, "", 1);
    if (callbacks->audit != NULL) {
        callbacks->audit(callbacks->context, LOG_SHARE_EVENTS, (const char *)line->data);
    }
    buffer_fini(line);
}

static void emit(struct audit *audit, enum log_share share)
{
    buffer_append(&audit->line, "", 1);
    if (audit->callbacks->audit != NULL) {
        audit->callbacks->audit(audit->callbacks->context, share,
                                (const char *)audit->line.data);
    }
}

static enum log_share share_of(const struct request *request)
{
    enum op_right right = op_row_of(request->command.op.number)->right;
    return right == NEEDS_ADMIN || right == NEEDS_TOKENS ? LOG_SHARE_ADMINISTRATION
                                                         : LOG_SHARE_WRITES;
}

bool audit_is_behind(const struct audit *audit, const struct request *request)
{
    return share_of(request) == LOG_SHARE_WRITES &&
           audit->callbacks->is_log_behind != NULL && audit->callbacks->is_log_behind();
}

/* False if the same line, with user, address and slot, was logged in this AUDIT_READER_MS. */
static bool note_reader(struct audit *audit, uint64_t now_ms)
{
    uint64_t digest =
        digest_64(audit->line.data, audit->line.bytes, now_ms / AUDIT_READER_MS);
    for (uint32_t i = 0; i < AUDIT_READERS; i++) {
        if (audit->readers[i] == digest) {
            return false;
        }
    }
    audit->readers[audit->next_reader++ % AUDIT_READERS] = digest;
    return true;
}

struct audit_entry *
audit_begin(struct audit *audit, const struct audit_subject *subject, uint64_t now_ms)
{
    const struct request *request = subject->request;
    struct cs_buffer *text = &audit->line;
    describe(text, "event=audit", subject);
    size_t head_bytes = 0;
    if (subject->branches != NULL) {
        head_bytes = text->bytes;
        add_steps(text, subject->branches->operations,
                  subject->branches->total.operation_count, view_of(NULL, 0));
    }
    if (request->command.op.number == OP_SNAPSHOT && request->snapshot_slot != 0) {
        audit_add_number(text, "slot", request->snapshot_slot);
        if (request->offset != 0 && !note_reader(audit, now_ms)) {
            return NULL;
        }
    }
    text_append(text, "\n");
    struct audit_entry *begun = alloc_bytes(sizeof *begun + text->bytes);
    begun->share = share_of(request);
    begun->head_bytes = head_bytes;
    begun->bytes = text->bytes;
    memcpy(begun->lines, text->data, text->bytes);
    return begun;
}

void audit_finish(struct audit *audit,
                  const struct audit_entry *begun,
                  const struct response *response)
{
    if (begun == NULL) {
        return;
    }
    const struct write_effect *effect = response->effect;
    struct cs_view lines = view_of(begun->lines, begun->bytes);
    struct cs_buffer ran = {0};
    if (begun->head_bytes > 0 && effect != NULL && response->result.status == CS_OK) {
        buffer_append(&ran, begun->lines, begun->head_bytes);
        add_steps(&ran, effect->operations, effect->operation_count, response->results);
        text_append(&ran, "\n");
        lines = view_of_buffer(&ran);
    }
    for (size_t at = 0, bytes = 0; at < lines.bytes; at += bytes + 1) {
        const uint8_t *end = memchr(lines.data + at, '\n', lines.bytes - at);
        bytes = (size_t)(end - lines.data) - at;
        audit->line.bytes = 0;
        buffer_append(&audit->line, lines.data + at, bytes);
        add_outcome(&audit->line, response);
        emit(audit, begun->share);
    }
    buffer_fini(&ran);
}

/* Logs how many lines the rate limit has suppressed, so that the gap is visible. */
static void emit_skipped(struct audit *audit, const char *event, uint64_t count)
{
    if (count > 0) {
        audit->line.bytes = 0;
        text_append(&audit->line, event);
        audit_add_number(&audit->line, "count", count);
        emit(audit, LOG_SHARE_EVENTS);
    }
}

void audit_flush(struct audit *audit, uint64_t now_ms)
{
    if (audit->period.end_ms != 0 && now_ms >= audit->period.end_ms) {
        emit_skipped(audit, "event=refusals_not_logged", audit->period.skipped_refusals);
        emit_skipped(audit, "event=deletions_not_logged",
                     audit->period.skipped_deletions);
        audit->period = (struct audit_period){0};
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
                    const struct user *user,
                    const struct caller *caller,
                    const struct response *response)
{
    const struct write_effect *effect = response->effect;
    struct cs_buffer *out = &audit->line;
    struct cs_view results = response->results;
    begin_line(out, "event=keys_deleted", user, caller);
    audit_add_number(out, "deleted", effect->deleted_count);
    audit_add_number(out, "revision", response->revision);
    for (uint32_t i = 0; i < effect->operation_count; i++) {
        if (take_count(&effect->operations[i], &results) == 0) {
            continue;
        }
        if (is_line_full(out->bytes, &effect->operations[i])) {
            text_append(out, " more=1");
            break;
        }
        add_step(out, &effect->operations[i]);
    }
    emit(audit, LOG_SHARE_EVENTS);
}

/* Strangers have a share of their own, so that they cannot hide the refusals of a user. */
void audit_refusal(struct audit *audit,
                   const struct audit_subject *subject,
                   enum cs_status result,
                   uint64_t now_ms)
{
    struct audit_period *period = enter_period(audit, now_ms);
    uint32_t *lines =
        subject->user != NULL ? &period->user_lines : &period->stranger_lines;
    if (*lines == AUDIT_PERIOD_REFUSALS) {
        period->skipped_refusals++;
        return;
    }
    (*lines)++;
    describe(&audit->line, "event=refused", subject);
    add_outcome(&audit->line, &(struct response){.result.status = result});
    emit(audit, LOG_SHARE_EVENTS);
}
