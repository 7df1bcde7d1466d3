#include "engine/replica/origin.h"

#include "base/digest.h"
#include "base/extremes.h"
#include "engine/paxos/member.h"

#include <string.h>

enum mark : uint32_t {
    MARK_ORIGIN = 0x6f726967,
    MARK_CHOSEN_ORIGIN,
    MARK_OLD_CHOSEN,
    MARK_TAKEOVER,
    MARK_EMPTY, // from release 0.9.0 on
    MARK_SUCCESSOR,
    MARK_CHOSEN_SUCCESSOR,
};

enum {
    START_BITS = 42,
    REVISIONS_PER_MS = 100, // so the clock has at most 14 digits until 2056
    SESSION_GAP_BITS = 44,
    REVISION_BITS = 53,
    CHECK_BITS = 20,
    OLD_START_BITS = 52,
    OLD_WRAP_BITS = 43, // a start below the revision is raised by a multiple of 2^43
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

static bool has_mark(struct paxos_id id, enum mark mark)
{
    return id.low >> 32 == mark;
}

static uint64_t digest_pair(uint64_t first, uint64_t second)
{
    return digest_words((const uint64_t[]){first, second}, 2).low;
}

/* ---- origins ---- */

struct paxos_id origin_of(struct cs_digest file, const char *word, uint64_t jump)
{
    const enum mark mark =
        jump == ORIGIN_JUMP_BY_CLOCK ? MARK_ORIGIN : MARK_CHOSEN_ORIGIN;
    return (struct paxos_id){.high = file.high,
                             .low =
                                 marked(mark, digest_128(word, strlen(word), jump).low)};
}

struct paxos_id
origin_of_takeover(uint64_t revision, struct cs_digest data, struct cs_digest state)
{
    return (struct paxos_id){.high = marked(revision, data.low),
                             .low = marked(MARK_TAKEOVER, state.low)};
}

bool origin_is_takeover(struct paxos_id id)
{
    return has_mark(id, MARK_TAKEOVER);
}

uint64_t origin_revision_near(struct paxos_id origin, uint64_t revision)
{
    uint32_t ahead = (uint32_t)((origin.high >> 32) - revision);
    uint64_t behind = (UINT64_C(1) << 32) - ahead;
    return ahead < behind || behind > revision ? revision + ahead : revision - behind;
}

bool origin_is_one(struct paxos_id id)
{
    return has_mark(id, MARK_ORIGIN) || has_mark(id, MARK_CHOSEN_ORIGIN) ||
           origin_is_takeover(id);
}

bool origin_has_chosen_jump(struct paxos_id id)
{
    return has_mark(id, MARK_CHOSEN_ORIGIN) || origin_is_takeover(id) ||
           has_mark(id, MARK_CHOSEN_SUCCESSOR) || has_mark(id, MARK_OLD_CHOSEN);
}

/* ---- precautions ---- */

/* `clock` is a time, counted in revisions. */
static uint64_t pass_revision(uint64_t revision, uint64_t clock)
{
    if (revision < clock) {
        return clock;
    }
    // The state is ahead of the clock, so the clock is added: a share of it, if the sum would have
    // one digit too many.
    uint64_t shares =
        revision < SHORT_REVISIONS ? SHORT_REVISIONS / (SHORT_REVISIONS - revision) : 1;
    return revision + larger(clock / shares, 1);
}

uint64_t origin_next_revision(uint64_t revision, uint64_t wall_us)
{
    return pass_revision(revision, minus(wall_us, EPOCH_US) / (1000 / REVISIONS_PER_MS));
}

bool origin_is_clock_set(uint64_t wall_us)
{
    return wall_us >= RELEASE_US;
}

enum kv_credentials origin_find_doubtful(struct origin_loss loss)
{
    if (loss.jump == 0 || loss.is_lone) {
        return KV_NO_CREDENTIALS;
    }
    return loss.has_root_token ? KV_ALL_CREDENTIALS : KV_TOKENS;
}

/* ---- the ids of releases up to 0.11.0 ---- */

static bool is_old_restored(struct paxos_id id)
{
    const uint64_t check = low_bits(digest_pair(MARK_ORIGIN, id.low), CHECK_BITS);
    return has_mark(id, MARK_OLD_CHOSEN) ||
           (id.high != 0 && id.high >> (64 - CHECK_BITS) == check);
}

static bool is_old_successor(struct paxos_id id, struct paxos_id other)
{
    const uint64_t words[] = {other.high, other.low, id.high >> 32, id.low};
    return id.high != 0 && id.high == marked(id.high >> 32, digest_words(words, 4).low);
}

static uint64_t find_old_jump(struct paxos_id id, uint64_t revision)
{
    const uint64_t start = id.low >> (64 - OLD_START_BITS);
    return start >= revision ? start - revision
                             : low_bits(start - revision, OLD_WRAP_BITS);
}

/* ---- cluster ids ---- */

bool origin_has_family(struct paxos_id id)
{
    return has_mark(id, MARK_SUCCESSOR) || has_mark(id, MARK_CHOSEN_SUCCESSOR);
}

/* Any other cluster is the first of its family. */
static uint64_t family_of(struct paxos_id id)
{
    return low_bits(origin_has_family(id) ? id.low : digest_pair(id.high, id.low), 32);
}

/* The time at which a successor began, counted in revisions. */
static uint64_t start_of(struct paxos_id id)
{
    return origin_has_family(id) ? (id.high >> (64 - START_BITS)) * REVISIONS_PER_MS : 0;
}

struct paxos_id origin_draw_empty(uint64_t first_revision, struct paxos_id random)
{
    if (first_revision == 0) {
        return (struct paxos_id){random.high, marked(MARK_EMPTY, random.low)};
    }
    const uint64_t salt = low_bits(random.low, 32 - CHECK_BITS);
    const uint64_t high = digest_pair(0, salt) ^ (first_revision << (64 - REVISION_BITS) |
                                                  random.high >> REVISION_BITS);
    return (struct paxos_id){
        high, marked(MARK_EMPTY,
                     salt << CHECK_BITS | low_bits(digest_pair(high, salt), CHECK_BITS))};
}

/* It starts after its predecessor, even by a clock that was set back. */
struct paxos_id origin_draw_successor(struct paxos_id predecessor,
                                      bool has_chosen_jump,
                                      uint64_t wall_us,
                                      struct paxos_id random)
{
    const uint64_t start = origin_next_revision(start_of(predecessor), wall_us);
    const uint64_t start_ms = (start + REVISIONS_PER_MS - 1) / REVISIONS_PER_MS;
    return (struct paxos_id){
        .high = smaller(start_ms, low_bits(UINT64_MAX, START_BITS)) << (64 - START_BITS) |
                low_bits(random.high, 64 - START_BITS),
        .low = marked(has_chosen_jump ? MARK_CHOSEN_SUCCESSOR : MARK_SUCCESSOR,
                      id_is_none(predecessor) ? random.low : family_of(predecessor))};
}

uint64_t origin_first_revision(struct paxos_id id)
{
    const uint64_t salt = low_bits(id.low, 32) >> CHECK_BITS;
    const bool has_one = has_mark(id, MARK_EMPTY) &&
                         low_bits(id.low ^ digest_pair(id.high, salt), CHECK_BITS) == 0;
    return has_one ? (id.high ^ digest_pair(0, salt)) >> (64 - REVISION_BITS) : 0;
}

bool origin_is_restored_cluster(struct paxos_id id)
{
    return origin_has_family(id) || (!has_mark(id, MARK_EMPTY) && is_old_restored(id));
}

/* The random bits order two that began in the same millisecond. */
bool origin_is_successor(struct paxos_id id, struct paxos_id other)
{
    if (!origin_has_family(id)) {
        return is_old_successor(id, other);
    }
    return family_of(id) == family_of(other) &&
           (!origin_has_family(other) || id.high > other.high);
}

void origin_enter_cluster(struct kv *kv, struct paxos_id cluster_id)
{
    const uint64_t revision = kv_revision(kv);
    uint64_t jump = find_old_jump(cluster_id, revision);
    uint64_t chance = cluster_id.high;
    if (origin_has_family(cluster_id)) {
        jump = pass_revision(revision, start_of(cluster_id)) - revision;
        chance = digest_pair(cluster_id.high, cluster_id.low);
    }
    kv_leave_cluster(kv, origin_has_chosen_jump(cluster_id) ? 0 : jump,
                     chance >> (64 - SESSION_GAP_BITS) | 1);
}

uint64_t origin_translate_session(struct paxos_id cluster_id, uint64_t session)
{
    // With its top bit, the mask is a number that no cluster counts up to.
    uint64_t mask =
        UINT64_C(1) << SESSION_GAP_BITS | low_bits(cluster_id.high, SESSION_GAP_BITS);
    bool is_masked = has_mark(cluster_id, MARK_EMPTY) && session != 0 && session != mask;
    return is_masked ? session ^ mask : session;
}
