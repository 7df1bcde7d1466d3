/*
 * superblock.h - the data that this node must never forget: its identity, boot number, promise and
 * config. The file holds four copies, two of which must agree (W4).
 *
 * Thread: the log's owner.
 */
#ifndef CONSENS_ENGINE_WAL_SUPERBLOCK_H
#define CONSENS_ENGINE_WAL_SUPERBLOCK_H

#include "base/fs/files.h"
#include "engine/wal/fields.h"
#include "engine/wal/wal.h"

enum {
    SUPERBLOCK_COPIES = 4,
    SUPERBLOCK_COPY_BYTES = FILES_ALIGN_BYTES,
    SUPERBLOCK_FILE_BYTES = SUPERBLOCK_COPIES * SUPERBLOCK_COPY_BYTES,
    SUPERBLOCK_FORMAT_VERSION = 1,
    SUPERBLOCK_MEMBER_VERSION = 2, // learners or named members
    SUPERBLOCK_BASE_VERSION = 3,   // the log begins after a snapshot
    SUPERBLOCK_ORIGIN_VERSION = 4, // a restore wrote that snapshot (C9)
    SUPERBLOCK_CHANGE_VERSION = 5, // the members have changed (Z1)
};

#define SUPERBLOCK_NAME         "superblock"
#define SUPERBLOCK_PREPARE_NAME "prepare-superblock" // while a new file is written

enum adoption_stage : uint32_t {
    ADOPTION_NONE = 0, // the last start had no --adopt
    ADOPTION_BEGUN,    // it had --adopt, which took effect
    ADOPTION_OVER,     // it had --adopt, which had already been used
};

struct adoption { // makes --adopt act only once (M6)
    enum adoption_stage stage;
    // When the flag first took effect:
    uint32_t node; // number of this member
    struct paxos_ballot accepted;
    cs_slot length;
};

struct superblock {
    uint64_t sequence;           // increases with each write
    struct cs_digest parent;     // digest of the previous value
    struct paxos_id incarnation; // of the log: the digests of its blocks depend on it
    struct paxos_id member;      // the incarnation that votes; none: the one above
    uint64_t directory_id;       // files_identity.id of the directory; 0: not known
    uint64_t file_id;            // files_identity.id of this file; 0: not known
    uint64_t boot;
    uint64_t floor_block;   // the last block that was durable when this was written
    uint64_t floor_segment; // its segment
    struct paxos_ballot promised;
    struct paxos_ballot accepted;
    cs_slot decided;
    cs_slot length;
    struct paxos_digest chain;
    uint64_t token;
    struct paxos_config config;
    struct paxos_watermark watermarks[PAXOS_MEMBERS_MAX];
    struct paxos_life lives[PAXOS_LIVES_MAX]; // earlier boots, the newest last
    struct wal_base base;
    uint64_t deleted_segments; // log-1 .. log-N are obsolete, but may still exist
    struct adoption adoption;
};

enum [[nodiscard]] superblock_status {
    SUPERBLOCK_VALID,
    SUPERBLOCK_ABSENT,     // there is no such file
    SUPERBLOCK_BROKEN,     // no two copies are equal, or the copies contradict each other
    SUPERBLOCK_OTHER,      // written by another release
    SUPERBLOCK_UNREADABLE, // the disk cannot read enough of it: see file->error
};

struct superblock_file {
    const struct files *files;
    int handle;
    bool is_open;
    uint32_t current_mask;     // one bit for each copy that holds the current value
    uint64_t highest_sequence; // of all valid copies
    struct cs_digest digest;   // of the current value
    uint8_t *pages;            // SUPERBLOCK_FILE_BYTES, aligned
    int error;                 // errno of the last failure
};

void superblock_init(struct superblock_file *file, const struct files *files);

/*
 * Writes the value to a new file, which is renamed once it is complete and durable. Records the
 * identities of directory and file, so that a copy can be detected (M1). If no file can be created
 * now (disk full, too many open files), the existing one is written instead. Returns 0 or an errno.
 */
int superblock_make(struct superblock_file *file, struct superblock *superblock);

enum superblock_status superblock_read(struct superblock_file *file,
                                       struct superblock *out);

/*
 * Rewrites the current value: after a failed sync it may exist only in the page cache (W5). Returns
 * 0 or an errno.
 */
int superblock_rewrite(struct superblock_file *file);

/*
 * Replaces the value, and sets its sequence and parent. Two copies are written durably,
 * then the other two. Returns 0 or an errno; after an error the file holds the old value
 * or the new one.
 */
int superblock_write(struct superblock_file *file, struct superblock *superblock);

void superblock_fini(struct superblock_file *file);

#endif
