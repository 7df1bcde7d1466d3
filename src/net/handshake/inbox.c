/*
 * inbox.c - the inbox does not see libzmq's close(), and asks the kernel whose a descriptor is. A
 * message names only its descriptor, so none is used again while it has a charge.
 */
#include "net/handshake/inbox.h"

#include "base/alloc.h"
#include "base/curve.h"
#include "base/limits/resources.h"
#include "base/limits/socket_memory.h"
#include "base/log.h"
#include "base/socket.h"
#include "net/handshake/frames.h"
#include "net/handshake/listen_addresses.h"
#include "net/handshake/routing_id.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/sockios.h>
#include <linux/tcp.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <time.h>
#include <unistd.h>
#include <zmq.h>

#include <bsd/sys/queue.h>

enum {
    ZERO_COPY_OPTION = 10, // ZMQ_ZERO_COPY_RECV, which zmq.h declares only as a draft
    PING_BYTES_MIN = 7,
    PONG_COST_MAX = 56,        // libzmq replies to a truncated PING with the largest PONG
    FRAME_BYTES_MAX = 1 << 30, // libzmq refuses far smaller ones
    GREETING_BYTES = 64,       // of ZMTP
    WELCOME_BYTES = 170,       // CURVE's first command from the server, with its header
    FULL_READ_BYTES = 512,     // beyond the current frame, while the inbox is full
    REVIEWED_BYTES_MIN = 1024,
    PAUSE_NS = 200 * 1000,
};

struct inbox {
    LIST_ENTRY(inbox) links;
    struct listen_addresses addresses;
    bool is_curve;
    bool is_for_clients;
    bool has_handover;
    uint32_t descriptor_max;
    uint64_t capacity_bytes;
    _Atomic uint64_t held; // the sum of all accounts
    int highest;           // of its descriptors
    uint64_t progress;     // counts reads and pauses
    // The rest belongs to the ROUTER's thread.
    uint64_t received_count; // since the last review
    uint64_t review_at_ms;
    _Atomic uint64_t logged_ms;
};

struct connection {
    uint64_t identity;
    struct frames frames;
    struct routing_id routing_id;
    bool is_replaced;    // a later connection has its routing id
    uint64_t frame_cost; // of the incomplete frame; 0: none, or it is free
    uint64_t frame_paid; // all of that, unless the frame waits for room or has stalled
    uint64_t read_bytes; // since the last review
    uint32_t handshakes; // frames of the handshake that are still to come
    uint64_t paused_at;  // the inbox's progress at its last refused read
    bool is_paused;
    bool is_closed;
    bool is_doomed;
    uint32_t stalled_reviews;
};

struct account { // of a descriptor
    struct inbox *_Atomic inbox;
    _Atomic uint64_t held;
    struct connection connection;
    // The rest belongs to the ROUTER's thread.
    bool has_delivered; // since the last review
    uint64_t explained; // written bytes that are known to be responses or PONGs
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER; // of inboxes and connections
static LIST_HEAD(inbox_list, inbox) inboxes;
static struct account accounts[INBOX_DESCRIPTORS];

/* For a PING, that is the size of its encrypted PONG. */
static uint64_t cost_of(uint64_t body_bytes)
{
    return body_bytes < PING_BYTES_MIN ? PONG_COST_MAX : body_bytes + CURVE_FRAME_BYTES;
}

static void charge(struct inbox *inbox, _Atomic uint64_t *held, uint64_t cost)
{
    atomic_fetch_add(&inbox->held, cost);
    atomic_fetch_add(held, cost);
}

static void release(struct inbox *inbox, _Atomic uint64_t *held, uint64_t cost)
{
    uint64_t before = atomic_load(held);
    uint64_t part = 0;
    do {
        part = cost < before ? cost : before;
    } while (!atomic_compare_exchange_weak(held, &before, before - part));
    atomic_fetch_sub(&inbox->held, part);
}

static void note_closed(struct connection *connection)
{
    connection->stalled_reviews = connection->is_closed ? connection->stalled_reviews : 0;
    connection->is_closed = true;
    routing_id_fini(&connection->routing_id);
}

bool inbox_prepare_context(void *zmq_context)
{
    return zmq_ctx_set(zmq_context, ZERO_COPY_OPTION, 0) == 0;
}

// The lock keeps the first connection waiting until the inbox knows the address.
struct inbox *inbox_open(void *socket, const struct inbox_settings *settings)
{
    struct inbox *inbox = nullptr;
    struct listen_addresses addresses = {};
    (void)pthread_mutex_lock(&lock);
    if (listen_addresses_add(&addresses, socket, settings->endpoint)) {
        inbox = alloc_bytes(sizeof *inbox);
        *inbox = (struct inbox){.addresses = addresses,
                                .is_curve = settings->is_curve,
                                .is_for_clients = settings->is_for_clients,
                                .has_handover = settings->has_handover,
                                .descriptor_max = settings->descriptor_max,
                                .capacity_bytes = settings->capacity_bytes};
        LIST_INSERT_HEAD(&inboxes, inbox, links);
    }
    (void)pthread_mutex_unlock(&lock);
    return inbox;
}

bool inbox_bind(struct inbox *inbox, void *socket, const char *endpoint)
{
    (void)pthread_mutex_lock(&lock);
    bool is_bound = listen_addresses_add(&inbox->addresses, socket, endpoint);
    (void)pthread_mutex_unlock(&lock);
    return is_bound;
}

void inbox_close(struct inbox **inbox)
{
    if (*inbox == nullptr) {
        return;
    }
    (void)pthread_mutex_lock(&lock);
    for (int descriptor = 0; descriptor <= (*inbox)->highest; descriptor++) {
        if (atomic_load(&accounts[descriptor].inbox) == *inbox) {
            note_closed(&accounts[descriptor].connection);
            atomic_store(&accounts[descriptor].inbox, nullptr);
            atomic_store(&accounts[descriptor].held, 0);
        }
    }
    LIST_REMOVE(*inbox, links);
    (void)pthread_mutex_unlock(&lock);
    free(*inbox);
    *inbox = nullptr;
}

/* ---- the ROUTER's thread ---- */

bool inbox_receive(struct inbox *inbox, void *socket, void *message)
{
    int bytes = zmq_msg_recv(message, socket, ZMQ_DONTWAIT);
    if (bytes < 0 || inbox == nullptr) {
        return bytes >= 0;
    }
    int descriptor = zmq_msg_get(message, ZMQ_SRCFD);
    inbox->received_count += zmq_msg_more(message) == 0;
    if (descriptor >= 0 && descriptor < INBOX_DESCRIPTORS &&
        atomic_load(&accounts[descriptor].inbox) == inbox) {
        accounts[descriptor].has_delivered = true;
        release(inbox, &accounts[descriptor].held, cost_of((uint64_t)bytes));
    }
    return true;
}

void inbox_note_connection(int descriptor)
{
    accounts[descriptor].explained = GREETING_BYTES + WELCOME_BYTES; // sent before READY
}

void inbox_note_sent(int descriptor, uint64_t frame_bytes)
{
    uint64_t bytes = frame_bytes + CURVE_FRAME_BYTES;
    accounts[descriptor].explained += bytes + (bytes > UINT8_MAX ? 9 : 2); // its header
}

uint64_t inbox_held_bytes(const struct inbox *inbox)
{
    return atomic_load(&inbox->held);
}

/* An acknowledgement between the two calls only lowers the sum. */
static void release_heartbeats(struct inbox *inbox, struct account *account, int socket)
{
    int queued_bytes = 0;
    uint64_t written = socket_memory_tcp_info(socket).tcpi_bytes_acked;
    (void)ioctl(socket, SIOCOUTQ, &queued_bytes);
    written += (uint64_t)queued_bytes;
    if (written > account->explained) {
        release(inbox, &account->held, written - account->explained);
        account->explained = written;
    }
}

static void doom(struct inbox *inbox, struct account *account, int socket)
{
    account->connection.is_doomed = true;
    (void)shutdown(socket, SHUT_RDWR); // libzmq then calls recv()
    if (limit_may_log(&inbox->logged_ms)) {
        log_line(LOG_LEVEL_WARN,
                 "event=connection_closed port=%u reason=incomplete_message bytes=%llu "
                 "meaning=\"a ZeroMQ client began a message and did not finish it in "
                 "time, or its envelope is far too large\"",
                 (unsigned)inbox->addresses.addresses[0].port,
                 (unsigned long long)atomic_load(&account->held));
    }
}

/* A stalled frame keeps only the bytes that have arrived. It pays for the rest when it goes on. */
static void release_missing(struct inbox *inbox, struct account *account)
{
    struct connection *connection = &account->connection;
    uint64_t arrived = connection->frame_cost - connection->frames.left_bytes;
    if (connection->frame_cost > 0 && connection->frame_paid > arrived) {
        release(inbox, &account->held, connection->frame_paid - arrived);
        connection->frame_paid = arrived;
    }
}

/* It works on a duplicate, because libzmq may close the descriptor at any time. */
static void review_open(struct inbox *inbox, int descriptor)
{
    struct account *account = &accounts[descriptor];
    struct connection *connection = &account->connection;
    int socket = fcntl(descriptor, F_DUPFD_CLOEXEC, 0);
    if (socket < 0) {
        if (errno == EBADF) {
            note_closed(connection);
        }
        return;
    }
    if (socket_identity(socket) != connection->identity) {
        note_closed(connection);
    } else if (inbox->is_curve) {
        release_heartbeats(inbox, account, socket);
    }
    bool is_stalled = !connection->is_closed && !account->has_delivered &&
                      connection->read_bytes < INBOX_STALLED_BYTES &&
                      atomic_load(&account->held) > INBOX_OWN_BYTES;
    if (is_stalled) {
        release_missing(inbox, account);
    }
    connection->stalled_reviews = is_stalled ? connection->stalled_reviews + 1 : 0;
    if (connection->stalled_reviews >= INBOX_STALLED_REVIEWS &&
        (connection->is_paused ||
         atomic_load(&inbox->held) > inbox->capacity_bytes / 2)) {
        doom(inbox, account, socket);
    }
    (void)close(socket);
}

static void review_account(struct inbox *inbox, int descriptor)
{
    struct account *account = &accounts[descriptor];
    struct connection *connection = &account->connection;
    uint64_t held = atomic_load(&account->held);
    if (connection->is_closed) {
        // Its last message may have arrived just before this review, so a second one decides.
        connection->stalled_reviews =
            account->has_delivered ? 0 : connection->stalled_reviews + 1;
        release(inbox, &account->held, connection->stalled_reviews > 1 ? held : 0);
    } else if (held >= REVIEWED_BYTES_MIN) {
        review_open(inbox, descriptor);
    } else {
        connection->stalled_reviews = 0;
    }
    account->has_delivered = false;
    connection->read_bytes = 0;
}

/*
 * A ROUTER takes a message from each connection in turn. So a connection that has delivered none
 * between two reviews has no complete message.
 */
void inbox_review(struct inbox *inbox, struct polled_socket *router, uint64_t now_ms)
{
    // The engine must not wait for an I/O thread; its next turn tries again.
    if (inbox == nullptr || now_ms < inbox->review_at_ms ||
        pthread_mutex_trylock(&lock) != 0) {
        return;
    }
    if (atomic_load(&inbox->held) == 0 ||
        inbox->received_count > 2 * (uint64_t)inbox->highest ||
        !polled_has_input(router)) {
        inbox->review_at_ms = now_ms + INBOX_REVIEW_MS;
        for (int descriptor = 0; descriptor <= inbox->highest; descriptor++) {
            if (atomic_load(&accounts[descriptor].inbox) == inbox) {
                review_account(inbox, descriptor);
            }
        }
        inbox->received_count = 0;
    }
    (void)pthread_mutex_unlock(&lock);
}

/* ---- accept4() ---- */

static bool is_charged(int descriptor)
{
    return descriptor >= 0 && descriptor < INBOX_DESCRIPTORS &&
           atomic_load(&accounts[descriptor].held) > 0;
}

/* Moves the connection to a descriptor without a charge; -1: there is none. */
static int renumber(int descriptor)
{
    while (is_charged(descriptor)) {
        note_closed(&accounts[descriptor].connection);
        int lowest = descriptor;
        while (is_charged(lowest)) {
            lowest++;
        }
        int moved = fcntl(descriptor, F_DUPFD_CLOEXEC, lowest);
        (void)close(descriptor);
        descriptor = moved;
    }
    return descriptor;
}

static int open_account(struct inbox *inbox, int accepted)
{
    int descriptor = renumber(accepted);
    if (descriptor >= INBOX_DESCRIPTORS ||
        (inbox->descriptor_max != 0 && descriptor >= (int64_t)inbox->descriptor_max)) {
        (void)close(descriptor);
        descriptor = -1;
    }
    if (descriptor < 0) {
        errno = EMFILE;
        return -1;
    }
    routing_id_fini(&accounts[descriptor].connection.routing_id);
    accounts[descriptor].connection =
        (struct connection){.identity = socket_identity(descriptor),
                            .handshakes = inbox->is_curve ? 2 : 1};
    atomic_store(&accounts[descriptor].inbox, inbox);
    inbox->highest = descriptor > inbox->highest ? descriptor : inbox->highest;
    if (inbox->is_for_clients) {
        socket_memory_add(descriptor);
    }
    return descriptor;
}

int inbox_accept(const struct address *local, int descriptor)
{
    (void)pthread_mutex_lock(&lock);
    struct inbox *inbox = LIST_FIRST(&inboxes);
    while (inbox != nullptr && !listen_addresses_has(&inbox->addresses, local)) {
        inbox = LIST_NEXT(inbox, links);
    }
    if (inbox == nullptr || !inbox->is_for_clients) {
        socket_memory_exempt(descriptor);
    }
    descriptor = inbox != nullptr ? open_account(inbox, descriptor) : descriptor;
    (void)pthread_mutex_unlock(&lock);
    return descriptor;
}

/* ---- recv() ---- */

/* Returns the descriptor's inbox, with the lock held; NULL: it has none. */
static struct inbox *enter(int descriptor)
{
    if (descriptor < 0 || descriptor >= INBOX_DESCRIPTORS ||
        atomic_load(&accounts[descriptor].inbox) == nullptr) {
        return nullptr;
    }
    (void)pthread_mutex_lock(&lock);
    struct inbox *inbox = atomic_load(&accounts[descriptor].inbox);
    if (inbox == nullptr || accounts[descriptor].connection.is_closed) {
        (void)pthread_mutex_unlock(&lock);
        return nullptr;
    }
    return inbox;
}

static uint64_t count_free(const struct inbox *inbox)
{
    uint64_t held = atomic_load(&inbox->held);
    return held < inbox->capacity_bytes ? inbox->capacity_bytes - held : 0;
}

/* A frame that was paid for can always be finished, so large frames never block each other. */
static bool has_room(const struct inbox *inbox, const struct account *account)
{
    const struct connection *connection = &account->connection;
    uint64_t unpaid = connection->frame_cost - connection->frame_paid;
    uint64_t held = atomic_load(&account->held);
    uint64_t earlier = held > connection->frame_paid ? held - connection->frame_paid : 0;
    return (connection->frame_cost > 0 && unpaid == 0) ||
           held + unpaid <= INBOX_OWN_BYTES || earlier * INBOX_SHARES < count_free(inbox);
}

static void pay_frame(struct inbox *inbox, struct account *account)
{
    struct connection *connection = &account->connection;
    if (connection->frame_paid < connection->frame_cost) {
        charge(inbox, &account->held, connection->frame_cost - connection->frame_paid);
        connection->frame_paid = connection->frame_cost;
    }
}

/*
 * libzmq calls again as long as the socket has bytes. Its thread sleeps only after a whole round in
 * which no connection could read.
 */
static bool pause_connection(struct inbox *inbox, struct connection *connection)
{
    bool is_idle = connection->is_paused && connection->paused_at == inbox->progress;
    inbox->progress += is_idle;
    connection->is_paused = true;
    connection->paused_at = inbox->progress;
    return is_idle;
}

bool inbox_allow_read(int descriptor, size_t *bytes)
{
    struct inbox *inbox = enter(descriptor);
    if (inbox == nullptr) {
        return true;
    }
    struct account *account = &accounts[descriptor];
    struct connection *connection = &account->connection;
    int error = 0;
    bool is_idle = false;
    if (socket_identity(descriptor) != connection->identity) {
        note_closed(connection);
    } else if (connection->is_doomed) {
        socket_memory_abandon(descriptor);
        note_closed(connection);
        error = ECONNRESET;
    } else if (!has_room(inbox, account)) {
        is_idle = pause_connection(inbox, connection);
        error = EAGAIN;
    } else {
        uint64_t bytes_max = connection->frames.left_bytes + FULL_READ_BYTES;
        *bytes = count_free(inbox) == 0 && *bytes > bytes_max ? bytes_max : *bytes;
        connection->is_paused = false;
        inbox->progress++;
        pay_frame(inbox, account);
    }
    (void)pthread_mutex_unlock(&lock);
    if (is_idle) {
        (void)nanosleep(&(struct timespec){.tv_nsec = PAUSE_NS}, nullptr);
    }
    errno = error;
    return error == 0;
}

static void finish_frame(struct inbox *inbox, struct account *account)
{
    struct connection *connection = &account->connection;
    pay_frame(inbox, account);
    connection->frame_cost = connection->frame_paid = 0;
}

/* False: the frame is too large. libzmq needs 40 times the size of a handshake's properties. */
static bool begin_frame(const struct inbox *inbox,
                        struct connection *connection,
                        struct zmtp_frame frame)
{
    bool is_handshake = connection->handshakes > 0;
    bool is_free = is_handshake || (frame.is_heartbeat && !inbox->is_curve);
    uint64_t overhead = inbox->is_curve ? CURVE_FRAME_BYTES : 0;
    uint64_t body_bytes = frame.bytes > overhead ? frame.bytes - overhead : 0;
    connection->handshakes -= is_handshake;
    connection->frame_cost = is_free ? 0 : cost_of(body_bytes);
    return frame.bytes <= (is_handshake ? INBOX_HANDSHAKE_BYTES_MAX : FRAME_BYTES_MAX);
}

/* False: a frame is too large. The last one, if incomplete, is paid for before the next read. */
static bool
take_frames(struct inbox *inbox, struct account *account, struct cs_view bytes)
{
    struct connection *connection = &account->connection;
    struct zmtp_frame frame;
    if (connection->frame_cost > 0 && bytes.bytes >= connection->frames.left_bytes) {
        finish_frame(inbox, account);
    }
    while (frames_next(&connection->frames, &bytes, &frame)) {
        if (!begin_frame(inbox, connection, frame)) {
            return false;
        }
        if (connection->frames.left_bytes == 0) {
            finish_frame(inbox, account);
        }
    }
    return true;
}

/*
 * If libzmq saw another message of a replaced connection, it would stop reading from it for good,
 * and never close its descriptor. So those bytes are dropped.
 */
static void replace_namesakes(const struct inbox *inbox, const struct connection *newest)
{
    for (int descriptor = 0; descriptor <= inbox->highest; descriptor++) {
        struct connection *other = &accounts[descriptor].connection;
        if (atomic_load(&accounts[descriptor].inbox) == inbox && other != newest &&
            other->routing_id.digest == newest->routing_id.digest) {
            other->is_replaced = true;
        }
    }
}

bool inbox_note_read(int descriptor, struct cs_view bytes)
{
    struct inbox *inbox = enter(descriptor);
    if (inbox == nullptr) {
        return true;
    }
    struct account *account = &accounts[descriptor];
    struct connection *connection = &account->connection;
    int error = 0;
    connection->read_bytes += bytes.bytes;
    if (bytes.bytes > 0 && connection->is_replaced) {
        error = EAGAIN;
    } else if (bytes.bytes == 0 || !take_frames(inbox, account, bytes)) {
        release(inbox, &account->held, connection->frame_paid);
        socket_memory_abandon(descriptor);
        note_closed(connection);
        error = bytes.bytes > 0 ? ECONNRESET : 0;
    } else if (connection->frames.stage == FRAMES_FOREIGN) {
        // libzmq sees none of the bytes. It still sends its signature before the next read fails,
        // so the client can tell which protocol this port speaks.
        connection->is_doomed = true;
        (void)shutdown(descriptor, SHUT_RD);
        error = EAGAIN;
    } else if (inbox->has_handover && routing_id_feed(&connection->routing_id, bytes)) {
        replace_namesakes(inbox, connection);
    }
    (void)pthread_mutex_unlock(&lock);
    errno = error;
    return error == 0;
}
