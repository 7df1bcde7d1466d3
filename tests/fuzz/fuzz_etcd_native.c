/*
 * etcd_native: a file that consens wrote in etcd's format, with edited rows.
 *
 *   - A refusal has a cause.
 *   - A state that loads has the digest of the one that was written.
 *
 *   input  edits: a row; a byte whose bit 0 chooses its key and bit 1 cuts it; an offset; a byte
 */
#define _GNU_SOURCE 1 // NOLINT(bugprone-reserved-identifier): memfd_create
#include "fuzz/input.h"

#include "engine/kv/records/record.h"
#include "engine/kv/records/save.h"
#include "etcd/file/builder.h"
#include "etcd/file/layout.h"
#include "etcd/file/native_bucket.h"
#include "etcd/file/rows.h"

#include <sys/mman.h>
#include <unistd.h>

enum { ROWS_MAX = 16, KEY_BYTES = 1 + ETCD_REVISION_BYTES };

static struct sample {
    bool is_key; // in the bucket `key`
    size_t key_bytes;
    size_t value_bytes;
    uint8_t key[KEY_BYTES];
    uint8_t value[SNAPSHOT_HEAD_BYTES];
} rows[ROWS_MAX];
static uint32_t row_count;

static struct sample *add_row(uint8_t kind, uint64_t revision, size_t value_bytes)
{
    CHECK(row_count < ROWS_MAX);
    struct sample *row = &rows[row_count++];
    *row =
        (struct sample){.is_key = kind == 0, .value_bytes = value_bytes, .key = {kind}};
    row->key_bytes = row->is_key ? ETCD_REVISION_BYTES : KEY_BYTES;
    etcd_pack_revision(row->key + !row->is_key, revision, 0);
    return row;
}

static void add_record(const struct state_record *record)
{
    struct kv_item item;
    size_t bytes = STATE_RECORD_HEAD_BYTES + record->fields.bytes;
    if (record->type != KV_RECORD_ITEM && record->type != KV_RECORD_EXPIRING) {
        memcpy(add_row(NATIVE_BUCKET_RECORD, row_count, bytes)->value,
               record->fields.data - STATE_RECORD_HEAD_BYTES, bytes);
        return;
    }
    CHECK(kv_record_take_item(record, &item));
    struct sample *row =
        add_row(0, item.modified_revision, etcd_pack_item(&item, nullptr));
    (void)etcd_pack_item(&item, row->value);
    if (record->type == KV_RECORD_EXPIRING) {
        row = add_row(NATIVE_BUCKET_TERMS, item.modified_revision,
                      NATIVE_BUCKET_TERMS_BYTES + item.owner.bytes);
        store_u64(row->value, item.ttl_ms);
        store_u64(row->value + sizeof item.ttl_ms, item.deadline_ms);
        memcpy(row->value + NATIVE_BUCKET_TERMS_BYTES, item.owner.data, item.owner.bytes);
    }
}

static struct cs_digest make_rows(void)
{
    const struct operation puts[] = {
        {.number = OP_PUT, .key = view_of_text("a"), .ttl_ms = 5000},
        {.number = OP_PUT, .key = view_of_text("b"), .value = view_of_text("value")},
        {.number = OP_PUT, .key = view_of_text("c"), .owner = view_of_text("a")}};
    struct kv *kv = kv_new();
    struct response response;
    struct cs_buffer records = {};
    struct state_record record;
    kv_raise_level(kv, LEVEL_OWN);
    for (size_t i = 0; i < sizeof puts / sizeof puts[0]; i++) {
        kv_apply(kv, &(struct command){.op = puts[i]}, 1, &response);
    }
    kv_save_begin(kv, &records);
    CHECK(kv_save_next(kv, SIZE_MAX) == KV_SAVE_DONE);
    row_count = 0;
    snapshot_pack_head(add_row(NATIVE_BUCKET_HEAD, 0, SNAPSHOT_HEAD_BYTES)->value,
                       &(struct snapshot_head){.slot = 1});
    for (struct cs_view rest = view_of_buffer(&records);
         state_record_take(&rest, &record);) {
        add_record(&record);
    }
    struct cs_digest digest = kv_digest(kv);
    buffer_fini(&records);
    kv_destroy(&kv);
    return digest;
}

static void edit_row(struct input *input)
{
    struct sample *row = &rows[input_take_byte(input) % row_count];
    uint8_t choices = input_take_byte(input);
    size_t *bytes = (choices & 1) != 0 ? &row->key_bytes : &row->value_bytes;
    size_t at = input_take_byte(input) % (*bytes + (*bytes == 0));
    ((choices & 1) != 0 ? row->key : row->value)[at] = input_take_byte(input);
    *bytes = (choices & 2) != 0 ? at + (choices & 1u) : *bytes;
}

static bool write_bytes(void *descriptor, struct cs_view bytes)
{
    return write(*(int *)descriptor, bytes.data, bytes.bytes) == (ssize_t)bytes.bytes;
}

static void build(struct builder *builder)
{
    static const char *const NAMES[] = {NATIVE_BUCKET, "key"};
    uint64_t roots[2];
    for (size_t bucket = 0; bucket < 2; bucket++) {
        for (const struct sample *row = rows; row < rows + row_count; row++) {
            if (row->is_key == (bucket == 1)) {
                memcpy(builder_add(builder, view_of(row->key, row->key_bytes),
                                   row->value_bytes),
                       row->value, row->value_bytes);
            }
        }
        roots[bucket] = builder_end_bucket(builder);
    }
    builder_end(builder, NAMES, roots, 2);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes)
{
    struct input input = input_over(data, bytes);
    struct cs_digest digest = make_rows();
    struct builder builder = {};
    struct progress_bar progress = {};
    struct snapshot_head head;
    struct bolt bolt;
    int descriptor = memfd_create("etcd.db", MFD_CLOEXEC);
    CHECK(descriptor >= 0);
    while (input.left_bytes > 0) {
        edit_row(&input);
    }
    builder_begin(&builder, 0, nullptr, nullptr);
    build(&builder);
    builder_begin(&builder, builder.page_count, write_bytes, &descriptor);
    build(&builder);
    CHECK(bolt_open(&bolt, descriptor, builder.page_count * BUILDER_PAGE_BYTES));
    CHECK(native_bucket_is_valid(&bolt));
    struct kv *kv = native_bucket_load(&bolt, &progress, &head);
    CHECK(kv != nullptr ? kv_digest(kv).low == digest.low
                        : bytes > 0 && bolt.why.text[0] != '\0');
    kv_destroy(&kv);
    builder_fini(&builder);
    CHECK(close(descriptor) == 0);
    return 0;
}
