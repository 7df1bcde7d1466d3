/*
 * deferred_reads.c - the result of a logged txn is limited in size, and cannot show a past
 * revision. This file finds the reads that a scan can serve afterwards instead, with the same
 * result.
 */
#include "etcd/api/deferred_reads.h"

#include "protocol/api/range.h"

static bool is_range(const Pb__Step *step)
{
    return step->kind_case == PB__STEP__KIND_REQUEST_RANGE;
}

/* The keys that a step reads or writes. Without an end, the result is one key, not a prefix. */
static struct key_range keys_of(const Pb__Step *step)
{
    if (is_range(step)) {
        return (struct key_range){message_view(step->request_range->key),
                                  message_view(step->request_range->range_end)};
    }
    if (step->kind_case == PB__STEP__KIND_REQUEST_PUT) {
        return (struct key_range){.key = message_view(step->request_put->key)};
    }
    return (struct key_range){message_view(step->request_delete_range->key),
                              message_view(step->request_delete_range->range_end)};
}

static bool overlap(struct key_range one, struct key_range other)
{
    int order = view_compare(one.key, other.key);
    const struct key_range first = order < 0 ? one : other;
    return order == 0 ||
           (first.end.bytes > 0 && range_reaches(first, order < 0 ? other.key : one.key));
}

/*
 * True if one of `count` steps writes a key of `step`. It errs on the safe side: a write in a
 * branch that excludes the step also counts.
 */
static bool
is_written(const Pb__Step *step, const struct deferred_read *from, size_t count)
{
    const struct key_range keys = keys_of(step);
    for (size_t i = 0; i < count; i++) {
        if (!is_range(from[i].step) && overlap(keys, keys_of(from[i].step))) {
            return true;
        }
    }
    return false;
}

/*
 * A read that no earlier write touches can use the revision before the txn, and one that no later
 * write touches the revision after it. Any other read must stay in the txn.
 */
static enum deferred_source find_source(const struct deferred_reads *deferred,
                                        size_t index)
{
    const Pb__Step *step = deferred->reads[index].step;
    bool has_previous = step->kind_case == PB__STEP__KIND_REQUEST_DELETE_RANGE &&
                        step->request_delete_range->prev_kv;
    if ((is_range(step) || has_previous) && !is_written(step, deferred->reads, index)) {
        return DEFERRED_BEFORE;
    }
    return is_range(step) &&
                   !is_written(step, deferred->reads + index, deferred->count - index)
               ? DEFERRED_AFTER
               : DEFERRED_NEVER;
}

// NOLINTBEGIN(misc-no-recursion): checks_txn() has bounded the depth
static void collect(struct deferred_reads *deferred, const Pb__TxnRequest *txn)
{
    for (size_t i = 0; i < txn->n_success + txn->n_failure; i++) {
        const Pb__Step *step =
            i < txn->n_success ? txn->success[i] : txn->failure[i - txn->n_success];
        if (step->kind_case == PB__STEP__KIND_REQUEST_TXN) {
            collect(deferred, step->request_txn);
        } else {
            deferred->reads[deferred->count++] = (struct deferred_read){.step = step};
        }
    }
}

// NOLINTEND(misc-no-recursion)

/* A range that names a revision is always deferred; others only with DEFERRED_ALL_POSSIBLE. */
struct deferred_reads deferred_find(const Pb__TxnRequest *txn,
                                    size_t step_count,
                                    enum deferred_scope scope,
                                    struct arena *arena)
{
    struct deferred_reads deferred = {
        .reads = arena_reserve(arena, step_count * sizeof(struct deferred_read))};
    collect(&deferred, txn);
    for (size_t i = 0; i < deferred.count; i++) {
        const Pb__Step *step = deferred.reads[i].step;
        int64_t revision = is_range(step) ? step->request_range->revision : 0;
        if (revision > 0) {
            deferred.reads[i].source = DEFERRED_BEFORE;
            bool is_min = deferred.revision_min == 0 || revision < deferred.revision_min;
            deferred.revision_min = is_min ? revision : deferred.revision_min;
            deferred.revision_max =
                revision > deferred.revision_max ? revision : deferred.revision_max;
        } else if (scope == DEFERRED_ALL_POSSIBLE) {
            deferred.reads[i].source = find_source(&deferred, i);
        }
    }
    size_t count = 0;
    for (size_t i = 0; i < deferred.count; i++) {
        deferred.reads[count] = deferred.reads[i];
        count += deferred.reads[i].source != DEFERRED_NEVER ? 1 : 0;
    }
    deferred.count = count;
    return deferred;
}

/* Callers ask in the order of the request, so *cursor skips the steps that they have passed. */
enum deferred_source deferred_source_of(const struct deferred_reads *deferred,
                                        const Pb__Step *step,
                                        size_t *cursor)
{
    for (size_t i = *cursor; i < deferred->count; i++) {
        if (deferred->reads[i].step == step) {
            *cursor = i + 1;
            return deferred->reads[i].source;
        }
    }
    return DEFERRED_NEVER;
}
