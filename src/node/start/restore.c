#include "node/start/restore.h"

#include "base/text.h"
#include "engine/kv/store/member_table.h"
#include "engine/replica/origin.h"
#include "engine/wal/restored.h"
#include "node/start/directory.h"
#include "node/start/state_file.h"

#include <errno.h>

void restore_prepare(struct kv *kv,
                     struct snapshot_head *head,
                     const char *word,
                     uint64_t jump)
{
    kv_forget_members(kv);
    if (jump == ORIGIN_JUMP_BY_CLOCK) {
        kv_leave_cluster(kv, ORIGIN_REVISION_GAP, 0);
    } else {
        kv_leave_cluster(kv, jump, 0);
        kv_raise_level(kv, LEVEL_IMPORTS); // as 0.10.0 does with an old backup
    }
    head->cluster_id = origin_of(head->digest, word, jump);
    head->revision = kv_revision(kv);
    head->state = kv_digest(kv);
    head->level = kv_level(kv);
}

int restore_write(const struct files *files,
                  struct kv *kv,
                  const struct snapshot_head *head,
                  struct paxos_id incarnation,
                  struct progress_bar *progress,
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
    } else if (state_file_write_shown(files, kv, head, progress, &why)) {
        return ENGINE_EXIT_OK;
    }
    (void)error_set(
        out_error,
        "cannot be written: %s. Free space on its disk or repair the disk, and run this "
        "command again before you start the node",
        why.text);
    return ENGINE_EXIT_DISK_FAILED;
}

bool restore_write_cleared(const struct files *files,
                           struct backup *backup,
                           struct error *out_why)
{
    struct wal_base base = snapshot_base_of(&backup->head);
    base.origin = backup->head.cluster_id;
    int error = restored_format_cleared(files, &base, directory_draw_id());
    return error == 0 ? state_file_write(files, backup->kv, &backup->head, out_why)
                      : error_set(out_why, "%s", files_strerror(error).text);
}

static int write_directory(const struct settings *settings,
                           struct kv *kv,
                           const struct snapshot_head *head,
                           struct progress_bar *progress,
                           struct error *out_error)
{
    struct files files;
    struct error why = {0};
    int code = (int)directory_make_parent(settings, out_error);
    if (code == ENGINE_EXIT_OK) {
        code =
            (int)directory_open(&files, settings->data_directory, FOR_RESCUE, out_error);
    }
    if (code != ENGINE_EXIT_OK) {
        return code;
    }
    code = restore_write(&files, kv, head, directory_draw_id(), progress, &why);
    if (code != ENGINE_EXIT_OK) {
        (void)error_set(out_error, "the data directory %s %s", settings->data_directory,
                        why.text);
    }
    files_close_directory(&files);
    return code;
}

/* A foreign file keeps its revisions, as with etcd's own restore, so that watchers resume (C10). */
int restore_choose_jump(const struct settings *settings,
                        const struct restore_order *order,
                        const struct backup *backup,
                        uint64_t *out_jump,
                        struct error *out_error)
{
    const char *name = order->has_jump ? "--bump-revision" : "server/bump-revision";
    *out_jump = order->jump;
    if (!order->has_jump && !text_parse_u64(view_of_text(settings->jump), out_jump)) {
        *out_jump = backup->is_foreign ? 0 : ORIGIN_JUMP_BY_CLOCK;
        return ENGINE_EXIT_OK;
    }
    uint64_t revision = kv_revision(backup->kv);
    uint64_t jump_max =
        revision < ORIGIN_REVISION_MAX ? ORIGIN_REVISION_MAX - revision : 0;
    if (*out_jump > jump_max) {
        (void)error_set(out_error,
                        "%s may be at most %llu for this %s, so that "
                        "revisions stay exact in JSON. Nothing was changed",
                        name, (unsigned long long)jump_max,
                        order->has_jump ? "backup" : "data");
        return ENGINE_EXIT_SETTINGS;
    }
    return ENGINE_EXIT_OK;
}

int restore_directory(const struct settings *settings,
                      struct backup *backup,
                      const struct restore_order *order,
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
    uint64_t jump = 0;
    int code = restore_choose_jump(settings, order, backup, &jump, out_error);
    if (code != ENGINE_EXIT_OK) {
        return code;
    }
    kv_suspend_tokens(backup->kv);
    restore_prepare(backup->kv, &backup->head, order->word, jump);
    *out_restored = (struct restored){.origin = backup->head.cluster_id,
                                      .revision = backup->head.revision,
                                      .keys = kv_item_count(backup->kv)};
    return write_directory(settings, backup->kv, &backup->head, order->progress,
                           out_error);
}
