/*
 * The nodes have the server's sizes, timers and connections. One fault strikes, and leaves a
 * majority that works. The clients of go_clients.c judge.
 */
#include "sim/outages.h"

#include "sim/connections.h"
#include "sim/go_clients.h"

#include "base/check.h"
#include "engine/paxos/member.h"

#include <stdlib.h>

enum {
    FORMED_MS = 5000,
    WARM_MS = 3500,    // until each holder has its lease
    FAULT_MS = 14000,  // longer than a lease
    SETTLE_MS = 1000,  // for a lost write, once its connection works again
    SERVED_MS = 20000, // for the clients, after the fault
    // For an event. A node notices a cut in a second, and keeps its watches for three more (K9).
    EVENT_MS = 6000,
    SHAKY_EVENT_MS = 10000, // on a link that works at times, or for some frames
    SMALL_BYTES = 80,
    LARGE_BYTES = 3000,
    // Large puts at one to two times this interval use up this memory of a node with a bad disk.
    BULK_MS = 20,
    SMALL_RING_BYTES = LIMIT_MESSAGE_BYTES / 4 * 5,
    BUSY_MS = 200, // between the puts at one node
};

enum fault {
    CUT_LINK,        // between the leader and a follower
    ONLY_HEARTBEATS, // pass that link
    SHORT_OUTAGES,   // of that link
    FLAPPING,        // of that link, or of all links of a node
    ISOLATED_NODE,
    DEAF_LEADER,
    FROZEN_LEADER,
    KILLED_LEADER,
    LEADER_OFF,
    FULL_DISK,  // of the leader or a follower
    STUCK_DISK, // of a follower
    FAULTS,
};

static_assert((int)FAULTS <= (int)STATS_FAULTS_MAX, "each one is counted");

const char *outages_name(uint32_t fault)
{
    static const char *const NAMES[FAULTS] = {
        "cut-link",      "only-heartbeats", "short-outages", "flapping",
        "isolated-node", "deaf-leader",     "frozen-leader", "killed-leader",
        "leader-off",    "full-disk",       "stuck-disk"};
    return fault < FAULTS ? NAMES[fault] : nullptr;
}

struct outages {
    struct world *world;
    struct random random;
    struct machines machines;
    struct sim_connections connections;
    struct go_clients clients;
    enum fault fault;
    uint32_t follower;      // that the fault strikes
    uint32_t writers;       // mask of the machines that get small puts
    uint64_t sync_began_us; // of that follower, if it hangs in a sync; otherwise 0
    uint64_t write_us;
    uint64_t next_write_us[NODES_MAX];
    uint64_t next_large_us; // NEVER: none
};

static bool is_of_disk(enum fault fault)
{
    return fault == FULL_DISK || fault == STUCK_DISK;
}

/* ---- time ---- */

static uint64_t
transmit(void *context, uint32_t from, uint32_t to, bool is_urgent, size_t bytes)
{
    struct outages *self = context;
    return connections_transmit(&self->connections, from, to, is_urgent, bytes);
}

static void
take_answer(void *context, const struct machine *machine, const struct response *reply)
{
    struct outages *self = context;
    enum cs_status status = reply->result.status;
    bool is_disk_bad = self->clients.has_sound_links && self->clients.settled_us == NEVER;
    if (is_disk_bad && machine->defect == MACHINE_SOUND && response_is_error(status) &&
        status_is_retryable(status)) {
        report_fail(self->world, "H8", nullptr, 0, NO_BALLOT,
                    "%s: %s has a sound disk, and sends a client away with %s",
                    self->clients.fault, machine_label(machine), status_word(status));
    }
    go_clients_take(&self->clients, reply);
}

/* One that is up. */
static uint32_t draw_other(struct outages *self, uint32_t index)
{
    uint32_t other = index;
    while (other == index || self->machines.at[other].replica == nullptr) {
        other = (uint32_t)random_below(&self->random, self->machines.count);
    }
    return other;
}

/* The number of machines: there is none. */
static uint32_t find_leader(const struct outages *self)
{
    for (uint32_t i = 0; i < self->machines.count; i++) {
        const struct replica *replica = self->machines.at[i].replica;
        if (replica != nullptr && replica_view(replica)->role == PAXOS_LEADER) {
            return i;
        }
    }
    return self->machines.count;
}

static void put_large(struct outages *self)
{
    uint32_t node = (uint32_t)random_below(&self->random, self->machines.count);
    TRACE(self->world, nullptr, "a large put at n%u", node);
    go_clients_put(&self->clients, node, LARGE_BYTES);
    go_clients_get(&self->clients, node);
    self->next_large_us += random_between(&self->random, MS, 2 * MS) * BULK_MS;
}

static void turn(struct outages *self)
{
    uint64_t now_us = self->world->now_us;
    for (uint32_t i = 0; i < self->machines.count; i++) {
        if (mask_has(self->writers, i) && now_us >= self->next_write_us[i]) {
            go_clients_put(&self->clients, i, SMALL_BYTES);
            self->next_write_us[i] =
                now_us +
                random_between(&self->random, self->write_us / 2, self->write_us * 3 / 2);
        }
    }
    if (now_us >= self->next_large_us) {
        put_large(self);
    }
    if (self->sync_began_us != 0) {
        replica_on_disk_slow(self->machines.at[self->follower].replica,
                             now_us - self->sync_began_us, now_us / MS);
    }
    connections_turn(&self->connections);
    machines_turn(&self->machines);
    go_clients_turn(&self->clients);
}

static void pass_until(struct outages *self, uint64_t until_us)
{
    while (self->world->now_us < until_us && !self->world->violation.is_found) {
        turn(self);
    }
}

/* ---- faults ---- */

static struct outage draw_outage(struct outages *self, uint64_t end_us)
{
    struct random *random = &self->random;
    struct outage outage = {.begin_us = self->world->now_us,
                            .end_us = end_us,
                            .period_us = end_us,
                            .down_us = end_us};
    if (self->fault == SHORT_OUTAGES) {
        outage.down_us = random_between(random, 500 * MS, 3 * SECOND);
        outage.period_us = FAULT_MS * MS - outage.down_us; // the last one ends the fault
    } else if (self->fault == FLAPPING) {
        outage.down_us = random_skewed(random, 100 * MS, 2 * SECOND);
        outage.period_us = outage.down_us + random_skewed(random, 100 * MS, 2 * SECOND);
    }
    outage.is_of_port = random_permille(random, 500) && self->fault != LEADER_OFF;
    outage.spares_heartbeats = self->fault == ONLY_HEARTBEATS;
    return outage;
}

static void strike(struct outages *self, uint32_t leader, uint64_t end_us)
{
    struct sim_connections *connections = &self->connections;
    struct machine *machine = &self->machines.at[leader];
    uint64_t now_us = self->world->now_us;
    uint32_t follower = draw_other(self, leader);
    self->follower = follower;
    uint32_t node = random_permille(&self->random, 500) ? leader : follower;
    uint32_t others =
        random_permille(&self->random, 500) ? UINT32_MAX : 1u << leader | 1u << follower;
    enum ways ways = (enum ways)random_between(&self->random, WAY_OUT, WAYS_BOTH);
    const struct outage outage = draw_outage(self, end_us);
    TRACE(self->world, nullptr,
          "fault: %s, leader=n%u follower=n%u node=n%u others=%x ways=%d port=%d "
          "down=%llu period=%llu",
          outages_name(self->fault), leader, follower, node, others, (int)ways,
          outage.is_of_port, (unsigned long long)(outage.down_us / MS),
          (unsigned long long)(outage.period_us / MS));
    if (self->fault <= SHORT_OUTAGES) {
        connections_cut(connections, follower, 1u << leader, ways, &outage);
    } else if (self->fault == FLAPPING) {
        connections_cut(connections, node, others, ways, &outage);
    } else if (self->fault == ISOLATED_NODE) {
        connections_cut(connections, node, UINT32_MAX, WAYS_BOTH, &outage);
    } else if (self->fault == DEAF_LEADER) {
        connections_cut(connections, leader, UINT32_MAX, WAY_IN, &outage);
    } else if (self->fault == FROZEN_LEADER) {
        machine->paused_until_us = end_us;
        self->clients.silent = 1u << leader;
    } else if (self->fault == KILLED_LEADER) {
        machine_kill(machine, random_skewed(&self->random, 100 * MS, end_us - now_us));
    } else if (self->fault == LEADER_OFF) {
        machine_crash(machine, end_us - now_us);
        connections_cut(connections, leader, UINT32_MAX, WAYS_BOTH, &outage);
        self->clients.silent = 1u << leader;
    } else if (self->fault == FULL_DISK) {
        machine_impair(&self->machines.at[node], MACHINE_FULL);
    } else if (self->fault == STUCK_DISK) {
        machine_impair(&self->machines.at[follower], MACHINE_STUCK);
        self->sync_began_us = random_permille(&self->random, 700) ? now_us : 0;
    }
    self->next_large_us = is_of_disk(self->fault) ? now_us : NEVER;
}

/* ---- the phases ---- */

static bool is_formed(const struct outages *self)
{
    bool is_served = true;
    for (uint32_t i = 0; i < self->machines.count; i++) {
        const struct service *service = self->machines.at[i].service;
        is_served = is_served && service != nullptr && service_serves_etcd(service);
    }
    return is_served;
}

static void form(struct outages *self)
{
    struct world *world = self->world;
    while (!is_formed(self) && !world->violation.is_found) {
        connections_turn(&self->connections);
        machines_turn(&self->machines);
        if (world->now_us > FORMED_MS * MS) {
            report_fail(world, "L1", nullptr, 0, NO_BALLOT, "the cluster does not form");
        }
    }
}

static void draw_clients(struct outages *self)
{
    struct random *random = &self->random;
    bool is_busy = random_permille(random, 300);
    uint32_t holder_count = (uint32_t)random_between(random, 1, GO_HOLDERS_MAX);
    go_clients_init(&self->clients, &self->machines, holder_count, random);
    self->writers = is_busy ? UINT32_MAX : (uint32_t)random_draw(random);
    self->write_us = is_busy ? BUSY_MS * MS : random_skewed(random, SECOND, 5 * SECOND);
    self->next_large_us = NEVER;
}

/* No put follows the healing, so a lost one must be settled without the help of a later one. */
static void heal(struct outages *self)
{
    struct world *world = self->world;
    uint64_t healed_us = world->now_us;
    connections_heal(&self->connections);
    for (uint32_t i = 0; is_of_disk(self->fault) && i < self->machines.count; i++) {
        machine_impair(&self->machines.at[i], MACHINE_SOUND);
    }
    self->sync_began_us = 0;
    self->writers = self->clients.silent = 0;
    self->next_large_us = NEVER;
    self->clients.settled_us = healed_us + (RECONNECTED_MS + SETTLE_MS) * MS;
    pass_until(self, healed_us + ETCD_TIMEOUT_MS * MS);
    while (!go_clients_are_served(&self->clients, self->clients.settled_us) &&
           !world->violation.is_found) {
        turn(self);
        if (world->now_us > healed_us + SERVED_MS * MS) {
            report_fail(world, "L1", nullptr, 0, NO_BALLOT, "%s: a client is not served",
                        self->clients.fault);
        }
    }
}

static void play(struct outages *self)
{
    struct world *world = self->world;
    form(self);
    if (world->violation.is_found) {
        return;
    }
    if (self->machines.count == NODES_MAX && random_permille(&self->random, 300)) {
        uint32_t down = draw_other(self, find_leader(self));
        TRACE(world, nullptr, "n%u stays down", down);
        machine_kill(&self->machines.at[down], NEVER);
    }
    draw_clients(self);
    pass_until(self, world->now_us + WARM_MS * MS + random_below(&self->random, SECOND));
    uint32_t leader = find_leader(self);
    if (leader == self->machines.count) {
        report_fail(world, "L4", nullptr, 0, NO_BALLOT,
                    "no leader, though nothing is wrong");
    }
    if (world->violation.is_found) {
        return;
    }
    uint64_t end_us = world->now_us + FAULT_MS * MS;
    bool is_shaky = self->fault == ONLY_HEARTBEATS || self->fault == FLAPPING;
    self->clients.fault = outages_name(self->fault);
    self->clients.event_us = (is_shaky ? SHAKY_EVENT_MS : EVENT_MS) * MS;
    self->clients.has_sound_links = is_of_disk(self->fault);
    world->stats->outages[self->fault]++;
    strike(self, leader, end_us);
    pass_until(self, end_us);
    heal(self);
}

bool outages_run(struct world *world, uint64_t seed, bool is_tracing)
{
    struct outages *self = calloc(1, sizeof *self);
    CHECK(self != nullptr);
    machines_reset_world(world, seed, is_tracing);
    self->world = world;
    random_init(&self->random, seed, 55);
    self->fault = (enum fault)random_below(&self->random, FAULTS);
    world->swarm.node_count = random_permille(&self->random, 300) ? 5 : 3;
    machines_init(&self->machines, world, world->swarm.node_count);
    machines_make_servers(&self->machines);
    self->machines.ring_bytes = is_of_disk(self->fault) ? SMALL_RING_BYTES : 0;
    self->machines.etcd_url = "http://sim";
    self->machines.hooks = (struct machine_hooks){.context = self,
                                                  .answer = take_answer,
                                                  .transmit = transmit};
    connections_init(&self->connections, &self->machines);
    play(self);
    world->stats->simulated_us += world->now_us;
    machines_fini(&self->machines);
    free(self);
    return !world->violation.is_found;
}
