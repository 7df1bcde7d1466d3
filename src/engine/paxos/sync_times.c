#include "engine/paxos/sync_times.h"

#include "base/extremes.h"
#include "engine/paxos/core.h"

/*
 * The speed of this node's disk and of its peers' disks: which one is slow alone (E5, E6), and how
 * long to wait while all are slow (E10). Safety depends on none of it.
 */

enum {
    SLOW_SYNCS = 3,             // E6: this many in a row make a disk slow ...
    SLOW_FLOOR_US = 50 * 1000,  // ... if each takes longer than this,
    SLOW_TIMES_PRESENT = 10,    // this many times the transferee's present syncs,
    SLOW_TIMES_PEAK = 2,        // and this many times the peak of the other nodes
    LATE_US = 1000 * 1000,      // E5, E6: one sync is late after this time ...
    LATE_TIMES_PEAK = 4,        // ... and this many times the peak of the other nodes
    STUCK_US = 3000 * 1000,     // E10: one sync is stuck after this time ...
    STUCK_TIMES_USUAL = 2,      // ... and this many times the disk's median
    SYNC_MAX_US = 10000 * 1000, // a longer sync was an outage, and counts as this long
    PEAK_PERIOD_MS = 5000,      // a peak is remembered for one or two of these
    // A promise takes three syncs, and may wait for an earlier one and for a seal.
    STALL_SYNCS = 8,
    WARNING_USUAL_US = 100 * 1000,  // a median that is worth a warning
    WARNING_SINGLE_US = 500 * 1000, // ... and a single sync
    WARNING_MS = 15 * 1000,         // after the last sync
};

/* ---- this node's syncs ---- */

/* Age 0 is the latest. Missing samples are 0, so they count as fast syncs. */
static const struct sync_sample *sample_of(const struct disk *disk, uint32_t age)
{
    return &disk->samples[(disk->sample_count + SYNC_SAMPLES - 1 - age) % SYNC_SAMPLES];
}

static uint64_t median_us(const struct disk *disk)
{
    uint64_t sorted[SYNC_SAMPLES];
    for (uint32_t i = 0; i < SYNC_SAMPLES; i++) {
        sorted[i] = disk->samples[i].sync_us;
    }
    return quorum_slot(sorted, SYNC_SAMPLES, SYNC_SAMPLES / 2 + 1);
}

/* A median alone would hide for three syncs that the disk has become slow. */
uint32_t sync_times_present_us(const struct disk *disk)
{
    uint64_t latest_us = larger(sample_of(disk, 0)->sync_us, disk->in_flight_us);
    uint64_t sync_us = larger(median_us(disk), latest_us);
    return sync_us < SYNC_MAX_US ? (uint32_t)sync_us : SYNC_MAX_US;
}

static bool is_stuck(const struct disk *disk)
{
    return disk->in_flight_us >= STUCK_US &&
           disk->in_flight_us >= STUCK_TIMES_USUAL * median_us(disk);
}

bool sync_times_is_stuck(const struct paxos_core *core)
{
    return is_stuck(&core->disk);
}

void sync_times_note_running(struct paxos_core *core, uint64_t sync_us)
{
    core->disk.in_flight_us = sync_us;
    sync_times_note_report(core, core->settings.member_index,
                           sync_times_present_us(&core->disk));
}

void sync_times_note_finished(struct paxos_core *core, uint64_t sync_us)
{
    struct disk *disk = &core->disk;
    const struct sync_sample last = *sample_of(disk, 0);
    disk->samples[disk->sample_count++ % SYNC_SAMPLES] = (struct sync_sample){
        .sync_us = sync_us < SYNC_MAX_US ? sync_us : SYNC_MAX_US,
        .durable_before =
            sync_us > 2 * last.sync_us ? core->log.durable : last.durable_before,
    };
    disk->finished_ms = core->now_ms;
    sync_times_note_running(core, 0);
}

uint64_t paxos_slow_sync_ms(const struct paxos_core *core)
{
    const struct disk *disk = &core->disk;
    uint64_t sync_us = larger(sync_times_present_us(disk), disk->in_flight_us);
    bool is_recent =
        disk->in_flight_us > 0 || core->now_ms < disk->finished_ms + WARNING_MS;
    bool is_slow = median_us(disk) >= WARNING_USUAL_US || sync_us >= WARNING_SINGLE_US;
    return is_recent && is_slow ? sync_us / 1000 : 0;
}

/* ---- peaks: the longest sync of each member in the last 5 to 10 s ---- */

static struct sync_peak aged_peak(const struct paxos_core *core, uint32_t member)
{
    const struct sync_peak *peak = &core->peers[member].sync_peak;
    uint64_t period = core->now_ms / PEAK_PERIOD_MS;
    if (peak->period == period) {
        return *peak;
    }
    return (struct sync_peak){.period = period,
                              .last_us = peak->period + 1 == period ? peak->now_us : 0};
}

void sync_times_note_report(struct paxos_core *core, uint32_t member, uint32_t disk_us)
{
    struct sync_peak peak = aged_peak(core, member);
    if (disk_us > peak.now_us && disk_us != UINT32_MAX) {
        peak.now_us = disk_us < SYNC_MAX_US ? disk_us : SYNC_MAX_US;
    }
    core->peers[member].sync_peak = peak;
}

static uint64_t peak_us(const struct paxos_core *core, uint32_t member)
{
    struct sync_peak peak = aged_peak(core, member);
    bool is_own = member == core->settings.member_index;
    return larger(larger(peak.now_us, peak.last_us),
                  is_own ? sync_times_present_us(&core->disk) : 0);
}

/* Voters that are silent, unfit or stuck are no reason to wait. */
static bool is_working(const struct paxos_core *core, uint32_t member)
{
    if (member == core->settings.member_index) {
        return !is_stuck(&core->disk);
    }
    return mask_has(election_heard(core) >> HEARD_VOTERS, member) &&
           core->peers[member].reply.disk_us != UINT32_MAX;
}

/*
 * The peak of the slowest disk in the fastest quorum of the working voters in the mask; of the
 * slowest of them if they are too few.
 */
static uint64_t quorum_peak_us(const struct paxos_core *core, uint32_t members)
{
    uint32_t voters = known_members_voters(core);
    uint64_t peaks_us[PAXOS_MEMBERS_MAX];
    uint32_t count = 0;
    for (uint32_t member = 0; member < core->index_count; member++) {
        if (is_working(core, member) && mask_has(voters & members, member)) {
            peaks_us[count++] = peak_us(core, member);
        }
    }
    if (count == 0) {
        return 0;
    }
    uint32_t quorum = paxos_quorum_accept(mask_count(voters));
    return quorum_slot(peaks_us, count, count > quorum ? count - quorum + 1 : 1);
}

/* ---- the stall time (E10) ---- */

static uint64_t stall_ms_for(const struct paxos_core *core, uint64_t sync_us)
{
    return larger(core->settings.stall_ms, STALL_SYNCS * sync_us / 1000);
}

uint64_t paxos_stall_ms(const struct paxos_core *core)
{
    return stall_ms_for(core, quorum_peak_us(core, UINT32_MAX));
}

uint64_t paxos_member_stall_ms(const struct paxos_core *core, uint32_t member)
{
    return stall_ms_for(core, is_working(core, member) ? peak_us(core, member) : 0);
}

bool sync_times_is_slow(const struct paxos_core *core, uint32_t member)
{
    return peak_us(core, member) > SLOW_FLOOR_US;
}

uint64_t sync_times_longest_wait_ms(const struct paxos_core *core, uint32_t member)
{
    return STALL_SYNCS * peak_us(core, member) / 1000;
}

/* Beside fast disks a stuck one is late before it reports LATE_US, so that is a finished sync. */
uint64_t sync_times_excuse_ms(const struct paxos_core *core, uint32_t member)
{
    uint64_t sync_us = peak_us(core, member);
    bool is_excused =
        member == core->settings.member_index
            ? !is_stuck(&core->disk)
            : core->peers[member].reply.disk_us != UINT32_MAX || sync_us >= LATE_US;
    return is_excused ? sync_times_longest_wait_ms(core, member) : 0;
}

/* ---- a disk that is slow alone (E5, E6) ---- */

static bool is_late_for(const struct paxos_core *core, uint32_t members)
{
    const struct disk *disk = &core->disk;
    return disk->in_flight_us >= LATE_US &&
           (is_stuck(disk) ||
            disk->in_flight_us >= LATE_TIMES_PEAK * quorum_peak_us(core, members));
}

bool sync_times_is_late(const struct paxos_core *core)
{
    return is_late_for(core, UINT32_MAX);
}

/*
 * An idle disk reports the speed that it had before all became slow. So the transferee's report
 * counts only if it shows slots that this node did not have when its slow syncs began.
 */
bool sync_times_is_outrun(const struct paxos_core *core, uint32_t transferee)
{
    const struct disk *disk = &core->disk;
    const struct paxos_heartbeat_reply *reply = &core->peers[transferee].reply;
    uint32_t others = ~(1u << core->settings.member_index);
    if (is_stuck(disk)) {
        return true;
    }
    if (!quorum_accepts(known_members_voters(core), others)) {
        return false; // one of two voters: writes wait for this disk under either leader
    }
    if (reply->durable > core->log.durable && is_late_for(core, others)) {
        return true;
    }
    uint64_t limit_us =
        larger(larger(SLOW_FLOOR_US, SLOW_TIMES_PRESENT * (uint64_t)reply->disk_us),
               SLOW_TIMES_PEAK * quorum_peak_us(core, others));
    uint32_t slow = 0;
    while (slow < SLOW_SYNCS && sample_of(disk, slow)->sync_us > limit_us) {
        slow++;
    }
    return slow == SLOW_SYNCS &&
           reply->durable > sample_of(disk, SLOW_SYNCS - 1)->durable_before;
}

/*
 * The disks' part in the expected time of a commit. The quorum's recent peak counts only by its
 * excess over the warning threshold, so ordinary jitter leaves this node's median.
 */
uint64_t paxos_usual_sync_ms(const struct paxos_core *core)
{
    uint64_t peak_ms = quorum_peak_us(core, UINT32_MAX) / 1000;
    return larger(median_us(&core->disk) / 1000, minus(peak_ms, WARNING_USUAL_US / 1000));
}
