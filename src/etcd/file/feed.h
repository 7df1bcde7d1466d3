/*
 * feed.h - converts a node's snapshot on a thread of its own, and hands etcd's file to the owner in
 * parts. The thread is at most two parts ahead. It keeps the snapshot open, so the node may replace
 * that meanwhile.
 *
 * Thread: one owner, which never blocks.
 */
#ifndef CONSENS_ETCD_FILE_FEED_H
#define CONSENS_ETCD_FILE_FEED_H

#include "base/bytes.h"

enum feed_state {
    FEED_OPENING,
    FEED_RUNNING,    // the snapshot is open
    FEED_DONE,       // all parts were taken
    FEED_UNREADABLE, // the snapshot cannot be opened; a newer one may have replaced it
    FEED_FAILED,
};

struct feed_part { // the last one is the hash, and only follows a complete database
    struct cs_view bytes;
    uint64_t remaining_bytes; // of the database
    uint64_t revision;
};

struct feed;

/* Takes one of the node's places for a backup (base/backup_limit.h). NULL: none is free. */
struct feed *feed_new(void);
/* Ends the thread soon. Accepts NULL. */
void feed_destroy(struct feed **feed);
/* Blocks until the threads of all feeds, which must have been destroyed, have ended. */
void feed_await_all(void);

/*
 * Call it once. Returns an eventfd, which is signaled after each change and lasts as long as the
 * feed; or -1, if descriptors or threads are used up.
 */
int feed_start(struct feed *feed, const char *directory, uint64_t slot);

/* False: no part is ready. It is valid until the next call. */
bool feed_take(struct feed *feed, struct feed_part *out_part);
enum feed_state feed_state(struct feed *feed);
/* The message of FEED_UNREADABLE and FEED_FAILED. */
const char *feed_error(const struct feed *feed);

#endif
