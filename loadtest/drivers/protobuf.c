#include "loadtest/drivers/protobuf.h"

#include "base/varint.h"
#include "etcd/proto/message.h"
#include "loadtest/drivers/message.h"

enum { // a field's number in etcd.proto, and its wire type
    WIRE_BYTES = 2,
    RANGE_ITEM = 2 << 3 | WIRE_BYTES,
    DELETE_COUNT = 2 << 3,
    WATCH_CANCELED = 4 << 3,
    WATCH_EVENT = 11 << 3 | WIRE_BYTES,
    EVENT_ITEM = 2 << 3 | WIRE_BYTES,
    ITEM_REVISION = 3 << 3,
    ITEM_VALUE = 5 << 3 | WIRE_BYTES,
};

struct field {
    uint64_t number;
    struct cs_view bytes;
};

static ProtobufCBinaryData end_of(const char *prefix, char out[MESSAGE_KEY_BYTES_MAX])
{
    size_t bytes = strlen(prefix);
    memcpy(out, prefix, bytes + 1);
    out[bytes - 1]++;
    return message_bytes(view_of(out, bytes));
}

const char *protobuf_pack_request(const char *prefix,
                                  const struct driver_operation *operation,
                                  struct cs_buffer *scratch,
                                  struct cs_buffer *out)
{
    char text[MESSAGE_KEY_BYTES_MAX];
    size_t bytes = message_format_key(text, prefix, operation->key);
    ProtobufCBinaryData key = message_bytes(view_of(text, bytes));
    if (operation->kind == OPERATION_PUT) {
        Pb__PutRequest put = PB__PUT_REQUEST__INIT;
        scratch->bytes = 0;
        driver_write_value(buffer_extend(scratch, operation->value_bytes),
                           operation->value, operation->value_bytes);
        put.key = key;
        put.value = message_bytes(view_of_buffer(scratch));
        message_pack(out, &put.base);
        return "/etcdserverpb.KV/Put";
    }
    if (operation->kind == OPERATION_DELETE) {
        Pb__DeleteRequest deletion = PB__DELETE_REQUEST__INIT;
        deletion.key = key;
        message_pack(out, &deletion.base);
        return "/etcdserverpb.KV/DeleteRange";
    }
    Pb__RangeRequest range = PB__RANGE_REQUEST__INIT;
    range.key = key;
    range.serializable =
        operation->kind == OPERATION_LOCAL || operation->kind == OPERATION_CONNECT;
    if (operation->kind == OPERATION_LIST) {
        range.key = message_bytes(view_of_text(prefix));
        range.range_end = end_of(prefix, text);
    }
    message_pack(out, &range.base);
    return "/etcdserverpb.KV/Range";
}

const char *protobuf_pack_watch(const char *prefix, struct cs_buffer *out)
{
    char end[MESSAGE_KEY_BYTES_MAX];
    Pb__WatchCreate create = PB__WATCH_CREATE__INIT;
    Pb__WatchRequest request = PB__WATCH_REQUEST__INIT;
    create.key = message_bytes(view_of_text(prefix));
    create.range_end = end_of(prefix, end);
    request.kind_case = PB__WATCH_REQUEST__KIND_CREATE_REQUEST;
    request.create_request = &create;
    message_pack(out, &request.base);
    return "/etcdserverpb.Watch/Watch";
}

/* Removes the fields up to and including the next `wanted` one. A malformed field stays. */
static bool take_field(struct cs_view *message, uint64_t wanted, struct field *out_field)
{
    struct cs_view rest = *message;
    uint64_t tag = 0;
    uint64_t number = 0;
    while (varint_take(&rest, VARINT_64_BYTES, &tag) &&
           varint_take(&rest, VARINT_64_BYTES, &number)) {
        bool has_bytes = (tag & 7) == WIRE_BYTES;
        if (has_bytes ? number > rest.bytes : (tag & 7) != 0) {
            return false;
        }
        struct cs_view bytes = view_of(rest.data, has_bytes ? (size_t)number : 0);
        *message = rest = view_of(rest.data + bytes.bytes, rest.bytes - bytes.bytes);
        if (tag == wanted) {
            *out_field = (struct field){.number = number, .bytes = bytes};
            return true;
        }
    }
    return false;
}

static struct field find_field(struct cs_view message, uint64_t wanted)
{
    struct field field = {};
    (void)take_field(&message, wanted, &field);
    return field;
}

uint32_t protobuf_read_result(enum operation_kind kind,
                              uint64_t key_count,
                              struct cs_view response)
{
    struct field field = {};
    uint64_t count = 0;
    while (take_field(&response, kind == OPERATION_DELETE ? DELETE_COUNT : RANGE_ITEM,
                      &field)) {
        count++;
    }
    if (response.bytes > 0 || (kind == OPERATION_LIST && count != key_count)) {
        return DRIVER_GARBLED;
    }
    if (kind == OPERATION_PUT) {
        return CS_UPDATED;
    }
    if (field.number == 0) {
        return CS_NOT_FOUND;
    }
    return kind == OPERATION_DELETE ? CS_DELETED : CS_OK;
}

bool protobuf_is_watch_canceled(struct cs_view response)
{
    return find_field(response, WATCH_CANCELED).number != 0;
}

bool protobuf_take_event(struct cs_view *response, struct protobuf_event *out_event)
{
    struct field event = {};
    if (!take_field(response, WATCH_EVENT, &event)) {
        return false;
    }
    struct cs_view item = find_field(event.bytes, EVENT_ITEM).bytes;
    out_event->revision = find_field(item, ITEM_REVISION).number;
    out_event->value = driver_read_value(find_field(item, ITEM_VALUE).bytes);
    return true;
}
