/*
 * card.c - the encoding of cards and of the address book, in msgpack.
 *
 *   card   [name peer http client secure incarnation(2) boot has_joined]
 *   book   version own_seat, then for each of the PAXOS_MEMBERS_MAX seats: card dialed listed;
 *          then 8 bytes: XXH3-64 of all that, little endian; then any number of zeros
 *
 * Texts are bin, all else are integers; each form is the shortest. A text is valid if it fits its
 * field and has only the characters that card.h allows.
 */
#include "wire/card.h"

#include "base/digest.h"
#include "base/text.h"
#include "wire/reader.h"
#include "wire/writer.h"

enum { BOOK_VERSION = 1, CARD_FIELDS = 9, CHECKSUM_BYTES = 8 };

uint64_t card_name_digest(const char *name)
{
    uint64_t digest = digest_64(name, strlen(name), 0);
    return digest != 0 ? digest : 1;
}

struct home address_book_find_home(const struct address_book *stored,
                                   const struct card *own)
{
    const struct card *last = &stored->cards[stored->own_seat];
    struct home home = {0};
    if (last->boot != 0 && strcmp(last->name, own->name) == 0) {
        home.is_here = strcmp(last->peer, own->peer) == 0;
        home.has_moved = !home.is_here;
    }
    if ((home.has_moved || home.is_here) && last->peer[0] != '\0' &&
        stored->dialed[stored->own_seat][0] == '\0') {
        home.stopped = *last;
    }
    return home;
}

void address_book_note_stop(struct address_book *stored, uint64_t boot)
{
    if (stored->cards[stored->own_seat].boot == boot) {
        memset(stored->dialed[stored->own_seat], 0, CARD_ADDRESS_BYTES);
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

void card_pack(struct cs_buffer *out, const struct card *card)
{
    writer_put_array(out, CARD_FIELDS);
    put_text(out, card->name);
    put_text(out, card->peer);
    put_text(out, card->http);
    put_text(out, card->client);
    put_text(out, card->secure);
    writer_put_u64(out, card->incarnation.high);
    writer_put_u64(out, card->incarnation.low);
    writer_put_u64(out, card->boot);
    writer_put_u64(out, card->has_joined ? 1 : 0);
}

void card_take(struct reader *reader, struct card *out_card)
{
    memset(out_card, 0, sizeof *out_card);
    (void)reader_take_array(reader, CARD_FIELDS, CARD_FIELDS);
    take_text(reader, sizeof out_card->name, out_card->name);
    take_text(reader, sizeof out_card->peer, out_card->peer);
    take_text(reader, sizeof out_card->http, out_card->http);
    take_text(reader, sizeof out_card->client, out_card->client);
    take_text(reader, sizeof out_card->secure, out_card->secure);
    out_card->incarnation.high = reader_take_u64(reader, UINT64_MAX);
    out_card->incarnation.low = reader_take_u64(reader, UINT64_MAX);
    out_card->boot = reader_take_u64(reader, UINT64_MAX);
    out_card->has_joined = reader_take_u64(reader, 1) == 1;
}

void address_book_pack(struct cs_buffer *out, const struct address_book *book)
{
    out->bytes = 0;
    writer_put_u64(out, BOOK_VERSION);
    writer_put_u64(out, book->own_seat);
    for (uint32_t seat = 0; seat < PAXOS_MEMBERS_MAX; seat++) {
        card_pack(out, &book->cards[seat]);
        put_text(out, book->dialed[seat]);
        put_text(out, book->listed[seat]);
    }
    uint64_t checksum = digest_64(out->data, out->bytes, 0);
    store_u64(buffer_extend(out, CHECKSUM_BYTES), checksum);
}

bool address_book_unpack(struct cs_view bytes, struct address_book *out_book)
{
    struct reader reader = reader_over(bytes, true);
    memset(out_book, 0, sizeof *out_book);
    uint64_t version = reader_take_u64(&reader, UINT64_MAX);
    out_book->own_seat = (uint32_t)reader_take_u64(&reader, PAXOS_MEMBERS_MAX - 1);
    for (uint32_t seat = 0; seat < PAXOS_MEMBERS_MAX; seat++) {
        card_take(&reader, &out_book->cards[seat]);
        take_text(&reader, CARD_ADDRESS_BYTES, out_book->dialed[seat]);
        take_text(&reader, CARD_ADDRESS_BYTES, out_book->listed[seat]);
    }
    if (reader.has_failed || version != BOOK_VERSION ||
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
