#include "net/http/pem.h"

#include "base/check.h"
#include "base/plain_files.h"
#include "base/utf8.h"

#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>
#include <sys/stat.h>
#include <unistd.h>

enum { DAY_S = 24 * 60 * 60, DER_SEQUENCE = 0x30 };

/* ---- files ------------------------------------------------------------------------- */

// One allocation, so that no copy of a key stays behind. Returns 0 or an errno.
static int read_content(int descriptor, struct cs_buffer *out)
{
    struct stat status;
    if (fstat(descriptor, &status) != 0) {
        return errno;
    }
    if (!S_ISREG(status.st_mode)) {
        return S_ISDIR(status.st_mode) ? EISDIR : ESPIPE;
    }
    if (status.st_size > PEM_FILE_BYTES_MAX) {
        return EFBIG;
    }
    size_t bytes = (size_t)status.st_size + 1;
    ssize_t got = read(descriptor, buffer_extend(out, bytes), bytes);
    out->bytes = got > 0 ? (size_t)got : 0;
    return got < 0 ? errno : 0;
}

void pem_read(struct pem_file *file)
{
    int descriptor = open(file->path, O_RDONLY | O_CLOEXEC | O_NONBLOCK | O_NOCTTY);
    if (descriptor < 0) {
        file->error = errno;
        return;
    }
    file->error = read_content(descriptor, &file->content);
    (void)close(descriptor);
}

void pem_fini(struct pem_file *file)
{
    if (file->content.data != nullptr) {
        OPENSSL_cleanse(file->content.data, file->content.bytes);
    }
    buffer_fini(&file->content);
}

bool pem_is_blank(const struct pem_file *file)
{
    bool is_comment = false;
    for (size_t i = 0; i < file->content.bytes; i++) {
        uint8_t byte = file->content.data[i];
        is_comment = byte == '#' || (is_comment && byte != '\n');
        if (!is_comment && !isspace(byte)) {
            return false;
        }
    }
    return file->error == 0;
}

static bool reject(const struct pem_file *file, const char *why, struct error *out_error)
{
    ERR_clear_error();
    return error_set(out_error, "%s (%s) %s", file->path, file->setting, why);
}

// Returns NULL if the file was unreadable, empty or in UTF-16.
static BIO *open_content(const struct pem_file *file, struct error *out_error)
{
    if (file->error != 0) {
        (void)error_set(out_error, "cannot read %s (%s): %s", file->path, file->setting,
                        file->error == ESPIPE ? "it is not a regular file"
                                              : files_strerror(file->error).text);
        return nullptr;
    }
    if (file->content.bytes == 0) {
        (void)reject(file, "is empty", out_error);
        return nullptr;
    }
    if (utf8_is_utf16(view_of_buffer(&file->content))) {
        (void)reject(file, "is UTF-16; save it as UTF-8", out_error);
        return nullptr;
    }
    BIO *content = BIO_new_mem_buf(file->content.data, (int)file->content.bytes);
    CHECK(content != nullptr);
    ERR_clear_error();
    return content;
}

static bool is_der(const struct pem_file *file)
{
    return file->content.data[0] == DER_SEQUENCE &&
           memchr(file->content.data, '\0', file->content.bytes) != nullptr;
}

// Without this callback, OpenSSL would ask on the terminal.
// NOLINTNEXTLINE(readability-non-const-parameter): the type is OpenSSL's
static int refuse_passphrase(char *out, int bytes, int is_writing, void *is_encrypted)
{
    (void)out;
    (void)bytes;
    (void)is_writing;
    *(bool *)is_encrypted = true;
    return -1;
}

/* ---- certificates and keys --------------------------------------------------------- */

STACK_OF(X509) *
    pem_parse_certificates(const struct pem_file *file, struct error *out_error)
{
    BIO *content = open_content(file, out_error);
    if (content == nullptr) {
        return nullptr;
    }
    STACK_OF(X509) *all = sk_X509_new_null();
    X509 *one = nullptr;
    bool is_encrypted = false;
    while ((one = PEM_read_bio_X509(content, nullptr, refuse_passphrase,
                                    &is_encrypted)) != nullptr) {
        CHECK(sk_X509_push(all, one) > 0);
    }
    BIO_free(content);
    const char *why = nullptr;
    if (ERR_GET_REASON(ERR_peek_last_error()) != PEM_R_NO_START_LINE) {
        why = "has a certificate that is incomplete or damaged";
    } else if (sk_X509_num(all) <= 0) {
        why = is_der(file) ? "is DER or PKCS #12, not PEM: convert it with `openssl x509 "
                             "-inform der` or `openssl pkcs12 -nokeys`"
                           : "has no certificate in PEM format (BEGIN CERTIFICATE)";
    }
    ERR_clear_error();
    if (why != nullptr) {
        (void)reject(file, why, out_error);
        pem_free_certificates(all);
        return nullptr;
    }
    return all;
}

void pem_free_certificates(STACK_OF(X509) * certificates)
{
    sk_X509_pop_free(certificates, X509_free);
}

STACK_OF(X509_CRL) * pem_parse_crls(const struct pem_file *file, struct error *out_error)
{
    BIO *content = open_content(file, out_error);
    if (content == nullptr) {
        return nullptr;
    }
    STACK_OF(X509_CRL) *all = sk_X509_CRL_new_null();
    X509_CRL *one = nullptr;
    bool is_encrypted = false;
    bool is_binary = is_der(file);
    while ((one = is_binary ? d2i_X509_CRL_bio(content, nullptr)
                            : PEM_read_bio_X509_CRL(content, nullptr, refuse_passphrase,
                                                    &is_encrypted)) != nullptr) {
        CHECK(sk_X509_CRL_push(all, one) > 0);
        // The first search would sort the list, which must stay constant for all threads.
        sk_X509_REVOKED_sort(X509_CRL_get_REVOKED(one));
    }
    BIO_free(content);
    bool is_whole =
        is_binary || ERR_GET_REASON(ERR_peek_last_error()) == PEM_R_NO_START_LINE;
    ERR_clear_error();
    if (!is_whole || sk_X509_CRL_num(all) <= 0) {
        (void)reject(file, "is not a complete revocation list in PEM or DER", out_error);
        pem_free_crls(all);
        return nullptr;
    }
    return all;
}

void pem_free_crls(STACK_OF(X509_CRL) * crls)
{
    sk_X509_CRL_pop_free(crls, X509_CRL_free);
}

static EVP_PKEY *parse_key(const struct pem_file *file, struct error *out_error)
{
    BIO *content = open_content(file, out_error);
    if (content == nullptr) {
        return nullptr;
    }
    bool is_encrypted = false;
    EVP_PKEY *key =
        PEM_read_bio_PrivateKey(content, nullptr, refuse_passphrase, &is_encrypted);
    BIO_free(content);
    if (key == nullptr) {
        (void)reject(
            file,
            is_encrypted ? "is encrypted: remove the passphrase with `openssl pkey`"
            : is_der(file)
                ? "is DER or PKCS #12, not PEM: convert it with `openssl pkey "
                  "-inform der` or `openssl pkcs12 -nocerts -noenc`"
                : "has no complete private key in PEM format (BEGIN PRIVATE KEY)",
            out_error);
    }
    return key;
}

// -1: no certificate belongs to the key.
static int find_own_certificate(const struct tls_identity *identity)
{
    int index = 0;
    int count = sk_X509_num(identity->chain);
    while (index < count && X509_check_private_key(sk_X509_value(identity->chain, index),
                                                   identity->key) != 1) {
        index++;
    }
    ERR_clear_error();
    return index < count ? index : -1;
}

bool pem_parse_identity(const struct pem_file *certificate,
                        const struct pem_file *key,
                        struct tls_identity *out,
                        struct error *out_error)
{
    out->chain = pem_parse_certificates(certificate, out_error);
    out->key = out->chain != nullptr ? parse_key(key, out_error) : nullptr;
    if (out->key == nullptr) {
        identity_fini(out);
        return false;
    }
    int index = find_own_certificate(out);
    uint32_t usage = X509_get_extended_key_usage(sk_X509_value(out->chain, 0));
    if (index == 0 && (usage & (XKU_SSL_SERVER | XKU_ANYEKU)) != 0) {
        return true;
    }
    identity_fini(out);
    if (index == 0) {
        return reject(certificate,
                      "is not for servers: its extended key usage lacks serverAuth",
                      out_error);
    }
    if (index > 0) {
        return reject(certificate,
                      "is in the wrong order: put the node's certificate first, and then "
                      "its issuers",
                      out_error);
    }
    return error_set(out_error, "%s (%s) is not the key of the certificate in %s",
                     key->path, key->setting, certificate->path);
}

void identity_fini(struct tls_identity *identity)
{
    pem_free_certificates(identity->chain);
    EVP_PKEY_free(identity->key);
    *identity = (struct tls_identity){};
}

/* ---- validity ---------------------------------------------------------------------- */

// A malformed time counts as long past.
static int64_t seconds_of(const ASN1_TIME *time)
{
    static const struct tm EPOCH = {.tm_year = 70, .tm_mday = 1};
    struct tm parts;
    int days = 0;
    int seconds = 0;
    if (ASN1_TIME_to_tm(time, &parts) != 1 ||
        OPENSSL_gmtime_diff(&days, &seconds, &EPOCH, &parts) != 1 || days <= 0) {
        return 1;
    }
    return (int64_t)days * DAY_S + seconds;
}

struct cert_expiry pem_validity_of(const X509 *certificate)
{
    return (struct cert_expiry){.from_s = seconds_of(X509_get0_notBefore(certificate)),
                                .until_s = seconds_of(X509_get0_notAfter(certificate))};
}

struct cert_expiry pem_find_validity(const STACK_OF(X509) * certificates)
{
    struct cert_expiry first = {};
    for (int i = 0; i < sk_X509_num(certificates); i++) {
        const struct cert_expiry next = pem_validity_of(sk_X509_value(certificates, i));
        if (i == 0 || next.until_s < first.until_s) {
            first = next;
        }
    }
    return first;
}

bool pem_covers_host(X509 *certificate, const char *host)
{
    char address[INET6_ADDRSTRLEN];
    const char *bare = host + strspn(host, "[");
    (void)snprintf(address, sizeof address, "%.*s", (int)strcspn(bare, "]"), bare);
    return X509_check_host(certificate, host, 0, 0, nullptr) == 1 ||
           X509_check_ip_asc(certificate, address, 0) == 1;
}
