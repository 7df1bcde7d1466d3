/*
 * builder.h - builds a bbolt database from sorted rows, one bucket after the other. Each page is
 * written as soon as it is full, so the builder holds only one leaf, and one branch of each level.
 *
 *   meta | meta | empty free list | the pages of each bucket | the leaf that names the buckets
 *
 * Thread: one owner.
 */
#ifndef CONSENS_ETCD_FILE_BUILDER_H
#define CONSENS_ETCD_FILE_BUILDER_H

#include "base/bytes.h"

enum {
    BUILDER_PAGE_BYTES = 4096,
    BUILDER_LEVELS = 8, // more than the largest backup needs
};

typedef bool builder_write(void *context, struct cs_view bytes);

struct builder {          // starts zeroed
    builder_write *write; // NULL: it only counts the pages
    void *context;
    uint64_t page_count;
    bool has_failed; // a write has failed, and no other follows
    struct cs_buffer
        levels[BUILDER_LEVELS]; // the elements of the next nodes, the leaf's first
    struct cs_buffer leaf;      // its keys and values
    struct cs_buffer head;      // of the page that is being written
};

/* Writes the first pages. A run with the same rows and without `write` yields the page count. */
void builder_begin(struct builder *builder,
                   uint64_t page_count,
                   builder_write *write,
                   void *context);

/* Adds a row with a key of up to 256 bytes. The caller fills in the value before the next call. */
uint8_t *builder_add(struct builder *builder, struct cs_view key, size_t value_bytes);
/* Returns the bucket's root page. */
uint64_t builder_end_bucket(struct builder *builder);
/* Writes the last page. The names must ascend. */
void builder_end(struct builder *builder,
                 const char *const *names,
                 const uint64_t *roots,
                 size_t count);

void builder_fini(struct builder *builder);

#endif
