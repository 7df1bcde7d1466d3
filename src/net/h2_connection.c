#include "net/h2_connection.h"

#include "base/alloc.h"
#include "base/limits.h"
#include "limits/socket_memory.h"
#include "net/connection.h"

#include <errno.h>
#include <netinet/tcp.h>
#include <stdlib.h>
#include <unistd.h>

enum {
    READ_BYTES = 64 * 1024,
    PROBE_S = 10, // between TCP keepalive probes
};

bool h2_connection_is_wanted(const struct connection *connection)
{
    return connection->role.is_etcd && !connection->role.is_metrics &&
           connection->is_stranger && !connection_lacks_tls(connection) &&
           view_is_text(view_of(connection->input.data, connection->head_bytes),
                        "PRI * HTTP/2.0\r\n\r\n");
}

struct h2_connection *h2_connection_new(struct connection *connection)
{
    struct h2_connection *channel = alloc_bytes(sizeof *channel);
    *channel = (struct h2_connection){.descriptor = connection->descriptor,
                                      .tls = connection->tls,
                                      .share = connection->share,
                                      .input = connection->input};
    memcpy(channel->address, connection->address, sizeof channel->address);
    if (channel->tls != NULL) {
        channel->client_name = tls_copy_client_name(channel->tls, channel->name_bytes);
    }
    connection->descriptor = -1;
    connection->tls = NULL;
    connection->share = (struct share){0};
    connection->input = (struct cs_buffer){0};
    connection_keep_alive(channel->descriptor, PROBE_S, TCP_USER_TIMEOUT,
                          LIMIT_HTTP_STREAM_UNREAD_MS);
    return channel;
}

void h2_connection_destroy(struct h2_connection **channel)
{
    struct h2_connection *ending = *channel;
    *channel = NULL;
    tls_destroy(ending->tls);
    socket_memory_close(ending->descriptor);
    buffer_fini(&ending->input);
    limit_return(&ending->share);
    free(ending);
}

bool h2_connection_receive(struct h2_connection *channel, struct cs_buffer *out)
{
    ssize_t got = 0;
    if (channel->tls != NULL) {
        got = tls_receive(channel->tls, out);
    } else {
        got = read(channel->descriptor, buffer_extend(out, READ_BYTES), READ_BYTES);
        out->bytes -= READ_BYTES - (got > 0 ? (size_t)got : 0);
    }
    return got > 0 || (got < 0 && errno == EAGAIN);
}

bool h2_connection_send(struct h2_connection *channel, struct cs_view *bytes)
{
    while (bytes->bytes > 0) {
        ssize_t sent = connection_send(channel->descriptor, channel->tls, *bytes);
        if (sent < 0) {
            return errno == EAGAIN;
        }
        *bytes = view_of(bytes->data + sent, bytes->bytes - (size_t)sent);
    }
    return true;
}

void h2_connection_end(struct h2_connection *channel)
{
    if (channel->tls != NULL) {
        tls_end(channel->tls);
    }
    (void)shutdown(channel->descriptor, SHUT_WR);
}
