/*
 * cluster.c - `consens member` and `consens leader`.
 */
#include "base/log.h"
#include "cli/admin/member_rows.h"
#include "cli/commands.h"
#include "cli/console.h"
#include "cli/remote/remote.h"
#include "cli/terminal/terminal.h"
#include "protocol/wire/in_json.h"

#include <stdio.h>
#include <string.h>

static void print_members(const struct remote *remote,
                          const struct consens_answer *answer)
{
    json_t *members = member_rows_read(view_of(answer->value, answer->value_bytes));
    if (members == nullptr) {
        log_message("consens %s: cannot parse the member list; use --json to print it "
                    "unparsed",
                    remote->command);
    }
    struct cs_buffer lines = {};
    if (terminal_is(stdout)) {
        member_rows_add_overview(members, terminal_size(stdout).ws_col, &lines);
    } else {
        member_rows_add_fields(members, &lines);
    }
    console_print(&lines);
    json_decref(members);
}

static bool is_listed(const struct consens_answer *list, const char *name)
{
    json_t *members = member_rows_read(view_of(list->value, list->value_bytes));
    bool is_found = false;
    for (size_t i = 0; i < json_array_size(members); i++) {
        const char *listed =
            json_string_value(json_object_get(json_array_get(members, i), "name"));
        is_found = is_found || (listed != nullptr && member_rows_is_name(name, listed));
    }
    json_decref(members);
    return is_found;
}

/*
 * A slow removal is retried, and the retry may find that the first try has removed the member. The
 * list that was requested before it tells this from a name that never was a member's.
 */
static void print_absent(const struct remote *remote,
                         const char *name,
                         struct consens_answer answer,
                         consens_future_t *earlier)
{
    const struct consens_answer *list = consens_future_get(earlier);
    bool is_retry = answer.try_count > 1;
    struct error text = {};
    if (is_retry && is_listed(list, name)) {
        (void)error_set(&text, "%s is no longer a member", name);
        answer.code = CONSENS_OK;
        answer.word = consens_code_word(CONSENS_OK);
        answer.applied = CONSENS_APPLIED_YES;
        answer.value = text.text;
        answer.value_bytes = strlen(text.text);
    } else if (is_retry && (list->code != CONSENS_OK || list->try_count > 1)) {
        (void)error_set(
            &text,
            "%s is not a member now; an earlier attempt of this command may have "
            "removed it",
            name);
    } else {
        (void)error_set(&text, "%s is not a member; \"consens member ls\" lists them",
                        name);
    }
    if (remote->is_json) {
        remote_print_json(remote, &answer);
    } else {
        (void)puts(text.text);
    }
}

/* Removing is idempotent, so a name that is no member's is no error. */
static int change_member(struct remote *remote, const char *name)
{
    consens_client_t *client = nullptr;
    consens_request_t *request = remote_request(remote->operation, name);
    int code =
        remote_set_options(remote, request) ? remote_connect(remote, &client) : CLI_USAGE;
    if (code != CLI_OK) {
        consens_request_destroy(&request);
        return code;
    }
    consens_future_t *earlier =
        remote->operation == OP_MEMBER_REMOVE
            ? remote_send(client, remote_request(OP_MEMBERS, nullptr))
            : nullptr;
    consens_future_t *future = remote_send(client, request);
    const struct consens_answer *answer = consens_future_get(future);
    consens_client_destroy(&client); // so a list that is still missing causes no wait
    if (earlier != nullptr && answer->code == CONSENS_NOT_FOUND) {
        print_absent(remote, name, *answer, earlier);
    } else {
        code = remote_check(remote, answer);
        if (code == CLI_OK) {
            (remote->is_json ? remote_print_json : remote_print_line)(remote, answer);
        }
    }
    consens_future_destroy(&earlier);
    consens_future_destroy(&future);
    return code == CLI_OK ? console_flush(code) : code;
}

/* Returns 0 if there is no such subcommand. */
static uint32_t find_member_operation(const char *word)
{
    static const struct {
        const char *word;
        uint32_t operation;
    } SUBCOMMANDS[] = {
        {"ls", OP_MEMBERS},
        {"list", OP_MEMBERS},
        {"rm", OP_MEMBER_REMOVE},
        {"remove", OP_MEMBER_REMOVE},
        {"promote", OP_MEMBER_PROMOTE},
        {"demote", OP_MEMBER_DEMOTE},
    };
    for (size_t i = 0; i < sizeof SUBCOMMANDS / sizeof *SUBCOMMANDS; i++) {
        if (strcmp(word, SUBCOMMANDS[i].word) == 0) {
            return SUBCOMMANDS[i].operation;
        }
    }
    return 0;
}

int cli_run_member(struct remote *remote)
{
    const struct cli_arguments arguments = remote->arguments;
    remote->arguments.count = 0; // they must not be printed as a key
    if (arguments.count > 1 && strcmp(arguments.values[0], "keep") == 0) {
        return cli_keep_members(
            remote, (struct cli_arguments){arguments.count - 1, arguments.values + 1});
    }
    bool is_keep = arguments.count > 0 && strcmp(arguments.values[0], "keep") == 0;
    if (!is_keep && cli_has_keep_options(remote)) {
        log_message("consens member: only keep takes --remove, --promote and --wait");
        return CLI_USAGE;
    }
    remote->operation =
        arguments.count > 0 ? find_member_operation(arguments.values[0]) : 0;
    if (remote->operation == OP_MEMBERS && arguments.count == 1) {
        return remote_run(remote, remote_request(OP_MEMBERS, nullptr), print_members,
                          remote_print_line);
    }
    if (op_changes_members(remote->operation) && arguments.count == 2 &&
        arguments.values[1][0] != '\0') {
        return change_member(remote, arguments.values[1]);
    }
    log_message(
        "consens member: expected ls, rm NAME, promote NAME, demote NAME or keep NAME... "
        "To add a member, start it with \"consens server --join=URL\"");
    return CLI_USAGE;
}

int cli_run_leader(struct remote *remote)
{
    const char *name = remote->arguments.values[0];
    remote->arguments.count = 0; // the name must not be printed as a key
    return remote_run(remote, remote_request(OP_LEADER, name), remote_print_line,
                      remote_print_json);
}
