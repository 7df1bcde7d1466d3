#include "peers/options.h"

#include "base/socket.h"

enum {
    UNACKED_MS = 1500,   // a connection ends when TCP acknowledges nothing for this long
    HANDSHAKE_MS = 2000, // ... or if the other end accepts it and then is silent
};

void options_set_common(void *socket, uint32_t frame_bytes_max)
{
    socket_set(socket, ZMQ_LINGER, 0);
    socket_set(socket, ZMQ_TCP_MAXRT, UNACKED_MS);
    socket_keep_alive(socket);
    socket_set(socket, ZMQ_HANDSHAKE_IVL, HANDSHAKE_MS);
    socket_limit_frames(socket, frame_bytes_max);
}
