#include "unit/support/draw_message.h"

#include "unit/support/draw.h"

enum { ELEMENTS_MAX = 3, DEPTH_MAX = 8 };

union value {
    uint32_t narrow;
    uint64_t wide;
    void *pointer;
    ProtobufCBinaryData bytes;
};

struct source {
    uint64_t *seed;
    struct arena *arena;
    uint32_t depth;
};

static uint64_t draw_number(uint64_t *seed)
{
    static const int64_t EDGES[] = {1, 9, 10, 127, 128, -1, INT64_MAX, INT64_MIN};
    return draw_below(seed, 2) == 0
               ? draw_any_width(seed)
               : (uint64_t)EDGES[draw_below(seed, sizeof EDGES / sizeof *EDGES)];
}

/* Brackets, which an encoder must not take for those of JSON. A NUL follows them. */
static ProtobufCBinaryData draw_text(struct source source)
{
    static const size_t NEAR[] = {0, 100, 16350}; // where a length needs another byte
    size_t bytes = NEAR[draw_below(source.seed, 3)];
    bytes += draw_below(source.seed, 40);
    return (ProtobufCBinaryData){
        bytes, memset(arena_alloc(source.arena, bytes + 1), '[', bytes)};
}

// Only arrays nest a message in itself, and they end at DEPTH_MAX. NOLINTBEGIN(misc-no-recursion)

static void *fill_message(struct source source, const ProtobufCMessageDescriptor *type);

/* Returns the size of the field's C type. */
static size_t
draw_value(struct source source, const ProtobufCFieldDescriptor *field, union value *out)
{
    const ProtobufCType type = field->type;
    if (type == PROTOBUF_C_TYPE_MESSAGE || type == PROTOBUF_C_TYPE_STRING) {
        out->pointer = type == PROTOBUF_C_TYPE_STRING
                           ? draw_text(source).data
                           : fill_message(source, field->descriptor);
        return sizeof out->pointer;
    }
    if (type == PROTOBUF_C_TYPE_BYTES) {
        out->bytes = draw_text(source);
        return sizeof out->bytes;
    }
    if (type == PROTOBUF_C_TYPE_INT64 || type == PROTOBUF_C_TYPE_UINT64 ||
        type == PROTOBUF_C_TYPE_SINT64 || type == PROTOBUF_C_TYPE_FIXED64 ||
        type == PROTOBUF_C_TYPE_SFIXED64 || type == PROTOBUF_C_TYPE_DOUBLE) {
        out->wide = draw_number(source.seed);
        return sizeof out->wide;
    }
    out->narrow = type == PROTOBUF_C_TYPE_BOOL ? 1 : (uint32_t)draw_number(source.seed);
    return sizeof out->narrow;
}

static void fill_values(struct source source,
                        const ProtobufCFieldDescriptor *field,
                        size_t count,
                        uint8_t *to)
{
    for (size_t i = 0; i < count; i++) {
        union value value;
        size_t bytes = draw_value(source, field, &value);
        memcpy(to + i * bytes, &value, bytes);
    }
}

static void
fill_field(struct source source, const ProtobufCFieldDescriptor *field, uint8_t *message)
{
    uint8_t *quantifier = message + field->quantifier_offset;
    bool is_in_oneof = (field->flags & PROTOBUF_C_FIELD_FLAG_ONEOF) != 0;
    bool is_wanted = draw_below(source.seed, 3) > 0;
    if (is_in_oneof) {
        // A later member seldom replaces an earlier one, so all are about as likely.
        if (load_u32(quantifier) == 0 || !is_wanted) {
            memcpy(quantifier, &field->id, sizeof field->id);
            fill_values(source, field, 1, message + field->offset);
        }
    } else if (is_wanted && field->label != PROTOBUF_C_LABEL_REPEATED) {
        fill_values(source, field, 1, message + field->offset);
    } else if (is_wanted && source.depth < DEPTH_MAX) {
        size_t count = 1 + draw_below(source.seed, ELEMENTS_MAX);
        uint8_t *elements = arena_alloc(source.arena, count * sizeof(union value));
        fill_values(source, field, count, elements);
        memcpy(quantifier, &count, sizeof count);
        memcpy(message + field->offset, (const void *)&elements, sizeof elements);
    }
}

static void *fill_message(struct source source, const ProtobufCMessageDescriptor *type)
{
    uint8_t *message = message_new(type, source.arena);
    source.depth++;
    for (unsigned i = 0; i < type->n_fields; i++) {
        fill_field(source, &type->fields[i], message);
    }
    return message;
}

// NOLINTEND(misc-no-recursion)

// NOLINTNEXTLINE(readability-non-const-parameter): the seed changes through the source
void *
draw_message(uint64_t *seed, const ProtobufCMessageDescriptor *type, struct arena *arena)
{
    return fill_message((struct source){seed, arena, 0}, type);
}
