#include "wal/last_served.h"

#include "base/bytes.h"
#include "base/digest.h"
#include "wal/small_file.h"

enum { SLOT_AT = 8, DIGEST_AT = 16, SHOWN_BYTES = 24 };

/* Without a sync, which would delay the stop: a lost or torn file is only invalid. */
void last_served_write(const struct files *files, uint64_t boot, cs_slot slot)
{
    uint8_t page[SHOWN_BYTES];
    store_u64(page, boot);
    store_u64(page + SLOT_AT, slot);
    store_u64(page + DIGEST_AT, digest_64(page, DIGEST_AT, 0));
    (void)small_file_overwrite(files, LAST_SERVED_NAME, view_of(page, sizeof page));
}

cs_slot last_served_read(const struct files *files,
                         const struct paxos_recovered *recovered)
{
    struct cs_buffer content = {0};
    int error = small_file_read(files, LAST_SERVED_NAME, FILES_ALIGN_BYTES, &content);
    const uint8_t *page = content.data;
    bool is_valid = error == 0 && content.bytes >= SHOWN_BYTES &&
                    load_u64(page + DIGEST_AT) == digest_64(page, DIGEST_AT, 0) &&
                    load_u64(page) == recovered->lives[PAXOS_LIVES_MAX - 1].boot;
    cs_slot slot = is_valid ? load_u64(page + SLOT_AT) : 0;
    buffer_fini(&content);
    return slot;
}
