/*
 * dev_nodes.h - the child processes of `consens dev` and their output. They are forked without
 * exec, so that parent and child can share the memory of the fault switches.
 *
 * PR_SET_PDEATHSIG kills a child when its parent dies. Each child has its own process group, so
 * Ctrl-C reaches only the parent, which then stops all nodes.
 *
 * Thread: main only; the parent has no other thread.
 */
#ifndef CONSENS_CLI_DEV_DEV_NODES_H
#define CONSENS_CLI_DEV_DEV_NODES_H

#include "base/bytes.h"
#include "base/fault_switch.h"
#include "config/settings.h"

#include <signal.h>
#include <sys/types.h>

enum {
    DEV_NODE_NAME_BYTES = 16,
    DEV_EXIT_REMOVED = 100, // of a child, instead of 0: its node is no member any more
};

enum dev_origin { DEV_ABSENT, DEV_FOUNDER, DEV_ADDED, DEV_ADDED_REPLICA };

struct dev_node {
    enum dev_origin origin;
    bool is_joining; // it was added in this run, and has not been ready yet
    bool is_brief;   // the routine lines of its log are not printed
    char name[DEV_NODE_NAME_BYTES]; // n1
    uint32_t number;                // 1
    uint32_t port;                  // of HTTP
    uint32_t peer_port;
    uint32_t client_port;
    uint32_t etcd_port;          // 0: off
    struct settings settings;    // in the child, settings.faults equals `faults`
    struct fault_switch *faults; // shared with the child
    pid_t pid;                   // 0: not running
    int output;                  // pipe from its stdout and stderr; -1: closed
    struct cs_buffer line;       // output after the last newline
};

/* Returns 0 if the loopback port is free for IPv4 and IPv6, or the errno of binding it. */
int dev_try_port(uint32_t port);

/* Maps the shared fault switches. False: out of memory. */
bool dev_node_init(struct dev_node *node);
void dev_node_fini(struct dev_node *node);

/* `mask` is the child's signal mask. False: see errno. */
bool dev_node_start(struct dev_node *node, const sigset_t *mask);
/* Runs `consens member WORD [NAME]` against the nodes of the file. Returns its pid, or -1. */
pid_t dev_start_member_command(char *config, char *word, char *name);
/* Does nothing if the node is not running. */
void dev_node_signal(const struct dev_node *node, int number);
/* True: the process has exited, and *out_status is its waitpid(2) status. */
bool dev_node_reap(struct dev_node *node, int *out_status);

/* Copies the node's complete output lines to stderr, prefixed with its name. */
void dev_node_print(struct dev_node *node);

/* True if GET /-/ready returns 200. Each step times out after half a second. */
bool dev_node_is_ready(const struct dev_node *node);

#endif
