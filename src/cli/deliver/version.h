/*
 * version.h - a version is one tree (tree.h) on disk, in the directory of `sync` (target_dir.h).
 * These functions write a version, and hand over from it to the next. An int result is 0 or an
 * errno; EEXIST means that a key needs the name `blocked`, which another program has made.
 *
 * An entry is foreign if the manifest lacks it. Foreign entries, and files whose keys are
 * unchanged, pass from each version to the next as they are, with any local edit.
 *
 * Thread: main only.
 */
#ifndef CONSENS_CLI_DELIVER_VERSION_H
#define CONSENS_CLI_DELIVER_VERSION_H

#include "cli/deliver/disk_tree.h"

#include <limits.h>

#define VERSION_STATE  "..sync"
#define VERSION_LINK   "..data"
#define VERSION_STAGED "new/root" // in VERSION_STATE; no other user can enter its parent

enum { VERSION_BLOCK_BYTES = 4096 }; // the estimated overhead of a file or a directory

struct version_home { // DIR
    int root;
    int state;                      // VERSION_STATE
    struct disk_tree_rights rights; // of delivered files
    uint64_t staged_bytes; // the space that the last stage shares with no other version
    uint64_t permissions;  // a digest of `rights` and the default ACL
    char blocked[PATH_MAX];
};

struct version {
    uint64_t number; // 0: none
    int root;        // -1: missing
    struct cs_buffer manifest;
    uint64_t permissions; // of its home when it was written
};

struct version_name {
    char text[NAME_MAX + sizeof VERSION_LINK "/"];
};

/* Such as "..v7". The version's manifest has the same name, in VERSION_STATE. */
struct version_name version_name_of(uint64_t number);
/* The number in a name such as "..v7" or, with that `start`, "v7". 0: it is no such name. */
uint64_t version_number_of(const char *name, const char *start);
/* The text of the link to a top-level name. */
struct version_name version_link_to(const char *name);
/* True if DIR/name is that link. */
bool version_is_linked(const struct version_home *home, const char *name);

/* Opens or creates VERSION_STATE. EPERM: it is another user's. */
int version_open_state(struct version_home *home);
/* Reads the owner, the group and the default ACL of DIR, which new files get. */
int version_read_rights(struct version_home *home, mode_t file_mode);
/* A missing version or manifest is empty. */
void version_open(const struct version_home *home, uint64_t number, struct version *out);
void version_close(struct version *version);
/* The file holds the records (tree.h), and then `permissions` in 8 bytes. */
int version_write_manifest(const struct version_home *home,
                           const struct version *version);

/* Writes the successor of `base` to VERSION_STAGED, durably. With an empty base, it has only the
 * tree, and shares no file. */
int version_stage(struct version_home *home,
                  const struct tree *tree,
                  const struct version *base);
/* Gives the staged version its name in DIR, and makes that and all notes durable. */
int version_name_stage(const struct version_home *home, uint64_t number);
void version_discard_stage(const struct version_home *home);
/* After the switch, moves the foreign entries and edits that version_stage() could not link. */
int version_hand_over(struct version_home *home,
                      const struct version *old,
                      const struct version *current);
/*
 * Wakes the watchers of the version `number`: touches its directories, and substitutes a copy for
 * each file of `old` that `current` has replaced. Once that is done for all versions up to `old`,
 * in ascending order, the watched inode is deleted, but a reader still finds the same content.
 */
void version_wake_watchers(struct version_home *home,
                           uint64_t number,
                           const struct version *old,
                           const struct version *current);

#endif
