/* held_port.h - a loopback port that no other test can take. */
#ifndef CONSENS_TESTS_UNIT_SUPPORT_HELD_PORT_H
#define CONSENS_TESTS_UNIT_SUPPORT_HELD_PORT_H

#include <stdint.h>

struct held_port {
    int holder; // keeps the port until it is closed, or the program ends
    uint16_t number;
};

/* Nothing listens on the port, and libzmq can still bind it. */
struct held_port held_port_take(void);

#endif
