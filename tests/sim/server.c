#include "sim/server.h"

#include "engine/paxos/timers.h"
#include "sim/machines.h"

enum { SEGMENT_BYTES = 4 * 1024 * 1024 }; // half of it holds the whole log of a seed
enum { EAGER_TRIP_MS = 1000 };            // longer than the syncs of every fit disk

void server_set_core(struct paxos_settings *core)
{
    paxos_set_timers(core, SERVER_HEARTBEAT_MS);
    core->tell_ms = 2;
    core->read_widen_ms = 2;
    core->window_entries = LIMIT_WINDOW_ENTRIES;
    core->window_bytes = LIMIT_WINDOW_BYTES;
    core->ring_entries = LIMIT_RING_ENTRIES;
    core->ring_bytes = LIMIT_RING_BYTES;
    core->message_entries = LIMIT_MESSAGE_ENTRIES;
    core->message_bytes = LIMIT_MESSAGE_BYTES;
}

uint32_t server_draw_vote_trip_ms(uint64_t seed)
{
    struct random random;
    random_init(&random, seed, 61);
    return random_permille(&random, 500) ? EAGER_TRIP_MS : 0;
}

void machines_make_servers(struct machines *machines)
{
    machines->are_servers = machines->is_calm = machines->is_quick = true;
    machines->segment_bytes = SEGMENT_BYTES;
    machines->window_entries = LIMIT_WINDOW_ENTRIES;
}

static void size_server(struct replica_settings *settings)
{
    server_set_core(&settings->core);
    settings->requests_waiting_max = SERVER_REQUESTS_WAITING;
    settings->request_bytes_waiting_max = LIMIT_REQUEST_BYTES_WAITING;
    settings->batch_commands_max = LIMIT_BATCH_COMMANDS;
    settings->batch_bytes_max = LIMIT_BATCH_BYTES;
    settings->eager_slots_max = SERVER_EAGER_SLOTS;
    settings->history_bytes = 0; // the default
}

void machines_adjust_settings(const struct machines *machines,
                              struct replica_settings *settings)
{
    if (machines->are_servers) {
        size_server(settings);
    } else {
        settings->core.vote_trip_ms = server_draw_vote_trip_ms(machines->world->seed);
    }
    if (machines->ring_bytes != 0) {
        settings->core.ring_bytes = machines->ring_bytes;
    }
    if (machines->world->options.heartbeat_ms != 0) {
        paxos_set_timers(&settings->core, machines->world->options.heartbeat_ms);
    }
}
