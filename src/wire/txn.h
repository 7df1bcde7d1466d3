/*
 * txn.h - a request with conditions and operations as clients send it, in words. cases.h has the
 * form of the log.
 *
 *   {"if": [condition, ...], "then": [operation, ...], "else": [operation, ...] | {...}}
 *   condition  ["exists" | "absent", key]
 *              ["revision" | "created" | "version" | "count" | "value" | "owner",
 *               key, relation, operand]
 *   operation  [op, key, value or amount if op has one, options]    as in other requests
 *
 * Relations are "=", "!=", "<" and ">". Without "if" all conditions hold. "else" is looked at if
 * one of them does not; without it the request fails.
 *
 * Thread: any.
 */
#ifndef CONSENS_WIRE_TXN_H
#define CONSENS_WIRE_TXN_H

#include "wire/cases.h"

enum { TXN_REASON_BYTES = 192 };

/*
 * Reads any form of msgpack. False: out_reason says what is wrong. Views point into the bytes, and
 * `room` must stay as long as *out_cases.
 */
bool txn_unpack(struct cs_view bytes,
                struct cases_room *room,
                struct cases *out_cases,
                char out_reason[TXN_REASON_BYTES]);

/* True if a case with conditions writes a key with a TTL or an owner (K4). */
bool txn_takes_lock(const struct cases *cases);

/* Appends an element of "if", or of "then" and "else". Options that are 0 or empty are left out. */
void txn_condition_pack(struct cs_buffer *out, const struct condition *condition);
void txn_operation_pack(struct cs_buffer *out, const struct operation *operation);

struct txn_list {
    uint32_t count;
    struct cs_view elements; // one after another
};

struct txn_form {
    struct txn_list conditions;
    struct txn_list operations;
    struct txn_list others;   // else; none: the request fails
    struct cs_view other_txn; // in the place of `others`; empty: none
};

/* Appends the map. */
void txn_pack(struct cs_buffer *out, const struct txn_form *form);

/*
 * The name of a case, from 1 to LIMIT_CASES, in answers: "then", "else", and "else.else" for the
 * "else" of a txn that stands in "else". It does not end with a zero byte.
 */
struct cs_view txn_branch_name(uint32_t branch);

/* The words of a condition: enum condition_what, enum condition_relation. */
const char *txn_what_word(uint32_t what);
const char *txn_relation_word(uint32_t relation);

#endif
