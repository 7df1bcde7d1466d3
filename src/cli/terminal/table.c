#include "cli/terminal/table.h"

#include "base/extremes.h"
#include "base/text.h"
#include "cli/console.h"
#include "cli/terminal/terminal.h"

enum { GAP = 2, CUT_COLUMNS_MIN = 12, OTHER_COLUMNS_MIN = 24 };

static const char CUT[] = "...";

struct column {
    bool is_right, is_optional, needs_content, is_cut; // the marks
    bool has_content;
    bool is_omitted;
};

struct table table_of(const char *heading)
{
    return (struct table){.heading = terminal_is(stdout) ? heading : nullptr,
                          .columns = terminal_size(stdout).ws_col};
}

/* Appends the row of titles, and returns their number. */
static size_t read_heading(const char *heading, struct column *out, struct cs_buffer *row)
{
    struct cs_view rest = view_of_text(heading);
    size_t count = 0;
    for (struct cs_view title; text_take_part(&rest, '\t', &title); count++) {
        out[count].needs_content = text_take_prefix(&title, "!");
        out[count].is_optional = text_take_prefix(&title, "?");
        out[count].is_right = text_take_prefix(&title, ">");
        out[count].is_cut = text_take_prefix(&title, "~");
        terminal_paint(row, TONE_BOLD, title);
        text_append(row, rest.bytes > 0 ? "\t" : "\n");
    }
    return count;
}

/* A cell that leaves no room for the other columns shifts only its own row. */
static void widen(struct table *table, struct column *columns, struct cs_view rows)
{
    const size_t width_max =
        larger(minus(table->columns, OTHER_COLUMNS_MIN), OTHER_COLUMNS_MIN);
    struct cs_view row;
    struct cs_view cell;
    for (bool is_title = !table->has_begun; text_take_part(&rows, '\n', &row);
         is_title = false) {
        for (size_t i = 0; text_take_part(&row, '\t', &cell); i++) {
            const size_t width =
                columns[i].is_cut ? CUT_COLUMNS_MIN : terminal_width(cell);
            table->widths[i] = larger(table->widths[i], width <= width_max ? width : 0);
            columns[i].has_content |=
                !is_title && !view_is_text(cell, "0") && !view_is_text(cell, "-");
        }
    }
}

static void omit_columns(struct table *table, struct column *columns, size_t count)
{
    size_t width = 0;
    for (size_t i = 0; i < count; i++) {
        table->is_blank[i] |=
            !table->has_begun && columns[i].needs_content && !columns[i].has_content;
        columns[i].is_omitted = table->is_blank[i];
        width += table->is_blank[i] ? 0 : table->widths[i] + (i > 0 ? GAP : 0);
    }
    for (int pass = 0; pass < 2; pass++) {
        for (size_t i = count; i-- > 0 && width > table->columns;) {
            if (columns[i].is_optional && columns[i].has_content == (pass == 1)) {
                columns[i].is_omitted = true;
                width -= table->widths[i] + GAP;
            }
        }
    }
}

static void add_row(const struct table *table,
                    const struct column *columns,
                    struct cs_view row,
                    struct cs_buffer *out)
{
    size_t used = 0;
    size_t spaces = 0; // due before the next cell, so that no line ends in any
    struct cs_view cell;
    for (size_t i = 0; text_take_part(&row, '\t', &cell); i++) {
        if (columns[i].is_omitted) {
            continue;
        }
        const size_t width = terminal_width(cell);
        const size_t padding = minus(table->widths[i], width);
        spaces += columns[i].is_right ? padding : 0;
        const size_t room = larger(minus(table->columns, used + spaces), CUT_COLUMNS_MIN);
        const bool is_cut = columns[i].is_cut && width > room;
        cell = is_cut ? terminal_fit(cell, room - strlen(CUT)) : cell;
        text_format(out, "%*s%.*s%s", (int)spaces, "", (int)cell.bytes,
                    (const char *)cell.data, is_cut ? CUT : "");
        used += spaces + width;
        spaces = GAP + (columns[i].is_right ? 0 : padding);
    }
    text_append(out, "\n");
}

void table_flush(struct table *table, struct cs_buffer *out)
{
    struct column columns[TABLE_COLUMNS_MAX] = {};
    struct cs_buffer page = {};
    const size_t count = read_heading(table->heading, columns, &page);
    page.bytes = table->has_begun ? 0 : page.bytes;
    buffer_append(&page, table->rows.data, table->rows.bytes);
    buffer_fini(&table->rows);
    struct cs_view rest = view_of_buffer(&page);
    widen(table, columns, rest);
    omit_columns(table, columns, count);
    table->has_begun = true;
    for (struct cs_view row; text_take_part(&rest, '\n', &row);) {
        add_row(table, columns, row, out);
    }
    buffer_fini(&page);
}

void table_print(struct table *table)
{
    struct cs_buffer lines = {};
    if (table->heading != nullptr && table->rows.bytes > 0) {
        table_flush(table, &lines);
    }
    console_print(&lines);
    console_print(&table->rows);
}
