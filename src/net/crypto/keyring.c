#define _GNU_SOURCE 1 // NOLINT(bugprone-reserved-identifier): realpath
#include "net/crypto/keyring.h"

#include "base/alloc.h"
#include "base/check.h"
#include "base/escape.h"
#include "base/log.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

struct keyring {
    const char *file;
    pthread_mutex_t mutex; // guards changes of the next two, and reads on other threads
    struct secrets secrets;
    struct error warning;
    _Atomic uint64_t generation;
    struct secrets seen; // by the last poll; no secrets if it failed
    bool is_unusable;
};

static void log_secrets(const struct keyring *keyring)
{
    char list[SECRETS_MAX * SECRET_FINGERPRINT_BYTES] = "";
    for (size_t i = 0; i < keyring->secrets.count; i++) {
        char *at = list + i * SECRET_FINGERPRINT_BYTES;
        secret_fingerprint(&keyring->secrets.lines[i], at);
        if (i > 0) {
            at[-1] = ',';
        }
    }
    log_line(LOG_LEVEL_INFO, "event=secrets_loaded fingerprints=%s", list);
}

// Logs the warning if it has changed.
static void warn(struct keyring *keyring,
                 enum log_level level,
                 const char *event,
                 struct error *warning)
{
    for (char *at = warning->text; (at = strchr(at, '"')) != nullptr;) {
        *at = '\'';
    }
    escape_mask(warning->text, strlen(warning->text));
    if (strcmp(warning->text, keyring->warning.text) == 0) {
        return;
    }
    CHECK(pthread_mutex_lock(&keyring->mutex) == 0);
    keyring->warning = *warning;
    CHECK(pthread_mutex_unlock(&keyring->mutex) == 0);
    if (warning->text[0] != '\0') {
        log_line(level, "event=%s meaning=\"%s\"", event, warning->text);
    }
}

static bool is_private(const char *file, struct error *out_error)
{
    struct stat status;
    return stat(file, &status) != 0 || (status.st_mode & (S_IROTH | S_IWOTH)) == 0 ||
           error_set(out_error,
                     "the mode of the secret file %s gives every local user full "
                     "access to the cluster; run chmod 600 on it",
                     file);
}

/* True if a directory above the file keeps other users out, whatever the file's own mode. */
static bool is_sheltered(const char *file)
{
    char *path = realpath(file, nullptr);
    bool is_closed = false;
    for (char *slash = nullptr;
         path != nullptr && !is_closed && (slash = strrchr(path, '/')) > path;) {
        struct stat status;
        *slash = '\0';
        is_closed = stat(path, &status) == 0 && (status.st_mode & S_IXOTH) == 0;
    }
    free(path);
    return is_closed;
}

/* A running node only warns, because it must still be able to drop a leaked secret. */
static void check_mode(struct keyring *keyring)
{
    struct error warning = {};
    (void)is_private(keyring->file, &warning);
    warn(keyring, LOG_LEVEL_WARN, "secret_exposed", &warning);
}

struct keyring *keyring_open(const char *file, struct error *out_error)
{
    struct secrets secrets;
    if (!secrets_load(file, &secrets, out_error) ||
        (!is_sheltered(file) && !is_private(file, out_error))) {
        return nullptr;
    }
    struct keyring *keyring = alloc_zeroed(1, sizeof *keyring);
    CHECK(pthread_mutex_init(&keyring->mutex, nullptr) == 0);
    keyring->file = file;
    keyring->secrets = secrets;
    keyring->seen = secrets;
    atomic_init(&keyring->generation, 1);
    log_secrets(keyring);
    check_mode(keyring);
    return keyring;
}

void keyring_close(struct keyring **keyring)
{
    if (*keyring != nullptr) {
        CHECK(pthread_mutex_destroy(&(*keyring)->mutex) == 0);
        free(*keyring);
        *keyring = nullptr;
    }
}

/*
 * A publicly known secret for etcd's peer-auto-tls, where the peers share none. CURVE's session
 * keys are random, so it encrypts, but it authenticates nobody and must yield no token or
 * certificate.
 */
struct keyring *keyring_public(void)
{
    static struct keyring keyring = {
        .mutex = PTHREAD_MUTEX_INITIALIZER,
        .secrets = {.count = 1, .lines = {{"consens 1 peer-auto-tls"}}},
        .generation = 1};
    return &keyring;
}

static bool are_equal(const struct secrets *left, const struct secrets *right)
{
    return left->count == right->count &&
           memcmp(left->lines, right->lines, sizeof left->lines) == 0;
}

static void publish(struct keyring *keyring, const struct secrets *secrets)
{
    CHECK(pthread_mutex_lock(&keyring->mutex) == 0);
    keyring->secrets = *secrets;
    atomic_fetch_add(&keyring->generation, 1);
    CHECK(pthread_mutex_unlock(&keyring->mutex) == 0);
}

void keyring_poll(struct keyring *keyring)
{
    struct secrets read;
    struct error error;
    if (!secrets_load(keyring->file, &read, &error)) {
        read = (struct secrets){};
    }
    if (!are_equal(&read, &keyring->seen)) {
        keyring->seen = read;
    } else if (read.count == 0) {
        struct error warning = {};
        (void)error_set(&warning,
                        "the secret file is unusable, so this node keeps its previous "
                        "secrets, and a restart would fail: %s",
                        error.text);
        keyring->is_unusable = true;
        warn(keyring, LOG_LEVEL_ERROR, "secret_unusable", &warning);
    } else {
        if (keyring->is_unusable || !are_equal(&read, &keyring->secrets)) {
            keyring->is_unusable = false;
            publish(keyring, &read);
            log_secrets(keyring);
        }
        check_mode(keyring);
    }
}

void keyring_explain(struct keyring *keyring, struct error *out_warning)
{
    CHECK(pthread_mutex_lock(&keyring->mutex) == 0);
    *out_warning = keyring->warning;
    CHECK(pthread_mutex_unlock(&keyring->mutex) == 0);
}

bool keyring_refresh(struct keyring *keyring,
                     uint64_t *generation,
                     struct secrets *out_secrets)
{
    if (atomic_load(&keyring->generation) == *generation) {
        return false;
    }
    CHECK(pthread_mutex_lock(&keyring->mutex) == 0);
    *out_secrets = keyring->secrets;
    *generation = atomic_load(&keyring->generation);
    CHECK(pthread_mutex_unlock(&keyring->mutex) == 0);
    return true;
}
