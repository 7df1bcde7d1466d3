#include "node/start/join.h"

#include "base/check.h"
#include "base/hex.h"
#include "config/address.h"
#include "engine/paxos/member.h"
#include "protocol/wire/in_json.h"

#include <openssl/crypto.h>
#include <stdlib.h>

enum { MESSAGE_BYTES = 400, ID_BYTES = 16 };

/* ---- the response ---- */

/* False: it is no text. Bytes that member info or a terminal must not get become `other`. */
static bool copy_text(const json_t *value, char other, char *out, size_t out_bytes)
{
    struct cs_view text = in_json_view(value);
    memset(out, 0, out_bytes);
    for (size_t i = 0; i < text.bytes && i + 1 < out_bytes; i++) {
        uint8_t byte = text.data[i];
        bool is_plain = byte > ' ' && byte < 0x7f && strchr("\"'\\", byte) == nullptr;
        out[i] = is_plain ? (char)byte : other;
    }
    return in_json_is_text(value);
}

static bool read_address(const json_t *member, const char *field, char *out)
{
    return copy_text(json_object_get(member, field), '?', out, MEMBER_ADDRESS_BYTES);
}

/* Without the field `seat`, a member's index is its position in the list. */
static bool read_member(json_t *member, size_t index, struct address_book *address_book)
{
    json_int_t member_index = (json_int_t)index;
    if (json_unpack(member, "{s?I}", "seat", &member_index) != 0 || member_index < 0 ||
        member_index >= PAXOS_MEMBERS_MAX) {
        return false;
    }
    struct member_info *info = &address_book->infos[member_index];
    return copy_text(json_object_get(member, "name"), '?', info->name,
                     sizeof info->name) &&
           read_address(member, "peer", info->peer) &&
           read_address(member, "url", info->http) &&
           read_address(member, "client", info->client) &&
           read_address(member, "client_secure", info->secure);
}

static struct paxos_id read_id(const json_t *text)
{
    char digits[2 * ID_BYTES + 1];
    uint64_t halves[2] = {};
    (void)copy_text(text, '?', digits, sizeof digits);
    for (size_t i = 0; i < 2 * (size_t)ID_BYTES; i++) {
        int value = hex_digit_value((uint8_t)digits[i]);
        if (value < 0) {
            return (struct paxos_id){};
        }
        halves[i / ID_BYTES] = halves[i / ID_BYTES] << 4 | (uint64_t)value;
    }
    return (struct paxos_id){.high = halves[0], .low = halves[1]};
}

/* False: the body is malformed, or has no members. */
static bool read_body(json_t *body, struct join_listing *out)
{
    const json_t *members = json_object_get(body, "members");
    const json_t *id = json_object_get(body, "cluster_id");
    size_t count = json_array_size(members);
    int is_restored = 0;
    bool is_valid = count > 0 && count <= PAXOS_MEMBERS_MAX && in_json_is_text(id) &&
                    json_unpack(body, "{s?b}", "restored", &is_restored) == 0;
    *out =
        (struct join_listing){.cluster_id = read_id(id), .is_restored = is_restored != 0};
    const struct cs_view realm = in_json_view(json_object_get(body, "realm"));
    if (realm.bytes > 0 && realm.bytes < sizeof out->realm) {
        memcpy(out->realm, realm.data, realm.bytes);
    }
    (void)copy_text(json_object_get(body, "node"), '?', out->node, sizeof out->node);
    for (size_t i = 0; is_valid && i < count; i++) {
        is_valid = read_member(json_array_get(members, i), i, &out->address_book);
    }
    return is_valid;
}

enum fetch_outcome join_read_listing(const struct fetch_response *response,
                                     struct join_listing *out,
                                     struct error *out_error)
{
    char message[MESSAGE_BYTES];
    if (read_body(response->body, out) && response->status == 200) {
        return FETCH_OK;
    }
    (void)copy_text(json_object_get(response->body, "detail"), ' ', message,
                    sizeof message);
    if (response->status / 100 == 5 || response->status == 429) {
        (void)error_set(out_error, "it is not available: %s", message);
        return FETCH_DOWN;
    }
    if (message[0] != '\0') {
        (void)error_set(out_error,
                        "it responds: %s. Pass a member's HTTP port; a secure cluster "
                        "needs https:// and --secret, and one with etcd's users needs "
                        "CONSENS_USER and CONSENS_PASSWORD",
                        message);
    } else {
        (void)error_set(out_error, "it does not respond like a consens node; pass a "
                                   "member's HTTP port, by default 3000");
    }
    return FETCH_REFUSED;
}

/* ---- the addresses of the URL ---- */

/* As in the commands, the variables are read verbatim. No thread of a node changes them. */
static void read_login(char out_login[FETCH_LOGIN_BYTES])
{
    const char *user = getenv("CONSENS_USER");         // NOLINT(concurrency-mt-unsafe)
    const char *password = getenv("CONSENS_PASSWORD"); // NOLINT(concurrency-mt-unsafe)
    if (user != nullptr && user[0] != '\0') {
        bool is_apart = strchr(user, ':') == nullptr && password != nullptr;
        (void)snprintf(out_login, FETCH_LOGIN_BYTES, "%s%s%s", user, is_apart ? ":" : "",
                       is_apart ? password : "");
    }
}

void join_round_init(struct join_round *round, const struct settings *settings)
{
    const char *url = settings->join_url;
    struct error unused;
    uint64_t generation = 0;
    *round = (struct join_round){.is_https =
                                     strncmp(url, "https://", strlen("https://")) == 0};
    CHECK(address_read(round->is_https ? "https://" : "http://", url, &round->url,
                       &unused));
    (void)snprintf(round->url_text, sizeof round->url_text, "%s", url);
    memcpy(round->realm, settings->realm, sizeof round->realm);
    read_login(round->login);
    if (settings->keyring != nullptr) {
        (void)keyring_refresh(settings->keyring, &generation, &round->secrets);
    }
}

void join_round_fini(struct join_round *round)
{
    OPENSSL_cleanse(&round->secrets, sizeof round->secrets);
    OPENSSL_cleanse(round->login, sizeof round->login);
}

bool join_round_advance(struct join_round *round, struct error *out_error)
{
    if (round->lookup_count == 0) {
        round->lookup_count++;
        if (!address_look_up_all(&round->url, &round->list, out_error)) {
            return false;
        }
    } else if (round->lookup_count == 1 && round->asked_count == round->list.count &&
               IN6_IS_ADDR_V4MAPPED(&round->asked)) {
        round->lookup_count++;
        round->asked_count = 0;
        address_look_up_rest(&round->url, &round->list);
    }
    if (round->asked_count == round->list.count) {
        return false;
    }
    round->asked = round->list.ips[round->asked_count++];
    return true;
}

enum fetch_outcome join_round_ask(struct join_round *round,
                                  struct join_listing *out,
                                  struct error *out_error)
{
    struct fetch_response response = {};
    struct fetch_request request = {
        .address = {.ip = round->asked, .port = round->url.port},
        .url = round->url_text,
        .path = "/-/members",
        .patience_ms = FETCH_PATIENCE_MS,
        .is_https = round->is_https,
        .login = round->login[0] != '\0' ? round->login : nullptr};
    enum fetch_outcome outcome =
        request.is_https ? FETCH_REFUSED : fetch_get(&request, &response, out_error);
    // During a rotation the server may use any of the secrets.
    for (uint32_t i = 0; i < round->secrets.count && outcome == FETCH_REFUSED; i++) {
        request.secret = &round->secrets.lines[i];
        outcome = fetch_get(&request, &response, out_error);
    }
    if (outcome == FETCH_OK) {
        outcome = join_read_listing(&response, out, out_error);
        round->may_open = round->may_open || outcome == FETCH_DOWN ||
                          (outcome == FETCH_OK && id_is_none(out->cluster_id));
    } else if (response.lacks_tls) {
        error_add(out_error,
                  "; check the port, and use http:// for a cluster without a secret");
    }
    json_decref(response.body);
    if (outcome == FETCH_OK && round->realm[0] != '\0' && out->realm[0] != '\0' &&
        strcmp(round->realm, out->realm) != 0) {
        (void)error_set(out_error, "it has another cluster/realm than %s", round->realm);
        return FETCH_DOWN;
    }
    return outcome;
}

enum merit { MERIT_NONE, REFUSED, FOREIGN, DOWN, UNFORMED, SECOND_BEST, WANTED };

static enum merit judge(enum fetch_outcome outcome,
                        const struct join_listing *listing,
                        struct paxos_id wanted)
{
    if (outcome != FETCH_OK) {
        return outcome == FETCH_DOWN ? DOWN : REFUSED;
    }
    if (id_is_none(listing->cluster_id)) {
        return UNFORMED;
    }
    if (id_is_none(wanted)) {
        return WANTED;
    }
    return id_equal(listing->cluster_id, wanted) ? WANTED
           : listing->is_restored                ? SECOND_BEST
                                                 : FOREIGN;
}

enum fetch_outcome join_ask(const struct settings *settings,
                            struct paxos_id wanted,
                            struct join_listing *out,
                            bool *out_may_open,
                            struct error *out_error)
{
    struct join_round round;
    enum merit best = MERIT_NONE;
    enum fetch_outcome best_outcome = FETCH_DOWN;
    join_round_init(&round, settings);
    while (best != WANTED && join_round_advance(&round, out_error)) {
        struct join_listing listing = {};
        struct error why = {};
        enum fetch_outcome outcome = join_round_ask(&round, &listing, &why);
        enum merit merit = judge(outcome, &listing, wanted);
        if (merit > best) {
            best = merit;
            best_outcome = outcome;
            *out = listing;
            *out_error = why;
        }
    }
    *out_may_open = round.may_open || round.url.name[0] != '\0';
    join_round_fini(&round);
    return best_outcome;
}

/* ---- the member index ---- */

uint32_t join_find_index(const struct address_book *address_book, const char *name)
{
    uint32_t member = 0;
    while (member < PAXOS_MEMBERS_MAX &&
           strcmp(address_book->infos[member].name, name) != 0) {
        member++;
    }
    return member;
}

static bool check_member(const struct member_info *own,
                         const struct member_info *member,
                         struct error *out_error)
{
    struct address address;
    struct error unused;
    if (!address_read("tcp://", member->peer, &address, &unused)) {
        return true; // its info will follow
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

enum fetch_outcome join_take_index(const struct member_info *own,
                                   struct join_listing *listing,
                                   struct error *out_error)
{
    struct address_book *address_book = &listing->address_book;
    uint32_t member = join_find_index(address_book, own->name);
    member = member < PAXOS_MEMBERS_MAX ? member : join_find_index(address_book, "");
    if (member == PAXOS_MEMBERS_MAX) {
        (void)error_set(out_error,
                        "its cluster has %d members, which is the maximum. Remove one "
                        "first: consens member rm NAME",
                        PAXOS_MEMBERS_MAX);
        return FETCH_REFUSED;
    }
    uint32_t peer_count = 0;
    for (uint32_t other = 0; other < PAXOS_MEMBERS_MAX; other++) {
        if (other != member &&
            !check_member(own, &address_book->infos[other], out_error)) {
            return FETCH_REFUSED;
        }
        peer_count +=
            other != member && address_book->infos[other].name[0] != '\0' ? 1 : 0;
    }
    // Without a peer in its address book, the node would form a cluster of its own.
    if (peer_count == 0) {
        (void)error_set(out_error,
                        "its only member is named %s, like this node. Choose another "
                        "name with --node",
                        own->name);
        return FETCH_REFUSED;
    }
    address_book->own_index = member;
    address_book->infos[member] = *own;
    return FETCH_OK;
}
