/* passwords.c - bcrypt is slow by design, so it runs on a pool and never blocks the engine. */
#include "net/crypto/passwords.h"

#include "base/alloc.h"
#include "base/check.h"
#include "base/limits.h"
#include "base/pool.h"

#include <crypt.h>
#include <openssl/crypto.h>
#include <stdlib.h>

enum { VARIANT = 2 }; // the index of the letter in "$2a$"

struct passwords {
    struct pool *pool;
    struct pool_job handles[LIMIT_THREADS];
    struct password_job jobs[LIMIT_THREADS];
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
        (void)crypt_gensalt_rn("$2b$", job->cost, nullptr, 0, setting, sizeof setting);
    } else {
        memcpy(setting, job->hash, sizeof job->hash);
        setting[VARIANT] = 'b';
    }
    const char *hash = crypt_rn(job->password, setting, data, sizeof *data);
    job->has_succeeded =
        hash != nullptr && strlen(hash) == PASSWORD_HASH_BYTES &&
        (is_new || CRYPTO_memcmp(hash, setting, PASSWORD_HASH_BYTES) == 0);
    if (is_new && job->has_succeeded) {
        memcpy(job->hash, hash, sizeof job->hash);
        job->hash[VARIANT] = 'a';
    }
    OPENSSL_cleanse(job->password, sizeof job->password);
    OPENSSL_cleanse(data, sizeof *data);
    free(data);
}

static void run(void *job)
{
    passwords_run(job);
}

struct passwords *passwords_new(void)
{
    struct passwords *passwords = alloc_zeroed(1, sizeof *passwords);
    passwords->pool = pool_new("passwords", LIMIT_THREADS, run);
    CHECK(passwords->pool != nullptr);
    return passwords;
}

void passwords_destroy(struct passwords **passwords)
{
    if (*passwords != nullptr) {
        pool_destroy(&(*passwords)->pool);
        free(*passwords);
        *passwords = nullptr;
    }
}

int passwords_descriptor(const struct passwords *passwords)
{
    return pool_descriptor(passwords->pool);
}

bool passwords_start(struct passwords *passwords, const struct password_job *job)
{
    CHECK(job->index < LIMIT_THREADS);
    struct password_job *copy = &passwords->jobs[job->index];
    *copy = *job;
    passwords->handles[job->index].data = copy;
    bool is_given = pool_give(passwords->pool, &passwords->handles[job->index]);
    if (!is_given) {
        OPENSSL_cleanse(copy, sizeof *copy);
    }
    return is_given;
}

bool passwords_take(struct passwords *passwords, struct password_job *out_job)
{
    const struct password_job *job = pool_take(passwords->pool);
    if (job != nullptr) {
        *out_job = *job;
    }
    return job != nullptr;
}
