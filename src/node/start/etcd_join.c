#include "node/start/etcd_join.h"

#include "base/log.h"
#include "config/address.h"
#include "engine/kv/store/member_table.h"
#include "engine/paxos/member.h"
#include "engine/replica/learner_admission.h"
#include "engine/replica/peer_addresses.h"
#include "node/start/boot.h"

enum { LOOK_MS = 200 };

static const struct settings_node *own_node(const struct engine *engine)
{
    return &engine->settings->nodes[engine->settings->node_index];
}

/* ---- messages ---- */

static void
explain_refusal(const struct engine *engine, uint32_t ticket, struct error *out)
{
    const char *name = own_node(engine)->name;
    if (ticket == PAXOS_TICKET_NAME_TAKEN) {
        (void)error_set(out,
                        "%s cannot join: a member with another peer URL has this name. "
                        "Choose another name. To replace that member, first run etcdctl "
                        "member remove ID and member add; to move it here, run: "
                        "etcdctl member update ID --peer-urls=%s",
                        name, engine->settings->as_etcd.peer_urls);
        return;
    }
    (void)error_set(
        out,
        "%s cannot join: it was never added to the cluster, or was removed. If "
        "etcdctl member list shows its peer URL under another name, use that "
        "name or remove that member. Otherwise ",
        name);
    disk_facts_add_way_in(engine->settings, out);
}

/* ---- addresses from MemberUpdate ---- */

/* A host name is not looked up: its port must suffice. */
static bool serves(const char *listener, const char *endpoint)
{
    struct address bound;
    struct address wanted;
    struct error unused;
    return address_read("tcp://", listener, &bound, &unused) &&
           address_read("tcp://", endpoint, &wanted, &unused) &&
           bound.port == wanted.port &&
           (address_is_any(&bound) || wanted.name[0] != '\0' ||
            memcmp(&bound.ip, &wanted.ip, sizeof bound.ip) == 0);
}

/* As in etcd, initial-advertise-peer-urls may stay as it was. */
static void follow_own_entry(struct engine *engine, const struct member_entry *entry)
{
    const struct as_etcd *etcd = &engine->settings->as_etcd;
    struct cs_view rest = entry->peer_urls;
    struct cs_view url = {};
    while (entry_urls_take(&rest, &url)) {
        char endpoint[MEMBER_ADDRESS_BYTES];
        learner_admission_write_address(url, endpoint);
        bool is_served = serves(own_node(engine)->peer, endpoint);
        for (uint32_t i = 0; i < etcd->peer_listener_count; i++) {
            is_served = is_served || serves(etcd->peer_listeners[i], endpoint);
        }
        if (is_served) {
            learner_admission_set_address(engine->replica, endpoint);
            return;
        }
    }
}

/*
 * Tries the address that initial-cluster gives for this member, while there is no quorum. Members
 * that have moved cannot announce that with MemberUpdate, which needs one.
 */
static void try_listed(struct engine *engine, const char *name)
{
    struct cs_view list = view_of_text(engine->settings->as_etcd.initial_cluster);
    struct cs_view item = {};
    size_t bytes = strlen(name) + 1;
    while (!starting_has(engine->starting, PEERS_QUORUM) &&
           entry_urls_take(&list, &item)) {
        if (view_begins_with(item, view_of_text(name)) && item.bytes > bytes &&
            item.data[bytes - 1] == '=') {
            char endpoint[MEMBER_ADDRESS_BYTES];
            learner_admission_write_address(
                view_of(item.data + bytes, item.bytes - bytes), endpoint);
            (void)replica_tell_address(engine->replica, name, endpoint, false);
            return;
        }
    }
}

static void follow_updates(struct engine *engine)
{
    struct replica *replica = engine->replica;
    for (uint32_t member = 0; member < NO_MEMBER; member++) {
        const struct member_info *info = replica_member_info(replica, member);
        char endpoint[MEMBER_ADDRESS_BYTES];
        if (!learner_admission_find_update(replica, info, endpoint)) {
            try_listed(engine, info->name);
        } else if (member == replica_address_book(replica)->own_index) {
            follow_own_entry(
                engine, member_table_find_name(kv_member_table(replica_state(replica)),
                                               view_of_text(info->name)));
        } else { // it is tried only while the member is silent (Z9)
            (void)replica_tell_address(replica, info->name, endpoint, false);
        }
    }
}

/* ---- a turn ---- */

/*
 * Gives a node that started as etcd the behavior of etcd: the cluster token separates only
 * founders, changed peer URLs take effect, and a refused join ends the process.
 */
void etcd_join_watch(struct engine *engine, uint64_t now_ms)
{
    if (!engine->settings->as_etcd.is_on || now_ms < engine->etcd_join.look_ms) {
        return;
    }
    engine->etcd_join.look_ms = now_ms + LOOK_MS;
    const struct settings *settings = engine->settings;
    bool is_founding =
        paxos_config_of(replica_core(engine->replica))->member_count == 0 &&
        id_is_none(engine->recovery.base.origin) && !settings->is_join;
    realm_set_token(&engine->realm,
                    is_founding ? settings->as_etcd.cluster_token : nullptr);
    follow_updates(engine);
    uint32_t refusal = learner_admission_refusal(engine->replica);
    if (refusal != PAXOS_TICKET_NONE) {
        struct error why = {};
        explain_refusal(engine, refusal, &why);
        log_line(LOG_LEVEL_ERROR, "event=join_failed");
        log_message("%s", why.text);
        engine->exit_code = ENGINE_EXIT_REFUSED;
    }
}
