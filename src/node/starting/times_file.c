/*
 * Saves the table from wall-clock times to revisions at a stop, so that reads at an earlier time
 * still work after a restart. It holds no user data, so a failure is only a warning.
 */
#include "node/starting/times_file.h"

#include "datadir/inspect.h"
#include "node/starting/boot.h"
#include "service/times/timeline.h"
#include "wal/small_file.h"

#include <errno.h>

_Static_assert(TIMELINE_PACKED_BYTES_MAX % FILES_ALIGN_BYTES == 0, "whole pages");

/* Seeds the file's digest, so that the revisions of another cluster are never loaded. */
static uint64_t cluster_of(const struct engine *engine)
{
    const struct paxos_config *config = paxos_config_of(replica_core(engine->replica));
    return config->cluster_id.high ^ config->cluster_id.low;
}

static void warn(const char *event, const char *text)
{
    log_line(LOG_LEVEL_WARN,
             "event=%s text=\"%s\" meaning=\"no data is lost, but reads at "
             "earlier times need another node\"",
             event, text);
}

void times_file_load(struct engine *engine)
{
    struct cs_buffer content = {0};
    int error =
        small_file_read(&engine->files, TIMES_NAME, TIMELINE_PACKED_BYTES_MAX, &content);
    if (error != 0 && error != ENOENT) {
        warn("times_ignored", files_strerror(error).text);
    } else if (error == 0 &&
               !timeline_unpack(service_timeline(engine->service), cluster_of(engine),
                                view_of_buffer(&content))) {
        warn("times_ignored", "the file is damaged, or of another cluster");
    }
    buffer_fini(&content);
}

/* Saves only after an orderly run, and never into the disk space that the node holds in reserve. */
void times_file_save(struct engine *engine)
{
    if (engine->service == NULL || engine->exit_code != ENGINE_EXIT_OK ||
        service_timeline(engine->service)->last.wall_ms == 0 ||
        service_timeline(engine->service)->spans.bytes == 0) {
        return;
    }
    struct cs_buffer content = {0};
    timeline_pack(service_timeline(engine->service), cluster_of(engine), &content);
    const struct files *files = &engine->files;
    uint64_t free_bytes = files->free_bytes(files->context);
    bool has_room = free_bytes >= content.bytes &&
                    free_bytes - content.bytes >= replica_reserve_bytes(engine->replica);
    int error = has_room
                    ? small_file_overwrite(files, TIMES_NAME, view_of_buffer(&content))
                    : ENOSPC;
    if (error != 0) {
        warn("times_not_saved", files_strerror(error).text);
    }
    buffer_fini(&content);
}
