/*
 * log_space.h - the log thread's care for disk space. It has the helper prepare segments (W6) and
 * remove obsolete files (W8), one job at a time, keeps the log within its share (S10), and tells
 * the engine whether there is space.
 *
 * Thread: the log thread.
 */
#ifndef CONSENS_ENGINE_WAL_LOG_SPACE_H
#define CONSENS_ENGINE_WAL_LOG_SPACE_H

#include "engine/wal/log_thread.h"

/* Sends WAL_COMPLETION_SPACE if its content has changed. */
void log_space_report(struct log_writer *log);
void log_space_take_limit(struct log_writer *log, const struct wal_limit *limit);

/* Gives an idle helper its next job, if one is due. */
void log_space_request(struct log_writer *log);
/* Takes the helper's replies. False: the disk has failed (W5). */
bool log_space_take_prepared(struct log_writer *log,
                             const struct helper_prepared *prepared);
void log_space_take_removed(struct log_writer *log, const struct helper_removed *removed);

/* Holds the pending records until the helper has created a segment. */
void log_space_wait(struct log_writer *log);
void log_space_stop_waiting(struct log_writer *log);

/*
 * Call after wal_set_base(), with the sizes of the segments and the snapshot that it made obsolete.
 * WAL_COMPLETION_COMPACTED follows, now or after their removal.
 */
void log_space_begin_removal(struct log_writer *log,
                             uint64_t segment_bytes,
                             uint64_t snapshot_bytes);

#endif
