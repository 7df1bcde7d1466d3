/*
 * recover_position.c - reads how far a survivor's log reaches, for `consens recover --newest`. The
 * source is a report that `consens recover` has printed, or its backup. A backup's header lacks the
 * ballot, so a label in the file's padding carries it, where other readers ignore it.
 */
#include "cli/admin/recover_position.h"

#include "base/extremes.h"
#include "base/text.h"
#include "cli/commands.h"
#include "cli/remote/input.h"
#include "engine/snapshot/file.h"
#include "protocol/wire/in_json.h"

#include <errno.h>
#include <fcntl.h>
#include <jansson.h>
#include <sys/stat.h>
#include <unistd.h>

enum { LABEL_BYTES = 32, LABEL_DIGESTED_BYTES = 24, REPORT_BYTES_MAX = 64 * 1024 };

/* ---- backups ---- */

/* The label ends where the copy of the header at the end of the file begins. */
static off_t label_offset(const struct snapshot_head *head)
{
    return (off_t)(head->file_bytes - SNAPSHOT_HEAD_BYTES - LABEL_BYTES);
}

/* This checksum tells a label from plain padding. Its seed ties the label to this backup. */
static uint64_t label_digest(const uint8_t *label, const struct snapshot_head *head)
{
    return digest_128(label, LABEL_DIGESTED_BYTES, head->digest.low).low;
}

/* A backup whose padding is too small gets no label. That is no error: it is still valid. */
int recover_write_label(int handle, const struct log_position *position)
{
    size_t index_bytes = snapshot_index_bytes(position->head.chunk_count);
    if (snapshot_disk_bytes(index_bytes) - index_bytes < LABEL_BYTES) {
        return 0;
    }
    uint8_t label[LABEL_BYTES];
    uint8_t *at = label;
    field_put_ballot(&at, position->accepted);
    field_put_u32(&at, position->is_partial ? 1 : 0);
    field_put_u64(&at, position->decided);
    field_put_u64(&at, label_digest(label, &position->head));
    ssize_t written = pwrite(handle, label, sizeof label, label_offset(&position->head));
    return files_write_error(written < 0 ? -errno : written, sizeof label);
}

/* Leaves `has_ballot` false if the backup has no valid label, which is not an error. */
static void read_label(struct log_position *position)
{
    uint8_t label[LABEL_BYTES];
    int handle = open(position->path, O_RDONLY | O_CLOEXEC);
    if (handle < 0) {
        return;
    }
    if (pread(handle, label, sizeof label, label_offset(&position->head)) ==
            LABEL_BYTES &&
        load_u64(label + LABEL_DIGESTED_BYTES) == label_digest(label, &position->head)) {
        const uint8_t *at = label;
        position->has_ballot = true;
        position->accepted = field_take_ballot(&at);
        position->is_partial = field_take_u32(&at) != 0;
        position->decided = field_take_u64(&at);
    }
    (void)close(handle);
}

/* Verifies the whole file, so that a damaged backup is never chosen. Returns an exit code. */
static int read_backup(struct log_position *position, struct error *out_error)
{
    struct stat status;
    if (stat(position->path, &status) != 0 || !S_ISREG(status.st_mode)) {
        (void)error_set(out_error,
                        "%s is not a report, and a backup must be a regular file",
                        position->path);
        return CLI_USAGE;
    }
    struct snapshot_file file;
    struct snapshot_report report;
    snapshot_file_init(&file, position->path);
    if (snapshot_file_verify(&file, SNAPSHOT_ANY_TYPE, &report) != WAL_OK) {
        (void)error_set(out_error, "%s is not an intact backup: %s", position->path,
                        report.error);
        return CLI_DAMAGED;
    }
    position->is_backup = true;
    position->head = report.head;
    position->length = report.head.slot;
    position->cluster = field_format_id(report.head.cluster_id);
    read_label(position);
    return CLI_OK;
}

/* ---- reports ---- */

/* Parses EPOCH.ROUND.NODE. */
static bool parse_ballot(struct cs_view text, struct paxos_ballot *out)
{
    uint32_t *const fields[] = {&out->epoch, &out->round, &out->node};
    for (size_t i = 0; i < sizeof fields / sizeof fields[0]; i++) {
        struct cs_view part;
        uint64_t number = 0;
        if (!text_take_part(&text, '.', &part) || !text_parse_u64(part, &number) ||
            number > UINT32_MAX) {
            return false;
        }
        *fields[i] = (uint32_t)number;
    }
    return text.bytes == 0;
}

/*
 * Returns the word after `name`. It is empty unless the name occurs exactly once, so that the
 * values of concatenated reports are not mixed.
 */
static struct cs_view find_value(const char *report, const char *name)
{
    const char *at = strstr(report, name);
    at = at == nullptr || strstr(at + 1, name) != nullptr ? "" : at + strlen(name);
    return view_of(at, strcspn(at, " \t\r\n"));
}

/*
 * Parses the report as it is printed without --json. False unless it is exactly one whole report.
 */
static bool parse_text(const char *report, struct log_position *out)
{
    const char *end = strstr(report, ": revision ");
    const char *choice = strstr(report, REPORT_CHOICE);
    if (end == nullptr || choice == nullptr ||
        strstr(choice + 1, REPORT_CHOICE) != nullptr) {
        return false;
    }
    const char *name = end;
    while (name > report && name[-1] != '\n') {
        name--;
    }
    text_copy_printable(view_of(name, (size_t)(end - name)), out->node, sizeof out->node);
    text_copy_printable(find_value(report, "\ncluster_id: "), out->cluster.text,
                        sizeof out->cluster.text);
    out->is_partial = strstr(report, REPORT_DAMAGE) != nullptr;
    return parse_ballot(find_value(report, "\naccepted ballot: "), &out->accepted) &&
           text_parse_u64(find_value(report, "\nlength: "), &out->length) &&
           text_parse_u64(find_value(report, "\ndecided: "), &out->decided);
}

/*
 * Parses the report of --json. That of --force lacks "choice" and is refused, because its node has
 * left the cluster.
 */
static bool parse_json(const char *report, struct log_position *out)
{
    const char *node = "";
    const char *cluster = "";
    const char *ballot = "";
    json_int_t length = 0;
    json_int_t decided = 0;
    int is_partial = 0;
    json_t *object = in_json_load(view_of_text(report));
    bool is_whole =
        json_object_get(object, "choice") != nullptr &&
        json_unpack(object, "{s:s, s?s, s:s, s:I, s:I, s:b}", "node", &node, "cluster_id",
                    &cluster, "accepted", &ballot, "length", &length, "decided", &decided,
                    "partial", &is_partial) == 0 &&
        length >= 0 && decided >= 0 && parse_ballot(view_of_text(ballot), &out->accepted);
    text_copy_printable(view_of_text(node), out->node, sizeof out->node);
    text_copy_printable(view_of_text(cluster), out->cluster.text,
                        sizeof out->cluster.text);
    out->length = (cs_slot)length;
    out->decided = (cs_slot)decided;
    out->is_partial = is_partial != 0;
    json_decref(object);
    return is_whole;
}

/* A NUL byte near the start of the file tells a backup from a report. */
int recover_read_position(const char *path,
                          struct log_position *out_position,
                          struct error *out_error)
{
    *out_position = (struct log_position){.path = path};
    struct cs_buffer start = {};
    int error = input_read_file(strcmp(path, "-") == 0 ? nullptr : path, REPORT_BYTES_MAX,
                                &start);
    size_t bytes = start.bytes;
    buffer_append(&start, "", 1);
    const char *text = (const char *)start.data;
    int code = CLI_USAGE;
    if (error != 0) {
        (void)error_set(out_error, "%s cannot be read: %s", path,
                        files_strerror(error).text);
    } else if (strlen(text) < bytes) {
        code = read_backup(out_position, out_error);
    } else if (bytes < REPORT_BYTES_MAX &&
               (parse_json(text, out_position) || parse_text(text, out_position))) {
        out_position->has_ballot = true;
        code = CLI_OK;
    } else {
        (void)error_set(
            out_error,
            "%s is neither a backup nor one whole report of consens recover FILE", path);
    }
    // Damage may have cut off the rest.
    out_position->decided = smaller(out_position->decided, out_position->length);
    buffer_fini(&start);
    return code;
}
