/*
 * sources.c - collects the options and variables that name a command's cluster and credential. It
 * also reads the server's settings, so that a command beside a node finds it without options.
 */
#include "cli/remote/sources.h"

#include "base/fs/files.h"
#include "base/log.h"
#include "cli/remote/advice.h"
#include "config/variables.h"

#include <errno.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

/* Either of --endpoints and --config hides both variables, which may name another cluster. */
void sources_read(const struct target_options *options, struct sources *out)
{
    bool is_given = options->endpoints != nullptr || options->config != nullptr;
    out->endpoints = is_given ? options->endpoints
                              : environment_read("CONSENS_ENDPOINTS", out->variables[0]);
    out->config = is_given ? options->config
                           : environment_read("CONSENS_CONFIG", out->variables[1]);
    out->is_secret_option = options->secret != nullptr;
    out->secret = out->is_secret_option
                      ? options->secret
                      : environment_read("CONSENS_SECRET", out->variables[4]);
    out->account = options->account.name[0] != '\0' ? &options->account : nullptr;
    out->token = options->token_file != nullptr ? options->token
                 : out->account != nullptr
                     ? nullptr
                     : environment_read("CONSENS_TOKEN", out->variables[2]);
    out->ca = options->ca != nullptr ? options->ca
                                     : environment_read("CONSENS_CA", out->variables[3]);
}

bool sources_check_filled(const struct target_options *options, struct error *out_error)
{
    char text[ENVIRONMENT_TEXT_BYTES];
    return options->endpoints != nullptr || options->config != nullptr ||
           environment_read("CONSENS_ENDPOINTS", text) != nullptr ||
           (environment_check_filled(environ, "CONSENS_ENDPOINTS",
                                     "use CONSENS_CONFIG or the default node",
                                     out_error) &&
            environment_check_filled(environ, "CONSENS_CONFIG", "use the default node",
                                     out_error));
}

static bool names_nodes(const struct sources *sources)
{
    char text[ENVIRONMENT_TEXT_BYTES];
    const char *client = environment_read("CONSENS_CLIENT", text);
    return sources->endpoints != nullptr || sources->config != nullptr ||
           (client != nullptr &&
            client[0] != '/') || // a script may keep the program there
           environment_read("CONSENS_NODES", text) != nullptr ||
           environment_read("CONSENS_HTTP", text) != nullptr;
}

/* A dangling link or a closed directory may hide the file, so only a missing name counts. */
bool sources_add_system_file(struct sources *sources, struct error *out_error)
{
    char text[ENVIRONMENT_TEXT_BYTES];
    const char *directory = environment_read("CONSENS_SYSCONFDIR", text);
    char *path = sources->system_file;
    struct stat status;
    (void)snprintf(path, sizeof sources->system_file, "%s/" SYSTEM_FILE_NAME,
                   directory != nullptr ? directory : SYSTEM_DIRECTORY);
    if (names_nodes(sources) ||
        (lstat(path, &status) != 0 && (errno == ENOENT || errno == ENOTDIR))) {
        return true;
    }
    sources->config = path;
    if (access(path, R_OK) != 0) {
        const int error = errno;
        return error_set(out_error,
                         "cannot read %s, which names this machine's cluster: %s. %s "
                         "the nodes with --endpoints or CONSENS_ENDPOINTS",
                         path, files_strerror(error).text,
                         error == EACCES ? "Try sudo, or name" : "Correct that, or name");
    }
    return variables_check_default_node(environ, out_error);
}

/*
 * Loads the settings as a node in this environment would. PORT and CLUSTER do not count: many
 * applications have variables of these names. A script may use the names of the server's other
 * variables too, so invalid ones are skipped, unless they may name a cluster or its secret.
 */
static bool load_with_variables(const struct sources *sources,
                                struct settings *out,
                                struct error *out_skipped,
                                struct error *out_error)
{
    struct settings_environment environment = {};
    struct settings_source server;
    settings_source_from_environment(&environment, &server);
    const struct settings_source source = {
        .file = sources->config,
        .node = server.node,
        .nodes = server.nodes,
        .secret = sources->is_secret_option ? sources->secret : nullptr,
        .variables = server.variables,
        .out_skipped = out_skipped,
        .is_any_node = true,
        .is_client = true};
    return settings_load(&source, out, out_error->text, sizeof out_error->text) == 0;
}

/*
 * For a command whose nodes are already named: if the server's variables do not load, it does
 * without them. The secret still counts, so that a mistake never turns encryption off.
 */
bool sources_load_settings(const struct sources *sources,
                           struct settings *out,
                           struct error *out_error)
{
    char node[ENVIRONMENT_TEXT_BYTES];
    const struct settings_source bare = {
        .file = sources->config,
        .node =
            sources->config != nullptr ? environment_read("CONSENS_NODE", node) : nullptr,
        .secret = sources->secret,
        .is_any_node = true,
        .is_client = true};
    struct error ignored = {};
    return load_with_variables(sources, out, &ignored, out_error) ||
           settings_load(&bare, out, ignored.text, sizeof ignored.text) == 0;
}

/* Here only the variables name the nodes. Falling back to defaults could reach another cluster. */
bool sources_load_variables(const struct sources *sources,
                            struct settings *out,
                            struct error *out_error)
{
    struct error skipped = {};
    if (!load_with_variables(sources, out, &skipped, out_error)) {
        return false;
    }
    if (skipped.text[0] != '\0') {
        log_message("consens: ignoring an invalid variable: %s", skipped.text);
    }
    return true;
}
