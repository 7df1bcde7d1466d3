#include "sim/world.h"

#include "base/check.h"

#include <stdlib.h>

static void reset(struct world *world, uint64_t seed);
static void happen(struct world *world, const struct sim_event *event);
static void enter_phase(struct world *world, enum phase phase);

struct world *world_new(struct stats *stats)
{
    struct world *world = calloc(1, sizeof *world);
    CHECK(world != NULL);
    world->stats = stats;
    for (uint32_t i = 0; i < PROCESSES_MAX; i++) {
        struct node *node = &world->nodes[i];
        node->inbox = calloc(INBOX_MAX, sizeof *node->inbox);
        CHECK(node->inbox != NULL);
        node->disk = sim_disk_new(0, DISK_BYTES);
        node->files = sim_disk_files(node->disk);
        node->monitor = monitor_new();
    }
    return world;
}

/* Processes that live at the end of a seed end with it. */
static void end_processes(struct world *world)
{
    for (uint32_t i = 0; i < PROCESSES_MAX; i++) {
        struct node *node = &world->nodes[i];
        node->stays_down = true;
        node_crash(world, node, false);
        // One that failed while it started is not up, and has its log open.
        logging_close(node);
        service_destroy(&node->service);
        replica_destroy(&node->replica);
    }
}

void world_destroy(struct world **world_slot)
{
    struct world *world = *world_slot;
    for (uint32_t i = 0; i < PROCESSES_MAX; i++) {
        struct node *node = &world->nodes[i];
        shadow_fini(&node->shadow);
        holes_fini(&node->holes);
        holes_fini(&node->image.holes);
        keeping_fini(&node->keeping);
        free(node->image.log.chains);
        sim_disk_destroy(&node->disk);
        monitor_destroy(&node->monitor);
        buffer_fini(&node->log.queued);
        buffer_fini(&node->log.in_flight);
        free(node->log.queued_bytes);
        free(node->inbox);
    }
    events_fini(&world->events);
    network_fini(&world->network);
    history_release(&world->history);
    judge_fini(&world->judge);
    times_fini(&world->times);
    watchers_fini(world);
    etcd_fini(&world->etcd);
    promises_destroy(&world->promises);
    buffer_fini(&world->names.branches);
    buffer_fini(&world->scratch);
    free(world);
    *world_slot = NULL;
}

void world_prepare(struct world *world, uint64_t seed)
{
    reset(world, seed);
}

bool world_run(struct world *world, uint64_t seed, bool is_tracing)
{
    reset(world, seed);
    world->is_tracing = is_tracing;
    network_trace_troubles(world);
    struct sim_event event;
    while (world->phase != PHASE_END && !world->violation.is_found &&
           events_take(&world->events, &event)) {
        CHECK(event.time_us >= world->now_us);
        world->now_us = event.time_us;
        world->event_count++;
        report_hash(world, event.time_us ^ (uint64_t)event.kind << 56);
        happen(world, &event);
        if (world->event_count >= EVENTS_MAX) {
            report_fail(world, "runaway", NULL, 0, NO_BALLOT,
                        "more than %d events happened", EVENTS_MAX);
        }
    }
    end_processes(world);
    world->stats->seeds++;
    const bool is_main = !world->swarm.has_etcd && world->promises == nullptr;
    world->stats->main_worlds += is_main;
    world->stats->timed_worlds += is_main && world->swarm.is_timed;
    world->stats->simulated_us += world->now_us;
    world->stats->events += world->event_count;
    world->stats->sizes[world->swarm.node_count]++;
    return !world->violation.is_found;
}

static void vary(struct world *world)
{
    const struct variant *variant = &world->variant;
    bool is_whole = variant_is_whole(variant);
    variant_apply(variant, &world->swarm);
    world->safety_us = is_whole || variant->safety_ms == 0 ? world->swarm.safety_us
                                                           : variant->safety_ms * MS;
    world->operations_min = is_whole ? world->swarm.operations_min : 0;
    world->fault_count = 0;
    world->was_formed = false;
    world->exchanged = 0;
    world->is_double_reached = false;
}

static void reset(struct world *world, uint64_t seed)
{
    world->seed = seed;
    world->now_us = 0;
    world->phase = PHASE_SAFETY;
    world->event_count = 0;
    world->hash = seed;
    world->violation = (struct violation){0};
    world->atlas = (struct atlas){0};
    world->liveness = (struct liveness){.core_mask = UINT32_MAX};
    swarm_draw(&world->swarm, seed, &world->options);
    vary(world);
    seed += world->variant.salt * 0x9e3779b97f4a7c15u;
    random_init(&world->net_random, seed, 2);
    random_init(&world->work_random, seed, 3);
    random_init(&world->fault_random, seed, 4);
    random_init(&world->turn_random, seed, 5);
    random_init(&world->log_random, seed, 6);
    random_init(&world->session_random, seed, 8);
    random_init(&world->snapshot_random, seed, 12);
    random_init(&world->option_random, seed, 14);
    random_init(&world->watch_random, seed, 15);
    random_init(&world->token_random, seed, 16);
    events_clear(&world->events);
    promises_reset(world, seed);
    network_reset(world);
    judge_reset(&world->judge);
    history_reset(&world->history);
    times_reset(&world->times);
    for (uint32_t i = 0; i < world->swarm.node_count; i++) {
        node_reset(world, &world->nodes[i], i);
        uint64_t start = random_skewed(&world->turn_random, 1, 500 * MS);
        events_plan(&world->events, start, SIM_RESTART, i, 0);
    }
    node_reset(world, &world->nodes[DOUBLE], 0);
    clients_reset(world);
    sessions_reset(world);
    watchers_reset(world);
    tokens_reset(world);
    etcd_reset(world, seed);
    faults_plan_next(world);
    events_plan(&world->events, world->safety_us, SIM_PHASE, 0, PHASE_LIVENESS);
}

static void happen_at_node(struct world *world, const struct sim_event *event)
{
    struct node *node = &world->nodes[event->node];
    if (event->kind == SIM_TURN) {
        if (event->time_us == node->turn_at_us) {
            node_turn(world, node);
        }
    } else if (event->kind == SIM_COMMIT_DONE) {
        logging_commit_done(world, node, event->argument);
    } else if (event->kind == SIM_COMMIT_SLOW) {
        logging_commit_slow(world, node, event->argument);
    } else if (event->kind == SIM_SEAL) {
        logging_seal(world, node, event->argument);
    } else if (event->kind == SIM_SEGMENT_DONE) {
        logging_segment_done(world, node, event->argument);
    } else if (event->kind == SIM_READ_DONE) {
        logging_read_done(world, node, (uint32_t)event->argument);
    } else if (event->kind == SIM_PEER_LOST) {
        struct inbox_item item = {.kind = INBOX_PEER_LOST,
                                  .index = (uint32_t)event->argument};
        (void)node_push(world, node, &item);
    } else if (event->kind == SIM_RESTART) {
        if (!node->is_up && !node->stays_down && event->argument == node->life) {
            node_start(world, node);
        }
    } else if (event->kind == SIM_RESUME) {
        if (event->argument == node->pause_number) {
            node_resume(world, node);
        }
    } else if (event->kind == SIM_CLOCK) {
        if (event->argument == node->clock.change) {
            clock_set_rate(world, node, node->clock.usual_ppm);
        }
    } else if (event->kind == SIM_SEGMENT_RETRY) {
        logging_retry_segment(world, node, event->argument);
    } else if (event->kind == SIM_DISK_ROOM) {
        if (event->argument == node->log.room_change) {
            logging_set_room(node, true);
        }
    } else if (event->kind == SIM_KEEPER) {
        keeping_end_order(world, node, event->argument);
    } else if (event->kind == SIM_CUT) {
        logging_cut(world, node, event->argument);
    } else if (event->kind == SIM_DISK_NORMAL) {
        if (event->argument == node->log.slow_change) {
            node->log.slowness = 1;
        }
    } else {
        clients_probe(world, node);
    }
}

static bool is_formed(struct world *world)
{
    bool is_started = true;
    for (uint32_t i = 0; i < world->swarm.node_count; i++) {
        is_started = is_started && world->nodes[i].shadow.durable.config.started;
    }
    world->was_formed = world->was_formed || is_started;
    return world->was_formed;
}

/*
 * A cluster forms only with all its nodes (C8). Where faults never let it, they wait in the
 * second half of their time: without a past there is little to break, and with a node
 * down for good it could not form at all.
 */
static void strike(struct world *world)
{
    world->fault_count++;
    if (world->phase != PHASE_SAFETY) {
        return;
    }
    bool is_waiting = !is_formed(world) && world->now_us > world->safety_us / 2;
    if (!is_waiting && variant_keeps_strike(&world->variant, world->fault_count)) {
        faults_strike(world);
    } else {
        faults_plan_next(world);
    }
}

static void happen(struct world *world, const struct sim_event *event)
{
    switch ((enum sim_event_kind)event->kind) {
    case SIM_FRAME:
        network_arrive(world, (uint32_t)event->argument);
        return;
    case SIM_CLIENT:
        clients_act(world, event->node);
        return;
    case SIM_GIVE_UP:
        clients_give_up(world, (uint32_t)event->argument);
        return;
    case SIM_WATCHER:
        watchers_act(world, event->node);
        return;
    case SIM_TOKEN:
        tokens_act(world);
        return;
    case SIM_ETCD:
        etcd_act(world);
        return;
    case SIM_PROMISE:
        promises_act(world, event->argument);
        return;
    case SIM_CANCEL:
        options_cancel(world, (uint32_t)event->argument);
        return;
    case SIM_HEAL:
        if (event->argument == world->network.fault_number) {
            TRACE(world, NULL, "the network heals");
            shapes_heal(world);
        }
        return;
    case SIM_FLAP:
        shapes_flap(world, event->node, event->argument);
        return;
    case SIM_FAULT:
        strike(world);
        return;
    case SIM_PHASE:
        enter_phase(world, (enum phase)event->argument);
        return;
    case SIM_TURN:
    case SIM_COMMIT_DONE:
    case SIM_COMMIT_SLOW:
    case SIM_SEAL:
    case SIM_SEGMENT_DONE:
    case SIM_SEGMENT_RETRY:
    case SIM_DISK_ROOM:
    case SIM_READ_DONE:
    case SIM_PEER_LOST:
    case SIM_RESTART:
    case SIM_RESUME:
    case SIM_CLOCK:
    case SIM_DISK_NORMAL:
    case SIM_PROBE:
    case SIM_KEEPER:
    case SIM_CUT:
        happen_at_node(world, event);
        return;
    case SIM_EVENT_KINDS:
        break;
    }
}

static void plan_phase(struct world *world, uint64_t after_us, enum phase phase)
{
    events_plan(&world->events, world->now_us + after_us * world->swarm.slowness,
                SIM_PHASE, 0, phase);
}

/* Returns false if the seed needs another quiet second. */
static bool end_seed(struct world *world)
{
    struct liveness *liveness = &world->liveness;
    uint32_t count = world->history.count;
    bool is_thin = count < world->operations_min;
    if ((is_thin || liveness->was_thin) &&
        world->now_us < world->swarm.safety_us + THIN_US) {
        liveness->was_thin = is_thin; // clients that waited for nodes finish first
        return false;
    }
    if ((world->promises != nullptr && !promises_judge_end(world)) ||
        !liveness_end(world)) {
        return false;
    }
    judge_end(world);
    // Where most have halted there is nobody to ask.
    if (is_thin && !world->atlas.went_beyond) {
        report_fail(world, "workload", NULL, 0, NO_BALLOT, "only %u operations", count);
    }
    if (!world->violation.is_found) {
        history_judge(world);
    }
    return true;
}

static void enter_phase(struct world *world, enum phase phase)
{
    struct liveness *liveness = &world->liveness;
    if (phase == PHASE_LIVENESS || liveness->begins_again) {
        world->phase = PHASE_LIVENESS;
        liveness_begin(world);
        plan_phase(world, world->swarm.is_timed ? liveness->bound_us : 2 * SETTLED_US,
                   PHASE_SETTLED);
    } else if (phase == PHASE_SETTLED && liveness_judge(world)) {
        world->phase = PHASE_SETTLED;
        // If clients go on, a quiet second must follow.
        liveness->was_thin = world->history.count < world->operations_min;
        plan_phase(world, SETTLED_US, PHASE_END);
    } else if (phase == PHASE_END && end_seed(world)) {
        world->phase = PHASE_END;
    } else {
        plan_phase(world, SETTLED_US, phase);
    }
}
