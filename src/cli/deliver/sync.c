/*
 * sync.c - `consens sync PREFIX DIR -- RELOAD`. Each copy of the mirror is compared with DIR, which
 * also finds missing files. DIR does not change while the reload runs, so the reload reads one
 * revision. The mirror does not change while the check runs, so DIR gets the files that it saw.
 */
#include "base/alloc.h"
#include "base/clock.h"
#include "base/extremes.h"
#include "base/log.h"
#include "cli/console.h"
#include "cli/deliver/mirror.h"
#include "cli/deliver/target_dir.h"
#include "cli/jobs/job.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

enum {
    DEFAULT_MODE = 0600,
    DEFAULT_RELOAD_MS = 60 * 1000,
    PAUSE_MAX_MS = 30 * 1000,
    RELOAD_PAUSE_MAX_MS = 15 * 60 * 1000, // each attempt may disturb the program
    SURVIVORS_MAX = 8, // of consecutive jobs; each is a process that may stay for ever
    QUIET_PERIODS_MAX = 4, // the longest delay by constant changes
};

struct sync {
    const struct remote *remote;
    uint64_t reload_ms; // also of the check; 0: no limit
    uint64_t quiet_ms;
    struct mirror mirror;
    struct target_dir dir;
    struct skipped skipped;
    struct child_job job;
    bool needs_update; // DIR has not been compared with the last copy
    bool needs_reload;
    enum { IDLE, CHECKING, RELOADING } state;
    bool has_delivered;
    uint64_t revision;        // of DIR
    uint64_t first_change_ms; // of the mirror since the last update began; 0: none
    uint64_t quiet_end_ms;
    int survivor_count;
    struct retry update;
    struct retry reload;
    int code; // CLI_CONTINUE until the command has failed for good
};

/* A refusal of DIR ends the command at its start. Other failures, such as a full disk, may pass. */
static void
fail(struct sync *sync, struct retry *retry, int code, const struct error *error)
{
    bool is_refused =
        code == CLI_UNUSABLE && sync->dir.is_refused && !sync->has_delivered;
    if (delivery_options_of(sync->remote)->is_once || is_refused ||
        sync->survivor_count == SURVIVORS_MAX) {
        report_line("sync", "%s", error->text);
        sync->code = code;
    } else {
        retry_fail(retry, error);
    }
}

/* Reports that DIR could not be updated. */
static void fail_to_write(struct sync *sync, const struct error *error)
{
    sync->needs_reload = false; // until an update succeeds
    fail(sync, &sync->update, sync->dir.is_refused ? CLI_UNUSABLE : CLI_IO_ERROR, error);
}

/* False: some keys cannot be files, which was reported. Otherwise call tree_fini(). */
static bool build_tree(struct sync *sync, struct tree *out_tree)
{
    struct error error = {};
    tree_init(out_tree, &sync->mirror.keys, &sync->skipped);
    bool is_complete = skipped_report(&sync->skipped, &error);
    if (!is_complete) {
        tree_fini(out_tree);
        fail(sync, &sync->update, CLI_CONFLICT, &error);
    }
    return is_complete;
}

static void update(struct sync *sync)
{
    struct tree tree;
    struct error error = {};
    bool is_changed = false;
    if (!build_tree(sync, &tree)) {
        return;
    }
    sync->needs_update = !target_dir_update(&sync->dir, &tree, &is_changed, &error);
    tree_fini(&tree);
    if (sync->needs_update) {
        fail_to_write(sync, &error);
        return;
    }
    sync->has_delivered = true;
    sync->revision = sync->mirror.keys.revision;
    retry_reset(&sync->update, "the directory is up to date again");
    sync->needs_reload = target_dir_needs_reload(&sync->dir);
    if (is_changed) {
        retry_hasten(&sync->reload);
    }
}

/*
 * Starts the check or the reload, with a deadline, because one that hangs would block all updates.
 * `variable` is a further NAME=VALUE for its environment, or NULL.
 */
static void
start_job(struct sync *sync, char *const *argv, uint64_t revision, const char *variable)
{
    char number[64];
    (void)snprintf(number, sizeof number, "CONSENS_REVISION=%llu",
                   (unsigned long long)revision);
    const char *const variables[] = {number, variable, nullptr};
    struct child child = {.command = "sync",
                          .argv = argv,
                          .variables = variables,
                          .hides_credentials =
                              !delivery_options_of(sync->remote)->keeps_credentials,
                          .input = child_input("", 0)};
    if (sync->reload_ms != 0) {
        uint64_t term_ms = clock_boot_ms() + sync->reload_ms;
        job_set_deadline(&sync->job, term_ms, term_ms + JOB_GRACE_MS);
    }
    (void)job_start(&sync->job, &child); // a failure leaves its exit code
    (void)close(child.input);
}

/*
 * Writes a copy of the new files and runs --check on them, so that invalid ones never reach the
 * application. If DIR has these files already, no check is needed.
 */
static void start_check(struct sync *sync)
{
    struct tree tree;
    struct error error = {};
    char variable[64 + PATH_MAX] = "CONSENS_STAGED_DIR=";
    char *path = variable + strlen(variable);
    if (!build_tree(sync, &tree)) {
        return;
    }
    bool is_staged = target_dir_begin_check(&sync->dir, &tree, path, &error);
    tree_fini(&tree);
    if (!is_staged) {
        fail_to_write(sync, &error);
    } else if (path[0] == '\0') {
        update(sync);
    } else {
        char *script = alloc_text(delivery_options_of(sync->remote)->check);
        char *const argv[] = {(char[]){"/bin/sh"}, (char[]){"-c"}, script, nullptr};
        start_job(sync, argv, sync->mirror.keys.revision, variable);
        sync->state = CHECKING;
        free(script);
    }
}

/*
 * Ends the check or the reload, and reports its failure, which `error` begins to describe. One that
 * has received a signal may exit with 0 without having done its work.
 */
static bool has_job_succeeded(struct sync *sync, struct retry *retry, struct error *error)
{
    const struct child_job *job = &sync->job;
    bool has_failed = job->code != CLI_OK || job->is_overdue;
    sync->state = IDLE;
    sync->survivor_count = job->has_survivor ? sync->survivor_count + 1 : 0;
    if (has_failed && job->signal == 0) {
        job_describe_failure(job, error);
        fail(sync, retry, job->is_overdue ? CLI_TIMED_OUT : job->code, error);
    }
    return !has_failed && job->signal == 0;
}

static void finish_check(struct sync *sync)
{
    struct error error = {};
    target_dir_end_check(&sync->dir);
    (void)error_set(&error, "the new files are not delivered: the check \"%.300s\" ",
                    delivery_options_of(sync->remote)->check);
    if (has_job_succeeded(sync, &sync->update, &error)) {
        update(sync);
    }
}

static void finish_reload(struct sync *sync)
{
    struct error error = {};
    (void)error_set(&error, "the reload \"%.300s\" ", sync->remote->child_argv[0]);
    if (!has_job_succeeded(sync, &sync->reload, &error)) {
        return;
    }
    if (!target_dir_note_reload(&sync->dir, &error)) {
        fail(sync, &sync->reload, CLI_IO_ERROR, &error);
        return;
    }
    sync->needs_reload = false;
    retry_reset(&sync->reload, "the reload has succeeded");
}

/*
 * Schedules an update when the mirror has a new copy. A change restarts the quiet period, so that a
 * burst of writes causes one reload. It also hastens a retry, which may now succeed.
 */
static void step_mirror(struct sync *sync)
{
    if (!mirror_step(&sync->mirror)) {
        return;
    }
    sync->needs_update = true;
    if (sync->mirror.is_changed && (delivery_options_of(sync->remote)->check != nullptr ||
                                    sync->skipped.count > 0)) {
        retry_hasten(&sync->update);
    }
    if (sync->mirror.is_changed && sync->has_delivered) {
        uint64_t now_ms = clock_now_ms();
        sync->first_change_ms =
            sync->first_change_ms != 0 ? sync->first_change_ms : now_ms;
        sync->quiet_end_ms =
            smaller(now_ms + sync->quiet_ms,
                    sync->first_change_ms + QUIET_PERIODS_MAX * sync->quiet_ms);
    }
}

/* An update waits for the pause after a failure, the quiet period and room for another version. */
static uint64_t next_update_ms(const struct sync *sync)
{
    return sync->needs_update ? larger(larger(sync->update.due_ms, sync->quiet_end_ms),
                                       sync->dir.next_ms)
                              : UINT64_MAX;
}

static uint64_t next_reload_ms(const struct sync *sync)
{
    return sync->needs_reload ? sync->reload.due_ms : UINT64_MAX;
}

/* How long the loop may sleep; -1 is no limit. The mirror's timers do not count during a check. */
static int wait_ms_of(const struct sync *sync)
{
    if (sync->state == IDLE) {
        return mirror_wait_ms(&sync->mirror,
                              smaller(next_update_ms(sync), next_reload_ms(sync)));
    }
    if (!job_is_running(&sync->job)) {
        return 0;
    }
    return sync->state == CHECKING ? -1 : mirror_wait_ms(&sync->mirror, UINT64_MAX);
}

static bool is_due(const struct sync *sync, uint64_t due_ms)
{
    return sync->code == CLI_CONTINUE && sync->job.signal == 0 && sync->state == IDLE &&
           clock_now_ms() >= due_ms;
}

static void maybe_reload(struct sync *sync)
{
    if (is_due(sync, next_reload_ms(sync))) {
        start_job(sync, sync->remote->child_argv, sync->revision, nullptr);
        sync->state = RELOADING;
    }
}

static void step(struct sync *sync)
{
    if (sync->state == CHECKING) {
        if (job_is_running(&sync->job)) {
            return;
        }
        finish_check(sync);
        maybe_reload(sync); // before the next check, or constant changes would starve it
    }
    step_mirror(sync);
    if (sync->state == RELOADING && !job_is_running(&sync->job)) {
        finish_reload(sync);
    }
    if (is_due(sync, next_update_ms(sync))) {
        sync->first_change_ms = 0;
        if (delivery_options_of(sync->remote)->check != nullptr) {
            start_check(sync);
        } else {
            update(sync);
        }
    }
    maybe_reload(sync);
}

static int run(struct sync *sync)
{
    for (;;) {
        step(sync);
        if (sync->job.signal != 0 && !job_is_running(&sync->job)) {
            return CLI_SIGNALED + sync->job.signal;
        }
        if (sync->code != CLI_CONTINUE || sync->mirror.code != CLI_OK) {
            return sync->code != CLI_CONTINUE ? sync->code : sync->mirror.code;
        }
        if (delivery_options_of(sync->remote)->is_once && sync->mirror.has_copy &&
            !sync->needs_update && !sync->needs_reload) {
            return CLI_OK;
        }
        (void)job_wait(&sync->job, -1, 0, wait_ms_of(sync));
    }
}

/* A write beyond `ulimit -f` then fails. Unlike SIG_IGN, a handler is not passed to the reload. */
static void ignore_signal(int number)
{
    (void)number;
}

/* ---- arguments ---------------------------------------------------------------------- */

const struct cli_option cli_sync_options[] = {
    {"once", nullptr, REMOTE_OWN(struct delivery_options, is_once),
     "update DIR, run RELOAD if it is due, and exit"},
    {"mode", "MODE", REMOTE_OWN(struct delivery_options, mode),
     "the permissions of the files, such as 644. Default: 600"},
    {"wait", "TIME", REMOTE_OWN(struct delivery_options, wait),
     "how long to wait for the first keys. Default: no limit,\n"
     "or 0s with --once"},
    {"allow-empty", nullptr, CLI_FIELD(struct remote, allows_empty),
     "remove the files if the prefix has no keys"},
    {"skip-invalid", nullptr, REMOTE_OWN(struct delivery_options, skips_invalid),
     "deliver the other keys if some cannot be files"},
    {"keep-credentials", nullptr, REMOTE_OWN(struct delivery_options, keeps_credentials),
     "let RELOAD and the check inherit CONSENS_TOKEN,\n"
     "CONSENS_USER, CONSENS_PASSWORD and CONSENS_SECRET"},
    {"check", "COMMAND", REMOTE_OWN(struct delivery_options, check),
     "deliver new files only if this shell command succeeds;\n"
     "it finds them in $CONSENS_STAGED_DIR"},
    {"quiet-period", "TIME", REMOTE_OWN(struct delivery_options, quiet_period),
     "deliver changes when none has followed for this time,\n"
     "but wait at most 4 times as long. Default: 0s"},
    {"reload-timeout", "TIME", REMOTE_OWN(struct delivery_options, reload_timeout),
     "terminate a RELOAD or a check that runs longer;\n"
     "0s: never. Default: 1m"},
    {}};

static bool check_arguments(const struct remote *remote)
{
    if (remote->arguments.count < 2) {
        log_message("consens sync: the %s is missing: consens sync PREFIX DIR",
                    remote->arguments.count == 0 ? "prefix" : "directory");
        return false;
    }
    if (remote->child_argv != nullptr && remote->child_argv[0] == nullptr) {
        log_message("consens sync: the command after -- is missing");
        return false;
    }
    if (delivery_options_of(remote)->check != nullptr &&
        delivery_options_of(remote)->check[0] == '\0') {
        log_message(
            "consens sync: --check: the command is empty, and would accept any files");
        return false;
    }
    return cli_allow_arguments("sync", &remote->arguments, 2, "put the command after --");
}

static bool read_mode(const char *text, mode_t *out_mode)
{
    char *end = nullptr;
    long mode = text != nullptr ? strtol(text, &end, 8) : DEFAULT_MODE;
    if ((end != nullptr && *end != '\0') || mode < S_IRUSR || mode > 0777) {
        log_message("consens sync: --mode: \"%.64s\" is invalid: expected octal "
                    "permissions from 400 to 777, such as 644",
                    text);
        return false;
    }
    *out_mode = (mode_t)mode;
    return true;
}

int cli_run_sync(struct remote *remote)
{
    const struct delivery_options *options = remote->own;
    struct sync sync = {
        .remote = remote,
        .reload_ms = DEFAULT_RELOAD_MS,
        .update = {.command = "sync", .pause_max_ms = PAUSE_MAX_MS},
        .reload = {.command = "sync", .pause_max_ms = RELOAD_PAUSE_MAX_MS},
        .code = CLI_CONTINUE};
    struct error error = {};
    if (!check_arguments(remote)) {
        return CLI_USAGE;
    }
    if (!target_dir_init(&sync.dir, remote->arguments.values[1], &error)) {
        return console_fail("sync", CLI_USAGE, &error);
    }
    sync.dir.has_reload = remote->child_argv != nullptr;
    int code = read_mode(options->mode, &sync.dir.file_mode) &&
                       mirror_read_time(remote, "reload-timeout", options->reload_timeout,
                                        &sync.reload_ms) &&
                       mirror_read_time(remote, "quiet-period", options->quiet_period,
                                        &sync.quiet_ms)
                   ? mirror_open(&sync.mirror, remote, !options->is_once,
                                 options->is_once ? 0 : UINT64_MAX)
                   : CLI_USAGE;
    if (code != CLI_OK) {
        return code;
    }
    sync.skipped = (struct skipped){.command = "sync",
                                    .prefix = sync.mirror.prefix,
                                    .is_allowed = options->skips_invalid};
    job_open(&sync.job);
    (void)sigaction(SIGXFSZ, &(struct sigaction){.sa_handler = ignore_signal}, nullptr);
    code = run(&sync);
    mirror_close(&sync.mirror);
    target_dir_fini(&sync.dir);
    skipped_fini(&sync.skipped);
    job_close(&sync.job, sync.job.signal);
    return code;
}
