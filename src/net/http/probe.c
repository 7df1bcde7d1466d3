#include "net/http/probe.h"

#include "base/extremes.h"

#include <stddef.h>

#define FIRST_LINE "PUT /a?b HTTP/1.1\r\n"
#define HOST       "Host: h\r\n"
#define PUT        FIRST_LINE HOST

enum {
    MOVED_BYTES_MAX = 512
}; // less than the fields take, so the search stays in the structure

static const struct probe {
    const char *name;
    bool is_valid;
    const char *start;    // an empty line follows
    const char *repeated; // between `start` and `end`
    size_t count;
    const char *end;
    const char *body; // the part that arrives with the head
} PROBES[] = {
    // clang-format off
    {"a plain request", true, .start = PUT},
    {"an encoded path", true, .start = "GET /a%2Fb//../%00+?c=%20+d? HTTP/1.1\r\n" HOST},
    {"an encoded line break", true, .start = "GET /%0D%0a HTTP/1.1\r\n" HOST},
    {"a tab in a field", true, .start = PUT "A: b\t\xC3\xA4:c\r\nd: \r\n"},
    {"a body", true, .start = PUT "Content-Length: 3\r\n", .body = "abc"},
    {"a late body", true, .start = "POST / HTTP/1.1\r\n" HOST "Content-Length: 3\r\n"},
    {"a large body", true,
     .start = PUT "Content-Length: 5000000000\r\nExpect: 100-continue\r\n"},
    {"a chunked body", true,
     .start = PUT "Transfer-Encoding: chunked\r\n", .body = "0\r\n"},
    {"an upgrade", true,
     .start = "GET / HTTP/1.1\r\n" HOST
              "Connection: Upgrade\r\nUpgrade: websocket\r\n"},
    {"a CORS preflight", true,
     .start = "OPTIONS / HTTP/1.1\r\n" HOST
              "Origin: o\r\nAccess-Control-Request-Method: PUT\r\n"},
    {"an absolute target", true, .start = "DELETE http://h/a?b HTTP/1.1\r\n" HOST},
    {"an IPv6 address in the target", true,
     .start = "GET http://[::1]:1/a HTTP/1.1\r\n" HOST},
    {"a request without fields", true, .start = "HEAD / HTTP/1.0\r\n"},
    {"the most fields", true, PUT, "A: b\r\n", MG_MAX_HEADERS - 2, .end = ""},
    {"the longest head", true,
     "GET /", "a", HTTP_HEAD_BYTES_MAX - 32, .end = " HTTP/1.1\r\n" HOST},
    {"too many fields", false,
     PUT, "A: b\r\n", MG_MAX_HEADERS, .end = "Content-Length: 3\r\n"},
    {"two lengths", false, .start = PUT "Content-Length: 3\r\nContent-Length: 4\r\n"},
    {"a space before a colon", false, .start = PUT "Content-Length : 3\r\n"},
    {"a folded line", false, .start = PUT "A: b\r\n Content-Length: 3\r\n"},
    {"a line without a colon", false, .start = PUT "A\r\nContent-Length: 3\r\n"},
    {"a bare LF", false, .start = PUT "A: b\nContent-Length: 3\r\n"},
    {"a bare CR", false, .start = PUT "A: b\rContent-Length: 3\r\n"},
    {"a control character", false, .start = PUT "A: b\1c\r\n"},
    {"a NUL", false, PUT "A: b", "", 1, .end = "\r\n"},
    {"a space before the method", false, .start = " " PUT},
    {"two spaces in the request line", false, .start = "PUT  /a HTTP/1.1\r\n" HOST},
    {"an unknown version", false, .start = "PUT /a HTTP/1.2\r\n" HOST},
    {"a request after a refused one", true, .start = PUT},
    // clang-format on
};

static void append(struct cs_buffer *out, const char *before, struct cs_view bytes)
{
    buffer_append(out, before, strlen(before));
    buffer_append(out, bytes.data, bytes.bytes);
}

bool probe_load(uint32_t index, struct connection *connection)
{
    struct cs_buffer *input = &connection->input;
    buffer_fini(input);
    if (index == sizeof PROBES / sizeof *PROBES) {
        return false;
    }
    const struct probe *probe = &PROBES[index];
    append(input, "", view_of_text(probe->start));
    size_t bytes = larger(view_of_text(probe->repeated).bytes, 1); // "" stands for a NUL
    for (size_t i = 0; i < probe->count; i++) {
        buffer_append(input, probe->repeated, bytes);
    }
    append(input, "", view_of_text(probe->end));
    connection->head_bytes = input->bytes + strlen("\r\n");
    append(input, "\r\n", view_of_text(probe->body));
    return true;
}

bool probe_find_fields(const struct mg_request_info *info,
                       const char *base,
                       ptrdiff_t *out_bytes)
{
    if (info->request_method != base || info->request_uri != base + strlen("PUT ") ||
        info->local_uri_raw != info->request_uri ||
        info->query_string != base + strlen("PUT /a?") ||
        info->http_version != base + strlen("PUT /a?b HTTP/")) {
        return false;
    }
    const ptrdiff_t own = offsetof(struct mg_request_info, num_headers);
    for (ptrdiff_t at = 0; at <= own + MOVED_BYTES_MAX; at += (ptrdiff_t)sizeof(void *)) {
        struct {
            int count;
            struct mg_header first;
        } fields;
        memcpy(&fields, (const char *)info + at, sizeof fields);
        if (fields.count == 1 && fields.first.name == base + strlen(FIRST_LINE) &&
            fields.first.value == base + strlen(FIRST_LINE "Host: ")) {
            *out_bytes = at - own;
            return true;
        }
    }
    return false;
}

static void write_head(const struct job_head *head, struct cs_buffer *out)
{
    const struct http_request *request = &head->request;
    append(out, "", request->method);
    append(out, request->host.bytes > 0 ? " http://" : " ", request->host);
    append(out, "", request->path);
    append(out, request->query.bytes > 0 ? "?" : "", request->query);
    append(out, " HTTP/", view_of_text(head->framing.is_http_1_0 ? "1.0" : "1.1"));
    for (size_t i = 0; i < request->field_count; i++) {
        append(out, "\r\n", request->fields[i].name);
        append(out, ": ", request->fields[i].value);
    }
    append(out, "\r\n", view_of_text("\r\n"));
}

bool probe_has_passed(uint32_t index,
                      const struct connection *connection,
                      const struct job_head *head)
{
    bool is_refused = head->request.refusal != nullptr;
    if (is_refused || !PROBES[index].is_valid) {
        return is_refused && !PROBES[index].is_valid;
    }
    struct cs_buffer written = {};
    write_head(head, &written);
    bool is_same =
        head->framing.head_bytes == connection->head_bytes &&
        view_compare(view_of_buffer(&written),
                     view_of(connection->input.data, connection->head_bytes)) == 0;
    buffer_fini(&written);
    return is_same;
}

const char *probe_name(uint32_t index)
{
    return PROBES[index].name;
}
