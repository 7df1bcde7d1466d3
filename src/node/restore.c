#include "node/restore.h"

#include "etcdfile/import.h"
#include "etcdfile/native.h"
#include "etcdfile/snapshot.h"
#include "kv/record.h"
#include "node/boot.h"
#include "node/state_file.h"
#include "replica/origin.h"
#include "snapshot/file.h"
#include "wal/restored.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

/* False: the file is not in etcd's format. Otherwise *out_kv is set, or NULL with out_error. */
static bool read_etcd(const char *path,
                      struct snapshot_head *out_head,
                      struct kv **out_kv,
                      struct error *out_error)
{
    struct stat status;
    struct bolt bolt;
    struct meter meter = {0};
    bool has_hash = false;
    int descriptor = open(path, O_RDONLY | O_CLOEXEC);
    if (descriptor < 0) {
        return false;
    }
    bool is_etcd = fstat(descriptor, &status) == 0 && etcd_snapshot_is_one(descriptor);
    if (is_etcd &&
        etcd_snapshot_open(&bolt, descriptor, (uint64_t)status.st_size, &meter,
                           &has_hash) &&
        (has_hash || bolt_fail(&bolt, "has no SHA-256"))) {
        *out_head = (struct snapshot_head){.slot = 1,
                                           .time_ms = ETCD_IMPORT_TIME_MS,
                                           .level = LEVEL_OWN};
        *out_kv = native_is_valid(&bolt) ? native_load(&bolt, &meter, out_head)
                                         : etcd_import(&bolt, &meter, &out_head->digest);
    }
    if (is_etcd && *out_kv == NULL) {
        (void)error_set(out_error, "%s %s", path, bolt.why.text);
    }
    (void)close(descriptor);
    return is_etcd;
}

static enum engine_exit read_backup(const char *path,
                                    struct snapshot_head *out_head,
                                    struct kv **out_kv,
                                    struct error *out_error)
{
    struct snapshot_file file;
    struct snapshot_reader reader;
    if (read_etcd(path, out_head, out_kv, out_error)) {
        return *out_kv != NULL ? ENGINE_EXIT_OK : ENGINE_EXIT_DAMAGED;
    }
    snapshot_file_init(&file, path);
    if (snapshot_file_open(&file, &reader, KV_RECORD_NEWEST) == WAL_OK) {
        *out_kv = state_file_read(&reader, out_error);
    } else {
        (void)error_set(out_error, "%s", reader.error);
    }
    *out_head = reader.head;
    snapshot_reader_close(&reader);
    return *out_kv != NULL ? ENGINE_EXIT_OK : ENGINE_EXIT_DAMAGED;
}

void restore_prepare(struct kv *kv, struct snapshot_head *head, const char *word)
{
    kv_leave_cluster(kv, ORIGIN_REVISION_GAP, 0);
    head->cluster_id = origin_of(head->digest, word);
    head->revision = kv_revision(kv);
    head->state = kv_digest(kv);
}

int restore_write(const struct files *files,
                  struct kv *kv,
                  const struct snapshot_head *head,
                  struct paxos_id incarnation,
                  struct error *out_error)
{
    struct wal_base base = snapshot_base_of(head);
    base.origin = head->cluster_id;
    int error = restored_format(files, &base, incarnation);
    if (error == ENOTEMPTY) {
        (void)error_set(
            out_error,
            "is not empty. Nothing was changed. Use another directory, or move this one "
            "aside to replace the node's data with the backup");
        return ENGINE_EXIT_DIRECTORY;
    }
    struct error why = {0};
    if (error != 0) {
        (void)error_set(&why, "%s", files_strerror(error).text);
    } else if (state_file_write(files, kv, head, &why)) {
        return ENGINE_EXIT_OK;
    }
    (void)error_set(
        out_error,
        "cannot be written: %s. Free space on its disk or repair the disk, and run this "
        "command again before you start the node",
        why.text);
    return ENGINE_EXIT_DISK_FAILED;
}

static int write_directory(const struct settings *settings,
                           struct kv *kv,
                           const struct snapshot_head *head,
                           struct error *out_error)
{
    struct files files;
    struct error why = {0};
    int code = (int)boot_make_parent(settings, out_error);
    if (code != ENGINE_EXIT_OK) {
        return code;
    }
    if (files_open_directory(&files, settings->data_directory, out_error->text,
                             sizeof out_error->text) != 0) {
        return ENGINE_EXIT_DIRECTORY;
    }
    code = restore_write(&files, kv, head, boot_draw_id(), &why);
    if (code != ENGINE_EXIT_OK) {
        (void)error_set(out_error, "the data directory %s %s", settings->data_directory,
                        why.text);
    }
    files_close_directory(&files);
    return code;
}

int restore_directory(const struct settings *settings,
                      const char *backup,
                      const char *word,
                      struct restored *out_restored,
                      struct error *out_error)
{
    struct snapshot_head head = {0};
    struct kv *kv = NULL;
    int code = (int)read_backup(backup, &head, &kv, out_error);
    if (code != ENGINE_EXIT_OK) {
        return code;
    }
    restore_prepare(kv, &head, word);
    *out_restored = (struct restored){.origin = head.cluster_id,
                                      .revision = head.revision,
                                      .keys = kv_item_count(kv)};
    code = write_directory(settings, kv, &head, out_error);
    kv_destroy(&kv);
    return code;
}
