#include "net/http/chunks.h"

#include "base/hex.h"

static enum chunks_state
end_line(struct chunks *chunks, uint8_t byte, enum chunks_state next)
{
    chunks->next_line = next;
    return byte == '\r' ? CHUNKS_LINE_FEED : CHUNKS_MALFORMED;
}

static enum chunks_state end_size_line(struct chunks *chunks, uint8_t byte)
{
    return end_line(chunks, byte,
                    chunks->left_bytes > 0 ? CHUNKS_DATA : CHUNKS_TRAILER_START);
}

static enum chunks_state take_size(struct chunks *chunks, uint8_t byte)
{
    int digit = hex_digit_value(byte);
    if (digit >= 0 && chunks->state != CHUNKS_AFTER_SIZE) {
        chunks->left_bytes = chunks->left_bytes * 16 + (uint64_t)digit;
        return chunks->left_bytes <= UINT32_MAX ? CHUNKS_SIZE : CHUNKS_MALFORMED;
    }
    if (chunks->state == CHUNKS_SIZE_START) {
        return CHUNKS_MALFORMED;
    }
    if (byte == ' ' || byte == '\t') {
        return CHUNKS_AFTER_SIZE;
    }
    return byte == ';' ? CHUNKS_EXTENSION : end_size_line(chunks, byte);
}

static enum chunks_state take_text(struct chunks *chunks, uint8_t byte)
{
    bool is_text = (byte >= ' ' && byte != 0x7f) || byte == '\t';
    switch (chunks->state) {
    case CHUNKS_SIZE_START:
    case CHUNKS_SIZE:
    case CHUNKS_AFTER_SIZE:
        return take_size(chunks, byte);
    case CHUNKS_EXTENSION:
        return is_text ? CHUNKS_EXTENSION : end_size_line(chunks, byte);
    case CHUNKS_AFTER_DATA:
        return end_line(chunks, byte, CHUNKS_SIZE_START);
    case CHUNKS_TRAILER_START:
        return is_text && byte > ' ' ? CHUNKS_TRAILER
                                     : end_line(chunks, byte, CHUNKS_DONE);
    case CHUNKS_TRAILER:
        return is_text ? CHUNKS_TRAILER : end_line(chunks, byte, CHUNKS_TRAILER_START);
    case CHUNKS_LINE_FEED:
        return byte == '\n' ? chunks->next_line : CHUNKS_MALFORMED;
    case CHUNKS_DATA:
    case CHUNKS_DONE:
    case CHUNKS_MALFORMED:
        break;
    }
    return CHUNKS_MALFORMED;
}

size_t chunks_decode(struct chunks *chunks, struct cs_view input, struct cs_buffer *out)
{
    size_t at = 0;
    while (at < input.bytes && chunks->state < CHUNKS_DONE) {
        if (chunks->state != CHUNKS_DATA) {
            chunks->state = ++chunks->text_bytes > CHUNKS_TEXT_BYTES_MAX
                                ? CHUNKS_MALFORMED
                                : take_text(chunks, input.data[at]);
            at++;
            continue;
        }
        size_t bytes = input.bytes - at;
        bytes = bytes < chunks->left_bytes ? bytes : (size_t)chunks->left_bytes;
        buffer_append(out, input.data + at, bytes);
        at += bytes;
        chunks->left_bytes -= bytes;
        chunks->text_bytes = 0;
        chunks->state = chunks->left_bytes > 0 ? CHUNKS_DATA : CHUNKS_AFTER_DATA;
    }
    return at;
}
