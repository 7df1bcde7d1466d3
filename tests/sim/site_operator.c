/*
 * site_operator.c - an operator joins, removes, moves, wipes, restores and recovers nodes, also
 * without need, and interrupts and repeats its orders. Meanwhile machines crash and the network
 * splits.
 */
#include "sim/site.h"

#include "base/check.h"
#include "engine/paxos/member.h"
#include "node/datadir/notes.h"

#include <stdio.h>

enum { ACTIONS = 8, REMEDIES = 8, TICK_MS = 100, WRITE_TICKS = 8, FINISH_S = 30 };

/* ---- time and chance ---- */

struct site_server *site_next_used(struct site *site, struct site_server *server)
{
    return server < site->servers + SITE_NAMES && server->is_used ? server : nullptr;
}

uint32_t site_bit_of(const struct site *site, const struct site_server *server)
{
    return 1u << (server - site->servers);
}

uint32_t site_mask_used(struct site *site)
{
    uint32_t mask = 0;
    EACH(server, site)
    {
        mask |= site_bit_of(site, server);
    }
    return mask;
}

static bool chance(struct site *site, uint32_t permille)
{
    return random_permille(&site->random, permille);
}

static struct site_server *draw_server(struct site *site)
{
    return &site->servers[random_below(&site->random, mask_count(site_mask_used(site)))];
}

/* Some pauses outlast an order by far. */
static uint64_t draw_pause_us(struct site *site)
{
    return chance(site, 200) ? random_between(&site->random, 14 * SECOND, 22 * SECOND)
                             : random_skewed(&site->random, 300 * MS, 8 * SECOND);
}

/* Neither peers nor clients reach the copy of a drill until it is recovered. */
static void tick(struct site *site)
{
    const struct site_cluster *drill = site->servers[SITE_DRILL].cluster;
    uint32_t hidden = drill != nullptr && drill->is_drill ? 0 : 1u << SITE_DRILL;
    for (uint32_t i = 0; i < SITE_SERVERS; i++) {
        struct machine *machine = &site->machines.at[i];
        machine->cut = mask_has(site->side, i) ? ~site->side : site->side;
        machine->cut |=
            mask_has(hidden, i) && !site->is_drill_heard ? UINT32_MAX : hidden;
        if (site->world->now_us / (TICK_MS * MS) % WRITE_TICKS == i &&
            !mask_has(hidden, i) && machine->replica != nullptr &&
            machine->paused_until_us <= site->world->now_us) {
            site_write(site, &site->servers[i]);
            if (site->etcd == nullptr && site_is_serving(site, &site->servers[i]) &&
                chance(site, 250)) {
                site_change_credential(site, &site->servers[i]);
            }
        }
    }
    site_run_commands(site);
    for (uint32_t i = 0; i < TICK_MS / MACHINES_TURN_MS; i++) {
        machines_turn(&site->machines);
    }
    site_judge_pairs(site);
}

void site_pass(struct site *site, uint64_t time_us)
{
    uint64_t end_us = site->world->now_us + time_us;
    while (site->world->now_us < end_us && !site->world->violation.is_found) {
        tick(site);
    }
}

/* ---- the operator's means ---- */

void site_stop(struct site *site, struct site_server *server)
{
    if (server->machine->replica != nullptr) {
        SITE_TRACE(site, server, "%s", "is stopped");
    }
    machine_stop(server->machine, NEVER);
    site_end_process(server);
}

void site_restart(struct site *site, struct site_server *server)
{
    const struct settings *settings = &server->settings;
    site_stop(site, server);
    site_list_nodes(site, server);
    SITE_TRACE(site, server, "is started: listed=%x join=%d rejoin=%d adopt=%d jump=%s",
               server->listed, settings->is_join, settings->is_rejoin, settings->is_adopt,
               settings->jump);
    machine_stop(server->machine, random_skewed(&site->random, 20 * MS, SECOND));
}

void site_wipe(struct site *site, struct site_server *server)
{
    site_stop(site, server);
    SITE_TRACE(site, server, "%s", "is wiped");
    site_judge_disks(site, server);
    sim_disk_reset(server->machine->disk, random_draw(&site->random));
    server->lost_us = site->world->now_us;
    server->left = server->cluster = nullptr;
    server->beginning = (struct site_beginning){};
    server->is_replacing = server->is_copy = false;
}

static void split(struct site *site, uint32_t side)
{
    TRACE(site->world, nullptr, "* the servers %x are cut off", side);
    site->side = side;
}

/* ---- its actions ---- */

static void cut_off(struct site *site, struct site_server *server)
{
    split(site, site_bit_of(site, server) |
                    (chance(site, 400) ? site_bit_of(site, draw_server(site)) : 0));
}

static void heal(struct site *site, struct site_server *unused)
{
    (void)unused;
    split(site, 0);
    EACH(server, site)
    {
        if (server->machine->replica == nullptr &&
            server->machine->start_at_us == NEVER) {
            site_restart(site, server);
        }
    }
}

void site_strike(struct site *site, struct site_server *server)
{
    uint64_t down_us = draw_pause_us(site);
    uint64_t kind = random_below(&site->random, 4);
    SITE_TRACE(site, server, "%s", kind == 0 ? "freezes" : "crashes");
    if (kind == 0) {
        server->machine->paused_until_us =
            server->machine->replica != nullptr ? site->world->now_us + down_us : 0;
    } else if (kind == 1) {
        server->machine->fails_in_commit = true;
    } else {
        (kind == 2 ? machine_crash : machine_kill)(server->machine, down_us);
        site_end_process(server);
    }
}

static void lose_disk(struct site *site, struct site_server *server)
{
    site_wipe(site, server);
    site_restart(site, server);
}

static void lose_all(struct site *site, struct site_server *spared)
{
    EACH(server, site)
    {
        if (server != spared || chance(site, 700)) {
            lose_disk(site, server);
        }
    }
}

void site_join(struct site *site, struct site_server *known)
{
    uint32_t count = mask_count(site_mask_used(site));
    if (count < SITE_NAMES) {
        struct site_server *server = &site->servers[count];
        server->is_used = true;
        server->listed = known->listed;
        server->settings = known->settings;
        server->settings.is_join = true;
        site_restart(site, server);
    }
}

static void remove_member(struct site *site, struct site_server *server)
{
    const struct paxos_change change = {.id = site->world->now_us,
                                        .name = member_name_digest(server->machine->name),
                                        .kind = PAXOS_CHANGE_REMOVE};
    const struct site_server *via = draw_server(site);
    if (chance(site, 300)) {
        site_stop(site, server);
    }
    SITE_TRACE(site, server, "is removed through %s", via->machine->name);
    for (uint32_t i = 0; i < 10 && site_is_serving(site, via) &&
                         via->machine->paused_until_us <= site->world->now_us;
         i++) {
        replica_set_time(via->machine->replica, site->world->now_us / MS);
        replica_change(via->machine->replica, &change);
        site_pass(site, 200 * MS);
    }
    if (chance(site, 800)) {
        site_restart(site, server);
    }
}

static void move(struct site *site, struct site_server *server)
{
    site_stop(site, server);
    server->machine->address = ++site->address_count;
    server->settings.is_join = true;
    if (chance(site, 400)) {
        sim_disk_move(server->machine->disk);
        server->is_copy = true;
    }
    SITE_TRACE(site, server, "has moved, copy=%d", server->is_copy);
    site_restart(site, server);
}

static void save_backup(struct site *site, struct site_server *server)
{
    (void)site_save_backup(site, server);
}

/* A restore of some backup, or else an empty cluster. */
static struct bootstrap_order draw_founding(struct site *site)
{
    const struct site_backup *backup =
        &site->backups[random_below(&site->random, SITE_BACKUPS)];
    return backup->number != 0 && chance(site, 800) ? site_order_restore(site, backup)
                                                    : site_order_founding(site);
}

/* The command may reach only some nodes, skip its questions, and be interrupted. */
static void give(struct site *site, const struct bootstrap_order *order)
{
    uint32_t targets = site_mask_used(site);
    if (chance(site, 300)) {
        targets &= (uint32_t)random_draw(&site->random);
    }
    uint64_t time_us =
        chance(site, 400) ? random_between(&site->random, 0, 4 * SECOND) : 12 * SECOND;
    site_command(site, order, targets, time_us)->is_hasty = chance(site, 400);
}

/* Any order, whether or not it is needed. */
static void order_blindly(struct site *site, struct site_server *server)
{
    uint64_t kind = random_between(&site->random, BOOTSTRAP_FOUND, BOOTSTRAP_RECOVER);
    const struct bootstrap_order order =
        kind == BOOTSTRAP_FOUND ? site_order_founding(site)
        : kind == BOOTSTRAP_RESTORE
            ? draw_founding(site)
            : site_order_recovery(site, server, site_bit_of(site, draw_server(site)));
    give(site, &order);
}

static void calm_down(struct site *site)
{
    TRACE(site->world, nullptr, "* the faults end");
    site->machines.is_calm = true;
    site_end_commands(site);
    EACH(server, site)
    {
        server->machine->paused_until_us = 0;
        server->machine->fails_in_commit = false;
        server->machine->start_at_us = server->process.is_again ? 0 : NEVER;
    }
    heal(site, nullptr);
}

bool site_do_all_serve(struct site *site)
{
    uint32_t serving = 0;
    return site_find_winner(site, &serving) != nullptr && serving == site_mask_used(site);
}

/* A disk that is lost while the cluster starts may take its quorum away. */
static bool has_lost_member(struct site *site, uint64_t since_us)
{
    bool has_loss = false;
    bool has_cluster = false;
    EACH(server, site)
    {
        has_loss |= server->lost_us > since_us;
        has_cluster |= server->cluster != nullptr;
    }
    return has_loss && has_cluster;
}

/* Faults and a second order meet the order. Once they have ended, its repetition must finish. */
static void order_until_done(struct site *site, const struct bootstrap_order *order)
{
    bool founds = order->kind != BOOTSTRAP_RECOVER;
    uint64_t since_us = site->world->now_us;
    give(site, order);
    for (uint64_t faults = random_below(&site->random, 5); faults > 0; faults--) {
        struct site_server *server = draw_server(site);
        uint64_t kind = random_below(&site->random, 8);
        site_pass(site, random_between(&site->random, 0, founds ? SECOND : 3 * SECOND));
        if (kind < 2) {
            order_blindly(site, server);
        } else if (kind == 2) {
            give(site, order);
        } else if (kind == 3 && founds) {
            lose_disk(site, server);
        } else {
            (kind == 4 ? cut_off : site_strike)(site, server);
        }
    }
    site_pass(site, random_skewed(&site->random, 100 * MS, 8 * SECOND));
    calm_down(site);
    site->counts->repeated++;
    const struct site_command *command =
        site_command(site, order, site_mask_used(site), FINISH_S * SECOND);
    for (uint32_t i = 0; i < FINISH_S && !site_do_all_serve(site); i++) {
        site_pass(site, SECOND);
    }
    if (!site_do_all_serve(site) && !(founds && has_lost_member(site, since_us))) {
        SITE_FAIL(site, "unfinished", "the repeated order of kind %d does not finish",
                  (int)command->order.kind);
    }
    site_end_commands(site);
    site->machines.is_calm = false;
}

/* All disks are lost, or all but that of a survivor, and one order brings the store back. */
static void rebuild(struct site *site, struct site_server *survivor)
{
    bool recovers = site_do_all_serve(site) && chance(site, 500);
    const struct site_backup *backup =
        chance(site, 700) ? site_save_backup(site, survivor) : nullptr;
    const struct bootstrap_order order = recovers ? site_order_recovery(site, survivor, 0)
                                         : backup != nullptr
                                             ? site_order_restore(site, backup)
                                             : draw_founding(site);
    if (!site->waits) {
        return;
    }
    site_end_commands(site);
    EACH(server, site)
    {
        if (server != survivor || !recovers) {
            site_wipe(site, server);
        }
        server->listed = site_mask_used(site);
        site_restart(site, server);
    }
    order_until_done(site, &order);
}

/* Most founders lose their disks; later members mostly keep theirs. */
static void restore(struct site *site, struct site_server *source)
{
    const struct site_backup *backup = site_save_backup(site, source);
    const struct bootstrap_order order =
        backup != nullptr ? site_order_restore(site, backup) : draw_founding(site);
    EACH(server, site)
    {
        if (chance(site, server->settings.is_unlisted ? 300 : 900)) {
            site_wipe(site, server);
        } else if (chance(site, 500)) {
            site_stop(site, server);
            continue;
        } else if (server->settings.is_unlisted) {
            continue;
        }
        site_restart(site, server);
    }
    site_pass(site, random_between(&site->random, 0, 5 * SECOND));
    give(site, &order);
    site_pass(site, 3 * SECOND);
}

/* Some others fail, perhaps after writes that the survivor lacks. Returns those that stay down. */
static uint32_t lose_others(struct site *site, struct site_server *survivor)
{
    uint32_t down = 0;
    if (chance(site, 500)) {
        cut_off(site, survivor);
        site_pass(site, 2 * SECOND);
    }
    if (chance(site, 300)) {
        return 0; // the recovery is a mistake
    }
    EACH(server, site)
    {
        uint64_t fate = server == survivor ? 0 : random_below(&site->random, 5);
        if (fate > 2) {
            lose_disk(site, server);
        } else if (fate > 0) {
            site_stop(site, server);
            down |= site_bit_of(site, server);
        }
    }
    if (chance(site, 700)) {
        split(site, 0);
    }
    return down;
}

static void force(struct site *site, struct site_server *server)
{
    site_stop(site, server);
    server->lost_us = site->world->now_us;
    do {
        SITE_TRACE(site, server, "%s", "runs recover --force");
    } while (!site_force(site, server) && chance(site, 600));
    site_restart(site, server);
}

static void recover_by_force(struct site *site, struct site_server *survivor)
{
    if (chance(site, 600)) {
        (void)lose_others(site, survivor);
    }
    force(site, survivor);
}

static void delete_note(struct site *site, struct site_server *server)
{
    site_stop(site, server);
    SITE_TRACE(site, server, "%s", "loses the note of its successor");
    CHECK(note_remove(&server->machine->files, NOTE_REPLACED) == 0);
    server->left = nullptr;
    site->counts->undone++;
}

/* The others return to a forced survivor. While it is away, a supervisor restarts them. */
static void recover_after_outage(struct site *site, struct site_server *survivor)
{
    bool is_mistake = chance(site, 300);
    EACH(server, site)
    {
        site_stop(site, server);
    }
    force(site, survivor);
    site_pass(site, 2 * SECOND);
    heal(site, nullptr);
    site_pass(site, 4 * SECOND);
    site_stop(site, survivor);
    EACH(server, site)
    {
        if (is_mistake && server->left != nullptr) {
            delete_note(site, server);
        }
        if (server != survivor) {
            site_restart(site, server);
        }
    }
    site_pass(site, draw_pause_us(site));
    if (!is_mistake) {
        site_restart(site, survivor);
    }
}

static void recover_by_order(struct site *site, struct site_server *survivor)
{
    uint32_t down = lose_others(site, survivor);
    uint32_t named = chance(site, 500) ? down : site_bit_of(site, draw_server(site));
    const struct bootstrap_order order =
        site_order_recovery(site, survivor, chance(site, 600) ? named : 0);
    site_pass(site, random_between(&site->random, 0, 4 * SECOND));
    give(site, &order);
    if (chance(site, 300)) {
        const struct bootstrap_order rival =
            site_order_recovery(site, draw_server(site), UINT32_MAX);
        give(site, &rival);
    }
    site_pass(site, chance(site, 700) ? 8 * SECOND : 3 * SECOND);
    // The next trouble may meet the order, or come after its end.
    uint64_t sequel = random_below(&site->random, 6);
    if (sequel < 2) {
        (site->side != 0 || down != 0 ? heal : cut_off)(site, survivor);
        site_pass(site, 8 * SECOND);
    } else if (sequel < 4) {
        (sequel == 2 ? lose_all : force)(site, draw_server(site));
    }
}

static void drill(struct site *site, struct site_server *original)
{
    struct site_server *copy = &site->servers[SITE_DRILL];
    if (original->machine->replica == nullptr || original->cluster == nullptr ||
        copy->is_used) {
        return;
    }
    copy->is_used = copy->is_copy = copy->machine->needs_dialer = true;
    copy->left = original->left;
    copy->listed = original->listed;
    memcpy(copy->settings.secret, original->settings.secret,
           sizeof copy->settings.secret);
    memcpy(copy->machine->name, original->machine->name, sizeof copy->machine->name);
    sim_disk_keep_image(original->machine->disk);
    sim_disk_copy_image(copy->machine->disk, original->machine->disk);
    sim_disk_move(copy->machine->disk);
    site_list_nodes(site, copy);
    site->is_drill_heard = chance(site, 400);
    if (site->is_drill_heard) { // the others try it while the member is silent (Z9)
        site_stop(site, original);
        site_restart(site, copy);
        site_pass(site, random_between(&site->random, 5 * SECOND, 10 * SECOND));
    }
    if (site->is_drill_heard || chance(site, 500)) {
        force(site, copy);
    } else {
        const struct bootstrap_order order = site_order_recovery(site, copy, UINT32_MAX);
        site_restart(site, copy);
        (void)site_command(site, &order, 1u << SITE_DRILL, 12 * SECOND);
    }
    if (chance(site, 600)) { // the others then look for the copied member
        (chance(site, 500) ? site_stop : cut_off)(site, original);
        site_pass(site, 15 * SECOND);
    }
}

/* Each restore has one founder, and the first backup or a later one. Then the others return. */
static void restore_twice(struct site *site, struct site_server *founder)
{
    const struct site_backup *backup = site_save_backup(site, founder);
    if (backup == nullptr || !site->waits || mask_count(site_mask_used(site)) < 3) {
        return;
    }
    site_end_commands(site);
    EACH(server, site)
    {
        site_stop(site, server);
    }
    for (uint32_t round = 0; round < 2 && backup != nullptr; round++) {
        const struct bootstrap_order order = site_order_restore(site, backup);
        site_wipe(site, founder);
        founder->listed = site_bit_of(site, founder);
        site_restart(site, founder);
        (void)site_command(site, &order, founder->listed, 12 * SECOND);
        if (chance(site, 300)) {
            site_pass(site, random_between(&site->random, 0, 4 * SECOND));
            site_strike(site, founder);
        }
        site_pass(site, 8 * SECOND);
        site_end_commands(site);
        backup = chance(site, 500) ? site_save_backup(site, founder) : backup;
    }
    heal(site, nullptr);
    site_pass(site, 8 * SECOND);
}

static void tidy_up(struct site *site, struct site_server *unused)
{
    (void)unused;
    EACH(server, site)
    {
        site_restart(site, server);
        site_pass(site, random_skewed(&site->random, 100 * MS, 3 * SECOND));
    }
}

/* ---- a seed ---- */

static void act(struct site *site)
{
    // clang-format off
    static void (*const CHOICES[])(struct site *, struct site_server *) = {
        heal, heal, heal, heal, site_remedy, site_remedy, tidy_up, cut_off, site_strike,
        site_strike, site_restart, lose_disk, lose_all, site_join, site_join,
        remove_member, remove_member, move, save_backup, restore, restore,
        recover_by_force, recover_by_force, recover_by_order, recover_by_order,
        recover_by_order, recover_by_order, rebuild, rebuild, rebuild, order_blindly,
        order_blindly, drill, drill, recover_after_outage, site_adopt, site_adopt,
        site_adopt, site_go_back, site_go_back, restore_twice, restore_twice,
    };
    // clang-format on
    struct site_server *server = draw_server(site);
    CHOICES[random_below(&site->random, sizeof CHOICES / sizeof *CHOICES)](site, server);
    if (chance(site, 200)) {
        site_pass(site, random_skewed(&site->random, 100 * MS, SECOND));
        site_strike(site, draw_server(site));
    }
    site_pass(site, draw_pause_us(site));
}

static void end_seed(struct site *site)
{
    calm_down(site);
    for (uint32_t round = 0; round < REMEDIES && !site->world->violation.is_found;
         round++) {
        site_pass(site, 10 * SECOND);
        if (site_do_all_serve(site)) {
            site_judge_disks(site, nullptr);
            return;
        }
        site_remedy(site, nullptr);
        if (round == REMEDIES / 2) {
            tidy_up(site,
                    nullptr); // the settings of a serving node may have an old address
        }
    }
    SITE_FAIL(site, "no-cluster",
              "the nodes do not serve as one cluster after %d remedies", REMEDIES);
}

void site_operate(struct site *site)
{
    site->waits = chance(site, 850);
    const bool joins = site->servers[0].settings.is_join;
    const bool is_trial = !site->waits && (!joins || chance(site, 600));
    EACH(server, site)
    {
        server->settings.is_join = joins && !is_trial;
        (void)snprintf(server->settings.secret, sizeof server->settings.secret, "%s",
                       site->waits ? "secret" : "");
    }
    heal(site, nullptr);
    site_pass(site, 2 * SECOND + draw_pause_us(site));
    if (!is_trial) {
        const struct bootstrap_order order = site_order_founding(site);
        order_until_done(site, &order);
    }
    EACH(server, site)
    {
        server->settings.is_join = joins;
    }
    for (uint32_t i = 0; i < ACTIONS && !site->world->violation.is_found; i++) {
        act(site);
    }
    if (!site->world->violation.is_found) {
        end_seed(site);
    }
}
