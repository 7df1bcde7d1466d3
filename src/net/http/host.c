#include "net/http/host.h"

#include "base/text.h"

#include <strings.h>

struct host_head host_head_of(const struct http_request *request)
{
    struct host_head head = {.target = request->host, .is_tls = request->is_tls};
    bool has_language = false;
    bool has_mode = false;
    bool is_mozilla = false;
    for (size_t i = 0; i < request->field_count; i++) {
        const struct http_field *field = &request->fields[i];
        if (text_equals_any_case(field->name, "Host")) {
            head.host = field->value;
        } else if (text_equals_any_case(field->name, "Origin")) {
            head.origin = field->value;
        } else if (text_equals_any_case(field->name, "Sec-Fetch-Site")) {
            head.site = field->value;
        } else if (text_equals_any_case(field->name, "Referer")) {
            head.referer = field->value;
        } else if (text_equals_any_case(field->name, "X-Consens-Page")) {
            head.is_page = true;
        } else if (text_equals_any_case(field->name, "User-Agent")) {
            is_mozilla = text_starts_any_case(field->value, "Mozilla/");
        } else if (text_equals_any_case(field->name, "Accept-Language")) {
            has_language = true;
        } else if (text_equals_any_case(field->name, "Sec-Fetch-Mode")) {
            has_mode = true;
        }
    }
    // A page can replace User-Agent, but not remove Accept-Language. Node.js sends that field too,
    // but with Sec-Fetch-Mode, which no page can add.
    head.may_be_browser = (is_mozilla || (has_language && !has_mode)) &&
                          (request->is_head || view_is_text(request->method, "GET"));
    return head;
}

struct cs_view host_of(const struct http_request *request)
{
    struct cs_view host = {};
    for (size_t i = 0; i < request->field_count; i++) {
        if (text_equals_any_case(request->fields[i].name, "Host")) {
            host = request->fields[i].value;
        }
    }
    return request->host.data != nullptr ? request->host : host;
}

uint32_t host_default_port(const struct http_request *request)
{
    return request->is_tls ? 443 : 80;
}

// Whether all bytes are valid in a host and port (RFC 3986, section 3.2.2).
static bool is_well_formed(struct cs_view host)
{
    for (size_t i = 0; i < host.bytes; i++) {
        uint8_t byte = host.data[i];
        bool is_good = (byte >= 'a' && byte <= 'z') || (byte >= '0' && byte <= '9') ||
                       (byte >= 'A' && byte <= 'Z') ||
                       (byte != '\0' && strchr("-._~:[]%!$&'()*+,;=", byte) != nullptr);
        if (!is_good) {
            return false;
        }
    }
    return true;
}

static bool is_from_browser(const struct host_head *head)
{
    return head->origin.data != nullptr || head->site.data != nullptr;
}

// Browsers treat a host as an IPv4 address exactly if its last label is a number.
static bool is_address(struct cs_view name)
{
    size_t digits = 0;
    while (digits < name.bytes && name.data[name.bytes - 1 - digits] >= '0' &&
           name.data[name.bytes - 1 - digits] <= '9') {
        digits++;
    }
    bool is_v4 =
        digits > 0 && (digits == name.bytes || name.data[name.bytes - 1 - digits] == '.');
    return is_v4 || (name.bytes > 0 && name.data[0] == '[');
}

static bool ends_any_case(struct cs_view text, const char *end)
{
    size_t bytes = strlen(end);
    return text.bytes >= bytes &&
           text_equals_any_case(view_of(text.data + text.bytes - bytes, bytes), end);
}

// Also strips the trailing dot of a fully qualified name.
static struct cs_view without_port(struct cs_view host)
{
    size_t bytes = host.bytes;
    while (bytes > 0 && host.data[bytes - 1] >= '0' && host.data[bytes - 1] <= '9') {
        bytes--;
    }
    if (bytes > 0 && host.data[bytes - 1] == ':') {
        host.bytes = bytes - 1;
    }
    if (host.bytes > 0 && host.data[host.bytes - 1] == '.') {
        host.bytes--;
    }
    return host;
}

static bool is_trusted(struct cs_view name, const char *names)
{
    if (is_address(name) || text_equals_any_case(name, "localhost") ||
        ends_any_case(name, ".localhost")) {
        return true;
    }
    struct cs_view rest = view_of_text(names);
    struct cs_view own = {};
    bool is_found = false;
    while (!is_found && text_take_part(&rest, ' ', &own)) {
        own = without_port(own);
        is_found =
            name.bytes > 0 && name.bytes == own.bytes &&
            strncasecmp((const char *)name.data, (const char *)own.data, name.bytes) == 0;
    }
    return is_found;
}

static bool
check_name(struct cs_view host, const struct settings *settings, struct refusal *refusal)
{
    struct cs_view name = without_port(host);
    if (is_trusted(name, settings->own_hosts)) {
        return true;
    }
    char shown[TEXT_SHOWN_BYTES];
    text_show(name, shown);
    return refuse(
        refusal, CS_FORBIDDEN,
        "this node does not answer as \"%s\", which may be the name of a hostile web "
        "page: use its address or localhost, or add the name to the setting "
        "server/http/names (CONSENS_HTTP_NAMES)",
        shown);
}

// The URL of the requesting page, if the browser may take that page for the node's own.
static struct cs_view find_own_page(const struct host_head *head)
{
    if (head->site.data == nullptr) {
        return head->origin;
    }
    if (!view_is_text(head->site, "same-origin")) {
        return view_of(nullptr, 0);
    }
    return head->origin.data != nullptr ? head->origin : head->referer;
}

// An absolute target overrides the field (RFC 9112, section 3.2.2).
static struct cs_view find_host(const struct host_head *head)
{
    return head->target.data != nullptr ? head->target : head->host;
}

static bool
check_page(struct cs_view url, const struct settings *settings, struct refusal *refusal)
{
    struct cs_view authority = url;
    (void)text_take_part(&url, '/', &authority);
    return check_name(authority, settings, refusal);
}

bool host_check(const struct host_head *head,
                const struct settings *settings,
                struct refusal *refusal)
{
    struct cs_view host = find_host(head);
    if (!is_well_formed(host)) {
        return refuse(refusal, CS_MALFORMED, "the header Host is malformed");
    }
    if (!is_from_browser(head)) {
        return true;
    }
    struct cs_view page = find_own_page(head);
    if (text_take_prefix(&page, "http://")) {
        return check_page(page, settings, refusal);
    }
    bool has_tls_proxy =
        head->site.data != nullptr && text_starts_any_case(page, "https://");
    if (!head->is_tls && !has_tls_proxy && !check_name(host, settings, refusal)) {
        return false;
    }
    // A page with the policy no-referrer hides its name from its own origin, too.
    if (head->site.data == nullptr && view_is_text(page, "null")) {
        return refuse(refusal, CS_FORBIDDEN,
                      "the web page hides its origin (Origin: null): serve it with "
                      "Referrer-Policy: same-origin");
    }
    return true;
}

bool host_check_unmarked(const struct host_head *head,
                         const struct settings *settings,
                         struct refusal *refusal)
{
    struct cs_view host = find_host(head);
    struct cs_view page = head->referer;
    if (is_from_browser(head) || head->is_tls || host.bytes == 0 ||
        !(settings->checks_every_host || head->may_be_browser)) {
        return true;
    }
    return head->is_page && text_take_prefix(&page, "http://")
               ? check_page(page, settings, refusal)
               : check_name(host, settings, refusal);
}

static bool is_same_origin(const struct host_head *head)
{
    struct cs_view site = head->site;
    struct cs_view origin = head->origin;
    struct cs_view host = head->host;
    if (site.data != nullptr) {
        return view_is_text(site, "same-origin") || view_is_text(site, "none");
    }
    // Over plain HTTP there is no Sec-Fetch-Site, and a proxy may have rewritten Host.
    if (head->is_page) {
        return true;
    }
    // A proxy may have ended TLS, but a page that came without it is never this node's over TLS.
    bool is_https = text_starts_any_case(origin, "https://");
    size_t scheme_bytes = is_https ? strlen("https://") : strlen("http://");
    return (is_https || !head->is_tls) && origin.bytes == scheme_bytes + host.bytes &&
           host.bytes > 0 &&
           memcmp(origin.data + scheme_bytes, host.data, host.bytes) == 0;
}

bool host_check_origin(const struct host_head *head, struct refusal *refusal)
{
    if (!is_from_browser(head) || is_same_origin(head)) {
        return true;
    }
    return refuse(refusal, CS_FORBIDDEN,
                  "cross-site POST requests from web pages are not allowed; behind a "
                  "proxy, a page of the same origin sends the header X-Consens-Page");
}

bool host_check_ambient(const struct host_head *head, struct refusal *refusal)
{
    return !is_from_browser(head) || is_same_origin(head) ||
           refuse(refusal, CS_FORBIDDEN,
                  "pages and links of other sites may not use the browser's password or "
                  "certificate for this node: enter the address yourself");
}
