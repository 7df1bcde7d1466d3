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
