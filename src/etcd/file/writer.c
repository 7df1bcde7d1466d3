/*
 * writer.c - streams a native backup as a snapshot of etcd. The meta pages come first and name the
 * last page. So the trees are built twice: once without values, to count the pages, and once for
 * the output.
 */
#include "etcd/file/writer.h"

#include "base/alloc.h"
#include "base/check.h"
#include "base/limits/memory.h"
#include "etcd/file/builder.h"
#include "etcd/file/native_bucket.h"
#include "etcd/file/rows.h"
#include "etcd/file/sorter.h"

#include <openssl/evp.h>

enum {
    INDEX_BYTES_MIN = 1024 * 1024,
    INDEX_BYTES_MAX = 64 * 1024 * 1024,
    INDEX_SHARES = 4, // of the free memory
};

// etcd's tools expect all of its buckets.
enum { AUTH = 1, ROLES, USERS, CONSENS = 5, KEY, LEASE, META = 10, BUCKET_COUNT };
static const char *const BUCKETS[BUCKET_COUNT] = {
    "alarm", "auth",  "authRoles", "authUsers",       "cluster", NATIVE_BUCKET,
    "key",   "lease", "members",   "members_removed", "meta"};

struct writer {
    struct etcd_output *output;
    struct backup_reader backup;
    struct backup_totals backup_totals;
    struct sorter sorter;
    struct builder builder;
    EVP_MD_CTX *hash;
};

static bool write_bytes(void *context, struct cs_view bytes)
{
    struct writer *writer = context;
    if (writer->sorter.has_failed) { // the leaf lacks a value
        return false;
    }
    CHECK(EVP_DigestUpdate(writer->hash, bytes.data, bytes.bytes) == 1);
    return writer->output->write(writer->output, bytes, writer->backup.error);
}

static bool is_well(const struct writer *writer)
{
    return !writer->sorter.has_failed && !writer->builder.has_failed;
}

/* ---- buckets ---- */

static void add_row(struct writer *writer, struct cs_view key, struct cs_view value)
{
    memcpy(builder_add(&writer->builder, key, value.bytes), value.data, value.bytes);
}

/*
 * Adds a section's rows, with values only in the second run. Returns the last one's `order`, or 0.
 */
static uint64_t add_section(struct writer *writer, enum row_section section)
{
    struct row row = {};
    while (is_well(writer) && sorter_next(&writer->sorter, section, &row)) {
        uint8_t key[ROW_KEY_BYTES_MAX];
        size_t key_bytes = sorter_put_key(&row, key);
        uint8_t *value =
            builder_add(&writer->builder, view_of(key, key_bytes), row.value_bytes);
        if (writer->builder.write != nullptr && is_well(writer)) {
            writer->sorter.has_failed = !sorter_put_value(&writer->sorter, &row, value);
        }
    }
    return row.order;
}

/*
 * `snapshot status` and --bump-revision take the revision from the last row. If no key has the
 * file's revision, an empty row marks it.
 */
static void add_keys(struct writer *writer)
{
    if (add_section(writer, ROWS_OF_KEYS) != writer->backup_totals.revision) {
        const struct row deletion = {.order = writer->backup_totals.revision,
                                     .section = ROWS_OF_KEYS,
                                     .is_deletion = true};
        uint8_t key[ROW_KEY_BYTES_MAX];
        size_t key_bytes = sorter_put_key(&deletion, key);
        (void)builder_add(&writer->builder, view_of(key, key_bytes), 0);
    }
}

/* Fills the bucket `consens`, from which an import restores all that etcd's buckets cannot hold. */
static void add_native_rows(struct writer *writer)
{
    const uint8_t key = NATIVE_BUCKET_HEAD;
    struct snapshot_head head = writer->backup.reader->head;
    snapshot_pack_head(
        builder_add(&writer->builder, view_of(&key, 1), SNAPSHOT_HEAD_BYTES), &head);
    (void)add_section(writer, ROWS_OF_RECORDS);
    (void)add_section(writer, ROWS_OF_TERMS);
}

/* Without these marks, etcd would serve the past with keys missing. */
static void add_compaction(struct writer *writer)
{
    uint8_t mark[ETCD_REVISION_BYTES];
    etcd_pack_revision(mark, writer->backup_totals.revision, 0);
    add_row(writer, view_of_text("finishedCompactRev"), view_of(mark, sizeof mark));
    add_row(writer, view_of_text("scheduledCompactRev"), view_of(mark, sizeof mark));
}

static void build(struct writer *writer)
{
    struct builder *builder = &writer->builder;
    const struct auth_rows *auth = &writer->backup_totals.auth;
    uint64_t roots[BUCKET_COUNT] = {};
    add_keys(writer);
    roots[KEY] = builder_end_bucket(builder);
    (void)add_section(writer, ROWS_OF_LEASES);
    roots[LEASE] = builder_end_bucket(builder);
    add_native_rows(writer);
    roots[CONSENS] = builder_end_bucket(builder);
    add_compaction(writer);
    roots[META] = builder_end_bucket(builder);
    if (auth->revision != 0) {
        roots[AUTH] = auth_rows_build_status(auth, builder);
        roots[ROLES] = auth_rows_build(&auth->roles, builder);
        roots[USERS] = auth_rows_build(&auth->users, builder);
    }
    for (size_t i = 0; i < BUCKET_COUNT; i++) {
        roots[i] = roots[i] != 0 ? roots[i] : builder_end_bucket(builder);
    }
    builder_end(builder, BUCKETS, roots, BUCKET_COUNT);
}

/* ---- the file ---- */

/* A larger index saves passes over the backup, but takes memory from the node's clients. */
static uint64_t choose_index_bytes(const struct etcd_output *output)
{
    uint64_t bytes = memory_room(MEMORY_TRANSFERS) / INDEX_SHARES;
    bytes = bytes < INDEX_BYTES_MIN ? INDEX_BYTES_MIN : bytes;
    bytes = bytes > INDEX_BYTES_MAX ? INDEX_BYTES_MAX : bytes;
    return output->index_bytes_max != 0 ? output->index_bytes_max : bytes;
}

static bool write_file(struct writer *writer)
{
    struct etcd_output *output = writer->output;
    if (!backup_totals_take(&writer->backup_totals, &writer->backup) ||
        !sorter_init(&writer->sorter, &writer->backup_totals,
                     choose_index_bytes(output))) {
        return false;
    }
    builder_begin(&writer->builder, 0, nullptr, nullptr);
    build(writer);
    if (!is_well(writer) || !sorter_rewind(&writer->sorter)) {
        return false;
    }
    uint64_t page_count = writer->builder.page_count;
    output->has_tokens = writer->backup_totals.has_tokens;
    output->has_auth = writer->backup_totals.auth.is_enabled;
    output->revision = writer->backup_totals.revision;
    output->bytes = page_count * BUILDER_PAGE_BYTES;
    writer->backup.progress = nullptr; // the caller shows the bytes written
    builder_begin(&writer->builder, page_count, write_bytes, writer);
    build(writer);
    CHECK(!is_well(writer) || writer->builder.page_count == page_count);
    return is_well(writer);
}

bool etcd_write(struct snapshot_reader *reader,
                struct etcd_output *output,
                struct error *out_error)
{
    struct writer writer = {.output = output, .hash = EVP_MD_CTX_new()};
    if (writer.hash == nullptr ||
        EVP_DigestInit_ex(writer.hash, EVP_sha256(), nullptr) != 1) {
        alloc_fail();
    }
    writer.backup = (struct backup_reader){.reader = reader,
                                           .is_cancelled = output->is_cancelled,
                                           .progress = output->progress,
                                           .error = out_error};
    bool is_written = backup_reader_open(&writer.backup) && write_file(&writer);
    CHECK(!is_written || EVP_DigestFinal_ex(writer.hash, output->hash, nullptr) == 1);
    EVP_MD_CTX_free(writer.hash);
    builder_fini(&writer.builder);
    sorter_fini(&writer.sorter);
    backup_totals_fini(&writer.backup_totals);
    backup_reader_close(&writer.backup);
    return is_written;
}
