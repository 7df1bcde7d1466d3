#include "engine/service/access/majority_clock.h"

#include "base/extremes.h"
#include "engine/paxos/member.h"
#include "engine/service/members/member_set.h"
#include "engine/service/reports/peer_reports.h"
#include "protocol/wire/user.h"

// Delayed reports arrive in a burst, while a clock that was set back stays so.
enum { DOUBT_MS = PEER_REPORTS_EVERY_MS * 3 / 4 };

static uint64_t read_own_ms(const struct majority_clock *clock)
{
    uint64_t (*wall_us)(void) = clock->callbacks->wall_us;
    return wall_us != nullptr ? smaller(wall_us() / 1000, USER_TIME_MS_MAX) : 0;
}

static bool agree(uint64_t one_ms, uint64_t other_ms)
{
    return larger(one_ms, other_ms) - smaller(one_ms, other_ms) <=
           MAJORITY_CLOCK_SLACK_MS;
}

static uint64_t earliest_of(const struct peer_clock *peer, uint64_t now_ms)
{
    return smaller(peer->wall_ms + now_ms - peer->arrival_ms, USER_TIME_MS_MAX);
}

void majority_clock_note(struct majority_clock *clock, uint32_t member, uint64_t wall_ms)
{
    struct peer_clock *peer = &clock->peers[member];
    const uint64_t now_ms = replica_now_ms(clock->replica);
    const uint64_t doubt_ms = peer->delay_ms > 0 ? peer->doubt_ms : now_ms;
    const uint64_t expected_ms = peer->wall_ms != 0 && now_ms < doubt_ms + DOUBT_MS
                                     ? earliest_of(peer, now_ms) + peer->delay_ms
                                     : 0;
    const uint64_t delay_ms = minus(expected_ms, wall_ms);
    *peer = (struct peer_clock){.wall_ms = wall_ms,
                                .arrival_ms = now_ms,
                                .own_ms = read_own_ms(clock),
                                .delay_ms =
                                    delay_ms > MAJORITY_CLOCK_SLACK_MS / 2 ? delay_ms : 0,
                                .doubt_ms = doubt_ms};
}

/* `sorted` has `count` times in ascending order, and room for one more. */
static void insert(uint64_t *sorted, uint32_t count, uint64_t time_ms)
{
    for (; count > 0 && sorted[count - 1] > time_ms; count--) {
        sorted[count] = sorted[count - 1];
    }
    sorted[count] = time_ms;
}

/*
 * Each majority has a right clock. So the time is not after the earliest majority's last clock, nor
 * before the latest majority's first one. Once all voters have reported, both are the median.
 */
struct majority_time majority_clock_read(const struct majority_clock *clock)
{
    if (clock->callbacks->wall_us == nullptr) {
        return (struct majority_time){.is_known = true};
    }
    const uint64_t own_ms = read_own_ms(clock);
    const uint64_t now_ms = replica_now_ms(clock->replica);
    const uint32_t own = replica_settings_of(clock->replica)->core.member_index;
    const uint32_t voters = replica_view(clock->replica)->voters;
    const uint32_t majority = mask_count(voters) / 2 + 1;
    const struct peer_clock own_clock = {.wall_ms = larger(own_ms, 1),
                                         .arrival_ms = now_ms,
                                         .own_ms = own_ms};
    uint64_t earliest[PAXOS_MEMBERS_MAX] = {};
    uint64_t latest[PAXOS_MEMBERS_MAX] = {};
    uint32_t count = 0;
    uint32_t current_count = 0;
    uint32_t steady_count =
        0; // of the reports that this node's clock has not stepped since
    MEMBER_SET_FOREACH(member, voters)
    {
        const struct peer_clock *peer =
            member == own ? &own_clock : &clock->peers[member];
        if (peer->wall_ms != 0) {
            insert(earliest, count, earliest_of(peer, now_ms));
            insert(latest, count++, earliest_of(peer, now_ms) + peer->delay_ms);
            current_count += now_ms - peer->arrival_ms <= PEER_REPORTS_STALE_MS;
            steady_count += agree(own_ms, peer->own_ms + now_ms - peer->arrival_ms);
        }
    }
    if (count < majority) {
        return (struct majority_time){own_ms, own_ms, false};
    }
    const uint64_t first_ms = earliest[count - majority];
    const uint64_t last_ms = latest[majority - 1];
    // Reports take time to arrive, so the own clock is the more exact one if it agrees. After a
    // pause they have waited, and only the upper bound allows for that.
    if (agree(own_ms, last_ms) && (agree(own_ms, first_ms) || agree(first_ms, last_ms))) {
        return (struct majority_time){own_ms, own_ms, true};
    }
    // A step of the wall clock looks like a pause of the machine, which stops the monotonic one.
    // The next reports tell them apart. A node that is cut off must allow for both.
    if (current_count < majority) {
        return (struct majority_time){smaller(first_ms, own_ms), larger(last_ms, own_ms),
                                      true};
    }
    return (struct majority_time){first_ms, last_ms, steady_count >= majority};
}
