#define _GNU_SOURCE // wcwidth()

#include "cli/keys/long_list.h"

#include "base/duration.h"
#include "base/escape.h"
#include "base/extremes.h"
#include "base/text.h"
#include "base/utf8.h"
#include "cli/console.h"

#include <locale.h>
#include <wchar.h>

enum { VALUE_COLUMNS_MIN = 16, GAP = 2 };

static const char CUT[] = "...";

/* Appends a duration as --ttl takes it, such as 1h30m, or else what the key ends with. */
static void add_ttl(const struct response_item *item, struct cs_buffer *rows)
{
    if (item->ttl_ms == 0) {
        text_append(rows, item->lease != 0        ? "lease"
                          : item->owner.bytes > 0 ? "owner"
                                                  : "-");
    }
    duration_append(rows, item->ttl_ms);
}

void long_list_add(const struct long_list *list,
                   const struct response_item *item,
                   struct cs_buffer *rows)
{
    escape_append(rows, item->key);
    if (item->is_prefix) {
        text_append(rows, "\t-\t-");
    } else {
        text_append(rows, "\t");
        add_ttl(item, rows);
        text_append(rows, "\t");
        text_append_u64(rows, item->modified_revision);
    }
    if (list->has_values) {
        text_append(rows, "\t");
        escape_append(rows, item->value);
    }
    text_append(rows, "\n");
}

/* Returns the bytes of the longest start of the UTF-8 text that fits into `limit` columns. */
static size_t fit(struct cs_view text, size_t limit, size_t *out_columns)
{
    size_t at = 0;
    *out_columns = 0;
    while (at < text.bytes) {
        size_t bytes =
            larger(utf8_character_bytes(view_of(text.data + at, text.bytes - at)), 1);
        wchar_t wide = L'?'; // stays so without a UTF-8 locale
        // It has its own state. NOLINTNEXTLINE(concurrency-mt-unsafe)
        (void)mbrtowc(&wide, (const char *)text.data + at, bytes, &(mbstate_t){0});
        size_t columns = wcwidth(wide) < 0 ? 1 : (size_t)wcwidth(wide);
        if (*out_columns + columns > limit) {
            break;
        }
        *out_columns += columns;
        at += bytes;
    }
    return at;
}

/* A key that is wider than `width_max` shifts only its own row. */
static void widen(struct long_list *list, struct cs_view rows, size_t width_max)
{
    struct cs_view row;
    struct cs_view cell;
    while (text_take_part(&rows, '\n', &row)) {
        for (int i = 0; i < LONG_LIST_ALIGNED && text_take_part(&row, '\t', &cell); i++) {
            size_t width = 0;
            if (fit(cell, width_max, &width) == cell.bytes) {
                list->widths[i] = larger(list->widths[i], width);
            }
        }
    }
}

static void add_aligned(const struct long_list *list,
                        struct cs_view row,
                        size_t columns,
                        struct cs_buffer *out)
{
    struct cs_view cell;
    size_t used = 0;
    size_t width = 0;
    for (int i = 0; i < LONG_LIST_ALIGNED && text_take_part(&row, '\t', &cell); i++) {
        buffer_append(out, cell.data, fit(cell, SIZE_MAX, &width));
        size_t padding = row.bytes > 0 ? larger(list->widths[i], width) - width + GAP : 0;
        memset(buffer_extend(out, padding), ' ', padding);
        used += width + padding;
    }
    size_t room = larger(columns, used + VALUE_COLUMNS_MIN) - used;
    bool is_cut = fit(row, room, &width) < row.bytes;
    buffer_append(out, row.data, fit(row, room - (is_cut ? strlen(CUT) : 0), &width));
    text_append(out, is_cut ? CUT : "");
    text_append(out, "\n");
}

void long_list_align(struct long_list *list, struct cs_buffer *rows)
{
    size_t columns = console_size().ws_col;
    locale_t utf8 = newlocale(LC_CTYPE_MASK, "C.UTF-8", NULL);
    locale_t before = uselocale(utf8); // NULL changes nothing
    struct cs_buffer page = {0};
    if (list->widths[1] == 0) {
        text_append(&page, list->has_values ? "KEY\tTTL\tREVISION\tVALUE\n"
                                            : "KEY\tTTL\tREVISION\n");
    }
    buffer_append(&page, rows->data, rows->bytes);
    struct cs_view rest = view_of(page.data, page.bytes - 1); // without the last newline
    struct cs_view row;
    widen(list, rest, larger(columns / 2, VALUE_COLUMNS_MIN));
    rows->bytes = 0;
    while (text_take_part(&rest, '\n', &row)) {
        add_aligned(list, row, columns, rows);
    }
    buffer_fini(&page);
    (void)uselocale(before);
    if (utf8 != NULL) {
        freelocale(utf8);
    }
}
