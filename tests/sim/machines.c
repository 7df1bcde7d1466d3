#include "sim/machines.h"

#include "base/check.h"
#include "engine/kv/records/record.h"
#include "engine/replica/origin.h"
#include "engine/wal/small_files.h"
#include "node/start/state_file.h"

#include <stdio.h>

enum {
    SYNC_PERMILLE = 400, // of the turns in which the log's disk finishes a write
    FULL_COMMITS = 20,   // that fit in the segments of a full disk
    RING_ENTRIES = 64,
    WINDOW_ENTRIES = 8,
    SEGMENT_BYTES = 128 * 1024,
    PAYLOAD_BYTES = 16 * 1024,
};

static uint64_t now_ms(const struct machine *machine)
{
    return machine->machines->world->now_us / MS;
}

static void fail(const struct machine *machine, const char *rule, const char *what)
{
    report_fail(machine->machines->world, rule, nullptr, 0, NO_BALLOT, "%s: %s",
                machine_label(machine), what);
}

const char *machine_label(const struct machine *machine)
{
    static char texts[2][MEMBER_NAME_BYTES + 32];
    static unsigned next;
    char *text = texts[next++ % 2];
    (void)snprintf(text, sizeof texts[0], "%s@a%u/%u", machine->name, machine->address,
                   machine->seat);
    return text;
}

struct paxos_id machines_draw_id(struct machines *machines)
{
    struct paxos_id id = {.high = random_draw(&machines->random) | 1};
    id.low = random_draw(&machines->random);
    return id;
}

/* ---- the replica's callbacks ---- */

static void report_finding(const struct machine *machine)
{
    const struct monitor_finding *finding = monitor_finding_of(machine->monitor);
    char rule[24];
    if (finding->is_found) {
        (void)snprintf(rule, sizeof rule, "monitor-%s", monitor_rule_name(finding->rule));
        fail(machine, rule, finding->sentence);
    }
}

static void begun(void *context,
                  const struct paxos_settings *settings,
                  const struct paxos_recovered *recovered,
                  const struct paxos_core *core)
{
    struct machine *machine = context;
    const struct paxos_view view = paxos_view_of(core);
    monitor_forget(machine->monitor);
    monitor_begin(machine->monitor, settings, recovered, &view);
    report_finding(machine);
}

static void stepped(void *context,
                    const struct paxos_core *core,
                    const struct paxos_event *event,
                    const struct paxos_effects *effects,
                    const struct paxos_view *view)
{
    struct machine *machine = context;
    const struct machine_hooks *hooks = &machine->machines->hooks;
    for (uint32_t i = 0; i < effects->trace_count; i++) {
        const struct paxos_trace *trace = &effects->traces[i];
        TRACE(machine->machines->world, nullptr, "%s %s ballot=%s slot=%llu peer=%u %s",
              machine_label(machine), paxos_trace_name(trace->kind),
              report_ballot(trace->ballot), (unsigned long long)trace->slot, trace->peer,
              report_config(paxos_config_of(core)));
    }
    if (hooks->stepped != nullptr) {
        hooks->stepped(hooks->context, machine, core, effects, view);
        (void)monitor_watch(machine->monitor, core, event, effects, view);
        report_finding(machine);
    }
}

static void store_book(void *context, const struct address_book *book)
{
    struct machine *machine = context;
    address_book_pack(&machine->book, book);
}

static void append_log(void *context, struct queued_record **queued)
{
    struct machine *machine = context;
    size_t bytes = queued_record_bytes(*queued);
    uint8_t *record = buffer_extend(&machine->records, bytes);
    queued_record_pack(*queued, record);
    queued_record_destroy(queued);
    report_hash_bytes(machine->machines->world, view_of(record, bytes));
}

static void read_log(void *context,
                     cs_slot first,
                     cs_slot last,
                     uint32_t max_entries,
                     uint64_t max_bytes,
                     uint64_t cookie)
{
    struct machine *machine = context;
    CHECK(machine->read_count < MACHINE_TASKS_MAX);
    machine->reads[machine->read_count++] = (struct log_read){.first = first,
                                                              .last = last,
                                                              .max_entries = max_entries,
                                                              .max_bytes = max_bytes,
                                                              .cookie = cookie};
}

static void order_snapshot(void *context, const struct snapshot_order *order)
{
    struct machine *machine = context;
    CHECK(machine->order_count < MACHINE_TASKS_MAX);
    struct machine_order *item = &machine->orders[machine->order_count++];
    item->order = *order;
    item->data.bytes = 0;
    buffer_append(&item->data, order->data.data, order->data.bytes);
    item->order.data = view_of_buffer(&item->data);
}

static void set_base(void *context, const struct wal_base *base)
{
    ((struct machine *)context)->next_base = *base;
}

static bool tell(void *context, uint64_t client, const struct response *reply)
{
    const struct machine *machine = context;
    (void)client;
    machine->machines->hooks.answer(machine->machines->hooks.context, machine, reply);
    return true;
}

static void answer(void *context, uint64_t client, struct response *reply)
{
    (void)tell(context, client, reply);
}

static void trace(void *context, const struct paxos_trace *step)
{
    (void)context; // stepped() has shown it
    (void)step;
}

/* ---- start and end ---- */

static bool start_password(void *, const struct password_job *)
{
    return false; // their users have no passwords
}

static void make_service(struct machine *machine)
{
    const struct service_settings settings = {
        .version = "simulated",
        .etcd_url = machine->machines->etcd_url,
    };
    const struct service_callbacks callbacks = {.context = machine,
                                                .respond = answer,
                                                .send_event = tell,
                                                .start_password = start_password};
    machine->service = service_new(machine->replica, &settings, &callbacks);
}

/* It stands still, so that a second jump finds the revision ahead of it (M8). */
static uint64_t read_wall_us(void)
{
    return WALL_US;
}

struct replica_settings machine_draw_settings(struct machine *machine,
                                              const struct wal_recovery *recovery)
{
    struct machines *machines = machine->machines;
    struct replica_settings settings = {
        .core = {.member_index = machine->seat,
                 .incarnation = recovery->incarnation,
                 .origin = recovery->base.origin,
                 .boot = recovery->boot,
                 .now_ms = now_ms(machine),
                 .heartbeat_ms = 50,
                 .idle_heartbeat_ms = machines->idle_heartbeat_ms,
                 .patience_min_ms = machines->patience_min_ms,
                 .resend_ms = 100,
                 .stall_ms = 1000,
                 .read_retry_ms = 150,
                 .read_widen_ms = machines->idle_heartbeat_ms / 20,
                 .window_entries = machines->window_entries,
                 .window_bytes = PAYLOAD_BYTES,
                 .ring_entries = RING_ENTRIES,
                 .ring_bytes = PAYLOAD_BYTES,
                 .message_entries = WINDOW_ENTRIES,
                 .message_bytes = PAYLOAD_BYTES,
                 .joins = machine->joins || machine->home.is_here,
                 .has_moved = machine->home.has_moved,
                 .is_replica = machine->is_replica,
                 .is_restored = origin_is_one(recovery->base.origin)},
        .stopped = machine->home.stopped,
        .requests_waiting_max = 64,
        .request_bytes_waiting_max = PAYLOAD_BYTES,
        .batch_commands_max = 8,
        .eager_slots_max = machines->eager_slots_max,
        .history_bytes = PAYLOAD_BYTES,
        .batch_bytes_max = PAYLOAD_BYTES,
        .snapshot_slots = machines->snapshot_slots,
        .wall_us = read_wall_us,
    };
    struct paxos_settings *core = &settings.core;
    machines_adjust_settings(machines, &settings);
    core->nonce = random_draw(&machines->random) | 1;
    core->seed = random_draw(&machines->random);
    core->fresh_cluster_id = machines_draw_id(machines);
    if (origin_is_one(core->origin)) {
        core->fresh_cluster_id = origin_draw_successor(
            (struct paxos_id){}, origin_has_chosen_jump(core->origin),
            WALL_US + machines->world->now_us, core->fresh_cluster_id);
    }
    return settings;
}

static void make_replica(struct machine *machine,
                         const struct replica_settings *settings,
                         const struct wal_recovery *recovery)
{
    const struct replica_callbacks callbacks = {.context = machine,
                                                .begun = begun,
                                                .stepped = stepped,
                                                .send_peer = wiring_send,
                                                .send_urgent = wiring_send_urgent,
                                                .reply_peer = wiring_reply,
                                                .route = wiring_route,
                                                .store_address_book = store_book,
                                                .append_log = append_log,
                                                .read_log = read_log,
                                                .order_snapshot = order_snapshot,
                                                .set_base = set_base,
                                                .trace = trace};
    machine->replica = replica_new(settings, &callbacks, recovery);
    make_service(machine);
    machine->keeper = snapshot_worker_new(&machine->files, KV_RECORD_NEWEST);
}

static void replay_slice(struct machine *machine, const struct wal_slice *slice)
{
    for (uint32_t i = 0; i < slice->entry_count; i++) {
        CHECK(replica_replay(machine->replica, &slice->entries[i], slice->payloads[i]));
    }
}

static void replay(struct machine *machine, const struct wal_recovery *recovery)
{
    struct wal_slice slice = {};
    if (recovery->base.slot > 0) {
        struct state_file file;
        struct kv *kv = state_file_load(&machine->files, recovery, &file);
        if (kv == nullptr) {
            fail(machine, "S5", file.why.text);
            return;
        }
        replica_load(machine->replica, &kv);
    }
    for (cs_slot slot = recovery->base.slot + 1; slot <= recovery->core.length;
         slot += slice.entry_count) {
        CHECK(wal_read(machine->wal, slot, recovery->core.length, RING_ENTRIES,
                       PAYLOAD_BYTES, &slice) == WAL_OK);
        CHECK(slice.entry_count > 0);
        replay_slice(machine, &slice);
    }
    wal_slice_fini(&slice);
    wal_forget_tail(machine->wal);
}

static void note_stored(struct machine *machine)
{
    const struct machine_hooks *hooks = &machine->machines->hooks;
    if (hooks->stored != nullptr) {
        hooks->stored(hooks->context, machine);
    }
}

void machine_run(struct machine *machine,
                 const struct replica_settings *settings,
                 const struct wal_recovery *recovery)
{
    machine->life++;
    machine->incarnation = recovery->incarnation;
    make_replica(machine, settings, recovery);
    TRACE(machine->machines->world, nullptr,
          "%s starts, joins=%d length=%llu accepted=%s %s", machine_label(machine),
          machine->joins, (unsigned long long)recovery->core.length,
          report_ballot(recovery->core.accepted), report_config(&recovery->core.config));
    replay(machine, recovery);
    note_stored(machine);
}

struct wal_settings machine_draw_log_settings(struct machine *machine)
{
    struct machines *machines = machine->machines;
    struct wal_settings settings = {
        .segment_bytes = machines->segment_bytes,
        .ready_segments = 1,
        .ring_entries = machines->are_servers ? LIMIT_RING_ENTRIES : RING_ENTRIES,
        .ring_bytes = PAYLOAD_BYTES,
        .window_entries = machines->window_entries,
        .is_alone = machines->count == 1 && !machine->joins,
        .member_index = machine->seat,
        .name = member_name_digest(machine->name)};
    settings.boot_step = random_between(&machines->random, 1, 1 << 24);
    settings.fresh_incarnation = machines_draw_id(machines);
    return settings;
}

static void start(struct machine *machine)
{
    struct machines *machines = machine->machines;
    machine->start_at_us = NEVER;
    if (machines->hooks.start != nullptr) {
        machines->hooks.start(machines->hooks.context, machine);
        return;
    }
    const struct wal_settings settings = machine_draw_log_settings(machine);
    struct wal_recovery recovery;
    if (wal_open(&machine->wal, &machine->files, &settings, &recovery) != WAL_OK) {
        TRACE(machines->world, nullptr, "n%u refuses: %s", machine->seat,
              recovery.message);
        if (strstr(recovery.message, "restore of this data directory did not finish") ==
            nullptr) {
            fail(machine, "I21", recovery.message);
        }
        return;
    }
    if (machines->adopts && recovery.core.config.started != 0 &&
        recovery.core.config.is_joining == 0 && random_permille(&machines->random, 500)) {
        recovery.core.config.is_adopted = 1;
    }
    static struct address_book book; // replica_new() copies it
    uint32_t member_count = wiring_open_book(machine, &recovery.core.config, &book);
    struct replica_settings replica = machine_draw_settings(machine, &recovery);
    replica.address_book = &book;
    replica.core.member_count = member_count;
    machine_run(machine, &replica, &recovery);
}

static void end(struct machine *machine,
                uint64_t down_us,
                void (*end_disk)(struct sim_disk *disk, uint64_t call_count))
{
    uint64_t now_us = machine->machines->world->now_us;
    machine->start_at_us = down_us == NEVER ? NEVER : now_us + down_us;
    if (machine->replica == nullptr) {
        return;
    }
    end_disk(machine->disk, 0); // the calls of closing have no effect
    (void)machine->files.sync_directory(machine->files.context);
    snapshot_worker_destroy(&machine->keeper);
    wal_close(&machine->wal);
    service_destroy(&machine->service);
    replica_destroy(&machine->replica);
    sim_disk_restart(machine->disk);
    machine->records.bytes = machine->book.bytes = 0;
    machine->fails_in_commit = false;
    machine->paused_until_us = 0;
    wiring_close(machine);
    machine->next_base.slot = 0;
    machine->order_count = machine->read_count = 0;
}

void machine_crash(struct machine *machine, uint64_t down_us)
{
    end(machine, down_us, sim_disk_crash_after);
}

void machine_kill(struct machine *machine, uint64_t down_us)
{
    end(machine, down_us, sim_disk_end_after);
}

void machine_stop(struct machine *machine, uint64_t down_us)
{
    struct wal_commit done;
    if (machine->book.bytes > 0) {
        CHECK(members_file_write(&machine->files, view_of_buffer(&machine->book)) == 0);
    }
    if (machine->records.bytes > 0) {
        CHECK(wal_commit(machine->wal, view_of_buffer(&machine->records), &done) ==
              WAL_OK);
    }
    wal_close(&machine->wal);
    machine_kill(machine, down_us);
}

/* As the server does: it starts again with a peer's snapshot, as a learner, or with --join. */
static void maybe_restart(struct machine *machine)
{
    const struct wal_base pulled = *replica_received(machine->replica);
    uint32_t halt = replica_halt(machine->replica);
    if (pulled.slot == 0 && halt == PAXOS_HALT_NONE) {
        return;
    }
    const struct machine_hooks *hooks = &machine->machines->hooks;
    uint32_t peer = replica_halt_peer(machine->replica);
    TRACE(machine->machines->world, nullptr, "%s ends, halt=%s peer=%u",
          machine_label(machine), paxos_halt_name(halt), peer);
    const struct paxos_config *config = paxos_config_of(replica_core(machine->replica));
    bool is_founder = config->member_count > 0 && config->generation == 0;
    wal_close(&machine->wal); // only the superblock of a closed log may be changed
    machine_crash(machine, 0);
    if (hooks->halted != nullptr && hooks->halted(hooks->context, machine, halt)) {
        return;
    }
    if (halt == PAXOS_HALT_NONE) {
        CHECK(wal_adopt_base(&machine->files, &pulled) == 0);
    } else if (paxos_halt_is_stale(halt)) {
        CHECK(wal_mark_stale(&machine->files, machines_draw_id(machine->machines)) == 0);
    } else if (halt == PAXOS_HALT_WIPED) {
        machine->joins = true;
    } else if (halt == PAXOS_HALT_NEW_INDEX && is_founder) {
        machine->start_at_us = NEVER; // a server refuses a founder another seat
    } else if (halt == PAXOS_HALT_NEW_INDEX) {
        machine->next_seat = peer;
    } else {
        fail(machine, "halt", paxos_halt_name(halt));
    }
}

/* ---- a turn ---- */

void machine_impair(struct machine *machine, enum machine_defect defect)
{
    TRACE(machine->machines->world, nullptr, "%s has defect %d", machine_label(machine),
          defect);
    if (machine->replica != nullptr &&
        (defect == MACHINE_FULL || machine->defect == MACHINE_FULL)) {
        replica_on_space(machine->replica,
                         defect == MACHINE_FULL ? "its disk is full" : nullptr);
    }
    machine->defect = defect;
    machine->commits_left = defect == MACHINE_FULL ? FULL_COMMITS : 0;
}

static bool is_disk_working(const struct machine *machine)
{
    return machine->commits_left > 0 ||
           (machine->defect != MACHINE_FULL && machine->defect != MACHINE_STUCK);
}

static void read_slices(struct machine *machine)
{
    for (uint32_t i = 0; i < machine->read_count; i++) {
        struct log_read read = machine->reads[i];
        enum wal_status status = wal_read(machine->wal, read.first, read.last,
                                          read.max_entries, read.max_bytes, &read.slice);
        if (status == WAL_BEFORE) {
            wal_find_compacted(machine->wal, &read.cut, &read.cut_chain);
            replica_on_truncated(machine->replica, read.cut, read.cut_chain,
                                 now_ms(machine));
        }
        replica_on_slice(machine->replica, read.cookie,
                         status == WAL_OK ? &read.slice : nullptr, now_ms(machine));
        wal_slice_fini(&read.slice);
    }
    machine->read_count = 0;
}

static void run_disk(struct machine *machine)
{
    struct random *random = &machine->machines->random;
    if (machine->records.bytes > 0 && machine->fails_in_commit) {
        struct wal_commit done;
        sim_disk_crash_after(machine->disk, random_below(random, 3));
        (void)wal_commit(machine->wal, view_of_buffer(&machine->records), &done);
        TRACE(machine->machines->world, nullptr, "%s crashes in a commit",
              machine_label(machine));
        machine_crash(machine, random_skewed(random, MS, SECOND));
        return;
    }
    if (machine->book.bytes > 0) {
        CHECK(members_file_write(&machine->files, view_of_buffer(&machine->book)) == 0);
        machine->book.bytes = 0;
    }
    const struct machine_hooks *hooks = &machine->machines->hooks;
    if (hooks->run_log != nullptr) {
        hooks->run_log(hooks->context, machine);
    } else if (machine->records.bytes > 0) {
        struct wal_commit done;
        CHECK(wal_commit(machine->wal, view_of_buffer(&machine->records), &done) ==
              WAL_OK);
        machine->records.bytes = 0;
        machine->commits_left -= machine->commits_left > 0;
        note_stored(machine);
        replica_on_durable(machine->replica, &done, MS, now_ms(machine));
    }
    read_slices(machine);
    for (uint32_t i = 0; i < machine->order_count; i++) {
        struct snapshot_notice notice;
        if (snapshot_worker_do(machine->keeper, &machine->orders[i].order, &notice)) {
            replica_on_snapshot(machine->replica, &notice, now_ms(machine));
        }
    }
    machine->order_count = 0;
    if (machine->next_base.slot != 0) {
        cs_slot cut = 0;
        struct paxos_digest chain;
        CHECK(wal_set_base(machine->wal, &machine->next_base) == WAL_OK);
        machine->next_base.slot = 0;
        wal_find_compacted(machine->wal, &cut, &chain);
        replica_on_compacted(machine->replica, cut, chain, wal_first_slot(machine->wal),
                             now_ms(machine));
    }
}

static void take_turn(struct machine *machine)
{
    struct machines *machines = machine->machines;
    if (machine->replica != nullptr &&
        (!machines->are_servers ||
         service_next_tick_ms(machine->service) <= now_ms(machine))) {
        service_on_tick(machine->service, now_ms(machine));
    }
    wiring_deliver(machine);
    if (machine->replica != nullptr && is_disk_working(machine) &&
        (random_permille(&machines->random, SYNC_PERMILLE) || machines->is_quick)) {
        run_disk(machine);
    }
    if (machine->replica != nullptr) {
        service_flush(machine->service, now_ms(machine));
        if (machines->hooks.watch != nullptr) {
            machines->hooks.watch(machines->hooks.context, machine);
        } else {
            maybe_restart(machine);
        }
    }
}

void machines_turn(struct machines *machines)
{
    struct world *world = machines->world;
    world->now_us += MACHINES_TURN_MS * MS;
    for (uint32_t i = 0; i < MACHINES_MAX && !world->violation.is_found; i++) {
        struct machine *machine = &machines->at[i];
        if (machine->replica == nullptr && world->now_us >= machine->start_at_us) {
            start(machine);
        }
        if (world->now_us >= machine->paused_until_us) {
            take_turn(machine);
        }
    }
}

void machines_reset_world(struct world *world, uint64_t seed, bool is_tracing)
{
    world->seed = world->hash = seed;
    world->now_us = 0;
    world->is_tracing = is_tracing;
    world->violation = (struct violation){};
    history_reset(&world->history); // world_destroy() expects one
}

void machines_init(struct machines *machines, struct world *world, uint32_t count)
{
    memset(machines, 0, sizeof *machines);
    machines->world = world;
    machines->count = count;
    machines->segment_bytes = SEGMENT_BYTES;
    machines->window_entries = WINDOW_ENTRIES;
    random_init(&machines->random, world->seed, 41);
    for (uint32_t i = 0; i < MACHINES_MAX; i++) {
        struct machine *machine = &machines->at[i];
        machine->machines = machines;
        machine->next_seat = PAXOS_MEMBERS_MAX;
        machine->start_at_us = i < count ? 0 : NEVER;
        machine->disk = sim_disk_new(random_draw(&machines->random), DISK_BYTES);
        machine->files = sim_disk_files(machine->disk);
        machine->monitor = monitor_new();
        wiring_close(machine);
        if (i < count) {
            wiring_list_founders(machine, i);
        }
    }
}

void machines_fini(struct machines *machines)
{
    for (uint32_t index = 0; index < MACHINES_MAX; index++) {
        struct machine *machine = &machines->at[index];
        machine_crash(machine, NEVER);
        monitor_destroy(&machine->monitor);
        buffer_fini(&machine->book);
        sim_disk_destroy(&machine->disk);
        buffer_fini(&machine->records);
        for (uint32_t i = 0; i < MACHINE_FRAMES_MAX; i++) {
            buffer_fini(&machine->frames[i].bytes);
        }
        for (uint32_t i = 0; i < MACHINE_TASKS_MAX; i++) {
            buffer_fini(&machine->orders[i].data);
        }
    }
}
