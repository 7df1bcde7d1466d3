#include "sim/world.h"

#include "base/check.h"
#include "base/level.h"
#include "engine/replica/origin.h"
#include "engine/wal/record.h"
#include "sim/auditing.h"

#include <stdlib.h>

static void append_log(void *context, struct queued_record **queued);
static void read_log(void *context,
                     cs_slot first,
                     cs_slot last,
                     uint32_t max_entries,
                     uint64_t max_bytes,
                     uint64_t cookie);
static void order_snapshot(void *context, const struct snapshot_order *order);
static void set_base(void *context, const struct wal_base *base);
static void answer(void *context, uint64_t client, struct response *reply);
static bool tell(void *context, uint64_t client, const struct response *reply);
static void trace(void *context, const struct paxos_trace *trace);
static bool
replay_log(struct world *world, struct node *node, const struct wal_recovery *recovery);
static void drop_inbox(struct world *world, struct node *node);
static void tell_peers(struct world *world, const struct node *node);

enum { STOP_MS = 2000 }; // as the engine does, once it has a peer's snapshot

static struct port_context contexts[PROCESSES_MAX];

void node_reset(struct world *world, struct node *node, uint32_t seat)
{
    node->index = (uint32_t)(node - world->nodes);
    node->seat = seat;
    node->is_up = false;
    node->is_paused = false;
    node->is_stopping = false;
    node->stays_down = false;
    node->loss = LOSS_NONE;
    node->lost_incarnation = (struct paxos_id){0};
    node->joins = false;
    node->is_disowned = false;
    node->is_patched = false;
    node->lost_length = 0;
    node->halt_count = 0;
    node->has_bad_copy = false;
    node->has_rotted = false;
    holes_clear(&node->holes);
    node->beginning = (struct beginning){0};
    node->next_base = (struct wal_base){0};
    node->pulled_us = 0;
    node->pulled_life = 0;
    node->image.is_kept = false;
    node->has_old_copy = false;
    node->remembered = (struct memory){0};
    node->life = 0;
    node->pause_number = 0;
    node->boot = 0;
    node->starts = 0;
    node->crash_plan = CRASH_NOT;
    node->incarnation = (struct paxos_id){0};
    node->inbox_count = 0;
    node->turn_at_us = NEVER;
    node->held = 0;
    node->readiness = (struct readiness){0};
    node->promise_sent = (struct paxos_ballot){0};
    random_init(&node->disk_random, world->seed, 100 + node->index);
    random_init(&node->clock_random, world->seed, 200 + node->index);
    random_init(&node->identity_random, world->seed, 300 + node->index);
    sim_disk_reset(node->disk, random_draw(&node->disk_random));
    sim_disk_set_direct(node->disk, !world->swarm.is_buffered);
    sim_disk_set_says_room(node->disk, world->seed % 2 == 0);
    sim_disk_set_can_reserve(node->disk, world->seed % 4 == 2);
    node->files = sim_disk_files(node->disk);
    shadow_clear(&node->shadow);
    auditing_reset(node);
    pasts_reset(&node->keeping.pasts, world->seed, node->index);
    node->clock = (struct sim_clock){0};
    clock_reset(world, node);
    node->log.slowness = 1;
    logging_set_room(node, true);
    node->log.last_block = 0;
    contexts[node->index] = (struct port_context){.world = world, .node = node};
}

struct paxos_id node_draw_id(struct node *node)
{
    uint64_t high = random_draw(&node->identity_random) | 1;
    return (struct paxos_id){.high = high, .low = random_draw(&node->identity_random)};
}

static void make_settings(struct world *world,
                          struct node *node,
                          const struct wal_recovery *recovery,
                          struct replica_settings *settings)
{
    const struct swarm *swarm = &world->swarm;
    struct random *random = &node->identity_random;
    *settings = (struct replica_settings){
        .core = swarm->core,
        .address_book = network_book(world),
        .requests_waiting_max = swarm->requests_waiting_max,
        .request_bytes_waiting_max = 1024 * 1024,
        .batch_commands_max = swarm->batch_commands_max,
        .batch_bytes_max = swarm->batch_bytes_max,
        .eager_slots_max = swarm->eager_slots_max,
        .turn_work = swarm->turn_work,
        .sessions_max = swarm->sessions_max,
        .session_idle_ms = swarm->session_idle_ms,
        .responses_limit_bytes = swarm->responses_limit_bytes,
        .snapshot_slots = swarm->snapshot_slots,
        .segment_bytes = swarm->segment_bytes,
        .snapshot_part_bytes = swarm->snapshot_part_bytes,
        .history_bytes = swarm->history_bytes,
        .absence_ms = world->seed % 4 == 3 ? 2000 : 0,
        .state_bytes_max = promises_state_limit(world),
        .checkpoint_slots = 16,
    };
    struct paxos_settings *core = &settings->core;
    core->member_index = node->seat;
    core->member_count = swarm->node_count;
    core->incarnation = recovery->incarnation;
    core->fresh_cluster_id = origin_draw_empty(0, node_draw_id(node));
    core->joins = node->joins;
    core->boot = recovery->boot;
    core->nonce = random_draw(random) | 1;
    core->seed = random_draw(random);
    core->now_ms = clock_own_ms(world, node);
}

static void
make_service(struct world *world, struct node *node, const struct wal_recovery *recovery)
{
    const struct swarm *swarm = &world->swarm;
    const bool has_callers =
        swarm->has_tokens || swarm->has_etcd || world->promises != nullptr;
    const struct service_settings settings = {
        .cluster_name = "sim",
        .durability = WAL_SYNC,
        .version = "simulated",
        .audits_writes = auditing_is_on(world),
        .audited_slot = auditing_restart(node, recovery),
        .etcd_url = swarm->has_etcd ? "http://sim" : NULL,
        .security = has_callers ? SERVICE_MIXED : SERVICE_OPEN};
    const struct service_callbacks callbacks = {
        .context = &contexts[node->index],
        .respond = answer,
        .audit = auditing_take_line,
        .audit_backlog = auditing_backlog,
        .send_event = tell,
        .wall_us = world->promises != nullptr ? promises_wall_clock(node)
                                              : tokens_clock_of(world, node)};
    node->service = service_new(node->replica, &settings, &callbacks);
}

void node_start(struct world *world, struct node *node)
{
    CHECK(!node->is_up);
    struct wal_recovery recovery;
    node->life++;
    node->starts++;
    world->stats->starts++;
    sim_disk_restart(node->disk);
    if (!logging_open(world, node, &recovery)) {
        return;
    }
    if (operators_find_exchanged(world, node, &recovery)) {
        return;
    }
    if (!atlas_same_id(node->incarnation, recovery.incarnation)) {
        node->promise_sent = (struct paxos_ballot){0}; // by another one
    }
    node->incarnation = recovery.incarnation;
    judge_recovery(world, node, &recovery);
    judge_damages(world, node);
    damage_note_superblock(node);
    if (world->violation.is_found) {
        return;
    }
    if (recovery.fault_count > 0 && world->swarm.node_count == 1) {
        logging_refuse(world, node, "slots are lost, and there is nobody to ask");
        return;
    }
    struct kv *kv = NULL;
    if (!keeping_load(world, node, &recovery, &kv)) {
        return;
    }
    TRACE(world, node,
          "start boot=%llu length=%llu decided=%llu base=%llu cut=%llu promised=%s "
          "accepted=%s torn=%llu",
          (unsigned long long)recovery.boot, (unsigned long long)recovery.core.length,
          (unsigned long long)recovery.core.decided,
          (unsigned long long)recovery.base.slot, (unsigned long long)recovery.core.cut,
          report_ballot(recovery.core.promised), report_ballot(recovery.core.accepted),
          (unsigned long long)recovery.torn_blocks);
    world->stats->restarts_with_log += recovery.core.length > 0;
    world->stats->torn_blocks += recovery.torn_blocks;
    node->boot = recovery.boot;
    node->decided = recovery.core.decided;
    node->applied = 0;
    node->local_revision = 0;
    struct replica_settings settings;
    make_settings(world, node, &recovery, &settings);
    const struct replica_callbacks callbacks = {
        .context = &contexts[node->index],
        .send_peer = network_send,
        .should_attach = network_should_attach,
        .send_attached = network_send_attached,
        .send_urgent = network_send_urgent,
        .reply_peer = network_reply,
        .append_log = append_log,
        .read_log = read_log,
        .order_snapshot = order_snapshot,
        .set_base = set_base,
        .first_unaudited = auditing_first_unwritten,
        .trace = trace,
        .begun = monitoring_begun,
        .stepped = monitoring_stepped,
    };
    node->replica = replica_new(&settings, &callbacks, &recovery);
    make_service(world, node, &recovery);
    node->is_up = true;
    node->stop_until_ms = NEVER;
    keeping_begin(world, node, &kv);
    auditing_note_loaded(node);
    if (!replay_log(world, node, &recovery)) {
        return;
    }
    wal_forget_tail(node->log.wal);
    logging_begin(world, node);
    service_on_tick(node->service, clock_own_ms(world, node));
    node_plan_turn(world, node, world->now_us);
}

static bool
replay_log(struct world *world, struct node *node, const struct wal_recovery *recovery)
{
    cs_slot next = recovery->base.slot + 1;
    while (next <= recovery->core.length) {
        struct wal_slice slice = {0};
        enum wal_status status =
            wal_read(node->log.wal, next, recovery->core.length, 256, 1 << 20, &slice);
        if (status != WAL_OK && sim_disk_is_off(node->disk)) {
            wal_slice_fini(&slice);
            node_crash(world, node, true); // while it reads its own log
            return false;
        }
        if (status == WAL_OK && slice.entry_count == 0 && slice.fault.first != 0) {
            next = replica_replay_past(node->replica, &slice.fault);
            wal_slice_fini(&slice);
            continue;
        }
        if (status != WAL_OK || slice.entry_count == 0 || slice.entries[0].slot != next) {
            report_fail(world, "I21", node, next, NO_BALLOT,
                        "the recovered log cannot be read: status %d: %s", (int)status,
                        wal_error(node->log.wal));
            return false;
        }
        for (uint32_t i = 0; i < slice.entry_count; i++) {
            struct paxos_digest chain = shadow_chain(&node->shadow.durable, next);
            if (!digest_is(chain, slice.entries[i].chain) ||
                !replica_replay(node->replica, &slice.entries[i], slice.payloads[i])) {
                report_fail(world, "I21", node, next, NO_BALLOT,
                            "recovery gave another entry than was written");
                wal_slice_fini(&slice);
                return false;
            }
            next++;
        }
        wal_slice_fini(&slice);
    }
    return true;
}

void node_crash(struct world *world, struct node *node, bool is_power_loss)
{
    if (!node->is_up) {
        return;
    }
    // Its own end within a file call leaves the machine up.
    is_power_loss = is_power_loss && !sim_disk_has_ended(node->disk);
    TRACE(world, node, "crash%s", is_power_loss ? " power" : "");
    node->is_up = false;
    node->is_paused = false;
    node->is_stopping = false;
    node->life++;
    node->crash_plan = CRASH_NOT;
    clients_lose_node(world, node);
    drop_inbox(world, node);
    if (is_power_loss) {
        sim_disk_crash(node->disk);
        clock_reset(world, node);
    } else {
        sim_disk_restart(node->disk);
    }
    keeping_close(node);
    logging_close(node);
    service_destroy(&node->service);
    replica_destroy(&node->replica);
    node->turn_at_us = NEVER;
    if (!node->stays_down) {
        uint64_t down = random_skewed(&world->fault_random, MS, world->swarm.down_us_max);
        down += node->halt_count * HALTED_US; // its supervisor waits longer each time
        events_plan(&world->events, world->now_us + down, SIM_RESTART, node->index,
                    node->life);
    }
    if (world->swarm.tells_peer_lost && node->index != DOUBLE) {
        tell_peers(world, node);
    }
}

void node_exit(struct world *world, struct node *node)
{
    keeping_finish(node);
    logging_close(node);
    node_crash(world, node, false);
}

static void restart_now(struct world *world, struct node *node)
{
    if (!node->stays_down) {
        node->life++;
        events_plan(&world->events, world->now_us, SIM_RESTART, node->index, node->life);
    }
}

/*
 * It halts. If its directory is stale, it starts again at once, as a guest (M1); for other
 * reasons a person must decide, and its supervisor tries again and again.
 */
static void end_halted(struct world *world, struct node *node)
{
    uint32_t halt = replica_halt(node->replica);
    node->halt_count++;
    node->joins = node->joins || halt == PAXOS_HALT_WIPED;
    node_exit(world, node);
    if (!paxos_halt_is_stale(halt)) {
        return;
    }
    int error = wal_mark_stale(&node->files, node_draw_id(node));
    TRACE(world, node, "its directory is marked stale (%d)", error);
    node->is_disowned = error == 0;
    if (error == 0) {
        restart_now(world, node);
    }
}

/* It needs what a peer's snapshot has, and that is on its disk: it starts again with it. */
static void end_stopped(struct world *world, struct node *node)
{
    const struct wal_base pulled = *replica_received(node->replica);
    node_exit(world, node);
    if (pulled.slot != 0) {
        keeping_adopt(world, node, &pulled);
        restart_now(world, node);
    }
}

static void begin_stop(struct node *node, uint64_t now_ms)
{
    node->is_stopping = true;
    service_stop(node->service, now_ms);
}

/* The connections close, and those who had them hear of it. */
static void tell_peers(struct world *world, const struct node *node)
{
    for (uint32_t i = 0; i < world->swarm.node_count; i++) {
        if (i != node->seat && !world->network.links[node->seat][i].is_cut) {
            uint64_t delay = random_between(&world->turn_random, 50, 3000);
            events_plan(&world->events, world->now_us + delay, SIM_PEER_LOST, i,
                        node->seat);
        }
    }
}

static void drop_inbox(struct world *world, struct node *node)
{
    for (uint32_t i = 0; i < node->inbox_count; i++) {
        if (node->inbox[i].kind == INBOX_FRAME) {
            network_release(&world->network, node->inbox[i].index);
        }
    }
    node->inbox_count = 0;
    for (uint32_t i = 0; i < LOG_READS_MAX_SIM; i++) {
        if (node->reads[i].is_taken && node->reads[i].is_read) {
            wal_slice_fini(&node->reads[i].slice);
        }
        node->reads[i] = (struct log_read){0};
    }
}

void node_pause(struct world *world, struct node *node, uint64_t for_us)
{
    if (!node->is_up || node->is_paused) {
        return;
    }
    TRACE(world, node, "pause for %llu us", (unsigned long long)for_us);
    node->is_paused = true;
    node->pause_number++;
    events_plan(&world->events, world->now_us + for_us, SIM_RESUME, node->index,
                node->pause_number);
}

void node_resume(struct world *world, struct node *node)
{
    if (!node->is_up || !node->is_paused) {
        return;
    }
    TRACE(world, node, "resume");
    node->is_paused = false;
    if (node->log.is_busy && world->now_us >= node->log.commit_ends_us) {
        events_plan(&world->events, world->now_us, SIM_COMMIT_DONE, node->index,
                    node->log.commit_number);
    }
    node_plan_turn(world, node, world->now_us);
}

void node_plan_turn(struct world *world, struct node *node, uint64_t at_us)
{
    if (at_us < node->turn_at_us) {
        node->turn_at_us = at_us;
        events_plan(&world->events, at_us, SIM_TURN, node->index, 0);
    }
}

bool node_push(struct world *world, struct node *node, const struct inbox_item *item)
{
    // Frames leave room for what is not lost: completions, requests.
    uint32_t room = item->kind == INBOX_FRAME ? INBOX_MAX - 512 : INBOX_MAX;
    if (!node->is_up || node->inbox_count >= room) {
        return false;
    }
    node->inbox[node->inbox_count++] = *item;
    uint64_t delay = world->swarm.turn_delay_us;
    delay = delay == 0 ? 0 : random_below(&world->turn_random, delay);
    node_plan_turn(world, node, world->now_us + delay);
    return true;
}

bool node_is_leading(const struct node *node)
{
    return node->is_up && replica_view(node->replica)->role == PAXOS_LEADER;
}

static void take_slice(struct node *node, uint32_t index, uint64_t now_ms)
{
    struct log_read *read = &node->reads[index];
    if (read->is_before) {
        replica_on_truncated(node->replica, read->cut, read->cut_chain, now_ms);
    }
    replica_on_slice(node->replica, read->cookie, read->is_read ? &read->slice : NULL,
                     now_ms);
    if (read->is_read) {
        wal_slice_fini(&read->slice);
    }
    *read = (struct log_read){0};
}

static void take_item(struct world *world,
                      struct node *node,
                      const struct inbox_item *item,
                      uint64_t now_ms)
{
    struct replica *replica = node->replica;
    switch ((enum inbox_kind)item->kind) {
    case INBOX_FRAME:
        network_deliver(&world->network, item->index, replica, now_ms);
        return;
    case INBOX_DURABLE:
        replica_on_durable(replica, &item->done, item->sync_us, now_ms);
        return;
    case INBOX_SLICE:
        take_slice(node, item->index, now_ms);
        return;
    case INBOX_REQUEST:
        clients_deliver(world, node, item->index);
        return;
    case INBOX_WATCH:
        watchers_deliver(world, node, item->index);
        return;
    case INBOX_WATCH_END:
        watchers_cancel(world, node, item->index);
        return;
    case INBOX_CANCEL:
        clients_cancel(world, node, item->index);
        return;
    case INBOX_PEER_LOST:
        replica_on_peer_lost(replica, item->index, now_ms);
        replica_on_connected(replica, now_ms); // either is only a hint, and may be wrong
        return;
    case INBOX_DISK_SLOW:
        replica_on_disk_slow(replica, item->sync_us, now_ms);
        return;
    case INBOX_ROOM:
        replica_on_space(replica, item->index != 0 ? NULL : "its disk is full");
        return;
    case INBOX_STOP:
        begin_stop(node, now_ms);
        return;
    case INBOX_SNAPSHOT:
        keeping_deliver(node, now_ms);
        return;
    case INBOX_CUT:
        replica_on_compacted(replica, node->log.cut, node->log.cut_chain,
                             node->log.first_slot, now_ms);
        return;
    }
}

void node_turn(struct world *world, struct node *node)
{
    node->turn_at_us = NEVER;
    if (!node->is_up || node->is_paused) {
        return;
    }
    uint64_t now_ms = clock_own_ms(world, node);
    node->turn_revision = kv_revision(replica_state(node->replica));
    // What is pushed while these are served waits for the next turn.
    uint32_t count = node->inbox_count;
    for (uint32_t i = 0; i < count; i++) {
        take_item(world, node, &node->inbox[i], now_ms);
    }
    CHECK(node->inbox_count == count);
    node->inbox_count = 0;
    if (service_next_tick_ms(node->service) <= now_ms) {
        service_on_tick(node->service, now_ms);
    }
    service_flush(node->service, now_ms);
    judge_turn(world, node);
    judge_notes(world, node);
    liveness_note(world);
    readiness_note_turn(world, node);
    watchers_judge_turn(world, node);
    auditing_judge_turn(world, node);
    if (world->promises != nullptr) {
        promises_judge_turn(world, node);
    }
    if (replica_halt(node->replica) != PAXOS_HALT_NONE) {
        end_halted(world, node);
        return;
    }
    if (replica_received(node->replica)->slot != 0 && node->stop_until_ms == NEVER) {
        node->stop_until_ms = now_ms + STOP_MS;
        begin_stop(node, now_ms);
    }
    if (node->is_stopping &&
        (service_is_drained(node->service) || now_ms >= node->stop_until_ms)) {
        TRACE(world, node, "drained");
        end_stopped(world, node);
        return;
    }
    uint64_t next = clock_world_us(world, node, service_next_tick_ms(node->service));
    // Once a turn asks for another at once there must be time between them.
    next = next <= world->now_us ? world->now_us + 200 : next;
    if (next != NEVER) {
        node_plan_turn(world, node, next);
    }
}

/* ---- callbacks ---- */

static void append_log(void *context, struct queued_record **queued)
{
    struct cs_buffer packed = logging_pack(queued);
    const struct port_context *port = context;
    report_hash_bytes(port->world, view_of_buffer(&packed));
    struct record record = {0};
    CHECK(record_unpack(view_of_buffer(&packed), &record));
    if (record.persist.token != 0) { // else it changes nothing that the core speaks of
        judge_append(port->world, port->node);
    }
    if (port->world->promises != nullptr) {
        promises_note_record(port->world, view_of_buffer(&packed));
    }
    logging_append(port->world, port->node, view_of_buffer(&packed));
    buffer_fini(&packed);
}

static void read_log(void *context,
                     cs_slot first,
                     cs_slot last,
                     uint32_t max_entries,
                     uint64_t max_bytes,
                     uint64_t cookie)
{
    const struct port_context *port = context;
    const struct log_read read = {.first = first,
                                  .last = last,
                                  .max_entries = max_entries,
                                  .max_bytes = max_bytes,
                                  .cookie = cookie};
    logging_read(port->world, port->node, &read);
}

static void order_snapshot(void *context, const struct snapshot_order *order)
{
    const struct port_context *port = context;
    keeping_order(port->world, port->node, order);
}

static void set_base(void *context, const struct wal_base *base)
{
    const struct port_context *port = context;
    auditing_judge_base(port->world, port->node, base->slot);
    logging_set_base(port->world, port->node, base);
}

static void answer(void *context, uint64_t client, struct response *reply)
{
    const struct port_context *port = context;
    clients_answer(port->world, port->node, client, reply);
}

static bool tell(void *context, uint64_t client, const struct response *reply)
{
    const struct port_context *port = context;
    if (promises_is_client(client)) {
        promises_take(port->world, port->node, client, reply);
        return true;
    }
    return (tokens_is_client(client) ? tokens_take_event
            : etcd_is_client(client)
                ? etcd_take_event
                : watchers_take_line)(port->world, port->node, client, reply);
}

static void trace(void *context, const struct paxos_trace *trace)
{
    const struct port_context *port = context;
    judge_trace(port->world, port->node, trace);
    liveness_trace(port->world, port->node, trace);
}
