/*
 * reads.h - the results of reads: the revision that a read shows, and its response. read_path.c
 * decides when they are produced.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_ENGINE_SERVICE_RESULTS_READS_H
#define CONSENS_ENGINE_SERVICE_RESULTS_READS_H

#include "base/error.h"
#include "engine/kv/store/list_page.h"
#include "engine/replica/inspect.h"

struct state_read { // the part of a request that determines its result
    struct operation op;
    struct cs_view branches; // of a transaction that only reads
    struct past past;
    struct undoing undoing;
    uint64_t user;
    bool is_etcd;
    bool wants_leases;
    bool wants_users;
    uint8_t scan_flags; // these two: as in struct scan_step
    uint32_t page_bytes;
};

static_assert(sizeof(struct state_read) <= 256,
              "GCC copies more with a call of memcpy()");

struct read_memory { // backs the views of the latest response
    struct cs_buffer page;
    struct error message;
};

/* Copies the bytes of the views into an empty buffer, and points the views at them. */
void read_keep(struct state_read *read, struct cs_buffer *storage);

/*
 * Sets the response, whose revision is the one that the read shows, and adds to *work. False: the
 * read needs a scan of that revision, and the response has nothing else.
 */
bool read_try(const struct replica *replica,
              const struct state_read *read,
              struct read_memory *memory,
              uint64_t *work,
              struct response *out_response);

/* The query of that scan. Requires read_keep(). */
struct page_query read_query(const struct state_read *read);
/* The response from a finished scan of `revision`, whose items are in memory->page. */
struct response read_conclude(const struct replica *replica,
                              const struct state_read *read,
                              uint64_t revision,
                              const struct list_page *page,
                              struct read_memory *memory);

#endif
