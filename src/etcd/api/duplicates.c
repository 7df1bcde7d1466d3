/*
 * duplicates.c - finds a key that a txn may write twice, which etcd refuses, without comparing all
 * pairs of writes. The keys of all puts are sorted, so each write covers a span of them. A Fenwick
 * tree counts how many of the earlier writes cover each key. Those of a success list are taken out
 * of it while the failure list is checked.
 */
#include "etcd/api/duplicates.h"

#include <stdlib.h>

struct span { // of places in `keys`
    size_t from;
    size_t to;
};

struct search {
    struct cs_view *keys;
    size_t key_count;
    int32_t *tree;      // from 1; the sum of a prefix is the count of its last key
    struct span *spans; // of the writes so far
    size_t span_count;
};

static int compare_keys(const void *left, const void *right)
{
    return view_compare(*(const struct cs_view *)left, *(const struct cs_view *)right);
}

/* The number of keys that are less than this one. */
static size_t place_of(const struct search *search, ProtobufCBinaryData key)
{
    size_t low = 0;
    size_t high = search->key_count;
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        bool is_less = view_compare(search->keys[middle], message_view(key)) < 0;
        low = is_less ? middle + 1 : low;
        high = is_less ? high : middle;
    }
    return low;
}

/*
 * The put keys that a deletion covers. Equal keys are counted at the first of their places. As in
 * etcd, the end "\0" covers nothing.
 */
static struct span
span_of(const struct search *search, ProtobufCBinaryData key, ProtobufCBinaryData end)
{
    size_t from = place_of(search, key);
    if (end.len > 0) {
        size_t to = place_of(search, end);
        return (struct span){from, to > from ? to : from};
    }
    bool is_put = from < search->key_count &&
                  view_compare(search->keys[from], message_view(key)) == 0;
    return (struct span){from, from + (is_put ? 1 : 0)};
}

/* Adds `amount` to the count of every key from `place` on. */
static void add_from(struct search *search, size_t place, int32_t amount)
{
    for (size_t i = place + 1; i <= search->key_count; i += i & (0 - i)) {
        search->tree[i] += amount;
    }
}

static bool is_covered(const struct search *search, size_t place)
{
    int32_t count = 0;
    for (size_t i = place + 1; i > 0; i &= i - 1) {
        count += search->tree[i];
    }
    return count > 0;
}

/* Enters the writes from `first` to before `end` into the tree (1), or takes them out (-1). */
static void count_spans(struct search *search, size_t first, size_t end, int32_t amount)
{
    for (size_t i = first; i < end; i++) {
        add_from(search, search->spans[i].from, amount);
        add_from(search, search->spans[i].to, -amount);
    }
}

static void add_span(struct search *search, struct span span)
{
    search->spans[search->span_count++] = span;
    count_spans(search, search->span_count - 1, search->span_count, 1);
}

// NOLINTBEGIN(misc-no-recursion): the caller has bounded the depth

static void collect_keys(struct search *search, const Pb__TxnRequest *txn)
{
    for (size_t i = 0; i < txn->n_success + txn->n_failure; i++) {
        const Pb__Step *step =
            i < txn->n_success ? txn->success[i] : txn->failure[i - txn->n_success];
        if (step->kind_case == PB__STEP__KIND_REQUEST_PUT) {
            search->keys[search->key_count++] = message_view(step->request_put->key);
        } else if (step->kind_case == PB__STEP__KIND_REQUEST_TXN) {
            collect_keys(search, step->request_txn);
        }
    }
}

static bool search_txn(struct search *search, const Pb__TxnRequest *txn);

/* True if a put repeats a key. etcd's order decides that: deletions, nested txns, then puts. */
static bool search_list(struct search *search, Pb__Step *const *steps, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        if (steps[i]->kind_case == PB__STEP__KIND_REQUEST_DELETE_RANGE) {
            const Pb__DeleteRequest *deletion = steps[i]->request_delete_range;
            add_span(search, span_of(search, deletion->key, deletion->range_end));
        }
    }
    for (size_t i = 0; i < count; i++) {
        if (steps[i]->kind_case == PB__STEP__KIND_REQUEST_TXN &&
            search_txn(search, steps[i]->request_txn)) {
            return true;
        }
    }
    for (size_t i = 0; i < count; i++) {
        if (steps[i]->kind_case == PB__STEP__KIND_REQUEST_PUT) {
            size_t place = place_of(search, steps[i]->request_put->key);
            if (is_covered(search, place)) {
                return true;
            }
            add_span(search, (struct span){place, place + 1});
        }
    }
    return false;
}

/*
 * Only one of the two lists runs, so they may write the same key. Later steps conflict with both.
 */
static bool search_txn(struct search *search, const Pb__TxnRequest *txn)
{
    size_t first = search->span_count;
    if (search_list(search, txn->success, txn->n_success)) {
        return true;
    }
    size_t end = search->span_count;
    count_spans(search, first, end, -1);
    bool is_found = search_list(search, txn->failure, txn->n_failure);
    count_spans(search, first, end, 1);
    return is_found;
}

// NOLINTEND(misc-no-recursion)

bool duplicates_exist(const Pb__TxnRequest *txn, size_t write_count, struct arena *arena)
{
    struct search search = {
        .keys = arena_reserve(arena, write_count * sizeof(struct cs_view)),
        .tree = arena_alloc(arena, (write_count + 1) * sizeof(int32_t)),
        .spans = arena_reserve(arena, write_count * sizeof(struct span)),
    };
    collect_keys(&search, txn);
    qsort(search.keys, search.key_count, sizeof *search.keys, compare_keys);
    return search_txn(&search, txn);
}
