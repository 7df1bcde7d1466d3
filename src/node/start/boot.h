/*
 * boot.h - the startup steps of a node, from its data directory to open sockets, and the struct
 * engine that they fill in.
 *
 * Thread: main for boot_open_directory(); the engine thread for the rest.
 */
#ifndef CONSENS_NODE_START_BOOT_H
#define CONSENS_NODE_START_BOOT_H

#include "base/error.h"
#include "base/poll_set.h"
#include "config/settings.h"
#include "engine/service/service.h"
#include "engine/snapshot/thread.h"
#include "engine/wal/thread.h"
#include "front/zmq/router.h"
#include "net/handshake/zap.h"
#include "net/peers/peers.h"
#include "node/run/engine.h"
#include "node/run/members_writer.h"
#include "node/run/operator_log.h"
#include "node/run/own_urls.h"
#include "node/run/peer_discovery.h"
#include "node/run/realm.h"
#include "node/run/security.h"
#include "node/run/step_trace.h"
#include "node/run/warning_log.h"
#include "node/start/audit_file.h"
#include "node/start/etcd_join.h"
#include "node/start/membership.h"
#include "node/start/start_warnings.h"
#include "node/start/starting.h"
#include "node/start/times_file.h"

#include <stdatomic.h>

enum engine_router {       // router numbers (front/zmq/router.h)
    ENGINE_ROUTER_HTTP,    // this process's HTTP workers, over inproc
    ENGINE_ROUTER_CLIENTS, // ZeroMQ clients, over TCP
    ENGINE_ROUTER_SECURE,  // the same on the address `client-secure`
};

struct engine_input { // the polled sockets, by their indexes in the set
    struct poll_set set;
    uint32_t log;
    uint32_t snapshot_thread;
    uint32_t routers[ROUTERS_MAX];
    uint32_t router_monitors[ROUTERS_MAX]; // of those on TCP
    uint32_t zap;
    uint32_t passwords;
    uint32_t frames; // messages from peers
    uint32_t dialed; // lost connections to peers, and replies
};

struct engine {
    const struct settings *settings;
    struct own_urls urls;      // borrowed by the service
    struct error port_warning; // borrowed by the service
    struct membership membership;
    struct etcd_join etcd_join;
    struct peer_discovery discovery;
    struct start_warnings start_warnings;
    struct starting *starting; // owned by the server
    struct members_writer members_writer;
    struct times_file times_file;
    struct audit_file audit_file;
    struct files files;
    bool has_files;
    struct wal_settings wal_settings;
    struct wal *wal; // NULL once the log thread owns it
    struct wal_thread *wal_thread;
    struct snapshot_thread *snapshot_thread;
    struct wal_recovery recovery;
    struct progress *progress; // of the log replay; owned by the server
    struct traffic traffic;    // of all routers, for /-/metrics
    struct replica *replica;
    struct service *service;
    struct step_trace *step_trace;       // NULL unless CONSENS_TRACE is set
    struct zap *zap;                     // NULL without a secret
    struct peers *peers;                 // NULL until boot_connect()
    struct router *routers[ROUTERS_MAX]; // by enum engine_router; NULL if unused
    struct engine_input input;           // filled in by engine_run()
    int wake_fd;                         // eventfd, written by engine_ask_stop()
    atomic_bool is_stop_requested;
    struct operator_log operator_log;
    struct warning_log warning_log;
    struct security security;
    struct passwords *passwords;
    struct realm realm;
    int exit_code; // 0 while the loop runs
};

/* In callbacks.c: pass the I/O of replica and service to the threads, peers and routers. */
struct replica_callbacks callbacks_of_replica(struct engine *engine);
struct service_callbacks callbacks_of_service(struct engine *engine);

/* The steps, in order. A step that fails sets out_error. */

/* Creates and locks the data directory. Fails if it records an earlier halt. */
enum engine_exit boot_open_directory(struct engine *engine, struct error *out_error);
/* Recovers the log, and finds this node's member index. */
enum engine_exit boot_open_log(struct engine *engine, struct error *out_error);
/* Creates the replica and the service, loads the snapshot and replays the log. */
enum engine_exit
boot_replay(struct engine *engine, const char *version, struct error *out_error);
/* Opens the peer and client sockets, and starts the log and snapshot threads. */
enum engine_exit
boot_connect(struct engine *engine, void *zmq_context, struct error *out_error);

#endif
