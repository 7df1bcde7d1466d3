/*
 * auth_rows.h - the accounts and roles of a backup, as the rows of etcd's three buckets for them.
 * They are held in memory, which LIMIT_ACCOUNTS_BYTES bounds.
 *
 * Thread: one owner.
 */
#ifndef CONSENS_ETCD_FILE_AUTH_ROWS_H
#define CONSENS_ETCD_FILE_AUTH_ROWS_H

#include "etcd/file/backup_reader.h"
#include "etcd/file/builder.h"

struct auth_bucket {
    struct cs_buffer
        rows;    // each: the sizes of its name and its value 4 + 4; the name; the value
    size_t last; // the offset of the last one
};

struct auth_rows {     // starts zeroed
    uint64_t revision; // 0: the backup has never had an account or a role
    bool is_enabled;
    struct auth_bucket roles;
    struct auth_bucket users;
};

/* Takes each record of the backup, in order, and ignores the other kinds. False: it has failed. */
bool auth_rows_note(struct auth_rows *auth,
                    struct backup_reader *backup,
                    const struct state_record *record);
/* Leaves it zeroed. */
void auth_rows_fini(struct auth_rows *auth);

/* Each builds one bucket, and returns its root page. */
uint64_t auth_rows_build_status(const struct auth_rows *auth, struct builder *builder);
uint64_t auth_rows_build(const struct auth_bucket *bucket, struct builder *builder);

#endif
