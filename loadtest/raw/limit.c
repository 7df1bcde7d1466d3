/*
 * limit: the rate that this machine allows a client that sends one request at a time.
 *
 * A client, a leader and two followers are one process each, and talk over loopback TCP. They do
 * only the work that no store can avoid, so they parse nothing and keep no state. A put is
 * synced by all three, and completes when the leader and one follower have it. A get completes
 * when one follower has confirmed the leader. The logs are in the working directory.
 */
#define _GNU_SOURCE 1 // NOLINT(bugprone-reserved-identifier): O_DIRECT
#include "loopback.h"
#include "stats.h"

#include <fcntl.h>
#include <poll.h>
#include <sys/prctl.h>
#include <sys/wait.h>

enum {
    FOLLOWERS = 2,
    LEADER = FOLLOWERS, // its index among the nodes
    NODES = FOLLOWERS + 1,
    BLOCK_BYTES = 4096,
    LOG_BLOCKS = 256,
    WARMUP_MS = 50,
};

struct message {
    uint64_t number;
    char key_and_value[120];
};

struct node {
    int server_socket; // the node receives its requests here
    int client_socket; // the other end, used by the leader or the client
    int log;           // -1 for gets
    pid_t pid;
};

static alignas(BLOCK_BYTES) char blocks[LOG_BLOCKS * BLOCK_BYTES];

static void send_number(int socket, uint64_t number)
{
    const struct message message = {.number = number};
    if (send(socket, &message, sizeof message, 0) != (ssize_t)sizeof message) {
        program_fail_errno("cannot send");
    }
}

static uint64_t receive_number(int socket)
{
    struct message message;
    if (recv(socket, &message, sizeof message, MSG_WAITALL) != (ssize_t)sizeof message) {
        program_fail_errno("cannot receive");
    }
    return message.number;
}

static void write_synced(int log, size_t bytes, uint64_t block)
{
    if (pwrite(log, blocks, bytes, (off_t)(block * BLOCK_BYTES)) != (ssize_t)bytes ||
        fdatasync(log) != 0) {
        program_fail_errno("cannot write a log");
    }
}

/* The file is filled first, so that a later sync has no metadata to write. */
static int open_log(void)
{
    char name[] = "limit-XXXXXX";
    const int log = mkstemp(name);
    if (log < 0 || unlink(name) != 0) {
        program_fail_errno("cannot create a log");
    }
    (void)fcntl(log, F_SETFL, O_DIRECT); // if the file system supports it
    memset(blocks, 'x', sizeof blocks);
    write_synced(log, sizeof blocks, 0);
    return log;
}

/* Skips the slower follower's responses to earlier requests. */
static void await_quorum(const struct node *nodes, uint64_t number)
{
    struct pollfd followers[FOLLOWERS];
    for (int i = 0; i < FOLLOWERS; i++) {
        followers[i] = (struct pollfd){.fd = nodes[i].client_socket, .events = POLLIN};
    }
    for (bool has_quorum = false; !has_quorum;) {
        if (poll(followers, FOLLOWERS, -1) < 0) {
            program_fail_errno("cannot wait for the followers");
        }
        for (int i = 0; i < FOLLOWERS; i++) {
            if (followers[i].revents != 0 && receive_number(followers[i].fd) == number) {
                has_quorum = true;
            }
        }
    }
}

static void serve_request(const struct node *nodes, int index)
{
    const struct node *node = &nodes[index];
    const bool is_put = node->log >= 0;
    const uint64_t number = receive_number(node->server_socket);
    for (int i = 0; index == LEADER && i < (is_put ? FOLLOWERS : 1); i++) {
        send_number(nodes[i].client_socket, number);
    }
    if (is_put) {
        write_synced(node->log, BLOCK_BYTES, number % LOG_BLOCKS);
    }
    if (index == LEADER) {
        await_quorum(nodes, number);
    }
    send_number(node->server_socket, number);
}

static void start_node(struct node *nodes, int index)
{
    struct node *node = &nodes[index];
    const int listener = loopback_listen(0);
    node->client_socket = loopback_connect(loopback_port(listener));
    node->server_socket =
        node->client_socket < 0 ? -1 : accept(listener, nullptr, nullptr);
    node->pid = node->server_socket < 0 ? -1 : fork();
    if (node->pid < 0) {
        program_fail_errno("cannot start a node");
    }
    if (node->pid == 0) {
        (void)prctl(PR_SET_PDEATHSIG, SIGKILL);
        for (;;) {
            serve_request(nodes, index);
        }
    }
    (void)close(node->server_socket); // so that the death of a node ends the run
    (void)close(listener);
}

static double measure_rate(int leader, int ms)
{
    static uint64_t number;
    const uint64_t first = number;
    const uint64_t started_ns = stats_now_ns();
    uint64_t elapsed_ns = 0;
    do {
        send_number(leader, ++number);
        (void)receive_number(leader);
        elapsed_ns = stats_now_ns() - started_ns;
    } while (elapsed_ns < (uint64_t)ms * 1000000);
    return (double)(number - first) * 1e9 / (double)elapsed_ns;
}

int main(int argc, char **argv)
{
    const char *mix = "put";
    int ms = 1000;
    const struct program_flag flags[] = {
        {"mix", "put or get", nullptr, &mix},
        {"ms", "how long", &ms, nullptr},
        {nullptr, nullptr, nullptr, nullptr},
    };
    program_read_flags(argc, argv, flags);
    const bool is_put = strcmp(mix, "put") == 0;
    if (!is_put && strcmp(mix, "get") != 0) {
        program_usage(argv[0], flags);
    }
    struct node nodes[NODES] = {};
    for (int i = 0; i < NODES; i++) {
        nodes[i].log = is_put ? open_log() : -1;
        start_node(nodes, i);
    }
    (void)measure_rate(nodes[LEADER].client_socket, WARMUP_MS);
    (void)printf("rate=%.0f\n", measure_rate(nodes[LEADER].client_socket, ms));
    for (int i = LEADER; i >= 0; i--) {
        (void)kill(nodes[i].pid, SIGKILL);
        (void)waitpid(nodes[i].pid, nullptr, 0);
    }
    return 0;
}
