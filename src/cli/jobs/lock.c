/*
 * lock.c - `consens lock NAME -- COMMAND`. It acquires the lock, runs the job while
 * lock_renewal.c keeps the lock, and releases it.
 *
 * With the key, the process does not yet hold the lock: it first waits for the clients of etcd's
 * API that came earlier, and for a holder whose key another client has deleted (K17).
 */
#include "protocol/api/lock.h"
#include "base/clock.h"
#include "base/entropy.h"
#include "base/extremes.h"
#include "base/limits.h"
#include "base/log.h"
#include "cli/commands.h"
#include "cli/console.h"
#include "cli/jobs/lock_renewal.h"
#include "cli/remote/fencing.h"
#include "cli/remote/remote.h"
#include "cli/terminal/terminal.h"
#include "client/client.h"

#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

enum {
    DEFAULT_TTL_MS = 30 * 1000,
    TTL_MS_MIN = 1000,
    WITHDRAW_MS = 2000, // how long an unresponsive cluster may delay the exit
    RELEASE_MS_MIN = 5000,
    RELEASE_MS_MAX = 15000, // enough for several slow syncs
    GRANTS_MAX = 3, // if all expire before the command starts, the TTL is too short
    SHOWN_NAME_BYTES = LOG_LINE_BYTES / 4, // leaves room for the rest of a message
};

/* ---- waiting ------------------------------------------------------------------------ */

/*
 * Waits, but cancels the request at a signal before the lock is held, or once `contender` is done.
 */
static consens_future_t *
await(struct lock *lock, consens_future_t *future, consens_future_t *contender)
{
    while (!consens_future_is_done(future)) {
        if ((lock->job.signal != 0 && lock->created == 0) ||
            (contender != NULL && consens_future_is_done(contender))) {
            (void)consens_future_cancel(future);
        } else {
            (void)job_wait(&lock->job, -1, 0, POLL_MAX_MS);
        }
    }
    return future;
}

/* Drops the message if stderr is blocked, which must not delay the lock's release. */
static void report(const struct lock *lock, const char *text)
{
    struct pollfd polled = {.fd = STDERR_FILENO, .events = POLLOUT};
    if (poll(&polled, 1, LOG_FLUSH_MS) > 0) {
        log_message("consens lock: %.*s %s", SHOWN_NAME_BYTES, lock->name, text);
    }
}

/* ---- acquiring --------------------------------------------------------------------- */

/* The random id is needed because containers can share a host name and a pid. */
static void name_holder(struct lock *lock)
{
    char host[HOST_BYTES] = "";
    (void)gethostname(host, sizeof host - 1);
    (void)snprintf(lock->holder, sizeof lock->holder, "%s, id %016llx, process %ld", host,
                   (unsigned long long)entropy_draw_u64(), (long)getpid());
}

/* `grant` is the acquisition that still waits, or NULL. Its TTL must not pass during the read. */
static void report_holder(struct lock *lock, consens_future_t *grant)
{
    consens_request_t *request = consens_request_get(lock->name, strlen(lock->name));
    consens_future_t *future = await(lock, lock_submit(lock, request), grant);
    const struct consens_answer *answer = consens_future_get(future);
    struct error holder = {0};
    if (answer->code == CONSENS_OK && answer->value_bytes > 0) {
        error_add(&holder, " by %.*s", HOST_BYTES + 64, (const char *)answer->value);
        console_sanitize(holder.text);
    }
    if (answer->code == CONSENS_OK && answer->ttl_left_ms == 0 && terminal_is(stderr)) {
        error_add(&holder, "; the key has no TTL and never expires");
    }
    if (grant == NULL) {
        log_message("consens lock: %.*s is held%s", SHOWN_NAME_BYTES, lock->name,
                    holder.text);
    } else if (!consens_future_is_done(grant) && lock->job.signal == 0) {
        const char *reason = answer->is_retryable ? "; the cluster is unavailable" : "";
        console_say_waiting("lock", "for %.*s%s%s", SHOWN_NAME_BYTES, lock->name,
                            answer->code == CONSENS_OK ? ", held" : reason, holder.text);
    }
    consens_future_destroy(&future);
}

static int report_failure(struct lock *lock, const struct consens_answer *answer)
{
    if (answer->code == CONSENS_PRECONDITION_FAILED && !lock->remote->is_json) {
        report_holder(lock, NULL);
        return CLI_CONFLICT;
    }
    return remote_check(lock->remote, answer);
}

/* Undoes an acquisition whose outcome is unknown: deletes the key if it has our value. */
static void withdraw(struct lock *lock)
{
    size_t name_bytes = strlen(lock->name);
    consens_request_t *txn = lock_keys_request_release(&lock->keys);
    consens_txn_if_bytes(txn, CONSENS_KEY_VALUE, lock->name, name_bytes, CONSENS_EQUAL,
                         lock->holder, strlen(lock->holder));
    consens_request_set_timeout(txn, WITHDRAW_MS);
    consens_future_t *future = lock_submit(lock, txn);
    (void)consens_future_get(future);
    consens_future_destroy(&future);
}

/* Waits until `end_ms` for the lock. Returns the exit code. */
static int acquire(struct lock *lock, uint64_t end_ms)
{
    for (;;) {
        uint64_t now_ms = clock_boot_ms();
        lock->renewed_ms = now_ms;
        lock->sent_ms = now_ms;
        consens_request_t *request = lock_keys_request_grant(&lock->keys, lock->holder);
        uint64_t wait_ms = smaller(minus(end_ms, now_ms), CONSENS_WAIT_MAX_MS);
        consens_request_set_wait(request, (uint32_t)wait_ms);
        if (!remote_set_options(lock->remote, request)) {
            consens_request_destroy(&request);
            return CLI_USAGE;
        }
        consens_future_t *future = lock_submit(lock, request);
        if (now_ms < end_ms && terminal_is(stderr) &&
            !consens_future_wait(future, CONSOLE_SILENT_WAIT_MS)) {
            report_holder(lock, future);
        }
        (void)await(lock, future, NULL);
        int number = lock->job.signal;
        const struct consens_answer *answer = consens_future_get(future);
        // An attempt with an unknown outcome is withdrawn below, so the wait can go on.
        bool may_wait = answer->code == CONSENS_PRECONDITION_FAILED ||
                        answer->code == CONSENS_OUTCOME_UNKNOWN;
        int code = number != 0 ? CLI_SIGNALED + number : CLI_OK;
        if (answer->code == CONSENS_OK && answer->result_count > 0) {
            lock->created = answer->results[0]->created_revision;
        } else if (number == 0 && !answer->is_gone &&
                   (!may_wait || clock_boot_ms() >= end_ms)) {
            code = report_failure(lock, answer);
        }
        if (answer->applied == CONSENS_APPLIED_UNKNOWN) {
            withdraw(lock);
            name_holder(lock); // a late withdrawal must not match the next attempt
        }
        consens_future_destroy(&future);
        if (code != CLI_OK || lock->created != 0) {
            return code;
        }
    }
}

/* ---- outer locks -------------------------------------------------------------------- */

/* Returns CLI_OK if the fencing token is valid, CLI_NOT_FOUND if it is stale, or an exit code. */
static int check_fence(struct lock *lock, const struct fence *fence)
{
    consens_request_t *request = consens_request_head(fence->key, fence->key_bytes);
    if (!remote_set_options(lock->remote, request)) {
        consens_request_destroy(&request);
        return CLI_USAGE;
    }
    consens_future_t *future = await(lock, lock_submit(lock, request), NULL);
    const struct consens_answer *answer = consens_future_get(future);
    int code = answer->created_revision == fence->created ? CLI_OK : CLI_NOT_FOUND;
    if (lock->job.signal != 0) {
        code = CLI_SIGNALED + lock->job.signal;
    } else if (answer->code != CONSENS_OK && answer->code != CONSENS_NOT_FOUND) {
        code = report_failure(lock, answer);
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
            report(lock, "is held by the \"consens lock\" that runs this command, which "
                         "would deadlock; acquire the lock only once");
            return CLI_USAGE;
        }
        if (code == CLI_OK) {
            fencing_put(&lock->fences, key, fence.created);
            buffer_append(&lock->fences, " ", 1);
        } else if (code != CLI_NOT_FOUND) {
            return code;
        }
    }
    return CLI_OK;
}

/* ---- releasing ---------------------------------------------------------------------- */

/* False: the lock had already been lost. */
static bool release(struct lock *lock)
{
    char text[128];
    consens_request_t *request = lock_keys_request_release(&lock->keys);
    uint64_t wait_ms = larger(lock->ttl_ms, RELEASE_MS_MIN);
    lock_set_fence(lock, request);
    consens_request_set_timeout(request, (uint32_t)smaller(wait_ms, RELEASE_MS_MAX));
    consens_future_t *future = await(lock, lock_submit(lock, request), NULL);
    const struct consens_answer *answer = consens_future_get(future);
    bool is_lost = lock_indicates_loss(answer);
    if (is_lost) {
        report(lock, "was lost before the command finished");
    } else if (answer->code != CONSENS_OK) {
        (void)snprintf(text, sizeof text,
                       "could not be released (%s); it expires in %llu s", answer->word,
                       (unsigned long long)lock->ttl_ms / 1000);
        report(lock, text);
    }
    consens_future_destroy(&future);
    return !is_lost;
}

/* ---- other contenders --------------------------------------------------------------- */

static bool is_over(const struct lock *lock)
{
    return lock->state != HELD ||
           (lock->has_started ? !job_is_running(&lock->job) : lock->job.signal != 0);
}

static bool is_transient(const struct consens_answer *answer)
{
    return answer->is_retryable || answer->code == CONSENS_CHANGES_LOST;
}

/* Sends the request, and renews the lock until it has a response or is of no more use. */
static consens_future_t *ask(struct lock *lock, consens_request_t *request)
{
    (void)remote_set_options(lock->remote, request); // acquire() has checked them
    consens_future_t *future = consens_send(lock->client, request);
    consens_future_then(future, job_wake_callback, NULL);
    for (lock_renew(lock); !consens_future_is_done(future); lock_renew(lock)) {
        if (is_over(lock)) {
            (void)consens_future_cancel(future);
        } else {
            (void)job_wait(&lock->job, -1, 0, lock_poll_ms(lock));
        }
    }
    return future;
}

/*
 * Reads the contenders, and returns the last response. A marker that was deleted, as by a clear of
 * NAME/, is written again, and another survey is then due.
 */
static consens_future_t *survey(struct lock *lock, struct lock_contenders *out)
{
    consens_request_t *request = lock_keys_request_contenders(&lock->keys);
    if (lock->watch == NULL) { // the watches will report all changes since the grant
        consens_request_set_consistency(request, CONSENS_LOCAL);
        consens_request_set_min_revision(request, lock->created);
    }
    consens_future_t *future = NULL;
    const struct consens_answer *page = NULL;
    *out = (struct lock_contenders){0};
    do {
        consens_future_destroy(&future);
        future = ask(lock, request);
        page = consens_future_get(future);
        lock_keys_note_page(&lock->keys, page, out);
    } while (consens_request_next_page(request, page));
    consens_request_destroy(&request);
    if (page->code == CONSENS_OK && out->marker_created == 0) {
        request = lock_keys_request_marker(&lock->keys);
        lock_set_fence(lock, request);
        consens_future_destroy(&future);
        future = ask(lock, request);
        consens_request_destroy(&request);
        atomic_store(&lock->needs_survey, true);
    }
    const struct consens_answer *last = consens_future_get(future);
    if (lock_indicates_loss(last)) {
        lock->state = LOST;
    } else if (is_transient(last)) {
        atomic_store(&lock->needs_survey, true);
    }
    return future;
}

static int report_contender(const struct lock *lock,
                            const struct lock_contenders *contenders)
{
    struct error detail = {0};
    (void)error_set(&detail, "is held by a client of etcd's API, with the key %s",
                    contenders->oldest.text);
    if (!lock->remote->is_json) {
        report(lock, detail.text);
        return CLI_CONFLICT;
    }
    const struct consens_answer answer = {
        .code = CONSENS_PRECONDITION_FAILED,
        .applied = CONSENS_APPLIED_NO,
        .word = consens_code_word(CONSENS_PRECONDITION_FAILED),
        .detail = detail.text};
    return remote_check(lock->remote, &answer);
}

/* Renews the lock until `until_ms`, or until the contenders may have changed. */
static void linger(struct lock *lock, uint64_t until_ms)
{
    lock_watch_keys(lock);
    while (!is_over(lock) && !atomic_exchange(&lock->needs_survey, false) &&
           clock_boot_ms() < until_ms) {
        uint64_t left_ms = minus(until_ms, clock_boot_ms());
        (void)job_wait(&lock->job, -1, 0,
                       (int)smaller(left_ms, (uint64_t)lock_poll_ms(lock)));
        lock_renew(lock);
    }
}

/*
 * Waits until `end_ms` for earlier etcd clients. A former holder's grace is short, so it is waited
 * out regardless. Returns CLI_OK also after a signal or a loss, which confirm() reports.
 */
static int await_turn(struct lock *lock, uint64_t end_ms)
{
    uint64_t ready_ms = 0;
    int code = CLI_CONTINUE;
    while (code == CLI_CONTINUE) {
        struct lock_contenders contenders;
        consens_future_t *future = survey(lock, &contenders);
        const struct consens_answer *answer = consens_future_get(future);
        const uint64_t now_ms = clock_boot_ms();
        if (ready_ms == 0 && contenders.marker_created != 0) {
            ready_ms = now_ms + contenders.grace_ms;
        }
        const bool has_contender = lock_keys_has_contender(&contenders);
        if (is_over(lock) ||
            (answer->code == CONSENS_OK && !has_contender && now_ms >= ready_ms)) {
            code = CLI_OK;
        } else if (remote_exit_code(answer) != CLI_OK &&
                   (!is_transient(answer) || now_ms >= end_ms)) {
            code = remote_check(lock->remote, answer);
        } else if (answer->code != CONSENS_OK) {
            linger(lock, now_ms);
        } else if (has_contender && now_ms >= end_ms) {
            code = report_contender(lock, &contenders);
        } else if (has_contender) {
            console_say_waiting("lock", "for %.*s, held by a client of etcd's API",
                                SHOWN_NAME_BYTES, lock->name);
            linger(lock, end_ms);
        } else {
            console_say_waiting("lock", "for the last holder of %.*s to end",
                                SHOWN_NAME_BYTES, lock->name);
            linger(lock, ready_ms);
        }
        consens_future_destroy(&future);
    }
    return code;
}

/* While the job runs, a contender can only have passed a marker that was deleted. */
static void check_contenders(struct lock *lock)
{
    struct lock_contenders contenders;
    consens_future_t *future = survey(lock, &contenders);
    const struct consens_answer *answer = consens_future_get(future);
    const int code = remote_exit_code(answer);
    bool is_unmarked = code != CLI_OK && code != CLI_DENIED && !is_transient(answer);
    if (!is_over(lock) && (is_unmarked || lock_keys_has_contender(&contenders))) {
        lock->state = DISPLACED;
    }
    consens_future_destroy(&future);
}

/* ---- the command -------------------------------------------------------------------- */

static void put_variable(const struct lock *lock,
                         struct cs_buffer *out,
                         const char *start,
                         struct cs_view outer)
{
    buffer_append(out, start, strlen(start));
    buffer_append(out, outer.data, outer.bytes);
    fencing_put(out, view_of_text(lock->name), lock->created);
    buffer_append(out, "", 1);
}

static bool start(struct lock *lock)
{
    struct cs_buffer own = {0};
    struct cs_buffer all = {0};
    put_variable(lock, &own, "CONSENS_FENCE=", view_of_text(""));
    put_variable(lock, &all, "CONSENS_FENCES=", view_of_buffer(&lock->fences));
    const char *const variables[] = {(const char *)own.data, (const char *)all.data,
                                     NULL};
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
        if (!is_over(lock) && atomic_exchange(&lock->needs_survey, false)) {
            check_contenders(lock);
        }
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
        job_end(job, LOCK_KILL_MS);
    }
    if (lock->state == DENIED) {
        error_add(&lock->denial, "; terminating the command");
    }
    report(lock, lock->state == DENIED ? lock->denial.text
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
            report(lock, lock->denial.text);
            return CLI_DENIED;
        }
        if (lock->state != HELD || clock_boot_ms() >= end_ms) {
            lock->state = LOST;
            return CLI_CONFLICT;
        }
    }
    return lock->job.signal != 0 ? CLI_SIGNALED + lock->job.signal : CLI_OK;
}

/* A grant can expire unseen, as while this process is suspended. It then waits again. */
static int run(struct lock *lock, uint64_t end_ms)
{
    for (int grants = 1;; grants++) {
        client_bind(lock->client, false);
        int code = acquire(lock, end_ms);
        client_bind(lock->client, true); // in a new cluster, the token may be another's
        code = code == CLI_OK ? await_turn(lock, end_ms) : code;
        code = code == CLI_OK ? confirm(lock) : code;
        bool is_missed = lock->state == LOST;
        if (code == CLI_OK) {
            code = start(lock) ? hold(lock) : CLI_OS_ERROR;
        }
        for (uint32_t i = 0; i < RENEWALS_MAX; i++) {
            consens_future_destroy(&lock->renewals[i].future);
        }
        consens_future_destroy(&lock->watch);
        consens_future_destroy(&lock->prefix_watch);
        if (!is_missed) {
            return code;
        }
        if (grants == GRANTS_MAX || clock_boot_ms() >= end_ms) {
            report(lock, "was lost before the command started");
            return code;
        }
        lock->created = 0;
        lock->has_renewed = false;
        atomic_store(&lock->is_deleted, false);
        lock->state = HELD;
    }
}

/* ---- arguments --------------------------------------------------------------------- */

enum { NAME_BYTES_MAX = LIMIT_KEY_BYTES - (sizeof "/" LOCK_MARKER - 1) };

const struct cli_option cli_lock_options[] = {
    {"ttl", "TIME", CLI_FIELD(struct remote, values[OPTION_TTL]),
     "TTL of the lock's lease: how long others wait if this\n"
     "machine fails. At least 1s. Default: 30s"},
    {"wait", "TIME", CLI_FIELD(struct remote, values[OPTION_WAIT]),
     "how long to wait for the lock; 0s: do not wait.\n"
     "Default: no limit"},
    {0}};

int cli_run_lock(struct remote *remote)
{
    const struct value_rule ttl = {VALUE_DURATION, .min = TTL_MS_MIN,
                                   .max = LIMIT_TTL_MS};
    const struct value_rule wait = {VALUE_DURATION, .max = LIMIT_TTL_MS};
    struct lock lock = {.remote = remote, .ttl_ms = DEFAULT_TTL_MS};
    uint64_t wait_ms = INT64_MAX; // no limit
    if (!remote_check_lock_arguments(remote) ||
        !remote_read_number(remote, OPTION_TTL, ttl, &lock.ttl_ms) ||
        !remote_read_number(remote, OPTION_WAIT, wait, &wait_ms)) {
        return CLI_USAGE;
    }
    if (strlen(remote->arguments.values[0]) > NAME_BYTES_MAX) {
        log_message("consens lock: the name is too long: it has at most %d bytes",
                    (int)NAME_BYTES_MAX);
        return CLI_USAGE;
    }
    name_holder(&lock);
    lock.name = remote->arguments.values[0];
    remote->values[OPTION_TTL] = NULL; // these apply to the lock, not to each request
    remote->values[OPTION_WAIT] = NULL;
    bool may_be_foreign = target_overrides_cluster(&remote->target);
    target_export(&remote->target);
    int code = remote_connect(remote, &lock.client);
    if (code != CLI_OK) {
        return code;
    }
    lock_keys_init(&lock.keys, lock.name, lock.ttl_ms);
    job_open(&lock.job);
    code = inherit_fences(&lock, may_be_foreign);
    code = code == CLI_OK ? run(&lock, clock_boot_ms() + wait_ms) : code;
    bool has_key = lock.created != 0 && (lock.state == HELD || lock.state == DISPLACED);
    if (has_key && !release(&lock)) {
        code = CLI_CONFLICT;
    }
    consens_client_destroy(&lock.client);
    buffer_fini(&lock.fences);
    lock_keys_fini(&lock.keys);
    // A shell script stops at Ctrl-C only if its child died of SIGINT.
    job_close(&lock.job, code == CLI_SIGNALED + SIGINT ? SIGINT : 0);
    return code;
}
