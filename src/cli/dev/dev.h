/*
 * dev.h - `consens dev` runs a local cluster. dev.c parses the options, dev_files.c keeps the
 * list of members in the configuration file, dev_advice.c words the refusals, and dev_run.c
 * supervises the nodes.
 *
 * Thread: main only.
 */
#ifndef CONSENS_CLI_DEV_DEV_H
#define CONSENS_CLI_DEV_DEV_H

#include "base/error.h"
#include "base/text.h"
#include "cli/dev/dev_nodes.h"

#define DEV_PLAIN TEXT_ALPHANUMERIC "/._-+:@" // a shell needs no quotes for these

enum {
    DEV_PATH_BYTES = 4096,
    DEV_PORT_STEP = 1000, // between the HTTP ports of consecutive nodes
    DEV_DEFAULT_PORT = 3000,
    DEV_NEW_CLUSTER = 0, // for dev_advise()
};

enum dev_fault { DEV_KILL, DEV_PAUSE, DEV_PARTITION, DEV_SLOW_DISK, DEV_FAULTS };

struct dev_options { // NULL: not given
    const char *count;
    const char *data;
    const char *port;
    const char *log_level;
    const char *durability;
    bool has_etcd;
    bool adopts; // cleared after the first start
    const char *every;
    const char *faults[DEV_FAULTS];
};

struct dev {
    struct dev_options given;
    const char *data;
    uint32_t count;     // of the nodes of a new cluster
    bool chooses_ports; // --port 0; stdout is then meant for a program
    bool is_temporary;  // the cluster ends with the parent process, and `data` is deleted
    char config[DEV_PATH_BYTES];               // DATA/consens.cfg
    struct dev_node nodes[SETTINGS_NODES_MAX]; // n1 to n7, members or not
    struct dev_node *victims[DEV_FAULTS];      // NULL: this fault is not injected
    // All faults are off for this long, then on, and so forth; 0: no faults.
    uint64_t phase_ms;
};

/* ---- dev_files.c: each function that fails prints why, unless it has an `out_error` ---- */

uint32_t dev_count_members(const struct dev *dev);
/* Takes the members from the file of an earlier run, if there is one. Returns an exit code. */
int dev_read_members(struct dev *dev, struct error *out_error);
/* Gives the node its name, and the ports that follow from the HTTP port of n1; none for 0. */
void dev_set_ports(const struct dev *dev,
                   uint32_t base,
                   uint32_t index,
                   struct dev_node *node);
/* Checks that the node's ports are free, or with --port 0 reserves free ones. */
bool dev_claim_ports(const struct dev *dev,
                     struct dev_node *node,
                     struct error *out_error);
/* True if the file, which has no escapes, can hold the absolute path of this existing directory. */
bool dev_fits_file(const char *path);
/* Writes the members to the file, and loads their settings from it. Returns an exit code. */
int dev_write_members(struct dev *dev);
/* Writes the pid to DATA/NAME.pid, which is empty while the node is down. Ignores failures. */
void dev_write_pid(const struct dev *dev, const struct dev_node *node);
/* Drops a node that has exited from the members, and moves its data aside to free its name. */
void dev_drop_member(struct dev *dev, struct dev_node *node);

/* ---- dev_advice.c ---- */

/* Checks that the members can run in `data`, and changes no data. Returns an exit code. */
int dev_check_directory(const struct dev *dev, struct error *out_error);
/*
 * Prints `why`, and a command with ports that are free for n1 to n`node_count`. For DEV_NEW_CLUSTER
 * the command also has a new directory.
 */
void dev_advise(const struct dev *dev, const char *why, uint32_t node_count);
/* Appends the words with which the user has started this program, quoted for a shell. */
void dev_add_program(struct error *out);

/* ---- dev_run.c ---- */

/* Starts the nodes and supervises them until they have stopped. Returns the exit code. */
int dev_run(struct dev *dev);

#endif
