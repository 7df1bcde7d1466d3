/*
 * site_operator.c - an operator joins, removes, moves, wipes, restores and recovers nodes, also
 * without need, and leaves settings in place. Meanwhile machines crash and the network splits.
 */
#include "sim/site.h"

#include "base/check.h"
#include "engine/paxos/member.h"
#include "node/datadir/notes.h"

#include <stdio.h>

enum { ACTIONS = 8, REMEDIES = 8, TICK_MS = 100, WRITE_TICKS = 8 };

/* ---- time and chance ---- */

struct site_server *site_next_used(struct site *site, struct site_server *server)
{
    return server < site->servers + SITE_NAMES && server->is_used ? server : NULL;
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

/* Some pauses outlast the 15 seconds of Z13 and Z16. */
static uint64_t draw_pause_us(struct site *site)
{
    return chance(site, 200) ? random_between(&site->random, 14 * SECOND, 22 * SECOND)
                             : random_skewed(&site->random, 300 * MS, 8 * SECOND);
}

/* The copy of a drill has neither peers nor clients until it is recovered. */
static void tick(struct site *site)
{
    const struct site_cluster *drill = site->servers[SITE_DRILL].cluster;
    uint32_t hidden = drill != NULL && drill->is_drill ? 0 : 1u << SITE_DRILL;
    for (uint32_t i = 0; i < SITE_SERVERS; i++) {
        struct machine *machine = &site->machines.at[i];
        machine->cut = mask_has(site->side, i) ? ~site->side : site->side;
        machine->cut |= mask_has(hidden, i) ? UINT32_MAX : hidden;
        if (site->world->now_us / (TICK_MS * MS) % WRITE_TICKS == i &&
            !mask_has(hidden, i) && machine->replica != NULL &&
            machine->paused_until_us <= site->world->now_us) {
            site_write(site, &site->servers[i]);
        }
    }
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

static void stop(struct site *site, struct site_server *server)
{
    if (server->machine->replica != NULL) {
        SITE_TRACE(site, server, "%s", "is stopped");
    }
    machine_stop(server->machine, NEVER);
    site_end_process(server);
}

static void restart(struct site *site, struct site_server *server)
{
    const struct settings *settings = &server->settings;
    stop(site, server);
    site_list_nodes(site, server);
    SITE_TRACE(site, server,
               "is started: listed=%x join=%d only=%d rejoin=%d restore=%s recover=%s",
               server->listed, settings->is_join, settings->is_join_only,
               settings->is_rejoin, settings->restore, settings->recover);
    machine_stop(server->machine, random_skewed(&site->random, 20 * MS, SECOND));
}

void site_wipe(struct site *site, struct site_server *server)
{
    stop(site, server);
    SITE_TRACE(site, server, "%s", "is wiped");
    site_judge_disks(site, server);
    sim_disk_reset(server->machine->disk, random_draw(&site->random));
    server->left = server->beside = server->cluster = NULL;
    server->is_replacing = server->is_copy = server->has_outlived = false;
}

void site_set_recover(struct site *site, struct site_server *server, const char *value)
{
    stop(site, server);
    server->has_outlived &= strcmp(server->settings.recover, value) == 0;
    (void)snprintf(server->settings.recover, sizeof server->settings.recover, "%.200s",
                   value);
    restart(site, server);
}

void site_clear_settings(struct site *site, struct site_server *server)
{
    server->settings.restore[0] = '\0';
    site_set_recover(site, server, "");
}

struct error site_name_survivor(const struct site_server *server, struct paxos_id id)
{
    struct error value;
    (void)error_set(&value, "%s:%016llx%016llx", server->machine->name,
                    (unsigned long long)id.high, (unsigned long long)id.low);
    return value;
}

void site_add_given_up(struct site *site, uint32_t names, struct error *value)
{
    const char *comma = "";
    error_add(value, ":");
    EACH(server, site)
    {
        if ((names & site_bit_of(site, server)) != 0) {
            error_add(value, "%s%s", comma, server->machine->name);
            comma = ",";
        }
    }
}

static void split(struct site *site, uint32_t side)
{
    TRACE(site->world, NULL, "* the servers %x are cut off", side);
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
        if (server->machine->replica == NULL && server->machine->start_at_us == NEVER) {
            restart(site, server);
        }
    }
}

static void strike(struct site *site, struct site_server *server)
{
    uint64_t down_us = draw_pause_us(site);
    uint64_t kind = random_below(&site->random, 4);
    SITE_TRACE(site, server, "%s", kind == 0 ? "freezes" : "crashes");
    if (kind == 0) {
        server->machine->paused_until_us =
            server->machine->replica != NULL ? site->world->now_us + down_us : 0;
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
    restart(site, server);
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

static void join(struct site *site, struct site_server *known)
{
    uint32_t count = mask_count(site_mask_used(site));
    if (count < SITE_NAMES) {
        struct site_server *server = &site->servers[count];
        server->is_used = true;
        server->listed = known->listed;
        server->settings = known->settings;
        server->settings.is_join = true;
        restart(site, server);
    }
}

static void remove_member(struct site *site, struct site_server *server)
{
    const struct paxos_change change = {.id = site->world->now_us,
                                        .name = member_name_digest(server->machine->name),
                                        .kind = PAXOS_CHANGE_REMOVE};
    const struct site_server *via = draw_server(site);
    if (chance(site, 300)) {
        stop(site, server);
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
        restart(site, server);
    }
}

static void move(struct site *site, struct site_server *server)
{
    stop(site, server);
    server->machine->address = ++site->address_count;
    server->settings.is_join = true;
    if (chance(site, 400)) {
        sim_disk_move(server->machine->disk);
        server->is_copy = true;
    }
    SITE_TRACE(site, server, "has moved, copy=%d", server->is_copy);
    restart(site, server);
}

static void save_backup(struct site *site, struct site_server *server)
{
    struct offline_replay survivor;
    if (site_read(site, server, &survivor)) {
        SITE_TRACE(site, server, "%s", "gives a backup");
        sim_disk_keep_image(site->scratch);
        sim_disk_copy_image(site->backup, site->scratch);
        site->backup_number++;
        kv_destroy(&survivor.kv);
    }
}

/* Most founders lose their disks; later members mostly keep theirs. */
static void restore(struct site *site, struct site_server *source)
{
    if (chance(site, 800)) {
        save_backup(site, source);
    }
    EACH(server, site)
    {
        if (chance(site, server->settings.is_unlisted ? 300 : 900)) {
            site_wipe(site, server);
        } else if (chance(site, 500)) {
            stop(site, server);
            continue;
        } else if (server->settings.is_unlisted) {
            continue;
        }
        if (chance(site, 950)) {
            (void)snprintf(server->settings.restore, sizeof server->settings.restore,
                           "backup");
        }
        restart(site, server);
    }
    site_pass(site, random_between(&site->random, 3 * SECOND, 5 * SECOND));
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
            stop(site, server);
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
    stop(site, server);
    do {
        SITE_TRACE(site, server, "%s", "runs recover --force");
    } while (!site_force(site, server) && chance(site, 600));
    restart(site, server);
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
    stop(site, server);
    SITE_TRACE(site, server, "%s", "loses the note of its successor");
    CHECK(note_remove(&server->machine->files, NOTE_REPLACED) == 0);
    server->left = NULL;
    site->counts->undone++;
}

/* The others return to a forced survivor. While it is away, a supervisor restarts them. */
static void recover_after_outage(struct site *site, struct site_server *survivor)
{
    bool is_mistake = chance(site, 300);
    EACH(server, site)
    {
        stop(site, server);
    }
    force(site, survivor);
    site_pass(site, 2 * SECOND);
    heal(site, NULL);
    site_pass(site, 4 * SECOND);
    stop(site, survivor);
    EACH(server, site)
    {
        if (is_mistake && server->left != NULL) {
            delete_note(site, server);
        }
        if (server != survivor) {
            restart(site, server);
        }
    }
    site_pass(site, draw_pause_us(site));
    if (!is_mistake) {
        restart(site, survivor);
    }
}

static void recover_by_setting(struct site *site, struct site_server *survivor)
{
    if (survivor->cluster == NULL) {
        return;
    }
    struct error value = site_name_survivor(survivor, survivor->cluster->id);
    uint32_t down = lose_others(site, survivor);
    bool is_everywhere = chance(site, 800);
    if (chance(site, 500)) {
        site_add_given_up(site,
                          chance(site, 400) ? down : site_bit_of(site, draw_server(site)),
                          &value);
    }
    EACH(server, site)
    {
        if (is_everywhere || server == survivor) {
            site_set_recover(site, server, value.text);
        }
        if ((down & site_bit_of(site, server)) != 0) {
            stop(site, server);
        }
    }
    site_pass(site, chance(site, 700) ? 18 * SECOND : 3 * SECOND);
    // The setting stays in place during the next trouble.
    uint64_t sequel = random_below(&site->random, 6);
    if (sequel < 2) {
        (site->side != 0 || down != 0 ? heal : cut_off)(site, survivor);
        site_pass(site, 17 * SECOND);
    } else if (sequel < 4) {
        (sequel == 2 ? lose_all : force)(site, draw_server(site));
    }
}

static void drill(struct site *site, struct site_server *original)
{
    struct site_server *copy = &site->servers[SITE_DRILL];
    if (original->machine->replica == NULL || original->cluster == NULL ||
        copy->is_used) {
        return;
    }
    copy->is_used = copy->is_copy = true;
    copy->left = original->left;
    copy->listed = original->listed;
    memcpy(copy->machine->name, original->machine->name, sizeof copy->machine->name);
    sim_disk_keep_image(original->machine->disk);
    sim_disk_copy_image(copy->machine->disk, original->machine->disk);
    sim_disk_move(copy->machine->disk);
    site_list_nodes(site, copy);
    if (chance(site, 500)) {
        force(site, copy);
    } else {
        site_set_recover(site, copy,
                         site_name_survivor(copy, original->cluster->id).text);
    }
}

static void tidy_up(struct site *site, struct site_server *unused)
{
    (void)unused;
    EACH(server, site)
    {
        site_clear_settings(site, server);
        site_pass(site, random_skewed(&site->random, 100 * MS, 3 * SECOND));
    }
}

/* ---- a seed ---- */

static void act(struct site *site)
{
    // clang-format off
    static void (*const CHOICES[])(struct site *, struct site_server *) = {
        heal, heal, heal, heal, site_remedy, site_remedy, tidy_up, cut_off, strike,
        strike, restart, lose_disk, lose_all, join, join, remove_member, remove_member,
        move, save_backup, restore, restore, recover_by_force, recover_by_force,
        recover_by_setting, recover_by_setting, recover_by_setting, recover_by_setting,
        drill, recover_after_outage,
    };
    // clang-format on
    struct site_server *server = draw_server(site);
    CHOICES[random_below(&site->random, sizeof CHOICES / sizeof *CHOICES)](site, server);
    if (chance(site, 200)) {
        site_pass(site, random_skewed(&site->random, 100 * MS, SECOND));
        strike(site, draw_server(site));
    }
    site_pass(site, draw_pause_us(site));
}

static void end_seed(struct site *site)
{
    TRACE(site->world, NULL, "* the faults end");
    site->machines.is_calm = true;
    EACH(server, site)
    {
        server->machine->paused_until_us = 0;
        server->machine->fails_in_commit = false;
        server->machine->start_at_us = server->process.is_again ? 0 : NEVER;
    }
    heal(site, NULL);
    for (uint32_t round = 0; round < REMEDIES && !site->world->violation.is_found;
         round++) {
        uint32_t serving = 0;
        site_pass(site, 10 * SECOND);
        if (site_find_winner(site, &serving) != NULL && serving == site_mask_used(site)) {
            site_judge_disks(site, NULL);
            return;
        }
        site_remedy(site, NULL);
        if (round == REMEDIES / 2) {
            tidy_up(site, NULL); // the settings of a serving node may have an old address
        }
    }
    SITE_FAIL(site, "no-cluster",
              "the nodes do not serve as one cluster after %d remedies", REMEDIES);
}

void site_operate(struct site *site)
{
    heal(site, NULL);
    site_pass(site, 2 * SECOND + draw_pause_us(site));
    bool joins_only = chance(site, 200) && site->servers[0].settings.is_join;
    EACH(server, site)
    {
        server->settings.is_join_only = joins_only;
    }
    for (uint32_t i = 0; i < ACTIONS && !site->world->violation.is_found; i++) {
        act(site);
    }
    if (!site->world->violation.is_found) {
        end_seed(site);
    }
}
