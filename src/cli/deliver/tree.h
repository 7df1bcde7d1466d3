/*
 * tree.h - maps the keys of a copy to files and directories. No path leaves the tree's root.
 *
 * A manifest is the sorted array of their digests, each of which covers a path and its content. It
 * tells whether `sync` has written a file exactly so. Any bytes are a valid manifest.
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

void tree_init(struct tree *tree, const struct key_set *keys, struct skipped *skipped);
void tree_fini(struct tree *tree);

struct tree_digest tree_digest_file(struct cs_view path, struct cs_view content);
struct tree_digest tree_digest_directory(struct cs_view path);
bool tree_manifest_has(struct cs_view manifest, struct tree_digest digest);

#endif
