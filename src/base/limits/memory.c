/*
 * memory.c - divides the process's memory budget, so that a node refuses clients before the kernel
 * kills it. Data and history come first. Of the rest, watches and connections may take three
 * quarters; transfers (requests, responses and events in transit) get all that they leave.
 */
#include "base/limits/memory.h"

#include "base/check.h"
#include "base/extremes.h"
#include "base/limits.h"
#include "base/shared.h"

#include <stdatomic.h>

enum {
    DATA_FIFTHS = 3,   // of the budget
    RESERVE_SHARE = 4, // a quarter of the clients' memory is for transfers alone
    // MEMORY_FIXED_BYTES includes the payloads that a healthy node keeps.
    FIXED_PAYLOAD_BYTES = LIMIT_RING_BYTES + LIMIT_WINDOW_BYTES,
};

static _Atomic uint64_t budget_bytes;
static _Atomic uint64_t used_bytes[MEMORY_PARTS];

uint64_t memory_budget_for(uint64_t limit_bytes, uint64_t machine_bytes)
{
    if (limit_bytes == 0) {
        return 0;
    }
    uint64_t bytes = limit_bytes / DATA_FIFTHS * 5;
    bytes = larger(bytes, MEMORY_BUDGET_MIN_BYTES);
    return machine_bytes != 0 && machine_bytes < bytes ? machine_bytes : bytes;
}

void memory_set_budget(uint64_t bytes)
{
    atomic_store_explicit(&budget_bytes, bytes, memory_order_relaxed);
}

uint64_t memory_budget(void)
{
    return atomic_load_explicit(&budget_bytes, memory_order_relaxed);
}

uint64_t memory_scale(uint64_t limit)
{
    enum { STEPS = 4 };
    uint64_t steps = memory_budget() / MEMORY_BUDGET_MIN_BYTES;
    if (memory_budget() == 0 || steps >= STEPS) {
        return limit;
    }
    return limit / STEPS * (steps > 0 ? steps : 1);
}

void memory_set(enum memory_part part, uint64_t bytes)
{
    atomic_store_explicit(&used_bytes[part], bytes, memory_order_relaxed);
}

void memory_count(enum memory_part part, uint64_t *counted_bytes, uint64_t bytes)
{
    if (bytes != *counted_bytes) {
        // The unsigned difference wraps around, and so subtracts.
        (void)atomic_fetch_add_explicit(&used_bytes[part], bytes - *counted_bytes,
                                        memory_order_relaxed);
        *counted_bytes = bytes;
    }
}

/* A stalled peer or disk keeps further payloads alive. They count as transfers. */
uint64_t memory_used(enum memory_part part)
{
    uint64_t bytes = atomic_load_explicit(&used_bytes[part], memory_order_relaxed);
    if (part == MEMORY_TRANSFERS) {
        bytes += minus(shared_charged_bytes(), FIXED_PAYLOAD_BYTES);
    }
    return bytes;
}

uint64_t memory_for_clients(void)
{
    uint64_t budget = memory_budget();
    if (budget == 0) {
        return UINT64_MAX;
    }
    uint64_t bytes = minus(budget, MEMORY_FIXED_BYTES + memory_used(MEMORY_DATA) +
                                       memory_used(MEMORY_HISTORY));
    return larger(bytes, MEMORY_CLIENTS_MIN_BYTES);
}

static uint64_t lasting_bytes(void)
{
    return memory_used(MEMORY_WATCHES) + memory_used(MEMORY_CONNECTIONS);
}

uint64_t memory_for_transfers(void)
{
    return minus(memory_for_clients(), lasting_bytes());
}

uint64_t memory_room(enum memory_part part)
{
    CHECK(part >= MEMORY_TRANSFERS && part < MEMORY_PARTS);
    uint64_t bytes = memory_for_clients();
    if (part == MEMORY_TRANSFERS) {
        return minus(bytes, lasting_bytes() + memory_used(MEMORY_TRANSFERS));
    }
    // Transfers end soon, and must not make a watch or a connection fail meanwhile.
    return minus(bytes - bytes / RESERVE_SHARE, lasting_bytes());
}

uint64_t memory_excess(void)
{
    return minus(lasting_bytes() + memory_used(MEMORY_TRANSFERS), memory_for_clients());
}

uint64_t memory_room_for_watches(void)
{
    return minus(memory_room(MEMORY_WATCHES), MEMORY_NEW_CONNECTIONS_BYTES);
}

uint64_t memory_watches_max(void)
{
    return (memory_used(MEMORY_WATCHES) + memory_room_for_watches()) / LIMIT_WATCH_BYTES;
}

bool memory_must_shed(void)
{
    uint64_t bytes = memory_for_clients();
    return lasting_bytes() > bytes - bytes / RESERVE_SHARE / 2;
}
