#include "node/declared_tools.h"

#include "base/log.h"
#include "node/boot.h"
#include "node/survivor.h"
#include "wal/fields.h"
#include "wal/restored.h"
#include "wal/small_file.h"
#include "wal/superblock.h"

#include <errno.h>
#include <stdio.h>

enum {
    SEEN_MS = 1500, // nodes send Hello at least once a second (G4)
    STABLE_MS = 1000,
    PATH_BYTES =
        sizeof((struct settings *)0)->data_directory + (size_t)2 * FILES_NAME_BYTES,
};

enum declared_step declared_await(struct declared_timer *timer,
                                  struct declared_verdict verdict,
                                  uint64_t now_ms)
{
    if (verdict.step != timer->verdict.step ||
        verdict.after_ms < timer->verdict.after_ms) {
        timer->since_ms = now_ms;
    }
    timer->verdict = verdict;
    return now_ms >= timer->since_ms + verdict.after_ms ? verdict.step : DECLARED_NONE;
}

void declared_notify(struct declared_notice *notice,
                     const char *event,
                     const struct error *text,
                     uint64_t now_ms)
{
    if (strcmp(text->text, notice->shown.text) != 0) {
        *notice = (struct declared_notice){.shown = *text, .changed_ms = now_ms};
    }
    if (!notice->is_logged && text->text[0] != '\0' &&
        now_ms >= notice->changed_ms + STABLE_MS) {
        notice->is_logged = true;
        log_line(LOG_LEVEL_WARN, "event=%s", event);
        log_message("%s", text->text);
    }
}

struct paxos_sight
declared_see(const struct engine *engine, uint32_t seat, uint64_t now_ms)
{
    const struct paxos_sight sight = paxos_sight_of(replica_core(engine->replica), seat);
    return now_ms <= sight.seen_ms + SEEN_MS ? sight : (struct paxos_sight){0};
}

/* ---- the data directory ---- */

/* Member 0 writes START before all others, so its Config without START binds nobody (C8). */
enum declared_usage declared_inspect(const struct files *files, struct wal_recovery *out)
{
    struct superblock_file file;
    struct superblock superblock = {0};
    superblock_init(&file, files);
    bool is_valid = superblock_read(&file, &superblock) == SUPERBLOCK_VALID;
    superblock_fini(&file);
    if (!is_valid || superblock.config.started != 0) {
        return is_valid ? USAGE_STARTED : USAGE_UNKNOWN;
    }
    if (!survivor_inspect(files, out)) {
        return USAGE_UNKNOWN;
    }
    const struct paxos_config *config = &out->core.config;
    if (config->started != 0 || out->core.length > out->base.slot) {
        return USAGE_STARTED;
    }
    bool is_free = config->member_count == 0 ||
                   field_same_id(config->incarnation[0], out->incarnation);
    return is_free && out->damaged_places == 0 ? USAGE_NONE : USAGE_UNKNOWN;
}

bool declared_read_note(const struct engine *engine, const char *name, struct error *out)
{
    return declared_read_file(engine->settings->data_directory, name, out);
}

bool declared_read_file(const char *directory, const char *name, struct error *out)
{
    char path[PATH_BYTES];
    (void)snprintf(path, sizeof path, "%s/%s", directory, name);
    *out = (struct error){0};
    FILE *file = fopen(path, "re");
    if (file == NULL) {
        return false;
    }
    bool is_read = fread(out->text, 1, sizeof out->text - 1, file) > 0;
    (void)fclose(file);
    return is_read;
}

int declared_write_note(const struct engine *engine, const char *name, const char *text)
{
    return small_file_replace(&engine->files, name, view_of_text(text));
}

int declared_remove_note(const struct engine *engine, const char *name)
{
    const struct files *files = &engine->files;
    int error = -files->remove_file(files->context, name);
    if (error == 0) {
        return -files->sync_directory(files->context);
    }
    return error == ENOENT ? 0 : error;
}

struct clearing {
    const struct files *files;
    const char *subdirectory;
    int error; // the first one
};

static void clear_file(void *context, const char *name)
{
    struct clearing *clearing = context;
    const struct files *files = clearing->files;
    char to[2 * FILES_NAME_BYTES];
    if (clearing->error != 0 || !restored_is_node_file(name)) {
        return;
    }
    if (clearing->subdirectory == NULL) {
        clearing->error = -files->remove_file(files->context, name);
        return;
    }
    (void)snprintf(to, sizeof to, "%s/%s", clearing->subdirectory, name);
    clearing->error = -files->rename_file(files->context, name, to);
}

int declared_clear(struct engine *engine, const char *subdirectory)
{
    const struct files *files = &engine->files;
    struct clearing clearing = {.files = files, .subdirectory = subdirectory};
    const struct files_listing listing = {.on_name = clear_file, .context = &clearing};
    int error = -files->sync_directory(files->context);
    error = error != 0 ? error : -files->list(files->context, &listing);
    error = error != 0 ? error : clearing.error;
    if (error == 0 && subdirectory != NULL) {
        char inside[PATH_BYTES];
        (void)snprintf(inside, sizeof inside, "%s/%s/file",
                       engine->settings->data_directory, subdirectory);
        error = files_sync_parent(inside);
    }
    declared_reload_book(engine);
    return error != 0 ? error : -files->sync_directory(files->context);
}

void declared_reload_book(struct engine *engine)
{
    book_store_fini(&engine->book_store);
    engine->book_store = (struct book_store){0};
    book_store_load(&engine->book_store, &engine->files,
                    &engine->membership.sources.stored);
}

enum engine_exit
declared_check(const struct engine *engine, int error, struct error *out_error)
{
    if (error == 0) {
        return ENGINE_EXIT_OK;
    }
    (void)error_set(
        out_error,
        "the data directory %s cannot be written: %s. Free space on its disk or "
        "repair the disk. The next start continues the restore or recovery",
        engine->settings->data_directory, files_strerror(error).text);
    return ENGINE_EXIT_DISK_FAILED;
}
