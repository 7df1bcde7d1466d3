#include "engine/wal/internal.h"

#include <stdarg.h>
#include <stdio.h>

const char *wal_error(const struct wal *wal)
{
    return wal->error;
}

enum wal_status
wal_set_error(struct wal *wal, enum wal_status status, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(wal->error, sizeof wal->error, format, arguments);
    va_end(arguments);
    if (status == WAL_FAILED) {
        wal->has_failed = true;
    }
    return status;
}

enum wal_status wal_fail(struct wal *wal, const char *action, const char *name, int error)
{
    bool is_full = segment_classify_error(error) == WAL_FULL;
    return wal_set_error(
        wal, WAL_FAILED,
        "cannot %s %s: %s. The state of the disk is now unknown, so this node stops. "
        "Restart it once the disk %s.",
        action, name, files_strerror(error).text, is_full ? "has free space" : "works");
}

const char *wal_advice(const struct wal *wal)
{
    return wal->is_inspected ? "Nothing was changed." : WAL_KEEP_DIRECTORY;
}
