#define _GNU_SOURCE // explicit_bzero(), memmem()

#include "client/credential.h"

#include "base/check.h"
#include "base/plain_files.h"
#include "base/utf8.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>
#include <zmq.h>

#define PEM_START "-----BEGIN "

static const char TOKEN_MISMATCH[] =
    "the node does not have the server key in the token; the token belongs to another "
    "cluster, or the secret was rotated and the client needs the current ca.pem";
static const char KEYLESS_MISMATCH[] =
    "the node does not have the server key in the token, and the CA file has no "
    "consens-server-key line; after a rotation, use the output of \"consens ca\"";
static const char CA_MISMATCH[] =
    "the node has none of the server keys in the CA file; the file is outdated or "
    "belongs to another cluster (\"consens ca\" prints the current one)";

void credential_trust(struct client_credential *credential,
                      const struct server_keys *trusted)
{
    for (uint32_t i = 0; i < trusted->count; i++) {
        credential->keys[i].own = credential->keys[0].own;
        memcpy(credential->keys[i].server_key, trusted->keys[i], CURVE_KEY_BYTES);
    }
    credential->key_count = trusted->count;
}

static void take_server_keys(struct client_credential *credential, struct cs_view text)
{
    struct server_keys found = server_keys_find(text);
    if (found.count > 0) {
        credential_trust(credential, &found);
        credential->has_ca_keys = true;
        credential->mismatch = CA_MISMATCH;
    }
}

static void reload_ca_file(struct client_credential *credential)
{
    struct cs_buffer text = {};
    // Without O_NONBLOCK, a pipe that has no writer would stop the I/O thread.
    if (files_load(credential->file, O_NONBLOCK, CREDENTIAL_CA_BYTES_MAX, &text) == 0) {
        take_server_keys(credential, view_of_buffer(&text));
    }
    buffer_fini(&text);
}

/* The process may change its directory. Symbolic links are kept, because they may be replaced. */
static bool set_file(struct client_credential *credential, const char *path)
{
    char directory[CREDENTIAL_PATH_BYTES] = "";
    bool is_joined = path[0] != '/' && getcwd(directory, sizeof directory) != nullptr;
    int bytes = snprintf(credential->file, sizeof credential->file, "%s%s%s",
                         is_joined ? directory : "", is_joined ? "/" : "", path);
    return bytes >= 0 && (size_t)bytes < sizeof credential->file;
}

static bool load_ca_file(struct client_credential *credential,
                         const char *path,
                         struct error *out_error)
{
    struct cs_buffer text = {};
    int error = set_file(credential, path)
                    ? files_load(path, 0, CREDENTIAL_CA_BYTES_MAX, &text)
                    : ENAMETOOLONG;
    credential->mismatch = KEYLESS_MISMATCH;
    take_server_keys(credential, view_of_buffer(&text));
    bool is_utf16 = utf8_is_utf16(view_of_buffer(&text));
    bool is_ca = credential->has_ca_keys ||
                 (text.bytes > 0 &&
                  memmem(text.data, text.bytes, PEM_START, strlen(PEM_START)) != nullptr);
    buffer_fini(&text);
    credential->reload = reload_ca_file;
    if (error != 0) {
        return error_set(out_error, "cannot read the CA file %s: %s", path,
                         files_strerror(error).text);
    }
    if (is_utf16) {
        return error_set(out_error, "the CA file %s is UTF-16; save it as UTF-8", path);
    }
    return is_ca || error_set(out_error,
                              "%s is not a CA file: it has no certificate and no server "
                              "key; use the cluster's ca.pem",
                              path);
}

bool credential_from_token(const char *token,
                           const char *ca_file,
                           struct client_credential *out_credential,
                           struct error *out_error)
{
    struct token parsed;
    *out_credential =
        (struct client_credential){.key_count = 1, .mismatch = TOKEN_MISMATCH};
    if (!token_parse(view_of_text(token), &parsed, out_error)) {
        return false;
    }
    out_credential->keys[0].own = curve_pair_of(parsed.secret);
    memcpy(out_credential->keys[0].server_key, parsed.server_key, CURVE_KEY_BYTES);
    explicit_bzero(&parsed, sizeof parsed);
    return ca_file == nullptr || load_ca_file(out_credential, ca_file, out_error);
}

bool credential_add_password(const char *name,
                             const char *password,
                             struct client_credential *credential,
                             struct error *out_error)
{
    if (name != nullptr && password != nullptr) {
        credential->prefix_bytes = password_pack_prefix(
            view_of_text(name), view_of_text(password), credential->prefix);
    }
    return credential->prefix_bytes > 0 ||
           error_set(out_error, "a user needs a name of 1 to %d bytes, and a password",
                     LIMIT_USER_NAME_BYTES);
}

bool credential_check_server_key(const struct client_credential *credential,
                                 struct error *out_error)
{
    static const uint8_t NONE[CURVE_KEY_BYTES] = {};
    return memcmp(credential->keys[0].server_key, NONE, sizeof NONE) != 0 ||
           error_set(out_error,
                     "the token has no server key, so the client also needs the CA file "
                     "that \"consens ca\" prints; commands take it from CONSENS_CA or "
                     "--ca");
}

void credential_fini(struct client_credential *credential)
{
    explicit_bzero(credential->keys, sizeof credential->keys);
    explicit_bzero(credential->prefix, sizeof credential->prefix);
}

void credential_reload(struct client_credential *credential)
{
    if (credential->reload != nullptr) {
        credential->reload(credential);
    }
}

const struct credential_key *credential_key_at(const struct client_credential *credential,
                                               uint32_t index)
{
    uint32_t count = credential->key_count;
    return count > 0 ? &credential->keys[index % count] : nullptr;
}

static void set_key(void *socket, int option, const uint8_t key[CURVE_KEY_BYTES])
{
    CHECK(zmq_setsockopt(socket, option, key, CURVE_KEY_BYTES) == 0);
}

void credential_apply(const struct client_credential *credential,
                      uint32_t index,
                      void *socket)
{
    const struct credential_key *key = credential_key_at(credential, index);
    if (key == nullptr) {
        return;
    }
    set_key(socket, ZMQ_CURVE_SERVERKEY, key->server_key);
    set_key(socket, ZMQ_CURVE_PUBLICKEY, key->own.public_key);
    set_key(socket, ZMQ_CURVE_SECRETKEY, key->own.secret_key);
}
