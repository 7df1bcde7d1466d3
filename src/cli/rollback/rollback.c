/*
 * rollback.c - `consens rollback` and `consens undo`. Both are clients of the operation undo, which
 * decides what happens to each key (engine/kv/undo/plan.h). They only name different revisions.
 */
#include "base/clock.h"
#include "base/log.h"
#include "base/text.h"
#include "cli/console.h"
#include "cli/keys/list.h"
#include "cli/remote/at.h"
#include "cli/remote/from.h"
#include "cli/remote/hints.h"
#include "cli/remote/local_time.h"
#include "cli/rollback/pages.h"
#include "cli/terminal/terminal.h"

#include <inttypes.h>

const struct cli_option cli_undo_options[] = {ROLLBACK_OPTIONS, {}};
const struct cli_option cli_rollback_options[] = {
    {"from", "BACKUP", CLI_FIELD(struct remote, backup),
     .help = "go back to a backup, or to a snapshot of etcd.\n"
             "In a directory: the newest backup, or the last one\n"
             "before --at and --revision. A file must have that revision"},
    ROLLBACK_OPTIONS,
    {},
};

struct rollback {
    struct remote remote; // its argument is the prefix, and it names no state
    struct undo_pages pages;
    struct rollback_report report;
    struct hint confirmation; // this command, with a state that cannot move
    bool is_emptying;         // the wanted state has no keys in the range
};

/* ---- running ---- */

/* CI systems set this variable, and many of them record a job through a terminal. */
static bool is_watched(void)
{
    return terminal_is(stdout) &&
           environment_read("CI", (char[ENVIRONMENT_TEXT_BYTES]){}) == nullptr;
}

/* Connects. Returns the exit code; call finish() in any case. */
static int begin(struct rollback *rollback, const struct remote *given, char **prefix)
{
    rollback->report = (struct rollback_report){
        .remote = given,
        .shows_values = rollback_options_of(given)->shows_values || is_watched(),
        .lists_writes = !rollback_options_of(given)->is_confirmed};
    rollback->confirmation.fence = given->values[OPTION_FENCE];
    return undo_pages_open(&rollback->pages, &rollback->remote, given, prefix);
}

static void report_page(void *report, const struct undo_page *page)
{
    rollback_report_page(report, page);
}

/* Advises on a failed request for a page. */
static void explain_failure(const struct rollback *rollback)
{
    const struct undo_pages *pages = &rollback->pages;
    const struct remote *remote = &rollback->remote;
    if (pages->last_code == CONSENS_CHANGES_LOST) {
        log_message("consens %s: on a machine with the backups, this shows a rollback "
                    "to the last one before that change, which also reverts all later "
                    "writes:",
                    remote->command);
        hints_print(remote, (struct hint){.backup = HINTS_BACKUP_DIRECTORY,
                                          .time_s = clock_wall_us() / 1000000,
                                          .revision = pages->undoing.back_to});
    }
}

/*
 * Demands --force for what the wrong backup or revision would cause, and for what cannot be taken
 * back. Returns the exit code.
 */
static int check_extent(struct rollback *rollback)
{
    const struct remote *remote = &rollback->remote;
    const struct undo_page *whole = &rollback->pages.whole;
    const bool is_final = whole->replaced_bytes > whole->room_bytes;
    rollback->confirmation.is_forced = is_final || rollback->is_emptying;
    if (remote->is_forced || !rollback->confirmation.is_forced) {
        return CLI_OK;
    }
    log_message("consens %s: %s, so --yes also needs --force", remote->command,
                is_final ? "the history cannot hold the values that this replaces or "
                           "deletes. Only a backup could bring them back"
                         : "that state has no keys with this prefix");
    return !rollback_options_of(remote)->is_confirmed ? CLI_OK
           : is_final                                 ? CLI_CONFLICT
                                                      : CLI_USAGE;
}

static void print_command(const struct rollback *rollback, const char *purpose)
{
    struct hint hint = rollback->confirmation;
    hint.has_as_of = hint.is_confirmed = true;
    hint.as_of = rollback->pages.undoing.as_of;
    log_message("consens %s: %s", rollback->remote.command, purpose);
    hints_print(&rollback->remote, hint);
}

static int preview(struct rollback *rollback)
{
    rollback_report_totals(&rollback->report, 0, rollback->pages.undoing.as_of);
    const int code = console_flush(CLI_OK);
    if (code == CLI_OK && rollback_report_writes(&rollback->report) > 0) {
        (void)check_extent(rollback);
        print_command(rollback, "to write this:");
    }
    return code;
}

/* CLI_CONFLICT: the written state is not exactly the wanted one. */
static int write_all(struct rollback *rollback)
{
    struct undo_pages *pages = &rollback->pages;
    const struct remote *remote = &rollback->remote;
    if (pages->whole.has_more) {
        print_command(rollback, "this takes several transactions. If it is interrupted, "
                                "continue with:");
    }
    const int code = undo_pages_write(pages, &rollback->report);
    console_clear_progress();
    if (code == CLI_OK) {
        rollback_report_totals(&rollback->report, pages->last_written,
                               pages->undoing.as_of);
    }
    const int flushed = console_flush(code);
    if (code == CLI_OK) {
        undo_pages_print_way_back(pages);
    } else if (code != CLI_UNKNOWN && pages->txn_count == 0) {
        log_message("consens %s: nothing was written", remote->command);
    } else if (pages->last_code == CONSENS_CHANGES_LOST) {
        explain_failure(rollback);
    } else if (cluster_query_is_replaced(remote, pages->cluster)) {
        log_message(
            "consens %s: the cluster was replaced or restored, so this command "
            "cannot be continued. Check the nodes, and begin again with a preview",
            remote->command);
    } else {
        print_command(rollback, "some keys may have been written. To continue:");
    }
    return flushed == CLI_OK && rollback->report.counts[UNDO_SKIP_CHANGED] > 0
               ? CLI_CONFLICT
               : flushed;
}

/* The wrong backup or revision must not empty the prefix. */
static bool is_emptying(struct rollback *rollback)
{
    const struct undo_pages *pages = &rollback->pages;
    const struct key_range range = undo_pages_range(pages);
    if (pages->revision > 0 || pages->whole.added_bytes > 0 ||
        pages->whole.removed_bytes == 0) {
        return false;
    }
    // It only deletes, so the keys that it spares are the wanted ones.
    consens_request_t *list = consens_request_list(range.key.data, range.key.bytes);
    (void)remote_set_options(&rollback->remote, list);
    consens_request_set_limit(list, 1);
    consens_request_set_keys_only(list);
    consens_request_set_revision(list, pages->undoing.back_to);
    consens_future_t *future = remote_send(
        pages->planner != nullptr ? pages->planner : pages->query.client, list);
    const bool is_empty = consens_future_get(future)->item_count == 0;
    consens_future_destroy(&future);
    return is_empty;
}

/* A mistyped prefix looks like one that needs no change. */
static void explain_no_change(const struct rollback *rollback)
{
    const struct rollback_report *report = &rollback->report;
    const uint64_t key_count =
        rollback_report_writes(report) + report->counts[UNDO_SKIP_CHANGED];
    if (key_count == 0 && !rollback->remote.is_json &&
        undo_pages_range(&rollback->pages).key.bytes > 0) {
        log_message("consens %s: no key with this prefix needs a change. If you expected "
                    "one, check the prefix and the revision",
                    rollback->remote.command);
    }
}

/* Shows or writes the changes, unless `code` is an error. Returns the exit code. */
static int finish(struct rollback *rollback, int code)
{
    struct undo_pages *pages = &rollback->pages;
    const bool is_confirmed = rollback_options_of(&rollback->remote)->is_confirmed;
    if (code == CLI_OK) {
        code = undo_pages_preview(pages, is_confirmed ? nullptr : report_page,
                                  &rollback->report);
        explain_failure(rollback);
    }
    if (code == CLI_OK && pages->backup.kv == nullptr) {
        pages->cluster = cluster_query_identify(pages->query.client);
        rollback->is_emptying = is_emptying(rollback);
    }
    if (code == CLI_OK && is_confirmed) {
        code = check_extent(rollback);
        code = code == CLI_OK ? write_all(rollback) : code;
    } else if (code == CLI_OK) {
        code = preview(rollback);
    }
    if (code == CLI_OK) {
        explain_no_change(rollback);
    }
    undo_pages_fini(pages);
    return code;
}

/* ---- the commands ---- */

/* The file may be replaced after a preview, so the confirmation also names its revision. */
static int load_backup(struct rollback *rollback, const char *path, uint64_t *revision)
{
    struct undo_pages *pages = &rollback->pages;
    const int code = list_load_backup(rollback->remote.command, path, &pages->backup);
    if (code != CLI_OK) {
        return code;
    }
    const uint64_t found = kv_revision(pages->backup.kv);
    if (*revision != 0 && *revision != found) {
        log_message("consens rollback: this backup has revision %" PRIu64 ", not %" PRIu64
                    ", so nothing was written. Preview it without --revision",
                    found, *revision);
        return CLI_USAGE;
    }
    struct cs_buffer part = {};
    *revision = found;
    rollback->confirmation.backup = path;
    pages->cluster = cluster_query_identify(pages->query.client);
    rollback->is_emptying =
        backup_part_pack(&part, &pages->backup, 0, undo_pages_range(pages),
                         view_of(nullptr, 0)) == 0;
    buffer_fini(&part);
    return CLI_OK;
}

static int resolve_time(struct rollback *rollback, const char *at, uint64_t *out_revision)
{
    uint64_t time_s = clock_wall_us() / 1000000;
    const int code = at_resolve(&rollback->remote, at, out_revision);
    if (code == CLI_NOT_APPLIED &&
        local_time_parse(at, time_s, &time_s, &(struct error){})) {
        hints_explain_backups(&rollback->remote, time_s);
    }
    return code;
}

int cli_run_rollback(struct remote *remote)
{
    const struct value_rule rule = {.type = VALUE_COUNT, .min = 1, .max = INT64_MAX};
    uint64_t revision = 0;
    int code = cli_require_argument(remote->command, &remote->arguments, "prefix")
                   ? from_apply(remote)
                   : CLI_USAGE;
    if (code != CLI_OK) {
        return code;
    }
    if (!remote_read_number(remote, OPTION_REVISION, rule, &revision)) {
        return CLI_USAGE;
    }
    const char *at = remote->values[OPTION_AT];
    if ((at != nullptr) == (revision > 0 || remote->backup != nullptr)) {
        log_message("consens rollback: pass one of --at TIME, --revision N and "
                    "--from BACKUP. Only a directory of backups takes a time");
        return CLI_USAGE;
    }
    struct rollback rollback = {};
    code = begin(&rollback, remote, remote->arguments.values);
    if (code == CLI_OK && remote->backup != nullptr) {
        code = load_backup(&rollback, remote->backup, &revision);
    } else if (code == CLI_OK && at != nullptr) {
        code = resolve_time(&rollback, at, &revision);
    }
    rollback.pages.undoing.has_back_to = remote->backup == nullptr;
    rollback.pages.undoing.back_to = remote->backup == nullptr ? revision : 0;
    rollback.confirmation.revision = revision;
    return finish(&rollback, code);
}

/* REVISION, or FIRST-LAST. */
static bool parse_revisions(const char *argument, uint64_t *out_first, uint64_t *out_last)
{
    const bool is_span = strchr(argument, '-') != nullptr;
    struct cs_view text = view_of_text(argument);
    struct cs_view first = {};
    return text_take_part(&text, '-', &first) && text_parse_u64(first, out_first) &&
           text_parse_u64(is_span ? text : first, out_last) && *out_first > 0 &&
           *out_first <= *out_last;
}

int cli_run_undo(struct remote *remote)
{
    const struct cli_arguments *arguments = &remote->arguments;
    char *prefix = arguments->count > 1 ? arguments->values[1] : (char[]){""};
    struct rollback rollback = {};
    struct hint *hint = &rollback.confirmation;
    if (arguments->count == 0 || arguments->count > 2 ||
        !parse_revisions(arguments->values[0], &hint->undone, &hint->last_undone)) {
        log_message("consens undo: expected the revision of a write, or FIRST-LAST for "
                    "several, and at most one prefix: consens undo 5208 app/. It takes "
                    "no directory");
        return CLI_USAGE;
    }
    // Without a prefix, the revision says which keys are meant.
    remote->flags[OPTION_ALL] |=
        arguments->count == 1 && remote->values[OPTION_END] == nullptr;
    rollback.pages.revision = hint->last_undone;
    rollback.pages.undoing =
        (struct undoing){.has_back_to = true, .back_to = hint->undone - 1};
    return finish(&rollback, begin(&rollback, remote, &prefix));
}
