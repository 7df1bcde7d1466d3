/*
 * builder.c - builds bbolt's B+trees bottom-up from sorted rows. Each node is written once it is
 * full, so the file can be streamed with one open node for each level.
 */
#include "etcd/file/builder.h"

#include "base/check.h"
#include "base/limits.h"
#include "etcd/file/layout.h"

enum {
    FREE_LIST_PAGE = 2,
    // A leaf of one page would waste up to half of it. bbolt splits a leaf when it changes.
    LEAF_BYTES = 32 * 1024,
    KEY_BYTES_MAX = LIMIT_ACCOUNT_NAME_BYTES,
    USUAL_KEY_BYTES = 24, // a branch with longer keys may take further pages
    // The last branch of a level may get two more children, so that none has only one.
    BRANCH_CHILDREN =
        (BUILDER_PAGE_BYTES - BOLT_HEAD_BYTES) / (BOLT_ELEMENT_BYTES + USUAL_KEY_BYTES) -
        2,
};

struct element {
    uint8_t key[KEY_BYTES_MAX];
    uint32_t key_bytes;
    uint64_t number; // in a leaf, the size of the value; in a branch, the child's page
};

static const uint8_t ZEROS[BUILDER_PAGE_BYTES];

static struct element *elements_of(const struct builder *builder, size_t level)
{
    return (void *)builder->levels[level].data;
}

static size_t count_elements(const struct builder *builder, size_t level)
{
    return builder->levels[level].bytes / sizeof(struct element);
}

/* ---- pages ---- */

/* Without `write`, the run only counts the pages. */
static void write_bytes(struct builder *builder, struct cs_view bytes)
{
    if (builder->write != nullptr && !builder->has_failed && bytes.bytes > 0) {
        builder->has_failed = !builder->write(builder->context, bytes);
    }
}

static uint8_t *begin_page(struct builder *builder, enum bolt_kind kind, size_t count)
{
    size_t bytes = kind == BOLT_META ? BOLT_META_BYTES
                                     : BOLT_HEAD_BYTES + count * BOLT_ELEMENT_BYTES;
    builder->head.bytes = 0;
    uint8_t *page = memset(buffer_extend(&builder->head, bytes), 0, bytes);
    store_u64(page + BOLT_AT_ID, builder->page_count);
    store_u32(page + BOLT_AT_KIND, (uint32_t)kind | (uint32_t)count << 16);
    return page;
}

/* Writes the head and the data. Returns the id of the first page. */
static uint64_t end_page(struct builder *builder, struct cs_view data)
{
    size_t bytes = builder->head.bytes + data.bytes;
    size_t count = (bytes + BUILDER_PAGE_BYTES - 1) / BUILDER_PAGE_BYTES;
    store_u32(builder->head.data + BOLT_AT_FURTHER, (uint32_t)count - 1);
    write_bytes(builder, view_of_buffer(&builder->head));
    write_bytes(builder, data);
    write_bytes(builder, view_of(ZEROS, count * BUILDER_PAGE_BYTES - bytes));
    builder->page_count += count;
    return builder->page_count - count;
}

static uint64_t write_leaf(struct builder *builder, uint32_t flags)
{
    const struct element *elements = elements_of(builder, 0);
    size_t count = count_elements(builder, 0);
    uint8_t *at = begin_page(builder, BOLT_LEAF, count) + BOLT_HEAD_BYTES;
    size_t offset = count * BOLT_ELEMENT_BYTES; // from the element
    for (size_t i = 0; i < count; i++, at += BOLT_ELEMENT_BYTES) {
        store_u32(at, flags);
        store_u32(at + 4, (uint32_t)offset);
        store_u32(at + 8, elements[i].key_bytes);
        store_u32(at + 12, (uint32_t)elements[i].number);
        offset = offset + elements[i].key_bytes + elements[i].number - BOLT_ELEMENT_BYTES;
    }
    uint64_t page = end_page(builder, view_of_buffer(&builder->leaf));
    builder->leaf.bytes = 0;
    return page;
}

static uint64_t write_branch(struct builder *builder, size_t level, size_t count)
{
    const struct element *elements = elements_of(builder, level);
    (void)begin_page(builder, BOLT_BRANCH, count);
    for (size_t i = 0; i < count; i++) {
        size_t at = BOLT_HEAD_BYTES + i * BOLT_ELEMENT_BYTES;
        store_u32(builder->head.data + at, (uint32_t)(builder->head.bytes - at));
        store_u32(builder->head.data + at + 4, elements[i].key_bytes);
        store_u64(builder->head.data + at + 8, elements[i].number);
        buffer_append(&builder->head, elements[i].key, elements[i].key_bytes);
    }
    return end_page(builder, view_of(nullptr, 0));
}

/* ---- trees ---- */

/* Writes the first `count` elements of a level as a node, which the next level then names. */
static void raise_node(struct builder *builder, size_t level, size_t count)
{
    CHECK(level + 1 < BUILDER_LEVELS);
    struct element *elements = elements_of(builder, level);
    struct element parent = elements[0];
    parent.number =
        level == 0 ? write_leaf(builder, 0) : write_branch(builder, level, count);
    builder->levels[level].bytes -= count * sizeof *elements;
    memmove(elements, elements + count, builder->levels[level].bytes);
    buffer_append(&builder->levels[level + 1], &parent, sizeof parent);
}

static uint8_t *
add_to_leaf(struct builder *builder, struct cs_view key, size_t value_bytes)
{
    struct element *element = (void *)buffer_extend(&builder->levels[0], sizeof *element);
    CHECK(key.bytes <= KEY_BYTES_MAX);
    memcpy(element->key, key.data, key.bytes);
    element->key_bytes = (uint32_t)key.bytes;
    element->number = value_bytes;
    buffer_append(&builder->leaf, key.data, key.bytes);
    return buffer_extend(&builder->leaf, value_bytes);
}

/* Returns the place for the row's value, which the caller fills in before the next call. */
uint8_t *builder_add(struct builder *builder, struct cs_view key, size_t value_bytes)
{
    size_t count = count_elements(builder, 0);
    size_t bytes = BOLT_HEAD_BYTES + (count + 1) * BOLT_ELEMENT_BYTES +
                   builder->leaf.bytes + key.bytes + value_bytes;
    if (count > 0 && bytes > LEAF_BYTES) {
        raise_node(builder, 0, count);
        for (size_t i = 1; count_elements(builder, i) == BRANCH_CHILDREN + 1; i++) {
            raise_node(builder, i, BRANCH_CHILDREN);
        }
    }
    return add_to_leaf(builder, key, value_bytes);
}

/*
 * Writes the open nodes, and returns the root page. Each level has kept an element and gets another
 * from below, so no branch has a single child.
 */
uint64_t builder_end_bucket(struct builder *builder)
{
    size_t level = 0;
    for (; count_elements(builder, level + 1) > 0; level++) {
        raise_node(builder, level, count_elements(builder, level));
    }
    uint64_t root = level == 0
                        ? write_leaf(builder, 0)
                        : write_branch(builder, level, count_elements(builder, level));
    builder->levels[level].bytes = 0;
    return root;
}

/* ---- the file ---- */

/*
 * Writes both meta pages and an empty free list. They name the last page as the root, so
 * `page_count` comes from an earlier run that only counted.
 */
void builder_begin(struct builder *builder,
                   uint64_t page_count,
                   builder_write *write,
                   void *context)
{
    builder->write = write;
    builder->context = context;
    builder->page_count = 0;
    for (uint64_t transaction = 0; transaction <= BOLT_FIRST_TRANSACTION; transaction++) {
        uint8_t *page = begin_page(builder, BOLT_META, 0);
        store_u32(page + BOLT_AT_MAGIC, BOLT_MAGIC);
        store_u32(page + BOLT_AT_VERSION, BOLT_VERSION);
        store_u32(page + BOLT_AT_PAGE_BYTES, BUILDER_PAGE_BYTES);
        store_u64(page + BOLT_AT_ROOT, page_count - 1);
        store_u64(page + BOLT_AT_FREE_LIST, FREE_LIST_PAGE);
        store_u64(page + BOLT_AT_PAGE_COUNT, page_count);
        store_u64(page + BOLT_AT_TRANSACTION, transaction);
        store_u64(page + BOLT_AT_CHECKSUM, bolt_meta_checksum(page));
        (void)end_page(builder, view_of(nullptr, 0));
    }
    (void)begin_page(builder, BOLT_FREE_LIST, 0);
    (void)end_page(builder, view_of(nullptr, 0));
}

/* Writes the root, which lists the buckets. The meta pages have named it as the last page. */
void builder_end(struct builder *builder,
                 const char *const *names,
                 const uint64_t *roots,
                 size_t count)
{
    for (size_t i = 0; i < count; i++) {
        uint8_t *bucket =
            add_to_leaf(builder, view_of(names[i], strlen(names[i])), BOLT_BUCKET_BYTES);
        store_u64(memset(bucket, 0, BOLT_BUCKET_BYTES), roots[i]);
    }
    uint64_t root = write_leaf(builder, BOLT_LEAF_IS_BUCKET);
    CHECK(root + 1 == builder->page_count);
    builder->levels[0].bytes = 0;
}

void builder_fini(struct builder *builder)
{
    for (size_t i = 0; i < BUILDER_LEVELS; i++) {
        buffer_fini(&builder->levels[i]);
    }
    buffer_fini(&builder->leaf);
    buffer_fini(&builder->head);
}
