/*
 * range_response.c - the engine lists keys only in key order, so etcd's filters, sort orders and
 * limit are applied here, page by page. A response of several pages is deferred: its pairs are only
 * measured (`late_count`, `late_bytes`), and range_sender.c reads them again.
 */
#include "etcd/api/range_response.h"

#include "base/alloc.h"
#include "base/extremes.h"
#include "protocol/wire/client_response.h"

#include <stdlib.h>

#define ALL_KEYS UINT64_MAX

enum {
    KEPT_VALUE_BYTES_MAX = 128, // in a row; fetching such a value again would cost more
    SPARE_BYTES_MAX = 1024,     // of the buffer of rows, between two pages
    SORT_BYTES = 2 * sizeof(void *), // that glibc's qsort() allocates for each row
};

struct row {
    Pb__KeyValue pair;
    const Pb__RangeRequest *request; // qsort() passes no context
};

static struct row *rows_of(const struct range_response *range)
{
    return (void *)range->rows.data;
}

size_t range_response_row_count(const struct range_response *range)
{
    return range->rows.bytes / sizeof(struct row);
}

static bool is_in_key_order(const Pb__RangeRequest *request)
{
    return request->sort_target == PB__RANGE_REQUEST__TARGET__KEY &&
           request->sort_order != PB__RANGE_REQUEST__ORDER__DESCEND;
}

static bool sorts_values(const Pb__RangeRequest *request)
{
    return request->sort_target == PB__RANGE_REQUEST__TARGET__VALUE;
}

static uint64_t limit_of(const Pb__RangeRequest *request)
{
    return request->limit > 0 ? (uint64_t)request->limit : ALL_KEYS;
}

static bool has_filter(const Pb__RangeRequest *request)
{
    return request->min_mod_revision != 0 || request->max_mod_revision != 0 ||
           request->min_create_revision != 0 || request->max_create_revision != 0;
}

/* The number of keys to read. With a filter or another order, any key may belong to the result. */
static uint64_t count_wanted(const Pb__RangeRequest *request)
{
    if (request->count_only) {
        return 0;
    }
    if (has_filter(request) || request->limit <= 0) {
        return ALL_KEYS;
    }
    if (is_in_key_order(request)) {
        return limit_of(request);
    }
    // Given a target but no order, etcd sorts only the first keys.
    return request->sort_order == PB__RANGE_REQUEST__ORDER__NONE ? limit_of(request) + 1
                                                                 : ALL_KEYS;
}

void range_response_init(struct range_response *range,
                         const Pb__RangeRequest *request,
                         struct arena *arena)
{
    *range = (struct range_response){
        .request = request,
        .keys = keys_range_of(request->key, request->range_end, arena),
        .wanted_count = count_wanted(request),
    };
}

void range_response_fini(struct range_response *range)
{
    buffer_fini(&range->rows);
    arena_fini(&range->owned);
}

/* The native read of the next keys. If not all keys are read, the first page also counts them. */
struct operation range_response_operation(const struct range_response *range)
{
    const Pb__RangeRequest *request = range->request;
    if (range->keys.end.bytes == 0) {
        return (struct operation){.number = OP_GET, .key = range->keys.key};
    }
    uint64_t left = range->wanted_count - range->visited_count;
    return (struct operation){
        .number = OP_LIST,
        .key = range->keys.key,
        .end = range->keys.end,
        .listing = {
            .limit = left == 0                 ? 1
                     : left <= LIMIT_LIST_KEYS ? left
                                               : 0,
            .keys_only =
                request->count_only || (request->keys_only && !sorts_values(request)),
            .counts = range->wanted_count != ALL_KEYS && range->visited_count == 0,
        }};
}

/* If not 0, the request wants only so many of the last keys, which spares a read of all others. */
uint64_t range_response_last_count(const struct range_response *range)
{
    const Pb__RangeRequest *request = range->request;
    bool is_last = request->sort_target == PB__RANGE_REQUEST__TARGET__KEY &&
                   request->sort_order == PB__RANGE_REQUEST__ORDER__DESCEND &&
                   request->revision <= 0 && range->keys.end.bytes > 0 &&
                   !has_filter(request) && !request->count_only;
    return is_last && limit_of(request) <= LIMIT_LIST_KEYS ? limit_of(request) : 0;
}

static bool is_within(int64_t revision, int64_t min, int64_t max)
{
    return (min == 0 || revision >= min) && (max == 0 || revision <= max);
}

static void visit(struct range_response *range, Pb__KeyValue pair)
{
    const Pb__RangeRequest *request = range->request;
    if (range->visited_count++ < range->wanted_count &&
        is_within(pair.mod_revision, request->min_mod_revision,
                  request->max_mod_revision) &&
        is_within(pair.create_revision, request->min_create_revision,
                  request->max_create_revision)) {
        if (request->keys_only && !sorts_values(request)) {
            pair.value.len = 0;
        }
        const struct row row = {pair, request};
        range->matched_count++;
        buffer_append(&range->rows, &row, sizeof row);
    }
}

void range_response_add(struct range_response *range,
                        const struct key_result *result,
                        struct cs_view *out_last_key)
{
    struct response_item item;
    *out_last_key = view_of(nullptr, 0);
    if (range->keys.end.bytes == 0) {
        if (result->status == CS_OK) {
            visit(range, keys_pair_of_result(range->keys.key, result));
        }
        return;
    }
    range->count = result->has_count ? result->count : range->count;
    for (struct cs_view rest = result->items; response_item_take(&rest, &item);) {
        Pb__KeyValue pair = keys_pair_of_item(&item);
        pair.value.len += (size_t)item.omitted_bytes;
        visit(range, pair);
        *out_last_key = item.key;
    }
}

bool range_response_is_complete(const struct range_response *range)
{
    return range->visited_count >= range->wanted_count;
}

void range_response_defer(struct range_response *range, enum chunked_pack_format format)
{
    range->is_deferred = true;
    range->format = format;
}

/* The first pass needs only the sizes of values, unless it sorts by them. */
bool range_response_omits_values(const struct range_response *range)
{
    return range->is_deferred && !sorts_values(range->request);
}

static int compare_signed(int64_t left, int64_t right)
{
    return (left > right) - (left < right);
}

static int
compare_targets(const Pb__KeyValue *left, const Pb__KeyValue *right, int target)
{
    switch (target) {
    case PB__RANGE_REQUEST__TARGET__VERSION:
        return compare_signed(left->version, right->version);
    case PB__RANGE_REQUEST__TARGET__CREATE:
        return compare_signed(left->create_revision, right->create_revision);
    case PB__RANGE_REQUEST__TARGET__MOD:
        return compare_signed(left->mod_revision, right->mod_revision);
    case PB__RANGE_REQUEST__TARGET__VALUE:
        return view_compare(message_view(left->value), message_view(right->value));
    default:
        return view_compare(message_view(left->key), message_view(right->key));
    }
}

/* Ties stay in key order, in either direction. */
static int compare_rows(const void *left_row, const void *right_row)
{
    const struct row *left = left_row;
    const struct row *right = right_row;
    int target = (int)left->request->sort_target;
    int order = left->request->sort_order == PB__RANGE_REQUEST__ORDER__DESCEND
                    ? compare_targets(&right->pair, &left->pair, target)
                    : compare_targets(&left->pair, &right->pair, target);
    return order != 0 ? order
                      : view_compare(message_view(left->pair.key),
                                     message_view(right->pair.key));
}

static void sort_and_cut(struct range_response *range)
{
    size_t count = range_response_row_count(range);
    struct row *rows = rows_of(range);
    if (limit_of(range->request) == 1) { // each contender for a mutex asks this
        for (size_t i = 1; i < count; i++) {
            if (compare_rows(&rows[i], rows) < 0) {
                rows[0] = rows[i];
            }
        }
    } else if (count > 1 && !is_in_key_order(range->request)) {
        qsort(range->rows.data, count, sizeof(struct row), compare_rows);
    }
    if (count > limit_of(range->request)) {
        range->rows.bytes = (size_t)limit_of(range->request) * sizeof(struct row);
    }
}

/*
 * Frees the buffer's spare capacity. The buffer has held a whole page, and a txn keeps one for each
 * of its ranges.
 */
static void shrink_rows(struct range_response *range)
{
    struct cs_buffer *rows = &range->rows;
    if (rows->bytes > 0 && rows->capacity_bytes - rows->bytes > SPARE_BYTES_MAX) {
        uint8_t *data = alloc_resize(rows->data, rows->bytes);
        rows->data = data;
        rows->capacity_bytes = rows->bytes;
    }
}

/* Sums the encoded size of the pairs, because a message's length is sent before them. */
static void measure_rows(struct range_response *range)
{
    size_t count = range_response_row_count(range);
    for (size_t i = 0; i < count && range->late_count < limit_of(range->request); i++) {
        range->late_count++;
        range->late_bytes +=
            chunked_pack_pair_bytes(range->format, range_response_pair(range, i));
    }
}

/* Copies new rows out of the engine's page. A deferred response drops large values for now. */
static void own_rows(struct range_response *range)
{
    bool omits_values = range_response_omits_values(range);
    for (; range->owned_count < range_response_row_count(range); range->owned_count++) {
        Pb__KeyValue *pair = range_response_pair(range, range->owned_count);
        pair->key.data = arena_copy(&range->owned, message_view(pair->key));
        bool is_omitted = pair->value.len == 0 || pair->value.data == nullptr ||
                          (omits_values && pair->value.len > KEPT_VALUE_BYTES_MAX);
        pair->value.data =
            is_omitted ? nullptr : arena_copy(&range->owned, message_view(pair->value));
    }
}

/*
 * Runs before a page is freed, and copies the rows that are still needed. Cutting them at twice the
 * limit bounds the memory without a sort for each page.
 */
void range_response_keep(struct range_response *range)
{
    struct arena outdated = {};
    if (range->is_deferred && !range_response_is_sorted(range)) {
        measure_rows(range);
        range_response_clear(range);
    }
    if (range_response_row_count(range) / 2 >= limit_of(range->request)) {
        sort_and_cut(range);
        outdated = range->owned;
        range->owned = (struct arena){};
        range->owned_count = 0;
    }
    own_rows(range);
    arena_fini(&outdated);
    shrink_rows(range);
}

uint64_t range_response_bytes(const struct range_response *range)
{
    return range->rows.capacity_bytes + range->owned.bytes;
}

/* Estimates the temporary memory of a sort and a cut, so that the caller can reserve it. */
uint64_t range_response_scratch_bytes(const struct range_response *range)
{
    uint64_t count = range_response_row_count(range);
    uint64_t limit = limit_of(range->request);
    // A cut copies the rows that remain. Their mean size stands for that of each.
    uint64_t copied_bytes = count > limit ? range->owned.bytes / count * limit : 0;
    return copied_bytes + (range_response_is_sorted(range) ? count * SORT_BYTES : 0);
}

void range_response_finish(struct range_response *range,
                           struct arena *arena,
                           Pb__RangeResponse *out)
{
    const Pb__RangeRequest *request = range->request;
    uint64_t count = larger(range->count, range->visited_count);
    uint64_t matched_count = has_filter(request) ? range->matched_count : count;
    if (range->is_deferred) {
        range_response_keep(range);
    }
    sort_and_cut(range);
    shrink_rows(range);
    size_t row_count = range_response_row_count(range);
    for (size_t i = 0; request->keys_only && i < row_count; i++) {
        range_response_pair(range, i)->value.len = 0;
    }
    range->response = out;
    out->count = (int64_t)count;
    out->more = !request->count_only && matched_count > limit_of(request);
    if (range->is_deferred) {
        measure_rows(range);
        return;
    }
    out->n_kvs = row_count;
    out->kvs = arena_reserve(arena, out->n_kvs * sizeof(Pb__KeyValue *));
    for (size_t i = 0; i < out->n_kvs; i++) {
        out->kvs[i] = range_response_pair(range, i);
    }
}

/* True if the order is not the engine's, so the rows must be kept for the second pass. */
bool range_response_is_sorted(const struct range_response *range)
{
    return !is_in_key_order(range->request);
}

/* Prepares the second pass, which reads the same keys with their values. */
void range_response_rewind(struct range_response *range)
{
    range->visited_count = 0;
}

Pb__KeyValue *range_response_pair(const struct range_response *range, size_t index)
{
    return &rows_of(range)[index].pair;
}

void range_response_clear(struct range_response *range)
{
    range_response_fini(range);
    range->owned_count = 0;
}
