/*
 * selection.h - the response to a RangeRequest, collected from native results: it filters, sorts,
 * cuts and counts as etcd does. With a limit, it holds at most twice that many keys and one page.
 *
 * Thread: any; a selection belongs to its caller.
 */
#ifndef CONSENS_FRONT_ETCD_SELECTION_H
#define CONSENS_FRONT_ETCD_SELECTION_H

#include "api/request.h"
#include "front/etcd/keys.h"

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
};

/* The request has passed checks_range(). It and the arena must outlive the selection. */
void selection_init(struct selection *selection,
                    const Pb__RangeRequest *request,
                    struct arena *arena);
void selection_fini(struct selection *selection);

/* The `get` or `list` for the next keys. Its limit is 0 if it needs more than LIMIT_LIST_KEYS. */
struct operation selection_operation(const struct selection *selection);
/* Adds the result of that operation, whose `items` are the page. It borrows the result's bytes. */
void selection_add(struct selection *selection,
                   const struct key_result *result,
                   struct cs_view *out_last_key);
bool selection_is_complete(const struct selection *selection);
/* Copies the borrowed bytes. */
void selection_keep(struct selection *selection);
uint64_t selection_bytes(const struct selection *selection);

/* Sets all but the header. The response points into the selection and the arena. */
void selection_finish(struct selection *selection,
                      struct arena *arena,
                      Pb__RangeResponse *out);

#endif
