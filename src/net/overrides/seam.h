/*
 * seam.h - separates civetweb from the network, so that it only parses.
 *
 * civetweb has no interface for serving a connection that somebody else has accepted. So the
 * program defines listen(), accept() and recv(), and the dynamic linker binds civetweb to them.
 * They behave as usual, except on a thread that has called one of the functions below. civetweb
 * then has no port, and its connections have no socket.
 *
 * Thread: each function affects only the thread that calls it.
 */
#ifndef CONSENS_NET_OVERRIDES_SEAM_H
#define CONSENS_NET_OVERRIDES_SEAM_H

#include <stddef.h>
#include <sys/socket.h>

/* The next listen() only stores its socket in *out_socket. NULL cancels that. */
void seam_catch_listen(int *out_socket);

/* accept() yields a connection without a socket if `admit` returns true, and fails otherwise. */
void seam_replace_accept(bool (*admit)(void *context), void *context);

/* recv() on such a connection calls `receive`, which may block. A result of 0 is end-of-file. */
void seam_replace_recv(size_t (*receive)(void *context, void *out, size_t bytes),
                       void *context);

/*
 * Accepts a non-blocking socket with libc's accept4(). The program's own
 * (net/handshake/preauth_limit.h) would hide the socket from TSan.
 */
int seam_accept_client(int descriptor, struct sockaddr_storage *out_address);

/*
 * libzmq's calls of accept4() and recv() go to net/handshake/preauth_limit.h. During a test, most
 * calls of recv() on any thread fail with EAGAIN, as for a connection that the inbox has paused.
 */
void seam_begin_test(void);
/* Names one of listen(), connect(), accept4() and recv() that the test has not seen, or is NULL. */
const char *seam_end_test(void);

#endif
