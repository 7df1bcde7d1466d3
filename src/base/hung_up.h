/*
 * hung_up.h - asks the kernel whether the other end of a TCP connection has gone. The thread that
 * reads the connection may report that only later.
 *
 * Thread: any.
 */
#ifndef CONSENS_BASE_HUNG_UP_H
#define CONSENS_BASE_HUNG_UP_H

#include <stdbool.h>

/*
 * True if the peer has closed its sending half or reset the connection, or if the descriptor is
 * closed. False for a descriptor of 0 or less, which stands for no connection.
 */
bool has_hung_up(int descriptor);

#endif
