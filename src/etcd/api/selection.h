/*
 * selection.h - the response to a RangeRequest, collected from native results: it filters, sorts,
 * cuts and counts as etcd does. With a limit, it holds at most twice that many keys and one page.
 *
 * A deferred selection leaves its pairs out of the response, and counts their number and size. If
 * it is sorted, it keeps a row for each, without a large value unless it sorts by value.
 *
 * Thread: any; a selection belongs to its caller.
 */
#ifndef CONSENS_ETCD_API_SELECTION_H
#define CONSENS_ETCD_API_SELECTION_H

#include "api/request.h"
#include "etcd/api/keys.h"
#include "etcd/proto/parts.h"

struct selection {
    const Pb__RangeRequest *request;
    struct key_range keys;
    uint64_t
        wanted_count; // it needs only so many of the first keys, and the count of all
    uint64_t visited_count;
    uint64_t matched_count; // of those, the ones that pass the filters
    uint64_t count;         // of the whole range, if the engine has counted it
    struct cs_buffer rows;
    size_t owned_count; // these first rows point into `owned`; the others borrow
    struct arena owned;
    uint64_t revision; // for its user
    bool is_deferred;
    enum parts_format format;
    uint64_t late_count;         // of the pairs that the response lacks
    uint64_t late_bytes;         // parts_pair_bytes() of those
    Pb__RangeResponse *response; // of selection_finish()
    Pb__DeleteResponse
        *deletion; // for its user: the late pairs are its previous keys; or NULL
};

/* The request has passed checks_range(). It and the arena must outlive the selection. */
void selection_init(struct selection *selection,
                    const Pb__RangeRequest *request,
                    struct arena *arena);
void selection_fini(struct selection *selection);

/* The `get` or `list` for the next keys. Its limit is 0 if it needs more than LIMIT_LIST_KEYS. */
struct operation selection_operation(const struct selection *selection);
/* If not 0, the response needs only so many of the last keys, and the count of all. */
uint64_t selection_last_count(const struct selection *selection);
/* Adds the result of that operation, whose `items` are the page. It borrows the result's bytes. */
void selection_add(struct selection *selection,
                   const struct key_result *result,
                   struct cs_view *out_last_key);
bool selection_is_complete(const struct selection *selection);
void selection_defer(struct selection *selection, enum parts_format format);
/* True if that operation needs only the sizes of large values. */
bool selection_omits_values(const struct selection *selection);
/* Copies the borrowed bytes that it still needs. */
void selection_keep(struct selection *selection);
uint64_t selection_bytes(const struct selection *selection);
/* The further memory that sorting and cutting its present rows takes for a moment. */
uint64_t selection_scratch_bytes(const struct selection *selection);

/* Sets all but the header. The response points into the selection and the arena. */
void selection_finish(struct selection *selection,
                      struct arena *arena,
                      Pb__RangeResponse *out);

/* ---- the pairs of a deferred selection, after selection_finish() ---- */

/* If not, it has no rows, and must read its pages again. */
bool selection_is_sorted(const struct selection *selection);
/* Makes selection_operation() and selection_add() begin again, with values. */
void selection_rewind(struct selection *selection);
size_t selection_row_count(const struct selection *selection);
/* The `data` of a value that was left out is NULL. */
Pb__KeyValue *selection_pair(const struct selection *selection, size_t index);
/* Drops the rows. */
void selection_clear(struct selection *selection);

#endif
