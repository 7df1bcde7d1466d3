/*
 * bootstrap.h - the messages between `consens bootstrap` and a node (C11).
 *
 *   request    key: the order    value: a part of the backup
 *   response   value: the report
 *
 * Both are JSON objects with the fields of these structs. A missing field is zero, and an unknown
 * one is ignored.
 *
 * Thread: any.
 */
#ifndef CONSENS_PROTOCOL_WIRE_BOOTSTRAP_H
#define CONSENS_PROTOCOL_WIRE_BOOTSTRAP_H

#include "base/error.h"
#include "protocol/wire/member_info.h"

enum {
    // An order ends unless the command repeats it within this time.
    BOOTSTRAP_ORDER_MS = 5000,
    BOOTSTRAP_RECOVERY_MS =
        1500, // a recovery begins only while it is repeated this often
    BOOTSTRAP_PART_BYTES = 256 * 1024, // passes in that time at 0.5 Mbit/s
    BOOTSTRAP_ID_BYTES = 33,           // 32 hexadecimal digits
    BOOTSTRAP_JUMP_BYTES = 24,
    BOOTSTRAP_NAMES_BYTES = PAXOS_MEMBERS_MAX * MEMBER_NAME_BYTES,
};

enum bootstrap_kind : uint64_t {
    BOOTSTRAP_FOUND = 1,
    BOOTSTRAP_RESTORE,
    BOOTSTRAP_RECOVER
};

struct bootstrap_order { // unused bytes are zero, so that memcmp() compares two orders
    enum bootstrap_kind kind;
    char jump[BOOTSTRAP_JUMP_BYTES]; // --bump-revision; or ""
    // A restore:
    uint64_t bytes;                  // of the file
    char source[BOOTSTRAP_ID_BYTES]; // the digest of its contents
    bool accepts_database;
    // A recovery:
    char survivor[MEMBER_NAME_BYTES];
    char cluster[BOOTSTRAP_ID_BYTES];     // the lost one
    char given_up[BOOTSTRAP_NAMES_BYTES]; // separated by commas
    // These two belong to one request, and are not compared:
    bool is_question; // the node reports, and does not take the order
    uint64_t offset;  // of the part
};

struct bootstrap_report {
    char name[MEMBER_NAME_BYTES];
    // The nodes that its settings list, and their client ports. Commas separate both.
    char founders[BOOTSTRAP_NAMES_BYTES];
    char endpoints[PAXOS_MEMBERS_MAX * MEMBER_ADDRESS_BYTES];
    bool is_founder;
    // Likewise the members that it knows besides those:
    char later[BOOTSTRAP_NAMES_BYTES];
    char later_endpoints[PAXOS_MEMBERS_MAX * MEMBER_ADDRESS_BYTES];
    uint64_t state_bytes_max; // the most data that it can hold (S9); 0: no limit
    bool is_limit_of_disk;
    // Once its cluster has started:
    char cluster[BOOTSTRAP_ID_BYTES]; // "": it has none
    char source[BOOTSTRAP_ID_BYTES];  // of the backup from which it was restored; or ""
    bool is_recovered;                // the cluster began with this node's data
    bool has_quorum;
    bool is_ready;
    bool is_learner;
    bool has_suspended; // credentials, which a root token can confirm (U16)
    // About the order:
    bool is_taken;
    bool is_busy;             // another one is under way
    uint64_t received;        // bytes of the backup
    uint64_t part_bytes;      // the largest part that it takes
    bool is_refused;          // the reason is final
    char reason[ERROR_BYTES]; // why the order does not act; or ""
};

void bootstrap_pack_order(const struct bootstrap_order *order, struct cs_buffer *out);
void bootstrap_pack_report(const struct bootstrap_report *report, struct cs_buffer *out);
/* False: the text is malformed, or a field is too long. */
bool bootstrap_unpack_order(struct cs_view text, struct bootstrap_order *out);
bool bootstrap_unpack_report(struct cs_view text, struct bootstrap_report *out);

/* True if the list, which commas separate, has this name. */
bool bootstrap_lists(const char *list, const char *name);

#endif
