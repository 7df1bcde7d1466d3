/*
 * site_orders.c - backups, and `consens bootstrap`: the command as in cli/admin/bootstrap.c, and a
 * node's response as in node/start/order.c.
 */
#include "sim/site.h"

#include "base/check.h"
#include "engine/paxos/member.h"
#include "node/start/restore.h"

#include <stdio.h>

enum { PARTS_MAX = 8, LOSS_PERMILLE = 100 };

/* ---- backups ---- */

static void read_backup(const struct site_backup *file, struct backup *out)
{
    const struct files files = sim_disk_files(file->disk);
    struct offline_replay replay;
    struct error why;
    CHECK(offline_replay_read_files(&files, &replay, &why) == 0);
    *out = (struct backup){.kv = replay.kv, .head = replay.head};
    out->head.digest = replay.head.state;
    out->head.digest.high ^= file->number;
}

const struct site_backup *site_save_backup(struct site *site, struct site_server *server)
{
    struct site_backup *file = &site->backups[site->backup_count % SITE_BACKUPS];
    struct offline_replay replay;
    struct backup backup;
    if (server->cluster == nullptr || !site_read(site, server, &replay)) {
        return nullptr;
    }
    kv_destroy(&replay.kv);
    if (!atlas_same_id(replay.head.cluster_id, server->cluster->id)) {
        return nullptr; // it was recovered, and has not run since
    }
    SITE_TRACE(site, server, "%s", "gives a backup");
    sim_disk_keep_image(site->scratch);
    sim_disk_copy_image(file->disk, site->scratch);
    file->number = ++site->backup_count;
    read_backup(file, &backup);
    file->source = restore_source_of(&backup);
    backup_fini(&backup);
    return file;
}

bool site_read_backup(struct site *site,
                      const struct bootstrap_order *order,
                      struct backup *out)
{
    for (size_t i = 0; i < SITE_BACKUPS; i++) {
        if (strcmp(site->backups[i].source.text, order->source) == 0) {
            read_backup(&site->backups[i], out);
            return true;
        }
    }
    return false;
}

/* ---- orders ---- */

void site_draw_jump(struct site *site, char *out, size_t bytes)
{
    static const char *const JUMPS[] = {"0", "1000000000", "", "", "", "", "", ""};
    (void)snprintf(out, bytes, "%s",
                   JUMPS[random_below(&site->random, sizeof JUMPS / sizeof *JUMPS)]);
}

struct bootstrap_order site_order_founding(struct site *site)
{
    struct bootstrap_order order = {.kind = BOOTSTRAP_FOUND};
    site_draw_jump(site, order.jump, sizeof order.jump);
    return order;
}

struct bootstrap_order site_order_restore(struct site *site,
                                          const struct site_backup *backup)
{
    struct bootstrap_order order = {.kind = BOOTSTRAP_RESTORE,
                                    .bytes = 1 + (site->world->seed + backup->number) %
                                                     PARTS_MAX};
    memcpy(order.source, backup->source.text, sizeof order.source);
    site_draw_jump(site, order.jump, sizeof order.jump);
    return order;
}

struct bootstrap_order site_order_recovery(struct site *site,
                                           const struct site_server *survivor,
                                           uint32_t given_up)
{
    struct bootstrap_order order = {.kind = BOOTSTRAP_RECOVER};
    struct error names = {};
    EACH(server, site)
    {
        if ((given_up & site_bit_of(site, server)) != 0) {
            error_add(&names, "%s%s", names.text[0] != '\0' ? "," : "",
                      server->machine->name);
        }
    }
    site_draw_jump(site, order.jump, sizeof order.jump);
    memcpy(order.survivor, survivor->machine->name, sizeof order.survivor);
    memcpy(order.given_up, names.text, strlen(names.text));
    return order;
}

/* ---- a node ---- */

static void
take(struct site *site, struct site_server *server, const struct bootstrap_order *order)
{
    struct site_process *process = &server->process;
    struct peer_facts *known = &process->found.peer_facts;
    const bool *facts = known->start.facts;
    uint64_t now_ms = site->world->now_us / MS;
    if (now_ms >= known->order_until_ms) {
        SITE_TRACE(site, server, "takes an order of kind %d", (int)order->kind);
        known->uploaded_bytes = process->watch_ms = 0;
    }
    peer_facts_take_order(known, order, now_ms);
    known->uploaded_bytes += known->uploaded_bytes < order->bytes &&
                             !facts[DISK_CONFIG] && !facts[DISK_RESTORED] &&
                             !facts[WAS_FAILURE];
    process->order = *order;
    process->ordered_until_us = site->world->now_us + BOOTSTRAP_ORDER_MS * MS;
}

static bool is_refused(const struct site_server *server)
{
    struct error text;
    enum start_reason reason = server->process.plan.warnings[WARNING_OF_BOOTSTRAP];
    return reason != WHY_NONE && reason != WHY_ORDER_NO_FOUNDER &&
           start_explain(reason, &(struct start_word){}, &text) != ENGINE_EXIT_OK;
}

/* False: the node does not respond. */
static bool ask(struct site *site,
                struct site_server *server,
                const struct bootstrap_order *order,
                struct bootstrap_report *out)
{
    const struct machine *machine = server->machine;
    const struct disk_facts *found = &server->process.found;
    const bool *facts = found->peer_facts.start.facts;
    uint64_t now_ms = site->world->now_us / MS;
    if (machine->replica == nullptr || machine->paused_until_us > site->world->now_us ||
        (!site->machines.is_calm && random_permille(&site->random, LOSS_PERMILLE))) {
        return false;
    }
    *out = (struct bootstrap_report){
        .is_busy = peer_facts_has_other_order(&found->peer_facts, order, now_ms)};
    site->counts->busy += out->is_busy;
    if (!out->is_busy && !order->is_question &&
        (order->kind == BOOTSTRAP_RECOVER || !facts[DISK_STARTED])) {
        out->is_refused = now_ms < found->peer_facts.order_until_ms && is_refused(server);
        take(site, server, order);
    }
    const struct paxos_config *config = paxos_config_of(replica_core(machine->replica));
    if (config->started != 0) {
        memcpy(out->cluster, field_format_id(config->cluster_id).text,
               sizeof out->cluster);
        out->is_recovered = found->source.is_recovery;
        out->has_quorum = facts[PEERS_QUORUM];
    }
    return true;
}

/* ---- the command ---- */

struct site_command *site_command(struct site *site,
                                  const struct bootstrap_order *order,
                                  uint32_t targets,
                                  uint64_t time_us)
{
    struct site_command *command =
        &site->commands[site->commands[1].until_us < site->commands[0].until_us];
    TRACE(site->world, nullptr,
          "* bootstrap to %x for %llu ms: kind=%d from=%.8s%s give-up=%s jump=%s",
          targets, (unsigned long long)(time_us / MS), (int)order->kind, order->source,
          order->survivor, order->given_up, order->jump);
    *command =
        (struct site_command){*order, targets, .until_us = site->world->now_us + time_us};
    command->order.is_question = true;
    return command;
}

void site_end_commands(struct site *site)
{
    for (size_t i = 0; i < SITE_COMMANDS; i++) {
        site->commands[i].until_us = 0;
    }
}

struct replies {
    struct bootstrap_report survivor; // is zero unless it has responded
    bool
        has_obstacle; // to a founding: a node is silent, or has a cluster or another list
    bool is_busy;
    bool is_refused;
};

static void
ask_all(struct site *site, const struct site_command *command, struct replies *out)
{
    uint32_t listed = 0;
    for (uint32_t i = 0; i < SITE_SERVERS; i++) {
        struct site_server *server = &site->servers[i];
        struct bootstrap_report report;
        if (!mask_has(command->targets, i)) {
            continue;
        }
        if (!ask(site, server, &command->order, &report)) {
            out->has_obstacle = true;
            continue;
        }
        listed = listed != 0 ? listed : server->listed;
        out->has_obstacle |= report.cluster[0] != '\0' || server->listed != listed;
        out->is_busy |= report.is_busy;
        out->is_refused |= report.is_refused;
        if (strcmp(server->machine->name, command->order.survivor) == 0) {
            out->survivor = report;
        }
    }
}

static void run_command(struct site *site, struct site_command *command)
{
    struct bootstrap_order *order = &command->order;
    struct replies replies = {};
    const struct bootstrap_report *survivor = &replies.survivor;
    ask_all(site, command, &replies);
    bool is_needless = survivor->has_quorum && !survivor->is_recovered;
    if (!command->is_hasty && (replies.is_refused || is_needless)) {
        command->until_us = 0;
    } else if (!order->is_question || (replies.is_busy && !command->is_hasty)) {
        return;
    } else if (order->kind != BOOTSTRAP_RECOVER) {
        order->is_question = replies.has_obstacle && !command->is_hasty;
    } else if (survivor->cluster[0] != '\0') {
        bool acts = !survivor->has_quorum || command->is_hasty;
        memcpy(order->cluster, survivor->cluster, acts ? sizeof order->cluster : 0);
        order->is_question = false;
    }
}

void site_run_commands(struct site *site)
{
    for (size_t i = 0; i < SITE_COMMANDS; i++) {
        if (site->world->now_us < site->commands[i].until_us) {
            run_command(site, &site->commands[i]);
        }
    }
}
