/*
 * number_tree.h - a red-black tree that orders its caller's nodes by a number, such as a deadline.
 * Nodes with equal numbers keep their order of arrival. Trees and nodes start zeroed.
 *
 * Thread: that of the tree's owner.
 */
#ifndef CONSENS_ENGINE_SERVICE_PENDING_NUMBER_TREE_H
#define CONSENS_ENGINE_SERVICE_PENDING_NUMBER_TREE_H

#include "base/tree.h"

struct number_node { // for one tree only
    RB_ENTRY(number_node) links;
    uint64_t number; // 0 while the node is not in the tree
};

RB_HEAD(number_tree, number_node);

void number_tree_add(struct number_tree *tree, struct number_node *node, uint64_t number);
/* Does nothing if the node is not in the tree. */
void number_tree_remove(struct number_tree *tree, struct number_node *node);
/* The node after `at`; for NULL, the first. NULL: none. */
struct number_node *number_tree_next(struct number_tree tree, struct number_node *at);

#endif
