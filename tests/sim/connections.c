#include "sim/connections.h"

#include "base/extremes.h"
#include "engine/paxos/member.h"

enum {
    RETRANSMIT_MS = 200, // Linux's shortest timeout; it doubles with each attempt
    // As in src/net/peers/dealer.c.
    UNACKED_MS = 1500,
    CONNECT_MS = 1000,
    RECONNECT_MS = 20,
    RECONNECT_MAX_MS = 200,
};

static_assert(RECONNECTED_MS == UNACKED_MS + CONNECT_MS + RECONNECT_MAX_MS,
              "a connection closes, and one attempt fails");

void connections_init(struct sim_connections *connections, struct machines *machines)
{
    *connections = (struct sim_connections){.machines = machines};
    random_init(&connections->random, machines->world->seed, 54);
}

/* ---- faults ---- */

void connections_cut(struct sim_connections *connections,
                     uint32_t index,
                     uint32_t others,
                     enum ways ways,
                     const struct outage *outage)
{
    for (uint32_t i = 0; i < NODES_MAX; i++) {
        if (mask_has(others, i) && (ways & WAY_OUT) != 0) {
            connections->directions[index][i].outage = *outage;
        }
        if (mask_has(others, i) && (ways & WAY_IN) != 0) {
            connections->directions[i][index].outage = *outage;
        }
    }
}

void connections_heal(struct sim_connections *connections)
{
    TRACE(connections->machines->world, nullptr, "the links heal");
    for (uint32_t from = 0; from < NODES_MAX; from++) {
        for (uint32_t to = 0; to < NODES_MAX; to++) {
            struct direction *direction = &connections->directions[from][to];
            direction->outage = (struct outage){};
            direction->bytes_per_s = 0;
        }
    }
}

static bool is_down(const struct outage *outage, uint64_t at_us)
{
    return at_us >= outage->begin_us && at_us < outage->end_us &&
           (at_us - outage->begin_us) % outage->period_us < outage->down_us;
}

static const struct outage *find_outage(const struct sim_connections *connections,
                                        uint32_t from,
                                        uint32_t to,
                                        bool is_urgent)
{
    static const struct outage NONE;
    const struct outage *outage = &connections->directions[from][to].outage;
    return is_urgent && outage->spares_heartbeats ? &NONE : outage;
}

/* The first transmission of a packet that finds the link up; NEVER: the connection closes first. */
static uint64_t find_passage_us(const struct outage *outage, uint64_t sent_us)
{
    for (uint64_t after_ms = 0; after_ms < UNACKED_MS;
         after_ms = 2 * after_ms + RETRANSMIT_MS) {
        if (!is_down(outage, sent_us + after_ms * MS)) {
            return sent_us + after_ms * MS;
        }
    }
    return NEVER;
}

/* ---- frames ---- */

static uint64_t block(struct sim_connection *connection, uint64_t until_us)
{
    connection->is_blocked = true;
    connection->until_us = smaller(connection->until_us, until_us);
    return NEVER;
}

uint64_t connections_transmit(struct sim_connections *connections,
                              uint32_t from,
                              uint32_t to,
                              bool is_urgent,
                              size_t bytes)
{
    struct world *world = connections->machines->world;
    struct direction *direction = &connections->directions[from][to];
    struct sim_connection *connection = &direction->connections[is_urgent];
    if (!connection->is_open || connection->is_blocked) {
        return NEVER;
    }
    uint64_t sent_us = larger(world->now_us, connection->busy_until_us);
    uint64_t left_us =
        find_passage_us(find_outage(connections, from, to, is_urgent), sent_us);
    if (left_us == NEVER) {
        return block(connection, sent_us + UNACKED_MS * MS);
    }
    // Without acknowledgements frames still arrive, but the sender cannot know that.
    const struct outage *back = find_outage(connections, to, from, is_urgent);
    if (!back->is_of_port && find_passage_us(back, left_us) == NEVER) {
        connection->until_us = smaller(connection->until_us, left_us + UNACKED_MS * MS);
    }
    if (direction->bytes_per_s != 0 && !is_urgent) {
        left_us += bytes * SECOND / direction->bytes_per_s;
    }
    connection->busy_until_us = left_us;
    return left_us;
}

/* ---- closing and opening ---- */

static bool runs(const struct machine *machine)
{
    return machine->replica != nullptr &&
           machine->machines->world->now_us >= machine->paused_until_us;
}

/* Returns true if the connection has closed now. */
static bool
tend(struct sim_connections *connections, uint32_t from, uint32_t to, bool is_urgent)
{
    struct direction *direction = &connections->directions[from][to];
    struct sim_connection *connection = &direction->connections[is_urgent];
    const struct machine *sender = &connections->machines->at[from];
    const struct machine *receiver = &connections->machines->at[to];
    uint64_t now_us = connections->machines->world->now_us;
    if (connection->lives[0] != sender->life) {
        *connection = (struct sim_connection){.lives = {sender->life}};
    }
    bool is_orphan =
        receiver->replica == nullptr || connection->lives[1] != receiver->life;
    if (now_us < connection->until_us && !(connection->is_open && is_orphan)) {
        return false;
    }
    const struct outage *back = find_outage(connections, to, from, is_urgent);
    bool is_reached = !is_down(find_outage(connections, from, to, is_urgent), now_us) &&
                      (back->is_of_port || !is_down(back, now_us));
    if (now_us < connection->until_us && !is_reached) {
        return false; // the reset does not arrive
    }
    bool was_open = connection->is_open;
    uint64_t pause_ms =
        was_open ? RECONNECT_MS
                 : random_between(&connections->random, RECONNECT_MS, RECONNECT_MAX_MS) +
                       (is_reached ? 0 : CONNECT_MS);
    bool opens = !was_open && is_reached && runs(receiver);
    *connection =
        (struct sim_connection){.is_open = opens,
                                .until_us = opens ? NEVER : now_us + pause_ms * MS,
                                .lives = {sender->life, receiver->life}};
    if (was_open || opens) {
        TRACE(connections->machines->world, nullptr, "n%u to n%u %s, urgent=%d", from, to,
              opens ? "opens" : "closes", is_urgent);
    }
    return was_open;
}

static void tend_link(struct sim_connections *connections, uint32_t from, uint32_t to)
{
    struct replica *replica = connections->machines->at[from].replica;
    (void)tend(connections, from, to, true); // a server does not notice when it closes
    if (!tend(connections, from, to, false)) {
        return;
    }
    replica_on_peer_lost(replica, to, connections->machines->world->now_us / MS);
}

void connections_turn(struct sim_connections *connections)
{
    const struct machines *machines = connections->machines;
    for (uint32_t from = 0; from < machines->count; from++) {
        for (uint32_t to = 0; to < machines->count && runs(&machines->at[from]); to++) {
            if (to != from) {
                tend_link(connections, from, to);
            }
        }
    }
}
