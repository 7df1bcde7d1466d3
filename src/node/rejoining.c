#include "node/rejoining.h"

#include "base/log.h"
#include "node/boot.h"
#include "node/rejoin_files.h"
#include "wal/halted.h"
#include "wal/members_file.h"

#include <errno.h>

_Static_assert(sizeof((struct settings *)0)->data_directory == REJOIN_PATH_BYTES,
               "a path fits");

static enum engine_exit
check(const struct settings *settings, int error, struct error *out_error)
{
    if (error == 0) {
        return ENGINE_EXIT_OK;
    }
    (void)error_set(out_error,
                    "the data directory %s cannot be written: %s. Free space on its disk "
                    "or repair the disk. The next start goes on rejoining",
                    settings->data_directory, files_strerror(error).text);
    return ENGINE_EXIT_DISK_FAILED;
}

/* ---- the old files are replaced ---- */

static enum engine_exit finish(const struct settings *settings, struct error *out_error)
{
    struct files lock;
    struct rejoin_path kept;
    if (files_open_directory(&lock, settings->data_directory, out_error->text,
                             sizeof out_error->text) != 0) {
        return ENGINE_EXIT_DIRECTORY;
    }
    int error = rejoin_finish(settings->data_directory, &kept);
    files_close_directory(&lock);
    if (error == 0 && kept.text[0] != '\0') {
        log_line(LOG_LEVEL_WARN,
                 "event=data_set_aside kept=%s meaning=\"this node has joined a restored "
                 "cluster. Its old files may hold writes that the cluster lacks; consens "
                 "recover reads them. Delete them once they are not needed\"",
                 kept.text);
    }
    return check(settings, error, out_error);
}

/* If the admission has not reached the disk, the node applies again. */
static enum engine_exit commit(struct rejoining *rejoining,
                               const struct settings *settings,
                               struct error *out_error)
{
    int error = rejoin_commit(settings->data_directory);
    rejoining_fini(rejoining);
    rejoining->stage = error == ENOENT ? REJOINING_WANTED : REJOINING_NONE;
    rejoining->has_taken_part = true;
    if (error == 0) {
        log_line(LOG_LEVEL_INFO, "event=rejoined");
    }
    return check(settings, error == ENOENT ? 0 : error, out_error);
}

/* ---- the successor begins ---- */

/* Settings that list no other node leave only the addresses that the old directory knows. */
static int pass_on_book(const struct rejoining *rejoining)
{
    struct book_store store = {0};
    struct address_book book;
    book_store_load(&store, &rejoining->old_files, &book);
    book_store_fini(&store);
    struct card *own = &book.cards[book.own_seat];
    if (rejoining->settings.node_count > 1 || own->name[0] == '\0') {
        return 0;
    }
    own->has_joined = true;
    for (uint32_t seat = 0; seat < PAXOS_MEMBERS_MAX; seat++) {
        if (seat != book.own_seat && strcmp(book.cards[seat].name, own->name) == 0) {
            book.cards[seat] = (struct card){0}; // a seat that this node had earlier
        }
    }
    struct files files;
    char unused[FILES_NAME_BYTES];
    int error = -files_open_directory(&files, rejoining->settings.data_directory, unused,
                                      sizeof unused);
    if (error == 0) {
        struct cs_buffer packed = {0};
        address_book_pack(&packed, &book);
        error = members_file_write(&files, view_of_buffer(&packed));
        buffer_fini(&packed);
        files_close_directory(&files);
    }
    return error;
}

static void derive_settings(const struct settings *settings, struct settings *out)
{
    *out = *settings;
    memcpy(out->data_directory,
           rejoin_path_of(settings->data_directory, REJOIN_SUCCESSOR_NAME).text,
           sizeof out->data_directory);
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
    if (!is_removed) {
        files_close_directory(old);
        return ENGINE_EXIT_OK;
    }
    rejoining->stage = REJOINING_APPLYING;
    if (!rejoin_read_cluster_id(old, &rejoining->former)) {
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
    int error = rejoin_make_successor(settings->data_directory);
    return check(settings, error == 0 ? pass_on_book(rejoining) : error, out_error);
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
    // Also without the setting: a half-replaced directory must not be opened.
    if (code == ENGINE_EXIT_OK && rejoin_is_begun(settings->data_directory)) {
        code = finish(settings, out_error);
    }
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
