#include "node/directory.h"

#include "base/log.h"

enum engine_exit
directory_fail(const char *path, const char *why, struct error *out_error)
{
    (void)error_set(out_error,
                    "the data directory %s cannot be written: %s. No data was lost. Free "
                    "space on its disk or repair the disk, and run this command again",
                    path, why);
    return ENGINE_EXIT_DISK_FAILED;
}

enum engine_exit directory_check(const char *path, int error, struct error *out_error)
{
    return error == 0 ? ENGINE_EXIT_OK
                      : directory_fail(path, files_strerror(error).text, out_error);
}

enum engine_exit
directory_open(struct files *out, const char *path, struct error *out_error)
{
    struct datadir_name kept;
    if (files_open_directory(out, path, out_error->text, sizeof out_error->text) != 0) {
        return ENGINE_EXIT_DIRECTORY;
    }
    int error = datadir_settle(out, &kept);
    if (error != 0) {
        files_close_directory(out);
    } else if (kept.text[0] != '\0') {
        log_line(
            LOG_LEVEL_WARN,
            "event=data_set_aside kept=%s/%s meaning=\"this node has left its earlier "
            "cluster. Its old files may hold writes that the new one lacks; consens "
            "recover reads them. Delete them once they are not needed\"",
            path, kept.text);
    }
    return directory_check(path, error, out_error);
}

enum engine_exit directory_settle(const char *path, struct error *out_error)
{
    struct files files;
    struct datadir_listing listing;
    struct error unused; // the caller reports a directory that is missing or in use
    if (files_inspect_directory(&files, path, unused.text, sizeof unused.text) != 0) {
        return ENGINE_EXIT_OK;
    }
    int error = datadir_list(&files, &listing);
    files_close_directory(&files);
    listing.has[PART_STAGE] = listing.has[PART_OLD] = listing.has[PART_DROPPED] = false;
    if (error == 0 && memchr(listing.has, true, PARTS_UNSETTLED) == NULL) {
        return ENGINE_EXIT_OK;
    }
    enum engine_exit code = directory_open(&files, path, out_error);
    files_close_directory(&files);
    return code;
}
