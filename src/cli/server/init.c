/*
 * init.c - `consens init` writes the files of a secure cluster; `consens ca` prints its CA file.
 */
#include "base/fs/files.h"
#include "base/hex.h"
#include "base/log.h"
#include "base/text.h"
#include "cli/commands.h"
#include "cli/console.h"
#include "cli/options.h"
#include "cli/remote/hints.h"
#include "cli/remote/url.h"
#include "config/address.h"
#include "config/members.h"
#include "config/schema.h"
#include "net/crypto/authority.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#define CONFIG_FILE "consens.cfg"

enum { FILES = 3, LINE_BYTES = 1024 };

struct new_file {
    const char *name;
    mode_t mode;
    struct cs_buffer text;
};

struct plan {
    const char *data;   // server/data; NULL: the default
    const char *secret; // these three are for cli_init_secret()
    const char *ca;
    const char *first_data;
    bool has_etcd;
    size_t count;
    struct address addresses[SETTINGS_NODES_MAX]; // of HTTP
};

// Accepts a URL as well, and an IPv6 address without brackets.
static bool
parse_host(const char *argument, struct address *out_address, struct error *out_error)
{
    const char *scheme_end = strstr(argument, "://");
    bool is_url =
        scheme_end != nullptr && text_starts_any_case(view_of_text(argument), "http");
    const char *start = is_url ? scheme_end + 3 : argument;
    size_t all_bytes = strlen(start);
    int bytes = (int)(all_bytes - (all_bytes > 0 && start[all_bytes - 1] == '/'));
    bool is_bare_ipv6 = start[0] != '[' && strchr(start, ':') != strrchr(start, ':');
    char text[LINE_BYTES] = "";
    (void)snprintf(text, sizeof text, is_bare_ipv6 ? "[%.*s]" : "%.*s", bytes, start);
    if (!address_read_host(text, MEMBERS_PORT_PRESET, out_address, out_error)) {
        return false;
    }
    if (address_is_any(out_address)) {
        return error_set(out_error, "name the machine as the other nodes and clients do");
    }
    return out_address->port <= ADDRESS_PORT_MAX - MEMBERS_CLIENT_STEP ||
           error_set(out_error,
                     "the highest port is %d, because the client port is %d higher",
                     ADDRESS_PORT_MAX - MEMBERS_CLIENT_STEP, MEMBERS_CLIENT_STEP);
}

static uint32_t etcd_port_of(const struct plan *plan, size_t index)
{
    uint32_t port = MEMBERS_ETCD_PORT;
    for (size_t i = 0; i < index; i++) {
        port += url_is_same_host(&plan->addresses[i], &plan->addresses[index])
                    ? MEMBERS_ETCD_STEP
                    : 0;
    }
    return port;
}

static bool do_ports_collide(const struct address *left, const struct address *right)
{
    uint32_t distance =
        left->port > right->port ? left->port - right->port : right->port - left->port;
    return url_is_same_host(left, right) &&
           (distance == 0 || distance == MEMBERS_PEER_STEP ||
            distance == MEMBERS_CLIENT_STEP);
}

static bool add_host(const char *argument, struct plan *plan, struct error *out_error)
{
    struct address *address = &plan->addresses[plan->count];
    if (!parse_host(argument, address, out_error)) {
        return false;
    }
    for (size_t i = 0; i < plan->count; i++) {
        if (do_ports_collide(&plan->addresses[i], address)) {
            return error_set(out_error,
                             "n%zu uses these ports on the same machine; give each node "
                             "its own, such as 3000, 4000 and 5000",
                             i + 1);
        }
        if (address_is_loopback(&plan->addresses[i]) != address_is_loopback(address)) {
            return error_set(out_error, "other machines cannot reach a loopback address; "
                                        "use it for all nodes or for none");
        }
    }
    plan->count++;
    return true;
}

static void append_key(struct cs_buffer *out,
                       const char *key,
                       const char *prefix,
                       const struct address *address)
{
    char value[ADDRESS_NAMED_TEXT_BYTES];
    address_format(prefix, address, value, sizeof value);
    text_format(out, "            %s = \"%s\"\n", key, value);
}

// A node with a host name listens on all addresses: on the machine itself, that name often resolves
// to loopback, or to the public address of a NAT.
// Returns the address on which it listens for HTTP.
static struct address append_addresses(struct cs_buffer *out, const struct address *http)
{
    if (http->name[0] == '\0') {
        append_key(out, "http", "", http);
        return *http;
    }
    struct address resolved = *http;
    struct error unknown;
    struct address any = address_of_ipv4(INADDR_ANY, http->port);
    if (address_look_up(&resolved, &unknown) && address_is_ipv6(&resolved)) {
        any.ip = in6addr_any;
    }
    struct address peer = *http;
    peer.port += MEMBERS_PEER_STEP;
    append_key(out, "http", "", &any);
    append_key(out, "peer-advertise", "tcp://", &peer);
    return any;
}

static void append_config(struct cs_buffer *out, const struct plan *plan)
{
    text_append(out,
                "# All nodes use this file. \"consens config show --config " CONFIG_FILE
                "\" lists all settings.\n");
    text_append(out, "cluster\n"
                     "    secret = \"secret\"\n"
                     "    node\n");
    for (size_t i = 0; i < plan->count; i++) {
        text_format(out, "        n%zu\n", i + 1);
        struct address etcd = append_addresses(out, &plan->addresses[i]);
        etcd.port = etcd_port_of(plan, i);
        if (plan->has_etcd) {
            append_key(out, "etcd", "", &etcd);
        }
    }
    if (plan->data != nullptr) {
        text_format(out, "server\n    data = \"%s\"\n", plan->data);
    }
}

// Returns 0 or an errno. It never replaces a file, nor follows a link.
static int create_file(const struct new_file *file)
{
    int descriptor =
        open(file->name, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, file->mode);
    if (descriptor < 0) {
        return errno;
    }
    errno = ENOSPC; // a short write sets none
    bool is_written = write(descriptor, file->text.data, file->text.bytes) ==
                          (ssize_t)file->text.bytes &&
                      fsync(descriptor) == 0;
    int number = is_written ? 0 : errno;
    (void)close(descriptor);
    if (!is_written) {
        (void)unlink(file->name);
    }
    return number;
}

// Creates all files or none.
static int create_files(const struct new_file files[FILES])
{
    for (size_t i = 0; i < FILES; i++) {
        int number = create_file(&files[i]);
        if (number == 0) {
            continue;
        }
        for (size_t j = 0; j < i; j++) {
            (void)unlink(files[j].name);
        }
        if (number == EEXIST) {
            log_message(
                "consens init: %s exists, and a cluster may depend on it; nothing "
                "was written. For a new cluster, use an empty directory",
                files[i].name);
            return CLI_USAGE;
        }
        log_message("consens init: cannot write %s in the current directory: %s; nothing "
                    "was written",
                    files[i].name, files_strerror(number).text);
        return CLI_IO_ERROR;
    }
    return CLI_OK;
}

static void print_start(const struct plan *plan, size_t index)
{
    char host[ADDRESS_NAMED_TEXT_BYTES];
    address_format("", &plan->addresses[index], host, sizeof host);
    bool is_local = address_is_loopback(&plan->addresses[index]);
    host[address_split(host).host_bytes] = '\0';
    (void)printf("    %s server --config " CONFIG_FILE " --node n%zu %s%s\n",
                 hints_program(stdout), index + 1, is_local ? "&" : "   # on ",
                 is_local ? "" : host);
}

static void print_next_steps(const struct plan *plan)
{
    (void)printf(
        "Wrote " CONFIG_FILE ", secret and ca.pem. The secret gives full access, so "
        "keep it\nprivate. Clients need only ca.pem and a token.\n\n%s\n",
        address_is_loopback(&plan->addresses[0])
            ? "Start the nodes:"
            : "Copy " CONFIG_FILE " and secret to each machine, and start its node:");
    for (size_t i = 0; i < plan->count; i++) {
        print_start(plan, i);
    }
    char url[ADDRESS_NAMED_TEXT_BYTES];
    address_format("https://", &plan->addresses[0], url, sizeof url);
    (void)printf("Found the cluster, once:\n"
                 "    %s bootstrap --config " CONFIG_FILE "\n",
                 hints_program(stdout));
    (void)printf("Then create a token, and use it:\n"
                 "    TOKEN=$(%s token add web --write web/ --config " CONFIG_FILE ")\n"
                 "    curl --cacert ca.pem --oauth2-bearer $TOKEN -XPUT %s/web/k -d v\n"
                 "deploy.md has the commands for the Debian package and systemd.\n",
                 hints_program(stdout), url);
}

static int write_cluster(const struct plan *plan)
{
    const struct secrets secrets = {.count = 1, .lines = {secret_generate()}};
    char digits[2 * SECRET_BYTES + 1];
    hex_encode(view_of(secrets.lines[0].bytes, SECRET_BYTES), digits);
    struct new_file files[FILES] = {{.name = "secret", .mode = 0600},
                                    {.name = CONFIG_FILE, .mode = 0644},
                                    {.name = "ca.pem", .mode = 0644}};
    text_format(&files[0].text, "%s\n", digits);
    append_config(&files[1].text, plan);
    authority_append_file(&secrets, &files[2].text);
    int code = create_files(files);
    for (size_t i = 0; i < FILES; i++) {
        buffer_fini(&files[i].text);
    }
    return code;
}

const struct cli_option cli_init_options[] = {
    {"data", "DIR", CLI_FIELD(struct plan, data),
     "data directory of the nodes, such as /var/lib/consens.\n"
     "Default: ./consens-data"},
    {"etcd", nullptr, CLI_FIELD(struct plan, has_etcd),
     "also serve etcd's v3 API, on port 2379. Further nodes on\n"
     "the same host get 2479, 2579, and so on"},
    {"secret", "FILE", CLI_FIELD(struct plan, secret),
     "write a new secret to FILE (or CONSENS_SECRET), unless\n"
     "that exists"},
    {"ca", "FILE", CLI_FIELD(struct plan, ca), "make FILE the CA file of that secret"},
    {"bootstrap", "DIR", CLI_FIELD(struct plan, first_data),
     "if the secret is new, let the first node found the cluster\n"
     "once. DIR is that node's empty data directory"},
    {},
};

static bool check_path(const char *key, const char *path, const char *label)
{
    struct settings unused;
    struct error error;
    bool is_valid = schema_apply_text(key, path, label, &unused, &error);
    if (!is_valid) {
        log_message("consens init: %s", error.text);
    }
    return is_valid;
}

static int init_secret(const struct plan *plan, const char *variable, int host_count)
{
    const char *secret = plan->secret != nullptr ? plan->secret : variable;
    if (host_count > 0 || plan->data != nullptr || plan->has_etcd || secret == nullptr ||
        secret[0] == '\0') {
        log_message("consens init: expected either hosts, with --data and --etcd, or "
                    "--secret FILE, with --ca and --bootstrap");
        return CLI_USAGE;
    }
    return check_path("cluster/secret", secret,
                      plan->secret != nullptr ? "--secret" : "CONSENS_SECRET")
               ? cli_init_secret(secret, plan->ca, plan->first_data)
               : CLI_USAGE;
}

int cli_run_init(int argc, char **argv)
{
    struct plan plan = {};
    struct cli_arguments arguments = {};
    int code = cli_parse(argc, argv, cli_init_options, &plan, nullptr, &arguments);
    if (code != CLI_CONTINUE) {
        return code;
    }
    char text[ENVIRONMENT_TEXT_BYTES];
    const char *variable = environment_read("CONSENS_SECRET", text);
    if (plan.secret != nullptr || plan.ca != nullptr || plan.first_data != nullptr ||
        (variable != nullptr && arguments.count == 0)) {
        return init_secret(&plan, variable, arguments.count);
    }
    if (arguments.count == 0 || arguments.count > SETTINGS_NODES_MAX) {
        log_message(
            "consens init: expected 1 to %d hosts, as in \"consens init a.example "
            "b.example c.example\"",
            SETTINGS_NODES_MAX);
        return CLI_USAGE;
    }
    if (plan.data != nullptr && !check_path("server/data", plan.data, "--data")) {
        return CLI_USAGE;
    }
    struct error error;
    for (size_t i = 0; i < (size_t)arguments.count; i++) {
        if (!add_host(arguments.values[i], &plan, &error)) {
            log_message("consens init: \"%.300s\" is invalid: %s", arguments.values[i],
                        error.text);
            return CLI_USAGE;
        }
    }
    code = write_cluster(&plan);
    if (code == CLI_OK) {
        print_next_steps(&plan);
    }
    return code;
}

static bool load_secrets(const struct settings_source *given,
                         struct secrets *out,
                         struct error *out_error)
{
    const char *file = given->file;
    const struct settings_source source = {.file = file,
                                           .secret = given->secret,
                                           .variables = given->variables,
                                           .is_any_node = true,
                                           .is_client = true};
    struct settings settings;
    if (settings_load(&source, &settings, out_error->text, sizeof out_error->text) != 0) {
        return false;
    }
    if (settings_security(&settings) == SETTINGS_OPEN && file == nullptr) {
        return error_set(out_error,
                         "consens ca: pass the cluster's file with --config, or "
                         "its secret with --secret or CONSENS_SECRET");
    }
    if (settings_security(&settings) == SETTINGS_OPEN) {
        return error_set(
            out_error,
            "consens ca: %s has no cluster/secret, so the cluster has no CA; "
            "see security.md",
            file);
    }
    return secrets_load(settings.secret, out, out_error);
}

const struct cli_option cli_ca_options[] = {
    {"config", "FILE", CLI_FIELD(struct settings_source, file),
     "configuration file (or CONSENS_CONFIG)"},
    {"secret", "FILE", CLI_FIELD(struct settings_source, secret),
     "the cluster's secret (or CONSENS_SECRET)"},
    {},
};

int cli_run_ca(int argc, char **argv)
{
    struct settings_environment environment = {};
    struct settings_source source;
    settings_source_from_environment(&environment, &source);
    struct cli_arguments arguments = {};
    int code = cli_parse(argc, argv, cli_ca_options, &source, nullptr, &arguments);
    if (code != CLI_CONTINUE) {
        return code;
    }
    if (!cli_allow_arguments(argv[0], &arguments, 0, "pass the file with --config")) {
        return CLI_USAGE;
    }
    struct secrets secrets;
    struct error error;
    if (!load_secrets(&source, &secrets, &error)) {
        log_message("%s", error.text);
        return CLI_USAGE;
    }
    struct cs_buffer text = {};
    authority_append_file(&secrets, &text);
    console_print(&text);
    return CLI_OK;
}
