/*
 * These messages are flat, and are decoded in place. protobuf-c would copy every value, also those
 * of the old revisions that are skipped.
 */
#include "etcdfile/rows.h"

#include "etcdfile/layout.h"

enum { FIELDS_MAX = 6, WIRE_NUMBER = 0, WIRE_BYTES = 2 };

struct fields { // by number
    uint64_t numbers[FIELDS_MAX + 1];
    struct cs_view texts[FIELDS_MAX + 1];
};

static bool take_varint(struct cs_view *rest, uint64_t *out_number)
{
    *out_number = 0;
    for (unsigned shift = 0; shift < 64 && rest->bytes > 0; shift += 7) {
        uint8_t byte = rest->data[0];
        *rest = view_of(rest->data + 1, rest->bytes - 1);
        *out_number |= (uint64_t)(byte & 0x7f) << shift;
        if (byte < 0x80) {
            return true;
        }
    }
    return false;
}

/* `text_fields` has a bit for each field of bytes. No release of etcd writes other fields. */
static bool unpack_fields(struct cs_view rest,
                          uint32_t field_count,
                          uint32_t text_fields,
                          struct fields *out)
{
    *out = (struct fields){0};
    while (rest.bytes > 0) {
        uint64_t tag = 0;
        uint64_t number = 0;
        if (!take_varint(&rest, &tag) || !take_varint(&rest, &number) || tag >> 3 == 0 ||
            tag >> 3 > field_count) {
            return false;
        }
        bool is_text = (text_fields >> (tag >> 3) & 1) != 0;
        if ((tag & 7) != (is_text ? WIRE_BYTES : WIRE_NUMBER) ||
            (is_text && number > rest.bytes)) {
            return false;
        }
        out->numbers[tag >> 3] = number;
        if (is_text) {
            out->texts[tag >> 3] = view_of(rest.data, number);
            rest = view_of(rest.data + number, rest.bytes - number);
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

/* ---- encoding ---- */

void etcd_pack_revision(uint8_t *out, uint64_t revision, uint64_t number)
{
    store_big_u64(out, revision);
    out[8] = ETCD_REVISION_SEPARATOR;
    store_big_u64(out + 9, number);
}

static size_t put_varint(uint8_t *out, size_t at, uint64_t number)
{
    do {
        if (out != NULL) {
            out[at] = (uint8_t)((number & 0x7f) | (number > 0x7f ? 0x80 : 0));
        }
        at++;
        number >>= 7;
    } while (number != 0);
    return at;
}

static size_t pack_fields(const struct fields *fields, uint8_t *out)
{
    size_t at = 0;
    for (uint64_t i = 1; i <= FIELDS_MAX; i++) {
        struct cs_view text = fields->texts[i];
        if (text.bytes > 0) {
            at = put_varint(out, put_varint(out, at, i << 3 | WIRE_BYTES), text.bytes);
            if (out != NULL) {
                memcpy(out + at, text.data, text.bytes);
            }
            at += text.bytes;
        } else if (fields->numbers[i] != 0) {
            at = put_varint(out, put_varint(out, at, i * 8 + WIRE_NUMBER),
                            fields->numbers[i]);
        }
    }
    return at;
}

size_t etcd_pack_item(const struct kv_item *item, uint8_t *out)
{
    const struct fields fields = {.numbers = {[2] = item->created_revision,
                                              [3] = item->modified_revision,
                                              [4] = item->version,
                                              [6] = item->lease},
                                  .texts = {[1] = item->key, [5] = item->value}};
    return pack_fields(&fields, out);
}

size_t etcd_pack_lease(const struct etcd_lease *lease, uint8_t *out)
{
    const struct fields fields = {
        .numbers = {0, lease->id, (uint64_t)lease->ttl_s, (uint64_t)lease->left_s}};
    return pack_fields(&fields, out);
}
