#include "engine/replica/catch_up.h"

#include "base/extremes.h"
#include "engine/paxos/member.h"

enum {
    SILENCE_MS = 30 * 1000,        // of a peer that restarts with an empty state
    LOAD_BYTES_PER_MS = 32 * 1024, // it verifies and loads a state at least so fast ...
    COPY_BYTES_PER_MS = 4 * 1024,  // ... and does the whole catch-up at least so fast
    COPYING_MS = 1000,             // after a range, the peer's heartbeats may be outdated
    BURST_BYTES = 4 * 1024 * 1024, // a few large values never wait
    RENEWAL = 10,                  // slow time takes so many times longer to earn again
    STAGES = 6,                    // of the allowance; the rate halves with each ...
    HALVINGS_MAX = 2,              // ... so often
};

static uint64_t find_debt_max(const struct catch_up_facts *facts)
{
    return RENEWAL * (CATCH_UP_SLOW_MS + facts->state_bytes / COPY_BYTES_PER_MS);
}

static void prolong(struct catch_up_peer *peer, const struct catch_up_facts *facts)
{
    peer->until_ms = facts->now_ms + SILENCE_MS + facts->state_bytes / LOAD_BYTES_PER_MS;
}

/* With less than half of the allowance, the writers would probably be slowed in vain. */
void catch_up_note_copied(struct catch_up *catch_up,
                          uint32_t member,
                          const struct catch_up_facts *facts)
{
    struct catch_up_peer *peer = &catch_up->peers[member];
    peer->copied_ms = facts->now_ms;
    if (facts->now_ms < peer->until_ms || peer->debt_ms <= find_debt_max(facts) / 2) {
        prolong(peer, facts);
    }
}

void catch_up_note_proposed(struct catch_up *catch_up, uint64_t bytes)
{
    catch_up->ahead_bytes += catch_up->is_pacing ? bytes : 0;
}

static void
step_peer(struct catch_up *catch_up, uint32_t member, const struct catch_up_facts *facts)
{
    struct catch_up_peer *peer = &catch_up->peers[member];
    uint64_t passed_ms = minus(facts->now_ms, catch_up->stepped_ms);
    bool is_awaited = catch_up_is_awaited(catch_up, member, facts->now_ms);
    peer->debt_ms +=
        is_awaited && catch_up_delays_writes(catch_up) ? RENEWAL * passed_ms : 0;
    peer->debt_ms = minus(peer->debt_ms, passed_ms);
    bool is_done = mask_has(facts->done_members, member) &&
                   facts->now_ms >= peer->copied_ms + COPYING_MS;
    if (is_done || peer->debt_ms >= find_debt_max(facts)) {
        peer->until_ms = 0;
    } else if (is_awaited && mask_has(facts->fetching_members, member)) {
        prolong(peer, facts);
    }
}

void catch_up_step(struct catch_up *catch_up, const struct catch_up_facts *facts)
{
    bool is_needed = false;
    uint64_t debt_ms = 0;
    for (uint32_t member = 0; member < PAXOS_MEMBERS_MAX; member++) {
        step_peer(catch_up, member, facts);
        if (catch_up_is_awaited(catch_up, member, facts->now_ms)) {
            is_needed = true;
            debt_ms = larger(debt_ms, catch_up->peers[member].debt_ms);
        }
    }
    uint64_t halvings = smaller(STAGES * debt_ms / find_debt_max(facts), HALVINGS_MAX);
    uint64_t earned_bytes =
        minus(facts->now_ms, catch_up->stepped_ms) * CATCH_UP_BYTES_PER_MS >> halvings;
    catch_up->ahead_bytes = minus(catch_up->ahead_bytes, earned_bytes);
    catch_up->is_pacing = is_needed && facts->is_log_long;
    catch_up->stepped_ms = facts->now_ms;
}

bool catch_up_is_awaited(const struct catch_up *catch_up,
                         uint32_t member,
                         uint64_t now_ms)
{
    return now_ms < catch_up->peers[member].until_ms;
}

bool catch_up_delays_writes(const struct catch_up *catch_up)
{
    return catch_up->is_pacing && catch_up->ahead_bytes > BURST_BYTES;
}
