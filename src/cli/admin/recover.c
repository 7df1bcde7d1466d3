/*
 * recover.c - `consens recover`: makes a backup from the data directory of a stopped node, so that
 * a cluster that has lost most of its disks can be restored (M7). With --force it makes that node a
 * new cluster of one instead (Z10).
 */
#include "node/start/recover.h"
#include "base/json.h"
#include "base/text.h"
#include "cli/admin/founders.h"
#include "cli/admin/offline.h"
#include "cli/admin/recover_newest.h"
#include "cli/admin/restored_users.h"
#include "cli/admin/snapshot_series.h"
#include "cli/commands.h"
#include "cli/console.h"
#include "cli/options.h"
#include "cli/output.h"
#include "cli/remote/hints.h"
#include "cli/terminal/terminal.h"
#include "config/settings.h"
#include "config/shell_command.h"
#include "engine/kv/records/record.h"
#include "engine/snapshot/file.h"
#include "node/run/members_writer.h"
#include "node/start/directory.h"
#include "node/start/offline_replay.h"
#include "node/start/state_file.h"

#include <errno.h>
#include <libgen.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

struct recovery {
    struct settings_source source;
    struct settings settings;
    const char *data_dir;
    bool is_forced;
    bool is_newest;
    bool is_partial;
    bool is_json;
    struct output output;
    int write_error; // errno of the staging file
    struct offline_replay replay;
};

/* ---- a `struct files` that writes to the staging file ------------------------------ */

static int open_staging(void *context, const char *name, bool is_new)
{
    const struct recovery *recovery = context;
    (void)name;
    (void)is_new;
    return recovery->output.staging;
}

static int64_t
write_staging(void *context, int handle, const void *data, size_t bytes, uint64_t offset)
{
    struct recovery *recovery = context;
    ssize_t written = pwrite(handle, data, bytes, (off_t)offset);
    int64_t result = written < 0 ? -errno : written;
    recovery->write_error = files_write_error(result, bytes);
    return result;
}

// output_commit() syncs and renames the file, and output_close() removes it.
static int skip_handle(void *context, int handle)
{
    (void)context;
    (void)handle;
    return 0;
}

static int skip_remove(void *context, const char *name)
{
    (void)name;
    return skip_handle(context, 0);
}

static int skip_rename(void *context, const char *from, const char *to)
{
    (void)to;
    return skip_remove(context, from);
}

static int skip_sync(void *context)
{
    return skip_handle(context, 0);
}

static uint64_t unknown_space(void *context)
{
    (void)context;
    return UINT64_MAX;
}

/*
 * The backup is written at offsets and read back for verification, so it cannot go directly to a
 * pipe. Fails if the output has no staging file.
 */
static bool check_staging(const struct output *output, struct error *out_error)
{
    return output->staging >= 0 ||
           error_set(out_error,
                     "%s needs a temporary file: set TMPDIR to a writable "
                     "directory on a disk with enough space, or write to a regular file",
                     output->path);
}

static bool write_backup(struct recovery *recovery, struct error *out_error)
{
    struct output *output = &recovery->output;
    const struct files files = {.context = recovery,
                                .open_file = open_staging,
                                .close_file = skip_handle,
                                .write_at = write_staging,
                                .sync_file = skip_handle,
                                .rename_file = skip_rename,
                                .remove_file = skip_remove,
                                .sync_directory = skip_sync,
                                .free_bytes = unknown_space};
    struct error cause = {};
    struct snapshot_file file;
    struct snapshot_report report;
    if (!output_begin(output, kv_bytes(recovery->replay.kv), out_error) ||
        !check_staging(output, out_error)) {
        return false;
    }
    if (!state_file_write(&files, recovery->replay.kv, &recovery->replay.head, &cause)) {
        int error = recovery->write_error;
        return error_set(out_error, "%s cannot be written: %s", output->path,
                         error != 0 ? files_strerror(error).text : cause.text);
    }
    snapshot_file_init(&file, output->staged);
    if (snapshot_file_verify(&file, KV_RECORD_NEWEST, &report) != WAL_OK) {
        return error_set(out_error, "%s failed verification after it was written: %s",
                         output->path, report.error);
    }
    const struct offline_replay *replay = &recovery->replay;
    const struct log_position position = {.head = report.head,
                                          .accepted = replay->accepted,
                                          .decided = replay->decided,
                                          .is_partial = replay->damage.text[0] != '\0'};
    int error = recover_write_label(output->staging, &position);
    if (error != 0) {
        return error_set(out_error, "%s cannot be written: %s", output->path,
                         files_strerror(error).text);
    }
    return series_replace(output, report.head.revision, out_error);
}

/* ---- the report ---- */

/* Appends a space and one argument, quoted for the shell if necessary. */
static void add_argument(struct error *out, const char *argument)
{
    error_add(out, " ");
    shell_command_add_word(out, argument, TEXT_ALPHANUMERIC "_-+./:=@,");
}

static void add_option(struct error *out, const char *name, const char *value)
{
    if (value != nullptr) {
        add_argument(out, name);
        add_argument(out, value);
    }
}

/* The options that select the data of the member with this index. */
static struct error node_options(const struct recovery *recovery, uint32_t member)
{
    const struct settings *settings = &recovery->settings;
    struct error command = {};
    if (recovery->data_dir != nullptr) {
        add_option(&command, "--data-dir", recovery->data_dir);
        return command;
    }
    add_option(&command, "--config", recovery->source.file);
    add_option(&command, "--node",
               settings->is_file_cluster ? settings->nodes[member].name : nullptr);
    add_option(&command, "--http",
               member == settings->node_index ? recovery->source.http : nullptr);
    add_option(&command, "--secret", recovery->source.secret);
    char data[ENVIRONMENT_TEXT_BYTES];
    add_option(&command, "--data",
               recovery->source.data != nullptr ? recovery->source.data
                                                : environment_read("CONSENS_DATA", data));
    return command;
}

static struct error restore_command(const struct recovery *recovery, uint32_t member)
{
    struct error command = {};
    if (recovery->data_dir != nullptr && !terminal_is(stdout)) {
        shell_command_add_command(&command);
    } else {
        error_add(&command, "%s", hints_program(stdout));
    }
    error_add(&command, " snapshot restore");
    add_argument(&command, recovery->output.stream >= 0 ? "FILE" : recovery->output.path);
    error_add(&command, "%s", node_options(recovery, member).text);
    return command;
}

static struct error describe_loss(const struct recovery *recovery)
{
    const struct settings *settings = &recovery->settings;
    const struct offline_replay *replay = &recovery->replay;
    struct error loss = {};
    error_add(&loss, "Writes after revision %llu are lost, if there were any",
              (unsigned long long)replay->head.revision);
    if ((replay->members & (replay->members - 1)) != 0) {
        error_add(&loss, ": the other nodes may have acknowledged some without %s",
                  settings->nodes[settings->node_index].name);
    }
    error_add(&loss, ".");
    if (replay->head.revision > replay->decided_revision) {
        error_add(&loss,
                  " The writes after revision %llu were not known to be decided. They "
                  "are included, because they may have been acknowledged; they may "
                  "also have failed.",
                  (unsigned long long)replay->decided_revision);
    }
    if (replay->damage.text[0] != '\0') {
        error_add(&loss,
                  " " REPORT_DAMAGE
                  ", and the recovered state ends before the damage: %s.",
                  replay->damage.text);
    }
    if (replay->is_learner) {
        error_add(&loss, " The node was a learner, so its log may be far behind.");
    }
    if (replay->is_torn) {
        error_add(&loss,
                  " The last block of the log was torn by a crash and is omitted.");
    }
    if (replay->halted[0] != '\0') {
        error_add(&loss, " The node had halted: %s", replay->halted);
    }
    return loss;
}

static void format_ballot(struct paxos_ballot ballot, struct error *out)
{
    (void)error_set(out, "%u.%u.%u", ballot.epoch, ballot.round, ballot.node);
}

// The rule of recover_choose().
static const char CHOICE[] =
    REPORT_CHOICE ", run consens recover on "
                  "each. Choose the file with the highest accepted ballot (compare "
                  "its numbers from left to right), and among those the one with the "
                  "greatest length. However, if another file's decided slot exceeds "
                  "that length, that file is newer: choose it instead.";

static void put_survivor(struct json *json, const struct recovery *recovery)
{
    const struct offline_replay *replay = &recovery->replay;
    const struct settings *settings = &recovery->settings;
    struct error ballot = {};
    format_ballot(replay->accepted, &ballot);
    json_put_text(json, "node", settings->nodes[settings->node_index].name);
    json_put_u64(json, "revision", replay->head.revision);
    json_put_u64(json, "keys", kv_item_count(replay->kv));
    json_put_text(json, "accepted", ballot.text);
    json_put_u64(json, "length", replay->head.slot);
    json_put_u64(json, "decided", replay->decided);
    json_put_u64(json, "decided_revision", replay->decided_revision);
    json_put_bool(json, "partial", replay->damage.text[0] != '\0');
    json_put_bytes_flat(json, "loss", view_of_text(describe_loss(recovery).text));
}

static bool print_json(const struct recovery *recovery)
{
    const struct settings *settings = &recovery->settings;
    struct cs_buffer line = {};
    struct json json = json_open_line(&line);
    put_survivor(&json, recovery);
    json_put_text(&json, "cluster_id",
                  field_format_id(recovery->replay.head.cluster_id).text);
    json_put_text(&json, "choice", CHOICE);
    json_put_bytes_flat(
        &json, "next",
        view_of_text(restore_command(recovery, settings->node_index).text));
    return json_print_line(&json);
}

static bool print_text(const struct recovery *recovery)
{
    const struct offline_replay *replay = &recovery->replay;
    const struct settings *settings = &recovery->settings;
    FILE *stream = output_messages(&recovery->output);
    struct error ballot = {};
    format_ballot(replay->accepted, &ballot);
    terminal_say(stream,
                 "%s: revision %llu, %llu keys, written to %s\n"
                 "accepted ballot: %s\nlength: %llu\ndecided: %llu\ncluster_id: %s\n\n"
                 "%s\n\n%s\n"
                 "%s recover --newest FILE... chooses among reports or backups.\n\n",
                 settings->nodes[settings->node_index].name,
                 (unsigned long long)replay->head.revision,
                 (unsigned long long)kv_item_count(replay->kv), recovery->output.path,
                 ballot.text, (unsigned long long)replay->head.slot,
                 (unsigned long long)replay->decided,
                 field_format_id(replay->head.cluster_id).text,
                 describe_loss(recovery).text, CHOICE, hints_program(stdout));
    terminal_say(
        stream,
        "Next, stop all nodes and move their data directories aside; "
        "do not delete them. %s:\n",
        settings->as_etcd.is_on
            ? "Restore the chosen file for each member that initial-cluster lists, "
              "on its machine, then start them all"
        : settings->node_count == 1
            ? "Restore the chosen file on one node only, start it, and join any "
              "others to it with empty directories"
        : settings->is_file_cluster
            ? "Restore the chosen file for each node that the settings list, on "
              "its machine, then start them all"
            : "Restore the chosen file for each node that the settings list, on "
              "its machine and with its PORT and CLUSTER, then start them all");
    uint32_t founder_count = settings->node_count - (settings->is_unlisted ? 1 : 0);
    for (uint32_t member = 0; member < (settings->is_file_cluster ? founder_count : 1);
         member++) {
        (void)fprintf(stream, "  %s\n", restore_command(recovery, member).text);
    }
    terminal_say(stream,
                 "\nOr run consens recover --force on the chosen node: it goes on as a "
                 "cluster of one, which the others join.\n");
    if (terminal_is(stdout)) {
        (void)printf("For this node:\n  %s recover --force%s\n", hints_program(stdout),
                     node_options(recovery, settings->node_index).text);
    }
    return fflush(stream) == 0 && ferror(stream) == 0;
}

static bool print_forced(const struct recovery *recovery, const char *kept_name)
{
    static const char NEXT[] =
        "Start this node under the same name. Then move the data directory of each other "
        "node aside and start it with --join=URL, where URL is this node's. Never start "
        "a node on its old directory: a majority of those would resume the old cluster.";
    static const char NEXT_AS_ETCD[] =
        "Start this member as before. Then move the data directory of each other "
        "member aside, add it with etcdctl member add, and start it with the printed "
        "variables. Never start a member on its old directory: a majority of those "
        "would resume the old cluster.";
    const struct settings *settings = &recovery->settings;
    const char *next = settings->as_etcd.is_on ? NEXT_AS_ETCD : NEXT;
    char kept[sizeof settings->data_directory + FILES_NAME_BYTES];
    (void)snprintf(kept, sizeof kept, "%s/%s", settings->data_directory, kept_name);
    if (recovery->is_json) {
        struct cs_buffer line = {};
        struct json json = json_open_line(&line);
        put_survivor(&json, recovery);
        json_put_bytes_flat(&json, "kept", view_of_text(kept));
        json_put_text(&json, "next", next);
        return json_print_line(&json);
    }
    terminal_say(
        stdout,
        "%s: revision %llu, %llu keys, now a new cluster of one in %s\n"
        "Its old files are in %s; delete them once the cluster works.\n\n%s\n\n%s\n",
        settings->nodes[settings->node_index].name,
        (unsigned long long)recovery->replay.head.revision,
        (unsigned long long)kv_item_count(recovery->replay.kv), settings->data_directory,
        kept, describe_loss(recovery).text, next);
    if (settings_has_root_token(settings) &&
        kv_suspended(recovery->replay.kv) != KV_NO_CREDENTIALS) {
        terminal_say(stdout, "\n" RESTORED_USERS_SUSPENDED);
    }
    return fflush(stdout) == 0 && ferror(stdout) == 0;
}

/* ---- the command ---- */

static bool is_in_directory(const struct output *output, const char *directory)
{
    char target[OUTPUT_PATH_BYTES];
    struct stat parent;
    struct stat data;
    memcpy(target, output->target, sizeof target);
    // NOLINTNEXTLINE(concurrency-mt-unsafe): no other thread exists
    return output->stream < 0 && stat(dirname(target), &parent) == 0 &&
           stat(directory, &data) == 0 && parent.st_dev == data.st_dev &&
           parent.st_ino == data.st_ino;
}

static int
open_output(struct recovery *recovery, const char *path, struct error *out_error)
{
    struct output *output = &recovery->output;
    if (!output_open_backup(output, path, out_error)) {
        return CLI_IO_ERROR;
    }
    if (is_in_directory(output, recovery->settings.data_directory)) {
        (void)error_set(out_error,
                        "%s is inside the data directory, which must not be "
                        "modified. Choose another location",
                        path);
        return CLI_USAGE;
    }
    if (recovery->is_json && output->stream >= 0) {
        (void)error_set(out_error, "--json needs a regular FILE, but %s is a stream",
                        path);
        return CLI_USAGE;
    }
    return check_staging(output, out_error) ? CLI_OK : CLI_IO_ERROR;
}

static int check_damage(const struct recovery *recovery, struct error *out_error)
{
    const struct offline_replay *replay = &recovery->replay;
    bool has_slots = replay->head.slot > 0;
    if (replay->damage.text[0] == '\0' || (recovery->is_partial && has_slots)) {
        return CLI_OK;
    }
    (void)error_set(out_error,
                    "the log in %s is incomplete: %s. No file was written. Use the "
                    "directory of another node, or restore a backup, which loses the "
                    "later writes",
                    recovery->settings.data_directory, replay->damage.text);
    if (has_slots) {
        error_add(out_error,
                  ". --partial saves the state before the damage: revision %llu, "
                  "without the later writes",
                  (unsigned long long)replay->head.revision);
    }
    return CLI_DAMAGED;
}

static int recover(struct recovery *recovery, const char *path, struct error *out_error)
{
    int code = open_output(recovery, path, out_error);
    if (code == CLI_OK) {
        code = offline_replay_read(recovery->settings.data_directory, &recovery->replay,
                                   out_error);
    }
    if (code == CLI_OK) {
        code = check_damage(recovery, out_error);
    }
    if (code == CLI_OK && !write_backup(recovery, out_error)) {
        code = CLI_IO_ERROR;
    }
    if (code == CLI_OK &&
        !(recovery->is_json ? print_json(recovery) : print_text(recovery))) {
        (void)error_set(out_error,
                        "%s was written, but the report could not be "
                        "printed",
                        path);
        code = CLI_IO_ERROR;
    }
    kv_destroy(&recovery->replay.kv);
    output_close(&recovery->output);
    return code;
}

/* The new cluster would stop the one that serves (Z16), and may lack its writes. */
static int check_no_quorum(const struct recovery *recovery,
                           const struct files *files,
                           struct error *out_error)
{
    const struct target_options options = {.config = recovery->source.file,
                                           .secret = recovery->source.secret};
    const struct id_text cluster = field_format_id(recovery->replay.head.cluster_id);
    struct settings settings = recovery->settings;
    if (settings.as_etcd.is_on) { // only its directory knows its address
        struct address_book address_book;
        members_writer_read(files, &address_book);
        memcpy(settings.nodes[settings.node_index].peer,
               address_book.infos[address_book.own_index].peer, SETTINGS_TEXT_BYTES);
        settings.as_etcd.is_peer_closed = false;
    }
    if (founders_check_no_quorum(&options, &settings, cluster.text, out_error)) {
        return CLI_OK;
    }
    error_add(out_error,
              ". Nothing was changed. To repair only this node, replace it (members.md). "
              "For a drill on a copy, use other addresses");
    return CLI_CONFLICT;
}

static int recover_in_place(struct recovery *recovery, struct error *out_error)
{
    const char *directory = recovery->settings.data_directory;
    struct files files = {};
    struct recover_job job = {&recovery->settings, &files, &recovery->replay,
                              .chance = recover_draw_chance()};
    // Inspected first, because opening would create a directory that is missing.
    if (files_inspect_directory(&files, directory, out_error->text,
                                sizeof out_error->text) != 0) {
        return ENGINE_EXIT_DIRECTORY;
    }
    files_close_directory(&files);
    int code = (int)directory_open(&files, directory, FOR_RESCUE, out_error);
    code = code == CLI_OK ? recover_read(&job, out_error) : code;
    code = code == CLI_OK ? check_damage(recovery, out_error) : code;
    code = code == CLI_OK ? check_no_quorum(recovery, &files, out_error) : code;
    code = code == CLI_OK ? recover_write(&job, out_error) : code;
    if (code == CLI_OK && !print_forced(recovery, job.kept.text)) {
        (void)error_set(out_error,
                        "the node was recovered, but the report could not be printed");
        code = CLI_IO_ERROR;
    }
    kv_destroy(&recovery->replay.kv);
    files_close_directory(&files);
    return code;
}

/* Runs --newest, which tells the operator which survivor to recover from. Returns the exit code. */
static int name_newest(const struct recovery *recovery, const struct cli_arguments *files)
{
    struct error error = {};
    int code = CLI_USAGE;
    if (recovery->is_forced || recovery->is_partial) {
        (void)error_set(&error,
                        "--newest only compares files: omit --force and --partial");
    } else if (files->count == 0) {
        (void)error_set(&error, "--newest needs the report or backup of each survivor");
    } else {
        code = recover_print_newest(files, recovery->is_json, &error);
    }
    return code == CLI_OK ? code : console_fail("recover", code, &error);
}

#define FIELD(name) CLI_FIELD(struct recovery, name)
const struct cli_option cli_recover_options[] = {
    {.help =
         "  --config, --node, --http, --data, --secret   see \"consens help server\"\n"},
    {"config", "FILE", FIELD(source.file)},
    {"node", "NAME", FIELD(source.node)},
    {"http", "HOST:PORT", FIELD(source.http)},
    {"data", "DIR", FIELD(source.data)},
    {"secret", "FILE", FIELD(source.secret)},
    {"data-dir", "DIR", FIELD(data_dir), "the data-dir of a node that starts as etcd"},
    {"force", nullptr, FIELD(is_forced),
     "write no backup, but make this node a new cluster of one,\n"
     "which the others join empty. Its old files are kept"},
    {"newest", nullptr, FIELD(is_newest),
     "compare the reports or backups of several survivors,\n"
     "name the newest, and say why. Changes nothing"},
    {"partial", nullptr, FIELD(is_partial),
     "if the log is damaged, save the state before the damage"},
    {"json", nullptr, FIELD(is_json), "print the report as one JSON object"},
    {},
};

int cli_run_recover(int argc, char **argv)
{
    struct settings_environment environment = {};
    struct recovery recovery = {};
    struct settings_source *source = &recovery.source;
    settings_source_from_environment(&environment, source);
    struct cli_arguments arguments = {};
    struct error error = {};
    int code = cli_parse(argc, argv, cli_recover_options, &recovery, nullptr, &arguments);
    if (code != CLI_CONTINUE) {
        return code;
    }
    if (recovery.is_newest) {
        return name_newest(&recovery, &arguments);
    }
    if (recovery.is_forced
            ? !cli_allow_arguments(argv[0], &arguments, 0,
                                   "--force changes the data directory and takes no file")
            : !cli_require_argument(argv[0], &arguments, "file")) {
        return CLI_USAGE;
    }
    // Nothing listens, so no host name is needed.
    source->is_any_node = source->node != nullptr;
    source->is_offline = true;
    code = offline_load(source, recovery.data_dir, &recovery.settings, &error);
    if (code == CLI_OK) {
        code = recovery.is_forced ? recover_in_place(&recovery, &error)
                                  : recover(&recovery, arguments.values[0], &error);
    }
    if (source->file == nullptr && recovery.data_dir == nullptr &&
        strstr(error.text, "holds no data") != nullptr) {
        error_add(&error, ". But first look for a node's subdirectory, such as n1: pass "
                          "that as --data, or use --config FILE --node NAME");
    }
    return code == CLI_OK ? code : console_fail("recover", code, &error);
}
