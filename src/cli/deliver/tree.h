/*
 * tree.h - maps the keys of a copy to files and directories. No path leaves the tree's root.
 *
 * A manifest is an array of tree_record, sorted by their bytes. It tells whether `sync` has made a
 * path, and with which content. Any bytes are a valid manifest.
 *
 * Thread: main only.
 */
#ifndef CONSENS_CLI_DELIVER_TREE_H
#define CONSENS_CLI_DELIVER_TREE_H

#include "cli/deliver/key_set.h"
#include "cli/deliver/report.h"

enum {
    TREE_NAME_BYTES_MAX = 255,
    TREE_PATH_BYTES_MAX = 3072, // leaves 1 KiB of PATH_MAX for the directory itself
    TREE_DEPTH_MAX = 32,
    TREE_DIGEST_BYTES = 16,
};

struct tree_digest {
    uint8_t bytes[TREE_DIGEST_BYTES];
};

struct tree_record {
    uint8_t path[8];           // its digest
    struct tree_digest digest; // of the path with its content
};

struct tree_node { // its views point into the copy
    struct cs_view path;
    struct cs_view content;
    bool is_directory;
    struct tree_digest digest;
};

struct tree {
    struct tree_node *nodes; // a directory precedes its entries
    size_t count;
    struct cs_buffer manifest;
};

/* Why the key has no path inside a tree, or NULL. */
const char *tree_find_fault(const struct key_set_pair *pair);

void tree_init(struct tree *tree, const struct key_set *keys, struct skipped *skipped);
void tree_fini(struct tree *tree);

struct tree_digest tree_digest_file(struct cs_view path, struct cs_view content);
struct tree_digest tree_digest_directory(struct cs_view path);
/* False if either is NULL. */
bool tree_digest_equals(const struct tree_digest *left, const struct tree_digest *right);

/* Call tree_manifest_sort() after the last one. */
void tree_manifest_add(struct cs_buffer *manifest,
                       struct cs_view path,
                       struct tree_digest digest);
void tree_manifest_sort(struct cs_buffer *manifest);
/* NULL: the manifest lacks the path. */
const struct tree_digest *tree_manifest_find(const struct cs_buffer *manifest,
                                             struct cs_view path);

#endif
