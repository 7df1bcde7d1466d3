/*
 * Saves the table from wall-clock times to revisions, so that reads at an earlier time still work
 * after a restart or a crash (H7). It holds no user data, so a failure is only a warning.
 */
#include "node/start/times_file.h"

#include "engine/service/times/timeline.h"
#include "engine/wal/small_files.h"
#include "node/datadir/inspect.h"
#include "node/start/boot.h"

#include <errno.h>

enum { SAVE_INTERVAL_MS = 50 * 1000 }; // the disk gets the rest of the promised minute

static const char MEANING[] =
    "no data is lost, but reads at earlier times need another node";

static_assert(TIMELINE_PACKED_BYTES_MAX % FILES_ALIGN_BYTES == 0, "whole pages");

/* Seeds the file's digest, so that the revisions of another cluster are never loaded. */
static uint64_t cluster_of(const struct engine *engine)
{
    const struct paxos_config *config = paxos_config_of(replica_core(engine->replica));
    return config->cluster_id.high ^ config->cluster_id.low;
}

static void warn_ignored(const char *text)
{
    log_line(LOG_LEVEL_WARN, "event=times_ignored text=\"%s\" meaning=\"%s\"", text,
             MEANING);
}

void times_file_load(struct engine *engine)
{
    struct cs_buffer content = {};
    int error =
        small_file_read(&engine->files, TIMES_NAME, TIMELINE_PACKED_BYTES_MAX, &content);
    if (error != 0 && error != ENOENT) {
        warn_ignored(files_strerror(error).text);
    } else if (error == 0 &&
               !timeline_unpack(service_timeline(engine->service), cluster_of(engine),
                                view_of_buffer(&content))) {
        warn_ignored("the file is damaged, or of another cluster");
    }
    buffer_fini(&content);
}

static void start_write(struct engine *engine)
{
    struct cs_buffer content = {};
    timeline_pack(service_timeline(engine->service), cluster_of(engine), &content);
    small_writer_start(
        &engine->times_file.writer,
        (struct small_write){&engine->files, TIMES_NAME, "times_not_saved", MEANING,
                             .reserve_bytes = replica_reserve_bytes(engine->replica)},
        view_of_buffer(&content));
    buffer_fini(&content);
}

/* The first write waits too, because a wrong clock can still void the run's first seconds. */
void times_file_tick(struct engine *engine, uint64_t now_ms)
{
    struct times_file *file = &engine->times_file;
    if (file->due_ms == 0) {
        file->due_ms = now_ms + SAVE_INTERVAL_MS;
    } else if (small_writer_is_idle(&file->writer) && now_ms >= file->due_ms &&
               service_timeline(engine->service)->spans.bytes > 0) {
        file->due_ms = now_ms + SAVE_INTERVAL_MS;
        start_write(engine);
    }
}

void times_file_save(struct engine *engine)
{
    small_writer_wait(&engine->times_file.writer);
    if (engine->service == nullptr || engine->exit_code != ENGINE_EXIT_OK ||
        service_timeline(engine->service)->last.wall_ms == 0 ||
        service_timeline(engine->service)->spans.bytes == 0) {
        return;
    }
    timeline_seal(service_timeline(engine->service));
    start_write(engine);
    small_writer_wait(&engine->times_file.writer);
}
