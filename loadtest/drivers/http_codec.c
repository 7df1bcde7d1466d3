#include "loadtest/drivers/http.h"

#include "loadtest/drivers/message.h"

#include <ctype.h>
#include <stdlib.h>
#include <strings.h>

struct head {
    uint64_t content_bytes;
    bool is_chunked;
};

void http_append_text(struct cs_buffer *out, const char *text)
{
    buffer_append(out, text, strlen(text));
}

void http_append_number(struct cs_buffer *out, uint64_t number)
{
    char digits[20];
    size_t at = sizeof digits;
    do {
        digits[--at] = (char)('0' + number % 10);
        number /= 10;
    } while (number > 0);
    buffer_append(out, digits + at, sizeof digits - at);
}

/* ---- responses --------------------------------------------------------------------- */

/* Ignores case. Most headers begin alike, so the last byte is compared first. */
static inline bool starts_with(struct cs_view view, const char *text)
{
    size_t bytes = strlen(text);
    return view.bytes >= bytes &&
           (view.data[bytes - 1] | 0x20) == (text[bytes - 1] | 0x20) &&
           strncasecmp((const char *)view.data, text, bytes) == 0;
}

/* Returns the first number in the text, or UINT64_MAX if there is none. */
static uint64_t find_number(struct cs_view view)
{
    size_t at = 0;
    uint64_t number = 0;
    while (at < view.bytes && (view.data[at] < '0' || view.data[at] > '9')) {
        at++;
    }
    if (at == view.bytes || view.bytes - at > 19 + 8) {
        return UINT64_MAX;
    }
    for (; at < view.bytes && view.data[at] >= '0' && view.data[at] <= '9'; at++) {
        number = number * 10 + (uint64_t)(view.data[at] - '0');
    }
    return number;
}

static void
parse_header(struct cs_view line, struct http_response *response, struct head *head)
{
    if (starts_with(line, "content-length:")) {
        head->content_bytes = find_number(line);
    } else if (starts_with(line, "etag:")) {
        response->etag = find_number(line);
    } else if (starts_with(line, "consens-revision:")) {
        response->revision = find_number(line);
    } else if (starts_with(line, "transfer-encoding: chunked")) {
        head->is_chunked = true;
    } else if (starts_with(line, "connection: close")) {
        response->must_close = true;
    }
}

/* Returns the length of the head including its empty line, or 0 if it is incomplete. */
static size_t find_end_of_head(const uint8_t *input, size_t bytes)
{
    const uint8_t *at = input;
    const uint8_t *end = input + bytes;
    while (at < end && (at = memchr(at, '\n', (size_t)(end - at))) != nullptr) {
        if (end - at >= 3 && at[1] == '\r' && at[2] == '\n') {
            return (size_t)(at - input) + 3;
        }
        at++;
    }
    return 0;
}

static bool
parse_head(struct cs_view bytes, struct http_response *response, struct head *head)
{
    const char prefix[] = "HTTP/1.";
    if (!starts_with(bytes, prefix) || bytes.bytes < sizeof "HTTP/1.1 200") {
        return false;
    }
    response->status = (int)find_number(view_of(bytes.data + sizeof prefix, 4));
    size_t at = 0;
    while (at < bytes.bytes) {
        const uint8_t *line = bytes.data + at;
        const uint8_t *end = memchr(line, '\n', bytes.bytes - at);
        size_t line_bytes = end == nullptr ? bytes.bytes - at : (size_t)(end - line);
        parse_header(view_of(line, line_bytes), response, head);
        at += line_bytes + 1;
    }
    return response->status >= 100 && response->status < 600;
}

/* Reassembles a chunked body in place. */
static enum http_parse_result
join_chunks(uint8_t *body, size_t bytes, struct http_response *response)
{
    size_t at = 0;
    size_t joined = 0;
    // The first pass only validates, because an incomplete body is parsed again later.
    for (int pass = 0; pass < 2; pass++) {
        at = 0;
        joined = 0;
        for (uint64_t size = 1; size > 0;) {
            const uint8_t *end = memchr(body + at, '\n', bytes - at);
            if (end == nullptr) {
                return HTTP_INCOMPLETE;
            }
            if (!isxdigit(body[at])) {
                return HTTP_GARBLED;
            }
            size = strtoull((const char *)body + at, nullptr, 16); // ends at the \r
            at = (size_t)(end - body) + 1;
            if (size > HTTP_BODY_BYTES_MAX) {
                return HTTP_GARBLED;
            }
            if (bytes - at < size + 2) {
                return HTTP_INCOMPLETE;
            }
            if (pass == 1) {
                memmove(body + joined, body + at, size);
            }
            joined += size;
            at += size + 2;
        }
    }
    response->body = view_of(body, joined);
    response->bytes += at;
    return HTTP_COMPLETE;
}

enum http_parse_result
http_parse_response(uint8_t *input, size_t bytes, struct http_response *out_response)
{
    struct head head = {};
    *out_response = (struct http_response){.revision = UINT64_MAX};
    size_t head_bytes = find_end_of_head(input, bytes);
    if (head_bytes == 0) {
        return bytes > HTTP_HEAD_BYTES_MAX ? HTTP_GARBLED : HTTP_INCOMPLETE;
    }
    if (!parse_head(view_of(input, head_bytes), out_response, &head)) {
        return HTTP_GARBLED;
    }
    out_response->bytes = head_bytes;
    if (head.is_chunked) {
        return join_chunks(input + head_bytes, bytes - head_bytes, out_response);
    }
    if (head.content_bytes > HTTP_BODY_BYTES_MAX) {
        return HTTP_GARBLED;
    }
    if (bytes - head_bytes < head.content_bytes) {
        return HTTP_INCOMPLETE;
    }
    out_response->body = view_of(input + head_bytes, (size_t)head.content_bytes);
    out_response->bytes += (size_t)head.content_bytes;
    return HTTP_COMPLETE;
}

uint32_t http_result_of(int status)
{
    switch (status) {
    case 401:
        return CS_UNAUTHORIZED;
    case 403:
        return CS_FORBIDDEN;
    case 429:
        return CS_OVERLOADED;
    case 503: // not applied, whichever reason the body gives
        return DRIVER_UNAVAILABLE;
    case 504:
        return CS_UNKNOWN;
    case 507:
        return CS_DISK_FULL;
    case 413:
        return CS_TOO_LARGE;
    default:
        return DRIVER_GARBLED;
    }
}

/* ---- the codec for consens --------------------------------------------------------- */

static void pack_request(struct cs_buffer *out,
                         const struct driver_operation *operation,
                         const char *prefix,
                         const char *authority)
{
    static const char *const methods[] = {"PUT /", "GET /", "GET /", "DELETE /", "PUT /"};
    char key[MESSAGE_KEY_BYTES_MAX];
    size_t key_bytes = message_format_key(key, prefix, operation->key);
    http_append_text(out, methods[operation->kind]);
    buffer_append(out, key, key_bytes);
    http_append_text(out, operation->kind == OPERATION_LOCAL ? "?consistency=local" : "");
    http_append_text(out, " HTTP/1.1\r\nHost: ");
    http_append_text(out, authority);
    http_append_text(out, "\r\n");
    if (operation->kind == OPERATION_CAS && operation->condition_revision == 0) {
        http_append_text(out, "If-None-Match: *\r\n");
    } else if (operation->kind == OPERATION_CAS) {
        http_append_text(out, "If-Match: \"");
        http_append_number(out, operation->condition_revision);
        http_append_text(out, "\"\r\n");
    }
    bool has_value = operation->kind == OPERATION_PUT || operation->kind == OPERATION_CAS;
    if (has_value) {
        http_append_text(out, "Content-Length: ");
        http_append_number(out, operation->value_bytes);
        http_append_text(out, "\r\n");
    }
    http_append_text(out, "\r\n");
    if (has_value) {
        driver_write_value(buffer_extend(out, operation->value_bytes), operation->value,
                           operation->value_bytes);
    }
}

static uint32_t result_of(const struct http_response *response, enum operation_kind kind)
{
    bool is_put = kind == OPERATION_PUT || kind == OPERATION_CAS;
    const uint32_t garbled = DRIVER_GARBLED;
    switch (response->status) {
    case 200:
        return is_put ? CS_UPDATED : kind == OPERATION_DELETE ? CS_DELETED : CS_OK;
    case 201:
        return is_put ? CS_CREATED : garbled;
    case 404:
        return is_put ? garbled : CS_NOT_FOUND;
    case 412:
        return kind == OPERATION_CAS ? CS_PRECONDITION : garbled;
    default:
        return http_result_of(response->status);
    }
}

static void unpack_response(const struct http_response *response,
                            struct driver_operation *operation)
{
    operation->result = result_of(response, operation->kind);
    operation->revision = response->revision;
    operation->item_revision = response->etag;
    operation->version = UINT64_MAX;
    if (operation->result == CS_OK) {
        operation->value = driver_read_value(response->body);
    }
}

const struct http_codec http_consens = {.pack_request = pack_request,
                                        .unpack_response = unpack_response};
