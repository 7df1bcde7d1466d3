/*
 * sync.c - `consens sync PREFIX DIR -- RELOAD`. Each copy of the mirror is compared with DIR, which
 * also finds local edits. DIR does not change while the reload runs, so the reload reads one
 * revision.
 */
#include "base/clock.h"
#include "base/log.h"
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
};

struct sync {
    const struct remote *remote;
    uint64_t reload_ms; // 0: no limit
    struct mirror mirror;
    struct target_dir dir;
    struct skipped skipped;
    struct job job;
    bool needs_update; // DIR has not been compared with the last copy
    bool needs_reload;
    bool is_reloading;
    struct retry update;
    struct retry reload;
    int code; // CLI_CONTINUE until --once has failed
};

static void
fail(struct sync *sync, struct retry *retry, int code, const struct error *error)
{
    if (sync->remote->delivery.is_once) {
        report_line("sync", "%s", error->text);
        sync->code = code;
    } else {
        retry_fail(retry, error);
    }
}

static void update(struct sync *sync)
{
    struct tree tree;
    struct error error = {0};
    bool is_changed = false;
    tree_init(&tree, &sync->mirror.copy, &sync->skipped);
    skipped_report(&sync->skipped);
    sync->needs_update = !target_dir_update(&sync->dir, &tree, &is_changed, &error);
    tree_fini(&tree);
    if (sync->needs_update) {
        fail(sync, &sync->update, sync->dir.is_refused ? CLI_UNUSABLE : CLI_IO_ERROR,
             &error);
        return;
    }
    retry_reset(&sync->update, "the directory is up to date again");
    sync->needs_reload = target_dir_needs_reload(&sync->dir);
    if (is_changed) {
        retry_hasten(&sync->reload);
    }
}

static void start_reload(struct sync *sync)
{
    char revision[64];
    (void)snprintf(revision, sizeof revision, "CONSENS_REVISION=%llu",
                   (unsigned long long)sync->mirror.copy.revision);
    const char *const variables[] = {revision, NULL};
    struct child child = {.command = "sync",
                          .argv = sync->remote->child_argv,
                          .variables = variables,
                          .input = child_input("", 0)};
    if (sync->reload_ms != 0) {
        uint64_t term_ms = clock_boot_ms() + sync->reload_ms;
        job_set_deadline(&sync->job, term_ms, term_ms + JOB_GRACE_MS);
    }
    (void)job_start(&sync->job, &child); // a failure leaves its exit code
    (void)close(child.input);
    sync->is_reloading = true;
}

/* A reload that has received a signal may exit with 0 without having done its work. */
static void finish_reload(struct sync *sync)
{
    const struct job *job = &sync->job;
    struct error error = {0};
    sync->is_reloading = false;
    if (job->signal != 0) {
        return;
    }
    if (job->code != CLI_OK || job->is_overdue) {
        (void)error_set(&error, "the reload \"%.300s\" ", sync->remote->child_argv[0]);
        job_describe_failure(job, &error);
        fail(sync, &sync->reload, job->is_overdue ? CLI_TIMED_OUT : job->code, &error);
    } else if (!target_dir_note_reload(&sync->dir, &error)) {
        fail(sync, &sync->reload, CLI_IO_ERROR, &error);
    } else {
        sync->needs_reload = false;
        retry_reset(&sync->reload, "the reload has succeeded");
    }
}

/* The time of the next update or reload. UINT64_MAX: there is nothing to do. */
static uint64_t due_ms_of(const struct sync *sync)
{
    if (sync->is_reloading) {
        return job_is_running(&sync->job) ? UINT64_MAX : 0;
    }
    if (sync->needs_update) {
        return sync->update.due_ms;
    }
    return sync->needs_reload ? sync->reload.due_ms : UINT64_MAX;
}

static bool is_due(const struct sync *sync)
{
    return sync->code == CLI_CONTINUE && sync->job.signal == 0 && !sync->is_reloading &&
           clock_now_ms() >= due_ms_of(sync);
}

static void step(struct sync *sync)
{
    sync->needs_update = mirror_step(&sync->mirror) || sync->needs_update;
    if (sync->is_reloading && !job_is_running(&sync->job)) {
        finish_reload(sync);
    }
    if (sync->needs_update && is_due(sync)) {
        update(sync);
    }
    if (!sync->needs_update && is_due(sync)) {
        start_reload(sync);
    }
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
        if (sync->remote->delivery.is_once && sync->mirror.has_copy &&
            !sync->needs_update && !sync->needs_reload) {
            return sync->skipped.count > 0 ? CLI_CONFLICT : CLI_OK;
        }
        (void)job_wait(&sync->job, -1, 0, mirror_wait_ms(&sync->mirror, due_ms_of(sync)));
    }
}

/* A write beyond `ulimit -f` then fails. Unlike SIG_IGN, a handler is not passed to the reload. */
static void ignore_signal(int number)
{
    (void)number;
}

/* A refusal ends the command at its start. Other failures, such as a full disk, may pass. */
static int claim_and_run(struct sync *sync)
{
    struct error error = {0};
    if (!target_dir_claim(&sync->dir, &error)) {
        if (sync->dir.is_refused) {
            report_line("sync", "%s", error.text);
            return CLI_UNUSABLE;
        }
        fail(sync, &sync->update, CLI_IO_ERROR, &error);
    }
    (void)sigaction(SIGXFSZ, &(struct sigaction){.sa_handler = ignore_signal}, NULL);
    return run(sync);
}

/* ---- arguments ---------------------------------------------------------------------- */

const struct cli_option cli_sync_options[] = {
    {"once", NULL, CLI_FIELD(struct remote, delivery.is_once),
     "update DIR, run RELOAD if it is due, and exit"},
    {"mode", "MODE", CLI_FIELD(struct remote, delivery.mode),
     "the permissions of the files, such as 644. Default: 600"},
    {"wait", "TIME", CLI_FIELD(struct remote, delivery.wait),
     "how long to retry the first read. Default: no limit,\n"
     "or 0s with --once"},
    {"reload-timeout", "TIME", CLI_FIELD(struct remote, delivery.reload_timeout),
     "terminate a RELOAD that runs longer; 0s: never.\n"
     "Default: 1m"},
    {0}};

static bool check_arguments(const struct remote *remote)
{
    if (remote->arguments.count < 2) {
        log_message("consens sync: the %s is missing: consens sync PREFIX DIR",
                    remote->arguments.count == 0 ? "prefix" : "directory");
        return false;
    }
    if (remote->child_argv != NULL && remote->child_argv[0] == NULL) {
        log_message("consens sync: the command after -- is missing");
        return false;
    }
    return cli_allow_arguments("sync", &remote->arguments, 2, "put the command after --");
}

static bool read_mode(const char *text, mode_t *out_mode)
{
    char *end = NULL;
    long mode = text != NULL ? strtol(text, &end, 8) : DEFAULT_MODE;
    if ((end != NULL && *end != '\0') || mode < S_IRUSR || mode > 0777) {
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
    const struct delivery_options *options = &remote->delivery;
    const struct retry retry = {.command = "sync", .pause_max_ms = PAUSE_MAX_MS};
    struct sync sync = {.remote = remote,
                        .reload_ms = DEFAULT_RELOAD_MS,
                        .update = retry,
                        .reload = retry,
                        .code = CLI_CONTINUE};
    struct error error = {0};
    if (!check_arguments(remote)) {
        return CLI_USAGE;
    }
    if (!target_dir_init(&sync.dir, remote->arguments.values[1], &error)) {
        log_message("consens sync: %s", error.text);
        return CLI_USAGE;
    }
    sync.dir.has_reload = remote->child_argv != NULL;
    int code = read_mode(options->mode, &sync.dir.file_mode) &&
                       mirror_read_time(remote, "reload-timeout", options->reload_timeout,
                                        &sync.reload_ms)
                   ? mirror_open(&sync.mirror, remote, !options->is_once,
                                 options->is_once ? 0 : UINT64_MAX)
                   : CLI_USAGE;
    if (code != CLI_OK) {
        return code;
    }
    sync.skipped = (struct skipped){.command = "sync", .prefix = sync.mirror.prefix};
    job_open(&sync.job);
    code = claim_and_run(&sync);
    mirror_close(&sync.mirror);
    target_dir_fini(&sync.dir);
    skipped_fini(&sync.skipped);
    job_close(&sync.job, sync.job.signal);
    return code;
}
