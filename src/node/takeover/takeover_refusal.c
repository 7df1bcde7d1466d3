/*
 * The other members can finish a takeover without this one if it is no founder by their files, or
 * with force-new-cluster. etcd no longer starts there, so an attempt would only stop their cluster.
 */
#include "node/takeover/takeover_refusal.h"

#include "base/clock.h"
#include "base/text.h"
#include "config/transport.h"
#include "engine/replica/learner_admission.h"
#include "net/peers/peer.h"

#include <poll.h>
#include <zmq.h>

enum { ASK_MS = 1000, ROUND_MS = 20 };

/*
 * Only a node with START replies to a stranger's Config message (Z5). An empty one has no other
 * effect.
 */
static bool has_finished(const struct peer_settings *target)
{
    struct error unused;
    struct cs_buffer frame = {};
    void *context = zmq_ctx_new();
    struct peer *peer = peer_open(context, target, &unused);
    bool has_reply = false;
    wire_pack_core(&frame, &(struct paxos_message){.type = PAXOS_CONFIG}, nullptr,
                   nullptr);
    for (int ms = 0; peer != nullptr && ms < ASK_MS && !has_reply; ms += ROUND_MS) {
        peer_reconnect(peer, clock_now_ms());
        (void)peer_send_urgent(peer, view_of_buffer(&frame));
        (void)poll(nullptr, 0, ROUND_MS);
        (void)peer_receive_lost(peer);
        has_reply = peer_take_reply(peer, &frame);
    }
    buffer_fini(&frame);
    peer_close(&peer);
    (void)zmq_ctx_term(context);
    return has_reply;
}

/* Asks the other members. False may also mean that they are unreachable. */
static bool has_any_finished(const struct settings *settings)
{
    const char *founders = settings->takeover->founders;
    struct cs_view list =
        view_of_text(founders[0] != '\0' ? founders : settings->as_etcd.initial_cluster);
    struct error unused;
    struct keyring *keyring = keyring_open(transport_secret(settings), &unused);
    struct peer_keys keys = {};
    char name[PEERS_NAME_BYTES];
    char address[MEMBER_ADDRESS_BYTES];
    struct peer_settings target = {name, address, .frame_bytes_max = LIMIT_FRAME_BYTES};
    if (keyring != nullptr || settings->as_etcd.is_peer_anonymous) {
        peer_keys_init(&keys, keyring != nullptr ? keyring : keyring_public(), "");
        target.keys = &keys;
    }
    bool is_found = false;
    for (struct cs_view url, part; !is_found && text_take_part(&list, ',', &url) &&
                                   text_take_part(&url, '=', &part);) {
        (void)snprintf(name, sizeof name, "%.*s", (int)part.bytes, part.data);
        peer_keys_set_name(&keys, 0, name);
        learner_admission_write_address(url, address);
        bool is_own = strcmp(name, settings->takeover->given_name) == 0;
        is_found = !is_own && has_finished(&target);
    }
    keyring_close(&keyring);
    return is_found;
}

void takeover_refusal_advise(const struct settings *settings, struct error *error)
{
    char *remedy = strstr(error->text, START_ETCD_AGAIN);
    bool is_finished = has_any_finished(settings);
    if (is_finished && remedy != nullptr) {
        *remedy = '\0';
    }
    error_add(error, TAKEOVER_UNCHANGED);
    if (is_finished || remedy != nullptr) {
        error_add(error,
                  ". %s do not start etcd, but keep consens running on the others, or "
                  "start it there. Follow their logs until they serve, move this node's "
                  "data-dir and any wal-dir aside, and start it with "
                  "initial-cluster-state=existing. If etcdctl member list lacks it, "
                  "first run etcdctl member add %s --peer-urls=%s",
                  is_finished
                      ? "Other members have finished the migration, so"
                      : "A member with that plain file has finished. In that case",
                  settings->takeover->given_name, settings->as_etcd.peer_urls);
    }
}
