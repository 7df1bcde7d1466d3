/*
 * backup.h - a backup is the state that it was taken from, without the login key (U10).
 *
 * Thread: that of the state; kv_backup_edit() on any.
 */
#ifndef CONSENS_ENGINE_KV_RECORDS_BACKUP_H
#define CONSENS_ENGINE_KV_RECORDS_BACKUP_H

#include "base/state_record.h"
#include "engine/kv/kv.h"

/* A state_record_editor. */
bool kv_backup_edit(const struct state_record *record, struct cs_buffer *out);
/* For a state that is saved outside its cluster. */
void kv_forget_login_key(struct kv *kv);

#endif
