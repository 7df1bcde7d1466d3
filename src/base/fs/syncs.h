/*
 * syncs.h - lets a thread observe each of its syncs of a real directory, to time them one by one.
 *
 * Thread: any; each has its own observer.
 */
#ifndef CONSENS_BASE_FS_SYNCS_H
#define CONSENS_BASE_FS_SYNCS_H

/* From now on `begins` is called before each sync of the calling thread. NULL ends that. */
void syncs_observe(void (*begins)(void *context), void *context);
/* The calling thread is about to sync. */
void syncs_announce(void);

#endif
