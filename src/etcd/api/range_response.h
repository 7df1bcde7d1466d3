/*
 * range_response.h - the response to a RangeRequest, collected from native results: it filters,
 * sorts, cuts and counts as etcd does. With a limit, it holds at most twice that many keys and one
 * page.
 *
 * A deferred range leaves its pairs out of the response, and counts their number and size. If
 * it is sorted, it keeps a row for each, without a large value unless it sorts by value.
 *
 * Thread: any; a range belongs to its caller.
 */
#ifndef CONSENS_ETCD_API_RANGE_RESPONSE_H
#define CONSENS_ETCD_API_RANGE_RESPONSE_H

#include "etcd/api/keys.h"
#include "etcd/proto/chunked_pack.h"
#include "protocol/api/request.h"

struct range_response {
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
    enum chunked_pack_format format;
    uint64_t late_count;         // of the pairs that the response lacks
    uint64_t late_bytes;         // chunked_pack_pair_bytes() of those
    Pb__RangeResponse *response; // of range_response_finish()
    Pb__DeleteResponse
        *deletion; // for its user: the deferred pairs are its previous keys; or NULL
};

/* The request has passed checks_range(). It and the arena must outlive the range. */
void range_response_init(struct range_response *range,
                         const Pb__RangeRequest *request,
                         struct arena *arena);
void range_response_fini(struct range_response *range);

/* The `get` or `list` for the next keys. Its limit is 0 if it needs more than LIMIT_LIST_KEYS. */
struct operation range_response_operation(const struct range_response *range);
/* If not 0, the response needs only so many of the last keys, and the count of all. */
uint64_t range_response_last_count(const struct range_response *range);
/* Adds the result of that operation, whose `items` are the page. It borrows the result's bytes. */
void range_response_add(struct range_response *range,
                        const struct key_result *result,
                        struct cs_view *out_last_key);
bool range_response_is_complete(const struct range_response *range);
void range_response_defer(struct range_response *range, enum chunked_pack_format format);
/* True if that operation needs only the sizes of large values. */
bool range_response_omits_values(const struct range_response *range);
/* Copies the borrowed bytes that it still needs. */
void range_response_keep(struct range_response *range);
uint64_t range_response_bytes(const struct range_response *range);
/* The further memory that sorting and cutting its present rows takes for a moment. */
uint64_t range_response_scratch_bytes(const struct range_response *range);

/* Sets all but the header. The response points into the range and the arena. */
void range_response_finish(struct range_response *range,
                           struct arena *arena,
                           Pb__RangeResponse *out);

/* ---- the pairs of a deferred range, after range_response_finish() ---- */

/* If not, it has no rows, and must read its pages again. */
bool range_response_is_sorted(const struct range_response *range);
/* Makes range_response_operation() and range_response_add() begin again, with values. */
void range_response_rewind(struct range_response *range);
size_t range_response_row_count(const struct range_response *range);
/* The `data` of a value that was left out is NULL. */
Pb__KeyValue *range_response_pair(const struct range_response *range, size_t index);
/* Drops the rows. */
void range_response_clear(struct range_response *range);

#endif
