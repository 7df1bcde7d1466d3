/*
 * snapshot_convert.c - `consens snapshot convert`: writes a backup as a snapshot of etcd.
 */
#include "base/log.h"
#include "base/progress_bar.h"
#include "cli/commands.h"
#include "cli/console.h"
#include "cli/output.h"
#include "engine/kv/records/record.h"
#include "engine/snapshot/file.h"
#include "etcd/file/writer.h"
#include "node/start/backup.h"

#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define ETCD_QUOTA_BYTES ((uint64_t)2 << 30) // the default

struct conversion {
    struct etcd_output etcd; // must come first
    struct output output;
    struct progress_bar progress;
    bool has_write_error;
};

static bool is_same_file(const char *backup, const char *target)
{
    struct stat from;
    struct stat to;
    int result = strcmp(target, "-") == 0 ? fstat(STDOUT_FILENO, &to) : stat(target, &to);
    return result == 0 && stat(backup, &from) == 0 && from.st_dev == to.st_dev &&
           from.st_ino == to.st_ino;
}

static bool
write_bytes(struct etcd_output *etcd, struct cs_view bytes, struct error *error)
{
    struct conversion *conversion = (struct conversion *)etcd;
    struct output *output = &conversion->output;
    conversion->has_write_error =
        (output->bytes == 0 &&
         !output_begin(output, etcd->bytes + sizeof etcd->hash, error)) ||
        !output_write(output, bytes.data, bytes.bytes, error);
    progress_bar_show(&conversion->progress, "writing", output->bytes,
                      etcd->bytes + sizeof etcd->hash);
    return !conversion->has_write_error;
}

static int report(const struct conversion *conversion)
{
    const struct etcd_output *etcd = &conversion->etcd;
    (void)fprintf(output_messages(&conversion->output), "revision %llu, %llu bytes\n",
                  (unsigned long long)etcd->revision,
                  (unsigned long long)conversion->output.bytes);
    if (!etcd->has_auth) { // a backup does not show whether its cluster has a secret
        log_message(
            "consens snapshot: etcd knows no tokens, and will serve these keys to anyone "
            "who reaches it. If the cluster was secure, add users and run `etcdctl auth "
            "enable` before clients can connect");
    } else if (etcd->has_tokens) {
        log_message("consens snapshot: etcd takes over the users and roles, but knows no "
                    "tokens. Give the clients that have one a user instead");
    }
    if (etcd->has_tokens || etcd->has_auth) {
        log_message("consens snapshot: the file holds the hashes of the %s: keep it as "
                    "private as the backup",
                    etcd->has_tokens ? "tokens" : "passwords");
    }
    if (etcd->bytes > ETCD_QUOTA_BYTES) {
        log_message("consens snapshot: the file exceeds etcd's default quota of 2 GiB: "
                    "start etcd with a larger --quota-backend-bytes");
    }
    return console_flush(CLI_OK);
}

static int write_file(struct snapshot_reader *reader, const char *target)
{
    struct conversion conversion = {.etcd.write = write_bytes,
                                    .progress = progress_bar_of_stderr()};
    struct etcd_output *etcd = &conversion.etcd;
    struct error error = {};
    int code = CLI_IO_ERROR;
    etcd->progress = &conversion.progress;
    if (output_open_backup(&conversion.output, target, &error)) {
        conversion.output.is_private = true;
        if (!etcd_write(reader, etcd, &error)) {
            code = conversion.has_write_error ? CLI_IO_ERROR : CLI_DAMAGED;
        } else if (write_bytes(etcd, view_of(etcd->hash, sizeof etcd->hash), &error) &&
                   output_commit(&conversion.output, &error)) {
            code = CLI_OK;
        }
    }
    progress_bar_clear(&conversion.progress);
    if (code == CLI_OK) {
        code = report(&conversion);
    } else {
        log_message("consens snapshot: %s", error.text);
    }
    output_close(&conversion.output);
    return code;
}

int cli_convert_snapshot(const char *backup, const char *target)
{
    if (backup_is_etcd(backup)) {
        log_message("consens snapshot: %s is in etcd's format already. Both `etcdutl "
                    "snapshot restore` and `consens snapshot restore` read it as it is",
                    backup);
        return CLI_USAGE;
    }
    if (is_same_file(backup, target)) {
        log_message("consens snapshot: %s is the backup itself: name another file",
                    target);
        return CLI_USAGE;
    }
    struct snapshot_file file;
    struct snapshot_reader reader;
    snapshot_file_init(&file, backup);
    enum wal_status status = snapshot_file_open(&file, &reader, KV_RECORD_NEWEST);
    int code = status == WAL_UNUSABLE ? CLI_USAGE : CLI_DAMAGED;
    if (status == WAL_OK) {
        code = write_file(&reader, target);
    } else {
        log_message("consens snapshot: %s", reader.error);
    }
    snapshot_reader_close(&reader);
    return code;
}
