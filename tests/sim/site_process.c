/*
 * site_process.c - takes a machine through the phases of node/start/decision/table.h, in the order
 * of node/start/starting.c. The facts, the decision and the replacement of files are the product's.
 */
#include "sim/site.h"

#include "base/check.h"
#include "base/text.h"
#include "engine/paxos/member.h"
#include "node/datadir/notes.h"
#include "node/datadir/replace.h"
#include "node/run/members_writer.h"
#include "node/start/directory.h"
#include "node/start/recover.h"
#include "node/start/restore.h"
#include "sim/site_etcd.h"

#include <stdio.h>

enum {
    WATCH_EVERY_MS = 100,
    INTERRUPT_PERMILLE = 500,
    REPLACEMENT_CALLS = 220, // about as many as the longest one makes
};

static bool *facts_of(struct site_server *server)
{
    return server->process.found.peer_facts.start.facts;
}

enum start_action
site_step(struct site *site, struct site_server *server, enum start_phase phase)
{
    struct peer_facts *peer_facts = &server->process.found.peer_facts;
    const struct start_plan plan =
        phase != START_RUNNING
            ? start_step(&peer_facts->start, phase, 0)
            : peer_facts_step(peer_facts, server->machine->replica,
                              &server->process.seating, site->world->now_us / MS);
    site_note_plan(site, server, &plan);
    server->process.plan = plan;
    server->has_exited = plan.action == DO_REFUSE || plan.action == DO_YIELD;
    return plan.action;
}

/* ---- settings ---- */

static void list_node(struct settings *settings, const struct machine *machine)
{
    struct settings_node *node = &settings->nodes[settings->node_count++];
    memcpy(node->name, machine->name, sizeof node->name);
    (void)snprintf(node->http, sizeof node->http, "a%u:1", machine->address);
    (void)snprintf(node->peer, sizeof node->peer, "tcp://a%u:2", machine->address);
    (void)snprintf(node->client, sizeof node->client, "tcp://a%u:3", machine->address);
    memcpy(node->peer_advertise, node->peer, sizeof node->peer);
}

void site_list_nodes(struct site *site, struct site_server *server)
{
    struct settings *settings = &server->settings;
    settings->node_count = 0;
    settings->is_file_cluster = settings->is_unlisted = true;
    for (uint32_t i = 0; i < SITE_NAMES; i++) {
        const struct machine *machine = &site->machines.at[i];
        if (!mask_has(server->listed, i)) {
            continue;
        }
        if (strcmp(machine->name, server->machine->name) == 0) {
            settings->node_index = settings->node_count;
            settings->is_unlisted = false;
            machine = server->machine;
        }
        list_node(settings, machine);
    }
    if (settings->is_unlisted) {
        settings->node_index = settings->node_count;
        list_node(settings, server->machine);
    }
    settings->awaits_bootstrap = site->waits;
    settings->own_written = settings->nodes[settings->node_index];
}

/* ---- faults inside a replacement ---- */

static void maybe_interrupt(struct site *site, struct site_server *server)
{
    if ((server->is_replacing || server->process.is_pending) && !site->machines.is_calm &&
        random_permille(&site->random, INTERRUPT_PERMILLE)) {
        uint64_t calls = random_below(&site->random, REPLACEMENT_CALLS);
        (random_permille(&site->random, 600) ? sim_disk_crash_after : sim_disk_end_after)(
            server->machine->disk, calls);
    }
}

static bool was_interrupted(struct site *site, struct site_server *server)
{
    bool is_off = sim_disk_is_off(server->machine->disk);
    sim_disk_restart(server->machine->disk);
    if (is_off) {
        SITE_TRACE(site, server, "%s", "crashes in a replacement");
        site->counts->interrupted++;
    }
    return is_off;
}

/* ---- replacements ---- */

static bool recover(struct site *site,
                    struct site_server *server,
                    const struct settings *settings,
                    const struct bootstrap_order *order)
{
    struct offline_replay survivor = {};
    struct recover_job job = {settings, &server->machine->files, &survivor,
                              .chance.wall_us = WALL_US + site->world->now_us,
                              .order = order};
    struct error why;
    job.chance.incarnation = machines_draw_id(&site->machines);
    job.chance.cluster = machines_draw_id(&site->machines);
    bool is_done = recover_read(&job, &why) == 0 && survivor.damage.text[0] == '\0';
    if (is_done) {
        site_plan_beginning(site, server, &survivor,
                            order != nullptr && order->kind != 0 ? order->jump
                                                                 : settings->jump);
        is_done = recover_write(&job, &why) == 0;
    }
    kv_destroy(&survivor.kv);
    return is_done;
}

bool site_force(struct site *site, struct site_server *server)
{
    struct datadir_name kept;
    CHECK(datadir_settle(&server->machine->files, &kept) == 0);
    site_judge_new_files(site, server);
    site_judge_old_files(site, server);
    maybe_interrupt(site, server);
    bool is_done = recover(site, server, &server->settings, nullptr);
    site->counts->forced += is_done;
    return !was_interrupted(site, server) && is_done;
}

/* As order_restore() in node/start/order.c. */
static bool restore(struct site *site, struct site_server *server)
{
    const struct bootstrap_order *order = &server->process.found.peer_facts.order;
    const struct files *files = &server->machine->files;
    const struct beginning_order options =
        beginning_order_of(order, WALL_US + site->world->now_us);
    struct backup backup = {};
    struct error why;
    bool is_read = site_read_backup(site, order, &backup);
    for (uint32_t i = 0; i < SITE_WRITES_MAX; i++) {
        server->restored.has[i] = i <= site->write_count && site_has_write(backup.kv, i);
    }
    site_plan_beginning(site, server, &(struct offline_replay){.head = backup.head},
                        order->jump);
    facts_of(server)[WAS_FAILURE] |=
        !is_read || restore_replace(&server->process.settings, files, &backup, &options,
                                    machines_draw_id(&site->machines), &why) != 0;
    backup_fini(&backup);
    return datadir_settle(files, &(struct datadir_name){}) == 0;
}

static bool
replace_files(struct site *site, struct site_server *server, enum start_action action)
{
    struct site_process *process = &server->process;
    const struct files *files = &server->machine->files;
    const struct peer_facts *known = &process->found.peer_facts;
    struct error why;
    if (action == DO_RECOVER) {
        facts_of(server)[WAS_FAILURE] |=
            !recover(site, server, &process->settings, &known->order);
        return true;
    }
    if (action == DO_IMPORT) {
        return site_etcd_import(site, server);
    }
    if (action == DO_RESTORE) {
        return restore(site, server);
    }
    if (action == DO_TAKE_SNAPSHOT) {
        return wal_adopt_base(files, &process->received) == 0;
    }
    if (action == DO_TAKE_FETCHED) {
        return site_etcd_adopt(site, server, process->received.origin);
    }
    if (action == DO_MARK_STALE) {
        return wal_mark_stale(files, machines_draw_id(&site->machines)) == 0;
    }
    if (action == DO_SET_ASIDE) {
        uint64_t survivor = member_name_digest(known->order.survivor);
        if (member_index_find_node(&process->settings, survivor) == nullptr) {
            members_writer_read(files, &process->sources.told);
        }
        return datadir_replace(files, &(struct datadir_change){.fate = FATE_RECOVERY},
                               &why);
    }
    return action != DO_DISCARD || directory_drop(files, "", &why) == ENGINE_EXIT_OK;
}

static void close_stage(struct site_server *server)
{
    struct machine *machine = server->machine;
    if (server->has_stage) {
        machine->files.close_inside(machine->files.context);
        machine->files = sim_disk_files(machine->disk);
        server->has_stage = false;
    }
}

static bool enter_stage(struct site_server *server)
{
    struct site_process *process = &server->process;
    struct files stage;
    process->next = DO_NOTHING;
    process->staged = process->settings;
    process->staged.is_adopt = false;
    process->staged.is_join = true;
    process->former = process->found.stored_id;
    server->has_stage = datadir_stage(&server->machine->files, &stage) == 0;
    if (server->has_stage) {
        server->machine->files = stage;
    }
    return server->has_stage;
}

static bool commit_stage(struct site_server *server)
{
    const struct files *files = &server->machine->files;
    struct superblock superblock;
    bool is_admitted = datadir_read_superblock(files, &superblock) &&
                       !id_is_none(superblock.config.cluster_id);
    close_stage(server);
    facts_of(server)[WAS_STAGED] = false;
    facts_of(server)[WAS_DROPPED] = !is_admitted;
    return !is_admitted || datadir_commit(files, FATE_REJOIN) == 0;
}

/* ---- a start ---- */

static bool look(struct site *site, struct site_server *server)
{
    struct site_process *process = &server->process;
    struct disk_facts *found = &process->found;
    const struct files files = sim_disk_files(server->machine->disk);
    struct datadir_name kept;
    if (process->next == DO_COMMIT && !commit_stage(server)) {
        return false;
    }
    peer_facts_take_settings(&found->peer_facts, &process->settings);
    // A process that runs on a stage holds the directory's lock, so nothing settles it.
    if ((!server->has_stage && datadir_settle(&files, &kept) != 0) ||
        disk_facts_take_disk(found, &files) != 0) {
        return false;
    }
    if (site_step(site, server, START_LOOKED) == DO_STAGE && !enter_stage(server)) {
        return false;
    }
    if (server->has_stage) {
        peer_facts_take_settings(&found->peer_facts, &process->staged);
    }
    return !server->has_exited;
}

static bool prepare(struct site *site, struct site_server *server)
{
    struct site_process *process = &server->process;
    struct disk_facts *found = &process->found;
    const struct files *files = &server->machine->files;
    process->sources =
        (struct member_index_sources){.settings = found->peer_facts.settings};
    if (disk_facts_take_disk(found, files) != 0) {
        return false;
    }
    facts_of(server)[FILES_PENDING] = process->is_pending;
    enum start_action action = site_step(site, server, START_LOCKED);
    if (action == DO_REFUSE || disk_facts_drop_outlived(found, files) != 0 ||
        !replace_files(site, server, action != DO_NOTHING ? action : process->next) ||
        disk_facts_take_disk(found, files) != 0) {
        return false;
    }
    process->next = DO_NOTHING;
    found->peer_facts.uploaded_bytes = 0;
    members_writer_read(files, &process->sources.stored);
    facts_of(server)[INDEX_GIVEN] = process->sources.has_new_index = process->is_reseated;
    if (process->is_reseated) {
        process->sources.told = process->book;
    }
    return true;
}

static bool take_seat(struct site *site,
                      struct site_server *server,
                      const struct wal_recovery *recovery)
{
    struct site_process *process = &server->process;
    struct peer_facts *peer_facts = &process->found.peer_facts;
    process->sources.config = recovery->core.config;
    process->sources.incarnation = recovery->incarnation;
    peer_facts_take_config(peer_facts, &recovery->core.config, recovery->base.origin);
    if (site_step(site, server, START_OPENED) == DO_REFUSE) {
        return false;
    }
    if (member_index_choose(&process->sources, &process->seating)) {
        peer_facts_take_layout(peer_facts, &process->seating);
    } else {
        facts_of(server)[DISK_MISPLACED] = true;
    }
    while (site_step(site, server, START_PLACED) == DO_ASK_PORT) {
        for (uint32_t i = 0; i < SITE_SERVERS; i++) {
            facts_of(server)[PORT_DIALED] |= site_dials(&site->servers[i], server);
        }
    }
    process->seating.joins |= process->plan.action == DO_WAIT;
    return !server->has_exited;
}

static struct paxos_id draw_id(struct site *site,
                               const struct site_server *server,
                               struct paxos_id origin,
                               uint64_t jump)
{
    const struct beginning_source source = {
        origin, server->process.found.source.predecessor, jump};
    return beginning_draw_id(&source, WALL_US + site->world->now_us,
                             machines_draw_id(&site->machines));
}

/* As create_replica() in node/start/boot.c. */
static void
run(struct site *site, struct site_server *server, const struct wal_recovery *recovery)
{
    const struct site_process *process = &server->process;
    const struct member_layout *seating = &process->seating;
    const bool *facts = facts_of(server);
    struct machine *machine = server->machine;
    machine->seat = seating->address_book.own_index;
    machine->joins = seating->joins;
    machine->home = seating->home;
    struct replica_settings settings = machine_draw_settings(machine, recovery);
    clock_set_wall(machine->machines->world);
    settings.wall_us = clock_read_wall_us; // the clock of recoveries and restores (C10)
    settings.has_jump =
        text_parse_u64(view_of_text(process->settings.jump), &settings.jump);
    settings.has_root_token = settings_has_root_token(&process->settings);
    settings.core.adopts = recovery->is_adopted;
    settings.core.fresh_cluster_id = draw_id(site, server, recovery->base.origin, 0);
    settings.address_book = &seating->address_book;
    settings.expects_returning = process->settings.is_rejoin;
    settings.rank =
        process->is_pending ? &site_member_of(site, server)->takeover.rank : nullptr;
    settings.never_founds = facts[SET_ETCD] && facts[SET_JOIN];
    settings.is_unlisted = process->settings.is_unlisted;
    settings.core.member_count = seating->member_count;
    settings.core.awaits_order = process->plan.action != DO_FOUND && !facts[DISK_CONFIG];
    settings.core.is_restored |=
        origin_is_restored_cluster(recovery->core.config.cluster_id);
    memcpy(settings.core.names, seating->names, sizeof seating->names);
    settings.rejoin.is_replaced = facts[DISK_REPLACED];
    if (facts[WAS_STAGED]) {
        settings.rejoin.is_applying = true;
        settings.rejoin.former = process->former;
    }
    site_judge_run(server, &recovery->core.config);
    machine->frame_count = 0; // the connections of the last run are closed
    machine_run(machine, &settings, recovery);
    peer_facts_resume_order(&server->process.found.peer_facts, site->world->now_us / MS);
}

static void open_log(struct site *site, struct site_server *server)
{
    struct machine *machine = server->machine;
    const struct member_index_sources *sources = &server->process.sources;
    struct wal_settings settings = machine_draw_log_settings(machine);
    struct wal_recovery recovery;
    settings.is_alone =
        member_index_count_founders(sources, &settings.member_index) == 1 &&
        !sources->settings->is_join;
    settings.adopts = sources->settings->is_adopt;
    settings.adopts_once = true;
    settings.is_restart = facts_of(server)[WAS_RUN];
    if (wal_open(&machine->wal, &machine->files, &settings, &recovery) != WAL_OK) {
        SITE_FAIL(site, "mixed-files", "%s: %s", machine_label(machine),
                  recovery.message);
    } else if (take_seat(site, server, &recovery)) {
        run(site, server, &recovery);
    } else {
        wal_close(&machine->wal);
    }
}

void site_end_process(struct site_server *server)
{
    close_stage(server);
    memset(&server->process, 0, sizeof server->process);
}

void site_start(void *context, struct machine *machine)
{
    struct site *site = context;
    struct site_server *server = site_server_of(site, machine);
    if (!server->process.is_again) {
        site_end_process(server);
        server->process.settings = server->settings;
        if (site->etcd != nullptr && !site_etcd_choose(site, server)) {
            return;
        }
    }
    server->process.is_again = server->has_exited = false;
    if (server->process.next > DO_RESTART) {
        site_judge_old_files(site, server);
    }
    maybe_interrupt(site, server);
    bool is_prepared = look(site, server) && prepare(site, server);
    if (was_interrupted(site, server)) {
        machine_crash(machine, random_skewed(&site->random, 10 * MS, 3 * SECOND));
        return;
    }
    site_judge_new_files(site, server);
    if (is_prepared) {
        open_log(site, server);
    } else if (server->has_exited) {
        site_judge_refusal(site, server);
    } else {
        SITE_FAIL(site, "mixed-files", "%s cannot prepare its directory",
                  machine_label(machine));
    }
}

/* ---- while it runs ---- */

static void end_run(struct site_server *server, bool is_again)
{
    struct site_process *process = &server->process;
    const struct replica *replica = server->machine->replica;
    facts_of(server)[WAS_RUN] = true;
    process->is_reseated = replica_halt(replica) == PAXOS_HALT_NEW_INDEX;
    if (process->is_reseated) {
        const struct paxos_config *config = paxos_latest_of(replica_core(replica));
        member_index_move(replica_address_book(replica), config,
                          replica_halt_peer(replica), &process->book);
        member_index_complete(&process->seating.address_book, config, &process->book);
    }
    process->is_again = is_again;
    server->has_exited = !is_again;
    machine_stop(server->machine, is_again ? 0 : NEVER);
}

/* As halt() in node/run/engine.c. */
static void halt(struct site *site, struct site_server *server, uint32_t reason)
{
    const struct files *files = &server->machine->files;
    bool is_removed = reason == PAXOS_HALT_REMOVED;
    bool is_clone = reason == PAXOS_HALT_CLONE && server->machine->home.has_moved;
    bool is_stale = paxos_halt_is_stale(reason) && !is_clone;
    bool rejoins = is_removed && site_step(site, server, START_REMOVED) == DO_RESTART;
    SITE_TRACE(site, server, "halts: %s", paxos_halt_name(reason));
    end_run(server, rejoins || is_stale || reason == PAXOS_HALT_NEW_INDEX);
    if (is_stale) {
        server->process.next = DO_MARK_STALE;
    } else if (is_removed || is_clone || reason == PAXOS_HALT_CALLED) {
        CHECK(halted_write(files, is_removed ? HALTED_REMOVED "by request" : "halted") ==
              0);
    } else if (reason != PAXOS_HALT_NEW_INDEX && reason != PAXOS_HALT_WIPED) {
        SITE_FAIL(site, "halt", "%s: %s", machine_label(server->machine),
                  paxos_halt_name(reason));
    }
}

static void found_cluster(struct site *site, struct site_server *server)
{
    struct replica *replica = server->machine->replica;
    const struct site_process *process = &server->process;
    const struct beginning_order order = beginning_order_of(
        &process->found.peer_facts.order, WALL_US + site->world->now_us);
    uint64_t jump = 0;
    struct error why;
    CHECK(facts_of(server)[DISK_RESTORED] ||
          beginning_choose_jump(&process->settings, &order, 0, &jump, &why));
    replica_found(replica,
                  draw_id(site, server, replica_settings_of(replica)->core.origin, jump));
    site_judge_turn(site, server);
}

static void take_step(struct site *site, struct site_server *server, uint64_t now_ms)
{
    struct site_process *process = &server->process;
    process->watch_ms = now_ms + WATCH_EVERY_MS;
    enum start_action action = site_step(site, server, START_RUNNING);
    CHECK(disk_facts_note(&process->found, &server->machine->files, &process->plan) == 0);
    if (!facts_of(server)[ORDER_RESTORE]) {
        process->found.peer_facts.uploaded_bytes = 0;
    }
    if (action == DO_FOUND) {
        site_judge_plan(site, server);
        found_cluster(site, server);
    } else if (server->has_exited || action >= DO_RESTART) {
        site_judge_plan(site, server);
        process->next = action;
        end_run(server, !server->has_exited);
    }
}

void site_watch(void *context, struct machine *machine)
{
    struct site *site = context;
    struct site_server *server = site_server_of(site, machine);
    const struct wal_base pulled = *replica_received(machine->replica);
    uint64_t now_ms = site->world->now_us / MS;
    site_judge_turn(site, server);
    if (replica_halt(machine->replica) != PAXOS_HALT_NONE) {
        halt(site, server, replica_halt(machine->replica));
    } else if (pulled.slot != 0) {
        server->process.received = pulled;
        server->process.next = !origin_is_one(pulled.origin)     ? DO_TAKE_SNAPSHOT
                               : site_etcd_compare(site, server) ? DO_TAKE_FETCHED
                                                                 : DO_IMPORT;
        end_run(server, true);
    } else if (now_ms >= server->process.watch_ms || !facts_of(server)[SELF_FOLLOWS] ||
               server->has_stage) {
        take_step(site, server, now_ms);
    }
}
