#include "net/http/h2_connection.h"

#include "base/alloc.h"
#include "base/limits.h"
#include "base/limits/socket_memory.h"
#include "net/http/connection.h"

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
    struct h2_connection *h2 = alloc_bytes(sizeof *h2);
    *h2 = (struct h2_connection){.descriptor = connection->descriptor,
                                 .tls = connection->tls,
                                 .share = connection->share,
                                 .input = connection->input};
    share_set_file(&h2->share, DESCRIPTORS_GRPC);
    memcpy(h2->address, connection->address, sizeof h2->address);
    if (h2->tls != nullptr) {
        h2->client_name = tls_copy_client_name(h2->tls, h2->name_bytes);
    }
    connection->descriptor = -1;
    connection->tls = nullptr;
    connection->share = (struct share){};
    connection->input = (struct cs_buffer){};
    connection_keep_alive(h2->descriptor, PROBE_S, TCP_USER_TIMEOUT,
                          LIMIT_HTTP_STREAM_UNREAD_MS);
    return h2;
}

void h2_connection_destroy(struct h2_connection **h2)
{
    struct h2_connection *ending = *h2;
    *h2 = nullptr;
    // First, because the next connection with this descriptor would join its counter.
    limit_return(&ending->share);
    tls_destroy(ending->tls);
    socket_memory_close(ending->descriptor);
    buffer_fini(&ending->input);
    free(ending);
}

bool h2_connection_receive(struct h2_connection *h2, struct cs_buffer *out)
{
    ssize_t got = 0;
    if (h2->tls != nullptr) {
        got = tls_receive(h2->tls, out);
    } else {
        got = read(h2->descriptor, buffer_extend(out, READ_BYTES), READ_BYTES);
        out->bytes -= READ_BYTES - (got > 0 ? (size_t)got : 0);
    }
    return got > 0 || (got < 0 && errno == EAGAIN);
}

bool h2_connection_send(struct h2_connection *h2, struct cs_view *bytes)
{
    while (bytes->bytes > 0) {
        ssize_t sent = connection_send(h2->descriptor, h2->tls, *bytes);
        if (sent < 0) {
            return errno == EAGAIN;
        }
        *bytes = view_of(bytes->data + sent, bytes->bytes - (size_t)sent);
    }
    return true;
}

void h2_connection_end(struct h2_connection *h2)
{
    if (h2->tls != nullptr) {
        tls_end(h2->tls);
    }
    (void)shutdown(h2->descriptor, SHUT_WR);
}
