/*
 * export_thread.h - converts a node's snapshot on a thread of its own, and hands etcd's file to the
 * owner in parts. The thread is at most two parts ahead. It keeps the snapshot open, so the node
 * may replace that meanwhile.
 *
 * Thread: one owner, which never blocks.
 */
#ifndef CONSENS_ETCD_FILE_EXPORT_THREAD_H
#define CONSENS_ETCD_FILE_EXPORT_THREAD_H

#include "base/bytes.h"

enum export_thread_state {
    EXPORT_THREAD_OPENING,
    EXPORT_THREAD_RUNNING, // the snapshot is open
    EXPORT_THREAD_DONE,    // all parts were taken
    // the snapshot cannot be opened; a newer one may have replaced it
    EXPORT_THREAD_UNREADABLE,
    EXPORT_THREAD_FAILED,
};

/* The last one is the hash, and only follows a complete database. */
struct export_thread_part {
    struct cs_view bytes;
    uint64_t remaining_bytes; // of the database
    uint64_t revision;
};

struct export_thread;

/* Takes one of the node's places for a backup (RESOURCE_BACKUPS). NULL: none is free. */
struct export_thread *export_thread_new(void);
/* Ends the thread soon. Accepts NULL. */
void export_thread_destroy(struct export_thread **exporter);
/* Blocks until all export threads, which must have been destroyed, have ended. */
void export_thread_await_all(void);

/*
 * Call it once. Returns an eventfd, which is signaled after each change and lasts as long as the
 * object; or -1, if descriptors or threads are used up.
 */
int export_thread_start(struct export_thread *exporter,
                        const char *directory,
                        uint64_t slot);

/* False: no part is ready. It is valid until the next call. */
bool export_thread_take(struct export_thread *exporter,
                        struct export_thread_part *out_part);
enum export_thread_state export_thread_state(struct export_thread *exporter);
/* The message of EXPORT_THREAD_UNREADABLE and EXPORT_THREAD_FAILED. */
const char *export_thread_error(const struct export_thread *exporter);

#endif
