/*
 * member_table.h - the ids and URLs of the members that were started as etcd, and the reservations
 * of MemberAdd (Z15). Config alone says who is a member and who votes; the leader makes the table
 * follow it (engine/service/members/registrar.h). Other clusters have an empty table.
 *
 * Thread: engine only; before that, the thread that builds the state.
 */
#ifndef CONSENS_ENGINE_KV_STORE_MEMBER_TABLE_H
#define CONSENS_ENGINE_KV_STORE_MEMBER_TABLE_H

#include "engine/kv/kv.h"
#include "protocol/wire/member_entry.h"

struct member_table {    // all zero: empty
    uint64_t cluster_id; // etcd's, after a takeover; 0: the node's own is shown
    uint32_t count;
    struct member_entry entries[PAXOS_MEMBERS_MAX]; // by id; valid until the next apply
    struct cs_buffer packed[PAXOS_MEMBERS_MAX];     // their views point into these
    bool is_imported; // by this process; no part of the state
};

const struct member_table *kv_member_table(const struct kv *kv);
/* These return NULL if there is no such entry. */
const struct member_entry *member_table_find_id(const struct member_table *table,
                                                uint64_t id);
const struct member_entry *member_table_find_name(const struct member_table *table,
                                                  struct cs_view name);
/* An entry that shares an address with the list of peer URLs. */
const struct member_entry *member_table_find_urls(const struct member_table *table,
                                                  struct cs_view urls);

/* ---- a takeover: call these before the origin is computed, so that it covers them ---- */

/*
 * Copies one of etcd's members; their order does not matter. It reads only id, name, peer_urls,
 * client_urls and is_learner. A member with a name must be a founder under that name; if it is a
 * learner, the first leader takes its vote. One without a name becomes a reservation.
 * False: the table is full, the entry is invalid (member_entry_is_valid()), or another one has its
 * id, its name or one of its peer URLs.
 */
bool kv_import_member(struct kv *kv, const struct member_entry *member);
/* Responses of etcd's API then carry this id. */
void kv_import_cluster_id(struct kv *kv, uint64_t cluster_id);

/* For a restore: empties the table, unless the two functions above have filled it in this state. */
void kv_forget_members(struct kv *kv);

/* ---- for the rest of kv ---- */

void member_table_fini(struct member_table *table);
bool member_table_is_empty(const struct member_table *table);
uint64_t member_table_digest(const struct member_table *table);
/* Applies the value of a `member_entry`. */
enum kv_reason member_table_apply(struct member_table *table, struct cs_view value);
void member_table_save(const struct member_table *table, struct cs_buffer *out);
/* False: the record is damaged. */
bool member_table_load(struct member_table *table, struct cs_view fields);

#endif
