/*
 * member_info.c - the encoding of member info and of the address book, in msgpack.
 *
 *   info   [name peer http client secure incarnation(2) boot has_joined]
 *   book   version own_index, then for each of the PAXOS_MEMBERS_MAX members: info dialed listed;
 *          then 8 bytes: XXH3-64 of all that, little endian; then any number of zeros
 *
 * Texts are bin, all else are integers; each form is the shortest. A text is valid if it fits its
 * field and has only the characters that member_info.h allows.
 */
#include "protocol/wire/member_info.h"

#include "base/digest.h"
#include "base/text.h"
#include "protocol/wire/reader.h"
#include "protocol/wire/writer.h"

enum { ADDRESS_BOOK_VERSION = 1, INFO_FIELDS = 9, CHECKSUM_BYTES = 8 };

uint64_t member_name_digest(const char *name)
{
    uint64_t digest = digest_64(name, strlen(name), 0);
    return digest != 0 ? digest : 1;
}

struct home address_book_find_home(const struct address_book *stored,
                                   const struct member_info *own)
{
    const struct member_info *last = &stored->infos[stored->own_index];
    struct home home = {};
    if (last->boot != 0 && strcmp(last->name, own->name) == 0) {
        home.is_here = strcmp(last->peer, own->peer) == 0;
        home.has_moved = !home.is_here;
    }
    if ((home.has_moved || home.is_here) && last->peer[0] != '\0' &&
        stored->dialed[stored->own_index][0] == '\0') {
        home.stopped = *last;
    }
    return home;
}

void address_book_note_stop(struct address_book *stored, uint64_t boot)
{
    if (stored->infos[stored->own_index].boot == boot) {
        memset(stored->dialed[stored->own_index], 0, MEMBER_ADDRESS_BYTES);
    }
}

static bool is_plain(struct cs_view text)
{
    return text_is_graphic(text, "\"\\");
}

/* A text that no reader would accept is left out, so that it cannot spoil a whole frame. */
static void put_text(struct cs_buffer *out, const char *text)
{
    struct cs_view view = view_of_text(text);
    writer_put_bytes(out, is_plain(view) ? view : view_of_text(""));
}

static void take_text(struct reader *reader, size_t capacity_bytes, char *out_text)
{
    struct cs_view text = reader_take_bytes(reader, capacity_bytes - 1);
    memset(out_text, 0, capacity_bytes);
    if (!is_plain(text)) {
        reader->has_failed = true;
    } else if (text.bytes > 0) {
        memcpy(out_text, text.data, text.bytes);
    }
}

void member_info_pack(struct cs_buffer *out, const struct member_info *info)
{
    writer_put_array(out, INFO_FIELDS);
    put_text(out, info->name);
    put_text(out, info->peer);
    put_text(out, info->http);
    put_text(out, info->client);
    put_text(out, info->secure);
    writer_put_u64(out, info->incarnation.high);
    writer_put_u64(out, info->incarnation.low);
    writer_put_u64(out, info->boot);
    writer_put_u64(out, info->has_joined ? 1 : 0);
}

void member_info_take(struct reader *reader, struct member_info *out_info)
{
    memset(out_info, 0, sizeof *out_info);
    (void)reader_take_array(reader, INFO_FIELDS, INFO_FIELDS);
    take_text(reader, sizeof out_info->name, out_info->name);
    take_text(reader, sizeof out_info->peer, out_info->peer);
    take_text(reader, sizeof out_info->http, out_info->http);
    take_text(reader, sizeof out_info->client, out_info->client);
    take_text(reader, sizeof out_info->secure, out_info->secure);
    out_info->incarnation.high = reader_take_u64(reader, UINT64_MAX);
    out_info->incarnation.low = reader_take_u64(reader, UINT64_MAX);
    out_info->boot = reader_take_u64(reader, UINT64_MAX);
    out_info->has_joined = reader_take_u64(reader, 1) == 1;
}

void address_book_pack(struct cs_buffer *out, const struct address_book *address_book)
{
    out->bytes = 0;
    writer_put_u64(out, ADDRESS_BOOK_VERSION);
    writer_put_u64(out, address_book->own_index);
    for (uint32_t member = 0; member < PAXOS_MEMBERS_MAX; member++) {
        member_info_pack(out, &address_book->infos[member]);
        put_text(out, address_book->dialed[member]);
        put_text(out, address_book->listed[member]);
    }
    uint64_t checksum = digest_64(out->data, out->bytes, 0);
    store_u64(buffer_extend(out, CHECKSUM_BYTES), checksum);
}

bool address_book_unpack(struct cs_view bytes, struct address_book *out_address_book)
{
    struct reader reader = reader_over(bytes, true);
    memset(out_address_book, 0, sizeof *out_address_book);
    uint64_t version = reader_take_u64(&reader, UINT64_MAX);
    out_address_book->own_index =
        (uint32_t)reader_take_u64(&reader, PAXOS_MEMBERS_MAX - 1);
    for (uint32_t member = 0; member < PAXOS_MEMBERS_MAX; member++) {
        member_info_take(&reader, &out_address_book->infos[member]);
        take_text(&reader, MEMBER_ADDRESS_BYTES, out_address_book->dialed[member]);
        take_text(&reader, MEMBER_ADDRESS_BYTES, out_address_book->listed[member]);
    }
    if (reader.has_failed || version != ADDRESS_BOOK_VERSION ||
        reader_bytes_left(&reader) < CHECKSUM_BYTES) {
        return false;
    }
    for (size_t at = reader.at + CHECKSUM_BYTES; at < bytes.bytes; at++) {
        if (bytes.data[at] != 0) {
            return false;
        }
    }
    return digest_64(bytes.data, reader.at, 0) == load_u64(bytes.data + reader.at);
}
