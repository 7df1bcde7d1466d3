#include "loadtest/drivers/security.h"

#include "base/hex.h"
#include "base/plain_files.h"
#include "client/client.h"
#include "config/environment.h"
#include "loadtest/drivers/tls.h"
#include "net/crypto/authority.h"

#include <errno.h>
#include <fcntl.h>
#include <openssl/ssl.h>
#include <signal.h>
#include <stdio.h>
#include <unistd.h>

enum {
    PATH_BYTES = 512,
    ENDPOINTS_BYTES = PLAN_ENDPOINTS_MAX * (PLAN_ADDRESS_BYTES + 16)
};

static bool open_tls(struct plan *plan, const char *ca_file, struct error *out_error)
{
    (void)signal(SIGPIPE, SIG_IGN); // OpenSSL writes without MSG_NOSIGNAL
    plan->tls = tls_client_context_new(ca_file, out_error);
    if (plan->tls == nullptr || plan->certificate_file == nullptr) {
        return plan->tls != nullptr;
    }
    return (SSL_CTX_use_certificate_chain_file(plan->tls, plan->certificate_file) == 1 &&
            SSL_CTX_use_PrivateKey_file(plan->tls, plan->key_file, SSL_FILETYPE_PEM) ==
                1 &&
            SSL_CTX_check_private_key(plan->tls) == 1) ||
           error_set(out_error, "cannot read a certificate from %s and its key from %s",
                     plan->certificate_file, plan->key_file);
}

static void set_token(struct plan *plan, const struct token *token)
{
    token_format(token, plan->token);
    plan->curve.key_count = 1;
    plan->curve.keys[0].own = curve_pair_of(token->secret);
    memcpy(plan->curve.keys[0].server_key, token->server_key, CURVE_KEY_BYTES);
}

/* ---- an existing cluster ----------------------------------------------------------- */

static bool read_token_file(const char *path, struct token *out, struct error *out_error)
{
    struct cs_buffer text = {};
    int error = files_load(path, 0, ENVIRONMENT_TEXT_BYTES, &text);
    // The name is not shown: it may be a token.
    bool is_read = error == 0 ? token_parse(view_of_buffer(&text), out, out_error)
                              : error_set(out_error, "cannot read --token-file: %s",
                                          files_strerror(error).text);
    buffer_fini(&text);
    return is_read;
}

/* libconsens tries the server keys in turn, and explains a refusal. */
static bool
find_server_key(struct plan *plan, const char *ca_file, struct error *out_error)
{
    char endpoints[ENDPOINTS_BYTES] = "";
    for (uint32_t i = 0; i < plan->endpoint_count; i++) {
        size_t used = strlen(endpoints);
        (void)snprintf(endpoints + used, sizeof endpoints - used, "tcp://%s:%u,",
                       plan->endpoints[i].host, (unsigned)plan->endpoints[i].port);
    }
    consens_client_t *client = consens_client_new_secure(
        endpoints, plan->token, ca_file, out_error->text, sizeof out_error->text);
    if (client == nullptr) {
        return false;
    }
    consens_request_t *request = request_of(OP_WHOAMI, nullptr, 0, nullptr, 0);
    consens_future_t *future = consens_send(client, request);
    const struct consens_answer *answer = consens_future_get(future);
    bool is_accepted =
        answer->code == CONSENS_OK || error_set(out_error, "%s", answer->detail);
    client_copy_server_key(client, plan->curve.keys[0].server_key);
    consens_future_destroy(&future);
    consens_request_destroy(&request);
    consens_client_destroy(&client);
    return is_accepted;
}

bool security_load(struct plan *plan, struct error *out_error)
{
    char texts[2][ENVIRONMENT_TEXT_BYTES];
    struct token token;
    bool reads_variables = plan->protocol < PLAN_ETCD;
    const char *text =
        reads_variables ? environment_read("CONSENS_TOKEN", texts[0]) : nullptr;
    const char *ca_file = plan->ca_file != nullptr || !reads_variables
                              ? plan->ca_file
                              : environment_read("CONSENS_CA", texts[1]);
    const bool has_token = plan->token_file != nullptr || text != nullptr;
    if (has_token) {
        if (plan->token_file != nullptr
                ? !read_token_file(plan->token_file, &token, out_error)
                : !token_parse(view_of_text(text), &token, out_error)) {
            return false;
        }
        set_token(plan, &token);
    }
    if (plan->is_https) {
        return open_tls(plan, ca_file, out_error);
    }
    if (!has_token && ca_file == nullptr) {
        return true;
    }
    if (plan->protocol != PLAN_ZEROMQ) {
        return error_set(out_error, "a token or a CA file needs https:// endpoints");
    }
    return has_token ? find_server_key(plan, ca_file, out_error)
                     : error_set(out_error, "a CA file is given, but no token");
}

/* ---- a local cluster --------------------------------------------------------------- */

static bool write_file(const char *path, struct cs_view bytes, struct error *out_error)
{
    int file = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    bool is_written =
        (file >= 0 && write(file, bytes.data, bytes.bytes) == (ssize_t)bytes.bytes) ||
        error_set(out_error, "%s: %s", path, files_strerror(errno).text);
    if (file >= 0) {
        (void)close(file);
    }
    return is_written;
}

bool security_create(struct plan *plan, const char *directory, struct error *out_error)
{
    const struct secrets secrets = {.count = 1, .lines = {secret_generate()}};
    const struct token root = secret_root_token(&secrets.lines[0]);
    char secret_path[PATH_BYTES];
    char ca_path[PATH_BYTES];
    char mark_path[PATH_BYTES];
    char digits[2 * SECRET_BYTES + 1];
    struct cs_buffer ca = {};
    (void)snprintf(secret_path, sizeof secret_path, "%s/secret", directory);
    (void)snprintf(ca_path, sizeof ca_path, "%s/ca.pem", directory);
    (void)snprintf(mark_path, sizeof mark_path, "%s/bootstrap", directory);
    hex_encode(view_of(secrets.lines[0].bytes, SECRET_BYTES), digits);
    authority_append_file(&secrets, &ca);
    set_token(plan, &root);
    bool is_created = write_file(secret_path, view_of_text(digits), out_error) &&
                      write_file(ca_path, view_of_buffer(&ca), out_error) &&
                      write_file(mark_path, view_of_text(""), out_error) &&
                      open_tls(plan, ca_path, out_error);
    buffer_fini(&ca);
    return is_created;
}

void security_fini(struct plan *plan)
{
    SSL_CTX_free(plan->tls);
    plan->tls = nullptr;
}
