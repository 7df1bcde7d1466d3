/* server.c - `consens server`: loads the settings and runs a node (node/server.h). */
#include "node/server.h"
#include "base/error.h"
#include "base/log.h"
#include "cli/cli.h"
#include "cli/commands.h"
#include "cli/options.h"

#include <string.h>

int cli_run_server(int argc, char **argv)
{
    struct settings_environment environment = {0};
    struct settings_source source;
    settings_source_from_environment(&environment, &source);
    bool joins = false;
    const char *url = NULL;
    const struct cli_option options[] = {
        {"config", .value = &source.file},
        {"node", .value = &source.node},
        {"data", .value = &source.data},
        {"etcd", .value = &source.etcd},
        {"durability", .value = &source.durability},
        {"log-level", .value = &source.log_level},
        {"http", .value = &source.http},
        {"secret", .value = &source.secret},
        {"join", .flag = &joins, .value = &url},
        {"replica", .flag = &source.is_replica},
        {"adopt", .flag = &source.is_adopt},
        {0},
    };
    struct cli_arguments arguments = {0};
    int code = cli_parse(argc, argv, options, NULL, &arguments);
    if (code != CLI_CONTINUE) {
        return code;
    }
    // cppcheck-suppress knownConditionTrueFalse ; cli_parse() sets it
    if (joins && url == NULL && arguments.count == 1 &&
        strstr(arguments.values[0], "://") != NULL) {
        url = arguments.values[--arguments.count]; // --join URL
    }
    bool has_url = source.join != NULL && strchr(source.join, ':') != NULL;
    source.join = url != NULL ? url : joins && !has_url ? "true" : source.join;
    if (!cli_allow_arguments(argv[0], &arguments, 0, "see \"consens help server\"")) {
        return CLI_USAGE;
    }
    struct settings settings;
    struct error error = {0};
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
