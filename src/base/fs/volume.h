/*
 * volume.h - measures the space of a real file system, and reserves it for files (W9).
 *
 * Thread: any.
 */
#ifndef CONSENS_BASE_FS_VOLUME_H
#define CONSENS_BASE_FS_VOLUME_H

#include <stdint.h>

/* Of the volume that holds an open file or directory. Both ignore quotas. */
uint64_t volume_free_bytes(int handle); // for any user; UINT64_MAX: unknown
uint64_t volume_used_bytes(int handle); // 0: unknown

/* `reserve` of struct files. */
int volume_reserve(void *context, int handle, uint64_t bytes);

/*
 * XFS may refuse a rename on a full volume. So a running node keeps a ballast file there, whose
 * space it gives up for the moment of such a rename. Each rename creates or refills that file, and
 * returns 0 or a negated errno.
 */
bool volume_needs_ballast(int directory);
int volume_rename_with_ballast(int directory, const char *from, const char *to);

#endif
