/*
 * The nodes have the server's sizes, timers and connections. Up to three faults strike, and stay.
 * Then the world reads each node's status, as an operator would, and acts on the boldest claim.
 */
#include "sim/tolerance.h"

#include "sim/connections.h"

#include "base/check.h"
#include "base/extremes.h"
#include "engine/paxos/member.h"

#include <stdio.h>
#include <stdlib.h>

enum {
    FAULTS_MAX = 3,
    FORMED_MS = 2000,
    STILL_MS = 12000,    // a report becomes stale, and its link is named
    HEALTHY_MS = 1000,   // for a write and a read on a node that was called healthy
    FAILOVER_MS = 10000, // for those of a quorum, after voters have stopped
    REQUEST_MS = 400,    // between the requests to one node
    TIMEOUT_MS = 2000,
    SMALL_BYTES = 8,
    STATUS_BYTES = 16 * 1024,
};

enum fault {
    CUT_LINK,
    CUT_LINKS,       // several of one node
    ONLY_HEARTBEATS, // pass one link
    KILLED,
    FROZEN,
    RESTARTED,
    DEFECT, // enum machine_defect
    FAULTS,
};

enum ticket { TICKET_STATUS, TICKET_PUT, TICKET_GET, TICKET_KINDS };

struct tolerance {
    struct world *world;
    struct random random;
    struct machines machines;
    struct sim_connections connections;
    uint32_t kinds;           // mask of the faults that have struck
    uint32_t cuts[NODES_MAX]; // masks of the machines to which a link is faulty
    bool is_idle;             // no requests arrive
    uint64_t next_request_us;
    uint64_t ticket_count;
    uint64_t first_ticket; // earlier requests do not count for the next two masks
    uint32_t have_written;
    uint32_t have_read;
    char status[NODES_MAX][STATUS_BYTES];
};

#define FAIL(self, rule, ...)                                                            \
    report_fail((self)->world, rule, nullptr, 0, NO_BALLOT, __VA_ARGS__)
#define SEE(self, NAME) ((self)->world->stats->tolerance[TOLERANCE_SAW_##NAME]++)

/* ---- requests and time ---- */

static uint64_t
transmit(void *context, uint32_t from, uint32_t to, bool is_urgent, size_t bytes)
{
    struct tolerance *self = context;
    return connections_transmit(&self->connections, from, to, is_urgent, bytes);
}

static void
take_answer(void *context, const struct machine *machine, const struct response *reply)
{
    struct tolerance *self = context;
    uint32_t index = (uint32_t)(machine - self->machines.at);
    enum cs_status status = reply->result.status;
    if (reply->id % TICKET_KINDS == TICKET_STATUS) {
        const struct cs_view text = reply->result.value;
        CHECK(status == CS_OK && text.bytes < STATUS_BYTES);
        (void)snprintf(self->status[index], STATUS_BYTES, "%.*s", (int)text.bytes,
                       (const char *)text.data);
    } else if (reply->id >= self->first_ticket &&
               reply->id % TICKET_KINDS == TICKET_PUT) {
        self->have_written |= (uint32_t)(status_applied(status) == CS_APPLIED_YES)
                              << index;
    } else if (reply->id >= self->first_ticket) {
        self->have_read |= (uint32_t)(status == CS_OK) << index;
    }
}

static uint32_t find_running(const struct tolerance *self)
{
    uint32_t mask = 0;
    for (uint32_t i = 0; i < self->machines.count; i++) {
        const struct machine *machine = &self->machines.at[i];
        mask |= (uint32_t)(machine->replica != nullptr && machine->paused_until_us == 0)
                << i;
    }
    return mask;
}

static void
ask(struct tolerance *self, uint32_t index, enum ticket kind, size_t value_bytes)
{
    static const uint32_t OPERATIONS[] = {OP_STATUS, OP_PUT, OP_GET};
    static const uint8_t VALUE[SMALL_BYTES];
    struct request request = {
        .ticket = ++self->ticket_count * TICKET_KINDS + kind,
        .command.op = {.number = OPERATIONS[kind],
                       .key = view_of_text(kind == TICKET_STATUS ? "" : "key"),
                       .value = view_of(VALUE, value_bytes)},
        .timeout_ms = TIMEOUT_MS};
    if (mask_has(find_running(self), index)) {
        self->world->stats->operations++;
        service_on_request(self->machines.at[index].service, 1, &request,
                           self->world->now_us / MS);
    }
}

static void turn(struct tolerance *self)
{
    if (!self->is_idle && self->world->now_us >= self->next_request_us) {
        self->next_request_us = self->world->now_us + REQUEST_MS * MS;
        for (uint32_t i = 0; i < self->machines.count; i++) {
            ask(self, i, TICKET_PUT, SMALL_BYTES);
            ask(self, i, TICKET_GET, 0);
        }
    }
    connections_turn(&self->connections);
    machines_turn(&self->machines);
}

static void pass(struct tolerance *self, uint64_t duration_us)
{
    uint64_t until_us = self->world->now_us + duration_us;
    while (self->world->now_us < until_us && !self->world->violation.is_found) {
        turn(self);
    }
}

/* True if `count` nodes each serve a new write and a new linearizable read in time. */
static bool serve(struct tolerance *self, uint32_t count, uint64_t within_ms)
{
    uint64_t until_us = self->world->now_us + within_ms * MS;
    self->first_ticket = (self->ticket_count + 1) * TICKET_KINDS;
    self->have_written = self->have_read = 0;
    self->is_idle = false;
    while (mask_count(self->have_written & self->have_read) < count) {
        if (self->world->now_us >= until_us || self->world->violation.is_found) {
            return false;
        }
        turn(self);
    }
    return true;
}

/* ---- faults ---- */

static uint32_t draw_among(struct tolerance *self, uint32_t mask)
{
    uint32_t index = NODES_MAX;
    CHECK(mask != 0);
    while (index == NODES_MAX || !mask_has(mask, index)) {
        index = (uint32_t)random_below(&self->random, self->machines.count);
    }
    return index;
}

static void note_cuts(struct tolerance *self, uint32_t node, uint32_t others)
{
    for (uint32_t i = 0; i < self->machines.count; i++) {
        if (i != node && mask_has(others, i)) {
            self->cuts[node] |= 1u << i;
            self->cuts[i] |= 1u << node;
        }
    }
}

static void strike_link(struct tolerance *self, enum fault fault, uint32_t node)
{
    uint32_t others = 1u << draw_among(self, ~(1u << node));
    enum ways ways = (enum ways)random_between(&self->random, WAY_OUT, WAYS_BOTH);
    const struct outage outage = {.end_us = NEVER,
                                  .period_us = NEVER,
                                  .down_us = NEVER,
                                  .is_of_port = random_permille(&self->random, 500),
                                  .spares_heartbeats = fault == ONLY_HEARTBEATS};
    others |= fault == CUT_LINKS ? (uint32_t)random_draw(&self->random) : 0;
    TRACE(self->world, nullptr, "others=%x ways=%d port=%d", others, (int)ways,
          outage.is_of_port);
    connections_cut(&self->connections, node, others, ways, &outage);
    note_cuts(self, node, others);
}

static void strike(struct tolerance *self)
{
    enum fault fault = (enum fault)random_below(&self->random, FAULTS);
    uint32_t node = draw_among(self, find_running(self));
    struct machine *machine = &self->machines.at[node];
    TRACE(self->world, nullptr, "fault %d at %s", (int)fault, machine_label(machine));
    self->kinds |= 1u << fault;
    if (fault <= ONLY_HEARTBEATS) {
        strike_link(self, fault, node);
    } else if (fault == KILLED) {
        machine_kill(machine, NEVER);
    } else if (fault == FROZEN) {
        machine->paused_until_us = NEVER;
    } else if (fault == RESTARTED) {
        machine_crash(machine, random_skewed(&self->random, MS, SECOND));
    } else {
        machine_impair(machine, (enum machine_defect)random_between(
                                    &self->random, MACHINE_FULL, MACHINE_STUCK));
        self->is_idle = false; // only a write reveals a disk that hangs
    }
}

/* ---- the judges ---- */

static uint32_t read_tolerated(const char *status)
{
    static const char FIELD[] = "\"failures_tolerated\":";
    const char *field = strstr(status, FIELD);
    CHECK(field != nullptr);
    return (uint32_t)strtoul(field + strlen(FIELD), nullptr, 10);
}

static const char *summary_of(const struct tolerance *self, uint32_t index)
{
    return strstr(self->status[index], "\"summary\":");
}

/* A status that promised nothing would never be caught, so simple faults have exact figures. */
static void judge_modesty(struct tolerance *self, uint32_t index, uint32_t quorum)
{
    uint32_t running_count = mask_count(find_running(self));
    if ((self->kinds & ~(1u << KILLED | 1u << FROZEN | 1u << RESTARTED)) != 0 ||
        running_count < quorum) {
        return;
    }
    // An even number of voters is a warning.
    bool is_healthy = running_count == self->machines.count && running_count % 2 == 1;
    if (read_tolerated(self->status[index]) != running_count - quorum ||
        is_healthy != (strstr(self->status[index], "nodes are healthy") != nullptr)) {
        FAIL(self, "H6", "%u nodes are sound, but n%u has %s", running_count, index,
             summary_of(self, index));
    }
}

/* A node names no sound link. It names each cut one if it reaches both ends. */
static void
judge_link(struct tolerance *self, uint32_t index, uint32_t one, uint32_t other)
{
    char text[2 * MEMBER_NAME_BYTES + 64];
    (void)snprintf(text, sizeof text, "the link between %s and %s fails, although",
                   self->machines.at[one].name, self->machines.at[other].name);
    bool is_named = strstr(self->status[index], text) != nullptr;
    bool is_cut = mask_has(self->cuts[one], other);
    uint32_t ends = 1u << one | 1u << other;
    // Beside other faults, a node may not get far enough in its start to send heartbeats.
    bool sees_ends =
        (ends & (self->cuts[index] | 1u << index)) == 0 && self->kinds < 1u << KILLED;
    if (is_named ? !is_cut : is_cut && sees_ends) {
        FAIL(self, "H5", "the link of n%u and n%u is %s, but n%u has %s", one, other,
             is_cut ? "cut" : "sound", index, summary_of(self, index));
    }
    if (is_named && sees_ends) {
        SEE(self, LINK_NAMED);
    }
}

/* Returns the node that claims the most, and whether any calls all nodes healthy. */
static uint32_t
read_statuses(struct tolerance *self, uint32_t quorum, bool *out_is_healthy)
{
    uint32_t count = self->machines.count;
    uint32_t boldest = (uint32_t)__builtin_ctz(find_running(self));
    for (uint32_t i = boldest; i < count; i++) {
        if (!mask_has(find_running(self), i)) {
            continue;
        }
        ask(self, i, TICKET_STATUS, 0); // the response comes at once
        TRACE(self->world, nullptr, "n%u has %s", i, summary_of(self, i));
        *out_is_healthy |= strstr(self->status[i], "nodes are healthy") != nullptr;
        if (read_tolerated(self->status[i]) > read_tolerated(self->status[boldest])) {
            boldest = i;
        }
        judge_modesty(self, i, quorum);
        for (uint32_t pair = 0; pair < count * count; pair++) {
            if (pair / count < pair % count) {
                judge_link(self, i, pair / count, pair % count);
            }
        }
    }
    return boldest;
}

/* The loss of a sound voter hurts most, so one of those is likelier. */
static void stop_voter(struct tolerance *self)
{
    uint32_t sound = find_running(self);
    for (uint32_t i = 0; i < self->machines.count; i++) {
        if (self->cuts[i] != 0 || self->machines.at[i].defect != MACHINE_SOUND) {
            sound &= ~(1u << i);
        }
    }
    bool is_worst = random_permille(&self->random, 700) && sound != 0;
    struct machine *machine =
        &self->machines.at[draw_among(self, is_worst ? sound : find_running(self))];
    TRACE(self->world, nullptr, "%s stops", machine_label(machine));
    if (random_permille(&self->random, 500)) {
        machine_kill(machine, NEVER);
    } else {
        machine->paused_until_us = NEVER;
    }
}

static void judge_claims(struct tolerance *self)
{
    uint32_t count = self->machines.count;
    uint32_t quorum = count / 2 + 1;
    bool is_healthy = false;
    uint32_t boldest = read_statuses(self, quorum, &is_healthy);
    uint32_t tolerated = read_tolerated(self->status[boldest]);
    if (is_healthy && !serve(self, count, HEALTHY_MS)) {
        FAIL(self, "H5", "all nodes were called healthy, but only the mask %x serves",
             self->have_written & self->have_read);
    }
    if (is_healthy) {
        SEE(self, HEALTHY);
    } else if (mask_count(find_running(self)) == count && tolerated < count - quorum) {
        SEE(self, ALL_UP);
    }
    for (uint32_t i = 0; i < tolerated; i++) {
        stop_voter(self);
    }
    if (tolerated > 0 && !serve(self, quorum, FAILOVER_MS)) {
        FAIL(self, "H6", "without %u voters the cluster stops, but n%u had %s", tolerated,
             boldest, summary_of(self, boldest));
    }
    if (tolerated > 0 && (self->kinds & ~(1u << RESTARTED)) != 0) {
        SEE(self, SURVIVED);
    }
}

static void play(struct tolerance *self)
{
    if (!serve(self, self->machines.count, FAILOVER_MS)) {
        FAIL(self, "L1", "the cluster does not form");
        return;
    }
    self->is_idle = random_permille(&self->random, 400);
    pass(self, FORMED_MS * MS);
    uint64_t fault_count =
        random_between(&self->random, 1, smaller(FAULTS_MAX, self->machines.count - 1));
    for (uint64_t i = 0; i < fault_count && !self->world->violation.is_found; i++) {
        strike(self);
        pass(self, random_skewed(&self->random, MS, 3 * SECOND));
    }
    pass(self, STILL_MS * MS + random_skewed(&self->random, MS, 20 * SECOND));
    if (!self->world->violation.is_found) {
        judge_claims(self);
    }
}

bool tolerance_run(struct world *world, uint64_t seed, bool is_tracing)
{
    static const uint32_t SIZES[] = {3, 3, 4, 5, 5, 5};
    struct tolerance *self = calloc(1, sizeof *self);
    CHECK(self != nullptr);
    machines_reset_world(world, seed, is_tracing);
    self->world = world;
    random_init(&self->random, seed, 71);
    world->swarm.node_count =
        SIZES[random_below(&self->random, sizeof SIZES / sizeof *SIZES)];
    machines_init(&self->machines, world, world->swarm.node_count);
    machines_make_servers(&self->machines);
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
