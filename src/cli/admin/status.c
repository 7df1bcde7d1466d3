/*
 * status.c - `consens status`: all fields for a pipe, and one screen for a terminal.
 */
#include "base/escape.h"
#include "base/extremes.h"
#include "base/json.h"
#include "base/log.h"
#include "base/text.h"
#include "cli/admin/member_rows.h"
#include "cli/admin/named_node.h"
#include "cli/commands.h"
#include "cli/console.h"
#include "cli/remote/cluster_query.h"
#include "cli/remote/hints.h"
#include "cli/remote/local_time.h"
#include "cli/remote/remote.h"
#include "cli/terminal/terminal.h"
#include "protocol/wire/in_json.h"

#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct status_options {
    bool shows_all;
    const char *node;
};

static const struct status_options *options_of(const struct remote *remote)
{
    return remote->own;
}

const struct cli_option cli_status_options[] = {
    {"all", nullptr, REMOTE_OWN(struct status_options, shows_all),
     .help = "on a terminal, show all warnings and fields"},
    {"node", "NAME", REMOTE_OWN(struct status_options, node),
     .help = "show the status of this member"},
    {},
};

#define DUMP_FLAGS (JSON_COMPACT | JSON_ENSURE_ASCII | JSON_REAL_PRECISION(15))

/* ---- as indented lines ---- */

enum { STEP = 2 };

struct layout {
    struct cs_buffer *out;
    bool is_ascii; // strings are escaped as ASCII, and not as a node does
};

/* A string keeps the escapes of JSON, so that it is safe on a terminal, but not its quotes. */
static void put_scalar(struct layout layout, const json_t *value)
{
    struct cs_buffer text = {};
    if (json_is_string(value) && !layout.is_ascii) {
        json_put_string(&(struct json){.out = &text}, nullptr, in_json_view(value));
    } else {
        char *dumped = json_dumps(value, DUMP_FLAGS | JSON_ENCODE_ANY);
        text_append(&text, dumped);
        free(dumped);
    }
    const size_t quote = json_is_string(value) ? 1 : 0;
    buffer_append(layout.out, text.data + quote, text.bytes - 2 * quote);
    buffer_fini(&text);
}

// in_json_load() limits the depth. NOLINTBEGIN(misc-no-recursion)
/* The parts of an object or an array, on one line: "log_bytes 41943040, later [1, {a 2}]". */
static void put_parts(struct layout layout, json_t *whole)
{
    void *at = json_object_iter(whole);
    for (size_t i = 0; at != nullptr || i < json_array_size(whole); i++) {
        json_t *part =
            at != nullptr ? json_object_iter_value(at) : json_array_get(whole, i);
        text_append(layout.out, i > 0 ? ", " : "");
        if (at != nullptr) {
            escape_append(layout.out, view_of_text(json_object_iter_key(at)));
            text_append(layout.out, " ");
            at = json_object_iter_next(whole, at);
        }
        if (json_is_object(part) || json_is_array(part)) {
            text_append(layout.out, json_is_object(part) ? "{" : "[");
            put_parts(layout, part);
            text_append(layout.out, json_is_object(part) ? "}" : "]");
        } else {
            put_scalar(layout, part);
        }
    }
}

/* Ends the line with the value. The items of an array follow on lines of their own. */
static void put_value(struct layout layout, json_t *value, int indent)
{
    if (json_is_object(value)) {
        put_parts(layout, value);
    } else if (!json_is_array(value)) {
        put_scalar(layout, value);
    }
    text_append(layout.out, "\n");
    for (size_t i = 0; i < json_array_size(value); i++) {
        json_t *item = json_array_get(value, i);
        text_format(layout.out, "%*s%s", indent + STEP, "",
                    json_is_object(item) ? "- " : "");
        put_value(layout, item, indent + STEP);
    }
}
// NOLINTEND(misc-no-recursion)

/*
 * Prints all fields, also those of later releases. People read pipes too, and without its
 * endpoints, advice would act on another cluster.
 */
static void print_status(json_t *status, bool is_ascii)
{
    struct cs_buffer lines = {};
    for (void *at = json_object_iter(status); at != nullptr;
         at = json_object_iter_next(status, at)) {
        escape_append(&lines, view_of_text(json_object_iter_key(at)));
        text_append(&lines, ": ");
        put_value((struct layout){&lines, is_ascii}, json_object_iter_value(at), 0);
    }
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
    FOOTER_SHARES = 3,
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
static json_t *fetch_members(consens_client_t *client)
{
    json_t *members = nullptr;
    consens_future_t *future =
        remote_send_timed(client, remote_request(OP_MEMBERS, nullptr), TABLE_TIMEOUT_MS);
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
    if (history != nullptr &&
        oldest >= json_integer_value(json_object_get(status, "revision"))) {
        (void)puts("History here: no earlier revision");
    } else if (history != nullptr) {
        const bool has_time = timestamp_parse(
            in_json_view(json_object_get(status, "history_since")), &time_s);
        terminal_say(stdout, "History here: back to revision %lld%s%s\n",
                     oldest > 0 ? oldest : 1, has_time ? ", by time to " : "",
                     has_time ? local_time_format(time_s).text : "");
    }
    const char *loss = json_string_value(json_object_get(status, "history_lost"));
    if (loss != nullptr) {
        terminal_say(stdout, "Note: %s.\n", loss);
    }
}

static void add_size(const char *before, const json_t *bytes, struct cs_buffer *line)
{
    if (json_is_integer(bytes)) {
        text_format(line, "%s%s", before,
                    terminal_bytes((uint64_t)json_integer_value(bytes)).text);
    }
}

/* A lone user without a quota is not worth a line. */
static bool has_shares(const json_t *status)
{
    const json_t *shares = json_object_get(status, "shares");
    return json_array_size(shares) > 1 ||
           json_is_integer(json_object_get(json_array_get(shares, 0), "quota_bytes"));
}

static void print_shares(const json_t *shares)
{
    struct cs_buffer line = {};
    for (size_t i = 0; i < smaller(json_array_size(shares), FOOTER_SHARES); i++) {
        const json_t *share = json_array_get(shares, i);
        text_append(&line, i == 0 ? "Largest users: " : ", ");
        escape_append(&line, in_json_view(json_object_get(share, "user")));
        add_size(" ", json_object_get(share, "bytes"), &line);
        add_size(" of ", json_object_get(share, "quota_bytes"), &line);
    }
    terminal_say(stdout, "%.*s\n", (int)line.bytes, (const char *)line.data);
    buffer_fini(&line);
}

static void print_footer(const json_t *status, size_t hidden_warnings)
{
    const json_t *revision = json_object_get(status, "revision");
    const json_t *keys = json_object_get(status, "keys");
    const json_t *bytes = json_object_get(status, "bytes");
    struct cs_buffer line = {};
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
    add_size(" of ", json_object_get(status, "bytes_max"), &line);
    terminal_say(stdout, "%.*s\n", (int)line.bytes, (const char *)line.data);
    buffer_fini(&line);
    if (has_shares(status)) {
        print_shares(json_object_get(status, "shares"));
    }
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
static void
print_overview(const struct remote *remote, consens_client_t *client, json_t *status)
{
    const struct winsize size = terminal_size(stdout);
    struct screen screen = {.columns = size.ws_col,
                            .rows = options_of(remote)->shows_all
                                        ? SIZE_MAX
                                        : minus(size.ws_row, has_shares(status))};
    put_text("", tone_of(status), json_object_get(status, "summary"), &screen);
    text_append(&screen.lines, "\n");
    json_t *members = fetch_members(client);
    if (json_array_size(members) > 0) {
        member_rows_add_overview(members,
                                 options_of(remote)->shows_all ? SIZE_MAX : size.ws_col,
                                 &screen.lines);
        text_append(&screen.lines, "\n");
        if (options_of(remote)->shows_all) {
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
    if (!options_of(remote)->shows_all) {
        print_footer(status, hidden);
    } else {
        (void)json_object_del(status, "summary");
        (void)json_object_del(status, "warnings");
        (void)json_object_del(status, "findings");
        print_status(status, true);
    }
}

/*
 * Checks that the status is that of the member in --node. From another machine or network, an
 * advertised address may lead to another node.
 */
static bool is_from_named(const struct remote *remote, const json_t *status)
{
    bool is_named = view_is_text(in_json_view(json_object_get(status, "node")),
                                 options_of(remote)->node);
    if (!is_named) {
        log_message("consens status: another node responds at the address that %s "
                    "advertises. Give its address with --endpoints, and omit --node",
                    options_of(remote)->node);
    }
    return is_named;
}

static int print(const struct remote *remote,
                 consens_client_t *client,
                 const struct consens_answer *answer)
{
    json_t *status = in_json_load(view_of(answer->value, answer->value_bytes));
    int code = CLI_OK;
    if (options_of(remote)->node != nullptr && !is_from_named(remote, status)) {
        code = CLI_NOT_APPLIED;
    } else if (remote->is_json) {
        remote_print_line(remote, answer);
    } else if (!json_is_object(status)) {
        log_message("consens status: the status is malformed; --json shows it");
        code = CLI_NOT_APPLIED;
    } else if (terminal_is(stdout)) {
        print_overview(remote, client, status);
    } else {
        print_status(status, false);
    }
    json_decref(status);
    return console_flush(code);
}

/* libconsens lets only the requests for the status pass if the endpoints lead to two clusters. */
static int check_one_cluster(consens_client_t *client, uint32_t timeout_ms)
{
    consens_future_t *future =
        remote_send_timed(client, remote_request(OP_ENDPOINTS, nullptr), timeout_ms);
    const struct consens_answer *answer = consens_future_get(future);
    const bool is_one = answer->code != CONSENS_TWO_CLUSTERS;
    if (!is_one) {
        log_message("consens status: %s: %s", answer->word, answer->detail);
    }
    consens_future_destroy(&future);
    return is_one ? CLI_OK : CLI_NOT_APPLIED;
}

/* A terminal's table is requested with the same client, so that it is from the same node. */
/* The address that a member advertises may lead to another cluster. */
static int check_namesake(const struct remote *remote, consens_client_t *client)
{
    const char *name = options_of(remote)->node;
    if (name == nullptr ||
        !cluster_query_is_replaced(remote, cluster_query_identify(client))) {
        return CLI_OK;
    }
    log_message("consens status: the node at the address that %s advertises is not in "
                "this cluster; correct that member's advertised address",
                name);
    return CLI_NOT_APPLIED;
}

int cli_run_status(struct remote *remote)
{
    uint64_t timeout_ms = CONSENS_TIMEOUT_MS;
    if (!remote_read_timeout(remote, &timeout_ms)) {
        return CLI_USAGE;
    }
    consens_client_t *client = nullptr;
    consens_request_t *request = consens_request_status();
    int code = !remote_set_options(remote, request) ? CLI_USAGE
               : options_of(remote)->node != nullptr
                   ? named_node_connect(remote, options_of(remote)->node, &client)
                   : remote_connect(remote, &client);
    if (code == CLI_OK) {
        consens_future_t *future = consens_send(client, request);
        const struct consens_answer *answer = consens_future_get(future);
        code = remote_check(remote, answer);
        code = code == CLI_OK ? check_namesake(remote, client) : code;
        code = code == CLI_OK ? print(remote, client, answer) : code;
        code = code == CLI_OK ? check_one_cluster(client, (uint32_t)timeout_ms) : code;
        consens_future_destroy(&future);
        consens_client_destroy(&client);
    }
    consens_request_destroy(&request);
    return code;
}
