/*
 * rollback.c - `consens rollback` and `consens undo`. Both compare two exports (states.h), and give
 * each key that differs its wanted state, unless it has changed since the other one (reverts.h).
 *
 *              wanted                      before
 *   rollback   a revision or a backup      the start of the command
 *   undo N     revision N - 1              revision N
 *   undo DIR   what that command replaced  what it wrote
 */
#include "base/clock.h"
#include "base/escape.h"
#include "base/json.h"
#include "base/log.h"
#include "base/plural.h"
#include "cli/console.h"
#include "cli/remote/at.h"
#include "cli/remote/canvass.h"
#include "cli/remote/from.h"
#include "cli/remote/hints.h"
#include "cli/remote/local_time.h"
#include "cli/rollback/diff.h"
#include "cli/rollback/reverts.h"
#include "cli/rollback/states.h"
#include "cli/terminal/terminal.h"
#include "client/request.h"

#include <sys/stat.h>

// clang-format off
#define YES_OPTION                                                                       \
    {"yes", NULL, CLI_FIELD(struct remote, rollback.is_confirmed),                       \
     .help = "write the changes instead of showing them"}
// clang-format on

const struct cli_option cli_undo_options[] = {YES_OPTION, {0}};
const struct cli_option cli_rollback_options[] = {
    {"from", "BACKUP", CLI_FIELD(struct remote, backup),
     .help = "go back to a backup, or to a snapshot of etcd.\n"
             "In a directory: the newest backup, or the last one\n"
             "before --at and --revision"},
    {"resume", "DIR", CLI_FIELD(struct remote, rollback.resume),
     .help = "continue an interrupted rollback or undo"},
    YES_OPTION,
    {"force", NULL, CLI_FIELD(struct remote, rollback.is_forced),
     .help = "allow the empty prefix, or a state without keys"},
    {0},
};

static const struct {
    const char *word;
    enum tone tone;
    const char *reason; // of a skip, for programs
    const char *text;   // and for people
} ACTIONS[REVERT_ACTIONS] = {
    [REVERT_CREATE] = {.word = "create", .tone = TONE_GOOD},
    [REVERT_UPDATE] = {.word = "update", .tone = TONE_BOLD},
    [REVERT_DELETE] = {.word = "delete", .tone = TONE_BAD},
    [REVERT_SKIP_CHANGED] = {"skip", TONE_WARNING, "changed", "it has changed since"},
    [REVERT_SKIP_EXPIRING] = {"skip", TONE_WARNING, "expiring",
                              "it has or had a TTL, an owner or a lease"},
    [REVERT_SKIP_OWNING] = {"skip", TONE_WARNING, "owning", "it owns other keys"},
};

enum { PREVIEW_BYTES = 24 * 1024 }; // of changed lines, for each of the three actions

// A preview takes one pass. Writing takes two, so that it needs no more space than its result.
enum pass { PASS_ALL, PASS_FREEING, PASS_GROWING };

struct rollback {
    struct remote remote; // its argument is the prefix, and it names no state
    struct states states;
    struct reverts reverts;
    struct hint confirmation; // this command, with a state that cannot move
    enum pass pass;
    size_t shown_bytes[REVERT_SKIP_CHANGED];
    uint64_t unshown_count;                             // values beyond PREVIEW_BYTES
    uint64_t compared_count;                            // keys of the two states
    unsigned long long counts[REVERT_SKIP_CHANGED + 1]; // the last: all skips
};

/* ---- output ---- */

static void
add_action(struct cs_buffer *out, const struct revert *revert, const char *key)
{
    const struct cs_view word = view_of_text(ACTIONS[revert->action].word);
    terminal_paint(out, ACTIONS[revert->action].tone, word);
    text_format(out, "%*s %s:", (int)(strlen("create") - word.bytes), "", key);
}

/*
 * Prints a change in one line. If that cannot show the values exactly, their changed lines replace
 * it on a terminal, and otherwise go to stderr, because scripts read stdout.
 */
static void
print_change(struct rollback *rollback, const char *key, const struct revert *revert)
{
    const struct cs_view current = view_of_buffer(&revert->current);
    const struct cs_view wanted = revert->write->base.command.op.value;
    FILE *stream = terminal_is(stdout) ? stdout : stderr;
    struct cs_buffer lines = {0};
    struct cs_buffer out = {0};
    char from[TEXT_SHOWN_BYTES];
    char to[TEXT_SHOWN_BYTES];
    text_show(current, from);
    text_show(wanted, to);
    const bool is_hidden = !view_is_text(current, from) || !view_is_text(wanted, to);
    const bool has_lines =
        is_hidden && rollback->shown_bytes[revert->action] < PREVIEW_BYTES;
    if (!has_lines || stream != stdout) {
        add_action(&out, revert, key);
        text_append(&out, " \"");
        terminal_paint(&out, TONE_BAD, view_of_text(from));
        text_append(&out, revert->action == REVERT_UPDATE ? "\" -> \"" : "");
        terminal_paint(&out, TONE_GOOD, view_of_text(to));
        text_append(&out, "\"\n");
        console_print(&out);
    }
    if (has_lines) {
        diff_append(&lines, current, wanted);
        add_action(&out, revert, key);
        for (struct cs_view line, rest = view_of_buffer(&lines);
             text_take_part(&rest, '\n', &line);) {
            text_append(&out, "\n");
            terminal_paint(&out,
                           line.data[2] == '-'   ? TONE_BAD
                           : line.data[2] == '+' ? TONE_GOOD
                                                 : TONE_PLAIN,
                           line);
        }
        (void)fflush(stdout);
        (void)fprintf(stream, "%.*s\n", (int)out.bytes, (const char *)out.data);
        buffer_fini(&out);
    }
    rollback->shown_bytes[revert->action] += has_lines ? strlen(key) + lines.bytes : 0;
    rollback->unshown_count += is_hidden && !has_lines;
    buffer_fini(&lines);
}

/*
 * Counts the key and prints its line. With --yes only skipped keys, which need attention, get one.
 */
static void
report_key(struct rollback *rollback, struct cs_view key, const struct revert *revert)
{
    const bool is_skipped = revert->action >= REVERT_SKIP_CHANGED;
    struct cs_buffer line = {0};
    rollback->counts[is_skipped ? REVERT_SKIP_CHANGED : revert->action]++;
    if (rollback->remote.rollback.is_confirmed && !is_skipped) {
        return;
    }
    console_clear_progress();
    if (rollback->remote.is_json) {
        struct json json = json_open_line(&line);
        json_put_text(&json, "action", ACTIONS[revert->action].word);
        json_put_bytes(&json, "key", key);
        json_put_text(&json, "reason", ACTIONS[revert->action].reason);
        if (!is_skipped && revert->action != REVERT_CREATE) {
            json_put_bytes(&json, "current", view_of_buffer(&revert->current));
        }
        if (!is_skipped && revert->action != REVERT_DELETE) {
            json_put_bytes(&json, "wanted", revert->write->base.command.op.value);
        }
        (void)json_print_line(&json);
        return;
    }
    escape_append(&line, key);
    buffer_append(&line, "", 1);
    if (is_skipped) {
        struct cs_buffer out = {0};
        add_action(&out, revert, (const char *)line.data);
        text_format(&out, " %s\n", ACTIONS[revert->action].text);
        console_print(&out);
    } else {
        print_change(rollback, (const char *)line.data, revert);
    }
    buffer_fini(&line);
}

static void print_totals(const struct rollback *rollback)
{
    const unsigned long long *counts = rollback->counts;
    const bool is_confirmed = rollback->remote.rollback.is_confirmed;
    if (rollback->remote.is_json) {
        struct cs_buffer line = {0};
        struct json json = json_open_line(&line);
        json_put_bool(&json, "written", is_confirmed);
        for (int action = 0; action <= REVERT_SKIP_CHANGED; action++) {
            json_put_u64(&json, ACTIONS[action].word, counts[action]);
        }
        json_put_u64(&json, "revision", rollback->reverts.revision);
        (void)json_print_line(&json);
    } else {
        (void)printf(
            is_confirmed
                ? "%llu created, %llu updated, %llu deleted, %llu skipped\n"
                : "%llu to create, %llu to update, %llu to delete, %llu to skip.",
            counts[REVERT_CREATE], counts[REVERT_UPDATE], counts[REVERT_DELETE],
            counts[REVERT_SKIP_CHANGED]);
        if (!is_confirmed) {
            (void)printf("%cNothing is written without --yes\n",
                         terminal_is(stdout) ? '\n' : ' ');
        }
    }
}

static void print_resume(const struct rollback *rollback)
{
    hints_print(&rollback->remote, (struct hint){.resume = rollback->states.directory,
                                                 .fence = rollback->reverts.fence,
                                                 .is_confirmed = true});
}

static void print_confirmation(const struct rollback *rollback)
{
    const struct remote *remote = &rollback->remote;
    const unsigned long long *counts = rollback->counts;
    if (rollback->unshown_count > 0) {
        log_message(
            "consens %s: the lines of %s are not shown. Use a longer prefix, or --json",
            remote->command, plural_of(rollback->unshown_count, "more value").text);
    }
    if (counts[REVERT_CREATE] + counts[REVERT_UPDATE] + counts[REVERT_DELETE] > 0) {
        log_message("consens %s: to write this:", remote->command);
        hints_print(remote, rollback->confirmation);
    }
}

/*
 * Prints the totals, and the command that may follow. Returns the exit code, which is
 * CLI_CONFLICT if the written state is not exactly the wanted one.
 */
static int conclude(const struct rollback *rollback, int code)
{
    const struct remote *remote = &rollback->remote;
    const bool is_saved = rollback->states.progress != NULL;
    console_clear_progress();
    if (code == CLI_OK) {
        print_totals(rollback);
    }
    const int flushed = console_flush(code);
    if (!remote->rollback.is_confirmed) {
        if (flushed == CLI_OK) {
            print_confirmation(rollback);
        }
        return flushed;
    }
    if (code != CLI_OK && is_saved && states_is_cluster_replaced(&rollback->states)) {
        log_message("consens %s: the cluster was replaced or restored, so this command "
                    "cannot be resumed. Check the nodes, and begin again with a preview",
                    remote->command);
    } else if (code != CLI_OK && is_saved) {
        log_message("consens %s: some keys may have been written. To continue:",
                    remote->command);
        print_resume(rollback);
    } else if (code != CLI_OK) {
        log_message("consens %s: %s", remote->command,
                    code == CLI_UNKNOWN
                        ? "all changes were written, or none. Without --yes, the "
                          "command shows what still differs"
                        : "nothing was written");
    } else if (is_saved || rollback->reverts.revision > 0) {
        log_message("consens %s: to take this back:", remote->command);
        hints_print(remote,
                    (struct hint){.undone = is_saved ? 0 : rollback->reverts.revision,
                                  .saved = is_saved ? rollback->states.directory : NULL,
                                  .is_confirmed = true});
    }
    const bool is_exact =
        rollback->counts[REVERT_SKIP_CHANGED] == 0 && !rollback->reverts.has_cascaded;
    return flushed == CLI_OK && !is_exact ? CLI_CONFLICT : flushed;
}

/* ---- the comparison ---- */

/* Compares two states of one key, apart from their revisions. A missing key has an empty name. */
static bool is_same(const struct import_key *left, const struct import_key *right)
{
    return left->key.bytes == right->key.bytes && left->ttl_ms == right->ttl_ms &&
           left->lease == right->lease && view_compare(left->owner, right->owner) == 0 &&
           view_compare(left->value, right->value) == 0;
}

/*
 * Such a key, like a lock, belongs to a running client, so it is neither revived nor overwritten.
 */
static bool is_expiring(const struct import_key *key)
{
    return key->ttl_ms > 0 || key->owner.bytes > 0 || key->lease != 0;
}

/*
 * Saves both states to disk before the first of several transactions. These may push the states out
 * of the node's history, and an interrupted command could then not be resumed.
 */
static int maybe_save(struct rollback *rollback)
{
    if (!rollback->remote.rollback.is_confirmed || rollback->states.progress != NULL) {
        return CLI_OK;
    }
    int code = states_save(&rollback->states);
    if (code == CLI_OK) {
        console_clear_progress();
        log_message("consens %s: this takes several transactions. If it is interrupted, "
                    "continue with:",
                    rollback->remote.command);
        print_resume(rollback);
    }
    return code;
}

/* Records each item's write for `undo DIR`; one that is still to come is in doubt. */
static int note_writes(struct rollback *rollback, uint64_t done_count)
{
    for (uint32_t i = 0; i < rollback->reverts.count; i++) {
        const struct revert *item = &rollback->reverts.items[i];
        const bool is_due = item->written == 0 && item->action < REVERT_SKIP_CHANGED;
        states_note_write(&rollback->states, item->index,
                          is_due ? STATES_IN_DOUBT : item->written);
    }
    return states_note_progress(&rollback->states, done_count);
}

/*
 * The quota ignores the space that a transaction frees, so a full store gets those writes alone
 * first. A command of one transaction stays atomic if it adds data, since the rest might not fit.
 */
static int write_changes(struct rollback *rollback)
{
    struct reverts *reverts = &rollback->reverts;
    reverts->may_split = rollback->states.progress != NULL || reverts->growth_bytes <= 0;
    int code = note_writes(rollback, 0);
    code = code == CLI_OK ? reverts_write(reverts) : code;
    if (code == CLI_CONTINUE) {
        reverts->may_split = false;
        code = maybe_save(rollback);
        code = code == CLI_OK ? note_writes(rollback, 0) : code;
        reverts->only_frees = true;
        code = code == CLI_OK ? reverts_write(reverts) : code;
        reverts->only_frees = false;
        code = code == CLI_OK ? reverts_write(reverts) : code;
    }
    if (code == CLI_OK && rollback->states.progress == NULL && reverts->revision > 0 &&
        !hints_can_undo(&rollback->remote, reverts->client, reverts->revision)) {
        (void)states_save(&rollback->states); // the only copy of the replaced values
    }
    const uint64_t done_count =
        rollback->pass == PASS_GROWING ? rollback->compared_count : 0;
    return code == CLI_OK ? note_writes(rollback, done_count) : code;
}

/* Writes or shows the collected changes. Returns the exit code. */
static int flush(struct rollback *rollback)
{
    struct reverts *reverts = &rollback->reverts;
    const bool is_confirmed = rollback->remote.rollback.is_confirmed;
    int code = is_confirmed ? write_changes(rollback) : reverts_skip_owners(reverts);
    for (uint32_t i = 0; i < reverts->count && code == CLI_OK; i++) {
        report_key(rollback, reverts->items[i].write->base.command.op.key,
                   &reverts->items[i]);
    }
    reverts_clear(reverts);
    return code;
}

/*
 * Decides whether one key is left alone, skipped or reverted. A write that another client has made
 * since the state `before` is never overwritten. Returns the exit code.
 */
static int compare_key(struct rollback *rollback, const struct import_key *keys)
{
    const struct import_key *wanted = &keys[STATE_WANTED];
    const struct import_key *before = &keys[STATE_BEFORE];
    const struct import_key *now = &keys[STATE_NOW];
    const struct cs_view key = wanted->key.bytes > 0 ? wanted->key : before->key;
    // An earlier run has created the key. No revision shows that it was deleted again.
    const bool is_gone =
        now->key.bytes == 0 && rollback->compared_count < rollback->states.done_count;
    const bool has_changed = is_gone || !is_same(now, before) ||
                             (before->revision != 0 && now->revision != before->revision);
    const bool expires = is_expiring(wanted) || is_expiring(now);
    const bool is_early = expires || has_changed || reverts_growth(wanted, now) < 0;
    int code = CLI_OK;
    if (is_same(wanted, before) || is_same(wanted, now) ||
        rollback->pass == (is_early ? PASS_GROWING : PASS_FREEING)) {
        return CLI_OK;
    }
    if (expires) {
        report_key(rollback, key, &(struct revert){.action = REVERT_SKIP_EXPIRING});
    } else if (has_changed) {
        report_key(rollback, key, &(struct revert){.action = REVERT_SKIP_CHANGED});
    } else if (!reverts_add(&rollback->reverts, wanted, now, rollback->compared_count)) {
        code = maybe_save(rollback);
        code = code == CLI_OK ? flush(rollback) : code;
        (void)reverts_add(&rollback->reverts, wanted, now, rollback->compared_count);
    }
    return code;
}

static int run_pass(struct rollback *rollback, enum pass pass)
{
    rollback->pass = pass;
    rollback->compared_count = 0;
    states_rewind(&rollback->states);
    struct import_key keys[STATE_COUNT];
    int code = CLI_OK;
    while ((code = states_take(&rollback->states, keys)) == CLI_CONTINUE &&
           (code = compare_key(rollback, keys)) == CLI_OK) {
        rollback->compared_count +=
            keys[STATE_WANTED].key.bytes + keys[STATE_BEFORE].key.bytes > 0;
        console_show_progress(rollback->compared_count,
                              states_percent_taken(&rollback->states));
    }
    return code;
}

static int compare(struct rollback *rollback)
{
    const bool is_confirmed = rollback->remote.rollback.is_confirmed;
    int code = run_pass(rollback, is_confirmed ? PASS_FREEING : PASS_ALL);
    code = code == CLI_OK && is_confirmed ? run_pass(rollback, PASS_GROWING) : code;
    return code == CLI_OK ? flush(rollback) : code;
}

/* ---- the commands ---- */

/*
 * Finds a node that can read the keys at this revision (0: now), as --at does, so that the command
 * which confirms a time works too. The export has a client of its own, so it must be told that
 * node even if the first answer suffices. Returns the exit code.
 */
static int check_revision(struct rollback *rollback, uint64_t revision)
{
    struct remote *remote = &rollback->remote;
    struct canvass canvass = {0};
    consens_request_t *list = hints_request_revision(remote, revision);
    consens_future_t *future = consens_send(rollback->reverts.client, list);
    const bool lacks_node = revision > 0 && remote->preferred.name[0] == '\0';
    if ((consens_future_get(future)->code == CONSENS_CHANGES_LOST || lacks_node) &&
        canvass_open(remote, &canvass) == CLI_OK) {
        (void)canvass_ask(&canvass, list, canvass_is_readable, &future,
                          &remote->preferred);
    }
    const struct consens_answer *answer = consens_future_get(future);
    int code = remote_check(remote, answer);
    if (answer->code == CONSENS_CHANGES_LOST) {
        log_message("consens %s: on a machine with the backups, this shows a rollback "
                    "to the last one before that change, which also reverts all later "
                    "writes:",
                    remote->command);
        hints_print(remote, (struct hint){.backup = HINTS_BACKUP_DIRECTORY,
                                          .time_s = clock_wall_us() / 1000000,
                                          .revision = revision});
    }
    consens_future_destroy(&future);
    consens_request_destroy(&list);
    canvass_close(&canvass);
    return code;
}

/* Connects. Returns the exit code; call finish() in any case. */
static int begin(struct rollback *rollback, const struct remote *given, char **prefix)
{
    struct remote *remote = &rollback->remote;
    *remote = (struct remote){.command = given->command,
                              .target = given->target,
                              .is_json = given->is_json,
                              .values[OPTION_END] = given->values[OPTION_END],
                              .values[OPTION_TIMEOUT] = given->values[OPTION_TIMEOUT],
                              .rollback = given->rollback,
                              .arguments = {1, prefix}};
    rollback->states.remote = rollback->reverts.remote = remote;
    rollback->reverts.fence = given->values[OPTION_FENCE];
    rollback->confirmation = (struct hint){.backup = given->backup,
                                           .resume = given->rollback.resume,
                                           .fence = rollback->reverts.fence,
                                           .is_confirmed = true};
    consens_request_t *txn = consens_request_txn();
    const bool is_valid = remote_set_options(given, txn);
    consens_request_destroy(&txn);
    if (!is_valid) {
        return CLI_USAGE;
    }
    int code = remote_connect(remote, &rollback->reverts.client);
    code = code == CLI_OK ? check_revision(rollback, 0) : code;
    rollback->states.cluster =
        code == CLI_OK ? canvass_identify(rollback->reverts.client) : 0;
    if (rollback->reverts.client == NULL || code == CLI_NOT_APPLIED) {
        log_message(
            "consens %s: this command uses the native client port. A node that was "
            "started as etcd has one only with CONSENS_CLIENT=tcp://HOST:PORT",
            remote->command);
    }
    return code;
}

/* Compares the states, unless `code` is an error. Returns the exit code. */
static int finish(struct rollback *rollback, int code)
{
    code = code == CLI_OK ? conclude(rollback, compare(rollback)) : code;
    reverts_clear(&rollback->reverts);
    consens_client_destroy(&rollback->reverts.client);
    states_fini(&rollback->states);
    return code;
}

/*
 * Demands --force for an empty prefix or an empty wanted state: an unset shell variable or the
 * wrong backup must not empty the store. Returns the exit code.
 */
static int check_extent(struct rollback *rollback)
{
    const struct remote *remote = &rollback->remote;
    const bool is_empty = rollback->states.readers[STATE_WANTED].input.file_bytes == 0;
    rollback->confirmation.is_forced = is_empty || remote->arguments.values[0][0] == '\0';
    if (remote->rollback.is_forced || !rollback->confirmation.is_forced) {
        return CLI_OK;
    }
    log_message("consens rollback: %s, so --yes also needs --force",
                is_empty ? "that state has no keys with this prefix"
                         : "the empty prefix matches the whole store");
    return remote->rollback.is_confirmed ? CLI_USAGE : CLI_OK;
}

/*
 * Exports the current state before the wanted one, so that writes during the second export count as
 * concurrent, and are kept.
 */
static int
export_both(struct rollback *rollback, const struct remote *given, uint64_t revision)
{
    struct states *states = &rollback->states;
    const char *at = given->values[OPTION_AT];
    uint64_t time_s = clock_wall_us() / 1000000;
    int code = at != NULL ? at_resolve(&rollback->remote, at, &revision) : CLI_OK;
    if (at != NULL && code == CLI_NOT_APPLIED &&
        local_time_parse(at, time_s, &time_s, &(struct error){0})) {
        hints_explain_backups(&rollback->remote, time_s);
    }
    rollback->confirmation.revision = revision;
    code = code == CLI_OK ? check_revision(rollback, revision) : code;
    code = code == CLI_OK ? states_export(states, STATE_BEFORE, NULL) : code;
    if (code == CLI_OK) {
        code = given->backup != NULL ? states_export(states, STATE_WANTED, given->backup)
                                     : states_export_past(states, STATE_WANTED, revision);
    }
    return code == CLI_OK ? check_extent(rollback) : code;
}

int cli_run_rollback(struct remote *remote)
{
    const struct value_rule rule = {.type = VALUE_COUNT, .min = 1, .max = INT64_MAX};
    const char *directory = remote->rollback.resume;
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
    if ((remote->values[OPTION_AT] != NULL) + (revision > 0) + (remote->backup != NULL) +
            (directory != NULL) !=
        1) {
        log_message("consens rollback: pass exactly one of --at TIME, --revision N, "
                    "--from BACKUP and --resume DIR. Only a directory of backups takes "
                    "a time or a revision");
        return CLI_USAGE;
    }
    struct rollback rollback = {0};
    code = begin(&rollback, remote, remote->arguments.values);
    if (code == CLI_OK && directory != NULL) {
        code = states_load(&rollback.states, directory);
        code = code == CLI_OK ? states_export(&rollback.states, STATE_NOW, NULL) : code;
    } else if (code == CLI_OK) {
        code = export_both(&rollback, remote, revision);
    }
    return finish(&rollback, code);
}

static int export_write(struct rollback *rollback, uint64_t revision)
{
    struct states *states = &rollback->states;
    int code = check_revision(rollback, revision - 1);
    code = code == CLI_OK ? check_revision(rollback, revision) : code;
    code = code == CLI_OK ? states_export_past(states, STATE_WANTED, revision - 1) : code;
    return code == CLI_OK ? states_export_past(states, STATE_BEFORE, revision) : code;
}

int cli_run_undo(struct remote *remote)
{
    const struct cli_arguments *arguments = &remote->arguments;
    char *prefix = arguments->count > 1 ? arguments->values[1] : (char[]){""};
    uint64_t revision = 0;
    const char *first = arguments->count > 0 ? arguments->values[0] : "";
    struct stat status;
    const bool is_saved = !text_parse_u64(view_of_text(first), &revision) &&
                          stat(first, &status) == 0 && S_ISDIR(status.st_mode);
    if (arguments->count > 2 || (!is_saved && revision == 0)) {
        log_message(
            "consens undo: expected the revision of a write, and at most one prefix: "
            "consens undo 5208 app/");
        return CLI_USAGE;
    }
    struct rollback rollback = {0};
    struct states *states = &rollback.states;
    int code = begin(&rollback, remote, &prefix);
    if (is_saved) {
        rollback.confirmation.saved = first;
        code = code == CLI_OK ? states_load_inverse(states, first) : code;
    } else {
        rollback.confirmation.undone = revision;
        code = code == CLI_OK ? export_write(&rollback, revision) : code;
    }
    code = code == CLI_OK ? states_export(states, STATE_NOW, NULL) : code;
    return finish(&rollback, code);
}
