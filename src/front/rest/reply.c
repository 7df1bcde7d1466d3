#include "front/rest/reply.h"

#include "base/json.h"
#include "base/text.h"
#include "base/timestamp.h"
#include "front/rest/paths.h"

#include <stdio.h>

// Any of these replies may hold users' bytes. They must never run as a page or a script of this
// origin, where the web page keeps a token. No other origin may embed them, not even as an image.
#define TYPE(type)                                                                       \
    "Content-Type: " type "\r\n"                                                         \
    "Content-Security-Policy: sandbox; frame-ancestors 'none'\r\n"                       \
    "Cross-Origin-Resource-Policy: same-origin\r\n"                                      \
    "X-Content-Type-Options: nosniff\r\n"
#define CHALLENGE(scheme) "WWW-Authenticate: " scheme " realm=\"consens\"\r\n"
// Without this field, nginx holds back up to 4 KiB.
#define UNBUFFERED "X-Accel-Buffering: no\r\n"

static const char *const content_fields[] = {
    [CONTENT_NONE] = nullptr,
    [CONTENT_TEXT] = TYPE("text/plain; charset=utf-8"),
    [CONTENT_VALUE] = TYPE("application/octet-stream"),
    [CONTENT_JSON] = TYPE("application/json"),
    [CONTENT_LINES] = TYPE("application/x-ndjson"),
    [CONTENT_METRICS] = TYPE("text/plain; version=0.0.4; charset=utf-8"),
    [CONTENT_PROBLEM] = TYPE("application/problem+json"),
    [CONTENT_EVENTS] = TYPE("text/event-stream"),
    [CONTENT_LINE_STREAM] = TYPE("application/x-ndjson") UNBUFFERED,
    [CONTENT_EVENT_STREAM] = TYPE("text/event-stream") UNBUFFERED,
    [CONTENT_FRAME_STREAM] = TYPE("application/octet-stream") UNBUFFERED,
};

struct http_reply reply_of(enum content content, struct cs_view body)
{
    return (struct http_reply){.status = status_http(CS_OK),
                               .content_fields = content_fields[content],
                               .body = body};
}

/* ---- errors ------------------------------------------------------------------------ */

void reply_put_problem(struct cs_buffer *out,
                       const struct refusal *refusal,
                       struct cs_view failed)
{
    int status = status_http(refusal->status);
    struct json json = json_open_line(out);
    json_put_text(&json, "type", "about:blank");
    json_put_text(&json, "title", http_reason(status));
    json_put_u64(&json, "status", (uint64_t)status);
    json_put_text(&json, "code", status_word(refusal->status));
    json_put_text(&json, "detail", refusal_detail(refusal));
    json_put_text(&json, "applied", status_applied_word(refusal->status));
    json_put_bool(&json, "retryable", status_is_retryable(refusal->status));
    if (refusal->limit != 0) {
        json_put_u64(&json, "limit", refusal->limit);
        if (refusal->is_more_than_actual) {
            char actual[sizeof "more than 18446744073709551615"];
            (void)snprintf(actual, sizeof actual, "more than %llu",
                           (unsigned long long)refusal->actual);
            json_put_text(&json, "actual", actual);
        } else {
            json_put_u64(&json, "actual", refusal->actual);
        }
    }
    if (failed.bytes > 0) {
        json_put_raw(&json, "failed", failed);
    }
    json_close_line(&json);
}

void reply_put_comment(struct cs_buffer *out, const struct refusal *refusal)
{
    text_append(out, ": ");
    text_append(out, refusal_detail(refusal));
    text_append(out, "\n\n");
}

struct http_reply reply_of_error(const struct refusal *refusal,
                                 const struct error_format *format,
                                 struct cs_buffer *body)
{
    enum content content = format->is_json ? CONTENT_PROBLEM : CONTENT_TEXT;
    enum cs_status status = refusal->status;
    body->bytes = 0;
    if (format->is_events && status_is_retryable(status)) {
        content = CONTENT_EVENTS;
        status = CS_OK;
        text_append(body, REPLY_RETRY);
        reply_put_comment(body, refusal);
    } else if (format->is_json) {
        reply_put_problem(body, refusal, format->failed);
    } else {
        text_append(body, refusal_detail(refusal));
        text_append(body, "\n");
    }
    return (struct http_reply){.status = status_http(status),
                               .content_fields = content_fields[content],
                               .body = view_of_buffer(body),
                               .must_close = refusal->must_close};
}

/* ---- labels ------------------------------------------------------------------------ */

struct labels reply_node_labels(const struct settings *settings)
{
    return (struct labels){.node = settings->nodes[settings->node_index].name,
                           .durability =
                               settings_durability_word(settings->log_durability)};
}

// Omits the field if `value` is empty.
static inline void put_text(struct cs_buffer *out,
                            const char *before,
                            struct cs_view value,
                            const char *after)
{
    if (value.bytes > 0) {
        text_append(out, before);
        buffer_append(out, value.data, value.bytes);
        text_append(out, after);
    }
}

static inline void
put_number(struct cs_buffer *out, const char *before, uint64_t value, const char *after)
{
    text_append(out, before);
    text_append_u64(out, value);
    text_append(out, after);
}

static inline void
put_unless_zero(struct cs_buffer *out, const char *name, uint64_t value)
{
    if (value != 0) {
        put_number(out, name, value, "\r\n");
    }
}

/* Omits an empty text. */
static void put_encoded(struct cs_buffer *fields, const char *name, struct cs_view text)
{
    if (text.bytes > 0) {
        text_append(fields, name);
        paths_put_value(fields, text);
        text_append(fields, "\r\n");
    }
}

static void put_key_labels(struct cs_buffer *fields, const struct labels *labels)
{
    if (labels->etag_revision != 0) {
        put_number(fields, "ETag: \"", labels->etag_revision, "\"\r\n");
    }
    put_unless_zero(fields, "Consens-Created: ", labels->created_revision);
    put_unless_zero(fields, "Consens-Version: ", labels->version);
    put_unless_zero(fields, "Consens-TTL-Ms: ", labels->ttl_ms);
    put_unless_zero(fields, "Consens-TTL-Left-Ms: ", labels->ttl_left_ms);
    put_encoded(fields, "Consens-Owner: ", labels->owner);
    put_encoded(fields, "Consens-User: ", labels->user);
}

void reply_put_labels(struct http_reply *reply,
                      const struct labels *labels,
                      struct cs_buffer *fields)
{
    fields->bytes = 0;
    put_text(fields, "Content-Disposition: attachment; filename=\"",
             view_of_text(labels->file_name), "\"\r\n");
    put_key_labels(fields, labels);
    if (labels->is_replay) {
        text_append(fields, "Idempotent-Replay: true\r\n");
    }
    if (labels->is_gone) {
        text_append(fields, "Consens-Gone: true\r\n");
    }
    if (labels->has_count) {
        put_number(fields, "Consens-Count: ", labels->count, "\r\n");
    }
    put_text(fields, "Location: ", labels->location, "\r\n");
    put_text(fields, "Link: <", labels->next, ">; rel=\"next\"\r\n");
    if (labels->has_revision) {
        put_number(fields, "Consens-Revision: ", labels->revision, "\r\n");
    }
    put_unless_zero(fields, "Consens-Current-Revision: ", labels->current_revision);
    put_unless_zero(fields, "Consens-Oldest-Revision: ", labels->oldest_revision);
    put_unless_zero(fields, "Consens-Lost-Revision: ", labels->lost_revision);
    if (labels->time_s != 0) {
        const struct timestamp time = timestamp_format(labels->time_s, 0);
        put_text(fields, "Consens-Time: ", view_of_text(time.text), "\r\n");
    }
    put_text(fields, "Consens-Node: ", view_of_text(labels->node), "\r\n");
    put_text(fields, "Consens-Leader: ", labels->leader, "\r\n");
    if (labels->consistency == LABEL_LOCAL) {
        put_number(fields,
                   "Consens-Consistency: local\r\nConsens-Lag-Ms: ", labels->lag_ms,
                   "\r\n");
    } else if (labels->consistency == LABEL_LINEARIZABLE) {
        text_append(fields, "Consens-Consistency: linearizable\r\n");
    }
    put_text(fields, "Consens-Durability: ", view_of_text(labels->durability), "\r\n");
    put_text(fields, "Allow: ", view_of_text(labels->allow), "\r\n");
    put_text(fields, "Vary: ", view_of_text(labels->vary), "\r\n");
    if (reply->status == 401) {
        text_append(fields, CHALLENGE("Bearer"));
        text_append(fields, labels->offers_basic ? CHALLENGE("Basic") : "");
    }
    if (reply->status == 429 || reply->status == 503) {
        text_append(fields, "Retry-After: 1\r\n");
    }
    reply->fields = view_of_buffer(fields);
}
