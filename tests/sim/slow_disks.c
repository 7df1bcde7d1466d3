/*
 * The network is sound, and all disks become slow: suddenly or gradually, with steady or varying
 * syncs, idle or under load. The cluster must serve under its leader. Then one fault strikes, and
 * the cluster must serve again within a number of sync times. At last the disks are fast again.
 */
#include "sim/slow_disks.h"

#include "sim/slow_log.h"

#include "base/check.h"
#include "engine/paxos/sync_times.h"

#include <stdlib.h>

enum {
    NODES = 5,
    FAST_US = 1000,
    FAILOVER_SYNCS = 15,
    SILENCE_MS = 700,    // until an idle cluster has noticed a frozen leader
    ELECTION_SYNCS = 11, // after that; together more than FAILOVER_SYNCS only at 100 ms
    START_SYNCS = 30,    // a new cluster also writes its Config and START
    READ_MS = 100,       // a read needs no disk
    RAMP_MS = 4000,
    HANDOVER_MS = 1500,  // from a sync that does not end to the next write, on fast disks
    UNREADY_MS = 4000,   // from syncs that do not end
    RECOVERY_MS = 11000, // from the last slow sync to the normal stall time
};

#define STUCK_US (3600 * SECOND)

enum fault { KILL, FREEZE, STOP, RESTART_ONE, RESTART_ALL, STICK_ALL, FAULTS };

static const char *const FAULT_NAMES[FAULTS] = {
    "the leader's crash",   "the leader's freeze", "the leader's stop",
    "a follower's restart", "a restart of all",    "stuck disks",
};

struct slow {
    struct world *world;
    struct random random;
    struct machines machines;
    struct sim_slow_log logs[NODES];
    uint64_t sync_us;    // the longest that a slow sync takes
    bool is_varying;     // from a tenth of that on
    uint64_t ramp_us;    // until syncs take that long
    uint64_t slow_at_us; // NEVER: the disks are fast
    uint32_t stuck;      // mask of the machines whose next sync does not end
    uint32_t gone;       // mask of the machines that get no requests
    uint64_t write_us;   // the mean time between writes; 0: none are sent
    bool must_serve;     // each request succeeds, and all nodes are ready
    uint32_t takeovers;  // and handovers
    uint64_t written_us; // when the latest acknowledged write was sent
};

#define FAIL(self, rule, format, ...)                                                    \
    report_fail((self)->world, rule, nullptr, 0, NO_BALLOT, "syncs of %llu ms: " format, \
                (unsigned long long)((self)->sync_us / MS), __VA_ARGS__)

/* ---- hooks ---- */

static uint64_t draw_sync_us(struct slow *self, uint32_t index)
{
    uint64_t now_us = self->world->now_us;
    if ((self->stuck >> index & 1) != 0) {
        return STUCK_US;
    }
    if (now_us < self->slow_at_us) {
        return FAST_US;
    }
    uint64_t since_us = now_us - self->slow_at_us;
    uint64_t sync_us = since_us >= self->ramp_us
                           ? self->sync_us
                           : FAST_US + self->sync_us * since_us / self->ramp_us;
    return self->is_varying ? random_between(&self->random, sync_us / 10, sync_us)
                            : sync_us;
}

static void run_log(void *context, struct machine *machine)
{
    struct slow *self = context;
    uint32_t index = (uint32_t)(machine - self->machines.at);
    slow_log_turn(&self->logs[index], machine, draw_sync_us(self, index));
}

static void stepped(void *context,
                    struct machine *machine,
                    const struct paxos_core *core,
                    const struct paxos_effects *effects,
                    const struct paxos_view *view)
{
    struct slow *self = context;
    (void)machine;
    (void)core;
    (void)view;
    for (uint32_t i = 0; i < effects->trace_count; i++) {
        uint32_t kind = effects->traces[i].kind;
        self->takeovers += kind == PAXOS_TRACE_TAKE_OVER || kind == PAXOS_TRACE_HANDOVER;
    }
}

/* A ticket is the time of its request, plus 1 for a read. */
static void
take_answer(void *context, const struct machine *machine, const struct response *reply)
{
    struct slow *self = context;
    bool is_read = reply->id % 2 != 0;
    uint64_t took_ms = (self->world->now_us + 1 - reply->id) / MS;
    bool is_served = reply->result.status == CS_OK ||
                     status_applied(reply->result.status) == CS_APPLIED_YES;
    if (is_served && !is_read && reply->id > self->written_us) {
        self->written_us = reply->id;
    }
    if (self->must_serve && (!is_served || (is_read && took_ms > READ_MS))) {
        FAIL(self, "E10", "a %s at %s ends with status %u after %llu ms",
             is_read ? "read" : "write", machine_label(machine),
             (unsigned)reply->result.status, (unsigned long long)took_ms);
    }
}

/* ---- time and clients ---- */

static bool is_serving(const struct slow *self, uint32_t index)
{
    return self->machines.at[index].replica != nullptr && (self->gone >> index & 1) == 0;
}

static uint32_t count_ready(const struct slow *self)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < self->machines.count; i++) {
        count += is_serving(self, i) && health_is_ready(self->machines.at[i].replica);
    }
    return count;
}

static void call(struct slow *self, uint32_t number)
{
    uint32_t index = (uint32_t)random_below(&self->random, self->machines.count);
    index = is_serving(self, index) ? index : (index + 1) % self->machines.count;
    struct request request = {.ticket = self->world->now_us + (number == OP_GET),
                              .timeout_ms = CLIENT_TIMEOUT_DEFAULT_MS};
    request.command.op.number = number;
    request.command.op.key = view_of_text("key");
    request.command.op.value = view_of_text(number == OP_GET ? "" : "value");
    if (is_serving(self, index)) {
        self->world->stats->operations++;
        service_on_request(self->machines.at[index].service, 1, &request,
                           self->world->now_us / MS);
    }
}

static void turn(struct slow *self)
{
    uint64_t turn_us = MACHINES_TURN_MS * MS;
    if (self->write_us != 0 && random_below(&self->random, self->write_us) < turn_us) {
        call(self, OP_PUT);
    }
    if (self->must_serve && self->write_us != 0 && random_permille(&self->random, 20)) {
        call(self, OP_GET);
    }
    machines_turn(&self->machines);
    if (self->must_serve && count_ready(self) < self->machines.count) {
        FAIL(self, "H1", "only %u nodes are ready", count_ready(self));
    }
}

static void pass(struct slow *self, uint64_t for_us)
{
    uint64_t until_us = self->world->now_us + for_us;
    while (self->world->now_us < until_us && !self->world->violation.is_found) {
        turn(self);
    }
}

/* Clients write twice in a sync time, until a write that was sent from now on is acknowledged. */
static void await_write(struct slow *self, uint64_t bound_us, const char *after)
{
    struct world *world = self->world;
    uint64_t began_us = world->now_us;
    uint64_t next_us = began_us;
    while (self->written_us < began_us && !world->violation.is_found) {
        if (world->now_us >= next_us) {
            call(self, OP_PUT);
            next_us += self->sync_us / 2;
        }
        turn(self);
        if (world->now_us > began_us + bound_us) {
            FAIL(self, "E10", "no write within %llu ms after %s",
                 (unsigned long long)(bound_us / MS), after);
        }
    }
    TRACE(world, nullptr, "served: %.1f sync times of %llu ms after %s",
          (double)(world->now_us - began_us) / (double)self->sync_us,
          (unsigned long long)(self->sync_us / MS), after);
}

static uint32_t find_leader(const struct slow *self)
{
    uint32_t leader = 0;
    for (uint32_t i = 0; i < self->machines.count; i++) {
        if (is_serving(self, i) &&
            replica_view(self->machines.at[i].replica)->role == PAXOS_LEADER) {
            leader = i;
        }
    }
    return leader;
}

/* ---- the phases ---- */

/* For this long and for one more write, the leader stays and all nodes serve. */
static void expect_service(struct slow *self, uint64_t for_us)
{
    uint32_t takeovers = self->takeovers;
    self->must_serve = true;
    pass(self, for_us);
    await_write(self, CLIENT_TIMEOUT_DEFAULT_MS * MS, "a time without faults");
    self->must_serve = false;
    if (self->takeovers != takeovers) {
        FAIL(self, "E6", "%u handovers and takeovers", self->takeovers - takeovers);
    }
}

static void crash(struct slow *self, uint32_t index, uint64_t down_us)
{
    machine_crash(&self->machines.at[index], down_us);
    for (uint32_t i = 0; i < self->machines.count; i++) {
        const struct machine *other = &self->machines.at[i];
        if (other->replica != nullptr) {
            replica_on_peer_lost(other->replica, index, self->world->now_us / MS);
        }
    }
}

static void stick_all(struct slow *self)
{
    self->stuck = UINT32_MAX;
    pass(self, 2 * self->sync_us); // the syncs in flight end
    call(self, OP_PUT);
    pass(self, UNREADY_MS * MS + self->sync_us);
    if (count_ready(self) > 0) {
        FAIL(self, "H1", "%u nodes are ready although all disks are stuck",
             count_ready(self));
    }
}

static void strike(struct slow *self, enum fault fault)
{
    uint32_t count = self->machines.count;
    uint32_t leader = find_leader(self);
    uint32_t takeovers = self->takeovers;
    uint64_t bound_us = FAILOVER_SYNCS * self->sync_us;
    uint64_t frozen_us = SILENCE_MS * MS + ELECTION_SYNCS * self->sync_us;
    bound_us = fault == FREEZE && frozen_us > bound_us ? frozen_us : bound_us;
    TRACE(self->world, nullptr, "fault: %s", FAULT_NAMES[fault]);
    self->gone = fault <= STOP ? 1u << leader : 0;
    if (fault == STICK_ALL) {
        stick_all(self);
        return;
    }
    if (fault == KILL) {
        crash(self, leader, NEVER);
    } else if (fault == FREEZE) {
        self->machines.at[leader].paused_until_us = NEVER;
    } else if (fault == STOP) {
        service_stop(self->machines.at[leader].service, self->world->now_us / MS);
    } else if (fault == RESTART_ONE) {
        crash(self, (leader + 1) % count, 0);
    } else {
        for (uint32_t i = 0; i < count; i++) {
            crash(self, i, 0);
        }
    }
    await_write(self, bound_us, FAULT_NAMES[fault]);
    pass(self, bound_us);
    if (count_ready(self) != count - (fault <= STOP)) {
        FAIL(self, "H1", "only %u nodes are ready after %s", count_ready(self),
             FAULT_NAMES[fault]);
    }
    if (fault == RESTART_ONE && self->takeovers != takeovers) {
        FAIL(self, "E6", "another election after %s", FAULT_NAMES[fault]);
    }
}

/* The waits are short again, and a leader whose disk alone is stuck hands over. */
static void recover(struct slow *self)
{
    self->slow_at_us = NEVER;
    self->write_us = 200 * MS;
    pass(self, 4 * self->sync_us + 2 * SECOND + RECOVERY_MS * MS);
    uint32_t leader = find_leader(self);
    const struct replica *replica = self->machines.at[leader].replica;
    uint64_t stall_ms = paxos_stall_ms(replica_core(replica));
    if (stall_ms != replica_settings_of(replica)->core.stall_ms) {
        FAIL(self, "E10", "the stall time stays at %llu ms",
             (unsigned long long)stall_ms);
    }
    if (self->machines.count - (self->gone != 0) >= 3) {
        self->stuck = 1u << leader;
        call(self, OP_PUT);
        pass(self, HANDOVER_MS * MS);
        if (replica_view(replica)->role == PAXOS_LEADER) {
            FAIL(self, "E6", "%s leads on with a stuck disk",
                 machine_label(&self->machines.at[leader]));
        }
    }
}

static void draw(struct slow *self)
{
    static const uint32_t COUNTS[] = {1, 3, 3, 3, NODES, NODES};
    static const uint64_t SYNCS_MS[] = {100, 250, 350, 600, 1000, 2000};
    struct random *random = &self->random;
    self->world->swarm.node_count = COUNTS[random_below(random, 6)];
    self->sync_us = SYNCS_MS[random_below(random, 6)] * MS;
    self->is_varying = random_permille(random, 400);
    self->ramp_us = random_below(random, 2) * RAMP_MS * MS;
    self->slow_at_us = random_permille(random, 150) ? 0 : NEVER;
    machines_init(&self->machines, self->world, self->world->swarm.node_count);
    machines_make_servers(&self->machines);
    self->machines.hooks = (struct machine_hooks){.context = self,
                                                  .answer = take_answer,
                                                  .stepped = stepped,
                                                  .run_log = run_log};
    for (uint32_t i = 0; i < self->machines.count; i++) {
        slow_log_attach(&self->machines.at[i]);
    }
}

static void play(struct slow *self)
{
    struct random *random = &self->random;
    uint64_t sync_us = self->sync_us;
    const uint64_t writes_us[] = {0, 3 * sync_us, sync_us / 8};
    turn(self);
    await_write(self, START_SYNCS * sync_us + SECOND, "the first start");
    pass(self, self->slow_at_us == 0 ? 10 * sync_us : SECOND);
    self->write_us = writes_us[random_below(random, 3)];
    pass(self, random_below(random, 2 * SECOND));
    self->slow_at_us = self->slow_at_us == 0 ? 0 : self->world->now_us;
    TRACE(self->world, nullptr, "slow: varying=%d ramp=%llu ms, a write every %llu ms",
          self->is_varying, (unsigned long long)(self->ramp_us / MS),
          (unsigned long long)(self->write_us / MS));
    if (random_permille(random, 700)) { // otherwise slowness and fault begin together
        expect_service(self, 12 * SECOND + 4 * sync_us);
        pass(self, random_below(random, 3 * sync_us));
    }
    enum fault fault = (enum fault)random_below(random, FAULTS);
    fault = self->machines.count == 1 && fault < RESTART_ALL ? RESTART_ALL : fault;
    if (!self->world->violation.is_found) {
        strike(self, fault);
    }
    if (!self->world->violation.is_found && fault != STICK_ALL) {
        recover(self);
    }
}

bool slow_disks_run(struct world *world, uint64_t seed, bool is_tracing)
{
    struct slow *self = calloc(1, sizeof *self);
    CHECK(self != nullptr);
    machines_reset_world(world, seed, is_tracing);
    self->world = world;
    random_init(&self->random, seed, 47);
    draw(self);
    play(self);
    world->stats->simulated_us += world->now_us;
    machines_fini(&self->machines);
    free(self);
    return !world->violation.is_found;
}
