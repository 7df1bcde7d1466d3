/*
 * checked_load.c - a load through libconsens that knows what every response must be.
 *
 *     checked-load ENDPOINTS
 *
 * Each thread has its own client and counter. It increments the counter and reads it back: a lost
 * or repeated write and a stale read all show as a wrong number. For each line on stdin the program
 * prints "WRITES FAULTS LONGEST_MS" for the time since the last line. It ends with its input, or
 * after two minutes.
 */
#include <consens/client.h>

#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

enum { THREAD_COUNT = 4, RUN_MAX_S = 120, REST_NS = 1000 * 1000 };

struct worker {
    pthread_t thread;
    consens_client_t *client;
    char key[32];
};

static atomic_bool is_over;
static atomic_ulong write_count;
static atomic_ulong fault_count;
static atomic_ulong longest_ms;

static unsigned long now_ms(void)
{
    struct timespec now = {0};
    (void)clock_gettime(CLOCK_MONOTONIC, &now);
    return (unsigned long)now.tv_sec * 1000 + (unsigned long)now.tv_nsec / 1000000;
}

/* Returns the number in the response, or `expected` after a failure. */
static long
check(const struct worker *worker, const consens_request_t *request, long expected)
{
    consens_future_t *future = consens_send(worker->client, request);
    const struct consens_answer *answer = consens_future_get(future);
    long number = answer->value != NULL ? strtol(answer->value, NULL, 10) : expected;
    if (answer->value == NULL || number != expected) {
        atomic_fetch_add(&fault_count, 1);
        (void)fprintf(stderr, "%s: expected %ld, got %ld, %s: %s\n", worker->key,
                      expected, number, answer->word, answer->detail);
    }
    consens_future_destroy(&future);
    return number;
}

static void *work(void *context)
{
    const struct worker *worker = context;
    consens_request_t *incr = consens_request_incr(worker->key, strlen(worker->key), 1);
    consens_request_t *get = consens_request_get(worker->key, strlen(worker->key));
    for (long count = 0; !atomic_load(&is_over);) {
        unsigned long began_ms = now_ms();
        count = check(worker, incr, count + 1);
        unsigned long took_ms = now_ms() - began_ms;
        unsigned long longest = atomic_load(&longest_ms);
        while (took_ms > longest &&
               !atomic_compare_exchange_weak(&longest_ms, &longest, took_ms)) {
        }
        atomic_fetch_add(&write_count, 1);
        count = check(worker, get, count);
        (void)nanosleep(&(struct timespec){.tv_nsec = REST_NS}, NULL);
    }
    consens_request_destroy(&incr);
    consens_request_destroy(&get);
    return NULL;
}

int main(int argc, char **argv)
{
    static struct worker workers[THREAD_COUNT];
    char text[256] = "usage: checked-load ENDPOINTS";
    (void)alarm(RUN_MAX_S);
    for (int i = 0; i < THREAD_COUNT; i++) {
        struct worker *worker = &workers[i];
        (void)snprintf(worker->key, sizeof worker->key, "checked/%d", i);
        worker->client =
            argc == 2 ? consens_client_new(argv[1], text, sizeof text) : NULL;
        if (worker->client == NULL ||
            pthread_create(&worker->thread, NULL, work, worker) != 0) {
            (void)fprintf(stderr, "%s\n", text);
            return 2;
        }
    }
    while (fgets(text, sizeof text, stdin) != NULL) {
        (void)printf("%lu %lu %lu\n", atomic_exchange(&write_count, 0),
                     atomic_exchange(&fault_count, 0), atomic_exchange(&longest_ms, 0));
        (void)fflush(stdout);
    }
    atomic_store(&is_over, true);
    for (int i = 0; i < THREAD_COUNT; i++) {
        (void)pthread_join(workers[i].thread, NULL);
        consens_client_destroy(&workers[i].client);
    }
    return atomic_load(&fault_count) == 0 ? 0 : 1;
}
