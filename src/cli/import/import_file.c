/*
 * import_file.c - tracks only brackets and quotes, to find the end of an object. The JSON parser of
 * src/protocol/wire then parses the object. The usual object needs neither (import_flat.h).
 */
#define _GNU_SOURCE // memrchr()

#include "cli/import/import_file.h"

#include "base/extremes.h"
#include "base/text.h"
#include "base/utf8.h"
#include "cli/import/import_flat.h"
#include "protocol/wire/in_json.h"

#include <inttypes.h>

enum {
    // A 1.5 MiB value escaped as \u0001, plus other fields.
    OBJECT_BYTES_MAX = 10 * 1024 * 1024,
    NO_BYTE = -1,
};

struct scan { // of one object
    size_t bytes;
    uint32_t depth;
    bool has_header; // these three refer to top-level fields
    bool has_key;
    bool has_other; // a field that an etcd export's envelope lacks
    bool is_at_etcd_list;
    bool has_more;  // "more" is true
    bool has_count; // "count" is above 0
};

/* Returns the unconsumed byte at this offset, or NO_BYTE. */
static int peek(struct input *input, size_t at)
{
    bool is_available = input->at + at < input->bytes.bytes ||
                        (at < OBJECT_BYTES_MAX && input_peek(input, at + 1).bytes > at);
    return is_available ? input->bytes.data[input->at + at] : NO_BYTE;
}

/* Returns the next byte. Also skips byte-order marks, since concatenated files have one each. */
static int skip_space(struct input *input)
{
    while (true) {
        struct cs_view rest = input_peek(input, UTF8_HEAD_BYTES);
        size_t bytes = rest.bytes - utf8_skip_mark(rest).bytes;
        while (bytes < rest.bytes && text_is_whitespace(rest.data[bytes])) {
            bytes++;
        }
        if (bytes == 0) {
            return peek(input, 0);
        }
        input_take(input, bytes);
    }
}

/* Starts after the opening quote. False: the string does not end on its line. */
static bool scan_string(struct input *input, struct scan *scan)
{
    int byte = 0;
    while ((byte = peek(input, scan->bytes)) != NO_BYTE) {
        scan->bytes += byte == '\\' && peek(input, scan->bytes + 1) != NO_BYTE ? 2 : 1;
        if (byte == '"' || byte == '\n') {
            break;
        }
    }
    return byte == '"';
}

/* `first` is the first byte of the value of this field. */
static void note_field(const struct import_file *file,
                       struct scan *scan,
                       struct cs_view name,
                       int first)
{
    bool is_header = view_is_text(name, "\"header\"");
    bool is_more = view_is_text(name, "\"more\"");
    bool is_count = view_is_text(name, "\"count\"");
    scan->has_header |= is_header;
    scan->has_key |= view_is_text(name, "\"key\"");
    scan->has_other |= !is_header && !is_more && !is_count;
    scan->is_at_etcd_list = file->place == IMPORT_ALONE && !scan->has_key &&
                            first == '[' && view_is_text(name, "\"kvs\"");
    scan->has_more |= is_more && first == 't';
    scan->has_count |= is_count && first != '0';
}

/* Advances to the end of the object, into etcd's "kvs" array, or to a syntax error. */
static void scan_object(struct import_file *file, struct scan *scan)
{
    struct input *input = file->input;
    size_t name_at = 0; // of the last string, with its quotes
    size_t name_bytes = 0;
    int before = ',';
    int byte = 0;
    while ((byte = peek(input, scan->bytes)) != NO_BYTE) {
        scan->bytes++;
        if (text_is_whitespace(byte)) {
            continue;
        }
        if (before == ':' && scan->depth == 1) {
            const uint8_t *name = input_peek(input, 0).data + name_at;
            note_field(file, scan, view_of(name, name_bytes), byte);
        }
        bool continues = !scan->is_at_etcd_list;
        if (byte == '"') {
            name_at = scan->bytes - 1;
            continues = scan_string(input, scan);
            name_bytes = scan->bytes - name_at;
        } else if (byte == '{' || byte == '[') {
            scan->depth++;
            continues = continues && (before == ',' || before == ':' || before == '[');
        } else if (byte == '}' || byte == ']') {
            continues = --scan->depth > 0;
        }
        if (!continues) {
            return;
        }
        before = byte;
    }
}

/* Starts after the array's closing bracket. */
static bool leave_list(struct import_file *file, struct error *out_error)
{
    struct scan rest = {.depth = file->place == IMPORT_IN_ETCD_LIST ? 1 : 0};
    if (rest.depth > 0) {
        scan_object(file, &rest);
        input_take(file->input, rest.bytes);
        file->is_partial |= rest.has_more;
    }
    file->place = IMPORT_ALONE;
    file->is_after_element = false;
    return rest.depth == 0 || error_set(out_error, "the etcd export does not end with }");
}

/* Consumes a comma or a bracket between objects. False: see out_error. */
static bool take_separator(struct import_file *file, int byte, struct error *out_error)
{
    bool is_in_list = file->place != IMPORT_ALONE;
    if (byte == NO_BYTE) {
        return error_set(out_error, "the file ends inside an array: it is truncated");
    }
    input_take(file->input, 1);
    if (byte == ',') {
        file->is_after_element = false;
    } else if (byte == '[' && !is_in_list) {
        file->place = IMPORT_IN_LIST;
        file->arrays++;
    } else if (byte == ']' && is_in_list) {
        return leave_list(file, out_error);
    } else if (file->is_after_element) {
        return error_set(out_error, "this is not JSON: a comma or ] is missing");
    } else {
        return error_set(out_error, "expected an object like {\"key\": \"k\", "
                                    "\"value\": \"v\"}, or an array of them");
    }
    return true;
}

/* ---- the marks of an export ---- */

static bool take_suffix(struct cs_view *text, const char *suffix)
{
    const size_t bytes = strlen(suffix);
    const bool has_it = text->bytes >= bytes &&
                        memcmp(text->data + text->bytes - bytes, suffix, bytes) == 0;
    text->bytes -= has_it ? bytes : 0;
    return has_it;
}

/* Exports before release 0.12.0 have the marks "first" and "last", and no count. */
static enum import_mark read_mark(struct cs_view text, uint64_t *out_count)
{
    if (take_suffix(&text, IMPORT_FIRST_MARK) ||
        take_suffix(&text, IMPORT_MARK "first\"}")) {
        return IMPORT_FIRST;
    }
    if (!take_suffix(&text, IMPORT_COUNT_END)) {
        return take_suffix(&text, IMPORT_MARK "last\"}") ? IMPORT_LAST : IMPORT_UNMARKED;
    }
    const uint8_t *quote = memrchr(text.data, '"', text.bytes);
    const size_t at = (size_t)(quote + 1 - text.data); // the text is valid JSON
    const struct cs_view digits = view_of(quote + 1, text.bytes - at);
    text.bytes = at;
    return take_suffix(&text, IMPORT_MARK) && text_parse_u64(digits, out_count)
               ? IMPORT_LAST
               : IMPORT_UNMARKED;
}

static void count_exported(struct import_file *file, struct cs_view text)
{
    struct import_export *export = &file->export;
    const enum import_mark mark = read_mark(text, &export->declared);
    export->objects++;
    if (mark == IMPORT_UNMARKED) {
        return;
    }
    if (export->begun == IMPORT_UNMARKED) {
        export->begun = mark;
        export->objects = 1;
        return;
    }
    if (mark == export->begun) {
        export->declared = 0;
    }
    const bool is_whole = mark != export->begun &&
                          (export->declared == 0 || export->declared == export->objects);
    if (!is_whole && file->flawed.begun == IMPORT_UNMARKED) {
        file->flawed = *export;
    }
    *export = (struct import_export){};
}

bool import_file_check_exports(const struct import_file *file, struct error *out_error)
{
    static const char ADVICE[] =
        "Export again; if you have changed the file on purpose, add --allow-partial";
    const struct import_export *flawed = &file->flawed;
    if (flawed->declared != 0) {
        return error_set(out_error,
                         "the export has %" PRIu64
                         " keys, but its last line says %" PRIu64 ". %s",
                         flawed->objects, flawed->declared, ADVICE);
    }
    const enum import_mark alone =
        flawed->begun != IMPORT_UNMARKED ? flawed->begun : file->export.begun;
    return alone == IMPORT_UNMARKED ||
           error_set(out_error,
                     "the export's %s line is missing, so the file may have been cut. %s",
                     alone == IMPORT_FIRST ? "last" : "first", ADVICE);
}

/* ---- objects ---- */

/* Consumes the object that is now in file->packed. */
static void take_object(struct import_file *file, size_t bytes)
{
    const struct cs_view text = view_of(input_peek(file->input, 0).data, bytes);
    file->objects++;
    count_exported(file, text);
    input_take(file->input, bytes);
    file->is_after_element = file->place != IMPORT_ALONE;
}

/* Looks no further than the input has been read. */
static bool take_flat(struct import_file *file, size_t bytes_max)
{
    const struct cs_view rest = input_peek(file->input, 0);
    const size_t bytes = import_flat_read(
        view_of(rest.data, smaller(rest.bytes, bytes_max)), &file->packed);
    if (bytes > 0) {
        take_object(file, bytes);
    }
    return bytes > 0;
}

static bool parse(struct import_file *file, size_t bytes, struct error *out_error)
{
    char reason[IN_JSON_REASON_BYTES] = "";
    uint32_t line_index = 0;
    if (bytes >= OBJECT_BYTES_MAX) {
        return error_set(out_error, "the object exceeds %d bytes", OBJECT_BYTES_MAX);
    }
    if (take_flat(file, bytes)) { // the scan has read the rest of it
        return true;
    }
    struct cs_view text = view_of(input_peek(file->input, 0).data, bytes);
    file->packed.bytes = 0;
    if (!in_json_read_part(text, &file->packed, &line_index, reason)) {
        file->line += line_index;
        return error_set(out_error, "%s", reason);
    }
    take_object(file, bytes);
    return true;
}

/* Consumes the start of an export of etcd, or all of one without keys. False: it is neither. */
static bool take_envelope(struct import_file *file, const struct scan *scan)
{
    bool is_empty = scan->depth == 0 && scan->has_header && !scan->has_other;
    if (!scan->is_at_etcd_list && !is_empty) {
        return false;
    }
    input_take(file->input, scan->bytes);
    file->arrays++;
    file->is_partial |= scan->has_more || (is_empty && scan->has_count);
    file->place = scan->is_at_etcd_list ? IMPORT_IN_ETCD_LIST : file->place;
    return true;
}

static enum import_found find(struct import_file *file, struct error *out_error)
{
    struct input *input = file->input;
    while (true) {
        int byte = skip_space(input);
        struct scan scan = {};
        if (byte == NO_BYTE && file->place == IMPORT_ALONE) {
            file->on_line = 0;
            file->line += file->line == 0;
            return IMPORT_END;
        }
        file->on_line = file->line == input->line_ends + 1 ? file->on_line : 0;
        file->line = input->line_ends + 1;
        if (byte != '{' || file->is_after_element) {
            if (!take_separator(file, byte, out_error)) {
                return IMPORT_MALFORMED;
            }
            continue;
        }
        if (take_flat(file, OBJECT_BYTES_MAX - 1)) {
            file->on_line++;
            return IMPORT_OBJECT;
        }
        scan_object(file, &scan);
        if (!take_envelope(file, &scan)) {
            file->on_line++;
            return parse(file, scan.bytes, out_error) ? IMPORT_OBJECT : IMPORT_MALFORMED;
        }
    }
}

enum import_found import_file_take(struct import_file *file, struct error *out_error)
{
    struct input *input = file->input;
    if (input->taken_bytes == 0 && utf8_is_utf16(input_peek(input, UTF8_HEAD_BYTES))) {
        file->line = 1;
        (void)error_set(out_error, IN_JSON_UTF16);
        return IMPORT_MALFORMED;
    }
    enum import_found found = find(file, out_error);
    return found != IMPORT_OBJECT && input->error != 0 ? IMPORT_UNREADABLE : found;
}
