/*
 * election.c - of all processes that run this program, one at a time leads and does the work.
 *
 *     cc election.c -o election $(pkg-config --cflags --libs consens)
 *     ./election tcp://127.0.0.1:23000,tcp://127.0.0.1:24000 app/leader app/output ann 10
 *
 * The leader is the process that created the key app/leader, with a TTL of 10 s. It renews the key,
 * stops working before the key can expire, and deletes it on SIGINT or SIGTERM.
 */
#include "common.h"

#include <inttypes.h>
#include <poll.h>
#include <signal.h>
#include <string.h>
#include <sys/random.h>
#include <time.h>

enum {
    STEP_MS = 100,
    WAIT_MS = 3000, // short, because an unreachable cluster is reported only after it
    TTL_MAX_S = 60,
};

struct candidate {
    consens_client_t *client;
    const char *key;
    const char *output_key;
    const char *name;
    int64_t ttl_ms;
    char value[256]; // unique to one campaign, so a late withdrawal cannot end the next
    uint64_t token;  // the fencing token: the revision that created the key
};

static volatile sig_atomic_t is_stopping;

static void stop(int number)
{
    (void)number;
    is_stopping = 1;
}

static int64_t now_ms(void)
{
    struct timespec now;
    clock_gettime(CLOCK_BOOTTIME, &now); // also counts while the machine is suspended
    return (int64_t)now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

/* Waits until this candidate has created the key, an error occurs, or a signal arrives. */
static enum outcome campaign(struct candidate *self)
{
    uint64_t nonce = 0;
    if (getentropy(&nonce, sizeof nonce) != 0) {
        perror("getentropy");
        return FAILED;
    }
    (void)snprintf(self->value, sizeof self->value, "%.200s %" PRIx64, self->name, nonce);
    consens_request_t *put = consens_request_put(self->key, strlen(self->key),
                                                 self->value, strlen(self->value));
    consens_request_set_condition(put, CONSENS_IF_ABSENT, 0);
    consens_request_set_ttl(put, (uint64_t)self->ttl_ms);
    consens_request_set_wait(put, WAIT_MS);

    enum outcome outcome = REFUSED;
    while (outcome == REFUSED &&
           !is_stopping) { // the same put keeps its place in the queue
        consens_future_t *future = consens_send(self->client, put);
        while (!is_stopping && !consens_future_wait(future, STEP_MS)) {
        }
        if (!is_stopping) {
            const struct consens_answer *answer = consens_future_get(future);
            outcome = outcome_of(answer);
            self->token = answer->created_revision;
        }
        consens_future_destroy(&future); // cancels a put that still waits
    }
    consens_request_destroy(&put);
    return outcome;
}

/* A process can be paused between its look at the clock and its write. With the fencing token,
 * the cluster refuses the write if the leadership has ended meanwhile. */
static enum outcome
call_fenced(struct candidate *self, consens_request_t *request, int64_t until_ms)
{
    int64_t left_ms = until_ms - now_ms();
    consens_request_set_timeout(request, left_ms > 0 ? (uint32_t)left_ms : 1);
    consens_request_set_fence(request, self->key, strlen(self->key), self->token);
    return call(self->client, request);
}

/* Replace this with one short step of your work. Pass the token to any other system that you write
 * to, and let that system refuse tokens below the highest that it has seen. */
static enum outcome work(struct candidate *self, int64_t until_ms)
{
    char text[32];
    (void)snprintf(text, sizeof text, "%" PRIu64, self->token);
    printf("working %s\n", text);
    consens_request_t *put = consens_request_put(
        self->output_key, strlen(self->output_key), text, strlen(text));
    return call_fenced(self, put, until_ms);
}

/* Renews and works until the leadership ends. The first step is a renewal, because the response
 * that granted the key may have been delayed for longer than the TTL. */
static enum outcome lead(struct candidate *self)
{
    int64_t safe_ms =
        self->ttl_ms * 9 / 10; // the rest allows for drift and one step of work
    int64_t renewal_ms = now_ms();
    int64_t deadline_ms = renewal_ms + safe_ms;
    enum outcome outcome = SUCCEEDED;
    while (!is_stopping && (outcome == SUCCEEDED || outcome == UNAVAILABLE)) {
        int64_t begin_ms = now_ms();
        if (begin_ms >= deadline_ms) {
            break; // nobody can tell a leader that is cut off that its key has expired
        }
        if (begin_ms < renewal_ms) {
            outcome = work(self, begin_ms + self->ttl_ms / 3);
        } else {
            consens_request_t *touch =
                consens_request_touch(self->key, strlen(self->key));
            outcome = call_fenced(self, touch, deadline_ms);
            if (outcome == SUCCEEDED) { // the TTL restarted no earlier than begin_ms
                deadline_ms = begin_ms + safe_ms;
                renewal_ms = begin_ms + self->ttl_ms / 3;
            }
        }
        poll(NULL, 0, STEP_MS);
    }
    printf("stopped %" PRIu64 "\n", self->token);
    return outcome;
}

/* Deletes the key if it is ours, so that the next leader need not wait for the TTL. It compares the
 * value, because a cancelled or failed campaign may have won without learning its token. */
static void withdraw(struct candidate *self)
{
    consens_request_t *txn = consens_request_txn();
    consens_request_t *removal = consens_request_delete(self->key, strlen(self->key));
    consens_txn_if_bytes(txn, CONSENS_KEY_VALUE, self->key, strlen(self->key),
                         CONSENS_EQUAL, self->value, strlen(self->value));
    consens_txn_then(txn, removal);
    consens_request_destroy(&removal);
    (void)call(self->client, txn); // if this fails, the key expires
}

int main(int argc, char **argv)
{
    int64_t ttl_s = argc == 6 ? strtol(argv[5], NULL, 10) : 0;
    if (ttl_s < 1 || ttl_s > TTL_MAX_S) {
        (void)fputs("usage: election ENDPOINTS KEY OUTPUT_KEY NAME TTL_SECONDS(1-60)\n",
                    stderr);
        return 2;
    }
    struct candidate self = {.client = open_client(argv[1]),
                             .key = argv[2],
                             .output_key = argv[3],
                             .name = argv[4],
                             .ttl_ms = ttl_s * 1000};
    if (self.client == NULL) {
        return 1;
    }
    (void)setvbuf(stdout, NULL, _IOLBF, 0);
    struct sigaction action = {.sa_handler = stop};
    sigaction(SIGINT, &action, NULL);
    sigaction(SIGTERM, &action, NULL);

    enum outcome outcome = SUCCEEDED;
    while (!is_stopping && outcome != FAILED) {
        if (outcome == UNAVAILABLE) {
            poll(NULL, 0, PAUSE_MS);
        }
        outcome = campaign(&self);
        if (outcome == SUCCEEDED) {
            outcome = lead(&self);
        }
        withdraw(&self);
    }
    consens_client_destroy(&self.client);
    return outcome == FAILED;
}
