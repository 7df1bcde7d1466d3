/*
 * authors.h - the names of the users that have changed keys, and each team's share of the store
 * (V10).
 *
 * Items, leases, tombstones and the history's records hold a reference to their author. So a
 * name outlives its token for as long as anything shows it. A team is a user with its child tokens.
 * A key counts for the team that wrote it last, and a lease for the one that was granted it. Those
 * of an anonymous caller, and all from below LEVEL_AUTHORS, have no author and count for no team.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_ENGINE_KV_STORE_AUTHORS_H
#define CONSENS_ENGINE_KV_STORE_AUTHORS_H

#include "engine/kv/kv.h"

#include <bsd/sys/tree.h>

struct author {
    RB_ENTRY(author) links;
    struct authors *table;
    struct author *team; // its parent; itself, unless it is a child token
    uint64_t references;
    uint64_t held_count;     // of its leases, and of the items that it wrote last
    uint64_t team_key_count; // these two include its children's, and are 0 in a child
    uint64_t team_bytes;
    uint64_t digest; // of its name and kind
    uint64_t saved;  // the number of the last save that has its record
    uint32_t number; // in that save
    uint32_t name_bytes;
    uint8_t name[];
};

RB_HEAD(author_tree, author);

struct authors { // all zero: empty
    struct author_tree teams;
    struct author_tree children; // apart, as an account of etcd may have a child's name
    uint64_t bytes;              // of the authors that hold any, as accounted
};

/* Empty for NULL. */
static inline struct cs_view author_name(const struct author *author)
{
    return author == nullptr ? view_of(nullptr, 0)
                             : view_of(author->name, author->name_bytes);
}

/*
 * Finds or adds an author, and returns a new reference. A child's name begins with its parent's and
 * a slash. NULL: no user can have this name.
 */
struct author *authors_take(struct authors *authors, struct cs_view name, bool is_child);

/* These two accept NULL. The last release frees the author. */
static inline struct author *author_hold(struct author *author)
{
    if (author != nullptr) {
        author->references++;
    }
    return author;
}

void author_release(struct author *author);

/* Adds an item or a lease of so many accounted bytes to the author's team, or removes it. */
void author_count_in(struct author *author, uint64_t key_count, uint64_t bytes);
void author_count_out(struct author *author, uint64_t key_count, uint64_t bytes);

/* ---- as records (record.h) --------------------------------------------------------- */

struct author_numbers { // of one save
    struct cs_buffer *out;
    uint64_t save;     // its number
    uint32_t count;    // of the authors in `out`
    bool is_corrupted; // a name does not match its digest
};

/* Returns the author's number, after appending its record if `out` lacks it. NULL: 0. */
uint32_t author_save(struct author *author, struct author_numbers *numbers);

struct author_list {             // of one load; all zero: empty
    struct cs_buffer references; // in the order of the authors' numbers
};

/* Adds the author of an AUTHOR record to both. False: the record is damaged. */
bool authors_load(struct authors *authors,
                  struct cs_view fields,
                  struct author_list *list);
/* The number 0 yields NULL. False: no record has had this number. */
bool author_list_find(const struct author_list *list,
                      uint64_t number,
                      struct author **out_author);
void author_list_fini(struct author_list *list);

/* ---- for the service and the leader ------------------------------------------------ */

/*
 * The name of a logged command's user, which is valid until the next apply. Empty: it is anonymous,
 * or its user is removed.
 */
struct cs_view kv_author_of(const struct kv *kv, const struct command *command);
/* The same with a child token's parent in its place. Empty also below LEVEL_AUTHORS. */
struct cs_view kv_team_of(const struct kv *kv, const struct command *command);
/* Makes the command's user the author of the following changes. NULL: they have none. */
void kv_set_author(struct kv *kv, const struct command *command);

struct kv_team {
    struct cs_view name; // valid until the next apply, sweep or trim
    uint64_t key_count;
    uint64_t bytes; // its part of kv_bytes()
};

uint64_t kv_team_bytes(const struct kv *kv, struct cs_view team);
/* The next team that has a share, in the order of names. The empty name yields the first. */
bool kv_team_after(const struct kv *kv, struct cs_view name, struct kv_team *out_team);

#endif
