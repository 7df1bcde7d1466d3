#include "node/rejoining.h"

#include "base/log.h"
#include "node/boot.h"
#include "wal/halted.h"
#include "wal/members_file.h"

#include <stdio.h>

/* ---- the old files are replaced ---- */

/* All zero if it cannot be read. */
static struct paxos_id read_successor_id(const struct files *files)
{
    struct files stage;
    struct superblock superblock;
    if (files->open_inside(files->context, DATADIR_NAMES[PART_STAGE], &stage) != 0) {
        return (struct paxos_id){0};
    }
    bool is_read = datadir_read_superblock(&stage, &superblock);
    stage.close_inside(stage.context);
    return is_read ? superblock.config.cluster_id : (struct paxos_id){0};
}

/* If the admission has not reached the disk, the node applies again. */
static enum engine_exit commit(struct rejoining *rejoining,
                               const struct settings *settings,
                               struct error *out_error)
{
    struct files files;
    rejoining_fini(rejoining);
    if (files_open_directory(&files, settings->data_directory, out_error->text,
                             sizeof out_error->text) != 0) {
        return ENGINE_EXIT_DIRECTORY;
    }
    bool is_admitted = !id_is_none(read_successor_id(&files));
    int error = is_admitted ? datadir_commit(&files, FATE_REJOIN) : 0;
    files_close_directory(&files);
    rejoining->stage = is_admitted ? REJOINING_NONE : REJOINING_WANTED;
    rejoining->has_taken_part = true;
    if (is_admitted && error == 0) {
        log_line(LOG_LEVEL_INFO, "event=rejoined");
    }
    return directory_check(settings->data_directory, error, out_error);
}

/* ---- the successor begins ---- */

/* Settings that list no other node leave only the addresses that the old directory knows. */
static int pass_on_book(const struct settings *settings,
                        const struct files *old,
                        const struct files *stage)
{
    struct book_store store = {0};
    struct address_book book;
    book_store_load(&store, old, &book);
    book_store_fini(&store);
    struct card *own = &book.cards[book.own_seat];
    if (settings->node_count > 1 || own->name[0] == '\0') {
        return 0;
    }
    own->has_joined = true;
    for (uint32_t seat = 0; seat < PAXOS_MEMBERS_MAX; seat++) {
        if (seat != book.own_seat && strcmp(book.cards[seat].name, own->name) == 0) {
            book.cards[seat] = (struct card){0}; // a seat that this node had earlier
        }
    }
    struct cs_buffer packed = {0};
    address_book_pack(&packed, &book);
    int error = members_file_write(stage, view_of_buffer(&packed));
    buffer_fini(&packed);
    return error;
}

static enum engine_exit make_stage(const struct settings *settings,
                                   struct error *out_error)
{
    struct files old;
    struct files stage;
    enum engine_exit code = directory_open(&old, settings->data_directory, out_error);
    if (code != ENGINE_EXIT_OK) {
        return code;
    }
    int error = datadir_stage(&old, &stage);
    if (error == 0) {
        error = pass_on_book(settings, &old, &stage);
        stage.close_inside(stage.context);
    }
    files_close_directory(&old);
    return directory_check(settings->data_directory, error, out_error);
}

static void derive_settings(const struct settings *settings, struct settings *out)
{
    *out = *settings;
    if (snprintf(out->data_directory, sizeof out->data_directory, "%s/%s",
                 settings->data_directory,
                 DATADIR_NAMES[PART_STAGE]) >= (int)sizeof out->data_directory) {
        out->data_directory[0] = '\0'; // which cannot be opened
    }
    out->is_join = true;
    out->is_adopt = false;
    out->restore[0] = out->recover[0] = '\0'; // this directory only joins
}

/* Does nothing unless the directory was removed. Opening it reports any other fault. */
static enum engine_exit maybe_apply(struct rejoining *rejoining,
                                    const struct settings *settings,
                                    struct error *out_error)
{
    struct files *old = &rejoining->old_files;
    char why[HALTED_BYTES];
    if (files_inspect_directory(old, settings->data_directory, why, sizeof why) != 0) {
        return ENGINE_EXIT_OK;
    }
    bool is_removed = rejoining->stage == REJOINING_WANTED ||
                      (halted_read(old, why) && halted_is_removal(why));
    struct superblock superblock;
    bool is_read = datadir_read_superblock(old, &superblock);
    files_close_directory(old);
    if (!is_removed) {
        return ENGINE_EXIT_OK;
    }
    rejoining->stage = REJOINING_APPLYING;
    rejoining->former = superblock.config.cluster_id;
    if (!is_read) {
        (void)error_set(
            out_error,
            "server/rejoin cannot tell to which cluster the data directory %s "
            "belonged: its superblock is damaged, or of a later release. Move "
            "it aside, and start the node with --join",
            settings->data_directory);
        return ENGINE_EXIT_DAMAGED;
    }
    derive_settings(settings, &rejoining->settings);
    log_line(LOG_LEVEL_INFO,
             "event=rejoining meaning=\"this node is no longer a member. With "
             "server/rejoin it asks to be admitted again, and keeps its old data "
             "until then\"");
    enum engine_exit code = make_stage(settings, out_error);
    if (code == ENGINE_EXIT_OK &&
        files_inspect_directory(old, settings->data_directory, out_error->text,
                                sizeof out_error->text) != 0) {
        return ENGINE_EXIT_DIRECTORY;
    }
    return code;
}

/* ---- between runs ---- */

enum engine_exit rejoining_prepare(struct rejoining *rejoining,
                                   const struct settings *settings,
                                   struct error *out_error)
{
    enum engine_exit code = ENGINE_EXIT_OK;
    if (rejoining->stage == REJOINING_APPLYING) {
        return code; // it restarts to take another seat (Z6)
    }
    if (rejoining->stage == REJOINING_ADMITTED) {
        code = commit(rejoining, settings, out_error);
    }
    code = code == ENGINE_EXIT_OK ? directory_settle(settings->data_directory, out_error)
                                  : code;
    return code == ENGINE_EXIT_OK && settings->is_rejoin
               ? maybe_apply(rejoining, settings, out_error)
               : code;
}

const struct settings *rejoining_choose(struct rejoining *rejoining,
                                        const struct settings *settings)
{
    rejoining->settings.is_restart = settings->is_restart;
    return rejoining->stage == REJOINING_APPLYING ? &rejoining->settings : settings;
}

void rejoining_fini(struct rejoining *rejoining)
{
    if (rejoining->stage >= REJOINING_APPLYING) {
        files_close_directory(&rejoining->old_files);
        rejoining->stage = REJOINING_NONE;
    }
}

/* ---- during a run ---- */

bool rejoining_is_applying(const struct settings *settings)
{
    return settings->rejoining != NULL &&
           settings->rejoining->stage >= REJOINING_APPLYING;
}

bool rejoining_begin(const struct settings *settings)
{
    struct rejoining *rejoining = settings->rejoining;
    if (!settings->is_rejoin || rejoining == NULL || rejoining->has_taken_part ||
        rejoining_is_applying(settings)) {
        return false;
    }
    rejoining->stage = REJOINING_WANTED;
    return true;
}

void rejoining_watch(struct engine *engine, uint64_t now_ms)
{
    struct rejoining *rejoining = engine->settings->rejoining;
    const struct replica *replica = engine->replica;
    if (!engine->settings->is_rejoin || rejoining == NULL ||
        engine->exit_code != ENGINE_EXIT_OK || replica_halt(replica) != PAXOS_HALT_NONE) {
        return;
    }
    bool has_config = paxos_config_of(replica_core(replica))->member_count > 0;
    if (rejoining->stage == REJOINING_APPLYING) {
        // It has no log and no vote yet, so the cluster does not notice the restart.
        rejoining->stage = has_config ? REJOINING_ADMITTED : REJOINING_APPLYING;
    } else if (replica_view(replica)->happy || !has_config) {
        rejoining->has_taken_part = true;
    } else if (returning_is_superseded(replica_returning(replica), now_ms)) {
        rejoining->stage = REJOINING_WANTED;
    }
    if (rejoining->stage == REJOINING_WANTED || rejoining->stage == REJOINING_ADMITTED) {
        engine->exit_code = ENGINE_EXIT_AGAIN;
    }
}
