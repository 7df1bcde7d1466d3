/*
 * join: the response that --join=URL gets to GET /-/members.
 *
 *   - Only status 200 yields a listing. Every refusal has a reason of printable ASCII.
 *   - The cards of a listing survive the file `members` unchanged.
 *   - A node that takes a seat displaces no other name, and knows at least one peer.
 *
 *   input  the response, with its head
 */
#include "fuzz/input.h"

#include "node/start/join.h"

static const struct member_info OWN = {.name = "n4", .peer = "tcp://10.0.0.4:4000"};

static void check_reason(const struct error *error)
{
    CHECK(error->text[0] != '\0');
    for (const char *at = error->text; *at != '\0'; at++) {
        CHECK(*at >= ' ' && *at <= '~');
    }
}

static void check_storable(const struct address_book *book)
{
    static struct cs_buffer packed;
    static struct address_book stored;
    address_book_pack(&packed, book);
    CHECK(address_book_unpack(view_of_buffer(&packed), &stored));
    for (uint32_t seat = 0; seat < PAXOS_MEMBERS_MAX; seat++) {
        const struct member_info *card = &book->infos[seat];
        CHECK(strcmp(stored.infos[seat].name, card->name) == 0);
        CHECK(strcmp(stored.infos[seat].peer, card->peer) == 0);
        CHECK(strcmp(stored.infos[seat].http, card->http) == 0);
        CHECK(strcmp(stored.infos[seat].client, card->client) == 0);
        CHECK(strcmp(stored.infos[seat].secure, card->secure) == 0);
    }
}

static void check_seat(const struct address_book *listed, const struct address_book *book)
{
    uint32_t peer_count = 0;
    CHECK(book->own_index < PAXOS_MEMBERS_MAX);
    const char *displaced = listed->infos[book->own_index].name;
    CHECK(displaced[0] == '\0' || strcmp(displaced, OWN.name) == 0);
    for (uint32_t seat = 0; seat < PAXOS_MEMBERS_MAX; seat++) {
        const struct member_info *card = &book->infos[seat];
        bool is_own = seat == book->own_index;
        CHECK(strcmp(card->name, is_own ? OWN.name : listed->infos[seat].name) == 0);
        CHECK((strcmp(card->peer, OWN.peer) == 0) == is_own);
        peer_count += !is_own && card->name[0] != '\0';
    }
    CHECK(peer_count > 0);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes)
{
    static struct join_listing listing;
    static struct address_book listed;
    struct error error = {};
    struct fetch_response response = fetch_parse(view_of(data, bytes));
    CHECK(response.head_bytes <= bytes);
    enum fetch_outcome outcome = join_read_listing(&response, &listing, &error);
    json_decref(response.body);
    if (outcome != FETCH_OK) {
        check_reason(&error);
        return 0;
    }
    CHECK(bytes > 12 && memcmp(data + strlen("HTTP/1.1 "), "200", 3) == 0);
    check_storable(&listing.address_book);
    listed = listing.address_book;
    if (join_take_index(&OWN, &listing, &error) != FETCH_OK) {
        check_reason(&error);
        return 0;
    }
    check_seat(&listed, &listing.address_book);
    return 0;
}
