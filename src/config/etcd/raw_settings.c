#include "config/etcd/raw_settings.h"

#include "base/alloc.h"
#include "base/check.h"
#include "base/duration.h"
#include "base/plain_files.h"
#include "base/size.h"
#include "base/text.h"
#include "config/variables.h"

#include <ctype.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { NUMBER_BYTES = 32 };

static const char PREFIX[] = "ETCD_";
static const char DIGITS[] = "0123456789";
static const double NUMBER_MAX = 9e18; // below INT64_MAX

/* ---- values ---- */

static bool is_one_of(const char *text, const char *const *words)
{
    while (*words != nullptr && strcmp(text, *words) != 0) {
        words++;
    }
    return *words != nullptr;
}

static bool parse_bool(const char *text, int64_t *out_value)
{
    static const char *const YES[] = {"1", "t", "T", "true", "True", "TRUE", nullptr};
    static const char *const NO[] = {"0", "f", "F", "false", "False", "FALSE", nullptr};
    *out_value = is_one_of(text, YES);
    return *out_value != 0 || is_one_of(text, NO);
}

// As in Go, 0x10 and 020 are 16, and underscores may separate digits. Helm writes 8e+09.
static bool parse_number(const char *text, int64_t *out_value)
{
    char plain[NUMBER_BYTES] = "";
    size_t bytes = 0;
    for (; *text != '\0' && bytes + 1 < sizeof plain; text++) {
        if (*text != '_') {
            plain[bytes++] = *text;
        }
    }
    if (*text != '\0' || strspn(plain + strspn(plain, "+-"), DIGITS) == 0) {
        return false;
    }
    char *end = nullptr;
    *out_value = strtoll(plain, &end, 0); // it saturates, and etcd has unsigned settings
    if (*end == '\0') {
        return true;
    }
    double real = strtod(plain, &end);
    bool fits = *end == '\0' && real > -NUMBER_MAX && real < NUMBER_MAX;
    *out_value = fits ? (int64_t)real : 0;
    return fits;
}

bool as_etcd_parse_duration(const char *text, int64_t *out_ns)
{
    bool is_negative = text[0] == '-';
    text += is_negative || text[0] == '+' ? 1 : 0;
    uint64_t ns = 0;
    bool is_good = strcmp(text, "0") == 0 ||
                   (duration_parse_ns(view_of_text(text), &ns) && ns <= INT64_MAX);
    *out_ns = is_good ? (int64_t)ns * (is_negative ? -1 : 1) : 0;
    return is_good;
}

// etcd takes only a bare number for these types. One with a unit is as clear. Rounds up.
static bool parse_with_unit(enum as_etcd_type type, const char *text, int64_t *out_value)
{
    uint64_t value = 0;
    bool is_good = type == AS_ETCD_BYTES ? size_parse_bytes(view_of_text(text), &value)
                                         : duration_parse_ms(view_of_text(text), &value);
    *out_value = (int64_t)(type == AS_ETCD_SECONDS ? (value + 999) / 1000 : value);
    return is_good && value <= INT64_MAX;
}

// Returns the expected form if the text does not have it, otherwise NULL.
static const char *parse_typed(enum as_etcd_type type,
                               enum as_etcd_origin origin,
                               const char *text,
                               int64_t *out_value)
{
    if (type == AS_ETCD_BOOL) {
        return parse_bool(text, out_value) ? nullptr : "true or false";
    }
    if (type == AS_ETCD_DURATION) {
        bool is_good = as_etcd_parse_duration(text, out_value) ||
                       (origin == AS_ETCD_FILE && parse_number(text, out_value)); // in ns
        return is_good ? nullptr : "a duration such as 500ms, 5s or 1h30m";
    }
    if (type == AS_ETCD_NUMBER) {
        return parse_number(text, out_value) ? nullptr : "a number";
    }
    if (parse_number(text, out_value) || parse_with_unit(type, text, out_value)) {
        return nullptr;
    }
    return type == AS_ETCD_BYTES ? "a number, or a size such as 2Gi"
                                 : "a number, or a duration such as 5s";
}

bool as_etcd_give(struct as_etcd_raw_settings *raw,
                  const struct as_etcd_row *row,
                  enum as_etcd_origin origin,
                  const char *text,
                  struct error *out_error)
{
    // cppcheck-suppress variableScope ; `text` may point to it
    char canonical[NUMBER_BYTES];
    if (row->type != AS_ETCD_TEXT && row->type != AS_ETCD_ANY) {
        int64_t value = 0;
        const char *expected = parse_typed(row->type, origin, text, &value);
        if (expected != nullptr) {
            char shown[TEXT_SHOWN_BYTES];
            text_show(view_of_text(text), shown);
            return error_set(out_error, "\"%s\" is invalid: expected %s", shown,
                             expected);
        }
        (void)snprintf(canonical, sizeof canonical, "%" PRId64, value);
        text = row->type != AS_ETCD_BOOL ? canonical : value != 0 ? "true" : "false";
    }
    size_t bytes = strlen(text) + 1;
    if (bytes > sizeof raw->texts - raw->used_bytes) {
        return error_set(out_error, "all values together have more than %d bytes",
                         AS_ETCD_VALUES_BYTES);
    }
    raw->values[as_etcd_row_index(row)].origin = origin;
    raw->values[as_etcd_row_index(row)].offset = raw->used_bytes;
    memcpy(raw->texts + raw->used_bytes, text, bytes);
    raw->used_bytes += (uint32_t)bytes;
    return true;
}

static size_t index_of(const char *name)
{
    const struct as_etcd_row *row = as_etcd_find_row(name);
    CHECK(row != nullptr);
    return as_etcd_row_index(row);
}

const char *as_etcd_text(const struct as_etcd_raw_settings *raw, const char *name)
{
    size_t index = index_of(name);
    return raw->values[index].origin == AS_ETCD_UNSET
               ? ""
               : raw->texts + raw->values[index].offset;
}

bool as_etcd_is_true(const struct as_etcd_raw_settings *raw, const char *name)
{
    return strcmp(as_etcd_text(raw, name), "true") == 0;
}

int64_t as_etcd_number(const struct as_etcd_raw_settings *raw, const char *name)
{
    return strtoll(as_etcd_text(raw, name), nullptr, 10);
}

struct as_etcd_label as_etcd_label(const struct as_etcd_raw_settings *raw,
                                   const char *name)
{
    struct as_etcd_label label;
    char capitals[NAMES_BYTES_MAX] = "";
    enum as_etcd_origin origin = raw->values[index_of(name)].origin;
    for (size_t i = 0; name[i] != '\0'; i++) {
        capitals[i] = (char)(name[i] == '-' ? '_' : toupper((unsigned char)name[i]));
    }
    if (origin == AS_ETCD_VARIABLE) {
        (void)snprintf(label.text, sizeof label.text, "%s%s (--%s)", PREFIX, capitals,
                       name);
    } else {
        (void)snprintf(label.text, sizeof label.text, "%s%s",
                       origin == AS_ETCD_FLAG ? "--" : "", name);
    }
    return label;
}

void as_etcd_list_add(struct error *list, const char *name)
{
    error_add(list, "%s%s", list->text[0] != '\0' ? "," : "", name);
}

void as_etcd_note_unknown(struct as_etcd_raw_settings *raw,
                          const char *name,
                          const char *as_flag)
{
    char shown[TEXT_SHOWN_BYTES];
    text_show(view_of_text(name), shown);
    const struct as_etcd_row *meant = as_etcd_suggest_row(as_flag);
    if (meant != nullptr && as_etcd_row_protects(meant)) {
        as_etcd_list_add(&raw->misspelt, shown);
        error_add(&raw->misspelt, " (%s?)", meant->name);
    } else {
        as_etcd_list_add(&raw->unknown, shown);
    }
}

/* ---- flags ---- */

static bool
refuse_argument(const char *argument, bool follows_bool, struct error *out_error)
{
    char shown[TEXT_SHOWN_BYTES];
    text_show(view_of_text(argument), shown);
    if (strcmp(argument, "grpc-proxy") == 0 || strcmp(argument, "gateway") == 0) {
        return error_set(out_error,
                         "there is no %s. Give clients the URLs of all members, or run "
                         "it with etcd's own program, which works with this cluster",
                         argument);
    }
    return error_set(out_error, "\"%s\" is not a flag; %s", shown,
                     follows_bool ? "a switch takes its value as in --flag=false"
                                  : "see --help");
}

static bool refuse_flag(const char *name, struct error *out_error)
{
    char shown[TEXT_SHOWN_BYTES];
    text_show(view_of_text(name), shown);
    const struct as_etcd_row *meant = as_etcd_suggest_row(name);
    (void)error_set(out_error, "unknown flag --%s; ", shown);
    for (const struct log_term *at = AS_ETCD_GLOSSARY; at->term != nullptr; at++) {
        if (strncmp(at->term, "--", 2) == 0 && strcmp(at->term + 2, name) == 0) {
            error_add(out_error, "use %s", at->meaning);
            return false;
        }
    }
    if (meant != nullptr) {
        error_add(out_error, "did you mean --%s?", meant->name);
    } else {
        error_add(out_error, "see --help");
    }
    return false;
}

// False: the flag is neither --help nor --version.
static bool
take_request(const char *name, const char *value, struct as_etcd_raw_settings *raw)
{
    int64_t is_on = 0;
    if (strcmp(name, "version") == 0 && parse_bool(value, &is_on)) {
        raw->wants_version = is_on != 0;
        return true;
    }
    raw->wants_help = strcmp(name, "help") == 0 || strcmp(name, "h") == 0;
    return raw->wants_help;
}

static bool
read_flags(char *const *at, struct as_etcd_raw_settings *raw, struct error *out_error)
{
    bool follows_bool = false;
    for (; *at != nullptr && strcmp(*at, "--") != 0 && !raw->wants_help; at++) {

        if ((*at)[0] != '-' || (*at)[1] == '\0') {
            return refuse_argument(*at, follows_bool, out_error);
        }
        const char *start = *at + ((*at)[1] == '-' ? 2 : 1);
        const char *equals = strchr(start, '=');
        const char *value = equals != nullptr ? equals + 1 : "true";
        char name[NAMES_BYTES_MAX];
        (void)snprintf(name, sizeof name, "%.*s", (int)strcspn(start, "="), start);
        if (take_request(name, value, raw)) {
            continue;
        }
        const struct as_etcd_row *row = as_etcd_find_row(name);
        if (row == nullptr) {
            return refuse_flag(name, out_error);
        }
        follows_bool = row->type == AS_ETCD_BOOL || row->type == AS_ETCD_ANY;
        if (equals == nullptr && !follows_bool && (value = *++at) == nullptr) {
            return error_set(out_error, "--%s needs a value", name);
        }
        struct error why;
        if (!as_etcd_give(raw, row, AS_ETCD_FLAG, value, &why)) {
            return error_set(out_error, "--%s: %.200s", name, why.text);
        }
    }
    // Nothing may follow "--".
    return raw->wants_help || *at == nullptr || at[1] == nullptr ||
           refuse_argument(at[1], false, out_error);
}

/* ---- variables ---- */

struct variable {
    char name[NAMES_BYTES_MAX];
    char as_flag[NAMES_BYTES_MAX];
    const char *value;
    const struct as_etcd_row *row; // or NULL
};

// False: the entry is empty, or not meant for etcd.
static bool read_variable(const char *entry, struct variable *out)
{
    size_t bytes = strcspn(entry, "=");
    if (!text_starts_any_case(view_of(entry, bytes), PREFIX) || entry[bytes] == '\0' ||
        entry[bytes + 1] == '\0') {
        return false;
    }
    out->value = entry + bytes + 1;
    (void)snprintf(out->name, sizeof out->name, "%.*s", (int)bytes, entry);
    (void)snprintf(out->as_flag, sizeof out->as_flag, "%s", out->name + strlen(PREFIX));
    for (char *at = out->as_flag; *at != '\0'; at++) {
        *at = (char)(*at == '_' ? '-' : tolower((unsigned char)*at));
    }
    bool is_exact = strpbrk(out->name, "abcdefghijklmnopqrstuvwxyz-") == nullptr;
    out->row = is_exact ? as_etcd_find_row(out->as_flag) : nullptr;
    return out->row != nullptr || !variables_is_of_service(out->name, out->value);
}

static bool
read_variables(char *const *at, struct as_etcd_raw_settings *raw, struct error *out_error)
{
    for (; *at != nullptr; at++) {
        struct variable variable;
        struct error why;
        if (!read_variable(*at, &variable)) {
            continue;
        }
        const struct as_etcd_row *row = variable.row;
        if (row == nullptr) {
            as_etcd_note_unknown(raw, variable.name, variable.as_flag);
        } else if (raw->values[as_etcd_row_index(row)].origin == AS_ETCD_FLAG) {
            as_etcd_list_add(&raw->shadowed, variable.name);
        } else if (!as_etcd_give(raw, row, AS_ETCD_VARIABLE, variable.value, &why)) {
            return error_set(out_error, "%s: %.200s", variable.name, why.text);
        }
    }
    return true;
}

/*
 * Bitnami's image sets root's password from these variables in its start script. Here they have no
 * effect, so their names are noted for a warning that they protect nothing.
 */
static void note_passwords(char *const *at, struct as_etcd_raw_settings *raw)
{
    for (; *at != nullptr; at++) {
        struct variable variable;
        if (read_variable(*at, &variable) &&
            (strcmp(variable.name, "ETCD_ROOT_PASSWORD") == 0 ||
             strcmp(variable.name, "ETCD_ROOT_PASSWORD_FILE") == 0)) {
            as_etcd_list_add(&raw->passwords, variable.name);
        }
    }
}

/* ---- the file ---- */

static const char *find_file(char *const *variables,
                             const struct as_etcd_raw_settings *raw)
{
    static const char ENTRY[] = "ETCD_CONFIG_FILE=";
    const char *path = as_etcd_text(raw, "config-file");
    for (char *const *at = variables; path[0] == '\0' && *at != nullptr; at++) {
        path = text_begins(*at, ENTRY) ? *at + strlen(ENTRY) : path;
    }
    return path;
}

// The texts stay, so the file's path remains valid.
static void drop_others(char *const *variables, struct as_etcd_raw_settings *raw)
{
    const struct as_etcd_row *file = as_etcd_find_row("config-file");
    for (size_t i = 0; i < as_etcd_row_count(); i++) {
        if (raw->values[i].origin == AS_ETCD_FLAG && as_etcd_row(i) != file) {
            as_etcd_list_add(&raw->dropped,
                             as_etcd_label(raw, as_etcd_row(i)->name).text);
        }
        raw->values[i].origin = AS_ETCD_UNSET;
    }
    for (char *const *at = variables; *at != nullptr; at++) {
        struct variable variable;
        if (read_variable(*at, &variable) && variable.row != file) {
            as_etcd_list_add(variable.row != nullptr ? &raw->dropped : &raw->unknown,
                             variable.name);
        }
    }
}

static bool
read_file(const char *path, struct as_etcd_raw_settings *raw, struct error *out_error)
{
    FILE *file = fopen(path, "re");
    if (file == nullptr) {
        return error_set(out_error, "cannot open the config-file %.1000s: %s", path,
                         files_strerror(errno).text);
    }
    char *text = alloc_bytes(AS_ETCD_FILE_BYTES + 1);
    size_t bytes = fread(text, 1, AS_ETCD_FILE_BYTES + 1, file);
    struct error why = {};
    bool is_good = false;
    if (ferror(file)) {
        (void)error_set(&why, " cannot be read: %s", files_strerror(errno).text);
    } else if (bytes > AS_ETCD_FILE_BYTES) {
        (void)error_set(&why, " has more than %d bytes", AS_ETCD_FILE_BYTES);
    } else {
        is_good = as_etcd_read_yaml(view_of(text, bytes), raw, &why);
    }
    (void)fclose(file);
    free(text);
    return is_good || error_set(out_error, "%.1000s:%.1000s", path, why.text);
}

bool as_etcd_gather(char *const *arguments,
                    char *const *variables,
                    struct as_etcd_raw_settings *out_raw,
                    struct error *out_error)
{
    memset(out_raw, 0, sizeof *out_raw);
    if (!read_flags(arguments, out_raw, out_error)) {
        return false;
    }
    if (out_raw->wants_help || out_raw->wants_version) {
        return true;
    }
    note_passwords(variables, out_raw);
    const char *path = find_file(variables, out_raw);
    if (path[0] == '\0') {
        return read_variables(variables, out_raw, out_error);
    }
    drop_others(variables, out_raw);
    uint32_t used_bytes = out_raw->used_bytes;
    bool is_read = read_file(path, out_raw, out_error);
    out_raw->is_file_empty = out_raw->used_bytes == used_bytes;
    return is_read;
}
