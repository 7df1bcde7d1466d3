/*
 * restore_setting.h - the backup of server/restore (C11): watches the file, and restores it.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_NODE_START_RESTORE_SETTING_H
#define CONSENS_NODE_START_RESTORE_SETTING_H

#include "node/start/disk_facts.h"

struct restore_setting {
    uint64_t file_state; // a digest of the backup's metadata at the last attempt
    uint64_t retry_ms;   // of an unchanged file that has failed
};

/* Finds FILES_BAD and FILES_CHANGED. */
void restore_setting_look(const struct restore_setting *restore,
                          struct disk_facts *found,
                          uint64_t now_ms);
/* A file that cannot be used leaves the directory as it is, and the node running. */
enum engine_exit restore_setting_write(struct restore_setting *restore,
                                       struct disk_facts *found,
                                       const struct files *files,
                                       struct error *out_error);

#endif
