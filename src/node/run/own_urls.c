#include "node/run/own_urls.h"

#include "config/members.h"

#include <string.h>

/* Keeps the inner address only if clients are told another one. */
static void split(const char *setting, char *inner, char out_told[SETTINGS_TEXT_BYTES])
{
    memcpy(out_told, inner, SETTINGS_TEXT_BYTES);
    members_advertise(setting, out_told);
    if (strcmp(out_told, inner) == 0) {
        inner[0] = '\0';
    }
}

struct own_urls own_urls_of(const struct settings *settings)
{
    const struct settings_node *own = &settings->own_written;
    // While `insecure` is set, the clients that do not use TLS yet must keep working.
    bool is_secure = settings_security(settings) == SETTINGS_SECURE;
    struct own_urls urls = {};
    char on_info[SETTINGS_TEXT_BYTES];
    members_etcd_url(own, is_secure ? "https://" : "http://", urls.inner_etcd);
    split(own->etcd_advertise, urls.inner_etcd, urls.etcd);
    members_client_endpoint(own, urls.inner_client);
    split(own->client_advertise, urls.inner_client, on_info);
    return urls;
}
