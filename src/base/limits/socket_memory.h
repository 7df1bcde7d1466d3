/*
 * socket_memory.h - counts and limits the kernel's buffers for the sockets of clients, which a
 * cgroup charges to the process.
 *
 * Those buffers also grow and shrink without a call of ours, so a thread measures them, and counts
 * them as MEMORY_TRANSFERS. Of the memory for transfers,
 *
 *   a quarter   is shared out as the unsent or unread bytes that each socket may hold. Bytes in
 *               flight are not limited, so distant clients keep their speed.
 *   half        is the most that stalled connections keep; further ones are reset.
 *
 * Input can arrive faster than any thread reacts. So receive buffers begin small, and only one for
 * each 2 MiB may grow. Half of those places are kept for connections that prove to send much.
 *
 * If the budget is exceeded nevertheless, the largest and slowest are reset at once. To its owner,
 * such a connection looks as if the client had reset it.
 *
 * Thread: any. Until socket_memory_start(), no socket is added.
 */
#ifndef CONSENS_BASE_LIMITS_SOCKET_MEMORY_H
#define CONSENS_BASE_LIMITS_SOCKET_MEMORY_H

// The kernel's structures for an idle socket, which its owner counts with the connection.
enum { SOCKET_MEMORY_IDLE_BYTES = 4 * 1024 };

/* Starts the thread, which runs until the process ends. Returns 0 or an errno. */
int socket_memory_start(void);

/* Sizes the receive buffers of a TCP socket's future connections by the budget. */
void socket_memory_limit_listener(int descriptor);
/* Undoes that for a connection that is not added, such as a peer's. */
void socket_memory_exempt(int descriptor);

/*
 * accept() charges all input that a connection has received in the backlog. False: the thread must
 * first measure the last ones, which takes about 10 ms.
 */
bool socket_memory_may_accept(void);

/* Adds a client's socket. libzmq may close its own at any time; others need one of the next two. */
void socket_memory_add(int descriptor);
void socket_memory_remove(int descriptor);

/*
 * close(), for any socket. One with undelivered output stays open and counted until the client has
 * taken that, so no epoll instance may still be waiting for it.
 */
void socket_memory_close(int descriptor);

/* Makes libzmq's coming close() discard the output, if the client does not read. */
void socket_memory_abandon(int descriptor);

/* The kernel's statistics (linux/tcp.h); all zero for a socket that is not TCP. */
struct tcp_info socket_memory_tcp_info(int descriptor);

#endif
