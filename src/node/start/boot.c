#include "node/start/boot.h"

#include "base/clock.h"
#include "base/entropy.h"
#include "base/limits.h"
#include "base/log.h"
#include "base/text.h"
#include "config/etcd/table.h"
#include "config/outgoing.h"
#include "engine/kv/records/record.h"
#include "engine/paxos/timers.h"
#include "engine/replica/origin.h"
#include "engine/wal/small_files.h"
#include "node/run/halt_messages.h"
#include "node/run/peering.h"
#include "node/run/routers.h"
#include "node/start/directory.h"
#include "node/start/history_load.h"
#include "node/start/state_file.h"
#include "node/start/times_file.h"
#include "node/takeover/takeover.h"

#include <string.h>

enum {
    READY_SEGMENTS = 2, // log segments that are preallocated
    EAGER_SLOTS = 1,    // the log syncs one block at a time anyway (A7)
    // Delay before a decision is sent alone. Under load, the next entries carry it sooner.
    DECIDE_DELAY_MS = 2,
    READ_WIDEN_MS = 2,
    // The boot number rises by a random step of this many bits, so that peers can detect runs that
    // a disk has lost (G2).
    BOOT_STEP_BITS = 24,
};

static enum engine_exit exit_code_of(enum wal_status status)
{
    switch (status) {
    case WAL_OK:
        return ENGINE_EXIT_OK;
    case WAL_FULL:
    case WAL_FAILED:
        return ENGINE_EXIT_DISK_FAILED;
    case WAL_DAMAGED:
    case WAL_AMNESIA:
    case WAL_VERSION:
    case WAL_BEFORE:
        return ENGINE_EXIT_DAMAGED;
    case WAL_UNUSABLE:
        return ENGINE_EXIT_DIRECTORY;
    }
    return ENGINE_EXIT_DIRECTORY;
}

/* Only the nodes of `consens dev` have fault switches. */
static bool is_sparse(const struct settings *settings)
{
    return settings->log_durability == SETTINGS_NONE && settings->faults != nullptr;
}

enum engine_exit boot_open_directory(struct engine *engine, struct error *out_error)
{
    const struct settings *settings = engine->settings;
    enum engine_exit code = directory_make_parent(settings, out_error);
    if (code == ENGINE_EXIT_OK) {
        code =
            directory_open(&engine->files, settings->data_directory, FOR_NODE, out_error);
    }
    if (code != ENGINE_EXIT_OK) {
        return code;
    }
    engine->has_files = true;
    if (is_sparse(settings)) {
        engine->files.reserve = nullptr;
    } else {
        files_add_ballast(&engine->files);
    }
    files_inject_faults(&engine->files, settings->faults);
    return starting_lock(engine, out_error);
}

/* ---- opening the log ---- */

/* Logs the damaged blocks and the slots that were lost with them. */
static void log_damage(const struct engine *engine)
{
    size_t count = 0;
    const struct wal_damage *damages = wal_damages(engine->wal, &count);
    for (size_t i = 0; i < count; i++) {
        log_line(LOG_LEVEL_WARN,
                 "event=log_damaged file=log-%010llu offset=%llu first_block=%llu "
                 "last_block=%llu",
                 (unsigned long long)damages[i].segment,
                 (unsigned long long)damages[i].from_bytes,
                 (unsigned long long)damages[i].first_block,
                 (unsigned long long)damages[i].last_block);
    }
    const struct wal_fault *faults = wal_faults(engine->wal, &count);
    for (size_t i = 0; i < count; i++) {
        log_line(LOG_LEVEL_WARN, "event=slots_lost first=%llu last=%llu",
                 (unsigned long long)faults[i].first, (unsigned long long)faults[i].last);
    }
}

static void log_adoption(const struct engine *engine)
{
    const struct settings *settings = engine->settings;
    if (!settings->is_adopt || starting_has(engine->starting, WAS_RUN) ||
        engine_count_members(engine) == 1) {
        return;
    }
    if (engine->recovery.is_adopted) {
        log_line(
            LOG_LEVEL_WARN,
            "event=adopting meaning=\"--adopt: this node votes once all %u nodes are "
            "running. Remove the flag when the cluster is available\"",
            engine_count_members(engine));
    } else {
        log_line(
            LOG_LEVEL_WARN,
            "event=adopt_ignored meaning=\"--adopt has no effect: this data directory "
            "is new or was already adopted. Remove the flag. To adopt again, first "
            "start all nodes once without it\"");
    }
}

/* True if the node may have to take its next revision from a clock that is not set (M8). */
static bool lacks_clock(const struct engine *engine)
{
    const struct paxos_config *config = &engine->recovery.core.config;
    uint32_t own = 1u << engine->membership.layout.address_book.own_index;
    bool may_go_alone = config->is_joining != 0 && paxos_config_members(config) == own;
    return (config->is_adopted != 0 || may_go_alone) &&
           engine->settings->jump[0] == '\0' && !origin_is_clock_set(clock_wall_us());
}

static_assert((int)SETTINGS_SYNC == (int)WAL_SYNC &&
                  (int)SETTINGS_INTERVAL == (int)WAL_INTERVAL &&
                  (int)SETTINGS_NONE == (int)WAL_NONE,
              "the casts of log_durability");

static void fill_wal_settings(struct engine *engine)
{
    const struct settings *settings = engine->settings;
    uint32_t member = 0;
    uint32_t founder_count =
        member_index_count_founders(&engine->membership.sources, &member);
    engine->wal_settings = (struct wal_settings){
        .segment_bytes = engine->settings->log_segment_bytes,
        .ready_segments = READY_SEGMENTS,
        .durability = (enum wal_durability)engine->settings->log_durability,
        .is_sparse = is_sparse(settings),
        .ring_entries = LIMIT_RING_ENTRIES,
        .ring_bytes = LIMIT_RING_BYTES,
        .window_entries = LIMIT_WINDOW_ENTRIES,
        .is_alone = founder_count == 1 && !settings->is_join,
        .boot_step = 1 + (entropy_draw_u64() >> (64 - BOOT_STEP_BITS)),
        .fresh_incarnation = directory_draw_id(),
        .member_index = member,
        .name = member_name_digest(settings->nodes[settings->node_index].name),
        .adopts = engine->settings->is_adopt,
        .adopts_once = engine->settings->adopts_once,
        .is_restart = starting_has(engine->starting, WAS_RUN),
        .progress = engine->progress,
    };
}

enum engine_exit boot_open_log(struct engine *engine, struct error *out_error)
{
    fill_wal_settings(engine);
    struct wal_recovery *recovery = &engine->recovery;
    enum wal_status status =
        wal_open(&engine->wal, &engine->files, &engine->wal_settings, recovery);
    if (status != WAL_OK) {
        (void)error_set(out_error, "%s", recovery->message);
        return exit_code_of(status);
    }
    log_damage(engine);
    enum engine_exit code = starting_choose_index(engine, out_error);
    if (code != ENGINE_EXIT_OK) {
        return code;
    }
    if (recovery->core.config.member_count > 0 && !engine->settings->as_etcd.is_on &&
        !starting_has(engine->starting, WAS_RUN)) {
        membership_warn_of_other_list(engine->settings, &engine->membership.layout);
    }
    start_warnings_prepare(engine);
    if (recovery->fault_count > 0 && engine_count_members(engine) == 1) {
        halt_message_unrepairable(engine, out_error);
        return ENGINE_EXIT_DAMAGED;
    }
    if (lacks_clock(engine)) {
        (void)error_set(
            out_error,
            "%s may be out of date, so its revision must rise to a number from "
            "the clock, but the clock is not set. Set it, and start the node again",
            engine->settings->data_directory);
        return ENGINE_EXIT_OS_ERROR;
    }
    log_adoption(engine);
    halt_message_stale_start(engine);
    log_line(
        LOG_LEVEL_INFO,
        "event=recovered fresh=%d boot=%llu slots=%llu decided=%llu torn_blocks=%llu "
        "direct_io=%d",
        recovery->is_fresh, (unsigned long long)recovery->boot,
        (unsigned long long)recovery->core.length,
        (unsigned long long)recovery->core.decided,
        (unsigned long long)recovery->torn_blocks,
        engine->files.is_direct(engine->files.context));
    return ENGINE_EXIT_OK;
}

/* ---- replaying the log ---- */

static void fill_core_settings(const struct engine *engine,
                               struct paxos_settings *out_settings)
{
    const struct settings *settings = engine->settings;
    const struct member_layout *layout = &engine->membership.layout;
    *out_settings = (struct paxos_settings){
        .member_index = layout->address_book.own_index,
        .member_count = layout->member_count,
        .incarnation = engine->recovery.incarnation,
        .fresh_cluster_id = starting_draw_cluster_id(engine, 0),
        .origin = engine->recovery.base.origin,
        .boot = engine->recovery.boot,
        .nonce = entropy_draw_u64(),
        .seed = entropy_draw_u64(),
        .now_ms = clock_now_ms(),
        .tell_ms = DECIDE_DELAY_MS,
        .read_widen_ms = READ_WIDEN_MS,
        .window_entries = LIMIT_WINDOW_ENTRIES,
        .window_bytes = LIMIT_WINDOW_BYTES,
        .ring_entries = LIMIT_RING_ENTRIES,
        .ring_bytes = LIMIT_RING_BYTES,
        .message_entries = LIMIT_MESSAGE_ENTRIES,
        .message_bytes = LIMIT_MESSAGE_BYTES,
        .joins = layout->joins,
        .has_moved = layout->home.has_moved,
        .is_replica = settings->is_replica,
        .awaits_order =
            !engine->starting->may_found && !starting_has(engine->starting, DISK_CONFIG),
        .adopts = engine->recovery.is_adopted,
    };
    paxos_set_timers(out_settings, (uint32_t)settings->heartbeat_ms);
    memcpy(out_settings->names, layout->names, sizeof layout->names);
    log_line(LOG_LEVEL_INFO, "event=seed value=%llu",
             (unsigned long long)out_settings->seed);
}

static enum engine_exit handle_lost_snapshot(const struct engine *engine,
                                             const struct state_file *file,
                                             struct error *out_error)
{
    bool is_alone = engine_count_members(engine) == 1;
    if (file->status == WAL_VERSION) {
        (void)error_set(out_error, "%s. Start that release.", file->why.text);
        return ENGINE_EXIT_DAMAGED;
    }
    if (origin_is_one(engine->recovery.base.origin) &&
        engine->recovery.core.config.member_count == 0) {
        (void)error_set(
            out_error,
            "%s. This restored directory was never part of a cluster: move %s aside and "
            "run consens snapshot restore again",
            file->why.text, engine->settings->data_directory);
        return ENGINE_EXIT_DAMAGED;
    }
    if (is_alone) {
        bool is_missing = file->status == WAL_UNUSABLE;
        (void)error_set(out_error, "%s. %s%s", file->why.text,
                        is_missing ? "If it was moved, put it back. " : "",
                        WAL_KEEP_DIRECTORY);
        return ENGINE_EXIT_DAMAGED;
    }
    log_line(LOG_LEVEL_WARN, "event=snapshot_lost slot=%llu text=\"%s\"",
             (unsigned long long)engine->recovery.base.slot, file->why.text);
    return ENGINE_EXIT_OK;
}

/* If the snapshot is lost, a node with peers starts without a state and fetches theirs (S7). */
static enum engine_exit load_snapshot(struct engine *engine,
                                      struct kv **out_kv,
                                      struct state_file *out_file,
                                      struct error *out_error)
{
    cs_slot slot = engine->recovery.base.slot;
    if (slot == 0) {
        return ENGINE_EXIT_OK;
    }
    uint64_t started_ms = clock_now_ms();
    *out_kv = state_file_load(&engine->files, &engine->recovery, out_file);
    if (*out_kv == nullptr) {
        return handle_lost_snapshot(engine, out_file, out_error);
    }
    log_line(LOG_LEVEL_INFO,
             "event=snapshot_loaded slot=%llu keys=%llu bytes=%llu healed=%llu ms=%llu",
             (unsigned long long)slot, (unsigned long long)kv_item_count(*out_kv),
             (unsigned long long)out_file->head.file_bytes,
             (unsigned long long)out_file->repaired_count,
             (unsigned long long)(clock_now_ms() - started_ms));
    return ENGINE_EXIT_OK;
}

/* Returns the slot after the slice, or 0 if a payload cannot be decoded. */
static cs_slot replay_slice(struct engine *engine, const struct wal_slice *slice)
{
    cs_slot next = 0;
    for (uint32_t i = 0; i < slice->entry_count; i++) {
        if (!replica_replay(engine->replica, &slice->entries[i], slice->payloads[i])) {
            return 0;
        }
        next = slice->entries[i].slot + 1;
    }
    return next;
}

static uint64_t count_lost(const struct engine *engine)
{
    size_t count = 0;
    uint64_t lost = 0;
    const struct wal_fault *faults = wal_faults(engine->wal, &count);
    for (size_t i = 0; i < count; i++) {
        lost += faults[i].last - faults[i].first + 1;
    }
    return lost;
}

/*
 * Replays one slice from `slot` on, and advances `slot`. All calls reuse `slice`, because faulting
 * in new pages would take as long as applying the entries.
 */
static enum engine_exit replay_some(struct engine *engine,
                                    struct wal_slice *slice,
                                    cs_slot *slot,
                                    struct error *out_error)
{
    uint64_t lost_before = count_lost(engine);
    enum wal_status status = wal_read(engine->wal, *slot, engine->recovery.core.length,
                                      LIMIT_MESSAGE_ENTRIES, LIMIT_MESSAGE_BYTES, slice);
    if (status != WAL_OK) {
        (void)error_set(out_error, "%s", wal_error(engine->wal));
        return exit_code_of(status);
    }
    if (count_lost(engine) > lost_before) {
        // The core considers these slots intact and would vote with them.
        halt_message_lost_in_replay(engine, *slot, out_error);
        return ENGINE_EXIT_AGAIN;
    }
    bool is_lost = slice->entry_count == 0 && slice->fault.first != 0;
    cs_slot next = is_lost ? replica_replay_past(engine->replica, &slice->fault)
                           : replay_slice(engine, slice);
    if (next <= *slot) {
        halt_message_unreadable(engine, *slot, out_error);
        return ENGINE_EXIT_DAMAGED;
    }
    *slot = next;
    return ENGINE_EXIT_OK;
}

static void create_replica(struct engine *engine)
{
    struct replica_settings settings = {
        .address_book = &engine->membership.layout.address_book,
        .stopped = engine->membership.layout.home.stopped,
        .requests_waiting_max = LIMIT_REQUESTS_WAITING,
        .request_bytes_waiting_max = LIMIT_REQUEST_BYTES_WAITING,
        .batch_commands_max = LIMIT_BATCH_COMMANDS,
        .batch_bytes_max = LIMIT_BATCH_BYTES,
        .eager_slots_max = EAGER_SLOTS,
        .snapshot_log_bytes = LIMIT_LOG_BYTES,
        .segment_bytes = engine->settings->log_segment_bytes,
        .history_bytes = engine->settings->history_bytes_max,
        .history_min_bytes = engine->settings->limit_history_bytes,
        .history_retention_ms = engine->settings->history_retention_ms,
        .history_retention_revisions = engine->settings->retention_revisions,
        .absence_ms = engine->settings->has_etcd ? LIMIT_HISTORY_MS : 0,
        .wall_us = clock_wall_us,
        .has_root_token = settings_has_root_token(engine->settings),
        .quota_bytes = engine->settings->as_etcd.quota_bytes,
        .state_bytes_max = engine->settings->limit_memory_bytes,
        .rank = takeover_is_pending(engine->settings) ? &engine->settings->takeover->rank
                                                      : nullptr,
        .takeover_advice = engine->starting->warnings[WARNING_OF_TAKEOVER].text,
        .expects_returning = engine->settings->is_rejoin,
        .rejoin.is_replaced = starting_has(engine->starting, DISK_REPLACED),
        .awaits_bootstrap = starting_has(engine->starting, SELF_WAITS) ||
                            starting_has(engine->starting, PORT_DIALED),
        .is_unlisted = engine->settings->is_unlisted,
        .needs_entry = engine->settings->as_etcd.is_on,
        .never_founds = engine->settings->as_etcd.is_on && engine->settings->is_join,
    };
    const struct replica_callbacks callbacks = callbacks_of_replica(engine);
    fill_core_settings(engine, &settings.core);
    settings.has_jump =
        text_parse_u64(view_of_text(engine->settings->jump), &settings.jump);
    if (starting_has(engine->starting, WAS_STAGED)) {
        settings.rejoin.is_applying = true;
        settings.rejoin.former = engine->starting->former;
    }
    // Later snapshots have no origin, but a restore marks the cluster id (C10).
    settings.core.is_restored =
        origin_is_one(engine->recovery.base.origin) ||
        origin_is_restored_cluster(engine->recovery.core.config.cluster_id);
    engine->replica = replica_new(&settings, &callbacks, &engine->recovery);
}

static void create_service(struct engine *engine, const char *version)
{
    static const uint32_t SECURITY[] = {
        [SETTINGS_OPEN] = SERVICE_OPEN,
        [SETTINGS_MIXED] = SERVICE_MIXED,
        [SETTINGS_SECURE] = SERVICE_SECURE,
    };
    bool is_direct = engine->files.is_direct(engine->files.context);
    bool has_port_warning =
        outgoing_warn(OUTGOING_DIRECTORY, engine->settings, &engine->port_warning);
    engine->urls = own_urls_of(engine->settings);
    const struct as_etcd *etcd = &engine->settings->as_etcd;
    const struct service_settings settings = {
        .cluster_name = engine->settings->cluster_name,
        .realm = engine->settings->realm,
        .version = version,
        .durability = (enum wal_durability)engine->settings->log_durability,
        .log_io = is_direct ? SERVICE_IO_DIRECT : SERVICE_IO_BUFFERED,
        .disk_warning = files_warning(&engine->files),
        .glossary = engine->settings->as_etcd.is_on ? AS_ETCD_GLOSSARY : nullptr,
        .port_warning = has_port_warning ? engine->port_warning.text : nullptr,
        .traffic = &engine->traffic,
        .progress = engine->progress,
        .security = SECURITY[settings_security(engine->settings)],
        .audits_writes = engine->settings->audits_writes,
        .audited_slot = audit_file_load(engine),
        .records_times = true,
        .password_cost = engine->settings->as_etcd.bcrypt_cost,
        .password_jobs = engine->settings->thread_count,
        .login_ttl_s = engine->settings->as_etcd.login_ttl_s,
        .etcd_url = engine->urls.etcd,
        .inner_etcd_url = engine->urls.inner_etcd,
        .inner_client = engine->urls.inner_client,
        .peer_urls = etcd->is_on ? etcd->peer_urls : nullptr,
        .client_urls = etcd->client_urls,
        .initial_cluster = etcd->initial_cluster,
        .progress_interval_ms = (uint32_t)engine->settings->progress_interval_ms,
        .shown_slot = last_served_read(&engine->files, &engine->recovery.core),
    };
    const struct service_callbacks callbacks = callbacks_of_service(engine);
    engine->service = service_new(engine->replica, &settings, &callbacks);
}

enum engine_exit
boot_replay(struct engine *engine, const char *version, struct error *out_error)
{
    struct kv *kv = nullptr;
    struct state_file file = {};
    enum engine_exit code = load_snapshot(engine, &kv, &file, out_error);
    create_replica(engine);
    create_service(engine, version);
    security_update(engine);
    if (kv != nullptr) {
        replica_load(engine->replica, &kv);
        replica_note_snapshot(engine->replica, file.head.file_bytes, file.repaired_count);
    }
    if (code == ENGINE_EXIT_OK) {
        times_file_load(engine);
        const uint64_t began_ms = clock_now_ms();
        history_load_replica(&engine->files, engine->replica);
        operator_log_history(engine->replica, clock_now_ms() - began_ms);
    }
    cs_slot length = engine->recovery.core.length;
    cs_slot slot = engine->recovery.base.slot + 1;
    struct wal_slice slice = {};
    atomic_store(&engine->progress->slots, length);
    while (code == ENGINE_EXIT_OK && slot <= length) {
        code = replay_some(engine, &slice, &slot, out_error);
        atomic_store(&engine->progress->slot, slot - 1);
    }
    wal_slice_fini(&slice);
    wal_forget_tail(engine->wal);
    return code;
}

/* ---- sockets and threads ---- */

enum engine_exit
boot_connect(struct engine *engine, void *zmq_context, struct error *out_error)
{
    enum engine_exit code = ENGINE_EXIT_OK;
    if (engine->settings->keyring != nullptr ||
        engine->settings->as_etcd.is_peer_anonymous) {
        engine->zap = zap_open(zmq_context, out_error);
        code = engine->zap != nullptr ? ENGINE_EXIT_OK : ENGINE_EXIT_OS_ERROR;
    }
    if (code == ENGINE_EXIT_OK) {
        code = peering_open(engine, zmq_context, out_error);
    }
    if (code == ENGINE_EXIT_OK) {
        code = routers_open(engine, zmq_context, out_error);
    }
    if (code != ENGINE_EXIT_OK) {
        return code;
    }
    engine->snapshot_thread = snapshot_thread_start(&engine->files, KV_RECORD_NEWEST);
    engine->wal_thread =
        wal_thread_start(&engine->wal, &engine->files, &engine->wal_settings,
                         engine->settings->log_interval_ms);
    if (engine->wal_thread == nullptr || engine->snapshot_thread == nullptr) {
        (void)error_set(
            out_error,
            "cannot start the log and snapshot threads: out of sockets, threads or "
            "memory");
        return ENGINE_EXIT_OS_ERROR;
    }
    return ENGINE_EXIT_OK;
}
