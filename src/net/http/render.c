#include "net/http/render.h"

#include "base/check.h"
#include "base/text.h"

#include <stdio.h>
#include <time.h>

static const struct {
    int status;
    const char *phrase;
} reasons[] = {
    {200, "OK"},
    {201, "Created"},
    {302, "Found"},
    {304, "Not Modified"},
    {400, "Bad Request"},
    {401, "Unauthorized"},
    {403, "Forbidden"},
    {404, "Not Found"},
    {405, "Method Not Allowed"},
    {408, "Request Timeout"},
    {409, "Conflict"},
    {410, "Gone"},
    {412, "Precondition Failed"},
    {413, "Content Too Large"},
    {414, "URI Too Long"},
    {422, "Unprocessable Content"},
    {429, "Too Many Requests"},
    {431, "Request Header Fields Too Large"},
    {500, "Internal Server Error"},
    {501, "Not Implemented"},
    {503, "Service Unavailable"},
    {504, "Gateway Timeout"},
    {505, "HTTP Version Not Supported"},
    {507, "Insufficient Storage"},
};

const char *http_reason(int status)
{
    for (size_t i = 0; i < sizeof reasons / sizeof *reasons; i++) {
        if (reasons[i].status == status) {
            return reasons[i].phrase;
        }
    }
    return "Unnamed";
}

// RFC 9110, section 5.6.7. Each thread formats the date at most once a second.
static const char *format_date(time_t now_s)
{
    static thread_local char text[80];
    static thread_local time_t text_s;
    if (text_s != now_s || text[0] == '\0') {
        struct tm parts;
        CHECK(gmtime_r(&now_s, &parts) != nullptr);
        // The names are English, because the program never calls setlocale().
        (void)strftime(text, sizeof text, "%a, %d %b %Y %H:%M:%S GMT", &parts);
        text_s = now_s;
    }
    return text;
}

void render_reply(struct cs_buffer *out,
                  const struct http_reply *reply,
                  const struct render_options *options)
{
    bool has_content = reply->content_fields != nullptr;
    bool is_sized = has_content && reply->stream == nullptr;
    out->bytes = 0;
    text_append(out, "HTTP/1.1 ");
    text_append_u64(out, (uint64_t)reply->status);
    text_append(out, " ");
    text_append(out, http_reason(reply->status));
    // A cache would keep serving a value after a write, labelled as linearizable.
    text_append(out, reply->is_cacheable ? "\r\nCache-Control: no-cache\r\nDate: "
                                         : "\r\nCache-Control: no-store\r\nDate: ");
    text_append(out, format_date(options->now_s));
    text_append(out, "\r\n");
    text_append(out, has_content ? reply->content_fields : "");
    if (is_sized) {
        text_append(out, "Content-Length: ");
        text_append_u64(out, reply->body.bytes + reply->more_bytes);
        text_append(out, "\r\n");
    } else if (options->is_chunked) {
        text_append(out, "Transfer-Encoding: chunked\r\n");
    }
    buffer_append(out, reply->fields.data, reply->fields.bytes);
    // HTTP/1.0 clients need this field, and other clients accept it.
    text_append(out, options->is_keep_alive ? "Connection: keep-alive\r\n\r\n"
                                            : "Connection: close\r\n\r\n");
    if (is_sized && !options->is_head) {
        buffer_append(out, reply->body.data, reply->body.bytes);
    }
}
