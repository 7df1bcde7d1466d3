#define _GNU_SOURCE 1 // NOLINT(bugprone-reserved-identifier): memmem
#include "net/feed.h"

#define TEST_HEAD "PUT /a%2Fb?c HTTP/1.1\r\nHost: d\te\r\nContent-Length: 0\r\n\r\n"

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
                       memmem(unread.data, unread.bytes, "\r\n\r\n", 4) == NULL;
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

size_t feed_read(void *feed_pointer, void *out, size_t bytes)
{
    struct feed *feed = feed_pointer;
    if (feed->is_skipping) {
        memset(out, 0, bytes);
        return bytes;
    }
    if (feed->test == FEED_UNTESTED) {
        feed->test = FEED_TESTING;
        feed->parser.base = out;
        return put_head(feed, view_of_text(TEST_HEAD), out, bytes);
    }
    if (feed->serving == NULL && !feed->is_at_end && feed->test == FEED_PASSED) {
        feed->serving = worker_await_head(feed->worker);
        feed->is_dismissed = feed->serving == NULL;
        feed->parser.base = out;
        feed->fed_bytes = 0;
        feed->early_bytes =
            feed->is_dismissed ? 0 : guess_body(feed, connection_unread(feed->serving));
    }
    const struct connection *serving = feed->serving;
    return serving == NULL
               ? 0
               : put_head(feed, view_of(serving->input.data, serving->head_bytes), out,
                          bytes);
}

// A civetweb with other structures or rules than we expect would misread every request.
static void judge_test(struct feed *feed, const struct mg_request_info *info)
{
    struct job_head head = {0};
    const struct http_request *request = &head.request;
    bool is_right =
        info->request_method == feed->parser.base && info->num_headers == 2 &&
        info->http_version == feed->parser.base + strlen("PUT /a%2Fb?c HTTP/") &&
        parse_head(&feed->parser, info, &head.request, &head.framing, &head.refusal) &&
        head.framing.head_bytes == strlen(TEST_HEAD) &&
        view_is_text(request->path, "/a%2Fb") && view_is_text(request->query, "c") &&
        view_is_text(request->fields[0].value, "d\te");
    feed->test = is_right ? FEED_PASSED : FEED_MISREAD;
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
    feed->serving = NULL;
    worker_serve(feed->worker, connection, head);
}

static void
serve(struct feed *feed, struct mg_connection *conn, const struct mg_request_info *info)
{
    struct job_head head = {0};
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
    if (feed->serving != NULL) {
        serve(feed, conn, mg_get_request_info(conn));
    } else if (feed->test == FEED_TESTING) {
        judge_test(feed, mg_get_request_info(conn));
    }
}

/* ---- requests that civetweb rejects or drops ----------------------------------------- */

// civetweb sets the target before it has found the end of it, and the version only afterwards.
static bool has_request_line(const struct mg_request_info *info)
{
    return info->http_version != NULL;
}

// Serves a request whose target civetweb does not understand.
static void serve_unrouted(struct feed *feed, struct mg_connection *conn)
{
    struct mg_request_info info = *mg_get_request_info(conn);
    info.local_uri_raw = NULL; // these two may belong to an earlier request
    info.query_string = NULL;
    feed->is_at_end = true;
    serve(feed, conn, &info);
}

void feed_end_connection(struct feed *feed, struct mg_connection *conn)
{
    const struct mg_request_info *info = mg_get_request_info(conn);
    if (feed->serving != NULL && has_request_line(info) && info->local_uri_raw == NULL) {
        serve_unrouted(feed, conn);
    }
    if (feed->serving != NULL) {
        worker_close(feed->worker, feed->serving);
        feed->serving = NULL;
    }
    if (feed->test < FEED_PASSED) {
        feed->test = feed->test == FEED_TESTING ? FEED_MISREAD : FEED_BYPASSED;
    }
    feed->is_dismissed = feed->is_dismissed || feed->test != FEED_PASSED;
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

void feed_serve_error(struct feed *feed, struct mg_connection *conn, int status)
{
    const struct mg_request_info *info = mg_get_request_info(conn);
    struct job_head head = {.request.refusal = &head.refusal};
    if (feed->serving == NULL) {
        return; // civetweb is stopping, or has failed its test
    }
    if (status == 400 && has_unknown_method(info)) {
        head.request.method = view_of_text(info->request_method);
        head.refusal.status = CS_METHOD; // the front knows which methods it allows
    } else if (status == 400 && has_request_line(info) &&
               parse_is_absolute(info->request_uri)) {
        // civetweb rejects those without a path, with an IPv6 address or with a colon in the path.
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
