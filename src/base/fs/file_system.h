/*
 * file_system.h - the guarantees that each type of file system gives the log.
 *
 * Thread: any.
 */
#ifndef CONSENS_BASE_FS_FILE_SYSTEM_H
#define CONSENS_BASE_FS_FILE_SYSTEM_H

struct file_system {
    const char *network; // name of a network file system, which is refused; or NULL
    bool is_memory;
    // Btrfs: new files in this directory have the no-copy flag, so their space stays reserved.
    bool is_no_copy;
    bool can_allocate; // a write into space from fallocate() cannot fail on a full disk
    char warning[512]; // for the operator: missing guarantees, or ""
};

/*
 * Examines the file system of an open directory. On btrfs it also sets the directory's no-copy
 * flag, which applies to files created later. Returns 0 or an errno.
 */
int file_system_examine(int directory, struct file_system *out);

/* True if this open file has the no-copy flag. */
bool file_system_is_no_copy(int handle);

/* True if a node on the volume of this open file can live in the space that it owns (W9). */
bool file_system_keeps_space(int handle);

/* True on a tmpfs or ramfs, whose files count against the memory of their writer. */
bool file_system_is_memory(const char *path);

#endif
