/*
 * top_view.c - formats the cluster's report of callers and brakes (rate limits) for `consens top`
 * and `consens brake`.
 */
#include "cli/admin/top_view.h"

#include "base/error.h"
#include "base/escape.h"
#include "base/extremes.h"
#include "base/text.h"
#include "cli/console.h"
#include "cli/terminal/table.h"
#include "cli/terminal/terminal.h"
#include "protocol/wire/in_json.h"

static const char *text_of(const json_t *object, const char *name)
{
    const char *text = json_string_value(json_object_get(object, name));
    return text != nullptr ? text : "";
}

static long long number_of(const json_t *object, const char *name)
{
    return json_integer_value(json_object_get(object, name));
}

/* Masks control characters, because clients choose the names and keys that the line shows. */
static void add_line(struct error *line, struct cs_buffer *out)
{
    console_sanitize(line->text);
    text_format(out, "%s\n", line->text);
}

void top_view_add_names(const json_t *names, struct cs_buffer *out)
{
    for (size_t i = 0; i < json_array_size(names); i++) {
        text_append(out, i > 0 ? ", " : "");
        escape_append(out, in_json_view(json_array_get(names, i)));
    }
}

void top_view_add_table(const json_t *report, struct cs_buffer *out)
{
    const json_t *rows = json_object_get(report, "callers");
    struct table table =
        table_of("CALLER\t>REQUESTS/S\t?>REFUSED/S\t>WORK\t?>DATA/S\t"
                 "?>WATCHES\t?>WAITING\t?>CONNECTIONS\t?>MEMORY\t~COSTLIEST");
    for (size_t i = 0; i < json_array_size(rows); i++) {
        const json_t *row = json_array_get(rows, i);
        const json_t *costliest = json_object_get(row, "costliest");
        struct error request = {};
        error_add(&request, "%s %s", text_of(costliest, "operation"),
                  text_of(costliest, "key"));
        escape_append(&table.rows, view_of_text(text_of(row, "caller")));
        text_format(&table.rows, "\t%lld\t%lld\t%.1f%%\t%s\t%lld\t%lld\t%lld\t%s\t",
                    number_of(row, "requests"), number_of(row, "refusals"),
                    (double)number_of(row, "work_us") / 1e4,
                    terminal_bytes((uint64_t)number_of(row, "bytes")).text,
                    number_of(row, "watches"), number_of(row, "waiting"),
                    number_of(row, "connections"),
                    terminal_bytes((uint64_t)number_of(row, "address_bytes")).text);
        add_line(&request, &table.rows);
    }
    table_flush(&table, out);
}

void top_view_add_callers(const json_t *report, struct cs_buffer *out)
{
    const json_t *rows = json_object_get(report, "callers");
    size_t width = strlen("CALLER");
    for (size_t i = 0; i < json_array_size(rows); i++) {
        width = larger(width, strlen(text_of(json_array_get(rows, i), "caller")));
    }
    struct error line = {};
    (void)error_set(
        &line, "%-*s  REQ/S DENY/S WORK%%   KB/S WATCHES WAITS CONNS   MB  COSTLIEST",
        (int)width, "CALLER");
    add_line(&line, out);
    for (size_t i = 0; i < json_array_size(rows); i++) {
        const json_t *row = json_array_get(rows, i);
        const json_t *costliest = json_object_get(row, "costliest");
        (void)error_set(
            &line, "%-*s %6lld %6lld %5.1f %6lld %7lld %5lld %5lld %4lld  %s %s",
            (int)width, text_of(row, "caller"), number_of(row, "requests"),
            number_of(row, "refusals"), (double)number_of(row, "work_us") / 1e4,
            number_of(row, "bytes") / 1000, number_of(row, "watches"),
            number_of(row, "waiting"), number_of(row, "connections"),
            number_of(row, "address_bytes") / 1000000, text_of(costliest, "operation"),
            text_of(costliest, "key"));
        add_line(&line, out);
    }
}

void top_view_add_brakes(const json_t *report, struct cs_buffer *out)
{
    const json_t *rows = json_object_get(report, "brakes");
    for (size_t i = 0; i < json_array_size(rows); i++) {
        const json_t *row = json_array_get(rows, i);
        struct cs_buffer nodes = {};
        struct error line = {};
        top_view_add_names(json_object_get(row, "nodes"), &nodes);
        buffer_append(&nodes, "", 1);
        (void)error_set(
            &line, "%s is braked to %lld/s for %lld s on %s; %lld refused%s",
            text_of(row, "caller"), number_of(row, "rate"), number_of(row, "seconds"),
            (const char *)nodes.data, number_of(row, "refused"),
            number_of(row, "matches") == 0 ? "; no present caller matches" : "");
        add_line(&line, out);
        buffer_fini(&nodes);
    }
}

/* Overwrites the screen in place. It omits the lines that would scroll the heading away. */
void top_view_draw(struct cs_view lines)
{
    if (!terminal_has_controls(stdout)) {
        (void)printf("%.*s\n", (int)lines.bytes, (const char *)lines.data);
        return;
    }
    const struct winsize size = terminal_size(stdout);
    struct cs_view line;
    struct cs_buffer screen = {};
    text_append(&screen, "\033[H\033[?7l"); // to the top; the terminal cuts long lines
    for (int left = size.ws_row > 1 ? size.ws_row - 1 : 23;
         left > 0 && text_take_part(&lines, '\n', &line); left--) {
        text_format(&screen, "\033[K%.*s\n", (int)line.bytes, (const char *)line.data);
    }
    text_append(&screen, "\033[?7h\033[J");
    console_print(&screen);
}
