#include "node/run/engine.h"
#include "base/alloc.h"
#include "engine/kv/auth/accounts.h"
#include "engine/kv/history/history.h"
#include "net/crypto/passwords.h"

#include "base/check.h"
#include "base/clock.h"
#include "base/extremes.h"
#include "base/limits.h"
#include "base/limits/descriptors.h"
#include "base/limits/memory.h"
#include "base/log.h"
#include "base/sleep.h"
#include "engine/paxos/sync_times.h"
#include "engine/service/reports/endpoints.h"
#include "engine/service/reports/health.h"
#include "engine/snapshot/writer.h"
#include "engine/wal/small_files.h"
#include "node/run/halt_messages.h"
#include "node/run/routers.h"
#include "node/start/boot.h"
#include "node/start/readiness.h"
#include "node/start/times_file.h"
#include "node/takeover/takeover_import.h"

#include <poll.h>
#include <stdlib.h>
#include <sys/eventfd.h>
#include <unistd.h>

enum {
    DRAIN_MAX = 1024,              // items of one kind per turn
    DRAIN_BYTES_MAX = 1024 * 1024, // approximate bytes of peer frames per turn
    POLL_MAX_MS = 1000,            // longest poll of a turn
    STOP_MAX_MS = 2000,            // time to finish requests and transfer leadership
    // While clients are connected, the node then refuses requests for this long, so that they can
    // read its last responses: their libzmq drops one that it sees together with the end of the
    // connection.
    LEAVE_MS = 100,
    LAST_REQUESTS_MS = 20, // to refuse the writes that HTTP workers have already sent
};

static enum engine_exit open_step_trace(struct engine *engine, struct error *out_error)
{
    const char *path = engine->settings->step_trace;
    if (path[0] == '\0') {
        return ENGINE_EXIT_OK;
    }
    engine->step_trace = step_trace_open(path, LIMIT_STEP_TRACE_BYTES);
    if (engine->step_trace == nullptr) {
        (void)error_set(
            out_error,
            "cannot write CONSENS_TRACE=%s; set it to a writable file, or unset it",
            path);
        return ENGINE_EXIT_DIRECTORY;
    }
    log_line(
        LOG_LEVEL_WARN,
        "event=step_trace file=%s meaning=\"every protocol step is written to this file "
        "for debugging, which slows the node down\"",
        path);
    return ENGINE_EXIT_OK;
}

struct engine *engine_open(struct starting *starting,
                           struct progress *progress,
                           int *out_exit_code,
                           struct error *out_error)
{
    struct engine *engine = alloc_zeroed(1, sizeof *engine);
    engine->starting = starting;
    engine->settings = starting->found.peer_facts.settings;
    engine->progress = progress;
    realm_init(&engine->realm, engine->settings->realm);
    atomic_store(&progress->is_catching_up, true);
    engine->wake_fd = eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC);
    CHECK(engine->wake_fd >= 0);
    engine->passwords = passwords_new();
    enum engine_exit code = open_step_trace(engine, out_error);
    if (code == ENGINE_EXIT_OK) {
        code = boot_open_directory(engine, out_error);
    }
    *out_exit_code = (int)code;
    if (code != ENGINE_EXIT_OK) {
        (void)engine_close(&engine);
    }
    return engine;
}

bool engine_load(struct engine *engine,
                 void *zmq_context,
                 const char *version,
                 int *out_exit_code,
                 struct error *out_error)
{
    atomic_store(&engine->progress->awake_ms, clock_boot_ms());
    enum engine_exit code = starting_prepare(engine, out_error);
    code = code == ENGINE_EXIT_OK ? boot_open_log(engine, out_error) : code;
    if (code == ENGINE_EXIT_OK) {
        code = boot_replay(engine, version, out_error);
    }
    code = code == ENGINE_EXIT_OK ? takeover_import_finish(engine, out_error) : code;
    if (code == ENGINE_EXIT_OK) {
        code = boot_connect(engine, zmq_context, out_error);
    }
    *out_exit_code = (int)code;
    atomic_store(&engine->progress->is_over, code == ENGINE_EXIT_OK);
    return code == ENGINE_EXIT_OK;
}

void engine_ask_stop(struct engine *engine)
{
    atomic_store(&engine->is_stop_requested, true);
    uint64_t one = 1;
    // The write fails only if the counter is full, which wakes the engine anyway.
    ssize_t written = write(engine->wake_fd, &one, sizeof one);
    (void)written;
}

static bool wants_restart(const struct engine *engine)
{
    return engine->replica != nullptr &&
           replica_halt(engine->replica) == PAXOS_HALT_NONE &&
           replica_received(engine->replica)->slot != 0;
}

int engine_close(struct engine **engine_slot)
{
    struct engine *engine = *engine_slot;
    if (engine == nullptr) {
        return ENGINE_EXIT_OK;
    }
    poll_set_close(&engine->input.set);
    bool is_graceful = engine->replica != nullptr &&
                       engine->exit_code == ENGINE_EXIT_OK &&
                       atomic_load(&engine->is_stop_requested);
    if (is_graceful) {
        members_writer_note_stop(&engine->members_writer, engine->recovery.boot);
    }
    members_writer_fini(&engine->members_writer);
    snapshot_thread_stop(&engine->snapshot_thread);
    enum wal_status status = wal_thread_stop(&engine->wal_thread);
    if (engine->wal != nullptr) {
        wal_close(&engine->wal);
    }
    if (status == WAL_OK && !starting_end(engine)) {
        status = WAL_FAILED;
    }
    if (status == WAL_OK && engine->service != nullptr && engine->urls.etcd[0] != '\0' &&
        replica_halt(engine->replica) == PAXOS_HALT_NONE) {
        last_served_write(&engine->files, engine->recovery.boot,
                          service_shown_slot(engine->service));
    }
    routers_close(engine);
    peer_discovery_fini(&engine->discovery);
    peers_close(&engine->peers);
    realm_fini(&engine->realm);
    zap_close(&engine->zap);
    times_file_save(engine);
    audit_file_save(engine);
    service_destroy(&engine->service);
    passwords_destroy(&engine->passwords);
    step_trace_close(&engine->step_trace);
    (void)close(engine->wake_fd);
    replica_destroy(&engine->replica);
    if (engine->has_files) {
        files_close_directory(&engine->files);
    }
    free(engine);
    *engine_slot = nullptr;
    return status == WAL_OK ? ENGINE_EXIT_OK : ENGINE_EXIT_DISK_FAILED;
}

/* ---- input ---- */

static void fail_disk(struct engine *engine, const char *message)
{
    log_line(LOG_LEVEL_ERROR, "event=disk_failed");
    log_message("%s", message);
    engine->exit_code = ENGINE_EXIT_DISK_FAILED;
}

/*
 * Ends the run once the process has slept, which drops all that waits in its sockets and queues
 * (X10). False: the engine must read and send nothing more.
 */
static bool may_go_on(struct engine *engine)
{
    uint64_t gap_ms = sleep_measure_ms(&engine->progress->awake_ms, clock_boot_ms());
    starting_note_gap(engine->starting, gap_ms);
    if (gap_ms >= SLEEP_MS && engine->exit_code == ENGINE_EXIT_OK) {
        log_line(LOG_LEVEL_WARN,
                 "event=slept seconds=%llu meaning=\"this process was stopped or its "
                 "machine suspended. It restarts, so that it runs no outdated request\"",
                 (unsigned long long)gap_ms / 1000);
        atomic_store(&engine->progress->is_ending, true);
        engine->exit_code = ENGINE_EXIT_AGAIN;
    }
    return engine->exit_code == ENGINE_EXIT_OK;
}

/* `reason` says why the log cannot grow, or is NULL if it can. */
static void on_space(struct engine *engine, const char *reason)
{
    if (reason == nullptr) {
        log_line(LOG_LEVEL_INFO, "event=disk_has_room");
    } else {
        log_line(LOG_LEVEL_WARN, "event=disk_full text=\"%s\"", reason);
    }
    replica_on_space(engine->replica, reason);
}

/* `name` is a missing log file, or "" if all files are present again. */
static void on_vanished(struct engine *engine, const char *name)
{
    replica_on_vanished(engine->replica, name);
    if (name[0] == '\0') {
        log_line(LOG_LEVEL_INFO, "event=log_files_complete");
        return;
    }
    log_line(LOG_LEVEL_ERROR, "event=log_file_vanished file=%s directory=%s", name,
             engine->settings->data_directory);
    log_message(WARNING_VANISHED, name);
}

static void on_slice(struct engine *engine, struct wal_completion *completion)
{
    bool is_read = completion->status == WAL_OK;
    if (!is_read) {
        log_line(LOG_LEVEL_WARN, "event=log_not_read cookie=%llu",
                 (unsigned long long)completion->cookie);
    }
    if (completion->status == WAL_BEFORE) {
        replica_on_truncated(engine->replica, completion->compacted_slot,
                             completion->compacted_chain, clock_now_ms());
    }
    replica_on_slice(engine->replica, completion->cookie,
                     is_read ? &completion->slice : nullptr, clock_now_ms());
    wal_slice_fini(&completion->slice);
}

static void on_completion(struct engine *engine, struct wal_completion *completion)
{
    struct replica *replica = engine->replica;
    struct wal_commit done;
    switch ((enum wal_completion_kind)completion->kind) {
    case WAL_COMPLETION_DURABLE:
        done =
            (struct wal_commit){completion->token, completion->block, completion->bytes};
        if (takeover_import_may_vote(engine)) {
            replica_on_durable(replica, &done, completion->sync_us, clock_now_ms());
        }
        break;
    case WAL_COMPLETION_SLICE:
        on_slice(engine, completion);
        break;
    case WAL_COMPLETION_SPACE:
        on_space(engine, completion->has_space ? nullptr : completion->message);
        break;
    case WAL_COMPLETION_SLOW:
        replica_on_disk_slow(replica, completion->sync_us, clock_now_ms());
        break;
    case WAL_COMPLETION_VANISHED:
        on_vanished(engine, completion->message);
        break;
    case WAL_COMPLETION_COMPACTED:
        log_line(LOG_LEVEL_DEBUG, "event=log_cut slot=%llu",
                 (unsigned long long)completion->compacted_slot);
        replica_on_compacted(replica, completion->compacted_slot,
                             completion->compacted_chain, completion->first_slot,
                             clock_now_ms());
        break;
    case WAL_COMPLETION_FAILED:
        fail_disk(engine, completion->message);
        break;
    }
}

/*
 * The drain functions read an input up to a limit per turn. The next turn continues without
 * waiting: a socket stays ready, and the log's signal needs poll_set_ask().
 */
static void drain_log(struct engine *engine)
{
    struct wal_completion completion = {};
    for (int i = 0; i < DRAIN_MAX && engine->exit_code == ENGINE_EXIT_OK; i++) {
        if (!wal_thread_receive(engine->wal_thread, &completion)) {
            return;
        }
        on_completion(engine, &completion);
    }
    poll_set_ask(&engine->input.set, engine->input.log);
}

static void drain_snapshot_notices(struct engine *engine)
{
    struct snapshot_notice notice;
    while (engine->exit_code == ENGINE_EXIT_OK &&
           snapshot_thread_receive(engine->snapshot_thread, &notice)) {
        operator_log_snapshot(&notice);
        if (notice.kind == NOTICE_FAILED) {
            fail_disk(engine, notice.message);
        } else {
            replica_on_snapshot(engine->replica, &notice, clock_now_ms());
        }
    }
}

static void drain_frames(struct engine *engine)
{
    uint64_t now_ms = clock_now_ms();
    struct cs_view frame = {};
    size_t bytes = 0;
    for (int i = 0; i < DRAIN_MAX && bytes < DRAIN_BYTES_MAX; i++) {
        // A run that has slept must not reply to a new heartbeat: the leader would trust it again.
        if (!peers_receive(engine->peers, &frame) || !may_go_on(engine)) {
            return;
        }
        bytes += frame.bytes;
        struct shared *attachment = peers_take_attachment(engine->peers);
        bytes += attachment != nullptr ? shared_view(attachment).bytes : 0;
        peer_discovery_take_call(engine, frame, attachment, now_ms);
        shared_release(&attachment);
    }
}

static void drain_lost_peers(struct engine *engine)
{
    uint32_t member = 0;
    while (peers_receive_lost(engine->peers, &member)) {
        replica_on_peer_lost(engine->replica, member, clock_now_ms());
    }
}

static void reconnect_peers(struct engine *engine)
{
    peers_reconnect(engine->peers, clock_now_ms());
    if (peers_take_arrival(engine->peers)) {
        replica_on_connected(engine->replica, clock_now_ms());
    }
    peer_discovery_tick(engine, clock_now_ms());
}

static void drain_replies(struct engine *engine)
{
    struct cs_view frame = {};
    while (peers_receive_reply(engine->peers, &frame)) {
        peer_discovery_take_reply(engine, frame, clock_now_ms());
    }
}

static void drain_inputs(struct engine *engine)
{
    const struct engine_input *input = &engine->input;
    // Completed syncs come first, because they free space in the core's window.
    if (poll_set_is_ready(&input->set, input->log) ||
        wal_thread_is_slow(engine->wal_thread)) {
        drain_log(engine);
    }
    if (poll_set_is_ready(&input->set, input->snapshot_thread)) {
        drain_snapshot_notices(engine);
    }
    if (engine->exit_code != ENGINE_EXIT_OK) {
        return;
    }
    if (poll_set_is_ready(&input->set, input->frames)) {
        drain_frames(engine);
    }
    if (poll_set_is_ready(&input->set, input->dialed)) {
        drain_lost_peers(engine);
    }
    reconnect_peers(engine);
    drain_replies(engine);
    if (engine->zap != nullptr && poll_set_is_ready(&input->set, input->zap)) {
        zap_receive(engine->zap, clock_now_ms());
    }
    struct password_job job;
    if (poll_set_is_ready(&input->set, input->passwords) &&
        passwords_take(engine->passwords, &job)) {
        service_on_password(engine->service, &job, clock_now_ms());
    }
    routers_receive(engine);
}

static void count_memory(const struct engine *engine)
{
    const struct kv *kv = replica_state(engine->replica);
    memory_set(MEMORY_DATA, kv_footprint_bytes(kv));
    memory_set(MEMORY_HISTORY, history_bytes(kv_history(kv)));
}

/* Waits for input at most until `until_ms`. */
static void turn(struct engine *engine, uint64_t until_ms)
{
    struct service *service = engine->service;
    uint64_t now_ms = clock_now_ms();
    uint64_t next_ms =
        smaller(service_next_tick_ms(service), routers_next_turn_ms(engine));
    poll_set_wait(&engine->input.set,
                  smaller(minus(smaller(next_ms, until_ms), now_ms), POLL_MAX_MS));
    if (!may_go_on(engine)) {
        return;
    }
    routers_read_monitors(engine);
    security_update(engine);
    drain_inputs(engine);
    if (!may_go_on(engine)) {
        return; // nothing is acknowledged after a failed write (I22)
    }
    now_ms = clock_now_ms();
    if (now_ms >= service_next_tick_ms(service)) {
        service_on_tick(service, now_ms);
    }
    service_flush(service, now_ms);
    count_memory(engine);
    if (engine->zap != nullptr) {
        zap_retry(engine->zap, now_ms);
    }
    routers_tick(engine, now_ms);
    operator_log_update(&engine->operator_log, engine->replica, engine->settings, now_ms);
    warning_log_update(&engine->warning_log, engine->service, now_ms);
    members_writer_tick(&engine->members_writer, now_ms);
    times_file_tick(engine, now_ms);
    audit_file_tick(engine, now_ms);
    engine->exit_code = (int)membership_watch(engine, now_ms);
    etcd_join_watch(engine, now_ms);
    starting_watch(engine, now_ms);
}

/* True if later starts must also end, before the node can vote. */
static bool must_stay_halted(uint32_t halt)
{
    return halt == PAXOS_HALT_DIVERGED || halt == PAXOS_HALT_LOST ||
           halt == PAXOS_HALT_OUTVOTED || halt == PAXOS_HALT_CALLED ||
           halt == PAXOS_HALT_REMOVED;
}

static bool is_drained(const struct engine *engine)
{
    return service_is_drained(engine->service) && !routers_have_remainders(engine);
}

/* False if no client is connected, and no candidate may be waiting for this node's promise. */
static bool is_awaited(const struct engine *engine)
{
    const struct paxos_view *view = replica_view(engine->replica);
    return descriptors_used_by_all() > descriptors_used(DESCRIPTORS_CLOSING) ||
           paxos_ballot_compare(view->accepted, view->promised) < 0;
}

/*
 * At *end_ms, the HTTP workers stop sending writes. Returns true LAST_REQUESTS_MS later. Both waits
 * end early if nobody needs them. A client that connects after the second look finds `is_ending`.
 */
static bool advance_end(struct engine *engine, uint64_t *end_ms)
{
    uint64_t now_ms = clock_now_ms();
    if (now_ms < *end_ms && is_awaited(engine)) {
        return false;
    }
    if (!atomic_exchange(&engine->progress->is_ending, true)) {
        *end_ms = now_ms + LAST_REQUESTS_MS;
    }
    return now_ms >= *end_ms || !is_awaited(engine);
}

/* One of the last responses may be that to the removal itself. */
static void finish_responses(struct engine *engine)
{
    uint64_t until_ms = clock_now_ms() + LEAVE_MS;
    service_stop(engine->service, clock_now_ms());
    do {
        uint64_t now_ms = clock_now_ms();
        routers_receive(engine);
        service_on_tick(engine->service, now_ms);
        service_flush(engine->service, now_ms);
        routers_tick(engine, now_ms);
        (void)poll(nullptr, 0,
                   1); // unread frames would end a wait on the poll set at once
        poll_set_wait(&engine->input.set, 0);
    } while (!advance_end(engine, &until_ms));
}

static void halt(struct engine *engine)
{
    struct error why = {};
    uint32_t reason = replica_halt(engine->replica);
    bool is_removed = reason == PAXOS_HALT_REMOVED;
    bool has_new_index = reason == PAXOS_HALT_NEW_INDEX;
    bool is_clone =
        reason == PAXOS_HALT_CLONE && engine->membership.layout.home.has_moved;
    bool rejoins = is_removed && starting_rejoins(engine->starting);
    bool is_refused = reason == PAXOS_HALT_WIPED && engine->settings->as_etcd.is_on;
    halt_message_halt(engine, &why);
    enum log_level level = is_removed || has_new_index ? LOG_LEVEL_INFO : LOG_LEVEL_ERROR;
    log_line(level, "event=halt reason=%s", paxos_halt_name(reason));
    if (!rejoins) {
        log_text(level, "%s", why.text);
    }
    if (is_removed && engine->input.set.error == 0) {
        finish_responses(engine);
    }
    routers_leave(engine);
    bool goes_on = rejoins || has_new_index || (paxos_halt_is_stale(reason) && !is_clone);
    engine->exit_code = goes_on      ? ENGINE_EXIT_AGAIN
                        : is_removed ? ENGINE_EXIT_REMOVED
                        : is_refused ? ENGINE_EXIT_REFUSED
                                     : ENGINE_EXIT_DAMAGED;
    int error =
        must_stay_halted(reason) || is_clone ? halted_write(&engine->files, why.text) : 0;
    if (error != 0) {
        log_line(LOG_LEVEL_ERROR, "event=halt_not_stored error=\"%s\"",
                 files_strerror(error).text);
        log_message(
            "the halt could not be recorded in the data directory, so the next start "
            "will not detect it. Do not start this node again");
    }
}

struct stop {
    uint64_t began_ms; // 0: not yet
    uint64_t end_ms;   // UINT64_MAX: not known yet
};

/*
 * Called repeatedly before a stop, or before a restart with a peer's snapshot. The first call
 * transfers leadership. The end begins up to LEAVE_MS after the last request, or after STOP_MAX_MS
 * and the time by which slow disks extend the stall time (E10).
 */
static bool advance_stop(struct engine *engine, struct stop *stop)
{
    uint64_t now_ms = clock_now_ms();
    if (stop->began_ms == 0) {
        stop->began_ms = now_ms;
        service_stop(engine->service, now_ms);
    }
    uint64_t disks_ms = paxos_stall_ms(replica_core(engine->replica)) -
                        replica_settings_of(engine->replica)->core.stall_ms;
    bool is_over = now_ms + LEAVE_MS >= stop->began_ms + STOP_MAX_MS + disks_ms;
    const char *event = is_drained(engine) ? "drained"
                        : is_over          ? "drain_timed_out"
                                           : nullptr;
    if (stop->end_ms == UINT64_MAX && event != nullptr) {
        log_line(LOG_LEVEL_INFO, "event=%s", event);
        stop->end_ms = now_ms + LEAVE_MS;
    }
    return stop->end_ms != UINT64_MAX && advance_end(engine, &stop->end_ms);
}

static void fill_poll_set(struct engine *engine)
{
    struct engine_input *input = &engine->input;
    (void)poll_set_add_signal(&input->set, engine->wake_fd);
    input->log =
        poll_set_add_signal(&input->set, wal_thread_descriptor(engine->wal_thread));
    input->snapshot_thread = poll_set_add_signal(
        &input->set, snapshot_thread_descriptor(engine->snapshot_thread));
    input->passwords =
        poll_set_add_descriptor(&input->set, passwords_descriptor(engine->passwords));
    routers_add_to_poll_set(engine);
    if (engine->zap != nullptr) {
        input->zap = poll_set_add_socket(&input->set, zap_socket(engine->zap));
    }
    input->frames = poll_set_add_socket(&input->set, peers_socket(engine->peers));
    input->dialed = poll_set_add_descriptor(&input->set, peers_descriptor(engine->peers));
}

static void fail_poll_set(struct engine *engine)
{
    log_message("cannot poll this node's sockets: %s. Raise the limit of open files "
                "(ulimit -n) or fs.epoll.max_user_watches",
                files_strerror(engine->input.set.error).text);
    engine->exit_code = ENGINE_EXIT_OS_ERROR;
}

/* A node with a cluster has that warning, too, while an order to recover waits. */
static bool awaits_bootstrap(const struct engine *engine)
{
    return engine->starting->warnings[WARNING_OF_BOOTSTRAP].text[0] != '\0' &&
           replica_view(engine->replica)->role == PAXOS_FORMING;
}

int engine_run(struct engine *engine)
{
    struct stop stop = {.end_ms = UINT64_MAX};
    fill_poll_set(engine);
    etcd_join_watch(engine, clock_now_ms());
    service_on_tick(engine->service, clock_now_ms());
    if (may_go_on(engine)) {
        starting_resume(engine);
    }
    while (engine->exit_code == ENGINE_EXIT_OK) {
        bool is_stopping = atomic_load(&engine->is_stop_requested);
        if (replica_halt(engine->replica) != PAXOS_HALT_NONE) {
            halt(engine);
        } else if (engine->input.set.error != 0) {
            fail_poll_set(engine);
        } else if ((is_stopping || wants_restart(engine)) &&
                   advance_stop(engine, &stop)) {
            routers_leave(engine);
            if (!wants_restart(engine)) {
                replica_note_decided(engine->replica);
            }
            return is_stopping ? ENGINE_EXIT_OK : ENGINE_EXIT_AGAIN;
        } else {
            turn(engine, stop.end_ms);
            const struct kv *kv = replica_state(engine->replica);
            atomic_store_explicit(&engine->progress->revision, kv_revision(kv),
                                  memory_order_relaxed);
            atomic_store(&engine->progress->has_accounts, kv_auth_is_enabled(kv));
            atomic_store_explicit(&engine->progress->cluster,
                                  endpoints_cluster_of(engine->replica),
                                  memory_order_relaxed);
            atomic_store_explicit(&engine->progress->is_catching_up,
                                  service_is_catching_up(engine->service),
                                  memory_order_relaxed);
            atomic_store_explicit(&engine->progress->is_cut_off,
                                  replica_is_cut_off(engine->replica),
                                  memory_order_relaxed);
            atomic_store_explicit(&engine->progress->awaits_bootstrap,
                                  awaits_bootstrap(engine), memory_order_relaxed);
            readiness_watch(engine);
        }
    }
    routers_leave(engine);
    return engine->exit_code;
}
