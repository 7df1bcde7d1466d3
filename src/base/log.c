/*
 * Double buffering: callers fill one buffer under the lock, while the writer thread writes the
 * other without the lock and may block on stderr.
 *
 * Without a thread, stderr would have to be O_NONBLOCK, which would affect every other process that
 * shares it.
 */
#include "base/log.h"

#include "base/check.h"
#include "base/clock.h"
#include "base/escape.h"
#include "base/line_queue.h"
#include "base/masking.h"
#include "base/spare.h"

#include <ctype.h>
#include <errno.h>
#include <openssl/crypto.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

enum {
    NAME_BYTES = 32,
    HEAD_BYTES = 40 + NAME_BYTES,
    NOTE_BYTES = 256, // reserved in the queue for the count of dropped lines
    WRITER_STACK_BYTES = 128 * 1024, // the minimum on arm64
    RETRY_MS = 100,                  // after a failed write of audit lines
};

struct lines {
    size_t bytes;
    char text[LOG_QUEUE_BYTES];
};

static atomic_int level_now = LOG_LEVEL_INFO;
static _Atomic uint64_t write_began_ms; // 0: the writer is not in a write
static size_t (*_Atomic rewriter)(char text[LOG_LINE_BYTES]);
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER; // protects everything below
static char name_now[NAME_BYTES];
static const char *glossary_key;
static const struct log_term *glossary;
static char line[LOG_LINE_BYTES]; // being formatted
static size_t line_bytes;
static enum log_level line_level;
static bool is_journal;
static struct lines buffers[2];
static struct lines *filled = &buffers[0]; // the other one belongs to the writer
static uint64_t dropped_count;             // since the writer last took lines
static struct line_queue audit_queues[LOG_AUDIT_SHARES];
static uint64_t lost_count; // of audit lines
static bool has_writer;
static bool is_writing;
static pthread_cond_t has_lines = PTHREAD_COND_INITIALIZER;
static pthread_cond_t is_written; // uses the monotonic clock: log_start_writer()

static const char *const LEVEL_WORDS[] = {"error", "warn", "info", "debug"};

void log_set_level(enum log_level level)
{
    atomic_store(&level_now, (int)level);
}

void log_set_glossary(const char *key, const struct log_term *terms)
{
    (void)pthread_mutex_lock(&lock);
    glossary_key = key;
    glossary = terms;
    (void)pthread_mutex_unlock(&lock);
}

void log_set_rewriter(size_t (*rewrite)(char text[LOG_LINE_BYTES]))
{
    rewriter = rewrite;
}

void log_set_name(const char *name)
{
    (void)pthread_mutex_lock(&lock);
    (void)snprintf(name_now, sizeof name_now, "%s", name);
    (void)pthread_mutex_unlock(&lock);
}

/* ---- stderr ------------------------------------------------------------------------ */

/*
 * Only systemd's journal understands priority prefixes. JOURNAL_STREAM is inherited even where
 * stderr is redirected, so its device and inode must be those of stderr.
 */
void log_detect_journal(void)
{
    const char *stream = getenv("JOURNAL_STREAM"); // NOLINT(concurrency-mt-unsafe)
    struct stat status = {};
    char own[48];
    (void)fstat(STDERR_FILENO, &status);
    (void)snprintf(own, sizeof own, "%ju:%ju", (uintmax_t)status.st_dev,
                   (uintmax_t)status.st_ino);
    is_journal = stream != nullptr && strcmp(stream, own) == 0;
}

/* Returns the number of bytes at the end that stderr has refused, because it is closed or full. */
static size_t write_all(const char *text, size_t bytes)
{
    while (bytes > 0) {
        ssize_t written = write(STDERR_FILENO, text, bytes);
        if (written >= 0) {
            text += written;
            bytes -= (size_t)written;
        } else if (errno == EAGAIN) { // another process made this stderr O_NONBLOCK
            struct pollfd waited = {.fd = STDERR_FILENO, .events = POLLOUT};
            (void)poll(&waited, 1, -1);
        } else if (errno != EINTR) {
            break;
        }
    }
    return bytes;
}

/* Each write has whole lines, and a size that a pipe keeps intact if other processes write too. */
static void write_lines(const struct lines *lines)
{
    for (size_t at = 0, bytes = 0; at < lines->bytes; at += bytes) {
        bytes = lines->bytes - at < LOG_LINE_BYTES ? lines->bytes - at : LOG_LINE_BYTES;
        while (lines->text[at + bytes - 1] != '\n') {
            bytes--;
        }
        atomic_store(&write_began_ms, clock_now_ms());
        (void)write_all(lines->text + at, bytes);
    }
    atomic_store(&write_began_ms, 0);
}

/* Never gives up, so that the next start repeats the lines if stderr does not recover. */
static void write_chunk(const struct line_chunk *chunk)
{
    size_t left_bytes = chunk->bytes;
    atomic_store(&write_began_ms, clock_now_ms());
    while ((left_bytes = write_all(chunk->text + chunk->bytes - left_bytes, left_bytes)) >
           0) {
        (void)poll(nullptr, 0, RETRY_MS);
    }
    atomic_store(&write_began_ms, 0);
}

static bool is_stalled(void)
{
    uint64_t began_ms = atomic_load(&write_began_ms);
    return began_ms != 0 && clock_now_ms() - began_ms >= LOG_STALL_MS;
}

/* ---- the head of a line: async-signal-safe ----------------------------------------- */

static char *put_digits(char *out, long number, int count, char separator)
{
    for (int i = count - 1; i >= 0; i--, number /= 10) {
        out[i] = (char)('0' + number % 10);
    }
    out[count] = separator;
    return out + count + 1;
}

/* Writes the time, the level and the node's name, and returns their end. */
static char *put_head(char *out, enum log_level level)
{
    struct timespec now = {};
    (void)clock_gettime(CLOCK_REALTIME, &now);
    struct tm time = {.tm_year = 70, .tm_mday = 1};
    (void)OPENSSL_gmtime_adj(&time, 0,
                             now.tv_sec); // only computes; gmtime_r() takes a lock
    out = put_digits(out, time.tm_year + 1900, 4, '-');
    out = put_digits(out, time.tm_mon + 1, 2, '-');
    out = put_digits(out, time.tm_mday, 2, 'T');
    out = put_digits(out, time.tm_hour, 2, ':');
    out = put_digits(out, time.tm_min, 2, ':');
    out = put_digits(out, time.tm_sec, 2, '.');
    out = put_digits(out, now.tv_nsec / 1000000, 3, 'Z');
    out = stpcpy(stpcpy(stpcpy(out, " "), LEVEL_WORDS[level]), " ");
    return stpcpy(stpcpy(out, name_now), name_now[0] == '\0' ? "" : " ");
}

/* ---- the line being formatted, and the queue: call with the lock held -------------- */

/* Reserves one byte for the newline. */
__attribute__((format(printf, 1, 0))) static void append_list(const char *format,
                                                              va_list arguments)
{
    size_t free_bytes = sizeof line - line_bytes;
    int wanted = vsnprintf(line + line_bytes, free_bytes, format, arguments);
    size_t added = wanted < 0 ? 0 : (size_t)wanted;
    line_bytes += added < free_bytes ? added : free_bytes - 1;
}

__attribute__((format(printf, 1, 2))) static void append(const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    append_list(format, arguments);
    va_end(arguments);
}

bool log_has_term(const char *text, size_t bytes, const char *term)
{
    for (const char *at = strstr(text, term); at != nullptr && at < text + bytes;
         at = strstr(at + 1, term)) {
        char next = at[strlen(term)];
        if (next != '-' && !isalnum((unsigned char)next)) {
            return true;
        }
    }
    return false;
}

static void append_glossary(const char *separator)
{
    size_t bytes = line_bytes;
    for (const struct log_term *at = glossary; at != nullptr && at->term != nullptr;
         at++) {
        if (!log_has_term(line, bytes, at->term)) {
            continue;
        }
        if (line_bytes == bytes) {
            append("%s%s=\"", separator, glossary_key);
        } else {
            append("; ");
        }
        append("for %s, use %s", at->term, at->meaning);
    }
    append("%s", line_bytes > bytes ? "\"" : "");
}

static void append_head(enum log_level level)
{
    char head[HEAD_BYTES];
    (void)put_head(head, level);
    line_level = level;
    append("%s", head);
}

/*
 * Prefixes each line of the message with its syslog priority, for the journal (sd-daemon(3)).
 * Quoted text could otherwise begin a line with a priority of its own.
 */
static void insert_priorities(void)
{
    static const int PRIORITIES[] = {3, 4, 6, 7};
    char text[LOG_LINE_BYTES];
    size_t text_bytes = line_bytes;
    memcpy(text, line, text_bytes + 1);
    line_bytes = 0;
    for (size_t at = 0, bytes = 0; at < text_bytes; at += bytes) {
        bytes = strcspn(text + at, "\n") + 1;
        append("<%d>%.*s", PRIORITIES[line_level], (int)bytes, text + at);
    }
}

static void end_line(void)
{
    if (is_journal) {
        insert_priorities();
    }
    line[line_bytes++] = '\n';
}

/* Drops the line if the queue would exceed `bytes_max`. It works without free memory. */
static void queue_line(size_t bytes_max)
{
    masking_hide_tokens(line, line_bytes);
    masking_hide_secrets(line, line_bytes);
    end_line();
    if (!has_writer) {
        (void)write_all(line, line_bytes);
    } else if (filled->bytes + line_bytes > bytes_max) {
        dropped_count++;
    } else {
        memcpy(filled->text + filled->bytes, line, line_bytes);
        filled->bytes += line_bytes;
        (void)pthread_cond_signal(&has_lines);
    }
    line_bytes = 0;
}

/* It does not mask hexadecimal digits, because the key of a write may be a hash. */
static void queue_audit_line(const struct audit_line *audited)
{
    struct line_queue *queue = &audit_queues[audited->share];
    bool has_room =
        queue->bytes < LOG_AUDIT_BYTES || (audited->is_admitted && !is_stalled());
    masking_hide_tokens(line, line_bytes);
    end_line();
    if (!has_writer) {
        (void)write_all(line, line_bytes);
    } else if (has_room && line_queue_push(queue, audited->slot, line, line_bytes)) {
        (void)pthread_cond_signal(&has_lines);
    } else {
        dropped_count++;
        lost_count++;
    }
    line_bytes = 0;
}

static bool has_unwritten(void)
{
    return filled->bytes > 0 || dropped_count > 0 ||
           audit_queues[LOG_SHARE_ADMINISTRATION].first != nullptr ||
           audit_queues[LOG_SHARE_WRITES].first != nullptr;
}

/* ---- the writer -------------------------------------------------------------------- */

static struct lines *take_lines(void)
{
    struct lines *taken = filled;
    if (dropped_count > 0) {
        append_head(LOG_LEVEL_WARN);
        append("event=log_lines_dropped count=%llu meaning=\"stderr did not keep up\"",
               (unsigned long long)dropped_count);
        queue_line(LOG_QUEUE_BYTES);
        dropped_count = 0;
    }
    filled = taken == &buffers[0] ? &buffers[1] : &buffers[0];
    return taken;
}

/* Releases the lock meanwhile. The chunk counts as unwritten until stderr has all of it. */
static void write_next_chunk(struct line_queue *queue)
{
    const struct line_chunk *chunk = line_queue_seal(queue);
    if (chunk != nullptr) {
        (void)pthread_mutex_unlock(&lock);
        write_chunk(chunk);
        (void)pthread_mutex_lock(&lock);
        line_queue_pop(queue);
    }
}

static void *run_writer(void *context)
{
    thread_set_name("log");
    (void)context;
    (void)pthread_mutex_lock(&lock);
    while (true) {
        while (!has_unwritten()) {
            (void)pthread_cond_wait(&has_lines, &lock);
        }
        struct lines *taken = take_lines();
        is_writing = true;
        (void)pthread_mutex_unlock(&lock);
        write_lines(taken);
        taken->bytes = 0;
        (void)pthread_mutex_lock(&lock);
        write_next_chunk(&audit_queues[LOG_SHARE_ADMINISTRATION]);
        write_next_chunk(&audit_queues[LOG_SHARE_WRITES]);
        is_writing = false;
        (void)pthread_cond_broadcast(&is_written);
    }
    return nullptr;
}

/* The thread starts with all signals blocked: the server waits for them elsewhere. */
static int start_thread(void)
{
    pthread_t thread;
    pthread_attr_t attributes;
    sigset_t all;
    sigset_t before;
    CHECK(pthread_attr_init(&attributes) == 0);
    // If the system's minimum is higher, the default size is used.
    (void)pthread_attr_setstacksize(&attributes, WRITER_STACK_BYTES);
    CHECK(pthread_attr_setdetachstate(&attributes, PTHREAD_CREATE_DETACHED) == 0);
    (void)sigfillset(&all);
    CHECK(pthread_sigmask(SIG_SETMASK, &all, &before) == 0);
    int error = pthread_create(&thread, &attributes, run_writer, nullptr);
    CHECK(pthread_sigmask(SIG_SETMASK, &before, nullptr) == 0);
    (void)pthread_attr_destroy(&attributes);
    return error;
}

/* ---- exported ---------------------------------------------------------------------- */

/* For a failed CHECK: the process aborts right after this line. */
static void print_last_line(const char *text)
{
    log_message("%s", text);
    log_flush();
}

int log_start_writer(void)
{
    pthread_condattr_t attributes;
    CHECK(!has_writer);
    CHECK(pthread_condattr_init(&attributes) == 0);
    CHECK(pthread_condattr_setclock(&attributes, CLOCK_MONOTONIC) == 0);
    CHECK(pthread_cond_init(&is_written, &attributes) == 0);
    (void)pthread_condattr_destroy(&attributes);
    int error = start_thread();
    if (error == 0) {
        check_set_output(print_last_line);
    }
    (void)pthread_mutex_lock(&lock);
    has_writer = error == 0;
    (void)pthread_mutex_unlock(&lock);
    return error;
}

void log_flush(void)
{
    uint64_t until_ms = clock_now_ms() + LOG_FLUSH_MS;
    const struct timespec until = {.tv_sec = (time_t)(until_ms / 1000),
                                   .tv_nsec = (long)(until_ms % 1000) * 1000000};
    int error = 0;
    (void)pthread_mutex_lock(&lock);
    while (has_writer && error == 0 && (has_unwritten() || is_writing)) {
        error = pthread_cond_timedwait(&is_written, &lock, &until);
    }
    (void)pthread_mutex_unlock(&lock);
}

void log_line(enum log_level level, const char *format, ...)
{
    if ((int)level > atomic_load(&level_now)) {
        return;
    }
    bool is_urgent = level == LOG_LEVEL_ERROR;
    va_list arguments;
    va_start(arguments, format);
    (void)pthread_mutex_lock(&lock);
    append_head(level);
    append_list(format, arguments);
    if (level <= LOG_LEVEL_WARN) {
        append_glossary(" ");
    }
    queue_line(LOG_QUEUE_BYTES - (is_urgent ? NOTE_BYTES : LOG_QUEUE_RESERVED_BYTES));
    (void)pthread_mutex_unlock(&lock);
    va_end(arguments);
}

void log_error_in_handler(const char *text)
{
    char own[LOG_LINE_BYTES];
    char *end = put_head(stpcpy(own, is_journal ? "<3>" : ""), LOG_LEVEL_ERROR);
    size_t bytes = strnlen(text, sizeof own - 1 - (size_t)(end - own));
    memcpy(end, text, bytes);
    end[bytes] = '\n';
    (void)write_all(own, (size_t)(end - own) + bytes + 1);
}

void log_audit(const struct audit_line *audited)
{
    if (audited->share == LOG_SHARE_EVENTS) {
        log_line(LOG_LEVEL_INFO, "%s", audited->text);
        return;
    }
    (void)pthread_mutex_lock(&lock);
    append_head(LOG_LEVEL_INFO);
    append("%s", audited->text);
    queue_audit_line(audited);
    (void)pthread_mutex_unlock(&lock);
}

struct audit_backlog log_audit_backlog(void)
{
    struct audit_backlog backlog = {.is_stalled = is_stalled()};
    (void)pthread_mutex_lock(&lock);
    backlog.lost_count = lost_count;
    for (int share = 0; share < LOG_AUDIT_SHARES; share++) {
        const struct line_queue *queue = &audit_queues[share];
        backlog.shares[share].bytes = queue->bytes;
        backlog.shares[share].queued_count = queue->pushed_count;
        backlog.shares[share].written_count = queue->popped_count;
        if (queue->first != nullptr &&
            (backlog.first_slot == 0 || queue->first->slot < backlog.first_slot)) {
            backlog.first_slot = queue->first->slot;
        }
    }
    (void)pthread_mutex_unlock(&lock);
    return backlog;
}

uint64_t log_count_unwritten(uint64_t slot)
{
    (void)pthread_mutex_lock(&lock);
    uint64_t count =
        line_queue_count_until(&audit_queues[LOG_SHARE_ADMINISTRATION], slot) +
        line_queue_count_until(&audit_queues[LOG_SHARE_WRITES], slot);
    (void)pthread_mutex_unlock(&lock);
    return count;
}

void log_count_lost(uint64_t count)
{
    (void)pthread_mutex_lock(&lock);
    lost_count += count;
    dropped_count += count;
    (void)pthread_cond_signal(&has_lines);
    (void)pthread_mutex_unlock(&lock);
}

/* Logs prose instead of an event. It may quote untrusted text, so control characters are masked. */
void log_text(enum log_level level, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    (void)pthread_mutex_lock(&lock);
    line_level = level;
    append_list(format, arguments);
    line_bytes = rewriter != nullptr ? rewriter(line) : line_bytes;
    append_glossary("\n");
    for (size_t at = 0, bytes = 0; at < line_bytes; at += bytes + 1) {
        bytes = strcspn(line + at, "\n\t");
        escape_mask(line + at, bytes);
    }
    queue_line(LOG_QUEUE_BYTES - NOTE_BYTES);
    (void)pthread_mutex_unlock(&lock);
    va_end(arguments);
}
