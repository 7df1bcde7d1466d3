/*
 * bootstrap.c - `consens bootstrap`: founds, restores or recovers a cluster (C11, Z13).
 *
 * The command first only asks the nodes. If their reports allow it, it gives the order, and repeats
 * that until the cluster serves. The nodes decide whether the order acts, so a mistake here cannot
 * replace data.
 */
#include "base/alloc.h"
#include "base/check.h"
#include "base/clock.h"
#include "base/extremes.h"
#include "base/log.h"
#include "base/text.h"
#include "cli/admin/founders.h"
#include "cli/admin/restored_users.h"
#include "cli/admin/snapshot_etcd_info.h"
#include "cli/console.h"
#include "cli/output.h"
#include "cli/terminal/terminal.h"
#include "node/start/restore.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

enum {
    WAIT_MS = 60 * 1000,
    WAIT_MS_MAX = 24 * 3600 * 1000,
    RESTORE_BYTES_PER_MS = 2000, // a node is silent while it writes the backup
    SILENT_MS = 1000,            // a node that is down delays a repetition by this much
    QUORUM_MS = 4000,            // a node reports a lost quorum for almost this long
    EXPLAIN_MS = 2000,           // the command then says what it waits for
};

struct given {
    struct remote remote;
    const char *backup;
    const char *survivor;
    const char *given_up;
    const char *jump;
    const char *wait;
    bool accepts_database;
};

struct bootstrap {
    struct founders founders;
    bool has_acted;       // it has given an order that can change a node
    bool is_quorum_real;  // one that is reported now has outlasted QUORUM_MS
    bool has_heard_all;   // or has waited SILENT_MS for the rest
    uint64_t state_bytes; // of the backup
    // One of these is printed after a restore, by the credentials that the nodes have suspended.
    char *advice[RESTORED_SUSPENSIONS];
};

/* ---- the backup ---- */

/* A backup needs random access. Returns a descriptor, or -1 with errno. */
static int copy_stream(int stream)
{
    FILE *copy = output_open_temporary();
    if (copy == nullptr) {
        return -1;
    }
    uint8_t part[BUFSIZ];
    ssize_t bytes = 1;
    while (bytes > 0 && (bytes = read(stream, part, sizeof part)) > 0) {
        bytes = fwrite(part, (size_t)bytes, 1, copy) == 1 ? bytes : -1;
    }
    int handle = bytes == 0 && fflush(copy) == 0 ? dup(fileno(copy)) : -1;
    int error = errno;
    (void)fclose(copy);
    errno = error;
    return handle;
}

static char *write_advice(const struct backup *backup, enum restored_suspension suspended)
{
    char *text = nullptr;
    size_t bytes = 0;
    FILE *advice = open_memstream(&text, &bytes);
    CHECK(advice != nullptr);
    restored_users_print(backup->kv, suspended, advice);
    if (backup->survey != nullptr) {
        etcd_info_print_omissions(backup->survey, advice);
    }
    (void)fclose(advice);
    return text;
}

/* The nodes have limits of their own, and check the file again. */
static int check_backup(const char *path, struct bootstrap *job, struct error *out_error)
{
    struct bootstrap_order *order = &job->founders.order;
    const struct settings widest = {.limit_key_bytes = LIMIT_KEY_BYTES,
                                    .limit_value_bytes = LIMIT_VALUE_BYTES};
    struct progress_bar progress = progress_bar_of_stderr();
    const struct backup_source source = {path, &widest, order->accepts_database,
                                         &progress, false};
    struct backup backup = {};
    int code = backup_check_wrapping(path, out_error)
                   ? backup_read(&source, &backup, out_error)
                   : CLI_DAMAGED;
    progress_bar_clear(&progress);
    if (code == CLI_OK) {
        memcpy(order->source, restore_source_of(&backup).text, sizeof order->source);
        job->state_bytes = restore_bytes_of(&backup);
        for (size_t i = 0; i < RESTORED_SUSPENSIONS; i++) {
            job->advice[i] = write_advice(&backup, (enum restored_suspension)i);
        }
    } else if (backup.survey != nullptr) {
        etcd_info_print_misfits(backup.survey, stderr);
    }
    backup_fini(&backup);
    return code;
}

static int open_backup(const char *path, struct bootstrap *job, struct error *out_error)
{
    struct founders *founders = &job->founders;
    bool is_stdin = strcmp(path, "-") == 0;
    int handle = is_stdin ? STDIN_FILENO : open(path, O_RDONLY | O_CLOEXEC);
    struct stat status = {};
    if (handle < 0 || fstat(handle, &status) != 0) {
        (void)error_set(out_error, "cannot read %s: %s%s", path,
                        files_strerror(errno).text, errno == EACCES ? "; try sudo" : "");
        return CLI_USAGE;
    }
    char copy[sizeof "/proc/self/fd/2147483647"];
    if (is_stdin || S_ISFIFO(status.st_mode)) {
        handle = copy_stream(handle);
        if (handle < 0 || fstat(handle, &status) != 0) {
            (void)error_set(
                out_error,
                "cannot copy the backup to a temporary file: %s. Pass a file, or "
                "set TMPDIR to a directory with room",
                files_strerror(errno).text);
            return CLI_IO_ERROR;
        }
        (void)snprintf(copy, sizeof copy, "/proc/self/fd/%d", handle);
        path = copy;
    }
    if (S_ISDIR(status.st_mode) || status.st_size == 0) {
        if (backup_check_wrapping(path, out_error)) {
            (void)error_set(out_error,
                            "the backup is empty. Give the file of one backup");
        }
        return CLI_USAGE;
    }
    founders->backup = handle;
    founders->order.bytes = (uint64_t)status.st_size;
    return check_backup(path, job, out_error);
}

/* ---- the verdicts: each returns CLI_CONTINUE, or an exit code and its message ---- */

static bool has_cluster(const struct founder *node)
{
    return node->report.cluster[0] != '\0';
}

static bool do_all_respond(struct founders *founders)
{
    bool do_all = true;
    FOUNDERS_FOREACH(node, founders)
    {
        do_all &= founder_responds(node);
    }
    return do_all;
}

static bool is_any_busy(struct founders *founders)
{
    bool is_busy = false;
    FOUNDERS_FOREACH(node, founders)
    {
        is_busy |= node->report.is_busy;
    }
    return is_busy;
}

/* True once each node that has responded serves in that cluster, with its vote if it gets one. */
static bool is_serving(struct bootstrap *job, const char *cluster)
{
    uint32_t count = 0;
    bool has_learner = false;
    FOUNDERS_FOREACH(node, &job->founders)
    {
        if (founder_is_known(node) &&
            (!founder_responds(node) || !node->report.is_ready ||
             strcmp(node->report.cluster, cluster) != 0)) {
            return false;
        }
        count += founders_find(&job->founders, node->report.name) == node;
        has_learner |= node->report.is_learner;
    }
    return job->has_heard_all &&
           (!has_learner || count < 3); // a second node gets no vote alone
}

static int
judge_existing(struct bootstrap *job, const struct founder *member, struct error *out)
{
    const struct bootstrap_order *order = &job->founders.order;
    bool is_wanted = order->kind == BOOTSTRAP_FOUND;
    FOUNDERS_FOREACH(node, &job->founders)
    {
        if (has_cluster(node) &&
            strcmp(node->report.cluster, member->report.cluster) != 0) {
            (void)error_set(out,
                            "%s and %s belong to two different clusters, so nothing was "
                            "changed. See recovery.md, Two clusters",
                            member->report.name, node->report.name);
            return CLI_CONFLICT;
        }
        is_wanted |= strcmp(node->report.source, order->source) == 0;
    }
    if (!is_wanted && job->has_heard_all) {
        (void)error_set(
            out,
            "%s has the data of a cluster, which a backup never replaces. Nothing "
            "was changed. To take back changes, use consens rollback --from. To "
            "give the cluster up, stop all nodes, move their directories aside, "
            "and start them again (backup.md)",
            member->report.name);
        return CLI_CONFLICT;
    }
    return is_serving(job, member->report.cluster) ? CLI_OK : CLI_CONTINUE;
}

/* A node with another list would found a cluster of its own, or never be asked. */
static int check_lists(struct founders *founders, struct error *out)
{
    const struct bootstrap_report *first = &founders->nodes[0].report;
    FOUNDERS_FOREACH(node, founders)
    {
        if (strcmp(node->report.founders, first->founders) != 0) {
            (void)error_set(
                out,
                "the settings of %s list the nodes %s, but those of %s list %s. "
                "Nothing was founded. Give all nodes the same list, and restart them",
                first->name, first->founders, node->report.name, node->report.founders);
            return CLI_CONFLICT;
        }
    }
    return CLI_CONTINUE;
}

/* Before the upload, which may take minutes. A node of release 0.11.0 reports no limit. */
static int check_limits(struct bootstrap *job, struct error *out)
{
    FOUNDERS_FOREACH(node, &job->founders)
    {
        const struct bootstrap_report *report = &node->report;
        const struct state_limit limit = {.bytes_max = report->state_bytes_max,
                                          .is_for_disk = report->is_limit_of_disk};
        if (report->is_founder && limit.bytes_max != 0 &&
            !restore_check_size(job->state_bytes, report->name, limit, out)) {
            return CLI_CONFLICT;
        }
    }
    return CLI_CONTINUE;
}

static int judge_founding(struct bootstrap *job, struct error *out)
{
    struct founders *founders = &job->founders;
    job->has_acted = founders->is_taken;
    FOUNDERS_FOREACH(node, founders)
    {
        if (has_cluster(node)) {
            return judge_existing(job, node, out);
        }
    }
    if (!founders->order.is_question || !do_all_respond(founders) ||
        is_any_busy(founders)) {
        return CLI_CONTINUE;
    }
    int code = check_lists(founders, out);
    code = code == CLI_CONTINUE ? check_limits(job, out) : code;
    if (code == CLI_CONTINUE) {
        founders_give_order(founders);
    }
    return code;
}

/* The survivor itself may be cut off from a quorum that serves. */
static const struct founder *find_quorum(struct founders *founders,
                                         const struct founder *survivor)
{
    FOUNDERS_FOREACH(node, founders)
    {
        if (founder_responds(node) && node->report.has_quorum &&
            strcmp(node->report.cluster, survivor->report.cluster) == 0) {
            return node;
        }
    }
    return nullptr;
}

/* A misspelt name would give up nobody, and the recovery would wait for the node that was meant. */
static bool check_given_up(const char *names,
                           const struct bootstrap_report *survivor,
                           struct error *out)
{
    for (const char *at = names; *at != '\0'; at += *at == ',') {
        char name[BOOTSTRAP_NAMES_BYTES];
        const int bytes = (int)strcspn(at, ",");
        (void)snprintf(name, sizeof name, "%.*s", bytes, at);
        at += bytes;
        if (!bootstrap_lists(survivor->founders, name) &&
            !bootstrap_lists(survivor->later, name)) {
            return error_set(
                out,
                "--give-up names \"%s\", but %s knows only the nodes %s%s%s. "
                "Nothing was changed",
                name, survivor->name, survivor->founders,
                survivor->later[0] != '\0' ? "," : "", survivor->later);
        }
    }
    return true;
}

static int
judge_survivor(struct bootstrap *job, const struct founder *survivor, struct error *out)
{
    struct founders *founders = &job->founders;
    struct bootstrap_order *order = &founders->order;
    const struct bootstrap_report *report = &survivor->report;
    const struct founder *witness = find_quorum(founders, survivor);
    if (witness != nullptr && !(report->is_recovered && report->has_quorum)) {
        order->is_question = true;
        (void)error_set(
            out,
            "%s reports that the cluster has a quorum, so it needs no recovery. "
            "Nothing was changed. Repair the network of a node that is cut off, "
            "and start a lost one with an empty directory",
            witness->report.name);
        return job->is_quorum_real ? CLI_CONFLICT : CLI_CONTINUE;
    }
    bool is_due = order->is_question || (!job->has_acted && witness == nullptr);
    if (is_due && job->has_heard_all && !is_any_busy(founders)) {
        // After a recovery that was interrupted, the order only leads the other survivors there.
        job->has_acted = witness == nullptr;
        memcpy(order->cluster, report->cluster,
               job->has_acted ? sizeof order->cluster : 0);
        founders_give_order(founders);
    }
    if (!report->has_quorum || !is_serving(job, report->cluster)) {
        return CLI_CONTINUE;
    }
    job->has_acted &=
        strcmp(report->cluster, order->cluster) != 0; // or its quorum has returned
    return CLI_OK;
}

static int judge_recovery(struct bootstrap *job, struct error *out)
{
    struct founders *founders = &job->founders;
    const char *name = founders->order.survivor;
    const struct founder *survivor = founders_find(founders, name);
    // A member that no settings list becomes known when it calls the others.
    if (survivor == nullptr && do_all_respond(founders) && job->is_quorum_real) {
        (void)error_set(
            out,
            "no node is named %s; the settings list %s. Name a node that they "
            "omit with --endpoints",
            name, founders->nodes[0].report.founders);
        return CLI_USAGE;
    }
    if (survivor == nullptr || !founder_responds(survivor)) {
        return CLI_CONTINUE;
    }
    if (!has_cluster(survivor)) {
        (void)error_set(out,
                        "%s has no data to recover. Nothing was changed. Its status says "
                        "where to look for its data; or name another node",
                        name);
        return CLI_CONFLICT;
    }
    // A recovered cluster has forgotten the members that it gave up.
    if (founders->order.is_question &&
        !(survivor->report.is_recovered && survivor->report.has_quorum) &&
        !check_given_up(founders->order.given_up, &survivor->report, out)) {
        return CLI_USAGE;
    }
    return judge_survivor(job, survivor, out);
}

static int judge(struct bootstrap *job, struct error *out)
{
    FOUNDERS_FOREACH(node, &job->founders)
    {
        const struct bootstrap_report *report = &node->report;
        // Only a node that the others list must be a founder.
        if (report->is_refused && (report->is_founder || has_cluster(node) ||
                                   bootstrap_lists(report->founders, report->name))) {
            (void)error_set(out, "%s", report->reason);
            return CLI_CONFLICT;
        }
    }
    return job->founders.order.kind == BOOTSTRAP_RECOVER ? judge_recovery(job, out)
                                                         : judge_founding(job, out);
}

/* ---- waiting ---- */

static void add_obstacle(const struct founders *founders,
                         const struct founder *node,
                         struct error *out)
{
    const struct bootstrap_report *report = &node->report;
    const char *separator = out->text[0] != '\0' ? "; " : "";
    if (!founder_responds(node)) {
        error_add(out, "%s%s does not respond", separator,
                  founder_is_known(node)
                      ? report->name
                      : founders->target.endpoints.items[node - founders->nodes].name);
        error_add(out, node->failure.text[0] != '\0' ? " (%.300s)" : "%s",
                  node->failure.text);
    } else if (report->is_busy) {
        error_add(out, "%s%s has the order of another consens bootstrap", separator,
                  report->name);
    } else if (report->reason[0] != '\0') {
        error_add(out, "%s%s", separator, report->reason);
    } else if (has_cluster(node) && !report->has_quorum &&
               founders->order.kind != BOOTSTRAP_RECOVER) {
        error_add(out, "%s%s has the data of a cluster without a quorum (recovery.md)",
                  separator, report->name);
    } else if (report->has_quorum && (!report->is_ready || report->is_learner)) {
        error_add(out, "%s%s is not ready yet", separator, report->name);
    }
}

static struct error list_obstacles(struct founders *founders)
{
    struct error obstacles = {};
    const char *survivor = founders->order.survivor;
    if (survivor[0] != '\0' && founders_find(founders, survivor) == nullptr) {
        error_add(&obstacles, "no node named %s responds", survivor);
    }
    FOUNDERS_FOREACH(node, founders)
    {
        add_obstacle(founders, node, &obstacles);
    }
    console_sanitize(obstacles.text);
    return obstacles;
}

static int give_up(struct bootstrap *job, struct error *out)
{
    const struct error obstacles = list_obstacles(&job->founders);
    (void)error_set(
        out, "the wait is over: %s. %s",
        obstacles.text[0] != '\0' ? obstacles.text : "not all nodes have joined",
        job->has_acted ? "It is safe to repeat the command" : "Nothing was changed");
    return job->has_acted ? CLI_UNKNOWN : CLI_NOT_APPLIED;
}

/* The wait begins again whenever a node has come further. */
static int run(struct bootstrap *job, uint64_t wait_ms, struct error *out)
{
    struct founders *founders = &job->founders;
    uint64_t started_ms = clock_now_ms();
    uint64_t explain_ms = started_ms + EXPLAIN_MS;
    struct error said = {};
    founders->progress_ms = started_ms;
    for (;;) {
        uint64_t now_ms = clock_now_ms();
        int code = founders_exchange(founders, now_ms);
        if (code != CLI_OK) {
            return code;
        }
        job->is_quorum_real = now_ms >= started_ms + smaller(QUORUM_MS, wait_ms);
        job->has_heard_all = true;
        FOUNDERS_FOREACH(node, founders)
        {
            job->has_heard_all &=
                founder_is_known(node) || now_ms >= started_ms + SILENT_MS;
        }
        struct error verdict = {};
        if ((code = judge(job, &verdict)) != CLI_CONTINUE) {
            *out = verdict;
            return code;
        }
        uint64_t writing_ms =
            job->has_acted ? founders->order.bytes / RESTORE_BYTES_PER_MS : 0;
        if (now_ms >= founders->progress_ms + wait_ms + writing_ms) {
            return give_up(job, out);
        }
        if (now_ms >= explain_ms && now_ms >= founders->progress_ms + EXPLAIN_MS) {
            const struct error obstacles = list_obstacles(founders);
            if (obstacles.text[0] != '\0' && strcmp(obstacles.text, said.text) != 0) {
                log_message("consens bootstrap: waiting: %s", obstacles.text);
                said = obstacles;
            }
            explain_ms = now_ms + EXPLAIN_MS;
        }
        (void)poll(nullptr, 0, 1);
    }
}

/* ---- the command ---- */

static void print_result(struct bootstrap *job)
{
    const struct bootstrap_order *order = &job->founders.order;
    const char *cluster = "";
    bool has_suspended = false;
    FOUNDERS_FOREACH(node, &job->founders)
    {
        cluster = has_cluster(node) ? node->report.cluster : cluster;
        has_suspended |= node->report.has_suspended;
    }
    if (order->kind == BOOTSTRAP_FOUND) {
        terminal_say(stdout,
                     job->has_acted
                         ? "Founded the cluster %s\n"
                         : "The cluster %s exists already. Nothing was changed\n",
                     cluster);
    } else if (order->kind == BOOTSTRAP_RECOVER && job->has_acted) {
        terminal_say(stdout,
                     "Recovered the cluster from %s, as %s. "
                     "Writes that only the lost nodes had are lost\n",
                     order->survivor, cluster);
        if (has_suspended) {
            terminal_say(stdout, RESTORED_USERS_SUSPENDED);
        }
    } else if (order->kind == BOOTSTRAP_RECOVER) {
        terminal_say(stdout,
                     "The cluster %s was recovered from %s earlier, and has a quorum. "
                     "It was not recovered again\n",
                     cluster, order->survivor);
    } else if (job->has_acted) {
        terminal_say(stdout, "Restored the backup as the cluster %s\n", cluster);
        const struct beginning_order given = beginning_order_of(order, 0);
        const bool is_lossless = given.has_jump && given.jump == 0;
        (void)fputs(job->advice[!has_suspended ? RESTORED_NONE
                                : is_lossless  ? RESTORED_AS_STORED
                                               : RESTORED_ALL],
                    stdout);
    } else {
        terminal_say(
            stdout,
            "The cluster %s was restored from this backup earlier, and keeps the writes "
            "since then. Nothing was changed\n",
            cluster);
    }
}

static bool copy_option(const char *name,
                        const char *text,
                        char *out,
                        size_t bytes,
                        struct error *out_error)
{
    return text == nullptr ||
           (text[0] != '\0' && (size_t)snprintf(out, bytes, "%s", text) < bytes) ||
           error_set(out_error, "--%s is %s", name,
                     text[0] == '\0' ? "empty" : "too long");
}

/* NULL if the options fit together. */
static const char *find_mistake(const struct given *given)
{
    uint64_t jump = 0;
    if (given->backup != nullptr && given->survivor != nullptr) {
        return "give either --from or --from-node";
    }
    if (given->backup != nullptr && given->backup[0] == '\0') {
        return "--from is empty";
    }
    if (given->given_up != nullptr && given->survivor == nullptr) {
        return "--give-up needs --from-node";
    }
    if (given->accepts_database && given->backup == nullptr) {
        return "--skip-hash-check needs --from";
    }
    return given->jump != nullptr && !text_parse_u64(view_of_text(given->jump), &jump)
               ? "--bump-revision takes a whole number"
               : nullptr;
}

/* An empty option is refused, because without it the command would found an empty cluster. */
static bool read_order(const struct given *given,
                       struct bootstrap_order *order,
                       struct error *out_error)
{
    order->kind = given->backup != nullptr     ? BOOTSTRAP_RESTORE
                  : given->survivor != nullptr ? BOOTSTRAP_RECOVER
                                               : BOOTSTRAP_FOUND;
    order->is_question = true;
    order->accepts_database = given->accepts_database;
    const char *mistake = find_mistake(given);
    return (mistake == nullptr || error_set(out_error, "%s", mistake)) &&
           copy_option("from-node", given->survivor, order->survivor,
                       sizeof order->survivor, out_error) &&
           copy_option("give-up", given->given_up, order->given_up,
                       sizeof order->given_up, out_error) &&
           copy_option("bump-revision", given->jump, order->jump, sizeof order->jump,
                       out_error);
}

#define FIELD(name) CLI_FIELD(struct given, name)
const struct cli_option cli_bootstrap_options[] = {
    {"from", "BACKUP", FIELD(backup),
     "restore this backup or snapshot of etcd; - is stdin"},
    {"from-node", "NAME", FIELD(survivor),
     "recover from this node, if the majority is lost"},
    {"give-up", "NAMES", FIELD(given_up),
     "with --from-node: voters that cannot run, separated by\n"
     "commas. Writes that only they have are lost"},
    {"bump-revision", "N", FIELD(jump), "raise the revision by N, and not by the clock"},
    {"skip-hash-check", nullptr, FIELD(accepts_database),
     "accept a copy of etcd's member/snap/db"},
    {"wait", "TIME", FIELD(wait),
     "give up after this long without progress. Default: 1m"},
    {.help = "  --config, --endpoints, --secret   see \"consens help connection\"\n"},
    {"config", "FILE", FIELD(remote.target.config)},
    {"endpoints", "LIST", FIELD(remote.target.endpoints)},
    {"secret", "FILE", FIELD(remote.target.secret)},
    {},
};

int cli_run_bootstrap(int argc, char **argv)
{
    struct given given = {};
    struct cli_arguments arguments = {};
    uint64_t wait_ms = WAIT_MS;
    int code = cli_parse(argc, argv, cli_bootstrap_options, &given, nullptr, &arguments);
    if (code != CLI_CONTINUE) {
        return code;
    }
    const struct value_rule rule = {VALUE_DURATION, .min = SILENT_MS, .max = WAIT_MS_MAX};
    if (!cli_allow_arguments(argv[0], &arguments, 0, "pass a backup with --from") ||
        !cli_read_number(argv[0], "wait", given.wait, rule, &wait_ms)) {
        return CLI_USAGE;
    }
    struct bootstrap *job = alloc_zeroed(1, sizeof *job);
    struct error error = {};
    code = read_order(&given, &job->founders.order, &error)
               ? target_find(argv[0], &given.remote.target, &job->founders.target)
               : CLI_USAGE;
    if (code == CLI_OK && given.backup != nullptr) {
        code = open_backup(given.backup, job, &error);
    }
    code = code == CLI_OK ? run(job, wait_ms, &error) : code;
    if (code == CLI_OK) {
        print_result(job);
        code = console_flush(code);
    } else if (error.text[0] != '\0') {
        console_sanitize(error.text);
        (void)console_fail(argv[0], code, &error);
    }
    founders_close(&job->founders);
    for (size_t i = 0; i < RESTORED_SUSPENSIONS; i++) {
        free(job->advice[i]);
    }
    free(job);
    return code;
}
