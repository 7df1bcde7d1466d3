#include "config/zpl.h"

#include "base/alloc.h"
#include "base/bytes.h"
#include "base/check.h"
#include "base/plain_files.h"
#include "base/plural.h"
#include "base/text.h"
#include "config/lines.h"

#include <czmq.h>
#include <errno.h>
#include <string.h>

enum { INDENT_SPACES = 4 };

// The characters that zconfig allows in a name, except the slash, which no key contains.
static const char NAME_LETTERS[] = TEXT_ALPHANUMERIC "$-_@.&+";

struct zpl {
    zconfig_t *root; // owns the names and values of items
    size_t item_count;
    size_t linked_count; // items that have their name and value from zconfig
    bool has_text;       // some line is not blank
    struct zpl_item items[ZPL_ITEMS_MAX];
};

static size_t trimmed_bytes(const char *text, size_t bytes)
{
    while (bytes > 0 && (text[bytes - 1] == ' ' || text[bytes - 1] == '\t')) {
        bytes--;
    }
    return bytes;
}

static size_t skip_spaces(const struct line *line, size_t at)
{
    while (at < line->bytes && line->text[at] == ' ') {
        at++;
    }
    return at;
}

static bool is_end(const struct line *line, size_t at)
{
    return at >= line->bytes || line->text[at] == '#';
}

static bool check_bytes(const struct line *line, struct error *out_error)
{
    if (line->bytes > ZPL_LINE_BYTES_MAX) {
        return error_set(out_error, "%s:%u: the line is longer than %d bytes", line->file,
                         line->number, ZPL_LINE_BYTES_MAX);
    }
    for (size_t i = 0; i < line->bytes; i++) {
        unsigned char byte = (unsigned char)line->text[i];
        if (byte == '\t') {
            return error_set(out_error,
                             "%s:%u: the line contains a tab; indent by %d spaces",
                             line->file, line->number, INDENT_SPACES);
        }
        if (byte < ' ' || byte == 127) {
            return error_set(out_error,
                             "%s:%u: the line contains a control character (byte 0x%02x)",
                             line->file, line->number, byte);
        }
    }
    return true;
}

static bool scan_depth(const struct zpl *zpl,
                       const struct line *line,
                       size_t spaces,
                       struct error *out_error)
{
    size_t depth = spaces / INDENT_SPACES;
    size_t depth_max = 0;
    if (zpl->item_count > 0) {
        depth_max = zpl->items[zpl->item_count - 1].depth + 1;
    }
    if (spaces % INDENT_SPACES != 0) {
        return error_set(out_error, "%s:%u: indented by %s; indent by %d per level",
                         line->file, line->number, plural_of(spaces, "space").text,
                         INDENT_SPACES);
    }
    if (depth >= ZPL_DEPTH_MAX) {
        return error_set(out_error, "%s:%u: nested deeper than %d levels", line->file,
                         line->number, ZPL_DEPTH_MAX);
    }
    if (depth > depth_max) {
        return error_set(
            out_error,
            "%s:%u: indented by %zu spaces, but no line above it is indented by %zu",
            line->file, line->number, spaces, spaces - INDENT_SPACES);
    }
    return true;
}

static uint32_t find_parent(const struct zpl *zpl, uint32_t depth)
{
    for (size_t i = zpl->item_count; i > 0; i--) {
        if (zpl->items[i - 1].depth + 1 == depth) {
            return (uint32_t)(i - 1);
        }
    }
    return ZPL_NO_PARENT;
}

// Text copied from a web page may contain characters that look like spaces.
static bool refuse_rest(const struct line *line,
                        size_t at,
                        const char *problem,
                        struct error *out_error)
{
    static const struct {
        const char *bytes;
        const char *name;
    } invisible[] = {{"\xc2\xa0", "a no-break space (U+00A0)"},
                     {"\xe2\x80\x8b", "a zero-width space (U+200B)"},
                     {"\xef\xbb\xbf", "a byte-order mark (U+FEFF)"}};
    struct cs_view rest = view_of(line->text + at, line->bytes - at);
    for (size_t i = 0; i < sizeof invisible / sizeof invisible[0]; i++) {
        size_t bytes = strlen(invisible[i].bytes);
        if (rest.bytes >= bytes && memcmp(rest.data, invisible[i].bytes, bytes) == 0) {
            return error_set(
                out_error,
                "%s:%u: the line contains %s; delete it, and indent with plain spaces",
                line->file, line->number, invisible[i].name);
        }
    }
    return error_set(out_error, "%s:%u: %s \"%.*s\"", line->file, line->number, problem,
                     (int)rest.bytes, line->text + at);
}

static bool scan_quoted(const struct line *line, size_t at, struct error *out_error)
{
    char quote = line->text[at];
    const char *end = memchr(line->text + at + 1, quote, line->bytes - at - 1);
    if (end == nullptr) {
        return error_set(out_error, "%s:%u: the closing %c is missing", line->file,
                         line->number, quote);
    }
    at = skip_spaces(line, (size_t)(end - line->text) + 1);
    if (!is_end(line, at)) {
        return refuse_rest(line, at, "unexpected text after the value:", out_error);
    }
    return true;
}

static bool scan_after_name(const struct line *line,
                            size_t at,
                            bool *out_has_value,
                            struct error *out_error)
{
    at = skip_spaces(line, at);
    *out_has_value = false;
    if (is_end(line, at)) {
        return true;
    }
    if (line->text[at] != '=') {
        return refuse_rest(line, at, "expected \"=\" after the name of the key, not",
                           out_error);
    }
    *out_has_value = true;
    at = skip_spaces(line, at + 1);
    bool is_quoted =
        at < line->bytes && (line->text[at] == '"' || line->text[at] == '\'');
    if (is_quoted) {
        return scan_quoted(line, at, out_error);
    }
    const char *comment = memchr(line->text + at, '#', line->bytes - at);
    return comment == nullptr || comment[-1] == ' ' ||
           error_set(
               out_error,
               "%s:%u: \"#\" begins a comment, which would cut this value short; put "
               "a space before it, or quote the value if it belongs there",
               line->file, line->number);
}

static bool scan_line(struct zpl *zpl,
                      const struct line *line,
                      struct cs_buffer *out_clean,
                      struct error *out_error)
{
    size_t spaces = skip_spaces(line, 0);
    if (is_end(line, spaces)) {
        return true;
    }
    if (!check_bytes(line, out_error) || !scan_depth(zpl, line, spaces, out_error)) {
        return false;
    }
    size_t at = spaces;
    while (at < line->bytes && strchr(NAME_LETTERS, line->text[at]) != nullptr) {
        at++;
    }
    struct zpl_item item = {.line = line->number,
                            .depth = (uint32_t)(spaces / INDENT_SPACES)};
    item.parent = find_parent(zpl, item.depth);
    if (at == spaces) {
        return refuse_rest(line, at, "expected the name of a key, not", out_error);
    }
    if (!scan_after_name(line, at, &item.has_value, out_error)) {
        return false;
    }
    if (zpl->item_count == ZPL_ITEMS_MAX) {
        return error_set(out_error, "%s:%u: more than %d keys", line->file, line->number,
                         ZPL_ITEMS_MAX);
    }
    zpl->items[zpl->item_count++] = item;
    buffer_append(out_clean, line->text, line->bytes);
    buffer_append(out_clean, "\n", 1);
    return true;
}

// Copies the lines that have an item to out_clean, for zconfig.
static bool scan(struct zpl *zpl,
                 const char *file,
                 struct cs_view text,
                 struct cs_buffer *out_clean,
                 struct error *out_error)
{
    struct lines lines;
    struct line line;
    if (!lines_begin(file, text, &lines, out_error)) {
        return false;
    }
    while (lines_next(&lines, &line)) {
        line.bytes = trimmed_bytes(line.text, line.bytes);
        zpl->has_text = zpl->has_text || line.bytes > 0;
        if (!scan_line(zpl, &line, out_clean, out_error)) {
            return false;
        }
    }
    return true;
}

// zconfig_execute() calls this for each item in the order of the file, after the root.
static int link_item(zconfig_t *node, void *context, int level)
{
    struct zpl *zpl = context;
    if (level == 0) {
        return 0;
    }
    if (zpl->linked_count == zpl->item_count) {
        return -1;
    }
    struct zpl_item *item = &zpl->items[zpl->linked_count++];
    if (item->depth + 1 != (uint32_t)level) {
        return -1;
    }
    item->name = zconfig_name(node);
    item->value = zconfig_value(node) != nullptr ? zconfig_value(node) : "";
    return 0;
}

static bool have_same_path(const struct zpl *zpl, uint32_t left, uint32_t right)
{
    while (left != ZPL_NO_PARENT && right != ZPL_NO_PARENT &&
           strcmp(zpl->items[left].name, zpl->items[right].name) == 0) {
        left = zpl->items[left].parent;
        right = zpl->items[right].parent;
    }
    return left == right;
}

static bool
check_duplicates(const struct zpl *zpl, const char *file, struct error *out_error)
{
    for (uint32_t i = 0; i < zpl->item_count; i++) {
        const struct zpl_item *later = &zpl->items[i];
        bool may_repeat =
            later->depth <= 1 && i + 1 < zpl->item_count && later[1].parent == i;
        for (uint32_t j = 0; j < i && !may_repeat; j++) {
            const struct zpl_item *earlier = &zpl->items[j];
            if (have_same_path(zpl, j, i)) {
                return error_set(out_error,
                                 "%s:%u: \"%s\" is given twice; the first is on line %u",
                                 file, later->line, later->name, earlier->line);
            }
        }
    }
    return true;
}

struct zpl *
zpl_parse(const char *file, const char *text, size_t text_bytes, struct error *out_error)
{
    struct zpl *zpl = alloc_zeroed(1, sizeof *zpl);
    struct cs_buffer clean = {};
    bool is_good = scan(zpl, file, view_of(text, text_bytes), &clean, out_error);
    if (is_good) {
        buffer_append(&clean, "", 1);
        zpl->root = zconfig_str_load((const char *)clean.data);
        is_good = zpl->root != nullptr &&
                  zconfig_execute(zpl->root, link_item, zpl) == 0 &&
                  zpl->linked_count == zpl->item_count;
        if (!is_good) {
            (void)error_set(out_error, "%s: this file cannot be read as ZPL", file);
        }
    }
    is_good = is_good && check_duplicates(zpl, file, out_error);
    buffer_fini(&clean);
    if (!is_good) {
        zpl_destroy(&zpl);
    }
    return zpl;
}

struct zpl *zpl_load(const char *file, struct error *out_error)
{
    struct cs_buffer text = {};
    int reason = files_load(file, 0, ZPL_FILE_BYTES_MAX + 1, &text);
    struct zpl *zpl = nullptr;
    if (reason != 0) {
        (void)error_set(out_error,
                        "%s: the configuration file cannot be read (%s); check the path "
                        "and its permissions%s",
                        file, files_strerror(reason).text,
                        reason == EACCES ? ", or try sudo" : "");
    } else if (text.bytes > ZPL_FILE_BYTES_MAX) {
        (void)error_set(out_error,
                        "%s: the configuration file is larger than %d bytes; is it the "
                        "right one?",
                        file, ZPL_FILE_BYTES_MAX);
    } else {
        zpl = zpl_parse(file, (const char *)text.data, text.bytes, out_error);
    }
    buffer_fini(&text);
    return zpl;
}

void zpl_destroy(struct zpl **zpl)
{
    if (*zpl != nullptr) {
        zconfig_destroy(&(*zpl)->root);
        free(*zpl);
        *zpl = nullptr;
    }
}

size_t zpl_item_count(const struct zpl *zpl)
{
    return zpl->item_count;
}

bool zpl_is_blank(const struct zpl *zpl)
{
    return !zpl->has_text;
}

const struct zpl_item *zpl_item(const struct zpl *zpl, size_t index)
{
    CHECK(index < zpl->item_count);
    return &zpl->items[index];
}
