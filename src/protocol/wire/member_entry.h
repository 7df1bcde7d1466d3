/*
 * member_entry.h - an entry of the member table (engine/kv/store/member_table.h), and the value of
 * the operation `member_entry`, which changes that table. Both are msgpack.
 *
 *   entry   97 id stage is_learner is_updated name peer_urls client_urls
 *   change  93 kind learners_max [entry...]
 *
 * An entry is valid if its id is not 0, it has a name unless it is only reserved, and its texts are
 * printable ASCII within the limits below. A change has one entry, except for ENTRY_FOUND.
 * A value that begins with a space must stay invalid: it names an order (U31).
 *
 * Thread: any.
 */
#ifndef CONSENS_PROTOCOL_WIRE_MEMBER_ENTRY_H
#define CONSENS_PROTOCOL_WIRE_MEMBER_ENTRY_H

#include "base/bytes.h"

#include <consens/paxos.h>

enum { ENTRY_NAME_BYTES_MAX = 63, ENTRY_URLS_BYTES_MAX = 1023 };

enum entry_stage {
    ENTRY_RESERVED = 0, // by MemberAdd
    ENTRY_CLAIMED,      // by a node, which has given it a name
    ENTRY_ADMITTED,     // a settled Config has had that name
    ENTRY_STARTED,      // ... and the member has announced itself, or is a founder
};

struct member_entry { // views are borrowed
    uint64_t id;
    uint32_t stage;
    bool is_learner; // it is to be a replica. Once it is one, only Config says so
    bool is_updated; // its peer URLs did not come from its own settings
    struct cs_view name;
    struct cs_view peer_urls; // these two: verbatim, separated by commas
    struct cs_view client_urls;
};

enum entry_change_kind { // and the fields of the entry that it reads, beside the id
    ENTRY_FOUND = 0,     // all; fills an empty table, and leaves any other alone
    ENTRY_RESERVE,       // peer_urls, is_learner
    ENTRY_UPDATE,        // peer_urls
    ENTRY_CLAIM,         // name
    ENTRY_ADMIT,
    ENTRY_ENTER,    // all; for a member that has no entry
    ENTRY_ANNOUNCE, // client_urls
    ENTRY_CANCEL,   // drops an entry that is not admitted
    ENTRY_DROP,
};

struct entry_change {
    uint32_t kind;
    uint32_t learners_max; // ENTRY_RESERVE: of the entries with is_learner, afterwards
    uint32_t count;
    struct member_entry entries[PAXOS_MEMBERS_MAX];
};

bool member_entry_is_valid(const struct member_entry *entry);
/* Both append to `out`. */
void member_entry_pack(struct cs_buffer *out, const struct member_entry *entry);
void entry_change_pack(struct cs_buffer *out, const struct entry_change *change);
/* False: the bytes are malformed or invalid. The views point into them. */
bool member_entry_unpack(struct cs_view bytes, struct member_entry *out_entry);
bool entry_change_unpack(struct cs_view bytes, struct entry_change *out_change);

/* Takes the first URL from a list. False: the list is empty. */
bool entry_urls_take(struct cs_view *urls, struct cs_view *out_url);
/* The host and the port of a URL. */
struct cs_view entry_url_address(struct cs_view url);
/* True if two lists share a host and a port, whatever the schemes. localhost is 127.0.0.1. */
bool entry_urls_overlap(struct cs_view left, struct cs_view right);

#endif
