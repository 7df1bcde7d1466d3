/*
 * book_store.h - writes the address book to the file `members` in the background. Only the newest
 * book counts, and a failed write is repeated: addresses are hints, so the node goes on (Z9).
 *
 * Thread: one owner.
 */
#ifndef CONSENS_NODE_BOOK_STORE_H
#define CONSENS_NODE_BOOK_STORE_H

#include "base/task.h"
#include "fs/files.h"
#include "wire/card.h"

struct book_store { // starts as zero
    const struct files *files;
    struct task *task;
    struct cs_buffer newest; // packed
    bool is_dirty;           // `newest` has not been passed to the task
    bool is_writing;
    uint64_t retry_ms; // not 0 after a failed write
};

/* Leaves `out_book` zero if the file is missing or damaged; the latter is logged. */
void book_store_load(struct book_store *store,
                     const struct files *files,
                     struct address_book *out_book);
void book_store_put(struct book_store *store, const struct address_book *book);
/* Records that the run with this boot number ends with a clean stop. */
void book_store_note_stop(struct book_store *store, uint64_t boot);
/* Starts and finishes writes without blocking. Call it after each turn. */
void book_store_tick(struct book_store *store, uint64_t now_ms);
/* Waits until the newest book is written, or that has failed. Call it before closing the files. */
void book_store_fini(struct book_store *store);

/* Only reads the file, like book_store_load(). */
void book_store_read(const struct files *files, struct address_book *out_book);
/* Only writes it, durably. Returns 0 or an errno. */
int book_store_write(const struct files *files, const struct address_book *book);

#endif
