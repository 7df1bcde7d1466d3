/*
 * members_writer.h - writes the address book to the file `members` in the background. Only the
 * newest one counts, and a failed write is repeated: addresses are hints, so the node goes on
 * (Z9).
 *
 * Thread: one owner.
 */
#ifndef CONSENS_NODE_RUN_MEMBERS_WRITER_H
#define CONSENS_NODE_RUN_MEMBERS_WRITER_H

#include "node/datadir/small_writer.h"
#include "protocol/wire/member_info.h"

struct members_writer { // starts as zero
    const struct files *files;
    struct small_writer file;
    struct cs_buffer newest; // packed
    bool is_dirty;           // `newest` has not been passed to `file`
    uint64_t retry_ms;       // of the last write, if it fails
};

/* Leaves `out_address_book` zero if the file is missing or damaged; the latter is logged. */
void members_writer_load(struct members_writer *writer,
                         const struct files *files,
                         struct address_book *out_address_book);
void members_writer_put(struct members_writer *writer,
                        const struct address_book *address_book);
/* Records that the run with this boot number ends with a clean stop. */
void members_writer_note_stop(struct members_writer *writer, uint64_t boot);
/* Starts and finishes writes without blocking. Call it after each turn. */
void members_writer_tick(struct members_writer *writer, uint64_t now_ms);
/*
 * Waits until the newest address book is written, or that has failed. Call it before closing the
 * files.
 */
void members_writer_fini(struct members_writer *writer);

/* Only reads the file, like members_writer_load(). */
void members_writer_read(const struct files *files,
                         struct address_book *out_address_book);
/* Only writes it, durably. Returns 0 or an errno. */
int members_writer_write(const struct files *files,
                         const struct address_book *address_book);

#endif
