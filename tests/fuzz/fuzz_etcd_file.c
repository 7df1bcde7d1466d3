/*
 * etcd_file: a database of etcd, edited, as a restore reads it.
 *
 *   - A refusal has a cause, and a survey alone comes to the same verdict.
 *   - An imported state can be saved, and loads again with the same digest.
 *   - It has the users, the roles and the authentication of the survey.
 *
 *   input  a byte: bit 0 enables authentication, bit 1 renews the checksums of the meta pages, and
 *          the others count pages that are cut off; then edits: an offset (2 bytes) and a byte
 */
#define _GNU_SOURCE 1 // NOLINT(bugprone-reserved-identifier): memfd_create
#include "fuzz/input.h"

#include "engine/kv/auth/accounts.h"
#include "engine/kv/records/load.h"
#include "engine/kv/records/save.h"
#include "engine/kv/state.h"
#include "etcd/file/import.h"
#include "etcd/file/layout.h"
#include "unit/support/bolt_file.h"

#include <sys/mman.h>
#include <unistd.h>

enum { PAGE_BYTES = 512, FILE_BYTES_MAX = 32 * PAGE_BYTES };

static const struct etcd_limits LIMITS = {.key_bytes = 100,
                                          .value_bytes = 1100,
                                          .memory_bytes = 8000,
                                          .revision = (uint64_t)1 << 53};

/* Returns the size before the cut, as if the file shrank while it is read. */
static uint64_t write_file(int descriptor, struct input *input)
{
    static uint8_t content[FILE_BYTES_MAX];
    uint8_t choices = input_take_byte(input);
    struct bolt_file file = bolt_file_begin(descriptor, PAGE_BYTES);
    uint64_t bytes = bolt_file_write_sample(&file, (choices & 1) != 0);
    CHECK(pread(descriptor, content, sizeof content, 0) == (ssize_t)bytes);
    while (input->left_bytes > 0) {
        uint32_t at = input_take_below(input, (uint32_t)bytes);
        content[at] = input_take_byte(input);
    }
    for (size_t page = 0; page < 2 && (choices & 2) != 0; page++) {
        uint8_t *meta = content + page * PAGE_BYTES;
        store_u64(meta + BOLT_AT_CHECKSUM, bolt_meta_checksum(meta));
    }
    uint64_t cut_bytes = (choices >> 2) % file.page_count * PAGE_BYTES;
    CHECK(pwrite(descriptor, content, bytes, 0) == (ssize_t)bytes);
    CHECK(ftruncate(descriptor, (off_t)(bytes - cut_bytes)) == 0);
    return bytes;
}

static void check_state(struct kv *kv, const struct survey *survey)
{
    struct cs_buffer records = {};
    struct kv_load *load = kv_load_begin();
    struct kv *loaded = nullptr;
    kv_save_begin(kv, &records);
    CHECK(kv_save_next(kv, SIZE_MAX) == KV_SAVE_DONE);
    (void)kv_load_records(load, view_of_buffer(&records));
    CHECK(kv_load_end(&load, &loaded) == nullptr);
    CHECK(kv_digest(loaded).low == kv_digest(kv).low);
    CHECK(kv_item_count(loaded) == survey->keys &&
          kv_bytes(loaded) == survey->state_bytes);
    CHECK(kv_forgotten_revision(loaded) + 1 >= survey->compaction_mark);
    CHECK(kv_auth_is_enabled(loaded) == survey->is_protected &&
          kv_account_count(loaded) == survey->users.count &&
          loaded->accounts.role_count == survey->roles.count);
    kv_destroy(&loaded);
    buffer_fini(&records);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes)
{
    static struct survey surveys[2];
    struct input input = input_over(data, bytes);
    struct bolt bolt;
    struct cs_digest digest;
    struct kv *kv = nullptr;
    int descriptor = memfd_create("etcd.db", MFD_CLOEXEC);
    CHECK(descriptor >= 0);
    memset(surveys, 0, sizeof surveys);
    if (bolt_open(&bolt, descriptor, write_file(descriptor, &input))) {
        struct bolt twin = bolt;
        kv = etcd_import(&bolt, &LIMITS, nullptr, &surveys[0], &digest);
        bool fits = etcd_survey(&twin, &LIMITS, nullptr, &surveys[1]) &&
                    surveys[1].misfit_count == 0;
        CHECK(fits == (kv != nullptr));
    }
    if (kv != nullptr) {
        check_state(kv, &surveys[0]);
    } else {
        CHECK(bytes > 0 && (bolt.why.text[0] != '\0' || surveys[0].listed_count > 0));
    }
    kv_destroy(&kv);
    CHECK(close(descriptor) == 0);
    return 0;
}
