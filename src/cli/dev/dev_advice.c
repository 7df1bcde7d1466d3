/*
 * dev_advice.c - tests the directory of `consens dev`, and ends a refusal with a command that
 * works. That command never names an existing directory in place of the user's.
 *
 * `make run` and `make demo` set DEV_MAKE_COMMAND to their own command line, without PORT and DATA.
 */
#define _GNU_SOURCE 1 // NOLINT(bugprone-reserved-identifier): program_invocation_name

#include "base/fs/files.h"
#include "base/log.h"
#include "cli/commands.h"
#include "cli/dev/dev.h"
#include "config/address.h"
#include "config/shell_command.h"
#include "node/start/nearby_data.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum {
    SEGMENT_MIB = 64, // the default of log/segment
    NODE_MIB = 296,   // three segments and the reserve for snapshots (W9)
    BASE_STEP = 100,  // between the bases that are tried
    TRIES = 99,
};

// No other thread exists. NOLINTBEGIN(concurrency-mt-unsafe)

static void explain_error(int error, struct error *out)
{
    error_add(out, "%s",
              error == EWOULDBLOCK  ? "it is in use by a running node"
              : error == EOPNOTSUPP ? "it is on a network file system"
              : error == EINVAL     ? "its file system cannot sync a directory"
                                    : files_strerror(error).text);
}

/* Opens the directory as a node would, and leaves no new one behind. Returns an exit code. */
static int try_directory(const char *path, uint32_t needed_mib, struct error *out)
{
    struct files files;
    bool is_new = access(path, F_OK) != 0;
    int error = -files_open_directory(&files, path, out->text, sizeof out->text);
    error = error != 0 ? error : -files.sync_directory(files.context);
    bool is_small = error == 0 && files.free_bytes(files.context) >> 20 < needed_mib;
    bool is_plain = error != 0 || dev_fits_file(path);
    files_close_directory(&files);
    if (is_new) {
        (void)rmdir(path);
    }
    (void)error_set(out, "the data directory %s cannot be used: ", path);
    if (is_small) {
        error_add(out, "it needs %u MiB of free disk space", needed_mib);
        return CLI_IO_ERROR;
    }
    if (!is_plain) {
        error_add(out,
                  "its path is too long, or has a double quote or control character");
        return CLI_USAGE;
    }
    explain_error(error, out);
    return error == EWOULDBLOCK ? CLI_UNAVAILABLE : error != 0 ? CLI_UNUSABLE : CLI_OK;
}

/* The last node must find one segment after the others have taken all their space. */
static uint32_t mib_for(const struct dev *dev, uint32_t new_count)
{
    const char *mode = dev->given.durability;
    bool is_sparse = mode != nullptr && strcmp(mode, "none") == 0;
    return new_count == 0 ? 0 : is_sparse ? 1 : NODE_MIB * (new_count - 1) + SEGMENT_MIB;
}

int dev_check_directory(const struct dev *dev, struct error *out_error)
{
    uint32_t new_count = 0;
    for (uint32_t i = 0; i < SETTINGS_NODES_MAX; i++) {
        char path[DEV_PATH_BYTES];
        (void)snprintf(path, sizeof path, "%s/n%u", dev->data, i + 1);
        if (dev->nodes[i].origin == DEV_ABSENT) {
            continue;
        }
        int code = access(path, F_OK) == 0 ? try_directory(path, 0, out_error) : CLI_OK;
        if (code != CLI_OK) {
            return code;
        }
        new_count += !nearby_data_is_node(path);
    }
    return try_directory(dev->data, mib_for(dev, new_count), out_error);
}

/* Returns the parent of the new directory, or NULL if none is usable. */
static const char *find_directory(const struct dev *dev, char out[DEV_PATH_BYTES])
{
    const char *parents[] = {".", getenv("HOME"), getenv("TMPDIR"), "/var/tmp", "/tmp"};
    struct error unused;
    for (size_t i = 0; i < sizeof parents / sizeof parents[0]; i++) {
        for (int n = 2; parents[i] != nullptr && parents[i][0] != '\0' && n <= TRIES;
             n++) {
            (void)snprintf(out, DEV_PATH_BYTES, "%s/consens-dev-%d", parents[i], n);
            if (access(out, F_OK) == 0) {
                continue;
            }
            if (try_directory(out, mib_for(dev, dev->count), &unused) == CLI_OK) {
                return parents[i];
            }
            break;
        }
    }
    return nullptr;
}

/* The first base from the present one on that is free for the nodes, or 0. */
static uint32_t find_base(const struct dev *dev, uint32_t node_count)
{
    static struct dev_node node;
    struct error unused;
    for (uint32_t n = 0; n < ADDRESS_PORT_MAX / BASE_STEP; n++) {
        uint32_t base = (dev->nodes[0].port + n * BASE_STEP) % ADDRESS_PORT_MAX;
        bool is_free = base != 0;
        for (uint32_t i = 0; i < node_count && is_free; i++) {
            dev_set_ports(dev, base, i, &node);
            is_free = dev_claim_ports(dev, &node, &unused);
        }
        if (is_free) {
            return base;
        }
    }
    return 0;
}

/* Appends nothing for NULL. */
static void add_value(struct error *out, const char *before, const char *value)
{
    if (value != nullptr) {
        error_add(out, "%s", before);
        shell_command_add_word(out, value, DEV_PLAIN);
    }
}

void dev_add_program(struct error *out)
{
    add_value(out, "", program_invocation_name);
    error_add(out, "%s",
              shell_command_is_etcd(program_invocation_name) ? " consens" : "");
}

/* `temporary` is a new TMPDIR, or NULL. */
static void
add_command(struct error *out, const struct dev_options *given, const char *temporary)
{
    const char *make = getenv("DEV_MAKE_COMMAND");
    if (make != nullptr) {
        error_add(out, "%s", make);
        add_value(out, " PORT=", given->port);
        add_value(out, " DATA=", given->data);
        add_value(out, " TMPDIR=", temporary);
        return;
    }
    add_value(out, "TMPDIR=", temporary);
    error_add(out, "%s", temporary != nullptr ? " " : "");
    dev_add_program(out);
    error_add(out, " dev");
    add_value(out, " ", given->count);
    for (const struct cli_option *row = cli_dev_options; cli_is_row(row); row++) {
        const void *field = (const char *)given + row->offset;
        const char *value =
            row->kind == CLI_VALUE ? *(const char *const *)field : nullptr;
        if (row->name != nullptr &&
            (row->kind == CLI_FLAG ? *(const bool *)field : value != nullptr)) {
            error_add(out, " --%s", row->name);
            add_value(out, " ", value);
        }
    }
}

void dev_advise(const struct dev *dev, const char *why, uint32_t node_count)
{
    char path[DEV_PATH_BYTES];
    char port[16];
    struct dev_options given = dev->given;
    bool is_new = node_count == DEV_NEW_CLUSTER;
    const char *parent = is_new ? find_directory(dev, path) : "";
    uint32_t base =
        dev->chooses_ports ? 0 : find_base(dev, is_new ? dev->count : node_count);
    (void)snprintf(port, sizeof port, "%u", base);
    given.port = dev->chooses_ports || base == dev->nodes[0].port ? given.port : port;
    given.data = is_new && !dev->is_temporary ? path : given.data;
    if (parent == nullptr || (base == 0 && !dev->chooses_ports)) {
        log_message("consens dev: %s. No other %s was found", why,
                    parent == nullptr ? "usable directory" : "range of free ports");
        return;
    }
    struct error command = {};
    add_command(&command, &given, is_new && dev->is_temporary ? parent : nullptr);
    log_message("consens dev: %s. To %s, run:", why,
                is_new ? "start a new cluster in another directory" : "use other ports");
    log_message("  %s", command.text);
}

// NOLINTEND(concurrency-mt-unsafe)
