#include "config/transport.h"

#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#define ANY_IPV4 "0.0.0.0:"
#define ANY_IPV6 "[::]:"

const char *transport_secret(const struct settings *settings)
{
    const struct as_etcd *as_etcd = &settings->as_etcd;
    if (!as_etcd->is_on) {
        return settings->secret;
    }
    return as_etcd->is_peer_closed ? "" : as_etcd->peer_secret;
}

/* With etcd's peer-auto-tls, peers encrypt even without a secret, but do not authenticate. */
bool transport_encrypts_peers(const struct settings *settings)
{
    return transport_secret(settings)[0] != '\0' || settings->as_etcd.is_peer_anonymous;
}

static bool has_tls_listener(const struct as_etcd *as_etcd, bool is_metrics)
{
    bool is_found = false;
    for (uint32_t i = 0; i < as_etcd->listener_count; i++) {
        const struct as_etcd_listener *listener = &as_etcd->listeners[i];
        is_found = is_found || (listener->is_tls && listener->is_metrics == is_metrics);
    }
    return is_found;
}

bool transport_has_tls(const struct settings *settings)
{
    return settings_security(settings) != SETTINGS_OPEN ||
           has_tls_listener(&settings->as_etcd, false) ||
           has_tls_listener(&settings->as_etcd, true);
}

bool transport_is_https(const struct settings *settings)
{
    return settings_security(settings) == SETTINGS_SECURE ||
           has_tls_listener(&settings->as_etcd, false);
}

bool transport_demands_certificate(const struct settings *settings)
{
    return settings->as_etcd.is_on && settings->tls_client_ca[0] != '\0';
}

static bool has_ipv6(void)
{
    int descriptor = socket(AF_INET6, SOCK_STREAM | SOCK_CLOEXEC, 0);
    return descriptor >= 0 && close(descriptor) == 0;
}

void transport_widen(const char *address, char out[SETTINGS_TEXT_BYTES])
{
    const char *slash = strrchr(address, '/');
    const char *host = slash != nullptr ? slash + 1 : address;
    if (strncmp(host, ANY_IPV4, strlen(ANY_IPV4)) == 0 && has_ipv6()) {
        (void)snprintf(out, SETTINGS_TEXT_BYTES, "%.*s[::]:%s", (int)(host - address),
                       address, host + strlen(ANY_IPV4));
    } else {
        (void)snprintf(out, SETTINGS_TEXT_BYTES, "%s", address);
    }
}

void transport_narrow(char address[SETTINGS_TEXT_BYTES])
{
    const char *host = strstr(address, ANY_IPV6);
    if (host != nullptr && !has_ipv6()) {
        char narrow[SETTINGS_TEXT_BYTES] = "";
        (void)snprintf(narrow, sizeof narrow, "%.*s" ANY_IPV4 "%s", (int)(host - address),
                       address, host + strlen(ANY_IPV6));
        memcpy(address, narrow, sizeof narrow);
    }
}
