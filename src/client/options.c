/*
 * options.c - the setters of client.h. protocol/api/options.h has their ranges, and the operations
 * that accept them.
 */
#include "base/limits.h"
#include "client/request.h"

static_assert((int)CONSENS_WAIT_MAX_MS == (int)CLIENT_TIMEOUT_MAX_MS, "protocol.md");
static_assert((int)CONSENS_ONCE_BYTES_MAX == (int)LIMIT_ONCE_KEY_BYTES, "protocol.md");
static_assert((int)CONSENS_LIST_MAX == (int)LIMIT_LIST_KEYS, "protocol.md");

static void
set_number(struct consens_request *request, enum option_id id, uint64_t number)
{
    request_set_option(request, id, (struct option_value){.number = number});
}

static void
set_text(struct consens_request *request, enum option_id id, struct cs_view text)
{
    request_set_option(request, id, (struct option_value){.text = text});
}

void consens_request_set_timeout(consens_request_t *request, uint32_t timeout_ms)
{
    set_number(request, OPTION_TIMEOUT, timeout_ms);
}

void consens_request_set_wait(consens_request_t *request, uint32_t wait_ms)
{
    set_number(request, OPTION_WAIT, wait_ms);
}

/* ---- writes ---- */

void consens_request_set_condition(consens_request_t *request,
                                   enum consens_condition condition,
                                   uint64_t revision)
{
    if (!op_takes(request_op(request), TAKES_CONDITION) ||
        condition > CONSENS_IF_REVISION) {
        request_refuse(request, CONSENS_MALFORMED,
                       "only a request that changes a key has conditions");
        return;
    }
    request->base.command.condition = (enum command_condition)condition;
    request->base.command.condition_revision =
        condition == CONSENS_IF_REVISION ? revision : 0;
}

void consens_request_set_delivery(consens_request_t *request,
                                  enum consens_delivery delivery)
{
    if (!op_takes(request_op(request), TAKES_GUARD) || delivery > CONSENS_AT_MOST_ONCE) {
        request_refuse(request, CONSENS_MALFORMED,
                       "only a request that changes a key has a delivery");
        return;
    }
    request->delivery = delivery;
}

void consens_request_set_ttl(consens_request_t *request, uint64_t ttl_ms)
{
    set_number(request, OPTION_TTL, ttl_ms);
}

void consens_request_set_owner(consens_request_t *request,
                               const void *key,
                               size_t key_bytes)
{
    set_text(request, OPTION_OWNER, view_of(key, key_bytes));
}

void consens_request_set_keep(consens_request_t *request)
{
    set_number(request, OPTION_KEEP, 0);
}

void consens_request_set_prev(consens_request_t *request)
{
    set_number(request, OPTION_PREV, 0);
}

void consens_request_set_prev_item(consens_request_t *request)
{
    set_number(request, OPTION_PREV_ITEM, 0);
}

void consens_request_set_keep_value(consens_request_t *request)
{
    set_number(request, OPTION_KEEP_VALUE, 0);
}

void consens_request_set_must_exist(consens_request_t *request)
{
    set_number(request, OPTION_MUST_EXIST, 0);
}

void consens_request_set_partial(consens_request_t *request)
{
    set_number(request, OPTION_PARTIAL, 0);
}

void consens_request_set_all(consens_request_t *request)
{
    set_number(request, OPTION_ALL, 0);
}

void consens_request_set_fence(consens_request_t *request,
                               const void *key,
                               size_t key_bytes,
                               uint64_t created_revision)
{
    const struct option_value token = {.text = view_of(key, key_bytes),
                                       .number = created_revision};
    request_set_option(request, OPTION_FENCE, token);
}

void consens_request_set_once(consens_request_t *request,
                              const void *name,
                              size_t name_bytes)
{
    set_text(request, OPTION_ONCE, view_of(name, name_bytes));
}

/* ---- reads, lists and watches ---- */

void consens_request_set_consistency(consens_request_t *request,
                                     enum consens_consistency consistency)
{
    set_text(request, OPTION_CONSISTENCY,
             view_of_text(consistency == CONSENS_LOCAL ? "local" : "linearizable"));
}

void consens_request_set_min_revision(consens_request_t *request, uint64_t revision)
{
    set_number(request, OPTION_MIN_REVISION, revision);
}

void consens_request_set_unless_revision(consens_request_t *request, uint64_t revision)
{
    set_number(request, OPTION_UNLESS_REVISION, revision);
}

void consens_request_set_after(consens_request_t *request,
                               const void *key,
                               size_t key_bytes)
{
    set_text(request, OPTION_AFTER, view_of(key, key_bytes));
    if (key_bytes == 0) {
        request_refuse(request, CONSENS_MALFORMED, "after must not be empty");
    }
}

void consens_request_set_limit(consens_request_t *request, uint32_t limit)
{
    set_number(request, OPTION_LIMIT, limit);
}

void consens_request_set_delimiter(consens_request_t *request, char delimiter)
{
    set_text(request, OPTION_DELIMITER, view_of(&delimiter, 1));
}

void consens_request_set_users(consens_request_t *request)
{
    set_number(request, OPTION_USERS, 0);
}

void consens_request_set_keys_only(consens_request_t *request)
{
    set_number(request, OPTION_KEYS, 0);
}

void consens_request_set_end(consens_request_t *request,
                             const void *end,
                             size_t end_bytes)
{
    set_text(request, OPTION_END, view_of(end, end_bytes));
}

void consens_request_set_count(consens_request_t *request)
{
    set_number(request, OPTION_COUNT_KEYS, 0);
}

void consens_request_set_owned_by(consens_request_t *request,
                                  const void *key,
                                  size_t key_bytes)
{
    set_text(request, OPTION_OWNED_BY, view_of(key, key_bytes));
}

void consens_request_set_revision(consens_request_t *request, uint64_t revision)
{
    set_number(request, OPTION_REVISION, revision);
}

bool consens_request_next_page(consens_request_t *list, const struct consens_answer *page)
{
    if (!page->has_more || page->item_count == 0) {
        return false;
    }
    const struct consens_item *last = page->items[page->item_count - 1];
    consens_request_set_after(list, last->key, last->key_bytes);
    list->base.wait_ms = 0; // the rest may be empty by now
    list->base.past = (struct past){.revision = page->revision};
    if (list->base.consistency == REQUEST_LOCAL) {
        list->base.min_revision = page->revision; // the next node may lag
    }
    list->cluster = page->cluster;
    return true;
}

void consens_request_set_since(consens_request_t *request, uint64_t revision)
{
    set_number(request, OPTION_SINCE, revision);
}

void consens_request_set_exact(consens_request_t *request)
{
    set_number(request, OPTION_EXACT, 0);
}

void consens_request_set_every(consens_request_t *request)
{
    set_number(request, OPTION_EVERY, 0);
}

void consens_request_set_latest(consens_request_t *request)
{
    set_number(request, OPTION_LATEST, 0);
}
