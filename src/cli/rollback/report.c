#include "cli/rollback/report.h"

#include "base/escape.h"
#include "base/log.h"
#include "base/plural.h"
#include "base/text.h"
#include "cli/console.h"
#include "cli/rollback/diff.h"
#include "cli/terminal/terminal.h"

enum { PREVIEW_BYTES = 24 * 1024 }; // of changed lines, for each of the three actions

static const enum tone TONES[] = {[UNDO_CREATE] = TONE_GOOD,
                                  [UNDO_UPDATE] = TONE_BOLD,
                                  [UNDO_DELETE] = TONE_BAD,
                                  [UNDO_SKIP_CHANGED] = TONE_WARNING};

static enum undo_action count_index_of(const struct undo_change *change)
{
    return undo_is_skip(change->action) ? UNDO_SKIP_CHANGED : change->action;
}

static void
add_action(struct cs_buffer *out, const struct undo_change *change, const char *key)
{
    const struct cs_view word = view_of_text(undo_action_word(change->action));
    terminal_paint(out, TONES[count_index_of(change)], word);
    text_format(out, "%*s %s", (int)(strlen("create") - word.bytes), "", key);
}

/*
 * Prints a change in one line. If that cannot show the values exactly, their changed lines replace
 * it on a terminal, and otherwise go to stderr, because scripts read stdout.
 */
static void print_change(struct rollback_report *report,
                         const char *key,
                         const struct undo_change *change)
{
    const struct cs_view current = change->current;
    const struct cs_view wanted = change->write.value;
    FILE *stream = terminal_is(stdout) ? stdout : stderr;
    struct cs_buffer lines = {};
    struct cs_buffer out = {};
    char from[TEXT_SHOWN_BYTES];
    char to[TEXT_SHOWN_BYTES];
    text_show(current, from);
    text_show(wanted, to);
    const bool is_hidden = !view_is_text(current, from) || !view_is_text(wanted, to);
    const bool has_lines =
        is_hidden && report->shown_bytes[change->action] < PREVIEW_BYTES;
    if (!has_lines || stream != stdout) {
        add_action(&out, change, key);
        text_append(&out, ": \"");
        terminal_paint(&out, TONE_BAD, view_of_text(from));
        text_append(&out, change->action == UNDO_UPDATE ? "\" -> \"" : "");
        terminal_paint(&out, TONE_GOOD, view_of_text(to));
        text_append(&out, "\"\n");
        console_print(&out);
    }
    if (has_lines) {
        diff_append(&lines, current, wanted);
        add_action(&out, change, key);
        text_append(&out, ":");
        for (struct cs_view line, rest = view_of_buffer(&lines);
             text_take_part(&rest, '\n', &line);) {
            text_append(&out, "\n");
            terminal_paint(&out,
                           line.data[2] == '-'   ? TONE_BAD
                           : line.data[2] == '+' ? TONE_GOOD
                                                 : TONE_PLAIN,
                           line);
        }
        (void)fflush(stdout);
        (void)fprintf(stream, "%.*s\n", (int)out.bytes, (const char *)out.data);
        buffer_fini(&out);
    }
    report->shown_bytes[change->action] += has_lines ? strlen(key) + lines.bytes : 0;
    report->unshown_count += is_hidden && !has_lines;
    buffer_fini(&lines);
}

static void print_key(struct rollback_report *report, const struct undo_change *change)
{
    struct cs_buffer line = {};
    console_clear_progress();
    if (report->remote->is_json) {
        struct json json = json_open_line(&line);
        (report->shows_values ? undo_change_put_json : undo_change_put_json_key)(&json,
                                                                                 change);
        (void)json_print_line(&json);
        return;
    }
    escape_append(&line, change->write.key);
    buffer_append(&line, "", 1);
    if (undo_is_skip(change->action) || !report->shows_values) {
        struct cs_buffer out = {};
        add_action(&out, change, (const char *)line.data);
        if (undo_is_skip(change->action)) {
            text_format(&out, ": %s", undo_skip_text(change->action));
        }
        text_append(&out, "\n");
        console_print(&out);
    } else {
        print_change(report, (const char *)line.data, change);
    }
    if (change->write.ttl_ms > 0) { // on stderr, because scripts read stdout
        (void)fflush(stdout);
        log_message("consens %s: %s gets its TTL back, with %llu s left",
                    report->remote->command, (const char *)line.data,
                    (unsigned long long)((change->write.ttl_left_ms + 999) / 1000));
    }
    buffer_fini(&line);
}

void rollback_report_page(struct rollback_report *report, const struct undo_page *page)
{
    struct undo_change change;
    for (struct cs_view rest = page->changes; undo_change_take(&rest, &change);) {
        report->counts[count_index_of(&change)]++;
        if (report->lists_writes || undo_is_skip(change.action)) {
            print_key(report, &change);
        }
    }
    console_show_progress(rollback_report_writes(report), UINT64_MAX);
}

uint64_t rollback_report_writes(const struct rollback_report *report)
{
    const unsigned long long *counts = report->counts;
    return counts[UNDO_CREATE] + counts[UNDO_UPDATE] + counts[UNDO_DELETE];
}

void rollback_report_totals(const struct rollback_report *report,
                            uint64_t revision,
                            uint64_t as_of)
{
    const unsigned long long *counts = report->counts;
    const bool is_confirmed = rollback_options_of(report->remote)->is_confirmed;
    console_clear_progress();
    if (report->remote->is_json) {
        struct cs_buffer line = {};
        struct json json = json_open_line(&line);
        json_put_bool(&json, "written", is_confirmed);
        for (enum undo_action action = 0; action <= UNDO_SKIP_CHANGED; action++) {
            json_put_u64(&json, undo_action_word(action), counts[action]);
        }
        json_put_u64(&json, "revision", revision);
        json_put_u64(&json, "as_of", as_of);
        (void)json_print_line(&json);
        return;
    }
    (void)printf(is_confirmed
                     ? "%llu created, %llu updated, %llu deleted, %llu skipped\n"
                     : "%llu to create, %llu to update, %llu to delete, %llu to skip.",
                 counts[UNDO_CREATE], counts[UNDO_UPDATE], counts[UNDO_DELETE],
                 counts[UNDO_SKIP_CHANGED]);
    if (!is_confirmed) {
        (void)printf("%cNothing is written without --yes\n",
                     terminal_is(stdout) ? '\n' : ' ');
    }
    if (report->unshown_count > 0) {
        (void)fflush(stdout);
        log_message("consens %s: the lines of %s are not shown. "
                    "Use a longer prefix, or --json --values",
                    report->remote->command,
                    plural_of(report->unshown_count, "more value").text);
    }
}
