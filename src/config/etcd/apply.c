/*
 * apply.c - translates etcd's settings, so that a node can start with etcd's unchanged command
 * line.
 */
#include "config/etcd/apply.h"

#include "base/limits.h"
#include "base/log.h"
#include "base/text.h"
#include "config/etcd/urls.h"

#include <stdlib.h>

enum {
    PROGRESS_MS_MIN = 100, // the range of server/watch-progress-notify-interval
    PROGRESS_MS_MAX = 3600 * 1000,
    HOUR_MS = 3600 * 1000,
    BCRYPT_COST_MIN = 4,
    BCRYPT_COST_MAX = 31,
    CERTIFICATE_YEARS_MAX = 1000,
};

static const int64_t NS_PER_MS = 1000000;

/* Copies a text that must fit. `name` is the setting from which it came. */
static bool copy_fitting(const struct as_etcd_raw_settings *raw,
                         const char *name,
                         const char *text,
                         char out_text[AS_ETCD_TEXT_BYTES],
                         struct error *out_error)
{
    if (strlen(text) >= AS_ETCD_TEXT_BYTES) {
        return error_set(out_error, "%s has more than %d characters",
                         as_etcd_label(raw, name).text, AS_ETCD_TEXT_BYTES - 1);
    }
    memcpy(out_text, text, strlen(text) + 1);
    return true;
}

static bool copy(const struct as_etcd_raw_settings *raw,
                 const char *name,
                 char out_text[AS_ETCD_TEXT_BYTES],
                 struct error *out_error)
{
    return copy_fitting(raw, name, as_etcd_text(raw, name), out_text, out_error);
}

// The result has no white space and no empty items.
static bool copy_list(const struct as_etcd_raw_settings *raw,
                      const char *name,
                      char *out_text,
                      size_t text_bytes,
                      struct error *out_error)
{
    struct cs_view rest = view_of_text(as_etcd_text(raw, name));
    struct cs_view item;
    size_t used = 0;
    while (as_etcd_take_item(&rest, &item)) {
        used += (size_t)snprintf(out_text + used, text_bytes - used, "%s%.*s",
                                 used > 0 ? "," : "", (int)item.bytes,
                                 (const char *)item.data);
        if (used >= text_bytes) {
            return error_set(out_error, "%s has more than %zu characters",
                             as_etcd_label(raw, name).text, text_bytes - 1);
        }
    }
    return true;
}

static int64_t clamp(int64_t value, int64_t least, int64_t most)
{
    return value < least ? least : value > most ? most : value;
}

static bool refuse_value(const struct as_etcd_raw_settings *raw,
                         const char *name,
                         const char *expected,
                         struct error *out_error)
{
    char shown[TEXT_SHOWN_BYTES];
    text_show(view_of_text(as_etcd_text(raw, name)), shown);
    return error_set(out_error, "%s: \"%s\" is invalid: expected %s",
                     as_etcd_label(raw, name).text, shown, expected);
}

/* ---- our own settings ---- */

static bool check_native(const struct settings_source *source,
                         const struct settings *settings,
                         struct error *out_error)
{
    const struct {
        bool is_set;
        const char *ours;
        const char *theirs;
    } clashes[] = {
        {settings->node_count > 0 || source->nodes != nullptr,
         "CONSENS_NODES (cluster/node)",
         "initial-cluster, and CONSENS_HTTP and CONSENS_CLIENT for the native ports"},
        {source->node != nullptr, "CONSENS_NODE", "name"},
        {settings->data[0] != '\0' &&
             as_etcd_text(source->as_etcd, "data-dir")[0] == '\0',
         "CONSENS_DATA (server/data)", "data-dir"},
        {settings->is_join || settings->join_url[0] != '\0' || source->join != nullptr,
         "CONSENS_JOIN (server/join)", "initial-cluster-state=existing"},
        {settings->is_replica, "CONSENS_REPLICA", "etcdctl member add --learner"},
        {settings->tls_certificate[0] != '\0',
         "CONSENS_TLS_CERTIFICATE (server/tls/certificate)", "cert-file"},
        {settings->tls_key[0] != '\0', "CONSENS_TLS_KEY (server/tls/key)", "key-file"},
        {settings->tls_client_ca[0] != '\0',
         "CONSENS_TLS_CLIENT_CA (server/tls/client-ca)", "trusted-ca-file"},
    };
    for (size_t i = 0; i < sizeof clashes / sizeof clashes[0]; i++) {
        if (clashes[i].is_set) {
            return error_set(
                out_error,
                "%s does not apply to a node that starts as etcd; unset it, and use %s",
                clashes[i].ours, clashes[i].theirs);
        }
    }
    return true;
}

/* ---- directories and files ---- */

static bool take_directories(const struct as_etcd_raw_settings *raw,
                             struct settings *settings,
                             struct error *out_error)
{
    struct as_etcd *etcd = &settings->as_etcd;
    char preset[AS_ETCD_TEXT_BYTES];
    const char *name = as_etcd_text(raw, "name");
    const char *directory = as_etcd_text(raw, "data-dir");
    (void)snprintf(preset, sizeof preset, "%.300s.etcd",
                   name[0] != '\0' ? name : "default");
    if (!copy_fitting(raw, "data-dir", directory[0] != '\0' ? directory : preset,
                      etcd->directory, out_error) ||
        !copy(raw, "wal-dir", etcd->wal_directory, out_error)) {
        return false;
    }
    if (settings->data[0] != '\0') { // the image sets it
        log_line(
            LOG_LEVEL_WARN,
            "event=setting_ignored name=CONSENS_DATA meaning=\"data-dir overrides it\"");
    }
    for (size_t bytes = strlen(etcd->directory);
         bytes > 1 && etcd->directory[bytes - 1] == '/';) {
        etcd->directory[--bytes] = '\0';
    }
    (void)snprintf(settings->data_directory, sizeof settings->data_directory,
                   "%s/member/consens", etcd->directory);
    return copy_fitting(raw, "data-dir", settings->data_directory, settings->data,
                        out_error);
}

static bool take_secret(const struct as_etcd_raw_settings *raw,
                        struct settings *settings,
                        struct error *out_error)
{
    struct as_etcd *etcd = &settings->as_etcd;
    memcpy(etcd->peer_secret, settings->secret, sizeof etcd->peer_secret);
    memset(settings->secret, 0, sizeof settings->secret);
    settings->is_insecure = true;
    const char *key = as_etcd_text(raw, "peer-key-file");
    etcd->has_peer_auto_tls = as_etcd_is_true(raw, "peer-auto-tls") && key[0] == '\0' &&
                              as_etcd_text(raw, "peer-cert-file")[0] == '\0';
    const char *slash = strrchr(key, '/');
    char path[2 * AS_ETCD_TEXT_BYTES];
    if (key[0] == '\0') {
        (void)snprintf(path, sizeof path, "%s/consens.secret", etcd->directory);
    } else {
        (void)snprintf(path, sizeof path, "%.*sconsens.secret",
                       slash != nullptr ? (int)(slash - key) + 1 : 0, key);
    }
    return copy_fitting(raw, "peer-key-file", path, etcd->default_secret, out_error);
}

/* ---- TLS ---- */

static bool take_version(const struct as_etcd_raw_settings *raw,
                         const char *name,
                         uint32_t *out_version,
                         struct error *out_error)
{
    const char *text = as_etcd_text(raw, name);
    *out_version = strcmp(text, "TLS1.2") == 0   ? 12
                   : strcmp(text, "TLS1.3") == 0 ? 13
                                                 : 0;
    return *out_version != 0 || text[0] == '\0' ||
           refuse_value(raw, name, "TLS1.2 or TLS1.3", out_error);
}

static bool has_tls_listener(const struct as_etcd *etcd)
{
    for (uint32_t i = 0; i < etcd->listener_count; i++) {
        if (etcd->listeners[i].is_tls) {
            return true;
        }
    }
    return false;
}

static bool check_tls(const struct as_etcd_raw_settings *raw,
                      const struct settings *settings,
                      struct error *out_error)
{
    const struct as_etcd_tls *tls = &settings->as_etcd.tls;
    if (settings->tls_certificate[0] == '\0' || settings->tls_key[0] == '\0') {
        return error_set(
            out_error,
            "an https:// URL needs cert-file and key-file; set both, or auto-tls");
    }
    const char *checking = tls->names_accounts   ? "client-cert-auth"
                           : tls->crl[0] != '\0' ? "client-crl-file"
                           : tls->allowed_hosts[0] != '\0'
                               ? "client-cert-allowed-hostname"
                               : nullptr;
    return checking == nullptr || settings->tls_client_ca[0] != '\0' ||
           error_set(out_error, "%s needs trusted-ca-file; set it to the clients' CA",
                     as_etcd_label(raw, checking).text);
}

/*
 * With auto-tls and no given certificate, selects the paths at which etcd keeps its self-signed
 * one. The node creates the files at its start if necessary.
 */
static bool take_auto_tls(const struct as_etcd_raw_settings *raw,
                          struct settings *settings,
                          struct error *out_error)
{
    struct as_etcd *etcd = &settings->as_etcd;
    char certificate[2 * AS_ETCD_TEXT_BYTES];
    char key[2 * AS_ETCD_TEXT_BYTES];
    if (!as_etcd_is_true(raw, "auto-tls") || settings->tls_certificate[0] != '\0' ||
        settings->tls_key[0] != '\0') {
        return true;
    }
    etcd->tls.self_signed_years = (uint32_t)clamp(
        as_etcd_number(raw, "self-signed-cert-validity"), 1, CERTIFICATE_YEARS_MAX);
    (void)snprintf(certificate, sizeof certificate, "%s/fixtures/client/cert.pem",
                   etcd->directory);
    (void)snprintf(key, sizeof key, "%s/fixtures/client/key.pem", etcd->directory);
    return copy_fitting(raw, "data-dir", certificate, settings->tls_certificate,
                        out_error) &&
           copy_fitting(raw, "data-dir", key, settings->tls_key, out_error);
}

static bool take_tls(const struct as_etcd_raw_settings *raw,
                     struct settings *settings,
                     struct error *out_error)
{
    struct as_etcd_tls *tls = &settings->as_etcd.tls;
    if (!take_version(raw, "tls-min-version", &tls->version_min, out_error) ||
        !take_version(raw, "tls-max-version", &tls->version_max, out_error)) {
        return false;
    }
    if (tls->version_max != 0 && tls->version_min > tls->version_max) {
        return error_set(out_error,
                         "tls-min-version is above tls-max-version; change one");
    }
    if (!has_tls_listener(&settings->as_etcd)) { // as_etcd_report() warns
        return true;
    }
    tls->names_accounts = as_etcd_is_true(raw, "client-cert-auth");
    return copy(raw, "cert-file", settings->tls_certificate, out_error) &&
           copy(raw, "key-file", settings->tls_key, out_error) &&
           copy(raw, "trusted-ca-file", settings->tls_client_ca, out_error) &&
           copy(raw, "client-crl-file", tls->crl, out_error) &&
           copy_list(raw, "client-cert-allowed-hostname", tls->allowed_hosts,
                     sizeof tls->allowed_hosts, out_error) &&
           copy_list(raw, "cipher-suites", tls->cipher_suites, sizeof tls->cipher_suites,
                     out_error) &&
           take_auto_tls(raw, settings, out_error) && check_tls(raw, settings, out_error);
}

/* ---- the rest ---- */

static bool take_cluster(const struct as_etcd_raw_settings *raw,
                         struct settings *settings,
                         struct error *out_error)
{
    const char *state = as_etcd_text(raw, "initial-cluster-state");
    const char *token = as_etcd_text(raw, "initial-cluster-token");
    settings->as_etcd.forces_new_cluster = as_etcd_is_true(raw, "force-new-cluster");
    settings->is_join = strcmp(state, "existing") == 0;
    if (!settings->is_join && state[0] != '\0' && strcmp(state, "new") != 0) {
        return refuse_value(raw, "initial-cluster-state", "new or existing", out_error);
    }
    return copy_fitting(raw, "initial-cluster-token",
                        token[0] != '\0' ? token : "etcd-cluster",
                        settings->as_etcd.cluster_token, out_error);
}

/*
 * Chooses between etcd's setting `name` and its equivalent in consens. Ours wins if it differs from
 * its default, `preset`, because somebody has then added it on purpose. A conflict is logged.
 */
static uint64_t prefer_ours(const char *name,
                            const char *variable,
                            uint64_t theirs,
                            uint64_t preset,
                            uint64_t ours)
{
    if (ours != preset && ours != theirs) {
        log_line(LOG_LEVEL_WARN,
                 "event=setting_ignored name=%s meaning=\"%s, or its key, overrides it\"",
                 name, variable);
    }
    return ours != preset ? ours : theirs;
}

static bool take_log_level(const struct as_etcd_raw_settings *raw,
                           struct settings *settings,
                           struct error *out_error)
{
    static const struct {
        const char *name;
        enum log_level level;
    } LEVELS[] = {{"debug", LOG_LEVEL_DEBUG}, {"info", LOG_LEVEL_INFO},
                  {"warn", LOG_LEVEL_WARN},   {"warning", LOG_LEVEL_WARN},
                  {"error", LOG_LEVEL_ERROR}, {"dpanic", LOG_LEVEL_ERROR},
                  {"panic", LOG_LEVEL_ERROR}, {"fatal", LOG_LEVEL_ERROR}};
    const char *text =
        as_etcd_is_true(raw, "debug") ? "debug" : as_etcd_text(raw, "log-level");
    for (size_t i = 0; i < sizeof LEVELS / sizeof LEVELS[0]; i++) {
        if (text_equals_any_case(view_of_text(text), LEVELS[i].name)) {
            settings->log_level =
                (uint32_t)prefer_ours("log-level", "CONSENS_LOG_LEVEL", LEVELS[i].level,
                                      LOG_LEVEL_INFO, settings->log_level);
            return true;
        }
    }
    return text[0] == '\0' ||
           refuse_value(raw, "log-level", "debug, info, warn, error, panic or fatal",
                        out_error);
}

// The option ttl of `jwt,...` takes the place of auth-token-ttl.
static int64_t find_login_ttl_s(const struct as_etcd_raw_settings *raw)
{
    const char *option = strstr(as_etcd_text(raw, "auth-token"), ",ttl=");
    char text[TEXT_SHOWN_BYTES] = "";
    int64_t ns = 0;
    if (option != nullptr) {
        option += strlen(",ttl=");
        (void)snprintf(text, sizeof text, "%.*s", (int)strcspn(option, ","), option);
    }
    return as_etcd_parse_duration(text, &ns) && ns > 0
               ? (ns - 1) / (1000 * NS_PER_MS) + 1
               : as_etcd_number(raw, "auth-token-ttl");
}

// As in etcd, a value out of range selects the default or the nearest one.
static void take_numbers(const struct as_etcd_raw_settings *raw,
                         struct settings *settings)
{
    int64_t progress_ns = as_etcd_number(raw, "watch-progress-notify-interval");
    if (progress_ns > 0) {
        int64_t ms = clamp(progress_ns / NS_PER_MS, PROGRESS_MS_MIN, PROGRESS_MS_MAX);
        settings->progress_interval_ms = prefer_ours(
            "watch-progress-notify-interval", "CONSENS_WATCH_PROGRESS_NOTIFY_INTERVAL",
            (uint64_t)ms, 0, settings->progress_interval_ms);
    }
    settings->as_etcd.learners_max =
        (uint32_t)clamp(as_etcd_number(raw, "max-learners"), 0, SETTINGS_NODES_MAX);
    int64_t cost = as_etcd_number(raw, "bcrypt-cost");
    if (cost >= BCRYPT_COST_MIN && cost <= BCRYPT_COST_MAX) {
        settings->as_etcd.bcrypt_cost = (uint32_t)cost;
    } else if (cost != 0) {
        log_line(LOG_LEVEL_WARN,
                 "event=setting_ignored name=bcrypt-cost meaning=\"it is not between %d "
                 "and %d\"",
                 BCRYPT_COST_MIN, BCRYPT_COST_MAX);
    }
    settings->as_etcd.quota_bytes =
        (uint64_t)clamp(as_etcd_number(raw, "quota-backend-bytes"), 0, INT64_MAX / 2);
    settings->as_etcd.request_bytes_max = as_etcd_number(raw, "max-request-bytes");
    settings->as_etcd.txn_operations_max = as_etcd_number(raw, "max-txn-ops");
    settings->as_etcd.login_ttl_s = (uint32_t)clamp(find_login_ttl_s(raw), 0, INT32_MAX);
}

/*
 * Turns etcd's auto-compaction into the history to retain, in revisions or as a time; a bare number
 * then means hours. A bad value only warns, as the manual promises.
 */
static void take_retention(const struct as_etcd_raw_settings *raw,
                           struct settings *settings)
{
    const char *mode = as_etcd_text(raw, "auto-compaction-mode");
    const char *text = as_etcd_text(raw, "auto-compaction-retention");
    bool counts_revisions = strcmp(mode, "revision") == 0;
    if (!counts_revisions && mode[0] != '\0' && strcmp(mode, "periodic") != 0) {
        log_line(LOG_LEVEL_WARN,
                 "event=setting_ignored name=auto-compaction-mode meaning=\"expected "
                 "periodic or revision; the node uses periodic\"");
    }
    char *unit = nullptr;
    int64_t number = strtoll(text, &unit, 10);
    if ((*unit != '\0' && !as_etcd_parse_duration(text, &number)) || number < 0) {
        log_line(
            LOG_LEVEL_WARN,
            "event=setting_ignored name=auto-compaction-retention meaning=\"expected "
            "a whole number, or a duration such as 30m or 168h\"");
    } else if (counts_revisions) { // etcd takes the nanoseconds of a duration, too
        settings->retention_revisions = (uint64_t)number;
    } else {
        int64_t ms =
            *unit == '\0' ? clamp(number, 0, INT32_MAX) * HOUR_MS : number / NS_PER_MS;
        uint64_t least_ms = settings->retention_ms > 0 ? settings->retention_ms
                                                       : LIMIT_RETENTION_DEFAULT_MS;
        if (ms > 0) {
            settings->retention_ms =
                (uint64_t)clamp(ms, (int64_t)least_ms, LIMIT_RETENTION_MS);
        }
    }
}

/*
 * The shortest TTL that etcd grants with these settings: 1.5 election timeouts in whole heartbeats,
 * rounded up to seconds. The replay of etcd's log needs it to give each lease the same TTL as etcd
 * did.
 */
static int64_t find_lease_min_s(const struct as_etcd_raw_settings *raw)
{
    int64_t beat_ms = clamp(as_etcd_number(raw, "heartbeat-interval"), 0, INT32_MAX);
    int64_t timeout_ms = clamp(as_etcd_number(raw, "election-timeout"), 0, INT32_MAX);
    beat_ms = beat_ms > 0 ? beat_ms : 100;
    int64_t beats = (timeout_ms > 0 ? timeout_ms : 1000) / beat_ms * 3 / 2;
    return (beats * beat_ms - 1) / 1000 + 1;
}

static bool listens_only_on_loopback(const struct settings *settings)
{
    const char *http = settings->nodes[0].http;
    bool is_local = http[0] == '\0' || address_text_is_loopback("", http);
    for (uint32_t i = 0; i < settings->as_etcd.listener_count; i++) {
        const struct as_etcd_listener *listener = &settings->as_etcd.listeners[i];
        is_local = is_local && (listener->is_metrics ||
                                address_text_is_loopback("", listener->address));
    }
    return is_local;
}

bool as_etcd_apply(const struct settings_source *source,
                   struct settings *settings,
                   struct error *out_error)
{
    const struct as_etcd_raw_settings *raw = source->as_etcd;
    struct as_etcd *etcd = &settings->as_etcd;
    etcd->is_on = true;
    etcd->lease_min_s = find_lease_min_s(raw);
    take_numbers(raw, settings);
    take_retention(raw, settings);
    bool allows_any_host =
        settings->is_insecure || as_etcd_text(raw, "host-whitelist")[0] == '*';
    if (!check_native(source, settings, out_error) ||
        !take_directories(raw, settings, out_error) ||
        !as_etcd_check_refused(raw, etcd, out_error) ||
        !take_secret(raw, settings, out_error) ||
        !as_etcd_apply_node(source, settings, out_error)) {
        return false;
    }
    settings->checks_every_host = !allows_any_host && listens_only_on_loopback(settings);
    return take_tls(raw, settings, out_error) && take_cluster(raw, settings, out_error) &&
           take_log_level(raw, settings, out_error) &&
           copy_list(raw, "cors", etcd->cors, sizeof etcd->cors, out_error);
}
