/*
 * rollback.c - `consens rollback` and `consens undo`. Both compare two exports (states.h), and give
 * each key that differs its wanted state, unless it has changed since the other one (reverts.h).
 *
 *              wanted                      before
 *   rollback   a revision or a backup      the start of the command
 *   undo N     revision N - 1              revision N
 */
#include "base/escape.h"
#include "base/json.h"
#include "base/log.h"
#include "base/plural.h"
#include "cli/console.h"
#include "cli/remote/at.h"
#include "cli/remote/canvass.h"
#include "cli/rollback/hints.h"
#include "cli/rollback/reverts.h"
#include "cli/rollback/states.h"
#include "client/request.h"

#include <unistd.h>

// clang-format off
#define YES_OPTION                                                                       \
    {"yes", NULL, CLI_FIELD(struct remote, rollback.is_confirmed),                       \
     .help = "write the changes instead of showing them"}
// clang-format on

const struct cli_option cli_undo_options[] = {YES_OPTION, {0}};
const struct cli_option cli_rollback_options[] = {
    {"from", "BACKUP", CLI_FIELD(struct remote, backup),
     .help = "go back to a backup, or to a snapshot of etcd"},
    {"resume", "DIR", CLI_FIELD(struct remote, rollback.resume),
     .help = "continue an interrupted rollback or undo"},
    YES_OPTION,
    {"force", NULL, CLI_FIELD(struct remote, rollback.is_forced),
     .help = "allow the empty prefix, or a state without keys"},
    {0},
};

static const struct {
    const char *word;
    const char *reason; // of a skip, for programs
    const char *text;   // and for people
} ACTIONS[REVERT_ACTIONS] = {
    [REVERT_CREATE] = {.word = "create"},
    [REVERT_UPDATE] = {.word = "update"},
    [REVERT_DELETE] = {.word = "delete"},
    [REVERT_SKIP_CHANGED] = {"skip", "changed", "it has changed since"},
    [REVERT_SKIP_EXPIRING] = {"skip", "expiring",
                              "it has or had a TTL, an owner or a lease"},
    [REVERT_SKIP_OWNING] = {"skip", "owning", "it owns other keys"},
};

struct rollback {
    struct remote remote; // its argument is the prefix, and it names no state
    struct states states;
    struct reverts reverts;
    uint64_t compared_count;                            // keys of the two states
    unsigned long long counts[REVERT_SKIP_CHANGED + 1]; // the last: all skips
};

/* ---- output ---- */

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
        struct json json = json_over(&line);
        json_open_object(&json, NULL);
        json_put_text(&json, "action", ACTIONS[revert->action].word);
        json_put_bytes(&json, "key", key);
        json_put_text(&json, "reason", ACTIONS[revert->action].reason);
        (void)json_print_line(&json);
        return;
    }
    escape_append(&line, key);
    (void)printf("%-6s %.*s: ", ACTIONS[revert->action].word, (int)line.bytes,
                 (const char *)line.data);
    buffer_fini(&line);
    if (is_skipped) {
        (void)puts(ACTIONS[revert->action].text);
        return;
    }
    char wanted[TEXT_SHOWN_BYTES];
    text_show(revert->write->base.command.op.value, wanted);
    (void)printf("\"%s%s%s\"\n", revert->shown,
                 revert->action == REVERT_UPDATE ? "\" -> \"" : "", wanted);
}

static void print_totals(const struct rollback *rollback)
{
    const unsigned long long *counts = rollback->counts;
    const bool is_confirmed = rollback->remote.rollback.is_confirmed;
    if (rollback->remote.is_json) {
        struct cs_buffer line = {0};
        struct json json = json_over(&line);
        json_open_object(&json, NULL);
        json_put_bool(&json, "written", is_confirmed);
        for (int action = 0; action <= REVERT_SKIP_CHANGED; action++) {
            json_put_u64(&json, ACTIONS[action].word, counts[action]);
        }
        json_put_u64(&json, "revision", rollback->reverts.revision);
        (void)json_print_line(&json);
    } else {
        (void)printf(is_confirmed
                         ? "%llu created, %llu updated, %llu deleted, %llu skipped\n"
                         : "%llu to create, %llu to update, %llu to delete, %llu "
                           "to skip. Nothing is written without --yes\n",
                     counts[REVERT_CREATE], counts[REVERT_UPDATE], counts[REVERT_DELETE],
                     counts[REVERT_SKIP_CHANGED]);
    }
}

static void print_resume(const struct rollback *rollback)
{
    hints_print(&rollback->remote, (struct hint){.resume = rollback->states.directory,
                                                 .fence = rollback->reverts.fence,
                                                 .is_confirmed = true});
}

/*
 * Prints the totals, and how to resume or undo the command. Returns the exit code, which is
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
        return flushed;
    }
    if (code != CLI_OK && is_saved) {
        log_message("consens %s: some keys may have been written. To continue:",
                    remote->command);
        print_resume(rollback);
    } else if (code != CLI_OK) {
        log_message("consens %s: %s", remote->command,
                    code == CLI_UNKNOWN
                        ? "all changes were written, or none. Without --yes, the "
                          "command shows what still differs"
                        : "nothing was written");
    } else if (is_saved) {
        log_message(
            "consens %s: the replaced keys stay in %s/before.jsonl, which import reads",
            remote->command, rollback->states.directory);
    } else if (rollback->reverts.revision > 0 && isatty(STDERR_FILENO) != 0) {
        log_message("consens %s: to take this back:", remote->command);
        hints_print(remote, (struct hint){.undone = rollback->reverts.revision,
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

/* Writes or shows the collected changes. Returns the exit code. */
static int flush(struct rollback *rollback)
{
    struct reverts *reverts = &rollback->reverts;
    const bool is_confirmed = rollback->remote.rollback.is_confirmed;
    int code = is_confirmed ? reverts_write(reverts) : reverts_skip_owners(reverts);
    for (uint32_t i = 0; i < reverts->count && code == CLI_OK; i++) {
        report_key(rollback, reverts->items[i].write->base.command.op.key,
                   &reverts->items[i]);
    }
    reverts_clear(reverts);
    return code == CLI_OK && is_confirmed
               ? states_note_progress(&rollback->states, rollback->compared_count)
               : code;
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
    int code = CLI_OK;
    if (is_same(wanted, before) || is_same(wanted, now)) {
        return CLI_OK;
    }
    if (is_expiring(wanted) || is_expiring(now)) {
        report_key(rollback, key, &(struct revert){.action = REVERT_SKIP_EXPIRING});
    } else if (now->revision != before->revision || !is_same(now, before) || is_gone) {
        report_key(rollback, key, &(struct revert){.action = REVERT_SKIP_CHANGED});
    } else if (!reverts_add(&rollback->reverts, wanted, now)) {
        code = maybe_save(rollback);
        code = code == CLI_OK ? flush(rollback) : code;
        (void)reverts_add(&rollback->reverts, wanted, now);
    }
    return code;
}

static int compare(struct rollback *rollback)
{
    struct import_key keys[STATE_COUNT];
    int code = CLI_OK;
    while ((code = states_take(&rollback->states, keys)) == CLI_CONTINUE &&
           (code = compare_key(rollback, keys)) == CLI_OK) {
        rollback->compared_count +=
            keys[STATE_WANTED].key.bytes + keys[STATE_BEFORE].key.bytes > 0;
        console_show_progress(rollback->compared_count,
                              states_percent_taken(&rollback->states));
    }
    return code == CLI_OK ? flush(rollback) : code;
}

/* ---- the commands ---- */

/* Checks that a node can read the keys at this revision (0: now). Returns the exit code. */
static int check_revision(const struct rollback *rollback, uint64_t revision)
{
    const struct remote *remote = &rollback->remote;
    consens_future_t *future =
        hints_try_revision(remote, rollback->reverts.client, revision);
    const struct consens_answer *answer = consens_future_get(future);
    int code = remote_check(remote, answer);
    if (answer->code == CONSENS_CHANGES_LOST) {
        log_message("consens %s: another node's history may be longer (--endpoints). "
                    "Otherwise use a backup: consens rollback PREFIX --from BACKUP",
                    remote->command);
    }
    consens_future_destroy(&future);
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
static int check_extent(const struct rollback *rollback)
{
    const struct remote *remote = &rollback->remote;
    const bool is_empty = rollback->states.readers[STATE_WANTED].input.file_bytes == 0;
    if (remote->rollback.is_forced ||
        (!is_empty && remote->arguments.values[0][0] != '\0')) {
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
    int code = at != NULL ? at_resolve(&rollback->remote, at, &revision)
                          : check_revision(rollback, revision);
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
    if (!cli_require_argument(remote->command, &remote->arguments, "prefix") ||
        !remote_read_number(remote, OPTION_REVISION, rule, &revision)) {
        return CLI_USAGE;
    }
    if ((remote->values[OPTION_AT] != NULL) + (revision > 0) + (remote->backup != NULL) +
            (directory != NULL) !=
        1) {
        log_message("consens rollback: pass exactly one of --at TIME, --revision N, "
                    "--from BACKUP and --resume DIR");
        return CLI_USAGE;
    }
    struct rollback rollback = {0};
    int code = begin(&rollback, remote, remote->arguments.values);
    if (code == CLI_OK && directory != NULL) {
        code = states_load(&rollback.states, directory);
        code = code == CLI_OK ? states_export(&rollback.states, STATE_NOW, NULL) : code;
    } else if (code == CLI_OK) {
        code = export_both(&rollback, remote, revision);
    }
    return finish(&rollback, code);
}

int cli_run_undo(struct remote *remote)
{
    const struct cli_arguments *arguments = &remote->arguments;
    char *prefix = arguments->count > 1 ? arguments->values[1] : (char[]){""};
    uint64_t revision = 0;
    if (arguments->count < 1 || arguments->count > 2 ||
        !text_parse_u64(view_of_text(arguments->values[0]), &revision) || revision == 0) {
        log_message(
            "consens undo: expected the revision of a write, and at most one prefix: "
            "consens undo 5208 app/");
        return CLI_USAGE;
    }
    struct rollback rollback = {0};
    struct states *states = &rollback.states;
    int code = begin(&rollback, remote, &prefix);
    code = code == CLI_OK ? check_revision(&rollback, revision) : code;
    code = code == CLI_OK ? check_revision(&rollback, revision - 1) : code;
    code = code == CLI_OK ? states_export_past(states, STATE_WANTED, revision - 1) : code;
    code = code == CLI_OK ? states_export_past(states, STATE_BEFORE, revision) : code;
    code = code == CLI_OK ? states_export(states, STATE_NOW, NULL) : code;
    return finish(&rollback, code);
}
