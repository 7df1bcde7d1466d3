/*
 * stale_disk.h - data directories after mistakes of operators. Each may lack what its node
 * acknowledged, so that the node must become a guest (src/engine/wal/stale.c).
 *
 * Thread: the test's.
 */
#ifndef CONSENS_TESTS_UNIT_SUPPORT_STALE_DISK_H
#define CONSENS_TESTS_UNIT_SUPPORT_STALE_DISK_H

#include "support/log_fixture.h"

enum { MISTAKES = 7 };

struct mistake {
    const char *name;
    /* Writes a log of two segments and makes the mistake; nobody has the log open. */
    void (*make)(struct log_fixture *fixture);
    enum wal_staleness staleness;
    const char *words; // of the sentence
};

extern const struct mistake MISTAKE_TABLE[MISTAKES];

/* A started member's log: two segments, a note at the end. Stopped. */
void stale_disk_write(struct log_fixture *fixture);
/* Directory and files are other ones from the next opening on, as after `cp -a`. */
void stale_disk_copy(struct log_fixture *fixture);
/* From the next opening on each file has so many names; 1 again: 0. */
void stale_disk_link(struct log_fixture *fixture, uint32_t link_count);
/* Makes the superblock that of an earlier release, which noted no identities. */
void stale_disk_forget_identities(struct log_fixture *fixture);

#endif
