/*
 * reader.h - reads untrusted msgpack from peers, clients and disk, without recursion or
 * allocation.
 *
 * A count is checked against the remaining bytes before it is used: five bytes can claim four
 * billion elements. After the first error every read returns zero and reader_end() reports the
 * failure, so a decoder can read all its fields and check once. A strict reader (peers, disk)
 * accepts only the shortest encoding of a value, a lenient one (clients) any encoding.
 *
 * Thread: any; a reader belongs to its caller.
 */
#ifndef CONSENS_PROTOCOL_WIRE_READER_H
#define CONSENS_PROTOCOL_WIRE_READER_H

#include "base/bytes.h"

struct reader {
    struct cs_view bytes;
    size_t at;
    bool is_strict;
    bool has_failed;
};

static inline struct reader reader_over(struct cs_view bytes, bool is_strict)
{
    struct reader reader = {.bytes = bytes, .is_strict = is_strict};
    return reader;
}

static inline size_t reader_bytes_left(const struct reader *reader)
{
    return reader->bytes.bytes - reader->at;
}

enum { READER_NO_BYTE = 0xc1 }; // no msgpack value begins with it

/* The first byte of the next value; READER_NO_BYTE at the end and after an error. */
static inline uint8_t reader_peek(const struct reader *reader)
{
    bool has_byte = !reader->has_failed && reader->at < reader->bytes.bytes;
    return has_byte ? reader->bytes.data[reader->at] : READER_NO_BYTE;
}

/*
 * These read every encoding. The inline functions below have the same contracts. They read only a
 * valid value in its short encoding, and call these for all else, including every error.
 */
uint64_t reader_take_any_u64(struct reader *reader, uint64_t max);
struct cs_view reader_take_any_bytes(struct reader *reader, size_t max_bytes);
uint32_t reader_take_any_array(struct reader *reader, uint32_t min, uint32_t max);

/* Unsigned integer <= max; fails otherwise. For lenient readers also a float with that value. */
static inline uint64_t reader_take_u64(struct reader *reader, uint64_t max)
{
    uint8_t first = reader_peek(reader);
    if (first >= 0x80 || first > max) {
        return reader_take_any_u64(reader, max);
    }
    reader->at++;
    return first;
}

/* A bin, for lenient readers also a str, of at most max_bytes. Valid as long as the input. */
static inline struct cs_view reader_take_bytes(struct reader *reader, size_t max_bytes)
{
    uint8_t first = reader_peek(reader);
    size_t from = reader->at + 1;
    size_t bytes = first & 0x1fU;
    if (first == 0xc4 && from < reader->bytes.bytes) {
        bytes = reader->bytes.data[from++];
    } else if ((first & 0xe0U) != 0xa0 || reader->is_strict) {
        return reader_take_any_bytes(reader, max_bytes);
    }
    if (bytes > max_bytes || bytes > reader->bytes.bytes - from) {
        return reader_take_any_bytes(reader, max_bytes);
    }
    reader->at = from + bytes;
    return view_of(reader->bytes.data + from, bytes);
}

/* An array header with min..max elements; each needs at least one of the remaining bytes. */
static inline uint32_t
reader_take_array(struct reader *reader, uint32_t min, uint32_t max)
{
    uint32_t count = reader_peek(reader) - 0x90U;
    if (count > 15 || count < min || count > max || count >= reader_bytes_left(reader)) {
        return reader_take_any_array(reader, min, max);
    }
    reader->at++;
    return count;
}

/* Consumes a nil and returns true. Any other value is left unread. */
static inline bool reader_take_nil(struct reader *reader)
{
    bool is_nil = reader_peek(reader) == 0xc0;
    reader->at += is_nil ? 1 : 0;
    return is_nil;
}

/* True if the next value is an array. Consumes nothing. */
static inline bool reader_is_at_array(const struct reader *reader)
{
    uint8_t first = reader_peek(reader);
    return (first & 0xf0U) == 0x90 || first == 0xdc || first == 0xdd;
}

static inline bool reader_is_at_unsigned(const struct reader *reader)
{
    uint8_t first = reader_peek(reader);
    return first <= 0x7f || (first >= 0xcc && first <= 0xcf);
}

/* Any integer in its range, or a float with that value. For lenient readers. */
int64_t reader_take_i64(struct reader *reader);
bool reader_take_bool(struct reader *reader);
/* A map header with at most max pairs; each needs at least two of the remaining bytes. */
uint32_t reader_take_map(struct reader *reader, uint32_t max);
/* Skips one value of any kind with its elements. For lenient readers. */
void reader_skip(struct reader *reader);
/* The bytes consumed since `from` (a value of reader->at). */
struct cs_view reader_since(const struct reader *reader, size_t from);

/* True if nothing failed and all bytes were consumed. */
static inline bool reader_end(const struct reader *reader)
{
    return !reader->has_failed && reader->at == reader->bytes.bytes;
}

#endif
