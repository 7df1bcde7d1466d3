/*
 * passwords.h - runs bcrypt, with the jobs on a thread pool. The service chooses the jobs and
 * bounds their number and rate (engine/service/logins.h).
 *
 * Thread: one owner.
 */
#ifndef CONSENS_NET_CRYPTO_PASSWORDS_H
#define CONSENS_NET_CRYPTO_PASSWORDS_H

#include "protocol/api/login.h"

struct passwords;

/* Does the job on the calling thread, and erases its password. */
void passwords_run(struct password_job *job);

struct passwords *passwords_new(void);
/* Waits for the running jobs. Accepts NULL. */
void passwords_destroy(struct passwords **passwords);
/* It is readable from the end of a job until passwords_take(). */
int passwords_descriptor(const struct passwords *passwords);

/* The last job with its index must have been taken. False: no thread, so no result will follow. */
bool passwords_start(struct passwords *passwords, const struct password_job *job);
/* Returns true once for each job, after its end. */
bool passwords_take(struct passwords *passwords, struct password_job *out_job);

#endif
