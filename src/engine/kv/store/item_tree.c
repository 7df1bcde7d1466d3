/*
 * An AVL tree. Each item counts only its left subtree, so neither a rotation nor a rank reads an
 * item beside the path, which would be a cache miss. libbsd's trees have no hook for that.
 */
#include "engine/kv/store/item_tree.h"

#include "base/alloc.h"
#include "base/check.h"
#include "engine/kv/store/items.h"

#include <stdlib.h>

#define LEFT_COUNT_MASK ((UINT64_C(1) << 56) - 1)

enum { MARKS_MAX = 32 }; // enough to overlap their cache misses

struct item_marks {
    uint32_t count;
    const struct item *items[MARKS_MAX];
};

void item_tree_init(struct item_tree *tree)
{
    *tree = (struct item_tree){.marks = alloc_zeroed(1, sizeof *tree->marks)};
}

void item_tree_fini(struct item_tree *tree)
{
    free(tree->marks);
    *tree = (struct item_tree){};
}

static int64_t weight_of(const struct item *item)
{
    return item_is_marked(item) ? 0 : 1;
}

/* The unmarked items of the subtree, up to and including its root. */
static uint64_t count_through(const struct item *item)
{
    return item->links.left_count + (uint64_t)weight_of(item);
}

static void add_left(struct item *item, int64_t count)
{
    item->links.left_count = (item->links.left_count + (uint64_t)count) & LEFT_COUNT_MASK;
}

static void set_balance(struct item *item, int balance)
{
    // NOLINTNEXTLINE(bugprone-signed-char-misuse,cert-str34-c): a number, not a character
    item->links.balance = (int8_t)balance;
}

static enum tree_side opposite(enum tree_side side)
{
    return side == TREE_LEFT ? TREE_RIGHT : TREE_LEFT;
}

static int sign_of(enum tree_side side)
{
    return side == TREE_LEFT ? -1 : 1;
}

/* The item has a parent. */
static enum tree_side side_of(const struct item *item)
{
    return item->links.parent->links.children[TREE_LEFT] == item ? TREE_LEFT : TREE_RIGHT;
}

/* The item may be NULL. Its links and the start of its key can span two cache lines. */
static void prefetch_links(const struct item *item)
{
    if (item != nullptr) {
        __builtin_prefetch(&item->links);
        __builtin_prefetch(item->bytes + sizeof(uint64_t));
    }
}

/* Loads both children meanwhile, as the result cannot be predicted. */
static int compare_with(struct cs_view key, const struct item *item)
{
    prefetch_links(item->links.children[TREE_LEFT]);
    prefetch_links(item->links.children[TREE_RIGHT]);
    return view_compare(key, item_key(item));
}

static struct item *outermost(struct item *item, enum tree_side side)
{
    while (item->links.children[side] != nullptr) {
        item = item->links.children[side];
    }
    return item;
}

/*
 * Takes the noted marks out of the counts, before these are read or the links change. The keys of a
 * lease may lie anywhere, so their paths to the root are climbed side by side.
 */
static void settle_marks(const struct item_tree *tree)
{
    struct item_marks *marks = tree->marks;
    while (marks->count > 0) {
        uint32_t kept = 0;
        for (uint32_t i = 0; i < marks->count; i++) {
            struct item *parent = marks->items[i]->links.parent;
            if (parent != nullptr) {
                add_left(parent, side_of(marks->items[i]) == TREE_LEFT ? -1 : 0);
                prefetch_links(parent->links.parent);
                marks->items[kept++] = parent;
            }
        }
        marks->count = kept;
    }
}

/* ---- searches ---------------------------------------------------------------------- */

struct item *item_tree_find_from(const struct item_tree *tree, struct cs_view key)
{
    struct item *first = nullptr;
    for (struct item *item = tree->root; item != nullptr;) {
        bool is_reached = compare_with(key, item) <= 0;
        first = is_reached ? item : first;
        item = item->links.children[is_reached ? TREE_LEFT : TREE_RIGHT];
    }
    return first;
}

struct item *item_tree_find_end(const struct item_tree *tree, enum tree_side side)
{
    return tree->root == nullptr ? nullptr : outermost(tree->root, side);
}

struct item *item_tree_step(struct item *item, enum tree_side side)
{
    if (item->links.children[side] != nullptr) {
        return outermost(item->links.children[side], opposite(side));
    }
    while (item->links.parent != nullptr && side_of(item) == side) {
        item = item->links.parent;
    }
    return item->links.parent;
}

uint64_t item_tree_rank(const struct item_tree *tree, const struct item *item)
{
    settle_marks(tree);
    uint64_t rank = item->links.left_count;
    for (; item->links.parent != nullptr; item = item->links.parent) {
        rank += side_of(item) == TREE_RIGHT ? count_through(item->links.parent) : 0;
    }
    return rank;
}

uint64_t item_tree_rank_after(const struct item_tree *tree, struct key_range range)
{
    settle_marks(tree);
    uint64_t rank = 0;
    for (const struct item *item = tree->root; item != nullptr;) {
        bool is_passed = range_reaches(range, item_key(item)) ||
                         view_compare(item_key(item), range.key) < 0;
        rank += is_passed ? count_through(item) : 0;
        item = item->links.children[is_passed ? TREE_RIGHT : TREE_LEFT];
    }
    return rank;
}

struct item *item_tree_find_rank(const struct item_tree *tree, uint64_t rank)
{
    settle_marks(tree);
    struct item *item = tree->root;
    while (item != nullptr) {
        if (rank < item->links.left_count) {
            item = item->links.children[TREE_LEFT];
        } else if (rank >= count_through(item)) {
            rank -= count_through(item);
            item = item->links.children[TREE_RIGHT];
        } else {
            break;
        }
    }
    return item;
}

/* ---- links and balance ------------------------------------------------------------- */

/* Corrects the counts above the item, up to and excluding `top`; NULL: all of them. */
static void add_above(const struct item *item, const struct item *top, int64_t count)
{
    for (; item->links.parent != top; item = item->links.parent) {
        add_left(item->links.parent, side_of(item) == TREE_LEFT ? count : 0);
    }
}

/* The child may be NULL. */
static void set_child(struct item *parent, enum tree_side side, struct item *child)
{
    parent->links.children[side] = child;
    if (child != nullptr) {
        child->links.parent = parent;
    }
}

/* Gives the parent of `old` this child instead, which may be NULL. */
static void
replace_child(struct item_tree *tree, const struct item *old, struct item *child)
{
    if (old->links.parent != nullptr) {
        set_child(old->links.parent, side_of(old), child);
        return;
    }
    tree->root = child;
    if (child != nullptr) {
        child->links.parent = nullptr;
    }
}

/* Lifts the child on this side above the item, and returns it. */
static struct item *rotate(struct item_tree *tree, struct item *item, enum tree_side side)
{
    struct item *child = item->links.children[side];
    CHECK(child != nullptr);
    replace_child(tree, item, child);
    set_child(item, side, child->links.children[opposite(side)]);
    set_child(child, opposite(side), item);
    if (side == TREE_LEFT) {
        add_left(item, -(int64_t)count_through(child));
    } else {
        add_left(child, (int64_t)count_through(item));
    }
    // These two balances are positive towards `side`.
    int upper = sign_of(side) * (int)child->links.balance;
    int lower = sign_of(side) * (int)item->links.balance - 1 - (upper > 0 ? upper : 0);
    upper += (lower < 0 ? lower : 0) - 1;
    set_balance(item, sign_of(side) * lower);
    set_balance(child, sign_of(side) * upper);
    return child;
}

/* Shifts the item's balance by one towards this side. Returns the new root of its subtree. */
static struct item *tilt(struct item_tree *tree, struct item *item, enum tree_side side)
{
    set_balance(item, (int)item->links.balance + sign_of(side));
    if (item->links.balance != 2 * sign_of(side)) {
        return item;
    }
    struct item *child = item->links.children[side];
    CHECK(child != nullptr);
    if (child->links.balance == -sign_of(side)) {
        (void)rotate(tree, child, opposite(side));
    }
    return rotate(tree, item, side);
}

/* ---- changes ----------------------------------------------------------------------- */

static void add_leaf(struct item_tree *tree,
                     struct item *parent,
                     enum tree_side side,
                     struct item *item)
{
    settle_marks(tree);
    item->links = (struct item_links){.parent = parent};
    *(parent == nullptr ? &tree->root : &parent->links.children[side]) = item;
    add_above(item, nullptr, 1);
    while (item->links.parent != nullptr) { // its subtree has grown
        item = tilt(tree, item->links.parent, side_of(item));
        if (item->links.balance == 0) {
            return;
        }
    }
}

bool item_tree_insert(struct item_tree *tree, struct item *item)
{
    struct item *parent = nullptr;
    enum tree_side side = TREE_LEFT;
    for (struct item *at = tree->root; at != nullptr; at = at->links.children[side]) {
        int order = compare_with(item_key(item), at);
        if (order == 0) {
            return false;
        }
        parent = at;
        side = order < 0 ? TREE_LEFT : TREE_RIGHT;
    }
    add_leaf(tree, parent, side, item);
    return true;
}

bool item_tree_insert_after(struct item_tree *tree,
                            struct item *item,
                            struct item *before)
{
    struct item *after = item_tree_step(before, TREE_RIGHT);
    if (view_compare(item_key(item), item_key(before)) <= 0 ||
        (after != nullptr && view_compare(item_key(item), item_key(after)) >= 0)) {
        return false;
    }
    // Of two neighbours, one has no child on the side of the other.
    if (before->links.children[TREE_RIGHT] == nullptr) {
        add_leaf(tree, before, TREE_RIGHT, item);
    } else {
        add_leaf(tree, after, TREE_LEFT, item);
    }
    return true;
}

void item_tree_replace(struct item_tree *tree, const struct item *old, struct item *item)
{
    settle_marks(tree);
    item->links = old->links;
    replace_child(tree, old, item);
    set_child(item, TREE_LEFT, item->links.children[TREE_LEFT]);
    set_child(item, TREE_RIGHT, item->links.children[TREE_RIGHT]);
}

void item_tree_note_marked(struct item_tree *tree, const struct item *item)
{
    prefetch_links(item->links.parent);
    tree->marks->items[tree->marks->count++] = item;
    if (tree->marks->count == MARKS_MAX) {
        settle_marks(tree);
    }
}

/* Removes an item that has at most one child, and that no count includes. */
static void unlink_item(struct item_tree *tree, const struct item *item)
{
    struct item *const *children = item->links.children;
    struct item *parent = item->links.parent;
    enum tree_side side = parent == nullptr ? TREE_LEFT : side_of(item);
    replace_child(tree, item, children[children[TREE_LEFT] != nullptr ? 0 : 1]);
    while (parent != nullptr) { // its subtree on this side has shrunk
        const struct item *top = tilt(tree, parent, opposite(side));
        parent = top->links.balance == 0 ? top->links.parent : nullptr;
        side = parent == nullptr ? TREE_LEFT : side_of(top);
    }
}

void item_tree_remove(struct item_tree *tree, struct item *item)
{
    settle_marks(tree);
    if (item->links.children[TREE_LEFT] == nullptr ||
        item->links.children[TREE_RIGHT] == nullptr) {
        add_above(item, nullptr, -weight_of(item));
        unlink_item(tree, item);
        return;
    }
    // The next item takes its place. Meanwhile this one stands in for it, also in rotations.
    struct item *next = outermost(item->links.children[TREE_RIGHT], TREE_LEFT);
    add_above(next, item, -weight_of(next));
    add_above(item, nullptr, -weight_of(item));
    item->removal = next->removal;
    unlink_item(tree, next);
    item_tree_replace(tree, item, next);
}
