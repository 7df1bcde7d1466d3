/*
 * etcd_url.c - a node that was started as etcd may have no native port for libconsens. `status`,
 * `top`, `brake`, `import` and `snapshot save` then reach it by HTTP on its client URL, with
 * etcdctl's options and variables. An int result is an exit code, or CLI_CONTINUE for "use the
 * native port".
 */
#include "cli/remote/etcd_url.h"

#include "base/check.h"
#include "base/clock.h"
#include "base/extremes.h"
#include "base/log.h"
#include "base/task.h"
#include "cli/console.h"
#include "cli/remote/sources.h"
#include "cli/remote/url.h"
#include "protocol/wire/in_json.h"

#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/eventfd.h>
#include <unistd.h>

enum {
    PATIENCE_MS = 10 * 1000,
    HEAD_START_MS = 250, // of a node before the next one, as in libconsens
    DEFERRAL_MS = 25,    // of the probe at the other endpoints; likewise
    // For the other nodes to name their clusters; the brief time applies once most of them agree.
    COMPARE_MS = 500,
    COMPARE_BRIEF_MS = 50,
    CLUSTER_ID_BYTES = 24,
    POLL_MS = 1, // only if no eventfd can be opened
};

static const char TLS_ADVICE[] =
    ". The CA comes from --cacert or ETCDCTL_CACERT, and a client certificate from "
    "--cert and --key, or ETCDCTL_CERT and ETCDCTL_KEY";
static const char DENIAL_ADVICE[] =
    ". Pass a user with the rights for this command, such as root: --user NAME:PASSWORD "
    "(or ETCDCTL_USER), --cert and --key (or ETCDCTL_CERT and ETCDCTL_KEY), or over "
    "https:// --token-file (or CONSENS_TOKEN)";

static int fail(const struct etcd_url *url, int code, struct error *why)
{
    console_sanitize(why->text);
    return console_fail(url->remote->command, code, why);
}

/* A request has failed. With --json, `status` prints that as on the native port. */
static int
fail_request(const struct etcd_url *url, enum consens_code code, struct error *why)
{
    const struct consens_answer answer = {.code = code,
                                          .word = consens_code_word(code),
                                          .applied = CONSENS_APPLIED_NO,
                                          .is_retryable = code == CONSENS_UNREACHABLE,
                                          .detail = why->text};
    return url->remote->is_json && url->remote->operation == OP_STATUS
               ? remote_check(url->remote, &answer)
               : fail(url, remote_exit_code(&answer), why);
}

static enum consens_code code_of(enum fetch_outcome outcome)
{
    return outcome == FETCH_REFUSED ? CONSENS_UNAUTHORIZED : CONSENS_UNREACHABLE;
}

static const char *choose(const char *option, const char *variable, char *storage)
{
    return option != nullptr ? option : environment_read(variable, storage);
}

/* As in etcdctl, an endpoint may lack its scheme. */
static bool read_endpoint(struct endpoint *endpoint, struct error *out_reason)
{
    return !url_lacks_scheme(endpoint)
               ? url_read_endpoint(endpoint, out_reason)
               : address_read("", endpoint->name, &endpoint->address, out_reason);
}

static bool is_https(const struct etcd_url *url, const struct endpoint *endpoint)
{
    return url_is_https(endpoint) ||
           (endpoint->locate == nullptr &&
            (url->request.authority != nullptr || url->request.certificate != nullptr));
}

/*
 * Sends the request to the current endpoint. Its host may listen on only one of its addresses, so
 * each is tried.
 */
static enum fetch_outcome
fetch(const struct etcd_url *url, struct fetch_response *out, struct error *out_why)
{
    const struct endpoint *endpoint = &url->endpoints.items[url->index];
    struct fetch_request request = url->request;
    struct address_list found = {};
    struct error reason = {};
    enum fetch_outcome outcome = FETCH_DOWN;
    request.url = endpoint->name;
    request.is_https = is_https(url, endpoint);
    *out = (struct fetch_response){};
    (void)address_look_up_all(&endpoint->address, &found, &reason);
    for (uint32_t i = 0; i < found.count && outcome == FETCH_DOWN; i++) {
        request.address = endpoint->address;
        request.address.ip = found.ips[i];
        request.address.name[0] = '\0';
        outcome = fetch_get(&request, out, &reason);
        if (url->probed_ms != 0) {
            url_note_probe(&request, out, url->probed_ms);
        }
    }
    (void)error_set(
        out_why, "%s: %s%s", endpoint->name, reason.text,
        out->has_alert
            ? "; pass a valid --cert and --key (or ETCDCTL_CERT and ETCDCTL_KEY)"
        : outcome == FETCH_REFUSED && !out->lacks_tls ? TLS_ADVICE
                                                      : "");
    if (outcome == FETCH_DOWN && url_lacks_port(endpoint)) {
        error_add(out_why,
                  " (a URL without a port means %u; etcd's API usually has 2379)",
                  endpoint->address.port);
    }
    return outcome;
}

/* Fails over while endpoints are down. The one that responds stays selected for later requests. */
static enum fetch_outcome
fetch_any(struct etcd_url *url, struct fetch_response *out, struct error *out_why)
{
    enum fetch_outcome outcome = fetch(url, out, out_why);
    for (uint32_t i = 1; i < url->endpoints.count && outcome == FETCH_DOWN; i++) {
        struct error why = {};
        url->index = (url->index + 1) % url->endpoints.count;
        outcome = fetch(url, out, &why);
        error_add(out_why, "; %s", why.text);
    }
    return outcome;
}

static const char *message_of(const struct fetch_response *response)
{
    const char *message = json_string_value(json_object_get(response->body, "message"));
    return message != nullptr ? message : "it does not respond like a consens node";
}

static int refuse(const struct etcd_url *url, struct fetch_response *response)
{
    const char *message = message_of(response);
    bool is_denied = response->status == 401 || response->status == 403 ||
                     strstr(message, "user name is empty") != nullptr ||
                     strstr(message, "authentication failed") != nullptr;
    struct error why = {};
    (void)error_set(&why, "%s: %s%s", url->endpoints.items[url->index].name, message,
                    is_denied                 ? DENIAL_ADVICE
                    : response->status == 404 ? ". Pass a client URL of consens"
                                              : "");
    json_decref(response->body);
    return fail_request(url,
                        response->status == 403 ? CONSENS_FORBIDDEN
                        : is_denied             ? CONSENS_UNAUTHORIZED
                                                : CONSENS_UNREACHABLE,
                        &why);
}

/* Returns CLI_OK for any HTTP response. A POST without one may have been applied: CLI_UNKNOWN. */
static int exchange(struct etcd_url *url,
                    const char *path,
                    const char *body,
                    struct fetch_response *out)
{
    struct error why = {};
    url->request.path = path;
    url->request.body = body;
    enum fetch_outcome outcome = fetch_any(url, out, &why);
    if (outcome == FETCH_OK) {
        return CLI_OK;
    }
    return outcome == FETCH_DOWN && body != nullptr && !url->only_reads
               ? fail(url, CLI_UNKNOWN, &why)
               : fail_request(url, code_of(outcome), &why);
}

/* Exchanges the password for a token. A cluster with authentication disabled needs none. */
static int log_in(struct etcd_url *url)
{
    if (url->account.name[0] == '\0') {
        return CLI_OK;
    }
    struct fetch_response response;
    json_t *login =
        json_pack("{ssss}", "name", url->account.name, "password", url->account.password);
    char *body = json_dumps(login, 0);
    int code =
        exchange(url, "/v3/auth/authenticate", body != nullptr ? body : "{}", &response);
    json_decref(login);
    free(body);
    if (code != CLI_OK) {
        return code;
    }
    const char *token = json_string_value(json_object_get(response.body, "token"));
    if (token == nullptr && strstr(message_of(&response), "not enabled") == nullptr) {
        return refuse(url, &response);
    }
    (void)snprintf(url->token, sizeof url->token, "%s", token != nullptr ? token : "");
    json_decref(response.body);
    return CLI_OK;
}

// No other thread changes the environment. NOLINTBEGIN(concurrency-mt-unsafe)
static int find_credential(struct etcd_url *url)
{
    const struct target_options *target = &url->remote->target;
    const char *user = getenv("ETCDCTL_USER");
    const char *password = getenv("ETCDCTL_PASSWORD");
    char text[ENVIRONMENT_TEXT_BYTES];
    struct error why = {};
    const char *token = choose(target->token_file != nullptr ? target->token : nullptr,
                               "CONSENS_TOKEN", text);
    url->account = target->account;
    url->request.token = url->token;
    if (url->account.name[0] == '\0' && token != nullptr) {
        (void)snprintf(url->token, sizeof url->token, "%.*s", TOKEN_TEXT_BYTES, token);
        url->request.is_token_secret = true;
    } else if (url->account.name[0] == '\0' && user != nullptr && user[0] != '\0') {
        (void)snprintf(text, sizeof text, "%s%s%s", user, password != nullptr ? ":" : "",
                       password != nullptr ? password : "");
        if (!account_read(text, &url->account, &why)) {
            return fail(url, CLI_USAGE, &why);
        }
    }
    return CLI_OK;
}
// NOLINTEND(concurrency-mt-unsafe)

/* False: the list cannot be one of client URLs. */
static bool prepare(const struct remote *remote, const char *list, struct etcd_url *out)
{
    static char variables[3][ENVIRONMENT_TEXT_BYTES]; // a probe may outlast `out`
    const struct tls_options *tls = &remote->tls;
    struct error ignored = {};
    *out = (struct etcd_url){.remote = remote};
    if (list == nullptr || strstr(list, "tcp://") != nullptr ||
        !endpoints_parse_with(read_endpoint, list, &out->endpoints, &ignored)) {
        return false;
    }
    (void)signal(SIGPIPE, SIG_IGN);
    out->request = (struct fetch_request){
        .path = "/-/live",
        .patience_ms = FETCH_PATIENCE_MS,
        .authority =
            choose(tls->authority != nullptr ? tls->authority : remote->target.ca,
                   "ETCDCTL_CACERT", variables[0]),
        .certificate = choose(tls->certificate, "ETCDCTL_CERT", variables[1]),
        .key = choose(tls->key, "ETCDCTL_KEY", variables[2])};
    return true;
}

/* ---- the probe ---- */

enum server { SERVER_SILENT, SERVER_ETCD, SERVER_NATIVE_PORT, SERVER_ETCD_PORT };

struct observation { // the data of one endpoint's task
    struct etcd_url url;
    enum fetch_outcome outcome;
    enum server server;
    bool has_alert;
    char cluster_id[CLUSTER_ID_BYTES]; // "": not known
    struct error why;
};

/* True if etcd itself has sent this response. Its other paths are not ours. */
static bool is_from_etcd(struct etcd_url *url, const struct fetch_response *probed)
{
    struct fetch_response response = {};
    struct error ignored = {};
    if (probed->status == 404 && probed->body == nullptr) {
        url->request.path = "/version";
        (void)fetch(url, &response, &ignored);
    }
    bool has_version = json_object_get(response.body, "etcdserver") != nullptr;
    json_decref(response.body);
    return has_version;
}

static void ask_cluster_id(struct observation *seen)
{
    struct fetch_response response;
    struct error ignored = {};
    seen->url.request.path = "/v3/cluster/member/list";
    seen->url.request.body = "{}";
    (void)fetch(&seen->url, &response, &ignored);
    const char *id = json_string_value(
        json_object_get(json_object_get(response.body, "header"), "cluster_id"));
    (void)snprintf(seen->cluster_id, sizeof seen->cluster_id, "%s",
                   id != nullptr ? id : "");
    json_decref(response.body);
}

/* Runs on a task's thread. The etcd port's error for /-/live has a gRPC code. */
static void look(void *data)
{
    struct observation *seen = data;
    struct fetch_response response;
    seen->outcome = fetch(&seen->url, &response, &seen->why);
    seen->has_alert = response.has_alert;
    if (seen->url.only_reads && is_from_etcd(&seen->url, &response)) {
        seen->server = SERVER_ETCD;
        (void)error_set(&seen->why,
                        "%s is served by etcd, not by consens; use etcdctl for it",
                        seen->url.endpoints.items[seen->url.index].name);
    } else if (json_is_integer(json_object_get(response.body, "code"))) {
        seen->server = SERVER_ETCD_PORT;
        if (seen->url.endpoints.count > 1) {
            ask_cluster_id(seen);
        }
    } else if (seen->outcome != FETCH_DOWN) {
        seen->server = SERVER_NATIVE_PORT;
    }
    json_decref(response.body);
}

struct probe {
    struct task *tasks[CONSENS_ENDPOINTS_MAX];
    const struct observation *seen[CONSENS_ENDPOINTS_MAX]; // those that are complete
    uint32_t count;
    uint32_t started_count;
    int signal; // an eventfd for the tasks
};

/* Returns NULL until the task has ended. */
static const struct observation *take(struct probe *probe, uint32_t index)
{
    int error = 0;
    if (probe->seen[index] == nullptr && task_take(probe->tasks[index], &error)) {
        probe->seen[index] = task_data(probe->tasks[index]);
    }
    return probe->seen[index];
}

static void start_tasks(struct probe *probe, uint32_t count)
{
    while (probe->started_count < count) {
        task_start(probe->tasks[probe->started_count++]);
    }
}

/* Sleeps until a task ends. It returns at `until_ms`, unless that has passed. */
static void await_task(const struct probe *probe, uint64_t until_ms, uint64_t now_ms)
{
    eventfd_t ignored = 0;
    const int wait_ms = now_ms < until_ms ? (int)(until_ms - now_ms) : -1;
    (void)poll(&(struct pollfd){.fd = probe->signal, .events = POLLIN}, 1,
               probe->signal >= 0 ? wait_ms : POLL_MS);
    (void)eventfd_read(probe->signal, &ignored);
}

/*
 * Waits for the first node of consens in the list, but skips those that hang. Returns its index, or
 * `count` if there is none.
 */
static uint32_t await_node(struct probe *probe)
{
    const uint64_t since_ms = clock_now_ms();
    start_tasks(probe, 1);
    await_task(probe, since_ms + DEFERRAL_MS, since_ms);
    const struct observation *first = take(probe, 0);
    if (first != nullptr && first->server == SERVER_NATIVE_PORT) {
        return 0;
    }
    start_tasks(probe, probe->count);
    for (;;) {
        const uint64_t now_ms = clock_now_ms();
        bool is_pending = false;
        for (uint32_t i = 0; i < probe->count; i++) {
            const struct observation *seen = take(probe, i);
            enum server server = seen != nullptr ? seen->server : SERVER_SILENT;
            // For a native port, libconsens gives the head start.
            bool may_pass = !is_pending || now_ms >= since_ms + HEAD_START_MS ||
                            (server == SERVER_NATIVE_PORT && seen->outcome == FETCH_OK);
            if (server >= SERVER_NATIVE_PORT && may_pass) {
                return i;
            }
            is_pending = is_pending || seen == nullptr;
        }
        if (!is_pending) {
            return probe->count;
        }
        await_task(probe, since_ms + HEAD_START_MS, now_ms);
    }
}

/* Returns a node of another cluster than that of `node`, or NULL. Like client/survey.h. */
static const struct observation *find_stranger(const struct observation *node,
                                               struct probe *probe)
{
    const uint64_t since_ms = clock_now_ms();
    while (node->cluster_id[0] != '\0') {
        uint32_t agreed_count = 0;
        bool is_pending = false;
        for (uint32_t i = 0; i < probe->count; i++) {
            const struct observation *seen = take(probe, i);
            if (seen == nullptr) {
                is_pending = true;
            } else if (strcmp(seen->cluster_id, node->cluster_id) == 0) {
                agreed_count++;
            } else if (seen->cluster_id[0] != '\0') {
                return seen;
            }
        }
        const uint64_t now_ms = clock_now_ms();
        const uint64_t until_ms =
            since_ms + (2 * agreed_count > probe->count ? COMPARE_BRIEF_MS : COMPARE_MS);
        if (!is_pending || now_ms >= until_ms) {
            break;
        }
        await_task(probe, until_ms, now_ms);
    }
    return nullptr;
}

/* Only `status` goes on after this error. */
static int refuse_two_clusters(struct etcd_url *url,
                               const struct observation *node,
                               const struct observation *stranger)
{
    struct error why = {};
    (void)error_set(&why,
                    "two_clusters: the endpoints lead to different clusters: %s is in "
                    "%s, and %s in %s. List the nodes of one cluster only",
                    url->endpoints.items[node->url.index].name, node->cluster_id,
                    url->endpoints.items[stranger->url.index].name, stranger->cluster_id);
    url->has_two_clusters = true;
    const int code = fail(url, CLI_NOT_APPLIED, &why);
    return url->remote->operation == OP_STATUS ? CLI_OK : code;
}

/* No endpoint is a node of consens that responds. */
static int
give_up(const struct etcd_url *url, const struct observation *const *seen, bool is_meant)
{
    struct error why = {};
    bool is_all_etcd = true;
    for (uint32_t i = 0; i < url->endpoints.count; i++) {
        CHECK(seen[i] != nullptr);
        is_all_etcd = is_all_etcd && seen[i]->server == SERVER_ETCD;
        error_add(&why, "%s%s", i > 0 ? "; " : "", seen[i]->why.text);
    }
    return is_all_etcd ? fail(url, CLI_USAGE, &why)
           : is_meant  ? fail_request(url, CONSENS_UNREACHABLE, &why)
                       : CLI_CONTINUE;
}

/* Selects the node, and drops the members that are still etcd while a cluster is moving. */
static int select_node(struct etcd_url *url,
                       const struct observation *const *seen,
                       uint32_t index,
                       bool is_meant)
{
    const struct observation *node = seen[index];
    const uint32_t count = url->endpoints.count;
    // ETCDCTL_CERT may be for another cluster. A native port refuses it, but needs none.
    bool is_inherited = url->request.certificate != url->remote->tls.certificate;
    if (node->outcome != FETCH_OK && (is_meant || (node->has_alert && !is_inherited))) {
        struct error why = node->why;
        return fail_request(url, code_of(node->outcome), &why);
    }
    url->endpoints.count = 0;
    for (uint32_t i = 0; i < count; i++) {
        url->index = i == index ? url->endpoints.count : url->index;
        if (seen[i] == nullptr || seen[i]->server != SERVER_ETCD) {
            url->endpoints.items[url->endpoints.count++] = url->endpoints.items[i];
        }
    }
    return node->server == SERVER_ETCD_PORT ? CLI_OK : CLI_CONTINUE;
}

/*
 * Finds out whether the endpoints serve etcd's API. Unless the first one soon turns out to be a
 * native port, it asks all at once, so that those that hang do not add up. The probe carries no
 * credential, so only later requests verify the certificate.
 * `is_meant`: the user clearly wants a client URL, so silence is an error, and no reason to try the
 * native port.
 */
static int run_probe(struct etcd_url *url, bool is_meant)
{
    const uint32_t count = url->endpoints.count;
    struct probe probe = {.count = count,
                          .signal = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)};
    const struct observation *const *seen = probe.seen;
    for (uint32_t i = 0; i < count; i++) {
        probe.tasks[i] = task_new(look, sizeof(struct observation));
        struct observation *observation = task_data(probe.tasks[i]);
        observation->url = *url;
        observation->url.index = i;
        observation->url.probed_ms = clock_now_ms();
        (void)error_set(&observation->why, "%s: no thread could be started for it",
                        url->endpoints.items[i].name);
        task_set_signal(probe.tasks[i], probe.signal);
    }
    uint32_t index = await_node(&probe);
    const struct observation *stranger =
        index < count ? find_stranger(seen[index], &probe) : nullptr;
    int code =
        stranger != nullptr ? refuse_two_clusters(url, seen[index], stranger) : CLI_OK;
    if (code == CLI_OK) {
        code = index < count ? select_node(url, seen, index, is_meant)
                             : give_up(url, seen, is_meant);
    }
    for (uint32_t i = 0; i < count; i++) {
        task_destroy(&probe.tasks[i]);
    }
    (void)close(probe.signal);
    url->request.patience_ms = PATIENCE_MS;
    url->request.verifies = !url->remote->tls.trusts_any;
    return code;
}

/* ---- any node ---- */

/* Probes and logs in. ETCDCTL_ENDPOINTS counts only without own endpoints or a config file. */
int etcd_url_open(const struct remote *remote, struct etcd_url *out)
{
    char text[ENVIRONMENT_TEXT_BYTES];
    struct sources own = {};
    sources_read(&remote->target, &own);
    const char *list = own.config != nullptr
                           ? own.endpoints
                           : choose(own.endpoints, "ETCDCTL_ENDPOINTS", text);
    struct error later; // target_find() reports it
    if (!sources_check_filled(&remote->target, &later) || !prepare(remote, list, out)) {
        return CLI_CONTINUE;
    }
    int code =
        run_probe(out, own.endpoints == nullptr || out->request.certificate != nullptr);
    if (code == CLI_OK || (code == CLI_CONTINUE && own.endpoints == nullptr)) {
        code = find_credential(out);
    }
    return code == CLI_OK ? log_in(out) : code;
}

/* The request must be safe to repeat. A 401 causes one new login: the token may have expired. */
int etcd_url_call(struct etcd_url *url,
                  const char *path,
                  const char *body,
                  json_t **out_reply)
{
    struct fetch_response response;
    int code = exchange(url, path, body, &response);
    if (code == CLI_OK && response.status == 401 && url->account.name[0] != '\0') {
        json_decref(response.body);
        code = log_in(url);
        code = code == CLI_OK ? exchange(url, path, body, &response) : code;
    }
    if (code == CLI_OK && (response.status != 200 || response.body == nullptr)) {
        code = refuse(url, &response);
    }
    *out_reply = code == CLI_OK ? response.body : nullptr;
    return code;
}

/* ---- one node at a time ---- */

/* Probes without logging in, because the command may then select another node. */
int etcd_url_find(const struct remote *remote, uint32_t patience_ms, struct etcd_url *out)
{
    struct sources own = {};
    sources_read(&remote->target, &own);
    if (!prepare(remote, own.endpoints, out)) {
        return CLI_CONTINUE;
    }
    bool has_tls = out->request.certificate != nullptr || remote->tls.trusts_any ||
                   out->request.authority != remote->target.ca;
    out->only_reads = true;
    out->request.patience_ms = (uint32_t)smaller(patience_ms, FETCH_PATIENCE_MS);
    int code = run_probe(out, has_tls && (url_lacks_scheme(&out->endpoints.items[0]) ||
                                          !target_is_usable(&remote->target)));
    return code == CLI_OK ? find_credential(out) : code;
}

void etcd_url_use_password(struct etcd_url *url)
{
    (void)snprintf(url->login, sizeof url->login, "%s:%s", url->account.name,
                   url->account.password);
    url->request.login = url->account.name[0] != '\0' ? url->login : nullptr;
}

/* A credential that the user sends over TLS must not follow an advertised URL without it. */
static void
take_urls(const struct etcd_url *url, const json_t *urls, struct endpoints *out)
{
    bool needs_tls = is_https(url, &url->endpoints.items[url->index]);
    for (size_t i = 0; i < json_array_size(urls) && out->count < CONSENS_ENDPOINTS_MAX;
         i++) {
        const char *text = json_string_value(json_array_get(urls, i));
        struct endpoints one;
        struct error ignored;
        if (text != nullptr &&
            endpoints_parse_with(url_read_endpoint, text, &one, &ignored) &&
            (url_is_https(&one.items[0]) || !needs_tls)) {
            out->items[out->count++] = one.items[0];
        }
    }
}

/* The list needs no quorum. A login is valid on every node. */
int etcd_url_aim(struct etcd_url *url, const char *member)
{
    json_t *reply = nullptr;
    struct endpoints found = {};
    struct error why = {};
    int code = etcd_url_call(url, "/v3/cluster/member/list", "{}", &reply);
    const json_t *members = json_object_get(reply, "members");
    (void)error_set(&why, "no member is named %s; `etcdctl member list` lists them",
                    member);
    for (size_t i = 0; i < json_array_size(members); i++) {
        const json_t *entry = json_array_get(members, i);
        if (view_is_text(in_json_view(json_object_get(entry, "name")), member)) {
            take_urls(url, json_object_get(entry, "clientURLs"), &found);
            (void)error_set(
                &why,
                "%s advertises no client URL of this kind. Give its address with "
                "--endpoints, and omit --node",
                member);
        }
    }
    json_decref(reply);
    url->endpoints = found;
    url->index = 0;
    return code == CLI_OK && found.count == 0 ? fail(url, CLI_USAGE, &why) : code;
}

/* Turns failover off, because the caller must know which node it reads. */
int etcd_url_select(struct etcd_url *url,
                    const struct endpoint *endpoint,
                    uint32_t patience_ms)
{
    struct fetch_response response;
    url->endpoints = (struct endpoints){.count = 1, .items = {*endpoint}};
    url->index = 0;
    url->request.patience_ms = patience_ms;
    int code = exchange(url, "/-/live", nullptr, &response);
    json_decref(response.body);
    return code == CLI_OK ? log_in(url) : code;
}

/* Tells a busy node from a dead one. It works on a copy, because a download is using `url`. */
bool etcd_url_is_live(const struct etcd_url *url)
{
    struct etcd_url other = *url;
    struct fetch_response response;
    struct error ignored = {};
    other.request.path = "/-/live";
    other.request.sink = nullptr;
    enum fetch_outcome outcome = fetch(&other, &response, &ignored);
    json_decref(response.body);
    return outcome == FETCH_OK;
}

/* Streams the body to the sink, so that a backup need not fit into memory. */
int etcd_url_download(struct etcd_url *url,
                      const char *path,
                      const struct fetch_sink *sink)
{
    struct fetch_response response;
    url->request.sink = sink;
    int code = exchange(url, path, nullptr, &response);
    if (code == CLI_OK && response.status != 200) {
        code = refuse(url, &response);
    } else {
        json_decref(response.body);
    }
    url->request.sink = nullptr;
    return code;
}
