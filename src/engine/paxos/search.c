#include "engine/paxos/search.h"

#include "base/check.h"

enum {
    SWEEPS_MAX = 3,    // a peer without a copy may have obtained one since
    PAUSE_MS = 1000,   // between two sweeps
    ANSWERS_MS = 3000, // after the last sweep, to reply to other searching nodes
};

bool search_is_everyone(uint32_t peers, uint32_t mask)
{
    return (mask & peers) == peers;
}

static void end_sweep(struct search *search, uint64_t now_ms)
{
    search->lacking = 0;
    search->sweeps++;
    search->asked_ms = now_ms + PAUSE_MS;
    if (search->sweeps == SWEEPS_MAX) {
        search->fails_ms = now_ms + ANSWERS_MS;
    }
}

bool search_next(struct search *search,
                 uint32_t peers,
                 uint32_t lacking,
                 uint32_t skipped,
                 uint64_t now_ms)
{
    if (search_is_everyone(peers, lacking)) {
        end_sweep(search, now_ms);
        return false;
    }
    if (search_is_everyone(peers, skipped)) {
        skipped = lacking;
    }
    CHECK((peers & ~skipped) != 0); // or the loop would not end
    do {
        search->member_index = (search->member_index + 1) % PAXOS_MEMBERS_MAX;
    } while (((peers & ~skipped) >> search->member_index & 1u) == 0);
    return true;
}

void search_succeed(struct search *search)
{
    search->lacking = 0;
    search->sweeps = 0;
}

bool search_has_failed(const struct search *search, uint64_t now_ms)
{
    return search->sweeps >= SWEEPS_MAX && now_ms >= search->fails_ms;
}
