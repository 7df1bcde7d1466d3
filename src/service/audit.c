#include "service/audit.h"

#include "base/check.h"
#include "base/escape.h"
#include "base/log.h"

#include <stdio.h>
#include <stdlib.h>

// A line this long gets no further key. One more, escaped, must fit into a line of the log.
enum { LINE_FULL_BYTES = 2048 };
_Static_assert(LINE_FULL_BYTES + 4 * AUDIT_KEY_BYTES + 256 < LOG_LINE_BYTES, "fits");

void audit_fini(struct audit *audit)
{
    buffer_fini(&audit->line);
}

static void add(struct cs_buffer *out, const char *text)
{
    buffer_append(out, text, strlen(text));
}

static void add_number(struct cs_buffer *out, const char *name, uint64_t number)
{
    char text[64];
    (void)snprintf(text, sizeof text, " %s=%llu", name, (unsigned long long)number);
    add(out, text);
}

void audit_quote(struct cs_buffer *out, struct cs_view key)
{
    bool is_cut = key.bytes > (size_t)AUDIT_KEY_BYTES;
    size_t end = is_cut ? (size_t)AUDIT_KEY_BYTES : key.bytes;
    add(out, "\"");
    for (size_t at = 0; at < end;) {
        const uint8_t *quote = memchr(key.data + at, '"', end - at);
        size_t bytes = quote != NULL ? (size_t)(quote - key.data) - at : end - at;
        escape_append(out, view_of(key.data + at, bytes));
        add(out, quote != NULL ? "\\x22" : "");
        at += bytes + 1;
    }
    add(out, is_cut ? "\"..." : "\"");
}

static void add_key(struct cs_buffer *out, struct cs_view key)
{
    add(out, " key=");
    audit_quote(out, key);
}

static void add_keys(struct cs_buffer *out, const struct branches *branches)
{
    uint32_t count = 0;
    while (count < branches->total.operation_count && out->bytes < LINE_FULL_BYTES) {
        add_key(out, branches->operations[count++].key);
    }
    if (count < branches->total.operation_count) {
        add_number(out, "more_keys", branches->total.operation_count - count);
    }
}

/* A token that was pasted in place of a user's name is too long for a name. */
static bool has_key(const struct audit_subject *subject)
{
    uint32_t number = subject->request->command.op.number;
    if (op_changes_users(number)) {
        return subject->key.bytes > 0 && subject->key.bytes <= LIMIT_USER_NAME_BYTES;
    }
    return subject->key.bytes > 0 || op_takes(number, TAKES_PREFIX);
}

static void
describe(struct cs_buffer *out, const char *event, const struct audit_subject *subject)
{
    const struct caller *caller = &subject->request->caller;
    out->bytes = 0;
    add(out, event);
    add(out, " user=");
    escape_append(out, subject->user != NULL ? subject->user->name : view_of_text("-"));
    if (subject->user == NULL && caller->kind == CREDENTIAL_NAME) {
        add(out, " certificate=");
        audit_quote(out, caller->credential);
    }
    add(out, " address=");
    escape_append(out, caller->address.bytes > 0 ? caller->address : view_of_text("-"));
    add(out, " operation=");
    add(out, op_row_of(subject->request->command.op.number)->word);
    if (subject->branches != NULL) {
        add_keys(out, subject->branches);
    } else if (has_key(subject)) {
        add_key(out, subject->key);
    }
}

static void emit(struct audit *audit)
{
    buffer_append(&audit->line, "", 1);
    if (audit->callbacks->audit != NULL) {
        audit->callbacks->audit(audit->callbacks->context,
                                (const char *)audit->line.data);
    }
}

static void emit_with_result(struct audit *audit, enum cs_status result)
{
    add(&audit->line, " result=");
    add(&audit->line, status_word(result));
    emit(audit);
}

char *audit_begin(struct audit *audit, const struct audit_subject *subject)
{
    describe(&audit->line, "event=audit", subject);
    char *begun = strndup((const char *)audit->line.data, audit->line.bytes);
    CHECK(begun != NULL);
    return begun;
}

void audit_finish(struct audit *audit, const char *begun, enum cs_status result)
{
    if (begun != NULL) {
        audit->line.bytes = 0;
        add(&audit->line, begun);
        emit_with_result(audit, result);
    }
}

void audit_flush(struct audit *audit, uint64_t now_ms)
{
    if (audit->skipped_count > 0 && now_ms >= audit->period_end_ms) {
        audit->line.bytes = 0;
        add(&audit->line, "event=refusals_not_logged");
        add_number(&audit->line, "count", audit->skipped_count);
        emit(audit);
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
    emit_with_result(audit, result);
}
