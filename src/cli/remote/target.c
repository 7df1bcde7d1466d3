/* target.c - decides which cluster a command reaches, and with which credential. */
#include "cli/remote/target.h"

#include "base/check.h"
#include "base/fs/files.h"
#include "base/log.h"
#include "cli/commands.h"
#include "cli/console.h"
#include "cli/remote/advice.h"
#include "cli/remote/gateway.h"
#include "cli/remote/input.h"
#include "cli/remote/sources.h"
#include "cli/remote/tunnel.h"
#include "cli/remote/url.h"
#include "client/client.h"
#include "client/request.h"
#include "config/environment.h"
#include "config/members.h"
#include "config/settings.h"
#include "config/variables.h"
#include "protocol/api/accounts.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum {
    ENDPOINTS_BYTES = CONSENS_ENDPOINTS_MAX * ENDPOINT_BYTES + 1,
    TOKEN_FILE_BYTES_MAX = 4096,
};

static_assert((int)SETTINGS_PATH_BYTES <= (int)CREDENTIAL_PATH_BYTES, "a path fits");

/* ---- options and variables --------------------------------------------------------- */

static bool parse_token_file(const char *path, struct token *out, struct error *out_error)
{
    struct cs_buffer text = {};
    struct error reason = {};
    int error = input_read_file(path, TOKEN_FILE_BYTES_MAX, &text);
    bool is_token = error == 0 && token_parse(view_of_buffer(&text), out, &reason);
    buffer_fini(&text);
    if (error != 0 && strncmp(path, TOKEN_PREFIX, strlen(TOKEN_PREFIX)) == 0) {
        return error_set(out_error,
                         "--token-file takes the name of a file; pass the token "
                         "itself in CONSENS_TOKEN");
    }
    if (error != 0) {
        return error_set(out_error, "cannot read the token file %s: %s%s", path,
                         files_strerror(error).text, error == EACCES ? "; try sudo" : "");
    }
    return is_token || error_set(out_error, "%s: %s", path, reason.text);
}

/* NULL unsets the variable. No other thread exists. NOLINTBEGIN(concurrency-mt-unsafe) */
static void set_variable(const char *name, const char *value)
{
    bool is_set = (value != nullptr ? setenv(name, value, 1) : unsetenv(name)) == 0;
    CHECK(is_set);
}
// NOLINTEND(concurrency-mt-unsafe)

void target_export(const struct target_options *options)
{
    if (options->endpoints != nullptr || options->config != nullptr) {
        set_variable("CONSENS_ENDPOINTS", options->endpoints);
        set_variable("CONSENS_CONFIG", options->config);
    }
    if (options->secret != nullptr) {
        set_variable("CONSENS_SECRET", options->secret);
    }
    if (options->token_file != nullptr) {
        set_variable("CONSENS_TOKEN", options->token);
        set_variable("CONSENS_USER", nullptr);
    }
    if (options->account.name[0] != '\0') {
        set_variable("CONSENS_USER", options->account.name);
        set_variable("CONSENS_PASSWORD", options->account.password);
        set_variable("CONSENS_TOKEN", nullptr);
    }
    const char *const files[][2] = {{"CONSENS_CA", options->ca},
                                    {"ETCDCTL_CACERT", options->tls.authority},
                                    {"ETCDCTL_CERT", options->tls.certificate},
                                    {"ETCDCTL_KEY", options->tls.key}};
    for (size_t i = 0; i < sizeof files / sizeof *files; i++) {
        if (files[i][1] != nullptr) {
            set_variable(files[i][0], files[i][1]);
        }
    }
}

static bool differs_from_variable(const char *option, const char *name)
{
    char text[ENVIRONMENT_TEXT_BYTES];
    const char *value = environment_read(name, text);
    return option != nullptr && (value == nullptr || strcmp(option, value) != 0);
}

/* If so, the fencing tokens that a nested `consens lock` inherits may be of another cluster. */
bool target_overrides_cluster(const struct target_options *options)
{
    return differs_from_variable(options->endpoints, "CONSENS_ENDPOINTS") ||
           differs_from_variable(options->config, "CONSENS_CONFIG");
}

/* ---- the settings ------------------------------------------------------------------ */

static bool has_secure_port(const struct settings_node *node)
{
    return node->client_secure[0] != '\0';
}

/* While a cluster is being secured, only `client-secure` speaks CURVE. True if some node has it,
 * with the port of `given` unless that is NULL or a URL. */
static bool offers_secure_port(const struct settings *settings,
                               const struct endpoint *given)
{
    for (uint32_t i = 0; i < settings->node_count; i++) {
        struct address address;
        struct error ignored = {};
        if (address_read("tcp://", settings->nodes[i].client_secure, &address,
                         &ignored) &&
            (given == nullptr || given->locate != nullptr ||
             given->address.port == address.port)) {
            return true;
        }
    }
    return false;
}

/*
 * Lists the client endpoints of the nodes. In a node's own container, that node comes first, at an
 * address that needs neither a name server nor a port mapping.
 */
static void
list_endpoints(const struct settings *settings, bool is_secure, char out[ENDPOINTS_BYTES])
{
    bool needs_secure_port = is_secure && settings_security(settings) == SETTINGS_MIXED;
    bool is_inside = settings->is_from_variables && settings->has_own_node;
    uint32_t first = is_inside ? settings->node_index : 0;
    out[0] = '\0';
    for (uint32_t i = 0; i < settings->node_count; i++) {
        const struct settings_node *node =
            &settings->nodes[(first + i) % settings->node_count];
        char endpoint[SETTINGS_TEXT_BYTES] = "";
        size_t used = strlen(out);
        if (needs_secure_port && !has_secure_port(node)) {
            continue;
        }
        if (is_inside && i == 0) {
            members_format_local("tcp://",
                                 needs_secure_port ? node->client_secure : node->client,
                                 endpoint);
        } else if (needs_secure_port) {
            members_secure_endpoint(node, endpoint);
        } else {
            members_client_endpoint(node, endpoint);
        }
        (void)snprintf(out + used, ENDPOINTS_BYTES - used, "%s,", endpoint);
    }
}

int target_load_secrets(const char *command,
                        const struct target_options *options,
                        struct secrets *out_secrets)
{
    struct sources sources = {};
    struct settings settings = {};
    struct error error = {
        "the secret is missing; pass --config FILE or --secret FILE, or set "
        "CONSENS_SECRET"};
    sources_read(options, &sources);
    if ((sources.secret == nullptr && !sources_add_system_file(&sources, &error)) ||
        (sources.config == nullptr && sources.secret == nullptr) ||
        !sources_load_settings(&sources, &settings, &error)) {
        return console_fail(command, CLI_USAGE, &error);
    }
    if (settings_security(&settings) == SETTINGS_OPEN) {
        (void)error_set(&error,
                        "%s does not set cluster/secret, so the cluster has no tokens",
                        sources.config);
        return console_fail(command, CLI_USAGE, &error);
    }
    if (!secrets_load(settings.secret, out_secrets, &error)) {
        error_add(&error, ". " ADVICE_SECRET);
        return console_fail(command, CLI_DENIED, &error);
    }
    return CLI_OK;
}

/* ---- the credential ---------------------------------------------------------------- */

static const char SECRET_MISMATCH[] =
    "the node's key does not follow from the secret file; the file is outdated or "
    "belongs to another cluster";

/* Each line of the secret file yields a root token and the server key that belongs to it. */
static bool load_root(struct client_credential *credential, struct error *out_error)
{
    struct secrets secrets;
    if (!secrets_load(credential->file, &secrets, out_error)) {
        return false;
    }
    for (uint32_t i = 0; i < secrets.count; i++) {
        struct token token = secret_root_token(&secrets.lines[i]);
        credential->keys[i].own = curve_pair_of(token.secret);
        memcpy(credential->keys[i].server_key, token.server_key, CURVE_KEY_BYTES);
    }
    credential->key_count = secrets.count;
    return true;
}

/* Runs on the client's I/O thread. */
static void reload_root(struct client_credential *credential)
{
    struct error ignored = {};
    (void)load_root(credential, &ignored);
}

static bool act_as_root(const struct settings *settings,
                        struct client_credential *out_credential,
                        struct error *out_error)
{
    *out_credential = (struct client_credential){.mismatch = SECRET_MISMATCH,
                                                 .reload = reload_root,
                                                 .has_secret_file = true,
                                                 .is_root = true};
    (void)snprintf(out_credential->file, sizeof out_credential->file, "%s",
                   settings->secret);
    if (!load_root(out_credential, out_error)) {
        error_add(out_error,
                  ". " ADVICE_SECRET
                  ". Without the secret, pass a token in CONSENS_TOKEN or with "
                  "--token-file");
        return false;
    }
    return true;
}

/* Keeps the server keys if the secret file cannot be read. Also runs on the client's I/O thread. */
static void reload_server_keys(struct client_credential *credential)
{
    struct secrets secrets;
    struct error ignored = {};
    if (!secrets_load(credential->file, &secrets, &ignored)) {
        return;
    }
    struct server_keys trusted = {.count = secrets.count};
    for (uint32_t i = 0; i < secrets.count; i++) {
        struct curve_pair pair = secret_port_pair(&secrets.lines[i]);
        memcpy(trusted.keys[i], pair.public_key, CURVE_KEY_BYTES);
    }
    credential_trust(credential, &trusted);
    credential->mismatch = SECRET_MISMATCH;
}

static bool use_token(const struct sources *sources,
                      const struct settings *settings,
                      struct client_credential *out_credential,
                      struct error *out_error)
{
    if (!credential_from_token(sources->token, sources->ca, out_credential, out_error)) {
        error_add(out_error, ". " ADVICE_TOKEN);
        return false;
    }
    if (!out_credential->has_ca_keys && settings_security(settings) != SETTINGS_OPEN &&
        access(settings->secret, R_OK) == 0) {
        (void)snprintf(out_credential->file, sizeof out_credential->file, "%s",
                       settings->secret);
        out_credential->reload = reload_server_keys;
        out_credential->has_secret_file = true;
        credential_reload(out_credential);
    }
    return credential_check_server_key(out_credential, out_error);
}

/* `given` is the first of the endpoints that the user named, or NULL. */
static bool may_act_as_root(const struct settings *settings, const struct endpoint *given)
{
    enum settings_security security = settings_security(settings);
    return security == SETTINGS_SECURE ||
           (security == SETTINGS_MIXED && offers_secure_port(settings, given));
}

/* If so, TLS can protect a command that has no keys. */
static bool are_all_https(const struct endpoints *endpoints)
{
    bool are_all = true;
    for (uint32_t i = 0; i < endpoints->count; i++) {
        are_all &= url_is_https(&endpoints->items[i]);
    }
    return are_all;
}

/*
 * CURVE or TLS encrypts the password. Only http:// or tcp:// without a CA waives that (U12), and as
 * in etcdctl a client URL of etcd's API without a scheme, which only its lookup can tell.
 */
static bool use_account(const struct sources *sources,
                        const struct settings *settings,
                        struct target *target,
                        struct error *out_error)
{
    bool has_secret = settings_security(settings) == SETTINGS_SECURE;
    bool expects_encryption = sources->ca != nullptr;
    for (uint32_t i = 0; i < target->endpoints.count; i++) {
        struct endpoint *endpoint = &target->endpoints.items[i];
        endpoint->has_password = true;
        expects_encryption |= url_is_https(endpoint);
    }
    if (expects_encryption && !has_secret && !are_all_https(&target->endpoints)) {
        return error_set(out_error, URL_PLAIN_PASSWORD);
    }
    return (!has_secret || act_as_root(settings, &target->credential, out_error)) &&
           credential_add_password(sources->account->name, sources->account->password,
                                   &target->credential, out_error);
}

static bool find_credential(const struct sources *sources,
                            const struct settings *settings,
                            struct target *target,
                            struct error *out_error)
{
    if (sources->account != nullptr) {
        return use_account(sources, settings, target, out_error);
    }
    if (sources->token != nullptr) {
        return use_token(sources, settings, &target->credential, out_error);
    }
    if (may_act_as_root(settings, sources->endpoints != nullptr
                                      ? &target->endpoints.items[0]
                                      : nullptr)) {
        return variables_check_root(environ, out_error) &&
               act_as_root(settings, &target->credential, out_error);
    }
    if (are_all_https(&target->endpoints)) {
        return true;
    }
    // Whoever writes https:// or names a CA expects encryption.
    for (uint32_t i = 0; i < target->endpoints.count; i++) {
        if (url_is_https(&target->endpoints.items[i])) {
            return error_set(
                out_error,
                "%s needs a token, but none was given; set CONSENS_TOKEN, "
                "or use --token-file or --config. Without one, all endpoints "
                "must be https://, or none",
                target->endpoints.items[i].name);
        }
    }
    return sources->ca == nullptr ||
           error_set(out_error,
                     "a CA file is given, but no token; set CONSENS_TOKEN or use "
                     "--token-file, or omit --ca and CONSENS_CA to connect "
                     "without encryption");
}

/* Lets the URLs carry requests. */
static void allow_tunnels(const char *ca_file, struct target *target)
{
    struct client_credential *credential = &target->credential;
    const bool has_keys = credential->key_count > 0;
    credential->forbids_plain = !has_keys && are_all_https(&target->endpoints);
    (void)snprintf(credential->ca_file, sizeof credential->ca_file, "%s",
                   ca_file != nullptr ? ca_file : "");
    for (uint32_t i = 0; i < target->endpoints.count; i++) {
        struct endpoint *endpoint = &target->endpoints.items[i];
        endpoint->has_credential = has_keys;
        if (endpoint->locate != nullptr) {
            endpoint->transport = &tunnel_transport;
            endpoint->needs_transport =
                url_is_https(endpoint) && (!has_keys || gateway_has_login());
        }
    }
}

/* ---- the endpoints ----------------------------------------------------------------- */

/* Named endpoints need no settings, so invalid ones matter only if a secret was to be used. */
static bool read_named_endpoints(const struct sources *sources,
                                 struct settings *out_settings,
                                 struct endpoints *out_endpoints,
                                 struct error *out_error)
{
    if (!sources_load_settings(sources, out_settings, out_error) &&
        sources->secret != nullptr && sources->token == nullptr) {
        return false;
    }
    if (sources->endpoints[strspn(sources->endpoints, ", \t\n")] == '\0') {
        return error_set(
            out_error,
            "no endpoint is given in --endpoints or CONSENS_ENDPOINTS; expected "
            "http://HOST:PORT,... or tcp://HOST:PORT,...");
    }
    return endpoints_parse_with(url_read_endpoint, sources->endpoints, out_endpoints,
                                out_error);
}

/* The commands that follow `make run` must not act on the real cluster of this machine. */
static bool check_no_trial(const struct sources *sources, struct error *out_error)
{
    return !sources_has_system_file(sources) || access(DEV_FILE, F_OK) != 0 ||
           error_set(
               out_error,
               "two clusters may be meant: this directory's trial cluster, and this "
               "machine's. Pass --config " DEV_FILE " or --config %s, or set "
               "CONSENS_CONFIG to one of these files",
               sources->config);
}

static bool read_own_endpoints(const struct sources *sources,
                               bool needs_credential,
                               struct settings *out_settings,
                               struct endpoints *out_endpoints,
                               struct error *out_error)
{
    char list[ENDPOINTS_BYTES];
    if (sources->config != nullptr
            ? !sources_load_settings(sources, out_settings, out_error)
            : !sources_load_variables(sources, out_settings, out_error)) {
        return false;
    }
    const bool is_named = sources->config != nullptr && !sources_has_system_file(sources);
    if (!out_settings->is_file_cluster && is_named) {
        return error_set(out_error,
                         "%s lists no nodes; pass their URLs with "
                         "--endpoints http://HOST:PORT,... or in CONSENS_ENDPOINTS",
                         sources->config);
    }
    list_endpoints(
        out_settings,
        needs_credential || sources->token != nullptr ||
            (sources->account == nullptr && may_act_as_root(out_settings, nullptr)),
        list);
    if (list[0] == '\0') {
        return error_set(out_error,
                         "%s has \"insecure = 1\", so the client ports are plain and "
                         "accept no token. Give the nodes a client-secure address and "
                         "restart them, or use HTTPS (/-/tokens) with the token that "
                         "\"consens token root\" prints",
                         sources->config != nullptr ? sources->config
                                                    : "the environment");
    }
    bool is_parsed = endpoints_parse(list, out_endpoints, out_error);
    if (!is_named && strcmp(list, CONSENS_DEFAULT_ENDPOINT ",") == 0) {
        out_endpoints->items[0].advice = advice_for_default_endpoint();
        return (settings_security(out_settings) == SETTINGS_OPEN ||
                check_no_trial(sources, out_error)) &&
               (out_settings->is_from_variables ||
                variables_check_default_node(environ, out_error));
    }
    return is_parsed && check_no_trial(sources, out_error);
}

static int
find(const struct target_options *options, struct target *target, struct error *out_error)
{
    struct sources sources = {};
    struct settings settings = {};
    sources_read(options, &sources);
    if (!sources_check_filled(options, out_error) ||
        !sources_add_system_file(&sources, out_error)) {
        return CLI_USAGE;
    }
    bool is_found =
        sources.endpoints == nullptr
            ? read_own_endpoints(&sources, options->needs_credential, &settings,
                                 &target->endpoints, out_error)
            : read_named_endpoints(&sources, &settings, &target->endpoints, out_error);
    bool is_plain = sources.token == nullptr && settings.secret[0] == '\0';
    if (!is_found || (is_plain && !environment_check_filled(environ, "CONSENS_SECRET",
                                                            "connect without encryption",
                                                            out_error))) {
        return CLI_USAGE;
    }
    for (uint32_t i = 0; i < target->endpoints.count; i++) {
        target->endpoints.items[i].prefers_tls =
            sources.ca != nullptr || etcdctl_has_tls(&options->tls);
    }
    if (!find_credential(&sources, &settings, target, out_error)) {
        return CLI_DENIED;
    }
    allow_tunnels(sources.ca, target);
    const bool has_certificates = etcdctl_has_tls(etcdctl_find(true));
    target->credential.advice = sources.account != nullptr         ? ADVICE_USER
                                : sources.token != nullptr         ? ADVICE_TOKEN
                                : target->credential.key_count > 0 ? ADVICE_SECRET
                                : has_certificates                 ? nullptr
                                                                   : ADVICE_NO_CREDENTIAL;
    return CLI_OK;
}

bool target_is_usable(const struct target_options *options)
{
    struct target target = {};
    struct error ignored = {};
    return find(options, &target, &ignored) == CLI_OK && !target.credential.forbids_plain;
}

int target_find(const char *command,
                const struct target_options *options,
                struct target *out_target)
{
    struct error error = {};
    *out_target = (struct target){.command = command};
    if (options->may_need_user) {
        log_message(
            "consens %s: CONSENS_USER has no password, and no quorum has said whether "
            "it needs one. Set CONSENS_PASSWORD, or unset CONSENS_USER to act as root",
            command);
        return CLI_NOT_APPLIED;
    }
    int code = find(options, out_target, &error);
    return code == CLI_OK ? code : console_fail(command, code, &error);
}

consens_client_t *
target_try_connect(const struct target *target, uint32_t mask, struct error *out_error)
{
    struct endpoints chosen = {};
    for (uint32_t i = 0; i < target->endpoints.count; i++) {
        if ((mask >> i & 1u) != 0) {
            chosen.items[chosen.count++] = target->endpoints.items[i];
        }
    }
    consens_client_t *client = client_new(&chosen, &target->credential, out_error);
    if (client == nullptr) {
        return nullptr;
    }
    client_bind(client, true); // a command's later requests build on its earlier results
    if (mask != TARGET_ANY_NODE) {
        consens_client_set_discovery(client, false);
    }
    return client;
}

consens_client_t *target_connect(const struct target *target, uint32_t mask)
{
    struct error error = {};
    consens_client_t *client = target_try_connect(target, mask, &error);
    if (client == nullptr) {
        (void)console_fail(target->command, CLI_USAGE, &error);
    }
    return client;
}

/* ---- the user ---------------------------------------------------------------------- */

/*
 * True if the cluster has enabled its users. Only then does CONSENS_USER without a password count,
 * because scripts also export that variable for themselves. An anonymous client finds out by being
 * refused. Root is never refused, so it reads the status of authentication.
 */
static bool asks_for_password(const char *command, struct target_options *options)
{
    struct target target = {.command = command};
    struct error ignored = {};
    if (find(options, &target, &ignored) != CLI_OK) {
        return false; // target_find() reports it
    }
    bool is_root = target.credential.key_count > 0;
    options->may_need_user = is_root;
    consens_client_t *client = target_connect(&target, TARGET_ANY_NODE);
    if (client == nullptr) {
        return false;
    }
    consens_request_t *request =
        request_of(is_root ? OP_AUTH_READ : OP_PERMIT, "", 0, nullptr, 0);
    static_assert(AUTH_GET_STATUS == 0, "the request needs no amount");
    consens_future_t *future = consens_send(client, request);
    const struct consens_answer *answer = consens_future_get(future);
    bool is_enabled = is_root ? answer->code == CONSENS_OK && answer->value_bytes > 0 &&
                                    *(const uint8_t *)answer->value != 0
                              : answer->code == CONSENS_UNAUTHORIZED;
    options->may_need_user &= answer->code != CONSENS_OK;
    consens_future_destroy(&future);
    consens_request_destroy(&request);
    consens_client_destroy(&client);
    return is_enabled;
}

static int read_account(const char *command, struct target_options *options)
{
    char token[ENVIRONMENT_TEXT_BYTES];
    char user[ENVIRONMENT_TEXT_BYTES];
    struct error error = {"both a token and a user are given; use only one of them"};
    bool has_token = environment_read("CONSENS_TOKEN", token) != nullptr;
    if (options->user == nullptr && options->password == nullptr &&
        account_is_bare_variable() &&
        (has_token || !asks_for_password(command, options))) {
        return CLI_OK;
    }
    bool has_both = options->user != nullptr
                        ? options->token_file != nullptr
                        : has_token && environment_read("CONSENS_USER", user) != nullptr;
    return has_both || !account_read(options->user, options->password, &options->account,
                                     &error)
               ? console_fail(command, CLI_USAGE, &error)
               : CLI_OK;
}

int target_read_credential(const char *command, struct target_options *options)
{
    struct token token;
    struct error error = {};
    etcdctl_read(&options->tls);
    if (options->token_file == nullptr || options->user != nullptr) {
        return read_account(command, options);
    }
    if (!parse_token_file(options->token_file, &token, &error)) {
        error_add(&error, ". " ADVICE_TOKEN);
        return console_fail(command, CLI_DENIED, &error);
    }
    token_format(&token, options->token);
    return CLI_OK;
}
