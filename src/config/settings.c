#include "config/settings.h"

#include "base/check.h"
#include "base/error.h"
#include "base/extremes.h"
#include "base/limits.h"
#include "base/limits/memory.h"
#include "base/log.h"
#include "base/text.h"
#include "config/address.h"
#include "config/cgroup.h"
#include "config/etcd/apply.h"
#include "config/machine.h"
#include "config/members.h"
#include "config/schema.h"
#include "config/variables.h"
#include "config/zpl.h"

#include <string.h>
#include <strings.h>
#include <sys/stat.h>
#include <unistd.h>

enum {
    EXIT_CONFIGURATION = 2,
    EXIT_UNAVAILABLE = 69,
    // With an etcd port, the default history has at least this size and at most this part of the
    // memory budget.
    ETCD_HISTORY_BYTES = 64 * 1024 * 1024,
    HISTORY_PART = 8,
    DEFAULT_THREADS_MAX = 8, // more would wait for the engine
};

void settings_source_from_environment(struct settings_environment *environment,
                                      struct settings_source *out_source)
{
    char (*texts)[ENVIRONMENT_TEXT_BYTES] = environment->texts;
    *out_source = (struct settings_source){
        .file = environment_read("CONSENS_CONFIG", texts[0]),
        .node = environment_read("CONSENS_NODE", texts[1]),
        .cluster = environment_read("CLUSTER", texts[2]),
        .port = environment_read("PORT", texts[3]),
        .join = environment_read("CONSENS_JOIN", texts[4]),
        .nodes = environment_read("CONSENS_NODES", texts[5]),
        .step_trace = environment_read("CONSENS_TRACE", texts[6]),
        .variables = environ,
    };
    if (out_source->join == nullptr) {
        out_source->join = environment_read("JOIN", texts[4]);
    }
}

void settings_warn_of_unknown(const struct settings_source *source)
{
    for (char *const *at = source->variables; at != nullptr && *at != nullptr; at++) {
        struct error warning;
        if (variables_is_unknown(*at, &warning)) {
            log_line(LOG_LEVEL_WARN, "event=unknown_variable meaning=\"%s\"",
                     warning.text);
        }
    }
}

void settings_warn_of_fixed_history(const struct settings *settings)
{
    bool has_retention = settings->retention_ms > 0 || settings->retention_revisions > 0;
    if (has_retention && settings->history_retention_ms == 0 &&
        settings->limit_history_bytes < settings->budget_bytes / HISTORY_PART) {
        log_line(LOG_LEVEL_WARN,
                 "event=retention_ignored history_bytes=%llu meaning=\"the retention has "
                 "no effect, because server/limits/history fixes the history's size. "
                 "Remove that setting, so that the history can grow\"",
                 (unsigned long long)settings->limit_history_bytes);
    }
}

static bool is_set(const struct settings_source *source, const char *name)
{
    char text[ENVIRONMENT_TEXT_BYTES];
    return environment_find(source->variables, name, text) != nullptr;
}

// Makes a relative path relative to the configuration file, which then works from any directory.
static bool anchor_path(const char *file, char *path, struct error *out_error)
{
    const char *slash = strrchr(file, '/');
    size_t bytes = strlen(path);
    if (bytes == 0 || path[0] == '/' || slash == nullptr) {
        return true;
    }
    size_t directory_bytes = (size_t)(slash - file) + 1;
    if (directory_bytes + bytes >= SETTINGS_PATH_BYTES) {
        return error_set(out_error, "%s: the path of %s has more than %d characters",
                         file, path, SETTINGS_PATH_BYTES - 1);
    }
    memmove(path + directory_bytes, path, bytes + 1);
    memcpy(path, file, directory_bytes);
    return true;
}

// Without a secret these settings would be ignored, and the node would look more secure than it is.
static bool check_security(const struct settings_source *source,
                           const struct settings *settings,
                           struct error *out_error)
{
    const char *key = nullptr;
    const char *variable = "CONSENS_CLIENT_SECURE";
    for (uint32_t i = 0; i < settings->node_count; i++) {
        key = settings->nodes[i].client_secure[0] != '\0' ? "client-secure" : key;
    }
    if (settings->tls_client_ca[0] != '\0') {
        key = "server/tls/client-ca";
        variable = "CONSENS_TLS_CLIENT_CA";
    }
    if (settings->tls_certificate[0] != '\0') {
        key = "server/tls/certificate";
        variable = "CONSENS_TLS_CERTIFICATE";
    }
    if (key != nullptr && settings->secret[0] == '\0') {
        if (is_set(source, variable)) {
            (void)error_set(out_error, "%s needs CONSENS_SECRET", variable);
        } else {
            (void)error_set(out_error, "%s: %s needs cluster/secret", source->file, key);
        }
        error_add(out_error, ", without which a node has no encryption and no "
                             "authentication; see security.md");
        return false;
    }
    if ((settings->tls_certificate[0] == '\0') == (settings->tls_key[0] == '\0')) {
        return true;
    }
    if (is_set(source, "CONSENS_TLS_CERTIFICATE") || is_set(source, "CONSENS_TLS_KEY")) {
        (void)error_set(out_error,
                        "only one of CONSENS_TLS_CERTIFICATE and CONSENS_TLS_KEY is set");
    } else {
        (void)error_set(out_error, "%s: server/tls has only one of certificate and key",
                        source->file);
    }
    error_add(out_error, "; set both, even if they name the same file");
    return false;
}

static bool load_file(const struct settings_source *source,
                      struct settings *settings,
                      struct error *out_error)
{
    struct zpl *zpl = zpl_load(source->file, out_error);
    if (zpl == nullptr) {
        return false;
    }
    settings->is_file_blank = zpl_is_blank(zpl);
    bool is_good = schema_apply_file(source->file, zpl, settings, out_error);
    zpl_destroy(&zpl);
    return is_good && anchor_path(source->file, settings->secret, out_error) &&
           anchor_path(source->file, settings->tls_certificate, out_error) &&
           anchor_path(source->file, settings->tls_key, out_error) &&
           anchor_path(source->file, settings->tls_client_ca, out_error);
}

static bool add_listed(const struct settings_source *source,
                       struct settings *settings,
                       struct error *out_error)
{
    if (settings->node_count > 0) {
        return error_set(out_error,
                         "%s names the nodes of the cluster, and CONSENS_NODES does too, "
                         "which is ambiguous; use only one of them",
                         source->file);
    }
    if (source->cluster != nullptr || source->port != nullptr) {
        return error_set(out_error,
                         "CONSENS_NODES cannot be combined with %s; unset that. "
                         "CONSENS_HTTP sets the port",
                         source->cluster != nullptr ? "CLUSTER" : "PORT");
    }
    return members_add_listed(source, settings, out_error);
}

static bool choose_members(const struct settings_source *source,
                           struct settings *settings,
                           struct error *out_error)
{
    settings->is_from_variables =
        source->nodes != nullptr ||
        (settings->node_count == 0 && is_set(source, "CONSENS_HTTP"));
    if (source->nodes != nullptr) {
        if (!add_listed(source, settings, out_error)) {
            return false;
        }
    } else if ((source->http != nullptr || settings->is_from_variables) &&
               !members_add_own(source, settings, out_error)) {
        return false;
    }
    settings->is_file_cluster = settings->node_count > 0;
    if (!settings->is_file_cluster) {
        return members_from_environment(source, settings, out_error);
    }
    if (source->cluster != nullptr || source->port != nullptr) {
        return error_set(
            out_error,
            "%s names the nodes of the cluster, and %s is set too, which is ambiguous; "
            "unset %s, or start without the file (--config, CONSENS_CONFIG)",
            source->file, source->cluster != nullptr ? "CLUSTER" : "PORT",
            source->cluster != nullptr ? "CLUSTER" : "PORT");
    }
    return members_from_file(source, settings, out_error);
}

static bool apply_flag(const char *path,
                       const char *text,
                       const char *label,
                       struct settings *settings,
                       struct error *out_error)
{
    return text == nullptr || schema_apply_text(path, text, label, settings, out_error);
}

static bool
parse_join_url(const char *text, struct settings *settings, struct error *out_error)
{
    if (value_join_form(text) == JOIN_FORM_ONLY) {
        settings->is_join = true; // as 1, but even for a node that is alone
        return true;
    }
    char url[SETTINGS_TEXT_BYTES] = "";
    bool is_https = strncasecmp(text, "https://", strlen("https://")) == 0;
    const char *scheme = is_https ? "https://" : "http://";
    struct address address = {};
    struct error why = {};
    size_t bytes = strlen(text);
    bytes -= text[bytes - 1] == '/' ? 1 : 0; // from a browser
    (void)snprintf(url, sizeof url, "%.*s", (int)bytes, text);
    // The text is not repeated: it may hold a token.
    if (!address_read(scheme, url, &address, &why)) {
        return error_set(
            out_error,
            "the URL of --join (or CONSENS_JOIN, JOIN, server/join) is invalid: "
            "%.400s; expected the "
            "HTTP address of a member, such as http://localhost:3000",
            why.text);
    }
    // The host stays as typed, even localhost: a proxy chooses the site by it.
    memcpy(settings->join_url, url, sizeof url);
    memcpy(settings->join_url, scheme, strlen(scheme)); // in lower case
    if (is_https && settings->secret[0] == '\0') {
        return error_set(out_error,
                         "--join=%s needs the cluster's secret; pass its file with "
                         "--secret or CONSENS_SECRET, or set cluster/secret",
                         settings->join_url);
    }
    if (settings->is_name_default) { // it would replace another such node
        return error_set(
            out_error,
            "a node that joins needs a name of its own; set "
            "CONSENS_NODE. Without it, a node is called " SETTINGS_NAME_DEFAULT);
    }
    const char *advertised = settings->own_written.peer_advertise;
    if (address_read("tcp://", advertised, &address, &why) && address_is_any(&address)) {
        return error_set(
            out_error, "--join: the members cannot connect to %s; set %s", advertised,
            settings->is_from_variables
                ? "CONSENS_PEER_ADVERTISE=tcp://HOST:PORT"
                : "peer-advertise in the file, or give --http an address of this "
                  "machine");
    }
    settings->is_join = true;
    return true;
}

static bool parse_join(const struct settings_source *source,
                       struct settings *settings,
                       struct error *out_error)
{
    const char *text = source->join;
    const char *name = is_set(source, "CONSENS_JOIN") ? "CONSENS_JOIN" : "JOIN";
    char from_file[SETTINGS_TEXT_BYTES];
    memcpy(from_file, settings->join_url, sizeof from_file);
    memset(settings->join_url, 0, sizeof settings->join_url);
    if (text == nullptr) {
        return from_file[0] == '\0' || parse_join_url(from_file, settings, out_error);
    }
    if (value_join_form(text) != JOIN_FORM_BOOL) {
        return parse_join_url(text, settings, out_error);
    }
    const struct value_rule rule = {.type = VALUE_BOOL};
    struct value value = {};
    struct error ignored = {};
    if (!value_parse(&rule, text, &value, &ignored)) {
        return error_set(
            out_error,
            "%s=%.64s is invalid: expected true, false, only or a member's URL", name,
            text);
    }
    if (value.number == 0) {
        settings->is_join = false;
        return true;
    }
    if (from_file[0] != '\0') {
        return parse_join_url(from_file, settings, out_error);
    }
    // A list of any length goes with the same variables.
    if (settings->node_count == 1 && source->nodes == nullptr) {
        return error_set(
            out_error,
            "%s=%s, but this node is alone and has no cluster to join; pass a member's "
            "address as --join=URL, name the other nodes in %s or in the file, or "
            "unset %s",
            name, text, settings->is_from_variables ? "CONSENS_NODES" : "CLUSTER", name);
    }
    settings->is_join = true;
    return true;
}

static bool check_join(const struct settings_source *source,
                       struct settings *settings,
                       struct error *out_error)
{
    settings->is_replica = settings->is_replica || source->is_replica;
    if (settings->is_join) {
        return true;
    }
    if (settings->is_unlisted && !source->is_offline) {
        return error_set(
            out_error,
            "CONSENS_NODES does not list %s, so it cannot found the cluster. "
            "To let it join, set CONSENS_JOIN=1. If it is one of the listed "
            "nodes, correct its host name or set CONSENS_NODE",
            settings->nodes[settings->node_index].name);
    }
    return !settings->is_replica ||
           error_set(out_error,
                     "%s. To take the vote from a member, run consens member demote NAME",
                     source->is_replica
                         ? "--replica needs --join"
                         : "CONSENS_REPLICA needs CONSENS_JOIN, and a cluster to join");
}

static bool
parse_step_trace(const char *text, struct settings *settings, struct error *out_error)
{
    if (text == nullptr) {
        return true;
    }
    if (strlen(text) >= sizeof settings->step_trace) {
        return error_set(
            out_error,
            "CONSENS_TRACE is invalid: expected a file name of at most %zu characters",
            sizeof settings->step_trace - 1);
    }
    memcpy(settings->step_trace, text, strlen(text) + 1);
    return true;
}

static bool apply_flags(const struct settings_source *source,
                        struct settings *settings,
                        struct error *out_error)
{
    return apply_flag("server/log/durability", source->durability, "--durability",
                      settings, out_error) &&
           apply_flag("server/log/level", source->log_level, "--log-level", settings,
                      out_error) &&
           parse_join(source, settings, out_error) &&
           check_join(source, settings, out_error) &&
           parse_step_trace(source->step_trace, settings, out_error);
}

static void name_directory(struct settings *settings)
{
    const char *name = settings->nodes[settings->node_index].name;
    // A node that is named after its first address keeps its directory when it moves.
    bool has_own = settings->is_file_cluster && strchr(name, ':') == nullptr;
    (void)snprintf(settings->data_directory, sizeof settings->data_directory, "%s%s%s",
                   settings->data, has_own ? "/" : "", has_own ? name : "");
}

// The file's author may have meant the working directory. Starting empty would hide the data there.
static bool anchor_data(const struct settings_source *source,
                        struct settings *settings,
                        struct error *out_error)
{
    char beside[sizeof settings->data_directory + sizeof "/superblock"];
    struct stat here;
    struct stat there;
    int bytes = (int)strlen(settings->data_directory);
    (void)snprintf(beside, sizeof beside, "%s/superblock", settings->data_directory);
    bool has_data_here = access(beside, F_OK) == 0;
    beside[bytes] = '\0';
    if (!anchor_path(source->file, settings->data, out_error)) {
        return false;
    }
    name_directory(settings);
    return source->is_client || !has_data_here ||
           (stat(beside, &here) == 0 && stat(settings->data_directory, &there) == 0 &&
            here.st_dev == there.st_dev && here.st_ino == there.st_ino) ||
           error_set(out_error,
                     "%s: server/data is relative to this file, which gives %.400s, but "
                     "the working directory has a node's data in %.400s; write the "
                     "absolute path of the right one",
                     source->file, settings->data_directory, beside);
}

/*
 * A node without a name has the default directory itself. A named one must not live in there, or it
 * would be deleted with it. It gets DEFAULT-NAME, and keeps that from then on.
 */
static void maybe_move_apart(struct settings *settings)
{
    const struct settings_node *own = &settings->nodes[settings->node_index];
    char apart[sizeof SETTINGS_DATA_DEFAULT "-" + SETTINGS_NAME_BYTES];
    (void)snprintf(apart, sizeof apart, SETTINGS_DATA_DEFAULT "-%s", own->name);
    bool is_new = strcmp(settings->data, settings->data_directory) != 0 &&
                  access(settings->data_directory, F_OK) != 0;
    bool has_url = settings->join_url[0] != '\0';
    // A node that knows only a URL may start before the node without a name that it joins.
    bool may_nest = has_url && settings->node_count == 1 && own->line == 0;
    // Variables may only have renamed that node. The start refuses that (FILES_RENAMED).
    bool is_renamed = settings->is_from_variables && !settings->is_unlisted && !has_url;
    bool would_nest =
        !is_renamed && access(SETTINGS_DATA_DEFAULT "/superblock", F_OK) == 0;
    if (is_new && (may_nest || would_nest || access(apart, F_OK) == 0)) {
        memcpy(settings->data, apart, sizeof apart);
        name_directory(settings);
    }
}

static bool choose_directory(const struct settings_source *source,
                             struct settings *settings,
                             struct error *out_error)
{
    const struct settings_node *own = &settings->nodes[settings->node_index];
    char *data = settings->data;
    size_t data_bytes = sizeof settings->data;
    bool is_given = data[0] != '\0';
    bool is_numbered = source->port != nullptr || source->cluster != nullptr;
    if (!is_given) {
        (void)snprintf(data, data_bytes, SETTINGS_DATA_DEFAULT);
    }
    if (!is_given && is_numbered) {
        (void)snprintf(data, data_bytes, SETTINGS_DATA_DEFAULT "-%s",
                       address_split(own->http).port);
    }
    name_directory(settings);
    if (!is_given && !is_numbered) {
        maybe_move_apart(settings);
    }
    bool is_from_file =
        is_given && source->data == nullptr && !is_set(source, "CONSENS_DATA");
    return !is_from_file || anchor_data(source, settings, out_error);
}

static void choose_memory(struct settings *settings)
{
    uint64_t limit = settings->limit_memory;
    bool is_share = limit <= VALUE_SHARE_MAX;
    uint64_t machine_bytes = cgroup_memory_bytes("");
    settings->limit_memory_bytes =
        is_share ? machine_bytes / VALUE_SHARE_MAX * limit : limit;
    settings->budget_bytes =
        memory_budget_for(settings->limit_memory_bytes, machine_bytes);
}

/*
 * Sets the number of threads for each of gRPC, TLS handshakes and password checks: server/threads,
 * or half of the usable cores. DEFAULT_THREADS_MAX caps only that default. HTTP gets half as many,
 * counted before the cap.
 */
static void choose_threads(struct settings *settings)
{
    uint64_t wanted =
        settings->threads > 0 ? settings->threads : larger(machine_count_cores() / 2, 1);
    settings->thread_count =
        (uint32_t)larger(smaller(wanted, DEFAULT_THREADS_MAX), settings->threads);
    settings->http_worker_count = (uint32_t)larger(smaller(wanted, LIMIT_THREADS) / 2, 1);
}

// Any node's etcd port counts, so that all nodes of one file accept the same writes.
static void choose_limits(const struct settings_source *source,
                          uint64_t value_bytes,
                          uint64_t history_bytes,
                          struct settings *settings)
{
    uint64_t key_bytes = LIMIT_SHORT_KEY_BYTES;
    for (uint32_t i = 0; i < settings->node_count; i++) {
        if (settings->nodes[i].etcd[0] != '\0') {
            settings->has_etcd = true;
            history_bytes = ETCD_HISTORY_BYTES;
        }
    }
    if (settings->has_etcd || source->has_etcd_data) {
        key_bytes = LIMIT_KEY_BYTES;
        value_bytes = LIMIT_VALUE_BYTES;
    }
    if (settings->limit_key_bytes == 0) {
        settings->limit_key_bytes = key_bytes;
    }
    if (settings->limit_value_bytes == 0) {
        settings->limit_value_bytes = value_bytes;
    }
    if (settings->limit_history_bytes == 0) {
        settings->limit_history_bytes = history_bytes;
        if (settings->retention_ms == 0) {
            settings->retention_ms = LIMIT_RETENTION_DEFAULT_MS;
        }
        settings->history_retention_ms =
            larger(settings->retention_ms, settings->has_etcd ? LIMIT_HISTORY_MS : 0);
    }
    uint64_t share_bytes = settings->budget_bytes / HISTORY_PART;
    bool takes_share = settings->history_retention_ms > 0 && share_bytes > history_bytes;
    settings->history_bytes_max =
        takes_share ? share_bytes : settings->limit_history_bytes;
}

/* Only its form is checked here, because its upper bound depends on the data. */
static bool check_jump(const char *text, struct error *out_error)
{
    uint64_t jump = 0;
    char shown[TEXT_SHOWN_BYTES];
    text_show(view_of_text(text), shown);
    return text[0] == '\0' || text_parse_u64(view_of_text(text), &jump) ||
           error_set(out_error,
                     "server/bump-revision (CONSENS_BUMP_REVISION): \"%s\" is invalid: "
                     "expected a whole number, such as 1000000000",
                     shown);
}

/* A trial node starts empty whenever its data is missing, which no real cluster may do. */
static bool check_trial(const struct settings *settings, struct error *out_error)
{
    return !settings->is_trial ||
           (settings->node_count == 1 && settings->secret[0] == '\0') ||
           error_set(
               out_error,
               "server/trial (CONSENS_TRIAL) is for a single node without a secret. "
               "Remove it, and found the cluster with consens bootstrap");
}

static bool load_native(const struct settings_source *source,
                        struct settings *settings,
                        struct error *out_error)
{
    if (source->secret != nullptr &&
        source->secret[0] == '\0') { // in a file, "" means none
        return error_set(out_error,
                         "--secret is empty; pass the secret's file, or omit the option");
    }
    settings->is_insecure |= settings->is_trial;
    if (!apply_flag("cluster/secret", source->secret, "--secret", settings, out_error) ||
        !apply_flag("server/data", source->data, "--data", settings, out_error) ||
        !choose_members(source, settings, out_error)) {
        return false;
    }
    if (!source->is_client &&
        (!check_security(source, settings, out_error) ||
         !check_trial(settings, out_error) || !check_jump(settings->jump, out_error) ||
         !apply_flags(source, settings, out_error))) {
        return false;
    }
    settings->checks_every_host = settings->secret[0] == '\0' && !settings->is_insecure;
    settings->awaits_bootstrap = !settings->checks_every_host && !settings->is_trial;
    return choose_directory(source, settings, out_error);
}

static bool load_as_etcd(const struct settings_source *source,
                         struct settings *settings,
                         struct error *out_error)
{
    return as_etcd_apply(source, settings, out_error) &&
           check_jump(settings->jump, out_error) &&
           parse_step_trace(source->step_trace, settings, out_error);
}

static bool load(const struct settings_source *source,
                 struct settings *settings,
                 struct error *out_error)
{
    schema_apply_defaults(settings);
    // These defaults depend on the members.
    uint64_t value_bytes = settings->limit_value_bytes;
    uint64_t history_bytes = settings->limit_history_bytes;
    settings->limit_key_bytes = 0;
    settings->limit_value_bytes = 0;
    settings->limit_history_bytes = 0;
    settings->data[0] = '\0';
    if (source->file != nullptr && !load_file(source, settings, out_error)) {
        return false;
    }
    if (!variables_apply(source, settings, out_error) ||
        (!source->is_client && !variables_check_filled(source, settings, out_error))) {
        return false;
    }
    for (char *at = settings->http_names; (at = strchr(at, ',')) != nullptr;) {
        *at = ' '; // as in the other lists
    }
    if (source->as_etcd != nullptr ? !load_as_etcd(source, settings, out_error)
                                   : !load_native(source, settings, out_error)) {
        return false;
    }
    settings->is_adopt = settings->is_adopt || source->is_adopt;
    machine_add_hosts(settings, &settings->nodes[settings->node_index]);
    if (!source->is_client) { // the control groups can take hundreds of files to read
        choose_memory(settings);
        choose_threads(settings);
    }
    choose_limits(source, value_bytes, history_bytes, settings);
    CHECK(settings->node_index < settings->node_count);
    return true;
}

int settings_load(const struct settings_source *source,
                  struct settings *out_settings,
                  char *out_error,
                  size_t error_bytes)
{
    struct settings settings;
    // Zeroes the padding too, so that equal settings compare equal with memcmp().
    memset(&settings, 0, sizeof settings);
    struct error error = {};
    if (!load(source, &settings, &error)) {
        (void)snprintf(out_error, error_bytes, "%s", error.text);
        return settings.is_name_unknown ? EXIT_UNAVAILABLE : EXIT_CONFIGURATION;
    }
    memcpy(out_settings, &settings, sizeof settings);
    return 0;
}

const char *settings_durability_word(uint32_t durability)
{
    return durability == SETTINGS_INTERVAL ? "interval"
           : durability == SETTINGS_NONE   ? "none"
                                           : nullptr;
}
