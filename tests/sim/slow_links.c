/*
 * The nodes have the server's sizes, timers and connections. Each link is fast or slow, and nothing
 * is lost. So the leader must stay, and must send each value only once.
 */
#include "sim/slow_links.h"

#include "sim/connections.h"

#include "base/check.h"

#include <stdlib.h>

enum {
    VALUE_BYTES = 200 * 1000,
    VALUES_MAX = 4,
    CROSSING_MIN_MS = 500, // of a value over a slow link
    CROSSING_MAX_MS = 3000,
    FORMED_MS = 2000,
    // Each value may cross two slow links before its result is known.
    TIMEOUT_MS = 2 * VALUES_MAX * CROSSING_MAX_MS + 1000,
};

struct slow_links {
    struct world *world;
    struct random random;
    struct machines machines;
    struct sim_connections connections;
    uint64_t carried_bytes[NODES_MAX][NODES_MAX]; // in large frames; from, to
    uint32_t sent_count;
    uint32_t answered_count;
    bool is_formed;
};

#define FAIL(self, rule, ...)                                                            \
    report_fail((self)->world, rule, nullptr, 0, NO_BALLOT, __VA_ARGS__)

static uint64_t
transmit(void *context, uint32_t from, uint32_t to, bool is_urgent, size_t bytes)
{
    struct slow_links *self = context;
    self->carried_bytes[from][to] += bytes >= VALUE_BYTES ? bytes : 0;
    bool leads = replica_view(self->machines.at[from].replica)->role == PAXOS_LEADER;
    if (leads && self->carried_bytes[from][to] / VALUE_BYTES > self->sent_count) {
        FAIL(self, "A11", "n%u sends a value to n%u again", from, to);
    }
    return connections_transmit(&self->connections, from, to, is_urgent, bytes);
}

static void stepped(void *context,
                    struct machine *machine,
                    const struct paxos_core *core,
                    const struct paxos_effects *effects,
                    const struct paxos_view *view)
{
    struct slow_links *self = context;
    (void)core;
    (void)view;
    for (uint32_t i = 0; i < effects->trace_count && self->is_formed; i++) {
        uint32_t kind = effects->traces[i].kind;
        if (kind == PAXOS_TRACE_HANDOVER || kind == PAXOS_TRACE_LEADING) {
            FAIL(self, "E6", "a slow link makes n%u change the leader", machine->seat);
        }
    }
}

static void
take_answer(void *context, const struct machine *machine, const struct response *reply)
{
    struct slow_links *self = context;
    self->answered_count++;
    if (status_applied(reply->result.status) != CS_APPLIED_YES) {
        FAIL(self, "L1", "a put at n%u ends with status %d", machine->seat,
             (int)reply->result.status);
    }
}

static void put(struct slow_links *self, uint32_t index)
{
    static const uint8_t VALUE[VALUE_BYTES];
    struct request request = {.ticket = ++self->sent_count,
                              .timeout_ms = TIMEOUT_MS,
                              .command.op = {.number = OP_PUT,
                                             .key = view_of_text("key"),
                                             .value = view_of(VALUE, VALUE_BYTES)}};
    self->world->stats->operations++;
    service_on_request(self->machines.at[index].service, 1, &request,
                       self->world->now_us / MS);
}

static void turn(struct slow_links *self)
{
    connections_turn(&self->connections);
    machines_turn(&self->machines);
}

static void pass(struct slow_links *self, uint64_t for_us)
{
    uint64_t until_us = self->world->now_us + for_us;
    while (self->world->now_us < until_us && !self->world->violation.is_found) {
        turn(self);
    }
}

static void await_answers(struct slow_links *self)
{
    while (self->answered_count < self->sent_count && !self->world->violation.is_found) {
        turn(self);
    }
}

static void maybe_slow_down(struct slow_links *self, uint32_t from, uint32_t to)
{
    uint64_t crossing_ms =
        random_between(&self->random, CROSSING_MIN_MS, CROSSING_MAX_MS);
    if (from != to && random_permille(&self->random, 700)) {
        TRACE(self->world, nullptr, "a value takes %u ms from n%u to n%u",
              (unsigned)crossing_ms, from, to);
        self->connections.directions[from][to].bytes_per_s =
            (uint64_t)VALUE_BYTES * 1000 / crossing_ms;
    }
}

static void slow_down(struct slow_links *self)
{
    for (uint32_t from = 0; from < self->machines.count; from++) {
        for (uint32_t to = 0; to < self->machines.count; to++) {
            maybe_slow_down(self, from, to);
        }
    }
}

static void play(struct slow_links *self)
{
    pass(self, FORMED_MS * MS + random_below(&self->random, SECOND));
    self->is_formed = true;
    slow_down(self);
    uint32_t index = (uint32_t)random_below(&self->random, self->machines.count);
    bool is_in_turn = random_permille(&self->random, 500);
    for (uint64_t left = random_between(&self->random, 1, VALUES_MAX); left > 0; left--) {
        put(self, index);
        pass(self, random_skewed(&self->random, MS, 200 * MS));
        if (is_in_turn) {
            await_answers(self);
        }
    }
    await_answers(self);
    pass(self, CROSSING_MAX_MS * MS);
}

bool slow_links_run(struct world *world, uint64_t seed, bool is_tracing)
{
    struct slow_links *self = calloc(1, sizeof *self);
    CHECK(self != nullptr);
    machines_reset_world(world, seed, is_tracing);
    self->world = world;
    random_init(&self->random, seed, 53);
    world->swarm.node_count = random_permille(&self->random, 500) ? 5 : 3;
    machines_init(&self->machines, world, world->swarm.node_count);
    machines_make_servers(&self->machines);
    self->machines.hooks = (struct machine_hooks){.context = self,
                                                  .answer = take_answer,
                                                  .stepped = stepped,
                                                  .transmit = transmit};
    connections_init(&self->connections, &self->machines);
    play(self);
    world->stats->simulated_us += world->now_us;
    machines_fini(&self->machines);
    free(self);
    return !world->violation.is_found;
}
