/* cors.c - etcd's --cors: the origins whose web pages may call the API from a browser. */
#include "etcd/gateway/cors.h"

#include "base/text.h"

static bool is_listed(const struct settings *settings, struct cs_view origin)
{
    struct cs_view rest = view_of_text(settings->as_etcd.cors);
    struct cs_view listed = {0};
    bool is_found = false;
    while (!is_found && origin.bytes > 0 && text_take_part(&rest, ',', &listed)) {
        is_found = view_compare(text_trim(listed), origin) == 0;
    }
    return is_found;
}

bool cors_allows(const struct settings *settings, const struct host_head *head)
{
    return is_listed(settings, view_of_text("*")) || is_listed(settings, head->origin);
}

void cors_put_fields(const struct settings *settings,
                     const struct http_request *request,
                     struct cs_buffer *out)
{
    if (settings->as_etcd.cors[0] == '\0') {
        return;
    }
    const struct cs_view any = view_of_text("*");
    const struct cs_view origin =
        is_listed(settings, any) ? any : host_head_of(request).origin;
    if (is_listed(settings, origin)) {
        text_append(out, "Access-Control-Allow-Origin: ");
        buffer_append(out, origin.data, origin.bytes);
        text_append(out, "\r\nAccess-Control-Allow-Methods: GET, POST, OPTIONS\r\n"
                         "Access-Control-Allow-Headers: accept, authorization, "
                         "content-type\r\n");
    }
}
