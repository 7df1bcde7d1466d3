#include "engine/replica/origin.h"

#include "base/digest.h"
#include "base/extremes.h"

#include <string.h>

enum {
    MARK = 0x6f726967,
    MARK_CHOSEN = 0x6f726968,
    MARK_CHOSEN_CLUSTER = 0x6f726969,
    MARK_TAKEOVER = 0x6f72696a,
    MARK_EMPTY = 0x6f72696b,
    START_BITS = 52, // half of the range that JSON holds exactly
    WRAP_BITS = 43,  // a start below the state's revision is raised by a multiple of 2^43
    US_PER_REVISION = 10, // so the clock has 14 digits until 2056
    SESSION_GAP_BITS = 44,
    RESTORED_BITS = 20,
};

#define EPOCH_US   ((uint64_t)1735689600 * 1000 * 1000) // 2025
#define RELEASE_US ((uint64_t)1798761600 * 1000 * 1000) // 2027
#define SHORT_REVISIONS                                                                  \
    ((uint64_t)100 * 1000 * 1000 * 1000 * 1000) // Lua prints 14 digits

static uint64_t low_bits(uint64_t value, unsigned count)
{
    return value & (((uint64_t)1 << count) - 1);
}

static uint64_t marked(uint64_t mark, uint64_t bits)
{
    return mark << 32 | low_bits(bits, 32);
}

struct paxos_id origin_of(struct cs_digest file, const char *word, uint64_t jump)
{
    bool is_chosen = jump != ORIGIN_JUMP_BY_CLOCK;
    uint64_t bits = digest_128(word, strlen(word), jump).low;
    return (struct paxos_id){.high = file.high,
                             .low = marked(is_chosen ? MARK_CHOSEN : MARK, bits)};
}

struct paxos_id
origin_of_takeover(uint64_t revision, struct cs_digest data, struct cs_digest state)
{
    return (struct paxos_id){.high = marked(revision, data.low),
                             .low = marked(MARK_TAKEOVER, state.low)};
}

bool origin_is_takeover(struct paxos_id id)
{
    return id.low >> 32 == MARK_TAKEOVER;
}

uint64_t origin_revision_near(struct paxos_id origin, uint64_t revision)
{
    uint32_t ahead = (uint32_t)((origin.high >> 32) - revision);
    uint64_t behind = (UINT64_C(1) << 32) - ahead;
    return ahead < behind || behind > revision ? revision + ahead : revision - behind;
}

bool origin_is_one(struct paxos_id id)
{
    return id.low >> 32 == MARK || id.low >> 32 == MARK_CHOSEN || origin_is_takeover(id);
}

bool origin_has_chosen_jump(struct paxos_id id)
{
    return id.low >> 32 == MARK_CHOSEN || id.low >> 32 == MARK_CHOSEN_CLUSTER ||
           origin_is_takeover(id);
}

static struct paxos_id mark_restored(struct paxos_id id)
{
    const uint64_t words[] = {MARK, id.low};
    id.high = digest_words(words, 2).low << (64 - RESTORED_BITS) |
              low_bits(id.high, 64 - RESTORED_BITS);
    return id;
}

struct paxos_id origin_draw_cluster_id(struct paxos_id origin,
                                       uint64_t revision,
                                       uint64_t wall_us,
                                       struct paxos_id random)
{
    if (origin_has_chosen_jump(origin)) {
        return (struct paxos_id){.high = random.high,
                                 .low = marked(MARK_CHOSEN_CLUSTER, random.low)};
    }
    random.low = origin_next_revision(revision, wall_us) << (64 - START_BITS) |
                 low_bits(random.low, 64 - START_BITS);
    return mark_restored(random);
}

bool origin_is_restored_cluster(struct paxos_id id)
{
    return id.low >> 32 == MARK_CHOSEN_CLUSTER ||
           (id.high != 0 && mark_restored(id).high == id.high);
}

struct paxos_id origin_mark_successor(struct paxos_id id, struct paxos_id lost)
{
    const uint64_t words[] = {lost.high, lost.low, id.high >> 32, id.low};
    id.high = marked(id.high >> 32, digest_words(words, 4).low);
    return id;
}

bool origin_is_successor(struct paxos_id id, struct paxos_id lost)
{
    return id.high != 0 && origin_mark_successor(id, lost).high == id.high;
}

uint64_t origin_next_revision(uint64_t revision, uint64_t wall_us)
{
    uint64_t clock = wall_us > EPOCH_US ? (wall_us - EPOCH_US) / US_PER_REVISION : 0;
    if (revision < clock) {
        return clock;
    }
    // The state is ahead of the clock, so the clock is added: a share of it, if the sum would have
    // one digit too many.
    uint64_t shares =
        revision < SHORT_REVISIONS ? SHORT_REVISIONS / (SHORT_REVISIONS - revision) : 1;
    return revision + larger(clock / shares, 1);
}

bool origin_is_clock_set(uint64_t wall_us)
{
    return wall_us >= RELEASE_US;
}

void origin_enter_cluster(struct kv *kv, struct paxos_id cluster_id)
{
    uint64_t start = cluster_id.low >> (64 - START_BITS);
    uint64_t revision = kv_revision(kv);
    uint64_t gap =
        start >= revision ? start - revision : low_bits(start - revision, WRAP_BITS);
    if (origin_has_chosen_jump(cluster_id)) {
        gap = 0;
    }
    kv_leave_cluster(kv, gap, cluster_id.high >> (64 - SESSION_GAP_BITS) | 1);
}

struct paxos_id origin_mark_empty(struct paxos_id random)
{
    return (struct paxos_id){.high = random.high, .low = marked(MARK_EMPTY, random.low)};
}

uint64_t origin_translate_session(struct paxos_id cluster_id, uint64_t session)
{
    // With its top bit, the mask is a number that no cluster counts up to.
    uint64_t mask =
        UINT64_C(1) << SESSION_GAP_BITS | low_bits(cluster_id.high, SESSION_GAP_BITS);
    bool is_masked =
        cluster_id.low >> 32 == MARK_EMPTY && session != 0 && session != mask;
    return is_masked ? session ^ mask : session;
}
