/* common.h - connecting, calling and reporting errors, for the examples in this folder. */
#ifndef EXAMPLES_COMMON_H
#define EXAMPLES_COMMON_H

#include <consens/client.h>

#include <stdio.h>
#include <stdlib.h>

enum { PAUSE_MS = 1000 }; // before a retry, because an error can return at once

/* A secure cluster needs CONSENS_TOKEN, and CONSENS_CA may name its ca.pem. Returns NULL after
 * printing the reason. Call it before you start threads, because it reads the environment. */
static inline consens_client_t *open_client(const char *endpoints)
{
    const char *token = getenv("CONSENS_TOKEN"); // NOLINT(concurrency-mt-unsafe)
    const char *ca = getenv("CONSENS_CA");       // NOLINT(concurrency-mt-unsafe)
    char error[256];
    consens_client_t *client =
        token != NULL
            ? consens_client_new_secure(endpoints, token, ca, error, sizeof error)
            : consens_client_new(endpoints, error, sizeof error);
    if (client == NULL) {
        (void)fprintf(stderr, "%s\n", error);
    }
    return client;
}

enum outcome {
    SUCCEEDED,
    REFUSED,     // a condition was false, or the key was missing
    UNAVAILABLE, // may succeed later; a write may have been applied already
    FAILED,      // a retry would fail too, for example without the right to the key
};

/* Classifies a response, and prints the reason of an error. */
static inline enum outcome outcome_of(const struct consens_answer *answer)
{
    enum consens_code code = answer->code;
    if (code == CONSENS_OK || code == CONSENS_CREATED || code == CONSENS_UPDATED ||
        code == CONSENS_DELETED) {
        return SUCCEEDED;
    }
    if (code == CONSENS_PRECONDITION_FAILED || code == CONSENS_NOT_FOUND ||
        code == CONSENS_NO_KEY || answer->is_gone) {
        return REFUSED;
    }
    (void)fprintf(stderr, "%s: %s\n", answer->word, answer->detail);
    bool may_pass = answer->is_retryable || answer->applied == CONSENS_APPLIED_UNKNOWN;
    return may_pass ? UNAVAILABLE : FAILED;
}

/* Sends the request and destroys it. The library fails over and retries until its timeout. */
static inline consens_future_t *start(consens_client_t *client,
                                      consens_request_t *request)
{
    consens_future_t *future = consens_send(client, request);
    consens_request_destroy(&request);
    return future;
}

/* Like start(), but waits for the outcome. */
static inline enum outcome call(consens_client_t *client, consens_request_t *request)
{
    consens_future_t *future = start(client, request);
    enum outcome outcome = outcome_of(consens_future_get(future));
    consens_future_destroy(&future);
    return outcome;
}

#endif
