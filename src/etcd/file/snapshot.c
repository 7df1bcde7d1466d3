/* snapshot.c - opens etcd's snapshot, whose final SHA-256 is the only checksum of its data. */
#include "etcd/file/snapshot.h"

#include "base/alloc.h"
#include "base/check.h"
#include "etcd/file/layout.h"

#include <openssl/evp.h>
#include <stdlib.h>

enum { BLOCK_BYTES = 256 * 1024, USUAL_PAGE_BYTES = 4096 };

static bool has_magic(int descriptor, uint64_t page_offset)
{
    struct bolt bolt = {.descriptor = descriptor};
    uint8_t magic[4];
    return bolt_read(&bolt, page_offset + BOLT_AT_MAGIC, magic, sizeof magic) &&
           load_u32(magic) == BOLT_MAGIC;
}

/* Tries both meta pages, so that a file with a damaged first one is still recognized as etcd's. */
bool etcd_snapshot_is_one(int descriptor)
{
    return has_magic(descriptor, 0) || has_magic(descriptor, USUAL_PAGE_BYTES);
}

static bool verify_hash(struct bolt *bolt, uint64_t bytes, struct progress_bar *progress)
{
    uint8_t computed[ETCD_HASH_BYTES];
    uint8_t stored[ETCD_HASH_BYTES];
    uint8_t *block = alloc_bytes(BLOCK_BYTES);
    EVP_MD_CTX *hash = EVP_MD_CTX_new();
    CHECK(hash != nullptr && EVP_DigestInit_ex(hash, EVP_sha256(), nullptr) == 1);
    for (uint64_t at = 0; at < bytes; at += BLOCK_BYTES) {
        size_t count = bytes - at < BLOCK_BYTES ? bytes - at : BLOCK_BYTES;
        if (!bolt_read(bolt, at, block, count)) {
            break;
        }
        CHECK(EVP_DigestUpdate(hash, block, count) == 1);
        progress_bar_show(progress, "verifying", at, bytes);
    }
    CHECK(EVP_DigestFinal_ex(hash, computed, nullptr) == 1);
    EVP_MD_CTX_free(hash);
    free(block);
    return !bolt->has_failed && bolt_read(bolt, bytes, stored, sizeof stored) &&
           (memcmp(computed, stored, sizeof stored) == 0 ||
            bolt_fail(bolt, "is damaged: its contents do not match its SHA-256"));
}

/* Only the size shows whether a hash follows the pages. A bare database has none. */
bool etcd_snapshot_open(struct bolt *bolt,
                        int descriptor,
                        uint64_t file_bytes,
                        struct progress_bar *progress,
                        bool *out_has_hash)
{
    uint64_t odd_bytes = file_bytes % BOLT_PAGE_BYTES_MIN; // the rule of etcd
    *out_has_hash = odd_bytes == ETCD_HASH_BYTES;
    if (!bolt_open(bolt, descriptor, file_bytes)) {
        return false;
    }
    if (*out_has_hash) {
        return verify_hash(bolt, file_bytes - ETCD_HASH_BYTES, progress);
    }
    uint64_t tail_bytes = file_bytes - bolt->page_count * bolt->page_bytes;
    return odd_bytes == 0 ||
           bolt_fail(bolt, "is %s: %llu bytes follow its last page, but a SHA-256 has %d",
                     tail_bytes < ETCD_HASH_BYTES ? "truncated" : "damaged",
                     (unsigned long long)tail_bytes, ETCD_HASH_BYTES);
}
