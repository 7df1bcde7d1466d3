#include "unit/support/backup_file.h"

#include "base/check.h"
#include "engine/kv/records/record.h"
#include "engine/kv/records/save.h"
#include "engine/snapshot/worker.h"
#include "engine/wal/snapshot_files.h"

#include <stdio.h>
#include <unistd.h>

enum { VALUE_BYTES = 1000, KEY_BYTES = 16 };

static void put(struct kv *kv, uint32_t number, uint64_t session)
{
    char key[KEY_BYTES];
    uint8_t value[VALUE_BYTES];
    struct response response;
    (void)snprintf(key, sizeof key, "k%u", (unsigned)number);
    memset(value, (int)(number % 251), sizeof value);
    const struct command command = {.op.number = OP_PUT,
                                    .op.key = view_of_text(key),
                                    .op.value = view_of(value, sizeof value),
                                    .session = session,
                                    .sequence = session != 0};
    kv_apply(kv, &command, 5000, &response);
}

static struct kv *make_state(uint32_t keys)
{
    struct kv *kv = kv_new();
    struct response response;
    for (uint32_t i = 0; i < keys; i++) {
        put(kv, i, 0);
    }
    for (int i = 0; i < BACKUP_SESSIONS; i++) {
        const struct command open = {.op.number = OP_SESSION};
        kv_apply(kv, &open, 5000, &response);
    }
    put(kv, 0, response.session);
    return kv;
}

static void order(struct snapshot_worker *keeper, struct snapshot_order order)
{
    struct snapshot_notice notice;
    order.slot = BACKUP_SLOT;
    if (snapshot_worker_do(keeper, &order, &notice)) {
        CHECK(notice.kind == NOTICE_WRITTEN || notice.kind == NOTICE_FINISHED);
    }
}

void backup_file_save(struct kv *kv, struct snapshot_head head)
{
    char error[512];
    char name[FILES_NAME_BYTES];
    char path[FILES_NAME_BYTES + 8];
    struct files files;
    struct cs_buffer records = {0};
    CHECK(files_open_directory(&files, "made", error, sizeof error) == 0);
    struct snapshot_worker *keeper = snapshot_worker_new(&files, KV_RECORD_NEWEST);
    order(keeper, (struct snapshot_order){.kind = ORDER_BEGIN});
    kv_save_begin(kv, &records);
    while (kv_save_next(kv, 1u << 20) == KV_SAVE_MORE) {
    }
    order(keeper, (struct snapshot_order){.kind = ORDER_RECORDS,
                                          .data = view_of_buffer(&records)});
    order(keeper, (struct snapshot_order){.kind = ORDER_FINISH, .head = head});
    snapshot_worker_destroy(&keeper);
    files_close_directory(&files);
    buffer_fini(&records);
    snapshot_name(name, SNAPSHOT_FINISHED, BACKUP_SLOT);
    (void)snprintf(path, sizeof path, "made/%s", name);
    CHECK(rename(path, BACKUP_NAME) == 0);
    CHECK(rmdir("made") == 0);
}

void backup_file_write(uint32_t keys)
{
    struct kv *kv = make_state(keys);
    const struct snapshot_head head = {.cluster_id = {.high = 1, .low = 2},
                                       .chain = {.high = 3, .low = 4},
                                       .time_ms = 5000,
                                       .revision = kv_revision(kv),
                                       .state = kv_digest(kv)};
    backup_file_save(kv, head);
    kv_destroy(&kv);
}

void backup_file_damage(long offset)
{
    FILE *file = fopen(BACKUP_NAME, "r+b");
    CHECK(file != NULL);
    CHECK(fseek(file, offset, SEEK_SET) == 0);
    int byte = fgetc(file);
    CHECK(fseek(file, offset, SEEK_SET) == 0);
    CHECK(fputc(byte ^ 1, file) != EOF);
    CHECK(fclose(file) == 0);
}
