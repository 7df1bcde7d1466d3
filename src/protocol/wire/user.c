#include "protocol/wire/user.h"

#include "base/level.h"
#include "base/text.h"
#include "protocol/api/request.h"
#include "protocol/api/token.h"
#include "protocol/wire/reader.h"
#include "protocol/wire/writer.h"

#define USER_NO_CHANGE                                                                   \
    "there is nothing to change: give the rights, the TTL, delegate or the quota"

enum field {
    FIELD_READ,
    FIELD_WRITE,
    FIELD_MONITOR,
    FIELD_ADMIN,
    FIELD_HTTPS_ONLY,
    FIELD_HASH,
    FIELD_KEY,
    FIELD_TOKEN,
    FIELD_REPLACE,
    FIELD_TTL, // this one and the rest need LEVEL_TOKEN_TERMS
    FIELD_DELEGATE,
    FIELD_QUOTA,
    FIELD_IF_FINGERPRINT,
    FIELD_CREATED,
    FIELD_CREATED_BY,
    FIELD_EXPIRES,
    FIELD_LAST_USED,
    FIELD_NARROWED,
    FIELDS,
};

enum { // sets of fields
    OF_RIGHTS = (1 << FIELD_HTTPS_ONLY) - 1,
    OF_TERMS = OF_RIGHTS | 1 << FIELD_TTL | 1 << FIELD_DELEGATE | 1 << FIELD_QUOTA,
    OF_CHANGE = OF_TERMS | 1 << FIELD_IF_FINGERPRINT,
    OF_JSON = OF_TERMS | 1 << FIELD_HTTPS_ONLY | 1 << FIELD_TOKEN | 1 << FIELD_REPLACE,
    OF_VALUE = OF_TERMS | 1 << FIELD_HASH | 1 << FIELD_KEY | 1 << FIELD_REPLACE,
    OF_CLUSTER = (1 << FIELDS) - (1 << FIELD_CREATED), // no client may send these
};

static const char *const WORDS[FIELDS] = {
    "read",     "write",       "monitor",        "admin",   "https_only",
    "hash",     "key",         "token",          "replace", "ttl_ms",
    "delegate", "quota_bytes", "if_fingerprint", "created", "created_by",
    "expires",  "last_used",   "narrowed"};

/* ---- names ---- */

static bool is_alphanumeric(uint8_t byte)
{
    return (byte >= 'a' && byte <= 'z') || (byte >= 'A' && byte <= 'Z') ||
           (byte >= '0' && byte <= '9');
}

static bool is_simple_name(struct cs_view name)
{
    bool is_valid = name.bytes >= 1 && is_alphanumeric(name.data[0]);
    for (size_t i = 1; is_valid && i < name.bytes; i++) {
        uint8_t byte = name.data[i];
        is_valid =
            is_alphanumeric(byte) || (byte != '\0' && strchr("._@-", byte) != nullptr);
    }
    return is_valid;
}

bool user_check_name(struct cs_view name, struct error *out_error)
{
    const struct cs_view parent = user_parent_name(name);
    const bool is_child = parent.bytes > 0;
    const struct cs_view own =
        is_child ? view_of(name.data + parent.bytes + 1, name.bytes - parent.bytes - 1)
                 : name;
    if (name.bytes > LIMIT_USER_NAME_BYTES || !is_simple_name(own) ||
        (is_child && !is_simple_name(parent))) {
        return error_set(
            out_error,
            "the name of a token has 1 to %d letters, digits or characters of "
            "\"._@-\", and begins with a letter or a digit; a child is PARENT/NAME",
            LIMIT_USER_NAME_BYTES);
    }
    if (is_child && view_is_text(own, "confirm")) {
        return error_set(out_error, "no child can be named \"confirm\", because "
                                    "/-/tokens/NAME/confirm confirms its parent");
    }
    return !view_is_text(name, USER_ROOT_NAME) ||
           error_set(out_error,
                     "the name \"" USER_ROOT_NAME "\" is reserved: that token is "
                     "derived from the cluster's secret, and changes only with it");
}

bool user_check_key(uint32_t operation, struct cs_view key, struct error *out_error)
{
    return (operation == OP_TOKEN_CONFIRM && view_is_text(key, USER_ALL_NAMES)) ||
           user_check_name(key, out_error);
}

/* ---- packing ---- */

static void put_grants(struct writer_map *map, const struct user *user, enum field field)
{
    bool may_write = field == FIELD_WRITE;
    uint32_t count = 0;
    for (uint32_t i = 0; i < user->grant_count; i++) {
        count += user->grants[i].may_write == may_write ? 1 : 0;
    }
    if (count == 0) {
        return;
    }
    writer_put_key(map, WORDS[field]);
    writer_put_array(map->out, count);
    for (uint32_t i = 0; i < user->grant_count; i++) {
        if (user->grants[i].may_write == may_write) {
            writer_put_bytes(map->out, user->grants[i].prefix);
        }
    }
}

static void put_flag(struct writer_map *map, enum field field, bool flag, bool is_given)
{
    if (flag || is_given) {
        writer_put_key(map, WORDS[field]);
        writer_put_bool(map->out, flag);
    }
}

static void
put_number(struct writer_map *map, enum field field, uint64_t number, bool is_given)
{
    if (number != 0 || is_given) {
        writer_put_number(map, WORDS[field], number);
    }
}

/* All but the digests. Only a term that is given has a field for false or 0. */
static void put_terms(struct writer_map *map, const struct user *user)
{
    put_grants(map, user, FIELD_READ);
    put_grants(map, user, FIELD_WRITE);
    put_flag(map, FIELD_MONITOR, user->is_monitor, (user->given & USER_RIGHTS) != 0);
    put_flag(map, FIELD_ADMIN, user->is_admin, false);
    put_flag(map, FIELD_REPLACE, user->replaces, false);
    put_number(map, FIELD_TTL, user->ttl_ms, (user->given & USER_TTL) != 0);
    put_flag(map, FIELD_DELEGATE, user->may_delegate, (user->given & USER_DELEGATE) != 0);
    put_number(map, FIELD_QUOTA, user->quota_bytes, (user->given & USER_QUOTA) != 0);
    put_number(map, FIELD_CREATED, user->created_ms, false);
    if (user->created_by.bytes > 0) {
        writer_put_key(map, WORDS[FIELD_CREATED_BY]);
        writer_put_bytes(map->out, user->created_by);
    }
    put_number(map, FIELD_EXPIRES, user->expires_ms, false);
    put_number(map, FIELD_LAST_USED, user->last_used_ms, false);
    put_flag(map, FIELD_NARROWED, user->was_narrowed, false);
}

void user_pack(struct cs_buffer *out, const struct user *user)
{
    struct writer_map map = writer_start_map(out);
    writer_put_key(&map, WORDS[FIELD_HASH]);
    writer_put_bytes(map.out, view_of(user->digests.hash, CREDENTIAL_BYTES));
    if (!user->is_https_only) {
        writer_put_key(&map, WORDS[FIELD_KEY]);
        writer_put_bytes(map.out, view_of(user->digests.key, CREDENTIAL_BYTES));
    }
    put_terms(&map, user);
    writer_end_map(&map);
}

void user_pack_change(struct cs_buffer *out, const struct user *change)
{
    struct writer_map map = writer_start_map(out);
    if (change->token_text.bytes > 0) { // libconsens's token_add
        writer_put_key(&map, WORDS[FIELD_TOKEN]);
        writer_put_bytes(map.out, change->token_text);
        put_flag(&map, FIELD_HTTPS_ONLY, change->is_https_only, false);
    }
    put_terms(&map, change);
    put_number(&map, FIELD_IF_FINGERPRINT, change->if_fingerprint, false);
    writer_end_map(&map);
}

void user_pack_uses(struct cs_buffer *out, const struct user_uses *uses)
{
    writer_put_u64(out, uses->unix_ms);
    writer_put_array(out, uses->count);
    for (uint32_t i = 0; i < uses->count; i++) {
        writer_put_u64(out, uses->ids[i]);
    }
}

/* ---- unpacking: a function that returns false has set the error ---- */

static bool take_grants(struct reader *reader,
                        enum field field,
                        struct user *out,
                        struct error *out_error)
{
    uint32_t count = reader_take_array(reader, 0, UINT32_MAX);
    if (count > LIMIT_USER_GRANTS - out->grant_count) {
        return error_set(
            out_error,
            "a token can have at most %d prefixes: grant a common prefix instead",
            LIMIT_USER_GRANTS);
    }
    for (uint32_t i = 0; i < count; i++) {
        struct grant *grant = &out->grants[out->grant_count++];
        grant->prefix = reader_take_bytes(reader, LIMIT_USER_PREFIX_BYTES);
        grant->may_write = field == FIELD_WRITE;
    }
    return !reader->has_failed ||
           error_set(out_error,
                     "\"%s\" must be an array of prefixes, each of at most %d bytes",
                     WORDS[field], LIMIT_USER_PREFIX_BYTES);
}

static bool take_flag(struct reader *reader,
                      enum field field,
                      bool *out_flag,
                      struct error *out_error)
{
    *out_flag = reader_take_bool(reader);
    return !reader->has_failed ||
           error_set(out_error, "\"%s\" must be true or false", WORDS[field]);
}

static bool take_number(struct reader *reader,
                        enum field field,
                        uint64_t max,
                        uint64_t *out_number,
                        struct error *out_error)
{
    *out_number = reader_take_u64(reader, max);
    return !reader->has_failed ||
           error_set(out_error, "\"%s\" must be an integer from 0 to %llu", WORDS[field],
                     (unsigned long long)max);
}

static bool take_digest(struct reader *reader,
                        enum field field,
                        uint8_t *out_digest,
                        struct error *out_error)
{
    struct cs_view digest = reader_take_bytes(reader, CREDENTIAL_BYTES);
    if (digest.bytes != CREDENTIAL_BYTES) {
        return error_set(out_error, "\"%s\" must be %d raw bytes", WORDS[field],
                         CREDENTIAL_BYTES);
    }
    memcpy(out_digest, digest.data, CREDENTIAL_BYTES);
    return true;
}

static bool take_token(struct reader *reader, struct user *out, struct error *out_error)
{
    out->token_text = reader_take_bytes(reader, SIZE_MAX);
    return out->token_text.bytes > 0 ||
           error_set(out_error, "\"token\" must be a string that \"consens token new\" "
                                "has printed; omit it to get a new token");
}

static bool take_field(struct reader *reader,
                       enum field field,
                       struct user *out,
                       struct error *out_error)
{
    switch (field) {
    case FIELD_MONITOR:
        return take_flag(reader, field, &out->is_monitor, out_error);
    case FIELD_ADMIN:
        return take_flag(reader, field, &out->is_admin, out_error);
    case FIELD_HTTPS_ONLY:
        return take_flag(reader, field, &out->is_https_only, out_error);
    case FIELD_REPLACE:
        return take_flag(reader, field, &out->replaces, out_error);
    case FIELD_DELEGATE:
        return take_flag(reader, field, &out->may_delegate, out_error);
    case FIELD_NARROWED:
        return take_flag(reader, field, &out->was_narrowed, out_error);
    case FIELD_TTL:
        return take_number(reader, field, USER_TTL_MS_MAX, &out->ttl_ms, out_error);
    case FIELD_QUOTA:
        return take_number(reader, field, INT64_MAX, &out->quota_bytes, out_error);
    case FIELD_IF_FINGERPRINT:
        return take_number(reader, field, INT64_MAX, &out->if_fingerprint, out_error);
    case FIELD_CREATED:
        return take_number(reader, field, USER_TIME_MS_MAX, &out->created_ms, out_error);
    case FIELD_LAST_USED:
        return take_number(reader, field, USER_TIME_MS_MAX, &out->last_used_ms,
                           out_error);
    case FIELD_EXPIRES:
        return take_number(reader, field, USER_TIME_MS_MAX + USER_TTL_MS_MAX,
                           &out->expires_ms, out_error);
    case FIELD_CREATED_BY:
        out->created_by = reader_take_bytes(reader, USER_ORIGIN_BYTES);
        return true; // take_fields() notices a failure
    case FIELD_TOKEN:
        return take_token(reader, out, out_error);
    case FIELD_HASH:
        return take_digest(reader, field, out->digests.hash, out_error);
    case FIELD_KEY:
        return take_digest(reader, field, out->digests.key, out_error);
    case FIELD_READ:
    case FIELD_WRITE:
    case FIELDS:
        break;
    }
    return take_grants(reader, field, out, out_error);
}

/* Returns FIELDS if the word is not among the `known` ones. */
static enum field find_field(struct cs_view word, uint32_t known)
{
    enum field field = FIELD_READ;
    while (field < FIELDS &&
           !((known >> field & 1) != 0 && view_is_text(word, WORDS[field]))) {
        field++;
    }
    return field;
}

static bool fail_unknown(struct cs_view word, uint32_t known, struct error *out_error)
{
    char shown[TEXT_SHOWN_BYTES];
    text_show(word, shown);
    (void)error_set(out_error, "a token has no field \"%s\": it takes", shown);
    for (enum field field = FIELD_READ; field < FIELDS; field++) {
        if (field < FIELD_CREATED && (known >> field & 1) != 0) {
            error_add(out_error, "%s %s", field == FIELD_READ ? "" : ",", WORDS[field]);
        }
    }
    return false;
}

/* Adds the fields that were given to *out_given. */
static bool take_fields(struct cs_view bytes,
                        uint32_t known,
                        uint32_t *out_given,
                        struct user *out,
                        struct error *out_error)
{
    struct reader reader = reader_over(bytes, false);
    uint32_t count = reader_take_map(&reader, UINT32_MAX);
    for (uint32_t i = 0; i < count; i++) {
        struct cs_view word = reader_take_bytes(&reader, SIZE_MAX);
        enum field field = find_field(word, known);
        if (field == FIELDS) {
            return fail_unknown(word, known, out_error);
        }
        if ((*out_given >> field & 1) != 0) {
            return error_set(out_error, "\"%s\" is given twice", WORDS[field]);
        }
        *out_given |= 1U << field;
        if (!take_field(&reader, field, out, out_error)) {
            return false;
        }
    }
    out->given = ((*out_given & OF_RIGHTS) != 0 ? USER_RIGHTS : 0) |
                 ((*out_given >> FIELD_TTL & 1) != 0 ? USER_TTL : 0) |
                 ((*out_given >> FIELD_DELEGATE & 1) != 0 ? USER_DELEGATE : 0) |
                 ((*out_given >> FIELD_QUOTA & 1) != 0 ? USER_QUOTA : 0);
    return reader_end(&reader) ||
           error_set(
               out_error,
               "the rights of a token must be one %s, such as {\"write\":[\"web/\"]}",
               (known >> FIELD_HASH & 1) == 0 ? "JSON object" : "msgpack map");
}

bool user_unpack(struct cs_view name,
                 struct cs_view value,
                 struct user *out_user,
                 struct error *out_error)
{
    uint32_t given = 0;
    *out_user = (struct user){.name = name};
    if (!user_check_name(name, out_error) ||
        !take_fields(value, OF_VALUE | OF_CLUSTER, &given, out_user, out_error)) {
        return false;
    }
    out_user->is_https_only = (given >> FIELD_KEY & 1) == 0;
    return (given >> FIELD_HASH & 1) != 0 ||
           error_set(out_error,
                     "\"hash\" is missing: give the SHA-256 of the token's secret");
}

bool user_unpack_change(struct cs_view name,
                        struct cs_view value,
                        struct user *out_change,
                        struct error *out_error)
{
    uint32_t given = 0;
    *out_change = (struct user){.name = name};
    return user_check_name(name, out_error) &&
           take_fields(value, OF_CHANGE | OF_CLUSTER, &given, out_change, out_error);
}

bool user_unpack_uses(struct cs_view value, struct user_uses *out_uses)
{
    struct reader reader = reader_over(value, true);
    out_uses->unix_ms = reader_take_u64(&reader, USER_TIME_MS_MAX);
    out_uses->count = reader_take_array(&reader, 0, USER_USES_MAX);
    for (uint32_t i = 0; i < out_uses->count; i++) {
        out_uses->ids[i] = reader_take_u64(&reader, UINT64_MAX);
    }
    return reader_end(&reader);
}

bool user_unpack_request(const struct operation *operation,
                         struct user *out_user,
                         struct error *out_error)
{
    const bool is_add = operation->number == OP_TOKEN_ADD;
    uint32_t given = 0;
    *out_user = (struct user){.name = operation->key};
    if (operation->number == OP_TOKEN_USE) {
        return error_set(out_error, "only a node reports the use of tokens");
    }
    if (!user_check_key(operation->number, operation->key, out_error)) {
        return false;
    }
    if (!op_takes(operation->number, TAKES_VALUE)) {
        return true;
    }
    if (!take_fields(operation->value, is_add ? OF_VALUE | OF_JSON : OF_CHANGE, &given,
                     out_user, out_error)) {
        return false;
    }
    if (!is_add) {
        return out_user->given != 0 || error_set(out_error, USER_NO_CHANGE);
    }
    struct token token;
    bool has_only_token =
        out_user->token_text.bytes > 0 && (given & ~(uint32_t)OF_JSON) == 0;
    return has_only_token
               ? token_parse_declared(out_user->token_text, &token, out_error)
               : user_unpack(operation->key, operation->value, out_user, out_error);
}

uint32_t user_level(struct cs_view value)
{
    uint32_t given = 0;
    struct user user = {};
    struct error ignored;
    (void)take_fields(value, OF_VALUE | OF_CLUSTER, &given, &user, &ignored);
    if (given >> FIELD_TTL != 0) {
        return LEVEL_TOKEN_TERMS;
    }
    return (given >> FIELD_REPLACE & 1) != 0 ? LEVEL_REPLACED_USERS : LEVEL_USERS;
}

/* ---- JSON ---- */

bool user_take_rights(struct cs_view packed, struct user *user, struct error *out_error)
{
    uint32_t given = 0;
    return take_fields(packed, OF_JSON, &given, user, out_error);
}

static void put_prefixes(struct json *json, const struct user *user, enum field field)
{
    json_open_array(json, WORDS[field]);
    for (uint32_t i = 0; i < user->grant_count; i++) {
        if (user->grants[i].may_write == (field == FIELD_WRITE)) {
            json_put_bytes(json, nullptr, user->grants[i].prefix);
        }
    }
    json_close_array(json);
}

void user_put_terms(struct json *json, const struct user *user)
{
    json_put_string(json, "name", user->name);
    put_prefixes(json, user, FIELD_READ);
    put_prefixes(json, user, FIELD_WRITE);
    json_put_bool(json, WORDS[FIELD_MONITOR], user->is_monitor);
    json_put_bool(json, WORDS[FIELD_ADMIN], user->is_admin);
    json_put_bool(json, WORDS[FIELD_HTTPS_ONLY], user->is_https_only);
    if (user_is_suspended(user)) {
        json_put_bool(json, "suspended", true);
    }
    if (user->may_delegate) {
        json_put_bool(json, WORDS[FIELD_DELEGATE], true);
    }
    if (user->ttl_ms != 0) {
        json_put_u64(json, WORDS[FIELD_TTL], user->ttl_ms);
    }
    if (user->quota_bytes != 0) {
        json_put_u64(json, WORDS[FIELD_QUOTA], user->quota_bytes);
    }
}

void user_put_json(struct json *json, const struct user *user)
{
    json_open_object(json, nullptr);
    user_put_terms(json, user);
    json_close_object(json);
}
