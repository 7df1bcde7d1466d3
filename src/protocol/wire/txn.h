/*
 * txn.h - a transaction (protocol/api/txn.h) in the form that clients send. branches.h has the log
 * form.
 *
 *   {"if": [condition, ...], "then": [operation, ...], "else": [operation, ...] | {...}}
 *   condition  ["exists" | "absent", key]
 *              ["revision" | "created" | "version" | "count" | "value" | "owner" |
 *               "number" | "lease", key, relation, operand, {"end": key}]   the map is optional
 *   operation  [op, key, value or amount if op has one, options]    as in other requests
 *
 * Relations are "=", "!=", "<" and ">". "if" is optional. If a condition fails, "else" is
 * executed; without "else" the request fails.
 *
 * Thread: any.
 */
#ifndef CONSENS_PROTOCOL_WIRE_TXN_H
#define CONSENS_PROTOCOL_WIRE_TXN_H

#include "protocol/api/txn.h"

enum { TXN_REASON_BYTES = 192 };

/*
 * Accepts any msgpack form. Returns false and an error message if it is invalid. Views point into
 * the bytes; `storage` must outlive *out_branches.
 */
bool txn_unpack(struct cs_view bytes,
                struct branches_storage *storage,
                struct branches *out_branches,
                char out_reason[TXN_REASON_BYTES]);

/* Appends an element of "if", or of "then" and "else". Options that are 0 or empty are omitted. */
void txn_condition_pack(struct cs_buffer *out, const struct condition *condition);
void txn_operation_pack(struct cs_buffer *out, const struct operation *operation);

struct txn_list {
    uint32_t count;
    struct cs_view elements; // concatenated
};

struct txn_form {
    struct txn_list conditions;
    struct txn_list operations;
    struct txn_list others;   // else; none: the request fails
    struct cs_view other_txn; // replaces `others`; empty: none
};

/* Appends the map. */
void txn_pack(struct cs_buffer *out, const struct txn_form *form);

/* The words of a condition: enum condition_what, enum condition_relation. */
const char *txn_what_word(uint32_t what);
const char *txn_relation_word(uint32_t relation);

#endif
