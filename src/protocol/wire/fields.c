#include "protocol/wire/fields.h"

#include "base/check.h"

#include <string.h>

static uint64_t load_field(const struct field *field, const void *owner)
{
    const uint8_t *from = (const uint8_t *)owner + field->offset;
    uint64_t value = 0;
    uint32_t half = 0;
    if (field->width_bytes == sizeof(value)) {
        memcpy(&value, from, sizeof(value));
        return value;
    }
    memcpy(&half, from, sizeof(half));
    // Slots are not checked: the core may respond with one past a slot that a peer forged.
    CHECK(half <= field->max);
    return half;
}

void fields_put(struct cs_buffer *out, struct fields fields, const void *owner)
{
    for (size_t i = 0; i < fields.count; i++) {
        writer_put_u64(out, load_field(&fields.rows[i], owner));
    }
}

void fields_take(struct reader *reader, struct fields fields, void *owner)
{
    for (size_t i = 0; i < fields.count; i++) {
        const struct field *field = &fields.rows[i];
        uint8_t *to = (uint8_t *)owner + field->offset;
        uint64_t value = reader_take_u64(reader, field->max);
        uint32_t half = (uint32_t)value;
        if (field->width_bytes == sizeof(value)) {
            memcpy(to, &value, sizeof(value));
        } else {
            memcpy(to, &half, sizeof(half));
        }
    }
}
