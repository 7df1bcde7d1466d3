/*
 * config.c - `consens config check` and `consens config show`.
 */
#include "base/error.h"
#include "base/log.h"
#include "base/plural.h"
#include "cli/commands.h"
#include "cli/options.h"
#include "config/settings.h"
#include "node/server.h"

#include <stdio.h>
#include <string.h>

static int load(const struct settings_source *source, struct settings *out_settings)
{
    struct error error = {0};
    int code = settings_load(source, out_settings, error.text, sizeof error.text);
    if (code != CLI_OK) {
        log_message("%s", error.text);
    }
    return code;
}

// Validates the file for every node that it lists, ignoring the environment and flags.
static int check(const char *file)
{
    const struct settings_source source = {.file = file, .is_any_node = true};
    struct settings settings = {0};
    int code = load(&source, &settings);
    code = code == CLI_OK ? server_check_files(&settings) : code;
    if (code != CLI_OK) {
        return code;
    }
    if (settings.is_file_blank) {
        (void)printf("%s: this file is empty: all settings have their defaults, and the "
                     "nodes come from CLUSTER and PORT\n",
                     file);
        return CLI_OK;
    }
    if (!settings.is_file_cluster) {
        (void)printf("%s: ok, no nodes: they come from CLUSTER and PORT\n", file);
        return CLI_OK;
    }
    (void)printf("%s: ok, %s\n", file, plural_of(settings.node_count, "node").text);
    return CLI_OK;
}

static int show(const char *file, const char *node)
{
    struct settings_environment environment = {0};
    struct settings_source source;
    settings_source_from_environment(&environment, &source);
    source.file = file != NULL ? file : source.file;
    source.node = node != NULL ? node : source.node;
    source.is_any_node = true;
    struct settings settings = {0};
    int code = load(&source, &settings);
    if (code == CLI_OK) {
        settings_print(&settings, stdout);
    }
    return code;
}

const struct cli_option cli_config_options[] = {
    {"config", "FILE", CLI_FIELD(struct settings_source, file)},
    {"node", "NAME", CLI_FIELD(struct settings_source, node)},
    {0},
};

int cli_run_config(int argc, char **argv)
{
    static const char *const SUBCOMMANDS[] = {"check", "show"};
    struct settings_source given = {0};
    struct cli_arguments arguments = {0};
    int code = cli_parse(argc, argv, cli_config_options, &given, NULL, &arguments);
    if (code != CLI_CONTINUE) {
        return code;
    }
    const char *subcommand = arguments.count > 0 ? arguments.values[0] : "";
    if (strcmp(subcommand, "show") == 0) {
        return cli_allow_arguments("config show", &arguments, 1,
                                   "pass the file with --config")
                   ? show(given.file, given.node)
                   : CLI_USAGE;
    }
    if (strcmp(subcommand, "check") != 0) {
        return cli_reject_subcommand(argv[0], subcommand, SUBCOMMANDS, 2);
    }
    if (arguments.count != 2 || given.file != NULL || given.node != NULL) {
        log_message("consens config check: expected one file and no options, as in "
                    "\"consens config check consens.cfg\"");
        return CLI_USAGE;
    }
    return check(arguments.values[1]);
}
