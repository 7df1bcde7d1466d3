/* client_addresses.c - the addresses at which clients reach a member's ports (members.h). */
#include "config/members.h"

#include "config/advertised.h"

static_assert((int)ADDRESS_NAMED_TEXT_BYTES <= (int)SETTINGS_TEXT_BYTES, "it fits");

/* The host of a port that listens on all addresses. A name outlasts an address. */
static struct address choose_host(const struct settings_node *node)
{
    const struct address known[] = {address_of_text("tcp://", node->peer_advertise),
                                    node->http[0] != '\0'
                                        ? address_of_text("", node->http)
                                        : address_of_ipv4(INADDR_ANY, 0)};
    const size_t count = sizeof known / sizeof *known;
    for (size_t i = 0; i < count; i++) {
        if (known[i].name[0] != '\0') {
            return known[i];
        }
    }
    for (size_t i = 0; i < count; i++) {
        if (!address_is_any(&known[i]) && !address_is_loopback(&known[i])) {
            return known[i];
        }
    }
    // [::] accepts IPv4 too.
    return address_is_any(&known[0]) ? address_of_ipv4(INADDR_LOOPBACK, 0) : known[0];
}

bool members_is_nameless(const struct settings_node *node, const char *listener)
{
    struct advertised port;
    struct error unused;
    if (!advertised_read(view_of_text(listener), &port, &unused) || !port.is_any) {
        return false;
    }
    const struct address host = choose_host(node);
    return address_is_loopback(&host);
}

void members_advertise(const char *setting, char text[SETTINGS_TEXT_BYTES])
{
    struct advertised given;
    struct advertised inner;
    struct error unused;
    if (!advertised_read(view_of_text(setting), &given, &unused) ||
        !advertised_read(view_of_text(text), &inner, &unused)) {
        return;
    }
    given.port = given.port != 0 ? given.port : advertised_port_of_scheme(given.scheme);
    given.port = given.port != 0 ? given.port : inner.port;
    given.scheme = given.scheme[0] != '\0' ? given.scheme : inner.scheme;
    memset(text, 0, SETTINGS_TEXT_BYTES);
    advertised_format(&given, text);
}

static void reach_endpoint(const struct settings_node *node,
                           const char *prefix,
                           const char *listener,
                           const char *scheme,
                           char out_text[SETTINGS_TEXT_BYTES])
{
    out_text[0] = '\0';
    if (listener[0] == '\0') {
        return;
    }
    struct address client = address_of_text(prefix, listener);
    struct address host = address_is_any(&client) ? choose_host(node) : client;
    host.port = client.port;
    address_format(scheme, &host, out_text, SETTINGS_TEXT_BYTES);
}

void members_client_endpoint(const struct settings_node *node,
                             char out_text[SETTINGS_TEXT_BYTES])
{
    reach_endpoint(node, "tcp://", node->client, "tcp://", out_text);
}

void members_secure_endpoint(const struct settings_node *node,
                             char out_text[SETTINGS_TEXT_BYTES])
{
    bool has_own = node->client_secure[0] != '\0';
    const char *endpoint = has_own ? node->client_secure : node->client;
    reach_endpoint(node, "tcp://", endpoint, "tcp://", out_text);
}

void members_http_url(const struct settings_node *node,
                      const char *scheme,
                      char out_text[SETTINGS_TEXT_BYTES])
{
    reach_endpoint(node, "", node->http, scheme, out_text);
}

void members_etcd_url(const struct settings_node *node,
                      const char *scheme,
                      char out_text[SETTINGS_TEXT_BYTES])
{
    reach_endpoint(node, "", node->etcd, scheme, out_text);
}
