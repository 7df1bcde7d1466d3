/*
 * config.c - `consens config check` and `consens config show`.
 */
#include "base/error.h"
#include "base/log.h"
#include "base/plural.h"
#include "cli/commands.h"
#include "cli/options.h"
#include "cli/remote/advice.h"
#include "cli/remote/hints.h"
#include "config/settings.h"
#include "node/server.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

/* `words` are those of the subcommand that precede a file. */
static int load(const char *words, struct settings_source *source, struct settings *out)
{
    struct error error = {};
    if (source->file == nullptr && access(PACKAGE_FILE, F_OK) == 0) {
        log_message("consens config: " PACKAGE_FILE
                    " was not read. For that file, run \"%s config %s " PACKAGE_FILE "\"",
                    hints_program(stderr), words);
    }
    source->is_any_node = true;
    settings_warn_of_unknown(source);
    int code = settings_load(source, out, error.text, sizeof error.text);
    if (code != CLI_OK) {
        log_message("%s", error.text);
    }
    return code;
}

static int check(struct settings_source *source)
{
    const char *origin = source->file != nullptr ? source->file : "environment";
    struct settings settings = {};
    int code = load("check", source, &settings);
    code = code == CLI_OK ? server_check_files(&settings) : code;
    if (code != CLI_OK) {
        return code;
    }
    settings_warn_of_fixed_history(&settings);
    if (settings.is_file_cluster || source->file == nullptr) {
        (void)printf("%s: ok, %s\n", origin, plural_of(settings.node_count, "node").text);
    } else if (settings.is_file_blank) {
        (void)printf("%s: this file is empty: all settings have their defaults, and the "
                     "nodes come from CLUSTER and PORT\n",
                     origin);
    } else {
        (void)printf("%s: ok, no nodes: they come from CLUSTER and PORT\n", origin);
    }
    return CLI_OK;
}

static int show(struct settings_source *source)
{
    struct settings settings = {};
    int code = load("show --config", source, &settings);
    if (code == CLI_OK) {
        settings_print(&settings, stdout);
    }
    return code;
}

const struct cli_option cli_config_options[] = {
    {"config", "FILE", CLI_FIELD(struct settings_source, file)},
    {"node", "NAME", CLI_FIELD(struct settings_source, node)},
    {},
};

int cli_run_config(int argc, char **argv)
{
    static const char *const SUBCOMMANDS[] = {"check", "show"};
    struct settings_source given = {};
    struct cli_arguments arguments = {};
    int code = cli_parse(argc, argv, cli_config_options, &given, nullptr, &arguments);
    if (code != CLI_CONTINUE) {
        return code;
    }
    struct settings_environment environment = {};
    struct settings_source source;
    settings_source_from_environment(&environment, &source);
    const char *subcommand = arguments.count > 0 ? arguments.values[0] : "";
    if (strcmp(subcommand, "show") == 0) {
        source.file = given.file != nullptr ? given.file : source.file;
        source.node = given.node != nullptr ? given.node : source.node;
        return cli_allow_arguments("config show", &arguments, 1,
                                   "pass the file with --config")
                   ? show(&source)
                   : CLI_USAGE;
    }
    if (strcmp(subcommand, "check") != 0) {
        return cli_reject_subcommand(argv[0], subcommand, SUBCOMMANDS, 2);
    }
    if (arguments.count > 2 || given.file != nullptr || given.node != nullptr) {
        log_message(
            "consens config check: expected at most one file and no options, as in "
            "\"consens config check consens.cfg\"");
        return CLI_USAGE;
    }
    // A named file is checked for all its nodes, whichever the environment would start.
    if (arguments.count == 2) {
        source = (struct settings_source){.file = arguments.values[1],
                                          .nodes = source.nodes,
                                          .variables = source.variables};
    }
    return check(&source);
}
