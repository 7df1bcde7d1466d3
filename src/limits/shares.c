#include "limits/shares.h"

#include "base/digest.h"
#include "base/extremes.h"
#include "limits/descriptors.h"
#include "limits/memory.h"

#include <stdatomic.h>
#include <stdio.h>

enum {
    COUNTERS = 2048, // for each level, and again for the connections that count as one
    TIMES_FREE = 2,
};

static _Atomic uint64_t held[SHARE_KINDS][(SHARE_LEVELS + 1) * COUNTERS];
static _Atomic uint64_t totals[SHARE_KINDS];

uint64_t share_user_of(struct cs_view text)
{
    return text.bytes > 0 ? digest_64(text.data, text.bytes, 0) : 0;
}

struct share
share_of(enum share_kind kind, struct cs_view address, uint64_t user, uint32_t connection)
{
    uint64_t host = share_user_of(address);
    uint32_t caller = (uint32_t)(digest_64(&user, sizeof user, host) % COUNTERS);
    uint32_t own = connection != 0 ? connection % COUNTERS : COUNTERS + caller;
    return (struct share){.kind = (uint16_t)kind,
                          .counters = {(uint16_t)(host % COUNTERS),
                                       (uint16_t)(COUNTERS + caller),
                                       (uint16_t)(2 * COUNTERS + own)}};
}

static uint64_t held_at(const struct share *share, uint32_t level)
{
    return atomic_load(&held[share->kind][share->counters[level]]);
}

bool share_fits(const struct share *share, uint64_t room, uint64_t reserve)
{
    uint64_t kept = 0;
    for (uint32_t level = 0; level < SHARE_LEVELS; level++) {
        kept += smaller(TIMES_FREE * held_at(share, level), reserve / SHARE_LEVELS);
    }
    return room > kept;
}

bool share_fits_limit(const struct share *share, uint64_t used, uint64_t limit)
{
    return share_fits(share, minus(limit, used), limit / SHARE_RESERVE_PART);
}

uint64_t share_memory_reserve(void)
{
    return (memory_used(MEMORY_WATCHES) + memory_used(MEMORY_CONNECTIONS) +
            memory_room_for_watches()) /
           SHARE_RESERVE_PART;
}

// A new connection has no user yet. Its address stops between the limits for its largest user and
// for its other users, so these can still connect, and watch.
static uint64_t reserve_for(const struct share *share, uint64_t reserve)
{
    return share->kind == SHARE_CONNECTIONS ? reserve / 2 : reserve;
}

bool share_fits_memory(const struct share *share, uint64_t unit_bytes)
{
    uint64_t reserve = reserve_for(share, share_memory_reserve());
    if (share->kind == SHARE_WATCHES) {
        return share_fits(share, memory_room_for_watches(), reserve);
    }
    return share_fits(share, memory_room(MEMORY_CONNECTIONS) / unit_bytes,
                      (reserve + MEMORY_NEW_CONNECTIONS_BYTES) / unit_bytes);
}

bool share_fits_files(const struct share *share, uint64_t room)
{
    return share_fits(share, room,
                      reserve_for(share, descriptors_pool() / SHARE_RESERVE_PART));
}

void share_set(struct share *share, uint64_t amount)
{
    uint64_t change = amount - share->amount; // wraps around, and so subtracts
    if (change != 0) {
        for (uint32_t level = 0; level < SHARE_LEVELS; level++) {
            (void)atomic_fetch_add(&held[share->kind][share->counters[level]], change);
        }
        (void)atomic_fetch_add(&totals[share->kind], change);
        share->amount = (uint32_t)amount;
    }
}

uint64_t share_weight(const struct share *share)
{
    return held_at(share, 0) + held_at(share, 1) + held_at(share, 2);
}

uint64_t share_held_by(enum share_kind kind, struct cs_view address)
{
    return atomic_load(&held[kind][share_user_of(address) % COUNTERS]);
}

uint64_t share_total(enum share_kind kind)
{
    return atomic_load(&totals[kind]);
}

static unsigned percent_at(const struct share *share, uint32_t level)
{
    return (unsigned)(100 * held_at(share, level) / larger(share_total(share->kind), 1));
}

struct share_text share_explain(const struct share *share)
{
    struct share_text out;
    (void)snprintf(out.text, sizeof out.text,
                   "This address holds %u%% of them, and this user there %u%%; "
                   "`consens top` lists the callers",
                   percent_at(share, 0), percent_at(share, 1));
    return out;
}
