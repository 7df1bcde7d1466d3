#include "cli/import/import_flat.h"

#include "base/text.h"
#include "base/utf8.h"
#include "protocol/wire/writer.h"

enum { FIELDS_MAX = 15, DIGITS_MAX = 18 };

struct flat {
    const uint8_t *at;
    const uint8_t *end;
    struct cs_buffer unescaped; // the last string, if it has an escape
};

/* Skips whitespace, and then takes the byte if it is next. */
static bool take(struct flat *flat, uint8_t byte)
{
    while (flat->at < flat->end && text_is_whitespace(*flat->at)) {
        flat->at++;
    }
    const bool is_next = flat->at < flat->end && *flat->at == byte;
    flat->at += is_next;
    return is_next;
}

static bool is_plain_ascii(uint8_t byte)
{
    return byte >= ' ' && byte < 0x80 && byte != '"' && byte != '\\';
}

/* Takes the characters that stand for themselves in a string. */
static struct cs_view take_plain(struct flat *flat)
{
    const uint8_t *const from = flat->at;
    const uint8_t *const end = flat->end;
    const uint8_t *at = from;
    for (size_t bytes = 1; bytes > 0; at += bytes) {
        while (at < end && is_plain_ascii(*at)) {
            at++;
        }
        bytes = at < end && *at >= 0x80
                    ? utf8_character_bytes(view_of(at, (size_t)(end - at)))
                    : 0;
    }
    flat->at = at;
    return view_of(from, (size_t)(at - from));
}

static bool take_quote(struct flat *flat)
{
    return flat->at < flat->end && *flat->at++ == '"';
}

/* Starts after the opening quote. */
static bool put_string(struct flat *flat, struct cs_buffer *out)
{
    static const uint8_t MEANINGS[UINT8_MAX + 1] = {
        ['"'] = '"',  ['\\'] = '\\', ['/'] = '/',  ['b'] = '\b',
        ['f'] = '\f', ['n'] = '\n',  ['r'] = '\r', ['t'] = '\t'};
    struct cs_buffer *unescaped = &flat->unescaped;
    struct cs_view text = take_plain(flat);
    unescaped->bytes = 0;
    while (flat->end - flat->at >= 2 && *flat->at == '\\' && MEANINGS[flat->at[1]] != 0) {
        buffer_append(unescaped, text.data, text.bytes);
        buffer_append(unescaped, &MEANINGS[flat->at[1]], 1);
        flat->at += 2;
        text = take_plain(flat);
    }
    if (unescaped->bytes > 0) {
        buffer_append(unescaped, text.data, text.bytes);
        text = view_of_buffer(unescaped);
    }
    writer_put_text(out, text.data, text.bytes);
    return take_quote(flat);
}

static bool put_number(struct flat *flat, struct cs_buffer *out)
{
    const uint8_t *const from = flat->at;
    uint64_t number = 0;
    while (flat->at < flat->end && flat->at - from < DIGITS_MAX && *flat->at >= '0' &&
           *flat->at <= '9') {
        number = 10 * number + (uint64_t)(*flat->at++ - '0');
    }
    writer_put_u64(out, number);
    return flat->at > from && (*from != '0' || flat->at == from + 1);
}

/* `names` has those of the map's earlier fields. */
static bool put_field(struct flat *flat, struct writer_map *map, struct cs_view *names)
{
    if (map->count == FIELDS_MAX || !take(flat, '"')) {
        return false;
    }
    const struct cs_view name = take_plain(flat);
    for (uint8_t i = 0; i < map->count; i++) {
        if (names[i].bytes == name.bytes && view_compare(names[i], name) == 0) {
            return false;
        }
    }
    names[map->count++] = name;
    writer_put_text(map->out, name.data, name.bytes);
    // These may mark bytes (in_json.h), and the envelope of etcd's export.
    const bool is_special = view_is_text(name, "base64") || view_is_text(name, "header");
    return !is_special && take_quote(flat) && take(flat, ':') &&
           (take(flat, '"') ? put_string(flat, map->out) : put_number(flat, map->out));
}

size_t import_flat_read(struct cs_view text, struct cs_buffer *out)
{
    out->bytes = 0;
    struct flat flat = {.at = text.data, .end = text.data + text.bytes};
    struct writer_map map = writer_start_map(out);
    struct cs_view names[FIELDS_MAX];
    bool is_flat = take(&flat, '{') && put_field(&flat, &map, names);
    while (is_flat && take(&flat, ',')) {
        is_flat = put_field(&flat, &map, names);
    }
    writer_end_map(&map);
    buffer_fini(&flat.unescaped);
    return is_flat && take(&flat, '}') ? (size_t)(flat.at - text.data) : 0;
}
