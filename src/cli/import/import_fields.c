/* import_fields.c - extracts a key from one JSON object of an export by consens, etcd or Consul. */
#include "cli/import/import_fields.h"

#include "base/digest.h"
#include "base/json.h"
#include "base/log.h"
#include "base/text.h"
#include "cli/console.h"
#include "wire/reader.h"

enum { NAME_BYTES_SHOWN = 64 };

enum source { CONSENS = 1, ETCD = 2, CONSUL = 4 }; // the store that wrote the object

enum field {
    FIELD_KEY,
    FIELD_VALUE,
    FIELD_KEY_BASE64,
    FIELD_VALUE_BASE64,
    FIELD_TTL,
    FIELD_OWNER,
    FIELD_PREFIX,
    FIELD_MOD_REVISION,
    FIELD_LEASE,
    FIELD_LEASE_ID,
    FIELD_FLAGS,
    FIELD_REVISION,
    FIELDS_READ, // the fields below are dropped silently: keys get new revisions
};

static const struct {
    const char *name;
    uint32_t sources; // the stores that write this field
} FIELDS[] = {
    [FIELD_KEY] = {"key", CONSENS | ETCD | CONSUL},
    [FIELD_VALUE] = {"value", CONSENS | ETCD | CONSUL},
    [FIELD_KEY_BASE64] = {"key_base64", CONSENS}, // both are from `get --json`
    [FIELD_VALUE_BASE64] = {"value_base64", CONSENS},
    [FIELD_TTL] = {"ttl_ms", CONSENS | ETCD | CONSUL},
    [FIELD_OWNER] = {"owner", CONSENS | ETCD | CONSUL},
    [FIELD_PREFIX] = {"prefix", 0},
    [FIELD_MOD_REVISION] = {"mod_revision", ETCD},
    [FIELD_LEASE] = {"lease", CONSENS | ETCD},
    [FIELD_LEASE_ID] = {"lease_id", CONSENS},
    [FIELD_FLAGS] = {"flags", CONSUL},
    [FIELD_REVISION] = {"revision", CONSENS},
    {"created", CONSENS},
    {"version", CONSENS | ETCD},
    {"code", CONSENS},
    {"item_revision", CONSENS},
    {"created_revision", CONSENS},
    {"create_revision", ETCD},
};

enum { FIELD_COUNT = sizeof FIELDS / sizeof *FIELDS };

struct object {
    struct import_fields *fields;
    const struct import_file *file;
    struct cs_view values[FIELDS_READ]; // as msgpack; empty: missing or null
    bool is_present[FIELDS_READ];       // true even if the value is null
    enum source source;
    struct error *error;
};

/* ---- warnings ------------------------------------------------------------------------- */

static void warn(const struct object *object, const char *text)
{
    struct import_fields *fields = object->fields;
    uint64_t digest = digest_64(text, strlen(text), 0);
    bool is_new = fields->warned_count < IMPORT_WARNINGS_MAX;
    for (uint32_t i = 0; i < fields->warned_count && is_new; i++) {
        is_new = fields->warned[i] != digest;
    }
    if (is_new) {
        fields->warned[fields->warned_count++] = digest;
        console_clear_progress();
        log_message("consens import: line %llu of %s: %s%s",
                    (unsigned long long)object->file->line, object->file->input->name,
                    text,
                    fields->warned_count == IMPORT_WARNINGS_MAX
                        ? "; further warnings are not shown"
                        : "");
    }
}

static void warn_unknown_field(const struct object *object, struct cs_view name)
{
    struct error text = {0};
    (void)error_set(&text,
                    "the field \"%.*s\" is unknown and ignored; import reads \"key\", "
                    "\"value\", \"ttl_ms\" and \"owner\"",
                    name.bytes < NAME_BYTES_SHOWN ? (int)name.bytes : NAME_BYTES_SHOWN,
                    (const char *)name.data);
    warn(object, text.text);
}

static bool has(const struct object *object, enum field field)
{
    return object->values[field].bytes > 0;
}

static bool is_nonzero(const struct object *object, enum field field)
{
    struct reader reader = reader_over(object->values[field], false);
    (void)reader_take_u64(&reader, 0);
    return has(object, field) && reader.has_failed;
}

static void warn_about_source(const struct object *object)
{
    if (object->source == CONSENS &&
        (object->is_present[FIELD_MOD_REVISION] || object->is_present[FIELD_FLAGS])) {
        warn(object, "this looks like an etcd or Consul object, but its base64 is "
                     "not decoded; to decode it, import the whole export");
    }
    if (!object->fields->keeps_leases && is_nonzero(object, FIELD_LEASE)) {
        warn(object, "etcd leases are not imported: their keys get no TTL");
    }
    if (has(object, FIELD_LEASE_ID) && !has(object, FIELD_LEASE)) {
        warn(object, "\"lease_id\" is ignored without \"lease\": such keys get no lease");
    }
    if (object->source == ETCD && !has(object, FIELD_VALUE)) {
        warn(object, "keys without a value get an empty one; an export made with "
                     "--keys-only has no values at all");
    }
    if (object->source == CONSUL && is_nonzero(object, FIELD_FLAGS)) {
        warn(object, "Consul's flags are not imported");
    }
}

/* ---- fields --------------------------------------------------------------------------- */

/* Returns FIELD_COUNT for an unknown field. */
static size_t find_field(struct cs_view name)
{
    size_t field = 0;
    while (field < FIELD_COUNT && !view_is_text(name, FIELDS[field].name)) {
        field++;
    }
    return field;
}

/* Records the field values. Returns the stores whose format has all of the object's fields. */
static uint32_t find_values(struct object *object)
{
    struct reader reader = reader_over(view_of_buffer(&object->file->packed), false);
    uint32_t sources = CONSENS | ETCD | CONSUL;
    for (uint32_t left = reader_take_map(&reader, UINT32_MAX); left > 0; left--) {
        size_t field = find_field(reader_take_bytes(&reader, SIZE_MAX));
        size_t from = reader.at;
        sources &= field < FIELD_COUNT ? FIELDS[field].sources : 0;
        bool is_null = reader_take_nil(&reader);
        if (!is_null) {
            reader_skip(&reader);
        }
        if (field < FIELDS_READ) {
            object->is_present[field] = true;
            object->values[field] = reader_since(&reader, is_null ? reader.at : from);
        }
    }
    return sources;
}

static void warn_unknown_fields(const struct object *object)
{
    struct reader reader = reader_over(view_of_buffer(&object->file->packed), false);
    for (uint32_t left = reader_take_map(&reader, UINT32_MAX); left > 0; left--) {
        struct cs_view name = reader_take_bytes(&reader, SIZE_MAX);
        size_t field = find_field(name);
        if (field == FIELD_COUNT || (FIELDS[field].sources & object->source) == 0) {
            warn_unknown_field(object, name);
        }
        reader_skip(&reader);
    }
}

static enum source find_source(const struct object *object)
{
    enum import_place place = object->file->place;
    if (place == IMPORT_ALONE) {
        return CONSENS;
    }
    if (place == IMPORT_IN_ETCD_LIST || object->is_present[FIELD_MOD_REVISION]) {
        return ETCD;
    }
    return object->is_present[FIELD_FLAGS] ? CONSUL : CONSENS;
}

/* A missing field reads as empty. */
static bool read_text(const struct object *object, enum field field, struct cs_view *out)
{
    struct reader reader = reader_over(object->values[field], false);
    *out = reader_take_bytes(&reader, SIZE_MAX);
    return !has(object, field) || !reader.has_failed ||
           error_set(object->error, "\"%s\" is not a string: put it in quotes",
                     FIELDS[field].name);
}

static bool read_base64(const struct object *object,
                        enum field field,
                        struct cs_buffer *decoded,
                        struct cs_view *out)
{
    struct cs_view digits;
    decoded->bytes = 0;
    if (!read_text(object, field, &digits)) {
        return false;
    }
    bool is_valid = json_decode_base64(digits, decoded);
    *out = view_of_buffer(decoded);
    return is_valid ||
           error_set(object->error, "\"%s\" is not base64%s", FIELDS[field].name,
                     object->source == ETCD     ? ", which etcd exports use"
                     : object->source == CONSUL ? ", which Consul exports use"
                                                : "");
}

static bool read_key(const struct object *object, struct cs_view *out)
{
    enum field field = has(object, FIELD_KEY) ? FIELD_KEY : FIELD_KEY_BASE64;
    if (!has(object, field)) {
        return error_set(object->error, "%s",
                         has(object, FIELD_PREFIX)
                             ? "this is a key prefix, not a key; list the keys "
                               "without a delimiter"
                             : "\"key\" is missing: each key is an object like "
                               "{\"key\": \"k\", \"value\": \"v\"}");
    }
    return field == FIELD_KEY_BASE64 || object->source == ETCD
               ? read_base64(object, field, &object->fields->key, out)
               : read_text(object, field, out);
}

/* etcd and Consul omit empty values. */
static bool read_value(const struct object *object, struct cs_view *out)
{
    enum field field = has(object, FIELD_VALUE) ? FIELD_VALUE : FIELD_VALUE_BASE64;
    if (!has(object, field) && object->source == CONSENS) {
        return error_set(object->error,
                         "\"value\" is missing or null; an empty value is \"\"");
    }
    return field == FIELD_VALUE_BASE64 || object->source != CONSENS
               ? read_base64(object, field, &object->fields->value, out)
               : read_text(object, field, out);
}

static bool read_ttl(const struct object *object, uint64_t *out_ms)
{
    struct reader reader = reader_over(object->values[FIELD_TTL], false);
    *out_ms = reader_take_u64(&reader, UINT64_MAX);
    return !has(object, FIELD_TTL) || !reader.has_failed ||
           error_set(object->error, "\"ttl_ms\" is not a whole number of "
                                    "milliseconds, like 30000 without quotes");
}

/* Parses a lease ID, which is a signed 64-bit number, with or without quotes. */
static bool parse_lease(struct cs_view packed, int64_t *out)
{
    struct reader number = reader_over(packed, false);
    struct reader string = reader_over(packed, false);
    struct cs_view digits = reader_take_bytes(&string, SIZE_MAX);
    if (string.has_failed) {
        *out = reader_take_i64(&number);
        return !number.has_failed;
    }
    const bool is_negative = text_take_prefix(&digits, "-");
    uint64_t size = 0;
    const bool is_number = text_parse_u64(digits, &size);
    *out = (int64_t)(is_negative ? 0 - size : size);
    return is_number && size <= (uint64_t)INT64_MAX + is_negative;
}

/*
 * Reads the lease for --keep-leases. JSON tools may round the number "lease" to a double, so an
 * export repeats it as the string "lease_id". The string wins, unless the number differs by more
 * than rounding: then a script has replaced it.
 */
static bool read_lease(const struct object *object, uint64_t *out)
{
    const enum field field = has(object, FIELD_LEASE_ID) ? FIELD_LEASE_ID : FIELD_LEASE;
    int64_t exact = 0;
    int64_t number = 0;
    *out = 0;
    if (!object->fields->keeps_leases || !has(object, FIELD_LEASE)) {
        return true;
    }
    if (!parse_lease(object->values[field], &exact)) {
        return error_set(object->error, "\"%s\" is not a whole number",
                         FIELDS[field].name);
    }
    const bool is_replaced =
        parse_lease(object->values[FIELD_LEASE], &number) &&
        ((double)number < (double)exact || (double)number > (double)exact);
    *out = (uint64_t)(is_replaced ? number : exact);
    return true;
}

bool import_fields_read(struct import_fields *fields,
                        const struct import_file *file,
                        struct import_key *out_key,
                        struct error *out_error)
{
    struct object object = {.fields = fields, .file = file, .error = out_error};
    uint32_t sources = find_values(&object);
    object.source = find_source(&object);
    if (!read_key(&object, &out_key->key) || !read_value(&object, &out_key->value) ||
        !read_text(&object, FIELD_OWNER, &out_key->owner) ||
        !read_lease(&object, &out_key->lease) || !read_ttl(&object, &out_key->ttl_ms)) {
        return false;
    }
    struct reader revision = reader_over(object.values[FIELD_REVISION], false);
    out_key->revision = reader_take_u64(&revision, UINT64_MAX);
    warn_about_source(&object);
    if ((sources & object.source) == 0) {
        warn_unknown_fields(&object);
    }
    return true;
}

void import_fields_fini(struct import_fields *fields)
{
    buffer_fini(&fields->key);
    buffer_fini(&fields->value);
}
