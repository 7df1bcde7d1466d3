/* reach.c - the addresses at which clients reach a member's ports (members.h). */
#include "config/members.h"

#include "base/check.h"
#include "config/address.h"

/* The settings have validated the text. */
static struct address address_of(const char *prefix, const char *text)
{
    struct address address;
    struct error unused = {0};
    CHECK(address_read(prefix, text, &address, &unused));
    return address;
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
    struct address client = address_of(prefix, listener);
    struct address host =
        address_is_any(&client) ? address_of("tcp://", node->peer_advertise) : client;
    if (address_is_any(&host)) {
        host = address_of_ipv4(INADDR_LOOPBACK, 0); // [::] accepts IPv4 too
    }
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
