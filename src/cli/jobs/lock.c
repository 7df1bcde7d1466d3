/*
 * lock.c - `consens lock NAME -- COMMAND`. It acquires the key (lock_grant.h), waits for its turn
 * (lock_turn.h), and runs the job if that is due (lock_period.h), while lock_renewal.c keeps the
 * lock.
 */
#include "base/clock.h"
#include "base/limits.h"
#include "base/log.h"
#include "base/text.h"
#include "cli/commands.h"
#include "cli/jobs/lock_grant.h"
#include "cli/jobs/lock_period.h"
#include "cli/jobs/lock_turn.h"
#include "cli/remote/fencing.h"
#include "cli/remote/remote.h"
#include "client/client.h"

#include <string.h>

enum {
    DEFAULT_TTL_MS = 30 * 1000,
    TTL_MS_MIN = 1000,
    KILL_MS = 2000,     // from the loss of the lock until its command receives SIGKILL
    GRANTS_MAX = 3,     // if all expire before the command starts, the TTL is too short
    HOLDERS_MAX = 1000, // each is told when another comes or goes
};

/* ---- outer locks -------------------------------------------------------------------- */

static void add_fence(struct lock *lock, struct cs_view key, uint64_t created)
{
    fencing_put(&lock->fences, key, created);
    buffer_append(&lock->fences, " ", 1);
}

/* Returns CLI_OK if the fencing token is valid, CLI_NOT_FOUND if it is stale, or an exit code. */
static int check_fence(struct lock *lock, const struct fence *fence)
{
    consens_request_t *request = consens_request_head(fence->key, fence->key_bytes);
    (void)remote_set_options(lock->remote, request);
    consens_future_t *future = lock_await(lock, lock_submit(lock, request), nullptr);
    const struct consens_answer *answer = consens_future_get(future);
    int code = answer->created_revision == fence->created ? CLI_OK : CLI_NOT_FOUND;
    if (lock->job.signal != 0) {
        code = CLI_SIGNALED + lock->job.signal;
    } else if (answer->code != CONSENS_OK && answer->code != CONSENS_NOT_FOUND) {
        code = remote_check(lock->remote, answer);
    }
    consens_future_destroy(&future);
    return code;
}

/*
 * Collects the fencing tokens of the enclosing locks. Stale tokens are dropped in two cases: an
 * earlier token of this lock, inherited by a daemon, and tokens that may belong to another cluster.
 */
static int inherit_fences(struct lock *lock, bool may_be_foreign)
{
    char text[ENVIRONMENT_TEXT_BYTES];
    struct cs_view list = fencing_all(environment_read("CONSENS_FENCE", text));
    struct fence fence;
    while (fencing_take(&list, &fence)) {
        struct cs_view key = view_of(fence.key, fence.key_bytes);
        bool is_same = view_is_text(key, lock->name);
        int code = is_same || may_be_foreign ? check_fence(lock, &fence) : CLI_OK;
        if (code == CLI_OK && is_same) {
            lock_report(lock,
                        "is held by the \"consens lock\" that runs this command, which "
                        "would deadlock; acquire the lock only once");
            return CLI_USAGE;
        }
        if (code == CLI_OK) {
            add_fence(lock, key, fence.created);
        } else if (code != CLI_NOT_FOUND) {
            return code;
        }
    }
    return CLI_OK;
}

/* ---- the command -------------------------------------------------------------------- */

static void put_variable(const struct lock *lock,
                         struct cs_buffer *out,
                         const char *start,
                         struct cs_view outer)
{
    buffer_append(out, start, strlen(start));
    buffer_append(out, outer.data, outer.bytes);
    fencing_put(out, view_of_buffer(&lock->keys.own), lock->created);
    buffer_append(out, "", 1);
}

static bool start(struct lock *lock)
{
    struct cs_buffer own = {};
    struct cs_buffer all = {};
    if (lock->keys.opened != 0) { // a seat is void without its semaphore
        add_fence(lock, view_of_text(lock->name), lock->keys.opened);
    }
    put_variable(lock, &own, "CONSENS_FENCE=", view_of_text(""));
    put_variable(lock, &all, "CONSENS_FENCES=", view_of_buffer(&lock->fences));
    const char *const variables[] = {(const char *)own.data, (const char *)all.data,
                                     nullptr};
    struct child child = {.command = lock->remote->command,
                          .argv = lock->remote->child_argv,
                          .variables = variables,
                          .input = -1};
    lock_set_deadline(lock);
    lock->has_started = job_start(&lock->job, &child);
    buffer_fini(&own);
    buffer_fini(&all);
    return lock->has_started;
}

/* Renews the lock until the job is over. Returns the exit code. */
static int hold(struct lock *lock)
{
    struct child_job *job = &lock->job;
    job->awaits_survivors = true; // they must not run beside the next holder
    lock_watch_keys(lock);
    while (job_is_running(job) && lock->state == HELD) {
        (void)job_wait(job, -1, 0, lock_poll_ms(lock));
        lock_renew(lock);
        bool is_late = job_is_running(job) && clock_boot_ms() >= lock_term_ms(lock);
        if (lock->state == HELD && (is_late || job->is_overdue)) {
            lock->state = UNRENEWED;
        }
    }
    if (lock->state == HELD) {
        return job->code;
    }
    job->awaits_survivors = false;  // waiting protects nobody once the lock is lost
    if (lock->state != UNRENEWED) { // otherwise the subreaper's deadline has passed
        job_end(job, KILL_MS);
    }
    if (lock->state == DENIED) {
        error_add(&lock->denial, "; terminating the command");
    }
    lock_report(lock, lock->state == DENIED ? lock->denial.text
                      : lock->state == UNRENEWED
                          ? "could not be renewed in time; terminating the command"
                          : "was lost; terminating the command");
    while (job_is_running(job)) {
        (void)job_wait(job, -1, 0, -1);
    }
    return lock->state == DENIED ? CLI_DENIED : CLI_CONFLICT;
}

/* True if the next renewal has time to succeed. After a slow renewal, it is already in flight. */
static bool may_start(const struct lock *lock)
{
    uint64_t age_ms = clock_boot_ms() - lock->renewed_ms;
    return age_ms < (lock->has_renewed ? lock->ttl_ms / 2 : lock->ttl_ms / 3);
}

/* After a long wait, little of the TTL may be known to remain. The lock is then renewed before the
 * command starts. */
static int confirm(struct lock *lock)
{
    uint64_t end_ms = clock_boot_ms() + lock->ttl_ms;
    // The first iteration does not block: it handles a signal that arrived with the grant.
    for (int poll_ms = 0; lock->job.signal == 0; poll_ms = lock_poll_ms(lock)) {
        (void)job_wait(&lock->job, -1, 0, poll_ms);
        lock_renew(lock);
        if (lock->state == HELD && may_start(lock)) {
            break;
        }
        if (lock->state == DENIED) {
            lock_report(lock, lock->denial.text);
            return CLI_DENIED;
        }
        if (lock->state != HELD || clock_boot_ms() >= end_ms) {
            lock->state = LOST;
            return CLI_CONFLICT;
        }
    }
    return lock->job.signal != 0 ? CLI_SIGNALED + lock->job.signal : CLI_OK;
}

/* Acquires the lock, and runs the job if it is due. Returns the exit code. */
static int attempt(struct lock *lock, const struct lock_period *period, uint64_t end_ms)
{
    client_bind(lock->client, false);
    int code = lock_grant_acquire(lock, end_ms);
    client_bind(lock->client, true); // in a new cluster, the token may be another's
    code = code == CLI_OK ? lock_turn_await(lock, end_ms) : code;
    code = code == CLI_OK ? lock_period_check(lock, period) : code;
    code = code == CLI_OK ? confirm(lock) : code;
    const uint64_t started_s = (uint64_t)clock_wall_s();
    if (code == CLI_OK) {
        code = start(lock) ? hold(lock) : CLI_OS_ERROR;
    }
    for (uint32_t i = 0; i < RENEWALS_MAX; i++) {
        consens_future_destroy(&lock->renewals[i].future);
    }
    consens_future_destroy(&lock->watch);
    consens_future_destroy(&lock->prefix_watch);
    // A job that was told to stop may exit with 0, but has not done its work.
    if (code == CLI_OK && !lock->job.is_interrupted) {
        lock_period_record(lock, period, started_s);
    }
    if (lock->created != 0 && lock->state == HELD && !lock_grant_release(lock)) {
        code = CLI_CONFLICT;
    }
    lock_grant_leave(lock);
    return code;
}

/* A grant can expire unseen, as while this process is suspended. It then waits again. */
static int run(struct lock *lock, const struct lock_period *period, uint64_t end_ms)
{
    for (int grants = 1;; grants++) {
        int code = attempt(lock, period, end_ms);
        if (lock->state != LOST || lock->has_started || code == PERIOD_IS_DONE) {
            return code;
        }
        if (grants == GRANTS_MAX || clock_boot_ms() >= end_ms) {
            lock_report(lock, "was lost before the command started");
            return code;
        }
        lock->created = 0;
        lock->has_renewed = false;
        atomic_store(&lock->is_deleted, false);
        lock->state = HELD;
    }
}

/* ---- arguments --------------------------------------------------------------------- */

struct lock_options {
    const char *period; // --every
    const char *holders;
    const char *value;
};

const struct cli_option cli_lock_options[] = {
    {"every", "TIME", REMOTE_OWN(struct lock_options, period),
     "succeed once per period, such as 1h: exit with 0 if\n"
     "COMMAND has already done so on any machine"},
    {"holders", "N", REMOTE_OWN(struct lock_options, holders),
     "let up to N commands run at once, at most 1000"},
    {"value", "TEXT", REMOTE_OWN(struct lock_options, value),
     "publish TEXT, such as the leader's address, in NAME\n"
     "or, with --holders, in a key below NAME.holders/"},
    {"ttl", "TIME", CLI_FIELD(struct remote, values[OPTION_TTL]),
     "TTL of the lock's lease: how long others wait if this\n"
     "machine fails. At least 1s. Default: 30s"},
    {"wait", "TIME", CLI_FIELD(struct remote, values[OPTION_WAIT]),
     "how long to wait for the lock; 0s: do not wait.\n"
     "Default: no limit"},
    {}};

/* False: an error was printed. */
static bool check_options(const struct lock_options *options,
                          const struct lock_keys *keys)
{
    if (options->period != nullptr && options->holders != nullptr) {
        log_message("consens lock: use either --every or --holders");
    } else if (options->value != nullptr && options->value[0] == '\0') {
        log_message("consens lock: --value is empty; pass the text to publish");
    } else if (options->value != nullptr &&
               text_begins(options->value, SEMAPHORE_START)) {
        log_message("consens lock: a value that begins with \"" SEMAPHORE_START
                    "\" marks a lock with --holders; choose another --value");
    } else if (keys->name[0] == '\0') {
        log_message("consens lock: the name is empty; pass one such as locks/app");
    } else if (strlen(keys->name) > lock_keys_name_bytes_max(keys)) {
        log_message("consens lock: the name is too long: it has at most %zu bytes",
                    lock_keys_name_bytes_max(keys));
    } else {
        return true;
    }
    return false;
}

int cli_run_lock(struct remote *remote)
{
    const struct value_rule ttl = {VALUE_DURATION, .min = TTL_MS_MIN,
                                   .max = LIMIT_TTL_MS};
    const struct value_rule wait = {VALUE_DURATION, .max = LIMIT_TTL_MS};
    const struct value_rule holders = {VALUE_COUNT, .min = 1, .max = HOLDERS_MAX};
    const struct lock_options *options = remote->own;
    struct lock lock = {.remote = remote, .ttl_ms = DEFAULT_TTL_MS};
    struct lock_period period;
    uint64_t wait_ms = INT64_MAX; // no limit
    if (!remote_check_lock_arguments(remote) ||
        !remote_read_number(remote, OPTION_TTL, ttl, &lock.ttl_ms) ||
        !remote_read_number(remote, OPTION_WAIT, wait, &wait_ms) ||
        !remote_read_timeout(remote, &(uint64_t){}) ||
        !cli_read_number("lock", "holders", options->holders, holders,
                         &lock.keys.holders_max) ||
        !lock_period_init(&period, options->period)) {
        return CLI_USAGE;
    }
    lock.name = remote->arguments.values[0];
    lock.keys.name = lock.name;
    lock.keys.ttl_ms = lock.ttl_ms;
    lock.keys.value = options->value;
    if (!check_options(options, &lock.keys)) {
        return CLI_USAGE;
    }
    remote->values[OPTION_TTL] = nullptr; // these apply to the lock, not to each request
    remote->values[OPTION_WAIT] = nullptr;
    bool may_be_foreign = target_overrides_cluster(&remote->target);
    target_export(&remote->target);
    int code = remote_connect(remote, &lock.client);
    if (code != CLI_OK) {
        return code;
    }
    lock_keys_init(&lock.keys);
    job_open(&lock.job);
    lock.job.must_succeed = options->period != nullptr;
    const uint64_t end_ms = clock_boot_ms() + wait_ms;
    code = inherit_fences(&lock, may_be_foreign);
    code = code == CLI_OK ? lock_period_check(&lock, &period) : code;
    code = code == CLI_OK ? run(&lock, &period, end_ms) : code;
    code = code == PERIOD_IS_DONE ? CLI_OK : code;
    consens_client_destroy(&lock.client);
    buffer_fini(&lock.fences);
    lock_keys_fini(&lock.keys);
    // A shell script stops at Ctrl-C only if its child died of SIGINT.
    job_close(&lock.job, code == CLI_SIGNALED + SIGINT ? SIGINT : 0);
    return code;
}
