/*
 * origin.h - the identity and the revisions of a cluster that begins with a backup (C9, C10).
 *
 * An origin names a backup, a --word and a jump. Restored directories form a cluster only with
 * others of the same origin. The id of that cluster says where its revisions and session numbers
 * begin. After a chosen jump (--bump-revision), the revisions stay where the restore has put them.
 *
 *   origin      high: digest of the backup    low: 32 bits of a mark, 32 of the word's digest
 *   cluster id  high: 20 bits of the digest   low: 52 bits of the start revision, 12 random
 *               of `low`, 44 random
 *
 * With a chosen jump, the origin has a second mark, and the jump seeds the word's digest. The low
 * half of the cluster id is then 32 bits of a third mark, and 32 random ones.
 *
 * The origin of a takeover (C12) has a fourth mark, and the jump 0. Its high half has 32 bits of
 * the revision and 32 of a digest of the data, so that members can say how they differ.
 *
 * From release 0.9.0 on, a cluster that begins empty has a fifth mark in the same place (X7).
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

struct paxos_id origin_of(struct cs_digest file, const char *word, uint64_t jump);

/* `state` is a digest of the whole state; `data` leaves out the details of etcd's compaction. */
struct paxos_id
origin_of_takeover(uint64_t revision, struct cs_digest data, struct cs_digest state);
bool origin_is_takeover(struct paxos_id id);
/* The revision of such an origin, provided that it is within 2^31 of this one. */
uint64_t origin_revision_near(struct paxos_id origin, uint64_t revision);

/* True for an origin. False for none, and for all but one in 2^32 cluster ids. */
bool origin_is_one(struct paxos_id id);
/* True for an origin with a chosen jump, and for the id of its cluster. */
bool origin_has_chosen_jump(struct paxos_id id);

/*
 * The id that member 0 gives the cluster when it forms. `revision` is that of the restored state,
 * and `wall_us` is Unix time.
 */
struct paxos_id origin_draw_cluster_id(struct paxos_id origin,
                                       uint64_t revision,
                                       uint64_t wall_us,
                                       struct paxos_id random);

/*
 * Marks a new cluster id as the successor of the cluster `lost` (Z16): 32 of its random bits become
 * a digest of both ids.
 */
struct paxos_id origin_mark_successor(struct paxos_id id, struct paxos_id lost);
bool origin_is_successor(struct paxos_id id, struct paxos_id lost);

/* True for such an id from release 0.6.0 on, and for one in 2^20 other ids. */
bool origin_is_restored_cluster(struct paxos_id id);

/*
 * The revision at which a store continues from an older state, whose own is `revision` (C10).
 * `wall_us` is Unix time. The result is above all that the store has issued if it averaged fewer
 * than 100,000 revisions a second, and has at most 14 digits unless `revision` has more.
 */
uint64_t origin_next_revision(uint64_t revision, uint64_t wall_us);
/* False for a time before this release was made. Such a clock would repeat revisions. */
bool origin_is_clock_set(uint64_t wall_us);

/* Moves a restored state to the first revision and session number of its cluster. */
void origin_enter_cluster(struct kv *kv, struct paxos_id cluster_id);

/* The id of a cluster that begins empty. */
struct paxos_id origin_mark_empty(struct paxos_id random);

/*
 * Converts a session's number in the state to the ID that clients see, and back (X7). Only 0, which
 * means no session, yields 0.
 */
uint64_t origin_translate_session(struct paxos_id cluster_id, uint64_t session);

#endif
