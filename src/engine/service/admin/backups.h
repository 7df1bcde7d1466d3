/*
 * backups.h - sends snapshots to clients, in parts.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_ENGINE_SERVICE_ADMIN_BACKUPS_H
#define CONSENS_ENGINE_SERVICE_ADMIN_BACKUPS_H

#include "engine/service/pending/barrier.h"

struct backup_start { // lets a retry continue the backup that it started
    uint64_t connection;
    cs_slot slot; // the snapshot must include this slot
    uint64_t until_ms;
    bool is_local;
};

struct backups {
    struct replica *replica;
    struct responder *responder;
    struct barrier *barrier;
    struct backup_start starts[LIMIT_BACKUPS];
    struct waiter_list new;     // waiting for a snapshot
    struct waiter_list reading; // waiting for a part of a snapshot
    bool is_reading;            // the snapshot worker is reading a part
};

void backups_add(struct backups *backups,
                 const struct requester *from,
                 const struct request *request);
/* The backup has passed its barrier. */
void backups_confirm(struct backups *backups, struct waiter *waiter);
/* End of a turn: requests the snapshots and parts that backups are waiting for. */
void backups_flush(struct backups *backups);
/* See replica_observer.snapshot_read. */
bool backups_take_part(struct backups *backups,
                       uint64_t request_id,
                       const struct snapshot_notice *part,
                       uint64_t revision);

#endif
