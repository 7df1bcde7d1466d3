/*
 * Does the I/O for the pure decision table in src/node/start/decision: each phase gathers facts,
 * takes a step and carries out the plan. Files are replaced only while the log is closed, so a
 * running node stores the action in `next` and restarts within its process, which begins a new
 * "run".
 */
#include "node/start/starting.h"

#include "base/clock.h"
#include "base/log.h"
#include "engine/paxos/member.h"
#include "node/run/halt_messages.h"
#include "node/start/beginning.h"
#include "node/start/boot.h"
#include "node/start/directory.h"
#include "node/start/last_directory.h"
#include "node/start/order.h"
#include "node/start/probe.h"
#include "node/start/recover.h"
#include "node/takeover/takeover.h"
#include "node/takeover/takeover_import.h"

enum {
    WATCH_EVERY_MS = 100,
    STALE_ORDERS_MS = 1000, // after a gap, the node reads its sockets within this time
};

static bool *facts_of(struct starting *starting)
{
    return starting->found.peer_facts.start.facts;
}

/*
 * Asks the table what to do in this phase, unless *code is a failure already. A refusal sets *code
 * and the message.
 */
static enum start_action step(struct starting *starting,
                              enum start_phase phase,
                              enum engine_exit *code,
                              struct error *out_error)
{
    if (*code != ENGINE_EXIT_OK) {
        return DO_REFUSE;
    }
    const struct start_plan plan =
        start_step(&starting->found.peer_facts.start, phase, 0);
    if (plan.action == DO_REFUSE || plan.action == DO_YIELD) {
        *code = disk_facts_explain(&starting->found, plan.reason, nullptr, out_error);
    }
    return plan.action;
}

/* ---- the stage of a rejoin (Z14) ---- */

/* Settings that list no other node leave only the addresses that the old directory knows. */
static int pass_on_address_book(const struct settings *settings,
                                const struct files *old,
                                const struct files *stage)
{
    struct address_book address_book;
    members_writer_read(old, &address_book);
    struct member_info *own = &address_book.infos[address_book.own_index];
    if (settings->node_count > 1 || own->name[0] == '\0') {
        return 0;
    }
    own->has_joined = true;
    for (uint32_t member = 0; member < PAXOS_MEMBERS_MAX; member++) {
        if (member != address_book.own_index &&
            strcmp(address_book.infos[member].name, own->name) == 0) {
            // a member index that this node had earlier
            address_book.infos[member] = (struct member_info){};
        }
    }
    return members_writer_write(stage, &address_book);
}

/*
 * Prepares a removed node to join again from an empty subdirectory, the stage. It must return
 * without its old promises, but keeps its old files until the cluster has admitted it.
 */
static enum engine_exit enter_stage(struct starting *starting,
                                    const struct settings *settings,
                                    struct error *out_error)
{
    const char *path = settings->data_directory;
    struct settings *staged = &starting->staged;
    struct files *old = &starting->old_files;
    struct files stage;
    *staged = *settings;
    if (snprintf(staged->data_directory, sizeof staged->data_directory, "%s/%s", path,
                 DATADIR_NAMES[PART_STAGE]) >= (int)sizeof staged->data_directory) {
        staged->data_directory[0] = '\0'; // which cannot be opened
    }
    staged->is_join = true; // this directory only joins
    staged->is_adopt = false;
    starting->former = starting->found.stored_id;
    log_line(LOG_LEVEL_INFO,
             "event=rejoining meaning=\"this node is no longer a member. With "
             "server/rejoin it asks to be admitted again, and keeps its old data "
             "until then\"");
    enum engine_exit code = directory_open(old, path, FOR_NODE, out_error);
    if (code != ENGINE_EXIT_OK) {
        return code;
    }
    int error = datadir_stage(old, &stage);
    if (error == 0) {
        error = pass_on_address_book(settings, old, &stage);
        stage.close_inside(stage.context);
    }
    files_close_directory(old);
    return files_inspect_directory(old, path, out_error->text, sizeof out_error->text) ==
                   0
               ? directory_check(path, error, out_error)
               : ENGINE_EXIT_DIRECTORY;
}

/* True if the stage names a cluster, which proves that the node's admission is on disk. */
static bool has_staged_config(const struct files *files)
{
    struct files stage;
    struct superblock superblock;
    if (files->open_inside(files->context, DATADIR_NAMES[PART_STAGE], &stage) != 0) {
        return false;
    }
    bool is_read = datadir_read_superblock(&stage, &superblock);
    stage.close_inside(stage.context);
    return is_read && !id_is_none(superblock.config.cluster_id);
}

/*
 * Makes the stage's files the node's own. If the admission has not reached the disk, the node
 * applies again.
 */
static enum engine_exit
commit_stage(struct starting *starting, const char *path, struct error *out_error)
{
    struct files files;
    files_close_directory(&starting->old_files);
    if (files_open_directory(&files, path, out_error->text, sizeof out_error->text) !=
        0) {
        return ENGINE_EXIT_DIRECTORY;
    }
    bool is_admitted = has_staged_config(&files);
    int error = is_admitted ? datadir_commit(&files, FATE_REJOIN) : 0;
    files_close_directory(&files);
    facts_of(starting)[WAS_STAGED] = false;
    facts_of(starting)[WAS_DROPPED] = !is_admitted;
    if (is_admitted && error == 0) {
        log_line(LOG_LEVEL_INFO, "event=rejoined");
    }
    return directory_check(path, error, out_error);
}

/* ---- before the log is opened ---- */

/* Begins a run: chooses its name, and whether it uses the data directory or a rejoin's stage. */
enum engine_exit starting_look(struct starting *starting,
                               const struct settings *settings,
                               struct error *out_error)
{
    struct disk_facts *found = &starting->found;
    enum engine_exit code =
        starting->next == DO_COMMIT
            ? commit_stage(starting, settings->data_directory, out_error)
            : ENGINE_EXIT_OK;
    starting->is_renamed = starting->next == DO_RECOVER &&
                           starting_has(starting, SET_FORCE) &&
                           starting_has(starting, SET_NAME);
    if (starting->is_renamed) {
        starting->renamed = *settings;
        takeover_rename(&starting->renamed);
    }
    settings = starting->renamed.node_count > 0 ? &starting->renamed : settings;
    peer_facts_take_settings(&found->peer_facts, settings);
    code = code == ENGINE_EXIT_OK ? disk_facts_take_paths(found, out_error) : code;
    if (step(starting, START_LOOKED, &code, out_error) == DO_STAGE) {
        starting->next = DO_NOTHING; // it was meant for the old files
        code = enter_stage(starting, settings, out_error);
    }
    if (starting_has(starting, WAS_STAGED)) {
        peer_facts_take_settings(&found->peer_facts, &starting->staged);
    } else if (code == ENGINE_EXIT_OK) {
        last_directory_record(settings);
    }
    return code;
}

static enum engine_exit read_disk(struct engine *engine, struct error *out_error)
{
    int error = disk_facts_take_disk(&engine->starting->found, &engine->files);
    return directory_check(engine->settings->data_directory, error, out_error);
}

/* Reads the facts again under the directory's lock, and decides whether its files may be opened. */
enum engine_exit starting_lock(struct engine *engine, struct error *out_error)
{
    struct starting *starting = engine->starting;
    enum engine_exit code = read_disk(engine, out_error);
    facts_of(starting)[SET_NAME] = takeover_has_other_name(engine->settings);
    facts_of(starting)[FILES_PENDING] = takeover_is_pending(engine->settings);
    enum start_action action = step(starting, START_LOCKED, &code, out_error);
    starting->next = action != DO_NOTHING ? action : starting->next;
    return code;
}

/* A directory that cannot be recovered stays as it is. The node runs on it, if it has its name. */
static enum engine_exit recover(struct engine *engine, struct error *out_error)
{
    struct offline_replay replay = {};
    struct recover_job job = {engine->settings,
                              &engine->files,
                              &replay,
                              .chance = recover_draw_chance(),
                              .order = &engine->starting->found.peer_facts.order,
                              .renames = engine->starting->is_renamed};
    log_line(LOG_LEVEL_INFO, "event=recovery_begins");
    int code = recover_read(&job, out_error);
    if (code == ENGINE_EXIT_OK && replay.damage.text[0] != '\0') {
        (void)error_set(out_error,
                        "its log is incomplete: %s. Choose another survivor. Or give "
                        "up the later writes: restore a backup, or run consens recover "
                        "--force --partial",
                        replay.damage.text);
        code = ENGINE_EXIT_DAMAGED;
    }
    if (code != ENGINE_EXIT_OK) {
        engine->starting->found.failure = *out_error;
        facts_of(engine->starting)[WAS_FAILURE] = true;
        kv_destroy(&replay.kv);
        return job.renames ? (enum engine_exit)code : ENGINE_EXIT_OK;
    }
    code = recover_write(&job, out_error);
    if (code == ENGINE_EXIT_OK) {
        log_line(LOG_LEVEL_WARN,
                 "event=cluster_recovered revision=%llu keys=%llu kept=%s/%s meaning=\""
                 "%s made this node a new cluster of one. Writes that only the "
                 "lost nodes had are lost\"",
                 (unsigned long long)replay.head.revision,
                 (unsigned long long)kv_item_count(replay.kv),
                 engine->settings->data_directory, job.kept.text,
                 starting_has(engine->starting, SET_FORCE) ? "force-new-cluster"
                                                           : "consens bootstrap");
    }
    kv_destroy(&replay.kv);
    return (enum engine_exit)code;
}

static enum engine_exit set_aside(struct engine *engine, struct error *out_error)
{
    const struct settings *settings = engine->settings;
    struct datadir_change change = {.fate = FATE_RECOVERY};
    uint64_t survivor =
        member_name_digest(engine->starting->found.peer_facts.order.survivor);
    if (member_index_find_node(settings, survivor) == nullptr) {
        members_writer_read(
            &engine->files,
            &engine->membership.sources.told); // the settings lack the survivor
    }
    enum engine_exit code =
        directory_replace(&engine->files, settings->data_directory, &change, out_error);
    if (code == ENGINE_EXIT_OK) {
        directory_log_kept(settings->data_directory, &change.kept);
    }
    return code;
}

static enum engine_exit mark_stale(const struct engine *engine, struct error *out_error)
{
    const int error = wal_mark_stale(&engine->files, directory_draw_id());
    if (error != 0) {
        (void)error_set(
            out_error,
            "cannot mark the data directory %s as out of date: %s. Do not start "
            "this node with it again",
            engine->settings->data_directory, files_strerror(error).text);
    }
    return error == 0 ? ENGINE_EXIT_OK : ENGINE_EXIT_DISK_FAILED;
}

/*
 * The one place where a node changes its files while its log is closed: as the table has chosen, or
 * as the last run has ended. Other actions, such as a plain restart, change no file.
 */
static enum engine_exit
replace_files(struct engine *engine, enum start_action action, struct error *out_error)
{
    const struct files *files = &engine->files;
    const struct wal_base *received = &engine->starting->received;
    const char *path = engine->settings->data_directory;
    switch ((int)action) {
    case DO_DISCARD:
        log_line(LOG_LEVEL_INFO,
                 "event=bootstrap_abandoned meaning=\"this directory was never part of a "
                 "cluster, and is emptied\"");
        return directory_drop(files, path, out_error);
    case DO_RESTORE:
        order_restore(engine);
        return directory_check(path, datadir_settle(files, &(struct datadir_name){}),
                               out_error);
    case DO_IMPORT:
        return takeover_import(engine, out_error);
    case DO_SET_ASIDE:
        return set_aside(engine, out_error);
    case DO_RECOVER:
        return recover(engine, out_error);
    case DO_TAKE_SNAPSHOT:
        return directory_check(path, wal_adopt_base(files, received), out_error);
    case DO_TAKE_FETCHED:
        return takeover_import_take_fetched(engine, received->origin, out_error);
    case DO_MARK_STALE:
        return mark_stale(engine, out_error);
    default:
        return ENGINE_EXIT_OK;
    }
}

/* Replaces the files if an earlier step asked for it, now that the log is still closed. */
enum engine_exit starting_prepare(struct engine *engine, struct error *out_error)
{
    struct starting *starting = engine->starting;
    struct member_index_sources *sources = &engine->membership.sources;
    int error = disk_facts_drop_outlived(&starting->found, &engine->files);
    enum engine_exit code =
        directory_check(engine->settings->data_directory, error, out_error);
    if (code == ENGINE_EXIT_OK && starting->next != DO_NOTHING) {
        code = replace_files(engine, starting->next, out_error);
        code = code == ENGINE_EXIT_OK ? read_disk(engine, out_error) : code;
    }
    starting->next = DO_NOTHING;
    order_drop_upload(engine);
    facts_of(starting)[FILES_MARK] = order_has_mark(engine);
    sources->settings = engine->settings;
    members_writer_load(&engine->members_writer, &engine->files, &sources->stored);
    facts_of(starting)[INDEX_GIVEN] = sources->has_new_index = starting->has_new_index;
    if (starting->has_new_index) {
        sources->told = starting->address_book;
    }
    return code;
}

/* ---- once it is open ---- */

/*
 * Records the plan's decision on disk, if it has one for later starts. That blocks the engine for
 * two syncs, but only once for each decision.
 */
static void note(struct engine *engine, const struct start_plan *plan)
{
    int error = disk_facts_note(&engine->starting->found, &engine->files, plan);
    if (error != 0) {
        log_line(LOG_LEVEL_WARN, "event=file_not_written reason=\"%s\"",
                 files_strerror(error).text);
    }
}

/*
 * Chooses the node's index among the members, and decides whether it may found a cluster. The table
 * may first ask for more facts, from the URL of --join or from the peer port.
 */
enum engine_exit starting_choose_index(struct engine *engine, struct error *out_error)
{
    struct starting *starting = engine->starting;
    struct peer_facts *peer_facts = &starting->found.peer_facts;
    struct member_index_sources *sources = &engine->membership.sources;
    enum engine_exit code = ENGINE_EXIT_OK;
    sources->config = engine->recovery.core.config;
    sources->incarnation = engine->recovery.incarnation;
    peer_facts_take_config(peer_facts, &sources->config, engine->recovery.base.origin);
    enum start_action action = step(starting, START_OPENED, &code, out_error);
    if (action == DO_ASK_TO_JOIN) {
        code = membership_ask_to_join(sources, out_error);
        if (code != ENGINE_EXIT_OK && starting_has(starting, WAS_STAGED)) {
            log_text(LOG_LEVEL_WARN, "%s. It calls the members that it knows instead",
                     out_error->text);
            code = ENGINE_EXIT_OK;
        }
    } else if (action == DO_ASK_URL) {
        membership_ask_url(sources, peer_facts);
        if (step(starting, START_OPENED, &code, out_error) == DO_YIELD) {
            note(engine, &(struct start_plan){DO_YIELD, .reason = WHY_REPLACED});
        }
    }
    if (code != ENGINE_EXIT_OK) {
        return code;
    }
    if (member_index_choose(sources, &engine->membership.layout)) {
        peer_facts_take_layout(peer_facts, &engine->membership.layout);
    } else {
        facts_of(starting)[DISK_MISPLACED] = true;
        halt_message_misplaced(engine, &starting->found.detail);
    }
    facts_of(starting)[SELF_NO_CLOCK] =
        (!origin_has_chosen_jump(engine->recovery.base.origin) ||
         takeover_jumps_by_clock(engine->settings)) &&
        !origin_is_clock_set(clock_wall_us());
    while ((action = step(starting, START_PLACED, &code, out_error)) == DO_ASK_PORT) {
        // No member of an earlier cluster knows a random port (Z17).
        facts_of(starting)[PORT_DIALED] =
            !engine->settings->has_random_ports &&
            probe_finds_peer(engine->settings, nullptr, 0, PROBE_ROUND_MS);
    }
    starting->may_found = action == DO_FOUND;
    engine->membership.layout.joins |= action == DO_WAIT;
    return code;
}

struct paxos_id starting_draw_cluster_id(const struct engine *engine, uint64_t jump)
{
    const struct beginning_source source = {
        .origin = engine->recovery.base.origin,
        .predecessor = engine->starting->found.source.predecessor,
        .jump = takeover_jumps_by_clock(engine->settings) ? ORIGIN_JUMP_BY_CLOCK : jump};
    return beginning_draw_id(&source, clock_wall_us(), directory_draw_id());
}

/* ---- while the node runs ---- */

/* Sets the texts that the status shows as warnings. */
static void explain_warnings(struct engine *engine, const struct start_plan *plan)
{
    struct starting *starting = engine->starting;
    for (size_t i = 0; i < START_WARNINGS; i++) {
        enum engine_exit code = disk_facts_explain(&starting->found, plan->warnings[i],
                                                   replica_address_book(engine->replica),
                                                   &starting->warnings[i]);
        if (i == WARNING_OF_BOOTSTRAP) {
            starting->is_order_refused = code != ENGINE_EXIT_OK;
        }
    }
}

/* An empty cluster may replace a lost one (C10). False: the order has failed. */
static bool choose_first_jump(struct engine *engine, uint64_t *out_jump)
{
    struct disk_facts *found = &engine->starting->found;
    const bool has_command = found->peer_facts.order_until_ms != 0;
    const struct beginning_order order = beginning_order_of(
        has_command ? &found->peer_facts.order : &(struct bootstrap_order){},
        clock_wall_us());
    struct error why;
    if (beginning_choose_jump(engine->settings, &order, 0, out_jump, &why)) {
        return true;
    }
    (void)error_set(&found->failure,
                    "cannot found the cluster: %s. Then run consens bootstrap again. If "
                    "it replaces no other cluster, --bump-revision 0 needs no clock",
                    why.text);
    facts_of(engine->starting)[WAS_FAILURE] = true;
    return false;
}

/* The mark goes first: after a crash it could otherwise found a second cluster. */
static void use_mark(struct engine *engine, struct start_plan *plan)
{
    bool *facts = facts_of(engine->starting);
    if (facts[FILES_MARK] &&
        (plan->action == DO_FOUND || facts[DISK_CONFIG] || facts[SELF_LEARNER])) {
        facts[FILES_MARK] = false;
        bool is_gone = order_remove_mark(engine);
        plan->action = plan->action == DO_FOUND && !is_gone ? DO_NOTHING : plan->action;
    }
}

/*
 * Carries out a plan while the node runs: a new cluster, an exit, or a restart so that files can be
 * replaced.
 */
static void act(struct engine *engine, const struct start_plan *plan, uint64_t jump)
{
    struct starting *starting = engine->starting;
    note(engine, plan);
    if (plan->action == DO_FOUND) {
        replica_found(engine->replica, starting_draw_cluster_id(engine, jump));
    } else if (plan->action == DO_REFUSE || plan->action == DO_YIELD) {
        struct error why;
        engine->exit_code =
            (int)disk_facts_explain(&starting->found, plan->reason, nullptr, &why);
        log_line(LOG_LEVEL_ERROR, "event=halt reason=%s",
                 plan->reason == WHY_PARTIAL_LOG ? "unreadable" : "replaced");
        log_message("%s", why.text);
    } else if (plan->action >= DO_RESTART) {
        starting->next = plan->action;
        engine->exit_code = ENGINE_EXIT_AGAIN;
    }
}

void starting_resume(struct engine *engine)
{
    struct starting *starting = engine->starting;
    peer_facts_resume_order(&starting->found.peer_facts, clock_now_ms());
    starting->watch_ms = 0;
    starting_watch(engine,
                   clock_now_ms()); // a report of the last run's facts would mislead
}

/* An order that is older than its lifetime is void. A command that still runs repeats it (X10). */
void starting_note_gap(struct starting *starting, uint64_t gap_ms)
{
    if (gap_ms >= BOOTSTRAP_ORDER_MS) {
        starting->found.peer_facts.order_until_ms = 0;
        starting->orders_from_ms = clock_now_ms() + STALE_ORDERS_MS;
    }
}

/* The start's decision goes on while the node runs, because only then do its peers respond. */
void starting_watch(struct engine *engine, uint64_t now_ms)
{
    struct starting *starting = engine->starting;
    struct peer_facts *peer_facts = &starting->found.peer_facts;
    // A node that is about to vote or to serve must act on each message.
    bool is_regular = now_ms >= starting->watch_ms;
    if ((!is_regular && starting_has(starting, SELF_FOLLOWS) &&
         !starting_has(starting, WAS_STAGED)) ||
        engine->exit_code != ENGINE_EXIT_OK ||
        replica_halt(engine->replica) != PAXOS_HALT_NONE ||
        replica_received(engine->replica)->slot != 0 ||
        atomic_load(&engine->is_stop_requested)) {
        return;
    }
    struct start_plan plan =
        peer_facts_step(peer_facts, engine->replica, &engine->membership.layout, now_ms);
    if (peer_facts->uploaded_bytes > 0 && !starting_has(starting, ORDER_RESTORE)) {
        order_drop_upload(engine);
    }
    uint64_t jump = 0;
    if (plan.action == DO_FOUND && !starting_has(starting, DISK_RESTORED) &&
        !choose_first_jump(engine, &jump)) {
        plan.action = DO_NOTHING;
    }
    use_mark(engine, &plan);
    if (is_regular) {
        starting->watch_ms = now_ms + WATCH_EVERY_MS;
        explain_warnings(engine, &plan);
    }
    act(engine, &plan, jump);
}

/* The node has learned of its removal. True: server/rejoin makes it restart instead of exiting. */
bool starting_rejoins(struct starting *starting)
{
    return start_step(&starting->found.peer_facts.start, START_REMOVED, 0).action ==
           DO_RESTART;
}

/* ---- the end of a run ---- */

/* The way in which this run has ended decides how the next one changes the files. */
static enum start_action choose_next(const struct engine *engine)
{
    const struct replica *replica = engine->replica;
    if (paxos_halt_is_stale(replica_halt(replica))) {
        return DO_MARK_STALE;
    }
    if (replica_halt(replica) != PAXOS_HALT_NONE ||
        replica_received(replica)->slot == 0) {
        return engine->starting->next;
    }
    if (origin_is_one(replica_received(replica)->origin)) {
        return takeover_import_judge(engine);
    }
    audit_file_note_gap(engine);
    return DO_TAKE_SNAPSHOT;
}

/* A learner that must take another member index carries its peers' addresses into the next run. */
static void note_new_index(struct engine *engine)
{
    struct starting *starting = engine->starting;
    const struct replica *replica = engine->replica;
    starting->has_new_index = replica_halt(replica) == PAXOS_HALT_NEW_INDEX;
    if (starting->has_new_index) {
        const struct paxos_config *config = paxos_latest_of(replica_core(replica));
        member_index_move(replica_address_book(replica), config,
                          replica_halt_peer(replica), &starting->address_book);
        // The replica keeps no info for the member that has this node's former index.
        member_index_complete(&engine->membership.layout.address_book, config,
                              &starting->address_book);
    }
}

bool starting_end(struct engine *engine)
{
    struct starting *starting = engine->starting;
    facts_of(starting)[WAS_RUN] = true;
    if (engine->replica == nullptr) {
        return true;
    }
    note_new_index(engine);
    starting->received = *replica_received(engine->replica);
    starting->next = choose_next(engine);
    return starting->next != DO_REFUSE;
}
