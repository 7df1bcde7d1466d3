/*
 * http.h - what the HTTP driver and the two tongues spoken over it share: requests as
 * bytes, answers taken apart.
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
    uint64_t revision;   // UINT64_MAX: not told
    struct cs_view body; // valid as long as the input
    size_t bytes;        // of the whole answer
};

enum http_parse_result { HTTP_INCOMPLETE, HTTP_COMPLETE, HTTP_GARBLED };

/* `input` may end anywhere. A chunked body is put together in place. */
enum http_parse_result
http_parse_response(uint8_t *input, size_t bytes, struct http_response *out_response);

struct http_codec {
    /* Appends the request. */
    void (*pack_request)(struct cs_buffer *out,
                         const struct driver_operation *operation,
                         const char *prefix,
                         const char *authority);
    /* Sets what the answer tells. */
    void (*unpack_response)(const struct http_response *response,
                            struct driver_operation *operation);
};

extern const struct http_codec http_consens;
extern const struct http_codec http_etcd;

void http_append_text(struct cs_buffer *out, const char *text);
void http_append_number(struct cs_buffer *out, uint64_t number);
/* Of what neither tongue explains by itself. */
uint32_t http_result_of(int status);

#endif
