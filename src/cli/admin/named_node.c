/*
 * named_node.c - implements --node NAME. A command such as `status` reports on the node that it
 * reaches, so its client must connect to that member alone and never fail over.
 */
#include "cli/admin/named_node.h"

#include "base/log.h"
#include "cli/console.h"
#include "protocol/wire/in_json.h"

#include <jansson.h>

static struct cs_view text_of(const json_t *object, const char *field)
{
    return in_json_view(json_object_get(object, field));
}

/* Replaces the target's endpoints by the client port of that member in the body of /-/members. */
static bool
aim(const json_t *body, const char *name, struct target *target, struct error *out_error)
{
    const json_t *members = json_object_get(body, "members");
    for (size_t i = 0; i < json_array_size(members); i++) {
        const json_t *member = json_array_get(members, i);
        if (!view_is_text(text_of(member, "name"), name)) {
            continue;
        }
        // A node that is being secured takes a token only on its second port.
        bool is_secure = target->credential.key_count > 0 &&
                         text_of(member, "client_secure").bytes > 0;
        const char *address = json_string_value(
            json_object_get(member, is_secure ? "client_secure" : "client"));
        return address != NULL
                   ? endpoints_parse(address, &target->endpoints, out_error)
                   : error_set(out_error, "%s advertises no client port; read its log",
                               name);
    }
    return error_set(out_error, "no member is named %s; `consens member ls` lists them",
                     name);
}

/* Asks any node for the members' addresses, and then connects to the named one alone. */
int named_node_connect(const struct remote *remote, consens_client_t **out_client)
{
    json_t *body = NULL;
    *out_client = NULL;
    struct target target;
    struct error error;
    int code = remote_call_json(remote, OP_MEMBERS, &body);
    code = code == CLI_OK ? target_find(remote->command, &remote->target, &target) : code;
    if (code == CLI_OK && aim(body, remote->node, &target, &error)) {
        *out_client = target_connect(&target, 1);
    } else if (code == CLI_OK) {
        console_sanitize(error.text);
        log_message("consens %s: %s", remote->command, error.text);
    }
    json_decref(body);
    return code == CLI_OK && *out_client == NULL ? CLI_USAGE : code;
}
