/*
 * fake_http.h - a connection of civetweb 1.15 without civetweb: the functions of it that
 * src/net/http calls, over bytes in memory. Heads are split in place as civetweb does it (see
 * src/net/http/parse.c and the facts it rests on).
 *
 * Beside it a second opinion on where a request ends, from the raw bytes and by the letter
 * of RFC 9112: what the two do not agree on is request smuggling.
 *
 * Thread: any one at a time.
 */
#ifndef CONSENS_TESTS_FUZZ_FAKE_HTTP_H
#define CONSENS_TESTS_FUZZ_FAKE_HTTP_H

#include "base/bytes.h"

#include <civetweb.h>
#include <stdbool.h>

struct mg_connection { // ours: the real one is unknown outside of civetweb
    struct mg_request_info info;
    char *head; // split in place; ends with NUL
    struct cs_view
        body; // all that the client sends after what civetweb holds for the head
    struct cs_view behind_head; // after the head as it was split
    uint64_t content_left;      // of a sized body
    bool is_chunked;
    bool is_closing; // mg_disable_connection_keep_alive()
    struct cs_buffer written;
};

enum fake_head {
    FAKE_HEAD_INCOMPLETE, // civetweb would wait for more
    FAKE_HEAD_GOOD,       // begin_request
    FAKE_HEAD_UNROUTED,   // only connection_close: the target is absolute, or *
    FAKE_HEAD_BAD,        // http_error with *out_http_status
};

/* Takes bytes that a client sent. */
enum fake_head
fake_open(struct mg_connection *conn, struct cs_view bytes, int *out_http_status);
void fake_close(struct mg_connection *conn);

/* Takes a chunked body off `rest`. `out` may be NULL. False: it is malformed or incomplete. */
bool fake_take_chunks(struct cs_view *rest, struct cs_buffer *out);
/* False: it is no request, or it can be taken in two ways. */
bool fake_find_end(struct cs_view bytes, size_t *out_bytes);

#endif
