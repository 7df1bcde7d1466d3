/*
 * server.c - starts the engine and HTTP, and waits until the node stops.
 *
 * The main thread waits for signals, which all other threads block. When the engine stops, for
 * example after a disk failure or a halt, its thread sends SIGUSR1 to the main thread.
 */
#include "node/server.h"

#include "base/check.h"
#include "base/clock.h"
#include "base/entropy.h"
#include "base/limits/memory.h"
#include "base/limits/socket_memory.h"
#include "base/log.h"
#include "base/sleep.h"
#include "base/spare.h"
#include "config/transport.h"
#include "front/rest/rest.h"
#include "net/crypto/keyring.h"
#include "net/handshake/peer_tcp.h"
#include "net/handshake/preauth_limit.h"
#include "net/overrides/pid_cache.h"
#include "net/overrides/self_test.h"
#include "node/notify.h"
#include "node/resources.h"
#include "node/run/engine.h"
#include "node/run/etcd_port.h"
#include "node/run/trim.h"
#include "node/start/auto_tls.h"
#include "node/start/readiness.h"
#include "node/start/start_log.h"
#include "node/start/start_warnings.h"
#include "node/start/starting.h"
#include "protocol/wire/endpoints.h"

#include <errno.h>
#include <pthread.h>
#include <semaphore.h>
#include <signal.h>
#include <stdatomic.h>
#include <unistd.h>
#include <zmq.h>

enum { EXIT_CONFIGURATION = 2, EXIT_BY_SIGNAL = 128 };

static bool was_removed;

struct run {
    void *zmq_context;
    const struct settings *settings;
    const char *version;
    struct engine *engine;
    struct http *http;
    struct etcd_port etcd_port;
    struct progress progress; // of engine_load()
    struct trim trim;
    sigset_t signals;
    pthread_t main_thread;
    pthread_t engine_thread;
    sem_t http_started;    // the engine thread waits for it before announcing readiness
    atomic_bool has_ended; // the engine thread has ended and set exit_code
    int exit_code;
};

static int fail(const struct error *error, int code)
{
    log_message("%s", error->text);
    return code;
}

// Used on a second signal, and before the node serves. A starting node has no leadership to
// transfer, and recovers as after a crash.
[[noreturn]] static void exit_now(int code)
{
    log_line(LOG_LEVEL_INFO, "event=stopped exit=%d", code);
    log_flush();
    _exit(code);
}

// Called after the engine has stopped, so that a signal can kill the process if cleanup hangs.
static void unblock_stop_signals(void)
{
    sigset_t signals;
    (void)sigemptyset(&signals);
    (void)sigaddset(&signals, SIGTERM);
    (void)sigaddset(&signals, SIGINT);
    (void)pthread_sigmask(SIG_UNBLOCK, &signals, nullptr);
}

static void add_unless_ignored(sigset_t *signals, int number)
{
    struct sigaction action = {};
    CHECK(sigaction(number, nullptr, &action) == 0);
    if (action.sa_handler != SIG_IGN) {
        (void)sigaddset(signals, number);
    }
}

// Blocks the signals for sigwait(); threads started later inherit the mask. A signal that nohup or
// a shell has set to be ignored stays ignored. SIGHUP stops the node only if stdin is a terminal,
// which has then been closed. Otherwise it means a logout or a request to reload the settings, and
// the node ignores it.
static void block_signals(sigset_t *out_signals)
{
    struct sigaction ignore = {.sa_handler = SIG_IGN};
    (void)sigemptyset(&ignore.sa_mask);
    CHECK(sigaction(SIGPIPE, &ignore, nullptr) == 0);
    if (isatty(STDIN_FILENO) != 1) {
        CHECK(sigaction(SIGHUP, &ignore, nullptr) == 0);
    }
    (void)sigemptyset(out_signals);
    (void)sigaddset(out_signals, SIGTERM);
    (void)sigaddset(out_signals, SIGUSR1);
    add_unless_ignored(out_signals, SIGINT);
    add_unless_ignored(out_signals, SIGHUP);
    CHECK(pthread_sigmask(SIG_BLOCK, out_signals, nullptr) == 0);
}

static void *run_engine(void *context)
{
    thread_set_name("engine");
    struct run *run = context;
    struct error error = {};
    if (engine_load(run->engine, run->zmq_context, run->version, &run->exit_code,
                    &error)) {
        CHECK(sem_wait(&run->http_started) == 0);
        start_log_ready(run->settings, run->version, engine_count_members(run->engine));
        readiness_begin(run->engine);
        run->exit_code = engine_run(run->engine);
    } else {
        (void)fail(&error, run->exit_code);
    }
    atomic_store(&run->has_ended, true);
    (void)pthread_kill(run->main_thread, SIGUSR1);
    return nullptr;
}

static bool start_engine(struct run *run, int *out_exit_code, struct error *out_error)
{
    CHECK(sem_init(&run->http_started, 0, 0) == 0);
    int error = pthread_create(&run->engine_thread, nullptr, run_engine, run);
    if (error != 0) {
        *out_exit_code = ENGINE_EXIT_OS_ERROR;
        thread_error_format("the engine thread", error, out_error->text,
                            sizeof out_error->text);
    }
    return error == 0;
}

// Meanwhile it follows the files that may change at run time, and releases unused memory.
static int wait_for_signal(struct run *run)
{
    const struct timespec pause = {.tv_nsec = KEYRING_POLL_MS * 1000L * 1000L};
    struct keyring *keyring = run->settings->keyring;
    int number = 0;
    bool is_heard = true;
    while ((number = sigtimedwait(&run->signals, nullptr, &pause)) < 0) {
        struct trim_usage usage = trim_measure();
        if (keyring != nullptr) {
            keyring_poll(keyring);
        }
        if (transport_has_tls(run->settings) || keyring != nullptr) {
            http_refresh(run->http, run->progress.expiries);
            usage.stranger_count =
                http_count_strangers(run->http) + preauth_limit_count_strangers();
        }
        if (atomic_load(&run->progress.is_over)) {
            start_warnings_refresh(run->engine);
        } else { // a long replay is no sleep
            (void)sleep_measure_ms(&run->progress.awake_ms, clock_boot_ms());
            is_heard = is_heard && notify_send(NOTIFY_BUSY);
        }
        resources_follow_limit(run->settings, clock_now_ms());
        resources_tune_allocator();
        (void)trim_maybe(&run->trim, &usage, clock_now_ms());
    }
    return number;
}

// HTTP keeps running while the engine drains: pending requests complete, new ones are refused.
static int wait_for_engine(struct run *run)
{
    bool is_stopping = false;
    while (!atomic_load(&run->has_ended)) {
        int number = wait_for_signal(run);
        if (number == SIGUSR1) {
            continue; // has_ended shows whether the engine thread sent it
        }
        if (is_stopping) {
            log_line(LOG_LEVEL_WARN, "event=stopping_at_once signal=%d", number);
            exit_now(EXIT_BY_SIGNAL + number);
        }
        log_line(LOG_LEVEL_INFO, "event=stopping signal=%d", number);
        (void)notify_send(NOTIFY_STOPPING);
        if (!atomic_load(&run->progress.is_over)) {
            exit_now(ENGINE_EXIT_OK);
        }
        is_stopping = true;
        etcd_port_drain(&run->etcd_port);
        engine_ask_stop(run->engine);
    }
    CHECK(pthread_join(run->engine_thread, nullptr) == 0);
    if (!atomic_load(&run->progress.is_over)) {
        exit_now(run->exit_code);
    }
    return is_stopping && run->exit_code == ENGINE_EXIT_AGAIN ? ENGINE_EXIT_OK
                                                              : run->exit_code;
}

// Ends the process on failure.
static void start_http(struct run *run, struct rest *rest)
{
    struct error error = {};
    int code = 0;
    struct http_fronts fronts = {.handler = &rest_handler, .context = rest};
    if (!etcd_port_start(&run->etcd_port, run->zmq_context, run->settings, &run->progress,
                         &fronts)) {
        thread_error_format("the gRPC thread", EAGAIN, error.text, sizeof error.text);
        exit_now(fail(&error, HTTP_EXIT_OS_ERROR));
    }
    run->http = http_start(run->settings, &fronts, &code, &error);
    if (run->http == nullptr) {
        exit_now(fail(&error, code));
    }
    http_refresh(run->http, run->progress.expiries);
}

static int serve_once(void *context, struct starting *starting, const char *version)
{
    const struct settings *settings = starting->found.peer_facts.settings;
    struct error error = {};
    int code = 0;
    struct run run = {.zmq_context = context,
                      .progress.process_tag = endpoints_tag_of(entropy_draw_u64()),
                      .settings = settings,
                      .version = version,
                      .main_thread = pthread_self()};
    block_signals(&run.signals);
    start_log_start(settings, version);
    // Lock the directory first: "directory in use" explains more than "port in use".
    run.engine = engine_open(starting, &run.progress, &code, &error);
    if (run.engine == nullptr) {
        return fail(&error, code);
    }
    code = ENGINE_EXIT_DIRECTORY;
    // Check the port before opening the log, because that writes to it.
    if (!auto_tls_prepare(settings, &error) || !http_try_port(settings, &code, &error) ||
        !start_engine(&run, &code, &error)) {
        (void)engine_close(&run.engine);
        return fail(&error, code);
    }
    // Start HTTP during log replay, which can take minutes, so that probes get a response.
    struct rest *rest = rest_new(context, settings, version, &run.progress);
    start_http(&run, rest);
    CHECK(sem_post(&run.http_started) == 0);
    code = wait_for_engine(&run);
    unblock_stop_signals();
    etcd_port_stop(&run.etcd_port);
    http_stop(&run.http);
    etcd_port_fini(&run.etcd_port);
    rest_destroy(&rest);
    int closed = engine_close(&run.engine);
    // A node whose disk has failed does not restart.
    code = code == 0 || (code == ENGINE_EXIT_AGAIN && closed != 0) ? closed : code;
    log_line(LOG_LEVEL_INFO, "event=stopped exit=%d",
             code != ENGINE_EXIT_REMOVED ? code : 0);
    return code;
}

/*
 * libzmq closes sockets later, on its own threads, and only the end of their context waits for
 * that. So each run has its own context, or the next one could find its ports in use.
 */
static int serve_in_context(struct starting *starting,
                            const struct settings *settings,
                            const char *version)
{
    struct error error = {};
    void *context =
        resources_open_context(resources_count_needs(settings).io_threads, &error);
    if (context == nullptr) {
        return fail(&error, ENGINE_EXIT_OS_ERROR);
    }
    int code = self_test_libzmq(context, &error)
                   ? (int)starting_look(starting, settings, &error)
                   : ENGINE_EXIT_OS_ERROR;
    code = code == ENGINE_EXIT_OK ? serve_once(context, starting, version)
                                  : fail(&error, code);
    (void)zmq_ctx_term(context);
    return code;
}

static int serve(const struct settings *settings, const char *version)
{
    struct error error = {};
    struct resource_needs needs = resources_count_needs(settings);
    if (!resources_raise_open_files(needs.open_files, &error) ||
        !resources_try_threads(needs.threads, &error)) {
        return fail(&error, ENGINE_EXIT_OS_ERROR);
    }
    int writer_error = log_start_writer();
    if (writer_error != 0) {
        thread_error_format("the logging thread", writer_error, error.text,
                            sizeof error.text);
        return fail(&error, ENGINE_EXIT_OS_ERROR);
    }
    memory_set_budget(settings->budget_bytes);
    resources_limit_heaps(settings);
    resources_tune_allocator();
    int sockets_error = socket_memory_start();
    if (sockets_error != 0) {
        thread_error_format("the thread for socket buffers", sockets_error, error.text,
                            sizeof error.text);
        exit_now(fail(&error, ENGINE_EXIT_OS_ERROR));
    }
    peer_tcp_tune_dialers();
    // The node restarts in place, for example as a learner on a stale directory (M1).
    struct starting starting = {};
    int code = ENGINE_EXIT_AGAIN;
    while (code == ENGINE_EXIT_AGAIN) {
        code = serve_in_context(&starting, settings, version);
    }
    files_close_directory(&starting.old_files);
    log_flush();
    return code;
}

static bool check_without_secret(const struct settings *settings, struct error *out_error)
{
    const struct settings_node *own = &settings->nodes[settings->node_index];
    return own->client[0] == '\0' || !transport_is_https(settings) ||
           error_set(out_error,
                     "the client port %s (CONSENS_CLIENT) would be plain text, while "
                     "a client URL has TLS. Close it, or protect it: "
                     "make a secret with \"consens init --secret FILE\", and set "
                     "CONSENS_SECRET=FILE on all members",
                     own->client);
}

static bool open_keyring(struct settings *settings, struct error *out_error)
{
    const char *secret = transport_secret(settings);
    if (secret[0] == '\0') {
        return check_without_secret(settings, out_error);
    }
    settings->keyring = keyring_open(secret, out_error);
    return settings->keyring != nullptr;
}

int server_run(const struct settings *settings, const char *version)
{
    struct settings current = *settings;
    struct error error = {};
    pid_cache_start();
    log_set_level(settings->log_level);
    if (!open_keyring(&current, &error)) {
        return fail(&error, EXIT_CONFIGURATION);
    }
    settings_warn_of_fixed_history(settings);
    resources_fit_requests(&current);
    int code = serve(&current, version);
    keyring_close(&current.keyring);
    was_removed = code == ENGINE_EXIT_REMOVED;
    if (was_removed) {
        (void)notify_send(
            NOTIFY_READY); // systemd restarts a service that ends without it
    }
    return was_removed ? ENGINE_EXIT_OK : code;
}

bool server_was_removed(void)
{
    return was_removed;
}

int server_check_files(const struct settings *settings)
{
    struct settings current = *settings;
    struct error error = {};
    int code = EXIT_CONFIGURATION;
    log_set_level(LOG_LEVEL_WARN);
    bool is_usable =
        open_keyring(&current, &error) && http_try_certificates(&current, &code, &error);
    keyring_close(&current.keyring);
    return is_usable ? 0 : fail(&error, code);
}
