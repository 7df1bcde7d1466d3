#include "node/join.h"

#include "base/hex.h"
#include "base/level.h"
#include "config/address.h"
#include "crypto/keyring.h"
#include "wire/in_json.h"
#include "wire/reader.h"

#include <openssl/crypto.h>

enum { FIELDS_MAX = 64, MESSAGE_BYTES = 400, ID_BYTES = 16 };

/* ---- the response ---- */

/* Takes a string or null. Bytes that a card or a terminal must not get become `other`. */
static void take_text(struct reader *reader, char other, char *out, size_t out_bytes)
{
    struct cs_view text =
        reader_take_nil(reader) ? view_of("", 0) : reader_take_bytes(reader, SIZE_MAX);
    memset(out, 0, out_bytes);
    for (size_t i = 0; i < text.bytes && i + 1 < out_bytes; i++) {
        uint8_t byte = text.data[i];
        bool is_plain = byte > ' ' && byte < 0x7f && strchr("\"'\\", byte) == NULL;
        out[i] = is_plain ? (char)byte : other;
    }
}

static void take_member(struct reader *reader, uint32_t index, struct address_book *book)
{
    struct card card = {0};
    uint64_t seat = index;
    for (uint32_t left = reader_take_map(reader, FIELDS_MAX); left > 0; left--) {
        struct cs_view field = reader_take_bytes(reader, SIZE_MAX);
        char *address = view_is_text(field, "peer")            ? card.peer
                        : view_is_text(field, "url")           ? card.http
                        : view_is_text(field, "client")        ? card.client
                        : view_is_text(field, "client_secure") ? card.secure
                                                               : NULL;
        if (address != NULL) {
            take_text(reader, '?', address, CARD_ADDRESS_BYTES);
        } else if (view_is_text(field, "name")) {
            take_text(reader, '?', card.name, sizeof card.name);
        } else if (view_is_text(field, "seat")) {
            seat = reader_take_u64(reader, PAXOS_MEMBERS_MAX - 1);
        } else {
            reader_skip(reader);
        }
    }
    book->cards[seat] = card;
}

static struct paxos_id take_id(struct reader *reader)
{
    char digits[2 * ID_BYTES + 1];
    uint64_t halves[2] = {0};
    take_text(reader, '?', digits, sizeof digits);
    for (size_t i = 0; i < 2 * (size_t)ID_BYTES; i++) {
        int value = hex_digit_value((uint8_t)digits[i]);
        if (value < 0) {
            return (struct paxos_id){0};
        }
        halves[i / ID_BYTES] = halves[i / ID_BYTES] << 4 | (uint64_t)value;
    }
    return (struct paxos_id){.high = halves[0], .low = halves[1]};
}

/* Returns the number of members. Fields of later releases are skipped. */
static uint32_t
read_body(struct cs_view body, struct join_listing *out, char *out_message)
{
    struct cs_buffer packed = {0};
    char unused[IN_JSON_REASON_BYTES];
    uint32_t count = 0;
    bool is_json = in_json_read(body, &packed, unused);
    struct reader reader = reader_over(view_of_buffer(&packed), false);
    for (uint32_t left = is_json ? reader_take_map(&reader, FIELDS_MAX) : 0; left > 0;
         left--) {
        struct cs_view field = reader_take_bytes(&reader, SIZE_MAX);
        if (view_is_text(field, "cluster_id")) {
            out->cluster_id = take_id(&reader);
        } else if (view_is_text(field, "level")) {
            out->level = reader_take_u64(&reader, UINT32_MAX);
        } else if (view_is_text(field, "restored")) {
            out->is_restored = reader_take_bool(&reader);
        } else if (view_is_text(field, "detail")) {
            take_text(&reader, ' ', out_message, MESSAGE_BYTES);
        } else if (view_is_text(field, "members")) {
            count = reader_take_array(&reader, 0, PAXOS_MEMBERS_MAX);
            for (uint32_t i = 0; i < count; i++) {
                take_member(&reader, i, &out->book);
            }
        } else {
            reader_skip(&reader);
        }
    }
    count = reader_end(&reader) ? count : 0;
    buffer_fini(&packed);
    return count;
}

enum fetch_outcome join_read_listing(struct cs_view response,
                                     struct join_listing *out,
                                     struct error *out_error)
{
    char message[MESSAGE_BYTES] = "";
    const size_t status_at = strlen("HTTP/1.1 ");
    memset(out, 0, sizeof *out);
    size_t end = status_at + strlen("200");
    while (end + 4 <= response.bytes && memcmp(response.data + end, "\r\n\r\n", 4) != 0) {
        end++;
    }
    if (end + 4 <= response.bytes) {
        const uint8_t *status = response.data + status_at;
        struct cs_view body = view_of(response.data + end, response.bytes - end);
        if (read_body(body, out, message) > 0 && memcmp(status, "200", 3) == 0) {
            return FETCH_OK;
        }
        if (status[0] == '5' || memcmp(status, "429", 3) == 0) {
            (void)error_set(out_error, "it is not available: %s", message);
            return FETCH_DOWN;
        }
    }
    if (message[0] != '\0') {
        (void)error_set(out_error,
                        "it responds: %s. Pass a member's HTTP port; a secure cluster "
                        "needs https:// and --secret",
                        message);
    } else {
        (void)error_set(out_error, "it does not respond like a consens node; pass a "
                                   "member's HTTP port, by default 3000");
    }
    return FETCH_REFUSED;
}

enum fetch_outcome join_ask(const struct settings *settings,
                            struct join_listing *out,
                            struct error *out_error)
{
    struct secrets secrets = {0};
    struct cs_buffer response = {0};
    uint64_t generation = 0;
    if (settings->keyring != NULL) {
        (void)keyring_refresh(settings->keyring, &generation, &secrets);
    }
    enum fetch_outcome outcome =
        fetch_get(settings->join_url, "/-/members", &secrets, &response, out_error);
    if (outcome == FETCH_OK) {
        outcome = join_read_listing(view_of_buffer(&response), out, out_error);
    }
    OPENSSL_cleanse(&secrets, sizeof secrets);
    buffer_fini(&response);
    return outcome;
}

/* ---- the seat ---- */

static uint32_t find_seat(const struct address_book *book, const char *name)
{
    uint32_t seat = 0;
    while (seat < PAXOS_MEMBERS_MAX && strcmp(book->cards[seat].name, name) != 0) {
        seat++;
    }
    return seat;
}

static bool
check_member(const struct card *own, const struct card *member, struct error *out_error)
{
    struct address address;
    struct error unused;
    if (!address_read("tcp://", member->peer, &address, &unused)) {
        return true; // its card will follow
    }
    if (address_is_any(&address)) {
        return error_set(out_error,
                         "other nodes cannot connect to %s at %s. Set its peer-advertise "
                         "to an address of its machine, and restart it",
                         member->name, member->peer);
    }
    return strcmp(member->peer, own->peer) != 0 ||
           error_set(out_error,
                     "member %s has this node's peer address %s. To replace that member, "
                     "use its name, or first run consens member rm %s",
                     member->name, own->peer, member->name);
}

enum fetch_outcome join_take_seat(const struct card *own,
                                  struct join_listing *listing,
                                  struct error *out_error)
{
    struct address_book *book = &listing->book;
    uint32_t seat = find_seat(book, own->name);
    seat = seat < PAXOS_MEMBERS_MAX ? seat : find_seat(book, "");
    if (listing->level < LEVEL_MEMBERS) {
        (void)error_set(
            out_error,
            "its cluster cannot change members yet. That needs cluster level %d: all "
            "members must run release %s or later at the same time. To replace a "
            "lost member first, list the same nodes as the others, and use --join "
            "without a URL",
            LEVEL_MEMBERS, level_first_release(LEVEL_MEMBERS));
        return FETCH_DOWN; // a new cluster gets there in a moment
    }
    if (seat == PAXOS_MEMBERS_MAX) {
        (void)error_set(out_error,
                        "its cluster has %d members, which is the maximum. Remove one "
                        "first: consens member rm NAME",
                        PAXOS_MEMBERS_MAX);
        return FETCH_REFUSED;
    }
    uint32_t peer_count = 0;
    for (uint32_t other = 0; other < PAXOS_MEMBERS_MAX; other++) {
        if (other != seat && !check_member(own, &book->cards[other], out_error)) {
            return FETCH_REFUSED;
        }
        peer_count += other != seat && book->cards[other].name[0] != '\0' ? 1 : 0;
    }
    // Without a peer in its book, the node would form a cluster of its own.
    if (peer_count == 0) {
        (void)error_set(out_error,
                        "its only member is named %s, like this node. Choose another "
                        "name with --node",
                        own->name);
        return FETCH_REFUSED;
    }
    book->own_seat = seat;
    book->cards[seat] = *own;
    return FETCH_OK;
}
