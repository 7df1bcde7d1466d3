/*
 * queued.h - records on their way to the disk. A queued record holds references to its payloads,
 * so they are copied only once: into the block that is written.
 *
 * Thread: one owner at a time. The engine makes a record and passes it to the log thread.
 */
#ifndef CONSENS_ENGINE_WAL_QUEUED_H
#define CONSENS_ENGINE_WAL_QUEUED_H

#include "base/shared.h"

#include <consens/paxos.h>

struct queued_record;

/*
 * `entries` include their chains (paxos_entry_at()). Always pass `config` and `watermarks`: some
 * kinds of records contain them. Call this before the core's next step. The record takes its own
 * references.
 */
struct queued_record *queued_record_new(const struct paxos_persist *persist,
                                        const struct paxos_entry *entries,
                                        struct shared *const *payloads,
                                        const struct paxos_config *config,
                                        const struct paxos_watermark *watermarks);
/* Its size in a block. */
size_t queued_record_bytes(const struct queued_record *record);
/* Writes queued_record_bytes() bytes. */
void queued_record_pack(const struct queued_record *record, uint8_t *to);
void queued_record_destroy(struct queued_record **record);

struct record_queue { // first in, first out; starts zeroed
    struct queued_record *first;
    struct queued_record *last;
    size_t bytes; // of all records
};

void record_queue_push(struct record_queue *queue, struct queued_record **record);
/* Packs as many records from the front as fit, and leaves them queued. The first one must fit. */
struct cs_view
record_queue_pack(const struct record_queue *queue, uint8_t *to, size_t bytes_max);
/* Destroys the records that make up the first `bytes`. */
void record_queue_drop(struct record_queue *queue, size_t bytes);

#endif
