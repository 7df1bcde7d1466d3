/*
 * status.c - `consens status`: all fields for a pipe, and one screen for a terminal.
 */
#include "base/clock.h"
#include "base/escape.h"
#include "base/extremes.h"
#include "base/log.h"
#include "base/text.h"
#include "cli/admin/member_rows.h"
#include "cli/admin/named_node.h"
#include "cli/commands.h"
#include "cli/console.h"
#include "cli/remote/etcd_url.h"
#include "cli/remote/hints.h"
#include "cli/remote/local_time.h"
#include "cli/terminal/terminal.h"
#include "wire/in_json.h"

#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

const struct cli_option cli_status_options[] = {
    {"all", NULL, CLI_FIELD(struct remote, shows_all),
     .help = "on a terminal, show all warnings and fields"},
    {"node", "NAME", CLI_FIELD(struct remote, node),
     .help = "show the status of this member"},
    ETCD_URL_OPTIONS,
    {0},
};

struct source { // the node whose status is shown
    consens_client_t *client;
    struct etcd_url *url; // instead of the client, or NULL
};

/* Returns the page as compact JSON, for free(). */
static char *text_of(json_t *page)
{
    char *text =
        json_dumps(page, JSON_COMPACT | JSON_ENSURE_ASCII | JSON_REAL_PRECISION(15));
    json_decref(page);
    return text;
}

/* ---- as indented lines ---- */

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
static void lay_out_status(struct cs_view status, struct cs_buffer *out)
{
    struct layout layout = {.out = out, .indent = -STEP};
    bool is_in_string = false;
    for (size_t i = 0; i < status.bytes; i++) {
        uint8_t byte = status.data[i];
        bool is_escaped = is_in_string && byte == '\\' && i + 1 < status.bytes;
        if (is_escaped) {
            put_char(&layout, '\\');
            byte = status.data[++i];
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

/* People read pipes too. Without its endpoints, advice would act on another cluster. */
static void print_status(struct cs_view status)
{
    struct cs_buffer lines = {0};
    lay_out_status(status, &lines);
    buffer_append(&lines, "", 1);
    const char *line = (const char *)lines.data;
    while (*line != '\0') {
        char text[LOG_LINE_BYTES];
        (void)snprintf(text, sizeof text, "%.*s", (int)strcspn(line, "\n") + 1, line);
        line += strlen(text);
        console_write(text, hints_complete(text));
    }
    buffer_fini(&lines);
}

/* ---- on a terminal ---- */

enum {
    TABLE_TIMEOUT_MS = 1000,
    FOOTER_ROWS = 6, // a blank line, figures, history, hint, and a prompt of two lines
};

struct screen {
    struct cs_buffer lines;
    size_t columns;
    size_t rows;
    bool has_warning;
};

/* The rows that the lines take once the terminal has wrapped them. */
static size_t rows_used(const struct screen *screen)
{
    size_t rows = 0;
    struct cs_view rest = view_of_buffer(&screen->lines);
    for (struct cs_view line; text_take_part(&rest, '\n', &line);) {
        rows += 1 + minus(terminal_width(line), 1) / screen->columns;
    }
    return rows;
}

/*
 * Appends a node's text as wrapped lines. If there is a label, it alone has the tone, and further
 * lines are indented.
 */
static void
put_text(const char *label, enum tone tone, const json_t *value, struct screen *screen)
{
    const char *indent = label[0] != '\0' ? "  " : "";
    char text[LOG_LINE_BYTES];
    (void)snprintf(text, sizeof text, "%s%s", label,
                   json_is_string(value) ? json_string_value(value) : "");
    escape_mask(text, hints_complete(text));
    terminal_wrap(text, minus(screen->columns, strlen(indent)));
    const size_t painted = label[0] != '\0' ? strlen(label) - 1 : strlen(text);
    terminal_paint(&screen->lines, tone, view_of(text, painted));
    for (const char *at = text + painted; *at != '\0'; at++) {
        text_format(&screen->lines, "%c%s", *at, *at == '\n' ? indent : "");
    }
    text_append(&screen->lines, "\n");
}

/* "health" is that of one node, while the summary speaks of all. */
static enum tone tone_of(const json_t *status)
{
    const struct cs_view health = in_json_view(json_object_get(status, "health"));
    const bool is_ok = view_is_text(health, "ok") &&
                       json_array_size(json_object_get(status, "findings")) == 0;
    return is_ok ? TONE_GOOD : view_is_text(health, "down") ? TONE_BAD : TONE_WARNING;
}

/* NULL: the node refuses the request, or has stopped responding. */
static json_t *fetch_members(struct source source)
{
    json_t *members = NULL;
    if (source.url != NULL) {
        json_t *page = NULL;
        (void)etcd_url_call(source.url, "/-/members", NULL, &page);
        members = json_incref(json_object_get(page, "members"));
        json_decref(page);
        return members;
    }
    consens_future_t *future = remote_send_timed(
        source.client, remote_request(OP_MEMBERS, NULL), TABLE_TIMEOUT_MS);
    const struct consens_answer *answer = consens_future_get(future);
    if (answer->code == CONSENS_OK) {
        members = member_rows_read(view_of(answer->value, answer->value_bytes));
    }
    consens_future_destroy(&future);
    return members;
}

/* Returns the number of warnings that do not fit. The first one is always shown. */
static size_t
put_warnings(const char *label, const json_t *warnings, struct screen *screen)
{
    size_t count = 0;
    for (; count < json_array_size(warnings); count++) {
        size_t bytes = screen->lines.bytes;
        put_text(label, TONE_WARNING, json_array_get(warnings, count), screen);
        if (screen->has_warning && rows_used(screen) + FOOTER_ROWS > screen->rows) {
            screen->lines.bytes = bytes;
            break;
        }
        screen->has_warning = true;
    }
    text_append(&screen->lines, count > 0 ? "\n" : "");
    return json_array_size(warnings) - count;
}

static void print_backup(const json_t *age_ms)
{
    if (json_is_integer(age_ms)) {
        (void)printf("Last backup: %s ago. ",
                     terminal_duration((uint64_t)json_integer_value(age_ms)).text);
    } else {
        (void)printf("No backup is known. ");
    }
}

/* After a crash, a node can have revisions that are older than its first time. */
static void print_reach(const json_t *status)
{
    const json_t *history = json_object_get(status, "history");
    const long long oldest =
        json_integer_value(json_object_get(history, "oldest_revision"));
    uint64_t time_s = 0;
    if (history != NULL &&
        oldest >= json_integer_value(json_object_get(status, "revision"))) {
        (void)puts("History here: no earlier revision");
    } else if (history != NULL) {
        const bool has_time = timestamp_parse(
            in_json_view(json_object_get(status, "history_since")), &time_s);
        terminal_say(stdout, "History here: back to revision %lld%s%s\n",
                     oldest > 0 ? oldest : 1, has_time ? ", by time to " : "",
                     has_time ? local_time_format(time_s).text : "");
    }
}

static void print_footer(const json_t *status, size_t hidden_warnings)
{
    const json_t *revision = json_object_get(status, "revision");
    const json_t *keys = json_object_get(status, "keys");
    const json_t *bytes = json_object_get(status, "bytes");
    const json_t *quota = json_object_get(status, "bytes_max");
    struct cs_buffer line = {0};
    text_append(&line, "Node ");
    escape_append(&line, in_json_view(json_object_get(status, "node")));
    text_append(&line, ", release ");
    escape_append(&line, in_json_view(json_object_get(status, "version")));
    if (json_is_integer(revision)) {
        text_format(&line, ": revision %lld, %s, %s",
                    (long long)json_integer_value(revision),
                    plural_of((uint64_t)json_integer_value(keys), "key").text,
                    terminal_bytes((uint64_t)json_integer_value(bytes)).text);
    }
    if (json_is_integer(quota)) {
        text_format(&line, " of %s",
                    terminal_bytes((uint64_t)json_integer_value(quota)).text);
    }
    terminal_say(stdout, "%.*s\n", (int)line.bytes, (const char *)line.data);
    buffer_fini(&line);
    print_reach(status);
    print_backup(json_object_get(status, "backup_age_ms"));
    (void)printf("--all shows ");
    if (hidden_warnings > 0) {
        (void)printf("%zu more warning%s and ", hidden_warnings,
                     hidden_warnings > 1 ? "s" : "");
    }
    (void)puts("all fields.");
}

/* The summary, the table and the warnings, and then the other fields or a footer. */
static void print_overview(const struct remote *remote,
                           struct source source,
                           const struct consens_answer *answer)
{
    json_t *status = in_json_load(view_of(answer->value, answer->value_bytes));
    const struct winsize size = terminal_size(stdout);
    struct screen screen = {.columns = size.ws_col,
                            .rows = remote->shows_all ? SIZE_MAX : size.ws_row};
    put_text("", tone_of(status), json_object_get(status, "summary"), &screen);
    text_append(&screen.lines, "\n");
    json_t *members = fetch_members(source);
    if (json_array_size(members) > 0) {
        member_rows_add_overview(members, remote->shows_all ? SIZE_MAX : size.ws_col,
                                 &screen.lines);
        text_append(&screen.lines, "\n");
        if (remote->shows_all) {
            member_rows_add_details(members, &screen.lines);
            text_append(&screen.lines, "\n");
        }
        (void)json_object_del(status, "members");
    }
    json_decref(members);
    size_t hidden =
        put_warnings("warning: ", json_object_get(status, "warnings"), &screen);
    hidden += put_warnings("finding: ", json_object_get(status, "findings"), &screen);
    console_print(&screen.lines);
    if (!remote->shows_all) {
        print_footer(status, hidden);
    } else {
        (void)json_object_del(status, "summary");
        (void)json_object_del(status, "warnings");
        (void)json_object_del(status, "findings");
        char *rest = text_of(json_incref(status)); // in ASCII, and thus without controls
        print_status(view_of_text(rest));
        free(rest);
    }
    json_decref(status);
}

/*
 * Checks that the status is that of the member in --node. From another machine or network, an
 * advertised address may lead to another node.
 */
static bool is_from_named(const struct remote *remote,
                          const struct consens_answer *answer)
{
    json_t *status = in_json_load(view_of(answer->value, answer->value_bytes));
    bool is_named =
        view_is_text(in_json_view(json_object_get(status, "node")), remote->node);
    json_decref(status);
    if (!is_named) {
        log_message("consens status: another node responds at the address that %s "
                    "advertises. Give its address with --endpoints, and omit --node",
                    remote->node);
    }
    return is_named;
}

static int print(const struct remote *remote,
                 struct source source,
                 const struct consens_answer *answer)
{
    if (remote->node != NULL && !is_from_named(remote, answer)) {
        return CLI_NOT_APPLIED;
    }
    if (remote->is_json) {
        remote_print_line(remote, answer);
    } else if (terminal_is(stdout)) {
        print_overview(remote, source, answer);
    } else {
        print_status(view_of(answer->value, answer->value_bytes));
    }
    return console_flush(CLI_OK);
}

/* A terminal's table is requested with the same client, so that it is from the same node. */
static int show_native(const struct remote *remote, uint32_t timeout_ms)
{
    consens_client_t *client = NULL;
    consens_request_t *request = consens_request_status();
    int code = !remote_set_options(remote, request) ? CLI_USAGE
               : remote->node != NULL               ? named_node_connect(remote, &client)
                                                    : remote_connect(remote, &client);
    if (code == CLI_OK) {
        consens_request_set_timeout(request, timeout_ms);
        consens_future_t *future = consens_send(client, request);
        const struct consens_answer *answer = consens_future_get(future);
        code = remote_check(remote, answer);
        code = code == CLI_OK ? print(remote, (struct source){.client = client}, answer)
                              : code;
        consens_future_destroy(&future);
        consens_client_destroy(&client);
    }
    consens_request_destroy(&request);
    return code;
}

/* Replaces *page by the status of the member in --node, which must be of the same cluster. */
static int turn_to_named(const struct remote *remote, struct etcd_url *url, json_t **page)
{
    json_t *first = *page;
    *page = NULL;
    int code = etcd_url_aim(url, remote->node);
    code = code == CLI_OK ? etcd_url_call(url, "/-/status", NULL, page) : code;
    if (code == CLI_OK && !json_equal(json_object_get(first, "cluster_id"),
                                      json_object_get(*page, "cluster_id"))) {
        log_message(
            "consens status: the node at the URL that %s advertises is not in this "
            "cluster. Give its address with --endpoints, and omit --node",
            remote->node);
        code = CLI_NOT_APPLIED;
    }
    json_decref(first);
    return code;
}

static int show_url(const struct remote *remote, struct etcd_url *url)
{
    json_t *page = NULL;
    etcd_url_use_password(url);
    int code = etcd_url_call(url, "/-/status", NULL, &page);
    if (code == CLI_OK && remote->node != NULL &&
        !view_is_text(in_json_view(json_object_get(page, "node")), remote->node)) {
        code = turn_to_named(remote, url, &page);
    }
    char *text = text_of(page);
    const struct consens_answer answer = {.value = text,
                                          .value_bytes = view_of_text(text).bytes};
    code = code == CLI_OK ? print(remote, (struct source){.url = url}, &answer) : code;
    free(text);
    return code;
}

/* Tries the endpoints as client URLs first: a node started as etcd may have no native port. */
int cli_run_status(struct remote *remote)
{
    uint64_t timeout_ms = CONSENS_TIMEOUT_MS;
    struct etcd_url url;
    if (!remote_read_timeout(remote, &timeout_ms)) {
        return CLI_USAGE;
    }
    const uint64_t until_ms = clock_now_ms() + timeout_ms;
    int code = etcd_url_find(remote, (uint32_t)timeout_ms, &url);
    const uint32_t left_ms = (uint32_t)larger(minus(until_ms, clock_now_ms()), 1);
    url.request.patience_ms = (uint32_t)timeout_ms;
    return code == CLI_CONTINUE ? show_native(remote, left_ms)
           : code == CLI_OK     ? show_url(remote, &url)
                                : code;
}
