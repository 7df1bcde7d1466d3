/* server.c - `consens server`: loads the settings and runs a node (node/server.h). */
#include "node/server.h"
#include "base/error.h"
#include "base/log.h"
#include "cli/cli.h"
#include "cli/commands.h"
#include "cli/options.h"

#include <string.h>

struct given {
    struct settings_source source;
    struct cli_optional join;
};

#define FIELD(name) CLI_FIELD(struct given, name)
const struct cli_option cli_server_options[] = {
    {"config", "FILE", FIELD(source.file), "configuration file (or CONSENS_CONFIG)"},
    {"node", "NAME", FIELD(source.node),
     "the name of this node in that file (or CONSENS_NODE).\n"
     "Default: the node with this machine's name or address"},
    {"http", "HOST:PORT", FIELD(source.http),
     "with --node: the address of a node that no file lists"},
    {"secret", "FILE", FIELD(source.secret),
     "the cluster's secret, in place of cluster/secret"},
    {"data", "DIR", FIELD(source.data),
     "data directory (or CONSENS_DATA); DIR/NAME if the node\n"
     "has a name. Default: ./consens-data"},
    {"etcd", "HOST:PORT", FIELD(source.etcd),
     "also serve etcd's v3 API, as gRPC and JSON, on this\n"
     "address (or CONSENS_ETCD). Default: off"},
    {"durability", "MODE", FIELD(source.durability),
     "sync (default), interval:10ms or none; the last two\n"
     "can lose acknowledged writes"},
    {"log-level", "LEVEL", FIELD(source.log_level),
     "error, warn, info (default) or debug"},
    {"join", "URL", FIELD(join),
     "join the cluster of the member at this HTTP address. The\n"
     "node catches up, and then gets a vote. Under a member's\n"
     "name it replaces that member, unless that one runs.\n"
     "Keep it, and give it to a cluster's first node, too, so\n"
     "that each finds the others after the loss of its disk"},
    {.help =
         "  --join              the same, through the nodes in the file or in CLUSTER\n"},
    {"replica", nullptr, FIELD(source.is_replica),
     "with --join: serve without a vote until promoted"},
    {"adopt", nullptr, FIELD(source.is_adopt),
     "accept a copied data directory. Use it on all nodes at\n"
     "once, if most directories are copies. It has no further\n"
     "effect until the node has been started without it"},
    {},
};

int cli_run_server(int argc, char **argv)
{
    struct settings_environment environment = {};
    struct given given = {};
    log_detect_journal();
    settings_source_from_environment(&environment, &given.source);
    struct cli_arguments arguments = {};
    int code = cli_parse(argc, argv, cli_server_options, &given, nullptr, &arguments);
    if (code != CLI_CONTINUE) {
        return code;
    }
    struct settings_source source = given.source;
    bool joins = given.join.is_given;
    const char *url = given.join.value;
    if (joins && url == nullptr && arguments.count == 1 &&
        strstr(arguments.values[0], "://") != nullptr) {
        url = arguments.values[--arguments.count]; // --join URL
    }
    bool has_url = source.join != nullptr && strchr(source.join, ':') != nullptr;
    source.join = url != nullptr ? url : joins && !has_url ? "true" : source.join;
    if (!cli_allow_arguments(argv[0], &arguments, 0, "see \"consens help server\"")) {
        return CLI_USAGE;
    }
    struct settings settings;
    settings_warn_of_unknown(&source);
    struct error error = {};
    code = settings_load(&source, &settings, error.text, sizeof error.text);
    if (code != 0) {
        log_message("%s", error.text);
        return code;
    }
    if (settings.is_file_blank) {
        log_line(LOG_LEVEL_WARN,
                 "event=settings_empty file=%s meaning=\"nothing is in this file: all "
                 "settings have their defaults\"",
                 source.file);
    }
    if (settings.node_count > 1 || settings.is_join) {
        log_set_name(settings.nodes[settings.node_index].name);
    }
    settings.adopts_once = true;
    return server_run(&settings, RELEASE_VERSION);
}
