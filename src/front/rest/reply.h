/*
 * reply.h - builds HTTP replies: content types, the API's header fields, and error bodies.
 *
 * Thread: any.
 */
#ifndef CONSENS_FRONT_REST_REPLY_H
#define CONSENS_FRONT_REST_REPLY_H

#include "net/http/http.h"
#include "net/http/refusal.h"

#define REPLY_RETRY "retry: 1000\n\n" // an EventSource reconnects after so many ms

enum content {
    CONTENT_NONE, // not even a Content-Length
    CONTENT_TEXT,
    CONTENT_VALUE,
    CONTENT_JSON,
    CONTENT_LINES, // one JSON object per line
    CONTENT_METRICS,
    CONTENT_PROBLEM,
    CONTENT_EVENTS, // Server-Sent Events
    CONTENT_LINE_STREAM,
    CONTENT_EVENT_STREAM,
    CONTENT_FRAME_STREAM,
};

struct labels {            // header fields; zero, NULL or empty omits a field
    const char *file_name; // suggested for saving the body
    uint64_t etag_revision;
    uint64_t created_revision;
    uint64_t version;
    uint64_t ttl_ms;
    uint64_t ttl_left_ms;
    struct cs_view owner;
    struct cs_view user;
    bool is_replay; // repeats the first response to an idempotency key
    bool is_gone;   // the lock of that response no longer exists
    bool has_count;
    uint64_t count;          // of keys under a prefix
    struct cs_view location; // of a key that the server has named, or of a redirect
    struct cs_view next;     // the path of a list's next page
    bool has_revision;
    uint64_t revision;
    uint64_t current_revision; // after a read of the past
    uint64_t oldest_revision;  // that can be read
    uint64_t lost_revision;    // of the earlier pages of a list, if this one has another
    uint64_t time_s;           // of a key in the past
    const char *node;
    struct cs_view leader;
    enum { LABEL_NONE, LABEL_LINEARIZABLE, LABEL_LOCAL } consistency;
    uint64_t lag_ms;        // with LABEL_LOCAL
    const char *durability; // NULL: sync
    const char *allow;
    const char *vary;
    bool
        offers_basic; // in a 401; without TLS a browser would send the token in the clear
};

struct error_format {
    bool is_json;   // application/problem+json (RFC 9457) rather than a line of text
    bool is_events; // the client is an EventSource
    struct cs_view failed; // the failed conditions of a txn, as JSON
};

/* A 200. */
struct http_reply reply_of(enum content content, struct cs_view body);

/*
 * Replaces the contents of `body`. An EventSource gives up permanently on any status but 200, so
 * for a retryable error it gets an empty stream with the reason as a comment, and reconnects.
 */
struct http_reply reply_of_error(const struct refusal *refusal,
                                 const struct error_format *format,
                                 struct cs_buffer *body);

/* Appends the refusal as one line of JSON. */
void reply_put_problem(struct cs_buffer *out,
                       const struct refusal *refusal,
                       struct cs_view failed);
/* Appends the refusal as a comment in an event stream, which the page does not see. */
void reply_put_comment(struct cs_buffer *out, const struct refusal *refusal);

/* The labels that every reply carries. */
struct labels reply_node_labels(const struct settings *settings);
/* Sets the reply's fields. Replaces the contents of `fields`, which holds them. */
void reply_put_labels(struct http_reply *reply,
                      const struct labels *labels,
                      struct cs_buffer *fields);

#endif
