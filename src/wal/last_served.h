/*
 * last_served.h - the file `shown`, in which a node that stops records the last slot that its
 * clients can have seen (N4). The log cannot tell that: a node applies slots before they are on its
 * own disk.
 *
 *   offset  bytes
 *        0      8  the boot number of the run that wrote the file
 *        8      8  the slot
 *       16      8  XXH3 of the above; zeros follow
 *
 * The file is valid only if the digest matches and no other run has begun since. It is optional.
 *
 * Thread: one at a time.
 */
#ifndef CONSENS_WAL_LAST_SERVED_H
#define CONSENS_WAL_LAST_SERVED_H

#include "fs/files.h"

#include <consens/paxos.h>

#define LAST_SERVED_NAME "shown"

/* Call it when the run serves no more. A failure is ignored, as it equals a crash. */
void last_served_write(const struct files *files, uint64_t boot, cs_slot slot);

/* The slot that the previous run has recorded, or 0. */
cs_slot last_served_read(const struct files *files,
                         const struct paxos_recovered *recovered);

#endif
