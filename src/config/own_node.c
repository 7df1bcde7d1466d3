/* own_node.c - applies flags and variables to the node that starts (members.h). */
#include "config/members.h"

#include "base/check.h"
#include "config/address.h"
#include "config/names.h"
#include "config/variables.h"

#include <string.h>

/* A node that began with PORT is named after that address, and keeps the name if it moves. */
bool members_is_name(const char *name)
{
    struct address address;
    struct error unused;
    return name_is_of_node(name) || (strlen(name) < SETTINGS_NAME_BYTES &&
                                     address_read("", name, &address, &unused));
}

static bool check_flags(const struct settings_source *source,
                        const char *name,
                        struct error *out_error)
{
    if (source->cluster != nullptr || source->port != nullptr) {
        return error_set(out_error, "%s cannot be combined with %s; unset that",
                         source->http != nullptr ? "--http" : "CONSENS_HTTP",
                         source->cluster != nullptr ? "CLUSTER" : "PORT");
    }
    return members_is_name(name) ||
           error_set(out_error, "--node%s: \"%.64s\" " NAME_NOT_OF_NODE,
                     source->http != nullptr ? "" : " (or CONSENS_NODE)", name);
}

bool members_add_own(const struct settings_source *source,
                     struct settings *settings,
                     struct error *out_error)
{
    struct settings_node node = {};
    settings->is_name_default = source->node == nullptr && settings->is_from_variables;
    const char *name = settings->is_name_default ? SETTINGS_NAME_DEFAULT : source->node;
    if (name == nullptr) {
        return error_set(out_error, "--http needs the node's name; add --node NAME");
    }
    if (!check_flags(source, name, out_error) ||
        !variables_apply_to_node(source, &node, out_error)) {
        return false;
    }
    for (uint32_t i = 0; i < settings->node_count; i++) {
        if (strcmp(settings->nodes[i].name, name) == 0) {
            return error_set(out_error,
                             "%s:%u: node %s has its addresses in this file; change them "
                             "there, and omit --http",
                             source->file, settings->nodes[i].line, name);
        }
    }
    if (settings->node_count == SETTINGS_NODES_MAX) {
        return error_set(out_error,
                         "--node %s is one too many: %s names %d nodes already; delete "
                         "a former member from it",
                         name, source->file, SETTINGS_NODES_MAX);
    }
    memcpy(node.name, name, strlen(name) + 1);
    settings->nodes[settings->node_count++] = node;
    return true;
}

void members_announce_at(const struct address *host, struct settings_node *node)
{
    struct address announced = *host;
    announced.port = address_of_text("tcp://", node->peer).port;
    memset(node->peer_advertise, 0, sizeof node->peer_advertise);
    address_format("tcp://", &announced, node->peer_advertise,
                   sizeof node->peer_advertise);
}

void members_format_local(const char *scheme,
                          const char *listener,
                          char out_text[SETTINGS_TEXT_BYTES])
{
    struct address address = {};
    struct error unused;
    CHECK(address_read("tcp://", listener, &address, &unused) ||
          address_read("", listener, &address, &unused));
    if (address_is_any(&address)) { // [::] accepts IPv4, and ::1 may be disabled
        address = address_of_ipv4(INADDR_LOOPBACK, address.port);
    }
    address_format(scheme, &address, out_text, SETTINGS_TEXT_BYTES);
}

bool members_override_own(const struct settings_source *source,
                          const struct settings_node *written,
                          struct settings *settings,
                          struct error *out_error)
{
    struct settings_node *own = &settings->nodes[settings->node_index];
    struct settings_node node = *written;
    if (settings->node_count > 1) { // the others derive these from the file's `http`
        memcpy(node.peer, own->peer, sizeof node.peer);
        memcpy(node.client, own->client, sizeof node.client);
    }
    if (!variables_apply_to_node(source, &node, out_error)) {
        return false;
    }
    bool is_announced = node.peer_advertise[0] != '\0';
    if (!members_complete("CONSENS_HTTP", &node, out_error)) {
        return false;
    }
    const struct address peer = address_of_text("tcp://", node.peer);
    const struct address before = address_of_text("tcp://", own->peer_advertise);
    if (!is_announced && address_is_any(&peer) && !address_is_any(&before)) {
        members_announce_at(&before, &node);
    }
    if (settings->has_own_node) {
        *own = node;
    } else {
        memcpy(own->etcd, node.etcd, sizeof own->etcd); // the limits depend on it
    }
    return true;
}
