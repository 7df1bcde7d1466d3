/*
 * backup_limit.h - counts the backups that the node is sending over HTTP and over etcd's API, which
 * share LIMIT_BACKUPS.
 *
 * Thread: any.
 */
#ifndef CONSENS_LIMITS_BACKUP_LIMIT_H
#define CONSENS_LIMITS_BACKUP_LIMIT_H

#include <stdbool.h>

enum {
    // A transfer in etcd's format ends if the client reads nothing for this long, ...
    LIMIT_BACKUP_UNREAD_MS = 30 * 1000,
    // ... or after this time, once a newer snapshot has replaced its file.
    LIMIT_BACKUP_MS = 3600 * 1000,
};

/* False: the limit is reached, and nothing was counted. */
bool backup_limit_enter(void);
void backup_limit_leave(void);

#endif
