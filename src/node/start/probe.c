/*
 * A node must not form a cluster alone while other members run. They may be etcd or consens, so the
 * probe uses plain TCP: any connection to or from a peer port counts.
 */
#include "node/start/probe.h"

#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

/*
 * Listens on the peer port, to notice members that dial it. -1: it cannot; a busy port is reported
 * later.
 */
static int open_port(const struct settings *settings)
{
    const int yes = 1;
    struct address address;
    struct sockaddr_storage bound;
    struct error unused;
    if (settings->as_etcd.is_peer_closed ||
        !address_read("tcp://", settings->nodes[settings->node_index].peer, &address,
                      &unused)) {
        return -1;
    }
    socklen_t bytes = address_to_socket(&address, &bound);
    int port = socket(bound.ss_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (port >= 0 &&
        (setsockopt(port, SOL_SOCKET, SO_REUSEADDR, &yes, sizeof yes) != 0 ||
         bind(port, (void *)&bound, bytes) != 0 || listen(port, SOMAXCONN) != 0)) {
        (void)close(port);
        return -1;
    }
    return port;
}

/* Dials all peers at once, and waits one round. True if any has accepted. */
static bool call_round(const struct address *peers, uint32_t count)
{
    int calls[PROBE_PEERS_MAX];
    struct sockaddr_storage peer;
    bool is_accepted = false;
    for (uint32_t i = 0; i < count; i++) {
        socklen_t bytes = address_to_socket(&peers[i], &peer);
        calls[i] = socket(peer.ss_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
        (void)connect(calls[i], (void *)&peer, bytes);
    }
    (void)poll(nullptr, 0, PROBE_ROUND_MS);
    for (uint32_t i = 0; i < count; i++) {
        is_accepted |=
            getpeername(calls[i], (void *)&peer, &(socklen_t){sizeof peer}) == 0;
        (void)close(calls[i]);
    }
    return is_accepted;
}

/* Waits the whole time even after a success, so that other nodes which probe find this one. */
bool probe_finds_peer(const struct settings *settings,
                      const struct address *peers,
                      uint32_t count,
                      int wait_ms)
{
    struct pollfd port = {.fd = open_port(settings), .events = POLLIN};
    bool is_found = false;
    for (int ms = 0; ms < wait_ms && (port.fd >= 0 || count > 0); ms += PROBE_ROUND_MS) {
        is_found |= call_round(peers, count);
    }
    if (port.fd >= 0) {
        is_found |= poll(&port, 1, 0) > 0;
        (void)close(port.fd);
    }
    return is_found;
}
