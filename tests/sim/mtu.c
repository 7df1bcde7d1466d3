/*
 * Each pair of machines has two connections in each direction, as servers have. On a narrow link a
 * large frame blocks its connection, until TCP gives up and closes it. The healthy machines must
 * serve soon, and go on serving. Links that are only slow must keep their leader.
 */
#include "sim/mtu.h"

#include "sim/machines.h"

#include "base/check.h"
#include "paxos/member.h"
#include "replica/paths.h"

#include <stdlib.h>

enum {
    NODES = 5,
    SEGMENT_BYTES = 4 * 1024 * 1024,
    MTU_BYTES = 1400,
    VALUE_BYTES = 2000,
    WRITE_MS = 500,   // between writes at one machine
    SERVE_MS = 10000, // from the first lost frame to a write
    FAULT_MS = 30000,
    HEALED_MS = 6000,
    // From the last large write to small ones, if all links are narrow. Each election that a
    // node with large undecided entries wins costs one more cut, of about 13 s.
    LAPSED_MS = 40000,
    CUTS = 3,        // of one link in FAULT_MS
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

enum { OUTWARD = 1, INWARD = 2 };

struct connection {
    uint64_t closes_us; // it is blocked until then; 0: it is not
    uint64_t busy_until_us;
};

struct mtu {
    struct world *world;
    struct random random;
    struct machines machines;
    enum shape shape;
    struct connection connections[NODES][NODES][2]; // from, to, is_urgent
    uint32_t narrow[NODES];                         // masks of receivers
    uint64_t bytes_per_s[NODES]; // of large values, by receiver; 0: no limit
    bool closes_at_once;         // so hardly more than the large frame is lost
    uint32_t writers;            // mask of the machines that get writes
    size_t value_bytes;
    uint64_t lost_us;           // of the first frame; 0: none yet
    uint64_t written_us[NODES]; // when its latest acknowledged write was sent
    uint64_t undecided_bytes[NODES];
    uint32_t leaders; // that have begun
    bool has_warned;
};

#define FAIL(self, rule, format, ...)                                                    \
    report_fail((self)->world, rule, NULL, 0, NO_BALLOT, "MTU, %s: " format,             \
                SHAPE_NAMES[(self)->shape], __VA_ARGS__)

/* ---- the network ---- */

static uint64_t
transmit(void *context, uint32_t from, uint32_t to, bool is_urgent, size_t bytes)
{
    struct mtu *self = context;
    struct connection *connection = &self->connections[from][to][is_urgent];
    uint64_t now_us = self->world->now_us;
    if (connection->closes_us == 0 && bytes > MTU_BYTES &&
        mask_has(self->narrow[from], to)) {
        uint64_t blocked_us = random_between(&self->random, 1500 * MS, 2000 * MS);
        connection->closes_us = now_us + (self->closes_at_once ? 1 : blocked_us);
        self->lost_us = self->lost_us != 0 ? self->lost_us : now_us;
        TRACE(self->world, NULL, "n%u to n%u is blocked, urgent=%d", from, to, is_urgent);
    }
    if (connection->closes_us != 0) {
        return NEVER;
    }
    if (connection->busy_until_us < now_us) {
        connection->busy_until_us = now_us;
    }
    if (self->bytes_per_s[to] != 0 && !is_urgent && bytes > MTU_BYTES) {
        connection->busy_until_us += bytes * SECOND / self->bytes_per_s[to];
    }
    return connection->busy_until_us;
}

/* A server does not notice when the heartbeats' connection closes. */
static void close_blocked(struct mtu *self, uint32_t from, uint32_t to)
{
    struct replica *replica = self->machines.at[from].replica;
    for (int is_urgent = 0; is_urgent < 2; is_urgent++) {
        struct connection *connection = &self->connections[from][to][is_urgent];
        if (connection->closes_us == 0 || self->world->now_us < connection->closes_us) {
            continue;
        }
        connection->closes_us = 0;
        if (!is_urgent && replica != NULL) {
            replica_on_peer_lost(replica, to, self->world->now_us / MS);
            paths_note_closed(replica, to);
        }
    }
}

static void narrow(struct mtu *self, uint32_t index, uint32_t others, uint64_t ways)
{
    for (uint32_t i = 0; i < self->machines.count; i++) {
        if (mask_has(others, i)) {
            self->narrow[index] |= (uint32_t)((ways & OUTWARD) != 0) << i;
            self->narrow[i] |= (uint32_t)((ways & INWARD) != 0) << index;
        }
    }
}

/* ---- time and clients ---- */

static void stepped(void *context,
                    struct machine *machine,
                    const struct paxos_core *core,
                    const struct paxos_effects *effects,
                    const struct paxos_view *view)
{
    struct mtu *self = context;
    self->undecided_bytes[machine->seat] = 0;
    for (cs_slot slot = view->decided + 1; slot <= view->length; slot++) {
        self->undecided_bytes[machine->seat] += paxos_entry_at(core, slot)->payload_bytes;
    }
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
    }
}

static void put(struct mtu *self, uint32_t index)
{
    static const uint8_t VALUE[VALUE_BYTES];
    struct request request = {.ticket = self->world->now_us,
                              .timeout_ms = CLIENT_TIMEOUT_DEFAULT_MS};
    request.command.op.number = OP_PUT;
    request.command.op.key = view_of_text("key");
    request.command.op.value = view_of(VALUE, self->value_bytes);
    self->world->stats->operations++;
    service_on_request(self->machines.at[index].service, 1, &request,
                       self->world->now_us / MS);
}

static void judge_warnings(struct mtu *self, uint32_t index)
{
    uint32_t lossy = paths_find_lossy(self->machines.at[index].replica);
    self->has_warned |= lossy != 0;
    if (lossy != 0 && self->lost_us == 0) {
        FAIL(self, "E11", "n%u warns, although no large frame was lost", index);
    }
}

static void turn(struct mtu *self)
{
    uint64_t now_ms = self->world->now_us / MS;
    for (uint32_t i = 0; i < self->machines.count; i++) {
        for (uint32_t to = 0; to < self->machines.count; to++) {
            close_blocked(self, i, to);
        }
        if (self->machines.at[i].replica == NULL) {
            continue;
        }
        judge_warnings(self, i);
        if (mask_has(self->writers, i) && now_ms % WRITE_MS == i * WRITE_MS / NODES) {
            put(self, i);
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

/* Every quorum has undecided entries. A leader must adopt them (P2), and no link carries them. */
static bool is_hopeless(const struct mtu *self)
{
    uint32_t holders = 0;
    for (uint32_t i = 0; i < self->machines.count; i++) {
        holders += self->undecided_bytes[i] > MTU_BYTES;
    }
    return 2 * holders > self->machines.count;
}

/* While all links are narrow, a machine that lags cannot catch up. So one write suffices. */
static void await_small_write(struct mtu *self)
{
    uint64_t began_us = self->world->now_us;
    self->value_bytes = 1;
    while (self->world->now_us < began_us + LAPSED_MS * MS &&
           !self->world->violation.is_found) {
        turn(self);
        for (uint32_t i = 0; i < self->machines.count; i++) {
            if (self->written_us[i] > began_us) {
                return;
            }
        }
    }
    if (!is_hopeless(self)) {
        FAIL(self, "E11", "no small write within %u ms", LAPSED_MS);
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
    machine->cut = ~(1u << follower);
    put(self, leader);
    pass(self, 30 * MS);
    machine_crash(machine, NEVER);
}

/* Returns the mask of the healthy machines. */
static uint32_t strike(struct mtu *self, uint32_t leader)
{
    uint32_t count = self->machines.count;
    uint32_t all = (1u << count) - 1;
    uint32_t other =
        (leader + 1 + (uint32_t)random_below(&self->random, count - 1)) % count;
    uint64_t ways = random_between(&self->random, OUTWARD, OUTWARD | INWARD);
    uint32_t bad = self->shape == LEADER        ? 1u << leader
                   : self->shape == TWO_OF_FIVE ? 1u << leader | 1u << other
                   : self->shape == ALL_LINKS   ? all
                                                : 1u << other;
    TRACE(self->world, NULL, "fault: %s, leader=n%u bad=%x ways=%u at_once=%d",
          SHAPE_NAMES[self->shape], leader, bad, (unsigned)ways, self->closes_at_once);
    if (self->shape == LONGEST_LOG) {
        leave_longest_log(self, leader, other);
        bad |= 1u << leader;
    }
    for (uint32_t i = 0; i < count; i++) {
        if (mask_has(bad, i)) {
            narrow(self, i, self->shape == ONE_LINK ? 1u << leader : all, ways);
        }
    }
    for (int i = 0; self->shape == SUCCESSOR && i < 5; i++) {
        replica_hand_over(self->machines.at[leader].replica, other);
        pass(self, 100 * MS);
    }
    return all & ~bad;
}

static void play_narrow(struct mtu *self, uint32_t leader)
{
    uint32_t healthy = strike(self, leader);
    uint32_t all = (1u << self->machines.count) - 1;
    const uint32_t writers[] = {all, healthy, healthy & -healthy};
    self->writers = healthy == 0 ? all : writers[random_below(&self->random, 3)];
    uint64_t until_us = self->world->now_us + FAULT_MS * MS;
    while (self->world->now_us < until_us && !self->world->violation.is_found) {
        await_writes(self, self->writers & healthy, SERVE_MS);
        pass(self, healthy == 0 ? SECOND : 0);
    }
    TRACE(self->world, NULL, "new leaders: %u", self->leaders);
    bool must_stay = self->shape == FOLLOWER || self->shape == ONE_LINK;
    // Without a good link, each node may try to lead whenever the cuts end (E11).
    uint32_t max = healthy == 0 ? self->machines.count * CUTS : LEADERS_MAX;
    if (self->leaders > (must_stay ? 0 : max)) {
        FAIL(self, "L4", "%u new leaders", self->leaders);
    }
    if (self->lost_us != 0 && self->lost_us < until_us - SERVE_MS * MS &&
        !self->has_warned) {
        FAIL(self, "E11", "no warning within %u ms", SERVE_MS);
    }
    if (healthy == 0) {
        await_small_write(self);
    }
}

/* A value takes 0.7 s to a quorum, which E6 allows, and 3.5 s to one follower. */
static void play_slow(struct mtu *self, uint32_t leader)
{
    uint32_t count = self->machines.count;
    for (uint32_t i = 0; i < count; i++) {
        self->bytes_per_s[i] = i == (leader + 1) % count ? 600 : 3000;
    }
    for (int round = 0; round < 3; round++) {
        uint64_t began_us = self->world->now_us;
        put(self, leader);
        pass(self, 100 * MS);
        for (uint32_t i = 0; i < count; i++) {
            paths_note_closed(self->machines.at[leader].replica, i);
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
    await_writes(self, UINT32_MAX, SERVE_MS);
    self->writers = 0;
    pass(self, random_between(&self->random, SECOND, 2 * SECOND));
    if (self->world->violation.is_found) {
        return;
    }
    uint32_t leader = replica_view(machines->at[0].replica)->leader_seat;
    CHECK(leader < machines->count);
    self->leaders = 0;
    (self->shape == SLOW_LINKS ? play_slow : play_narrow)(self, leader);

    TRACE(self->world, NULL, "the links heal");
    memset(self->narrow, 0, sizeof self->narrow);
    memset(self->bytes_per_s, 0, sizeof self->bytes_per_s);
    machines->at[leader].cut = 0;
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
    self->closes_at_once = random_permille(&self->random, 250);
    self->world->swarm.node_count = has_five ? NODES : 3;
    machines_init(machines, self->world, self->world->swarm.node_count);
    machines->is_calm = machines->is_quick = true;
    machines->idle_heartbeat_ms = 200;
    machines->patience_min_ms = 150;
    machines->segment_bytes = SEGMENT_BYTES;
    machines->hooks = (struct machine_hooks){.context = self,
                                             .answer = take_answer,
                                             .stepped = stepped,
                                             .transmit = transmit};
}

bool mtu_run(struct world *world, uint64_t seed, bool is_tracing)
{
    struct mtu *self = calloc(1, sizeof *self);
    CHECK(self != NULL);
    machines_reset_world(world, seed, is_tracing);
    self->world = world;
    random_init(&self->random, seed, 53);
    draw(self);
    play(self);
    world->stats->simulated_us += world->now_us;
    machines_fini(&self->machines);
    free(self);
    return !world->violation.is_found;
}
