/*
 * level.h - the cluster level: which commands the log may hold, and what they mean (K3).
 *
 * Every change to the effect of a logged command gets a constant here, which the state machine
 * compares with kv_level(). Old entries therefore replay unchanged. A release adds at most one
 * level, and its version says nothing about it.
 *
 * Thread: any.
 */
#ifndef CONSENS_BASE_LEVEL_H
#define CONSENS_BASE_LEVEL_H

#define RELEASE_VERSION "0.12.0"
// The last release. A rolling upgrade starts from it, at LEVEL_BASE.
#define RELEASE_OLDEST_PEER "0.11.0"

enum {
    LEVEL_BASE = 7, // every member supports it, and no new command is logged below it
    LEVEL_OWN = 8,  // the highest level that this release supports
};

// These features wait until every member supports their level.
enum {
    // Only its fencing token, its TTL or an administrator's explicit order ends a lock.
    LEVEL_GUARDED_LOCKS = 8,
    // A touch that gives a key its first TTL, or a shorter one, is a write (J8).
    LEVEL_FIRST_TTLS = 8,
    // A lease knows its first revision, and the writes of an undo have planned_at (V14).
    LEVEL_SAME_OWNERS = 8,
    // A clear counts the owned keys that it takes with it.
    LEVEL_OWNED_DELETIONS = 8,
    // An erase also removes the values from stored responses, and etcd's Defragment is one.
    LEVEL_WHOLE_ERASE = 8,
    // A declaration revives no expired token, and keeps the terms that it does not name.
    LEVEL_LASTING_TERMS = 8,
    // etcd's users can be suspended, and the jump of an adoption suspends credentials (U16).
    LEVEL_SUSPENDED_ACCOUNTS = 8,
};

// These only serve to read old data: logs and snapshots from below LEVEL_BASE keep their meaning.
enum {
    // A state begins here. It has put, delete and sessions, and saves no tombstones.
    LEVEL_PLAIN = 0,
    // Commands are encoded as transaction branches. No slot raises the level to this one.
    LEVEL_FIRST = 1,
    // Owned keys count as deleted keys; an owner's limit applies to the whole request.
    LEVEL_QUOTA = 2,
    // libconsens's idempotency keys are stored separately, one response per call slot (X6).
    LEVEL_SLOT_KEYS = 2,
    // Further adds to the same prefix within one request get a suffix.
    LEVEL_SEVERAL_ADDS = 2,
    // A stored response includes the branch taken and the cause of a rejection.
    LEVEL_STORED_COURSE = 2,
    // incr rejects values longer than LIMIT_NUMBER_BYTES.
    LEVEL_SHORT_NUMBERS = 2,
    // token_add, token_rm, and commands that name their user (U4).
    LEVEL_USERS = 3,
    // The deletions of a transaction may overlap, and its results may have LIMIT_RESULTS_BYTES.
    LEVEL_RANGES = 4,
    // The state of etcd's API: numbered leases, the compaction mark, and the nodes' URLs.
    LEVEL_ETCD = 4,
    // The keys that a list in a transaction only counts are not visited keys.
    LEVEL_FREE_COUNTS = 6,
    // A lease of etcd's API may have any number of keys.
    LEVEL_LARGE_LEASES = 6,
    // A state that came from etcd, or was restored with a chosen jump (C10).
    LEVEL_IMPORTS = 6,
    // The ids and URLs of members that start as etcd, and the operation member_entry (Z15).
    LEVEL_MEMBER_TABLE = 6,
    // etcd's users and roles, and commands with the generation of their credential (U9).
    LEVEL_ACCOUNTS = 6,
    // A token_add that replaces the user of its name (U6).
    LEVEL_REPLACED_USERS = 6,
    // An announcement has inner addresses, and may lack the URL of etcd's API (N3).
    LEVEL_INNER_ADDRESSES = 6,
    // A put that brings back a deleted key with the rest of its TTL, and a delete with no_cascade.
    LEVEL_UNDO = 7,
    // The operation erase, which removes a key's old values from every node's history.
    LEVEL_ERASE = 7,
    // Access tokens that a restore has suspended, and the operation that confirms them.
    LEVEL_SUSPENDED_TOKENS = 7,
    // Tokens with an expiry, children, a quota, an origin and a last use; token_set (U18 to U20).
    LEVEL_TOKEN_TERMS = 7,
    // A login key that is drawn while auth is off, and that `auth enable` keeps (U10).
    LEVEL_EARLY_LOGINS = 7,
    // The entry that raises the revision after copies of directories were adopted (C10).
    LEVEL_REVISION_JUMP = 7,
    // Keys and tombstones name the user that changed them, and commands tell root from anonymous.
    LEVEL_AUTHORS = 7,
    // The teams share the stored responses, whose capacity is logged; none is dropped early (X9).
    LEVEL_FAIR_RESPONSES = 7,
};

#endif
