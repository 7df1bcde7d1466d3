/*
 * real_disk.h - the context of a `struct files` on a real disk, for files.c and open_directory.c.
 *
 * Thread: as in files.h.
 */
#ifndef CONSENS_BASE_FS_REAL_DISK_H
#define CONSENS_BASE_FS_REAL_DISK_H

#include "base/fs/file_system.h"
#include "base/fs/files.h"

enum { DIRECTORY_MODE = 0700, FILE_MODE = 0600 };

struct real_disk {
    int directory; // holds the lock
    bool is_direct;
    bool is_read_only; // files_inspect_directory()
    bool has_ballast;  // files_add_ballast()
    struct file_system file_system;
    const struct fault_switch *faults; // or NULL
};

struct files real_disk_files(struct real_disk *disk);

#endif
