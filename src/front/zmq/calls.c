#include "front/zmq/calls.h"

#include "base/alloc.h"
#include "base/check.h"
#include "base/prefetch.h"
#include "base/tree.h"

#include <stdlib.h>

enum {                     // larger buffers are freed when a call ends
    KEPT_BYTES_MAX = 4096, // most responses are short
    KEPT_ENVELOPE_BYTES_MAX = 256,
};

struct call_slot {
    struct call *call; // NULL: it is free
    uint32_t generation;
    uint32_t next_free;
};

// Bits 62 and 63 of a handle are the router's number.
#define GENERATION_MASK (UINT32_MAX >> 2)

/*
 * Orders calls by request id. Clients behind a proxy may use the same ids, but their envelopes
 * differ.
 */
static int compare_ids(const struct call *left, const struct call *right)
{
    if (left->one.id != right->one.id) {
        return left->one.id < right->one.id ? -1 : 1;
    }
    return view_compare(view_of_buffer(&left->envelope),
                        view_of_buffer(&right->envelope));
}

static int compare(const struct call *left, const struct call *right)
{
    int order = compare_ids(left, right);
    return order != 0 ? order
                      : (left->index > right->index) - (left->index < right->index);
}

TREE_DEFINE(waiting_calls, call, waiting, compare);

void calls_init(struct router_calls *calls)
{
    *calls =
        (struct router_calls){.table = alloc_zeroed(CALLS_MAX, sizeof *calls->table)};
    STAILQ_INIT(&calls->abandoned);
}

static void free_contents(struct call *call)
{
    buffer_fini(&call->envelope);
    buffer_fini(&call->bytes);
    if (call->parts != &call->one) {
        free(call->parts);
    }
}

void calls_fini(struct router_calls *calls)
{
    for (uint32_t i = 0; i < calls->used; i++) {
        free_contents(&calls->table[i]);
    }
    for (uint32_t i = 0; i < calls->slot_count; i++) {
        if (calls->slots[i].call != nullptr) {
            free_contents(calls->slots[i].call);
            free(calls->slots[i].call);
        }
    }
    while (!STAILQ_EMPTY(&calls->abandoned)) {
        struct watch_calls *watches = STAILQ_FIRST(&calls->abandoned);
        STAILQ_REMOVE_HEAD(&calls->abandoned, links);
        free(watches);
    }
    free(calls->slots);
    free(calls->table);
    *calls = (struct router_calls){};
}

static struct call *take_free(struct router_calls *calls)
{
    struct call *call = calls->free_first;
    if (call != nullptr) {
        calls->free_first = call->free_next;
        prefetch(call->free_next, sizeof *call);
        return call;
    }
    if (calls->used == CALLS_MAX) {
        return nullptr;
    }
    call = &calls->table[calls->used];
    call->index = calls->used++;
    call->parts = &call->one;
    return call;
}

struct call *
calls_begin(struct router_calls *calls, struct client *client, uint32_t part_count)
{
    CHECK(part_count > 0);
    struct call *call = take_free(calls);
    if (call == nullptr) {
        return nullptr;
    }
    call->client = client;
    client->call_count++;
    call->part_count = call->open_count = part_count;
    if (part_count > 1) {
        call->parts = alloc_bytes(part_count * sizeof *call->parts);
    }
    call->is_orphan = false;
    call->is_in_order = true;
    call->envelope.bytes = 0;
    call->bytes.bytes = 0;
    return call;
}

static uint32_t take_slot(struct router_calls *calls)
{
    if (calls->free_slot != 0) {
        uint32_t index = calls->free_slot - 1;
        calls->free_slot = calls->slots[index].next_free;
        return index;
    }
    calls->slots = alloc_room(calls->slots, calls->slot_count, &calls->slot_capacity,
                              sizeof *calls->slots);
    calls->slots[calls->slot_count] = (struct call_slot){};
    return calls->slot_count++;
}

struct call *calls_begin_watch(struct router_calls *calls, struct client *client)
{
    uint32_t index = take_slot(calls);
    struct call *call = alloc_bytes(sizeof *call);
    *call = (struct call){.index = CALLS_MAX + index,
                          .generation = calls->slots[index].generation,
                          .client = client,
                          .part_count = 1,
                          .open_count = 1,
                          .parts = &call->one};
    calls->slots[index].call = call;
    client->call_count++;
    return call;
}

static bool is_watch(const struct call *call)
{
    return call->index >= CALLS_MAX;
}

static struct waiting_calls *tree_of(const struct call *call)
{
    return call->watches != nullptr ? &call->watches->tree : &call->client->waiting;
}

/* Unregisters the call, which may be NULL, so that it is cancelled only once. Returns it. */
static struct call *take_waiting(struct call *call)
{
    if (call != nullptr && call->is_waiting) {
        RB_REMOVE(waiting_calls, tree_of(call), call);
        call->is_orphan = call_is_orphan(call);
        call->watches = nullptr;
        call->is_waiting = false;
    }
    return call;
}

static void end_watch(struct router_calls *calls, struct call *call)
{
    uint32_t index = call->index - CALLS_MAX;
    calls->slots[index] =
        (struct call_slot){.generation = call->generation, .next_free = calls->free_slot};
    calls->free_slot = index + 1;
    free_contents(call);
    free(call);
}

void calls_end(struct router_calls *calls, struct call *call)
{
    (void)take_waiting(call);
    call->client->call_count--;
    call->client = nullptr;
    call->generation = (call->generation + 1) & GENERATION_MASK;
    if (is_watch(call)) {
        end_watch(calls, call);
        return;
    }
    if (call->parts != &call->one) {
        free(call->parts);
        call->parts = &call->one;
    }
    if (call->bytes.capacity_bytes > KEPT_BYTES_MAX) {
        buffer_fini(&call->bytes);
    }
    if (call->envelope.capacity_bytes > KEPT_ENVELOPE_BYTES_MAX) {
        buffer_fini(&call->envelope);
    }
    call->free_next = calls->free_first;
    calls->free_first = call;
}

static struct watch_calls *watches_of(struct client *client)
{
    if (client->watches == nullptr) {
        client->watches = alloc_zeroed(1, sizeof *client->watches);
        client->watches->client = client;
    }
    return client->watches;
}

void calls_note_waiting(struct call *call)
{
    CHECK(!call->is_batch);
    call->watches = is_watch(call) ? watches_of(call->client) : nullptr;
    (void)RB_INSERT(waiting_calls, tree_of(call), call);
    call->is_waiting = true;
}

static struct call *
take_from(struct waiting_calls *tree, uint64_t id, const struct cs_buffer *envelope)
{
    struct call wanted; // only what compare() reads
    wanted.one.id = id;
    wanted.envelope = *envelope;
    wanted.index = 0;
    struct call *call = RB_NFIND(waiting_calls, tree, &wanted);
    return call != nullptr && compare_ids(call, &wanted) == 0 ? take_waiting(call)
                                                              : nullptr;
}

struct call *
calls_take_waiting(struct client *client, uint64_t id, const struct cs_buffer *envelope)
{
    struct call *call = take_from(&client->waiting, id, envelope);
    return call != nullptr || client->watches == nullptr
               ? call
               : take_from(&client->watches->tree, id, envelope);
}

struct call *calls_take_any(struct client *client)
{
    return take_waiting(RB_ROOT(&client->waiting));
}

void calls_abandon_watches(struct router_calls *calls,
                           struct client *client,
                           bool is_orphan)
{
    struct watch_calls *watches = watches_of(client);
    client->watches = nullptr;
    client->call_count++; // keeps its record
    watches->is_orphan = is_orphan;
    STAILQ_INSERT_TAIL(&calls->abandoned, watches, links);
}

struct call *calls_take_abandoned(struct router_calls *calls, struct clients *clients)
{
    struct watch_calls *watches = nullptr;
    while ((watches = STAILQ_FIRST(&calls->abandoned)) != nullptr &&
           RB_EMPTY(&watches->tree)) {
        struct client *client = watches->client;
        STAILQ_REMOVE_HEAD(&calls->abandoned, links);
        free(watches);
        client->call_count--;
        if (client->is_mux_stream && client->call_count == 0) {
            clients_forget(clients, client);
        }
    }
    return watches != nullptr ? take_waiting(RB_ROOT(&watches->tree)) : nullptr;
}

uint64_t calls_handle(const struct call *call)
{
    return (uint64_t)call->generation << 32 | call->index;
}

struct call *calls_find(const struct router_calls *calls, uint64_t handle)
{
    uint32_t index = (uint32_t)handle;
    CHECK(index < calls->used || index - CALLS_MAX < calls->slot_count);
    struct call *call =
        index < CALLS_MAX ? &calls->table[index] : calls->slots[index - CALLS_MAX].call;
    return call != nullptr && call->client != nullptr && call->generation == handle >> 32
               ? call
               : nullptr;
}
