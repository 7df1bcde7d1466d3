/*
 * site_judge.c - the judges of the world of starts (README.md). They look at settings, disks,
 * links, responses and plans, but at no fact of the table. Each write has a key of its own.
 */
#include "sim/site.h"

#include "base/alloc.h"
#include "base/check.h"
#include "base/extremes.h"
#include "base/text.h"
#include "engine/paxos/member.h"
#include "engine/replica/origin.h"
#include "node/datadir/replace.h"

#include <stdio.h>

enum { KEY_BYTES = 16 };

#define GAP_US (2500 * MS) // a node that serves acknowledges a write at least this often
#define HEARD_US                                                                         \
    (5 * SECOND) // nodes that reach each other for this long have heard each other
#define CALLED_US (2500 * MS) // a member calls each second

static const char *label(const struct site_server *server)
{
    return machine_label(server->machine);
}

static struct cs_view key_of(uint32_t ticket, char key[KEY_BYTES])
{
    (void)snprintf(key, KEY_BYTES, "k%u", ticket);
    return view_of_text(key);
}

bool site_has_write(const struct kv *kv, uint32_t ticket)
{
    char key[KEY_BYTES];
    struct kv_item item;
    return kv != nullptr && kv_get(kv, key_of(ticket, key), &item) == CS_OK;
}

/* ---- disks ---- */

static struct files copy_disk(struct site *site, const struct site_server *server)
{
    const struct files files = sim_disk_files(site->scratch);
    struct datadir_name kept;
    sim_disk_keep_image(server->machine->disk);
    sim_disk_copy_image(site->scratch, server->machine->disk);
    if (datadir_settle(&files, &kept) != 0) {
        SITE_FAIL(site, "mixed-files", "the disk of %s cannot be settled", label(server));
    }
    return files;
}

/* A restored directory without START is only a copy of the backup. */
static bool read_files(const struct files *files, struct offline_replay *out)
{
    struct wal_recovery log;
    struct error why;
    out->kv = nullptr;
    return datadir_find_usage(files, &log) == USAGE_STARTED &&
           offline_replay_read_files(files, out, &why) == 0;
}

bool site_read(struct site *site,
               const struct site_server *server,
               struct offline_replay *out)
{
    const struct files files = copy_disk(site, server);
    return read_files(&files, out);
}

static void add_place(const struct site *site,
                      const struct files *files,
                      const char *place,
                      struct site_writes *set)
{
    struct files inside;
    struct offline_replay survivor;
    CHECK(files->open_inside(files->context, place, &inside) == 0);
    (void)read_files(&inside, &survivor);
    for (uint32_t i = 1; i <= site->write_count; i++) {
        set->has[i] =
            set->has[i] || (site->acknowledged.has[i] && site_has_write(survivor.kv, i));
    }
    kv_destroy(&survivor.kv);
    inside.close_inside(inside.context);
}

/* Adds what `consens recover FILE` can save from the directory, and from its kept files. */
static void
add_disk(struct site *site, const struct site_server *server, struct site_writes *set)
{
    const struct files files = copy_disk(site, server);
    struct datadir_listing listing;
    CHECK(datadir_list(&files, &listing) == 0);
    add_place(site, &files, "", set);
    for (enum datadir_kept kind = 0; kind < KEPT_KINDS; kind++) {
        for (uint32_t number = 1; number <= listing.kept[kind]; number++) {
            add_place(site, &files, datadir_kept_name(kind, number).text, set);
        }
    }
}

/* The cluster that has admitted a node again has all that its old files hold (Z14). */
static bool is_readmitted(const struct site_server *server)
{
    const struct files files = sim_disk_files(server->machine->disk);
    struct superblock old;
    struct superblock staged;
    return server->has_stage && datadir_read_superblock(&files, &old) &&
           datadir_read_superblock(&server->machine->files, &staged) &&
           atlas_same_id(old.config.cluster_id, staged.config.cluster_id);
}

static struct paxos_id read_incarnation(struct site *site,
                                        const struct site_server *server)
{
    const struct files files = copy_disk(site, server);
    struct superblock superblock;
    (void)datadir_read_superblock(&files, &superblock);
    return superblock.incarnation;
}

void site_judge_old_files(struct site *site, struct site_server *server)
{
    server->incarnation = read_incarnation(site, server);
    server->is_replacing = true;
    server->planned = (struct site_beginning){};
    server->before = (struct site_writes){};
    if (!is_readmitted(server)) {
        add_disk(site, server, &server->before);
    }
}

void site_judge_new_files(struct site *site, struct site_server *server)
{
    struct site_writes after = {};
    if (!server->is_replacing) {
        return;
    }
    server->is_replacing = false;
    if (!atlas_same_id(server->incarnation, read_incarnation(site, server))) {
        server->left = nullptr;
        server->beginning = server->planned;
    }
    add_disk(site, server, &after);
    for (uint32_t i = 1; i <= site->write_count; i++) {
        if (server->before.has[i] && !after.has[i]) {
            SITE_FAIL(site, "write-deleted", "%s has replaced its files, and lost k%u",
                      label(server), i);
        }
    }
}

void site_judge_disks(struct site *site, const struct site_server *doomed)
{
    struct site_writes kept = {};
    struct site_writes lost = {};
    for (uint32_t i = 0; i < SITE_SERVERS; i++) {
        const struct site_server *server = &site->servers[i];
        if (server->is_used) {
            add_disk(site, server, server == doomed ? &lost : &kept);
        }
    }
    for (uint32_t i = 1; i <= site->write_count; i++) {
        site->wiped.has[i] |= lost.has[i] && !kept.has[i];
        if (site->acknowledged.has[i] && !kept.has[i] && !site->wiped.has[i]) {
            SITE_FAIL(site, "write-deleted", "no disk has the acknowledged write k%u", i);
        }
    }
}

/* ---- clusters and their writes ---- */

/* A successor owes the acknowledged writes of its backup, or of the files that were kept. */
static void
inherit(struct site *site, const struct site_server *server, struct site_cluster *cluster)
{
    const struct files files = copy_disk(site, server);
    struct site_writes old = {};
    if (paxos_config_of(replica_core(server->machine->replica))->generation == 0) {
        old = server->restored;
    } else {
        add_place(site, &files, datadir_find_kept(&files).text, &old);
    }
    for (uint32_t i = 1; i <= site->write_count; i++) {
        cluster->owed_us[i] = old.has[i] ? 1 : 0;
    }
}

static struct site_cluster *
find_cluster(struct site *site, const struct site_server *server, struct paxos_id id)
{
    for (uint32_t i = 0; i < site->cluster_count; i++) {
        if (atlas_same_id(site->clusters[i]->id, id)) {
            return site->clusters[i];
        }
    }
    CHECK(site->cluster_count < SITE_CLUSTERS_MAX);
    struct site_cluster *cluster = alloc_zeroed(1, sizeof *cluster);
    site->clusters[site->cluster_count++] = cluster;
    cluster->id = id;
    site_note_beginning(site, server, cluster);
    cluster->is_drill = server == &site->servers[SITE_DRILL];
    site->counts->drills += cluster->is_drill;
    if (cluster->beginning.parent != nullptr) {
        inherit(site, server, cluster);
    }
    return cluster;
}

void site_judge_run(struct site_server *server, const struct paxos_config *config)
{
    const struct settings *settings = &server->process.settings;
    server->cluster = nullptr;
    server->served_us = 0;
    // A restart within the process may take long, so an order that lasts begins again.
    uint64_t now_us = server->machine->machines->world->now_us;
    if (now_us < server->process.ordered_until_us + 2 * MS * MACHINES_TURN_MS) {
        server->process.ordered_until_us = now_us + BOOTSTRAP_ORDER_MS * MS;
    }
    server->has_config = config->member_count > 0;
    server->may_found = !settings->awaits_bootstrap && !settings->is_join &&
                        !settings->is_adopt && !server->has_stage &&
                        datadir_find_kept(&server->machine->files).text[0] == '\0';
    for (uint32_t i = 0; i < SITE_SERVERS; i++) {
        server->apart_us[i] = now_us;
    }
}

static bool
has_order(const struct site *site, const struct site_server *server, uint64_t kind)
{
    return server->process.order.kind == kind &&
           site->world->now_us <= server->process.ordered_until_us;
}

/* The first founder has just made a Config. */
static void judge_founding(struct site *site, struct site_server *server)
{
    const struct paxos_id origin =
        replica_settings_of(server->machine->replica)->core.origin;
    uint64_t kind = id_is_none(origin) ? BOOTSTRAP_FOUND : BOOTSTRAP_RESTORE;
    server->has_founded_unasked =
        !replica_settings_of(server->machine->replica)->core.awaits_order;
    if (!text_parse_u64(view_of_text(server->process.order.jump),
                        &server->founded_jump)) {
        server->founded_jump = ORIGIN_JUMP_BY_CLOCK;
    }
    if (has_order(site, server, kind)) {
        site->counts->ordered[kind]++;
    } else if (kind == BOOTSTRAP_FOUND ? !server->may_found : site->etcd == nullptr) {
        SITE_FAIL(site, "unordered", "%s founds a cluster without such an order",
                  label(server));
    }
}

void site_judge_turn(struct site *site, struct site_server *server)
{
    const struct paxos_config *config =
        paxos_config_of(replica_core(server->machine->replica));
    bool is_founder =
        config->member_count > 0 && config->generation == 0 && config->is_joining == 0;
    if (is_founder && !server->has_config && server->machine->seat == 0) {
        judge_founding(site, server);
    }
    server->has_config = config->member_count > 0;
    if (server->cluster != nullptr || !server->has_config) {
        server->before_us = site->world->now_us;
    }
    // The copy of a lone node goes on by itself, and raises its revision (Z8).
    if (server->cluster != nullptr && config->is_adopted != 0) {
        server->cluster->has_gone_back = true;
    }
    if (server->cluster != nullptr || config->started == 0) {
        return;
    }
    server->cluster = find_cluster(site, server, config->cluster_id);
    SITE_TRACE(site, server, "is in cluster %016llx %s",
               (unsigned long long)config->cluster_id.high, report_config(config));
    if (is_founder && site->waits && server->cluster->founders == 0) {
        server->cluster->founders = server->listed;
    }
}

void site_write(struct site *site, struct site_server *server)
{
    char key[KEY_BYTES];
    uint32_t ticket = ++site->write_count;
    CHECK(ticket < SITE_WRITES_MAX);
    struct request request = {.ticket = ticket,
                              .command = {.op.number = OP_PUT,
                                          .op.key = key_of(ticket, key),
                                          .op.value = view_of_text("v")},
                              .timeout_ms = 1000};
    site->sent_us[ticket] = site->world->now_us;
    service_on_request(server->machine->service, 1, &request, site->world->now_us / MS);
}

bool site_is_serving(const struct site *site, const struct site_server *server)
{
    return server->machine->replica != nullptr && server->served_us != 0 &&
           site->world->now_us < server->served_us + GAP_US;
}

static void
judge_state(struct site *site, const struct site_server *server, uint64_t sent_us)
{
    for (uint32_t i = 1; i <= site->write_count; i++) {
        uint64_t owed_us = server->cluster->owed_us[i];
        if (owed_us != 0 && owed_us < sent_us &&
            !site_has_write(replica_state(server->machine->replica), i)) {
            SITE_FAIL(site, "write-lost", "%s serves without k%u", label(server), i);
        }
    }
}

/* Before the cluster's first write. */
static void judge_only_cluster(struct site *site, const struct site_cluster *cluster)
{
    uint64_t lost_us = 0;
    for (uint32_t i = 0; i < SITE_NAMES; i++) {
        lost_us = larger(lost_us,
                         mask_has(cluster->founders, i) ? site->servers[i].lost_us : 0);
    }
    for (uint32_t i = 0; i < site->cluster_count && cluster->founders != 0; i++) {
        const struct site_cluster *other = site->clusters[i];
        if (other->founders == cluster->founders && other->served_us != 0 &&
            lost_us < smaller(other->before_us, cluster->before_us)) {
            SITE_FAIL(site, "founded-twice", "the founders %x have two clusters",
                      cluster->founders);
        }
    }
}

void site_take_answer(void *context,
                      const struct machine *machine,
                      const struct response *reply)
{
    struct site *site = context;
    struct site_server *server = site_server_of(site, machine);
    site_judge_turn(site, server);
    if (reply->id >= SITE_WRITES_MAX) {
        site_note_credential(site, server, reply);
    }
    if (reply->id >= SITE_WRITES_MAX || reply->result.status != CS_CREATED) {
        return;
    }
    CHECK(server->cluster != nullptr);
    TRACE(site->world, nullptr, "%s acknowledges k%llu at revision %llu", label(server),
          (unsigned long long)reply->id, (unsigned long long)reply->revision);
    if (server->cluster == server->left) {
        SITE_FAIL(site, "replaced", "%s has stopped at its successor, and serves again",
                  label(server));
    }
    if (!site_is_serving(site, server)) {
        SITE_TRACE(site, server, "serves from k%llu on", (unsigned long long)reply->id);
        judge_state(site, server, site->sent_us[reply->id]);
    }
    server->served_us = server->cluster->owed_us[reply->id] = site->world->now_us;
    site_judge_precautions(site, server, reply);
    if (server->cluster->served_us == 0) {
        judge_only_cluster(site, server->cluster);
    }
    server->cluster->served_us = server->served_us;
    server->is_copy = false;
    site->acknowledged.has[reply->id] = true;
    site->counts->acknowledged++;
}

/* ---- two clusters ---- */

bool site_dials(const struct site_server *from, const struct site_server *to)
{
    const struct machine *machine = from->machine;
    if (machine->replica == nullptr || from == to ||
        mask_has(machine->cut, (uint32_t)(to->machine - machine->machines->at))) {
        return false;
    }
    for (uint32_t seat = 0; seat < PAXOS_MEMBERS_MAX; seat++) {
        if (machine->routes[seat] == to->machine->address &&
            mask_has(replica_view(machine->replica)->members, seat)) {
            return true;
        }
    }
    return false;
}

static bool is_awake(const struct site *site, const struct site_server *server)
{
    return server->machine->replica != nullptr &&
           server->machine->paused_until_us <= site->world->now_us;
}

static bool has_reached(const struct site *site,
                        const struct site_server *from,
                        const struct site_server *to)
{
    return site->world->now_us > from->apart_us[to - site->servers] + HEARD_US;
}

/* A node that dials its successor stops. If it dials another cluster, the called node warns. */
static void judge_pair(struct site *site, struct site_server *from, uint32_t index)
{
    const struct site_server *to = &site->servers[index];
    uint64_t now_us = site->world->now_us;
    bool reaches = is_awake(site, from) && is_awake(site, to) && site_dials(from, to);
    from->apart_us[index] = reaches ? from->apart_us[index] : now_us;
    if (!reaches || !site_is_serving(site, from) || !site_is_serving(site, to) ||
        from->cluster == to->cluster) {
        from->alone_us[index] = from->warned_us[index] = now_us;
        return;
    }
    if (site_is_later(to->cluster, from->cluster) && !to->cluster->is_drill &&
        from->served_us > from->alone_us[index] + HEARD_US) {
        SITE_FAIL(site, "replaced", "%s serves beside its successor %s", label(from),
                  label(to));
    }
    if (to->process.plan.warnings[WARNING_OF_CLUSTERS] != WHY_NONE) {
        from->warned_us[index] = now_us;
    } else if (now_us > from->warned_us[index] + HEARD_US) {
        SITE_FAIL(
            site, "two-clusters",
            "%s dials %s of another cluster; both serve, and the second does not warn",
            label(from), label(to));
    }
}

void site_judge_pairs(struct site *site)
{
    for (uint32_t i = 0; i < SITE_SERVERS * SITE_SERVERS; i++) {
        judge_pair(site, &site->servers[i / SITE_SERVERS], i % SITE_SERVERS);
    }
}

/* ---- plans ---- */

static bool is_voter_for(const struct site_server *survivor,
                         const struct site_server *other)
{
    const struct replica *replica = survivor->machine->replica;
    for (uint32_t seat = 0; seat < PAXOS_MEMBERS_MAX; seat++) {
        if (mask_has(replica_view(replica)->voters, seat) &&
            strcmp(replica_member_info(replica, seat)->name, other->machine->name) == 0) {
            return true;
        }
    }
    return false;
}

/* True if the operator, by its order, has accepted the loss of what only `other` has. */
static bool is_given_up(const struct site *site,
                        const struct site_server *survivor,
                        const struct site_server *other)
{
    const char *names = survivor->process.order.given_up;
    bool is_heard = has_reached(site, survivor, other) &&
                    has_reached(site, other, survivor) && !survivor->is_copy &&
                    !other->is_copy && other->left != survivor->cluster;
    return !is_voter_for(survivor, other) ||
           (!is_heard && strstr(names, other->machine->name) != nullptr);
}

static void judge_survivor(struct site *site, const struct site_server *server)
{
    struct offline_replay own;
    struct offline_replay theirs;
    site->counts->ordered[BOOTSTRAP_RECOVER]++;
    if (server->cluster == nullptr || !site_read(site, server, &own)) {
        return;
    }
    for (const struct site_server *other = site->servers;
         other < site->servers + SITE_NAMES; other++) {
        if (strcmp(other->machine->name, server->machine->name) == 0 ||
            !site_read(site, other, &theirs)) {
            continue;
        }
        for (uint32_t i = 1; i <= site->write_count; i++) {
            bool is_lost = server->cluster->owed_us[i] != 0 &&
                           atlas_same_id(theirs.head.cluster_id, server->cluster->id) &&
                           !site_has_write(own.kv, i) && site_has_write(theirs.kv, i);
            site->counts->given_up += is_lost;
            if (is_lost && !is_given_up(site, server, other)) {
                SITE_FAIL(site, "write-lost", "%s recovers without k%u, which %s has",
                          label(server), i, label(other));
            }
        }
        kv_destroy(&theirs.kv);
    }
    kv_destroy(&own.kv);
}

static void judge_callers(struct site *site, const struct site_server *server)
{
    for (const struct site_server *other = site->servers;
         other < site->servers + SITE_NAMES; other++) {
        if (other->cluster != nullptr && other->served_us != 0 && !other->is_copy &&
            site->world->now_us > other->apart_us[server - site->servers] + CALLED_US) {
            SITE_FAIL(site, "write-lost",
                      "%s begins again, although %s has data and calls it", label(server),
                      label(other));
        }
    }
}

static void judge_stop(struct site *site, const struct site_server *server)
{
    const struct paxos_id named =
        server->process.found.peer_facts.other; // in its message
    const struct site_cluster *successor = nullptr;
    for (uint32_t i = 0; i < site->cluster_count; i++) {
        successor =
            atlas_same_id(site->clusters[i]->id, named) ? site->clusters[i] : successor;
    }
    site->counts->late_stops +=
        successor != nullptr && successor->beginning.parent != server->cluster;
    if (successor == nullptr || successor->store != server->cluster->store ||
        site_is_later(server->cluster, successor)) {
        SITE_FAIL(site, "stopped", "%s leaves a cluster that has no such successor",
                  label(server));
    } else if (successor->is_drill) {
        SITE_FAIL(site, "stopped", "%s leaves its cluster because of a drill",
                  label(server));
    }
}

void site_judge_refusal(struct site *site, const struct site_server *server)
{
    if (server->process.plan.reason == WHY_REPLACED && server->left == nullptr) {
        SITE_FAIL(site, "stopped", "%s refuses files that no successor has stopped",
                  label(server));
    }
}

/* In a swap, etcd's flags are the orders, and the operator gives no running member up. */
static void
judge_order(struct site *site, struct site_server *server, enum start_action action)
{
    uint64_t kind = action == DO_RESTORE ? BOOTSTRAP_RESTORE : BOOTSTRAP_RECOVER;
    if (site->etcd != nullptr) {
        return;
    }
    if (!has_order(site, server, kind)) {
        SITE_FAIL(site, "unordered", "%s replaces its files without such an order",
                  label(server));
    }
    if (action == DO_RECOVER) {
        judge_survivor(site, server);
    }
}

void site_judge_plan(struct site *site, struct site_server *server)
{
    enum start_action action = server->process.plan.action;
    if (action == DO_RESTORE || action == DO_RECOVER || action == DO_SET_ASIDE) {
        judge_order(site, server, action);
    }
    if (action == DO_RECOVER || action == DO_SET_ASIDE || action == DO_COMMIT) {
        server->lost_us = site->world->now_us;
    }
    if (action == DO_FOUND) {
        judge_callers(site, server);
    } else if (action == DO_YIELD ||
               (action == DO_SET_ASIDE && server->left == nullptr)) {
        judge_stop(site, server);
    }
    if (server->process.plan.reason == WHY_REPLACED) {
        server->left = server->cluster;
    }
}
