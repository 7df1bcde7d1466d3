/* own_node.c - the node that --node NAME --http ADDRESS describes (members.h). */
#include "config/members.h"

#include "config/address.h"
#include "config/names.h"

#include <string.h>

/* A node that began with PORT is named after that address, and keeps the name if it moves. */
static bool is_address(const char *name)
{
    struct address address;
    struct error unused;
    return strlen(name) < SETTINGS_NAME_BYTES &&
           address_read("", name, &address, &unused);
}

static bool check_flags(const struct settings_source *source, struct error *out_error)
{
    if (source->node == NULL) {
        return error_set(out_error, "--http needs the node's name; add --node NAME");
    }
    if (source->cluster != NULL || source->port != NULL) {
        return error_set(out_error, "--http cannot be combined with %s; unset that",
                         source->cluster != NULL ? "CLUSTER" : "PORT");
    }
    return name_is_of_node(source->node) || is_address(source->node) ||
           error_set(out_error, "--node: \"%.64s\" " NAME_NOT_OF_NODE, source->node);
}

bool members_add_own(const struct settings_source *source,
                     struct settings *settings,
                     struct error *out_error)
{
    struct address address = {0};
    struct error why = {0};
    if (!check_flags(source, out_error)) {
        return false;
    }
    if (!address_read("", source->http, &address, &why)) {
        return error_set(out_error, "--http: \"%.300s\" is invalid: %.400s", source->http,
                         why.text);
    }
    for (uint32_t i = 0; i < settings->node_count; i++) {
        if (strcmp(settings->nodes[i].name, source->node) == 0) {
            return error_set(out_error,
                             "%s:%u: node %s has its addresses in this file; change them "
                             "there, and omit --http",
                             source->file, settings->nodes[i].line, source->node);
        }
    }
    if (settings->node_count == SETTINGS_NODES_MAX) {
        return error_set(out_error,
                         "--node %s is one too many: %s names %d nodes already; delete "
                         "a former member from it",
                         source->node, source->file, SETTINGS_NODES_MAX);
    }
    struct settings_node *node = &settings->nodes[settings->node_count++];
    memcpy(node->name, source->node, strlen(source->node) + 1);
    address_format("", &address, node->http, sizeof node->http);
    return true;
}
