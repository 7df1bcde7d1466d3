#include "engine/service/pending/waiters.h"

#include "base/alloc.h"
#include "protocol/wire/command.h"

#include "base/check.h"
#include "base/extremes.h"
#include "base/limits/memory.h"

#include <stdlib.h>

enum {
    TIMEOUT_MAX_MS = 3600 * 1000, // of one request
    KEPT_KEY_BYTES_MAX = 256,     // a larger buffer is freed when its request ends
};

static struct waiter **chain_of(const struct waiters *waiters, uint64_t id)
{
    return &waiters->chains[id & waiters->mask];
}

void waiters_init(struct waiters *waiters, uint32_t capacity, uint64_t held_bytes_max)
{
    CHECK(capacity > 0);
    *waiters = (struct waiters){.capacity = capacity,
                                .held_bytes_max = held_bytes_max,
                                .mask = 1};
    while (waiters->mask < capacity) {
        waiters->mask *= 2;
    }
    // calloc() maps large blocks from the kernel, which cost nothing until they are used.
    waiters->chains = alloc_zeroed(waiters->mask, sizeof(struct waiter *));
    waiters->memory = alloc_zeroed((size_t)capacity + 1, sizeof *waiters->table);
    size_t gap_bytes = -(uintptr_t)waiters->memory % CACHE_LINE_BYTES;
    waiters->table = (void *)((uint8_t *)waiters->memory + gap_bytes);
    waiters->mask--;
    TAILQ_INIT(&waiters->in_order);
    waiters->deadline_nodes = alloc_zeroed(capacity, sizeof(struct number_node));
    waiters->revision_nodes = alloc_zeroed(capacity, sizeof(struct number_node));
    waiters->holders = alloc_zeroed(capacity, sizeof *waiters->holders);
}

static void return_share(struct waiters *waiters, struct waiter *waiter)
{
    if (waiter->place_count > 0) {
        fair_table_remove(&waiters->places, waiters->holders[waiter - waiters->table],
                          waiter->place_count);
        waiter->place_count = 0;
    }
}

void waiters_fini(struct waiters *waiters)
{
    memory_count(MEMORY_TRANSFERS, &waiters->counted_bytes, 0);
    for (uint32_t i = 0; i < waiters->used; i++) {
        buffer_fini(&waiters->table[i].key);
        return_share(waiters, &waiters->table[i]);
    }
    free(waiters->holders);
    free(waiters->deadline_nodes);
    free(waiters->revision_nodes);
    free(waiters->chains);
    free(waiters->memory);
    *waiters = (struct waiters){};
}

static struct waiter *take_free(struct waiters *waiters)
{
    struct waiter *waiter = waiters->free_first;
    if (waiter != nullptr) {
        waiters->free_first = waiter->next;
        prefetch(waiter->next, offsetof(struct waiter, key));
        return waiter;
    }
    CHECK(waiters->used < waiters->capacity);
    return &waiters->table[waiters->used++];
}

static void add_deadline(struct waiters *waiters, struct waiter *waiter, uint64_t at_ms)
{
    const struct waiter *last = TAILQ_LAST(&waiters->in_order, waiter_order);
    waiter->deadline_ms = at_ms;
    // One long wait at the end of the list would send all later requests to the tree.
    waiter->is_in_order =
        waiter->state != WAITER_HELD && (last == nullptr || last->deadline_ms <= at_ms);
    if (waiter->is_in_order) {
        TAILQ_INSERT_TAIL(&waiters->in_order, waiter, by_deadline);
    } else {
        number_tree_add(&waiters->deadlines,
                        &waiters->deadline_nodes[waiter - waiters->table], at_ms);
    }
}

static void remove_deadline(struct waiters *waiters, struct waiter *waiter)
{
    if (waiter->is_in_order) {
        TAILQ_REMOVE(&waiters->in_order, waiter, by_deadline);
    } else {
        number_tree_remove(&waiters->deadlines,
                           &waiters->deadline_nodes[waiter - waiters->table]);
    }
}

static uint64_t total_bytes(const struct waiters *waiters)
{
    return waiters->held_bytes + (uint64_t)waiters->count * sizeof(struct waiter);
}

void waiters_count_memory(struct waiters *waiters)
{
    memory_count(MEMORY_TRANSFERS, &waiters->counted_bytes, total_bytes(waiters));
}

struct waiter *waiters_add(struct waiters *waiters,
                           uint64_t client,
                           const struct request *request,
                           uint64_t now_ms)
{
    uint32_t operation = request->command.op.number;
    uint64_t held_bytes =
        command_bytes_max(&request->command) + request->undoing.state.bytes;
    if (waiters->count == waiters->capacity ||
        waiters->held_bytes + held_bytes > waiters->held_bytes_max ||
        !memory_allows_request(&waiters->counted_bytes, total_bytes(waiters),
                               held_bytes)) {
        return nullptr;
    }
    uint64_t timeout_ms = request->timeout_ms;
    timeout_ms = timeout_ms < TIMEOUT_MAX_MS ? timeout_ms : TIMEOUT_MAX_MS;
    struct waiter *waiter = take_free(waiters);
    waiter->id = ++waiters->last_id;
    waiter->client = client;
    waiter->ticket = request->ticket;
    waiter->operation = operation;
    waiter->held_bytes = (uint32_t)held_bytes;
    waiter->is_cancellable =
        request_needs_client(request) || request_may_be_dropped(request);
    // A transaction may be served as a read.
    waiter->is_plain_write =
        op_is_write(operation) && operation != OP_TXN && !waiter->is_cancellable;
    if (!waiter->is_plain_write) {
        waiter->timeout_ms = timeout_ms;
        waiter->min_revision = request->min_revision;
        waiter->connection = request->connection;
        waiter->lane = (request->connection + request->caller.source) % WAITER_LANES;
    }
    if (waiter->is_cancellable) {
        waiter->needs_client = request_needs_client(request);
        waiter->wait_until_ms = request->wait_ms == 0 ? 0 : now_ms + request->wait_ms;
        waiter->descriptor = request->descriptor;
        waiter->has_unless_revision = request->has_unless_revision;
        waiter->unless_revision = request->unless_revision;
    }
    waiters->held_bytes += held_bytes;
    waiters->count++;
    struct waiter **chain = chain_of(waiters, waiter->id);
    waiter->next = *chain;
    *chain = waiter;
    add_deadline(waiters, waiter, now_ms + timeout_ms);
    return waiter;
}

/* A team's long polls count apart, or they could keep it from releasing the awaited lock. */
bool waiters_take_share(struct waiters *waiters, struct waiter *waiter, uint64_t team)
{
    const bool is_long_poll = waiter->is_cancellable && waiter->wait_until_ms != 0;
    const uint64_t holder = team << 1 | is_long_poll;
    if (!fair_table_admits(&waiters->places, holder, waiters->capacity)) {
        return false;
    }
    waiter->place_count = (uint16_t)smaller(
        1 + waiter->held_bytes / waiters_place_bytes(waiters), UINT16_MAX);
    waiters->holders[waiter - waiters->table] = holder;
    fair_table_add(&waiters->places, holder, waiter->place_count);
    return true;
}

void waiters_set_deadline(struct waiters *waiters, struct waiter *waiter, uint64_t at_ms)
{
    remove_deadline(waiters, waiter);
    add_deadline(waiters, waiter, at_ms);
}

struct waiter *waiters_find(const struct waiters *waiters, uint64_t id)
{
    struct waiter *waiter = *chain_of(waiters, id);
    while (waiter != nullptr && waiter->id != id) {
        waiter = waiter->next;
    }
    return waiter;
}

/* Releases and clears the parts that a plain write does not use. */
static void clear_rest(struct waiters *waiters, struct waiter *waiter)
{
    const size_t from = offsetof(struct waiter, key) + sizeof waiter->key;
    size_t end = waiter->is_cancellable ? sizeof *waiter : offsetof(struct waiter, entry);
    number_tree_remove(&waiters->revisions,
                       &waiters->revision_nodes[waiter - waiters->table]);
    waiter->key.bytes = 0;
    if (waiter->key.capacity_bytes > KEPT_KEY_BYTES_MAX) {
        buffer_fini(&waiter->key);
    }
    page_scan_destroy(&waiter->scan);
    buffer_fini(&waiter->page);
    memset((uint8_t *)waiter + from, 0, end - from);
}

void waiters_remove(struct waiters *waiters, struct waiter *waiter)
{
    CHECK(waiter->item == nullptr);
    CHECK(waiter->list == nullptr);
    remove_deadline(waiters, waiter);
    struct waiter **at = chain_of(waiters, waiter->id);
    while (*at != waiter) {
        CHECK(*at != nullptr);
        at = &(*at)->next;
    }
    *at = waiter->next;
    if (!waiter->is_plain_write) {
        clear_rest(waiters, waiter);
    }
    if (waiter->audit_entry != nullptr) {
        free(waiter->audit_entry);
        waiter->audit_entry = nullptr;
    }
    return_share(waiters, waiter);
    waiters->held_bytes -= waiter->held_bytes;
    waiters->count--;
    waiter->state = WAITER_FREE;
    waiter->next = waiters->free_first;
    waiters->free_first = waiter;
}

/* NULL: there is no waiter. */
static struct waiter *find_earliest(const struct waiters *waiters)
{
    struct waiter *first = TAILQ_FIRST(&waiters->in_order);
    const struct number_node *other = number_tree_next(waiters->deadlines, nullptr);
    if (other != nullptr && (first == nullptr || other->number <= first->deadline_ms)) {
        return &waiters->table[other - waiters->deadline_nodes];
    }
    return first;
}

uint64_t waiters_next_deadline(const struct waiters *waiters)
{
    const struct waiter *waiter = find_earliest(waiters);
    return waiter != nullptr ? waiter->deadline_ms : UINT64_MAX;
}

struct waiter *waiters_first_due(const struct waiters *waiters, uint64_t now_ms)
{
    struct waiter *waiter = find_earliest(waiters);
    return waiter != nullptr && waiter->deadline_ms <= now_ms ? waiter : nullptr;
}

void waiters_await_revision(struct waiters *waiters, struct waiter *waiter)
{
    waiter->state = WAITER_REVISION;
    number_tree_add(&waiters->revisions,
                    &waiters->revision_nodes[waiter - waiters->table],
                    waiter->min_revision);
}

struct waiter *waiters_take_reached(struct waiters *waiters, uint64_t revision)
{
    struct number_node *first = number_tree_next(waiters->revisions, nullptr);
    if (first == nullptr || first->number > revision) {
        return nullptr;
    }
    number_tree_remove(&waiters->revisions, first);
    return &waiters->table[first - waiters->revision_nodes];
}

void waiter_list_push(struct waiter_list *list, struct waiter *waiter)
{
    CHECK(waiter->list == nullptr && !waiter->is_plain_write);
    waiter->list = list;
    waiter->list_next = nullptr;
    waiter->list_previous = list->last;
    if (list->last != nullptr) {
        list->last->list_next = waiter;
    } else {
        list->first = waiter;
    }
    list->last = waiter;
    list->count++;
}

void waiter_list_remove(struct waiter *waiter)
{
    struct waiter_list *list = waiter->list;
    if (list == nullptr) {
        return;
    }
    if (waiter->list_previous != nullptr) {
        waiter->list_previous->list_next = waiter->list_next;
    } else {
        list->first = waiter->list_next;
    }
    if (waiter->list_next != nullptr) {
        waiter->list_next->list_previous = waiter->list_previous;
    } else {
        list->last = waiter->list_previous;
    }
    list->count--;
    waiter->list = nullptr;
}
