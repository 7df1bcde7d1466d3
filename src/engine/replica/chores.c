#include "engine/replica/chores.h"

#include "engine/paxos/member.h"

enum {
    VOTERS_MIN = 3, // fewer have no disk to spare
    TURN_MS = 1000, // a disk of 125 MB/s zeroes a segment in 0.6 s ...
    BEGIN_MS = 250, // ... so a chore begins only in this first part of the turn
    SILENCE_MS = 5 * CHORES_REPORT_MS, // a peer's snapshot then counts as ended
};

struct chores chores_plan(const struct chores_facts *facts)
{
    uint32_t count = mask_count(facts->voters);
    if (count < VOTERS_MIN || !mask_has(facts->voters, facts->member_index)) {
        return (struct chores){};
    }
    uint32_t rank = mask_count(facts->voters & ((1u << facts->member_index) - 1));
    bool has_turn = facts->log_time_ms / TURN_MS % count == rank &&
                    facts->log_time_ms % TURN_MS < BEGIN_MS;
    return (struct chores){
        .prepares_early = has_turn,
        .delays_snapshot = !has_turn || facts->peer_saving_ms < SILENCE_MS,
    };
}
