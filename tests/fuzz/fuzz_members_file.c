/*
 * members_file: the file `members`, as a start loads it.
 *
 *   - A book that loads packs to the same bytes again, and only zeros follow them.
 *   - Its texts have only the characters that protocol/wire/member_info.h allows.
 *   - Any other file yields an empty book, never a part of one.
 *
 *   input  an even byte: the file as it is
 *          an odd byte: the file without its checksum, which is added
 */
#include "fuzz/input.h"

#include "base/digest.h"
#include "base/log.h"
#include "engine/wal/small_files.h"
#include "node/run/members_writer.h"
#include "support/disk.h"

enum { CHECKSUM_BYTES = 8, DISK_BYTES = 4 * MEMBERS_FILE_BYTES_MAX };

static void check_text(const char *text, size_t capacity_bytes)
{
    CHECK(memchr(text, '\0', capacity_bytes) != nullptr);
    for (; *text != '\0'; text++) {
        CHECK(*text > ' ' && *text <= '~' && *text != '"' && *text != '\\');
    }
}

static void check_texts(const struct address_book *book)
{
    for (uint32_t seat = 0; seat < PAXOS_MEMBERS_MAX; seat++) {
        const struct member_info *card = &book->infos[seat];
        const char *addresses[] = {card->peer,   card->http,         card->client,
                                   card->secure, book->dialed[seat], book->listed[seat]};
        check_text(card->name, MEMBER_NAME_BYTES);
        for (size_t i = 0; i < sizeof addresses / sizeof *addresses; i++) {
            check_text(addresses[i], MEMBER_ADDRESS_BYTES);
        }
    }
}

static void check_empty(const struct address_book *book)
{
    const uint8_t *bytes = (const uint8_t *)book;
    CHECK(bytes[0] == 0 && memcmp(bytes, bytes + 1, sizeof *book - 1) == 0);
}

/* The file is padded with zeros, so `packed` may be the longer of the two. */
static void check_same(struct cs_view written, struct cs_view packed)
{
    for (size_t i = 0; i < written.bytes || i < packed.bytes; i++) {
        CHECK((i < written.bytes ? written.data[i] : 0) ==
              (i < packed.bytes ? packed.data[i] : 0));
    }
}

static void load(struct cs_view content)
{
    static struct sim_disk *disk;
    static struct address_book book;
    if (disk == nullptr) {
        disk = sim_disk_new(1, DISK_BYTES);
        log_set_level(LOG_LEVEL_ERROR); // each damaged file would log a warning
    }
    sim_disk_reset(disk, 1);
    sim_disk_set_capacity(disk, DISK_BYTES);
    const struct files files = sim_disk_files(disk);
    CHECK(content.bytes == 0 || members_file_write(&files, content) == 0);
    struct members_writer store = {};
    members_writer_load(&store, &files, &book);
    if (store.newest.bytes == 0) {
        check_empty(&book);
    } else {
        CHECK(book.own_index < PAXOS_MEMBERS_MAX);
        check_texts(&book);
        check_same(content, view_of_buffer(&store.newest));
    }
    members_writer_fini(&store);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes)
{
    struct input input = input_over(data, bytes);
    struct cs_buffer content = {};
    bool adds_checksum = input_take_byte(&input) % 2 == 1;
    struct cs_view given = input_take(&input, MEMBERS_FILE_BYTES_MAX - CHECKSUM_BYTES);
    buffer_append(&content, given.data, given.bytes);
    if (adds_checksum) {
        uint64_t checksum = digest_64(given.data, given.bytes, 0);
        store_u64(buffer_extend(&content, CHECKSUM_BYTES), checksum);
    }
    load(view_of_buffer(&content));
    buffer_fini(&content);
    return 0;
}
