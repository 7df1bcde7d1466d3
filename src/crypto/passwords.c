#include "crypto/passwords.h"

#include "base/alloc.h"
#include "base/check.h"
#include "base/spare.h"

#include <crypt.h>
#include <openssl/crypto.h>
#include <pthread.h>
#include <stdlib.h>
#include <sys/eventfd.h>
#include <unistd.h>

enum { VARIANT = 2 }; // the index of the letter in "$2a$"

enum job_state { JOB_NONE = 0, JOB_GIVEN, JOB_DONE };

struct passwords {
    int descriptor;
    bool has_thread;
    pthread_t thread;
    pthread_mutex_t lock; // for the next two
    enum job_state state;
    bool is_ending;
    pthread_cond_t changed;
    struct password_job job; // the thread's in JOB_GIVEN, otherwise the owner's
};

/*
 * etcd's library writes "$2a$" for the algorithm that libcrypt calls "$2b$". libcrypt's "$2a$"
 * differs for some passwords with the byte 0xff.
 */
void passwords_run(struct password_job *job)
{
    struct crypt_data *data = alloc_zeroed(1, sizeof *data);
    char setting[CRYPT_GENSALT_OUTPUT_SIZE] = "";
    bool is_new = job->hash[0] == '\0';
    if (is_new) {
        (void)crypt_gensalt_rn("$2b$", job->cost, NULL, 0, setting, sizeof setting);
    } else {
        memcpy(setting, job->hash, sizeof job->hash);
        setting[VARIANT] = 'b';
    }
    const char *hash = crypt_rn(job->password, setting, data, sizeof *data);
    job->has_succeeded =
        hash != NULL && strlen(hash) == PASSWORD_HASH_BYTES &&
        (is_new || CRYPTO_memcmp(hash, setting, PASSWORD_HASH_BYTES) == 0);
    if (is_new && job->has_succeeded) {
        memcpy(job->hash, hash, sizeof job->hash);
        job->hash[VARIANT] = 'a';
    }
    OPENSSL_cleanse(job->password, sizeof job->password);
    OPENSSL_cleanse(data, sizeof *data);
    free(data);
}

/* False: the thread must end. */
static bool await_job(struct passwords *passwords)
{
    CHECK(pthread_mutex_lock(&passwords->lock) == 0);
    while (passwords->state != JOB_GIVEN && !passwords->is_ending) {
        CHECK(pthread_cond_wait(&passwords->changed, &passwords->lock) == 0);
    }
    bool is_ending = passwords->is_ending;
    CHECK(pthread_mutex_unlock(&passwords->lock) == 0);
    return !is_ending;
}

static void set_state(struct passwords *passwords, enum job_state state, bool is_ending)
{
    CHECK(pthread_mutex_lock(&passwords->lock) == 0);
    passwords->state = state;
    passwords->is_ending = passwords->is_ending || is_ending;
    CHECK(pthread_cond_signal(&passwords->changed) == 0);
    CHECK(pthread_mutex_unlock(&passwords->lock) == 0);
}

static void *run_thread(void *context)
{
    thread_set_name("passwords");
    struct passwords *passwords = context;
    while (await_job(passwords)) {
        passwords_run(&passwords->job);
        set_state(passwords, JOB_DONE, false);
        CHECK(eventfd_write(passwords->descriptor, 1) == 0);
    }
    return NULL;
}

struct passwords *passwords_new(void)
{
    struct passwords *passwords = alloc_zeroed(1, sizeof *passwords);
    passwords->descriptor = eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC);
    CHECK(passwords->descriptor >= 0);
    CHECK(pthread_mutex_init(&passwords->lock, NULL) == 0);
    CHECK(pthread_cond_init(&passwords->changed, NULL) == 0);
    return passwords;
}

void passwords_destroy(struct passwords **passwords)
{
    struct passwords *own = *passwords;
    if (own == NULL) {
        return;
    }
    if (own->has_thread) {
        set_state(own, JOB_NONE, true);
        CHECK(pthread_join(own->thread, NULL) == 0);
    }
    (void)pthread_cond_destroy(&own->changed);
    (void)pthread_mutex_destroy(&own->lock);
    (void)close(own->descriptor);
    free(own);
    *passwords = NULL;
}

int passwords_descriptor(const struct passwords *passwords)
{
    return passwords->descriptor;
}

bool passwords_start(struct passwords *passwords, const struct password_job *job)
{
    passwords->has_thread =
        passwords->has_thread ||
        pthread_create(&passwords->thread, NULL, run_thread, passwords) == 0;
    if (passwords->has_thread) {
        passwords->job = *job;
        set_state(passwords, JOB_GIVEN, false);
    }
    return passwords->has_thread;
}

bool passwords_take(struct passwords *passwords, struct password_job *out_job)
{
    eventfd_t count = 0;
    if (eventfd_read(passwords->descriptor, &count) != 0) {
        return false;
    }
    set_state(passwords, JOB_NONE,
              false); // its lock orders the thread's writes before the copy
    *out_job = passwords->job;
    return true;
}
