/* import_fields.c - extracts a key from one JSON object of an export by consens, etcd or Consul. */
#include "cli/import/import_fields.h"

#include "base/extremes.h"
#include "base/json.h"
#include "base/text.h"
#include "cli/console.h"
#include "protocol/wire/reader.h"

// The flags by which Consul's library and `consul lock` mark their keys.
static const uint64_t CONSUL_LOCK = 0x2ddccbc058a50c18;
static const uint64_t CONSUL_SEMAPHORE = 0xe0f69a2baa414de0;

// The store that wrote the object. Consul's HTTP API has other names than its export.
enum source { CONSENS = 1, ETCD = 2, CONSUL = 4, CONSUL_API = 8 };

enum field {
    FIELD_KEY,
    FIELD_VALUE,
    FIELD_KEY_BASE64,
    FIELD_VALUE_BASE64,
    FIELD_TTL,
    FIELD_OWNER,
    FIELD_PREFIX,
    FIELD_LEASE,
    FIELD_LEASE_ID,
    FIELD_FLAGS,
    FIELD_SESSION,
    FIELD_REVISION,
    FIELD_UNUSED, // describes the old store, not the key: keys get new revisions
    FIELD_COUNT,
};

static const struct field_name {
    const char *text;
    enum field field;
    uint32_t sources; // the stores that write this field
    bool is_proof;    // that the object comes from there
} NAMES[] = {
    {"key", FIELD_KEY, CONSENS | ETCD | CONSUL, false},
    {"value", FIELD_VALUE, CONSENS | ETCD | CONSUL, false},
    {"revision", FIELD_REVISION, CONSENS, false},
    {"created", FIELD_UNUSED, CONSENS, false},
    {"user", FIELD_UNUSED, CONSENS, false},
    {"version", FIELD_UNUSED, CONSENS | ETCD, false},
    {"ttl_ms", FIELD_TTL, CONSENS | ETCD | CONSUL, false},
    {"owner", FIELD_OWNER, CONSENS | ETCD | CONSUL, false},
    {"lease", FIELD_LEASE, CONSENS | ETCD, false},
    {"lease_id", FIELD_LEASE_ID, CONSENS, false},
    {"export", FIELD_UNUSED, CONSENS, false},
    {"prefix", FIELD_PREFIX, 0, false},
    {"mod_revision", FIELD_UNUSED, ETCD, true},
    {"create_revision", FIELD_UNUSED, ETCD, true},
    {"flags", FIELD_FLAGS, CONSUL, true},
    {"Flags", FIELD_FLAGS, CONSUL_API, true},
    {"Key", FIELD_KEY, CONSUL_API, false},
    {"Value", FIELD_VALUE, CONSUL_API, false},
    {"Session", FIELD_SESSION, CONSUL_API, false},
    {"LockIndex", FIELD_UNUSED, CONSUL_API, false},
    {"CreateIndex", FIELD_UNUSED, CONSUL_API, false},
    {"ModifyIndex", FIELD_UNUSED, CONSUL_API, false},
    // The rest is from `get --json`.
    {"key_base64", FIELD_KEY_BASE64, CONSENS, false},
    {"value_base64", FIELD_VALUE_BASE64, CONSENS, false},
    {"code", FIELD_UNUSED, CONSENS, false},
    {"item_revision", FIELD_UNUSED, CONSENS, false},
    {"created_revision", FIELD_UNUSED, CONSENS, false},
    {"store_revision", FIELD_UNUSED, CONSENS, false},
    {"current_revision", FIELD_UNUSED, CONSENS, false},
    {"ttl_left_ms", FIELD_UNUSED, CONSENS, false},
    {"lag_ms", FIELD_UNUSED, CONSENS, false},
    {nullptr, FIELD_UNUSED, 0, false},
};

struct object {
    struct import_fields *fields;
    struct cs_view values[FIELD_COUNT]; // as msgpack; empty: missing or null
    enum source source;
    struct cs_view unknown; // the first such name; without data: none
    struct error *error;
};

/* ---- names ---------------------------------------------------------------------------- */

/* An unknown name gets the last row. */
static const struct field_name *find_name(struct cs_view text)
{
    const struct field_name *name = NAMES;
    while (name->text != nullptr && !view_is_text(text, name->text)) {
        name++;
    }
    return name;
}

static bool is_dropped(const struct object *object, struct cs_view name)
{
    const struct cli_list *list = object->fields->dropped;
    const size_t count = list != nullptr ? smaller(list->count, LIMIT_USER_GRANTS) : 0;
    for (size_t i = 0; i < count; i++) {
        if (view_is_text(name, list->values[i])) {
            return true;
        }
    }
    return false;
}

static enum source find_source(const struct import_file *file)
{
    struct reader reader = reader_over(view_of_buffer(&file->packed), false);
    if (file->place == IMPORT_IN_ETCD_LIST) {
        return ETCD;
    }
    for (uint32_t left = reader_take_map(&reader, UINT32_MAX); left > 0; left--) {
        const struct field_name *name = find_name(reader_take_bytes(&reader, SIZE_MAX));
        if (name->is_proof) {
            return (enum source)name->sources;
        }
        reader_skip(&reader);
    }
    return CONSENS;
}

/* Dropped flags are still read, because they mark locks. */
static void find_values(struct object *object, const struct import_file *file)
{
    struct reader reader = reader_over(view_of_buffer(&file->packed), false);
    for (uint32_t left = reader_take_map(&reader, UINT32_MAX); left > 0; left--) {
        const struct cs_view text = reader_take_bytes(&reader, SIZE_MAX);
        const struct field_name *name = find_name(text);
        const size_t from = reader.at;
        const bool is_null = reader_take_nil(&reader);
        if (!is_null) {
            reader_skip(&reader);
        }
        if (is_null || (name->field != FIELD_FLAGS && is_dropped(object, text))) {
            continue;
        }
        if ((name->sources & object->source) != 0 || name->field == FIELD_PREFIX) {
            object->values[name->field] = reader_since(&reader, from);
        }
        if ((name->sources & object->source) == 0 && object->unknown.data == nullptr) {
            object->unknown = text;
        }
    }
}

/* ---- values --------------------------------------------------------------------------- */

static bool has(const struct object *object, enum field field)
{
    return object->values[field].bytes > 0;
}

static const char *name_of(enum field field)
{
    const struct field_name *name = NAMES;
    while (name->field != field) {
        name++;
    }
    return name->text;
}

/* A missing field reads as empty. */
static bool read_text(const struct object *object, enum field field, struct cs_view *out)
{
    struct reader reader = reader_over(object->values[field], false);
    *out =
        has(object, field) ? reader_take_bytes(&reader, SIZE_MAX) : view_of(nullptr, 0);
    return !has(object, field) || !reader.has_failed ||
           error_set(object->error, "\"%s\" is not a string: put it in quotes",
                     name_of(field));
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
           error_set(object->error, "\"%s\" is not base64%s", name_of(field),
                     object->source == CONSENS
                         ? ""
                         : ", which the exports of etcd and Consul use. A script that "
                           "decodes them must keep only \"key\" and \"value\"");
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

/* etcd omits an empty value, and Consul's API gives null. */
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

static bool read_owner(const struct object *object, struct cs_view *out)
{
    return read_text(object, FIELD_OWNER, out) &&
           (out->bytes > 0 || !has(object, FIELD_OWNER) ||
            error_set(object->error,
                      "\"owner\" is empty; omit it for a key without one"));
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
 * JSON tools may round the number "lease" to a double, so an export repeats it as the string
 * "lease_id". The string wins, unless the number differs by more than rounding: then a script has
 * replaced it.
 */
static bool read_lease(const struct object *object, uint64_t *out)
{
    const enum field field = has(object, FIELD_LEASE_ID) ? FIELD_LEASE_ID : FIELD_LEASE;
    int64_t exact = 0;
    int64_t number = 0;
    *out = 0;
    if (!has(object, FIELD_LEASE)) {
        return !has(object, FIELD_LEASE_ID) ||
               is_dropped(object, view_of_text("lease")) ||
               error_set(object->error,
                         "\"lease_id\" needs \"lease\". To store the key without its "
                         "lease, so that it never expires, add --drop lease");
    }
    if (!parse_lease(object->values[field], &exact)) {
        return error_set(object->error, "\"%s\" is not a whole number", name_of(field));
    }
    const bool is_replaced =
        parse_lease(object->values[FIELD_LEASE], &number) &&
        ((double)number < (double)exact || (double)number > (double)exact);
    *out = (uint64_t)(is_replaced ? number : exact);
    return *out == 0 || object->fields->keeps_leases ||
           error_set(object->error,
                     "the key has a lease of etcd's API. If the lease exists in this "
                     "cluster, add --keep-leases. Otherwise remove the key from the "
                     "file, or add --drop lease to store it so that it never expires");
}

/* Compares doubles, because JSON tools round these numbers. */
static bool is_near(uint64_t number, uint64_t exact)
{
    return (double)number <= (double)exact && (double)number >= (double)exact;
}

static bool read_flags(const struct object *object, bool *out_is_lock)
{
    struct reader reader = reader_over(object->values[FIELD_FLAGS], false);
    const uint64_t flags = reader_take_u64(&reader, UINT64_MAX);
    struct reader text = reader_over(object->values[FIELD_FLAGS], false);
    (void)reader_take_bytes(&text, SIZE_MAX);
    if (!text.has_failed) {
        return error_set(object->error, "\"flags\" is not a number: remove the quotes");
    }
    *out_is_lock = has(object, FIELD_SESSION) || is_near(flags, CONSUL_LOCK) ||
                   is_near(flags, CONSUL_SEMAPHORE);
    return *out_is_lock || !has(object, FIELD_FLAGS) ||
           (flags == 0 && !reader.has_failed) ||
           is_dropped(object, view_of_text("flags")) ||
           error_set(object->error, "the key has flags of Consul, which consens cannot "
                                    "store. If no program needs them, add --drop flags");
}

static bool check_unknown(const struct object *object)
{
    if (object->unknown.data == nullptr) {
        return true;
    }
    const struct shown_key name = console_show_key(object->unknown);
    return error_set(object->error,
                     "the field \"%s\" is unknown; import reads \"key\", \"value\", "
                     "\"ttl_ms\" and \"owner\". Correct it, or add --drop '%s'",
                     name.text, name.text);
}

bool import_fields_read(struct import_fields *fields,
                        const struct import_file *file,
                        struct import_key *out_key,
                        struct error *out_error)
{
    struct object object = {.fields = fields,
                            .source = find_source(file),
                            .error = out_error};
    find_values(&object, file);
    struct reader revision = reader_over(object.values[FIELD_REVISION], false);
    *out_key = (struct import_key){.revision = reader_take_u64(&revision, UINT64_MAX),
                                   .line = file->line,
                                   .is_from_etcd = object.source == ETCD};
    return read_key(&object, &out_key->key) && read_value(&object, &out_key->value) &&
           check_unknown(&object) && read_owner(&object, &out_key->owner) &&
           read_lease(&object, &out_key->lease) && read_ttl(&object, &out_key->ttl_ms) &&
           read_flags(&object, &out_key->is_lock);
}

void import_fields_fini(struct import_fields *fields)
{
    buffer_fini(&fields->key);
    buffer_fini(&fields->value);
}
