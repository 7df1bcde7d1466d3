/*
 * backup.h - the differences between a backup and the state that it was taken from: it lacks the
 * login key (U10), and states a lower cluster level if release 0.5.0 can read all its records.
 *
 * Thread: that of the state; kv_backup_edit() on any.
 */
#ifndef CONSENS_KV_RECORDS_BACKUP_H
#define CONSENS_KV_RECORDS_BACKUP_H

#include "base/state_record.h"
#include "kv/kv.h"

/* The level that suffices for every snapshot that this state was loaded from or saved to. */
uint32_t kv_backup_level(const struct kv *kv);
/* A state_record_editor. */
bool kv_backup_edit(const struct state_record *record,
                    uint32_t level,
                    struct cs_buffer *out);
/* For a state that is saved outside its cluster. */
void kv_forget_login_key(struct kv *kv);

#endif
