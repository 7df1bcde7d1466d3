#include "front/zmq/conn_monitor.h"

#include "base/limits/descriptors.h"
#include "base/limits/memory.h"
#include "base/limits/resources.h"
#include "base/limits/socket_memory.h"
#include "base/log.h"
#include "base/socket.h"

#include <arpa/inet.h>
#include <linux/tcp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <zmq.h>

enum {
    NAME_BYTES = 64,
    ENDPOINT_BYTES = 256,
    SILENT_MS = 25 * 1000,   // the time that socket_keep_alive() allows idle clients
    SCAN_INTERVAL_MS = 1000, // between two scans
    SCAN_DESCRIPTORS = 512,  // descriptors per scan at least, which take 0.1 ms
    SCANS_PER_ROUND = 8,
    SHED_CONNECTIONS = 64,
    ESTABLISHED = 1, // Linux's TCP_ESTABLISHED
};

/* The record that charges this connection to its address until it closes. */
static struct share *share_at(const struct conn_monitor *monitor, uint32_t descriptor)
{
    return (struct share *)(void *)monitor->shares.data + descriptor;
}

static bool is_open(const struct conn_monitor *monitor, uint32_t descriptor)
{
    return descriptor < monitor->shares.bytes / sizeof(struct share) &&
           share_at(monitor, descriptor)->amount != 0;
}

static void set_closed(struct conn_monitor *monitor, uint32_t descriptor)
{
    if (is_open(monitor, descriptor)) {
        memory_count(MEMORY_CONNECTIONS, &monitor->counted_bytes,
                     monitor->counted_bytes - CONN_MONITOR_CONNECTION_BYTES);
        limit_return(share_at(monitor, descriptor));
    }
}

/* False: the connection is beyond the share of its address. */
static bool set_open(struct conn_monitor *monitor, uint32_t descriptor)
{
    struct sockaddr_storage peer = {};
    socklen_t peer_bytes = sizeof peer;
    char address[INET6_ADDRSTRLEN];
    while (monitor->shares.bytes <= descriptor * sizeof(struct share)) {
        buffer_append(&monitor->shares, &(struct share){}, sizeof(struct share));
    }
    (void)getpeername((int)descriptor, (void *)&peer, &peer_bytes);
    socket_format_host(&peer, address);
    const struct limit_claim file = {RESOURCE_CONNECTIONS,
                                     {view_of_text(address), .connection = descriptor},
                                     .use = DESCRIPTORS_ZMQ};
    const struct limit_claim memory = {RESOURCE_CONNECTION_MEMORY, file.caller,
                                       .amount = CONN_MONITOR_CONNECTION_BYTES};
    bool fits = limit_allows(&memory) && limit_allows(&file);
    memory_count(MEMORY_CONNECTIONS, &monitor->counted_bytes,
                 monitor->counted_bytes + CONN_MONITOR_CONNECTION_BYTES);
    *share_at(monitor, descriptor) = limit_hold(&file);
    return fits;
}

/* The monitor's messages have two frames: event and descriptor, then the endpoint. */
static bool take_event(struct conn_monitor *monitor, struct conn_event *out_event)
{
    uint16_t type = 0;
    uint8_t bytes[sizeof type + sizeof out_event->descriptor] = {};
    int size = 0;
    while (size >= 0 && size != sizeof bytes) { // skips the endpoint, which is longer
        size = zmq_recv(polled_use(&monitor->events), bytes, sizeof bytes, ZMQ_DONTWAIT);
    }
    if (size < 0) {
        polled_note_empty(&monitor->events);
        return false;
    }
    memcpy(&type, bytes, sizeof type);
    out_event->has_ended = type == ZMQ_EVENT_DISCONNECTED;
    memcpy(&out_event->descriptor, bytes + sizeof type, sizeof out_event->descriptor);
    return true;
}

/* The descriptor may have been reused. */
static bool is_own_connection(const struct conn_monitor *monitor, int descriptor)
{
    char endpoint[ENDPOINT_BYTES] = "";
    size_t bytes = sizeof endpoint;
    struct sockaddr_in6 address = {}; // IPv4 has family and port at the same offsets
    socklen_t address_bytes = sizeof address;
    if (zmq_getsockopt(polled_use(monitor->socket), ZMQ_LAST_ENDPOINT, endpoint,
                       &bytes) != 0 ||
        getsockname(descriptor, (void *)&address, &address_bytes) != 0 ||
        (address.sin6_family != AF_INET && address.sin6_family != AF_INET6)) {
        return false;
    }
    const char *colon = strrchr(endpoint, ':');
    return colon != nullptr &&
           strtoul(colon + 1, nullptr, 10) == ntohs(address.sin6_port);
}

/* libzmq then reads end of file and closes the connection. */
static void shut_down(struct conn_monitor *monitor, uint32_t descriptor)
{
    if (is_own_connection(monitor, (int)descriptor)) {
        (void)shutdown((int)descriptor, SHUT_RDWR);
        monitor->closed_count++;
        limit_count_closed_connection();
    }
}

/*
 * A client that does not read is alive as long as its host acknowledges packets and window probes.
 * TCP_USER_TIMEOUT (ZMQ_TCP_MAXRT) would close its connection too.
 */
static bool is_dead(const struct conn_monitor *monitor, int descriptor)
{
    const struct tcp_info info = socket_memory_tcp_info(descriptor);
    bool awaits_ack = info.tcpi_unacked > 0 || info.tcpi_probes > 1;
    return info.tcpi_state == ESTABLISHED && awaits_ack &&
           info.tcpi_last_ack_recv >= monitor->silent_ms;
}

bool conn_monitor_open(struct conn_monitor *monitor,
                       void *zmq_context,
                       struct polled_socket *socket)
{
    char name[NAME_BYTES];
    *monitor = (struct conn_monitor){.socket = socket, .silent_ms = SILENT_MS};
    (void)snprintf(name, sizeof name, "inproc://monitor-%p", (void *)monitor);
    int events = ZMQ_EVENT_ACCEPTED | ZMQ_EVENT_DISCONNECTED;
    if (zmq_socket_monitor(polled_use(socket), name, events) != 0) {
        return false;
    }
    monitor->events.handle = zmq_socket(zmq_context, ZMQ_PAIR);
    if (monitor->events.handle == nullptr) {
        return false;
    }
    // No high-water mark: it would block libzmq's I/O thread, which also serves the peers.
    socket_set(polled_use(&monitor->events), ZMQ_RCVHWM, 0);
    socket_set(polled_use(&monitor->events), ZMQ_LINGER, 0);
    return zmq_connect(polled_use(&monitor->events), name) == 0;
}

void conn_monitor_close(struct conn_monitor *monitor)
{
    if (monitor->socket != nullptr) {
        (void)zmq_socket_monitor(polled_use(monitor->socket), nullptr, 0);
    }
    if (monitor->events.handle != nullptr) {
        (void)zmq_close(polled_use(&monitor->events));
    }
    for (uint32_t descriptor = 0; descriptor <= monitor->highest; descriptor++) {
        set_closed(monitor, descriptor);
    }
    buffer_fini(&monitor->shares);
    *monitor = (struct conn_monitor){};
}

static void log_closed(struct conn_monitor *monitor)
{
    if (monitor->closed_count > 0 && limit_may_log(&monitor->logged_ms)) {
        log_line(LOG_LEVEL_WARN,
                 "event=clients_closed count=%llu reason=%s connections=%u",
                 (unsigned long long)monitor->closed_count,
                 limit_is_memory_short() ? "memory" : "open_files",
                 descriptors_used(DESCRIPTORS_ZMQ));
        monitor->closed_count = 0;
    }
}

bool conn_monitor_take(struct conn_monitor *monitor, struct conn_event *out_event)
{
    if (!take_event(monitor, out_event)) {
        log_closed(monitor);
        return false;
    }
    uint32_t descriptor = out_event->descriptor;
    monitor->highest = descriptor > monitor->highest ? descriptor : monitor->highest;
    set_closed(monitor, descriptor);
    if (!out_event->has_ended && !set_open(monitor, descriptor)) {
        shut_down(monitor, descriptor);
    }
    return true;
}

void conn_monitor_shut_down(const struct conn_monitor *monitor, int descriptor)
{
    if (is_own_connection(monitor, descriptor)) {
        (void)shutdown(descriptor, SHUT_RDWR);
    }
}

void conn_monitor_shed(struct conn_monitor *monitor, uint64_t now_ms)
{
    if (now_ms < monitor->shed_at_ms || !memory_must_shed()) {
        return;
    }
    monitor->shed_at_ms = now_ms + LIMIT_SHED_MS; // libzmq closes them meanwhile
    uint32_t count = 0;
    for (uint32_t above = monitor->highest + 1; above > 0 && count < SHED_CONNECTIONS;
         above--) {
        if (is_open(monitor, above - 1) &&
            limit_must_shed(share_at(monitor, above - 1))) {
            shut_down(monitor, above - 1);
            count++;
        }
    }
}

void conn_monitor_close_dead(struct conn_monitor *monitor, uint64_t now_ms)
{
    if (now_ms < monitor->scan_at_ms) {
        return;
    }
    monitor->scan_at_ms = now_ms + SCAN_INTERVAL_MS;
    uint32_t count = SCAN_DESCRIPTORS + monitor->highest / SCANS_PER_ROUND;
    for (uint32_t i = 0; i < count && i <= monitor->highest; i++) {
        uint32_t descriptor = monitor->next;
        monitor->next = monitor->next < monitor->highest ? monitor->next + 1 : 0;
        if (!is_open(monitor, descriptor)) {
            continue;
        }
        if (!is_own_connection(monitor, (int)descriptor)) {
            set_closed(monitor,
                       descriptor); // libzmq reports no end that it causes itself
        } else if (is_dead(monitor, (int)descriptor)) {
            conn_monitor_shut_down(monitor, (int)descriptor);
        }
    }
}
