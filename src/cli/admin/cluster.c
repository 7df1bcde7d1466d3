/*
 * cluster.c - `consens status`, `consens member` and `consens leader`.
 */
#include "base/escape.h"
#include "base/log.h"
#include "base/text.h"
#include "cli/commands.h"
#include "cli/console.h"
#include "cli/remote/remote.h"
#include "client/request.h"
#include "wire/in_json.h"

#include <jansson.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

/* ---- status, as indented lines ---- */

enum { STEP = 2, INDENT_MAX = 64 };

struct layout {
    struct cs_buffer *out;
    int indent;
    bool has_output;
    bool is_line_open; // the current line is not empty
    int inner_depth;   // inside an object printed on one line; 0: outside
};

static void put_char(struct layout *layout, char byte)
{
    for (int i = 0; !layout->is_line_open && i < layout->indent; i++) {
        buffer_append(layout->out, " ", 1);
    }
    layout->is_line_open = true;
    layout->has_output = true;
    buffer_append(layout->out, &byte, 1);
}

static void end_line(struct layout *layout)
{
    if (layout->is_line_open) {
        buffer_append(layout->out, "\n", 1);
        layout->is_line_open = false;
    }
}

/* A nested object is printed on one line: "disk: log_bytes 41943040, saving false". */
static void lay_out_inside(struct layout *layout, char byte)
{
    if (byte == '{' || byte == '[') {
        layout->inner_depth++;
    } else if (byte == '}' || byte == ']') {
        layout->inner_depth--;
    }
    if (byte == ':') {
        put_char(layout, ' ');
    } else if ((unsigned char)byte > ' ' && layout->inner_depth > 0) {
        put_char(layout, byte);
    }
    if (byte == ',') {
        put_char(layout, ' ');
    }
}

/* `{` and `[` indent by a step, `}` and `]` undo it, `,` ends the line. */
static void lay_out(struct layout *layout, char byte)
{
    bool is_deeper = byte == '{' || byte == '[';
    if (layout->inner_depth > 0) {
        lay_out_inside(layout, byte);
        return;
    }
    if (byte == '{' && layout->has_output) {
        if (!layout->is_line_open) { // a list item
            put_char(layout, '-');
            put_char(layout, ' ');
        }
        layout->inner_depth = 1;
        return;
    }
    if (is_deeper || byte == '}' || byte == ']') {
        end_line(layout);
        int indent = layout->indent + (is_deeper ? STEP : -STEP);
        layout->indent = indent < -STEP        ? -STEP
                         : indent > INDENT_MAX ? INDENT_MAX
                                               : indent;
    } else if (byte == ',') {
        end_line(layout);
    } else if (byte == ':') {
        put_char(layout, ':');
        put_char(layout, ' ');
    } else if ((unsigned char)byte > ' ') {
        put_char(layout, byte);
    }
}

/* The JSON is reformatted without being interpreted, so fields of later releases appear too. */
static void lay_out_status(const struct consens_answer *answer, struct cs_buffer *out)
{
    struct layout layout = {.out = out, .indent = -STEP};
    const char *json = answer->value;
    size_t bytes = answer->value_bytes;
    bool is_in_string = false;
    for (size_t i = 0; i < bytes; i++) {
        unsigned char byte = (unsigned char)json[i];
        bool is_escaped = is_in_string && byte == '\\' && i + 1 < bytes;
        if (is_escaped) {
            put_char(&layout, '\\');
            byte = (unsigned char)json[++i];
        } else if (byte == '"') {
            is_in_string = !is_in_string;
            continue;
        }
        if (!is_in_string) {
            lay_out(&layout, (char)byte);
        } else {
            put_char(&layout, byte < 0x20 || byte == 0x7f ? '?' : (char)byte);
        }
    }
    end_line(&layout);
}

static void print_status(const struct remote *remote, const struct consens_answer *answer)
{
    struct cs_buffer lines = {0};
    (void)remote;
    lay_out_status(answer, &lines);
    console_write(lines.data, lines.bytes);
    buffer_fini(&lines);
}

/* ---- members, as a table ---- */

enum { ROWS_MAX = 16, COLUMNS = 8, CELL_BYTES = 160 };

static const struct {
    const char *field;
    const char *title;
    bool is_number;
} TABLE[COLUMNS] = {
    {"name", "NAME", false},         {"role", "ROLE", false},
    {"address", "ADDRESS", false},   {"durable", "DURABLE", true},
    {"decided", "DECIDED", true},    {"behind", "BEHIND", true},
    {"unheard_ms", "UNHEARD", true}, {"membership", "MEMBERSHIP", false},
};

struct rows {
    char cells[ROWS_MAX][COLUMNS][CELL_BYTES];
    uint32_t count;
};

/* False: the value has another type. A cell without a value stays empty. */
static bool read_cell(const json_t *value, bool is_number, char out[CELL_BYTES])
{
    if (is_number && json_is_integer(value)) {
        (void)snprintf(out, CELL_BYTES, "%lld", (long long)json_integer_value(value));
    } else if (!is_number && json_is_string(value)) {
        (void)snprintf(out, CELL_BYTES, "%s", json_string_value(value));
        console_sanitize(out);
    } else {
        return value == NULL || json_is_null(value);
    }
    return true;
}

/* Parses the "members" array. False: the JSON is malformed. */
static bool read_rows(struct cs_view json, struct rows *out)
{
    json_t *body = in_json_load(json);
    const json_t *members = json_object_get(body, "members");
    bool is_read = json_is_array(members) && json_array_size(members) <= ROWS_MAX;
    for (; is_read && out->count < json_array_size(members); out->count++) {
        const json_t *member = json_array_get(members, out->count);
        for (uint32_t column = 0; is_read && column < COLUMNS; column++) {
            is_read = read_cell(json_object_get(member, TABLE[column].field),
                                TABLE[column].is_number, out->cells[out->count][column]);
        }
    }
    json_decref(body);
    return is_read;
}

/* Line 0 is the header. */
static const char *cell_at(const struct rows *rows, uint32_t line, uint32_t column)
{
    if (line == 0) {
        return TABLE[column].title;
    }
    const char *cell = rows->cells[line - 1][column];
    return cell[0] != '\0' ? cell : "-";
}

static int width_of(const struct rows *rows, uint32_t column)
{
    int widest = 0;
    for (uint32_t line = 0; line <= rows->count; line++) {
        int width = (int)strlen(cell_at(rows, line, column));
        widest = width > widest ? width : widest;
    }
    return widest;
}

static void print_rows(const struct rows *rows)
{
    // Earlier releases do not report the membership.
    uint32_t columns = rows->cells[0][COLUMNS - 1][0] != '\0' ? COLUMNS : COLUMNS - 1;
    for (uint32_t line = 0; line <= rows->count; line++) {
        for (uint32_t column = 0; column + 1 < columns; column++) {
            (void)printf("%-*s  ", width_of(rows, column), cell_at(rows, line, column));
        }
        (void)puts(cell_at(rows, line, columns - 1));
    }
}

static void print_members(const struct remote *remote,
                          const struct consens_answer *answer)
{
    struct rows rows = {0};
    if (!read_rows(view_of(answer->value, answer->value_bytes), &rows)) {
        log_message("consens %s: cannot parse the member list; use --json to print it "
                    "unparsed",
                    remote->command);
    }
    print_rows(&rows);
}

/* ---- status, on a terminal ---- */

enum { TABLE_TIMEOUT_MS = 1000 };

struct headline { // lines, ready to print; empty if the status has none
    struct cs_buffer summary;
    struct cs_buffer warnings;
};

static void put_line(const json_t *value, const char *label, struct cs_buffer *out)
{
    struct cs_view text = in_json_view(value);
    if (text.bytes > 0) {
        text_append(out, label);
        buffer_append(out, text.data, text.bytes);
        escape_mask(out->data + out->bytes - text.bytes, text.bytes);
        text_append(out, "\n");
    }
}

/* False: the JSON is malformed. Earlier releases send no summary. */
static bool read_headline(struct cs_view json, struct headline *out)
{
    json_t *body = in_json_load(json);
    const json_t *summary = json_object_get(body, "summary");
    const json_t *warnings = json_object_get(body, "warnings");
    bool is_read = json_is_object(body) && in_json_is_text(summary) &&
                   (warnings == NULL || json_is_array(warnings));
    put_line(summary, "", &out->summary);
    for (size_t i = 0; i < json_array_size(warnings); i++) {
        is_read = is_read && json_is_string(json_array_get(warnings, i));
        put_line(json_array_get(warnings, i), "warning: ", &out->warnings);
    }
    json_decref(body);
    return is_read;
}

static void print_paragraph(const struct cs_buffer *lines)
{
    if (lines->bytes > 0) {
        console_write(lines->data, lines->bytes);
        (void)putchar('\n');
    }
}

/* False: the node is too old for the request, or has stopped responding. */
static bool print_table(consens_client_t *client)
{
    struct rows rows = {0};
    consens_request_t *request = request_of(OP_MEMBERS, NULL, 0, NULL, 0);
    consens_request_set_timeout(request, TABLE_TIMEOUT_MS);
    consens_future_t *future = consens_send(client, request);
    consens_request_destroy(&request);
    const struct consens_answer *answer = consens_future_get(future);
    bool has_rows = answer->code == CONSENS_OK &&
                    read_rows(view_of(answer->value, answer->value_bytes), &rows) &&
                    rows.count > 0;
    consens_future_destroy(&future);
    if (has_rows) {
        print_rows(&rows);
        (void)putchar('\n');
    }
    return has_rows;
}

/* `omitted` has the beginnings of the fields to leave out with their items, and ends with NULL. */
static void print_fields(const struct consens_answer *answer, const char *const *omitted)
{
    struct cs_buffer lines = {0};
    bool is_omitted = false;
    lay_out_status(answer, &lines);
    for (size_t at = 0; at < lines.bytes;) {
        uint8_t *line = lines.data + at;
        const uint8_t *end = memchr(line, '\n', lines.bytes - at);
        size_t bytes = (size_t)(end - line);
        is_omitted = is_omitted && line[0] == ' ';
        for (const char *const *field = omitted; *field != NULL; field++) {
            is_omitted = is_omitted ||
                         view_begins_with(view_of(line, bytes), view_of_text(*field));
        }
        escape_mask(line, bytes);
        console_write(line, is_omitted ? 0 : bytes + 1);
        at += bytes + 1;
    }
    buffer_fini(&lines);
}

/* The summary, the table and the warnings, and then the fields that these do not show. */
static void print_overview(consens_client_t *client, const struct consens_answer *answer)
{
    struct headline headline = {0};
    const char *omitted[4] = {0};
    uint32_t count = 0;
    if (read_headline(view_of(answer->value, answer->value_bytes), &headline)) {
        omitted[count++] = "summary: ";
        omitted[count++] = "warnings: ";
    }
    print_paragraph(&headline.summary);
    if (print_table(client)) {
        omitted[count] = "members: ";
    }
    print_paragraph(&headline.warnings);
    print_fields(answer, omitted);
    buffer_fini(&headline.summary);
    buffer_fini(&headline.warnings);
}

/* Both requests use one client, so that the table is from the same node. */
static int run_overview(const struct remote *remote, consens_request_t *request)
{
    consens_client_t *client = NULL;
    consens_future_t *future = NULL;
    int code = remote_call(remote, request, &client, &future);
    if (code != CLI_OK) {
        return code;
    }
    code = remote_check(remote, consens_future_get(future));
    if (code == CLI_OK) {
        print_overview(client, consens_future_get(future));
        code = console_flush(code);
    }
    consens_future_destroy(&future);
    consens_client_destroy(&client);
    return code;
}

/* ---- the commands ---- */

static void print_value(const struct remote *remote, const struct consens_answer *answer)
{
    (void)remote;
    console_write(answer->value, answer->value_bytes);
    (void)putchar('\n');
}

int cli_run_status(struct remote *remote)
{
    return !remote->is_json && isatty(STDOUT_FILENO) != 0
               ? run_overview(remote, consens_request_status())
               : remote_run(remote, consens_request_status(), print_status, print_value);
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
            print_value(remote, answer);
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
                          print_value);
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
                      print_value, remote_print_json);
}
