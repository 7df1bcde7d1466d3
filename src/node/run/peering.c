#include "node/run/peering.h"

#include "config/members.h"
#include "net/crypto/keyring.h"

enum engine_exit
peering_open(struct engine *engine, void *zmq_context, struct error *out_error)
{
    const struct settings *settings = engine->settings;
    const struct settings_node *own = &settings->nodes[settings->node_index];
    // Without its secret, the node would dial the others with plain frames.
    if (settings->as_etcd.is_peer_closed && engine_count_members(engine) > 1) {
        (void)error_set(out_error,
                        "this node has peers with https:// URLs, but not the secret that "
                        "protects their connections: copy %s from another member",
                        settings->as_etcd.peer_secret[0] != '\0'
                            ? settings->as_etcd.peer_secret
                            : "consens.secret");
        return ENGINE_EXIT_SETTINGS;
    }
    struct peers_settings peers_settings = {
        .name = own->name,
        .bind_endpoint = own->peer,
        .as_etcd = settings->as_etcd.is_on ? &settings->as_etcd : nullptr,
        .advertised_endpoint = own->peer_advertise,
        .is_port_optional = engine_count_members(engine) == 1 && !settings->as_etcd.is_on,
        .frame_bytes_max = LIMIT_FRAME_BYTES,
        .queue_messages_max = LIMIT_PEER_QUEUE_MESSAGES,
        .faults = settings->faults,
        .keyring =
            settings->as_etcd.is_peer_anonymous ? keyring_public() : settings->keyring,
        .zap = engine->zap,
        .is_mixed = settings_security(settings) == SETTINGS_MIXED,
    };
    for (uint32_t i = 0; i < settings->node_count; i++) {
        if (members_is_ipv6_only(&settings->nodes[i])) {
            peers_settings.ipv6_only_names[i] = settings->nodes[i].name;
        }
    }
    engine->peers = peers_open(zmq_context, &peers_settings, out_error);
    if (engine->peers == nullptr) {
        return ENGINE_EXIT_PORT_BUSY;
    }
    return ENGINE_EXIT_OK;
}
