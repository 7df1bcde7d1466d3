/*
 * loop.h - one gRPC thread: moves bytes between its sockets and their sessions. In one turn a
 * connection is read once and written once.
 *
 * Thread: the loop's own.
 */
#ifndef CONSENS_ETCD_GRPC_LOOP_H
#define CONSENS_ETCD_GRPC_LOOP_H

#include "base/block_cache.h"
#include "etcd/grpc/grpc.h"
#include "etcd/grpc/state.h"
#include "net/http/h2_connection.h"

#include <pthread.h>

enum loop_phase { SERVING, DRAINING, STOPPING };
enum { MARK_COUNT = 4096 };

struct grpc_client {
    struct grpc_session session; // must come first
    TAILQ_ENTRY(grpc_client) siblings;
    struct h2_connection *h2;
    uint32_t events;         // that are polled
    struct cs_buffer unsent; // frames that the socket has not taken
    uint64_t closing_ms;     // since when its output has ended; 0: it has not
};

TAILQ_HEAD(client_list, grpc_client);
STAILQ_HEAD(h2_list, h2_connection);

struct loop {
    struct thread_state thread_state; // must come first
    struct grpc *all;
    pthread_t thread;
    int waker;              // eventfd
    struct h2_list arrived; // under the lock
    atomic_uint h2_count;   // of clients and arrivals
    bool is_woken;
    enum loop_phase phase;
    struct h2_list taken;       // arrivals of this turn
    bool may_withhold;          // some sessions
    struct client_list clients; // oldest first
    struct cs_buffer scratch;   // one read, or one write
    struct block_cache block_cache;
    uint64_t ticked_ms;
    uint32_t turn_count;
    uint64_t starvation; // a cursor
    uint64_t stop_ms;
    uint64_t search_ms; // until then, no idle connection is found
    uint64_t shed_ms;   // of the next search for connections to shed
};

struct grpc {
    struct grpc_setup setup;
    struct node_quotas quotas;
    struct loop loops[LIMIT_THREADS];
    uint32_t started_count;
    atomic_bool is_sent_away[MARK_COUNT]; // by the hash of a client's address (H4)
    _Atomic uint64_t logged_ms;
    pthread_mutex_t lock;
    // Under the lock:
    enum loop_phase wanted_phase;
    uint32_t next_index; // of the loop that is preferred among equal ones
};

/* The first half of a turn: waits for events, reads, and advances the calls. It fills `taken`. */
void loop_receive(struct loop *loop);
/* The second half. */
void loop_send(struct loop *loop);

/* A connection of `taken` goes to one of these three. */
/* Gives it to the next thread. False: this was the last one to ask, or the node stops. */
bool loop_pass_on(struct loop *loop, struct h2_connection *h2);
void loop_adopt(struct loop *loop, struct h2_connection *h2);
void loop_drop(struct loop *loop, struct h2_connection *h2);

void loop_close(struct grpc_client *client);
/* The same after GOAWAY, which leads the client to another node. */
void loop_dismiss(struct grpc_client *client, const char *reason);

#endif
