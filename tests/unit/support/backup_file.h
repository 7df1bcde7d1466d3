/*
 * backup_file.h - a backup as `consens snapshot save` leaves it, in the current directory.
 *
 * Thread: the test's.
 */
#ifndef CONSENS_TESTS_BACKUP_FILE_H
#define CONSENS_TESTS_BACKUP_FILE_H

#include "engine/kv/kv.h"
#include "engine/snapshot/worker.h"

enum { BACKUP_SLOT = 7, BACKUP_SESSIONS = 3 };

/*
 * Writes BACKUP_NAME with so many keys of about 1 KiB. One more write was done in one of the
 * sessions, so the revision is higher by one.
 */
#define BACKUP_NAME "backup"
void backup_file_write(uint32_t keys);
/* The same file for any state. Like a backup of 0.6.0, it includes the login key. */
void backup_file_save(struct kv *kv, struct snapshot_head head);
/* Changes one byte. */
void backup_file_damage(long offset);

#endif
