/*
 * named_node.c - implements --node NAME. A command such as `status` reports on the node that it
 * reaches, so its client must connect to that member alone and never fail over.
 */
#include "cli/admin/named_node.h"

#include "base/log.h"
#include "base/text.h"
#include "cli/console.h"
#include "cli/remote/gateway.h"
#include "cli/remote/tunnel.h"
#include "cli/remote/url.h"
#include "client/client.h"
#include "protocol/wire/in_json.h"

#include <jansson.h>

static struct cs_view text_of(const json_t *object, const char *field)
{
    return in_json_view(json_object_get(object, field));
}

/* NULL: no member has that name. `body` is that of /-/members. */
static const json_t *find_member(const json_t *body, const char *name)
{
    const json_t *members = json_object_get(body, "members");
    for (size_t i = 0; i < json_array_size(members); i++) {
        if (view_is_text(text_of(json_array_get(members, i), "name"), name)) {
            return json_array_get(members, i);
        }
    }
    return nullptr;
}

/*
 * Finds the member's port of the same kind as the one in use. `tunnel` is the address of that one,
 * or "". A credential that is sent over TLS must not follow an advertised URL without it.
 */
static bool find_address(const json_t *member,
                         const struct target *target,
                         const char *tunnel,
                         struct endpoints *out)
{
    struct error ignored;
    // A node that is being secured takes a token only on its second port.
    const bool is_secure =
        target->credential.key_count > 0 && text_of(member, "client_secure").bytes > 0;
    const bool is_etcd = strstr(tunnel, GATEWAY_ETCD) != nullptr;
    const char *address =
        json_string_value(json_object_get(member, is_etcd     ? "etcd_url"
                                                  : is_secure ? "client_secure"
                                                              : "client"));
    if (address == nullptr ||
        !endpoints_parse_with(url_read_endpoint, address, out, &ignored)) {
        return false;
    }
    out->items[0].transport = is_etcd ? &tunnel_transport : nullptr;
    out->items[0].needs_transport = is_etcd;
    return !is_etcd || url_is_https(&out->items[0]) || !text_begins(tunnel, "https");
}

/*
 * Puts the URLs before the member's client port, which may be out of reach. Behind a load balancer,
 * the client repeats each request until it reaches the member.
 */
static void pin(const char *name,
                const struct endpoints *given,
                const struct endpoint *direct,
                struct endpoints *out)
{
    out->count = 0;
    for (uint32_t i = 0; i < given->count && out->count + 1 < CONSENS_ENDPOINTS_MAX;
         i++) {
        if (given->items[i].transport != nullptr) {
            struct endpoint *endpoint = &out->items[out->count++];
            *endpoint = given->items[i];
            endpoint->needs_transport = true;
            endpoint->node = name;
        }
    }
    // The loopback address of a machine behind a proxy would lead to this one.
    if (direct != nullptr && (!address_is_loopback(&direct->address) ||
                              address_is_loopback(&given->items[0].address))) {
        out->items[out->count++] = *direct;
    }
}

/* Replaces the target's endpoints by those that lead to the member. */
static bool aim(const json_t *body,
                const char *name,
                consens_client_t *client,
                struct target *target,
                struct error *out_error)
{
    const json_t *member = find_member(body, name);
    const struct endpoints given = target->endpoints;
    struct endpoints direct = {};
    char tunnel[HOST_ADDRESS_BYTES] = "";
    if (member == nullptr) {
        return error_set(out_error,
                         "no member is named %s; `consens member ls` lists them", name);
    }
    const bool has_tunnel = client_copy_transport_address(client, tunnel);
    const bool has_direct = find_address(member, target, tunnel, &direct);
    target->endpoints = direct;
    if (has_tunnel) {
        pin(name, &given, has_direct ? &direct.items[0] : nullptr, &target->endpoints);
    }
    return has_tunnel || has_direct ||
           error_set(out_error, "%s advertises no client port; read its log", name);
}

/* Asks any node for the members' addresses, and then connects to the named one alone. */
int named_node_connect(const struct remote *remote,
                       const char *name,
                       consens_client_t **out_client)
{
    consens_client_t *client = nullptr;
    consens_future_t *future = nullptr;
    struct target target;
    struct error error;
    *out_client = nullptr;
    int code = remote_call(remote, remote_request(OP_MEMBERS, nullptr), &client, &future);
    if (code != CLI_OK) {
        return code;
    }
    const struct consens_answer *answer = consens_future_get(future);
    json_t *body = in_json_load(view_of(answer->value, answer->value_bytes));
    code = remote_check(remote, answer);
    code = code == CLI_OK ? target_find(remote->command, &remote->target, &target) : code;
    if (code == CLI_OK) {
        if (aim(body, name, client, &target, &error)) {
            *out_client = target_connect(&target, (1u << target.endpoints.count) - 1);
        } else {
            console_sanitize(error.text);
            log_message("consens %s: %s", remote->command, error.text);
        }
    }
    json_decref(body);
    consens_future_destroy(&future);
    consens_client_destroy(&client);
    return code == CLI_OK && *out_client == nullptr ? CLI_USAGE : code;
}
