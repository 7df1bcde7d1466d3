/*
 * message.c - protobuf-c recurses without a limit, and allocates some 200 bytes for a field of two.
 * So a scan of the framing comes first, and bounds the depth and the number of fields.
 */
#include "etcd/proto/message.h"

#include "base/varint.h"
#include "etcd/proto/fast_pack.h"

enum wire_type { WIRE_VARINT = 0, WIRE_64_BITS = 1, WIRE_BYTES = 2, WIRE_32_BITS = 5 };

struct level { // a message that is being scanned
    const ProtobufCMessageDescriptor *type;
    struct cs_view rest;
};

/* Takes one field off the level. out_inner->type is NULL unless the field is a message. */
static bool take_field(struct level *level, struct level *out_inner)
{
    struct cs_view *rest = &level->rest;
    uint64_t tag = 0;
    uint64_t bytes = 0;
    *out_inner = (struct level){};
    if (!varint_take(rest, VARINT_32_BYTES, &tag) || tag >> 3 == 0) {
        return false;
    }
    switch (tag & 7) {
    case WIRE_VARINT:
        return varint_take(rest, VARINT_64_BYTES, &bytes);
    case WIRE_64_BITS:
        bytes = 8;
        break;
    case WIRE_32_BITS:
        bytes = 4;
        break;
    case WIRE_BYTES: {
        const ProtobufCFieldDescriptor *field =
            protobuf_c_message_descriptor_get_field(level->type, (unsigned)(tag >> 3));
        if (field != nullptr && field->type == PROTOBUF_C_TYPE_MESSAGE) {
            out_inner->type = field->descriptor;
        }
        if (!varint_take(rest, VARINT_32_BYTES, &bytes)) {
            return false;
        }
        // protobuf-c would cut a name or a password short at a zero byte.
        if (field != nullptr && field->type == PROTOBUF_C_TYPE_STRING && bytes > 0 &&
            bytes <= rest->bytes && memchr(rest->data, 0, (size_t)bytes) != nullptr) {
            return false;
        }
        break;
    }
    default:
        return false;
    }
    if (bytes > rest->bytes) {
        return false;
    }
    out_inner->rest = view_of(rest->data, (size_t)bytes);
    *rest = view_of(rest->data + bytes, rest->bytes - (size_t)bytes);
    return true;
}

static bool refuse_bytes(const ProtobufCMessageDescriptor *type, struct error *out_error)
{
    return error_set(out_error, "the message is not a valid %s", type->short_name);
}

static bool scan(const ProtobufCMessageDescriptor *type,
                 struct cs_view bytes,
                 struct error *out_error)
{
    struct level levels[MESSAGE_DEPTH_MAX];
    size_t depth = 1;
    size_t field_count = 0;
    levels[0] = (struct level){type, bytes};
    while (depth > 0) {
        struct level inner;
        if (levels[depth - 1].rest.bytes == 0) {
            depth--;
            continue;
        }
        if (!take_field(&levels[depth - 1], &inner)) {
            return refuse_bytes(type, out_error);
        }
        if (++field_count > MESSAGE_FIELDS_MAX) {
            return error_set(out_error, "the message has more than %d fields",
                             MESSAGE_FIELDS_MAX);
        }
        if (inner.type != nullptr && depth == MESSAGE_DEPTH_MAX) {
            return error_set(out_error, "the message is nested more than %d levels deep",
                             MESSAGE_DEPTH_MAX);
        }
        if (inner.type != nullptr) {
            levels[depth++] = inner;
        }
    }
    return true;
}

static void *allocate(void *arena, size_t bytes)
{
    return arena_reserve(arena, bytes);
}

/* protobuf-c's free(). It does nothing, because the arena frees all pieces at once. */
static void keep(void *arena, void *piece)
{
    (void)arena;
    (void)piece;
}

ProtobufCMessage *message_unpack(const ProtobufCMessageDescriptor *type,
                                 struct cs_view bytes,
                                 struct arena *arena,
                                 struct error *out_error)
{
    if (!scan(type, bytes, out_error)) {
        return nullptr;
    }
    ProtobufCAllocator allocator = {.alloc = allocate,
                                    .free = keep,
                                    .allocator_data = arena};
    ProtobufCMessage *message =
        protobuf_c_message_unpack(type, &allocator, bytes.bytes, bytes.data);
    if (message == nullptr) {
        (void)refuse_bytes(type, out_error);
    }
    return message;
}

/*
 * The fast path for a put with only a key and a value, which then point into `bytes` without a
 * copy. False: use message_unpack().
 */
bool message_borrow_put(struct cs_view bytes, Pb__PutRequest *out)
{
    ProtobufCBinaryData *const fields[] = {&out->key, &out->value};
    *out = (Pb__PutRequest)PB__PUT_REQUEST__INIT;
    for (unsigned i = 0; i < 2 && bytes.bytes > 0; i++) {
        uint64_t number = 0;
        if (!varint_take(&bytes, 1, &number) || number != ((i + 1) << 3 | WIRE_BYTES) ||
            !varint_take(&bytes, VARINT_32_BYTES, &number) || number > bytes.bytes) {
            return false;
        }
        *fields[i] = message_bytes(view_of(bytes.data, (size_t)number));
        bytes = view_of(bytes.data + number, bytes.bytes - (size_t)number);
    }
    return bytes.bytes == 0;
}

void message_pack(struct cs_buffer *out, const ProtobufCMessage *message)
{
    if (fast_pack(out, message)) {
        return;
    }
    size_t bytes = protobuf_c_message_get_packed_size(message);
    if (bytes > 0) {
        (void)protobuf_c_message_pack(message, buffer_extend(out, bytes));
    }
}

void *message_new(const ProtobufCMessageDescriptor *type, struct arena *arena)
{
    void *message = arena_reserve(arena, type->sizeof_message);
    protobuf_c_message_init(type, message);
    return message;
}
