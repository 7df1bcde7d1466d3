/*
 * plan.h - decides what an undo or a rollback does with each key, one page at a time (V9). It only
 * reads: the client writes each page as an ordinary transaction (protocol/wire/undo.h).
 *
 * A page depends on nothing but its query and the state, so any node with the history can continue
 * an undo, and repeating a page is harmless.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_ENGINE_KV_UNDO_PLAN_H
#define CONSENS_ENGINE_KV_UNDO_PLAN_H

#include "engine/kv/kv.h"
#include "protocol/api/range.h"
#include "protocol/wire/undo.h"

struct undo_query {
    struct key_range range;
    struct cs_view after; // only later keys; empty: all
    // It reverts the revisions after `since`, up to `until`. The history must have them whole.
    uint64_t since;
    uint64_t until;
    const struct undo_page *backup; // or NULL. A part of the wanted state; `since` is 0.
    uint64_t as_of; // the revision of the preview, at most the current one
    uint64_t user;
    uint64_t time_ms; // log time
    // The page is going to be written: it omits the current values, and has keys out of order where
    // others depend on them.
    bool is_confirmed;
    bool only_frees; // it has only writes that free space, and no skips
};

/*
 * Appends the page, and adds to *work, at most that of a few turns. False: it has only prepared the
 * page, and appended nothing. Call it again in a later turn.
 */
bool undo_plan(const struct kv *kv,
               const struct undo_query *query,
               struct cs_buffer *out,
               bool *out_has_more,
               uint64_t *work);

#endif
