/*
 * rows.c - the protobuf values of etcd's buckets. These messages are flat, and are decoded in
 * place. protobuf-c would copy every value, also those of the old revisions that are skipped. With
 * `out` NULL, the encoders only measure, because the writer lays out its pages first.
 */
#include "etcd/file/rows.h"

#include "base/varint.h"
#include "etcd/file/layout.h"
#include "etcd/file/message.h"

enum { FIELDS_MAX = 6, WIRE_NUMBER = 0, WIRE_BYTES = 2 };

// The fields of authpb.
enum { ROLE_NAME = 1, ROLE_PERMISSION };
enum { PERMISSION_TYPE = 1, PERMISSION_KEY, PERMISSION_END };
enum { USER_NAME = 1, USER_HASH, USER_ROLE, USER_OPTIONS };
enum { OPTION_NO_PASSWORD = 1 };

struct fields { // by number
    uint64_t numbers[FIELDS_MAX + 1];
    struct cs_view texts[FIELDS_MAX + 1];
};

/*
 * Stores the next field, and returns its number; 0: it is malformed. `text_fields` has a bit for
 * each field of bytes. No release of etcd writes other fields.
 */
static uint64_t take_field(struct cs_view *rest,
                           uint32_t field_count,
                           uint32_t text_fields,
                           struct fields *out)
{
    struct message_field field;
    if (!message_take(rest, &field) || field.number > field_count ||
        field.has_bytes != ((text_fields >> field.number & 1) != 0)) {
        return 0;
    }
    out->numbers[field.number] = field.value;
    out->texts[field.number] = field.bytes;
    return field.number;
}

static bool unpack_fields(struct cs_view rest,
                          uint32_t field_count,
                          uint32_t text_fields,
                          struct fields *out)
{
    *out = (struct fields){};
    while (rest.bytes > 0) {
        if (take_field(&rest, field_count, text_fields, out) == 0) {
            return false;
        }
    }
    return true;
}

bool etcd_unpack_revision(struct cs_view bytes, uint64_t *out_revision)
{
    if (bytes.bytes != ETCD_REVISION_BYTES || bytes.data[8] != ETCD_REVISION_SEPARATOR) {
        return false;
    }
    *out_revision = load_big_u64(bytes.data);
    return *out_revision <= INT64_MAX;
}

/* Decodes a put or a deletion. A row without a key only marks a revision (--bump-revision). */
bool etcd_unpack_change(const struct bolt_row *row, struct etcd_change *out_change)
{
    enum { KEY = 1, CREATED, MODIFIED, VERSION, VALUE, LEASE };
    struct fields fields;
    bool is_deletion = row->key.bytes == ETCD_REVISION_BYTES + 1 &&
                       row->key.data[ETCD_REVISION_BYTES] == ETCD_DELETION_MARK;
    struct cs_view revision = view_of(row->key.data, row->key.bytes - is_deletion);
    if (row->is_bucket || !etcd_unpack_revision(revision, &out_change->revision) ||
        !unpack_fields(row->value, LEASE, 1 << KEY | 1 << VALUE, &fields)) {
        return false;
    }
    const struct kv_item item = {.key = fields.texts[KEY],
                                 .value = fields.texts[VALUE],
                                 .created_revision = fields.numbers[CREATED],
                                 .modified_revision = fields.numbers[MODIFIED],
                                 .version = fields.numbers[VERSION],
                                 .lease = fields.numbers[LEASE]};
    out_change->is_deletion = is_deletion;
    out_change->item = item;
    if (item.key.bytes == 0) {
        return item.value.bytes == 0;
    }
    return is_deletion ? out_change->revision > 0
                       : item.modified_revision == out_change->revision &&
                             item.created_revision > 0 &&
                             item.created_revision <= item.modified_revision &&
                             item.version > 0 && item.version <= INT64_MAX;
}

bool etcd_unpack_lease(const struct bolt_row *row, struct etcd_lease *out_lease)
{
    enum { ID = 1, TTL, LEFT };
    struct fields fields;
    if (!unpack_fields(row->value, LEFT, 0, &fields)) {
        return false;
    }
    *out_lease = (struct etcd_lease){.id = fields.numbers[ID],
                                     .ttl_s = (int64_t)fields.numbers[TTL],
                                     .left_s = (int64_t)fields.numbers[LEFT]};
    return row->key.bytes == 8 && load_big_u64(row->key.data) == out_lease->id &&
           out_lease->id != 0;
}

bool etcd_unpack_alarm(const struct bolt_row *row, uint64_t *out_kind)
{
    enum { KIND = 2 };
    struct fields fields;
    bool is_valid = unpack_fields(row->key, KIND, 0, &fields);
    *out_kind = fields.numbers[KIND];
    return is_valid;
}

static bool add_permission(struct cs_view bytes, struct cs_buffer *list)
{
    struct fields fields;
    bool is_valid = unpack_fields(bytes, PERMISSION_END,
                                  1 << PERMISSION_KEY | 1 << PERMISSION_END, &fields);
    uint64_t type = fields.numbers[PERMISSION_TYPE]; // etcd stores any number
    const struct permission permission = {
        type < PERMISSION_TYPES ? (uint32_t)type : PERMISSION_TYPES,
        fields.texts[PERMISSION_KEY], fields.texts[PERMISSION_END]};
    buffer_append(list, &permission, sizeof permission);
    return is_valid;
}

bool etcd_unpack_role(const struct bolt_row *row,
                      struct cs_buffer *list,
                      struct role *out)
{
    struct fields fields = {};
    list->bytes = 0;
    for (struct cs_view rest = row->value; rest.bytes > 0;) {
        uint64_t field = take_field(&rest, ROLE_PERMISSION, UINT32_MAX, &fields);
        if (field == 0 ||
            (field == ROLE_PERMISSION && !add_permission(fields.texts[field], list))) {
            return false;
        }
    }
    *out = (struct role){row->key, (uint32_t)(list->bytes / sizeof *out->permissions),
                         (const void *)list->data};
    return !row->is_bucket && view_compare(fields.texts[ROLE_NAME], row->key) == 0;
}

bool etcd_unpack_user(const struct bolt_row *row,
                      struct cs_buffer *list,
                      struct account *out)
{
    struct fields fields = {};
    struct fields options;
    list->bytes = 0;
    for (struct cs_view rest = row->value; rest.bytes > 0;) {
        uint64_t field = take_field(&rest, USER_OPTIONS, UINT32_MAX, &fields);
        if (field == 0) {
            return false;
        }
        if (field == USER_ROLE) {
            buffer_append(list, &fields.texts[field], sizeof fields.texts[field]);
        }
    }
    bool is_valid =
        unpack_fields(fields.texts[USER_OPTIONS], OPTION_NO_PASSWORD, 0, &options);
    *out = (struct account){.name = row->key,
                            .hash = fields.texts[USER_HASH],
                            .has_no_password = options.numbers[OPTION_NO_PASSWORD] != 0,
                            .role_count = (uint32_t)(list->bytes / sizeof *out->roles),
                            .roles = (const void *)list->data};
    return is_valid && !row->is_bucket &&
           view_compare(fields.texts[USER_NAME], row->key) == 0;
}

/* ---- encoding ---- */

/* The key of a row in the bucket `key`. It is big-endian, so that the rows sort by revision. */
void etcd_pack_revision(uint8_t *out, uint64_t revision, uint64_t number)
{
    store_big_u64(out, revision);
    out[8] = ETCD_REVISION_SEPARATOR;
    store_big_u64(out + 9, number);
}

static size_t put_varint(uint8_t *out, size_t at, uint64_t number)
{
    if (out != nullptr) {
        (void)varint_store(out + at, number);
    }
    return at + varint_bytes(number);
}

static size_t put_head(uint8_t *out, size_t at, uint64_t field, size_t bytes)
{
    return put_varint(out, put_varint(out, at, field << 3 | WIRE_BYTES), bytes);
}

static size_t put_text(uint8_t *out, size_t at, uint64_t field, struct cs_view text)
{
    at = put_head(out, at, field, text.bytes);
    if (out != nullptr) {
        memcpy(out + at, text.data, text.bytes);
    }
    return at + text.bytes;
}

static size_t put_fields(uint8_t *out, size_t at, const struct fields *fields)
{
    for (uint64_t i = 1; i <= FIELDS_MAX; i++) {
        if (fields->texts[i].bytes > 0) {
            at = put_text(out, at, i, fields->texts[i]);
        } else if (fields->numbers[i] != 0) {
            at = put_varint(out, put_varint(out, at, i * 8 + WIRE_NUMBER),
                            fields->numbers[i]);
        }
    }
    return at;
}

static size_t
put_message(uint8_t *out, size_t at, uint64_t field, const struct fields *fields)
{
    return put_fields(out, put_head(out, at, field, put_fields(nullptr, 0, fields)),
                      fields);
}

size_t etcd_pack_item(const struct kv_item *item, uint8_t *out)
{
    const struct fields fields = {.numbers = {[2] = item->created_revision,
                                              [3] = item->modified_revision,
                                              [4] = item->version,
                                              [6] = item->lease},
                                  .texts = {[1] = item->key, [5] = item->value}};
    return put_fields(out, 0, &fields);
}

size_t etcd_pack_lease(const struct etcd_lease *lease, uint8_t *out)
{
    const struct fields fields = {
        .numbers = {0, lease->id, (uint64_t)lease->ttl_s, (uint64_t)lease->left_s}};
    return put_fields(out, 0, &fields);
}

size_t etcd_pack_role(const struct role *role, uint8_t *out)
{
    size_t at = put_text(out, 0, ROLE_NAME, role->name);
    for (uint32_t i = 0; i < role->permission_count; i++) {
        const struct permission *permission = &role->permissions[i];
        const struct fields fields = {.numbers = {[PERMISSION_TYPE] = permission->type},
                                      .texts = {[PERMISSION_KEY] = permission->key,
                                                [PERMISSION_END] = permission->end}};
        at = put_message(out, at, ROLE_PERMISSION, &fields);
    }
    return at;
}

/* The options are written even if they are empty, as etcd does. */
size_t etcd_pack_user(const struct account *account, uint8_t *out)
{
    const struct fields head = {
        .texts = {[USER_NAME] = account->name, [USER_HASH] = account->hash}};
    const struct fields options = {
        .numbers = {[OPTION_NO_PASSWORD] = account->has_no_password}};
    size_t at = put_fields(out, 0, &head);
    for (uint32_t i = 0; i < account->role_count; i++) {
        at = put_text(out, at, USER_ROLE, account->roles[i]);
    }
    return put_message(out, at, USER_OPTIONS, &options);
}
