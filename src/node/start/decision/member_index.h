/*
 * member_index.h - chooses a node's member index at a start, and where it looks for its peers.
 *
 * The data directory says who is a member, and the settings only give addresses. The list in the
 * settings names the members only of a cluster that is about to form, or whose members have never
 * changed and still fit that list.
 *
 * Thread: any. No I/O.
 */
#ifndef CONSENS_NODE_START_DECISION_MEMBER_INDEX_H
#define CONSENS_NODE_START_DECISION_MEMBER_INDEX_H

#include "base/error.h"
#include "config/settings.h"
#include "protocol/wire/member_info.h"

struct member_index_sources { // an address book whose own info has no name is absent
    const struct settings *settings;
    struct paxos_config config; // of the data directory; all zero if it has none
    struct paxos_id incarnation;
    struct address_book stored; // the file `members`
    struct address_book told;   // by a member: through --join=URL, or before a restart
    bool has_new_index;         // ... in which case this node must take told.own_index
};

struct member_layout {
    struct address_book address_book;
    uint64_t names[PAXOS_MEMBERS_MAX]; // for paxos_settings, like the next two
    uint32_t member_count;
    bool joins;
    struct home home;
    uint32_t members; // mask, as far as the sources show
};

/* The name and the member info of this node, from its settings. */
const char *member_index_own_name(const struct settings *settings);
struct member_info member_index_own_info(const struct settings *settings);

/* The node of the settings whose name has this member_name_digest(), or NULL. */
const struct settings_node *member_index_find_node(const struct settings *settings,
                                                   uint64_t name);

/*
 * The number of founders and this node's index among them. They count only until the first change
 * of members, and need no Config: the log cannot be opened without them.
 */
uint32_t member_index_count_founders(const struct member_index_sources *sources,
                                     uint32_t *out_member);

/* False: the directory belongs to another node, or to other founders. */
bool member_index_choose(const struct member_index_sources *sources,
                         struct member_layout *out);

/*
 * The address book with which a learner restarts with this member index, having heard this Config
 * (Z6).
 */
void member_index_move(const struct address_book *address_book,
                       const struct paxos_config *config,
                       uint32_t member,
                       struct address_book *out_address_book);

/* Gives the members that have no info in `address_book` their entries of `from`. */
void member_index_complete(const struct address_book *from,
                           const struct paxos_config *config,
                           struct address_book *address_book);

/* Sets `listed`, so that the next start can tell whether the settings were edited. */
void member_index_note_listed(const struct settings *settings,
                              struct address_book *address_book);

/* Appends the names of these members: "n1, n2 and n3". */
void member_index_add_names(const struct address_book *address_book,
                            uint32_t members,
                            struct error *out);

#endif
