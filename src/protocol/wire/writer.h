/*
 * writer.h - msgpack-c's packer over a cs_buffer: integers in their shortest form, byte strings as
 * bin, words as str. It is the counterpart of reader.h.
 *
 * Packing cannot fail: a cs_buffer grows or aborts.
 *
 * Thread: any; a buffer belongs to its caller.
 */
#ifndef CONSENS_PROTOCOL_WIRE_WRITER_H
#define CONSENS_PROTOCOL_WIRE_WRITER_H

#include "base/bytes.h"
#include "base/check.h"

#include <msgpack.h>

/* ---- values stored into reserved space ---------------------------------------------- */

/*
 * The messages that every request causes call buffer_reserve() once, then these functions, each of
 * which returns the end of its value, and then writer_commit().
 */
enum {
    WRITER_U64_BYTES_MAX = 9,
    WRITER_HEAD_BYTES_MAX = 5, // before the contents of a bin, a str, an array or a map
    WRITER_WORD_BYTES_MAX = 32,
};

static inline int writer_advance(void *cursor, const char *data, size_t bytes)
{
    uint8_t **to = cursor;
    memcpy(*to, data, bytes);
    *to += bytes;
    return 0;
}

// A packer that advances `to`. Its callback is constant, so the compiler inlines it.
#define WRITER_AT(to) (&(msgpack_packer){.data = &(to), .callback = writer_advance})

[[gnu::flatten]] static inline uint8_t *writer_store_u64(uint8_t *to, uint64_t value)
{
    (void)msgpack_pack_uint64(WRITER_AT(to), value);
    return to;
}

[[gnu::flatten]] static inline uint8_t *writer_store_nil(uint8_t *to)
{
    (void)msgpack_pack_nil(WRITER_AT(to));
    return to;
}

[[gnu::flatten]] static inline uint8_t *writer_store_bool(uint8_t *to, bool value)
{
    (void)(value ? msgpack_pack_true(WRITER_AT(to)) : msgpack_pack_false(WRITER_AT(to)));
    return to;
}

[[gnu::flatten]] static inline uint8_t *writer_store_array(uint8_t *to, uint32_t count)
{
    (void)msgpack_pack_array(WRITER_AT(to), count);
    return to;
}

[[gnu::flatten]] static inline uint8_t *writer_store_map(uint8_t *to, uint32_t count)
{
    (void)msgpack_pack_map(WRITER_AT(to), count);
    return to;
}

/* The caller stores the contents. */
[[gnu::flatten]] static inline uint8_t *writer_store_bytes_head(uint8_t *to, size_t bytes)
{
    (void)msgpack_pack_bin(WRITER_AT(to), bytes);
    return to;
}

static inline uint8_t *writer_store_bytes(uint8_t *to, struct cs_view view)
{
    return store_view(writer_store_bytes_head(to, view.bytes), view);
}

[[gnu::flatten]] static inline uint8_t *writer_store_word(uint8_t *to,
                                                          struct cs_view word)
{
    CHECK(word.bytes < WRITER_WORD_BYTES_MAX);
    (void)msgpack_pack_str(WRITER_AT(to), word.bytes);
    return store_view(to, word);
}

static inline void writer_commit(struct cs_buffer *out, const uint8_t *end)
{
    out->bytes = (size_t)(end - out->data);
    CHECK(out->bytes <= out->capacity_bytes);
}

/* ---- values that reserve their own space -------------------------------------------- */

static inline void writer_put_nil(struct cs_buffer *out)
{
    writer_commit(out, writer_store_nil(buffer_reserve(out, 1)));
}

static inline void writer_put_bool(struct cs_buffer *out, bool value)
{
    writer_commit(out, writer_store_bool(buffer_reserve(out, 1), value));
}

static inline void writer_put_u64(struct cs_buffer *out, uint64_t value)
{
    writer_commit(out,
                  writer_store_u64(buffer_reserve(out, WRITER_U64_BYTES_MAX), value));
}

static inline void writer_put_i64(struct cs_buffer *out, int64_t value)
{
    uint8_t *to = buffer_reserve(out, WRITER_U64_BYTES_MAX);
    (void)msgpack_pack_int64(WRITER_AT(to), value);
    writer_commit(out, to);
}

static inline void writer_put_double(struct cs_buffer *out, double value)
{
    uint8_t *to = buffer_reserve(out, WRITER_U64_BYTES_MAX);
    (void)msgpack_pack_double(WRITER_AT(to), value);
    writer_commit(out, to);
}

static inline void writer_put_array(struct cs_buffer *out, size_t count)
{
    uint8_t *to = buffer_reserve(out, WRITER_HEAD_BYTES_MAX);
    writer_commit(out, writer_store_array(to, (uint32_t)count));
}

static inline void writer_put_map(struct cs_buffer *out, size_t count)
{
    uint8_t *to = buffer_reserve(out, WRITER_HEAD_BYTES_MAX);
    writer_commit(out, writer_store_map(to, (uint32_t)count));
}

static inline void writer_put_bytes(struct cs_buffer *out, struct cs_view view)
{
    uint8_t *to = buffer_reserve(out, WRITER_HEAD_BYTES_MAX + view.bytes);
    writer_commit(out, writer_store_bytes(to, view));
}

static inline void writer_put_text(struct cs_buffer *out, const void *text, size_t bytes)
{
    uint8_t *to = buffer_reserve(out, WRITER_HEAD_BYTES_MAX + bytes);
    (void)msgpack_pack_str(WRITER_AT(to), bytes);
    writer_commit(out, store_view(to, view_of(text, bytes)));
}

static inline void writer_put_word(struct cs_buffer *out, const char *word)
{
    writer_put_text(out, word, strlen(word));
}

/* ---- a map of at most 15 pairs, counted while they are put -------------------------- */

struct writer_map {
    struct cs_buffer *out;
    size_t head_at; // in `out`
    uint8_t count;
};

static inline struct writer_map writer_start_map(struct cs_buffer *out)
{
    struct writer_map map = {.out = out, .head_at = out->bytes};
    (void)buffer_extend(out, 1);
    return map;
}

/* The key has at most 31 bytes. Returns the place for a value of at most `value_bytes`. */
static inline uint8_t *
writer_store_key(struct writer_map *map, const char *key, size_t value_bytes)
{
    map->count++;
    return writer_store_word(
        buffer_reserve(map->out, WRITER_WORD_BYTES_MAX + value_bytes),
        view_of(key, strlen(key)));
}

/* The caller packs the value. */
static inline void writer_put_key(struct writer_map *map, const char *key)
{
    writer_commit(map->out, writer_store_key(map, key, 0));
}

static inline void
writer_put_number(struct writer_map *map, const char *key, uint64_t number)
{
    uint8_t *to = writer_store_key(map, key, WRITER_U64_BYTES_MAX);
    writer_commit(map->out, writer_store_u64(to, number));
}

static inline void writer_put_true(struct writer_map *map, const char *key)
{
    writer_commit(map->out, writer_store_bool(writer_store_key(map, key, 1), true));
}

/* An empty map becomes nil. */
static inline void writer_end_map(const struct writer_map *map)
{
    map->out->data[map->head_at] = map->count == 0 ? 0xc0 : 0x80 | map->count;
}

#endif
