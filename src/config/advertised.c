#include "config/advertised.h"

#include "base/text.h"

#include <stdio.h>
#include <strings.h>

static const char *take_scheme(struct cs_view *text)
{
    static const char *const SCHEMES[] = {"http://", "https://", "tcp://"};
    for (size_t i = 0; i < sizeof SCHEMES / sizeof *SCHEMES; i++) {
        if (text_take_prefix(text, SCHEMES[i])) {
            return SCHEMES[i];
        }
    }
    return "";
}

static bool is_localhost(const char *host)
{
    const char *dot = strrchr(host, '.');
    return strcasecmp(dot != nullptr ? dot + 1 : host, "localhost") == 0;
}

bool advertised_read(struct cs_view text, struct advertised *out, struct error *out_error)
{
    char written[ADDRESS_NAMED_TEXT_BYTES] = "";
    struct address address;
    *out = (struct advertised){.scheme = text.bytes > 0 ? take_scheme(&text) : ""};
    if (text.bytes > 0 && text.data[text.bytes - 1] == '/') {
        text.bytes--;
    }
    if (text.bytes == 0 || text.bytes >= sizeof written ||
        memchr(text.data, '\0', text.bytes) != nullptr) {
        return error_set(out_error, "it has no host, or one that is too long");
    }
    memcpy(written, text.data, text.bytes);
    if (strchr(written, ',') != nullptr) {
        return error_set(out_error, "it must be one address");
    }
    if (strchr(written, '/') != nullptr && strstr(written, "://") == nullptr) {
        return error_set(out_error, "it has a path");
    }
    if (strspn(written, "0123456789") == text.bytes) {
        return error_set(out_error, "it has no host");
    }
    if (!address_read_host(written, 0, &address, out_error)) {
        return false;
    }
    if (!text_equals_any_case(view_of(written, (size_t)address_split(written).host_bytes),
                              "localhost")) {
        address_format("", &address, written, sizeof written);
    }
    (void)snprintf(out->host, sizeof out->host, "%.*s", address_split(written).host_bytes,
                   written);
    out->port = address.port;
    out->is_loopback = address_is_loopback(&address) || is_localhost(out->host);
    out->is_name = address.name[0] != '\0' && !out->is_loopback;
    out->is_any = address_is_any(&address);
    return true;
}

bool advertised_read_setting(const char *text,
                             bool is_url,
                             struct advertised *out,
                             struct error *out_error)
{
    if (!advertised_read(view_of_text(text), out, out_error)) {
        return false;
    }
    if (out->scheme[0] != '\0' &&
        is_url != (advertised_port_of_scheme(out->scheme) != 0)) {
        return error_set(out_error, "this port does not speak %s", out->scheme);
    }
    return !out->is_any || error_set(out_error, "no client can connect to %s", out->host);
}

void advertised_format(const struct advertised *address,
                       char out_text[ADDRESS_NAMED_TEXT_BYTES])
{
    char port[sizeof ":65535"] = "";
    if (address->port != 0) {
        (void)snprintf(port, sizeof port, ":%u", (uint16_t)address->port);
    }
    (void)snprintf(out_text, ADDRESS_NAMED_TEXT_BYTES, "%.8s%s%s", address->scheme,
                   address->host, port);
}

uint32_t advertised_port_of_scheme(const char *scheme)
{
    return strcmp(scheme, "http://") == 0    ? 80
           : strcmp(scheme, "https://") == 0 ? 443
                                             : 0;
}

bool advertised_is_same(const struct advertised *left, const struct advertised *right)
{
    return left->port == right->port && strcasecmp(left->host, right->host) == 0;
}
