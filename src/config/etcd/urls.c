#include "config/etcd/urls.h"

#include "base/text.h"

#include <stdio.h>
#include <sys/un.h>

enum { URL_BYTES = ADDRESS_NAMED_TEXT_BYTES + 16 };

bool as_etcd_take_item(struct cs_view *rest, struct cs_view *out_item)
{
    struct cs_view part;
    while (text_take_part(rest, ',', &part)) {
        part = text_trim_whitespace(part);
        if (part.bytes > 0) {
            *out_item = part;
            return true;
        }
    }
    return false;
}

static bool parse_path(const char *path, struct as_etcd_url *url, struct error *out_error)
{
    size_t bytes_max = sizeof((struct sockaddr_un){}).sun_path - 1;
    if (path[0] == '\0' || strlen(path) > bytes_max) {
        return error_set(out_error, "the path of a socket has 1 to %zu characters",
                         bytes_max);
    }
    memcpy(url->path, path, strlen(path) + 1);
    return true;
}

static bool parse_host(char *host, struct as_etcd_url *url, struct error *out_error)
{
    char *slash = strchr(host, '/');
    if (slash != nullptr && slash[1] != '\0') {
        return error_set(out_error, "it has a path, or a comma is missing");
    }
    if (slash != nullptr) {
        *slash = '\0';
    }
    if (host[0] == ':' && strchr(host + 1, ':') == nullptr) { // all addresses
        url->address = address_of_ipv4(INADDR_ANY, 0);
        return port_parse(host + 1, &url->address.port, out_error);
    }
    return address_read("", host, &url->address, out_error);
}

bool as_etcd_parse_url(struct cs_view text,
                       struct as_etcd_url *out_url,
                       struct error *out_error)
{
    static const char *const SCHEMES[] = {"http://", "https://", "unix://", "unixs://"};
    char url[URL_BYTES];
    (void)snprintf(url, sizeof url, "%.*s", (int)text.bytes, (const char *)text.data);
    struct error why = {.text = "expected http://HOST:PORT or https://HOST:PORT"};
    for (size_t i = 0; i < sizeof SCHEMES / sizeof SCHEMES[0]; i++) {
        if (strlen(url) == text.bytes && text_starts_any_case(text, SCHEMES[i])) {
            *out_url = (struct as_etcd_url){.is_tls = i % 2 == 1, .is_unix = i >= 2};
            char *rest = url + strlen(SCHEMES[i]);
            if (out_url->is_unix ? parse_path(rest, out_url, &why)
                                 : parse_host(rest, out_url, &why)) {
                return true;
            }
        }
    }
    return error_set(out_error, "\"%s\" is invalid: %.400s", url, why.text);
}

bool as_etcd_parse_peer_url(struct cs_view text,
                            struct as_etcd_url *out_url,
                            struct error *out_error)
{
    return as_etcd_parse_url(text, out_url, out_error) &&
           (!out_url->is_unix ||
            error_set(out_error,
                      "peers cannot use the Unix socket %s; use http://127.0.0.1:PORT",
                      out_url->path));
}
