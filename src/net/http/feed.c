#define _GNU_SOURCE 1 // NOLINT(bugprone-reserved-identifier): memmem, strcasestr
#include "net/http/feed.h"

#include "net/http/probe.h"

#include <stddef.h>

// civetweb 1.15 reports any other method as a bad request.
static const char *const known_methods[] = {
    "GET",   "POST",     "PUT",   "DELETE", "HEAD",   "OPTIONS",   "CONNECT",
    "PATCH", "PROPFIND", "MKCOL", "LOCK",   "UNLOCK", "PROPPATCH", "REPORT",
};

// civetweb calls poll() before each read, so the filler for a body that has arrived follows the
// head at once. If the input is not one body after all, skip_body() notices it.
static size_t guess_body(const struct feed *feed, struct cs_view unread)
{
    bool may_be_body = unread.bytes <= sizeof feed->filler &&
                       memmem(unread.data, unread.bytes, "\r\n\r\n", 4) == nullptr;
    return may_be_body ? unread.bytes : 0;
}

static size_t put_head(struct feed *feed, struct cs_view head, void *out, size_t bytes)
{
    size_t left_bytes = head.bytes - feed->fed_bytes;
    if (left_bytes == 0) {
        return 0;
    }
    // parse.c looks beyond a head that ends in LF LF, and must not find an earlier request there.
    size_t cleared_bytes = left_bytes + feed->early_bytes + strlen("\r\n");
    if (cleared_bytes > bytes) {
        cleared_bytes = bytes;
        feed->early_bytes = 0;
    }
    memset(out, 0, cleared_bytes);
    bytes = bytes < left_bytes ? bytes : left_bytes;
    memcpy(out, head.data + feed->fed_bytes, bytes);
    feed->fed_bytes += bytes;
    return bytes + feed->early_bytes;
}

static struct connection *await_head(struct feed *feed)
{
    if (feed->test < FEED_PASSED) {
        bool has_probe = probe_load(feed->probe_index, &feed->probe);
        feed->test = has_probe ? FEED_TESTING : FEED_PASSED;
    }
    return feed->test == FEED_TESTING ? &feed->probe : worker_await_head(feed->worker);
}

size_t feed_read(void *feed_pointer, void *out, size_t bytes)
{
    struct feed *feed = feed_pointer;
    if (feed->is_skipping) {
        memset(out, 0, bytes);
        return bytes;
    }
    if (feed->serving == nullptr && !feed->is_at_end && feed->test <= FEED_PASSED) {
        feed->serving = await_head(feed);
        feed->is_dismissed = feed->serving == nullptr;
        feed->parser.base = out;
        feed->fed_bytes = 0;
        feed->early_bytes =
            feed->is_dismissed ? 0 : guess_body(feed, connection_unread(feed->serving));
    }
    const struct connection *serving = feed->serving;
    return serving == nullptr
               ? 0
               : put_head(feed, view_of(serving->input.data, serving->head_bytes), out,
                          bytes);
}

static void fail_test(struct feed *feed)
{
    buffer_fini(&feed->probe.input);
    feed->serving = nullptr;
    feed->test = FEED_MISREAD;
}

// The first probe shows where the loaded civetweb has the members that we read.
static bool lacks_layout(const struct feed *feed)
{
    return feed->test != FEED_PASSED && feed->probe_index == 0;
}

static const struct mg_request_info *info_of(struct feed *feed,
                                             const struct mg_connection *conn)
{
    const struct mg_request_info *info = mg_get_request_info(conn);
    if (feed->moved_bytes == 0) {
        return info;
    }
    const char *fields = (const char *)&info->num_headers + feed->moved_bytes;
    const size_t start = offsetof(struct mg_request_info, num_headers);
    const size_t end =
        offsetof(struct mg_request_info, http_headers) + sizeof info->http_headers;
    memcpy(&feed->info, info, start);
    memcpy((char *)&feed->info + start, fields, end - start);
    return &feed->info;
}

// Ends civetweb's connection, since it may expect the rest of this request.
static void restart(struct feed *feed, struct mg_connection *conn)
{
    mg_disable_connection_keep_alive(conn);
    feed->is_at_end = true;
}

// Makes civetweb count the body as read. False: it would still expect something.
static bool
skip_body(struct feed *feed, struct mg_connection *conn, const struct framing *framing)
{
    size_t bytes = (size_t)framing->content_bytes;
    if (framing->is_chunked || framing->offers_upgrade || bytes > sizeof feed->filler ||
        bytes < feed->early_bytes) {
        return false;
    }
    feed->is_skipping = true;
    bool is_skipped = bytes == 0 || mg_read(conn, feed->filler, bytes) == (int)bytes;
    feed->is_skipping = false;
    return is_skipped;
}

static void begin_job(struct feed *feed, const struct job_head *head)
{
    struct connection *connection = feed->serving;
    feed->serving = nullptr;
    if (feed->test == FEED_PASSED) {
        worker_serve(feed->worker, connection, head);
    } else if (probe_has_passed(feed->probe_index, connection, head)) {
        feed->probe_index++;
    } else {
        fail_test(feed);
    }
}

static void
serve(struct feed *feed, struct mg_connection *conn, const struct mg_request_info *info)
{
    struct job_head head = {};
    struct framing *framing = &head.framing;
    if (!parse_head(&feed->parser, info, &head.request, framing, &head.refusal)) {
        head.request.refusal = &head.refusal;
    }
    // civetweb may have taken a malformed head for a longer or a shorter one.
    framing->is_keep_alive =
        framing->is_keep_alive && framing->head_bytes == feed->serving->head_bytes;
    if (feed->is_at_end || !framing->is_keep_alive || !skip_body(feed, conn, framing)) {
        restart(feed, conn);
    }
    begin_job(feed, &head);
}

void feed_serve(struct feed *feed, struct mg_connection *conn)
{
    if (feed->serving == nullptr) {
        return;
    }
    if (lacks_layout(feed) && !probe_find_fields(mg_get_request_info(conn),
                                                 feed->parser.base, &feed->moved_bytes)) {
        fail_test(feed);
    } else {
        serve(feed, conn, info_of(feed, conn));
    }
}

/* ---- requests that civetweb rejects or drops ----------------------------------------- */

// civetweb sets the target before it has found the end of it, and the version only afterwards.
static bool has_request_line(const struct mg_request_info *info)
{
    return info->http_version != nullptr;
}

// Serves a request whose target civetweb does not understand.
static void serve_unrouted(struct feed *feed, struct mg_connection *conn)
{
    struct mg_request_info info = *info_of(feed, conn);
    info.local_uri_raw = nullptr; // these two may belong to an earlier request
    info.query_string = nullptr;
    feed->is_at_end = true;
    serve(feed, conn, &info);
}

void feed_end_connection(struct feed *feed, struct mg_connection *conn)
{
    const struct mg_request_info *info = mg_get_request_info(conn);
    if (feed->serving != nullptr && lacks_layout(feed)) {
        fail_test(feed);
    }
    if (feed->serving != nullptr && has_request_line(info) &&
        info->local_uri_raw == nullptr) {
        serve_unrouted(feed, conn);
    }
    if (feed->serving == &feed->probe) {
        fail_test(feed); // a client would get no reply
    } else if (feed->serving != nullptr) {
        worker_close(feed->worker, feed->serving);
        feed->serving = nullptr;
    }
    if (feed->test == FEED_UNTESTED) {
        feed->test = FEED_BYPASSED;
    }
    feed->is_dismissed = feed->is_dismissed || feed->test > FEED_PASSED;
    feed->is_at_end = false;
}

static bool has_unknown_method(const struct mg_request_info *info)
{
    if (!has_request_line(info)) {
        return false; // civetweb failed before it checked the method
    }
    for (size_t i = 0; i < sizeof known_methods / sizeof *known_methods; i++) {
        if (strcmp(info->request_method, known_methods[i]) == 0) {
            return false;
        }
    }
    return true;
}

// civetweb rejects absolute targets without a path, with an IPv6 address or with a colon in the
// path. After 1.16 it also rejects an encoded CR or LF, which a key may have.
static bool may_be_valid(const char *target)
{
    return parse_is_absolute(target) ||
           (target[0] == '/' && (strcasestr(target, "%0a") != nullptr ||
                                 strcasestr(target, "%0d") != nullptr));
}

void feed_serve_error(struct feed *feed, struct mg_connection *conn, int status)
{
    const struct mg_request_info *info = mg_get_request_info(conn);
    struct job_head head = {.request.refusal = &head.refusal};
    if (feed->serving == nullptr || lacks_layout(feed)) {
        return; // civetweb is stopping, or fails its test
    }
    if (status == 400 && has_unknown_method(info)) {
        head.request.method = view_of_text(info->request_method);
        head.refusal.status = CS_METHOD; // the front knows which methods it allows
    } else if (status == 400 && has_request_line(info) &&
               may_be_valid(info->request_uri)) {
        serve_unrouted(feed, conn);
        return;
    } else if (status == 411) {
        (void)refuse(&head.refusal, CS_MALFORMED, "Content-Length is not a number");
    } else if (status == 505) {
        (void)refuse(&head.refusal, CS_MALFORMED,
                     "only HTTP/1.0 and HTTP/1.1 are supported");
    } else {
        (void)refuse(
            &head.refusal, CS_MALFORMED,
            "the request head is malformed, incomplete, too slow or larger than %d bytes "
            "(in a path, write spaces and bytes outside ASCII as %%XX)",
            HTTP_HEAD_BYTES_MAX);
    }
    restart(feed, conn);
    begin_job(feed, &head);
}
