/*
 * pasts.h - judges the history that a start loads from its files, and damages those files.
 *
 *   V4   It reaches as far back as before, within its size. Otherwise the node has had a reason,
 *        and reports the loss. Each record is the one that the node had when it took the snapshot.
 *   V11  A value that was erased by the snapshot's slot is not there.
 *
 * Thread: any one at a time.
 */
#ifndef CONSENS_TESTS_SIM_PASTS_H
#define CONSENS_TESTS_SIM_PASTS_H

#include "base/bytes.h"
#include "base/error.h"
#include "sim/random.h"

#include <consens/paxos.h>

struct replica;
struct sim_disk;

struct pasts {                // what one data directory must remember
    struct cs_buffer records; // struct past_record, by revision
    uint64_t floor;           // they begin after this revision ...
    uint64_t revision;        // ... and end with this one
    uint64_t erasure_count;   // the history's, when they were last compared with it
    uint64_t last_floor;      // the history's, when the last run ended
    uint64_t last_readable;
    struct paxos_id incarnation;
    struct random random;
    bool is_judged; // the start of this run
    bool was_short; // of space, or a call has failed, at any time
    bool
        has_reason; // damage or a peer's snapshot, since the last start that lost nothing
};

struct pasts_verdict {
    const char *rule; // that is broken; nullptr: none is
    struct error why;
    bool is_loaded; // whole, and not empty
    bool is_lost;
    uint64_t erased_count; // of the loaded records
};

void pasts_reset(struct pasts *pasts, uint64_t seed, uint32_t index);
void pasts_fini(struct pasts *pasts);
/* The node begins a snapshot. */
void pasts_note_snapshot(struct pasts *pasts, const struct replica *replica);
/* The process ends. */
void pasts_note_end(struct pasts *pasts, const struct replica *replica);
/* Before a start reads the files. True: it has damaged one. */
bool pasts_maybe_damage(struct pasts *pasts, struct sim_disk *disk);
/* The start has loaded the files, and has not replayed the log yet. */
struct pasts_verdict pasts_judge(struct pasts *pasts, const struct replica *replica);

#endif
