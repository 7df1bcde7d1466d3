#include "service/access/audit.h"

#include "base/alloc.h"
#include "base/digest.h"
#include "base/escape.h"
#include "base/log.h"
#include "base/text.h"
#include "wire/auth_change.h"

#include <stdio.h>

// A line this long gets no further key. One more, escaped, must fit into a line of the log.
enum { LINE_FULL_BYTES = 2048 };
_Static_assert(LINE_FULL_BYTES + 4 * AUDIT_KEY_BYTES + 256 < LOG_LINE_BYTES, "fits");

void audit_fini(struct audit *audit)
{
    buffer_fini(&audit->line);
}

static void add_number(struct cs_buffer *out, const char *name, uint64_t number)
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
        add_number(out, "lease", operation->lease);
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

static void
describe(struct cs_buffer *out, const char *event, const struct audit_subject *subject)
{
    const struct caller *caller = &subject->request->caller;
    out->bytes = 0;
    text_append(out, event);
    text_append(out, " user=");
    escape_append(out, subject->user != NULL ? subject->user->name : view_of_text("-"));
    if (subject->user == NULL && caller->kind == CREDENTIAL_NAME) {
        text_append(out, " certificate=");
        audit_quote(out, caller->credential);
    }
    text_append(out, " address=");
    escape_append(out, caller->address.bytes > 0 ? caller->address : view_of_text("-"));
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

/* Continues the line in `out`. Further lines repeat its head. */
static void add_operations(struct cs_buffer *out, const struct branches *branches)
{
    size_t head_bytes = out->bytes;
    size_t line_start = 0;
    uint32_t line_count = 1;
    for (uint32_t i = 0; i < branches->total.operation_count; i++) {
        if (!op_is_write(branches->operations[i].number)) {
            continue;
        }
        size_t end_bytes =
            branches->operations[i].end.bytes > 0 ? 4 * AUDIT_KEY_BYTES : 0;
        if (out->bytes - line_start + end_bytes >= LINE_FULL_BYTES) {
            text_append(out, "\n");
            line_start = out->bytes;
            uint8_t *head = buffer_extend(out, head_bytes);
            memcpy(head, out->data, head_bytes);
            add_number(out, "line", ++line_count);
        }
        text_append(out, " ");
        text_append(out, op_row_of(branches->operations[i].number)->word);
        text_append(out, "=");
        audit_quote(out, branches->operations[i].key);
        add_arguments(out, &branches->operations[i]);
    }
}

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

static void
emit_with_result(struct audit *audit, enum log_share share, enum cs_status result)
{
    text_append(&audit->line, " result=");
    text_append(&audit->line, status_word(result));
    emit(audit, share);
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
    if (subject->branches != NULL) {
        add_operations(text, subject->branches);
    }
    if (request->command.op.number == OP_SNAPSHOT && request->snapshot_slot != 0) {
        add_number(text, "slot", request->snapshot_slot);
        if (request->offset != 0 && !note_reader(audit, now_ms)) {
            return NULL;
        }
    }
    text_append(text, "\n");
    struct audit_entry *begun = alloc_bytes(sizeof *begun + text->bytes);
    begun->share = share_of(request);
    begun->bytes = text->bytes;
    memcpy(begun->lines, text->data, text->bytes);
    return begun;
}

void audit_finish(struct audit *audit,
                  const struct audit_entry *begun,
                  enum cs_status result)
{
    for (size_t at = 0, bytes = 0; begun != NULL && at < begun->bytes; at += bytes + 1) {
        const char *end = memchr(begun->lines + at, '\n', begun->bytes - at);
        bytes = (size_t)(end - begun->lines) - at;
        audit->line.bytes = 0;
        buffer_append(&audit->line, begun->lines + at, bytes);
        emit_with_result(audit, begun->share, result);
    }
}

void audit_flush(struct audit *audit, uint64_t now_ms)
{
    if (audit->skipped_count > 0 && now_ms >= audit->period_end_ms) {
        audit->line.bytes = 0;
        text_append(&audit->line, "event=refusals_not_logged");
        add_number(&audit->line, "count", audit->skipped_count);
        emit(audit, LOG_SHARE_EVENTS);
        audit->skipped_count = 0;
    }
}

/* Strangers have a share of their own, so that they cannot hide the refusals of a user. */
void audit_refusal(struct audit *audit,
                   const struct audit_subject *subject,
                   enum cs_status result,
                   uint64_t now_ms)
{
    if (now_ms >= audit->period_end_ms) {
        audit_flush(audit, now_ms);
        audit->period_end_ms = now_ms + AUDIT_PERIOD_MS;
        audit->stranger_lines = 0;
        audit->user_lines = 0;
    }
    uint32_t *lines = subject->user != NULL ? &audit->user_lines : &audit->stranger_lines;
    if (*lines == AUDIT_PERIOD_REFUSALS) {
        audit->skipped_count++;
        return;
    }
    (*lines)++;
    describe(&audit->line, "event=refused", subject);
    emit_with_result(audit, LOG_SHARE_EVENTS, result);
}
