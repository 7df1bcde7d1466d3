/*
 * files.h - the table of file operations for the data directory. The simulator and the crash tests
 * provide their own implementations.
 *
 * Names are relative to the data directory. Calls return 0, a count, a handle or a negated errno.
 * Interrupted calls are retried; short writes are not. Offsets, sizes and buffers of reads and
 * writes are aligned to FILES_ALIGN_BYTES.
 *
 * Thread: any; each handle belongs to the thread that opened it.
 */
#ifndef CONSENS_BASE_FS_FILES_H
#define CONSENS_BASE_FS_FILES_H

#include "base/fault_switch.h"
#include "base/plain_files.h"

#include <stddef.h>
#include <stdint.h>

enum {
    FILES_ALIGN_BYTES = 4096, // for direct I/O
    FILES_NAME_BYTES = 64,    // longer names do not belong to the node
    // Background work writes this much per call. A commit may wait for one such call.
    FILES_STEP_BYTES = 256 * 1024,
};

struct files_listing {
    void (*on_name)(void *context, const char *name);
    void *context;
};

enum { FILES_DIRECTORY = -1 }; // the handle of the data directory itself

struct files_identity { // of a file or the directory
    // Differs in a copy: the creation time in ns, or the inode if that is unknown; 0 if both are.
    uint64_t id;
    uint32_t link_count; // number of hard links, in this directory and elsewhere
    // The file has no reserved space, but a new file would: it is sparse, or btrfs copies it.
    bool lacks_space;
    // A file's space, including any after its end. For the directory: the volume's used space.
    uint64_t used_bytes;
    // The end of the file that was allocated but never written. Only a hint; 0 if it is unknown.
    uint64_t unwritten_bytes;
};

/*
 * Repeats pread() until it has `bytes` or the file ends, and returns the count or a negated errno.
 * `align_bytes` is FILES_ALIGN_BYTES if the handle may use direct I/O, and otherwise 1.
 */
int64_t
files_pread(int handle, void *data, size_t bytes, uint64_t offset, size_t align_bytes);

/*
 * The errno for the result `written` of write_at or write_through; 0 if all `bytes` were written. A
 * short write means that the disk is full.
 */
int files_write_error(int64_t written, size_t bytes);

struct files {
    void *context;
    /* Opens for reading and writing. With is_new it creates the file, or fails. */
    int (*open_file)(void *context, const char *name, bool is_new);
    int (*close_file)(void *context, int handle);
    /* Returns fewer bytes than asked for only at the end of the file. */
    int64_t (
        *read_at)(void *context, int handle, void *data, size_t bytes, uint64_t offset);
    int64_t (*write_at)(void *context,
                        int handle,
                        const void *data,
                        size_t bytes,
                        uint64_t offset);
    /*
     * Returns once these bytes are durable; earlier writes may not be. Cheaper than write_at
     * followed by sync_file.
     */
    int64_t (*write_through)(void *context,
                             int handle,
                             const void *data,
                             size_t bytes,
                             uint64_t offset);
    /*
     * Grows an empty file to `bytes` of reserved space that reads as zeros, without writing them.
     * Durable after sync_file. -EOPNOTSUPP: the file system cannot do that; nothing has changed.
     */
    int (*allocate)(void *context, int handle, uint64_t bytes);
    /*
     * Truncates a file to `bytes`. -EBUSY: it has another hard link or is open elsewhere, or this
     * cannot be ruled out; nothing has changed.
     */
    int (*shrink)(void *context, int handle, uint64_t bytes);
    /*
     * Reserves space for the first `bytes` of a file, without changing its size or content.
     * NULL: this directory keeps no space for snapshots (W9).
     */
    int (*reserve)(void *context, int handle, uint64_t bytes);
    int (*sync_file)(void *context, int handle); // data and size
    int64_t (*size_of)(void *context, int handle);
    int (*identify)(void *context, int handle, struct files_identity *out_identity);
    int (*rename_file)(void *context, const char *from, const char *to);
    int (*remove_file)(void *context, const char *name);
    int (*sync_directory)(void *context); // makes creations, renames and removals durable
    int (*list)(void *context, const struct files_listing *listing);
    /* An upper bound of the free space; UINT64_MAX if unknown. */
    uint64_t (*free_bytes)(void *context);
    /* False if reads and writes use the page cache. */
    bool (*is_direct)(void *context);
    /*
     * There is one level of subdirectories. A name above may be SUBDIRECTORY/FILE, and rename_file
     * also renames a subdirectory. A sync covers only the entries of its own directory.
     */
    int (*make_directory)(void *context, const char *name);
    int (*remove_directory)(void *context, const char *name); // an empty one
    /* A table for a subdirectory, or for this one with "". It takes no lock. */
    int (*open_inside)(void *context, const char *name, struct files *out_files);
    void (*close_inside)(void *context); // ends such a table
};

/*
 * Opens and locks a directory on the real disk. Creates it if only the last component of `path` is
 * missing. Uses O_DIRECT where supported. Refuses network file systems, and on btrfs sets the
 * directory's no-copy flag (file_system.c). Two threads may use the table concurrently. Returns 0,
 * or a negated errno with a message in `out_error`; -EWOULDBLOCK: another process holds the lock.
 */
int files_open_directory(struct files *out_files,
                         const char *path,
                         char *out_error,
                         size_t error_bytes);
/*
 * Opens a directory read-only: every call that would change it fails. No node can start on it
 * meanwhile.
 */
int files_inspect_directory(struct files *out_files,
                            const char *path,
                            char *out_error,
                            size_t error_bytes);
/* Syncs the parent of `path`, so that a new directory survives a crash. Returns 0 or an errno. */
int files_sync_parent(const char *path);
/*
 * A warning about guarantees that the file system of an open real directory lacks, or "". Valid
 * until the directory is closed.
 */
const char *files_warning(const struct files *files);
/* For a running node: keeps renames working on a full volume (volume.h). */
void files_add_ballast(struct files *files);
/* Delays later syncs as `faults` specifies. It must outlive `files`. */
void files_inject_faults(struct files *files, const struct fault_switch *faults);
void files_close_directory(struct files *files);

#endif
