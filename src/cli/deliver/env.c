/*
 * env.c - `consens env PREFIX -- PROGRAM`. Without --restart, this process becomes the program.
 * With it the program is a job (job.h), whose processes have all exited before the next one starts.
 */
#include "base/clock.h"
#include "base/entropy.h"
#include "base/extremes.h"
#include "base/log.h"
#include "cli/deliver/mirror.h"
#include "cli/deliver/variables.h"
#include "cli/jobs/job.h"

#include <stdlib.h>
#include <unistd.h>

enum {
    DEFAULT_KILL_MS = 30 * 1000,
    EXEC_BYTES_MAX = 6 * 1024 * 1024, // Linux's limit with any stack size
    EXEC_SPARE_BYTES = 16 * 1024,     // for the paths of the program and its interpreter
};

struct env {
    const struct remote *remote;
    uint64_t splay_ms;
    struct variable_rules rules;
    struct mirror mirror;
    struct skipped skipped;
    struct cs_buffer wanted;  // the variables of the last copy
    struct cs_buffer running; // those of the program
    bool is_complete;         // the last copy may be delivered
    bool has_started;
    struct retry refusal; // only limits its messages
    struct child_job job;
};

static size_t bytes_of(char *const *strings)
{
    size_t bytes = 0;
    for (; *strings != nullptr; strings++) {
        bytes += strlen(*strings) + 1 + sizeof *strings;
    }
    return bytes;
}

/* The space that exec leaves for further variables. */
static size_t space_of(char *const *argv)
{
    long limit = sysconf(_SC_ARG_MAX);
    size_t bytes = limit > 0 && limit < EXEC_BYTES_MAX ? (size_t)limit : EXEC_BYTES_MAX;
    return minus(bytes, bytes_of(argv) + bytes_of(environ) + EXEC_SPARE_BYTES);
}

static void step(struct env *env)
{
    if (mirror_step(&env->mirror)) {
        struct error error = {};
        variables_build(&env->mirror.keys, &env->rules, &env->skipped, &env->wanted);
        env->is_complete = skipped_report(&env->skipped, &error);
        if (env->is_complete) {
            retry_reset(&env->refusal, "all keys can be delivered again");
        } else if (!env->has_started) {
            report_line("env", "%s", error.text);
        } else {
            retry_fail(&env->refusal, &error);
            env->wanted.bytes = 0;
            buffer_append(&env->wanted, env->running.data, env->running.bytes);
        }
    }
}

static void wait_and_step(struct env *env, uint64_t due_ms)
{
    (void)job_wait(&env->job, -1, 0, mirror_wait_ms(&env->mirror, due_ms));
    step(env);
}

/* Returns the exit code. */
static int read_first(struct env *env)
{
    while (!env->mirror.has_copy && env->mirror.code == CLI_OK && env->job.signal == 0) {
        wait_and_step(env, UINT64_MAX);
    }
    if (env->job.signal != 0) {
        return CLI_SIGNALED + env->job.signal;
    }
    return env->mirror.has_copy && !env->is_complete ? CLI_CONFLICT : env->mirror.code;
}

static struct child child_of(const struct env *env, const char *const *variables)
{
    return (struct child){.command = "env",
                          .argv = env->remote->child_argv,
                          .variables = variables,
                          .hides_credentials =
                              !delivery_options_of(env->remote)->keeps_credentials,
                          .input = -1};
}

static void start(struct env *env)
{
    env->has_started = true;
    env->running.bytes = 0;
    buffer_append(&env->running, env->wanted.data, env->wanted.bytes);
    const char **variables = variables_list(&env->running);
    struct child child = child_of(env, variables);
    (void)job_start(&env->job, &child); // a failure leaves its exit code
    free(variables);
}

/* Returns true when the restart is due, or false when the program has ended. A program that was
 * told to stop is left to finish, but a console may outlive Ctrl-C. */
static bool wait_for_change(struct env *env)
{
    uint64_t restart_ms = UINT64_MAX;
    bool has_warned = false;
    while (job_is_running(&env->job)) {
        bool is_outdated = view_compare(view_of_buffer(&env->wanted),
                                        view_of_buffer(&env->running)) != 0;
        const bool is_stopping = env->job.stop_ends_ms == UINT64_MAX;
        if (is_outdated && is_stopping && !has_warned) {
            has_warned = true;
            report_line("env",
                        "the variables have changed, but \"%s\" is not restarted, "
                        "because it was told to stop",
                        env->remote->child_argv[0]);
        }
        if (!is_outdated || is_stopping || env->job.has_ended) {
            restart_ms = UINT64_MAX;
        } else if (restart_ms == UINT64_MAX) {
            restart_ms = clock_now_ms() + entropy_draw_u64() % (env->splay_ms + 1);
        }
        restart_ms = larger(restart_ms, env->job.stop_ends_ms);
        if (clock_now_ms() >= restart_ms) {
            env->job.stop_signal = 0;
            return true;
        }
        wait_and_step(env, restart_ms);
    }
    return false;
}

/* Returns the exit code of the last program. */
static int supervise(struct env *env)
{
    struct child_job *job = &env->job;
    start(env);
    while (wait_for_change(env)) {
        report_line("env", "the variables have changed; restarting \"%s\"",
                    env->remote->child_argv[0]);
        job_end(job, job->grace_ms);
        while (job_is_running(job)) {
            wait_and_step(env, UINT64_MAX);
        }
        (void)job_wait(job, -1, 0, 0);
        if (job->stop_signal == 0 && !job->has_survivor) { // never two programs at once
            start(env);
        }
    }
    return job->code;
}

/* ---- arguments ---------------------------------------------------------------------- */

const struct cli_option cli_env_options[] = {
    {"upcase", nullptr, REMOTE_OWN(struct delivery_options, is_upper_case),
     "write the names in capitals: db/host is DB_HOST"},
    {"allow", "NAME", REMOTE_OWN(struct delivery_options, allowed),
     "let a key set this protected variable, such as PATH or\n"
     "NODE_OPTIONS; may be repeated"},
    {"wait", "TIME", REMOTE_OWN(struct delivery_options, wait),
     "how long to wait for the first keys. Default: no limit"},
    {"allow-empty", nullptr, CLI_FIELD(struct remote, allows_empty),
     "run PROGRAM also if the prefix has no keys"},
    {"skip-invalid", nullptr, REMOTE_OWN(struct delivery_options, skips_invalid),
     "run PROGRAM without the keys that cannot be variables"},
    {"keep-credentials", nullptr, REMOTE_OWN(struct delivery_options, keeps_credentials),
     "let PROGRAM inherit CONSENS_TOKEN, CONSENS_USER,\n"
     "CONSENS_PASSWORD and CONSENS_SECRET"},
    {"restart", nullptr, REMOTE_OWN(struct delivery_options, restarts),
     "restart PROGRAM whenever its variables change"},
    {"kill-timeout", "TIME", REMOTE_OWN(struct delivery_options, kill_timeout),
     "at a restart, from SIGTERM to SIGKILL. Default: 30s"},
    {"splay", "TIME", REMOTE_OWN(struct delivery_options, splay),
     "delay a restart by a random time up to this"},
    {}};

static bool check_arguments(const struct remote *remote)
{
    const struct delivery_options *options = remote->own;
    if (!cli_allow_arguments("env", &remote->arguments, 1, "put the program after --")) {
        return false;
    }
    if (remote->arguments.count == 0 || remote->child_argv == nullptr ||
        remote->child_argv[0] == nullptr) {
        log_message("consens env: the %s is missing: consens env PREFIX -- PROGRAM",
                    remote->arguments.count == 0 ? "prefix" : "program");
    } else if (!options->restarts &&
               (options->kill_timeout != nullptr || options->splay != nullptr)) {
        log_message("consens env: --kill-timeout and --splay need --restart");
    } else if (options->allowed.count > LIMIT_USER_GRANTS) {
        log_message("consens env: --allow can be given at most %d times",
                    (int)LIMIT_USER_GRANTS);
    } else {
        return true;
    }
    return false;
}

int cli_run_env(struct remote *remote)
{
    const struct delivery_options *options = remote->own;
    struct env env = {.remote = remote,
                      .refusal = {.command = "env", .pause_max_ms = REPORT_REPEAT_MS}};
    uint64_t kill_ms = DEFAULT_KILL_MS;
    bool is_valid =
        check_arguments(remote) &&
        mirror_read_time(remote, "kill-timeout", options->kill_timeout, &kill_ms) &&
        mirror_read_time(remote, "splay", options->splay, &env.splay_ms);
    int code = is_valid ? mirror_open(&env.mirror, remote, options->restarts, UINT64_MAX)
                        : CLI_USAGE;
    if (code != CLI_OK) {
        return code;
    }
    env.rules = (struct variable_rules){.is_upper_case = options->is_upper_case,
                                        .allowed = options->allowed.values,
                                        .allowed_count = options->allowed.count,
                                        .space_bytes = space_of(remote->child_argv)};
    env.skipped = (struct skipped){.command = "env",
                                   .prefix = env.mirror.prefix,
                                   .is_allowed = options->skips_invalid};
    job_open(&env.job);
    env.job.grace_ms = kill_ms;
    code = read_first(&env);
    bool is_read = code == CLI_OK;
    if (is_read && options->restarts) {
        code = supervise(&env);
    }
    mirror_close(&env.mirror);
    skipped_fini(&env.skipped);
    if (is_read && !options->restarts) {
        struct child child = child_of(&env, variables_list(&env.wanted));
        child.mask = &env.job.old_mask; // a signal that is pending now takes effect
        child_become(&child);
    }
    buffer_fini(&env.wanted);
    buffer_fini(&env.running);
    // A shell script stops at Ctrl-C only if its child died of SIGINT.
    int fatal_signal = env.job.killed_by == SIGINT ? SIGINT : 0;
    job_close(&env.job, is_read ? fatal_signal : env.job.signal);
    return code;
}
