#include "front/zmq/calls.h"

#include "base/check.h"
#include "base/prefetch.h"
#include "base/tree.h"

#include <stdlib.h>
#include <string.h>

enum {                     // larger buffers are freed when a call ends
    KEPT_BYTES_MAX = 4096, // most responses are short
    KEPT_ENVELOPE_BYTES_MAX = 256,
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

void calls_init(struct calls *calls)
{
    *calls = (struct calls){.table = calloc(CALLS_MAX, sizeof *calls->table)};
    CHECK(calls->table != NULL);
}

void calls_fini(struct calls *calls)
{
    for (uint32_t i = 0; i < calls->used; i++) {
        struct call *call = &calls->table[i];
        buffer_fini(&call->envelope);
        buffer_fini(&call->bytes);
        if (call->parts != &call->one) {
            free(call->parts);
        }
    }
    free(calls->table);
    *calls = (struct calls){0};
}

static struct call *take_free(struct calls *calls)
{
    struct call *call = calls->free_first;
    if (call != NULL) {
        calls->free_first = call->free_next;
        prefetch(call->free_next, sizeof *call);
        return call;
    }
    if (calls->used == CALLS_MAX) {
        return NULL;
    }
    call = &calls->table[calls->used];
    call->index = calls->used++;
    call->parts = &call->one;
    return call;
}

struct call *calls_begin(struct calls *calls, struct client *client, uint32_t part_count)
{
    CHECK(part_count > 0);
    struct call *call = take_free(calls);
    if (call == NULL) {
        return NULL;
    }
    call->client = client;
    client->call_count++;
    call->part_count = call->open_count = part_count;
    if (part_count > 1) {
        call->parts = malloc(part_count * sizeof *call->parts);
        CHECK(call->parts != NULL);
    }
    call->is_orphan = false;
    call->is_in_order = true;
    call->envelope.bytes = 0;
    call->bytes.bytes = 0;
    return call;
}

static void forget_waiting(struct call *call)
{
    if (call->is_waiting) {
        RB_REMOVE(waiting_calls, &call->client->waiting, call);
        call->is_waiting = false;
    }
}

void calls_end(struct calls *calls, struct call *call)
{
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
    forget_waiting(call);
    call->client->call_count--;
    call->client = NULL;
    call->generation = (call->generation + 1) & GENERATION_MASK;
    call->free_next = calls->free_first;
    calls->free_first = call;
}

void calls_note_waiting(struct call *call)
{
    CHECK(!call->is_batch);
    (void)RB_INSERT(waiting_calls, &call->client->waiting, call);
    call->is_waiting = true;
}

struct call *
calls_take_waiting(struct client *client, uint64_t id, const struct cs_buffer *envelope)
{
    struct call wanted; // only what compare() reads
    wanted.one.id = id;
    wanted.envelope = *envelope;
    wanted.index = 0;
    struct call *call = RB_NFIND(waiting_calls, &client->waiting, &wanted);
    if (call == NULL || compare_ids(call, &wanted) != 0) {
        return NULL;
    }
    forget_waiting(call);
    return call;
}

struct call *calls_take_any(struct client *client)
{
    struct call *call = RB_ROOT(&client->waiting);
    if (call != NULL) {
        forget_waiting(call);
    }
    return call;
}

uint64_t calls_handle(const struct call *call)
{
    return (uint64_t)call->generation << 32 | call->index;
}

struct call *calls_find(const struct calls *calls, uint64_t handle)
{
    uint32_t index = (uint32_t)handle;
    CHECK(index < calls->used);
    struct call *call = &calls->table[index];
    return call->client != NULL && call->generation == handle >> 32 ? call : NULL;
}
