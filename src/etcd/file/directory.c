/*
 * directory.c - opens the data directory of a stopped etcd for a takeover, and changes nothing in
 * it. It refuses if etcd still runs, or if the files may hide an acknowledged write.
 */
#define _GNU_SOURCE 1 // NOLINT(bugprone-reserved-identifier): F_OFD_GETLK
#include "etcd/file/directory.h"

#include "base/digest.h"
#include "base/fs/files.h"
#include "base/fs/path.h"
#include "etcd/file/layout.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#define HEX4   "[0-9a-f][0-9a-f][0-9a-f][0-9a-f]"
#define NUMBER HEX4 HEX4 HEX4 HEX4

// A .snap file has all keys of the v2 API. A larger one counts as damaged.
enum { SNAP_BYTES_MAX = 1024 * 1024 * 1024 };

struct listing { // sorted
    struct dirent **names;
    int count; // negative: errno has the cause
};

static int is_segment(const struct dirent *entry)
{
    return fnmatch(NUMBER "-" NUMBER ".wal", entry->d_name, 0) == 0;
}

/* Matches a database that a leader has sent, and that etcd has not installed yet. */
static int is_received(const struct dirent *entry)
{
    return fnmatch(NUMBER ".snap.db", entry->d_name, 0) == 0;
}

static int is_snap(const struct dirent *entry)
{
    return fnmatch(NUMBER "-" NUMBER ".snap", entry->d_name, 0) == 0;
}

static struct listing list(const char *path, int (*filter)(const struct dirent *))
{
    struct listing listing = {};
    listing.count = scandir(path, &listing.names, filter, alphasort);
    return listing;
}

static void listing_fini(struct listing *listing)
{
    for (int i = 0; i < listing->count; i++) {
        free(listing->names[i]);
    }
    free(listing->names);
}

/* The number that begins a file's name: a segment's sequence number, or a snapshot's index. */
static uint64_t number_at(const struct listing *listing, int position)
{
    return strtoull(listing->names[position]->d_name, nullptr, 16);
}

bool etcd_directory_has_segments(const char *wal_path)
{
    struct listing segments = list(wal_path, is_segment);
    listing_fini(&segments);
    return segments.count > 0;
}

/* ---- changes ---- */

static uint64_t add_file(uint64_t sum, const char *path)
{
    struct stat status = {};
    (void)stat(path, &status);
    const uint64_t words[] = {sum, status.st_ino, (uint64_t)status.st_size,
                              (uint64_t)status.st_mtim.tv_sec,
                              (uint64_t)status.st_mtim.tv_nsec};
    return digest_words(words, sizeof words / sizeof *words).low;
}

/* Digests the inodes, sizes and times of the files, to detect a change while they are imported. */
static uint64_t take_fingerprint(const struct etcd_directory *directory)
{
    struct listing segments = list(directory->wal_path, is_segment);
    uint64_t sum = add_file(0, directory->database_path);
    for (int i = 0; i < segments.count; i++) {
        sum = add_file(sum, path_of(directory->wal_path, segments.names[i]->d_name).text);
    }
    listing_fini(&segments);
    return sum;
}

bool etcd_directory_is_unchanged(const struct etcd_directory *directory)
{
    return take_fingerprint(directory) == directory->fingerprint;
}

/* ---- messages ---- */

static enum etcd_opening fail_to_read(const char *path, struct error *out_error)
{
    int error = errno;
    (void)error_set(
        out_error, "%s cannot be read: %s. %s", path, files_strerror(error).text,
        error == EACCES ? "Run this program as etcd's user, or give this user "
                          "the whole data directory with chown -R"
                        : "Check the disk");
    return ETCD_INACCESSIBLE;
}

static enum etcd_opening fail_in_use(const char *path, struct error *out_error)
{
    (void)error_set(out_error, "%s is in use: etcd is still running. Stop it first",
                    path);
    return ETCD_INACCESSIBLE;
}

/* ---- the database ---- */

/* Takes the lock that keeps etcd from starting, and reads the index of the last applied entry. */
static enum etcd_opening open_database(struct etcd_directory *directory,
                                       struct error *out_error)
{
    const char *path = directory->database_path;
    struct bolt *bolt = &directory->bolt;
    struct stat status;
    bolt->descriptor = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    if (bolt->descriptor < 0 && (errno == ENOENT || errno == ENOTDIR)) {
        (void)error_set(
            out_error,
            "etcd's database %s is missing, but its WAL in %s or other files "
            "are left. Put it back. To give up its data and begin empty, or as a "
            "replaced member, remove the WAL and the data directory",
            path, directory->wal_path);
        return ETCD_INCOMPLETE;
    }
    if (bolt->descriptor < 0 || flock(bolt->descriptor, LOCK_SH | LOCK_NB) != 0 ||
        fstat(bolt->descriptor, &status) != 0) {
        return (errno == EWOULDBLOCK ? fail_in_use : fail_to_read)(path, out_error);
    }
    directory->fingerprint = take_fingerprint(directory);
    struct cs_buffer index = {};
    if (bolt_open(bolt, bolt->descriptor, (uint64_t)status.st_size) &&
        bolt_get(bolt, "meta", "consistent_index", &index) && index.bytes == 8) {
        directory->log.applied_index = load_big_u64(index.data);
    }
    buffer_fini(&index);
    if (bolt->has_failed) {
        (void)error_set(out_error, "%s %s", path, bolt->why.text);
    }
    return bolt->has_failed ? ETCD_INCOMPLETE : ETCD_OPENED;
}

/* ---- the WAL ---- */

/*
 * Detects a running etcd by its lock on a WAL segment. During a defragmentation, etcd has no lock
 * on its database for a moment.
 */
static bool is_locked(int descriptor)
{
    struct flock lock = {.l_type = F_RDLCK, .l_whence = SEEK_SET};
    return fcntl(descriptor, F_OFD_GETLK, &lock) == 0 && lock.l_type != F_UNLCK;
}

static enum etcd_opening scan_segment(struct raft_log *log,
                                      const char *path,
                                      bool is_last,
                                      struct error *out_error)
{
    struct stat status;
    enum etcd_opening result = ETCD_OPENED;
    FILE *file = fopen(path, "re");
    if (file == nullptr || fstat(fileno(file), &status) != 0) {
        result = fail_to_read(path, out_error);
    } else if (is_locked(fileno(file))) {
        result = fail_in_use(path, out_error);
    } else if (!raft_log_scan(log, file, (uint64_t)status.st_size, is_last)) {
        (void)error_set(out_error,
                        "the WAL segment %s %s, so it may hide acknowledged writes", path,
                        log->why.text);
        result = ETCD_INCOMPLETE;
    }
    if (file != nullptr) {
        (void)fclose(file);
    }
    return result;
}

static enum etcd_opening scan_wal(struct etcd_directory *directory,
                                  struct error *out_error)
{
    const char *path = directory->wal_path;
    struct listing segments = list(path, is_segment);
    enum etcd_opening result = ETCD_OPENED;
    if (segments.count < 0 && errno != ENOENT) {
        result = fail_to_read(path, out_error);
    } else if (segments.count <= 0) {
        (void)error_set(
            out_error,
            "%s has no WAL, so nothing shows that etcd's database %s has all "
            "acknowledged writes. If the WAL is elsewhere, set wal-dir. If "
            "only the database is left of the cluster, make a new data "
            "directory from it with etcdutl snapshot restore --skip-hash-check",
            path, directory->database_path);
        result = ETCD_INCOMPLETE;
    }
    for (int i = 0; result == ETCD_OPENED && i < segments.count; i++) {
        const struct path segment = path_of(path, segments.names[i]->d_name);
        if (i > 0 && number_at(&segments, i) != number_at(&segments, i - 1) + 1) {
            (void)error_set(out_error, "the WAL lacks the segment before %s",
                            segment.text);
            result = ETCD_INCOMPLETE;
        } else {
            result = scan_segment(&directory->log, segment.text, i + 1 == segments.count,
                                  out_error);
        }
    }
    listing_fini(&segments);
    return result;
}

/*
 * Notes if the database is behind a snapshot, and refuses a WAL that ends before the database. A
 * follower stores a leader's database as INDEX.snap.db, and renames it later.
 */
static enum etcd_opening compare_indexes(struct etcd_directory *directory,
                                         struct error *out_error)
{
    struct raft_log *log = &directory->log;
    struct listing received = list(directory->snap_path, is_received);
    if (received.count < 0) {
        return fail_to_read(directory->snap_path, out_error);
    }
    uint64_t newest = received.count > 0 ? number_at(&received, received.count - 1) : 0;
    listing_fini(&received);
    newest = newest > log->snapshot.index ? newest : log->snapshot.index;
    if (newest > log->applied_index) {
        log->missing_index = newest;
    }
    if (log->applied_index > log->last_index &&
        log->applied_index > log->snapshot.index) {
        (void)error_set(out_error,
                        "the WAL in %s ends at index %llu, before the database's %llu: "
                        "its end is lost, or it is another member's",
                        directory->wal_path, (unsigned long long)log->last_index,
                        (unsigned long long)log->applied_index);
        return ETCD_INCOMPLETE;
    }
    return ETCD_OPENED;
}

/* ---- the members ---- */

/*
 * Loads the newest valid .snap file that the WAL continues, as etcd does. A file after the WAL's
 * snapshot was left by a crash. `out_snap` stays zero if there is none.
 */
static enum etcd_opening load_snap(const struct etcd_directory *directory,
                                   struct cs_buffer *out_content,
                                   struct etcd_snap *out_snap,
                                   struct error *out_error)
{
    const struct raft_log *log = &directory->log;
    struct listing files = list(directory->snap_path, is_snap);
    enum etcd_opening result = ETCD_OPENED;
    for (int i = files.count - 1; i >= 0 && result == ETCD_OPENED; i--) {
        const struct path path = path_of(directory->snap_path, files.names[i]->d_name);
        out_content->bytes = 0;
        errno = files_load(path.text, O_NONBLOCK, SNAP_BYTES_MAX, out_content);
        result = errno == 0 ? ETCD_OPENED : fail_to_read(path.text, out_error);
        struct etcd_snap snap = etcd_members_unpack_snap(view_of_buffer(out_content));
        if (snap.index > 0 && snap.index <= log->snapshot.index &&
            (snap.index == log->snapshot.index || snap.index >= log->gap_index)) {
            *out_snap = snap;
            break;
        }
    }
    listing_fini(&files);
    return result;
}

static enum etcd_opening read_members(struct etcd_directory *etcd,
                                      struct error *out_error)
{
    struct cs_buffer content = {};
    struct etcd_snap snap = {};
    struct error why;
    enum etcd_opening result = load_snap(etcd, &content, &snap, out_error);
    if (result == ETCD_OPENED &&
        !etcd_members_read(&etcd->bolt, &etcd->log, &snap, &etcd->members, &why)) {
        (void)error_set(out_error, "%s and its WAL do not show etcd's members: %.500s",
                        etcd->snap_path, why.text);
        result = ETCD_INCOMPLETE;
    }
    buffer_fini(&content);
    return result;
}

/* ---- the whole ---- */

enum etcd_opening etcd_directory_open(struct etcd_directory *directory,
                                      struct error *out_error)
{
    (void)snprintf(directory->database_path, sizeof directory->database_path, "%s/db",
                   directory->snap_path);
    enum etcd_opening result = open_database(directory, out_error);
    result = result == ETCD_OPENED ? scan_wal(directory, out_error) : result;
    result = result == ETCD_OPENED ? compare_indexes(directory, out_error) : result;
    return result == ETCD_OPENED ? read_members(directory, out_error) : result;
}

void etcd_directory_close(struct etcd_directory *directory)
{
    if (directory->bolt.descriptor >= 0) {
        (void)close(directory->bolt.descriptor);
    }
    directory->bolt.descriptor = -1;
    raft_log_fini(&directory->log);
}
