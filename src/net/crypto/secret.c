#include "net/crypto/secret.h"

#include "base/check.h"
#include "base/hex.h"
#include "base/log.h"
#include "base/plain_files.h"
#include "base/text.h"
#include "config/lines.h"

#include <errno.h>
#include <fcntl.h>
#include <openssl/core_names.h>
#include <openssl/kdf.h>
#include <openssl/rand.h>
#include <openssl/sha.h>
#include <stdio.h>
#include <sysexits.h>
#include <unistd.h>

enum { FILE_BYTES_MAX = 4096, LABEL_BYTES = 128 };

#define HOW_TO_MAKE "\"consens init\" or \"openssl rand -hex 32\" makes one"

static bool has_secret(const struct secrets *secrets, const struct secret *secret)
{
    for (uint32_t i = 0; i < secrets->count; i++) {
        if (memcmp(&secrets->lines[i], secret, sizeof *secret) == 0) {
            return true;
        }
    }
    return false;
}

static bool
add_line(const struct line *line, struct secrets *secrets, struct error *out_error)
{
    struct cs_view rest = view_of(line->text, line->bytes);
    struct cs_view digits = {};
    (void)text_take_part(&rest, '#', &digits);
    digits = text_trim(digits);
    struct secret secret = {};
    if (digits.bytes == 0) {
        return true;
    }
    if (!hex_decode(digits, secret.bytes, sizeof secret.bytes)) {
        return error_set(out_error,
                         "%s:%u: this line of %zu characters is not a secret, which has "
                         "%d hexadecimal digits; " HOW_TO_MAKE,
                         line->file, line->number, digits.bytes, 2 * SECRET_BYTES);
    }
    if (has_secret(secrets, &secret)) {
        return true;
    }
    if (secrets->count == SECRETS_MAX) {
        return error_set(out_error,
                         "%s:%u: the file has more than %d secrets; remove those that no "
                         "node uses as its first",
                         line->file, line->number, SECRETS_MAX);
    }
    secrets->lines[secrets->count++] = secret;
    return true;
}

bool secrets_parse(const char *file,
                   struct cs_view text,
                   struct secrets *out_secrets,
                   struct error *out_error)
{
    struct lines lines;
    struct line line;
    *out_secrets = (struct secrets){};
    if (!lines_begin(file, text, &lines, out_error)) {
        return false;
    }
    while (lines_next(&lines, &line)) {
        if (!add_line(&line, out_secrets, out_error)) {
            return false;
        }
    }
    return out_secrets->count > 0 ||
           error_set(out_error,
                     "%s: the file holds no secret; copy it from another node. For a new "
                     "cluster, " HOW_TO_MAKE,
                     file);
}

static bool explain_unreadable(const char *file, int number, struct error *out_error)
{
    return error_set(
        out_error, "cannot read the secret file %s: %s; %s", file,
        files_strerror(number).text,
        number == EACCES
            ? "it must belong to the node's user, so run commands with sudo"
            : "copy it there from another node, or correct cluster/secret or "
              "CONSENS_SECRET");
}

// The setting has been made relative to the configuration file.
static bool is_secret(const char *file)
{
    const char *slash = strrchr(file, '/');
    const char *name = slash != nullptr ? slash + 1 : file;
    return strspn(name, "0123456789abcdefABCDEF") >= (size_t)2 * SECRET_BYTES;
}

bool secrets_load(const char *file, struct secrets *out_secrets, struct error *out_error)
{
    // Without O_NONBLOCK, a pipe that has no writer would block forever.
    int descriptor = open(file, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    if (descriptor < 0 && is_secret(file)) {
        return error_set(out_error,
                         "cluster/secret must name a file, but holds a secret. Move the "
                         "secret into a file that only the node's user can read");
    }
    if (descriptor < 0) {
        return explain_unreadable(file, errno, out_error);
    }
    uint8_t text[FILE_BYTES_MAX + 1];
    ssize_t bytes = read(descriptor, text, sizeof text);
    int number = errno;
    (void)close(descriptor);
    if (bytes < 0) {
        return explain_unreadable(file, number, out_error);
    }
    if (bytes > FILE_BYTES_MAX) {
        return error_set(out_error,
                         "%s is not a secret file: it has more than %d bytes; correct "
                         "cluster/secret",
                         file, FILE_BYTES_MAX);
    }
    return secrets_parse(file, view_of(text, (size_t)bytes), out_secrets, out_error);
}

struct secret secret_generate(void)
{
    struct secret secret;
    CHECK(RAND_priv_bytes(secret.bytes, sizeof secret.bytes) == 1);
    return secret;
}

void secret_derive(const struct secret *secret,
                   const char *label,
                   uint8_t *out,
                   size_t bytes)
{
    struct secret key = *secret; // OSSL_PARAM takes no constants
    char digest[] = "SHA256";
    char info[LABEL_BYTES] = "";
    int info_bytes = snprintf(info, sizeof info, "consens 1 %s", label);
    CHECK(info_bytes > 0 && info_bytes < LABEL_BYTES);
    const OSSL_PARAM parameters[] = {
        OSSL_PARAM_construct_utf8_string(OSSL_KDF_PARAM_DIGEST, digest, 0),
        OSSL_PARAM_construct_octet_string(OSSL_KDF_PARAM_KEY, key.bytes, SECRET_BYTES),
        OSSL_PARAM_construct_octet_string(OSSL_KDF_PARAM_INFO, info, (size_t)info_bytes),
        OSSL_PARAM_construct_end(),
    };
    EVP_KDF *hkdf = EVP_KDF_fetch(nullptr, "HKDF", nullptr);
    if (hkdf == nullptr) { // every use of a secret begins here
        log_message("consens: OpenSSL offers no HKDF, so the secret cannot be used. Its "
                    "configuration (openssl.cnf, or OPENSSL_CONF) excludes the default "
                    "provider, and no other is installed. \"openssl list -providers\" "
                    "shows those that work");
        log_flush();
        _exit(EX_OSERR);
    }
    EVP_KDF_CTX *context = EVP_KDF_CTX_new(hkdf);
    CHECK(context != nullptr && EVP_KDF_derive(context, out, bytes, parameters) == 1);
    EVP_KDF_CTX_free(context);
    EVP_KDF_free(hkdf);
}

static struct curve_pair derive_pair(const struct secret *secret, const char *label)
{
    uint8_t secret_key[CURVE_KEY_BYTES];
    secret_derive(secret, label, secret_key, sizeof secret_key);
    return curve_pair_of(secret_key);
}

struct curve_pair secret_node_pair(const struct secret *secret, const char *node_name)
{
    char label[LABEL_BYTES] = "";
    (void)snprintf(label, sizeof label, "node %s", node_name);
    return derive_pair(secret, label);
}

struct curve_pair secret_common_pair(const struct secret *secret)
{
    return derive_pair(secret, "any node");
}

struct curve_pair secret_port_pair(const struct secret *secret)
{
    return derive_pair(secret, "client port");
}

struct token secret_root_token(const struct secret *secret)
{
    struct token token;
    struct curve_pair port = secret_port_pair(secret);
    secret_derive(secret, "root token", token.secret, sizeof token.secret);
    memcpy(token.server_key, port.public_key, CURVE_KEY_BYTES);
    return token;
}

void secret_fingerprint(const struct secret *secret,
                        char out_text[SECRET_FINGERPRINT_BYTES])
{
    uint8_t bytes[SECRET_FINGERPRINT_BYTES / 2];
    secret_derive(secret, "fingerprint", bytes, sizeof bytes);
    hex_encode(view_of(bytes, sizeof bytes), out_text);
}

struct token token_generate(const uint8_t server_key[CURVE_KEY_BYTES])
{
    struct token token;
    CHECK(RAND_priv_bytes(token.secret, sizeof token.secret) == 1);
    memcpy(token.server_key, server_key, CURVE_KEY_BYTES);
    return token;
}

void token_hash(const struct token *token, uint8_t out_hash[CREDENTIAL_BYTES])
{
    CHECK(SHA256(token->secret, sizeof token->secret, out_hash) != nullptr);
}

struct token_digests token_digests_of(const struct token *token)
{
    struct token_digests digests;
    struct curve_pair pair = curve_pair_of(token->secret);
    token_hash(token, digests.hash);
    memcpy(digests.key, pair.public_key, CURVE_KEY_BYTES);
    return digests;
}
