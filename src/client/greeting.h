/*
 * greeting.h - asks a ZeroMQ endpoint whether it speaks CURVE.
 *
 * After a failed handshake libzmq reports the same event for a wrong server key, for the wrong
 * mechanism and for a service that is not ZeroMQ. The server's ZMTP greeting tells them apart:
 *
 *     bytes   0     1-8      9     10      11      12-31
 *             0xff  padding  0x7f  major   minor   mechanism, padded with zeros
 *
 * A server sends its mechanism once it has the client's first 11 bytes. Nothing else is ever sent
 * on this connection. The result is not authenticated, so it only chooses an error message.
 *
 * Thread: the client's I/O thread.
 */
#ifndef CONSENS_CLIENT_GREETING_H
#define CONSENS_CLIENT_GREETING_H

#include <stddef.h>
#include <stdint.h>

enum { GREETING_BYTES = 32 };

enum greeting_result { GREETING_PENDING, GREETING_PLAIN, GREETING_CURVE, GREETING_OTHER };

struct greeting { // begins as all zeros
    uint8_t received[GREETING_BYTES];
    size_t received_bytes;
};

/* Sends and receives what is due on `stream`, a ZMQ_STREAM socket that connects to the endpoint.
 * Never blocks. The caller detects a closed or silent connection. */
enum greeting_result greeting_poll(struct greeting *greeting, void *stream);

#endif
