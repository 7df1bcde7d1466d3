/*
 * remote_options.c - the options and arguments of commands that send requests. They follow from
 * the tables in protocol/api/ops.h and protocol/api/options.h, and so do their help and their
 * completion.
 */
#include "base/check.h"
#include "base/log.h"
#include "base/offset.h"
#include "cli/console.h"
#include "cli/remote/fencing.h"
#include "cli/remote/hints.h"
#include "cli/remote/remote.h"
#include "client/request.h"

#include <string.h>

struct row {
    const char *name;     // NULL: not offered
    const char *argument; // NULL: a flag
    uint32_t takes;       // a command has it if it takes all of this
    const char *help;
    enum option_id id; // OPTION_COUNT: only the command line has it
    size_t at;         // then its offset in struct remote
};

#define COLUMN_CLI(name, argument, takes, help) name, argument, takes, help
#define COLUMN_NO_CLI                           nullptr, nullptr, 0, nullptr

// clang-format off
#define OWN(field, type) OPTION_COUNT, OFFSET_OF(struct remote, field, type)
#define OWN_FLAG(name, field, takes, help) {name, nullptr, takes, help, OWN(field, bool)}
#define OWN_VALUE(name, argument, field, takes, help) \
    {name, argument, takes, help, OWN(field, const char *)}

static const struct row ROWS[] = {
    OWN_VALUE("endpoints", "LIST", target.endpoints, TAKES_NOTHING,
              "nodes, the preferred one first: their URLs,\n"
              "[http[s]://]HOST:PORT,..., or their client ports,\n"
              "tcp://HOST:PORT,... (or CONSENS_ENDPOINTS)"),
    OWN_VALUE("config", "FILE", target.config, TAKES_NOTHING,
              "take the endpoints from a configuration file (or\n"
              "CONSENS_CONFIG). Default: the nodes in CONSENS_NODES,\n"
              "/etc/consens/consens.cfg, or tcp://127.0.0.1:23000"),
    OWN_VALUE("secret", "FILE", target.secret, TAKES_NOTHING,
              "without a token, act as root with this secret (or\n"
              "CONSENS_SECRET)"),
    OWN_VALUE("token-file", "FILE", target.token_file, TAKES_NOTHING,
              "read the token from FILE (or set CONSENS_TOKEN)"),
    OWN_VALUE("user", "NAME", target.user, TAKES_NOTHING,
              "act as this user of etcd's API; also NAME:PASSWORD\n"
              "(or CONSENS_USER and CONSENS_PASSWORD)"),
    OWN_VALUE("password", "WORD", target.password, TAKES_NOTHING, "that user's password"),
    OWN_VALUE("ca", "FILE", target.ca, TAKES_NOTHING,
              "trust the server keys in this ca.pem instead of the\n"
              "one in the token (or CONSENS_CA)"),
    OWN_VALUE("cacert", "FILE", target.tls.authority, TAKES_NOTHING,
              "verify https:// URLs with these CAs (for etcd's\n"
              "client URLs also ETCDCTL_CACERT)"),
    OWN_VALUE("cert", "FILE", target.tls.certificate, TAKES_NOTHING,
              "a client certificate for them (or ETCDCTL_CERT)"),
    OWN_VALUE("key", "FILE", target.tls.key, TAKES_NOTHING,
              "that certificate's key (or ETCDCTL_KEY)"),
    OWN_FLAG("insecure-skip-tls-verify", target.tls.trusts_any, TAKES_NOTHING,
             "accept any certificate there, as for etcd's auto-tls"),
    OWN_FLAG("json", is_json, TAKES_NOTHING, "print the response or the error as JSON"),
    OWN_FLAG("quiet", is_quiet, TAKES_CONDITION, "print nothing on success"),
    OWN_VALUE("text", "WORD", text, TAKES_VALUE,
              "the value, taken literally: -, @home, -1"),
    OWN_VALUE("file", "FILE", file, TAKES_VALUE, "read the value from FILE"),
    OWN_FLAG("allow-empty", allows_empty, TAKES_VALUE,
             "accept an empty file or stdin as the value"),
    OWN_FLAG("at-most-once", at_most_once, TAKES_SESSION,
             "use no session: saves a round trip, but a lost\n"
             "response leaves the outcome unknown"),
    OWN_FLAG("force", is_forced, TAKES_UNDOABLE,
             "delete even if the history cannot hold the keys, so\n"
             "that only a backup can bring them back"),
#define X(NAME, word, takes, form, min, max, storage, http, cli)                         \
    {COLUMN_##cli, OPTION_##NAME, 0},
    REQUEST_OPTIONS(X)
#undef X
};
// clang-format on

enum { ROW_COUNT = sizeof ROWS / sizeof ROWS[0], OWN_COUNT = ROW_COUNT - OPTION_COUNT };

static uint32_t takes_of(const struct row *row)
{
    return row->takes | (row->id < OPTION_COUNT ? option_row_of(row->id)->takes : 0);
}

static bool is_offered(const struct row *row, uint32_t takes)
{
    return row->name != nullptr && (takes & takes_of(row)) == takes_of(row);
}

static size_t offset_of(const struct row *row)
{
    return row->id == OPTION_COUNT ? row->at
           : row->argument == nullptr
               ? offsetof(struct remote, flags) + row->id * sizeof(bool)
               : offsetof(struct remote, values) + row->id * sizeof(const char *);
}

uint32_t remote_takes_of(const struct cli_command *command)
{
    return command->operation != 0 ? op_row_of(command->operation)->takes
                                   : command->takes;
}

size_t remote_list_options(const struct cli_command *command,
                           struct cli_option out[OPTIONS_MAX + 1])
{
    uint32_t takes = remote_takes_of(command);
    size_t count = 0;
    for (const struct row *row = ROWS; row < ROWS + ROW_COUNT; row++) {
        CHECK(count < OPTIONS_MAX || !is_offered(row, takes));
        bool is_json = offset_of(row) == offsetof(struct remote, is_json);
        // The options of all client commands are explained once, by "help connection".
        bool is_shared = takes_of(row) == 0 && !is_json && command->run_client != nullptr;
        if (is_offered(row, takes) && !(is_json && command->has_no_output)) {
            out[count++] =
                (struct cli_option){row->name, row->argument, offset_of(row),
                                    row->argument != nullptr ? CLI_VALUE : CLI_FLAG,
                                    .help = is_shared ? nullptr : row->help};
        }
    }
    out[count] = (struct cli_option){};
    return count;
}

/* ---- parsing ------------------------------------------------------------------------ */

static const char *dash_advice_of(uint32_t takes)
{
    if ((takes & TAKES_VALUE) != 0) {
        return "pass a value that begins with \"-\" with --text or after --";
    }
    return (takes & TAKES_KEY) != 0 ? "pass a key that begins with \"-\" after --"
                                    : nullptr;
}

/* Removes "--" and all arguments after it. Returns those arguments, or NULL if there is no "--". */
static char **take_job(int *argc, char **argv)
{
    for (int i = 1; i < *argc; i++) {
        if (strcmp(argv[i], "--") == 0) {
            argv[i] = nullptr;
            *argc = i;
            return &argv[i + 1];
        }
    }
    return nullptr;
}

/* Removes a negative number, which would be parsed as an option. Returns it, or NULL. */
static const char *take_negative(int *argc, char **argv)
{
    for (int i = 1; i < *argc && strcmp(argv[i], "--") != 0; i++) {
        if (argv[i][0] == '-' && argv[i][1] >= '0' && argv[i][1] <= '9') {
            return cli_take_argument(argc, argv, i);
        }
    }
    return nullptr;
}

static const char *surplus_advice(const struct remote *remote, uint32_t operation)
{
    if (remote->text != nullptr || remote->file != nullptr) {
        return "; an option already sets the value";
    }
    if (op_takes(operation, TAKES_VALUE)) {
        return "; put a value with spaces in quotes";
    }
    if (op_row_of(operation)->kind == OP_IS_ORDER) {
        return "; it takes one name";
    }
    if (op_row_of(operation)->kind == OP_IS_WATCH) {
        return "; put the command after --";
    }
    if (op_takes(operation, TAKES_AMOUNT)) {
        return "; it takes a key and a number";
    }
    if (op_takes(operation, TAKES_BRANCHES)) {
        return "; it takes one file";
    }
    if (op_takes(operation, TAKES_PREFIX)) {
        return "; it takes one prefix";
    }
    return op_takes(operation, TAKES_KEY) ? "; it takes one key"
                                          : "; it takes only options";
}

static void report_missing(const struct remote *remote, uint32_t operation)
{
    if (op_row_of(operation)->kind == OP_IS_ORDER) {
        log_message("consens %s: the name of a node is missing: consens %s NAME",
                    remote->command, remote->command);
    } else if (remote->arguments.count == 0) {
        bool has_prefix = op_takes(operation, TAKES_PREFIX);
        log_message("consens %s: the %s is missing: consens %s %s%s", remote->command,
                    has_prefix ? "prefix" : "key", remote->command,
                    has_prefix ? "PREFIX" : "KEY",
                    op_takes(operation, TAKES_VALUE) ? " VALUE" : "");
    } else {
        log_message("consens %s: the value is missing; pass a text, - for stdin or "
                    "--file FILE",
                    remote->command);
    }
}

/* Checks the number of positional arguments against the operation's row. */
static bool check_arguments(const struct remote *remote, uint32_t operation)
{
    bool has_key = op_takes(operation, TAKES_KEY);
    int value = op_takes(operation, TAKES_VALUE) && remote->text == nullptr &&
                remote->file == nullptr;
    bool may_miss_key = op_takes(operation, TAKES_PREFIX) && !op_is_write(operation);
    int least = (has_key && !may_miss_key) + value;
    int most = has_key + value + op_takes(operation, TAKES_AMOUNT) +
               op_takes(operation, TAKES_BRANCHES);
    int count = remote->arguments.count;
    if (count > most) {
        log_message("consens %s: unexpected argument \"%s\"%s", remote->command,
                    remote->arguments.values[most], surplus_advice(remote, operation));
    } else if (count < least) {
        report_missing(remote, operation);
    }
    return count >= least && count <= most;
}

bool remote_check_lock_arguments(const struct remote *remote)
{
    const struct cli_arguments *arguments = &remote->arguments;
    if (arguments->count == 0) {
        log_message("consens lock: the name is missing: consens lock NAME -- COMMAND");
    } else if (arguments->count > 1) {
        log_message("consens lock: unexpected argument \"%s\"; put the command after "
                    "--: consens lock NAME -- COMMAND [ARGUMENT...]",
                    arguments->values[1]);
    } else if (remote->child_argv == nullptr || remote->child_argv[0] == nullptr) {
        log_message("consens lock: the command is missing: consens lock %s -- COMMAND",
                    arguments->values[0]);
    } else {
        return true;
    }
    return false;
}

bool remote_check_prefix(const struct remote *remote, const char *prefix)
{
    const char *reason =
        prefix_find_refusal((struct key_range){view_of_text(prefix),
                                               view_of_text(remote->values[OPTION_END])},
                            (struct prefix_options){remote->flags[OPTION_PARTIAL],
                                                    remote->flags[OPTION_ALL]});
    if (reason != nullptr) {
        log_message("consens %s: %s", remote->command, reason);
    }
    return reason == nullptr;
}

static bool check_combination(const struct remote *remote)
{
    int conditions = (remote->values[OPTION_IF_REVISION] != nullptr) +
                     remote->flags[OPTION_IF_EXISTS] + remote->flags[OPTION_IF_ABSENT];
    if (conditions > 1) {
        log_message("consens %s: use at most one of --if-absent, --if-exists and "
                    "--if-revision",
                    remote->command);
        return false;
    }
    if (remote->text != nullptr && remote->file != nullptr) {
        log_message("consens %s: use either --text or --file", remote->command);
        return false;
    }
    if (remote->flags[OPTION_PREV] && remote->flags[OPTION_PREV_ITEM]) {
        log_message("consens %s: use either --prev or --prev-item", remote->command);
        return false;
    }
    return true;
}

int cli_run_client(const struct cli_command *command, int argc, char **argv)
{
    struct remote_fields given = {.remote = {.command = argv[0],
                                             .operation = command->operation,
                                             .own = given.own}};
    struct remote *remote = &given.remote;
    uint32_t takes = remote_takes_of(command);
    struct cli_option options[OPTIONS_MAX + 1] = {};
    size_t count = remote_list_options(command, options);
    for (const struct cli_option *own = command->options; cli_is_row(own); own++) {
        CHECK(count < OPTIONS_MAX);
        options[count++] = *own;
    }
    remote->child_argv = command->takes_job ? take_job(&argc, argv) : nullptr;
    remote->negative = (takes & TAKES_AMOUNT) != 0 ? take_negative(&argc, argv) : nullptr;
    const char *advice = !command->takes_job             ? dash_advice_of(takes)
                         : remote->child_argv == nullptr ? "put the command after --"
                                                         : nullptr;
    int code = cli_parse(argc, argv, options, &given, advice, &remote->arguments);
    if (code != CLI_CONTINUE) {
        return code;
    }
    struct error error = {};
    bool takes_fence =
        remote->values[OPTION_FENCE] == nullptr && (takes & TAKES_GUARD) != 0;
    if ((takes_fence || strcmp(argv[0], "lock") == 0) &&
        !environment_check_filled(environ, "CONSENS_FENCE", "write without a fence",
                                  &error)) {
        return console_fail(argv[0], CLI_USAGE, &error);
    }
    if (takes_fence) {
        remote->values[OPTION_FENCE] =
            environment_read("CONSENS_FENCE", remote->fence_variable);
    }
    code = target_read_credential(argv[0], &remote->target);
    if (code != CLI_OK) {
        return code;
    }
    hints_note(remote);
    bool is_valid =
        remote->operation == 0 ||
        (check_arguments(remote, remote->operation) && check_combination(remote));
    return is_valid ? command->run_client(remote) : CLI_USAGE;
}

/* ---- setting ------------------------------------------------------------------------ */

bool remote_read_number(const struct remote *remote,
                        enum option_id id,
                        struct value_rule rule,
                        uint64_t *number)
{
    struct value value = {.number = *number};
    struct error error = {};
    if (remote->values[id] != nullptr &&
        !value_parse(&rule, remote->values[id], &value, &error)) {
        const char *text = remote->values[id];
        if (rule.type == VALUE_DURATION && text[strspn(text, "0123456789")] == '\0') {
            error_add(&error, "; the unit is missing: ms, s, m, h or d");
        }
        log_message("consens %s: --%s: %s", remote->command, ROWS[OWN_COUNT + id].name,
                    error.text);
        return false;
    }
    *number = value.number;
    return true;
}

bool remote_read_timeout(const struct remote *remote, uint64_t *timeout_ms)
{
    const struct value_rule rule = {VALUE_DURATION, .min = 1,
                                    .max = CONSENS_TIMEOUT_MAX_MS};
    return remote_read_number(remote, OPTION_TIMEOUT, rule, timeout_ms);
}

/* Returns false after printing an error. The request itself rejects an invalid text. */
static bool
set_option(const struct remote *remote, const struct row *row, consens_request_t *request)
{
    const struct option_row *option = option_row_of(row->id);
    const char *text = row->argument != nullptr ? remote->values[row->id] : row->name;
    const struct value_rule count = {.type = VALUE_COUNT, .max = INT64_MAX};
    const struct value_rule duration = {VALUE_DURATION, .min = 1, .max = option->max};
    struct option_value value = {.text = view_of_text(text)};
    struct fence fence;
    bool is_valid = true;
    if (option->form == FORM_NUMBER) {
        is_valid = remote_read_number(remote, row->id, count, &value.number);
    } else if (option->form == FORM_DURATION) {
        is_valid = remote_read_number(remote, row->id, duration, &value.number);
    } else if (option->form == FORM_FENCE) {
        if (!fencing_parse(value.text, &fence)) {
            log_message("consens %s: invalid fencing token \"%.64s\": expected "
                        "KEY=TOKEN, such as locks/deploy=41",
                        remote->command, text);
            return false;
        }
        value.text = view_of(fence.key, fence.key_bytes);
        value.number = fence.created;
    }
    if (is_valid) {
        request_set_option(request, row->id, value);
    }
    return is_valid;
}

/* The commands set these themselves, because they send a request for each page or run. */
static bool is_set_by_command(const struct row *row)
{
    if (row->id == OPTION_AT) {
        return true; // as a revision (at.h)
    }
    return (takes_of(row) & (TAKES_PAGE | TAKES_KEYS | TAKES_SINCE)) != 0 &&
           row->id != OPTION_OWNED_BY && row->id != OPTION_COUNT_KEYS;
}

bool remote_set_options(const struct remote *remote, consens_request_t *request)
{
    uint32_t takes = op_row_of(request_op(request))->takes;
    if (remote->at_most_once) {
        consens_request_set_delivery(request, CONSENS_AT_MOST_ONCE);
    }
    for (const struct row *row = ROWS; row < ROWS + ROW_COUNT; row++) {
        bool is_given = row->id < OPTION_COUNT &&
                        (remote->flags[row->id] || remote->values[row->id] != nullptr);
        if (is_given && is_offered(row, takes) && !is_set_by_command(row) &&
            !set_option(remote, row, request)) {
            return false;
        }
    }
    return true;
}
