/* report.c - refuses or logs the settings of etcd that have no effect (apply.h). */
#include "config/etcd/apply.h"

#include "base/limits.h"
#include "base/log.h"

#include <sys/stat.h>
#include <unistd.h>

static bool is_given(const struct as_etcd_raw_settings *raw, const char *name)
{
    const char *text = as_etcd_text(raw, name);
    return text[0] != '\0' && strcmp(text, "false") != 0;
}

static bool is_harmless(const struct as_etcd_raw_settings *raw,
                        const struct as_etcd_row *row)
{
    const char *text = as_etcd_text(raw, row->name);
    return text[0] == '\0' ||
           (row->harmless != nullptr && strcmp(text, row->harmless) == 0);
}

/* ---- refusals ---- */

static bool is_discovery(const struct as_etcd_row *row)
{
    return row->treatment == AS_ETCD_REFUSED &&
           strncmp(row->name, "discovery", strlen("discovery")) == 0;
}

bool as_etcd_has_discovery(const struct as_etcd_raw_settings *raw)
{
    for (size_t i = 0; i < as_etcd_row_count(); i++) {
        if (is_discovery(as_etcd_row(i)) && !is_harmless(raw, as_etcd_row(i))) {
            return true;
        }
    }
    return false;
}

// etcd would ignore it, too.
static bool is_moot(const struct as_etcd *etcd, const struct as_etcd_row *row)
{
    char path[2 * AS_ETCD_TEXT_BYTES];
    (void)snprintf(path, sizeof path, "%s/member/snap", etcd->directory);
    return is_discovery(row) && access(path, F_OK) == 0;
}

bool as_etcd_check_refused(const struct as_etcd_raw_settings *raw,
                           const struct as_etcd *etcd,
                           struct error *out_error)
{
    for (size_t i = 0; i < as_etcd_row_count(); i++) {
        const struct as_etcd_row *row = as_etcd_row(i);
        if (row->treatment == AS_ETCD_REFUSED && !is_harmless(raw, row) &&
            !is_moot(etcd, row)) {
            return error_set(out_error, "%s is not supported. %s",
                             as_etcd_label(raw, row->name).text, row->advice);
        }
    }
    return true;
}

/* ---- the log ---- */

static void report(enum log_level level,
                   const char *event,
                   const struct error *names,
                   const char *meaning)
{
    if (names->text[0] != '\0') {
        log_line(level, "event=%s names=\"%s\" meaning=\"%s\"", event, names->text,
                 meaning);
    }
}

static void report_rows(const struct as_etcd_raw_settings *raw,
                        const struct as_etcd *etcd)
{
    struct error ignored = {};
    struct error peer_tls = {};
    for (size_t i = 0; i < as_etcd_row_count(); i++) {
        const struct as_etcd_row *row = as_etcd_row(i);
        if (is_harmless(raw, row) || row->treatment == AS_ETCD_HONORED ||
            row->treatment == AS_ETCD_PROTECTS) {
            continue;
        }
        if (row->treatment != AS_ETCD_PEER_TLS) {
            as_etcd_list_add(&ignored, row->name);
        } else if (is_given(raw, row->name)) {
            as_etcd_list_add(&peer_tls, row->name);
        }
        if (row->treatment == AS_ETCD_WARNED) {
            log_line(LOG_LEVEL_WARN, "event=setting_ignored name=%s meaning=\"%s\"",
                     row->name, row->advice);
        }
    }
    if (is_given(raw, "auto-tls") && is_given(raw, "cert-file")) {
        as_etcd_list_add(&ignored, "auto-tls");
    }
    if (is_given(raw, "peer-auto-tls") && !etcd->is_peer_anonymous) {
        as_etcd_list_add(&ignored, "peer-auto-tls");
    }
    bool has_timers =
        is_given(raw, "heartbeat-interval") || is_given(raw, "election-timeout");
    report(LOG_LEVEL_INFO, "settings_ignored", &ignored,
           has_timers ? "these settings of etcd have no effect here. CONSENS_HEARTBEAT "
                        "sets the timers of heartbeats and elections, but its default "
                        "suits round trips of up to 500 ms"
                      : "these settings of etcd have no effect here");
    bool has_secret = etcd->peer_secret[0] != '\0';
    report(has_secret ? LOG_LEVEL_INFO : LOG_LEVEL_WARN, "peer_certificates_unused",
           &peer_tls,
           has_secret
               ? "peer certificates are unused: the cluster's secret authenticates the "
                 "peers, and encrypts their traffic"
           : etcd->is_peer_anonymous
               ? "peer-auto-tls authenticates nobody. Set CONSENS_SECRET on all members"
               : "peer certificates are unused, and this node's peer URLs have http://. "
                 "Use https:// on all members, or CONSENS_SECRET");
}

static void report_tls(const struct as_etcd_raw_settings *raw,
                       const struct settings *settings)
{
    static const char *const NAMES[] = {"cert-file",       "key-file",
                                        "trusted-ca-file", "client-cert-auth",
                                        "client-crl-file", "client-cert-allowed-hostname",
                                        "cipher-suites",   "tls-min-version",
                                        "tls-max-version", "auto-tls"};
    struct error names = {};
    for (size_t i = 0; i < sizeof NAMES / sizeof NAMES[0]; i++) {
        if (settings->tls_certificate[0] == '\0' && is_given(raw, NAMES[i])) {
            as_etcd_list_add(&names, NAMES[i]);
        }
    }
    report(LOG_LEVEL_WARN, "tls_unused", &names,
           "these settings protect nothing, because no client URL has https://; change "
           "listen-client-urls");
    names.text[0] = '\0';
    for (uint32_t i = 0; i < settings->as_etcd.listener_count; i++) {
        const struct as_etcd_listener *listener = &settings->as_etcd.listeners[i];
        if (settings->tls_client_ca[0] != '\0' && !listener->is_tls &&
            !listener->is_metrics) {
            as_etcd_list_add(&names, listener->address);
        }
    }
    report(LOG_LEVEL_WARN, "tls_bypassed", &names,
           "these client URLs have no TLS, so client-cert-auth and trusted-ca-file do "
           "not apply to them");
    struct stat file;
    if (stat(settings->tls_client_ca, &file) == 0 && S_ISREG(file.st_mode) &&
        file.st_size == 0) {
        log_line(
            LOG_LEVEL_WARN,
            "event=client_ca_empty meaning=\"trusted-ca-file is empty, so all clients "
            "of TLS are refused. Put their CA into it\"");
    }
}

static void
report_limit(const struct as_etcd_raw_settings *raw, const char *name, int limit)
{
    if (as_etcd_number(raw, name) > limit) {
        log_line(LOG_LEVEL_WARN,
                 "event=limit_lower name=%s given=%s limit=%d meaning=\"larger requests "
                 "are refused; clients must split them\"",
                 name, as_etcd_text(raw, name), limit);
    }
}

void as_etcd_report(const struct as_etcd_raw_settings *raw,
                    const struct settings *settings)
{
    report_rows(raw, &settings->as_etcd);
    report_tls(raw, settings);
    report_limit(raw, "max-txn-ops", LIMIT_ETCD_TXN_OPERATIONS);
    report_limit(raw, "max-request-bytes", LIMIT_ETCD_REQUEST_BYTES);
}

void as_etcd_report_sources(const struct as_etcd_raw_settings *raw)
{
    if (raw->is_file_empty) {
        log_line(
            LOG_LEVEL_WARN,
            "event=settings_empty meaning=\"config-file sets nothing, so all settings "
            "have their defaults\"");
    }
    report(LOG_LEVEL_WARN, "settings_unknown", &raw->unknown,
           "etcd has no such settings, so they are ignored");
    report(LOG_LEVEL_WARN, "password_unused", &raw->passwords,
           "this variable protects nothing: it sets no password, and every client has "
           "all rights until auth is enabled. Add the user root with etcdctl, run "
           "etcdctl auth enable, and remove the variable");
    report(LOG_LEVEL_WARN, "settings_misspelt", &raw->misspelt,
           "these are ignored, and protect nothing; correct or remove them");
    report(LOG_LEVEL_WARN, "variables_overridden", &raw->shadowed,
           "their flags are set too, and count");
    report(LOG_LEVEL_WARN, "settings_replaced", &raw->dropped,
           "these are ignored, because config-file replaces all flags and variables; "
           "move them into the file");
}
