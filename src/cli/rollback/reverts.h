/*
 * reverts.h - one transaction of `rollback` or `undo`. Each key is written only if it still has the
 * revision that was compared, and a key that owns others is not deleted.
 *
 * Functions that return an int return CLI_OK, or the exit code of a printed error.
 *
 * Thread: main only.
 */
#ifndef CONSENS_CLI_ROLLBACK_REVERTS_H
#define CONSENS_CLI_ROLLBACK_REVERTS_H

#include "base/text.h"
#include "cli/import/import_fields.h"

enum { REVERTS_PARTS_MAX = 1000 }; // leaves room for fencing tokens among the conditions

enum revert_action {
    REVERT_CREATE,
    REVERT_UPDATE,
    REVERT_DELETE,
    REVERT_SKIP_CHANGED, // this and the following ones write nothing
    REVERT_SKIP_EXPIRING,
    REVERT_SKIP_OWNING,
    REVERT_ACTIONS,
};

struct revert {
    enum revert_action action;
    consens_request_t *write;
    uint64_t revision;        // of the key; 0: it is missing
    uint64_t index;           // of the key in the two compared states
    uint64_t written;         // the revision of the write; 0: none yet
    int64_t growth_bytes;     // reverts_growth()
    struct cs_buffer current; // the key's value, only for a preview
};

/* A key keeps its revision when it gains an owned key, so conditions must walk the other keys. */
enum cascade_guard {
    CASCADE_NO_OWNERS, // one walk: no key has an owner
    CASCADE_EACH_KEY,  // one for each deletion: no key has this owner
    CASCADE_REPORTED, // the node refuses such walks: the transaction lists the owned keys
};

struct reverts { // zero at first, except for the first three
    const struct remote *remote;
    const char *fence;
    consens_client_t *client;
    struct revert items[REVERTS_PARTS_MAX];
    uint32_t count;
    uint32_t part_count;
    size_t bytes;
    size_t held_bytes;    // of the current values
    int64_t growth_bytes; // of all items
    bool may_split;       // set by the caller: see reverts_write()
    bool only_frees;      // likewise: write only the items that free space
    enum cascade_guard guard;
    bool is_confined;  // the caller cannot read all keys
    bool has_cascaded; // and a message was printed
    uint64_t revision; // of the last transaction; 0: none
};

/* The change of the data size, as the quota counts it. */
int64_t reverts_growth(const struct import_key *wanted, const struct import_key *now);
/* False: the transaction is full. Add the writes that free space first. */
bool reverts_add(struct reverts *reverts,
                 const struct import_key *wanted,
                 const struct import_key *now,
                 uint64_t index);
/* Turns the deletions of keys that own others into skips. Changes no key. */
int reverts_skip_owners(struct reverts *reverts);
/*
 * The same, and then writes the unwritten items in one revision. Keys that have changed become
 * skips. CLI_CONTINUE, only with may_split: the store is full, but some of the items free space.
 */
int reverts_write(struct reverts *reverts);
void reverts_clear(struct reverts *reverts);

#endif
