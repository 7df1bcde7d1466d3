/*
 * Chooses the node's member index and its peers' addresses from sources that may disagree: the
 * Config, the stored address book, one that a member has sent (`told`), and the settings. The data
 * directory decides who is a member, so that an edit of the settings cannot change the quorum.
 */
#include "node/start/decision/member_index.h"

#include "config/members.h"
#include "config/transport.h"

#include <string.h>

static_assert((int)MEMBER_NAME_BYTES == SETTINGS_NAME_BYTES &&
                  (int)MEMBER_ADDRESS_BYTES == SETTINGS_TEXT_BYTES &&
                  (int)PAXOS_MEMBERS_MAX == SETTINGS_NODES_MAX,
              "member info holds a node of the settings");

enum { NONE = PAXOS_MEMBERS_MAX };

static void set_address(char *out, const char *address)
{
    memset(out, 0, MEMBER_ADDRESS_BYTES);
    memcpy(out, address, strlen(address) + 1);
}

/* Builds the name and addresses under which peers and clients reach a node of the settings. */
static struct member_info make_info(const struct settings *settings,
                                    const struct settings_node *node)
{
    // While `insecure` is set, the clients that do not use TLS yet must keep working.
    bool is_secure = transport_is_https(settings);
    struct member_info info = {};
    memcpy(info.name, node->name, sizeof info.name);
    set_address(info.peer, node->peer_advertise);
    members_http_url(node, is_secure ? "https://" : "http://", info.http);
    members_client_endpoint(node, info.client);
    members_secure_endpoint(node, info.secure);
    members_advertise(node->http_advertise, info.http);
    members_advertise(node->client_advertise, info.client);
    if (node->client_secure[0] == '\0') {
        members_advertise(node->client_advertise, info.secure);
    }
    return info;
}

/*
 * The member info that this node announces. It has host names as written, not their present
 * addresses.
 */
struct member_info member_index_own_info(const struct settings *settings)
{
    return make_info(settings, &settings->own_written);
}

const char *member_index_own_name(const struct settings *settings)
{
    return settings->nodes[settings->node_index].name;
}

/* True if the address book exists, and was made for a node of this name. */
static bool is_own(const struct settings *settings,
                   const struct address_book *address_book)
{
    return strcmp(address_book->infos[address_book->own_index].name,
                  member_index_own_name(settings)) == 0;
}

/*
 * Returns the member index with this digest of a name, or NONE. The index `hint` is tried first.
 */
static uint32_t
find_info(const struct address_book *address_book, uint64_t name, uint32_t hint)
{
    // A vacated index keeps its info, so a name may occur twice.
    for (uint32_t i = 0; i < PAXOS_MEMBERS_MAX; i++) {
        uint32_t member = (hint + i) % PAXOS_MEMBERS_MAX;
        const char *text = address_book->infos[member].name;
        if (text[0] != '\0' && member_name_digest(text) == name) {
            return member;
        }
    }
    return NONE;
}

const struct settings_node *member_index_find_node(const struct settings *settings,
                                                   uint64_t name)
{
    for (uint32_t i = 0; i < settings->node_count; i++) {
        if (member_name_digest(settings->nodes[i].name) == name) {
            return &settings->nodes[i];
        }
    }
    return nullptr;
}

/* Copies the entry with this name to an index. False: there is none. */
static bool copy_entry(const struct address_book *from,
                       uint64_t name,
                       uint32_t member,
                       struct address_book *to)
{
    uint32_t found = find_info(from, name, member);
    if (found != NONE) {
        to->infos[member] = from->infos[found];
        set_address(to->dialed[member], from->dialed[found]);
        set_address(to->listed[member], from->listed[found]);
    }
    return found != NONE;
}

/* True if the stored address book is that of a node that began to join by URL under this name. */
static bool has_joined(const struct member_index_sources *sources)
{
    const struct address_book *stored = &sources->stored;
    return is_own(sources->settings, stored) &&
           stored->infos[stored->own_index].has_joined;
}

/*
 * True for initial-cluster-state=existing. The settings then list the running members, as `etcdctl
 * member add` printed them, and take the place of a URL to join (Z15).
 */
static bool joins_as_etcd(const struct settings *settings)
{
    return settings->as_etcd.is_on && settings->is_join;
}

/* ---- member indexes ---- */

/* Counts up to the first empty index, because founders have consecutive indexes. */
static uint32_t count_infos(const struct address_book *address_book)
{
    uint32_t count = 0;
    while (count < PAXOS_MEMBERS_MAX && address_book->infos[count].name[0] != '\0') {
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
        settings->node_count == count && settings->node_index == stored->own_index;
    // Without a file, a new address is a new name.
    for (uint32_t member = 0; is_same && settings->is_file_cluster && member < count;
         member++) {
        const struct settings_node *node = &settings->nodes[member];
        is_same = strcmp(node->name, stored->infos[member].name) == 0 ||
                  strcmp(node->peer_advertise, stored->listed[member]) == 0;
    }
    return is_same;
}

/* How many founders the stored address book names; 0 if the settings name them instead. */
static uint32_t count_stored_founders(const struct member_index_sources *sources)
{
    uint32_t known = count_infos(&sources->stored);
    uint32_t count =
        sources->config.member_count > 0 ? sources->config.member_count : known;
    bool is_usable = is_own(sources->settings, &sources->stored) && count <= known &&
                     sources->stored.own_index < count;
    return is_usable && !lists_founders(sources, count) ? count : 0;
}

/*
 * Opening the log needs this count and the node's member index, so it must work without the log's
 * Config.
 */
uint32_t member_index_count_founders(const struct member_index_sources *sources,
                                     uint32_t *out_member)
{
    uint32_t count = count_stored_founders(sources);
    *out_member = count > 0 ? sources->stored.own_index : sources->settings->node_index;
    return count > 0 ? count : sources->settings->node_count;
}

/* Numbers the members in the order of the settings' list, as founders are numbered. */
static void name_from_settings(const struct settings *settings, struct member_layout *out)
{
    out->address_book.own_index = settings->node_index;
    for (uint32_t member = 0; member < settings->node_count; member++) {
        out->names[member] = member_name_digest(settings->nodes[member].name);
    }
}

/* Numbers the members as an address book has them, where the settings' list does not count. */
static void name_from_address_book(const struct address_book *address_book,
                                   uint32_t count,
                                   struct member_layout *out)
{
    out->address_book.own_index = address_book->own_index;
    for (uint32_t member = 0; member < count; member++) {
        const char *name = address_book->infos[member].name;
        out->names[member] = name[0] != '\0' ? member_name_digest(name) : 0;
    }
}

/*
 * Chooses the members and their indexes for a node that is in no cluster yet. An address book that
 * a member has just sent comes first, then the one stored by an interrupted join, then the
 * settings' list. A node that joins as etcd skips the stored address book, because its settings
 * list the running members.
 */
static void name_without_config(const struct member_index_sources *sources,
                                struct member_layout *out)
{
    if (is_own(sources->settings, &sources->told)) {
        name_from_address_book(&sources->told, PAXOS_MEMBERS_MAX, out);
    } else if (has_joined(sources) && !joins_as_etcd(sources->settings)) {
        // The leader may have admitted it, so it must not form a cluster of its own.
        name_from_address_book(&sources->stored, PAXOS_MEMBERS_MAX, out);
        out->joins = true;
    } else {
        name_from_settings(sources->settings, out);
    }
}

/* Until the members first change, their names come from the stored address book or the settings. */
static void name_founders(const struct member_index_sources *sources,
                          struct member_layout *out)
{
    uint32_t count = count_stored_founders(sources);
    if (count > 0) {
        name_from_address_book(&sources->stored, count, out);
    } else {
        name_from_settings(sources->settings, out);
    }
}

/*
 * After a change of members, the Config names them. False: it has no index for this node. Only a
 * learner may have another index than its Config gives its name, or none there.
 */
static bool name_from_config(const struct member_index_sources *sources,
                             struct member_layout *out)
{
    const struct paxos_config *config = &sources->config;
    uint32_t member = paxos_config_find(
        config, member_name_digest(member_index_own_name(sources->settings)));
    if (sources->has_new_index) {
        member = sources->told.own_index;
    } else if (member == NONE && config->is_joining != 0 &&
               is_own(sources->settings, &sources->stored)) {
        member = sources->stored.own_index;
    }
    memcpy(out->names, config->name, sizeof out->names);
    out->address_book.own_index = member != NONE ? member : 0;
    return member != NONE;
}

/* ---- addresses ---- */

/*
 * Chooses a peer's info and address. The peer may have moved since the settings were written. The
 * address that was dialed last stays, unless the settings were edited since (Z9). Info with boot
 * 0 did not come from the peer itself, so the settings replace it.
 */
static void fill_peer(const struct member_index_sources *sources,
                      uint32_t member,
                      struct member_layout *out)
{
    struct address_book *address_book = &out->address_book;
    uint64_t name = out->names[member];
    const struct settings_node *node = member_index_find_node(sources->settings, name);
    bool is_told_first = sources->config.member_count == 0 || sources->has_new_index;
    if (!copy_entry(is_told_first ? &sources->told : &sources->stored, name, member,
                    address_book)) {
        (void)copy_entry(is_told_first ? &sources->stored : &sources->told, name, member,
                         address_book);
    }
    struct member_info *info = &address_book->infos[member];
    if (node != nullptr && info->boot == 0) {
        *info = make_info(sources->settings, node);
    }
    const char *listed = node != nullptr ? node->peer_advertise : "";
    if (strcmp(listed, address_book->listed[member]) != 0 ||
        address_book->dialed[member][0] == '\0') {
        set_address(address_book->dialed[member], node != nullptr ? listed : info->peer);
        set_address(address_book->listed[member], listed);
    }
}

/*
 * The node's own info always follows its present settings. It records a join, so that a restart
 * before the admission does not found a new cluster.
 */
static void fill_own(const struct member_index_sources *sources,
                     struct member_layout *out)
{
    struct address_book *address_book = &out->address_book;
    struct member_info *info = &address_book->infos[address_book->own_index];
    bool is_new = sources->config.member_count == 0;
    *info = member_index_own_info(sources->settings);
    info->has_joined =
        has_joined(sources) || (is_new && (sources->settings->join_url[0] != '\0' ||
                                           joins_as_etcd(sources->settings)));
    set_address(address_book->dialed[address_book->own_index], info->peer);
    set_address(address_book->listed[address_book->own_index], info->peer);
    out->names[address_book->own_index] = member_name_digest(info->name);
}

/*
 * Chooses the member indexes and addresses with which the node starts. False: the directory belongs
 * to another node, with whose promises this one must not vote.
 */
bool member_index_choose(const struct member_index_sources *sources,
                         struct member_layout *out)
{
    const struct paxos_config *config = &sources->config;
    bool has_index = true;
    memset(out, 0, sizeof *out);
    // etcd has no flag for a member that moves or is recovered. The member table decides (Z15).
    out->joins = sources->settings->is_join ||
                 (sources->settings->as_etcd.is_on && config->started != 0);
    if (config->member_count == 0) {
        name_without_config(sources, out);
    } else if (config->generation == 0) {
        name_founders(sources, out);
        has_index = !sources->has_new_index; // a founder cannot have another index
    } else {
        has_index = name_from_config(sources, out);
    }
    fill_own(sources, out);
    if (config->member_count > 0) {
        out->home = address_book_find_home(
            &sources->stored, &out->address_book.infos[out->address_book.own_index]);
        out->joins =
            out->joins || out->home.is_here; // a copy may have taken its place (Z9)
    }
    for (uint32_t member = 0; member < PAXOS_MEMBERS_MAX; member++) {
        if (out->names[member] != 0) {
            out->members |= 1u << member;
            out->member_count = member + 1;
        }
        if (out->names[member] != 0 && member != out->address_book.own_index) {
            fill_peer(sources, member, out);
        }
    }
    const struct paxos_settings start = {.member_index = out->address_book.own_index,
                                         .member_count = out->member_count,
                                         .incarnation = sources->incarnation};
    return has_index && (config->member_count == 0 || paxos_config_fits(&start, config));
}

/*
 * Builds the address book with which a learner restarts with another index, so that it still finds
 * its peers.
 */
void member_index_move(const struct address_book *address_book,
                       const struct paxos_config *config,
                       uint32_t member,
                       struct address_book *out_address_book)
{
    memset(out_address_book, 0, sizeof *out_address_book);
    out_address_book->own_index = member;
    out_address_book->infos[member] = address_book->infos[address_book->own_index];
    member_index_complete(address_book, config, out_address_book);
}

/* Fills in missing info from another address book, by name, because its indexes may differ. */
void member_index_complete(const struct address_book *from,
                           const struct paxos_config *config,
                           struct address_book *address_book)
{
    for (uint32_t member = 0; member < PAXOS_MEMBERS_MAX; member++) {
        if (address_book->infos[member].name[0] == '\0') {
            (void)copy_entry(from, config->name[member], member, address_book);
        }
    }
}

/* Records the settings' addresses, so that the next start can tell whether they were edited. */
void member_index_note_listed(const struct settings *settings,
                              struct address_book *address_book)
{
    for (uint32_t member = 0; member < PAXOS_MEMBERS_MAX; member++) {
        const struct settings_node *node = member_index_find_node(
            settings, member_name_digest(address_book->infos[member].name));
        set_address(address_book->listed[member],
                    node != nullptr ? node->peer_advertise : "");
    }
}

/* Appends the names of a mask of members to a message: "n1, n2 and n3". */
void member_index_add_names(const struct address_book *address_book,
                            uint32_t members,
                            struct error *out)
{
    for (uint32_t member = 0; member < PAXOS_MEMBERS_MAX; member++) {
        if ((members >> member & 1u) != 0) {
            const char *name = address_book->infos[member].name;
            uint32_t rest = members >> member >> 1;
            error_add(out, "%s%s", name[0] != '\0' ? name : "?",
                      rest == 0                  ? ""
                      : (rest & (rest - 1)) == 0 ? " and "
                                                 : ", ");
        }
    }
}
