/*
 * swarm.c - each seed has its own sort of world: which faults are on and how strong,
 * how large the windows, rings, blocks and values are. A world with everything on finds
 * less than many with some things on (swarm testing, Groce et al. 2012).
 */
#include "sim/server.h"
#include "sim/world.h"

#include "base/check.h"
#include "base/extremes.h"
#include "base/limits.h"
#include "engine/paxos/timers.h"
#include "engine/wal/thread.h"

enum { SERVER_PERMILLE = 600 };
enum { BEYOND_PERMILLE = 50, DAMAGE_PERMILLE = 200, TROUBLE_PERMILLE = 250 };
enum { TIGHT_PERMILLE = 250, DISTANT_PERMILLE = 125, TOKEN_PERMILLE = 125 };
enum { SNAPSHOT_PERMILLE = 333, SNAPSHOT_SLOTS = 20, SNAPSHOT_SLOTS_MAX = 300 };

static void draw_size(struct swarm *swarm, struct random *random);
static void draw_network(struct swarm *swarm, struct random *random);
static void draw_troubles(struct swarm *swarm, uint64_t seed);
static void draw_disk(struct swarm *swarm, struct random *random);
static void draw_core(struct swarm *swarm, struct random *random);
static void draw_tight(struct swarm *swarm, uint64_t seed);
static void draw_sessions(struct swarm *swarm, uint64_t seed);
static void draw_options(struct swarm *swarm, uint64_t seed);
static void
draw_snapshots(struct swarm *swarm, uint64_t seed, const struct swarm_options *options);
static void draw_faults(struct swarm *swarm,
                        struct random *random,
                        const struct swarm_options *options);

static void
draw_distance(struct swarm *swarm, uint64_t seed, const struct swarm_options *options);

static void draw_etcd(struct swarm *swarm, uint64_t seed);

/* Replaces the sizes and timers that were drawn. A thin link takes as long as its bytes do. */
static void draw_server(struct swarm *swarm, uint64_t seed)
{
    struct random random;
    random_init(&random, seed, 21);
    if (!random_permille(&random, SERVER_PERMILLE)) {
        return;
    }
    server_set_core(&swarm->core);
    swarm->batch_commands_max = LIMIT_BATCH_COMMANDS;
    swarm->batch_bytes_max = LIMIT_BATCH_BYTES;
    swarm->requests_waiting_max = SERVER_REQUESTS_WAITING;
    swarm->eager_slots_max = SERVER_EAGER_SLOTS;
    swarm->turn_work = 0;
    swarm->link_frames_max = LIMIT_PEER_QUEUE_MESSAGES;
    swarm->seal_after_us = WAL_SEAL_AFTER_MS * MS;
    // One record may hold the whole log of a seed, and must fit into half a segment. Retries and
    // empty slots can double the log.
    uint64_t log_bytes =
        (uint64_t)swarm->operation_target * (swarm->value_bytes_max + 200);
    while (swarm->segment_bytes < 4 * log_bytes) {
        swarm->segment_bytes *= 2;
    }
    swarm->block_bytes_max = (uint32_t)(swarm->segment_bytes / 4);
    swarm->is_timed = swarm->link_bytes_per_s == 0;
}

void swarm_draw(struct swarm *swarm, uint64_t seed, const struct swarm_options *options)
{
    struct random random;
    random_init(&random, seed, 1);
    *swarm = (struct swarm){0};
    draw_size(swarm, &random);
    draw_network(swarm, &random);
    draw_troubles(swarm, seed);
    draw_disk(swarm, &random);
    draw_core(swarm, &random);
    draw_tight(swarm, seed);
    draw_sessions(swarm, seed);
    draw_options(swarm, seed);
    swarm->has_tokens = swarm->has_tokens || options->has_tokens;
    draw_snapshots(swarm, seed, options);
    draw_faults(swarm, &random, options);
    draw_distance(swarm, seed, options);
    if (options->is_long) {
        swarm->safety_us = 114 * SECOND;
        swarm->operations_min = swarm->operations_min * 10 / 3; // fewer on distant links
        swarm->operation_target = (uint32_t)random_between(&random, 1100, 2000);
    }
    draw_server(swarm, seed);
    swarm->core.vote_trip_ms = server_draw_vote_trip_ms(seed);
    if (options->heartbeat_ms != 0) {
        paxos_set_timers(&swarm->core, options->heartbeat_ms);
        swarm->is_timed = false; // this world's bounds are those of the default
    }
    if (options->has_etcd) {
        draw_etcd(swarm, seed);
    }
}

static void draw_size(struct swarm *swarm, struct random *random)
{
    static const uint32_t counts[] = {3, 3, 3, 3, 3, 3, 3, 3, 3, 5,
                                      5, 5, 5, 5, 5, 4, 4, 4, 2, 1};
    swarm->node_count = counts[random_below(random, sizeof counts / sizeof counts[0])];
    swarm->safety_us = 14 * SECOND;
    swarm->operations_min = 300;
    swarm->client_count = (uint32_t)random_between(random, 3, CLIENTS_MAX);
    swarm->key_count = (uint32_t)random_skewed(random, 1, KEYS_MAX);
    swarm->hot_permille = (uint32_t)random_between(random, 0, 400);
    swarm->operation_target = (uint32_t)random_between(random, 350, 700);
    swarm->value_bytes_max = (uint32_t)random_skewed(random, 8, 2000);
    swarm->turn_delay_us =
        random_permille(random, 300) ? 0 : (uint32_t)random_skewed(random, 1, 2000);
    swarm->tells_peer_lost = random_permille(random, 500);
}

/* On in half of the seeds, and then mostly weak. */
static uint32_t draw_permille(struct random *random, uint32_t most)
{
    return random_permille(random, 500) ? 0 : (uint32_t)random_skewed(random, 1, most);
}

static void draw_network(struct swarm *swarm, struct random *random)
{
    swarm->latency_us = (uint32_t)random_skewed(random, 20, 2000);
    swarm->jitter_us = (uint32_t)random_skewed(random, 1, 5000);
    swarm->delay = random_permille(random, 400)
                       ? DELAY_EVEN
                       : (enum delay_kind)random_below(random, DELAY_KINDS);
    swarm->spike_permille = draw_permille(random, 50);
    swarm->loss_permille = draw_permille(random, 300);
    swarm->duplicate_permille = draw_permille(random, 300);
    swarm->replay_permille = draw_permille(random, 500);
    swarm->corrupt_permille = draw_permille(random, 50);
    swarm->is_ordered = random_permille(random, 500);
    swarm->link_frames_max = (uint32_t)random_skewed(random, 16, 2000);
}

/* Of heartbeats only what strikes all frames: without them nobody would stay leader. */
static void draw_troubles(struct swarm *swarm, uint64_t seed)
{
    struct random random;
    random_init(&random, seed, 7);
    bool has_some = random_permille(&random, 750);
    for (uint32_t type = 1; type < FRAME_TYPES; type++) {
        bool is_struck = random_permille(&random, TROUBLE_PERMILLE);
        uint64_t trouble = random_between(&random, TROUBLE_LOST, TROUBLE_KINDS - 1);
        bool is_heartbeat = type == PAXOS_HEARTBEAT || type == PAXOS_HEARTBEAT_REPLY;
        if (has_some && is_struck && !is_heartbeat) {
            swarm->trouble[type] = (enum trouble)trouble;
        }
    }
}

static void draw_disk(struct swarm *swarm, struct random *random)
{
    swarm->sync_us = (uint32_t)random_skewed(random, 50, 5000);
    swarm->sync_jitter_us = (uint32_t)random_skewed(random, 1, 20000);
    swarm->is_buffered = random_permille(random, 300);
    swarm->block_bytes_max = (uint32_t)random_skewed(random, 512, 64 * 1024);
    swarm->segment_bytes = (uint64_t)4096 << random_between(random, 6, 8);
}

static uint32_t at_least(uint32_t number, uint32_t least)
{
    return number < least ? least : number;
}

static void draw_core(struct swarm *swarm, struct random *random)
{
    struct paxos_settings *core = &swarm->core;
    core->heartbeat_ms = 50;
    core->idle_heartbeat_ms = (uint32_t)random_between(random, 0, 4) * 50;
    core->tell_ms = core->idle_heartbeat_ms / 50;
    core->read_widen_ms = core->tell_ms * core->tell_ms * 2; // up to 32, for slow links
    core->patience_min_ms = core->idle_heartbeat_ms == 200 ? 150 : 0;
    core->resend_ms = 100;
    core->stall_ms = 1000;
    core->read_retry_ms = 150;
    core->window_entries = (uint32_t)random_skewed(random, 1, 64);
    core->window_bytes = random_skewed(random, 64, 64 * 1024);
    core->ring_entries = 4;
    while (core->ring_entries < 4 * core->window_entries ||
           random_permille(random, 300)) {
        core->ring_entries *= 2;
    }
    core->ring_bytes = random_skewed(random, 256, 1024 * 1024);
    // As in a server, one record with the whole ring must fit into half a segment.
    core->ring_bytes = smaller(core->ring_bytes, swarm->segment_bytes / 4);
    core->message_entries = (uint32_t)random_skewed(random, 1, 32);
    core->message_bytes = random_skewed(random, 64, 64 * 1024);
    swarm->batch_commands_max = (uint32_t)random_skewed(random, 1, 64);
    swarm->batch_bytes_max = (uint32_t)random_skewed(random, 64, 16 * 1024);
    swarm->requests_waiting_max = (uint32_t)random_skewed(random, 2, 256);
    swarm->eager_slots_max =
        random_permille(random, 700) ? 0 : (uint32_t)random_between(random, 1, 4);
}

/* Settings that are mostly generous, in some seeds as tight as they may be. */
static void draw_tight(struct swarm *swarm, uint64_t seed)
{
    struct paxos_settings *core = &swarm->core;
    struct random random;
    random_init(&random, seed, 10);
    bool forgets_soon = random_permille(&random, TIGHT_PERMILLE);
    bool repeats_soon = random_permille(&random, TIGHT_PERMILLE);
    bool asks_soon = random_permille(&random, TIGHT_PERMILLE);
    bool writes_singly = random_permille(&random, TIGHT_PERMILLE);
    bool seals_at_once = random_permille(&random, TIGHT_PERMILLE);
    bool seals_late = random_permille(&random, TIGHT_PERMILLE);
    bool pauses_often = random_permille(&random, TIGHT_PERMILLE);
    swarm->turn_work = pauses_often ? (uint32_t)random_skewed(&random, 1, 200) : 0;
    core->ring_bytes = forgets_soon ? 0 : core->ring_bytes;
    core->resend_ms = repeats_soon ? 30 : core->resend_ms;
    core->read_retry_ms = asks_soon ? 30 : core->read_retry_ms;
    swarm->block_bytes_max = writes_singly ? 1 : swarm->block_bytes_max;
    swarm->seal_after_us = seals_at_once ? 0 : seals_late ? 10 * SECOND : 20 * MS;
}

/*
 * Round trips of up to a quarter of a second, links that carry about twice what the clients cause,
 * or both. Windows and messages are then large enough for the writes of one round trip.
 */
static void
draw_distance(struct swarm *swarm, uint64_t seed, const struct swarm_options *options)
{
    struct paxos_settings *core = &swarm->core;
    struct random random;
    random_init(&random, seed, 20);
    swarm->slowness = 1;
    if (!random_permille(&random, DISTANT_PERMILLE) && !options->is_distant) {
        return;
    }
    uint64_t kind = random_below(&random, 3);
    uint32_t distance_us = (uint32_t)random_between(&random, 25 * MS, 110 * MS);
    swarm->are_all_distant = random_permille(&random, 500);
    swarm->distance_us = kind != 0 ? distance_us : 0;
    swarm->link_bytes_per_s = kind != 1 ? 50000 + 30 * swarm->value_bytes_max : 0;
    swarm->slowness = 2;
    swarm->operations_min = 100;
    swarm->link_frames_max = at_least(swarm->link_frames_max, 256);
    swarm->requests_waiting_max = at_least(swarm->requests_waiting_max, 16);
    core->window_entries = at_least(core->window_entries, 16);
    core->window_bytes = at_least((uint32_t)core->window_bytes, 32 * 1024);
    core->ring_entries = at_least(core->ring_entries, 64);
    core->ring_bytes = at_least((uint32_t)core->ring_bytes, 64 * 1024);
    core->message_entries = at_least(core->message_entries, 8);
    core->message_bytes = at_least((uint32_t)core->message_bytes, 16 * 1024);
    core->resend_ms = 100;
}

/* In half of the seeds; in some of them they expire, in some there is hardly room. */
static void draw_sessions(struct swarm *swarm, uint64_t seed)
{
    struct random random;
    random_init(&random, seed, 9);
    bool has_some = random_permille(&random, 500);
    swarm->session_permille = has_some ? (uint32_t)random_between(&random, 200, 1000) : 0;
    bool is_short = random_permille(&random, 300);
    uint64_t idle_ms = random_skewed(&random, 100, 4000);
    swarm->session_idle_ms = is_short ? idle_ms : LIMIT_SESSION_IDLE_MS;
    bool is_narrow = random_permille(&random, 300);
    uint64_t most = random_between(&random, 1, 6);
    swarm->sessions_max = is_narrow ? most : LIMIT_SESSIONS;
    bool has_few_responses = random_permille(&random, 250);
    swarm->responses_limit_bytes =
        has_few_responses ? random_between(&random, 8000, 64000) : 0;
}

/* In half of the seeds clients ask for more than plain reads and writes. */
static void draw_options(struct swarm *swarm, uint64_t seed)
{
    struct random random;
    random_init(&random, seed, 13);
    bool has_some = random_permille(&random, 500);
    uint32_t permille = (uint32_t)random_between(&random, 100, 900);
    swarm->option_permille = has_some ? permille : 0;
    bool has_watchers = random_permille(&random, 500);
    uint32_t watchers = (uint32_t)random_between(&random, 1, WATCHERS_MAX);
    swarm->watcher_count = has_watchers ? watchers : 0;
    swarm->has_tokens = random_permille(&random, TOKEN_PERMILLE);
}

/* Of the seeds with snapshots half make one each 20 slots, the others anything. */
static void
draw_snapshots(struct swarm *swarm, uint64_t seed, const struct swarm_options *options)
{
    struct random random;
    random_init(&random, seed, 11);
    bool has_some = random_permille(&random, SNAPSHOT_PERMILLE) || options->has_snapshots;
    bool is_usual = random_permille(&random, 500);
    uint64_t slots = random_skewed(&random, 1, SNAPSHOT_SLOTS_MAX);
    slots = is_usual ? SNAPSHOT_SLOTS : slots;
    swarm->snapshot_slots = has_some ? slots : 0;
    swarm->snapshot_part_bytes = (uint64_t)4096 << random_between(&random, 0, 6);
}

static void draw_faults(struct swarm *swarm,
                        struct random *random,
                        const struct swarm_options *options)
{
    for (uint32_t i = 0; i < FAULT_KINDS; i++) {
        bool is_damage = i == FAULT_DAMAGE;
        bool is_on = random_permille(random, is_damage ? DAMAGE_PERMILLE : 400) ||
                     (is_damage && options->has_damage);
        uint32_t weight = is_on ? (uint32_t)random_skewed(random, 1, 16) : 0;
        swarm->fault_weight[i] = weight;
        swarm->fault_weight_sum += weight;
    }
    swarm->fault_every_us = random_skewed(random, 150 * MS, 4 * SECOND);
    swarm->down_us_max = random_skewed(random, 20 * MS, 3 * SECOND);
    swarm->is_beyond = random_permille(random, BEYOND_PERMILLE);
}

/* The other clients do less, and only what the model knows. */
static void draw_etcd(struct swarm *swarm, uint64_t seed)
{
    struct random random;
    random_init(&random, seed, 18);
    swarm->has_etcd = true;
    // Its long keys outgrow the estimate of draw_server(), so a whole message must fit.
    while (swarm->segment_bytes < 3 * swarm->core.message_bytes) {
        swarm->segment_bytes *= 2;
    }
    swarm->has_tokens = false;
    swarm->option_permille = 0;
    swarm->session_permille = 0;
    swarm->key_count = 1 + swarm->key_count % MODEL_PLAIN_KEYS;
    swarm->operation_target /= 8;
    swarm->operations_min = 0;
    swarm->requests_waiting_max = at_least(swarm->requests_waiting_max, 16);
    uint64_t history_bytes = random_skewed(&random, 512, 32 * 1024);
    swarm->history_bytes = random_permille(&random, 700) ? history_bytes : 0;
    uint32_t turn_work = (uint32_t)random_skewed(&random, 1, 200);
    if (random_permille(&random, 500)) {
        swarm->turn_work = turn_work;
        swarm->is_timed = false;
    }
}
