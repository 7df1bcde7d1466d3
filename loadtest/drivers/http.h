/*
 * http.h - the parser of HTTP responses, and the HTTP driver's two codecs: one for the API of
 * consens, and one for etcd's JSON gateway.
 *
 * Thread: any.
 */
#ifndef CONSENS_LOADTEST_DRIVERS_HTTP_H
#define CONSENS_LOADTEST_DRIVERS_HTTP_H

#include "loadtest/drivers/driver.h"

enum { HTTP_HEAD_BYTES_MAX = 16 * 1024, HTTP_BODY_BYTES_MAX = 4 * 1024 * 1024 };

struct http_response {
    int status;
    bool must_close;
    uint64_t etag;       // 0: none
    uint64_t revision;   // UINT64_MAX: unknown
    struct cs_view body; // points into the input
    size_t bytes;        // of the whole response
};

enum http_parse_result { HTTP_INCOMPLETE, HTTP_COMPLETE, HTTP_GARBLED };

/* `input` may be incomplete. A chunked body is reassembled in place. */
enum http_parse_result
http_parse_response(uint8_t *input, size_t bytes, struct http_response *out_response);

struct http_codec {
    /* Appends the request. */
    void (*pack_request)(struct cs_buffer *out,
                         const struct driver_operation *operation,
                         const char *prefix,
                         const char *authority);
    /* Stores the response's result in the operation. */
    void (*unpack_response)(const struct http_response *response,
                            struct driver_operation *operation);
};

extern const struct http_codec http_consens;
extern const struct http_codec http_etcd;

void http_append_text(struct cs_buffer *out, const char *text);
void http_append_number(struct cs_buffer *out, uint64_t number);
/* Maps an error status that both APIs share to an enum driver_result. */
uint32_t http_result_of(int status);

#endif
