/*
 * token.c - `consens token add|set|ls|rm|confirm|root|new` and `consens whoami`.
 *
 * The command generates a new token's secret itself, or reads it from a file, and sends only
 * its digests.
 */
#include "base/clock.h"
#include "base/escape.h"
#include "base/fs/files.h"
#include "base/log.h"
#include "base/text.h"
#include "base/timestamp.h"
#include "cli/commands.h"
#include "cli/console.h"
#include "cli/output.h"
#include "cli/remote/input.h"
#include "cli/remote/remote.h"
#include "cli/terminal/table.h"
#include "cli/terminal/terminal.h"
#include "client/client.h"
#include "client/request.h"
#include "protocol/wire/in_json.h"
#include "protocol/wire/user.h"

#include <jansson.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

struct token_options { // also of `whoami`
    struct cli_list read;
    struct cli_list write;
    bool is_monitor;
    bool is_admin;
    bool is_https_only;
    const char *from; // the file of a declared token
    bool replaces;
    bool may_delegate;
    bool ends_delegate;
    const char *ttl;
    const char *quota;
    bool is_long;
};

static const struct token_options *options_of(const struct remote *remote)
{
    return remote->own;
}

enum {
    NAME_COLUMN = 16,
    // A script may add the first token while the cluster is still forming.
    ADD_TIMEOUT_MS = 15 * 1000,
    TOKEN_FILE_BYTES_MAX = 4096,
};

/* ---- printing users ---------------------------------------------------------------- */

static void put_right(struct cs_buffer *rights, const char *word)
{
    text_format(rights, "%s%s", rights->bytes > 0 ? ", " : "", word);
}

/* False, here and below: the JSON is malformed. */
static bool put_grants(const json_t *user, const char *word, struct cs_buffer *rights)
{
    const json_t *prefixes = json_object_get(user, word);
    bool is_valid = prefixes == nullptr || json_is_array(prefixes);
    for (size_t i = 0; is_valid && i < json_array_size(prefixes); i++) {
        const json_t *prefix = json_array_get(prefixes, i);
        const json_t *digits = json_object_get(prefix, "base64");
        struct cs_buffer bytes = {};
        is_valid =
            json_is_string(prefix) ||
            (json_is_string(digits) && json_decode_base64(in_json_view(digits), &bytes));
        put_right(rights, word);
        text_append(rights, " \"");
        escape_append(rights,
                      digits != nullptr ? view_of_buffer(&bytes) : in_json_view(prefix));
        text_append(rights, "\"");
        buffer_fini(&bytes);
    }
    return is_valid;
}

/* False: the user has no such time. */
static bool read_time(const json_t *user, const char *word, uint64_t *out_s)
{
    const json_t *text = json_object_get(user, word);
    return json_is_string(text) && timestamp_parse(in_json_view(text), out_s);
}

static bool put_rights(const json_t *user, struct cs_buffer *rights)
{
    static const char *const FLAGS[] = {"monitor", "admin", "https_only", "delegate",
                                        "limited_by_parent"};
    uint64_t expires_s = 0;
    if (json_is_true(json_object_get(user, "suspended"))) {
        put_right(rights, "suspended");
    }
    if (read_time(user, "expires", &expires_s) && expires_s < clock_wall_us() / 1000000) {
        put_right(rights, "expired");
    }
    bool is_valid = put_grants(user, "read", rights) &&
                    put_grants(user, "write", rights) &&
                    put_grants(user, "roles", rights);
    for (size_t i = 0; i < sizeof FLAGS / sizeof *FLAGS; i++) {
        const json_t *flag = json_object_get(user, FLAGS[i]);
        is_valid = is_valid && (flag == nullptr || json_is_boolean(flag));
        if (json_is_true(flag)) {
            put_right(rights, FLAGS[i]);
        }
    }
    text_append(rights, rights->bytes > 0 ? "" : "no rights");
    return is_valid;
}

/* Here and below: appends a cell, which is rounded for a terminal and exact for a pipe. */
static void put_time(const json_t *user, const char *word, struct table *table)
{
    const uint64_t now_s = clock_wall_us() / 1000000;
    uint64_t time_s = 0;
    if (!read_time(user, word, &time_s)) {
        text_append(&table->rows, "-\t");
    } else if (table->heading == nullptr) {
        text_format(&table->rows, "%s\t", timestamp_format(time_s, 0).text);
    } else if (time_s > now_s) {
        text_format(&table->rows, "in %s\t",
                    terminal_duration((time_s - now_s) * 1000).text);
    } else {
        text_format(&table->rows, "%s ago\t",
                    terminal_duration((now_s - time_s) * 1000).text);
    }
}

static void put_size(const json_t *user, const char *word, struct table *table)
{
    const json_t *number = json_object_get(user, word);
    const uint64_t bytes = (uint64_t)json_integer_value(number);
    if (!json_is_integer(number)) {
        text_append(&table->rows, "-");
    } else if (table->heading == nullptr) {
        text_append_u64(&table->rows, bytes);
    } else {
        text_append(&table->rows, terminal_bytes(bytes).text);
    }
    text_append(&table->rows, "\t");
}

static void put_details(const json_t *user, struct table *table)
{
    const json_t *origin = json_object_get(user, "created_by");
    put_time(user, "expires", table);
    put_time(user, "created", table);
    escape_append(&table->rows,
                  json_is_string(origin) ? in_json_view(origin) : view_of_text("-"));
    text_append(&table->rows, "\t");
    put_time(user, "last_used", table);
    put_size(user, "used_bytes", table);
    put_size(user, "quota_bytes", table);
}

/* Appends a line like `web  read "config/", write "web/", monitor`. */
static bool put_user(const json_t *user, bool is_long, struct table *table)
{
    struct cs_buffer *out = &table->rows;
    const json_t *name = json_object_get(user, "name");
    const bool has_tabs = table->heading != nullptr || is_long;
    struct cs_buffer rights = {};
    size_t start = out->bytes;
    bool is_valid =
        json_is_object(user) && in_json_is_text(name) && put_rights(user, &rights);
    escape_append(out, json_is_null(name) ? view_of_text("-") : in_json_view(name));
    do {
        text_append(out, has_tabs ? "\t" : " ");
    } while (!has_tabs && out->bytes - start < NAME_COLUMN);
    if (is_long) {
        put_details(user, table);
    }
    buffer_append(out, rights.data, rights.bytes);
    text_append(out, "\n");
    buffer_fini(&rights);
    return is_valid;
}

static void print_json(const struct remote *remote, const struct consens_answer *answer)
{
    (void)remote;
    console_write(answer->value, answer->value_bytes);
}

/* Prints the JSON itself if it cannot be parsed, so that no token is ever left out. */
static void print_users(const struct remote *remote, const struct consens_answer *answer)
{
    const bool is_long = options_of(remote)->is_long;
    struct table table = table_of(
        is_long ? "NAME\tEXPIRES\t?CREATED\tCREATED BY\tLAST USED\t>USED\t>QUOTA\tRIGHTS"
                : "NAME\tRIGHTS");
    json_t *body = in_json_load(view_of(answer->value, answer->value_bytes));
    const json_t *users = json_object_get(body, "tokens");
    bool is_read = remote->operation == OP_WHOAMI ? put_user(body, is_long, &table)
                                                  : json_is_array(users);
    for (size_t i = 0; is_read && i < json_array_size(users); i++) {
        is_read = put_user(json_array_get(users, i), is_long, &table);
    }
    if (is_read) {
        table_print(&table);
    } else {
        print_json(remote, answer);
    }
    buffer_fini(&table.rows);
    json_decref(body);
}

/* ---- new tokens -------------------------------------------------------------------- */

static void
print_token(const struct remote *remote, const char *name, const struct token *token)
{
    char text[TOKEN_TEXT_BYTES];
    token_format(token, text);
    if (!remote->is_json) {
        (void)puts(text);
        return;
    }
    struct cs_buffer line = {};
    struct json json = json_open_line(&line);
    if (name != nullptr) {
        json_put_text(&json, "name", name);
    }
    json_put_text(&json, "token", text);
    (void)json_print_line(&json);
}

static void add_grants(struct user *user, const struct cli_list *prefixes, bool may_write)
{
    for (size_t i = 0; i < prefixes->count; i++) {
        user->grants[user->grant_count++] =
            (struct grant){view_of_text(prefixes->values[i]), may_write};
    }
}

static bool has_rights(const struct token_options *rights)
{
    return rights->read.count > 0 || rights->write.count > 0 || rights->is_monitor ||
           rights->is_admin;
}

/* The terms that the options give. Here and below, false: an error was printed. */
static bool read_terms(const struct token_options *rights, struct user *out_user)
{
    static const struct value_rule TTL = {VALUE_DURATION, 1, USER_TTL_MS_MAX, 0};
    static const struct value_rule QUOTA = {VALUE_BYTES, 0, INT64_MAX, 0};
    const bool is_endless = rights->ttl != nullptr && strcmp(rights->ttl, "never") == 0;
    if (rights->read.count + rights->write.count > LIMIT_USER_GRANTS) {
        log_message(
            "consens token: a token has at most %d prefixes; use shorter ones that "
            "cover several",
            LIMIT_USER_GRANTS);
        return false;
    }
    *out_user = (struct user){
        .is_https_only = rights->is_https_only,
        .is_monitor = rights->is_monitor,
        .is_admin = rights->is_admin,
        .may_delegate = rights->may_delegate && !rights->ends_delegate,
        .replaces = rights->replaces,
        .given = (has_rights(rights) ? USER_RIGHTS : 0) |
                 (rights->ttl != nullptr ? USER_TTL : 0) |
                 (rights->may_delegate || rights->ends_delegate ? USER_DELEGATE : 0) |
                 (rights->quota != nullptr ? USER_QUOTA : 0)};
    add_grants(out_user, &rights->read, false);
    add_grants(out_user, &rights->write, true);
    return (is_endless ||
            cli_read_number("token", "ttl", rights->ttl, TTL, &out_user->ttl_ms)) &&
           cli_read_number("token", "quota", rights->quota, QUOTA,
                           &out_user->quota_bytes);
}

static consens_request_t *request_add(struct user user, const struct token *token)
{
    struct cs_buffer value = {};
    user.digests = token_digests_of(token);
    user_pack(&value, &user);
    consens_request_t *request = request_of(OP_TOKEN_ADD, user.name.data, user.name.bytes,
                                            value.data, value.bytes);
    consens_request_set_timeout(request, ADD_TIMEOUT_MS);
    buffer_fini(&value);
    return request;
}

static int set(const struct remote *remote, const struct user *change)
{
    struct cs_buffer value = {};
    if (change->given == 0) {
        log_message("consens token set: give the new rights, --ttl, --delegate, "
                    "--no-delegate or --quota");
        return CLI_USAGE;
    }
    user_pack_change(&value, change);
    consens_request_t *request = request_of(OP_TOKEN_SET, change->name.data,
                                            change->name.bytes, value.data, value.bytes);
    buffer_fini(&value);
    return remote_run(remote, request, remote_print_word, remote_print_json);
}

static int add(const struct remote *remote, const char *name, const struct user *user)
{
    const uint8_t unknown[CURVE_KEY_BYTES] = {};
    struct token token = token_generate(unknown);
    consens_client_t *client = nullptr;
    consens_future_t *future = nullptr;
    int code = remote_call(remote, request_add(*user, &token), &client, &future);
    code = code == CLI_OK ? remote_check(remote, consens_future_get(future)) : code;
    consens_future_destroy(&future);
    if (code == CLI_OK) {
        client_copy_server_key(client, token.server_key);
        (void)signal(SIGPIPE, SIG_IGN); // a lost token must be reported
        print_token(remote, name, &token);
        code = console_flush(code);
        if (code != CLI_OK) {
            log_message(
                "consens token: %s was added, but its token is lost; run \"consens "
                "token rm %s\" and add it again",
                name, name);
        }
    } else if (code == CLI_UNKNOWN) {
        log_message(
            "consens token: %s may have been added, with a token that nobody has; "
            "run \"consens token rm %s\" and add it again",
            name, name);
    }
    consens_client_destroy(&client);
    return code;
}

/* ---- declared tokens --------------------------------------------------------------- */

/* Reads no settings: only an explicit --ca supplies the server key. */
static int print_new(const struct remote *remote)
{
    const uint8_t unknown[CURVE_KEY_BYTES] = {};
    struct token token = token_generate(unknown);
    char text[TOKEN_TEXT_BYTES];
    struct client_credential credential;
    struct error error = {};
    token_format(&token, text);
    if (!credential_from_token(text, remote->target.ca, &credential, &error)) {
        return console_fail("token new", CLI_USAGE, &error);
    }
    memcpy(token.server_key, credential.keys[0].server_key, CURVE_KEY_BYTES);
    print_token(remote, nullptr, &token);
    return console_flush(CLI_OK);
}

/* False: an error was printed. */
static bool read_declared(const char *path, struct token *out_token)
{
    struct cs_buffer text = {};
    struct error reason = {};
    bool is_stdin = strcmp(path, "-") == 0;
    int error = input_read_file(is_stdin ? nullptr : path, TOKEN_FILE_BYTES_MAX, &text);
    bool is_read =
        error == 0 && token_parse_declared(view_of_buffer(&text), out_token, &reason);
    buffer_fini(&text);
    if (error != 0 && token_has_prefix(view_of_text(path))) {
        log_message("consens token add: --from takes the name of a file, or - for stdin, "
                    "and not the token itself");
    } else if (!is_read) {
        log_message("consens token add: %s: %s", is_stdin ? "stdin" : path,
                    error != 0 ? files_strerror(error).text : reason.text);
    }
    return is_read;
}

static int declare(const struct remote *remote, const struct user *user)
{
    struct token token;
    if (!read_declared(options_of(remote)->from, &token)) {
        return CLI_USAGE;
    }
    return remote_run(remote, request_add(*user, &token), remote_print_word,
                      remote_print_json);
}

static int print_root(const struct remote *remote)
{
    struct secrets secrets;
    int code = target_load_secrets(remote->command, &remote->target, &secrets);
    if (code != CLI_OK) {
        return code;
    }
    struct token token = secret_root_token(&secrets.lines[0]);
    print_token(remote, USER_ROOT_NAME, &token);
    return console_flush(CLI_OK);
}

/* ---- suspended tokens -------------------------------------------------------------- */

static int confirm_one(const struct remote *remote, const char *name)
{
    return remote_run(remote, remote_request(OP_TOKEN_CONFIRM, name), remote_print_word,
                      remote_print_json);
}

/* A mistyped name does not keep the others suspended. */
static int confirm(struct remote *remote, const struct cli_arguments *names)
{
    if (remote->flags[OPTION_ALL]) {
        return confirm_one(remote, USER_ALL_NAMES);
    }
    int code = CLI_OK;
    for (int i = 0; i < names->count && (code == CLI_OK || code == CLI_NOT_FOUND); i++) {
        remote->arguments = (struct cli_arguments){1, names->values + i};
        int outcome = confirm_one(remote, names->values[i]);
        if (outcome == CLI_NOT_FOUND) {
            log_message("consens token confirm: no token has the name %s",
                        names->values[i]);
        }
        code = outcome != CLI_OK ? outcome : code;
    }
    return code;
}

/* ---- the commands ------------------------------------------------------------------ */

enum subcommand { ADD, SET, LS, RM, CONFIRM, ROOT, NEW, SUBCOMMANDS };

static const char *const NAMES[SUBCOMMANDS] = {"add",     "set",  "ls", "rm",
                                               "confirm", "root", "new"};

/* Why the subcommand refuses these options, or NULL. */
static const char *find_bad_option(enum subcommand subcommand,
                                   const struct remote *remote)
{
    const struct token_options *rights = options_of(remote);
    if (subcommand != ADD && subcommand != SET &&
        (has_rights(rights) || rights->may_delegate || rights->ends_delegate ||
         rights->ttl != nullptr || rights->quota != nullptr)) {
        return "only \"token add\" and \"token set\" take rights, --ttl and --quota";
    }
    if (subcommand != ADD &&
        (rights->from != nullptr || rights->replaces || rights->is_https_only)) {
        return "only \"token add\" takes --from and --replace, and --https-only";
    }
    if (rights->replaces && rights->from == nullptr) {
        return "--replace needs --from FILE, with a token of \"consens token new\"";
    }
    return subcommand != LS && options_of(remote)->is_long ? "only \"token ls\" takes -l"
                                                           : nullptr;
}

static bool check_names(const char *command, const struct cli_arguments *names)
{
    struct error error = {};
    for (int i = 0; i < names->count; i++) {
        if (!user_check_name(view_of_text(names->values[i]), &error)) {
            log_message("consens %s: %s", command, error.text);
            return false;
        }
    }
    return true;
}

/* `arguments` are those after the subcommand. */
static bool check_arguments(enum subcommand subcommand,
                            const struct cli_arguments *arguments,
                            const struct remote *remote)
{
    const char *bad_option = find_bad_option(subcommand, remote);
    char command[32];
    (void)snprintf(command, sizeof command, "token %s", NAMES[subcommand]);
    if (bad_option != nullptr) {
        log_message("consens %s: %s", command, bad_option);
        return false;
    }
    for (int i = 0; i < arguments->count; i++) {
        if (strlen(arguments->values[i]) > LIMIT_USER_NAME_BYTES &&
            text_begins(arguments->values[i], TOKEN_PREFIX)) {
            log_message("consens %s: an argument is a token; pass its name, which "
                        "\"consens whoami\" shows if it is in CONSENS_TOKEN",
                        command);
            return false;
        }
    }
    if (subcommand == CONFIRM) {
        if ((arguments->count > 0) == remote->flags[OPTION_ALL]) {
            log_message("consens token confirm: give either the names of tokens, which "
                        "\"consens token ls\" lists, or --all");
            return false;
        }
        return check_names(command, arguments);
    }
    if (subcommand != ADD && subcommand != SET && subcommand != RM) {
        return cli_allow_arguments(command, arguments, 0, "it takes only options");
    }
    return cli_require_argument(command, arguments, "name") &&
           check_names(command, arguments);
}

int cli_run_token(struct remote *remote)
{
    const struct cli_arguments all = remote->arguments;
    const char *given = all.count > 0 ? all.values[0] : "";
    enum subcommand subcommand = ADD;
    while (subcommand < SUBCOMMANDS && strcmp(given, NAMES[subcommand]) != 0) {
        subcommand++;
    }
    if (subcommand == SUBCOMMANDS) {
        return cli_reject_subcommand(remote->command, given, NAMES, SUBCOMMANDS);
    }
    const struct cli_arguments rest = {all.count - 1, all.values + 1};
    struct user user;
    if (!check_arguments(subcommand, &rest, remote) ||
        !read_terms(options_of(remote), &user)) {
        return CLI_USAGE;
    }
    bool prints_token = subcommand == NEW || subcommand == ROOT ||
                        (subcommand == ADD && options_of(remote)->from == nullptr);
    if (prints_token && !output_make_private(STDOUT_FILENO)) {
        log_message("consens token: stdout is a file that other users can read, and its "
                    "mode cannot be changed, so no token was made. Run \"chmod 600\" on "
                    "it as its owner, or choose another file");
        return CLI_IO_ERROR;
    }
    remote->arguments.count = 0; // they must not be printed as a key
    remote->target.needs_credential = true;
    if (subcommand == NEW) {
        return print_new(remote);
    }
    if (subcommand == ROOT) {
        return print_root(remote);
    }
    if (subcommand == LS) {
        return remote_run(remote, remote_request(OP_TOKENS, nullptr), print_users,
                          print_json);
    }
    if (subcommand == CONFIRM) {
        return confirm(remote, &rest);
    }
    const char *name = rest.values[0];
    user.name = view_of_text(name);
    if (subcommand == SET) {
        return set(remote, &user);
    }
    if (options_of(remote)->from != nullptr) {
        return declare(remote, &user);
    }
    return subcommand == ADD ? add(remote, name, &user)
                             : remote_run(remote, remote_request(OP_TOKEN_RM, name),
                                          remote_print_word, remote_print_json);
}

#define FIELD(name) REMOTE_OWN(struct token_options, name)
const struct cli_option cli_token_options[] = {
    {.help = "\n"
             "add prints a new token, which cannot be shown again. Its rights are:\n"},
    {"read", "PREFIX", FIELD(read), "read the keys that begin with PREFIX, such as web/",
     .is_key = true},
    {"write", "PREFIX", FIELD(write), "write and read them", .is_key = true},
    {"monitor", nullptr, FIELD(is_monitor),
     "read the status, the members and the metrics"},
    {"admin", nullptr, FIELD(is_admin),
     "everything, including tokens, backups and leadership"},
    {"https-only", nullptr, FIELD(is_https_only),
     "deny the token the client port, and thus this program"},
    {.help =
         "\n"
         "set replaces all rights if one is given. It changes these only if given:\n"},
    {"ttl", "TIME", FIELD(ttl), "expire after TIME, such as 90d, or never; a child: 24h"},
    {"delegate", nullptr, FIELD(may_delegate),
     "manage children NAME/CHILD, within its own rights"},
    {"no-delegate", nullptr, FIELD(ends_delegate), "no longer manage them"},
    {"quota", "SIZE", FIELD(quota),
     "bound the data of NAME and its children; 0: no bound"},
    {.help = "\n"
             "With a token of \"token new\", add can be repeated:\n"},
    {"from", "FILE", FIELD(from), "read the token from FILE; - is stdin"},
    {"replace", nullptr, FIELD(replaces),
     "replace NAME if it differs, and end its children"},
    {.help = "\n"},
    {"long", nullptr, FIELD(is_long), .letter = 'l',
     .help = "for ls: also the expiry, origin, last use and data"},
    {},
};

const struct cli_option cli_whoami_options[] = {
    {"long", nullptr, FIELD(is_long), .letter = 'l',
     .help = "also show the expiry, origin, last use and data"},
    {},
};

int cli_run_whoami(struct remote *remote)
{
    return remote_run(remote, remote_request(OP_WHOAMI, nullptr), print_users,
                      print_json);
}
