/*
 * library: the rate of single puts or gets through one libconsens client.
 *
 * One thread keeps --calls requests in flight for --ms: it waits for the oldest and sends
 * another. The keys are written once before. Prints the rate and the median latency; exits 1 if a
 * request fails. A secure cluster needs CONSENS_TOKEN. It uses only <consens/client.h>, so it also
 * links to the last release's libconsens.
 */
#include "program.h"
#include "stats.h"

#include <consens/client.h>
#include <sys/time.h>

enum {
    KEY_COUNT = 1000,
    VALUE_BYTES = 100,
    PRELOAD_CALLS = 32, // in flight, at least
    SAMPLE_EVERY = 7,   // calls per latency sample
    SAMPLES_MAX = 1 << 20,
};

struct run {
    consens_client_t *client;
    size_t call_count;
    bool is_at_most_once;
    consens_future_t *futures[CONSENS_IN_FLIGHT_MAX]; // a ring
    uint64_t sent_ns[CONSENS_IN_FLIGHT_MAX];
    consens_request_t *requests[KEY_COUNT];
    uint64_t elapsed_ns[SAMPLES_MAX];
    size_t sample_count;
};

static void make_requests(struct run *run, bool is_put)
{
    static const char value[VALUE_BYTES] = "value";
    for (int i = 0; i < KEY_COUNT; i++) {
        char key[32];
        const size_t bytes = (size_t)snprintf(key, sizeof key, "bench-%08d", i);
        consens_request_destroy(&run->requests[i]);
        run->requests[i] = is_put ? consens_request_put(key, bytes, value, sizeof value)
                                  : consens_request_get(key, bytes);
        if (is_put && run->is_at_most_once) {
            consens_request_set_delivery(run->requests[i], CONSENS_AT_MOST_ONCE);
        }
    }
}

static void finish_call(struct run *run, uint64_t number)
{
    const size_t index = number % run->call_count;
    const struct consens_answer *answer = consens_future_get(run->futures[index]);
    if (answer->applied != CONSENS_APPLIED_YES) {
        program_fail("a request failed", answer->detail);
    }
    consens_future_destroy(&run->futures[index]);
    if (number % SAMPLE_EVERY == 0 && run->sample_count < SAMPLES_MAX) {
        run->elapsed_ns[run->sample_count++] = stats_now_ns() - run->sent_ns[index];
    }
}

/* Sends until the limit is reached or the program must stop. Returns the number of calls. */
static uint64_t call(struct run *run, uint64_t calls_max)
{
    uint64_t sent = 0;
    uint64_t finished = 0;
    run->sample_count = 0;
    for (; sent < calls_max && (sent == 0 || !program_must_stop()); sent++) {
        const size_t index = sent % run->call_count;
        if (sent >= run->call_count) {
            finish_call(run, finished++);
        }
        run->sent_ns[index] = sent % SAMPLE_EVERY == 0 ? stats_now_ns() : 0;
        run->futures[index] = consens_send(run->client, run->requests[sent % KEY_COUNT]);
    }
    while (finished < sent) {
        finish_call(run, finished++);
    }
    return sent;
}

int main(int argc, char **argv)
{
    static struct run run;
    const char *endpoints = CONSENS_DEFAULT_ENDPOINT;
    const char *mix = "put";
    int calls = CONSENS_IN_FLIGHT_MAX;
    int ms = 5000;
    int at_most_once = 0;
    int sessions = 0;
    const struct program_flag flags[] = {
        {"endpoints", "client ports", nullptr, &endpoints},
        {"mix", "put or get", nullptr, &mix},
        {"calls", "in flight, 1 to 1024", &calls, nullptr},
        {"ms", "how long", &ms, nullptr},
        {"at-most-once", "1: puts without a session", &at_most_once, nullptr},
        {"sessions", "at most; 0: the default", &sessions, nullptr},
        {nullptr, nullptr, nullptr, nullptr},
    };
    program_read_flags(argc, argv, flags);
    const bool is_put = strcmp(mix, "put") == 0;
    if (calls < 1 || calls > CONSENS_IN_FLIGHT_MAX || ms < 1 ||
        (!is_put && strcmp(mix, "get") != 0)) {
        program_usage(argv[0], flags);
    }
    char error[256];
    const char *token = getenv("CONSENS_TOKEN"); // NOLINT(concurrency-mt-unsafe)
    run.client = token == nullptr ? consens_client_new(endpoints, error, sizeof error)
                                  : consens_client_new_secure(endpoints, token, nullptr,
                                                              error, sizeof error);
    if (run.client == nullptr) {
        program_fail("cannot create a client", error);
    }
    if (sessions > 0) {
        consens_client_set_sessions(run.client, (uint32_t)sessions);
    }
    run.call_count = (size_t)(calls < PRELOAD_CALLS ? PRELOAD_CALLS : calls);
    run.is_at_most_once = at_most_once != 0;
    make_requests(&run, true);
    (void)call(&run, KEY_COUNT);
    run.call_count = (size_t)calls;
    make_requests(&run, is_put);

    const uint64_t started_ns = stats_now_ns();
    const struct itimerval timer = {
        .it_value = {.tv_sec = ms / 1000, .tv_usec = ms % 1000 * 1000L}};
    program_stop_after(0); // only installs the handlers: alarm() is too coarse
    (void)setitimer(ITIMER_REAL, &timer, nullptr);
    const uint64_t count = call(&run, UINT64_MAX);
    const double elapsed_s = (double)(stats_now_ns() - started_ns) / 1e9;
    qsort(run.elapsed_ns, run.sample_count, sizeof run.elapsed_ns[0], stats_compare);
    (void)printf("calls=%" PRIu64 " rate=%.0f p50_us=%" PRIu64 "\n", KEY_COUNT + count,
                 (double)count / elapsed_s, run.elapsed_ns[run.sample_count / 2] / 1000);
    consens_client_destroy(&run.client);
    return 0;
}
