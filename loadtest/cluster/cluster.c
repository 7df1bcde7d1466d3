#define _GNU_SOURCE // nftw()

#include "loadtest/cluster/cluster.h"

#include "base/check.h"
#include "base/plain_files.h"
#include "loadtest/drivers/security.h"
#include "loadtest/drivers/tls.h"
#include "loadtest/now.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <netinet/in.h>
#include <openssl/ssl.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/time.h>
#include <sys/wait.h>
#include <unistd.h>

enum {
    READY_S = 30,
    RECOVERY_S = 15,
    PROBE_MS = 500,
    STOP_MS = 5000,
    PATH_BYTES = CLUSTER_PATH_BYTES + 32
};

static bool fail(struct cluster *cluster, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

static bool fail(struct cluster *cluster, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(cluster->error, sizeof cluster->error, format, arguments);
    va_end(arguments);
    return false;
}

/*
 * Returns a free port, or 0. It stays bound until cluster_stop(), so that the kernel gives it to no
 * other socket while its node is down. With SO_REUSEADDR, the node can listen on it nevertheless.
 */
static uint16_t reserve_port(struct cluster *cluster)
{
    struct sockaddr_in address = {.sin_family = AF_INET,
                                  .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t bytes = sizeof address;
    const int yes = 1;
    int descriptor = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (descriptor < 0) {
        return 0;
    }
    cluster->reserved[cluster->reserved_count++] = descriptor;
    bool is_bound =
        bind(descriptor, (const struct sockaddr *)&address, bytes) == 0 &&
        setsockopt(descriptor, SOL_SOCKET, SO_REUSEADDR, &yes, sizeof yes) == 0 &&
        getsockname(descriptor, (struct sockaddr *)&address, &bytes) == 0;
    return is_bound ? ntohs(address.sin_port) : 0;
}

static bool reserve_ports(struct cluster *cluster)
{
    for (uint32_t i = 0; i < cluster->count; i++) {
        struct cluster_node *node = &cluster->nodes[i];
        node->http = reserve_port(cluster);
        node->peer = reserve_port(cluster);
        node->client = reserve_port(cluster);
        if (node->http == 0 || node->peer == 0 || node->client == 0) {
            return false;
        }
    }
    return true;
}

/* Each node gets its own file, because a relay gives each node different ports for its peers. */
static bool write_configs(struct cluster *cluster)
{
    bool is_written = true;
    for (uint32_t i = 0; i < cluster->count; i++) {
        char path[PATH_BYTES];
        (void)snprintf(path, sizeof path, "%s/n%u.cfg", cluster->directory, i + 1);
        FILE *file = fopen(path, "w");
        if (file == nullptr) {
            return false;
        }
        (void)fprintf(file, "cluster\n    name = \"loadtest\"\n%s    node\n",
                      cluster->tls != nullptr ? "    secret = \"secret\"\n" : "");
        for (uint32_t j = 0; j < cluster->count; j++) {
            const struct cluster_node *node = &cluster->nodes[j];
            uint16_t peer = cluster->relay != nullptr && i != j
                                ? relay_port(cluster->relay, i, j)
                                : node->peer;
            (void)fprintf(file,
                          "        n%u\n"
                          "            http = \"127.0.0.1:%u\"\n"
                          "            peer = \"tcp://127.0.0.1:%u\"\n"
                          "            client = \"tcp://127.0.0.1:%u\"\n",
                          j + 1, (unsigned)node->http, (unsigned)peer,
                          (unsigned)node->client);
        }
        (void)fprintf(file, "server\n    data = \"%s\"\n", cluster->directory);
        is_written = fclose(file) == 0 && is_written;
    }
    return is_written;
}

/* Runs in the child process. The node's output goes to a log file beside its data. */
static void exec_node(const struct cluster *cluster, uint32_t node)
{
    char config[PATH_BYTES];
    char log[PATH_BYTES];
    char name[16];
    (void)snprintf(name, sizeof name, "n%u", node + 1);
    (void)snprintf(config, sizeof config, "%s/n%u.cfg", cluster->directory, node + 1);
    (void)snprintf(log, sizeof log, "%s/n%u.log", cluster->directory, node + 1);
    int output = open(log, O_WRONLY | O_CREAT | O_APPEND, 0600);
    if (output >= 0) {
        (void)dup2(output, STDOUT_FILENO);
        (void)dup2(output, STDERR_FILENO);
    }
    // A separate process group keeps Ctrl-C from the node. The load test stops it later.
    (void)setpgid(0, 0);
    (void)execl(cluster->program, cluster->program, "server", "--config", config,
                "--node", name, (char *)nullptr);
    _exit(127);
}

bool cluster_restart(struct cluster *cluster, uint32_t node)
{
    pid_t pid = fork();
    if (pid < 0) {
        (void)fail(cluster, "cannot start node n%u: %s", node + 1,
                   files_strerror(errno).text);
        memcpy(cluster->nodes[node].failure, cluster->error, CLUSTER_ERROR_BYTES);
        return false;
    }
    if (pid == 0) {
        exec_node(cluster, node);
    }
    cluster->nodes[node].pid = pid;
    return true;
}

/* Sends GET /-/ready on a connected socket, and reads the start of the response. */
static bool
probe_readiness(const struct cluster *cluster, int socket, char *out, size_t bytes)
{
    static const char request[] = "GET /-/ready HTTP/1.1\r\nHost: 127.0.0.1\r\n"
                                  "Connection: close\r\n\r\n";
    if (cluster->tls == nullptr) {
        return send(socket, request, sizeof request - 1, MSG_NOSIGNAL) > 0 &&
               recv(socket, out, bytes, MSG_WAITALL) > 0;
    }
    SSL *tls = tls_client_new(cluster->tls, socket, "127.0.0.1");
    bool has_response = tls_client_handshake(tls) == TLS_CLIENT_READY &&
                        tls_client_send(tls, request, sizeof request - 1) > 0 &&
                        tls_client_receive(tls, out, bytes) > 0;
    SSL_free(tls);
    return has_response;
}

static bool is_ready(const struct cluster *cluster, const struct cluster_node *node)
{
    const struct sockaddr_in address = {.sin_family = AF_INET,
                                        .sin_port = htons(node->http),
                                        .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    const struct timeval timeout = {.tv_usec = PROBE_MS * 1000L};
    char response[16] = {};
    int probe = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (probe < 0) {
        return false;
    }
    (void)setsockopt(probe, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof timeout);
    bool has_response =
        connect(probe, (const struct sockaddr *)&address, sizeof address) == 0 &&
        probe_readiness(cluster, probe, response, sizeof response - 1);
    (void)close(probe);
    return has_response && strncmp(response + strlen("HTTP/1.1 "), "200", 3) == 0;
}

static void sleep_briefly(void)
{
    const struct timespec delay = {.tv_nsec = (long)(20 * NS_PER_MS)};
    (void)nanosleep(&delay, nullptr);
}

static void record_exit(struct cluster *cluster, uint32_t node, int status)
{
    char path[PATH_BYTES];
    char last_line[160] = "";
    (void)snprintf(path, sizeof path, "%s/n%u.log", cluster->directory, node + 1);
    FILE *log = fopen(path, "r");
    while (log != nullptr && fgets(last_line, sizeof last_line, log) != nullptr) {
    }
    if (log != nullptr) {
        (void)fclose(log);
    }
    last_line[strcspn(last_line, "\n")] = '\0';
    (void)fail(cluster, "node n%u exited with %s %d; its log ends: %s", node + 1,
               WIFSIGNALED(status) ? "signal" : "code",
               WIFSIGNALED(status) ? WTERMSIG(status) : WEXITSTATUS(status), last_line);
    memcpy(cluster->nodes[node].failure, cluster->error, CLUSTER_ERROR_BYTES);
    cluster->nodes[node].pid = 0;
}

bool cluster_check_nodes(struct cluster *cluster)
{
    bool has_exit = false;
    for (uint32_t i = 0; i < cluster->count; i++) {
        pid_t pid = cluster->nodes[i].pid;
        int status = 0;
        if (pid > 0 && waitpid(pid, &status, WNOHANG) == pid) {
            record_exit(cluster, i, status);
            has_exit = true;
        }
    }
    return !has_exit;
}

static bool wait_until_ready(struct cluster *cluster)
{
    uint64_t deadline = now_ns() + READY_S * NS_PER_S;
    for (uint32_t i = 0; i < cluster->count; i++) {
        while (!is_ready(cluster, &cluster->nodes[i])) {
            if (!cluster_check_nodes(cluster)) { // a new cluster needs all its nodes
                return false;
            }
            if (now_ns() > deadline) {
                return fail(cluster, "node n%u is not ready after %d s", i + 1, READY_S);
            }
            sleep_briefly();
        }
    }
    return true;
}

void cluster_await_recovery(struct cluster *cluster)
{
    uint64_t deadline = now_ns() + RECOVERY_S * NS_PER_S;
    for (uint32_t i = 0; i < cluster->count; i++) {
        struct cluster_node *node = &cluster->nodes[i];
        while (node->pid > 0 && node->failure[0] == '\0' && !is_ready(cluster, node)) {
            if (cluster_check_nodes(cluster) && now_ns() > deadline) {
                (void)snprintf(node->failure, sizeof node->failure,
                               "node n%u was not ready %d s after the last fault", i + 1,
                               RECOVERY_S);
            }
            sleep_briefly();
        }
    }
}

bool cluster_start(struct cluster *cluster, struct plan *plan)
{
    // NOLINTNEXTLINE(concurrency-mt-unsafe): no other thread runs yet
    const char *parent = getenv("TMPDIR");
    memset(cluster, 0, sizeof *cluster);
    cluster->count = plan->local_nodes;
    cluster->program = plan->program;
    (void)snprintf(cluster->directory, sizeof cluster->directory, "%s/loadtest.XXXXXX",
                   parent == nullptr ? "/tmp" : parent);
    if (access(plan->program, X_OK) != 0) {
        return fail(cluster, "%s: %s; give the path of consens with --program",
                    plan->program, files_strerror(errno).text);
    }
    if (mkdtemp(cluster->directory) == nullptr) {
        cluster->directory[0] = '\0';
        return fail(cluster, "cannot create the data directory: %s",
                    files_strerror(errno).text);
    }
    struct error error = {};
    if (plan->is_secure && !security_create(plan, cluster->directory, &error)) {
        return fail(cluster, "%s", error.text);
    }
    cluster->tls = plan->tls;
    if (!reserve_ports(cluster)) {
        return fail(cluster, "no free ports: %s", files_strerror(errno).text);
    }
    if ((plan->faults & PLAN_PARTITION) != 0) {
        uint16_t peers[PLAN_NODES_MAX];
        for (uint32_t i = 0; i < cluster->count; i++) {
            peers[i] = cluster->nodes[i].peer;
        }
        cluster->relay = relay_new(peers, cluster->count);
        if (cluster->relay == nullptr) {
            return fail(cluster, "cannot start the relay between the nodes: %s",
                        files_strerror(errno).text);
        }
    }
    if (!write_configs(cluster)) {
        return fail(cluster, "cannot write the configuration: %s",
                    files_strerror(errno).text);
    }
    for (uint32_t i = 0; i < cluster->count; i++) {
        if (!cluster_restart(cluster, i)) {
            return false;
        }
        struct plan_endpoint *endpoint = &plan->endpoints[i];
        (void)snprintf(endpoint->host, sizeof endpoint->host, "127.0.0.1");
        endpoint->port = plan->protocol == PLAN_HTTP ? cluster->nodes[i].http
                                                     : cluster->nodes[i].client;
        (void)snprintf(endpoint->authority, sizeof endpoint->authority, "127.0.0.1:%u",
                       (unsigned)endpoint->port);
    }
    plan->endpoint_count = cluster->count;
    return wait_until_ready(cluster);
}

void cluster_kill(struct cluster *cluster, uint32_t node)
{
    int status = 0;
    if (cluster->nodes[node].pid > 0) {
        (void)kill(cluster->nodes[node].pid, SIGKILL);
        (void)waitpid(cluster->nodes[node].pid, &status, 0);
        cluster->nodes[node].pid = 0;
    }
}

void cluster_pause(const struct cluster *cluster, uint32_t node, bool is_paused)
{
    if (cluster->nodes[node].pid > 0) {
        (void)kill(cluster->nodes[node].pid, is_paused ? SIGSTOP : SIGCONT);
    }
}

void cluster_isolate(struct cluster *cluster, uint32_t node, bool is_partitioned)
{
    CHECK(cluster->relay != nullptr);
    relay_isolate(cluster->relay, node, is_partitioned);
}

static int
remove_entry(const char *path, const struct stat *status, int kind, struct FTW *at)
{
    (void)status;
    (void)kind;
    (void)at;
    return remove(path);
}

static void wait_for_exit(struct cluster_node *node)
{
    int status = 0;
    uint64_t deadline = now_ns() + STOP_MS * NS_PER_MS;
    while (waitpid(node->pid, &status, WNOHANG) == 0) {
        if (now_ns() > deadline) {
            (void)kill(node->pid, SIGKILL);
            (void)waitpid(node->pid, &status, 0);
            break;
        }
        sleep_briefly();
    }
    node->pid = 0;
}

void cluster_stop(struct cluster *cluster)
{
    for (uint32_t i = 0; i < cluster->count; i++) {
        if (cluster->nodes[i].pid > 0) {
            (void)kill(cluster->nodes[i].pid, SIGCONT);
            (void)kill(cluster->nodes[i].pid, SIGTERM);
        }
    }
    for (uint32_t i = 0; i < cluster->count; i++) {
        if (cluster->nodes[i].pid > 0) {
            wait_for_exit(&cluster->nodes[i]);
        }
    }
    relay_destroy(&cluster->relay);
    while (cluster->reserved_count > 0) {
        (void)close(cluster->reserved[--cluster->reserved_count]);
    }
    if (cluster->directory[0] != '\0') {
        // NOLINTNEXTLINE(concurrency-mt-unsafe): changes no directory without FTW_CHDIR
        (void)nftw(cluster->directory, remove_entry, 16, FTW_DEPTH | FTW_PHYS);
    }
}
