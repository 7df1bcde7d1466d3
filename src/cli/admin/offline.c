#include "cli/admin/offline.h"

#include "cli/commands.h"
#include "config/etcd/raw_settings.h"
#include "node/run/members_writer.h"
#include "node/start/directory.h"
#include "node/takeover/takeover_files.h"

#include <string.h>

static void read_name(const char *data_dir, char out_name[SETTINGS_NAME_BYTES])
{
    char path[2 * SETTINGS_PATH_BYTES];
    struct files files;
    struct error unused; // the command reports it
    (void)snprintf(path, sizeof path, "%s/member/consens", data_dir);
    (void)directory_settle(path, FOR_RESCUE, &unused);
    if (files_inspect_directory(&files, path, unused.text, sizeof unused.text) == 0) {
        struct address_book address_book;
        members_writer_read(&files, &address_book);
        memcpy(out_name, address_book.infos[address_book.own_index].name,
               SETTINGS_NAME_BYTES);
    }
    files_close_directory(&files);
}

static bool has_files_of_etcd(const char *data_dir)
{
    char member[2 * SETTINGS_PATH_BYTES];
    struct member_files files;
    (void)snprintf(member, sizeof member, "%s/member", data_dir);
    (void)takeover_files_look(member, &files); // the command reports an error
    return files.has_snap || files.has_wal;
}

static bool give(struct as_etcd_raw_settings *raw,
                 const char *name,
                 const char *text,
                 struct error *out_error)
{
    return as_etcd_give(raw, as_etcd_find_row(name), AS_ETCD_FLAG, text, out_error);
}

int offline_load(const struct settings_source *source,
                 const char *data_dir,
                 struct settings *out_settings,
                 struct error *out_error)
{
    static struct as_etcd_raw_settings raw;
    struct settings_source changed = *source;
    if (data_dir != nullptr) {
        if (source->data != nullptr || source->http != nullptr || data_dir[0] == '\0') {
            (void)error_set(
                out_error,
                "--data-dir needs a directory, and cannot be combined with --data or "
                "--http");
            return CLI_USAGE;
        }
        if (has_files_of_etcd(data_dir)) {
            (void)error_set(out_error,
                            "%s holds the files of etcd. Nothing was changed. To "
                            "restore a backup, which loses later writes, stop etcd and "
                            "move that directory aside. To recover the member, start "
                            "it with --force-new-cluster",
                            data_dir);
            return ENGINE_EXIT_DIRECTORY;
        }
        char name[SETTINGS_NAME_BYTES] = "";
        read_name(data_dir, name);
        memset(&raw, 0, sizeof raw);
        if (!give(&raw, "data-dir", data_dir, out_error) ||
            !give(&raw, "name", source->node != nullptr ? source->node : name,
                  out_error)) {
            return CLI_USAGE;
        }
        changed.as_etcd = &raw;
        changed.node = nullptr;
        changed.join = nullptr;
    }
    return settings_load(&changed, out_settings, out_error->text, sizeof out_error->text);
}
