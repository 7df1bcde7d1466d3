/*
 * tree.h - defines the static functions of a red-black tree (libbsd's sys/tree.h).
 *
 * Thread: that of the tree's owner.
 */
#ifndef CONSENS_BASE_TREE_H
#define CONSENS_BASE_TREE_H

#include "base/bytes.h"

#include <bsd/sys/tree.h>

// The arguments are names of types, which cannot be parenthesized.
// NOLINTBEGIN(bugprone-macro-parentheses)

/* RB_GENERATE_STATIC needs __unused, which libbsd does not define. */
#define TREE_DEFINE(name, type, field, compare)                                          \
    RB_GENERATE_INTERNAL(name, type, field, compare, static __attribute__((unused)))     \
    struct name

/*
 * A tree whose nodes are linked by `links` and ordered bytewise by key_of(node). Also defines
 * NAME_find(), for the node with this key, and NAME_find_from(), for the first node whose key is
 * not less. Both return NULL if there is none.
 */
#define KEY_TREE_DEFINE(name, type, key_of)                                              \
    static int name##_compare(const struct type *left, const struct type *right)         \
    {                                                                                    \
        return view_compare(key_of(left), key_of(right));                                \
    }                                                                                    \
    static inline __attribute__((unused)) struct type *name##_find(                      \
        const struct name *tree, struct cs_view key)                                     \
    {                                                                                    \
        struct type *node = RB_ROOT(tree);                                               \
        int order = 0;                                                                   \
        while (node != nullptr && (order = view_compare(key, key_of(node))) != 0) {      \
            node = order < 0 ? RB_LEFT(node, links) : RB_RIGHT(node, links);             \
        }                                                                                \
        return node;                                                                     \
    }                                                                                    \
    static inline __attribute__((unused)) struct type *name##_find_from(                 \
        const struct name *tree, struct cs_view key)                                     \
    {                                                                                    \
        struct type *first = nullptr;                                                    \
        for (struct type *node = RB_ROOT(tree); node != nullptr;) {                      \
            bool is_reached = view_compare(key, key_of(node)) <= 0;                      \
            first = is_reached ? node : first;                                           \
            node = is_reached ? RB_LEFT(node, links) : RB_RIGHT(node, links);            \
        }                                                                                \
        return first;                                                                    \
    }                                                                                    \
    TREE_DEFINE(name, type, links, name##_compare)

/* Redirects the tree from the node `old` to its copy. */
#define TREE_RELINK(tree, old, copy, field)                                              \
    do {                                                                                 \
        if (RB_PARENT(copy, field) == nullptr) {                                         \
            RB_ROOT(tree) = (copy);                                                      \
        } else if (RB_LEFT(RB_PARENT(copy, field), field) == (old)) {                    \
            RB_LEFT(RB_PARENT(copy, field), field) = (copy);                             \
        } else {                                                                         \
            RB_RIGHT(RB_PARENT(copy, field), field) = (copy);                            \
        }                                                                                \
        if (RB_LEFT(copy, field) != nullptr) {                                           \
            RB_PARENT(RB_LEFT(copy, field), field) = (copy);                             \
        }                                                                                \
        if (RB_RIGHT(copy, field) != nullptr) {                                          \
            RB_PARENT(RB_RIGHT(copy, field), field) = (copy);                            \
        }                                                                                \
    } while (0)

// NOLINTEND(bugprone-macro-parentheses)

#endif
