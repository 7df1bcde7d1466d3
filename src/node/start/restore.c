#include "node/start/restore.h"

#include "base/extremes.h"
#include "engine/wal/restored.h"
#include "node/start/directory.h"
#include "node/start/nearby_data.h"
#include "node/start/state_file.h"

#include <errno.h>

int restore_write(const struct files *files,
                  struct backup *backup,
                  const struct source_note *source,
                  struct paxos_id incarnation,
                  struct progress_bar *progress,
                  struct error *out_error)
{
    struct wal_base base = snapshot_base_of(&backup->head);
    base.origin = backup->head.cluster_id;
    int error = restored_format(files, &base, incarnation);
    if (error == ENOTEMPTY) {
        (void)error_set(
            out_error,
            "is not empty. Nothing was changed. Use another directory, or move this one "
            "aside to replace the node's data with the backup");
        return ENGINE_EXIT_DIRECTORY;
    }
    struct error why = {};
    error = error == 0 ? note_write_source(files, source) : error;
    if (error != 0) {
        (void)error_set(&why, "%s", files_strerror(error).text);
    } else if (state_file_write_shown(files, backup->kv, &backup->head, progress, &why)) {
        return ENGINE_EXIT_OK;
    }
    (void)error_set(
        out_error,
        "cannot be written: %s. Free space on its disk or repair the disk, and run this "
        "command again before you start the node",
        why.text);
    return ENGINE_EXIT_DISK_FAILED;
}

static bool write_cleared(const struct files *files,
                          struct backup *backup,
                          struct paxos_id incarnation,
                          struct error *out_why)
{
    struct wal_base base = snapshot_base_of(&backup->head);
    base.origin = backup->head.cluster_id;
    int error = restored_format_cleared(files, &base, incarnation);
    return error == 0 ? state_file_write(files, backup->kv, &backup->head, out_why)
                      : error_set(out_why, "%s", files_strerror(error).text);
}

bool restore_write_cleared(const struct files *files,
                           struct backup *backup,
                           struct error *out_why)
{
    return write_cleared(files, backup, directory_draw_id(), out_why);
}

/* ---- the backup ---- */

struct id_text restore_source_of(const struct backup *backup)
{
    const struct cs_digest digest = backup->head.digest;
    return field_format_id((struct paxos_id){.high = digest.high, .low = digest.low});
}

uint64_t restore_bytes_of(const struct backup *backup)
{
    return minus(kv_bytes(backup->kv), kv_idempotency_bytes(backup->kv));
}

/* A full store can be a little past its limit (S9), and must still fit the same machine. */
bool restore_check_size(uint64_t bytes,
                        const char *name,
                        struct state_limit limit,
                        struct error *out_error)
{
    return minus(bytes, limit.bytes_max) <= limit.bytes_max / STATE_OUTGROWN_PART ||
           error_set(
               out_error,
               "the backup's data takes %llu bytes, but %s allows %llu. Nothing was "
               "changed. %s (capacity.md), and try again",
               (unsigned long long)bytes, name, (unsigned long long)limit.bytes_max,
               limit.is_for_disk ? "Give that node a larger volume"
                                 : "Give that node more memory, or raise its "
                                   "server/limits/memory");
}

/* ---- the two ways to restore ---- */

/* Makes the backup the state of a restored directory. Returns 0 or an exit code. */
static int convert(const struct settings *settings,
                   struct backup *backup,
                   const struct beginning_order *order,
                   struct source_note *out_source,
                   struct error *out_error)
{
    struct origin_loss loss = {.has_root_token = settings_has_root_token(settings)};
    const struct state_limit limit = {.bytes_max = settings->limit_memory_bytes != 0
                                                       ? settings->limit_memory_bytes
                                                       : UINT64_MAX};
    if (!restore_check_size(restore_bytes_of(backup),
                            settings->nodes[settings->node_index].name, limit,
                            out_error) ||
        !beginning_choose_jump(settings, order, kv_revision(backup->kv), &loss.jump,
                               out_error)) {
        return ENGINE_EXIT_SETTINGS;
    }
    *out_source =
        (struct source_note){backup->head.cluster_id, restore_source_of(backup), false};
    beginning_prepare(backup->kv, &backup->head, order->word, loss);
    return ENGINE_EXIT_OK;
}

int restore_directory(const struct settings *settings,
                      struct backup *backup,
                      const struct beginning_order *order,
                      struct progress_bar *progress,
                      struct restored *out_restored,
                      struct error *out_error)
{
    if (settings->is_unlisted) {
        (void)error_set(out_error,
                        "CONSENS_NODES does not list %s, so it cannot found a cluster. "
                        "Restore on the listed nodes, and let this one join them empty",
                        settings->nodes[settings->node_index].name);
        return ENGINE_EXIT_SETTINGS;
    }
    if (settings->as_etcd.is_on && nearby_data_is_member(settings->as_etcd.directory)) {
        (void)error_set(
            out_error,
            "%s is the folder member of a data-dir, so its node would not find "
            "this data. Nothing was changed. Name an empty data-dir",
            settings->as_etcd.directory);
        return ENGINE_EXIT_DIRECTORY;
    }
    struct source_note source;
    struct files files;
    struct error why = {};
    int code = convert(settings, backup, order, &source, out_error);
    code =
        code == ENGINE_EXIT_OK ? (int)directory_make_parent(settings, out_error) : code;
    if (code == ENGINE_EXIT_OK) {
        code =
            (int)directory_open(&files, settings->data_directory, FOR_RESCUE, out_error);
    }
    if (code != ENGINE_EXIT_OK) {
        return code;
    }
    *out_restored = (struct restored){.origin = backup->head.cluster_id,
                                      .revision = backup->head.revision,
                                      .keys = kv_item_count(backup->kv)};
    code = restore_write(&files, backup, &source, directory_draw_id(), progress, &why);
    if (code != ENGINE_EXIT_OK) {
        (void)error_set(out_error, "the data directory %s %s", settings->data_directory,
                        why.text);
    }
    files_close_directory(&files);
    return code;
}

struct staged_backup {
    struct backup *backup;
    struct source_note source;
    struct paxos_id incarnation;
};

static bool fill_stage(const struct files *stage, void *context, struct error *out_why)
{
    const struct staged_backup *staged = context;
    int error = note_write(stage, NOTE_ORDERED, "consens bootstrap");
    error = error == 0 ? note_write_source(stage, &staged->source) : error;
    return error == 0 ? write_cleared(stage, staged->backup, staged->incarnation, out_why)
                      : error_set(out_why, "%s", files_strerror(error).text);
}

int restore_replace(const struct settings *settings,
                    const struct files *files,
                    struct backup *backup,
                    const struct beginning_order *order,
                    struct paxos_id incarnation,
                    struct error *out_error)
{
    const char *path = settings->data_directory;
    struct staged_backup staged = {backup, .incarnation = incarnation};
    struct datadir_change change = {FATE_DROP, fill_stage, .context = &staged};
    int code = convert(settings, backup, order, &staged.source, out_error);
    // The preallocated log goes first, because the backup may need its space.
    code = code == ENGINE_EXIT_OK ? (int)directory_drop(files, path, out_error) : code;
    return code == ENGINE_EXIT_OK
               ? (int)directory_replace(files, path, &change, out_error)
               : code;
}
