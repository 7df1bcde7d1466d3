/*
 * fleet_clones.c - a restore drill beside a working cluster (G5, G6, Z9). Images of some members'
 * disks, fresh or old, run at other addresses and cannot tell that they are copies. Each dials the
 * originals, the other clones, or a mix. Meanwhile clones and originals are restarted.
 */
#include "sim/fleet.h"

enum { DRILL_ACTIONS = 6 };

#define QUICK_US  (1200 * MS) // a member that is back by then was never silent for 3 s
#define OUTAGE_US (5 * SECOND)

struct drill {
    struct fleet *fleet;
    struct paxos_config config;
    struct machine *originals[PAXOS_MEMBERS_MAX];
    struct machine *clones[PAXOS_MEMBERS_MAX];
};

/* I25: each member keeps its directory, and no member dials or stores a clone's address. */
static void judge(const struct drill *drill)
{
    for (uint32_t seat = 0; seat < PAXOS_MEMBERS_MAX; seat++) {
        const struct machine *original = drill->originals[seat];
        if (original == nullptr || original->replica == nullptr) {
            continue;
        }
        if (configs_seats_of(&drill->config, original->incarnation) == 0) {
            FLEET_FAIL(drill->fleet, "I25", "%s has lost its seat beside clones",
                       machine_label(original));
        }
        for (uint32_t other = 0; other < PAXOS_MEMBERS_MAX; other++) {
            const struct machine *clone = drill->clones[other];
            if (clone != nullptr && other != seat &&
                original->routes[other] == clone->address) {
                FLEET_FAIL(drill->fleet, "I25", "%s dials the clone %s",
                           machine_label(original), machine_label(clone));
            }
        }
    }
}

static void pass(const struct drill *drill, uint64_t time_us)
{
    struct world *world = drill->fleet->world;
    uint64_t end_us = world->now_us + time_us;
    while (world->now_us < end_us && !world->violation.is_found) {
        fleet_turn(drill->fleet);
        judge(drill);
    }
}

static struct machine *make_clone(struct fleet *fleet, struct machine *original)
{
    struct machine *clone = fleet_join(fleet, original->name, original->is_replica);
    if (clone == nullptr) {
        return nullptr;
    }
    if (!fleet_host(fleet, original)->has_image || random_permille(&fleet->random, 700)) {
        sim_disk_keep_image(original->disk);
    }
    sim_disk_copy_image(clone->disk, original->disk);
    clone->settings = original->settings;
    clone->joins = original->joins;
    fleet_move(fleet, clone);
    *fleet_host(fleet, clone) = (struct fleet_host){.is_used = true,
                                                    .is_stray = true,
                                                    .is_clone = true,
                                                    .has_config = true};
    TRACE(fleet->world, nullptr, "%s is a clone", machine_label(clone));
    return clone;
}

static void begin(struct drill *drill)
{
    struct fleet *fleet = drill->fleet;
    for (uint32_t seat = 0; seat < PAXOS_MEMBERS_MAX; seat++) {
        if (drill->originals[seat] != nullptr && random_permille(&fleet->random, 700)) {
            drill->clones[seat] = make_clone(fleet, drill->originals[seat]);
        }
    }
    bool list_each_other = random_permille(&fleet->random, 500);
    for (uint32_t from = 0; from < PAXOS_MEMBERS_MAX && list_each_other; from++) {
        for (uint32_t to = 0; to < PAXOS_MEMBERS_MAX; to++) {
            if (drill->clones[from] != nullptr && drill->clones[to] != nullptr) {
                wiring_list_peer(drill->clones[from], drill->clones[to], to);
            }
        }
    }
}

/* All voters stop. One is back long before the others, and hears only clones meanwhile. */
static void stop_voters(const struct drill *drill)
{
    uint32_t voters = paxos_config_voters(&drill->config);
    uint32_t late = voters & (voters - 1);
    if (!configs_is_quorum(&drill->config, late)) {
        return;
    }
    for (uint32_t seat = 0; seat < PAXOS_MEMBERS_MAX; seat++) {
        if ((voters >> seat & 1u) != 0) {
            machine_crash(drill->originals[seat],
                          (late >> seat & 1u) != 0 ? OUTAGE_US : MS);
        }
    }
    pass(drill, OUTAGE_US);
}

static void act(const struct drill *drill)
{
    struct random *random = &drill->fleet->random;
    uint64_t kind = random_below(random, 8);
    uint64_t seat = random_below(random, drill->config.member_count);
    uint64_t down_us = random_skewed(random, 20 * MS, QUICK_US);
    struct machine *machine = kind < 4 ? drill->clones[seat] : drill->originals[seat];
    if (kind == 7) {
        stop_voters(drill);
    } else if (machine != nullptr) {
        machine_crash(machine, down_us);
    }
    pass(drill, down_us + SECOND);
}

void fleet_drill(struct fleet *fleet)
{
    struct drill drill = {.fleet = fleet, .config = fleet->world->judge.settled};
    for (uint32_t seat = 0; seat < PAXOS_MEMBERS_MAX; seat++) {
        drill.originals[seat] = fleet_member(fleet, &drill.config, seat);
    }
    begin(&drill);
    for (uint32_t i = 0; i < DRILL_ACTIONS && !fleet->world->violation.is_found; i++) {
        act(&drill);
    }
    for (uint32_t seat = 0; seat < PAXOS_MEMBERS_MAX; seat++) {
        if (drill.clones[seat] != nullptr) {
            fleet_discard(fleet, drill.clones[seat]);
        }
    }
}
