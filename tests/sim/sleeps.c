/*
 * Each write increments a counter of its own under an idempotency key, so no counter may pass 1.
 * A node can fall asleep at any point of a turn. Requests then wait in its sockets, and the frames
 * of its last turn may leave only when it wakes. The network keeps every frame, unlike TCP.
 */
#include "sim/sleeps.h"

#include "base/check.h"
#include "base/sleep.h"
#include "sim/machines.h"

#include <stdio.h>
#include <stdlib.h>

enum {
    WRITES_MAX = 48,
    SOCKET_MAX = 256,
    FORMED_MS = 2000,
    BUSY_MS = 1500,                // new writes begin around the time of falling asleep
    RETRY_MS = 3 * 60 * 1000,      // for how long the manual allows retries
    REMEMBERED_MS = 5 * 60 * 1000, // K5
    SETTLE_MS = 4000,
    NAME_BYTES = 16,
};

struct write {
    uint64_t next_us; // of its next attempt; NEVER: it has ended
    uint64_t last_us; // no attempt begins later
    uint64_t timeout_ms;
    bool is_acknowledged;
};

struct sleeper {
    _Atomic uint64_t awake_ms;
    uint64_t life;      // of the process that `awake_ms` belongs to
    uint64_t asleep_us; // it falls asleep in its first turn from then on; NEVER: no more
    uint64_t length_us;
    bool holds_frames;           // ... before it has sent the frames of that turn
    uint32_t socket[SOCKET_MAX]; // writes whose requests it has not read
    uint32_t socket_count;
};

struct sleeps {
    struct world *world;
    struct random random;
    struct machines machines;
    struct sleeper sleepers[NODES_MAX];
    struct write
        writes[WRITES_MAX + NODES_MAX]; // the last ones test each node in the end
};

static struct cs_view name_of(uint32_t write, char out[NAME_BYTES])
{
    (void)snprintf(out, NAME_BYTES, "w%u", write);
    return view_of_text(out);
}

/* ---- clients ---- */

/* A client gives up on a silent node, often before that node's timeout, and tries any node. */
static void attempt(struct sleeps *self, uint32_t index)
{
    struct write *write = &self->writes[index];
    const uint64_t node = random_below(&self->random, self->machines.count);
    struct sleeper *sleeper = &self->sleepers[node];
    if (self->machines.at[node].replica != nullptr &&
        sleeper->socket_count < SOCKET_MAX) {
        TRACE(self->world, nullptr, "w%u is sent to n%u", index, (unsigned)node);
        sleeper->socket[sleeper->socket_count++] = index;
    }
    write->next_us =
        self->world->now_us + random_skewed(&self->random, 100 * MS, 90 * SECOND);
    write->next_us = write->next_us <= write->last_us ? write->next_us : NEVER;
}

/* Some responses are lost, so their clients retry a write that has been applied. */
static void
take_answer(void *context, const struct machine *machine, const struct response *reply)
{
    struct sleeps *self = context;
    struct write *write = &self->writes[reply->id - 1];
    TRACE(self->world, nullptr, "w%u ends at n%u: %s", (unsigned)reply->id - 1,
          machine->seat, status_word(reply->result.status));
    if (status_applied(reply->result.status) == CS_APPLIED_YES) {
        write->is_acknowledged = true;
        write->next_us = random_permille(&self->random, 800) ? NEVER : write->next_us;
    }
}

static void read_socket(struct sleeps *self, uint32_t node)
{
    struct sleeper *sleeper = &self->sleepers[node];
    for (uint32_t i = 0; i < sleeper->socket_count; i++) {
        char name[NAME_BYTES];
        const uint32_t index = sleeper->socket[i];
        const struct cs_view key = name_of(index, name);
        struct request request = {
            .ticket = index + 1,
            .timeout_ms = self->writes[index].timeout_ms,
            .command = {.op = {.number = OP_INCR, .key = key, .amount = 1}, .once = key}};
        self->world->stats->operations++;
        service_on_request(self->machines.at[node].service, 1, &request,
                           self->world->now_us / MS);
    }
    sleeper->socket_count = 0;
}

/* ---- nodes ---- */

static uint64_t
transmit(void *context, uint32_t from, uint32_t to, bool is_urgent, size_t bytes)
{
    const struct sleeps *self = context;
    const struct sleeper *sleeper = &self->sleepers[from];
    const uint64_t now_us = self->world->now_us;
    (void)bytes;
    // Heartbeats would fill the sleeper's queue, and displace the frames that matter.
    if (is_urgent && now_us + SECOND < self->machines.at[to].paused_until_us) {
        return NEVER;
    }
    bool is_held = sleeper->holds_frames && now_us >= sleeper->asleep_us;
    return is_held ? now_us + sleeper->length_us : now_us;
}

/* What the engine does before it reads its input. */
static void begin_turn(struct sleeps *self, uint32_t node)
{
    struct machine *machine = &self->machines.at[node];
    struct sleeper *sleeper = &self->sleepers[node];
    const uint64_t now_us = self->world->now_us;
    if (machine->replica == nullptr ||
        now_us + MACHINES_TURN_MS * MS < machine->paused_until_us) {
        return;
    }
    if (sleeper->life != machine->life) {
        sleeper->life = machine->life;
        sleeper->awake_ms = now_us / MS;
    }
    if (sleep_measure_ms(&sleeper->awake_ms, now_us / MS) >= SLEEP_MS) {
        TRACE(self->world, nullptr, "n%u has slept, and restarts", node);
        sleeper->socket_count = 0;
        machine_stop(machine, random_skewed(&self->random, MS, SECOND));
    } else {
        read_socket(self, node);
    }
}

static void end_turn(struct sleeps *self, uint32_t node)
{
    struct sleeper *sleeper = &self->sleepers[node];
    const uint64_t now_us = self->world->now_us;
    if (now_us >= sleeper->asleep_us) {
        TRACE(self->world, nullptr, "n%u sleeps for %llu ms", node,
              (unsigned long long)(sleeper->length_us / MS));
        self->machines.at[node].paused_until_us = now_us + sleeper->length_us;
        sleeper->asleep_us = NEVER;
    }
}

static void pass_until(struct sleeps *self, uint64_t until_us)
{
    while (self->world->now_us < until_us && !self->world->violation.is_found) {
        for (uint32_t i = 0; i < WRITES_MAX; i++) {
            if (self->world->now_us >= self->writes[i].next_us) {
                attempt(self, i);
            }
        }
        for (uint32_t node = 0; node < self->machines.count; node++) {
            begin_turn(self, node);
        }
        machines_turn(&self->machines);
        for (uint32_t node = 0; node < self->machines.count; node++) {
            end_turn(self, node);
        }
    }
}

/* ---- a seed ---- */

/* Returns when it wakes. Most sleeps outlast the stored responses; some go unnoticed. */
static uint64_t plan_sleep(struct sleeps *self, struct sleeper *sleeper, uint64_t at_us)
{
    const bool is_long = random_permille(&self->random, 700);
    const uint64_t least_ms = is_long ? REMEMBERED_MS : 1000;
    sleeper->asleep_us = at_us;
    sleeper->length_us =
        random_between(&self->random, least_ms, least_ms + (uint64_t)2 * SLEEP_MS) * MS;
    sleeper->holds_frames = random_permille(&self->random, 700);
    return at_us + sleeper->length_us;
}

/* Many writes arrive just as the first node falls asleep. */
static void plan_writes(struct sleeps *self, uint64_t asleep_us)
{
    for (uint32_t i = 0; i < WRITES_MAX; i++) {
        struct write *write = &self->writes[i];
        const uint64_t spread_us = (i % 2 == 0 ? 2 * MACHINES_TURN_MS : BUSY_MS / 2) * MS;
        write->next_us =
            asleep_us - spread_us + random_below(&self->random, 2 * spread_us);
        write->last_us = write->next_us + RETRY_MS * MS;
        write->timeout_ms = random_between(&self->random, 1000, CLIENT_TIMEOUT_MAX_MS);
    }
}

static void judge_node(struct sleeps *self, const struct machine *machine)
{
    if (machine->replica == nullptr ||
        !self->writes[WRITES_MAX + machine->seat].is_acknowledged) {
        report_fail(self->world, "L1", nullptr, 0, NO_BALLOT,
                    "n%u serves no write after the sleeps", machine->seat);
        return;
    }
    for (uint32_t i = 0; i < WRITES_MAX; i++) {
        char name[NAME_BYTES];
        struct kv_item item = {};
        (void)kv_get(replica_state(machine->replica), name_of(i, name), &item);
        if (item.version > 1 || (item.version == 0 && self->writes[i].is_acknowledged)) {
            report_fail(self->world, item.version > 1 ? "X10" : "I9", nullptr, 0,
                        NO_BALLOT, "n%u has applied w%u %llu times", machine->seat, i,
                        (unsigned long long)item.version);
        }
    }
}

static void play(struct sleeps *self)
{
    const uint32_t count = self->machines.count;
    const uint64_t asleep_us = FORMED_MS * MS + BUSY_MS * MS;
    const uint64_t first = random_below(&self->random, count);
    uint64_t woken_us = plan_sleep(self, &self->sleepers[first], asleep_us);
    for (uint32_t node = 0; node < count; node++) {
        if (node != first && random_permille(&self->random, 150)) {
            const uint64_t at_us =
                asleep_us + random_skewed(&self->random, 1, 30 * SECOND);
            const uint64_t end_us = plan_sleep(self, &self->sleepers[node], at_us);
            woken_us = end_us > woken_us ? end_us : woken_us;
        }
    }
    plan_writes(self, asleep_us);
    pass_until(self, woken_us + SETTLE_MS * MS);
    for (uint32_t i = 0; i < WRITES_MAX; i++) {
        self->writes[i].next_us = NEVER;
    }
    for (uint32_t node = 0; node < count; node++) {
        struct sleeper *sleeper = &self->sleepers[node];
        self->writes[WRITES_MAX + node].timeout_ms = SETTLE_MS;
        sleeper->socket[0] = WRITES_MAX + node;
        sleeper->socket_count = 1;
    }
    pass_until(self, self->world->now_us + SETTLE_MS * MS);
    for (uint32_t node = 0; node < count; node++) {
        judge_node(self, &self->machines.at[node]);
    }
}

bool sleeps_run(struct world *world, uint64_t seed, bool is_tracing)
{
    struct sleeps *self = calloc(1, sizeof *self);
    CHECK(self != nullptr);
    machines_reset_world(world, seed, is_tracing);
    self->world = world;
    random_init(&self->random, seed, 67);
    world->swarm.node_count = random_permille(&self->random, 250) ? 5 : 3;
    machines_init(&self->machines, world, world->swarm.node_count);
    machines_make_servers(&self->machines);
    self->machines.hooks = (struct machine_hooks){.context = self,
                                                  .answer = take_answer,
                                                  .transmit = transmit};
    for (uint32_t node = 0; node < NODES_MAX; node++) {
        self->sleepers[node].asleep_us = NEVER;
    }
    play(self);
    world->stats->simulated_us += world->now_us;
    machines_fini(&self->machines);
    free(self);
    return !world->violation.is_found;
}
