#include "engine/service/pending/number_tree.h"

#include "base/check.h"

/* Never 0, so the tree accepts equal numbers, and keeps them in the order of arrival. */
static int compare(const struct number_node *added, const struct number_node *other)
{
    return added->number < other->number ? -1 : 1;
}

TREE_DEFINE(number_tree, number_node, links, compare);

/* The tree is usually empty, and then a get need not load its node's cache line. */
static bool has_node(const struct number_tree *tree, const struct number_node *node)
{
    return !RB_EMPTY(tree) &&
           (RB_ROOT(tree) == node || RB_PARENT(node, links) != nullptr);
}

void number_tree_add(struct number_tree *tree, struct number_node *node, uint64_t number)
{
    CHECK(!has_node(tree, node));
    node->number = number;
    (void)RB_INSERT(number_tree, tree, node);
}

void number_tree_remove(struct number_tree *tree, struct number_node *node)
{
    if (has_node(tree, node)) {
        (void)RB_REMOVE(number_tree, tree, node);
        *node = (struct number_node){};
    }
}

struct number_node *number_tree_next(struct number_tree tree, struct number_node *at)
{
    return at == nullptr ? RB_MIN(number_tree, &tree) : RB_NEXT(number_tree, &tree, at);
}
