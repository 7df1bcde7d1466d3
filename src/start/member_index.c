/*
 * Chooses the node's seat and its peers' addresses from sources that may disagree: the Config, the
 * stored address book, a book that a member has sent (`told`), and the settings. The data directory
 * decides who is a member, so that an edit of the settings cannot change the quorum.
 */
#include "start/member_index.h"

#include "config/members.h"
#include "config/transport.h"

#include <string.h>

static_assert((int)CARD_NAME_BYTES == SETTINGS_NAME_BYTES &&
                  (int)CARD_ADDRESS_BYTES == SETTINGS_TEXT_BYTES &&
                  (int)PAXOS_MEMBERS_MAX == SETTINGS_NODES_MAX,
              "a card holds a node of the settings");

enum { NONE = PAXOS_MEMBERS_MAX };

static void set_address(char *out, const char *address)
{
    memset(out, 0, CARD_ADDRESS_BYTES);
    memcpy(out, address, strlen(address) + 1);
}

/* Builds the name and addresses under which peers and clients reach a node of the settings. */
static struct card make_card(const struct settings *settings,
                             const struct settings_node *node)
{
    // While `insecure` is set, the clients that do not use TLS yet must keep working.
    bool is_secure = transport_is_https(settings);
    struct card card = {0};
    memcpy(card.name, node->name, sizeof card.name);
    set_address(card.peer, node->peer_advertise);
    members_http_url(node, is_secure ? "https://" : "http://", card.http);
    members_client_endpoint(node, card.client);
    members_secure_endpoint(node, card.secure);
    members_advertise(node->http_advertise, card.http);
    members_advertise(node->client_advertise, card.client);
    if (node->client_secure[0] == '\0') {
        members_advertise(node->client_advertise, card.secure);
    }
    return card;
}

/* The card that this node announces. It has host names as written, not their present addresses. */
struct card member_index_own_card(const struct settings *settings)
{
    return make_card(settings, &settings->own_written);
}

const char *member_index_own_name(const struct settings *settings)
{
    return settings->nodes[settings->node_index].name;
}

/* True if the book exists, and was made for a node of this name. */
static bool is_own(const struct settings *settings, const struct address_book *book)
{
    return strcmp(book->cards[book->own_seat].name, member_index_own_name(settings)) == 0;
}

/*
 * Returns the seat whose card has this digest of a name, or NONE. The seat `hint` is tried first.
 */
static uint32_t find_card(const struct address_book *book, uint64_t name, uint32_t hint)
{
    // A vacated seat keeps its card, so a name may occur twice.
    for (uint32_t i = 0; i < PAXOS_MEMBERS_MAX; i++) {
        uint32_t seat = (hint + i) % PAXOS_MEMBERS_MAX;
        const char *text = book->cards[seat].name;
        if (text[0] != '\0' && card_name_digest(text) == name) {
            return seat;
        }
    }
    return NONE;
}

const struct settings_node *member_index_find_node(const struct settings *settings,
                                                   uint64_t name)
{
    for (uint32_t i = 0; i < settings->node_count; i++) {
        if (card_name_digest(settings->nodes[i].name) == name) {
            return &settings->nodes[i];
        }
    }
    return NULL;
}

/* Copies the entry with this name to a seat. False: there is none. */
static bool copy_entry(const struct address_book *from,
                       uint64_t name,
                       uint32_t seat,
                       struct address_book *to)
{
    uint32_t found = find_card(from, name, seat);
    if (found != NONE) {
        to->cards[seat] = from->cards[found];
        set_address(to->dialed[seat], from->dialed[found]);
        set_address(to->listed[seat], from->listed[found]);
    }
    return found != NONE;
}

/* True if the stored book is that of a node that began to join by URL under this name. */
static bool has_joined(const struct member_index_sources *sources)
{
    const struct address_book *stored = &sources->stored;
    return is_own(sources->settings, stored) &&
           stored->cards[stored->own_seat].has_joined;
}

/*
 * True for initial-cluster-state=existing. The settings then list the running members, as `etcdctl
 * member add` printed them, and take the place of a URL to join (Z15).
 */
static bool joins_as_etcd(const struct settings *settings)
{
    return settings->as_etcd.is_on && settings->is_join;
}

/* ---- seats ---- */

/* Counts up to the first empty seat, because founders have consecutive seats. */
static uint32_t count_cards(const struct address_book *book)
{
    uint32_t count = 0;
    while (count < PAXOS_MEMBERS_MAX && book->cards[count].name[0] != '\0') {
        count++;
    }
    return count;
}

/* True if the settings list the stored founders. They may have been renamed in place. */
static bool lists_founders(const struct member_index_sources *sources, uint32_t count)
{
    const struct settings *settings = sources->settings;
    const struct address_book *stored = &sources->stored;
    bool is_same =
        settings->node_count == count && settings->node_index == stored->own_seat;
    // Without a file, a new address is a new name.
    for (uint32_t seat = 0; is_same && settings->is_file_cluster && seat < count;
         seat++) {
        const struct settings_node *node = &settings->nodes[seat];
        is_same = strcmp(node->name, stored->cards[seat].name) == 0 ||
                  strcmp(node->peer_advertise, stored->listed[seat]) == 0;
    }
    return is_same;
}

/* How many founders the stored book names; 0 if the settings name them instead. */
static uint32_t count_stored_founders(const struct member_index_sources *sources)
{
    uint32_t known = count_cards(&sources->stored);
    uint32_t count =
        sources->config.member_count > 0 ? sources->config.member_count : known;
    bool is_usable = is_own(sources->settings, &sources->stored) && count <= known &&
                     sources->stored.own_seat < count;
    return is_usable && !lists_founders(sources, count) ? count : 0;
}

/*
 * Opening the log needs this count and the node's seat, so it must work without the log's Config.
 */
uint32_t member_index_count_founders(const struct member_index_sources *sources,
                                     uint32_t *out_seat)
{
    uint32_t count = count_stored_founders(sources);
    *out_seat = count > 0 ? sources->stored.own_seat : sources->settings->node_index;
    return count > 0 ? count : sources->settings->node_count;
}

/* Seats the members in the order of the settings' list, as founders are seated. */
static void name_from_settings(const struct settings *settings, struct seating *out)
{
    out->book.own_seat = settings->node_index;
    for (uint32_t seat = 0; seat < settings->node_count; seat++) {
        out->names[seat] = card_name_digest(settings->nodes[seat].name);
    }
}

/* Seats the members as an address book has them, where the settings' list does not count. */
static void
name_from_book(const struct address_book *book, uint32_t count, struct seating *out)
{
    out->book.own_seat = book->own_seat;
    for (uint32_t seat = 0; seat < count; seat++) {
        const char *name = book->cards[seat].name;
        out->names[seat] = name[0] != '\0' ? card_name_digest(name) : 0;
    }
}

/*
 * Chooses the members and their seats for a node that is in no cluster yet. A book that a member
 * has just sent comes first, then the book stored by an interrupted join, then the settings' list.
 * A node that joins as etcd skips the stored book, because its settings list the running members.
 */
static void name_without_config(const struct member_index_sources *sources,
                                struct seating *out)
{
    if (is_own(sources->settings, &sources->told)) {
        name_from_book(&sources->told, PAXOS_MEMBERS_MAX, out);
    } else if (has_joined(sources) && !joins_as_etcd(sources->settings)) {
        // The leader may have admitted it, so it must not form a cluster of its own.
        name_from_book(&sources->stored, PAXOS_MEMBERS_MAX, out);
        out->joins = true;
    } else {
        name_from_settings(sources->settings, out);
    }
}

/* Until the members first change, their names come from the stored book or the settings. */
static void name_founders(const struct member_index_sources *sources, struct seating *out)
{
    uint32_t count = count_stored_founders(sources);
    if (count > 0) {
        name_from_book(&sources->stored, count, out);
    } else {
        name_from_settings(sources->settings, out);
    }
}

/*
 * After a change of members, the Config names them. False: it has no seat for this node. Only a
 * learner may have another seat than its Config gives its name, or none there.
 */
static bool name_from_config(const struct member_index_sources *sources,
                             struct seating *out)
{
    const struct paxos_config *config = &sources->config;
    uint32_t seat = paxos_config_find(
        config, card_name_digest(member_index_own_name(sources->settings)));
    if (sources->is_reseated) {
        seat = sources->told.own_seat;
    } else if (seat == NONE && config->is_guest != 0 &&
               is_own(sources->settings, &sources->stored)) {
        seat = sources->stored.own_seat;
    }
    memcpy(out->names, config->name, sizeof out->names);
    out->book.own_seat = seat != NONE ? seat : 0;
    return seat != NONE;
}

/* ---- addresses ---- */

/*
 * Chooses a peer's card and address. The peer may have moved since the settings were written. The
 * address that was dialed last stays, unless the settings were edited since (Z9). A card with boot
 * 0 did not come from the peer itself, so the settings replace it.
 */
static void
fill_peer(const struct member_index_sources *sources, uint32_t seat, struct seating *out)
{
    struct address_book *book = &out->book;
    uint64_t name = out->names[seat];
    const struct settings_node *node = member_index_find_node(sources->settings, name);
    bool is_told_first = sources->config.member_count == 0 || sources->is_reseated;
    if (!copy_entry(is_told_first ? &sources->told : &sources->stored, name, seat,
                    book)) {
        (void)copy_entry(is_told_first ? &sources->stored : &sources->told, name, seat,
                         book);
    }
    struct card *card = &book->cards[seat];
    if (node != NULL && card->boot == 0) {
        *card = make_card(sources->settings, node);
    }
    const char *listed = node != NULL ? node->peer_advertise : "";
    if (strcmp(listed, book->listed[seat]) != 0 || book->dialed[seat][0] == '\0') {
        set_address(book->dialed[seat], node != NULL ? listed : card->peer);
        set_address(book->listed[seat], listed);
    }
}

/*
 * The node's own card always follows its present settings. It records a join, so that a restart
 * before the admission does not found a new cluster.
 */
static void fill_own(const struct member_index_sources *sources, struct seating *out)
{
    struct address_book *book = &out->book;
    struct card *card = &book->cards[book->own_seat];
    bool is_new = sources->config.member_count == 0;
    *card = member_index_own_card(sources->settings);
    card->has_joined =
        has_joined(sources) || (is_new && (sources->settings->join_url[0] != '\0' ||
                                           joins_as_etcd(sources->settings)));
    set_address(book->dialed[book->own_seat], card->peer);
    set_address(book->listed[book->own_seat], card->peer);
    out->names[book->own_seat] = card_name_digest(card->name);
}

/*
 * Chooses the seats and addresses with which the node starts. False: the directory belongs to
 * another node, with whose promises this one must not vote.
 */
bool member_index_choose(const struct member_index_sources *sources, struct seating *out)
{
    const struct paxos_config *config = &sources->config;
    bool is_seated = true;
    memset(out, 0, sizeof *out);
    // etcd has no flag for a member that moves or is recovered. The member table decides (Z15).
    out->joins = sources->settings->is_join ||
                 (sources->settings->as_etcd.is_on &&
                  (config->started != 0 || sources->settings->recover[0] != '\0'));
    if (config->member_count == 0) {
        name_without_config(sources, out);
    } else if (config->generation == 0) {
        name_founders(sources, out);
        is_seated = !sources->is_reseated; // a founder cannot have another seat
    } else {
        is_seated = name_from_config(sources, out);
    }
    fill_own(sources, out);
    if (config->member_count > 0) {
        out->home = address_book_find_home(&sources->stored,
                                           &out->book.cards[out->book.own_seat]);
        out->joins =
            out->joins || out->home.is_here; // a copy may have taken its seat (Z9)
    }
    for (uint32_t seat = 0; seat < PAXOS_MEMBERS_MAX; seat++) {
        if (out->names[seat] != 0) {
            out->members |= 1u << seat;
            out->member_count = seat + 1;
        }
        if (out->names[seat] != 0 && seat != out->book.own_seat) {
            fill_peer(sources, seat, out);
        }
    }
    const struct paxos_settings start = {.seat = out->book.own_seat,
                                         .member_count = out->member_count,
                                         .incarnation = sources->incarnation};
    return is_seated && (config->member_count == 0 || paxos_config_fits(&start, config));
}

/*
 * Builds the book with which a learner restarts at another seat, so that it still finds its peers.
 */
void member_index_move(const struct address_book *book,
                       const struct paxos_config *config,
                       uint32_t seat,
                       struct address_book *out_book)
{
    memset(out_book, 0, sizeof *out_book);
    out_book->own_seat = seat;
    out_book->cards[seat] = book->cards[book->own_seat];
    member_index_complete(book, config, out_book);
}

/* Fills the seats that lack a card from another book, by name, because its seats may differ. */
void member_index_complete(const struct address_book *from,
                           const struct paxos_config *config,
                           struct address_book *book)
{
    for (uint32_t seat = 0; seat < PAXOS_MEMBERS_MAX; seat++) {
        if (book->cards[seat].name[0] == '\0') {
            (void)copy_entry(from, config->name[seat], seat, book);
        }
    }
}

/* Records the settings' addresses, so that the next start can tell whether they were edited. */
void member_index_note_listed(const struct settings *settings, struct address_book *book)
{
    for (uint32_t seat = 0; seat < PAXOS_MEMBERS_MAX; seat++) {
        const struct settings_node *node =
            member_index_find_node(settings, card_name_digest(book->cards[seat].name));
        set_address(book->listed[seat], node != NULL ? node->peer_advertise : "");
    }
}

/* Appends the names of a mask of seats to a message: "n1, n2 and n3". */
void member_index_add_names(const struct address_book *book,
                            uint32_t seats,
                            struct error *out)
{
    for (uint32_t seat = 0; seat < PAXOS_MEMBERS_MAX; seat++) {
        if ((seats >> seat & 1u) != 0) {
            const char *name = book->cards[seat].name;
            uint32_t rest = seats >> seat >> 1;
            error_add(out, "%s%s", name[0] != '\0' ? name : "?",
                      rest == 0                  ? ""
                      : (rest & (rest - 1)) == 0 ? " and "
                                                 : ", ");
        }
    }
}
