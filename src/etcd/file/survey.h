/*
 * survey.h - the contents of a database of etcd, as an import finds them: what it carries over,
 * what it leaves behind, and what does not fit. Long lists are cut and counted.
 *
 * Thread: any.
 */
#ifndef CONSENS_ETCD_FILE_SURVEY_H
#define CONSENS_ETCD_FILE_SURVEY_H

#include "protocol/api/accounts.h"

enum {
    SURVEY_EXCERPT_BYTES = 120,
    SURVEY_NAMES_MAX = 100,
    SURVEY_ROW_MISFITS_MAX = 1000,
    SURVEY_VERSION_BYTES = 16,
};

struct excerpt {    // of a key or a name
    uint64_t bytes; // of the whole
    uint8_t head[SURVEY_EXCERPT_BYTES];
};

struct survey_names {
    uint64_t count;
    struct excerpt listed[SURVEY_NAMES_MAX];
};

enum misfit_kind {
    MISFIT_KEY,
    MISFIT_VALUE,
    MISFIT_LEASE, // its TTL, in seconds
    MISFIT_USER,
    MISFIT_ROLE,
    // These concern the whole file, and are always listed.
    MISFIT_MEMORY,
    MISFIT_REVISION,
    MISFIT_KINDS,
};

struct misfit {
    enum misfit_kind kind;
    uint64_t amount;
    uint64_t limit;
    uint64_t lease;
    struct excerpt key;        // or name
    enum auth_verdict verdict; // on a user or a role
};

struct survey {
    uint64_t file_bytes;
    bool has_hash;
    bool is_native;                             // consens wrote it (native_bucket.h)
    char storage_version[SURVEY_VERSION_BYTES]; // "": before etcd 3.6
    uint64_t revision;
    uint64_t compaction_mark;
    uint64_t forgotten_revision; // a watcher that is further behind cannot resume
    uint64_t keys;
    uint64_t leases;
    uint64_t state_bytes; // as limits/memory counts them
    bool is_protected;    // `auth enable` is in force
    struct survey_names users;
    struct survey_names roles;

    // Not carried over:
    uint64_t old_revisions;
    uint64_t missing_leases; // keys that name one; they are kept without it, as in etcd
    uint64_t space_alarms;
    uint64_t other_alarms;  // etcd has only CORRUPT
    uint64_t missing_roles; // grants of roles that do not exist

    uint64_t misfit_count;
    uint32_t listed_count;
    struct misfit misfits[SURVEY_ROW_MISFITS_MAX + MISFIT_KINDS];
};

static inline struct cs_view excerpt_view(const struct excerpt *excerpt)
{
    return view_of(excerpt->head, excerpt->bytes < SURVEY_EXCERPT_BYTES
                                      ? excerpt->bytes
                                      : SURVEY_EXCERPT_BYTES);
}

static inline struct excerpt excerpt_of(struct cs_view whole)
{
    struct excerpt excerpt = {.bytes = whole.bytes};
    memcpy(excerpt.head, whole.data, excerpt_view(&excerpt).bytes);
    return excerpt;
}

static inline void survey_add_name(struct survey_names *names, struct cs_view name)
{
    if (names->count < SURVEY_NAMES_MAX) {
        names->listed[names->count] = excerpt_of(name);
    }
    names->count++;
}

#endif
