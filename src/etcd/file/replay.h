/*
 * replay.h - proves that the requests after a database's index would not change it (C12).
 *
 * etcd applies these requests again at its next start. etcd 3.4 stores its index only with a change
 * of keys, users or roles, so they also exist after an orderly stop. No request is executed here:
 * one that may have an effect counts as lacking.
 *
 * Thread: one at a time.
 */
#ifndef CONSENS_ETCD_FILE_REPLAY_H
#define CONSENS_ETCD_FILE_REPLAY_H

#include "etcd/file/bolt.h"
#include "etcd/file/raft_log.h"
#include "etcd/file/survey.h"
#include "kv/kv.h"

struct replay_source { // a database, and the results of its import
    struct bolt *bolt;
    const struct kv *kv;
    const struct survey *survey;
};

/* Returns the index of an entry that the database may lack. 0: it lacks nothing. */
uint64_t replay_find_lacking(const struct raft_log *log,
                             const struct replay_source *source);

#endif
