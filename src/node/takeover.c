#include "node/takeover.h"

#include "config/as_etcd_members.h"
#include "node/neighbors.h"

enum { EXIT_CONFIGURATION = 2, EXIT_DAMAGED = 65 };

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
    bool is_alone = settings->node_count == 1 && !settings->is_join;
    return as_etcd_check_secret(settings, is_alone, out_error) ? 0 : EXIT_CONFIGURATION;
}
