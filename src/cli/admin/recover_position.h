/*
 * recover_position.h - the log position by which survivors are compared (M7), from a report or
 * a backup of `consens recover FILE`.
 *
 * A backup's header has no ballot. It cannot get one, because its digest names the restored
 * cluster, and equal logs must yield the same name. So `recover` puts a label into the padding of
 * the second index, which every reader of snapshots ignores. It ends where the last header begins:
 *
 *    0  12  accepted ballot: epoch, round, node; little endian
 *   12   4  1 if the log was cut off at damage, else 0
 *   16   8  decided slot
 *   24   8  low half of the XXH3-128 of bytes 0 .. 23, seeded by that of the header's digest
 *
 * It is valid if that digest matches. A backup whose padding is shorter gets no label.
 *
 * Thread: main only.
 */
#ifndef CONSENS_CLI_ADMIN_RECOVER_POSITION_H
#define CONSENS_CLI_ADMIN_RECOVER_POSITION_H

#include "base/error.h"
#include "engine/snapshot/head.h"
#include "engine/wal/fields.h"

// The parser recognizes a whole report, and a partial recovery, by these words.
#define REPORT_CHOICE "If several nodes still have their data"
#define REPORT_DAMAGE "The log is damaged"

struct log_position {
    const char *path;
    char node[128];         // "" for a backup
    struct id_text cluster; // "" for a report of release 0.6.0 or earlier
    cs_slot length;

    bool has_ballot; // false for a backup without a label; the next three are then zero
    struct paxos_ballot accepted;
    cs_slot decided; // at most `length`
    bool is_partial;

    bool is_backup;
    struct snapshot_head head;
};

/* Labels an open backup; needs `head`, `accepted`, `decided` and `is_partial`. 0 or an errno. */
int recover_write_label(int handle, const struct log_position *position);

/* Reads a report, as text or JSON, or verifies a backup. Returns an exit code. */
int recover_read_position(const char *path,
                          struct log_position *out_position,
                          struct error *out_error);

#endif
