/*
 * refusals.h - logs and counts the refused handshakes of the process's CURVE ports.
 *
 * Thread: any.
 */
#ifndef CONSENS_NET_HANDSHAKE_REFUSALS_H
#define CONSENS_NET_HANDSHAKE_REFUSALS_H

#include <stdint.h>

enum curve_port { // named after their settings
    CURVE_PORT_PEER,
    CURVE_PORT_CLIENT,
    CURVE_PORT_CLIENT_SECURE,
    CURVE_PORTS,
};

enum refusal_reason {
    REFUSED_PLAIN,
    REFUSED_SERVER_KEY,
    REFUSED_UNKNOWN_KEY,
    REFUSED_UNDECIDED,
    REFUSED_MALFORMED,
    REFUSED_CROWDED,
    REFUSAL_REASONS,
};

const char *curve_port_name(enum curve_port port);

/* `address` is the remote IP address as text. */
void refusals_note(enum curve_port port, enum refusal_reason reason, const char *address);

/* Both count from the start of the process. */
uint64_t refusals_count(enum curve_port port, enum refusal_reason reason);
uint64_t refusals_count_all(enum curve_port port);

#endif
