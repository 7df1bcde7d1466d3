#include "unit/support/stale_disk.h"

#include "engine/wal/internal.h"
#include "engine/wal/superblock.h"
#include "support/wal_parts.h"
#include "unit/support/damaged_log.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#define LOG_1 "log-0000000001"
#define LOG_2 "log-0000000002"

enum {
    PLACES_AT_BYTES = 576, // as the table on top of superblock.c says
    LIVES_END_BYTES = 1616,
    DIGEST_AT_BYTES = 16,
    DIGESTED_FROM_BYTES = 32,
    COPY_STEP = 1000 * 1000,
};

/* ---- places ------------------------------------------------------------------------ */

/* One at a time: what is asked belongs to the disk that was changed last. */
static struct {
    int (*identify)(void *context, int handle, struct files_identity *out_place);
    uint64_t copies;
    uint32_t link_count;
} changed;

static int identify(void *context, int handle, struct files_identity *out_place)
{
    int error = changed.identify(context, handle, out_place);
    out_place->id += changed.copies * COPY_STEP;
    if (changed.link_count > 0 && handle != FILES_DIRECTORY) {
        out_place->link_count = changed.link_count;
    }
    return error;
}

static void change_places(struct log_fixture *fixture)
{
    if (fixture->files.identify != identify) {
        changed.identify = fixture->files.identify;
        changed.copies = 0;
        changed.link_count = 0;
        fixture->files.identify = identify;
    }
}

void stale_disk_copy(struct log_fixture *fixture)
{
    change_places(fixture);
    changed.copies++;
}

void stale_disk_link(struct log_fixture *fixture, uint32_t link_count)
{
    change_places(fixture);
    changed.link_count = link_count;
}

/* ---- files ------------------------------------------------------------------------- */

struct saved {
    const char *name;
    size_t bytes;
    uint8_t *data;
};

static struct saved save(struct log_fixture *fixture, const char *name, size_t bytes)
{
    struct saved saved = {.name = name, .bytes = bytes, .data = segment_alloc(bytes)};
    assert_true(sim_disk_read_media(fixture->disk, name, 0, saved.data, bytes));
    return saved;
}

static struct saved save_superblock(struct log_fixture *fixture)
{
    return save(fixture, SUPERBLOCK_NAME, SUPERBLOCK_FILE_BYTES);
}

/* Into the file that is there. */
static void put_back(struct log_fixture *fixture, struct saved *saved)
{
    assert_true(
        sim_disk_overwrite(fixture->disk, saved->name, 0, saved->data, saved->bytes));
    free(saved->data);
}

void stale_disk_forget_identities(struct log_fixture *fixture)
{
    struct saved saved = save_superblock(fixture);
    for (int i = 0; i < SUPERBLOCK_COPIES; i++) {
        uint8_t *page = saved.data + (size_t)i * SUPERBLOCK_COPY_BYTES;
        memset(page + PLACES_AT_BYTES, 0, LIVES_END_BYTES - PLACES_AT_BYTES);
        struct cs_digest digest =
            digest_128(page + DIGESTED_FROM_BYTES,
                       SUPERBLOCK_COPY_BYTES - DIGESTED_FROM_BYTES, load_u32(page + 8));
        uint8_t *at = page + DIGEST_AT_BYTES;
        field_put_digest(&at, digest);
    }
    put_back(fixture, &saved);
}

/* Notes carry the configuration too, and no token: the superblock is not written then. */
static void note(struct log_fixture *fixture)
{
    const struct paxos_persist record = {.kind = PAXOS_PERSIST_NOTE};
    fixture->twin->watermarks[1].boot++;
    wal_pack_record(&fixture->records, &record, NULL, NULL, &fixture->twin->config,
                    fixture->twin->watermarks);
    log_fixture_commit(fixture);
}

static void begin(struct log_fixture *fixture)
{
    log_fixture_open(fixture);
    twin_configure(fixture->twin, &fixture->records);
    log_fixture_commit(fixture);
    log_fixture_promise(fixture);
    log_fixture_append(fixture, 1, 20000);
    note(fixture);
}

static void fill_first(struct log_fixture *fixture)
{
    while (fixture->wal->segment.number == 1) {
        log_fixture_append(fixture, 1, 20000);
    }
    note(fixture);
}

void stale_disk_write(struct log_fixture *fixture)
{
    begin(fixture);
    fill_first(fixture);
    wal_close(&fixture->wal);
}

/* ---- mistakes ---------------------------------------------------------------------- */

static void copy_all(struct log_fixture *fixture)
{
    stale_disk_write(fixture);
    stale_disk_copy(fixture);
}

/* The files of a backup, put into the directory: a new superblock with the old bytes. */
static void lay_over(struct log_fixture *fixture)
{
    const struct files *files = &fixture->files;
    stale_disk_write(fixture);
    struct saved saved = save_superblock(fixture);
    assert_int_equal(files->remove_file(files->context, SUPERBLOCK_NAME), 0);
    int handle = files->open_file(files->context, SUPERBLOCK_NAME, true);
    assert_true(handle >= 0);
    assert_int_equal(files->write_at(files->context, handle, saved.data, saved.bytes, 0),
                     saved.bytes);
    assert_int_equal(files->sync_file(files->context, handle), 0);
    assert_int_equal(files->close_file(files->context, handle), 0);
    assert_int_equal(files->sync_directory(files->context), 0);
    free(saved.data);
}

static void lose_newest_log(struct log_fixture *fixture)
{
    const struct files *files = &fixture->files;
    begin(fixture);
    fill_first(fixture);
    damaged_log_kill(fixture); // the end is not named: the segment is
    assert_int_equal(files->remove_file(files->context, LOG_2), 0);
    assert_int_equal(files->sync_directory(files->context), 0);
}

/* An earlier release did not write the superblock for a new segment. */
static void lose_log_of_earlier_release(struct log_fixture *fixture)
{
    const struct files *files = &fixture->files;
    begin(fixture);
    struct saved saved = save_superblock(fixture);
    fill_first(fixture);
    wal_close(&fixture->wal);
    put_back(fixture, &saved);
    stale_disk_forget_identities(fixture);
    assert_int_equal(files->remove_file(files->context, LOG_2), 0);
    assert_int_equal(files->sync_directory(files->context), 0);
}

static void put_old_log_back(struct log_fixture *fixture)
{
    begin(fixture);
    struct saved saved = save(fixture, LOG_1, LOG_FIXTURE_SEGMENT_BYTES);
    log_fixture_promise(fixture);
    wal_close(&fixture->wal);
    put_back(fixture, &saved);
}

static void put_old_superblock_back(struct log_fixture *fixture)
{
    begin(fixture);
    struct saved saved = save_superblock(fixture);
    log_fixture_restart(fixture);
    log_fixture_append(fixture, 1, 100);
    wal_close(&fixture->wal);
    put_back(fixture, &saved);
    stale_disk_forget_identities(fixture);
}

/* The log went back, and on without a promise until it was as long as before. */
static void mix_two_pasts(struct log_fixture *fixture)
{
    begin(fixture);
    struct saved old_log = save(fixture, LOG_1, LOG_FIXTURE_SEGMENT_BYTES);
    struct saved old_superblock = save_superblock(fixture);
    struct twin *twin = twin_copy(fixture->twin);
    log_fixture_promise(fixture);
    struct saved superblock = save_superblock(fixture);
    damaged_log_kill(fixture);
    put_back(fixture, &old_log);
    put_back(fixture, &old_superblock);
    twin_assign(fixture->twin, twin);
    twin_destroy(&twin);
    log_fixture_open(fixture);
    log_fixture_append(fixture, 1, 100);
    log_fixture_append(fixture, 1, 100);
    note(fixture);
    wal_close(&fixture->wal);
    put_back(fixture, &superblock);
    stale_disk_forget_identities(fixture);
}

const struct mistake MISTAKE_TABLE[MISTAKES] = {
    {"copied", copy_all, WAL_STALE_COPY, "is a copy"},
    {"laid over", lay_over, WAL_STALE_COPY, "files were copied"},
    {"newest log gone", lose_newest_log, WAL_STALE_SHORT, "in " LOG_2},
    {"newest log gone, earlier release", lose_log_of_earlier_release, WAL_STALE_SHORT,
     "before " LOG_2 ", which was in use"},
    {"old log", put_old_log_back, WAL_STALE_SHORT, "once existed"},
    {"old superblock", put_old_superblock_back, WAL_STALE_MIXED, "older than the log"},
    {"two pasts", mix_two_pasts, WAL_STALE_MIXED, "smaller promise"},
};
