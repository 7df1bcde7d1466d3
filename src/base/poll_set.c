#include "base/poll_set.h"

#include "base/check.h"
#include "base/tsan.h"

#include <limits.h>
#include <stddef.h>
#include <sys/epoll.h>
#include <unistd.h>
#include <zmq.h>

static void watch(struct poll_set *set, uint32_t member, int descriptor, uint32_t events)
{
    struct epoll_event event = {.events = events, .data.u32 = member};
    if (set->error == 0 &&
        epoll_ctl(set->epoll, EPOLL_CTL_ADD, descriptor, &event) != 0) {
        set->error = errno;
    }
}

static uint32_t add(struct poll_set *set, int descriptor, uint32_t events)
{
    CHECK(set->count < POLL_SET_MAX);
    if (set->count == 0) {
        set->epoll = epoll_create1(EPOLL_CLOEXEC);
        set->error = set->epoll < 0 ? errno : 0;
    }
    watch(set, set->count, descriptor, events);
    return set->count++;
}

static int descriptor_of(void *socket)
{
    int descriptor = -1;
    size_t bytes = sizeof descriptor;
    CHECK(zmq_getsockopt(socket, ZMQ_FD, &descriptor, &bytes) == 0);
    return descriptor;
}

uint32_t poll_set_add_socket(struct poll_set *set, struct polled_socket *socket)
{
    uint32_t member = add(set, descriptor_of(polled_use(socket)), EPOLLIN);
    set->sockets[member] = socket;
    set->watched[member] = socket->handle;
    return member;
}

uint32_t poll_set_add_descriptor(struct poll_set *set, int descriptor)
{
    return add(set, descriptor, EPOLLIN);
}

uint32_t poll_set_add_signal(struct poll_set *set, int descriptor)
{
    return add(set, descriptor, EPOLLIN | EPOLLET);
}

void poll_set_close(struct poll_set *set)
{
    if (set->count > 0 && set->epoll >= 0) {
        (void)close(set->epoll);
        TSAN_HAND_OVER(TSAN_DESCRIPTORS);
    }
    *set = (struct poll_set){};
}

void poll_set_ask(struct poll_set *set, uint32_t member)
{
    CHECK(member < set->count);
    set->asked |= 1u << member;
}

static void follow_replacement(struct poll_set *set, uint32_t member)
{
    struct polled_socket *socket = set->sockets[member];
    if (socket->handle != set->watched[member]) {
        int old = descriptor_of(set->watched[member]);
        CHECK(epoll_ctl(set->epoll, EPOLL_CTL_DEL, old, nullptr) == 0);
        set->watched[member] = socket->handle;
        watch(set, member, descriptor_of(polled_use(socket)), EPOLLIN);
    }
}

/*
 * Queries the socket, which also clears its descriptor. This fails while the context terminates:
 * the socket then counts as ready, and the next call on it reports the error.
 */
static bool has_input(void *socket)
{
    int events = 0;
    size_t bytes = sizeof events;
    int result = zmq_getsockopt(socket, ZMQ_EVENTS, &events, &bytes);
    return result != 0 || (events & ZMQ_POLLIN) != 0;
}

bool polled_has_input(struct polled_socket *socket)
{
    socket->may_hide_input = has_input(socket->handle);
    return socket->may_hide_input;
}

static void ask(struct poll_set *set)
{
    set->ready = set->asked;
    set->asked = 0;
    for (uint32_t i = 0; i < set->count; i++) {
        struct polled_socket *socket = set->sockets[i];
        if (socket != nullptr) {
            follow_replacement(set, i);
            socket->may_hide_input = socket->may_hide_input && has_input(socket->handle);
            set->ready |= (uint32_t)socket->may_hide_input << i;
        }
    }
}

void poll_set_wait(struct poll_set *set, uint64_t timeout_ms)
{
    ask(set);
    CHECK(set->count > 0 && set->error == 0);
    int wait_ms = timeout_ms > INT_MAX ? -1 : (int)timeout_ms;
    struct epoll_event events[POLL_SET_MAX];
    int count =
        epoll_wait(set->epoll, events, POLL_SET_MAX, set->ready != 0 ? 0 : wait_ms);
    if (count < 0) {
        // SIGCONT ends the wait too. The caller must see its input before its overdue timers.
        count = epoll_wait(set->epoll, events, POLL_SET_MAX, 0);
    }
    for (int i = 0; i < count; i++) {
        set->ready |= 1u << events[i].data.u32;
    }
}

bool poll_set_is_ready(const struct poll_set *set, uint32_t member)
{
    CHECK(member < set->count);
    return (set->ready >> member & 1u) != 0;
}
