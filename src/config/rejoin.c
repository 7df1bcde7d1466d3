#include "config/rejoin.h"

#include "base/text.h"
#include "config/address.h"
#include "config/names.h"

#include <string.h>

bool rejoin_is_missing(const struct settings *settings)
{
    // As in etcd, initial-cluster is not read again, and its installers edit it before a rejoin.
    return settings->node_count == 1 && settings->join_url[0] == '\0' &&
           !settings->as_etcd.is_on;
}

static bool is_https(const struct rejoin_contact *contact)
{
    return text_begins(contact->url, "https://");
}

static bool is_known(const struct rejoin_contact *contact)
{
    return strstr(contact->url, "://") != NULL && contact->peer[0] != '\0';
}

/*
 * A URL is trusted only with a certificate that follows from the secret, and members usually all
 * have their own if one has. A member on another machine may serve HTTP only on its loopback.
 */
static bool has_usable_url(const struct settings *settings,
                           const struct rejoin_contact *contact)
{
    bool is_trusted = !is_https(contact) || settings->tls_certificate[0] == '\0';
    bool is_reached = !address_text_is_loopback(
                          is_https(contact) ? "https://" : "http://", contact->url) ||
                      address_text_is_loopback("tcp://", contact->peer);
    return is_trusted && is_reached;
}

/* A space follows each URL, so that no punctuation is copied with it. */
static void add_url(const struct rejoin_contact *contact, struct error *out)
{
    error_add(out,
              "Restart it with the flag --join=%s or the variable JOIN=%s (with systemd, "
              "a line in /etc/default/consens), or with the line join = %s in the "
              "section server of its configuration file",
              contact->url, contact->url, contact->url);
}

static void add_listing(const struct settings *settings,
                        const struct rejoin_contact *contact,
                        struct error *out)
{
    const char *http = strstr(contact->url, "://") + strlen("://");
    if (!settings->is_file_cluster) {
        error_add(out, "Restart it with the variables CLUSTER=http://%s and JOIN=true",
                  http);
        return;
    }
    // A member that is named after its address has a name that no file can express.
    error_add(out,
              "In its configuration file, add the section cluster/node/%s with the lines "
              "http = %s and peer = %s and restart it with --node %s --join",
              name_is_of_node(contact->name) ? contact->name : "other", http,
              contact->peer, settings->nodes[settings->node_index].name);
}

bool rejoin_explain(const struct settings *settings,
                    const struct rejoin_contact *contacts,
                    uint32_t count,
                    struct error *out)
{
    const struct rejoin_contact *best = NULL;
    for (uint32_t i = 0; i < count; i++) {
        if (is_known(&contacts[i]) &&
            (best == NULL || (!has_usable_url(settings, best) &&
                              has_usable_url(settings, &contacts[i])))) {
            best = &contacts[i];
        }
    }
    if (best == NULL) {
        return false;
    }
    (void)error_set(out,
                    "the settings of %s name no other member, so after the loss of its "
                    "disk it would found a new, empty cluster. ",
                    settings->nodes[settings->node_index].name);
    if (settings->is_from_variables) {
        error_add(out,
                  "Restart it with all members in CONSENS_NODES, and CONSENS_JOIN=1");
    } else if (has_usable_url(settings, best)) {
        add_url(best, out);
    } else {
        add_listing(settings, best, out);
    }
    return true;
}
