/*
 * crowding.h - how many connections the listener may keep. Its idle ones are cheap to open again,
 * so they yield open files and memory to all other clients.
 *
 * Thread: the listener's.
 */
#ifndef CONSENS_NET_CROWDING_H
#define CONSENS_NET_CROWDING_H

#include <stdbool.h>
#include <stdint.h>

/*
 * Counts the connections in MEMORY_CONNECTIONS, with `buffer_bytes` for the input and TLS of those
 * that are not strangers, whose memory has its own limit. True: one must close.
 */
bool crowding_update(uint32_t count,
                     uint32_t stranger_count,
                     uint64_t buffer_bytes,
                     uint64_t *counted_bytes);

#endif
