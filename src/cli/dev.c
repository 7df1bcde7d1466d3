/*
 * dev.c - `consens dev`: parses the options, checks the ports and writes the configuration file.
 */
#define _GNU_SOURCE 1 // NOLINT(bugprone-reserved-identifier): realpath

#include "cli/dev.h"

#include "base/log.h"
#include "cli/commands.h"
#include "cli/options.h"
#include "config/address.h"
#include "config/members.h"
#include "config/value.h"
#include "fs/files.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

enum {
    DEFAULT_NODES = 3,
    DEFAULT_PORT = 3000,
    PORT_STEP = 1000, // between the HTTP ports of consecutive nodes
    EVERY_MIN_MS = 1000,
    EVERY_MAX_MS = 3600000,
    DIRECTORY_MODE = 0700,
};

struct dev_options { // NULL: not given
    const char *port;
    const char *log_level;
    bool adopts;
    bool has_etcd;
    const char *every;
    const char *faults[DEV_FAULTS];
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
    dev->count = arguments->count == 0
                     ? DEFAULT_NODES
                     : read_number(arguments->values[0], SETTINGS_NODES_MAX);
    if (dev->count == 0) {
        log_message("consens dev: \"%s\" is not a number of nodes: use 1 to %d, as "
                    "in \"consens dev 3\"",
                    arguments->values[0], SETTINGS_NODES_MAX);
    }
    return dev->count != 0;
}

static bool read_port(const struct dev_options *options, struct dev *dev)
{
    const char *text = options->port;
    uint32_t max = ADDRESS_PORT_MAX - MEMBERS_CLIENT_STEP - PORT_STEP * (dev->count - 1);
    uint32_t port = text == NULL ? DEFAULT_PORT : read_number(text, max);
    if (port == 0) {
        log_message("consens dev: --port \"%s\" is invalid: expected 1 to %u, "
                    "because %u nodes need ports up to BASE + %u",
                    text, max, dev->count, ADDRESS_PORT_MAX - max);
    }
    for (uint32_t i = 0; i < dev->count; i++) {
        struct dev_node *node = &dev->nodes[i];
        node->number = i + 1;
        node->port = port + i * PORT_STEP;
        if (options->has_etcd) {
            node->etcd_port = port == DEFAULT_PORT
                                  ? MEMBERS_ETCD_PORT + i * MEMBERS_ETCD_STEP
                                  : node->port + 1;
        }
        (void)snprintf(node->name, sizeof node->name, "n%u", node->number);
    }
    return port != 0;
}

static bool read_fault(enum dev_fault fault, const char *text, struct dev *dev)
{
    static const char *const NAMES[DEV_FAULTS] = {"kill", "pause", "partition",
                                                  "slow-disk"};
    if (text == NULL) {
        return true;
    }
    uint32_t number = read_number(text, dev->count);
    if (number == 0) {
        log_message("consens dev: --%s \"%s\" is not a node: use 1 to %u", NAMES[fault],
                    text, dev->count);
        return false;
    }
    if (fault == DEV_PARTITION && dev->count == 1) {
        log_message("consens dev: --partition needs at least two nodes");
        return false;
    }
    dev->victims[fault] = &dev->nodes[number - 1];
    return true;
}

static bool read_faults(const struct dev_options *options, struct dev *dev)
{
    const struct value_rule rule = {VALUE_DURATION, EVERY_MIN_MS, EVERY_MAX_MS, 0};
    const char *every = options->every != NULL ? options->every : "10s";
    struct value period;
    struct error error = {0};
    if (!value_parse(&rule, every, &period, &error)) {
        log_message("consens dev: --every: %s", error.text);
        return false;
    }
    for (int i = 0; i < DEV_FAULTS; i++) {
        if (!read_fault((enum dev_fault)i, options->faults[i], dev)) {
            return false;
        }
        if (dev->victims[i] != NULL) {
            dev->phase_ms = period.number / 2;
        }
    }
    if (options->every != NULL && dev->phase_ms == 0) {
        log_message("consens dev: --every needs one of --kill, --pause, --partition "
                    "or --slow-disk");
        return false;
    }
    return true;
}

/* ---- ports and files ---------------------------------------------------------------- */

static bool check_ports(const struct dev *dev)
{
    static const char *const USES[] = {"HTTP", "between nodes", "msgpack over ZeroMQ",
                                       "etcd's API"};
    for (uint32_t i = 0; i < dev->count; i++) {
        const struct dev_node *node = &dev->nodes[i];
        const uint32_t ports[] = {node->port, node->port + MEMBERS_PEER_STEP,
                                  node->port + MEMBERS_CLIENT_STEP, node->etcd_port};
        for (size_t j = 0; j < sizeof ports / sizeof ports[0] && ports[j] != 0; j++) {
            uint32_t port = ports[j];
            int error = dev_try_port(port);
            if (error != 0) {
                log_message("consens dev: port %u of %s (%s) cannot be used: %s. "
                            "Stop the process that listens there, or choose other "
                            "ports with --port BASE (%s uses BASE, the next node "
                            "BASE + %d)",
                            port, node->name, USES[j],
                            error == EADDRINUSE ? "it is in use"
                                                : files_strerror(error).text,
                            dev->nodes[0].name, PORT_STEP);
                return false;
            }
        }
    }
    return true;
}

/* Returns the number of nodes in an earlier run's configuration file, or 0 without one. */
static uint32_t count_existing_nodes(const struct dev *dev)
{
    static struct settings settings;
    struct settings_source source = {.file = dev->config, .is_any_node = true};
    struct error unused = {0};
    if (access(dev->config, F_OK) != 0 ||
        settings_load(&source, &settings, unused.text, sizeof unused.text) != 0) {
        return 0;
    }
    return settings.node_count;
}

/* True if the file has contents, but its first line does not say that this command wrote it. */
static bool is_foreign(const char *path)
{
    char line[256] = "";
    FILE *file = fopen(path, "re");
    if (file == NULL) {
        return errno != ENOENT;
    }
    bool has_line = fgets(line, sizeof line, file) != NULL;
    (void)fclose(file);
    return has_line && (line[0] != '#' || strstr(line, "`consens dev`") == NULL);
}

/* False: see errno. */
static bool write_config(const struct dev *dev, const char *directory)
{
    FILE *file = fopen(dev->config, "we");
    if (file == NULL) {
        return false;
    }
    (void)fputs("# Overwritten by each start of `consens dev`. To run a single node:\n"
                "#   consens server --config FILE --node n1\n\n"
                "cluster\n    name = \"dev\"\n    node\n",
                file);
    for (uint32_t i = 0; i < dev->count; i++) {
        (void)fprintf(file, "        %s\n            http = \"127.0.0.1:%u\"\n",
                      dev->nodes[i].name, dev->nodes[i].port);
        if (dev->nodes[i].etcd_port != 0) {
            (void)fprintf(file, "            etcd = \"127.0.0.1:%u\"\n",
                          dev->nodes[i].etcd_port);
        }
    }
    (void)fprintf(file, "\nserver\n    data = \"%s\"\n", directory);
    return fclose(file) == 0;
}

static int make_files(struct dev *dev)
{
    if (mkdir(dev->data, DIRECTORY_MODE) != 0 && errno != EEXIST) {
        log_message("consens dev: the data directory %s cannot be created: %s", dev->data,
                    files_strerror(errno).text);
        return CLI_UNUSABLE;
    }
    char *directory = realpath(dev->data, NULL);
    int written = snprintf(dev->config, sizeof dev->config, "%s/consens.cfg", dev->data);
    if (directory == NULL || (size_t)written >= sizeof dev->config) {
        log_message("consens dev: the data directory %s cannot be used: %s", dev->data,
                    files_strerror(directory == NULL ? errno : ENAMETOOLONG).text);
        free(directory);
        return CLI_UNUSABLE;
    }
    uint32_t existing = count_existing_nodes(dev);
    int code = CLI_OK;
    if (is_foreign(dev->config)) {
        log_message("consens dev: %s was not written by this command, which would "
                    "overwrite it; choose another directory with --data, or start its "
                    "nodes with \"consens server --config\"",
                    dev->config);
        code = CLI_USAGE;
    } else if (existing != 0 && existing != dev->count) {
        log_message("consens dev: %s holds a cluster of %u, which cannot be resized; "
                    "run \"consens dev %u\", remove the directory, or choose another "
                    "one with --data",
                    dev->data, existing, existing);
        code = CLI_USAGE;
    } else if (!write_config(dev, directory)) {
        log_message("consens dev: %s cannot be written: %s", dev->config,
                    files_strerror(errno).text);
        code = CLI_UNUSABLE;
    }
    free(directory);
    return code;
}

static int load_settings(const struct dev_options *options, struct dev *dev)
{
    struct error error = {0};
    for (uint32_t i = 0; i < dev->count; i++) {
        struct dev_node *node = &dev->nodes[i];
        struct settings_source source = {.file = dev->config,
                                         .node = node->name,
                                         .log_level = options->log_level,
                                         .is_adopt = options->adopts};
        if (settings_load(&source, &node->settings, error.text, sizeof error.text) != 0) {
            log_message("%s", error.text);
            return CLI_USAGE;
        }
    }
    return CLI_OK;
}

int cli_run_dev(int argc, char **argv)
{
    static struct dev dev; // the settings of seven nodes are too large for the stack
    struct dev_options given = {0};
    dev = (struct dev){.data = "./consens-dev"};
    const struct cli_option options[] = {
        {"data", .value = &dev.data},
        {"port", .value = &given.port},
        {"etcd", .flag = &given.has_etcd},
        {"log-level", .value = &given.log_level},
        {"every", .value = &given.every},
        {"kill", .value = &given.faults[DEV_KILL]},
        {"pause", .value = &given.faults[DEV_PAUSE]},
        {"partition", .value = &given.faults[DEV_PARTITION]},
        {"slow-disk", .value = &given.faults[DEV_SLOW_DISK]},
        {"adopt", .flag = &given.adopts},
        {0},
    };
    struct cli_arguments arguments = {0};
    int code = cli_parse(argc, argv, options, NULL, &arguments);
    if (code != CLI_CONTINUE) {
        return code;
    }
    if (!read_count(&arguments, &dev) || !read_port(&given, &dev) ||
        !read_faults(&given, &dev)) {
        return CLI_USAGE;
    }
    code = check_ports(&dev) ? make_files(&dev) : CLI_UNAVAILABLE;
    code = code == CLI_OK ? load_settings(&given, &dev) : code;
    return code == CLI_OK ? dev_run(&dev) : code;
}
