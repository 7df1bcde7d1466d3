/*
 * reader.c - the supported msgpack encodings, by first byte. Lengths are big endian.
 *
 *   00..7f            integer         cc cd ce cf   unsigned of 1 2 4 8 bytes
 *   d0 d1 d2 d3       signed of 1 2 4 8 bytes: lenient only, not negative
 *   ca cb             float of 4 8 bytes: lenient only, and without a fraction
 *   c2 c3             false, true
 *   c4 c5 c6          bin with a length of 1 2 4 bytes
 *   a0..bf d9 da db   str with a length of 5 bits, 1 2 4 bytes: lenient only
 *   90..9f dc dd      array with a count of 4 bits, 2 4 bytes
 *   80..8f de df      map, likewise
 *   c0                nil
 *   e0..ff            negative integer, and ca cb d0..d3 may be: only where the caller takes them
 *   only skipped:     c7 c8 c9 d4..d8 ext
 *
 * A value is valid if it has the requested type, fits into the input with everything it announces,
 * and is within the caller's bounds. A strict reader also requires the shortest encoding.
 */
#include "protocol/wire/reader.h"

#include "base/check.h"

/* Returns 0, as every failed read does. */
static uint64_t fail(struct reader *reader)
{
    reader->has_failed = true;
    return 0;
}

static inline bool take_first(struct reader *reader, uint8_t *out_first)
{
    if (reader->has_failed || reader_bytes_left(reader) == 0) {
        (void)fail(reader);
        return false;
    }
    *out_first = reader->bytes.data[reader->at];
    reader->at += 1;
    return true;
}

static inline uint64_t take_number(struct reader *reader, size_t width)
{
    if (reader_bytes_left(reader) < width) {
        return fail(reader);
    }
    const uint8_t *from = reader->bytes.data + reader->at;
    reader->at += width;
    if (width <= 2) {
        return width == 1 ? from[0] : (uint64_t)from[0] << 8 | from[1];
    }
    return width == 4 ? __builtin_bswap32(load_u32(from))
                      : __builtin_bswap64(load_u64(from));
}

/* A strict reader rejects a number below `min`, which a shorter encoding could hold. */
static inline uint64_t take_minimal(struct reader *reader, size_t width, uint64_t min)
{
    uint64_t value = take_number(reader, width);
    return value < min && reader->is_strict ? fail(reader) : value;
}

static uint64_t take_signed(struct reader *reader, size_t width)
{
    uint64_t value = take_number(reader, width);
    bool is_negative = value >> (8 * width - 1) != 0;
    return is_negative || reader->is_strict ? fail(reader) : value;
}

static double take_double(struct reader *reader, uint8_t first)
{
    size_t width = first == 0xca ? sizeof(float) : sizeof(double);
    uint64_t bits = take_number(reader, width);
    uint32_t short_bits = (uint32_t)bits;
    float narrow = 0;
    double value = 0;
    memcpy(&narrow, &short_bits, sizeof narrow);
    memcpy(&value, &bits, sizeof value);
    return width == sizeof narrow ? (double)narrow : value;
}

/* JavaScript, Lua and others have only floats, and some of their encoders send integers as such. */
static uint64_t take_float(struct reader *reader, uint8_t first)
{
    double value = take_double(reader, first);
    bool is_in_range = value >= 0 && value < 0x1p64; // false for NaN, too
    uint64_t whole = is_in_range ? (uint64_t)value : 0;
    bool is_exact = is_in_range && (double)whole == value;
    return is_exact && !reader->is_strict ? whole : fail(reader);
}

/* The encodings that only a lenient reader accepts. Out of line: they are rare. */
static __attribute__((noinline)) uint64_t take_unusual(struct reader *reader,
                                                       uint8_t first,
                                                       uint64_t max)
{
    uint64_t value = 0;
    if (first >= 0xd0 && first <= 0xd3) {
        value = take_signed(reader, (size_t)1 << (first - 0xd0));
    } else {
        value = first == 0xca || first == 0xcb ? take_float(reader, first) : fail(reader);
    }
    return value <= max ? value : fail(reader);
}

uint64_t reader_take_any_u64(struct reader *reader, uint64_t max)
{
    uint8_t first = 0;
    if (!take_first(reader, &first)) {
        return 0;
    }
    uint64_t value = first;
    if (first == 0xcf) {
        value = take_minimal(reader, 8, 0x100000000);
    } else if (first == 0xce) {
        value = take_minimal(reader, 4, 0x10000);
    } else if (first == 0xcd) {
        value = take_minimal(reader, 2, 0x100);
    } else if (first == 0xcc) {
        value = take_minimal(reader, 1, 0x80);
    } else if (first >= 0x80) {
        return take_unusual(reader, first, max);
    }
    return value <= max ? value : fail(reader);
}

int64_t reader_take_i64(struct reader *reader)
{
    CHECK(!reader->is_strict);
    uint8_t first = reader_bytes_left(reader) > 0 ? reader->bytes.data[reader->at] : 0;
    if (!reader->has_failed && (first == 0xca || first == 0xcb)) {
        reader->at++;
        double value = take_double(reader, first);
        bool is_in_range =
            value >= (double)INT64_MIN && value < -(double)INT64_MIN; // not NaN
        int64_t whole = is_in_range ? (int64_t)value : 0;
        return is_in_range && (double)whole == value ? whole : (int64_t)fail(reader);
    }
    if (reader->has_failed || (first < 0xe0 && (first < 0xd0 || first > 0xd3))) {
        return (int64_t)reader_take_u64(reader, INT64_MAX);
    }
    reader->at++;
    if (first >= 0xe0) {
        return (int8_t)first;
    }
    size_t width = (size_t)1 << (first & 3);
    uint64_t bits = take_number(reader, width);
    uint64_t sign = (uint64_t)1 << (8 * width - 1);
    return (int64_t)((bits ^ sign) - sign); // extends the sign
}

bool reader_take_bool(struct reader *reader)
{
    uint8_t first = 0;
    if (!take_first(reader, &first)) {
        return false;
    }
    if (first != 0xc2 && first != 0xc3) {
        (void)fail(reader);
    }
    return first == 0xc3;
}

/* The length that a bin or str announces. */
static inline uint64_t take_length(struct reader *reader, uint8_t first)
{
    bool is_str = (first >= 0xa0 && first <= 0xbf) || (first >= 0xd9 && first <= 0xdb);
    if (is_str && reader->is_strict) {
        return fail(reader);
    }
    switch (first) {
    case 0xc4:
    case 0xd9:
        return take_number(reader, 1);
    case 0xc5:
    case 0xda:
        return take_minimal(reader, 2, 0x100);
    case 0xc6:
    case 0xdb:
        return take_minimal(reader, 4, 0x10000);
    default:
        return is_str ? first & 0x1fU : fail(reader);
    }
}

struct cs_view reader_take_any_bytes(struct reader *reader, size_t max_bytes)
{
    uint8_t first = 0;
    uint64_t bytes = take_first(reader, &first) ? take_length(reader, first) : 0;
    if (bytes > max_bytes || bytes > reader_bytes_left(reader)) {
        (void)fail(reader);
    }
    if (reader->has_failed) {
        return view_of(nullptr, 0);
    }
    struct cs_view view = view_of(reader->bytes.data + reader->at, (size_t)bytes);
    reader->at += view.bytes;
    return view;
}

/* The count of an array or map: small | count, or `large` and 2 bytes, or the next and 4. */
static inline uint64_t take_count(struct reader *reader, uint8_t small, uint8_t large)
{
    uint8_t first = 0;
    if (!take_first(reader, &first)) {
        return 0;
    }
    if ((first & 0xf0U) == small) {
        return first & 0x0fU;
    }
    if (first == large) {
        return take_minimal(reader, 2, 16);
    }
    return first == large + 1 ? take_minimal(reader, 4, 0x10000) : fail(reader);
}

uint32_t reader_take_any_array(struct reader *reader, uint32_t min, uint32_t max)
{
    uint64_t count = take_count(reader, 0x90, 0xdc);
    // Each element needs at least a byte: a false count of four billion fails here.
    if (count < min || count > max || count > reader_bytes_left(reader)) {
        (void)fail(reader);
    }
    return reader->has_failed ? 0 : (uint32_t)count;
}

uint32_t reader_take_map(struct reader *reader, uint32_t max)
{
    uint64_t count = take_count(reader, 0x80, 0xde);
    if (count > max || count > reader_bytes_left(reader) / 2) {
        (void)fail(reader);
    }
    return reader->has_failed ? 0 : (uint32_t)count;
}

/* The number of bytes after the first one, of a value without elements. */
static uint64_t take_body_bytes(struct reader *reader, uint8_t first)
{
    static const uint8_t fixed[] = {
        [0xca - 0xc0] = 4, [0xcb - 0xc0] = 8, [0xcc - 0xc0] = 1,  [0xcd - 0xc0] = 2,
        [0xce - 0xc0] = 4, [0xcf - 0xc0] = 8, [0xd0 - 0xc0] = 1,  [0xd1 - 0xc0] = 2,
        [0xd2 - 0xc0] = 4, [0xd3 - 0xc0] = 8, [0xd4 - 0xc0] = 2,  [0xd5 - 0xc0] = 3,
        [0xd6 - 0xc0] = 5, [0xd7 - 0xc0] = 9, [0xd8 - 0xc0] = 17,
    };
    bool is_run = (first >= 0xa0 && first <= 0xbf) || (first >= 0xc4 && first <= 0xc6) ||
                  (first >= 0xd9 && first <= 0xdb);
    if (is_run) {
        return take_length(reader, first);
    }
    if (first >= 0xc7 && first <= 0xc9) {
        return take_number(reader, (size_t)1 << (first - 0xc7)) + 1; // and its type
    }
    if (first == 0xc1) {
        return fail(reader);
    }
    return first >= 0xc0 && first <= 0xd8 ? fixed[first - 0xc0] : 0;
}

/* Skips one value's header and returns the number of its elements. */
static uint64_t skip_one(struct reader *reader)
{
    uint8_t first = reader_peek(reader);
    if ((first & 0xf0U) == 0x80 || first == 0xde || first == 0xdf) {
        return 2 * take_count(reader, 0x80, 0xde);
    }
    if (reader_is_at_array(reader)) {
        return take_count(reader, 0x90, 0xdc);
    }
    if (!take_first(reader, &first)) {
        return 0;
    }
    uint64_t bytes = take_body_bytes(reader, first);
    if (bytes > reader_bytes_left(reader)) {
        return fail(reader);
    }
    reader->at += (size_t)bytes;
    return 0;
}

void reader_skip(struct reader *reader)
{
    CHECK(!reader->is_strict);
    uint64_t pending = 1; // values still to skip; each takes a byte, or the reader fails
    while (pending > 0 && !reader->has_failed) {
        pending += skip_one(reader) - 1;
    }
}

struct cs_view reader_since(const struct reader *reader, size_t from)
{
    if (reader->has_failed || from > reader->at) {
        return view_of(nullptr, 0);
    }
    return view_of(reader->bytes.data + from, reader->at - from);
}
