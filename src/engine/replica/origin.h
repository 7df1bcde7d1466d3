/*
 * origin.h - the id of a new cluster, which says where its revisions and session numbers begin, and
 * which clusters it replaces (C9, C10, Z16).
 *
 * An *origin* names a backup, a --word and a jump. Restored directories show it in place of a
 * cluster id, and form a cluster only with others of the same origin.
 *
 * A cluster and all that are restored or recovered from it, in any number of steps, are a *family*.
 * The id of each such *successor* holds the family and its own start, so any two can be ordered.
 *
 *   kind of id          high                                low: 32 bits of a mark, and 32 of
 *   origin              the digest of the backup            a digest of the word and the jump
 *   ... of a takeover   32 bits of the revision, and 32     a digest of the state
 *                       of a digest of the data
 *   successor           the start: 42 bits of ms since      the family
 *                       2025; and 22 random bits
 *   empty cluster       random                              random
 *   ... after an order  the first revision and 11 random    a salt of 12 bits, and 20 of a
 *                       bits, XOR a digest of the salt      digest of it and `high`
 *
 * An origin and a successor have another mark if the jump was chosen (--bump-revision).
 *
 * Releases up to 0.11.0 gave a restored cluster 20 bits of a digest of `low` in `high`, and its
 * first revision in the top 52 bits of `low`, or there a mark for a chosen jump. The last 32 bits
 * of `high` were a digest of both the id and that of its predecessor.
 *
 * Thread: any. Time and randomness are passed in.
 */
#ifndef CONSENS_ENGINE_REPLICA_ORIGIN_H
#define CONSENS_ENGINE_REPLICA_ORIGIN_H

#include "engine/kv/kv.h"

#include <consens/paxos.h>

// A chosen jump ends at or below this revision, which leaves 7 * 10^12 that are exact in JSON.
#define ORIGIN_REVISION_MAX ((uint64_t)9000 * 1000 * 1000 * 1000 * 1000)
// In place of a chosen jump: origin_next_revision(), once the cluster forms.
#define ORIGIN_JUMP_BY_CLOCK UINT64_MAX

/* ---- origins ---- */

struct paxos_id origin_of(struct cs_digest file, const char *word, uint64_t jump);

/* `state` is a digest of the whole state; `data` leaves out the details of etcd's compaction. */
struct paxos_id
origin_of_takeover(uint64_t revision, struct cs_digest data, struct cs_digest state);
bool origin_is_takeover(struct paxos_id id);
/* The revision of such an origin, provided that it is within 2^31 of this one. */
uint64_t origin_revision_near(struct paxos_id origin, uint64_t revision);

/* True for an origin or PAXOS_ORIGIN_AWAITED. False for none, and for all but one in 2^32 ids. */
bool origin_is_one(struct paxos_id id);
/* True for an origin with a chosen jump, and for the id of its cluster. */
bool origin_has_chosen_jump(struct paxos_id id);

/* ---- the precautions that a new cluster shares with an adoption (M8) ---- */

/*
 * The revision at which a store continues from an older state, whose own is `revision` (C10).
 * `wall_us` is Unix time. The result is above all that the store has issued if it averaged fewer
 * than 100,000 revisions a second, and has at most 14 digits unless `revision` has more.
 */
uint64_t origin_next_revision(uint64_t revision, uint64_t wall_us);
/* False for a time before this release was made. Such a clock would repeat revisions. */
bool origin_is_clock_set(uint64_t wall_us);

struct origin_loss {
    uint64_t jump; // of the revision. With 0 the operator says that nothing was lost
    bool is_lone;  // the data is all that a cluster of one node has
    bool has_root_token; // somebody can confirm etcd's users while they are suspended
};

/* The credentials that lost writes may have revoked, and that can be confirmed again (U16). */
enum kv_credentials origin_find_doubtful(struct origin_loss loss);

/* ---- cluster ids; member 0 draws one when the cluster forms ---- */

/* For a cluster that begins empty. Its first leader raises the revision to `first_revision`. */
struct paxos_id origin_draw_empty(uint64_t first_revision, struct paxos_id random);
/*
 * For a cluster that begins with the data of `predecessor`, which is none for etcd's data.
 * `wall_us` is Unix time. With `has_chosen_jump`, the state keeps the revision that it has.
 */
struct paxos_id origin_draw_successor(struct paxos_id predecessor,
                                      bool has_chosen_jump,
                                      uint64_t wall_us,
                                      struct paxos_id random);

/* The argument of origin_draw_empty(); 0 for all but one in 2^20 other ids. */
uint64_t origin_first_revision(struct paxos_id id);
/* True for the ids of origin_draw_successor(), which release 0.11.0 would misread. */
bool origin_has_family(struct paxos_id id);
/* True for the id of a cluster that began with data, from release 0.6.0 on. */
bool origin_is_restored_cluster(struct paxos_id id);
/* True if the cluster `id` is of the family of `other`, and has begun later. */
bool origin_is_successor(struct paxos_id id, struct paxos_id other);

/* Moves a restored state to the first revision and session number of its cluster. */
void origin_enter_cluster(struct kv *kv, struct paxos_id cluster_id);

/*
 * Converts a session's number in the state to the ID that clients see, and back (X7). Only 0, which
 * means no session, yields 0.
 */
uint64_t origin_translate_session(struct paxos_id cluster_id, uint64_t session);

#endif
