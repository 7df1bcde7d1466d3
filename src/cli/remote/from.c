/* from.c - turns --from DIRECTORY into --from FILE before the command runs. */
#include "cli/remote/from.h"

#include "base/clock.h"
#include "base/log.h"
#include "cli/admin/snapshot_series.h"
#include "cli/console.h"
#include "cli/remote/cluster_query.h"
#include "cli/remote/local_time.h"

#include <inttypes.h>
#include <sys/stat.h>

/* Finds the newest backup from before `time_s` that has no write after `revision`. */
static int find(const struct remote *remote,
                uint64_t time_s,
                uint64_t revision,
                struct series_backup *out)
{
    const uint64_t cluster = cluster_query_identify_anew(remote);
    if (cluster == 0) {
        log_message("consens %s: no node has told the cluster's ID, which selects the "
                    "backups in a directory. Name a backup's file instead",
                    remote->command);
        return CLI_NOT_APPLIED;
    }
    struct error error = {};
    for (; series_find(remote->backup, cluster, time_s, out, &error);
         time_s = out->time_s) {
        if (out->head.revision <= revision) {
            series_check_dates(remote->backup, out->head.cluster_id);
            return CLI_OK;
        }
    }
    return console_fail(remote->command, CLI_NOT_APPLIED, &error);
}

int from_apply(struct remote *remote)
{
    static struct series_backup backup; // `remote` keeps its path
    const struct value_rule rule = {.type = VALUE_COUNT, .min = 1, .max = INT64_MAX};
    const char *at = remote->values[OPTION_AT];
    const uint64_t now_s = clock_wall_us() / 1000000;
    uint64_t time_s = now_s;
    uint64_t revision = UINT64_MAX;
    struct error error = {};
    struct stat status;
    if (remote->backup == nullptr ||
        (stat(remote->backup, &status) == 0 ? !S_ISDIR(status.st_mode) : at == nullptr)) {
        return CLI_OK;
    }
    if (at != nullptr &&
        (!local_time_parse(at, now_s, &time_s, &error) || time_s > now_s)) {
        log_message("consens %s: --at: \"%.64s\" %s", remote->command, at,
                    error.text[0] != '\0' ? error.text : "is in the future");
        return CLI_USAGE;
    }
    if (!remote_read_number(remote, OPTION_REVISION, rule, &revision)) {
        return CLI_USAGE;
    }
    // If only the time limits the choice, a backup of that very second may be too new.
    const bool is_by_time = at != nullptr && revision == UINT64_MAX;
    const int code = find(remote, time_s + !is_by_time, revision, &backup);
    if (code == CLI_OK) {
        const uint64_t gap_s = time_s - backup.time_s;
        log_message("consens %s: using %s, the backup of %s at revision %" PRIu64
                    ". It goes %" PRIu64 "m%02" PRIu64
                    "s further back than %s, and lacks the writes in between",
                    remote->command, backup.path, local_time_format(backup.time_s).text,
                    backup.head.revision, gap_s / 60, gap_s % 60,
                    local_time_format(time_s).text);
        remote->backup = backup.path;
        remote->values[OPTION_AT] = remote->values[OPTION_REVISION] = nullptr;
    }
    return code;
}
