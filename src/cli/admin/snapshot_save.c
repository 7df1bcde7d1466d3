/*
 * snapshot_save.c - `consens snapshot save`: downloads a backup from a node that has every
 * acknowledged write.
 *
 * A linearizable read selects the node and yields the minimum revision of the snapshot (R5), since
 * nodes of release d24b885 do not perform that read themselves. If the node then fails, the
 * download restarts on another one. Nodes that were merely slow are retried with a longer timeout.
 */
#include "base/clock.h"
#include "base/log.h"
#include "cli/admin/snapshot_series.h"
#include "cli/commands.h"
#include "cli/output.h"
#include "cli/remote/remote.h"
#include "client/request.h"
#include "snapshot/file.h"

#include <string.h>
#include <unistd.h>

enum {
    CREATE_MS_MAX = 600 * 1000, // for the node to create the snapshot
    SKIP_MS = 1000,             // libconsens tries the next node after this time
    MIB = 1024 * 1024,
};

struct save {
    struct remote remote;
    struct target target;
    struct output output;
    struct series series; // its directory is NULL without --keep
    uint64_t timeout_ms;  // for a response
    uint64_t part_ms;     // for one part of the file
    uint32_t slow_mask;   // endpoints to retry with a longer timeout
    bool has_progress;    // stderr is a terminal
    // The current attempt:
    uint32_t index;           // of its endpoint
    uint64_t revision;        // the snapshot's minimum revision
    bool sends_local;         // requests carry the option `consistency`
    consens_client_t *client; // for that node only: snapshot files differ
    struct snapshot_head head;
};

static const char *endpoint_of(const struct save *save)
{
    return save->target.endpoints.items[save->index].name;
}

/* Sends and destroys the request. */
static consens_future_t *
send_request(consens_client_t *client, consens_request_t *request, uint64_t timeout_ms)
{
    timeout_ms =
        timeout_ms < CONSENS_TIMEOUT_MAX_MS ? timeout_ms : CONSENS_TIMEOUT_MAX_MS;
    consens_request_set_timeout(request, (uint32_t)timeout_ms);
    consens_future_t *future = consens_send(client, request);
    consens_request_destroy(&request);
    return future;
}

/* Like remote_check(). A node would name the right for the preparatory request instead. */
static int check_preparation(const struct save *save, const struct consens_answer *answer)
{
    if (answer->code != CONSENS_FORBIDDEN) {
        return remote_check(&save->remote, answer);
    }
    log_message(
        "consens snapshot: forbidden: a backup needs a token with the right admin");
    return CLI_DENIED;
}

/* ---- choosing the node ---- */

/* Chooses the first endpoint of the mask that serves a linearizable read. Any key will do. */
static int choose_confirmed(struct save *save, uint32_t mask)
{
    consens_client_t *client = target_connect(&save->target, mask);
    if (client == NULL) {
        return CLI_USAGE;
    }
    uint64_t skips = (uint64_t)__builtin_popcount(mask) - 1;
    consens_future_t *future = send_request(client, consens_request_head("-", 1),
                                            save->timeout_ms + skips * SKIP_MS);
    const struct consens_answer *answer = consens_future_get(future);
    int code =
        answer->code == CONSENS_NOT_FOUND ? CLI_OK : check_preparation(save, answer);
    save->revision = answer->revision;
    for (uint32_t i = 0; i < save->target.endpoints.count && code == CLI_OK; i++) {
        if ((mask >> i & 1u) != 0 &&
            strcmp(save->target.endpoints.items[i].name, answer->endpoint) == 0) {
            save->index = i;
        }
    }
    if (code != CLI_OK && code != CLI_DENIED && answer->code != CONSENS_UNREACHABLE) {
        log_message("consens snapshot: no node could confirm that it has every "
                    "acknowledged write. If the quorum is permanently lost, --local "
                    "saves the state of one node; do not overwrite an earlier backup "
                    "with it");
    }
    consens_future_destroy(&future);
    consens_client_destroy(&client);
    return code;
}

/* Returns 0 if the node is empty or does not respond, and sets *is_denied if it denies access. */
static uint64_t fetch_revision(const struct save *save, uint32_t index, bool *is_denied)
{
    consens_client_t *client = target_connect(&save->target, 1u << index);
    if (client == NULL) {
        return 0;
    }
    consens_future_t *future =
        send_request(client, consens_request_status(), save->timeout_ms);
    const struct consens_answer *answer = consens_future_get(future);
    int code = check_preparation(save, answer);
    uint64_t revision = code == CLI_OK ? answer->revision : 0;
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
            (mask >> i & 1u) != 0 ? fetch_revision(save, i, &is_denied) : 0;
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
    struct consens_request *request = request_of(OP_SNAPSHOT, NULL, 0, NULL, 0);
    request->base.min_revision = save->revision;
    request->base.consistency = save->sends_local ? CONSENS_LOCAL : CONSENS_LINEARIZABLE;
    return send_request(save->client, request, save->part_ms);
}

static consens_future_t *request_next_part(const struct save *save)
{
    struct consens_request *request = request_of(OP_SNAPSHOT, NULL, 0, NULL, 0);
    request->base.snapshot_slot = save->head.slot;
    request->base.offset = save->output.bytes;
    return send_request(save->client, request, save->part_ms);
}

static consens_future_t *await_snapshot(struct save *save)
{
    uint64_t deadline_ms = clock_now_ms() + CREATE_MS_MAX;
    save->sends_local = save->remote.flags[OPTION_CONSISTENCY];
    consens_future_t *future = request_first_part(save);
    if (save->sends_local && consens_future_get(future)->code == CONSENS_MALFORMED) {
        // Release d24b885 lacks the option, and is always local.
        save->sends_local = false;
        consens_future_destroy(&future);
        future = request_first_part(save);
    }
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

static int write_part(struct save *save, const struct consens_answer *answer)
{
    struct error error;
    if (!output_write(&save->output, answer->value, answer->value_bytes, &error)) {
        return fail_output(&error);
    }
    if (save->has_progress) {
        (void)fprintf(stderr, "%llu of %llu MiB%c",
                      (unsigned long long)(save->output.bytes + MIB - 1) / MIB,
                      (unsigned long long)(save->head.file_bytes + MIB - 1) / MIB,
                      save->output.bytes < save->head.file_bytes ? '\r' : '\n');
    }
    return CLI_OK;
}

/* The first part begins with the header, which has the file size. */
static int begin_file(struct save *save, const struct consens_answer *answer)
{
    struct error error;
    if (answer->value_bytes < SNAPSHOT_HEAD_BYTES ||
        snapshot_unpack_head(answer->value, &save->head) != WAL_OK ||
        save->head.revision < save->revision) {
        return fail_damaged(save);
    }
    return output_begin(&save->output, save->head.file_bytes, &error)
               ? write_part(save, answer)
               : fail_output(&error);
}

static int download(struct save *save)
{
    consens_future_t *future = await_snapshot(save);
    const struct consens_answer *answer = consens_future_get(future);
    int code = check_part(save, answer);
    code = code == CLI_OK ? begin_file(save, answer) : code;
    while (code == CLI_OK && save->output.bytes < save->head.file_bytes) {
        consens_future_destroy(&future);
        future = request_next_part(save);
        answer = consens_future_get(future);
        code = check_part(save, answer);
        code = code == CLI_OK ? write_part(save, answer) : code;
    }
    consens_future_destroy(&future);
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
    struct meter meter = meter_of_stderr();
    snapshot_file_init(&file, save->output.staged);
    snapshot_file_show(&file, &meter, "verifying");
    bool is_valid = snapshot_file_verify(&file, SNAPSHOT_ANY_TYPE, &report) == WAL_OK;
    meter_clear(&meter);
    return is_valid ? CLI_OK : fail_damaged(save);
}

/* ---- the command ---- */

static int try_node(struct save *save)
{
    save->client = target_connect(&save->target, 1u << save->index);
    int code = save->client != NULL ? download(save) : CLI_NOT_APPLIED;
    consens_client_destroy(&save->client);
    return code == CLI_OK ? verify(save) : code;
}

static bool is_final(const struct save *save, int code)
{
    return code == CLI_OK || code == CLI_IO_ERROR || !output_can_begin(&save->output);
}

/* Tries each endpoint of the mask at most once. */
static int try_nodes(struct save *save, uint32_t mask)
{
    int code = CLI_NOT_APPLIED;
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

static int save_to(struct save *save, const char *path)
{
    struct error error;
    struct series *series = save->series.directory != NULL ? &save->series : NULL;
    if (series != NULL && !series_open(series, &error)) {
        return fail_output(&error);
    }
    if (!output_open(&save->output, series != NULL ? series->path : path, &error)) {
        return fail_output(&error);
    }
    save->part_ms = save->timeout_ms;
    int code = try_nodes(save, (1u << save->target.endpoints.count) - 1);
    if (!is_final(save, code) && save->slow_mask != 0) {
        save->part_ms = CONSENS_TIMEOUT_MAX_MS;
        code = try_nodes(save, save->slow_mask);
    }
    if (code != CLI_OK) {
        return code;
    }
    if (series != NULL ? !series_commit(series, &save->output, &error)
                       : !output_commit(&save->output, &error)) {
        return fail_output(&error);
    }
    print_result(save);
    if (series == NULL) {
        return CLI_OK;
    }
    (void)printf("saved %s\n", series->path);
    return series_rotate(series, save->head.cluster_id, &error) ? CLI_OK
                                                                : fail_output(&error);
}

static bool read_keep(struct save *save, const char *keep)
{
    const struct value_rule rule = {VALUE_COUNT, .min = 1, .max = SERIES_KEEP_MAX};
    struct value value = {0};
    struct error error = {0};
    if (!value_parse(&rule, keep, &value, &error)) {
        log_message("consens snapshot: --keep: %s", error.text);
        return false;
    }
    if (save->remote.flags[OPTION_CONSISTENCY]) {
        log_message(
            "consens snapshot: --local may lack acknowledged writes, so it must not "
            "displace other backups. Save it to a file, without --keep");
        return false;
    }
    save->series.directory = save->remote.arguments.values[0];
    save->series.keep_count = value.number;
    return true;
}

int cli_save_snapshot(const struct remote *given, const char *keep)
{
    struct save save = {.remote = *given,
                        .output = {.stream = -1, .staging = -1},
                        .series.handle = -1,
                        .timeout_ms = CONSENS_TIMEOUT_MS,
                        .has_progress = isatty(STDERR_FILENO)};
    struct remote *remote = &save.remote;
    const struct value_rule rule = {VALUE_DURATION, .min = 1,
                                    .max = CONSENS_TIMEOUT_MAX_MS};
    if (!cli_require_argument("snapshot save", &remote->arguments, "file") ||
        !remote_read_number(remote, OPTION_TIMEOUT, rule, &save.timeout_ms) ||
        (keep != NULL && !read_keep(&save, keep))) {
        return CLI_USAGE;
    }
    int code = target_read_credential(remote->command, &remote->target);
    code = code == CLI_OK ? target_find(remote->command, &remote->target, &save.target)
                          : code;
    if (code != CLI_OK) {
        return code;
    }
    code = save_to(&save, remote->arguments.values[0]);
    output_close(&save.output);
    series_close(&save.series);
    return code;
}
