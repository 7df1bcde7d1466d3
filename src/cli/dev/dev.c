/*
 * dev.c - `consens dev`: parses the options, and chooses the nodes and their ports.
 */
#include "cli/dev/dev.h"

#include "base/fs/files.h"
#include "base/log.h"
#include "base/plural.h"
#include "cli/commands.h"
#include "cli/deliver/disk_tree.h"
#include "cli/options.h"
#include "config/address.h"
#include "config/environment.h"
#include "config/members.h"
#include "config/value.h"
#include "node/resources.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    DEFAULT_NODES = 3,
    EVERY_MIN_MS = 1000,
    EVERY_DEFAULT_MS = 10000,
    EVERY_MAX_MS = 3600000,
};

/* ---- options ------------------------------------------------------------------------ */

/* Returns a number from 1 to `max`, or 0 if the text is invalid. */
static uint32_t read_number(const char *text, uint32_t max)
{
    const struct value_rule rule = {VALUE_COUNT, 1, max, 0};
    struct value value;
    struct error unused;
    return value_parse(&rule, text, &value, &unused) ? (uint32_t)value.number : 0;
}

static bool read_count(const struct cli_arguments *arguments, struct dev *dev)
{
    if (!cli_allow_arguments("dev", arguments, 1, "see \"consens help dev\"")) {
        return false;
    }
    const char *text = arguments->count > 0 ? arguments->values[0] : nullptr;
    dev->given.count = text;
    dev->count = text == nullptr ? DEFAULT_NODES : read_number(text, SETTINGS_NODES_MAX);
    if (dev->count == 0) {
        log_message("consens dev: \"%s\" is not a number of nodes: use 1 to %d, as "
                    "in \"consens dev 3\"",
                    text, SETTINGS_NODES_MAX);
    }
    return dev->count != 0;
}

/* The number of the last member. */
static uint32_t find_last(const struct dev *dev)
{
    uint32_t number = SETTINGS_NODES_MAX;
    while (number > 1 && dev->nodes[number - 1].origin == DEV_ABSENT) {
        number--;
    }
    return number;
}

static bool read_port(const char *text, struct dev *dev)
{
    uint32_t max =
        ADDRESS_PORT_MAX - MEMBERS_CLIENT_STEP - DEV_PORT_STEP * (find_last(dev) - 1);
    uint32_t port = text == nullptr ? DEV_DEFAULT_PORT : read_number(text, max);
    if (port == 0 && !dev->chooses_ports) {
        log_message("consens dev: --port \"%s\" is invalid: expected 1 to %u, "
                    "because a cluster of %s needs ports up to BASE + %u; "
                    "--port 0 chooses free ports",
                    text, max, plural_of(find_last(dev), "node").text,
                    ADDRESS_PORT_MAX - max);
    }
    for (uint32_t i = 0; i < SETTINGS_NODES_MAX; i++) {
        dev_set_ports(dev, port, i, &dev->nodes[i]);
    }
    return port != 0 || dev->chooses_ports;
}

static bool read_fault(enum dev_fault fault, const char *text, struct dev *dev)
{
    static const char *const NAMES[DEV_FAULTS] = {"kill", "pause", "partition",
                                                  "slow-disk"};
    if (text == nullptr) {
        return true;
    }
    uint32_t number = read_number(text, find_last(dev));
    if (number == 0) {
        log_message("consens dev: --%s \"%s\" is not a node: use 1 to %u", NAMES[fault],
                    text, find_last(dev));
        return false;
    }
    if (dev->nodes[number - 1].origin == DEV_ABSENT) {
        log_message("consens dev: --%s: n%u has been removed", NAMES[fault], number);
        return false;
    }
    if (fault == DEV_PARTITION && dev_count_members(dev) == 1) {
        log_message("consens dev: --partition needs at least two nodes");
        return false;
    }
    dev->victims[fault] = &dev->nodes[number - 1];
    return true;
}

static bool read_faults(struct dev *dev)
{
    const struct value_rule rule = {VALUE_DURATION, EVERY_MIN_MS, EVERY_MAX_MS, 0};
    uint64_t period_ms = EVERY_DEFAULT_MS;
    if (!cli_read_number("dev", "every", dev->given.every, rule, &period_ms)) {
        return false;
    }
    for (int i = 0; i < DEV_FAULTS; i++) {
        if (!read_fault((enum dev_fault)i, dev->given.faults[i], dev)) {
            return false;
        }
        if (dev->victims[i] != nullptr) {
            dev->phase_ms = period_ms / 2;
        }
    }
    if (dev->given.every != nullptr && dev->phase_ms == 0) {
        log_message("consens dev: --every needs one of --kill, --pause, --partition "
                    "or --slow-disk");
        return false;
    }
    return true;
}

/* ---- the command -------------------------------------------------------------------- */

/* A busy port and an unusable directory give one message, whose command avoids both. */
static int claim(struct dev *dev)
{
    struct error of_ports;
    struct error of_data;
    bool are_free = true;
    for (uint32_t i = 0; i < SETTINGS_NODES_MAX && are_free; i++) {
        struct dev_node *node = &dev->nodes[i];
        are_free = node->origin == DEV_ABSENT || dev_claim_ports(dev, node, &of_ports);
    }
    int code = dev_check_directory(dev, &of_data);
    if (code != CLI_OK) {
        dev_advise(dev, of_data.text, DEV_NEW_CLUSTER);
    } else if (!are_free) {
        dev_advise(dev, of_ports.text, find_last(dev));
    }
    // With --port 0, a directory in use is the only sign of a second start.
    code = code == CLI_UNAVAILABLE && !dev->chooses_ports ? CLI_UNUSABLE : code;
    return are_free ? code : CLI_UNAVAILABLE;
}

static int prepare(struct dev *dev)
{
    struct error why;
    int code = dev_read_members(dev, &why);
    uint32_t existing = dev_count_members(dev);
    for (uint32_t i = 0; existing == 0 && i < dev->count; i++) {
        dev->nodes[i].origin = DEV_FOUNDER;
    }
    if (existing != 0 && existing != dev->count && dev->given.count != nullptr) {
        (void)error_set(
            &why,
            "%s holds a cluster of %u, not %u; to resize it, run \"consens dev %u\" "
            "with the same options, and type add or rm there",
            dev->data, existing, dev->count, existing);
        code = CLI_USAGE;
    }
    if (!read_port(dev->given.port, dev)) {
        return CLI_USAGE;
    }
    if (code != CLI_OK) {
        dev_advise(dev, why.text, DEV_NEW_CLUSTER);
        return code;
    }
    code = read_faults(dev) ? claim(dev) : CLI_USAGE;
    if (code == CLI_OK && !resources_allow_node(&why)) {
        log_message("consens dev: %s. To raise it in this shell, run:\n"
                    "  sudo prlimit --pid $$ --nofile=4096",
                    why.text);
        return CLI_OS_ERROR;
    }
    return code == CLI_OK ? dev_write_members(dev) : code;
}

static bool make_temporary(struct dev *dev)
{
    static char path[DEV_PATH_BYTES];
    char variable[ENVIRONMENT_TEXT_BYTES];
    const char *parent = environment_read("TMPDIR", variable);
    (void)snprintf(path, sizeof path, "%.4000s/consens-dev-XXXXXX",
                   parent != nullptr ? parent : "/tmp");
    dev->data = mkdtemp(path);
    if (dev->data == nullptr) {
        struct error why = {};
        (void)error_set(&why, "%s cannot be created: %s", path,
                        files_strerror(errno).text);
        dev_advise(dev, why.text, DEV_NEW_CLUSTER);
    }
    return dev->data != nullptr;
}

#define FIELD(name) CLI_FIELD(struct dev_options, name)
const struct cli_option cli_dev_options[] = {
    {"data", "DIR", FIELD(data), "data directory. Default: ./consens-dev"},
    {"port", "BASE", FIELD(port),
     "HTTP port of n1; each further node adds 1000. A node's\n"
     "peer port is 10000 higher, its client port 20000.\n"
     "0 chooses free ports, and prints them as a line of JSON"},
    {"etcd", nullptr, FIELD(has_etcd),
     "also serve etcd's v3 API: n1 on port 2379, n2 on 2479, and\n"
     "so on. With another BASE, on each node's HTTP port + 1"},
    {"durability", "MODE", FIELD(durability), "sync (default), interval:TIME or none"},
    {"log-level", "LEVEL", FIELD(log_level),
     "error, warn, info or debug. Default: info, but a terminal\n"
     "gets only errors and unexpected warnings"},
    {"adopt", nullptr, FIELD(adopts), "accept data that was copied from elsewhere"},
    {.help =
         "\n"
         "Each fault affects one node (1 to N) during the second half of every period.\n"
         "The other nodes keep serving as long as they form a quorum.\n"},
    {"kill", "NODE", FIELD(faults[DEV_KILL]), "kill -9 the node, then restart it"},
    {"pause", "NODE", FIELD(faults[DEV_PAUSE]), "pause the process (SIGSTOP, SIGCONT)"},
    {"partition", "NODE", FIELD(faults[DEV_PARTITION]),
     "isolate the node from its peers, but not from clients"},
    {"slow-disk", "NODE", FIELD(faults[DEV_SLOW_DISK]),
     "delay each sync of its log by 200 ms"},
    {"every", "TIME", FIELD(every), "the period, 1s to 1h. Default: 10s"},
    {},
};

int cli_run_dev(int argc, char **argv)
{
    static struct dev dev; // the settings of seven nodes are too large for the stack
    dev = (struct dev){};
    struct cli_arguments arguments = {};
    int code = cli_parse(argc, argv, cli_dev_options, &dev.given, nullptr, &arguments);
    if (code != CLI_CONTINUE) {
        return code;
    }
    if (!read_count(&arguments, &dev)) {
        return CLI_USAGE;
    }
    dev.data = dev.given.data != nullptr ? dev.given.data : "./consens-dev";
    dev.chooses_ports = dev.given.port != nullptr && strcmp(dev.given.port, "0") == 0;
    dev.is_temporary = dev.chooses_ports && dev.given.data == nullptr;
    if (dev.is_temporary && !make_temporary(&dev)) {
        return CLI_UNUSABLE;
    }
    code = prepare(&dev);
    code = code == CLI_OK ? dev_run(&dev) : code;
    if (dev.is_temporary) {
        disk_tree_discard(AT_FDCWD, dev.data);
    }
    return code;
}
