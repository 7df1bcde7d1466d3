/*
 * reader.h - reads untrusted msgpack from peers, clients and disk, without recursion or
 * allocation.
 *
 * A count is compared with the number of bytes left before it is used: five bytes can claim
 * four billion elements. After the first error each read returns zero, and reader_end() reports
 * it, so a decoder reads all its fields and checks once. A strict reader (peers, disk) accepts
 * only the shortest form of a value, a lenient one (clients) any form.
 *
 * Thread: any; a reader belongs to its caller.
 */
#ifndef CONSENS_WIRE_READER_H
#define CONSENS_WIRE_READER_H

#include "base/bytes.h"

#include <stdbool.h>

struct reader {
    struct cs_view bytes;
    size_t at;
    bool is_strict;
    bool has_failed;
};

struct reader reader_over(struct cs_view bytes, bool is_strict);

/* Unsigned integer <= max; fails otherwise. For lenient readers also a float with that value. */
uint64_t reader_take_u64(struct reader *reader, uint64_t max);
/* Any integer in its range, or a float with that value. For lenient readers. */
int64_t reader_take_i64(struct reader *reader);
bool reader_take_bool(struct reader *reader);
/* A bin, for lenient readers also a str, of at most max_bytes. Valid as long as the input. */
struct cs_view reader_take_bytes(struct reader *reader, size_t max_bytes);
/* Array header with min..max elements; each needs at least one byte of what remains. */
uint32_t reader_take_array(struct reader *reader, uint32_t min, uint32_t max);
/* Map header with at most max pairs; each needs at least two bytes of what remains. */
uint32_t reader_take_map(struct reader *reader, uint32_t max);
/* True: a nil came next and was taken. False: the next value is still there. */
bool reader_take_nil(struct reader *reader);
/* Skips one value of any kind with its elements. For lenient readers. */
void reader_skip(struct reader *reader);
/* Whether an array comes next; nothing is taken. */
bool reader_is_at_array(const struct reader *reader);
/* The bytes consumed since `from` (a value of reader->at). */
struct cs_view reader_since(const struct reader *reader, size_t from);
/* True iff nothing failed and nothing is left. */
bool reader_end(const struct reader *reader);

#endif
