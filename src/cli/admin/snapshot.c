/*
 * snapshot.c - `consens snapshot save`, `verify` and `restore`.
 */
#include "base/clock.h"
#include "base/json.h"
#include "base/log.h"
#include "base/state_record.h"
#include "base/text.h"
#include "base/timestamp.h"
#include "cli/admin/offline.h"
#include "cli/admin/restored_users.h"
#include "cli/admin/snapshot_etcd_info.h"
#include "cli/admin/snapshot_save.h"
#include "cli/admin/snapshot_series.h"
#include "cli/commands.h"
#include "cli/console.h"
#include "cli/remote/remote.h"
#include "cli/terminal/terminal.h"
#include "config/settings.h"
#include "engine/kv/records/record.h"
#include "engine/snapshot/file.h"
#include "engine/wal/fields.h"
#include "node/start/restore.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

struct given {
    struct remote remote;
    struct settings_source source;
    const char *word;
    const char *data_dir;
    const char *jump;
    struct save_options save;
    bool accepts_database;
};

/* ---- verify ---- */

/* False: the argument is missing, a stream or unreadable, and an error was printed. */
static bool check_file(const char *command, const struct cli_arguments *arguments)
{
    if (!cli_require_argument(command, arguments, "file")) {
        return false;
    }
    const char *path = arguments->values[0];
    struct stat status;
    bool exists = stat(path, &status) == 0;
    if (exists ? S_ISFIFO(status.st_mode) : strcmp(path, "-") == 0) {
        log_message("consens %s: %s is a stream, but a backup needs random access: "
                    "save the stream to a file first",
                    command, path);
        return false;
    }
    if (access(path, R_OK) != 0 && errno == EACCES) {
        log_message("consens %s: this user may not read %s. A backup is readable "
                    "only by its owner: run this command with sudo",
                    command, path);
        return false;
    }
    return true;
}

/* Counts the users in the readable chunks. They all precede the TXNS record. */
static uint64_t count_users(struct snapshot_reader *reader)
{
    uint64_t count = 0;
    struct state_record record = {};
    for (uint64_t i = 0;
         reader->head.level >= LEVEL_USERS && i < reader->head.chunk_count; i++) {
        struct cs_view records = snapshot_reader_chunk(reader, i);
        while (state_record_take(&records, &record)) {
            if (record.type == KV_RECORD_TXNS) {
                return count;
            }
            if (record.type == KV_RECORD_LATER && kv_record_is_user(record.fields)) {
                count++;
            }
        }
    }
    return count;
}

static void
count_contents(struct snapshot_file *file, uint64_t *out_keys, uint64_t *out_users)
{
    struct snapshot_reader reader;
    if (snapshot_file_open(file, &reader, KV_RECORD_NEWEST) == WAL_OK) {
        *out_keys = series_count_keys(&reader);
        *out_users = count_users(&reader);
    }
    snapshot_reader_close(&reader);
}

/* Formats the file's mtime, which is the time of the backup unless a copy has reset it. */
static struct timestamp format_time(const char *path)
{
    struct stat status;
    return stat(path, &status) == 0 ? timestamp_format((uint64_t)status.st_mtime, 0)
                                    : (struct timestamp){};
}

struct summary {
    const struct snapshot_report *report;
    uint64_t healed; // damaged blocks that can be repaired
    uint64_t keys;
    uint64_t users;
    struct id_text cluster_id;
    struct timestamp written;
};

static void print_json(const struct summary *summary)
{
    const struct snapshot_report *report = summary->report;
    struct cs_buffer line = {};
    struct json json = json_open_line(&line);
    json_put_u64(&json, "revision", report->head.revision);
    json_put_u64(&json, "keys", summary->keys);
    json_put_u64(&json, "slot", report->head.slot);
    json_put_u64(&json, "bytes", report->head.file_bytes);
    json_put_text(&json, "cluster_id", summary->cluster_id.text);
    json_put_text(&json, "written", summary->written.text);
    json_put_u64(&json, "tokens", summary->users);
    json_put_u64(&json, "healed", summary->healed);
    json_put_u64(&json, "lost", report->lost_count);
    (void)json_print_line(&json);
}

static void print_text(const struct summary *summary)
{
    const struct snapshot_report *report = summary->report;
    struct error size = {};
    if (terminal_is(stdout)) {
        error_add(&size, " (%s)", terminal_bytes(report->head.file_bytes).text);
    }
    (void)printf("revision: %llu\n"
                 "keys: %llu\n"
                 "slot: %llu\n"
                 "bytes: %llu%s\n"
                 "cluster_id: %s\n"
                 "written: %s\n"
                 "tokens: %llu\n"
                 "damaged places that can be restored: %llu\n"
                 "damaged places that cannot: %llu\n",
                 (unsigned long long)report->head.revision,
                 (unsigned long long)summary->keys, (unsigned long long)report->head.slot,
                 (unsigned long long)report->head.file_bytes, size.text,
                 summary->cluster_id.text, summary->written.text,
                 (unsigned long long)summary->users, (unsigned long long)summary->healed,
                 (unsigned long long)report->lost_count);
}

static int verify_file(const char *path, bool is_json)
{
    struct snapshot_file file;
    struct snapshot_report report;
    snapshot_file_init(&file, path);
    struct progress_bar progress = progress_bar_of_stderr();
    snapshot_file_show(&file, &progress, "verifying");
    enum wal_status status = snapshot_file_verify(&file, KV_RECORD_NEWEST, &report);
    snapshot_file_show(&file, nullptr, nullptr);
    progress_bar_clear(&progress);
    struct summary summary = {.report = &report,
                              .healed = report.repaired_count + report.bad_spares};
    bool is_snapshot = status == WAL_OK || report.lost_count > 0;
    if (is_snapshot) {
        count_contents(&file, &summary.keys, &summary.users);
        summary.cluster_id = field_format_id(report.head.cluster_id);
        summary.written = format_time(path);
        (is_json ? print_json : print_text)(&summary);
        if (console_flush(CLI_OK) != CLI_OK) {
            return CLI_IO_ERROR;
        }
    }
    if (status != WAL_OK) {
        log_message("consens snapshot: %s", report.error);
        return status == WAL_UNUSABLE ? CLI_USAGE : CLI_DAMAGED;
    }
    return CLI_OK;
}

/* The settings' limits decide what fits, so the node that is to serve the file matters. */
static int verify_etcd_file(const struct given *given, const char *path)
{
    struct settings settings = {};
    struct error error = {};
    struct backup backup = {};
    struct progress_bar progress = progress_bar_of_stderr();
    const struct backup_source source = {.path = path,
                                         .settings = &settings,
                                         .accepts_database = given->accepts_database,
                                         .progress = &progress,
                                         .is_only_checked = true};
    int code = settings_load(&given->source, &settings, error.text, sizeof error.text);
    if (code == 0) {
        code = backup_read(&source, &backup, &error);
    }
    progress_bar_clear(&progress);
    int output = CLI_OK;
    if (backup.survey != nullptr) {
        (given->remote.is_json ? etcd_info_print_json
                               : etcd_info_print_text)(backup.survey);
        output = console_flush(CLI_OK);
    }
    if (code != 0) {
        log_message("consens snapshot: %s", error.text);
    }
    backup_fini(&backup);
    return output != CLI_OK ? output : code;
}

/* ---- restore ---- */

/* The upper bound depends on the backup, so the restore checks it. */
static bool read_jump(const char *text, struct beginning_order *order)
{
    order->has_jump = text != nullptr;
    if (order->has_jump && !text_parse_u64(view_of_text(text), &order->jump)) {
        char shown[TEXT_SHOWN_BYTES];
        text_show(view_of_text(text), shown);
        log_message(
            "consens snapshot: --bump-revision: \"%s\" is invalid: expected a whole "
            "number from 0 to %llu",
            shown, (unsigned long long)ORIGIN_REVISION_MAX);
        return false;
    }
    return true;
}

static void print_restored(const struct settings *settings, const struct restored *seed)
{
    terminal_say(stdout, "%s: revision %llu, %llu keys, origin %s, data in %s\n",
                 settings->nodes[settings->node_index].name,
                 (unsigned long long)seed->revision, (unsigned long long)seed->keys,
                 field_format_id(seed->origin).text, settings->data_directory);
    if (!origin_has_chosen_jump(seed->origin) && terminal_is(stdout)) {
        (void)puts("The revision rises above all earlier ones when the cluster forms");
    }
    if (settings->as_etcd.is_on) {
        terminal_say(
            stdout,
            "Restore the same file for each member that initial-cluster lists, then "
            "start them all\n");
    } else if (settings->node_count > 1) {
        terminal_say(stdout,
                     "Restore the same file for each of the %u nodes, then start them "
                     "all. They form a new cluster once all nodes with this origin have "
                     "connected\n",
                     settings->node_count);
    } else {
        terminal_say(
            stdout,
            "The settings list only this node, so it begins a cluster of one. Do "
            "not restore on other nodes: join them to it with empty directories\n");
    }
}

static int restore_file(const struct given *given, const char *path)
{
    struct settings settings = {};
    struct error error = {};
    struct backup backup = {};
    struct restored seed = {};
    struct progress_bar progress = progress_bar_of_stderr();
    struct beginning_order order = {.word = given->word, .wall_us = clock_wall_us()};
    const struct backup_source source = {.path = path,
                                         .settings = &settings,
                                         .accepts_database = given->accepts_database,
                                         .progress = &progress};
    if (!read_jump(given->jump, &order)) {
        return CLI_USAGE;
    }
    int code = offline_load(&given->source, given->data_dir, &settings, &error);
    if (code == 0) {
        code = backup_read(&source, &backup, &error);
    }

    if (code == 0) {
        code = restore_directory(&settings, &backup, &order, &progress, &seed, &error);
    }
    progress_bar_clear(&progress);
    if (code == 0) {
        print_restored(&settings, &seed);
        restored_users_print(backup.kv,
                             settings_has_root_token(&settings) ? RESTORED_AS_STORED
                                                                : RESTORED_NONE,
                             stdout);
    }
    if (backup.survey != nullptr && code == 0) {
        etcd_info_print_omissions(backup.survey, stdout);
    } else if (backup.survey != nullptr) {
        etcd_info_print_misfits(backup.survey, stderr);
    }
    if (code != 0) {
        log_message("consens snapshot: %s%s", error.text,
                    code == BACKUP_UNFIT ? ". Nothing was changed" : "");
    }
    backup_fini(&backup);
    return code;
}

/* ---- the command ---- */

static int convert_file(const struct cli_arguments *arguments)
{
    const struct cli_arguments backup = {.count = 1, .values = arguments->values};
    if (arguments->count != 2) {
        log_message("consens snapshot convert: it takes two files: consens snapshot "
                    "convert BACKUP FILE");
        return CLI_USAGE;
    }
    return check_file("snapshot convert", &backup)
               ? cli_convert_snapshot(arguments->values[0], arguments->values[1])
               : CLI_USAGE;
}

enum { SAVE = 1 << 0, VERIFY = 1 << 1, RESTORE = 1 << 2, CONVERT = 1 << 3 };

#define FIELD(name) CLI_FIELD(struct given, name)
const struct cli_option cli_snapshot_options[] = {
    {"endpoints", "LIST", FIELD(remote.target.endpoints), .subcommands = SAVE},
    {"config", "FILE", FIELD(remote.target.config),
     .subcommands = SAVE | VERIFY | RESTORE},
    {"node", "NAME", FIELD(source.node), .subcommands = RESTORE},
    {"data", "DIR", FIELD(source.data), .subcommands = RESTORE},
    {"data-dir", "DIR", FIELD(data_dir), .subcommands = RESTORE},
    {"word", "WORD", FIELD(word), .subcommands = RESTORE},
    {"bump-revision", "N", FIELD(jump), .subcommands = RESTORE},
    {"skip-hash-check", nullptr, FIELD(accepts_database),
     .subcommands = VERIFY | RESTORE},
    {"secret", "FILE", FIELD(source.secret), .subcommands = SAVE | VERIFY | RESTORE},
    {"http", "HOST:PORT", FIELD(source.http), .subcommands = RESTORE},
    {"local", nullptr, FIELD(remote.flags[OPTION_CONSISTENCY]), .subcommands = SAVE},
    {"keep", "N", FIELD(save.keep), .subcommands = SAVE},
    {"keep-days", "N", FIELD(save.keep_days), .subcommands = SAVE},
    {"keep-hours", "N", FIELD(save.keep_hours), .subcommands = SAVE},
    {"keep-nonempty", nullptr, FIELD(save.keeps_nonempty), .subcommands = SAVE},
    {"leave-space", nullptr, FIELD(save.leaves_space), .subcommands = SAVE},
    {"then", "COMMAND", FIELD(save.then), .subcommands = SAVE},
    {"timeout", "TIME", FIELD(remote.values[OPTION_TIMEOUT]), .subcommands = SAVE},
    {"json", nullptr, FIELD(remote.is_json), .subcommands = VERIFY},
    {"token-file", "FILE", FIELD(remote.target.token_file), .subcommands = SAVE},
    {"user", "NAME", FIELD(remote.target.user), .subcommands = SAVE},
    {"ca", "FILE", FIELD(remote.target.ca), .subcommands = SAVE},
    {"cacert", "FILE", FIELD(remote.target.tls.authority), .subcommands = SAVE},
    {"cert", "FILE", FIELD(remote.target.tls.certificate), .subcommands = SAVE},
    {"key", "FILE", FIELD(remote.target.tls.key), .subcommands = SAVE},
    {"insecure-skip-tls-verify", nullptr, FIELD(remote.target.tls.trusts_any),
     .subcommands = SAVE},
    {},
};

static int run(uint32_t subcommand, int argc, char **argv)
{
    struct settings_environment environment = {};
    struct given given = {.remote = {.command = argv[0]}, .word = ""};
    struct cli_arguments *arguments = &given.remote.arguments;
    struct cli_option options[OPTIONS_MAX + 1] = {};
    size_t count = 0;
    for (const struct cli_option *row = cli_snapshot_options; cli_is_row(row); row++) {
        if ((row->subcommands & subcommand) != 0) {
            options[count++] = *row;
        }
    }
    settings_source_from_environment(&environment, &given.source);
    int code = cli_parse(argc, argv, options, &given, nullptr, arguments);
    if (code != CLI_CONTINUE) {
        return code;
    }
    if (subcommand == SAVE) {
        given.remote.target.secret = given.source.secret;
        return cli_save_snapshot(&given.remote, &given.save);
    }
    if (subcommand == CONVERT) {
        return convert_file(arguments);
    }
    if (!check_file(subcommand == VERIFY ? "snapshot verify" : "snapshot restore",
                    arguments)) {
        return CLI_USAGE;
    }
    const char *path = arguments->values[0];
    struct error error;
    if (!backup_check_wrapping(path, &error)) {
        return console_fail("snapshot", CLI_DAMAGED, &error);
    }
    if (given.remote.target.config != nullptr) {
        given.source.file = given.remote.target.config;
    }
    given.source.has_etcd_data = backup_is_etcd(path);
    // Nothing listens, so no host name is needed.
    given.source.is_any_node = given.source.node != nullptr || subcommand == VERIFY;
    given.source.is_offline = true;
    if (subcommand == RESTORE) {
        return restore_file(&given, path);
    }
    return given.source.has_etcd_data ? verify_etcd_file(&given, path)
                                      : verify_file(path, given.remote.is_json);
}

int cli_run_snapshot(int argc, char **argv)
{
    // In the order of the bits.
    static const char *const NAMES[] = {"save", "verify", "restore", "convert"};
    enum { COUNT = sizeof NAMES / sizeof NAMES[0] };
    const char *name = argc > 1 ? cli_take_argument(&argc, argv, 1) : "";
    for (size_t i = 0; i < COUNT; i++) {
        if (strcmp(name, NAMES[i]) == 0) {
            return run(1u << i, argc, argv);
        }
    }
    if (strcmp(name, "--help") == 0 || strcmp(name, "-h") == 0) {
        return CLI_SHOW_HELP;
    }
    return cli_reject_subcommand(argv[0], name[0] == '-' ? "" : name, NAMES, COUNT);
}
