#include "service/waiters.h"

#include "wire/command.h"

#include "base/check.h"

#include <stdlib.h>

enum { TIMEOUT_MAX_MS = 3600 * 1000 }; // of one request

uint32_t waiters_index_of(const struct waiters *waiters, const struct waiter *waiter)
{
    return (uint32_t)(waiter - waiters->table);
}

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
    waiters->chains = calloc(waiters->mask, sizeof(struct waiter *));
    waiters->table = calloc(capacity, sizeof *waiters->table);
    CHECK(waiters->chains != NULL);
    CHECK(waiters->table != NULL);
    waiters->mask--;
    heap_init(&waiters->deadlines, capacity);
    heap_init(&waiters->revisions, capacity);
}

void waiters_fini(struct waiters *waiters)
{
    for (uint32_t i = 0; i < waiters->used; i++) {
        buffer_fini(&waiters->table[i].key);
    }
    heap_fini(&waiters->deadlines);
    heap_fini(&waiters->revisions);
    free(waiters->chains);
    free(waiters->table);
    *waiters = (struct waiters){0};
}

bool waiters_is_full(const struct waiters *waiters, const struct request *request)
{
    return waiters->count == waiters->capacity ||
           waiters->held_bytes + command_bytes_max(&request->command) >
               waiters->held_bytes_max;
}

static struct waiter *take_free(struct waiters *waiters)
{
    struct waiter *waiter = waiters->free_first;
    if (waiter != NULL) {
        waiters->free_first = waiter->next;
        return waiter;
    }
    CHECK(waiters->used < waiters->capacity);
    return &waiters->table[waiters->used++];
}

struct waiter *waiters_add(struct waiters *waiters,
                           uint64_t client,
                           const struct request *request,
                           uint64_t now_ms)
{
    uint64_t timeout_ms = request->timeout_ms;
    timeout_ms = timeout_ms < TIMEOUT_MAX_MS ? timeout_ms : TIMEOUT_MAX_MS;
    struct waiter *waiter = take_free(waiters);
    *waiter = (struct waiter){
        .id = ++waiters->last_id,
        .client = client,
        .ticket = request->ticket,
        .min_revision = request->min_revision,
        .connection = request->connection,
        .descriptor = request->descriptor,
        .timeout_ms = timeout_ms,
        .wait_until_ms = request->wait_ms == 0 ? 0 : now_ms + request->wait_ms,
        .has_unless_revision = request->has_unless_revision,
        .unless_revision = request->unless_revision,
        .operation = request->command.op.number,
        .held_bytes = (uint32_t)command_bytes_max(&request->command),
    };
    waiters->held_bytes += waiter->held_bytes;
    waiters->count++;
    struct waiter **chain = chain_of(waiters, waiter->id);
    waiter->next = *chain;
    *chain = waiter;
    heap_add(&waiters->deadlines, waiters_index_of(waiters, waiter), now_ms + timeout_ms);
    return waiter;
}

void waiters_set_deadline(struct waiters *waiters, struct waiter *waiter, uint64_t at_ms)
{
    heap_remove(&waiters->deadlines, waiters_index_of(waiters, waiter));
    heap_add(&waiters->deadlines, waiters_index_of(waiters, waiter), at_ms);
}

struct waiter *waiters_find(const struct waiters *waiters, uint64_t id)
{
    struct waiter *waiter = *chain_of(waiters, id);
    while (waiter != NULL && waiter->id != id) {
        waiter = waiter->next;
    }
    return waiter;
}

void waiters_remove(struct waiters *waiters, struct waiter *waiter)
{
    CHECK(waiter->item == NULL);
    CHECK(waiter->list == NULL);
    heap_remove(&waiters->deadlines, waiters_index_of(waiters, waiter));
    heap_remove(&waiters->revisions, waiters_index_of(waiters, waiter));
    struct waiter **at = chain_of(waiters, waiter->id);
    while (*at != waiter) {
        CHECK(*at != NULL);
        at = &(*at)->next;
    }
    *at = waiter->next;
    buffer_fini(&waiter->key);
    page_scan_destroy(&waiter->scan);
    buffer_fini(&waiter->page);
    free(waiter->audit_entry);
    waiters->held_bytes -= waiter->held_bytes;
    waiters->count--;
    *waiter = (struct waiter){.next = waiters->free_first};
    waiters->free_first = waiter;
}

uint64_t waiters_next_deadline(const struct waiters *waiters)
{
    uint32_t member = 0;
    uint64_t deadline_ms = UINT64_MAX;
    (void)heap_first(&waiters->deadlines, &member, &deadline_ms);
    return deadline_ms;
}

/* The waiter with the smallest key in the heap, if that key is at most `limit`. */
static struct waiter *
first_up_to(const struct waiters *waiters, const struct heap *heap, uint64_t limit)
{
    uint32_t member = 0;
    uint64_t number = 0;
    bool is_reached = heap_first(heap, &member, &number) && number <= limit;
    return is_reached ? &waiters->table[member] : NULL;
}

struct waiter *waiters_first_due(const struct waiters *waiters, uint64_t now_ms)
{
    return first_up_to(waiters, &waiters->deadlines, now_ms);
}

void waiters_await_revision(struct waiters *waiters, struct waiter *waiter)
{
    waiter->state = WAITER_REVISION;
    heap_add(&waiters->revisions, waiters_index_of(waiters, waiter),
             waiter->min_revision);
}

struct waiter *waiters_take_reached(struct waiters *waiters, uint64_t revision)
{
    struct waiter *waiter = first_up_to(waiters, &waiters->revisions, revision);
    if (waiter != NULL) {
        heap_remove(&waiters->revisions, waiters_index_of(waiters, waiter));
    }
    return waiter;
}

void waiter_list_push(struct waiter_list *list, struct waiter *waiter)
{
    CHECK(waiter->list == NULL);
    waiter->list = list;
    waiter->list_next = NULL;
    waiter->list_previous = list->last;
    if (list->last != NULL) {
        list->last->list_next = waiter;
    } else {
        list->first = waiter;
    }
    list->last = waiter;
}

void waiter_list_remove(struct waiter *waiter)
{
    struct waiter_list *list = waiter->list;
    if (list == NULL) {
        return;
    }
    if (waiter->list_previous != NULL) {
        waiter->list_previous->list_next = waiter->list_next;
    } else {
        list->first = waiter->list_next;
    }
    if (waiter->list_next != NULL) {
        waiter->list_next->list_previous = waiter->list_previous;
    } else {
        list->last = waiter->list_previous;
    }
    waiter->list = NULL;
}
