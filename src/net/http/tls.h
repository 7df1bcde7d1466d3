/*
 * tls.h - TLS on one non-blocking socket, with calls that behave like read() and send().
 *
 * Two rules let the other files poll the socket as if it were plain:
 * - tls_receive() leaves no complete record inside OpenSSL.
 * - When the client ends TLS, the socket's reading half is shut down, so it reports POLLRDHUP.
 *
 * A call reads the socket at most once, so that no client can keep a shared thread busy.
 *
 * Thread: the connection's owner.
 */
#ifndef CONSENS_NET_HTTP_TLS_H
#define CONSENS_NET_HTTP_TLS_H

#include "base/bytes.h"
#include "net/http/certificates.h"
#include "net/http/refusal.h"
#include "net/http/tls_log.h"

#include <sys/types.h>

enum {
    TLS_FIRST_BYTE = 0x16, // of a handshake; no HTTP request begins with it
    TLS_RECORD_BYTES = 16384,
    TLS_STATE_BYTES = 16 * 1024,   // of an idle connection
    TLS_PARTIAL_BYTES = 18 * 1024, // the buffer of a record that has arrived in part
    TLS_NAME_BYTES = 256,          // a CN has up to 64 characters
};

enum tls_step { TLS_WANTS_INPUT, TLS_WANTS_OUTPUT, TLS_ESTABLISHED, TLS_FAILED };

struct tls;

/* Does not own the descriptor. */
struct tls *tls_new(struct certificates *certificates, int descriptor);
/* Calls tls_end() first. Accepts NULL. */
void tls_destroy(struct tls *tls);
/* Before the handshake: lets a client choose HTTP/2 if it does not offer HTTP/1.1. */
void tls_offer_http2(struct tls *tls);
/* Continues on a duplicate of the descriptor. */
void tls_move(struct tls *tls, int descriptor);

/* Once established, call tls_receive() without waiting: a request may have been read already. */
enum tls_step tls_shake_hands(struct tls *tls);
/* For a connection that has ended: logs why, unless it has carried data or nothing is wrong. */
void tls_explain(const struct tls *tls, const char *address, struct tls_log *log);

/* Appends up to two records to `out`. Returns their bytes, 0 at the end, or -1 with EAGAIN. */
ssize_t tls_receive(struct tls *tls, struct cs_buffer *out);
/* Whether a part of a record has arrived, which occupies a buffer. */
bool tls_has_partial_input(const struct tls *tls);
/* After -1 with EAGAIN, the next call must begin with the same bytes. */
ssize_t tls_send(struct tls *tls, struct cs_view bytes);
/* Tells the client that no more data follows, if the socket has room. */
void tls_end(struct tls *tls);

/*
 * Copies the CN of the client's certificate; it is empty unless there is exactly one. Without a
 * certificate, or if a CN is no credential on this node, the view's data is NULL.
 */
struct cs_view tls_copy_client_name(const struct tls *tls, uint8_t out[TLS_NAME_BYTES]);
/*
 * False if the client has a certificate that is no longer valid. The refusal is retryable if the
 * client may have renewed it, which its next handshake shows. `tls` may be NULL.
 */
bool tls_check_client(struct tls *tls, struct refusal *out_refusal);

#endif
