/*
 * walk.h - the reads and the watch by which both forms of `consens history` find past changes.
 * Functions that return an int return an exit code.
 *
 * Thread: main, and the watch's during walk_collect().
 */
#ifndef CONSENS_CLI_HISTORY_WALK_H
#define CONSENS_CLI_HISTORY_WALK_H

#include "base/json.h"
#include "cli/remote/cluster_query.h"
#include "cli/remote/items.h"
#include "cli/terminal/table.h"
#include "client/request.h"

enum { KEYS_SHOWN = 3 }; // of one write

struct history_options {
    bool is_prefix;
    bool shows_users;
    const char *since;
};

static inline const struct history_options *
history_options_of(const struct remote *remote)
{
    return remote->own;
}

struct prefix_write { // the changes of one revision within the prefix
    uint64_t revision;
    uint64_t time_s; // 0: unknown
    uint64_t key_count;
    const char *event;
    char user[LIMIT_ACCOUNT_NAME_BYTES + 1]; // empty: none
    struct cs_buffer keys[KEYS_SHOWN];
};

struct history_walk {
    const struct remote *remote;
    struct cluster_query query;
    struct cs_view key;
    uint64_t cursor;  // the revision to read next; 0: the current one
    uint64_t oldest;  // at which the walk ends; 0: not known yet
    uint64_t first;   // of a cluster that began empty with it; 0: unknown
    uint64_t limit;   // of `writes`
    uint64_t since_s; // --since; for a key, the earliest time that was printed
    uint64_t start;   // the revision at --since; 0: no node has it
    // Newest first. One write beyond the limit shows that there are more.
    struct prefix_write *writes;
    size_t write_count;
    struct table table; // the lines that are not printed yet
};

/*
 * Builds a request for the key at this revision (0: the current one), with the command's options.
 */
consens_request_t *
walk_request_key(const struct history_walk *walk, uint32_t operation, uint64_t revision);
consens_future_t *
walk_read_key(const struct history_walk *walk, uint32_t operation, uint64_t revision);
/*
 * Returns the Unix time of the key's last change up to that revision, or 0. A node may lack a time
 * that another has recorded, so the others are asked too.
 */
uint64_t walk_find_time(struct history_walk *walk, uint64_t revision);
/* Sets the cursor, and moves to the node with the longest history, which a crash shortens. */
int walk_choose_node(struct history_walk *walk, struct remote *remote);
void walk_close(struct history_walk *walk);
void walk_drop_writes(struct history_walk *walk, size_t kept_count);
/* NULL: the write has no author. */
void walk_set_user(struct prefix_write *write, const char *user);
/* Adds a changed key to the write of its revision, unless that is too old for the limit. */
void walk_add_key(struct history_walk *walk,
                  const struct consens_item *item,
                  uint64_t revision);
/*
 * Replaces `writes` by the latest ones up to the cursor, back to --since or as far as the history
 * reaches. The cost depends on the limit, not on the number of writes in the history.
 */
int walk_collect(struct history_walk *walk);
/* Adds the columns that both forms of the command have to the table. */
struct json walk_begin_line(struct history_walk *walk, const struct prefix_write *write);
/* Without a known time, the command names the backup of a day ago. */
void walk_explain_backups(const struct history_walk *walk);

#endif
