/*
 * members.c - an operator adds, removes, promotes, demotes, moves and replaces nodes, with the
 * usual slips, while machines crash and the network splits. Faults prefer the moments of a change.
 */
#include "sim/members.h"

#include "base/check.h"
#include "base/level.h"
#include "sim/fleet.h"

#include <stdlib.h>

enum { ACTIONS = 20, CALL_PERMILLE = 50 };

#define FORM_US (10 * SECOND)

static uint64_t draw_down_us(struct fleet *fleet)
{
    return random_skewed(&fleet->random, 20 * MS, 5 * SECOND);
}

static uint32_t bit_of(const struct fleet *fleet, const struct machine *machine)
{
    return 1u << (machine - fleet->machines.at);
}

/* ---- faults ---- */

static void heal(struct fleet *fleet)
{
    TRACE(fleet->world, nullptr, "the network heals");
    for (uint32_t i = 0; i < MACHINES_MAX; i++) {
        fleet->machines.at[i].cut = 0;
    }
}

/* The machine is cut off, alone or with some others. Some links may work in one direction. */
static void split(struct fleet *fleet, const struct machine *machine)
{
    struct random *random = &fleet->random;
    uint32_t side = (uint32_t)random_draw(random);
    side &= (uint32_t)random_draw(random);
    side = (random_permille(random, 600) ? side : 0) | bit_of(fleet, machine);
    bool is_partial = random_permille(random, 250);
    TRACE(fleet->world, nullptr, "%s is cut off with %x, partly=%d",
          machine_label(machine), side % (1u << MACHINES_MAX), is_partial);
    for (uint32_t i = 0; i < MACHINES_MAX; i++) {
        uint32_t links = is_partial ? (uint32_t)random_draw(random) : UINT32_MAX;
        fleet->machines.at[i].cut = ((side >> i & 1) != 0 ? ~side : side) & links;
    }
}

static void strike(struct fleet *fleet, struct machine *machine)
{
    uint64_t kind = random_below(&fleet->random, 8);
    uint64_t down_us = draw_down_us(fleet);
    if (machine->replica == nullptr) {
        return;
    }
    if (kind < 3) {
        split(fleet, machine);
    } else if (kind < 6) {
        TRACE(fleet->world, nullptr, "%s crashes", machine_label(machine));
        machine_crash(machine, down_us);
    } else if (kind == 6) {
        machine->fails_in_commit = true;
    } else {
        TRACE(fleet->world, nullptr, "%s pauses", machine_label(machine));
        machine->paused_until_us = fleet->world->now_us + down_us;
    }
}

static void pass(struct fleet *fleet, uint64_t time_us)
{
    struct world *world = fleet->world;
    uint64_t end_us = world->now_us + time_us;
    while (world->now_us < end_us && !world->violation.is_found) {
        fleet_turn(fleet);
        // At once, or a few turns later.
        if (fleet->trapped != nullptr && random_permille(&fleet->random, 500)) {
            if (random_permille(&fleet->random, fleet->trap_permille)) {
                strike(fleet, fleet->trapped);
            }
            fleet->trapped = nullptr;
        }
    }
}

/* ---- the operator ---- */

static void join(struct fleet *fleet, const struct machine *other)
{
    struct random *random = &fleet->random;
    do {
        bool is_replica = random_permille(random, 200);
        uint64_t slip = random_below(random, 12);
        struct machine *machine =
            fleet_join(fleet, slip == 0 ? other->name : nullptr, is_replica);
        if (machine != nullptr && slip == 1) {
            fleet_mistype(fleet, machine);
        } else if (machine != nullptr && slip < 4 && slip > 0) {
            pass(fleet, random_skewed(random, 50 * MS, 600 * MS));
            strike(fleet, machine);
        }
    } while (random_permille(random, 200));
}

static void request(struct fleet *fleet, const struct machine *via, uint32_t kind)
{
    const struct machine *other =
        &fleet->machines.at[random_below(&fleet->random, MACHINES_MAX)];
    const struct paxos_config *config = &fleet->world->judge.settled;
    uint64_t name = config->name[random_below(&fleet->random, config->member_count)];
    name = name != 0
               ? name
               : member_name_digest(other->name[0] != '\0' ? other->name : via->name);
    (void)fleet_request(fleet, via, kind, name);
}

static void list_everywhere(struct fleet *fleet, const struct machine *moved)
{
    for (uint32_t i = 0; i < MACHINES_MAX; i++) {
        wiring_edit_settings(&fleet->machines.at[i], moved);
    }
}

static void move(struct fleet *fleet, struct machine *machine)
{
    bool is_member =
        configs_seats_of(&fleet->world->judge.settled, machine->incarnation) != 0;
    if (is_member && fleet_knows_addresses(fleet)) {
        TRACE(fleet->world, nullptr, "%s moves", machine_label(machine));
        if (random_permille(&fleet->random, 500)) {
            wiring_note_stop(machine);
        }
        machine_crash(machine, 100 * MS);
        fleet_move(fleet, machine);
        list_everywhere(fleet, machine);
        fleet->has_moved = fleet->has_edited = true;
        FLEET_SAW(fleet, MOVED);
    }
}

/* Until then a member may be the only link between the moved one and the others (Z9). */
static bool is_move_unknown(struct fleet *fleet)
{
    fleet->has_moved = fleet->has_moved && !fleet_knows_addresses(fleet);
    return fleet->has_moved;
}

static bool may_lose(struct fleet *fleet, const struct machine *machine)
{
    return !is_move_unknown(fleet) && fleet_bears(fleet, machine);
}

static void lose_disk(struct fleet *fleet, struct machine *machine)
{
    struct fleet_host *host = fleet_host(fleet, machine);
    uint64_t kind = random_below(&fleet->random, 4);
    if (!may_lose(fleet, machine)) {
        return;
    }
    if (kind == 0) {
        fleet_discard(fleet, machine);
        return;
    }
    TRACE(fleet->world, nullptr, "%s loses its disk", machine_label(machine));
    fleet_wipe(fleet, machine, draw_down_us(fleet));
    // Otherwise it starts with its old settings: a founder's may list former members, or none.
    host->has_url = host->has_url || kind > 1;
    machine->joins = host->has_url;
    if (host->has_url && kind == 3) {
        fleet_move(fleet, machine);
        // An edit for an earlier move would send a peer to the old address at its next start (Z9).
        if (fleet->has_edited) {
            list_everywhere(fleet, machine);
        }
    }
}

/* The directory is replaced by a copy of itself, as it is or as it was. */
static void copy(struct fleet *fleet, struct machine *machine)
{
    struct fleet_host *host = fleet_host(fleet, machine);
    bool is_single = fleet->name_count == 1 && !fleet->hosts[1].is_used &&
                     fleet->world->judge.settled.generation == 0;
    if (!host->has_config || !(is_single || may_lose(fleet, machine))) {
        return;
    }
    bool is_old = random_permille(&fleet->random, 700) && host->has_image && !is_single;
    TRACE(fleet->world, nullptr, "%s gets a copy of its directory, old=%d",
          machine_label(machine), is_old);
    machine_crash(machine, random_skewed(&fleet->random, 20 * MS, SECOND));
    if (is_old) {
        sim_disk_put_image_back(machine->disk);
    }
    sim_disk_move(machine->disk);
    host->is_stale = true;
    host->is_heir = is_single;
    if (is_single) {
        pass(fleet, 5 * SECOND); // a node that joined now would find no member
    }
}

/* An old copy of the directory is started beside it, on a machine with another address. */
static void start_twin(struct fleet *fleet, const struct machine *machine)
{
    const struct fleet_host *host = fleet_host(fleet, machine);
    struct machine *copy =
        host->has_image ? fleet_join(fleet, machine->name, machine->is_replica) : nullptr;
    if (copy == nullptr) {
        return;
    }
    TRACE(fleet->world, nullptr, "%s has a copy of its namesake's directory",
          machine_label(copy));
    sim_disk_copy_image(copy->disk, machine->disk);
    sim_disk_move(copy->disk);
    copy->settings = machine->settings;
    copy->joins = machine->joins;
    wiring_advertise(copy, copy->address);
    fleet_host(fleet, copy)->has_url = host->has_url;
    fleet_host(fleet, copy)->has_config = true;
}

static void keep_images(struct fleet *fleet)
{
    for (uint32_t i = 0; i < MACHINES_MAX; i++) {
        struct fleet_host *host = &fleet->hosts[i];
        struct machine *machine = &fleet->machines.at[i];
        if (machine->replica != nullptr && !host->is_stray && !host->has_image &&
            host->is_member) {
            sim_disk_keep_image(machine->disk);
            host->has_image = true;
        }
    }
}

static void restart_removed(struct fleet *fleet)
{
    for (uint32_t i = 0; i < MACHINES_MAX; i++) {
        if (fleet->hosts[i].has_left && random_permille(&fleet->random, 600)) {
            fleet->hosts[i].has_left = false;
            fleet->machines.at[i].start_at_us = fleet->world->now_us;
        }
    }
}

static void act(struct fleet *fleet)
{
    struct machine *machine = fleet_draw_running(fleet);
    struct machine *leader = fleet_leader(fleet);
    uint64_t action = random_below(&fleet->random, 33);
    if (action < 6 || machine == nullptr) {
        heal(fleet);
    } else if (action < 11) {
        join(fleet, machine);
    } else if (action < 16) {
        if (!is_move_unknown(fleet)) {
            request(fleet, machine, PAXOS_CHANGE_REMOVE);
        }
    } else if (action < 21) {
        request(fleet, machine, action < 19 ? PAXOS_CHANGE_PROMOTE : PAXOS_CHANGE_DEMOTE);
    } else if (action < 25) {
        strike(fleet, action < 23 && leader != nullptr ? leader : machine);
    } else if (action < 27) {
        lose_disk(fleet, machine);
    } else if (action < 29) {
        copy(fleet, machine);
    } else if (action == 29) {
        move(fleet, machine);
    } else if (action == 30) {
        start_twin(fleet, machine);
    } else {
        restart_removed(fleet);
    }
}

/* ---- a seed ---- */

static bool is_formed(const struct fleet *fleet)
{
    bool has_log = true;
    for (uint32_t i = 0; i < fleet->machines.count; i++) {
        const struct replica *replica = fleet->machines.at[i].replica;
        has_log = has_log && replica != nullptr && replica_view(replica)->durable > 0;
    }
    return has_log;
}

static void begin(struct fleet *fleet, struct world *world)
{
    static const uint32_t COUNTS[] = {1, 1, 1, 2, 3, 3, 3, 3, 4, 5};
    struct random *random = &fleet->random;
    struct machines *machines = &fleet->machines;
    fleet->world = world;
    random_init(random, world->seed, 60);
    uint32_t count = COUNTS[random_below(random, sizeof COUNTS / sizeof *COUNTS)];
    world->swarm.node_count = fleet->name_count = fleet->address_count = count;
    machines_init(machines, world, count);
    machines->adopts = world->seed % 3 == 0;
    machines->hooks = fleet_hooks(fleet);
    machines->snapshot_slots = random_permille(random, 300) ? 25 : 0;
    machines->idle_heartbeat_ms = random_permille(random, 800) ? 200 : 0;
    machines->patience_min_ms =
        machines->idle_heartbeat_ms > 0 && world->seed % 2 == 0 ? 150 : 0;
    fleet->trap_permille = (uint32_t)random_skewed(random, 20, 500);
    fleet->call_permille = CALL_PERMILLE;
    for (uint32_t i = 0; i < count; i++) {
        fleet->hosts[i].is_used = true;
    }
    while (!is_formed(fleet) && !world->violation.is_found) {
        fleet_turn(fleet);
        if (world->now_us > FORM_US) {
            FLEET_FAIL(fleet, "C8", "the cluster does not form");
        }
    }
}

bool members_run(struct world *world, uint64_t seed, bool is_tracing)
{
    struct fleet *fleet = calloc(1, sizeof *fleet);
    CHECK(fleet != nullptr);
    machines_reset_world(world, seed, is_tracing);
    judge_reset(&world->judge);
    begin(fleet, world);
    keep_images(fleet);
    for (uint32_t i = 0; i < ACTIONS && !world->violation.is_found; i++) {
        act(fleet);
        pass(fleet, random_skewed(&fleet->random, 20 * MS, 1500 * MS));
        keep_images(fleet);
    }
    heal(fleet);
    if (!world->violation.is_found) {
        fleet_calm(fleet);
    }
    world->stats->simulated_us += world->now_us;
    machines_fini(&fleet->machines);
    free(fleet);
    return !world->violation.is_found;
}
