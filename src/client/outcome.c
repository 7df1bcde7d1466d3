#include "client/outcome.h"

#include "base/check.h"
#include "base/error.h"

// The status of each public code that a node can return.
static const enum cs_status STATUSES[] = {
    [CONSENS_OK] = CS_OK,
    [CONSENS_CREATED] = CS_CREATED,
    [CONSENS_UPDATED] = CS_UPDATED,
    [CONSENS_DELETED] = CS_DELETED,
    [CONSENS_NOT_MODIFIED] = CS_NOT_MODIFIED,
    [CONSENS_NOT_FOUND] = CS_NOT_FOUND,
    [CONSENS_PRECONDITION_FAILED] = CS_PRECONDITION,
    [CONSENS_MALFORMED] = CS_MALFORMED,
    [CONSENS_TOO_LARGE] = CS_TOO_LARGE,
    [CONSENS_KEY_TOO_LONG] = CS_KEY_TOO_LONG,
    [CONSENS_OVERLOADED] = CS_OVERLOADED,
    [CONSENS_NO_QUORUM] = CS_NO_QUORUM,
    [CONSENS_NO_LEADER] = CS_NO_LEADER,
    [CONSENS_STARTING] = CS_STARTING,
    [CONSENS_STOPPING] = CS_STOPPING,
    [CONSENS_TIMED_OUT] = CS_TIMED_OUT,
    [CONSENS_DISK_FULL] = CS_DISK_FULL,
    [CONSENS_SESSION_EXPIRED] = CS_SESSION_EXPIRED,
    [CONSENS_SESSION_STALE] = CS_SESSION_STALE,
    [CONSENS_OUTCOME_UNKNOWN] = CS_UNKNOWN,
    [CONSENS_MEMORY_FULL] = CS_MEMORY_FULL,
    [CONSENS_NO_OWNER] = CS_NO_OWNER,
    [CONSENS_NO_NUMBER] = CS_NO_NUMBER,
    [CONSENS_TOO_MANY] = CS_TOO_MANY,
    [CONSENS_WRITTEN_TWICE] = CS_WRITTEN_TWICE,
    [CONSENS_OTHER_REQUEST] = CS_ONCE_DIFFERS,
    [CONSENS_OLD_RELEASE] = CS_OLD_RELEASE,
    [CONSENS_CHANGES_LOST] = CS_CHANGES_LOST,
    [CONSENS_UNAUTHORIZED] = CS_UNAUTHORIZED,
    [CONSENS_FORBIDDEN] = CS_FORBIDDEN,
    [CONSENS_FUTURE_REVISION] = CS_FUTURE_REVISION,
    [CONSENS_NO_KEY] = CS_NO_KEY,
    [CONSENS_NO_LEASE] = CS_NO_LEASE,
    [CONSENS_CHANGE_REFUSED] = CS_CHANGE_REFUSED,
    [CONSENS_NOT_UNDOABLE] = CS_NOT_UNDOABLE,
    [CONSENS_QUOTA_EXCEEDED] = CS_QUOTA_EXCEEDED,
    [CONSENS_LOCKED] = CS_LOCKED,
    [CONSENS_RESULT_LOST] = CS_RESULT_LOST,
};

enum { CODE_COUNT = sizeof STATUSES / sizeof *STATUSES };

static enum consens_code code_of(enum cs_status status)
{
    for (int code = 0; code < CODE_COUNT; code++) {
        if (STATUSES[code] == status) {
            return (enum consens_code)code;
        }
    }
    return CONSENS_OTHER;
}

const char *consens_code_word(enum consens_code code)
{
    if ((unsigned)code < CODE_COUNT) {
        return status_word(STATUSES[code]);
    }
    return code == CONSENS_UNREACHABLE    ? "unreachable"
           : code == CONSENS_CANCELLED    ? "cancelled"
           : code == CONSENS_CLOSED       ? "closed"
           : code == CONSENS_NEW_CLUSTER  ? "new_cluster"
           : code == CONSENS_TWO_CLUSTERS ? "two_clusters"
                                          : "unknown_code";
}

static enum consens_applied applied_of(enum cs_applied applied)
{
    return applied == CS_APPLIED_NO    ? CONSENS_APPLIED_NO
           : applied == CS_APPLIED_YES ? CONSENS_APPLIED_YES
                                       : CONSENS_APPLIED_UNKNOWN;
}

/* Copies the bytes and a terminating zero to *at, and advances *at. */
static const char *keep(uint8_t **at, struct cs_view view)
{
    uint8_t *start = *at;
    store_view(start, view);
    start[view.bytes] = 0;
    *at = start + view.bytes + 1;
    return (const char *)start;
}

static const char *keep_if_any(uint8_t **at, struct cs_view view)
{
    return view.bytes > 0 ? keep(at, view) : nullptr;
}

/* ---- items of a list or an event, results of a txn ---- */

static_assert((int)CONSENS_WENT_WITH_OWNER == (int)REASON_OWNER_DELETED, "same numbers");

/* An outcome's buffer begins with the arrays, whose sizes keep them aligned. The texts follow. */
struct space {
    uint8_t *arrays;
    uint8_t *texts;
};

/* An array of pointers, followed by the elements that they point to. */
static size_t array_bytes(uint32_t count, size_t element_bytes)
{
    return count * (sizeof(void *) + element_bytes);
}

/* Returns the pointers, or NULL if there are none. */
static void **take_array(struct space *space, uint32_t count, size_t element_bytes)
{
    void **pointers = (void **)(void *)space->arrays;
    uint8_t *elements = space->arrays + count * sizeof *pointers;
    for (uint32_t i = 0; i < count; i++) {
        pointers[i] = elements + i * element_bytes;
    }
    space->arrays += array_bytes(count, element_bytes);
    return count > 0 ? pointers : nullptr;
}

/* Adds the size of their arrays to *bytes. False: there are not `count` valid items. */
static bool measure_items(struct cs_view rest, uint32_t count, size_t *bytes)
{
    struct response_item item;
    struct response_item previous;
    for (uint32_t i = 0; i < count; i++) {
        if (!response_item_take(&rest, &item)) {
            return false;
        }
        bool has_previous = item.previous.bytes > 0;
        if (has_previous && !response_item_take(&item.previous, &previous)) {
            return false;
        }
        *bytes += array_bytes(has_previous ? 2 : 1, sizeof(struct consens_item));
    }
    return true;
}

/* The items of a list or an event, or the previous items of a write. */
static struct key_result items_of(const struct response *response)
{
    return response->list_count == 0
               ? response->result
               : (struct key_result){.items = response->result.value,
                                     .item_count = response->list_count};
}

static bool measure(const struct response *response, size_t *out_bytes)
{
    struct cs_view rest = response->results;
    struct key_result result = items_of(response);
    *out_bytes = 0;
    bool is_valid = measure_items(result.items, result.item_count, out_bytes);
    for (uint32_t i = 0; i < response->result_count && is_valid; i++) {
        *out_bytes += array_bytes(1, sizeof(struct consens_result));
        is_valid = key_result_take(&rest, &result) &&
                   measure_items(result.items, result.item_count, out_bytes);
    }
    return is_valid;
}

bool outcome_can_decode(const struct response *response)
{
    size_t bytes = 0;
    return measure(response, &bytes);
}

static struct consens_item keep_item(uint8_t **at, const struct response_item *item)
{
    return (struct consens_item){
        .key = keep(at, item->key),
        .key_bytes = item->key.bytes,
        .value = item->has_value ? keep(at, item->value) : nullptr,
        .value_bytes = item->value.bytes,
        .is_folder = item->is_prefix,
        .reason = (enum consens_reason)item->reason,
        .item_revision = item->modified_revision,
        .created_revision = item->created_revision,
        .version = item->version,
        .ttl_ms = item->ttl_ms,
        .owner = keep_if_any(at, item->owner),
        .owner_bytes = item->owner.bytes,
        .lease = item->lease,
        .user = keep_if_any(at, item->user),
    };
}

static const struct consens_item *const *
keep_items(struct space *space, struct cs_view rest, uint32_t count)
{
    void **items = take_array(space, count, sizeof(struct consens_item));
    struct response_item item;
    struct response_item previous;
    for (uint32_t i = 0; i < count && response_item_take(&rest, &item); i++) {
        struct consens_item *kept = items[i];
        *kept = keep_item(&space->texts, &item);
        if (item.previous.bytes > 0 && response_item_take(&item.previous, &previous)) {
            struct consens_item *before = *take_array(space, 1, sizeof *before);
            *before = keep_item(&space->texts, &previous);
            kept->previous = before;
        }
    }
    return (void *)items;
}

static const struct consens_result *const *
keep_results(struct space *space, struct cs_view rest, uint32_t count)
{
    void **results = take_array(space, count, sizeof(struct consens_result));
    struct key_result result;
    for (uint32_t i = 0; i < count && key_result_take(&rest, &result); i++) {
        struct consens_result *kept = results[i];
        *kept = (struct consens_result){
            .code = code_of(result.status),
            .item_revision = result.item_revision,
            .created_revision = result.created_revision,
            .version = result.version,
            .value = result.has_value ? keep(&space->texts, result.value) : nullptr,
            .value_bytes = result.value.bytes,
            .ttl_ms = result.ttl_ms,
            .ttl_left_ms = result.ttl_left_ms,
            .owner_bytes = result.owner.bytes,
            .item_count = result.item_count,
            .has_more = result.has_more_items && !key_result_is_dropped(&result),
            .is_dropped = key_result_is_dropped(&result),
            .has_count = result.has_count,
            .count = result.count,
        };
        kept->owner = keep_if_any(&space->texts, result.owner);
        kept->items = keep_items(space, result.items, result.item_count);
    }
    return (void *)results;
}

static const char *default_detail_of(enum cs_status status)
{
    return status < CS_STATUS_COUNT
               ? status_text(status)
               : "the node responded with a code that this release of libconsens does "
                 "not know";
}

/* Without the fields that point to texts and arrays. */
static struct consens_answer answer_of(const struct response *response)
{
    const struct key_result *result = &response->result;
    return (struct consens_answer){
        .code = code_of(result->status),
        .applied = applied_of(response->applied),
        .is_retryable = response->is_retryable,
        .is_replay = response->is_replay,
        .is_gone = response->is_gone,
        .revision = response->revision,
        .item_revision = result->item_revision,
        .created_revision = result->created_revision,
        .version = result->version,
        .value_bytes = response->list_count > 0 ? 0 : result->value.bytes,
        .limit = response->limit,
        .actual = response->actual,
        .lag_ms = response->lag_ms,
        .item_count = items_of(response).item_count,
        .has_more = response->has_more,
        .result_count = response->result_count,
        .ttl_ms = result->ttl_ms,
        .ttl_left_ms = result->ttl_left_ms,
        .owner_bytes = result->owner.bytes,
        .is_dropped = key_result_is_dropped(result),
        .has_count = result->has_count,
        .count = result->count,
        .current_revision = response->current_revision,
        .time_s = response->time_s,
        .oldest_revision = response->oldest_revision,
        .lease = result->lease,
    };
}

void outcome_init_from_reply(struct outcome *outcome,
                             const struct response *response,
                             const char *endpoint,
                             void *storage,
                             size_t storage_bytes)
{
    // In packed items and results, each text has a header that makes up for its terminator.
    enum { TERMINATORS = 9 };
    const struct key_result *result = &response->result;
    struct consens_answer *answer = &outcome->answer;
    *answer = answer_of(response);
    outcome->bytes = (struct cs_buffer){};
    struct cs_view detail = response->detail;
    struct cs_view name = view_of_text(endpoint);
    size_t text_bytes = response->word.bytes + detail.bytes + response->leader.bytes +
                        response->durability.bytes + response->branch.bytes +
                        result->value.bytes + result->owner.bytes + result->user.bytes +
                        name.bytes + result->items.bytes + response->results.bytes +
                        TERMINATORS;
    size_t arrays_bytes = 0;
    CHECK(measure(response, &arrays_bytes));
    size_t bytes = arrays_bytes + text_bytes;
    uint8_t *start =
        bytes <= storage_bytes ? storage : buffer_extend(&outcome->bytes, bytes);
    struct space space = {.arrays = start, .texts = start + arrays_bytes};
    uint8_t **at = &space.texts;
    answer->items = keep_items(&space, items_of(response).items, answer->item_count);
    answer->results = keep_results(&space, response->results, response->result_count);
    answer->word = keep(at, response->word);
    answer->detail =
        detail.bytes > 0 ? keep(at, detail) : default_detail_of(result->status);
    answer->leader = keep_if_any(at, response->leader);
    answer->durability = keep_if_any(at, response->durability);
    answer->branch = keep_if_any(at, response->branch);
    answer->value = result->has_value && response->list_count == 0
                        ? keep(at, result->value)
                        : nullptr;
    answer->owner = keep_if_any(at, result->owner);
    answer->user = keep_if_any(at, result->user);
    answer->endpoint = keep_if_any(at, name);
}

struct outcome outcome_from_reply(const struct response *response, const char *endpoint)
{
    struct outcome outcome;
    outcome_init_from_reply(&outcome, response, endpoint, nullptr, 0);
    return outcome;
}

struct outcome outcome_of(enum consens_code code,
                          enum consens_applied applied,
                          const char *detail,
                          const char *endpoint)
{
    struct outcome outcome = {
        .answer = {.code = code,
                   .applied = applied,
                   .word = consens_code_word(code),
                   .is_retryable =
                       code == CONSENS_OVERLOADED || code == CONSENS_UNREACHABLE ||
                       code == CONSENS_STARTING || code == CONSENS_OUTCOME_UNKNOWN},
    };
    struct cs_view message = view_of_text(detail);
    struct cs_view name = view_of_text(endpoint);
    uint8_t *at = buffer_extend(&outcome.bytes, message.bytes + name.bytes + 2);
    CHECK(at != nullptr);
    outcome.answer.detail = keep(&at, message);
    outcome.answer.endpoint = keep_if_any(&at, name);
    return outcome;
}

struct outcome outcome_without_session(const struct consens_answer *refusal,
                                       const char *what)
{
    struct error detail = {};
    bool is_no = refusal->applied == CONSENS_APPLIED_NO;
    (void)error_set(&detail, "%s: %s", what,
                    is_no ? refusal->detail : "the outcome of opening it is unknown");
    struct outcome outcome =
        outcome_of(is_no ? refusal->code : CONSENS_UNREACHABLE, CONSENS_APPLIED_NO,
                   detail.text, refusal->endpoint);
    outcome.answer.is_retryable = refusal->is_retryable;
    return outcome;
}

bool outcome_is_set(const struct outcome *outcome)
{
    return outcome->answer.word != nullptr;
}

void outcome_move(struct outcome *to, struct outcome *from)
{
    outcome_fini(to);
    *to = *from;
    *from = (struct outcome){};
}

void outcome_fini(struct outcome *outcome)
{
    buffer_fini(&outcome->bytes);
    *outcome = (struct outcome){};
}
