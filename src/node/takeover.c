#include "node/takeover.h"

#include "config/as_etcd_members.h"
#include "fs/files.h"
#include "node/neighbors.h"

#include <errno.h>
#include <string.h>
#include <sys/stat.h>

enum { EXIT_CONFIGURATION = 2, EXIT_DAMAGED = 65, EXIT_UNUSABLE = 73 };

// Like etcd, creates all missing parents. The node creates its own directory.
static bool make_parents(const struct settings *settings, struct error *out_error)
{
    char path[sizeof settings->data_directory];
    memcpy(path, settings->data_directory, sizeof path);
    for (char *at = strchr(path + 1, '/'); at != NULL; at = strchr(at + 1, '/')) {
        *at = '\0';
        int error = mkdir(path, S_IRWXU) == 0 ? files_sync_parent(path) : errno;
        if (error != 0 && error != EEXIST) {
            return error_set(
                out_error,
                "cannot create the directory %.1100s: %s; check data-dir and its owner",
                path, files_strerror(error).text);
        }
        *at = '/';
    }
    return true;
}

int takeover_prepare(struct settings *settings, struct error *out_error)
{
    bool is_new = !neighbors_is_node(settings->data_directory);
    struct error why;
    if (is_new && neighbors_is_etcd(settings->as_etcd.directory)) {
        (void)error_set(out_error, "%s holds etcd's data; choose another data-dir",
                        settings->as_etcd.directory);
        return EXIT_DAMAGED;
    }
    if (!is_new) {
        settings->is_join = false;
    } else if (!as_etcd_set_members(settings, settings->as_etcd.initial_cluster, &why)) {
        (void)error_set(out_error, "initial-cluster: %.1000s", why.text);
        return EXIT_CONFIGURATION;
    }
    if (!make_parents(settings, out_error)) {
        return EXIT_UNUSABLE;
    }
    bool is_alone = settings->node_count == 1 && !settings->is_join;
    return as_etcd_check_secret(settings, is_alone, out_error) ? 0 : EXIT_CONFIGURATION;
}
