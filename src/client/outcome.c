#include "client/outcome.h"

#include "base/error.h"

#include <stdlib.h>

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
    return code == CONSENS_UNREACHABLE ? "unreachable"
           : code == CONSENS_CANCELLED ? "cancelled"
           : code == CONSENS_CLOSED    ? "closed"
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
    if (view.bytes > 0) {
        memcpy(start, view.data, view.bytes);
    }
    start[view.bytes] = 0;
    *at = start + view.bytes + 1;
    return (const char *)start;
}

static const char *keep_if_any(uint8_t **at, struct cs_view view)
{
    return view.bytes > 0 ? keep(at, view) : NULL;
}

/* ---- items of a list or an event, results of a txn ---- */

_Static_assert((int)CONSENS_WENT_WITH_OWNER == (int)REASON_OWNER_DELETED, "same numbers");

enum { TEXTS_OF_ITEM = 3 }; // each is zero-terminated

/* An array of pointers, followed by the elements that they point to. */
static size_t array_bytes(uint32_t count, size_t element_bytes)
{
    return count * (sizeof(void *) + element_bytes);
}

static size_t arrays_bytes(const struct response *response)
{
    return array_bytes(response->list_count,
                       sizeof(struct consens_item) + TEXTS_OF_ITEM) +
           array_bytes(response->result_count, sizeof(struct consens_result) + 1) +
           response->results.bytes;
}

/* Allocates an array at *at. It is aligned, as the arrays come first and have aligned sizes. */
static void *take_array(uint8_t **at, uint32_t count, size_t element_bytes)
{
    void **pointers = (void **)(void *)*at;
    uint8_t *elements = *at + count * sizeof *pointers;
    for (uint32_t i = 0; i < count; i++) {
        pointers[i] = elements + i * element_bytes;
    }
    *at += array_bytes(count, element_bytes);
    return elements;
}

static void keep_items(uint8_t **at, struct cs_view rest, struct consens_item *out)
{
    struct response_item item;
    for (; response_item_take(&rest, &item); out++) {
        *out = (struct consens_item){
            .key = keep(at, item.key),
            .key_bytes = item.key.bytes,
            .value = item.has_value ? keep(at, item.value) : NULL,
            .value_bytes = item.value.bytes,
            .is_folder = item.is_prefix,
            .reason = (enum consens_reason)item.reason,
            .item_revision = item.modified_revision,
            .created_revision = item.created_revision,
            .version = item.version,
            .ttl_ms = item.ttl_ms,
            .owner = keep_if_any(at, item.owner),
            .owner_bytes = item.owner.bytes,
        };
    }
}

static void keep_results(uint8_t **at, struct cs_view rest, struct consens_result *out)
{
    struct key_result result;
    for (; key_result_take(&rest, &result); out++) {
        *out = (struct consens_result){
            .code = code_of(result.status),
            .item_revision = result.item_revision,
            .created_revision = result.created_revision,
            .version = result.version,
            .value = result.has_value ? keep(at, result.value) : NULL,
            .value_bytes = result.value.bytes,
        };
    }
}

bool outcome_can_decode(const struct response *response)
{
    struct response_item item;
    struct key_result result;
    uint32_t item_count = 0;
    uint32_t result_count = 0;
    for (struct cs_view rest = response->result.value;
         response->list_count > 0 && response_item_take(&rest, &item);) {
        item_count++;
    }
    for (struct cs_view rest = response->results; key_result_take(&rest, &result);) {
        result_count++;
    }
    return item_count == response->list_count && result_count == response->result_count;
}

struct outcome outcome_from_reply(const struct response *response, const char *endpoint)
{
    bool has_items = response->list_count > 0;
    // Earlier releases give a refused write the fencing token of the lock's holder.
    bool is_refused = response->result.status == CS_PRECONDITION;
    struct outcome outcome = {
        .answer = {.code = code_of(response->result.status),
                   .applied = applied_of(response->applied),
                   .is_retryable = response->is_retryable,
                   .is_replay = response->is_replay,
                   .revision = response->revision,
                   .item_revision = response->result.item_revision,
                   .created_revision = is_refused ? 0 : response->result.created_revision,
                   .version = response->result.version,
                   .value_bytes = has_items ? 0 : response->result.value.bytes,
                   .limit = response->limit,
                   .actual = response->actual,
                   .lag_ms = response->lag_ms,
                   .item_count = response->list_count,
                   .has_more = response->has_more,
                   .result_count = response->result_count},
    };
    struct consens_answer *answer = &outcome.answer;
    struct cs_view detail = response->detail;
    if (detail.bytes == 0) {
        detail = response->result.status < CS_STATUS_COUNT
                     ? view_of_text(status_text(response->result.status))
                     : view_of_text("the node responded with a code that this release of "
                                    "libconsens does not know");
    }
    struct cs_view name = view_of_text(endpoint);
    size_t text_bytes = response->word.bytes + detail.bytes + response->leader.bytes +
                        response->durability.bytes + response->branch.bytes +
                        response->result.value.bytes + name.bytes + 7;
    uint8_t *at = buffer_extend(&outcome.bytes, text_bytes + arrays_bytes(response));
    answer->items = has_items ? (void *)at : NULL;
    struct consens_item *items =
        take_array(&at, response->list_count, sizeof(struct consens_item));
    answer->results = response->result_count > 0 ? (void *)at : NULL;
    struct consens_result *results =
        take_array(&at, response->result_count, sizeof(struct consens_result));
    if (has_items) {
        keep_items(&at, response->result.value, items);
    }
    keep_results(&at, response->results, results);
    answer->word = keep(&at, response->word);
    answer->detail = keep(&at, detail);
    answer->leader = keep_if_any(&at, response->leader);
    answer->durability = keep_if_any(&at, response->durability);
    answer->branch = keep_if_any(&at, response->branch);
    answer->value = response->result.has_value && !has_items
                        ? keep(&at, response->result.value)
                        : NULL;
    answer->endpoint = keep_if_any(&at, name);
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
                   .is_retryable = code == CONSENS_OVERLOADED ||
                                   code == CONSENS_UNREACHABLE ||
                                   code == CONSENS_OUTCOME_UNKNOWN},
    };
    struct cs_view message = view_of_text(detail);
    struct cs_view name = view_of_text(endpoint);
    uint8_t *at = buffer_extend(&outcome.bytes, message.bytes + name.bytes + 2);
    outcome.answer.detail = keep(&at, message);
    outcome.answer.endpoint = keep_if_any(&at, name);
    return outcome;
}

struct outcome outcome_without_session(const struct consens_answer *refusal,
                                       const char *what)
{
    struct error detail = {0};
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
    return outcome->answer.word != NULL;
}

void outcome_move(struct outcome *to, struct outcome *from)
{
    outcome_fini(to);
    *to = *from;
    *from = (struct outcome){0};
}

void outcome_fini(struct outcome *outcome)
{
    buffer_fini(&outcome->bytes);
    *outcome = (struct outcome){0};
}
