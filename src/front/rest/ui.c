/*
 * ui.c - serves the built-in files (assets.h), and leads browsers to the web page. These replies
 * are the same for every caller and need no engine, so they work while the node starts.
 */
#include "base/check.h"
#include "base/digest.h"
#include "base/text.h"
#include "front/rest/endpoints.h"
#include "front/rest/paths.h"

// With the policy no-referrer, a browser may send "Origin: null" with the page's own POST.
#define FIELDS(type)                                                                     \
    "Content-Type: " type "\r\n"                                                         \
    "Content-Security-Policy: default-src 'none'; script-src 'self'; style-src 'self'; " \
    "img-src 'self'; connect-src 'self'; base-uri 'none'; form-action 'none'; "          \
    "frame-ancestors 'none'; require-trusted-types-for 'script'; "                       \
    "trusted-types 'none'\r\n"                                                           \
    "X-Content-Type-Options: nosniff\r\n"                                                \
    "X-Frame-Options: DENY\r\n"                                                          \
    "Referrer-Policy: same-origin\r\n"                                                   \
    "Cross-Origin-Opener-Policy: same-origin\r\n"                                        \
    "Cross-Origin-Resource-Policy: same-origin\r\n"

static const struct { // the Makefile embeds only files with these extensions
    const char *extension;
    const char *fields;
} TYPES[] = {
    {".html", FIELDS("text/html; charset=utf-8")},
    {".css", FIELDS("text/css; charset=utf-8")},
    {".js", FIELDS("text/javascript; charset=utf-8")},
    {".svg", FIELDS("image/svg+xml")},
    {".json", FIELDS("application/json")},
};

static const char *find_fields(const struct asset *asset)
{
    size_t i = 0;
    while (strcmp(strrchr(asset->path, '.'), TYPES[i].extension) != 0) {
        i++;
        CHECK(i < sizeof TYPES / sizeof *TYPES);
    }
    return TYPES[i].fields;
}

bool ui_is_entry(const struct exchange *exchange)
{
    const struct http_request *request = exchange->request;
    struct cs_view mode = exchange->head.fields[HEAD_SEC_FETCH_MODE];
    if (!view_is_text(request->path, "/") || request->query.bytes > 0 ||
        !(view_is_text(request->method, "GET") ||
          view_is_text(request->method, "HEAD"))) {
        return false;
    }
    // Over plain HTTP, browsers send Sec-Fetch-Mode only to localhost. The second type is needed,
    // because Java's HttpURLConnection also begins its Accept with text/html.
    return mode.data != nullptr ? view_is_text(mode, "navigate")
                                : text_starts_any_case(exchange->head.fields[HEAD_ACCEPT],
                                                       "text/html,application/xhtml+xml");
}

// The page loads under any name, so that it can show why its requests are refused.
bool ui_is_page(const struct exchange *exchange)
{
    return route_is_ui(exchange->request->path) || ui_is_entry(exchange);
}

// A proxy that strips /kv sends both /kv and /kv/ as /, so no relative path fits both. The prefix
// is escaped and loses its empty segments, so the location cannot name another host.
static struct cs_view locate_from_root(struct exchange *exchange)
{
    struct cs_view prefix = exchange->head.fields[HEAD_X_FORWARDED_PREFIX];
    struct cs_buffer *location = &exchange->notes;
    struct cs_view segment = {};
    location->bytes = 0;
    while (text_take_part(&prefix, '/', &segment)) {
        if (segment.bytes > 0) {
            text_append(location, "/");
            paths_put_value(location, segment);
        }
    }
    text_append(location, location->bytes > 0 ? "/-/ui/" : "-/ui/");
    return view_of_buffer(location);
}

// Unless a proxy names its path prefix, the location is relative, and so holds under any prefix.
enum http_step ui_serve_redirect(struct exchange *exchange)
{
    bool is_root = view_is_text(exchange->request->path, "/");
    serve_put_body(exchange, CONTENT_TEXT, view_of_text("the web page is at /-/ui/\n"));
    exchange->reply.status = 302;
    exchange->labels = (struct labels){
        .node = exchange->labels.node,
        .location = is_root ? locate_from_root(exchange) : view_of_text("ui/"),
        .vary = is_root ? "Accept, Sec-Fetch-Mode" : nullptr,
    };
    return HTTP_STEP_DONE;
}

enum http_step ui_serve_asset(struct exchange *exchange)
{
    const struct asset *asset = exchange->route.asset;
    const char *fields = find_fields(asset);
    // The tag covers the fields too, or a browser would keep the policy of an earlier release.
    uint64_t seed = digest_64(fields, strlen(fields), 0);
    uint64_t tag = digest_64(asset->data, asset->bytes, seed) | 1; // 0 omits the field
    struct tags cached = {};
    bool is_cached =
        tags_read(exchange->head.fields[HEAD_IF_NONE_MATCH], false, false, &cached) &&
        tags_match(&cached, tag);
    exchange->labels =
        (struct labels){.node = exchange->labels.node, .etag_revision = tag};
    exchange->reply = (struct http_reply){
        .status = status_http(is_cached ? CS_NOT_MODIFIED : CS_OK),
        .content_fields = is_cached ? nullptr : fields,
        .body = view_of(asset->data, asset->bytes),
        .is_cacheable = true,
    };
    return HTTP_STEP_DONE;
}
