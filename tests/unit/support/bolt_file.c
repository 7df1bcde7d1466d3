#include "unit/support/bolt_file.h"

#include "base/check.h"
#include "etcd/file/layout.h"
#include "unit/support/protobuf.h"

#include <openssl/evp.h>
#include <unistd.h>

enum { CHILDREN_MAX = 3, LEAF_ROWS_MIN = 2 }; // small branches make deep trees

static void write_at(const struct bolt_file *file, struct cs_view bytes, uint64_t offset)
{
    CHECK(pwrite(file->descriptor, bytes.data, bytes.bytes, (off_t)offset) ==
          (ssize_t)bytes.bytes);
}

/* ---- pages ---- */

static size_t count_of(const struct bolt_node *node)
{
    return node->elements.bytes / 16;
}

/* Offsets count from the start of the data, until the node is packed. */
static void
add_row(struct bolt_node *node, uint32_t flags, struct cs_view key, struct cs_view value)
{
    uint8_t *element = buffer_extend(&node->elements, 16);
    store_u32(element, flags);
    store_u32(element + 4, (uint32_t)node->data.bytes);
    store_u32(element + 8, (uint32_t)key.bytes);
    store_u32(element + 12, (uint32_t)value.bytes);
    buffer_append(&node->data, key.data, key.bytes);
    buffer_append(&node->data, value.data, value.bytes);
}

static void add_child(struct bolt_node *node, struct cs_view key, uint64_t page)
{
    uint8_t *element = buffer_extend(&node->elements, 16);
    store_u32(element, (uint32_t)node->data.bytes);
    store_u32(element + 4, (uint32_t)key.bytes);
    store_u64(element + 8, page);
    buffer_append(&node->data, key.data, key.bytes);
}

static void pack_node(const struct bolt_node *node, bool is_leaf, struct cs_buffer *out)
{
    size_t count = count_of(node);
    uint8_t *head = memset(buffer_extend(out, 16), 0, 16);
    store_u32(head + 8, (uint32_t)count << 16 | (is_leaf ? BOLT_LEAF : BOLT_BRANCH));
    for (size_t i = 0; i < count; i++) {
        uint8_t *element =
            memcpy(buffer_extend(out, 16), node->elements.data + 16 * i, 16);
        uint8_t *offset = element + (is_leaf ? 4 : 0);
        store_u32(offset, load_u32(offset) + (uint32_t)(16 * (count - i)));
    }
    buffer_append(out, node->data.data, node->data.bytes);
}

static uint64_t
write_node(struct bolt_file *file, const struct bolt_node *node, bool is_leaf)
{
    struct cs_buffer bytes = {};
    uint64_t page = file->page_count;
    pack_node(node, is_leaf, &bytes);
    uint32_t further = (uint32_t)((bytes.bytes - 1) / file->page_bytes);
    store_u64(bytes.data, page);
    store_u32(bytes.data + 12, further);
    write_at(file, view_of_buffer(&bytes), page * file->page_bytes);
    file->page_count += 1 + further;
    buffer_fini(&bytes);
    return page;
}

static void clear(struct bolt_node *node)
{
    buffer_fini(&node->elements);
    buffer_fini(&node->data);
    *node = (struct bolt_node){};
}

/* Moves a node into its parent, which must have room. */
static void flush(struct bolt_file *file, uint32_t level)
{
    struct bolt_node *node = &file->levels[level];
    uint32_t key_bytes = load_u32(node->elements.data + (level == 0 ? 8 : 4));
    CHECK(level + 1 < sizeof file->levels / sizeof file->levels[0]);
    add_child(node + 1, view_of(node->data.data, key_bytes),
              write_node(file, node, level == 0));
    clear(node);
    file->height = level + 1 > file->height ? level + 1 : file->height;
}

static void close_bucket(struct bolt_file *file)
{
    struct cs_buffer value = {};
    uint8_t *head = memset(buffer_extend(&value, 16), 0, 16);
    for (uint32_t level = 0; level < file->height; level++) {
        if (count_of(&file->levels[level]) > 0) {
            flush(file, level);
        }
    }
    struct bolt_node *root = &file->levels[file->height];
    if (file->height == 0 && root->data.bytes < file->page_bytes / 4) {
        pack_node(root, true, &value);
    } else {
        store_u64(head, write_node(file, root, file->height == 0));
    }
    add_row(&file->buckets, BOLT_LEAF_IS_BUCKET, view_of_text(file->bucket),
            view_of_buffer(&value));
    clear(root);
    file->height = 0;
    buffer_fini(&value);
}

struct bolt_file bolt_file_begin(int descriptor, uint32_t page_bytes)
{
    return (struct bolt_file){.descriptor = descriptor,
                              .page_bytes = page_bytes,
                              .page_count = 2,
                              .revision = 2};
}

void bolt_file_open_bucket(struct bolt_file *file, const char *name)
{
    if (file->bucket != nullptr) {
        close_bucket(file);
    }
    file->bucket = name;
}

void bolt_file_add(struct bolt_file *file, struct cs_view key, struct cs_view value)
{
    struct bolt_node *leaf = &file->levels[0];
    size_t bytes = 32 + leaf->elements.bytes + leaf->data.bytes + key.bytes + value.bytes;
    if (count_of(leaf) >= LEAF_ROWS_MIN && bytes > file->page_bytes) {
        size_t children_max = CHILDREN_MAX * (size_t)file->page_bytes / 512;
        flush(file, 0);
        for (uint32_t level = 1; count_of(&file->levels[level]) >= children_max;
             level++) {
            flush(file, level);
        }
    }
    add_row(leaf, 0, key, value);
}

uint64_t bolt_file_end(struct bolt_file *file)
{
    bolt_file_open_bucket(file, nullptr);
    uint64_t root = write_node(file, &file->buckets, true);
    clear(&file->buckets);
    for (uint64_t page = 0; page < 2; page++) {
        uint8_t meta[BOLT_META_BYTES] = {(uint8_t)page, [BOLT_AT_KIND] = BOLT_META};
        store_u32(meta + BOLT_AT_MAGIC, BOLT_MAGIC);
        store_u32(meta + BOLT_AT_VERSION, BOLT_VERSION);
        store_u32(meta + BOLT_AT_PAGE_BYTES, file->page_bytes);
        store_u64(meta + BOLT_AT_ROOT, page == 1 ? root : 0); // the older one is useless
        store_u64(meta + BOLT_AT_FREE_LIST, UINT64_MAX);
        store_u64(meta + BOLT_AT_PAGE_COUNT, file->page_count);
        store_u64(meta + BOLT_AT_TRANSACTION, 8 + page);
        store_u64(meta + BOLT_AT_CHECKSUM, bolt_meta_checksum(meta));
        write_at(file, view_of(meta, sizeof meta), page * file->page_bytes);
    }
    CHECK(ftruncate(file->descriptor, (off_t)(file->page_count * file->page_bytes)) == 0);
    return file->page_count * file->page_bytes;
}

uint64_t bolt_file_append_hash(const struct bolt_file *file)
{
    static uint8_t block[64 * 1024];
    uint64_t at = 0;
    EVP_MD_CTX *hash = EVP_MD_CTX_new();
    CHECK(hash != nullptr && EVP_DigestInit_ex(hash, EVP_sha256(), nullptr) == 1);
    for (ssize_t count;
         (count = pread(file->descriptor, block, sizeof block, (off_t)at)) > 0;) {
        CHECK(EVP_DigestUpdate(hash, block, (size_t)count) == 1);
        at += (uint64_t)count;
    }
    CHECK(EVP_DigestFinal_ex(hash, block, nullptr) == 1);
    EVP_MD_CTX_free(hash);
    write_at(file, view_of(block, ETCD_HASH_BYTES), at);
    return at + ETCD_HASH_BYTES;
}

/* ---- etcd's rows ---- */

// Like etcd, these two leave out a field that has its default value.
static void put_number(struct cs_buffer *out, uint64_t field, uint64_t number)
{
    if (number != 0) {
        protobuf_put_number(out, field, number);
    }
}

static void put_text(struct cs_buffer *out, uint64_t field, struct cs_view text)
{
    if (text.bytes > 0) {
        protobuf_put_bytes(out, field, text);
    }
}

static void
add_change(struct bolt_file *file, struct cs_buffer *message, bool is_deletion)
{
    uint8_t key[18] = {[8] = '_', [17] = 't'};
    store_big_u64(key, file->revision);
    store_big_u64(key + 9, file->number++);
    bolt_file_add(file, view_of(key, is_deletion ? 18 : 17), view_of_buffer(message));
    buffer_fini(message);
}

void bolt_file_put(struct bolt_file *file, struct bolt_put put)
{
    struct cs_buffer message = {};
    put_text(&message, 1, view_of_text(put.key));
    put_number(&message, 2, put.created != 0 ? put.created : file->revision);
    put_number(&message, 3, file->revision);
    put_number(&message, 4, put.version != 0 ? put.version : 1);
    put_text(&message, 5, put.value);
    put_number(&message, 6, put.lease);
    add_change(file, &message, false);
}

void bolt_file_delete(struct bolt_file *file, const char *key)
{
    struct cs_buffer message = {};
    put_text(&message, 1, view_of_text(key));
    add_change(file, &message, true);
}

void bolt_file_bump(struct bolt_file *file)
{
    struct cs_buffer nothing = {};
    add_change(file, &nothing, false);
}

void bolt_file_lease(struct bolt_file *file, uint64_t id, int64_t ttl_s, int64_t left_s)
{
    struct cs_buffer message = {};
    uint8_t key[8];
    store_big_u64(key, id);
    put_number(&message, 1, id);
    put_number(&message, 2, (uint64_t)ttl_s);
    put_number(&message, 3, (uint64_t)left_s);
    bolt_file_add(file, view_of(key, sizeof key), view_of_buffer(&message));
    buffer_fini(&message);
}

void bolt_file_mark(struct bolt_file *file, const char *name, uint64_t revision)
{
    uint8_t value[17] = {[8] = '_'};
    store_big_u64(value, revision);
    bolt_file_add(file, view_of_text(name), view_of(value, sizeof value));
}

static void write_sample_keys(struct bolt_file *file)
{
    static const uint8_t LARGE[1100];
    const struct bolt_put changes[] = {
        {.key = "early", view_of_text("x")}, // revision 2
        {.key = "a", view_of_text("1")},
        {.key = "early"}, // no value: a deletion
        {.key = "a", view_of_text("2"), .created = 3, .version = 2},
        {.key = "gone", view_of(LARGE, 400)},
        {.key = "again", view_of(LARGE, 400)},
        {.key = "again"},
        {.key = "gone"}, // revision 9
        {.key = "again", view_of(LARGE, 400)},
        {.key = "a", view_of_text("3"), .created = 3, .version = 3},
    };
    for (size_t i = 0; i < sizeof changes / sizeof changes[0]; i++, file->revision++) {
        if (changes[i].value.bytes == 0) {
            bolt_file_delete(file, changes[i].key);
        } else {
            bolt_file_put(file, changes[i]);
        }
    }
    bolt_file_put(file, (struct bolt_put){.key = "large", view_of(LARGE, sizeof LARGE)});
    bolt_file_put(file, (struct bolt_put){"held", .lease = (uint64_t)-5});
    bolt_file_put(file, (struct bolt_put){"orphan", .lease = 99});
}

uint64_t bolt_file_write_sample(struct bolt_file *file, bool has_auth)
{
    const struct cs_view nothing = view_of("", 0);
    bolt_file_open_bucket(file, "alarm");
    bolt_file_add(file, view_of_text("\x08\x07\x10\x01"), nothing);
    bolt_file_open_bucket(file, "auth");
    bolt_file_add(file, view_of_text("authEnabled"), view_of(has_auth ? "\1" : "", 1));
    bolt_file_add(file, view_of_text("authRevision"), view_of("\0\0\0\0\0\0\0\x09", 8));
    bolt_file_open_bucket(file, "authRoles"); // it may write from a to b
    bolt_file_add(file, view_of_text("rw"),
                  view_of_text("\n\2rw\22\10\10\2\22\1a\32\1b"));
    bolt_file_open_bucket(file, "authUsers");
    bolt_file_add(file, view_of_text("app"),
                  view_of_text("\n\3app\22\4hash\32\3old\32\2rw"));
    bolt_file_add(file, view_of_text("root"),
                  view_of_text("\n\4root\32\4root\42\2\10\1"));
    bolt_file_open_bucket(file, "key");
    write_sample_keys(file);
    bolt_file_open_bucket(file, "lease");
    bolt_file_lease(file, 7, 600, 40);
    bolt_file_lease(file, (uint64_t)-5, 60, 0);
    bolt_file_open_bucket(file, "meta");
    bolt_file_mark(file, "finishedCompactRev", 2);
    bolt_file_mark(file, "scheduledCompactRev", 4);
    bolt_file_add(file, view_of_text("storageVersion"), view_of_text("3.7.0"));
    return bolt_file_end(file);
}
