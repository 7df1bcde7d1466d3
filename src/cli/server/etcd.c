/* etcd.c - `consens etcd`, and the program under the name etcd: a node from etcd's settings. */
#include "base/log.h"
#include "cli/cli.h"
#include "cli/commands.h"
#include "cli/console.h"
#include "config/as_etcd_apply.h"
#include "node/server.h"
#include "node/takeover.h"

static int fail(int code, const struct error *error)
{
    log_message("consens etcd: %s", error->text);
    return code;
}

int cli_run_etcd(int argc, char **argv)
{
    (void)argc;
    static struct as_etcd_given given;
    struct settings_environment environment = {0};
    struct settings_source source;
    struct error error = {0};
    settings_source_from_environment(&environment, &source);
    if (!as_etcd_gather(argv + 1, source.variables, &given, &error)) {
        return fail(CLI_USAGE, &error);
    }
    if (given.wants_help) {
        return CLI_SHOW_HELP;
    }
    if (given.wants_version) {
        (void)printf("etcd Version: %s\nServed by consens %s\n", AS_ETCD_VERSION,
                     RELEASE_VERSION);
        return console_flush(CLI_OK);
    }
    source.as_etcd = &given;
    source.join = environment_read("CONSENS_JOIN", environment.texts[4]); // not JOIN
    settings_warn_of_unknown(&source);
    struct settings settings;
    int code = settings_load(&source, &settings, error.text, sizeof error.text);
    if (code != 0) {
        return fail(code, &error);
    }
    as_etcd_report(&given, &settings);
    code = takeover_prepare(&settings, &error);
    if (code != 0) {
        return fail(code, &error);
    }
    log_set_name(settings.nodes[settings.node_index].name);
    settings.adopts_once = true;
    return server_run(&settings, RELEASE_VERSION);
}
