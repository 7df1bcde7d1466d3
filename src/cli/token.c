/*
 * token.c - `consens token add|ls|rm|root` and `consens whoami`.
 *
 * The command generates a new token's secret itself and sends only its digests.
 */
#include "base/escape.h"
#include "base/log.h"
#include "base/text.h"
#include "cli/commands.h"
#include "cli/console.h"
#include "cli/remote.h"
#include "client/client.h"
#include "client/request.h"
#include "wire/in_json.h"
#include "wire/reader.h"
#include "wire/user.h"

#include <signal.h>
#include <stdio.h>
#include <string.h>

enum {
    FIELDS_MAX = 64,
    NAME_COLUMN = 16,
    // The first token of a cluster needs all nodes, which may just have been started.
    ADD_TIMEOUT_MS = 15 * 1000,
};

struct rights { // the options of `token add`
    const char *prefixes[2][LIMIT_USER_GRANTS];
    struct cli_list read;
    struct cli_list write;
    bool is_monitor;
    bool is_admin;
    bool is_https_only;
};

/* ---- printing users ---------------------------------------------------------------- */

static void put_right(struct cs_buffer *rights, struct cs_view word)
{
    text_append(rights, rights->bytes > 0 ? ", " : "");
    escape_append(rights, word);
}

static void
take_grants(struct reader *reader, struct cs_view word, struct cs_buffer *rights)
{
    for (uint32_t left = reader_take_array(reader, 0, UINT32_MAX); left > 0; left--) {
        put_right(rights, word);
        text_append(rights, " \"");
        escape_append(rights, reader_take_bytes(reader, SIZE_MAX));
        text_append(rights, "\"");
    }
}

/* Appends a line like `web  read "config/", write "web/", monitor`. Skips unknown fields. */
static void take_user(struct reader *reader, struct cs_buffer *out)
{
    struct cs_buffer rights = {0};
    size_t start = out->bytes;
    for (uint32_t left = reader_take_map(reader, FIELDS_MAX); left > 0; left--) {
        struct cs_view field = reader_take_bytes(reader, SIZE_MAX);
        if (view_is_text(field, "name")) {
            escape_append(out, reader_take_nil(reader)
                                   ? view_of_text("-")
                                   : reader_take_bytes(reader, SIZE_MAX));
        } else if (view_is_text(field, "read") || view_is_text(field, "write")) {
            take_grants(reader, field, &rights);
        } else if (!view_is_text(field, "monitor") && !view_is_text(field, "admin") &&
                   !view_is_text(field, "https_only")) {
            reader_skip(reader);
        } else if (reader_take_bool(reader)) {
            put_right(&rights, field);
        }
    }
    do {
        text_append(out, " ");
    } while (out->bytes - start < NAME_COLUMN);
    text_append(&rights, rights.bytes > 0 ? "\n" : "no rights\n");
    buffer_append(out, rights.data, rights.bytes);
    buffer_fini(&rights);
}

static void take_users(struct reader *reader, struct cs_buffer *out)
{
    for (uint32_t left = reader_take_map(reader, FIELDS_MAX); left > 0; left--) {
        if (!view_is_text(reader_take_bytes(reader, SIZE_MAX), "tokens")) {
            reader_skip(reader);
            continue;
        }
        for (uint32_t count = reader_take_array(reader, 0, UINT32_MAX); count > 0;
             count--) {
            take_user(reader, out);
        }
    }
}

static void print_json(const struct remote *remote, const struct consens_answer *answer)
{
    (void)remote;
    console_write(answer->value, answer->value_bytes);
}

/* Prints the JSON itself if it cannot be parsed, so that no token is ever left out. */
static void print_users(const struct remote *remote, const struct consens_answer *answer)
{
    struct cs_buffer packed = {0};
    struct cs_buffer lines = {0};
    char reason[IN_JSON_REASON_BYTES];
    uint32_t line_index = 0;
    bool is_read = in_json_read_part(view_of(answer->value, answer->value_bytes), &packed,
                                     &line_index, reason);
    struct reader reader = reader_over(view_of_buffer(&packed), false);
    (remote->operation == OP_WHOAMI ? take_user : take_users)(&reader, &lines);
    if (is_read && reader_end(&reader)) {
        console_write(lines.data, lines.bytes);
    } else {
        print_json(remote, answer);
    }
    buffer_fini(&lines);
    buffer_fini(&packed);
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
    struct cs_buffer line = {0};
    struct json json = json_over(&line);
    json_open_object(&json, NULL);
    json_put_text(&json, "name", name);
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

static consens_request_t *
request_add(const char *name, const struct rights *rights, const struct token *token)
{
    struct cs_buffer value = {0};
    struct user user = {.digests = token_digests_of(token),
                        .is_https_only = rights->is_https_only,
                        .is_monitor = rights->is_monitor,
                        .is_admin = rights->is_admin};
    add_grants(&user, &rights->read, false);
    add_grants(&user, &rights->write, true);
    user_pack(&value, &user);
    consens_request_t *request =
        request_of(OP_TOKEN_ADD, name, strlen(name), value.data, value.bytes);
    consens_request_set_timeout(request, ADD_TIMEOUT_MS);
    buffer_fini(&value);
    return request;
}

static int send_add(const struct remote *remote,
                    consens_client_t *client,
                    const char *name,
                    const struct rights *rights)
{
    const uint8_t unknown[CURVE_KEY_BYTES] = {0};
    struct token token = token_generate(unknown);
    consens_future_t *future =
        remote_call(remote, client, request_add(name, rights, &token));
    int code =
        future != NULL ? remote_check(remote, consens_future_get(future)) : CLI_USAGE;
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
    return code;
}

static int add(const struct remote *remote, const char *name, const struct rights *rights)
{
    if (rights->read.count + rights->write.count > LIMIT_USER_GRANTS) {
        log_message(
            "consens token: a token has at most %d prefixes; use shorter ones that "
            "cover several",
            LIMIT_USER_GRANTS);
        return CLI_USAGE;
    }
    consens_client_t *client = NULL;
    int code = remote_connect(remote, &client);
    code = code == CLI_OK ? send_add(remote, client, name, rights) : code;
    consens_client_destroy(&client);
    return code;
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

/* ---- the commands ------------------------------------------------------------------ */

enum subcommand { ADD, LS, RM, ROOT, SUBCOMMANDS };

static const char *const NAMES[SUBCOMMANDS] = {"add", "ls", "rm", "root"};

static bool has_rights(const struct rights *rights)
{
    return rights->read.count > 0 || rights->write.count > 0 || rights->is_monitor ||
           rights->is_admin || rights->is_https_only;
}

/* `arguments` are those after the subcommand. False: an error was printed. */
static bool check_arguments(enum subcommand subcommand,
                            const struct cli_arguments *arguments,
                            const struct rights *rights)
{
    char command[32];
    struct error error = {0};
    (void)snprintf(command, sizeof command, "token %s", NAMES[subcommand]);
    if (subcommand != ADD && has_rights(rights)) {
        log_message("consens %s: only \"token add\" takes rights", command);
        return false;
    }
    for (int i = 0; i < arguments->count; i++) {
        if (strlen(arguments->values[i]) > LIMIT_USER_NAME_BYTES &&
            strncmp(arguments->values[i], TOKEN_PREFIX, strlen(TOKEN_PREFIX)) == 0) {
            log_message("consens %s: an argument is a token; pass its name, which "
                        "\"consens whoami\" shows",
                        command);
            return false;
        }
    }
    if (subcommand == LS || subcommand == ROOT) {
        return cli_allow_arguments(command, arguments, 0, "it takes only options");
    }
    if (!cli_require_argument(command, arguments, "name")) {
        return false;
    }
    if (!user_check_name(view_of_text(arguments->values[0]), &error)) {
        log_message("consens %s: %s", command, error.text);
        return false;
    }
    return true;
}

static void print_word(const struct remote *remote, const struct consens_answer *answer)
{
    (void)remote;
    (void)puts(answer->word);
}

static int run(struct remote *remote, const struct rights *rights)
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
    if (!check_arguments(subcommand, &rest, rights)) {
        return CLI_USAGE;
    }
    remote->arguments.count = 0; // they must not be printed as a key
    remote->target.needs_credential = true;
    if (subcommand == ROOT) {
        return print_root(remote);
    }
    if (subcommand == LS) {
        return remote_run(remote, request_of(OP_TOKENS, NULL, 0, NULL, 0), print_users,
                          print_json);
    }
    const char *name = rest.values[0];
    return subcommand == ADD
               ? add(remote, name, rights)
               : remote_run(remote, request_of(OP_TOKEN_RM, name, strlen(name), NULL, 0),
                            print_word, remote_print_json);
}

int cli_run_token(int argc, char **argv)
{
    struct remote remote;
    struct rights rights = {0};
    rights.read = (struct cli_list){rights.prefixes[0], .capacity = LIMIT_USER_GRANTS};
    rights.write = (struct cli_list){rights.prefixes[1], .capacity = LIMIT_USER_GRANTS};
    const struct cli_option own[] = {{"read", .list = &rights.read},
                                     {"write", .list = &rights.write},
                                     {"monitor", .flag = &rights.is_monitor},
                                     {"admin", .flag = &rights.is_admin},
                                     {"https-only", .flag = &rights.is_https_only},
                                     {0}};
    int code = remote_parse_more(&remote, TAKES_NOTHING, own, argc, argv);
    return code == CLI_CONTINUE ? run(&remote, &rights) : code;
}

int cli_run_whoami(int argc, char **argv)
{
    struct remote remote;
    int code = 0;
    if (!remote_parse(&remote, OP_WHOAMI, argc, argv, &code)) {
        return code;
    }
    return remote_run(&remote, request_of(OP_WHOAMI, NULL, 0, NULL, 0), print_users,
                      print_json);
}
