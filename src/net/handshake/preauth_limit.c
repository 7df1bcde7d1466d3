/*
 * preauth_limit.c - the preauth limit sees neither libzmq's close() nor its send(). It recognizes a
 * connection by the kernel's cookie, and its progress by the bytes that the client has
 * acknowledged.
 */
#define _GNU_SOURCE 1 // NOLINT(bugprone-reserved-identifier): syscall
#include "net/handshake/preauth_limit.h"

#include "base/alloc.h"
#include "base/check.h"
#include "base/limits/preauth.h"
#include "base/limits/socket_memory.h"
#include "base/socket.h"
#include "config/address.h"
#include "net/handshake/curve_greeting.h"
#include "net/handshake/inbox.h"

#include <errno.h>
#include <linux/tcp.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <bsd/sys/queue.h>

enum {
    DESCRIPTORS_MAX = INBOX_DESCRIPTORS,
    FILES_PER_STRANGER = 32, // strangers get at most this fraction of the open files
    REVIEW_INTERVAL_MS = 100,
    GREETING_VERSION_BYTES = 11, // a client sends these before it waits for ours
    // A server sends a greeting of 64 bytes and a WELCOME of 170. Then follows an ERROR of 12, or a
    // READY of more than 50.
    SENT_WITH_WELCOME = 64 + 170,
    SENT_WITH_READY = SENT_WITH_WELCOME + 32,
};

struct stranger {
    struct preauth_entry entry; // must come first
    TAILQ_ENTRY(stranger) links;
    struct preauth_limit *limit;
    int descriptor;
    uint64_t cookie;
    char address[SOCKET_HOST_BYTES];
    struct curve_greeting greeting;
    bool was_welcomed;
};

TAILQ_HEAD(stranger_queue, stranger);
LIST_HEAD(limit_list, preauth_limit);

struct preauth_limit {
    LIST_ENTRY(preauth_limit) links;
    enum curve_port port;
    struct address address;
    struct preauth networks;
    uint32_t count_max;
    uint64_t review_at_ms;
    struct stranger_queue strangers; // oldest first
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER; // of all preauth limits
static struct limit_list limits;
// Of all ports. A report reads it without the lock.
static _Atomic uint32_t stranger_count;
// recv() compares these with NULL without the lock. An entry may outlive its connection.
static struct stranger *_Atomic by_descriptor[DESCRIPTORS_MAX];

static uint64_t count_acknowledged(const struct stranger *stranger)
{
    return socket_memory_tcp_info(stranger->descriptor).tcpi_bytes_acked;
}

static void forget(struct stranger *stranger)
{
    atomic_store(&by_descriptor[stranger->descriptor], nullptr);
    TAILQ_REMOVE(&stranger->limit->strangers, stranger, links);
    preauth_remove(&stranger->limit->networks, &stranger->entry);
    stranger_count--;
    free(stranger);
}

static void refuse(struct stranger *stranger, enum refusal_reason reason)
{
    refusals_note(stranger->limit->port, reason, stranger->address);
    forget(stranger);
}

/* Reports what was wrong with a stranger whose connection has closed, if anything. */
static void conclude(struct stranger *stranger, bool has_node_closed)
{
    const struct curve_greeting *greeting = &stranger->greeting;
    bool ends_with_hello =
        greeting->stage == CURVE_GREETING_INITIATE && greeting->at == 0;
    // A client that reads our mechanism first closes before it has named its own.
    bool dislikes_curve = !has_node_closed && greeting->stage == CURVE_GREETING_ZMTP &&
                          greeting->at == GREETING_VERSION_BYTES;
    if (greeting->is_foreign) {
        refuse(stranger, REFUSED_MALFORMED);
    } else if (greeting->is_plain || dislikes_curve) {
        refuse(stranger, REFUSED_PLAIN);
    } else if (has_node_closed && ends_with_hello && !stranger->was_welcomed) {
        refuse(stranger, REFUSED_SERVER_KEY); // HELLO is encrypted to the server's key
    } else {
        forget(stranger);
    }
}

/* False: the connection was admitted or closed, and the stranger is freed. */
static bool review(struct stranger *stranger)
{
    uint64_t acknowledged = count_acknowledged(stranger);
    if (socket_identity(stranger->descriptor) != stranger->cookie) {
        conclude(stranger, true);
        return false;
    }
    if (acknowledged >= SENT_WITH_READY) {
        forget(stranger);
        return false;
    }
    stranger->was_welcomed = acknowledged >= SENT_WITH_WELCOME;
    return true;
}

struct preauth_limit *preauth_limit_open(enum curve_port port, const char *endpoint)
{
    struct rlimit files = {};
    struct preauth_limit *preauth = alloc_zeroed(1, sizeof *preauth);
    preauth->address = address_of_text("tcp://", endpoint);
    CHECK(getrlimit(RLIMIT_NOFILE, &files) == 0);
    rlim_t affordable = 1 + files.rlim_cur / FILES_PER_STRANGER;
    rlim_t limit = port == CURVE_PORT_PEER ? PREAUTH_LIMIT_PEER_STRANGERS
                                           : PREAUTH_LIMIT_CLIENT_STRANGERS;
    preauth->port = port;
    preauth->count_max = (uint32_t)(affordable < limit ? affordable : limit);
    preauth->networks.share = preauth->count_max / PREAUTH_LIMIT_ADDRESS_SHARES;
    TAILQ_INIT(&preauth->strangers);
    (void)pthread_mutex_lock(&lock);
    LIST_INSERT_HEAD(&limits, preauth, links);
    (void)pthread_mutex_unlock(&lock);
    return preauth;
}

void preauth_limit_close(struct preauth_limit **preauth)
{
    if (*preauth == nullptr) {
        return;
    }
    struct stranger *stranger = nullptr;
    struct stranger *next = nullptr;
    (void)pthread_mutex_lock(&lock);
    TAILQ_FOREACH_SAFE(stranger, &(*preauth)->strangers, links, next)
    {
        forget(stranger);
    }
    LIST_REMOVE(*preauth, links);
    (void)pthread_mutex_unlock(&lock);
    free(*preauth);
    *preauth = nullptr;
}

void preauth_limit_review(struct preauth_limit *preauth, uint64_t now_ms)
{
    // The engine must not wait for an I/O thread; its next turn tries again.
    if (now_ms < preauth->review_at_ms || pthread_mutex_trylock(&lock) != 0) {
        return;
    }
    preauth->review_at_ms = now_ms + REVIEW_INTERVAL_MS;
    struct stranger *stranger = nullptr;
    struct stranger *next = nullptr;
    TAILQ_FOREACH_SAFE(stranger, &preauth->strangers, links, next)
    {
        (void)review(stranger);
    }
    (void)pthread_mutex_unlock(&lock);
}

uint32_t preauth_limit_count_strangers(void)
{
    return stranger_count;
}

/* ---- accept4() ---- */

/* The oldest stranger of the newcomer's address if that has used its share, else the oldest. */
static struct stranger *find_victim(const struct preauth_limit *preauth,
                                    const struct preauth_entry *newcomer)
{
    struct stranger *oldest = (struct stranger *)preauth_oldest_alike(newcomer);
    bool is_crowded = preauth_count_alike(newcomer) - 1 > preauth->networks.share;
    return is_crowded ? oldest : TAILQ_FIRST(&preauth->strangers);
}

static void evict(struct stranger *victim)
{
    if (review(victim)) {
        // This resets the connection. Unlike shutdown(), it also discards the unread bytes.
        const struct sockaddr nowhere = {.sa_family = AF_UNSPEC};
        (void)syscall(SYS_connect, victim->descriptor, &nowhere, sizeof nowhere);
        refuse(victim, REFUSED_CROWDED);
    }
}

static void add_stranger(struct preauth_limit *preauth, int descriptor)
{
    struct sockaddr_storage remote = {.ss_family = AF_INET};
    socklen_t remote_bytes = sizeof remote;
    (void)getpeername(descriptor, (struct sockaddr *)&remote, &remote_bytes);
    struct stranger *stranger = alloc_bytes(sizeof *stranger);
    *stranger = (struct stranger){.limit = preauth,
                                  .descriptor = descriptor,
                                  .cookie = socket_identity(descriptor)};
    socket_format_host(&remote, stranger->address);
    struct stranger *previous = atomic_load(&by_descriptor[descriptor]);
    if (previous != nullptr) {
        conclude(previous, true);
    }
    preauth_add(&preauth->networks, &stranger->entry, &remote);
    if (preauth->networks.count > preauth->count_max) {
        evict(find_victim(preauth, &stranger->entry));
    }
    TAILQ_INSERT_TAIL(&preauth->strangers, stranger, links);
    stranger_count++;
    atomic_store(&by_descriptor[descriptor], stranger);
}

static struct preauth_limit *find_limit(const struct address *local)
{
    struct preauth_limit *preauth = LIST_FIRST(&limits);
    while (preauth != nullptr && (preauth->address.port != local->port ||
                                  !address_has_same_ip(&preauth->address, local))) {
        preauth = LIST_NEXT(preauth, links);
    }
    return preauth;
}

int preauth_limit_accept(int listener, struct sockaddr *out, socklen_t *bytes, int flags)
{
    int descriptor = (int)syscall(SYS_accept4, listener, out, bytes, flags);
    struct sockaddr_storage name = {};
    socklen_t name_bytes = sizeof name;
    if (descriptor < 0 ||
        getsockname(listener, (struct sockaddr *)&name, &name_bytes) != 0 ||
        (name.ss_family != AF_INET && name.ss_family != AF_INET6)) {
        return descriptor;
    }
    const struct address local = address_of_socket((struct sockaddr *)&name);
    descriptor = inbox_accept(&local, descriptor);
    if (descriptor < 0) {
        return descriptor;
    }
    (void)pthread_mutex_lock(&lock);
    struct preauth_limit *preauth = find_limit(&local);
    bool is_refused = preauth != nullptr && descriptor >= DESCRIPTORS_MAX;
    if (preauth != nullptr && !is_refused) {
        add_stranger(preauth, descriptor);
    }
    (void)pthread_mutex_unlock(&lock);
    if (is_refused) {
        (void)close(descriptor);
        errno = EMFILE;
        return -1;
    }
    return descriptor;
}

/* ---- recv() ---- */

/* False: libzmq must not see these bytes. No bytes: the client has closed the connection. */
static bool may_pass(struct stranger *stranger, struct cs_view bytes)
{
    if (socket_identity(stranger->descriptor) != stranger->cookie) {
        conclude(stranger, true); // the descriptor belongs to another connection by now
        return true;
    }
    if (bytes.bytes == 0) {
        conclude(stranger, false);
        return true;
    }
    curve_greeting_feed(&stranger->greeting, bytes);
    if (stranger->greeting.stage < CURVE_GREETING_EXCEEDED) {
        return true;
    }
    // A client's first message acknowledges READY.
    if (stranger->greeting.stage == CURVE_GREETING_EXCEEDED &&
        count_acknowledged(stranger) >= SENT_WITH_READY) {
        forget(stranger);
        return true;
    }
    refuse(stranger, REFUSED_MALFORMED);
    return false;
}

static bool passes_limit(int descriptor, struct cs_view bytes)
{
    if (descriptor < 0 || descriptor >= DESCRIPTORS_MAX ||
        atomic_load(&by_descriptor[descriptor]) == nullptr) {
        return true;
    }
    (void)pthread_mutex_lock(&lock);
    struct stranger *stranger = atomic_load(&by_descriptor[descriptor]);
    bool passes = stranger == nullptr || may_pass(stranger, bytes);
    (void)pthread_mutex_unlock(&lock);
    return passes;
}

// This bypasses libc, because TSan cannot see how libzmq passes the bytes between threads.
ssize_t preauth_limit_recv(int descriptor, void *out, size_t bytes, int flags)
{
    if (!inbox_allow_read(descriptor, &bytes)) {
        return -1;
    }
    ssize_t received =
        syscall(SYS_recvfrom, descriptor, out, bytes, flags, nullptr, nullptr);
    if (received < 0 && errno != ECONNRESET) {
        return received;
    }
    struct cs_view view = view_of(out, received > 0 ? (size_t)received : 0);
    bool passes = passes_limit(descriptor, view);
    if (passes && !inbox_note_read(descriptor, view)) {
        return -1;
    }
    if (!passes || received < 0) {
        errno = ECONNRESET;
        return -1;
    }
    return received;
}
