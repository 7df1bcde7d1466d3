#include "unit/support/tls_rig.h"

#include "base/check.h"
#include "base/text.h"
#include "net/crypto/authority.h"
#include "net/crypto/keyring.h"
#include "unit/support/scratch.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <openssl/x509v3.h>
#include <signal.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <unistd.h>

enum { PATH_BYTES = 64, FILE_BYTES = 8192 };

struct path {
    char text[PATH_BYTES];
};

static struct path path_of(const char *name, const char *ending)
{
    struct path path;
    (void)snprintf(path.text, sizeof path.text, "%s.%s", name, ending);
    return path;
}

static BIO *open_file(const char *name, const char *ending, const char *mode)
{
    BIO *file = BIO_new_file(path_of(name, ending).text, mode);
    CHECK(file != nullptr);
    return file;
}

X509 *tls_rig_read(const char *name)
{
    BIO *file = open_file(name, "pem", "r");
    X509 *certificate = PEM_read_bio_X509(file, nullptr, nullptr, nullptr);
    CHECK(certificate != nullptr);
    BIO_free(file);
    return certificate;
}

static void extend(X509 *certificate, int field, const char *value)
{
    X509_EXTENSION *extension = X509V3_EXT_nconf_nid(nullptr, nullptr, field, value);
    CHECK(extension != nullptr && X509_add_ext(certificate, extension, -1) == 1);
    X509_EXTENSION_free(extension);
}

static void sign(X509 *certificate, const char *issuer)
{
    X509 *parent = tls_rig_read(issuer);
    BIO *file = open_file(issuer, "key", "r");
    EVP_PKEY *key = PEM_read_bio_PrivateKey(file, nullptr, nullptr, nullptr);
    CHECK(X509_set_issuer_name(certificate, X509_get_subject_name(parent)) == 1);
    CHECK(X509_sign(certificate, key, EVP_sha256()) > 0);
    EVP_PKEY_free(key);
    BIO_free(file);
    X509_free(parent);
}

void tls_rig_issue(const char *name, const char *subject, const char *issuer, int days)
{
    EVP_PKEY *key = EVP_PKEY_Q_keygen(nullptr, nullptr, "EC", "P-256");
    X509 *certificate = X509_new();
    X509_NAME *own = X509_get_subject_name(certificate);
    struct cs_view rest = view_of_text(subject);
    struct cs_view part = {};
    while (text_take_part(&rest, ',', &part)) {
        CHECK(X509_NAME_add_entry_by_NID(own, NID_commonName, MBSTRING_UTF8, part.data,
                                         (int)part.bytes, -1, 0) == 1);
    }
    CHECK(X509_set_version(certificate, X509_VERSION_3) == 1 &&
          X509_set_pubkey(certificate, key) == 1 &&
          X509_gmtime_adj(X509_getm_notBefore(certificate), -DAY_S) != nullptr &&
          X509_gmtime_adj(X509_getm_notAfter(certificate), (long)days * DAY_S) !=
              nullptr);
    extend(certificate, NID_subject_alt_name, "DNS:localhost");
    if (issuer == nullptr || strcmp(name + strlen(name) - 2, "ca") == 0) {
        extend(certificate, NID_basic_constraints, "critical,CA:TRUE");
    }
    if (issuer != nullptr) {
        sign(certificate, issuer);
    } else {
        CHECK(X509_set_issuer_name(certificate, own) == 1 &&
              X509_sign(certificate, key, EVP_sha256()) > 0);
    }
    BIO *file = open_file(name, "pem", "w");
    CHECK(PEM_write_bio_X509(file, certificate) == 1);
    BIO_free(file);
    file = open_file(name, "key", "w");
    CHECK(PEM_write_bio_PrivateKey(file, key, nullptr, nullptr, 0, nullptr, nullptr) ==
          1);
    BIO_free(file);
    X509_free(certificate);
    EVP_PKEY_free(key);
}

void tls_rig_join(const char *to, const char *first, const char *second)
{
    const char *const names[] = {first, second};
    char text[FILE_BYTES];
    size_t bytes = 0;
    for (size_t i = 0; i < 2 && names[i] != nullptr; i++) {
        FILE *file = fopen(names[i], "r");
        CHECK(file != nullptr);
        bytes += fread(text + bytes, 1, sizeof text - bytes, file);
        (void)fclose(file);
    }
    scratch_write_bytes(to, text, bytes);
}

void tls_rig_write_secret(char digit)
{
    char text[2 * SECRET_BYTES + 1];
    struct secrets secrets;
    struct error error;
    struct cs_buffer authority = {};
    memset(text, digit, sizeof text);
    text[sizeof text - 1] = '\n';
    scratch_write_bytes("secret", text, sizeof text);
    CHECK(secrets_load("secret", &secrets, &error));
    authority_append_file(&secrets, &authority);
    scratch_write_bytes("cluster.pem", authority.data, authority.bytes);
    buffer_fini(&authority);
}

void tls_rig_settings(struct settings *out_settings)
{
    struct error error;
    tls_rig_write_secret('1');
    *out_settings = (struct settings){.node_count = 1,
                                      .nodes = {{.name = "n1", .http = "127.0.0.1:0"}},
                                      .http_threads = 4,
                                      .own_hosts = "localhost 127.0.0.1",
                                      .secret = "secret",
                                      .keyring = keyring_open("secret", &error)};
    CHECK(out_settings->keyring != nullptr);
}

SSL *tls_rig_client(const char *ca, const char *name)
{
    (void)signal(SIGPIPE, SIG_IGN);
    SSL_CTX *context = SSL_CTX_new(TLS_client_method());
    CHECK(SSL_CTX_load_verify_file(context, path_of(ca, "pem").text) == 1);
    SSL_CTX_set_verify(context, SSL_VERIFY_PEER, nullptr);
    if (name != nullptr) {
        CHECK(SSL_CTX_use_certificate_chain_file(context, path_of(name, "pem").text) ==
              1);
        CHECK(SSL_CTX_use_PrivateKey_file(context, path_of(name, "key").text,
                                          SSL_FILETYPE_PEM) == 1);
    }
    SSL *client = SSL_new(context);
    SSL_CTX_free(context);
    CHECK(SSL_set1_host(client, "localhost") == 1);
    SSL_set_connect_state(client);
    return client;
}

int tls_rig_connect(uint32_t port, uint32_t host)
{
    const struct timeval patience = {.tv_sec = TLS_RIG_PATIENCE_MS / 1000};
    const int on = 1;
    struct sockaddr_in address = {.sin_family = AF_INET,
                                  .sin_addr.s_addr = htonl(INADDR_LOOPBACK - 1 + host)};
    int client = socket(AF_INET, SOCK_STREAM, 0);
    CHECK(client >= 0 && bind(client, (const void *)&address, sizeof address) == 0);
    CHECK(setsockopt(client, SOL_SOCKET, SO_RCVTIMEO, &patience, sizeof patience) == 0);
    CHECK(setsockopt(client, SOL_SOCKET, SO_SNDTIMEO, &patience, sizeof patience) == 0);
    CHECK(setsockopt(client, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on) == 0);
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    address.sin_port = htons((uint16_t)port);
    CHECK(connect(client, (const void *)&address, sizeof address) == 0);
    return client;
}

void tls_rig_drop(SSL *client)
{
    (void)close(SSL_get_rfd(client));
    SSL_free(client);
}
