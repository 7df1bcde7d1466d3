/* etcd.c - `consens etcd`, and the program under the name etcd: a node from etcd's settings. */
#include "cli/commands.h"

#include "base/fs/files.h"
#include "base/log.h"
#include "cli/console.h"
#include "config/etcd/apply.h"
#include "config/etcd/urls.h"
#include "node/server.h"
#include "node/takeover/takeover.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

enum { HELP_COLUMNS = 80, LOG_MODE = 0640 };

/* ---- --help and --version ---- */

static void print_flags(const char *title, uint32_t treatments)
{
    size_t column = HELP_COLUMNS;
    (void)printf("%s:", title);
    for (size_t i = 0; i < as_etcd_row_count(); i++) {
        const struct as_etcd_row *row = as_etcd_row(i);
        size_t bytes = strlen(" --") + strlen(row->name);
        if ((treatments & 1u << row->treatment) == 0) {
            continue;
        }
        bool is_full = column + bytes > HELP_COLUMNS;
        column = (is_full ? 1 : column) + bytes;
        (void)printf("%s --%s", is_full ? "\n " : "", row->name);
    }
    (void)puts("\n");
}

/*
 * For the help: groups etcd's flags by their treatment, so that users see which ones take effect.
 */
void cli_print_etcd_flags(void)
{
    print_flags("Honored", 1u << AS_ETCD_HONORED | 1u << AS_ETCD_PROTECTS);
    print_flags("Replaced by the file consens.secret beside peer-key-file",
                1u << AS_ETCD_PEER_TLS);
    print_flags("Refused", 1u << AS_ETCD_REFUSED);
    print_flags("Ignored, and named in the log",
                1u << AS_ETCD_WARNED | 1u << AS_ETCD_IGNORED);
}

static int print_version(void)
{
    (void)printf("etcd Version: %s\nServed by consens %s\n", AS_ETCD_VERSION,
                 RELEASE_VERSION);
    return console_flush(CLI_OK);
}

/* ---- the log ---- */

static bool is_stderr(struct cs_view output)
{
    return view_compare(output, view_of_text("stderr")) == 0 ||
           view_compare(output, view_of_text("default")) == 0 ||
           view_compare(output, view_of_text("systemd/journal")) == 0;
}

/* The log has one destination. A file that etcd would rotate must not grow without a bound. */
static bool redirect_log(const struct as_etcd_raw_settings *raw, struct error *out_error)
{
    struct cs_view rest = view_of_text(as_etcd_text(raw, "log-outputs"));
    struct cs_view output;
    struct cs_view further;
    if (!as_etcd_take_item(&rest, &output)) {
        return true;
    }
    bool has_several = as_etcd_take_item(&rest, &further);
    if (has_several || as_etcd_is_true(raw, "enable-log-rotation")) {
        log_line(
            LOG_LEVEL_WARN,
            "event=setting_ignored name=log-outputs meaning=\"with several outputs or "
            "with rotation, the log goes only to stderr\"");
        return true;
    }
    if (is_stderr(output)) {
        return true;
    }
    char path[SETTINGS_PATH_BYTES];
    (void)snprintf(path, sizeof path, "%.*s", (int)output.bytes,
                   (const char *)output.data);
    int handle = strcmp(path, "stdout") == 0
                     ? dup(STDOUT_FILENO)
                     : open(path, O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC, LOG_MODE);
    if (handle < 0 || dup2(handle, STDERR_FILENO) < 0) {
        return error_set(
            out_error, "%s: cannot write to %s: %s; correct it, or use stderr",
            as_etcd_label(raw, "log-outputs").text, path, files_strerror(errno).text);
    }
    (void)close(handle);
    log_detect_journal();
    return true;
}

/* ---- Debian's package etcd-server ---- */

static const char HOME[] = "/var/lib/etcd";

/*
 * A node that has replaced Debian's etcd may still use that package's directory or user. Purging
 * the seemingly unused package would delete them, so the node warns at its start.
 */
static void warn_of_package(const char *directory)
{
    struct stat home;
    size_t bytes = strlen(HOME);
    bool is_inside = strncmp(directory, HOME, bytes) == 0 &&
                     (directory[bytes] == '/' || directory[bytes] == '\0');
    bool is_user = geteuid() != 0 && stat(HOME, &home) == 0 && home.st_uid == geteuid();
    // This script does the deleting. It stays after the package is removed, until the purge.
    if ((is_inside || is_user) &&
        access("/var/lib/dpkg/info/etcd-server.postrm", F_OK) == 0) {
        log_line(LOG_LEVEL_WARN,
                 "event=etcd_package meaning=\"purging the package etcd-server stops "
                 "etcd.service, and deletes its user, its settings and all data in "
                 "/var/lib/etcd. Upgrading consens does not restart that service. See "
                 "'Finish a Debian machine' in move-from-etcd.md\"");
    }
}

/* ---- the command ---- */

static int serve(const struct settings_source *source)
{
    struct settings settings;
    struct error error = {};
    settings_warn_of_unknown(source);
    as_etcd_report_sources(source->as_etcd);
    int code = settings_load(source, &settings, error.text, sizeof error.text);
    if (code != 0) {
        return console_fail("etcd", code, &error);
    }
    if (!redirect_log(source->as_etcd, &error)) {
        return console_fail("etcd", CLI_USAGE, &error);
    }
    as_etcd_report(source->as_etcd, &settings);
    warn_of_package(settings.as_etcd.directory);
    code = takeover_prepare(&settings, &error);
    if (code != 0) {
        return console_fail("etcd", code, &error);
    }
    log_set_name(settings.nodes[settings.node_index].name);
    log_set_glossary("as_etcd", AS_ETCD_GLOSSARY);
    settings.adopts_once = true;
    return server_run(&settings, RELEASE_VERSION);
}

int cli_run_etcd(int argc, char **argv)
{
    (void)argc;
    static struct as_etcd_raw_settings raw;
    struct settings_environment environment = {};
    struct settings_source source;
    struct error error = {};
    char join[ENVIRONMENT_TEXT_BYTES];
    log_detect_journal();
    settings_source_from_environment(&environment, &source);
    source.join = environment_read("CONSENS_JOIN", join); // JOIN may mean anything
    source.as_etcd = &raw;
    if (!as_etcd_gather(argv + 1, source.variables, &raw, &error) ||
        !as_etcd_choose_ports(&raw, &error)) {
        return console_fail("etcd", CLI_USAGE, &error);
    }
    return raw.wants_help      ? CLI_SHOW_HELP
           : raw.wants_version ? print_version()
                               : serve(&source);
}
