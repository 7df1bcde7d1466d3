/*
 * socket_memory.c - keeps the kernel's buffers for client sockets within the memory budget. A
 * cgroup charges them to the process, so clients that do not read could get the node killed.
 *
 * A thread measures all sockets in periodic reviews. The pool is the budget's memory for transfers.
 * The buffers should stay within a quarter of it; beyond that, windows shrink and connections may
 * be reset.
 */
#define _GNU_SOURCE 1 // NOLINT(bugprone-reserved-identifier): SO_MEMINFO
#include "base/limits/socket_memory.h"

#include "base/extremes.h"
#include "base/limits.h"
#include "base/limits/descriptors.h"
#include "base/limits/memory.h"
#include "base/limits/resources.h"
#include "base/limits/starvation.h"
#include "base/log.h"
#include "base/socket.h"
#include "base/spare.h"

#include <fcntl.h>
#include <linux/sock_diag.h>
#include <linux/sockios.h>
#include <linux/tcp.h>
#include <netinet/in.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <sys/syscall.h>
#include <unistd.h>

#ifndef SO_BUF_LOCK // Linux 5.14
#define SO_BUF_LOCK 72
#endif

enum {
    RECEIVE_LOCK = 2,                      // for SO_BUF_LOCK
    FIRST_BUFFER_SHARE = 32 * 1024,        // of the budget: 16 KiB of 512 MiB
    USUAL_BUFFER_BYTES = 128 * 1024,       // Linux's default
    GROWN_BUFFER_BYTES = 2 * 1024 * 1024,  // twice a large request
    ALLOWANCE_MIN_BYTES = 16 * 1024,       // the kernel adds up to one packet of 64 KiB
    ALLOWANCE_MAX_BYTES = 4 * 1024 * 1024, // Linux's default limit for a send buffer
    ALLOWANCE_STEP = 4, // a factor; each change costs a call for each socket
    NARROW_WINDOW_BYTES = 128 * 1024,   // two of the largest packets
    EXCESS_BYTES_MAX = 8 * 1024 * 1024, // MEMORY_FIXED_BYTES allows for it
    CLOSING_SHARE = 8,                  // of the open files
    TICK_MS = 10,                       // a fast network brings about 10 MiB meanwhile
    QUIET_TICKS = 25,                   // between reviews while the buffers do not change
    SOCKETS_PER_TICK = 2000, // each so many add a tick, which bounds the CPU time
    CHANGE_MIN_BYTES = 1024 * 1024,
    CHANGE_SHARE = 16, // of the room: fewer bytes are not worth a review in each tick
    ADDED_BYTES_MAX = 8 * 1024 * 1024,
    LOCKS = 64,
};

struct entry {         // of a descriptor
    uint64_t identity; // 0: none
    int allowance_bytes;
    uint32_t received_bytes; // at the last review; wraps around
    bool may_grow;           // its receive buffer
    bool is_narrowed;        // its receive window
    bool is_closing;         // this file owns the descriptor
};

struct holder { // a socket whose buffers are not empty
    int descriptor;
    uint64_t identity;
    uint64_t bytes;
    uint64_t stalled_ms;
};

struct review {
    struct cs_buffer holders;
    uint64_t bytes; // of all holders
    bool is_tight;  // at the last review, they had used up their quarter
    uint64_t counted_bytes;
    _Atomic uint64_t logged_ms;
};

// Any call on a socket delays its close(), and epoll would report it to an owner that is gone. So
// the lock of an entry also covers such calls.
static pthread_mutex_t locks[LOCKS];
static struct entry entries[LIMIT_OPEN_FILES];
static atomic_bool is_started;
static atomic_int entry_end; // above the highest descriptor so far
static atomic_uint entry_count;
static atomic_uint growing_count;
static _Atomic uint64_t room_bytes;  // left of the quarter
static _Atomic uint64_t added_bytes; // the input of new sockets that no review has seen

/* ---- one socket ---- */

static bool has_entry(int descriptor)
{
    return descriptor >= 0 && descriptor < LIMIT_OPEN_FILES && atomic_load(&is_started);
}

static struct entry *lock_entry(int descriptor)
{
    CHECK(pthread_mutex_lock(&locks[descriptor % LOCKS]) == 0);
    return &entries[descriptor];
}

static void unlock_entry(int descriptor)
{
    CHECK(pthread_mutex_unlock(&locks[descriptor % LOCKS]) == 0);
}

/*
 * Resets the entry for another socket, or for none (0), and keeps the totals right. Descriptors are
 * reused, so only the identity tells one socket from its successor.
 */
static void set_identity(struct entry *entry, uint64_t identity)
{
    atomic_fetch_add(&entry_count, (unsigned)((identity != 0) - (entry->identity != 0)));
    atomic_fetch_sub(&growing_count, entry->may_grow);
    *entry = (struct entry){.identity = identity};
}

/*
 * Limits the socket's unsent bytes to about an equal share of the free room. The limit does not
 * fall below the bytes already queued, or the owner would take a slow reader for stalled.
 */
static void limit_output(struct entry *entry, int descriptor, uint64_t queued_bytes)
{
    int needed_bytes = (int)smaller(queued_bytes, (uint64_t)entry->allowance_bytes);
    uint64_t share = atomic_load(&room_bytes) / larger(atomic_load(&entry_count), 1);
    int bytes = ALLOWANCE_MAX_BYTES;
    while (bytes > ALLOWANCE_MIN_BYTES && (uint64_t)bytes > share &&
           bytes / ALLOWANCE_STEP >= needed_bytes) {
        bytes /= ALLOWANCE_STEP;
    }
    if (bytes != entry->allowance_bytes) {
        entry->allowance_bytes = bytes;
        (void)setsockopt(descriptor, IPPROTO_TCP, TCP_NOTSENT_LOWAT, &bytes,
                         sizeof bytes);
    }
}

/* Stops the kernel's automatic growth of the buffers in `which`; 0 allows it again. */
static bool lock_buffers(int descriptor, int which)
{
    return setsockopt(descriptor, SOL_SOCKET, SO_BUF_LOCK, &which, sizeof which) == 0;
}

/*
 * Sets the size of the receive buffer, and undoes the lock that SO_RCVBUF implies, so that the
 * kernel still tunes the window. False: the kernel lacks SO_BUF_LOCK, and nothing has changed.
 */
static bool resize_input(int descriptor, int bytes)
{
    int half = bytes / 2; // the kernel doubles it
    return lock_buffers(descriptor, 0) &&
           setsockopt(descriptor, SOL_SOCKET, SO_RCVBUF, &half, sizeof half) == 0 &&
           lock_buffers(descriptor, 0);
}

/*
 * Raises the receive buffer and window to at least `bytes`. The kernel grows a buffer only when
 * more arrives than before, which a full window prevents.
 */
static void widen(int descriptor, int bytes)
{
    int old_bytes = 0;
    socklen_t size = sizeof old_bytes;
    (void)getsockopt(descriptor, SOL_SOCKET, SO_RCVBUF, &old_bytes, &size);
    if (old_bytes < bytes && resize_input(descriptor, bytes)) {
        (void)setsockopt(descriptor, IPPROTO_TCP, TCP_WINDOW_CLAMP, &bytes, sizeof bytes);
    }
}

/*
 * Lets the receive buffer grow if the pool can afford another large one, and otherwise locks its
 * size. The permission lasts until the socket closes, because TCP cannot take a window back.
 */
static void
maybe_let_grow(struct entry *entry, int descriptor, uint64_t pool_bytes, int first_bytes)
{
    entry->may_grow = atomic_load(&growing_count) < pool_bytes / GROWN_BUFFER_BYTES;
    (void)lock_buffers(descriptor, entry->may_grow ? 0 : RECEIVE_LOCK);
    if (entry->may_grow) {
        atomic_fetch_add(&growing_count, 1);
        widen(descriptor, first_bytes);
    }
}

/*
 * While memory is tight, clamps the receive window of a socket with much unread input, to slow its
 * sender. Unlike SO_RCVBUF, a clamp can be undone. The kernel may lift it, so each review repeats
 * it.
 */
static void
limit_input(struct entry *entry, int descriptor, const uint32_t *memory, bool is_tight)
{
    bool was_narrowed = entry->is_narrowed;
    entry->is_narrowed =
        is_tight && (was_narrowed || memory[SK_MEMINFO_RMEM_ALLOC] > NARROW_WINDOW_BYTES);
    if (entry->is_narrowed || was_narrowed) {
        int bytes =
            entry->is_narrowed ? NARROW_WINDOW_BYTES : (int)memory[SK_MEMINFO_RCVBUF];
        (void)setsockopt(descriptor, IPPROTO_TCP, TCP_WINDOW_CLAMP, &bytes, sizeof bytes);
    }
}

/* True if a TCP socket has data that it could not send yet. The FIN counts as one byte. */
static bool has_unsent(int descriptor)
{
    int bytes = 0;
    return ioctl(descriptor, SIOCOUTQNSD, &bytes) == 0 && bytes > 1;
}

/* Disconnecting frees TCP's buffers at once, and leaves the descriptor to its owner. */
static void reset(int descriptor)
{
    const struct sockaddr nowhere = {.sa_family = AF_UNSPEC};
    if (syscall(SYS_connect, descriptor, &nowhere, sizeof nowhere) != 0) {
        socket_discard_on_close(descriptor);
        (void)shutdown(descriptor, SHUT_RDWR);
    }
}

struct tcp_info socket_memory_tcp_info(int descriptor)
{
    struct tcp_info info = {};
    socklen_t bytes = sizeof info;
    (void)getsockopt(descriptor, IPPROTO_TCP, TCP_INFO, &info, &bytes);
    return info;
}

/*
 * Returns the socket's buffered bytes and the time since its data last moved, which decide whether
 * it is reset. Also adapts the socket's limits to the memory that is left.
 */
static struct holder measure(struct entry *entry, int descriptor, bool is_tight)
{
    struct holder holder = {.descriptor = descriptor, .identity = entry->identity};
    uint32_t new_bytes = 0; // comes first, so that each has been read or is in `input`
    if (!entry->may_grow) {
        new_bytes = (uint32_t)socket_memory_tcp_info(descriptor).tcpi_bytes_received -
                    entry->received_bytes;
        entry->received_bytes += new_bytes;
    }
    uint32_t memory[SK_MEMINFO_VARS] = {};
    socklen_t bytes = sizeof memory;
    (void)getsockopt(descriptor, SOL_SOCKET, SO_MEMINFO, memory, &bytes);
    uint64_t input = memory[SK_MEMINFO_RMEM_ALLOC];
    uint64_t output =
        larger(memory[SK_MEMINFO_WMEM_QUEUED], memory[SK_MEMINFO_WMEM_ALLOC]);
    if (input + output > 0) {
        struct tcp_info info = socket_memory_tcp_info(descriptor);
        holder.bytes = input + output;
        holder.stalled_ms =
            output > input ? info.tcpi_last_data_sent
                           : smaller(info.tcpi_last_data_sent, info.tcpi_last_data_recv);
    }
    if (new_bytes > input + memory[SK_MEMINFO_RCVBUF] / 4) { // its owner reads much
        maybe_let_grow(entry, descriptor, memory_for_transfers(), 2 * USUAL_BUFFER_BYTES);
    }
    limit_output(entry, descriptor, output);
    limit_input(entry, descriptor, memory, is_tight);
    return holder;
}

/* Closes a socket from keep_until_sent() once its output is sent or its client has stalled. */
static void maybe_finish_closing(struct entry *entry, const struct holder *holder)
{
    if (holder->stalled_ms >= LIMIT_HTTP_STREAM_UNREAD_MS) {
        reset(holder->descriptor);
    } else if (holder->bytes > 0 && has_unsent(holder->descriptor)) {
        return;
    }
    set_identity(entry, 0);
    (void)close(holder->descriptor);
    descriptors_count(DESCRIPTORS_CLOSING, -1);
}

/* ---- all sockets ---- */

/* Adds one socket to the review, and lists it as a candidate for a reset if it holds memory. */
static void visit(struct review *review, int descriptor)
{
    struct entry *entry = lock_entry(descriptor);
    if (entry->identity != 0 && entry->identity != socket_identity(descriptor)) {
        set_identity(entry, 0); // libzmq has closed it
    }
    if (entry->identity != 0) {
        struct holder holder = measure(entry, descriptor, review->is_tight);
        review->bytes += holder.bytes;
        if (holder.bytes > 0) {
            buffer_append(&review->holders, &holder, sizeof holder);
        }
        if (entry->is_closing) {
            maybe_finish_closing(entry, &holder);
        }
    }
    unlock_entry(descriptor);
}

/*
 * Resets a connection to free its buffers. It works on a duplicate of the descriptor, because
 * libzmq may close the original at any time, and another socket may then get its number.
 */
static void evict(struct review *review, const struct holder *holder)
{
    bool is_same = lock_entry(holder->descriptor)->identity == holder->identity;
    int copy = is_same ? fcntl(holder->descriptor, F_DUPFD_CLOEXEC, 0) : -1;
    if (copy >= 0) {
        if (socket_identity(copy) == holder->identity) {
            reset(copy);
        }
        (void)close(copy);
    }
    unlock_entry(holder->descriptor);
    review->bytes -= holder->bytes;
    if (limit_may_log(&review->logged_ms)) {
        log_line(LOG_LEVEL_WARN,
                 "event=connection_reset bytes=%llu stalled_ms=%llu meaning=\"the socket "
                 "buffers of clients need more memory than the node has. Make clients "
                 "read faster or send less at once, or give the node more memory\"",
                 (unsigned long long)holder->bytes,
                 (unsigned long long)holder->stalled_ms);
    }
}

/* Ranks the candidates for a reset: large buffers that have long stood still go first. */
static uint64_t cost_of(const struct holder *holder)
{
    return holder->bytes * (holder->stalled_ms + TICK_MS);
}

static int compare_costs(const void *left, const void *right)
{
    return (cost_of(left) < cost_of(right)) - (cost_of(left) > cost_of(right));
}

/* The bytes that the sockets may keep: all that other transfers leave, and at least a quarter. */
static uint64_t count_affordable(const struct review *review, uint64_t pool_bytes)
{
    uint64_t others = memory_used(MEMORY_TRANSFERS) - review->counted_bytes;
    return larger(pool_bytes - smaller(others, pool_bytes), pool_bytes / 4);
}

/*
 * Resets connections, the costliest first: any while the budget is exceeded, and stalled ones while
 * the sockets hold more than half of the pool.
 */
static void shed(struct review *review, uint64_t pool_bytes)
{
    struct holder *holders = (void *)review->holders.data;
    size_t count = review->holders.bytes / sizeof *holders;
    uint64_t bytes_max = count_affordable(review, pool_bytes) + EXCESS_BYTES_MAX;
    qsort(holders, count, sizeof *holders, compare_costs);
    for (size_t i = 0; i < count; i++) {
        bool is_stalled = holders[i].stalled_ms >= STARVATION_STALL_MS;
        if (review->bytes > bytes_max || (is_stalled && review->bytes > pool_bytes / 2)) {
            evict(review, &holders[i]);
        }
    }
}

/* Measures all sockets, resets some if memory is short, and charges the rest to the budget. */
static void review_all(struct review *review)
{
    uint64_t seen_bytes = atomic_load(&added_bytes);
    review->bytes = 0;
    review->holders.bytes = 0;
    for (int descriptor = 0; descriptor < atomic_load(&entry_end); descriptor++) {
        visit(review, descriptor);
    }
    uint64_t pool_bytes = larger(memory_for_transfers(), MEMORY_OWN_BYTES);
    review->is_tight = review->bytes > pool_bytes / 4;
    atomic_store(&room_bytes, review->is_tight ? 0 : pool_bytes / 4 - review->bytes);
    if (review->is_tight) {
        shed(review, pool_bytes);
    }
    memory_count(MEMORY_TRANSFERS, &review->counted_bytes, review->bytes);
    atomic_fetch_sub(&added_bytes, seen_bytes);
}

/*
 * The buffers of all TCP sockets of the machine; -1: unknown. This takes one call, whereas a review
 * takes several for each socket, so the thread uses it to see whether a review is needed early.
 */
static int64_t read_machine_bytes(int sockstat)
{
    char text[256] = "";
    const char *pages =
        pread(sockstat, text, sizeof text - 1, 0) > 0 ? strstr(text, " mem ") : nullptr;
    return pages != nullptr
               ? strtoll(pages + strlen(" mem "), nullptr, 10) * getpagesize()
               : -1;
}

[[noreturn]] static void *run(void *unused)
{
    thread_set_name("socket-memory");
    (void)unused;
    struct review review = {};
    int sockstat = open("/proc/self/net/sockstat", O_RDONLY | O_CLOEXEC);
    for (;;) {
        int64_t before = read_machine_bytes(sockstat);
        review_all(&review);
        int scale = 1 + (int)(atomic_load(&entry_count) / SOCKETS_PER_TICK);
        uint64_t change_bytes =
            larger(atomic_load(&room_bytes) / CHANGE_SHARE, CHANGE_MIN_BYTES);
        bool is_busy = before < 0 || review.bytes >= change_bytes;
        for (int tick = 0; tick < (is_busy ? 1 : QUIET_TICKS) * scale; tick++) {
            (void)poll(nullptr, 0, TICK_MS);
            is_busy =
                is_busy || atomic_load(&added_bytes) >= change_bytes ||
                llabs(read_machine_bytes(sockstat) - before) >= (int64_t)change_bytes;
        }
    }
}

/* ---- the owners' threads ---- */

/* The thread starts with all signals blocked, so that it takes none that is meant for the node. */
int socket_memory_start(void)
{
    sigset_t all;
    sigset_t before;
    pthread_t thread;
    for (int i = 0; i < LOCKS; i++) {
        CHECK(pthread_mutex_init(&locks[i], nullptr) == 0);
    }
    (void)sigfillset(&all);
    CHECK(pthread_sigmask(SIG_SETMASK, &all, &before) == 0);
    int error = pthread_create(&thread, nullptr, run, nullptr);
    CHECK(pthread_sigmask(SIG_SETMASK, &before, nullptr) == 0);
    atomic_store(&is_started, error == 0);
    return error == 0 ? pthread_detach(thread) : error;
}

/*
 * Connections inherit the listener's receive buffer, and can fill it before they are accepted. So
 * under a small budget they must start with a small one.
 */
void socket_memory_limit_listener(int descriptor)
{
    uint64_t bytes =
        larger(memory_budget(), MEMORY_BUDGET_MIN_BYTES) / FIRST_BUFFER_SHARE;
    if (memory_budget() != 0 && bytes < USUAL_BUFFER_BYTES) {
        (void)resize_input(descriptor, (int)bytes);
    }
}

/* Gives the usual buffer back to a connection that is not limited here, such as a peer's. */
void socket_memory_exempt(int descriptor)
{
    widen(descriptor, USUAL_BUFFER_BYTES);
}

/*
 * Each accept() brings in the input that the connection received in the backlog. False: too much of
 * that is still unmeasured, so the listener must wait for the next review.
 */
bool socket_memory_may_accept(void)
{
    return atomic_load(&added_bytes) < larger(atomic_load(&room_bytes), ADDED_BYTES_MAX);
}

/*
 * Starts to track a client's socket. New sockets get only half of the large receive buffers; the
 * rest are kept for connections that prove to send much.
 */
void socket_memory_add(int descriptor)
{
    if (!has_entry(descriptor)) {
        return;
    }
    struct entry *entry = lock_entry(descriptor);
    set_identity(entry, socket_identity(descriptor));
    maybe_let_grow(entry, descriptor, memory_for_transfers() / 2, USUAL_BUFFER_BYTES);
    limit_output(entry, descriptor, 0);
    unlock_entry(descriptor);
    int end = atomic_load(&entry_end);
    while (end <= descriptor &&
           !atomic_compare_exchange_weak(&entry_end, &end, descriptor + 1)) {
    }
    int input_bytes = 0;
    (void)ioctl(descriptor, SIOCINQ, &input_bytes);
    atomic_fetch_add(&added_bytes, (uint64_t)input_bytes);
}

/* Stops tracking an open socket that moves to another descriptor, or is limited elsewhere. */
void socket_memory_remove(int descriptor)
{
    if (has_entry(descriptor)) {
        set_identity(lock_entry(descriptor), 0);
        unlock_entry(descriptor);
    }
}

/*
 * After close(), unsent output would stay in the kernel, where it cannot be measured or freed. So
 * this takes over such a socket, or discards its output if too many are closing. False: the caller
 * closes the descriptor.
 */
static bool keep_until_sent(struct entry *entry, int descriptor)
{
    if (entry->identity != 0 && has_unsent(descriptor)) {
        if (descriptors_used(DESCRIPTORS_CLOSING) < descriptors_pool() / CLOSING_SHARE) {
            descriptors_count(DESCRIPTORS_CLOSING, 1);
            (void)shutdown(descriptor, SHUT_RDWR);
            entry->is_closing = true;
            return true;
        }
        socket_discard_on_close(descriptor);
    }
    set_identity(entry, 0);
    return false;
}

/* Replaces close() for a client's socket, so that its unsent output stays counted. */
void socket_memory_close(int descriptor)
{
    bool is_kept = false;
    if (has_entry(descriptor)) {
        is_kept = keep_until_sent(lock_entry(descriptor), descriptor);
        unlock_entry(descriptor);
    }
    if (!is_kept) {
        (void)close(descriptor);
    }
}

/* libzmq closes its own sockets, so their unsent output is discarded rather than left uncounted. */
void socket_memory_abandon(int descriptor)
{
    if (has_unsent(descriptor)) {
        socket_discard_on_close(descriptor);
    }
}
