/*
 * peer_tcp.h - the TCP options between nodes: segments that fit a path of 1,280 bytes, and early
 * retransmissions. net/peers/README.md has the reasons.
 *
 * Both must precede TCP's handshake, and libzmq has no option for them. So net/overrides/seam.c
 * passes listen() and connect() here. The connections that clients open keep the kernel's defaults.
 *
 * Thread: any.
 */
#ifndef CONSENS_NET_HANDSHAKE_PEER_TCP_H
#define CONSENS_NET_HANDSHAKE_PEER_TCP_H

/* Tunes all later connections that this process opens. A node dials only other nodes. */
void peer_tcp_tune_dialers(void);
/* Between these two, the ports that the calling thread opens are tuned. */
void peer_tcp_begin_bind(void);
void peer_tcp_end_bind(void);

void peer_tcp_before_listen(int descriptor);
void peer_tcp_before_connect(int descriptor);

#endif
