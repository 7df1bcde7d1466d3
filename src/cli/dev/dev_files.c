/*
 * dev_files.c - the ports, the directory and the configuration file of `consens dev`.
 *
 * The file lists the present members. A comment marks each one that was added later, because it
 * needs --join again if its first start was interrupted.
 */
#define _GNU_SOURCE 1 // NOLINT(bugprone-reserved-identifier): realpath

#include "base/fs/files.h"
#include "base/log.h"
#include "cli/commands.h"
#include "cli/dev/dev.h"
#include "config/address.h"
#include "config/machine.h"
#include "config/members.h"
#include "config/zpl.h"

#include <ctype.h>
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

enum {
    DIRECTORY_MODE = 0700,
    LINE_BYTES = 256,
    DATA_PERCENT = 60, // the default of limits/memory, which the nodes share
};

static const char *const REMARKS[] = {[DEV_FOUNDER] = "",
                                      [DEV_ADDED] = " # added",
                                      [DEV_ADDED_REPLICA] = " # added as a replica"};

uint32_t dev_count_members(const struct dev *dev)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < SETTINGS_NODES_MAX; i++) {
        count += dev->nodes[i].origin != DEV_ABSENT;
    }
    return count;
}

void dev_set_ports(const struct dev *dev,
                   uint32_t base,
                   uint32_t index,
                   struct dev_node *node)
{
    node->number = index + 1;
    (void)snprintf(node->name, sizeof node->name, "n%u", node->number);
    if (base == 0) {
        return;
    }
    node->port = base + index * DEV_PORT_STEP;
    node->peer_port = node->port + MEMBERS_PEER_STEP;
    node->client_port = node->port + MEMBERS_CLIENT_STEP;
    if (dev->given.has_etcd) {
        node->etcd_port = base == DEV_DEFAULT_PORT
                              ? MEMBERS_ETCD_PORT + index * MEMBERS_ETCD_STEP
                              : node->port + 1;
    }
}

bool dev_claim_ports(const struct dev *dev,
                     struct dev_node *node,
                     struct error *out_error)
{
    static const char *const USES[] = {"HTTP", "between nodes", "msgpack over ZeroMQ",
                                       "etcd's API"};
    uint32_t *ports[] = {&node->port, &node->peer_port, &node->client_port,
                         &node->etcd_port};
    size_t count = sizeof ports / sizeof ports[0] - (dev->given.has_etcd ? 0 : 1);
    for (size_t i = 0; i < count; i++) {
        int error = *ports[i] > ADDRESS_PORT_MAX ? ERANGE : dev_try_port(*ports[i]);
        if (*ports[i] == 0) {
            *ports[i] = machine_reserve_port();
            error = *ports[i] == 0 ? errno : 0;
        }
        if (error != 0) {
            return error_set(out_error, "port %u of %s (%s) cannot be used: %s",
                             *ports[i], node->name, USES[i],
                             error == EADDRINUSE ? "it is in use"
                                                 : files_strerror(error).text);
        }
    }
    return true;
}

/* ---- reading ------------------------------------------------------------------------ */

static void format_line(uint32_t index, int origin, char out[LINE_BYTES])
{
    (void)snprintf(out, LINE_BYTES, "        n%u%s\n", index + 1, REMARKS[origin]);
}

static void take_line(struct dev *dev, const char *line)
{
    char expected[LINE_BYTES];
    for (uint32_t i = 0; i < SETTINGS_NODES_MAX; i++) {
        for (int origin = DEV_FOUNDER; origin <= DEV_ADDED_REPLICA; origin++) {
            format_line(i, origin, expected);
            if (strcmp(line, expected) == 0) {
                dev->nodes[i].origin = (enum dev_origin)origin;
            }
        }
    }
}

/* Refuses a file with contents whose first line does not say that this command wrote it. */
static bool read_config(struct dev *dev, struct error *out_error)
{
    char line[LINE_BYTES] = "";
    FILE *file = fopen(dev->config, "re");
    if (file == nullptr) {
        return errno == ENOENT || errno == ENOTDIR ||
               error_set(out_error, "%s cannot be read: %s", dev->config,
                         files_strerror(errno).text);
    }
    bool is_ours = fgets(line, sizeof line, file) == nullptr ||
                   (line[0] == '#' && strstr(line, "`consens dev`") != nullptr);
    while (is_ours && feof(file) == 0 && ferror(file) == 0 &&
           fgets(line, sizeof line, file) != nullptr) {
        take_line(dev, line);
    }
    (void)fclose(file);
    return is_ours ||
           error_set(out_error,
                     "%s was not written by this command, which would "
                     "overwrite it; \"consens server --config\" starts its nodes",
                     dev->config);
}

int dev_read_members(struct dev *dev, struct error *out_error)
{
    int written = snprintf(dev->config, sizeof dev->config, "%s/consens.cfg", dev->data);
    if ((size_t)written >= sizeof dev->config) {
        (void)error_set(out_error, "the path of the data directory is too long");
        return CLI_UNUSABLE;
    }
    return read_config(dev, out_error) ? CLI_OK : CLI_USAGE;
}

/* ---- writing ------------------------------------------------------------------------ */

bool dev_fits_file(const char *path)
{
    char whole[PATH_MAX] = "";
    bool fits = realpath(path, whole) != nullptr &&
                strlen(whole) + strlen("    data = ''") <= ZPL_LINE_BYTES_MAX;
    for (const char *at = whole; *at != '\0'; at++) {
        fits = fits && *at != '"' && iscntrl((unsigned char)*at) == 0;
    }
    return fits;
}

/* Replaces the file atomically, as commands read it meanwhile. False: see errno. */
static bool write_config(const struct dev *dev, const char *directory)
{
    char path[DEV_PATH_BYTES + 8];
    (void)snprintf(path, sizeof path, "%s.new", dev->config);
    FILE *file = fopen(path, "we");
    if (file == nullptr) {
        return false;
    }
    (void)fputs("# Overwritten by each start of `consens dev`. To run a single node:\n"
                "#   consens server --config FILE --node n1\n\n"
                "cluster\n    name = \"dev\"\n    node\n",
                file);
    for (uint32_t i = 0; i < SETTINGS_NODES_MAX; i++) {
        const struct dev_node *node = &dev->nodes[i];
        char line[LINE_BYTES];
        if (node->origin == DEV_ABSENT) {
            continue;
        }
        format_line(i, (int)node->origin, line);
        (void)fprintf(file,
                      "%s            http = \"127.0.0.1:%u\"\n"
                      "            peer = \"tcp://127.0.0.1:%u\"\n"
                      "            client = \"tcp://127.0.0.1:%u\"\n",
                      line, node->port, node->peer_port, node->client_port);
        if (node->etcd_port != 0) {
            (void)fprintf(file, "            etcd = \"127.0.0.1:%u\"\n", node->etcd_port);
        }
    }
    (void)fprintf(file, "\nserver\n    data = \"%s\"\n", directory);
    uint32_t count = dev_count_members(dev);
    if (count > 1) {
        (void)fprintf(file, "    limits\n        memory = \"%u%%\"\n",
                      DATA_PERCENT / count);
    }
    return fclose(file) == 0 && rename(path, dev->config) == 0;
}

/* The member at which a node joins: a running one if possible. NULL: there is no other. */
static const struct dev_node *choose_contact(const struct dev *dev,
                                             const struct dev_node *node)
{
    const struct dev_node *best = nullptr;
    for (uint32_t i = 0; i < SETTINGS_NODES_MAX; i++) {
        const struct dev_node *other = &dev->nodes[i];
        if (other != node && other->origin != DEV_ABSENT &&
            (best == nullptr || (best->pid == 0 && other->pid > 0))) {
            best = other;
        }
    }
    return best;
}

static bool load_settings(const struct dev *dev, struct dev_node *node)
{
    char url[32];
    struct error error = {};
    struct settings_source source = {.file = dev->config,
                                     .node = node->name,
                                     .log_level = dev->given.log_level,
                                     .durability = dev->given.durability,
                                     .is_adopt = dev->given.adopts};
    const struct dev_node *contact = choose_contact(dev, node);
    if (node->origin != DEV_FOUNDER && contact != nullptr) {
        (void)snprintf(url, sizeof url, "http://127.0.0.1:%u", contact->port);
        source.join = url;
        source.is_replica = node->origin == DEV_ADDED_REPLICA;
    }
    if (settings_load(&source, &node->settings, error.text, sizeof error.text) != 0) {
        log_message("%s", error.text);
        return false;
    }
    node->settings.has_random_ports = dev->chooses_ports;
    return true;
}

void dev_write_pid(const struct dev *dev, const struct dev_node *node)
{
    char path[DEV_PATH_BYTES];
    (void)snprintf(path, sizeof path, "%s/%s.pid", dev->data, node->name);
    FILE *file = fopen(path, "we");
    if (file != nullptr) {
        if (node->pid > 0) {
            (void)fprintf(file, "%ld\n", (long)node->pid);
        }
        (void)fclose(file);
    }
}

int dev_write_members(struct dev *dev)
{
    if (mkdir(dev->data, DIRECTORY_MODE) != 0 && errno != EEXIST) {
        log_message("consens dev: the data directory %s cannot be created: %s", dev->data,
                    files_strerror(errno).text);
        return CLI_UNUSABLE;
    }
    char directory[PATH_MAX];
    if (realpath(dev->data, directory) == nullptr || !write_config(dev, directory)) {
        log_message("consens dev: %s cannot be written: %s", dev->config,
                    files_strerror(errno).text);
        return CLI_UNUSABLE;
    }
    bool are_loaded = true;
    for (uint32_t i = 0; i < SETTINGS_NODES_MAX && are_loaded; i++) {
        are_loaded =
            dev->nodes[i].origin == DEV_ABSENT || load_settings(dev, &dev->nodes[i]);
    }
    dev->given.adopts = false;
    return are_loaded ? CLI_OK : CLI_USAGE;
}

void dev_drop_member(struct dev *dev, struct dev_node *node)
{
    char aside[sizeof node->settings.data_directory + 16];
    const char *directory = node->settings.data_directory;
    node->origin = DEV_ABSENT;
    (void)dev_write_members(dev); // first, or the next start could find the node empty
    (void)snprintf(aside, sizeof aside, "%s.removed-XXXXXX", directory);
    if (mkdtemp(aside) == nullptr || rename(directory, aside) != 0) {
        log_message("consens dev: %s cannot be moved aside: %s; delete it before you add "
                    "a node",
                    directory, files_strerror(errno).text);
    }
}
