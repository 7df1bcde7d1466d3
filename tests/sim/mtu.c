/*
 * On a narrow link a large frame blocks its connection, until TCP gives up and closes it. The
 * healthy machines must serve soon, and go on serving. Links that are only slow must keep their
 * leader. If all links are narrow, the tests of E11 must do no harm.
 */
#include "sim/mtu.h"

#include "sim/connections.h"

#include "base/check.h"
#include "base/extremes.h"
#include "paxos/member.h"
#include "replica/mtu_probe.h"

#include <stdlib.h>

enum {
    NODES = NODES_MAX,
    VALUE_BYTES = 2000,
    WRITE_MS = 500,   // between writes at one machine
    SERVE_MS = 10000, // from the first lost frame to a write
    FAULT_MS = 30000,
    HEALED_MS = 6000,
    // If all links are narrow:
    SMALL_BYTES = 80,
    SMALL_WRITE_MS = 200,
    GAP_MS = 3000, // that the large write, or E11, may add to the time between small ones
    LEADERS_MAX = 6, // new ones in FAULT_MS
};

enum shape {
    LEADER, // all its links are narrow
    FOLLOWER,
    SUCCESSOR,   // a follower's, and it is asked to lead
    LONGEST_LOG, // a follower's, and it alone has a dead leader's last entry
    TWO_OF_FIVE, // the leader's and a follower's
    ONE_LINK,    // between the leader and a follower
    ALL_LINKS,
    SLOW_LINKS, // none is narrow, but they are tested while values are in flight
    SHAPES,
};

static const char *const SHAPE_NAMES[SHAPES] = {
    "leader",      "follower", "successor", "longest log",
    "two of five", "one link", "all links", "slow links",
};

struct outcome { // of small writes, while all links are narrow
    uint32_t count;
    uint64_t gap_us; // the longest time without one
};

struct mtu {
    struct world *world;
    struct random random;
    struct machines machines;
    enum shape shape;
    struct sim_connections connections;
    uint32_t writers; // mask of the machines that get writes
    size_t value_bytes;
    uint64_t write_ms;          // between writes at one machine
    uint64_t written_us[NODES]; // when its latest acknowledged write was sent
    uint64_t acknowledged_us;   // the latest write at any machine
    uint32_t acknowledged_count;
    uint32_t leaders; // that have begun
    bool has_warned;
    struct outcome outcome;
};

#define FAIL(self, rule, format, ...)                                                    \
    report_fail((self)->world, rule, NULL, 0, NO_BALLOT, "MTU, %s: " format,             \
                SHAPE_NAMES[(self)->shape], __VA_ARGS__)

/* ---- the network ---- */

static uint64_t
transmit(void *context, uint32_t from, uint32_t to, bool is_urgent, size_t bytes)
{
    struct mtu *self = context;
    return connections_transmit(&self->connections, from, to, is_urgent, bytes);
}

/* ---- time and clients ---- */

static void stepped(void *context,
                    struct machine *machine,
                    const struct paxos_core *core,
                    const struct paxos_effects *effects,
                    const struct paxos_view *view)
{
    struct mtu *self = context;
    (void)machine;
    (void)core;
    (void)view;
    for (uint32_t i = 0; i < effects->trace_count; i++) {
        self->leaders += effects->traces[i].kind == PAXOS_TRACE_LEADING;
    }
}

/* A ticket is the time of its request. */
static void
take_answer(void *context, const struct machine *machine, const struct response *reply)
{
    struct mtu *self = context;
    uint64_t *written_us = &self->written_us[machine->seat];
    if (status_applied(reply->result.status) == CS_APPLIED_YES &&
        reply->id > *written_us) {
        *written_us = reply->id;
        self->acknowledged_us = self->world->now_us;
        self->acknowledged_count++;
    }
}

static void put(struct mtu *self, uint32_t index, size_t value_bytes)
{
    static const uint8_t VALUE[VALUE_BYTES];
    struct request request = {.ticket = self->world->now_us,
                              .timeout_ms = CLIENT_TIMEOUT_DEFAULT_MS};
    request.command.op.number = OP_PUT;
    request.command.op.key = view_of_text("key");
    request.command.op.value = view_of(VALUE, value_bytes);
    self->world->stats->operations++;
    service_on_request(self->machines.at[index].service, 1, &request,
                       self->world->now_us / MS);
}

static void judge_warnings(struct mtu *self, uint32_t index)
{
    uint32_t lossy = mtu_probe_find_lossy(self->machines.at[index].replica);
    self->has_warned |= lossy != 0;
    if (lossy != 0 && self->connections.lost_us == 0) {
        FAIL(self, "E11", "n%u warns, although no large frame was lost", index);
    }
}

static void turn(struct mtu *self)
{
    uint64_t now_ms = self->world->now_us / MS;
    connections_turn(&self->connections);
    for (uint32_t i = 0; i < self->machines.count; i++) {
        if (self->machines.at[i].replica == NULL) {
            continue;
        }
        judge_warnings(self, i);
        if (mask_has(self->writers, i) &&
            now_ms % self->write_ms == i * self->write_ms / NODES) {
            put(self, i, self->value_bytes);
        }
    }
    machines_turn(&self->machines);
}

static void pass(struct mtu *self, uint64_t for_us)
{
    uint64_t until_us = self->world->now_us + for_us;
    while (self->world->now_us < until_us && !self->world->violation.is_found) {
        turn(self);
    }
}

/* Each machine in the mask acknowledges a write that is sent from now on. */
static void await_writes(struct mtu *self, uint32_t mask, uint32_t bound_ms)
{
    struct world *world = self->world;
    uint64_t began_us = world->now_us;
    for (uint32_t i = 0; i < self->machines.count; i++) {
        while (mask_has(mask, i) && self->written_us[i] <= began_us &&
               !world->violation.is_found) {
            turn(self);
            if (world->now_us > began_us + bound_ms * MS) {
                FAIL(self, "E11", "no write at n%u within %u ms", i, bound_ms);
            }
        }
    }
    TRACE(world, NULL, "served after %llu ms of %u",
          (unsigned long long)((world->now_us - began_us) / MS), bound_ms);
}

/* ---- the phases ---- */

static void leave_longest_log(struct mtu *self, uint32_t leader, uint32_t follower)
{
    struct machine *machine = &self->machines.at[leader];
    struct outage outage = {.end_us = NEVER, .period_us = NEVER, .down_us = NEVER};
    connections_cut(&self->connections, leader, ~(1u << follower), WAYS_BOTH, &outage);
    put(self, leader, VALUE_BYTES);
    pass(self, 30 * MS);
    connections_cut(&self->connections, leader, UINT32_MAX, WAYS_BOTH, &outage);
    machine_crash(machine, NEVER);
}

/* Returns the mask of the healthy machines. */
static uint32_t strike(struct mtu *self, uint32_t leader)
{
    uint32_t count = self->machines.count;
    uint32_t all = (1u << count) - 1;
    uint32_t other =
        (leader + 1 + (uint32_t)random_below(&self->random, count - 1)) % count;
    enum ways ways = (enum ways)random_between(&self->random, WAY_OUT, WAYS_BOTH);
    uint32_t bad = self->shape == LEADER        ? 1u << leader
                   : self->shape == TWO_OF_FIVE ? 1u << leader | 1u << other
                   : self->shape == ALL_LINKS   ? all
                                                : 1u << other;
    TRACE(self->world, NULL, "fault: %s, leader=n%u bad=%x ways=%u at_once=%d",
          SHAPE_NAMES[self->shape], leader, bad, (unsigned)ways,
          self->connections.closes_at_once);
    if (self->shape == LONGEST_LOG) {
        leave_longest_log(self, leader, other);
        bad |= 1u << leader;
    }
    for (uint32_t i = 0; i < count; i++) {
        if (mask_has(bad, i)) {
            connections_narrow(&self->connections, i,
                               self->shape == ONE_LINK ? 1u << leader : all, ways);
        }
    }
    for (int i = 0; self->shape == SUCCESSOR && i < 5; i++) {
        replica_hand_over(self->machines.at[leader].replica, other);
        pass(self, 100 * MS);
    }
    return all & ~bad;
}

static void judge_silence(struct mtu *self)
{
    uint64_t lost_us = self->connections.lost_us;
    if (lost_us != 0 && lost_us + SERVE_MS * MS < self->world->now_us &&
        !self->has_warned) {
        FAIL(self, "E11", "no warning within %u ms", SERVE_MS);
    }
}

static void play_narrow(struct mtu *self, uint32_t leader)
{
    uint32_t healthy = strike(self, leader);
    uint32_t all = (1u << self->machines.count) - 1;
    const uint32_t writers[] = {all, healthy, healthy & -healthy};
    self->writers = writers[random_below(&self->random, 3)];
    uint64_t until_us = self->world->now_us + FAULT_MS * MS;
    while (self->world->now_us < until_us && !self->world->violation.is_found) {
        await_writes(self, self->writers & healthy, SERVE_MS);
    }
    TRACE(self->world, NULL, "new leaders: %u", self->leaders);
    bool must_stay = self->shape == FOLLOWER || self->shape == ONE_LINK;
    if (self->leaders > (must_stay ? 0 : LEADERS_MAX)) {
        FAIL(self, "L4", "%u new leaders", self->leaders);
    }
    judge_silence(self);
}

/* One large write comes between small ones. At a follower it never reaches the log. */
static void play_all_narrow(struct mtu *self, uint32_t leader)
{
    struct world *world = self->world;
    struct outcome *outcome = &self->outcome;
    uint32_t index = (uint32_t)random_below(&self->random, self->machines.count);
    (void)strike(self, leader);
    self->writers = UINT32_MAX;
    self->value_bytes = SMALL_BYTES;
    self->write_ms = SMALL_WRITE_MS;
    pass(self, SECOND);
    TRACE(world, NULL, "a large put at n%u", index);
    put(self, index, VALUE_BYTES);
    self->acknowledged_count = 0;
    uint64_t until_us = world->now_us + FAULT_MS * MS;
    while (world->now_us < until_us && !world->violation.is_found) {
        turn(self);
        outcome->gap_us = larger(outcome->gap_us, world->now_us - self->acknowledged_us);
    }
    outcome->count = self->acknowledged_count;
    if (index != leader && (outcome->gap_us > GAP_MS * MS || self->leaders > 0)) {
        FAIL(self, "E11", "a follower's large put costs %llu ms and %u leaders",
             (unsigned long long)(outcome->gap_us / MS), self->leaders);
    }
    if (!self->connections.skips_tests) {
        judge_silence(self);
    }
}

/* A value takes 0.7 s to a quorum, which E6 allows, and 3.5 s to one follower. */
static void play_slow(struct mtu *self, uint32_t leader)
{
    uint32_t count = self->machines.count;
    for (uint32_t i = 0; i < count; i++) {
        self->connections.directions[leader][i].bytes_per_s =
            i == (leader + 1) % count ? 600 : 3000;
    }
    for (int round = 0; round < 3; round++) {
        uint64_t began_us = self->world->now_us;
        put(self, leader, VALUE_BYTES);
        pass(self, 100 * MS);
        for (uint32_t i = 0; i < count; i++) {
            mtu_probe_note_closed(self->machines.at[leader].replica, i);
        }
        pass(self, 7 * SECOND);
        if (self->written_us[leader] < began_us || self->leaders > 0) {
            FAIL(self, "A11", "write %d fails, or causes an election", round);
        }
    }
}

static void play(struct mtu *self)
{
    struct machines *machines = &self->machines;
    self->writers = UINT32_MAX;
    self->value_bytes = VALUE_BYTES;
    self->write_ms = WRITE_MS;
    await_writes(self, UINT32_MAX, SERVE_MS);
    self->writers = 0;
    pass(self, random_between(&self->random, SECOND, 2 * SECOND));
    if (self->world->violation.is_found) {
        return;
    }
    uint32_t leader = replica_view(machines->at[0].replica)->leader_seat;
    CHECK(leader < machines->count);
    self->leaders = 0;
    (self->shape == SLOW_LINKS  ? play_slow
     : self->shape == ALL_LINKS ? play_all_narrow
                                : play_narrow)(self, leader);

    connections_heal(&self->connections);
    machines->at[leader].start_at_us = 0;
    self->writers = UINT32_MAX;
    self->value_bytes = VALUE_BYTES;
    await_writes(self, UINT32_MAX, HEALED_MS);
}

static void draw(struct mtu *self)
{
    struct machines *machines = &self->machines;
    uint64_t shape = random_below(&self->random, SHAPES + 2);
    self->shape = shape < SHAPES ? (enum shape)shape : LEADER;
    bool has_five = random_permille(&self->random, 300) || self->shape == LONGEST_LOG ||
                    self->shape == TWO_OF_FIVE;
    self->world->swarm.node_count = has_five ? NODES : 3;
    machines_init(machines, self->world, self->world->swarm.node_count);
    machines_make_servers(machines);
    connections_init(&self->connections, machines);
    self->connections.closes_at_once = random_permille(&self->random, 250);
    machines->hooks = (struct machine_hooks){.context = self,
                                             .answer = take_answer,
                                             .stepped = stepped,
                                             .transmit = transmit};
}

static struct outcome
run(struct world *world, uint64_t seed, bool is_tracing, bool skips_tests)
{
    struct mtu *self = calloc(1, sizeof *self);
    CHECK(self != NULL);
    machines_reset_world(world, seed, is_tracing);
    self->world = world;
    random_init(&self->random, seed, 53);
    draw(self);
    self->connections.skips_tests = skips_tests;
    play(self);
    world->stats->simulated_us += world->now_us;
    machines_fini(&self->machines);
    const struct outcome outcome = self->outcome;
    free(self);
    return outcome;
}

/* The same seed without the tests of E11 shows the harm of a large entry in the log. */
bool mtu_run(struct world *world, uint64_t seed, bool is_tracing)
{
    const struct outcome with = run(world, seed, is_tracing, false);
    if (with.gap_us == 0 || world->violation.is_found) {
        return !world->violation.is_found;
    }
    TRACE(world, NULL, "the same without E11");
    const struct outcome without = run(world, seed, is_tracing, true);
    if (with.gap_us > without.gap_us + GAP_MS * MS || 2 * with.count < without.count) {
        report_fail(world, "E11", NULL, 0, NO_BALLOT,
                    "MTU, all links: %u small writes and a gap of %llu ms; "
                    "without E11 %u and %llu ms",
                    with.count, (unsigned long long)(with.gap_us / MS), without.count,
                    (unsigned long long)(without.gap_us / MS));
    }
    return !world->violation.is_found;
}
