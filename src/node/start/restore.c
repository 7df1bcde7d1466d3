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
    // The clock's jump follows when the cluster forms, so that all founders get the same state.
    kv_leave_cluster(kv, jump == ORIGIN_JUMP_BY_CLOCK ? 0 : jump, 0);
    if (jump != ORIGIN_JUMP_BY_CLOCK) {
        kv_raise_level(kv, LEVEL_IMPORTS); // as 0.10.0 does with an old backup
    }
    head->cluster_id = origin_of(head->digest, word, jump);
    head->revision = kv_revision(kv);
    head->state = kv_digest(kv);
    head->level = kv_level(kv);
}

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
    struct error why = {0};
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

/* ---- revisions and ids (C10) ---- */

int restore_choose_jump(const struct settings *settings,
                        const struct restore_order *order,
                        uint64_t revision,
                        uint64_t *out_jump,
                        struct error *out_error)
{
    const char *name = order->has_jump ? "--bump-revision" : "server/bump-revision";
    *out_jump = order->jump;
    if (!order->has_jump &&
        (order->is_by_clock || !text_parse_u64(view_of_text(settings->jump), out_jump))) {
        *out_jump = ORIGIN_JUMP_BY_CLOCK;
        if (origin_is_clock_set(order->wall_us)) {
            return ENGINE_EXIT_OK;
        }
        (void)error_set(out_error, START_NO_CLOCK ". Nothing was changed");
        return ENGINE_EXIT_SETTINGS;
    }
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

struct restore_order restore_order_of(const struct bootstrap_order *order,
                                      uint64_t wall_us)
{
    struct restore_order options = {.word = "",
                                    .is_by_clock = order->kind != 0,
                                    .wall_us = wall_us};
    options.has_jump = text_parse_u64(view_of_text(order->jump), &options.jump);
    return options;
}

struct id_text restore_source_of(const struct backup *backup)
{
    const struct cs_digest digest = backup->head.digest;
    return field_format_id((struct paxos_id){.high = digest.high, .low = digest.low});
}

struct paxos_id restore_draw_cluster_id(struct paxos_id origin,
                                        struct paxos_id predecessor,
                                        uint64_t revision,
                                        uint64_t wall_us,
                                        struct paxos_id random)
{
    if (!origin_is_one(origin)) {
        return origin_mark_empty(random);
    }
    struct paxos_id id = origin_draw_cluster_id(origin, revision, wall_us, random);
    return id_is_none(predecessor) ? id : origin_mark_successor(id, predecessor);
}

/* ---- the two ways to restore ---- */

/* Makes the backup the state of a restored directory. Returns 0 or an exit code. */
static int convert(const struct settings *settings,
                   struct backup *backup,
                   const struct restore_order *order,
                   struct source_note *out_source,
                   struct error *out_error)
{
    uint64_t jump = 0;
    int code =
        restore_choose_jump(settings, order, kv_revision(backup->kv), &jump, out_error);
    if (code == ENGINE_EXIT_OK) {
        *out_source = (struct source_note){backup->head.cluster_id,
                                           restore_source_of(backup), false};
        kv_suspend_tokens(backup->kv);
        restore_prepare(backup->kv, &backup->head, order->word, jump);
        // 0.10.0 restores the same file without suspending its tokens, and must stay apart.
        backup->head.cluster_id.low ^= backup->head.level >= LEVEL_SUSPENDED_TOKENS;
    }
    return code;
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
    struct source_note source;
    struct files files;
    struct error why = {0};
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
    code = restore_write(&files, backup, &source, directory_draw_id(), order->progress,
                         &why);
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
                    const struct restore_order *order,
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
