#include "cli/deliver/tree.h"

#include "base/digest.h"
#include "base/text.h"

#include <stdlib.h>

static struct tree_digest pack_digest(struct cs_digest digest)
{
    struct tree_digest packed = {0};
    store_u64(packed.bytes, digest.low);
    store_u64(packed.bytes + 8, digest.high);
    return packed;
}

struct tree_digest tree_digest_file(struct cs_view path, struct cs_view content)
{
    uint64_t seed = digest_64(path.data, path.bytes, 0);
    return pack_digest(digest_128(content.data, content.bytes, seed));
}

struct tree_digest tree_digest_directory(struct cs_view path)
{
    return pack_digest(digest_128(path.data, path.bytes, 0));
}

static int compare_digests(const void *left, const void *right)
{
    return memcmp(left, right, TREE_DIGEST_BYTES);
}

bool tree_manifest_has(struct cs_view manifest, struct tree_digest digest)
{
    size_t count = manifest.bytes / TREE_DIGEST_BYTES;
    return count > 0 && bsearch(digest.bytes, manifest.data, count, TREE_DIGEST_BYTES,
                                compare_digests) != NULL;
}

static void sort_manifest(struct cs_buffer *manifest)
{
    if (manifest->bytes > 0) {
        qsort(manifest->data, manifest->bytes / TREE_DIGEST_BYTES, TREE_DIGEST_BYTES,
              compare_digests);
    }
}

/* Consul creates such keys, with empty values, for its folders. */
static bool is_folder_key(struct cs_view name)
{
    return name.bytes == 0 || name.data[name.bytes - 1] == '/';
}

/* NULL: the key has a path inside the tree. */
static const char *find_fault(const struct key_set_pair *pair)
{
    struct cs_view rest = pair->name;
    struct cs_view part;
    if (is_folder_key(rest) && pair->value.bytes > 0) {
        return "it names a directory, which cannot have a value";
    }
    if (memchr(rest.data, '\0', rest.bytes) != NULL) {
        return "a file name cannot contain a zero byte";
    }
    if (rest.bytes > TREE_PATH_BYTES_MAX) {
        return "its path is longer than 3072 bytes";
    }
    for (int depth = 1; text_take_part(&rest, '/', &part); depth++) {
        if (part.bytes == 0) {
            return "its path begins with \"/\" or contains \"//\"";
        }
        if (view_is_text(part, ".") || view_is_text(part, "..")) {
            return "its path has a component \".\" or \"..\"";
        }
        if (part.bytes > TREE_NAME_BYTES_MAX) {
            return "a component of its path is longer than 255 bytes";
        }
        if (depth > TREE_DEPTH_MAX) {
            return "its path has more than 32 components";
        }
    }
    return NULL;
}

static void add_node(struct cs_buffer *nodes,
                     struct cs_buffer *manifest,
                     const struct tree_node *node)
{
    buffer_append(nodes, node, sizeof *node);
    buffer_append(manifest, node->digest.bytes, TREE_DIGEST_BYTES);
}

/* The keys of a directory are adjacent, so it is new unless the previous key was in it. */
static void add_directories(struct cs_buffer *nodes,
                            struct cs_buffer *manifest,
                            struct cs_view name,
                            struct cs_view previous)
{
    for (size_t i = 0; i < name.bytes; i++) {
        if (name.data[i] == '/' &&
            !view_begins_with(previous, view_of(name.data, i + 1))) {
            struct tree_node node = {.path = view_of(name.data, i), .is_directory = true};
            node.digest = tree_digest_directory(node.path);
            add_node(nodes, manifest, &node);
        }
    }
}

void tree_init(struct tree *tree, const struct key_set *keys, struct skipped *skipped)
{
    struct cs_buffer nodes = {0};
    struct cs_buffer manifest = {0};
    struct cs_view previous = {0};
    struct key_set_pair pair;
    skipped_begin(skipped);
    for (struct cs_view rest = view_of_buffer(&keys->pairs);
         key_set_take(&rest, &pair);) {
        if (find_fault(&pair) == NULL) {
            add_directories(&nodes, &manifest, pair.name, previous);
            previous = pair.name;
        }
    }
    sort_manifest(&manifest);
    size_t directories_bytes = manifest.bytes;
    for (struct cs_view rest = view_of_buffer(&keys->pairs);
         key_set_take(&rest, &pair);) {
        const char *fault = find_fault(&pair);
        if (fault == NULL && tree_manifest_has(view_of(manifest.data, directories_bytes),
                                               tree_digest_directory(pair.name))) {
            fault = "other keys need a directory of that name";
        }
        if (fault != NULL) {
            skipped_add(skipped, pair.name, fault);
        } else if (!is_folder_key(pair.name)) {
            const struct tree_node node = {.path = pair.name,
                                           .content = pair.value,
                                           .digest =
                                               tree_digest_file(pair.name, pair.value)};
            add_node(&nodes, &manifest, &node);
        }
    }
    sort_manifest(&manifest);
    *tree = (struct tree){.nodes = (void *)nodes.data,
                          .count = nodes.bytes / sizeof(struct tree_node),
                          .manifest = manifest};
}

void tree_fini(struct tree *tree)
{
    free(tree->nodes);
    buffer_fini(&tree->manifest);
}
