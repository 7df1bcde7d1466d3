/*
 * keys.c - `consens get`, `put`, `del` and the other commands that send one operation. Its row in
 * protocol/api/ops.h determines the arguments and the output.
 */
#include "base/escape.h"
#include "base/fs/files.h"
#include "base/log.h"
#include "base/text.h"
#include "cli/commands.h"
#include "cli/console.h"
#include "cli/remote/at.h"
#include "cli/remote/input.h"
#include "cli/remote/items.h"
#include "cli/remote/remote.h"
#include "cli/terminal/terminal.h"
#include "client/request.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

// The extra byte reveals an oversized value.
enum { READ_BYTES = CONSENS_VALUE_BYTES_MAX + 1 };

/* A program that fails before a pipe or a redirection leaves empty input, which is no value. */
static bool
read_file(const struct remote *remote, const char *path, struct cs_buffer *out)
{
    bool is_stdin = strcmp(path, "-") == 0;
    const char *name = is_stdin ? "stdin" : path;
    int error = input_read_file(is_stdin ? nullptr : path, READ_BYTES, out);
    if (error != 0) {
        log_message("consens %s: %s cannot be read: %s", remote->command, name,
                    files_strerror(error).text);
        return false;
    }
    const bool is_blank =
        out->bytes == 1 && out->data[0] == '\n'; // as from echo "$UNSET"
    if ((out->bytes == 0 || (is_stdin && is_blank)) && !remote->allows_empty) {
        log_message("consens %s: %s is empty, so nothing was written; to store an empty "
                    "value, use --text '' or add --allow-empty",
                    remote->command, name);
        return false;
    }
    return true;
}

/* Returns false after printing an error. */
static bool read_value(const struct remote *remote, struct cs_buffer *out)
{
    if (remote->file != nullptr) {
        return read_file(remote, remote->file, out);
    }
    const char *word =
        remote->text != nullptr ? remote->text : remote->arguments.values[1];
    if (remote->text == nullptr && strcmp(word, "-") == 0) {
        return read_file(remote, word, out);
    }
    if (remote->text == nullptr && word[0] == '@') {
        log_message("consens %s: a value that begins with \"@\" could be a file or a "
                    "text: use --file FILE or --text WORD",
                    remote->command);
        return false;
    }
    text_append(out, word);
    return true;
}

/*
 * Prints a stored value unchanged, and anything else with a newline. A terminal gets the value
 * escaped, and with a newline if it lacks one, so that the prompt begins a line.
 */
static void print(const struct remote *remote, const struct consens_answer *answer)
{
    enum op_returns returns = op_row_of(remote->operation)->returns;
    bool is_stored = returns == RETURNS_DATA || remote->flags[OPTION_PREV];
    bool has_value = is_stored || (answer->value != nullptr && returns != RETURNS_STATUS);
    const void *bytes = has_value ? answer->value : answer->word;
    size_t count = has_value ? answer->value_bytes : strlen(answer->word);
    struct cs_buffer shown = {};
    if (terminal_is(stdout)) {
        escape_append_lines(&shown, view_of(bytes, count));
        if (is_stored &&
            (count > 0 ? shown.data[shown.bytes - 1] != '\n' : returns == RETURNS_DATA)) {
            buffer_append(&shown, "\n", 1);
        }
        bytes = shown.data;
        count = shown.bytes;
    }
    console_write(bytes, count);
    buffer_fini(&shown);
    if (!is_stored) {
        (void)putchar('\n');
    }
}

static void print_items(const struct remote *remote, const struct consens_answer *answer)
{
    const struct consens_result details = items_details_of(answer);
    struct cs_buffer lines = {};
    (void)remote;
    items_put_lines(&lines, &details);
    console_print(&lines);
}

static bool
parse_amount(const struct remote *remote, const char *word, int64_t *out_amount)
{
    char *end = nullptr;
    errno = 0;
    long long amount = strtoll(word, &end, 10);
    bool is_number = end != word && *end == '\0' && errno == 0;
    if (!is_number) {
        log_message("consens %s: invalid amount \"%.64s\": expected an integer, such "
                    "as 1 or -5",
                    remote->command, word);
    }
    *out_amount = amount;
    return is_number;
}

static bool read_amount(const struct remote *remote, int64_t *out_amount)
{
    const char *negative = remote->negative;
    bool has_argument = remote->arguments.count > 1;
    const char *word = has_argument ? remote->arguments.values[1] : negative;
    if (has_argument && negative != nullptr) {
        log_message("consens %s: unexpected argument \"%s\"; it takes a key and a number",
                    remote->command, negative);
        return false;
    }
    *out_amount = 1;
    return word == nullptr || parse_amount(remote, word, out_amount);
}

int cli_run_operation(struct remote *remote)
{
    uint32_t operation = remote->operation;
    struct cs_buffer value = {};
    int64_t amount = 0;
    const char *key = remote->arguments.values[0];
    if (operation == OP_ADD && !remote->is_json && !terminal_is(stdout) &&
        !console_check_name(remote->command, view_of_text(key), '\n',
                            "nothing was written; use --json")) {
        return CLI_USAGE;
    }
    int code = at_apply(remote);
    if (code != CLI_OK) {
        return code;
    }
    if ((op_takes(operation, TAKES_AMOUNT) && !read_amount(remote, &amount)) ||
        (op_takes(operation, TAKES_VALUE) && !read_value(remote, &value))) {
        buffer_fini(&value);
        return CLI_USAGE;
    }
    struct consens_request *request =
        request_of(operation, key, strlen(key), value.data, value.bytes);
    request->base.command.op.amount = amount;
    buffer_fini(&value);
    return remote_run(remote, request,
                      remote->flags[OPTION_PREV_ITEM] ? print_items : print,
                      remote_print_json);
}
