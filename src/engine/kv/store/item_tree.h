/*
 * item_tree.h - keeps items in key order, and knows how many precede each one.
 *
 * An item's rank is the number of unmarked items (pace.h) before it. Every function takes
 * O(log n), so a range is counted, and a run of marked items is skipped, without a walk.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_ENGINE_KV_STORE_ITEM_TREE_H
#define CONSENS_ENGINE_KV_STORE_ITEM_TREE_H

#include "protocol/api/range.h"

struct item;

enum tree_side { TREE_LEFT, TREE_RIGHT };

struct item_links {
    struct item *children[2]; // by side
    struct item *parent;
    uint64_t left_count : 56; // unmarked items in the left subtree
    int64_t balance : 8;      // the right subtree's height minus the left one's
};

struct item_tree {
    struct item *root;
    struct item_marks *marks; // not yet in the counts; a const tree may catch up
};

void item_tree_init(struct item_tree *tree);
/* The caller frees the items. */
void item_tree_fini(struct item_tree *tree);

/* False: the key exists. The item is not marked. */
bool item_tree_insert(struct item_tree *tree, struct item *item);
/* The same without a search. False: the item does not belong directly after `before`. */
bool item_tree_insert_after(struct item_tree *tree,
                            struct item *item,
                            struct item *before);
/* Gives `item` the place of `old`. Both have the same key, and both or neither are marked. */
void item_tree_replace(struct item_tree *tree, const struct item *old, struct item *item);
/* Call it once when the item is marked. */
void item_tree_note_marked(struct item_tree *tree, const struct item *item);
/* Afterwards the item's links and its mark are undefined. */
void item_tree_remove(struct item_tree *tree, struct item *item);

/* These three return marked items, too. NULL: there is none. */
/* The first item whose key is not less than `key`. */
struct item *item_tree_find_from(const struct item_tree *tree, struct cs_view key);
/* The first or the last item. */
struct item *item_tree_find_end(const struct item_tree *tree, enum tree_side side);
/* The previous or the next item. A walk takes O(1) a step on average. */
struct item *item_tree_step(struct item *item, enum tree_side side);

uint64_t item_tree_rank(const struct item_tree *tree, const struct item *item);
/* The number of unmarked items before the range and in it. */
uint64_t item_tree_rank_after(const struct item_tree *tree, struct key_range range);
/* The unmarked item with this rank. NULL: there are not so many. */
struct item *item_tree_find_rank(const struct item_tree *tree, uint64_t rank);

#endif
