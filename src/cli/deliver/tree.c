#include "cli/deliver/tree.h"

#include "base/digest.h"
#include "base/text.h"

#include <stddef.h>
#include <stdlib.h>

static struct tree_digest pack_digest(struct cs_digest digest)
{
    struct tree_digest packed = {};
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

bool tree_digest_equals(const struct tree_digest *left, const struct tree_digest *right)
{
    return left != nullptr && right != nullptr && memcmp(left, right, sizeof *left) == 0;
}

static struct tree_record record_of(struct cs_view path, struct tree_digest digest)
{
    struct tree_record record = {.digest = digest};
    store_u64(record.path, digest_64(path.data, path.bytes, 0));
    return record;
}

static int compare_records(const void *left, const void *right)
{
    return memcmp(left, right, offsetof(struct tree_record, digest));
}

void tree_manifest_add(struct cs_buffer *manifest,
                       struct cs_view path,
                       struct tree_digest digest)
{
    const struct tree_record record = record_of(path, digest);
    buffer_append(manifest, &record, sizeof record);
}

void tree_manifest_sort(struct cs_buffer *manifest)
{
    if (manifest->bytes > 0) {
        qsort(manifest->data, manifest->bytes / sizeof(struct tree_record),
              sizeof(struct tree_record), compare_records);
    }
}

const struct tree_digest *tree_manifest_find(const struct cs_buffer *manifest,
                                             struct cs_view path)
{
    const struct tree_record wanted = record_of(path, (struct tree_digest){});
    size_t count = manifest->bytes / sizeof wanted;
    const struct tree_record *found = count > 0 ? bsearch(&wanted, manifest->data, count,
                                                          sizeof wanted, compare_records)
                                                : nullptr;
    return found != nullptr ? &found->digest : nullptr;
}

const char *tree_find_fault(const struct key_set_pair *pair)
{
    struct cs_view rest = pair->name;
    struct cs_view part;
    if (key_set_names_folder(rest) && pair->value.bytes > 0) {
        return "it names a directory, which cannot have a value";
    }
    if (memchr(rest.data, '\0', rest.bytes) != nullptr) {
        return "a file name cannot contain a zero byte";
    }
    if (view_begins_with(rest, view_of_text(".."))) {
        return "its path begins with \"..\", like the names that sync uses for itself";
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
    return nullptr;
}

static void add_node(struct cs_buffer *nodes,
                     struct cs_buffer *manifest,
                     const struct tree_node *node)
{
    buffer_append(nodes, node, sizeof *node);
    tree_manifest_add(manifest, node->path, node->digest);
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
    struct cs_buffer nodes = {};
    struct cs_buffer manifest = {};
    struct cs_view previous = {};
    struct key_set_pair pair;
    skipped_begin(skipped);
    for (struct cs_view rest = view_of_buffer(&keys->pairs);
         key_set_take(&rest, &pair);) {
        if (tree_find_fault(&pair) == nullptr) {
            add_directories(&nodes, &manifest, pair.name, previous);
            previous = pair.name;
        }
    }
    tree_manifest_sort(&manifest);
    size_t directories_bytes = manifest.bytes;
    for (struct cs_view rest = view_of_buffer(&keys->pairs);
         key_set_take(&rest, &pair);) {
        const char *fault = tree_find_fault(&pair);
        const struct cs_buffer directories = {.data = manifest.data,
                                              .bytes = directories_bytes};
        if (fault == nullptr && tree_manifest_find(&directories, pair.name) != nullptr) {
            fault = "other keys need a directory of that name";
        }
        if (fault != nullptr) {
            skipped_add(skipped, pair.name, fault);
        } else if (!key_set_names_folder(pair.name)) {
            const struct tree_node node = {.path = pair.name,
                                           .content = pair.value,
                                           .digest =
                                               tree_digest_file(pair.name, pair.value)};
            add_node(&nodes, &manifest, &node);
        }
    }
    tree_manifest_sort(&manifest);
    *tree = (struct tree){.nodes = (void *)nodes.data,
                          .count = nodes.bytes / sizeof(struct tree_node),
                          .manifest = manifest};
}

void tree_fini(struct tree *tree)
{
    free(tree->nodes);
    buffer_fini(&tree->manifest);
}
