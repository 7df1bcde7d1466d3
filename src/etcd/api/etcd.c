/* etcd.c - the state that all calls of the port share. */
#include "base/alloc.h"
#include "base/clock.h"
#include "etcd/api/call.h"
#include "etcd/api/handlers.h"
#include "etcd/file/export_thread.h"
#include "protocol/wire/cluster.h"

#include <stdlib.h>

struct etcd *etcd_new(void *zmq_context,
                      const struct settings *settings,
                      const struct progress *progress)
{
    struct etcd *etcd = alloc_bytes(sizeof *etcd);
    *etcd = (struct etcd){
        .zmq_context = zmq_context,
        .settings = settings,
        .progress = progress,
        .security = settings_security(settings),
        .counters = counters_new(ETCD_METHODS, ETCD_METHOD_COUNT),
        .started_s = clock_wall_s(),
        .member_id =
            cluster_member_id(view_of_text(settings->nodes[settings->node_index].name)),
    };
    return etcd;
}

/* Export threads are detached and may outlive their calls, so this waits for them. */
void etcd_destroy(struct etcd **etcd)
{
    export_thread_await_all();
    if (*etcd != nullptr) {
        free((*etcd)->counters);
    }
    free(*etcd);
    *etcd = nullptr;
}
