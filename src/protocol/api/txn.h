/*
 * txn.h - a transaction: a list of branches, each with conditions and operations.
 *
 * The first branch whose conditions all hold is executed. Conditions see the state before the
 * request. The operations run in order, in one revision; if one of them is refused, none is
 * applied. A key is written at most once, but deletions may overlap. A get or a list sees the
 * operations before it.
 *
 * etcd's nested txns need a second form, in which each branch has a guard. A branch is tested only
 * if its guard names none, or an earlier branch that was tested and had the given outcome. The
 * operations of all branches that hold run in order, as if they were those of one branch (J6).
 *
 * Thread: any.
 */
#ifndef CONSENS_PROTOCOL_API_TXN_H
#define CONSENS_PROTOCOL_API_TXN_H

#include "base/limits.h"
#include "protocol/api/request.h"

// A missing key has 0 for the numbers, and no value or owner.
enum condition_what : uint32_t {
    CONDITION_VERSION = 1, // the number of writes to the key; above 0 if it exists
    CONDITION_REVISION,    // of the last change
    CONDITION_CREATED,     // the revision that created the key
    CONDITION_COUNT,       // the number of keys with the prefix `key`
    CONDITION_VALUE,
    CONDITION_OWNER,
    CONDITION_NUMBER, // the value as a counter: a missing key is 0, other text fails
    CONDITION_LEASE,  // the id of the key's lease (etcd's API); 0: none
    // No key of the range is the claim of an etcd client (lock.h). It has no operand, and only a
    // node writes it.
    CONDITION_CLAIM,
    CONDITION_WHATS,
};

enum condition_relation {
    RELATION_EQUAL = 1,
    RELATION_UNEQUAL,
    RELATION_LESS,
    RELATION_GREATER,
    RELATIONS,
};

struct condition {
    uint32_t what;
    uint32_t relation;
    struct cs_view key;
    uint64_t number;     // signed for CONDITION_NUMBER and CONDITION_LEASE
    struct cs_view text; // replaces `number` if condition_is_textual()
    // If not empty, `key` begins a range (range.h). CONDITION_COUNT counts its keys. Any other
    // condition must hold for each of them, or for a missing key if there is none.
    struct cs_view end;
};

static inline bool condition_is_textual(const struct condition *condition)
{
    return condition->what == CONDITION_VALUE || condition->what == CONDITION_OWNER;
}

static inline bool condition_is_signed(const struct condition *condition)
{
    return condition->what == CONDITION_NUMBER || condition->what == CONDITION_LEASE;
}

struct branch_size { // a branch's share of the arrays below
    uint32_t condition_count;
    uint32_t operation_count;
};

struct guard {
    uint16_t branch; // an earlier one, from 1; 0: none
    bool holds;      // the outcome that it must have; false if there is none
};

// The response to a transaction with guards has no branch name. Instead it has one of these for
// each tested branch with conditions.
enum { DECISION_FAILS = '0', DECISION_HOLDS = '1' };

struct branches {
    uint32_t count;
    const struct branch_size *sizes;
    const struct guard *guards; // one for each branch, or NULL
    const struct condition *conditions;
    const struct operation *operations;
    const struct condition *fence; // packed as the last condition of each branch, or NULL
    // The decoders set the rest.
    struct branch_size total;
    // The cluster level that the log form requires. Above LEVEL_OWN if decoding failed at an
    // operation, a flag or a condition that this release does not know.
    uint32_t level;
};

// Holds the arrays of a decoded transaction. Do not clear it: most of its 1 MiB is rarely touched.
struct branches_storage {
    struct branch_size sizes[LIMIT_GUARDED_CASES];
    struct guard guards[LIMIT_GUARDED_CASES];
    struct condition conditions[LIMIT_GUARDED_PARTS];
    struct operation operations[LIMIT_GUARDED_PARTS];
};

/* True if a branch with conditions writes a key with a TTL, an owner or a lease (K4). */
bool txn_takes_lock(const struct branches *branches);
/* True if no branch of a decoded transaction has a write. */
bool txn_only_reads(const struct branches *branches);

/* True if its key or its end exceeds LIMIT_SHORT_KEY_BYTES. */
bool condition_has_long_key(const struct condition *condition);

/* The cluster level that an operation requires in the log: LEVEL_BASE or higher. */
uint32_t txn_operation_level(const struct operation *operation);
/* The highest level that an operation or a condition of a decoded transaction requires. */
uint32_t txn_level(const struct branches *branches);

/*
 * The name of a branch (1 to LIMIT_CASES) in responses: "then", "else", and "else.else" for the
 * "else" of a nested transaction. It is not NUL-terminated.
 */
struct cs_view txn_branch_name(uint32_t branch);

enum { COMMAND_CONDITIONS_MAX = 2 };

/* The command's fencing token as a condition. */
struct condition command_fence(const struct command *command);
/* Lists the condition and the fencing token of a single write, in this order. Returns the count. */
uint32_t command_list_conditions(const struct command *command,
                                 struct condition out[COMMAND_CONDITIONS_MAX]);

#endif
