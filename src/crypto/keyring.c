#include "crypto/keyring.h"

#include "base/check.h"
#include "base/log.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <sys/stat.h>

struct keyring {
    const char *file;
    pthread_mutex_t mutex; // guards changes of `secrets`, and reads on other threads
    struct secrets secrets;
    _Atomic uint64_t generation;
    struct secrets seen; // by the last poll; no secrets if it failed
    bool is_failure_logged;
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
    struct stat status;
    if (stat(keyring->file, &status) == 0 &&
        (status.st_mode & (S_IROTH | S_IWOTH)) != 0) {
        log_line(LOG_LEVEL_WARN,
                 "event=secret_exposed file=\"%s\" meaning=\"the file's mode gives every "
                 "local user full access to the cluster; run chmod 600 on it\"",
                 keyring->file);
    }
}

struct keyring *keyring_open(const char *file, struct error *out_error)
{
    struct secrets secrets;
    if (!secrets_load(file, &secrets, out_error)) {
        return NULL;
    }
    struct keyring *keyring = calloc(1, sizeof *keyring);
    CHECK(keyring != NULL && pthread_mutex_init(&keyring->mutex, NULL) == 0);
    keyring->file = file;
    keyring->secrets = secrets;
    keyring->seen = secrets;
    atomic_init(&keyring->generation, 1);
    log_secrets(keyring);
    return keyring;
}

void keyring_close(struct keyring **keyring)
{
    if (*keyring != NULL) {
        CHECK(pthread_mutex_destroy(&(*keyring)->mutex) == 0);
        free(*keyring);
        *keyring = NULL;
    }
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
        read = (struct secrets){0};
    }
    if (!are_equal(&read, &keyring->seen)) {
        keyring->seen = read;
    } else if (read.count == 0 && !keyring->is_failure_logged) {
        keyring->is_failure_logged = true;
        log_line(LOG_LEVEL_ERROR, "event=secret_unusable meaning=\"the node keeps its "
                                  "secrets, but could not start again\"");
        log_message("%s", error.text);
    } else if (read.count > 0 &&
               (keyring->is_failure_logged || !are_equal(&read, &keyring->secrets))) {
        keyring->is_failure_logged = false;
        publish(keyring, &read);
        log_secrets(keyring);
    }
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
