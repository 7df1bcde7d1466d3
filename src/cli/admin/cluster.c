/*
 * cluster.c - `consens member` and `consens leader`.
 */
#include "base/log.h"
#include "cli/admin/member_rows.h"
#include "cli/commands.h"
#include "cli/console.h"
#include "cli/remote/remote.h"
#include "client/request.h"

#include <stdio.h>
#include <string.h>

static void print_members(const struct remote *remote,
                          const struct consens_answer *answer)
{
    struct member_rows rows = {0};
    if (!member_rows_read(view_of(answer->value, answer->value_bytes), &rows)) {
        log_message("consens %s: cannot parse the member list; use --json to print it "
                    "unparsed",
                    remote->command);
    }
    struct cs_buffer lines = {0};
    member_rows_format(&rows, SIZE_MAX, &lines);
    console_write(lines.data, lines.bytes);
    buffer_fini(&lines);
}

/* Removing is idempotent: a retry whose first response was lost finds no such member. */
static int change_member(struct remote *remote, const char *name)
{
    consens_client_t *client = NULL;
    consens_future_t *future = NULL;
    consens_request_t *request =
        request_of(remote->operation, name, strlen(name), NULL, 0);
    int code = remote_call(remote, request, &client, &future);
    if (code != CLI_OK) {
        return code;
    }
    consens_client_destroy(&client);
    const struct consens_answer *answer = consens_future_get(future);
    bool is_absent =
        remote->operation == OP_MEMBER_REMOVE && answer->code == CONSENS_NOT_FOUND;
    code = is_absent ? CLI_OK : remote_check(remote, answer);
    if (code == CLI_OK) {
        if (remote->is_json) {
            remote_print_json(remote, answer);
        } else if (is_absent) {
            (void)printf("%s is not a member; \"consens member ls\" lists them\n", name);
        } else {
            remote_print_line(remote, answer);
        }
        code = console_flush(code);
    }
    consens_future_destroy(&future);
    return code;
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
    if (!is_keep &&
        (remote->keep.removes || remote->keep.promotes || remote->keep.wait != NULL)) {
        log_message("consens member: only keep takes --remove, --promote and --wait");
        return CLI_USAGE;
    }
    remote->operation =
        arguments.count > 0 ? find_member_operation(arguments.values[0]) : 0;
    if (remote->operation == OP_MEMBERS && arguments.count == 1) {
        return remote_run(remote, request_of(OP_MEMBERS, NULL, 0, NULL, 0), print_members,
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
    return remote_run(remote, request_of(OP_LEADER, name, strlen(name), NULL, 0),
                      remote_print_line, remote_print_json);
}
