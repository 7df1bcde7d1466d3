#include "net/http/tls.h"

#include "base/alloc.h"
#include "base/check.h"
#include "base/clock.h"
#include "net/http/pem.h"
#include "net/http/tls_context.h"

#include <errno.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

// A key update costs as much as 50 KiB of data, and 600 of them fit into one read.
enum { MESSAGES_FREE = 16, BYTES_PER_MESSAGE = 1024 * 1024 };

struct tls {
    struct certificates *certificates;
    SSL *ssl;
    int descriptor;
    int send_flags;
    bool may_read;          // the socket, once more in this call
    bool is_at_end;         // no more input will come
    bool was_reset;         // by the client
    bool can_send;          // established, and neither ended nor failed
    uint64_t data_bytes;    // in both directions
    uint64_t message_count; // of TLS itself, after the handshake
    unsigned long error;    // OpenSSL's, or 0
    uint8_t *name;          // of the client's certificate; or NULL
    size_t name_bytes;
    bool has_certificate;
    struct certificate_verdict verdict;
};

/* ---- OpenSSL's access to the socket ------------------------------------------------ */

static BIO_METHOD *socket_method;

// OpenSSL never sees end-of-file, after which it would refuse to reply to a half-closed client.
static int read_socket(BIO *bio, char *out, int bytes)
{
    struct tls *tls = BIO_get_data(bio);
    BIO_clear_retry_flags(bio);
    if (tls->may_read) {
        tls->may_read = false;
        ssize_t got = read(tls->descriptor, out, (size_t)bytes);
        if (got > 0) {
            return (int)got;
        }
        tls->is_at_end = got == 0 || errno != EAGAIN;
        tls->was_reset |= got < 0 && errno == ECONNRESET;
    }
    BIO_set_retry_read(bio);
    return -1;
}

static int write_socket(BIO *bio, const char *data, int bytes)
{
    const struct tls *tls = BIO_get_data(bio);
    BIO_clear_retry_flags(bio);
    ssize_t sent =
        send(tls->descriptor, data, (size_t)bytes, MSG_NOSIGNAL | tls->send_flags);
    if (sent < 0 && errno == EAGAIN) {
        BIO_set_retry_write(bio);
    }
    return (int)sent;
}

static long control_socket(BIO *bio, int command, long number, void *pointer)
{
    (void)bio;
    (void)number;
    (void)pointer;
    return command == BIO_CTRL_FLUSH ? 1 : 0;
}

static void define_socket_method(void)
{
    socket_method = BIO_meth_new(BIO_get_new_index() | BIO_TYPE_SOURCE_SINK, "consens");
    CHECK(socket_method != nullptr &&
          BIO_meth_set_read(socket_method, read_socket) == 1 &&
          BIO_meth_set_write(socket_method, write_socket) == 1 &&
          BIO_meth_set_ctrl(socket_method, control_socket) == 1);
}

struct tls *tls_new(struct certificates *certificates, int descriptor)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    CHECK(pthread_once(&once, define_socket_method) == 0);
    struct tls *tls = alloc_bytes(sizeof *tls);
    BIO *bio = BIO_new(socket_method);
    CHECK(bio != nullptr);
    *tls = (struct tls){.certificates = certificates, .descriptor = descriptor};
    tls->ssl = certificates_new_ssl(certificates, &tls->verdict.generation);
    BIO_set_data(bio, tls);
    BIO_set_init(bio, 1);
    SSL_set_bio(tls->ssl, bio, bio);
    SSL_set_accept_state(tls->ssl);
    return tls;
}

void tls_destroy(struct tls *tls)
{
    if (tls != nullptr) {
        tls_end(tls);
        certificates_free_ssl(tls->certificates, tls->ssl);
        OPENSSL_free(tls->name);
        free(tls);
    }
}

void tls_offer_http2(struct tls *tls)
{
    tls_context_offer_http2(tls->ssl);
}

void tls_move(struct tls *tls, int descriptor)
{
    tls->descriptor = descriptor;
}

// Returns SSL_get_error(). That needs the thread's queue of errors to be empty before each call.
static int take_error(struct tls *tls, int result)
{
    int kind = SSL_get_error(tls->ssl, result);
    if (kind == SSL_ERROR_SSL || kind == SSL_ERROR_SYSCALL) {
        tls->error = ERR_peek_last_error();
        tls->can_send = false;
    }
    return kind;
}

/* ---- the handshake ----------------------------------------------------------------- */

static void note_client(struct tls *tls)
{
    const X509 *certificate = SSL_get0_peer_certificate(tls->ssl);
    if (certificate == nullptr) {
        return;
    }
    tls->has_certificate = true;
    const STACK_OF(X509) *chain = SSL_get0_verified_chain(tls->ssl);
    // The first request need not repeat the handshake's verification.
    if (chain != nullptr && SSL_get_verify_result(tls->ssl) == X509_V_OK) {
        tls->verdict.until_s = pem_find_validity(chain).until_s;
    }
    const X509_NAME *subject = X509_get_subject_name(certificate);
    int index = -1;
    int count = 0;
    for (int next = -1;
         (next = X509_NAME_get_index_by_NID(subject, NID_commonName, next)) >= 0;
         count++) {
        index = next; // etcd takes the last CN
    }
    if (count == 0 ||
        (count > 1 && !certificates_settings(tls->certificates)->as_etcd.is_on)) {
        return;
    }
    int bytes = ASN1_STRING_to_UTF8(
        &tls->name, X509_NAME_ENTRY_get_data(X509_NAME_get_entry(subject, index)));
    if (bytes > 0 && bytes <= TLS_NAME_BYTES &&
        memchr(tls->name, '\0', (size_t)bytes) == nullptr) {
        tls->name_bytes = (size_t)bytes;
    }
}

// Ends the input of a client that keeps updating its keys or asking for a renegotiation.
// NOLINTNEXTLINE(readability-function-size): the parameters are OpenSSL's
static void count_message(int is_sent,
                          int version,
                          int type,
                          const void *message,
                          size_t bytes,
                          SSL *ssl,
                          void *context)
{
    (void)version;
    (void)message;
    (void)bytes;
    struct tls *tls = context;
    bool counts = type == SSL3_RT_ALERT || (type == SSL3_RT_HANDSHAKE && is_sent == 0);
    if (counts &&
        ++tls->message_count > MESSAGES_FREE + tls->data_bytes / BYTES_PER_MESSAGE) {
        SSL_set_shutdown(ssl, SSL_get_shutdown(ssl) | SSL_RECEIVED_SHUTDOWN);
    }
}

enum tls_step tls_shake_hands(struct tls *tls)
{
    ERR_clear_error();
    tls->may_read = true;
    int result = SSL_do_handshake(tls->ssl);
    if (result == 1) {
        tls->can_send = true;
        note_client(tls);
        SSL_set_msg_callback(tls->ssl, count_message);
        (void)SSL_set_msg_callback_arg(tls->ssl, tls);
        return TLS_ESTABLISHED;
    }
    int kind = take_error(tls, result);
    if (kind == SSL_ERROR_WANT_READ && !tls->is_at_end) {
        return TLS_WANTS_INPUT;
    }
    return kind == SSL_ERROR_WANT_WRITE ? TLS_WANTS_OUTPUT : TLS_FAILED;
}

/*
 * Some clients reject a name without an alert: curl 7 ends TLS, while curl 8.14, Node and gRPC's C
 * library just close. A balancer's health check resets the connection, or asks for no name and no
 * protocol. A gRPC client also closes if another node was faster, so a few closes of h2 are free.
 */
static bool has_left_for_name(const struct tls *tls)
{
    const unsigned char *protocol = nullptr;
    unsigned int bytes = 0;
    SSL_get0_alpn_selected(tls->ssl, &protocol, &bytes);
    bool is_h2 = bytes == 2 && memcmp(protocol, "h2", 2) == 0;
    uint64_t free_count = is_h2 ? CERTIFICATES_CLOSES_FREE : 0;
    return tls->error == 0 && !tls->was_reset &&
           (bytes > 0 ||
            SSL_get_servername(tls->ssl, TLSEXT_NAMETYPE_host_name) != nullptr) &&
           tls_log_lacks_host(tls->ssl, tls->descriptor) &&
           ((SSL_get_shutdown(tls->ssl) & SSL_RECEIVED_SHUTDOWN) != 0 ||
            certificates_count_close(tls->certificates, free_count, clock_wall_s()));
}

void tls_explain(const struct tls *tls, const char *address, struct tls_log *log)
{
    if (tls->data_bytes > 0) {
        return;
    }
    unsigned long error =
        has_left_for_name(tls)
            ? ERR_PACK(ERR_LIB_SSL, 0, SSL_R_SSLV3_ALERT_BAD_CERTIFICATE)
            : tls->error;
    if (tls_log_failure(log, address, tls->ssl, error, tls->descriptor)) {
        certificates_note_wrong_name(tls->certificates, clock_wall_s());
    }
}

// A probe on this machine says nothing about other clients.
static void note_first_data(const struct tls *tls)
{
    const char *name = SSL_get_servername(tls->ssl, TLSEXT_NAMETYPE_host_name);
    if (tls_log_lacks_host(tls->ssl, tls->descriptor)) {
        certificates_note_unchecked_name(tls->certificates, clock_wall_s());
    } else if (name != nullptr && strcmp(name, "localhost") != 0) {
        certificates_note_right_name(tls->certificates, clock_wall_s());
    }
}

/* ---- data -------------------------------------------------------------------------- */

// False: no further record is complete.
static bool receive_record(struct tls *tls, struct cs_buffer *out)
{
    uint8_t record[TLS_RECORD_BYTES];
    int got = SSL_read(tls->ssl, record, sizeof record);
    if (got > 0) {
        if (tls->data_bytes == 0) {
            note_first_data(tls);
        }
        tls->data_bytes += (size_t)got;
        buffer_append(out, record, (size_t)got);
        return SSL_has_pending(tls->ssl) == 1;
    }
    if (take_error(tls, got) != SSL_ERROR_WANT_READ) {
        tls->is_at_end = true;
        (void)shutdown(tls->descriptor, SHUT_RD);
    }
    return false;
}

ssize_t tls_receive(struct tls *tls, struct cs_buffer *out)
{
    size_t before = out->bytes;
    ERR_clear_error();
    tls->may_read = true;
    bool has_more = !tls->is_at_end;
    while (has_more) {
        has_more = receive_record(tls, out);
    }
    if (out->bytes > before || tls->is_at_end) {
        return (ssize_t)(out->bytes - before);
    }
    errno = EAGAIN;
    return -1;
}

bool tls_has_partial_input(const struct tls *tls)
{
    // Or only a record's header ("read body"), or a part of a message that spans records.
    return SSL_has_pending(tls->ssl) == 1 ||
           strcmp(SSL_rstate_string(tls->ssl), "RB") == 0 || SSL_in_init(tls->ssl) == 1;
}

ssize_t tls_send(struct tls *tls, struct cs_view bytes)
{
    if (!tls->can_send) {
        errno = EPIPE;
        return -1;
    }
    bool has_more = bytes.bytes > TLS_RECORD_BYTES;
    ERR_clear_error();
    tls->may_read = false;
    tls->send_flags = has_more ? MSG_MORE : 0; // fills the packets
    int sent =
        SSL_write(tls->ssl, bytes.data, has_more ? TLS_RECORD_BYTES : (int)bytes.bytes);
    tls->send_flags = 0;
    if (sent > 0) {
        tls->data_bytes += (size_t)sent;
        return sent;
    }
    errno = take_error(tls, sent) == SSL_ERROR_WANT_WRITE ? EAGAIN : EPIPE;
    return -1;
}

void tls_end(struct tls *tls)
{
    if (tls->can_send) {
        tls->can_send = false;
        tls->may_read = false;
        (void)SSL_shutdown(tls->ssl);
    }
}

/* ---- the client's certificate ------------------------------------------------------ */

struct cs_view tls_copy_client_name(const struct tls *tls, uint8_t out[TLS_NAME_BYTES])
{
    const struct as_etcd *as_etcd = &certificates_settings(tls->certificates)->as_etcd;
    if (as_etcd->is_on && !as_etcd->tls.names_accounts) {
        return view_of(nullptr, 0);
    }
    store_view(out, view_of(tls->name, tls->name_bytes));
    return view_of(tls->has_certificate ? out : nullptr, tls->name_bytes);
}

bool tls_check_client(struct tls *tls, struct refusal *out_refusal)
{
    if (tls == nullptr || !tls->has_certificate) {
        return true;
    }
    certificates_verify(tls->certificates, tls->ssl, clock_wall_s(), &tls->verdict);
    return tls->verdict.result == X509_V_OK ||
           refuse_and_close(
               out_refusal, tls->verdict.may_be_renewed ? CS_TIMED_OUT : CS_UNAUTHORIZED,
               "the client certificate is no longer valid: %s. "
               "Connect again with a new one",
               tls_log_distrust(tls->verdict.result,
                                certificates_settings(tls->certificates)->as_etcd.is_on));
}
