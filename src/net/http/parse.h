/*
 * parse.h - validates the head that civetweb has parsed, and converts it to a request.
 *
 * civetweb accepts heads that a proxy may read differently: more than 64 fields, fields after a
 * malformed line, "Content-Length: 3x", two lengths, a length together with chunked. Each of these
 * allows request smuggling, so it is refused and the connection is closed.
 *
 * Thread: a worker.
 */
#ifndef CONSENS_NET_HTTP_PARSE_H
#define CONSENS_NET_HTTP_PARSE_H

#include "net/http/connection.h"
#include "net/http/refusal.h"

#include <civetweb.h>

enum { PARSE_BUFFER_BYTES = CONNECTION_HEAD_BYTES_MAX }; // civetweb's buffer for a head

struct framing {
    bool is_http_1_0;
    bool is_keep_alive; // as far as the client is concerned
    bool expects_continue;
    bool is_chunked;
    bool offers_upgrade; // which we ignore, but civetweb does not
    size_t head_bytes;
    uint64_t content_bytes; // 0 if chunked
};

struct parser {       // one per worker
    const char *base; // start of civetweb's buffer, set by the caller
    struct http_field fields[MG_MAX_HEADERS];
};

/*
 * civetweb uses isprint() to reject control characters, even a TAB in a value, which RFC 9110
 * allows. This makes TAB printable for the calling thread.
 */
void parse_allow_tabs(void);

/* Sets the method, target and fields of `request`. False: 400, 414 or 431. */
bool parse_head(struct parser *parser,
                const struct mg_request_info *info,
                struct http_request *request,
                struct framing *out_framing,
                struct refusal *refusal);

bool parse_is_absolute(const char *target);

#endif
