/*
 * snapshot_save.c - `consens snapshot save`: downloads a backup from a node that has every
 * acknowledged write.
 *
 * A linearizable read selects the node and yields the minimum revision of the snapshot (R5). If the
 * node then fails, the download restarts on another one. Nodes that were merely slow are retried
 * with a longer timeout.
 *
 * Through a URL, the node repeats the read and sends the file in one response: a load balancer
 * would mix several nodes' parts.
 */
#include "cli/admin/snapshot_save.h"

#include "base/alloc.h"
#include "base/clock.h"
#include "base/extremes.h"
#include "base/fs/file_system.h"
#include "base/log.h"
#include "cli/admin/older_node.h"
#include "cli/admin/snapshot_series.h"
#include "cli/commands.h"
#include "cli/jobs/job.h"
#include "cli/output.h"
#include "cli/remote/gateway.h"
#include "cli/remote/hints.h"
#include "cli/terminal/terminal.h"
#include "client/client.h"
#include "client/request.h"
#include "engine/snapshot/file.h"

#include <linux/magic.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/statvfs.h>
#include <sys/vfs.h>

#define SPACE_ADVICE ". Enlarge the disk, or move the backups to another one"
// A plain --keep deletes nothing before it has saved, so a lower count would make no room.
#define PRUNE_ADVICE                                                                     \
    SPACE_ADVICE ". With --keep-days, you can also keep fewer of this cluster's: lower " \
                 "it and --keep (BACKUP_KEEP in /etc/consens/backup.env). "              \
                 "Backups from before a restore stay until you delete them"

enum {
    CREATE_MS_MAX = 600 * 1000, // for the node to create the snapshot
    SKIP_MS = 1000,             // libconsens tries the next node after this time
    FREEING_MS_MAX = 10 * 1000, // XFS frees the space of deleted files in the background
    MIB = 1024 * 1024,
    // A node needs three times its data and this much (capacity.md). It already has one snapshot.
    NODE_BASE_BYTES = 350 * MIB,
    NODE_COPIES = 2,
    // Where a node owns that space in advance (W9), it only warns once less than a segment is free.
    OWNER_BYTES = 128 * MIB,
};

struct save {
    struct remote remote;
    struct save_options options;
    struct target target;
    struct output output;
    struct series series; // its directory is NULL without --keep or --keep-days
    uint64_t timeout_ms;  // for a response
    uint64_t part_ms;     // for one part of the file
    uint32_t slow_mask;   // endpoints to retry with a longer timeout
    bool has_progress;    // stderr is a terminal
    char tunnels[CONSENS_ENDPOINTS_MAX]
                [HOST_ADDRESS_BYTES]; // by endpoint; "": none was needed
    // The current attempt:
    uint32_t index;            // of its endpoint
    uint64_t revision;         // the snapshot's minimum revision
    consens_client_t *client;  // for that node only: snapshot files differ
    struct snapshot_head head; // all zero before the first part
    struct gateway gateway;    // of a URL
    bool is_older;             // see older_node.h
    int part_code;             // of the last part from a URL
    uint64_t give_up_ms;       // of the wait for its first one
};

static const char *endpoint_of(const struct save *save)
{
    return save->target.endpoints.items[save->index].name;
}

/* Like remote_check(). A node would name the right for the preparatory request instead. */
static int check_preparation(const struct save *save, const struct consens_answer *answer)
{
    if (answer->code != CONSENS_FORBIDDEN) {
        return remote_check(&save->remote, answer);
    }
    log_message("consens snapshot: forbidden: a backup needs a token with the right "
                "admin, or a user with the role root");
    return CLI_DENIED;
}

/* ---- choosing the node ---- */

/* Chooses the first endpoint of the mask that serves a linearizable read. Any key will do. */
static int choose_confirmed(struct save *save, uint32_t mask)
{
    consens_client_t *client = target_connect(&save->target, mask);
    if (client == nullptr) {
        return CLI_USAGE;
    }
    uint64_t skips = (uint64_t)__builtin_popcount(mask) - 1;
    consens_future_t *future = remote_send_timed(client, consens_request_head("-", 1),
                                                 save->timeout_ms + skips * SKIP_MS);
    const struct consens_answer *answer = consens_future_get(future);
    int code =
        answer->code == CONSENS_NOT_FOUND ? CLI_OK : check_preparation(save, answer);
    save->revision = answer->revision;
    for (uint32_t i = 0; i < save->target.endpoints.count && code == CLI_OK; i++) {
        if ((mask >> i & 1u) != 0 &&
            strcmp(save->target.endpoints.items[i].name, answer->endpoint) == 0) {
            save->index = i;
            (void)client_copy_transport_address(client, save->tunnels[i]);
        }
    }
    if (code != CLI_OK && code != CLI_DENIED && answer->code != CONSENS_UNREACHABLE) {
        log_message("consens snapshot: no node could confirm that it has every "
                    "acknowledged write. If the quorum is permanently lost, --local "
                    "saves the state of one node");
    }
    consens_future_destroy(&future);
    consens_client_destroy(&client);
    return code;
}

/* Returns 0 if the node is empty or does not respond, and sets *is_denied if it denies access. */
static uint64_t fetch_revision(struct save *save, uint32_t index, bool *is_denied)
{
    consens_client_t *client = target_connect(&save->target, 1u << index);
    if (client == nullptr) {
        return 0;
    }
    consens_future_t *future =
        remote_send_timed(client, consens_request_status(), save->timeout_ms);
    const struct consens_answer *answer = consens_future_get(future);
    int code = check_preparation(save, answer);
    uint64_t revision = code == CLI_OK ? answer->revision : 0;
    (void)client_copy_transport_address(client, save->tunnels[index]);
    *is_denied = *is_denied || code == CLI_DENIED;
    consens_future_destroy(&future);
    consens_client_destroy(&client);
    return revision;
}

/* Chooses the endpoint of the mask with the highest revision. */
static int choose_newest(struct save *save, uint32_t mask)
{
    bool is_denied = false;
    save->revision = 0;
    for (uint32_t i = 0; i < save->target.endpoints.count; i++) {
        uint64_t revision =
            (mask >> i & 1u) == 0 ? 0 : fetch_revision(save, i, &is_denied);
        if (revision > save->revision) {
            save->revision = revision;
            save->index = i;
        }
    }
    if (save->revision == 0 && is_denied) {
        return CLI_DENIED;
    }
    if (save->revision == 0) {
        log_message("consens snapshot: no reachable node has any writes");
        return CLI_NOT_APPLIED;
    }
    return CLI_OK;
}

/* ---- downloading ---- */

static consens_future_t *request_first_part(const struct save *save)
{
    struct consens_request *request = remote_request(OP_SNAPSHOT, nullptr);
    request->base.min_revision = save->revision;
    request->base.consistency =
        save->remote.flags[OPTION_CONSISTENCY] ? REQUEST_LOCAL : REQUEST_LINEARIZABLE;
    return remote_send_timed(save->client, request, save->part_ms);
}

static consens_future_t *request_next_part(const struct save *save)
{
    struct consens_request *request = remote_request(OP_SNAPSHOT, nullptr);
    request->base.snapshot_slot = save->head.slot;
    request->base.offset = save->output.bytes;
    return remote_send_timed(save->client, request, save->part_ms);
}

static consens_future_t *await_snapshot(struct save *save)
{
    uint64_t deadline_ms = clock_now_ms() + CREATE_MS_MAX;
    consens_future_t *future = request_first_part(save);
    while (consens_future_get(future)->code == CONSENS_TIMED_OUT &&
           clock_now_ms() < deadline_ms) {
        consens_future_destroy(&future);
        future = request_first_part(save);
    }
    return future;
}

static int fail_output(const struct error *error)
{
    log_message("consens snapshot: %s", error->text);
    return CLI_IO_ERROR;
}

static int fail_damaged(const struct save *save)
{
    log_message("consens snapshot: the snapshot of %s is damaged, or was written "
                "by a newer release",
                endpoint_of(save));
    return CLI_DAMAGED;
}

static int check_part(struct save *save, const struct consens_answer *answer)
{
    if (answer->code == CONSENS_UNREACHABLE ||
        answer->code == CONSENS_PRECONDITION_FAILED) {
        save->slow_mask |= 1u << save->index;
    }
    int code = remote_check(&save->remote, answer);
    return code == CLI_OK && answer->value_bytes == 0 ? fail_damaged(save) : code;
}

/* UINT64_MAX if no file is written, or its file system has no size. */
static uint64_t find_free_bytes(const struct save *save)
{
    struct statvfs disk;
    bool has_size = fstatvfs(save->output.staging, &disk) == 0 && disk.f_blocks > 0;
    return has_size ? (uint64_t)disk.f_bavail * disk.f_frsize : UINT64_MAX;
}

/* If root has used ext4's reserved blocks, usually a twentieth, deletions first refill those. */
static uint64_t find_owed_bytes(const struct save *save)
{
    struct statfs disk;
    bool may_owe = fstatfs(save->output.staging, &disk) == 0 &&
                   disk.f_type == EXT4_SUPER_MAGIC && disk.f_bavail == 0;
    return may_owe ? minus(disk.f_blocks / 19, disk.f_bfree) * (uint64_t)disk.f_frsize
                   : 0;
}

static int write_part(struct save *save, struct cs_view part)
{
    struct error error;
    if (!output_write(&save->output, part.data, part.bytes, &error)) {
        error_add(&error, "%s", find_free_bytes(save) < MIB ? PRUNE_ADVICE : "");
        return fail_output(&error);
    }
    if (save->has_progress) {
        (void)fprintf(stderr, "%8s of %s%c", terminal_bytes(save->output.bytes).text,
                      terminal_bytes(save->head.file_bytes).text,
                      save->output.bytes < save->head.file_bytes ? '\r' : '\n');
    }
    return CLI_OK;
}

/*
 * Prunes the series if that gives `bytes` of free space: hourly backups, and those of runs whose
 * --then has failed, would otherwise block all later runs. Only the new backup's header tells which
 * cluster's backups may go. Returns the free space.
 */
static uint64_t prune_for(const struct save *save, uint64_t bytes)
{
    uint64_t free_bytes = find_free_bytes(save);
    bool may_prune = save->series.keep_days > 0 ||
                     (save->series.keep_count > 0 && save->options.leaves_space);
    if (may_prune && save->head.file_bytes > 0 && free_bytes < bytes) {
        bool has_room = series_prune(&save->series, save->head.cluster_id,
                                     bytes - free_bytes + find_owed_bytes(save));
        uint64_t deadline_ms = clock_now_ms() + (has_room ? FREEING_MS_MAX : 0);
        while ((free_bytes = find_free_bytes(save)) < bytes &&
               clock_now_ms() < deadline_ms) {
            (void)poll(nullptr, 0, 10); // no event reports free space
        }
    }
    return free_bytes;
}

/*
 * With --leave-space, keeps free what a node on this disk wants, and refuses a backup that would
 * take what it needs. Before the header, it refuses only if no pruning could help.
 */
static bool make_space(const struct save *save, struct error *out_error)
{
    bool leaves_space = save->options.leaves_space;
    uint64_t bytes = save->head.file_bytes;
    unsigned long long needed_bytes =
        bytes + (leaves_space ? NODE_COPIES * bytes + NODE_BASE_BYTES : 0);
    unsigned long long free_bytes = prune_for(save, needed_bytes);
    if (leaves_space && free_bytes < needed_bytes &&
        file_system_keeps_space(save->output.staging)) {
        needed_bytes = bytes + OWNER_BYTES;
        free_bytes = prune_for(save, needed_bytes);
    }
    return !leaves_space || free_bytes >= needed_bytes ||
           (bytes == 0 && free_bytes + save->series.stored_bytes >= needed_bytes) ||
           error_set(
               out_error,
               "nothing was saved: the disk has %llu MiB free, but --leave-space needs "
               "at least %llu MiB for the backup and a node%s",
               free_bytes / MIB, (needed_bytes + MIB - 1) / MIB,
               bytes > 0 ? PRUNE_ADVICE : SPACE_ADVICE);
}

/* The first part begins with the header, which has the file size. */
static int begin_file(struct save *save, struct cs_view part)
{
    struct error error;
    if (part.bytes < SNAPSHOT_HEAD_BYTES ||
        snapshot_unpack_head(part.data, &save->head) != WAL_OK ||
        save->head.revision < save->revision) {
        return fail_damaged(save);
    }
    return output_begin(&save->output, save->head.file_bytes, &error) &&
                   make_space(save, &error)
               ? write_part(save, part)
               : fail_output(&error);
}

static int download(struct save *save)
{
    struct target direct = save->target;
    direct.endpoints.items[save->index].transport = nullptr;
    save->client = target_connect(&direct, 1u << save->index);
    if (save->client == nullptr) {
        return CLI_NOT_APPLIED;
    }
    consens_future_t *future = await_snapshot(save);
    const struct consens_answer *answer = consens_future_get(future);
    int code = check_part(save, answer);
    code = code == CLI_OK ? begin_file(save, view_of(answer->value, answer->value_bytes))
                          : code;
    while (code == CLI_OK && save->output.bytes < save->head.file_bytes) {
        consens_future_destroy(&future);
        future = request_next_part(save);
        answer = consens_future_get(future);
        code = check_part(save, answer);
        code = code == CLI_OK
                   ? write_part(save, view_of(answer->value, answer->value_bytes))
                   : code;
    }
    consens_future_destroy(&future);
    return code;
}

/* Writes the next part of the HTTP body. False ends the download: it is complete or has failed. */
static bool take_url_part(void *context, struct cs_view part)
{
    struct save *save = context;
    if (save->head.file_bytes == 0 && part.bytes < SNAPSHOT_HEAD_BYTES) {
        return false;
    }
    save->part_code =
        save->head.file_bytes == 0 ? begin_file(save, part) : write_part(save, part);
    return save->part_code == CLI_OK && save->output.bytes < save->head.file_bytes;
}

/* A node is silent while it creates the snapshot, so the wait goes on while it answers probes. */
static bool may_wait_for_url(void *context)
{
    const struct save *save = context;
    struct fetch_request probe = save->gateway.request;
    struct fetch_response response = {};
    struct error ignored = {};
    probe.path = "/-/live";
    probe.sink = nullptr;
    const bool is_live = clock_now_ms() < save->give_up_ms &&
                         fetch_get(&probe, &response, &ignored) == FETCH_OK;
    json_decref(response.body);
    return is_live;
}

static int
fetch_from_gateway(struct save *save, const char *path, const struct fetch_sink *sink)
{
    struct gateway *gateway = &save->gateway;
    struct fetch_response response = {};
    struct error reason = {};
    enum fetch_outcome outcome = FETCH_REFUSED;
    if (gateway_open(gateway, &save->target.endpoints.items[save->index],
                     save->tunnels[save->index], &save->target.credential, &reason)) {
        gateway->request.patience_ms = (uint32_t)save->part_ms;
        if (save->is_older) {
            older_node_log_in(gateway);
        }
        gateway->request.path = path;
        gateway->request.sink = sink;
        outcome = gateway_fetch(&gateway->request, &response, &reason);
    }
    if (outcome == FETCH_OK &&
        !(save->is_older && older_node_explain(&response, &reason))) {
        gateway_explain(&response, &reason);
    }
    gateway_close(gateway);
    json_decref(response.body);
    if (response.status == 200) {
        return CLI_OK;
    }
    log_message("consens snapshot: %s: %s", endpoint_of(save), reason.text);
    return outcome == FETCH_REFUSED || response.status == 401 || response.status == 403
               ? CLI_DENIED
               : CLI_NOT_APPLIED;
}

/* Downloads the file in one response. A node that stalls is marked for a slower retry. */
static int download_url(struct save *save)
{
    const struct fetch_sink sink = {take_url_part, may_wait_for_url, save, MIB};
    const char *path = save->remote.flags[OPTION_CONSISTENCY]
                           ? "/-/snapshot?consistency=local"
                           : "/-/snapshot";
    save->head = (struct snapshot_head){};
    save->revision = 0;
    save->part_code = CLI_OK;
    save->give_up_ms = clock_now_ms() + CREATE_MS_MAX;
    int code = fetch_from_gateway(save, path, &sink);
    code = code == CLI_OK ? save->part_code : code;
    if (code == CLI_OK &&
        (save->head.file_bytes == 0 || save->output.bytes < save->head.file_bytes)) {
        log_message("consens snapshot: the download from %s has stalled or broken off",
                    endpoint_of(save));
        save->slow_mask |= 1u << save->index;
        return CLI_NOT_APPLIED;
    }
    return code;
}

static int verify(const struct save *save)
{
    struct snapshot_file file;
    struct snapshot_report report;
    if (save->output.staged[0] == '\0') {
        log_message("consens snapshot: the backup is not checked: $TMPDIR (or "
                    "/var/tmp) has no disk space for a copy. Check it with \"consens "
                    "snapshot verify\"");
        return CLI_OK;
    }
    struct progress_bar progress = progress_bar_of_stderr();
    snapshot_file_init(&file, save->output.staged);
    snapshot_file_show(&file, &progress, "verifying");
    bool is_valid = snapshot_file_verify(&file, SNAPSHOT_ANY_TYPE, &report) == WAL_OK;
    progress_bar_clear(&progress);
    return is_valid ? CLI_OK : fail_damaged(save);
}

/* ---- the command ---- */

static int try_node(struct save *save)
{
    int code =
        save->tunnels[save->index][0] != '\0' ? download_url(save) : download(save);
    consens_client_destroy(&save->client);
    return code == CLI_OK ? verify(save) : code;
}

static bool is_final(const struct save *save, int code)
{
    return code == CLI_OK || code == CLI_IO_ERROR || !output_can_begin(&save->output);
}

/*
 * Such nodes cannot be compared, so --local needs a single endpoint. CLI_CONTINUE: try the others.
 */
static int try_older_nodes(struct save *save, uint32_t *mask)
{
    char address[HOST_ADDRESS_BYTES];
    int code = CLI_CONTINUE;
    while (
        (!save->remote.flags[OPTION_CONSISTENCY] || save->target.endpoints.count == 1) &&
        older_node_find(&save->target.endpoints, *mask, &save->index, address)) {
        memcpy(save->tunnels[save->index], address, sizeof address);
        save->is_older = true;
        code = try_node(save);
        save->is_older = false;
        *mask = is_final(save, code) ? 0 : *mask & ~(1u << save->index);
    }
    return *mask == 0 ? code : CLI_CONTINUE;
}

/* Tries each endpoint of the mask at most once. */
static int try_nodes(struct save *save, uint32_t mask)
{
    int code = try_older_nodes(save, &mask);
    for (uint32_t left = save->target.endpoints.count; left > 0 && mask != 0; left--) {
        code = save->remote.flags[OPTION_CONSISTENCY] ? choose_newest(save, mask)
                                                      : choose_confirmed(save, mask);
        if (code != CLI_OK) {
            break;
        }
        code = try_node(save);
        if (is_final(save, code)) {
            break;
        }
        log_message("consens snapshot: skipping %s", endpoint_of(save));
        mask &= ~(1u << save->index);
    }
    return code;
}

static void print_result(const struct save *save)
{
    (void)fprintf(output_messages(&save->output), "revision %llu, %llu bytes%s%s\n",
                  (unsigned long long)save->head.revision,
                  (unsigned long long)save->head.file_bytes,
                  save->remote.flags[OPTION_CONSISTENCY] ? ", local state of " : "",
                  save->remote.flags[OPTION_CONSISTENCY] ? endpoint_of(save) : "");
    if (save->remote.flags[OPTION_CONSISTENCY]) {
        log_message("consens snapshot: no quorum has confirmed this node's state: "
                    "acknowledged writes may be missing");
    }
}

/*
 * Runs the shell command of --then on the saved backup; old backups are rotated only if it
 * succeeds. A signal ends this process too, because the command may then exit with 0 before it is
 * done.
 */
static bool run_then(const char *command, const char *path, struct error *out_error)
{
    char variable[sizeof "CONSENS_BACKUP=" + OUTPUT_PATH_BYTES];
    char *const argv[] = {(char[]){"/bin/sh"}, (char[]){"-c"}, alloc_text(command),
                          nullptr};
    struct child child = {.command = "snapshot",
                          .argv = argv,
                          .variables = (const char *[]){variable, nullptr},
                          .input = -1};
    struct child_job job;
    (void)snprintf(variable, sizeof variable, "CONSENS_BACKUP=%s", path);
    (void)fflush(stdout);
    // output_open() ignores it, which a child would inherit.
    (void)signal(SIGPIPE, SIG_DFL);
    job_open(&job);
    bool has_started = job_start(&job, &child);
    while (job_is_running(&job)) {
        (void)job_wait(&job, -1, 0, -1);
    }
    job_close(&job, job.signal);
    free(argv[2]);
    (void)error_set(out_error, "%.600s is saved, but the command of --then %s", path,
                    has_started ? "" : "did not start");
    if (has_started) {
        job_describe_failure(&job, out_error);
    }
    return has_started && job.code == 0;
}

static int publish(struct save *save, struct series *series)
{
    struct error error;
    if (series != nullptr ? !series_commit(series, &save->output, &error)
                          : !series_replace(&save->output, save->head.revision, &error)) {
        return fail_output(&error);
    }
    print_result(save);
    output_close(&save->output);
    if (series != nullptr) {
        (void)printf("saved %s\n", series->path);
        series_check_dates(series->directory, save->head.cluster_id);
    }
    const char *then = save->options.then;
    bool is_done =
        (then == nullptr || run_then(then, save->output.path, &error)) &&
        (series == nullptr || series_rotate(series, save->head.cluster_id, &error));
    return is_done ? CLI_OK : fail_output(&error);
}

static int save_to(struct save *save, const char *path)
{
    struct error error;
    struct series *series = save->series.directory != nullptr ? &save->series : nullptr;
    if ((series != nullptr && !series_open(series, &error)) ||
        !output_open_backup(&save->output, series != nullptr ? series->path : path,
                            &error)) {
        struct statvfs disk;
        bool is_full = series != nullptr && fstatvfs(series->handle, &disk) == 0 &&
                       disk.f_blocks > 0 && disk.f_bavail * disk.f_frsize < MIB;
        error_add(&error, "%s",
                  is_full ? ". Free a few MB there, so that a run can begin and make room"
                          : "");
        return fail_output(&error);
    }
    const char *then = save->options.then;
    if (then != nullptr && (then[0] == '\0' || save->output.stream >= 0)) {
        log_message(
            "consens snapshot: --then needs a command, and a regular file as the target");
        return CLI_USAGE;
    }
    // A node counts a small backup as served with its first part, so a hopeless run asks for none.
    if (!make_space(save, &error)) {
        return fail_output(&error);
    }
    save->part_ms = save->timeout_ms;
    int code = try_nodes(save, (1u << save->target.endpoints.count) - 1);
    if (!is_final(save, code) && save->slow_mask != 0) {
        save->part_ms = CONSENS_TIMEOUT_MAX_MS;
        code = try_nodes(save, save->slow_mask);
    }
    return code == CLI_OK ? publish(save, series) : code;
}

static bool read_series(struct save *save)
{
    const struct save_options *options = &save->options;
    if (options->keep_hours != nullptr && options->keep_days == nullptr) {
        log_message("consens snapshot: --keep-hours needs --keep-days N");
        return false;
    }
    if (options->keep == nullptr && options->keep_days == nullptr) {
        if (options->keeps_nonempty) {
            log_message(
                "consens snapshot: --keep-nonempty needs --keep N or --keep-days N");
        }
        return !options->keeps_nonempty;
    }
    if (save->remote.flags[OPTION_CONSISTENCY]) {
        log_message(
            "consens snapshot: --local may lack acknowledged writes, so it must not "
            "displace other backups. Save it to a file, without --keep");
        return false;
    }
    save->series.directory = save->remote.arguments.values[0];
    const struct value_rule rule = {VALUE_COUNT, .min = 1, .max = SERIES_KEEP_MAX};
    return cli_read_number("snapshot", "keep", options->keep, rule,
                           &save->series.keep_count) &&
           cli_read_number("snapshot", "keep-days", options->keep_days, rule,
                           &save->series.keep_days) &&
           cli_read_number("snapshot", "keep-hours", options->keep_hours, rule,
                           &save->series.keep_hours);
}

int cli_save_snapshot(const struct remote *given, const struct save_options *options)
{
    struct save save = {.remote = *given,
                        .options = *options,
                        .output = {.stream = -1, .staging = -1},
                        .series.handle = -1,
                        .timeout_ms = CONSENS_TIMEOUT_MS,
                        .has_progress = terminal_is(stderr)};
    struct remote *remote = &save.remote;
    if (!cli_require_argument("snapshot save", &remote->arguments, "file") ||
        !remote_read_timeout(remote, &save.timeout_ms) || !read_series(&save)) {
        return CLI_USAGE;
    }
    int code = target_read_credential(remote->command, &remote->target);
    hints_note(remote);
    if (code == CLI_OK) {
        code = target_find(remote->command, &remote->target, &save.target);
    }
    if (code != CLI_OK) {
        return code;
    }
    code = save_to(&save, remote->arguments.values[0]);
    output_close(&save.output);
    series_close(&save.series);
    return code;
}
