/*
 * takeover_rank.h - describes the state that was read from etcd's files: for its peers (C14),
 * for the start's table, and for the note NOTE_IMPORTING (C13).
 *
 * Thread: engine only, while the log is closed.
 */
#ifndef CONSENS_NODE_TAKEOVER_TAKEOVER_RANK_H
#define CONSENS_NODE_TAKEOVER_TAKEOVER_RANK_H

#include "base/fs/files.h"
#include "node/takeover/takeover.h"
#include "node/takeover/takeover_compare.h"

struct replica;

/* Sets the rank and the digest of the data. */
void takeover_rank_describe(struct takeover *takeover, struct kv *kv, bool is_whole);

/* Then: the facts of the phase START_READ. */
void takeover_rank_take_facts(const struct takeover *takeover,
                              const struct files *files,
                              bool *facts);

/*
 * Compares the replica's state with the snapshot that it has fetched.
 * If they differ, the own rank says so from now on, and etcd's files must be imported again.
 */
enum takeover_verdict takeover_rank_compare(struct takeover *takeover,
                                            const struct files *files,
                                            const struct replica *replica,
                                            struct error *out_why);

/* The note of a directory that has this state, or that has fetched a peer's instead. */
struct error takeover_rank_format_note(const struct takeover *takeover, bool is_fetched);

#endif
