#include "cli/admin/member_rows.h"

#include "base/extremes.h"
#include "base/text.h"
#include "cli/console.h"
#include "wire/in_json.h"

#include <jansson.h>
#include <stdio.h>
#include <string.h>

enum { GAP = 2, UNHEARD = 6, MEMBERSHIP = 7 };

static const struct {
    const char *field;
    const char *title;
    bool is_number;
    bool is_detail;
} TABLE[MEMBER_COLUMNS] = {
    {"name", "NAME", false, false},         {"role", "ROLE", false, false},
    {"address", "ADDRESS", false, true},    {"durable", "DURABLE", true, true},
    {"decided", "DECIDED", true, true},     {"behind", "BEHIND", true, false},
    {"unheard_ms", "UNHEARD", true, false}, {"membership", "MEMBERSHIP", false, false},
};

/* False: the value has another type. A cell without a value stays empty. */
static bool read_cell(const json_t *value, bool is_number, char out[MEMBER_CELL_BYTES])
{
    if (is_number && json_is_integer(value)) {
        (void)snprintf(out, MEMBER_CELL_BYTES, "%lld",
                       (long long)json_integer_value(value));
    } else if (!is_number && json_is_string(value)) {
        (void)snprintf(out, MEMBER_CELL_BYTES, "%s", json_string_value(value));
        console_sanitize(out);
    } else {
        return value == NULL || json_is_null(value);
    }
    return true;
}

bool member_rows_read(struct cs_view json, struct member_rows *out)
{
    json_t *body = in_json_load(json);
    const json_t *members = json_object_get(body, "members");
    bool is_read = json_is_array(members) && json_array_size(members) <= MEMBER_ROWS_MAX;
    for (; is_read && out->count < json_array_size(members); out->count++) {
        const json_t *member = json_array_get(members, out->count);
        for (uint32_t column = 0; is_read && column < MEMBER_COLUMNS; column++) {
            is_read = read_cell(json_object_get(member, TABLE[column].field),
                                TABLE[column].is_number, out->cells[out->count][column]);
        }
    }
    json_decref(body);
    return is_read;
}

bool member_rows_is_name(const char *given, const char *name)
{
    static const char HOST[] = "localhost:";
    static const char NUMERIC[] = "127.0.0.1:";
    return strcmp(given, name) == 0 ||
           (strncmp(given, HOST, sizeof HOST - 1) == 0 &&
            strncmp(name, NUMERIC, sizeof NUMERIC - 1) == 0 &&
            strcmp(given + sizeof HOST - 1, name + sizeof NUMERIC - 1) == 0);
}

void member_rows_add_units(struct member_rows *rows)
{
    for (uint32_t row = 0; row < rows->count; row++) {
        char *cell = rows->cells[row][UNHEARD];
        size_t bytes = strlen(cell);
        (void)snprintf(cell + bytes, MEMBER_CELL_BYTES - bytes, "%s",
                       bytes > 0 ? " ms" : "");
    }
}

/* Line 0 is the header. */
static const char *cell_at(const struct member_rows *rows, uint32_t line, uint32_t column)
{
    if (line == 0) {
        return TABLE[column].title;
    }
    const char *cell = rows->cells[line - 1][column];
    return cell[0] != '\0' ? cell : "-";
}

static size_t width_of(const struct member_rows *rows, uint32_t column)
{
    size_t widest = 0;
    for (uint32_t line = 0; line <= rows->count; line++) {
        widest = larger(widest, strlen(cell_at(rows, line, column)));
    }
    return widest;
}

void member_rows_format(const struct member_rows *rows,
                        size_t width_max,
                        struct cs_buffer *out)
{
    // Earlier releases do not report the membership.
    uint32_t last = rows->cells[0][MEMBERSHIP][0] != '\0' ? MEMBERSHIP : MEMBERSHIP - 1;
    size_t width = width_of(rows, last);
    for (uint32_t column = 0; column < last; column++) {
        width += width_of(rows, column) + GAP;
    }
    for (uint32_t line = 0; line <= rows->count; line++) {
        for (uint32_t column = 0; column < last; column++) {
            if (width <= width_max || !TABLE[column].is_detail) {
                text_format(out, "%-*s", (int)width_of(rows, column) + GAP,
                            cell_at(rows, line, column));
            }
        }
        text_format(out, "%s\n", cell_at(rows, line, last));
    }
}
