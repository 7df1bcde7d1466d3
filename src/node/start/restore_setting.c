#include "node/start/restore_setting.h"

#include "base/clock.h"
#include "base/limits.h"
#include "base/log.h"
#include "base/timestamp.h"
#include "engine/wal/restored.h"
#include "node/datadir/notes.h"
#include "node/start/directory.h"
#include "node/start/restore.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

enum { RETRY_MS = 60 * 1000, NATIVE_VALUE_BYTES = 1024 * 1024 };

/* ---- the backup ---- */

/* Changes when the file is replaced, rewritten or made readable. 0: it cannot be opened. */
static uint64_t look_at_file(const char *path, struct error *out_error)
{
    struct stat status = {0};
    int handle = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    int error = handle < 0 || fstat(handle, &status) != 0 ? errno : 0;
    if (handle >= 0) {
        (void)close(handle);
    }
    if (error != 0) {
        (void)error_set(out_error, "%s cannot be read: %s", path,
                        files_strerror(error).text);
        return 0;
    }
    const uint64_t words[] = {status.st_ino, (uint64_t)status.st_size,
                              (uint64_t)status.st_ctim.tv_sec,
                              (uint64_t)status.st_ctim.tv_nsec};
    return digest_words(words, sizeof words / sizeof *words).low | 1;
}

/* As in `consens snapshot restore`, etcd's data is not held to the native default limits. */
static bool read_backup(const struct settings *settings,
                        struct backup *out_backup,
                        struct error *out_error)
{
    struct settings wide = *settings;
    if (!settings->has_etcd && settings->limit_key_bytes == LIMIT_SHORT_KEY_BYTES) {
        wide.limit_key_bytes = LIMIT_KEY_BYTES;
    }
    if (!settings->has_etcd && settings->limit_value_bytes == NATIVE_VALUE_BYTES) {
        wide.limit_value_bytes = LIMIT_VALUE_BYTES;
    }
    const struct backup_source source = {.path = settings->restore, .settings = &wide};
    if (!backup_check_wrapping(source.path, out_error)) {
        return false;
    }
    int code = backup_read(&source, out_backup, out_error);
    if (code == BACKUP_UNFIT && out_backup->survey != NULL) {
        error_add(out_error, ", which consens snapshot verify lists");
    }
    return code == ENGINE_EXIT_OK;
}

/* A backup holds no wall time. Its file may have been copied long after it was saved. */
static void describe_backup(const char *path,
                            uint64_t revision,
                            struct timestamp *out_modified,
                            struct error *out)
{
    struct stat status;
    *out_modified = stat(path, &status) == 0
                        ? timestamp_format((uint64_t)status.st_mtime, 0)
                        : (struct timestamp){"unknown"};
    (void)error_set(out, "at %s from the backup %s (revision %llu, file modified %s)",
                    timestamp_format(clock_wall_us() / 1000000, 0).text, path,
                    (unsigned long long)revision, out_modified->text);
}

/* ---- the directory ---- */

struct noted_backup {
    struct backup *backup;
    struct error note;
};

/*
 * The note tells later starts that the setting made these files, so unused ones may be discarded.
 */
static bool fill_stage(const struct files *stage, void *context, struct error *out_why)
{
    const struct noted_backup *noted = context;
    int error = note_write(stage, RESTORED_NOTE_NAME, noted->note.text);
    return error == 0 ? restore_write_cleared(stage, noted->backup, out_why)
                      : error_set(out_why, "%s", files_strerror(error).text);
}

static enum engine_exit write_backup(const struct settings *settings,
                                     const struct files *files,
                                     struct backup *backup,
                                     uint64_t jump,
                                     struct error *out_error)
{
    const char *path = settings->restore;
    uint64_t revision = kv_revision(backup->kv);
    struct noted_backup noted = {.backup = backup};
    struct datadir_change change = {FATE_DROP, fill_stage, .context = &noted};
    struct timestamp modified;
    describe_backup(path, revision, &modified, &noted.note);
    restore_prepare(backup->kv, &backup->head, "", jump);
    // The preallocated log goes first, because the backup may need its space.
    enum engine_exit code = directory_drop(files, settings->data_directory, out_error);
    code = code == ENGINE_EXIT_OK
               ? directory_replace(files, settings->data_directory, &change, out_error)
               : code;
    if (code == ENGINE_EXIT_OK) {
        log_line(
            LOG_LEVEL_WARN,
            "event=restored file=%s revision=%llu keys=%llu file_modified=%s "
            "meaning=\"all founders were empty, so server/restore took effect. Writes "
            "after the backup are lost\"",
            path, (unsigned long long)revision,
            (unsigned long long)kv_item_count(backup->kv), modified.text);
    }
    return code;
}

/*
 * Restores the backup of server/restore. An unusable file only sets found->failure: the node runs
 * on and warns, so that the operator can correct the file without a restart.
 */
enum engine_exit restore_setting_write(struct restore_setting *restore,
                                       struct disk_facts *found,
                                       const struct files *files,
                                       struct error *out_error)
{
    const struct settings *settings = found->peer_facts.settings;
    struct backup backup = {0};
    uint64_t jump = 0;
    enum engine_exit code = ENGINE_EXIT_OK;
    log_line(LOG_LEVEL_INFO, "event=restoring file=%s", settings->restore);
    found->failure.text[0] = '\0';
    restore->file_state = look_at_file(settings->restore, &found->failure);
    if (restore->file_state != 0 && read_backup(settings, &backup, &found->failure) &&
        restore_choose_jump(settings, &(struct restore_order){0}, &backup, &jump,
                            &found->failure) == ENGINE_EXIT_OK) {
        code = write_backup(settings, files, &backup, jump, out_error);
    }
    restore->retry_ms = clock_now_ms() + RETRY_MS;
    backup_fini(&backup);
    return code;
}

/*
 * Tells the start's table whether the backup has changed or is unusable. A file that has failed is
 * read again once it changes, or after RETRY_MS.
 */
void restore_setting_look(const struct restore_setting *restore,
                          struct disk_facts *found,
                          uint64_t now_ms)
{
    bool *facts = found->peer_facts.start.facts;
    uint64_t state = look_at_file(found->peer_facts.settings->restore, &found->failure);
    facts[FILES_CHANGED] = state != restore->file_state;
    facts[FILES_BAD] =
        state == 0 || (found->failure.text[0] != '\0' && !facts[FILES_CHANGED] &&
                       now_ms < restore->retry_ms);
}
