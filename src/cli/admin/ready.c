/*
 * ready.c - `consens ready`: a health check for images without curl.
 *
 * Each endpoint is asked on a thread of its own, so that a hung node or name server delays neither
 * the others nor the exit. No token is sent, so certificates are verified only for a proxy's login.
 */
#include "base/clock.h"
#include "base/extremes.h"
#include "cli/commands.h"
#include "cli/console.h"
#include "cli/remote/etcdctl.h"
#include "cli/remote/gateway.h"
#include "cli/remote/sources.h"
#include "cli/remote/url.h"
#include "config/members.h"
#include "config/value.h"
#include "config/variables.h"

#include <poll.h>
#include <signal.h>
#include <string.h>

enum {
    NOT_READY = 1,      // for every failure: Docker reserves 2
    PATIENCE_MS = 3000, // for all steps of one attempt
    ASK_AGAIN_MAX_MS = 200,
    WAIT_MS_MAX = 24 * 3600 * 1000,
};

struct given {
    struct settings_source source;
    const char *endpoints;
    const char *wait;
    struct etcdctl_options tls;
    const char *login; // unused, as is all of `tls` but the certificate
};

// For the threads that ask, which may outlast the command. Set before they start.
static char own_name[SETTINGS_NAME_BYTES]; // "": any node may respond

/* ---- one node ---- */

static void describe(const struct fetch_response *response,
                     char out_reason[HOST_ERROR_BYTES])
{
    const char *detail = json_string_value(json_object_get(response->body, "detail"));
    const char *node = json_string_value(json_object_get(response->body, "node"));
    bool is_ready =
        response->status == 200 && json_is_true(json_object_get(response->body, "ready"));
    if (is_ready && node != nullptr && own_name[0] != '\0' &&
        strcmp(node, own_name) != 0) {
        (void)snprintf(out_reason, HOST_ERROR_BYTES,
                       "the node there is named %.100s, not %s. Restart it with these "
                       "settings, or correct --node or CONSENS_NODE",
                       node, own_name);
    } else if (is_ready) {
        out_reason[0] = '\0';
    } else if (response->status == 503 && detail != nullptr && detail[0] != '\0') {
        (void)snprintf(out_reason, HOST_ERROR_BYTES, "%s", detail);
    } else if (gateway_is_barred(response)) {
        struct error reason = {};
        gateway_explain(response, &reason);
        (void)snprintf(out_reason, HOST_ERROR_BYTES, "%.300s", reason.text);
    } else if (response->status == 0) {
        (void)snprintf(out_reason, HOST_ERROR_BYTES, "it is not an HTTP port");
    } else {
        (void)snprintf(out_reason, HOST_ERROR_BYTES, "/-/ready has status %u%s%s",
                       response->status, detail != nullptr ? ": " : "",
                       detail != nullptr ? detail : "");
    }
}

static void ask_etcd_port(struct fetch_request *request,
                          char out_reason[HOST_ERROR_BYTES])
{
    struct fetch_response response;
    struct error reason = {};
    request->path = "/readyz";
    if (fetch_get(request, &response, &reason) == FETCH_OK && response.status != 200) {
        (void)error_set(&reason, "/readyz has status %u", response.status);
    }
    (void)snprintf(out_reason, HOST_ERROR_BYTES, "%.300s", reason.text);
    json_decref(response.body);
}

// The server may have got its secret from a flag, so the other scheme is tried, too.
static void ask(const struct endpoint *endpoint,
                const struct address *address,
                const struct gateway *login,
                char out_reason[HOST_ERROR_BYTES])
{
    bool is_https = url_is_https(endpoint);
    struct fetch_request request = {.address = *address,
                                    .url = endpoint->name,
                                    .path = "/-/ready",
                                    .patience_ms = FETCH_PATIENCE_MS,
                                    .is_https = is_https,
                                    .certificate = etcdctl_find(false)->certificate,
                                    .key = etcdctl_find(false)->key,
                                    .trusted = login->request.trusted,
                                    .fields = login->request.fields};
    struct fetch_response response;
    struct error reason = {};
    enum fetch_outcome outcome = fetch_get(&request, &response, &reason);
    if (is_https ? response.lacks_tls && request.trusted == nullptr
                 : response.status == 400) {
        json_decref(response.body);
        request.is_https = !is_https;
        outcome = fetch_get(&request, &response, &reason);
    }
    if (response.has_alert && etcdctl_find(true)->certificate != request.certificate) {
        request.certificate = etcdctl_find(true)->certificate;
        request.key = etcdctl_find(true)->key;
        outcome = fetch_get(&request, &response, &reason);
    }
    if (outcome == FETCH_OK && url_is_etcd_port(&response)) {
        ask_etcd_port(&request, out_reason);
    } else if (outcome == FETCH_OK) {
        describe(&response, out_reason);
    } else {
        (void)snprintf(out_reason, HOST_ERROR_BYTES, "%.300s%s", reason.text,
                       response.has_alert
                           ? "; pass a valid client certificate with --cert and --key"
                           : "");
    }
    json_decref(response.body);
}

// An endpoint_locator. It leaves no error if a node at one of the host's addresses is ready.
static void ask_addresses(const struct endpoint *endpoint, struct host *host)
{
    struct client_credential trust = {};
    char text[ENVIRONMENT_TEXT_BYTES];
    const char *ca = environment_read("CONSENS_CA", text);
    (void)snprintf(trust.ca_file, sizeof trust.ca_file, "%s", ca != nullptr ? ca : "");
    (void)snprintf(host->error, sizeof host->error, "its host has no usable address");
    for (uint32_t i = 0; i < host->count && host->error[0] != '\0'; i++) {
        struct address address;
        struct gateway login = {};
        struct error error;
        if (url_is_https(endpoint) && gateway_has_login() &&
            !gateway_open(&login, endpoint, host->addresses[i], &trust, &error)) {
            (void)snprintf(host->error, sizeof host->error, "%.300s", error.text);
        } else if (address_read("tcp://", host->addresses[i], &address, &error)) {
            ask(endpoint, &address, &login, host->error);
        }
        gateway_close(&login);
    }
}

/* ---- the endpoints ---- */

static bool read_endpoint(struct endpoint *endpoint, struct error *out_reason)
{
    if (!url_read_endpoint(endpoint, out_reason)) {
        return false;
    }
    if (endpoint->locate == nullptr) {
        return error_set(out_reason, "it is a client port; pass the node's URL, such as "
                                     "http://localhost:3000");
    }
    endpoint->locate = ask_addresses;
    return true;
}

static bool find_own_url(struct settings_source *source,
                         char out_url[ENDPOINT_BYTES],
                         struct error *out_error)
{
    struct settings settings;
    source->is_client = true;
    if (settings_load(source, &settings, out_error->text, sizeof out_error->text) != 0) {
        return false;
    }
    members_format_local(settings_security(&settings) == SETTINGS_SECURE ? "https://"
                                                                         : "http://",
                         settings.nodes[settings.node_index].http, out_url);
    // The nodes of a file often have the same port, and so may the package's single node.
    if (source->node != nullptr) {
        memcpy(own_name, settings.nodes[settings.node_index].name, sizeof own_name);
    }
    return true;
}

// A server may have CONSENS_ENDPOINTS for its commands, and must not pass because a peer is ready.
static bool describes_node(const struct settings_source *source)
{
    char text[ENVIRONMENT_TEXT_BYTES];
    return source->file != nullptr || source->nodes != nullptr ||
           source->cluster != nullptr || source->port != nullptr ||
           environment_read("CONSENS_HTTP", text) != nullptr;
}

static bool
find_endpoints(struct given *given, struct endpoints *out, struct error *out_error)
{
    char text[ENVIRONMENT_TEXT_BYTES];
    const char *list = given->endpoints;
    if (list == nullptr && !describes_node(&given->source)) {
        list = environment_read("CONSENS_ENDPOINTS", text);
    }
    struct sources sources = {.endpoints = list};
    if (given->source.http == nullptr && !describes_node(&given->source) &&
        !sources_add_system_file(&sources, out_error)) {
        return false;
    }
    struct settings_source source = given->source;
    source.file = sources.config != nullptr ? sources.config : source.file;
    bool is_found = (list != nullptr || find_own_url(&source, text, out_error)) &&
                    endpoints_parse_with(read_endpoint, list != nullptr ? list : text,
                                         out, out_error);
    if (list == nullptr && source.http == nullptr && !describes_node(&source)) {
        out->items[0].advice =
            "That is the default node; name another with --endpoints or "
            "CONSENS_ENDPOINTS, or with --config and --node";
        return is_found && variables_check_default_node(environ, out_error);
    }
    return is_found;
}

/* ---- waiting ---- */

struct probe {
    struct task *task;
    uint64_t next_ms; // UINT64_MAX: it is running, or will not run again
    bool has_failed;
    struct host result; // of the last attempt
};

// True if the node is ready. An endpoint is asked at least once, and after a failure at `again_ms`.
static bool advance(struct probe *probe, uint64_t now_ms, uint64_t again_ms)
{
    if (now_ms >= probe->next_ms) {
        probe->next_ms = UINT64_MAX;
        task_start(probe->task);
    }
    if (!host_take(probe->task, &probe->result)) {
        return false;
    }
    probe->has_failed = probe->result.error[0] != '\0';
    probe->next_ms = again_ms;
    return !probe->has_failed;
}

static bool wait_for_any(struct probe *probes, uint32_t count, uint64_t wait_ms)
{
    uint64_t started_ms = clock_now_ms();
    uint64_t until_ms = started_ms + wait_ms;
    for (;;) {
        uint64_t now_ms = clock_now_ms();
        // The pauses grow, so that they add a tenth to a short wait, and a long one costs little.
        uint64_t pause_ms = smaller(1 + (now_ms - started_ms) / 10, ASK_AGAIN_MAX_MS);
        uint64_t again_ms = now_ms < until_ms ? now_ms + pause_ms : UINT64_MAX;
        bool have_all_failed = true;
        for (uint32_t i = 0; i < count; i++) {
            if (advance(&probes[i], now_ms, again_ms)) {
                return true;
            }
            have_all_failed = have_all_failed && probes[i].has_failed;
        }
        if (now_ms >= until_ms &&
            (have_all_failed || now_ms >= started_ms + PATIENCE_MS)) {
            return false;
        }
        if (now_ms >= started_ms + CONSOLE_SILENT_WAIT_MS) {
            console_say_waiting("ready", "for a node that can serve requests");
        }
        (void)poll(nullptr, 0, 1 + (int)pause_ms / 10);
    }
}

static bool
is_any_ready(const struct endpoints *endpoints, uint64_t wait_ms, struct error *out_error)
{
    struct probe probes[CONSENS_ENDPOINTS_MAX] = {};
    for (uint32_t i = 0; i < endpoints->count; i++) {
        probes[i].task = host_new(&endpoints->items[i]);
    }
    bool is_ready = wait_for_any(probes, endpoints->count, wait_ms);
    out_error->text[0] = '\0';
    for (uint32_t i = 0; i < endpoints->count; i++) {
        error_add(out_error, "%s%s is not ready: %s", i > 0 ? "; " : "",
                  endpoints->items[i].name,
                  probes[i].has_failed ? probes[i].result.error
                                       : "it did not respond in time");
        task_destroy(&probes[i].task);
    }
    return is_ready;
}

/* ---- the command ---- */

#define FIELD(name) CLI_FIELD(struct given, name)
const struct cli_option cli_ready_options[] = {
    {"endpoints", "LIST", FIELD(endpoints),
     "ask these URLs instead; one ready node is enough"},
    {"wait", "TIME", FIELD(wait), "keep asking for this long, such as 5m"},
    {"cert", "FILE", FIELD(tls.certificate),
     "a client certificate, if needed (or ETCDCTL_CERT)"},
    {"key", "FILE", FIELD(tls.key), "its key, if in another file (or ETCDCTL_KEY)"},
    {.help =
         "  --cacert, --insecure-skip-tls-verify, --user, --password\n"
         "                      have no effect: the check sends and trusts no secret\n"},
    {"cacert", "FILE", FIELD(tls.authority)},
    {"insecure-skip-tls-verify", nullptr, FIELD(tls.trusts_any)},
    {"user", "NAME", FIELD(login)},
    {"password", "WORD", FIELD(login)},
    {.help = "  --config, --node, --http, --secret   see \"consens help server\"\n"},
    {"config", "FILE", FIELD(source.file)},
    {"node", "NAME", FIELD(source.node)},
    {"http", "HOST:PORT", FIELD(source.http)},
    {"secret", "FILE", FIELD(source.secret)},
    {},
};

static bool read_wait(const char *text, struct value *out, struct error *out_error)
{
    const struct value_rule rule = {VALUE_DURATION, .max = WAIT_MS_MAX};
    struct error why;
    return text == nullptr || value_parse(&rule, text, out, &why) ||
           error_set(out_error, "--wait: %s", why.text);
}

int cli_run_ready(int argc, char **argv)
{
    struct settings_environment environment = {};
    struct given given = {};
    struct cli_arguments arguments = {};
    settings_source_from_environment(&environment, &given.source);
    int code = cli_parse(argc, argv, cli_ready_options, &given, nullptr, &arguments);
    if (code != CLI_CONTINUE) {
        return code == CLI_SHOW_HELP ? code : NOT_READY;
    }
    if (!cli_allow_arguments(argv[0], &arguments, 0, "pass URLs with --endpoints")) {
        return NOT_READY;
    }
    // A node that starts or stops may close the connection.
    (void)signal(SIGPIPE, SIG_IGN);
    etcdctl_read(&given.tls);
    struct endpoints endpoints;
    struct value wait = {};
    struct error error = {};
    bool is_valid = read_wait(given.wait, &wait, &error) &&
                    find_endpoints(&given, &endpoints, &error);
    if (is_valid && is_any_ready(&endpoints, wait.number, &error)) {
        return CLI_OK;
    }
    if (is_valid && endpoints.items[0].advice != nullptr) {
        error_add(&error, ". %s", endpoints.items[0].advice);
    }
    console_sanitize(error.text);
    return console_fail("ready", NOT_READY, &error);
}
