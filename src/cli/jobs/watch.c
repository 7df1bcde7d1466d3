/*
 * watch.c - `consens watch PREFIX` prints a line for each change, or runs a command for it.
 *
 * The client's callback only writes events into a pipe. The main thread reads the pipe while the
 * command runs, and takes the next event when the command has received the last. With --latest it
 * takes all events, and coalesces the changes of each key (watch_queue.h). It stops reading if too
 * much waits or stdout is slow. This back-pressure blocks the callback and reaches the node, which
 * continues from its history later, so memory is bounded everywhere.
 */
#define _GNU_SOURCE // pipe2()

#include "base/check.h"
#include "base/clock.h"
#include "base/escape.h"
#include "base/log.h"
#include "base/text.h"
#include "cli/commands.h"
#include "cli/console.h"
#include "cli/jobs/job.h"
#include "cli/jobs/watch_queue.h"
#include "cli/output.h"
#include "cli/remote/items.h"
#include "cli/remote/key_scan.h"
#include "cli/terminal/terminal.h"
#include "client/client.h"
#include "client/link.h"
#include "protocol/wire/response_json.h"

#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

enum {
    SHOWN_BYTES = 256, // on a terminal, longer values are truncated
    READ_BYTES = 64 * 1024,
    SILENCE_MS = 20 * 1000, // a node with a quorum sends an event every 15 s
    WAITING_BYTES_MAX = 16 * 1024 * 1024, // of changes queued for the command
    // In the client's socket. Each has up to 4 MiB, but too few would slow down the lines.
    COMMAND_EVENTS_MAX = 8,
    LINE_EVENTS_MAX = 64,
    // Without a command: how many names are listed at the start, and remembered (about 20 MB).
    LISTED_KEYS_MAX = 1000,
    KNOWN_KEYS_MAX = 100 * 1000,
};

struct watch {
    const struct remote *remote;
    const char *prefix;
    bool has_since;
    uint64_t since;
    bool has_gap;          // keys deleted between `since` and the list are unknown
    int ends[2];           // of the pipe
    struct cs_buffer read; // bytes read from the pipe
    size_t taken_bytes;    // of `read`
    struct cs_buffer line;
    struct watch_queue queue;
    bool is_over;            // ended by the node or by the reader of stdout
    bool has_missed;         // deletions, which ends it too
    uint64_t silent_ms;      // when to warn of silence; UINT64_MAX: already warned
    char *const *child_argv; // NULL: changes are printed
    struct child_job job;
    struct cs_buffer running; // names the change of the last command, until it is checked
};

/* ---- events, as bytes in the pipe ------------------------------------------------------- */

struct event_head {
    uint64_t bytes; // of the items that follow
    uint64_t revision;
    uint64_t kind; // enum watch_event, or CONSENS_EVENT_END
};

/* Runs on the client's thread, which blocks all signals. A write fails only after the main thread
 * has closed its end. */
static void forward_event(const struct consens_event *event, void *context)
{
    const struct watch *watch = context;
    struct cs_buffer items = {};
    items_pack(&items, event->items, event->item_count);
    const struct event_head head = {.bytes = items.bytes,
                                    .revision = event->revision,
                                    .kind = (uint64_t)event->kind};
    (void)output_write_all(watch->ends[1], &head, sizeof head);
    (void)output_write_all(watch->ends[1], items.data, items.bytes);
    buffer_fini(&items);
}

static void read_pipe(struct watch *watch)
{
    struct cs_buffer *buffer = &watch->read;
    if (watch->taken_bytes > buffer->bytes / 2) {
        buffer->bytes -= watch->taken_bytes;
        memmove(buffer->data, buffer->data + watch->taken_bytes, buffer->bytes);
        watch->taken_bytes = 0;
    }
    ssize_t got = read(watch->ends[0], buffer_extend(buffer, READ_BYTES), READ_BYTES);
    buffer->bytes -= READ_BYTES - (got > 0 ? (size_t)got : 0);
}

/* Consumes the next event. False: it is incomplete, or the watch has ended. */
static bool take_event(struct watch *watch, struct response *out)
{
    struct event_head head;
    size_t left = watch->read.bytes - watch->taken_bytes;
    if (watch->is_over || left < sizeof head) {
        return false;
    }
    const uint8_t *at = watch->read.data + watch->taken_bytes;
    memcpy(&head, at, sizeof head);
    if (left - sizeof head < head.bytes) {
        return false;
    }
    *out = (struct response){
        .event = (enum watch_event)head.kind,
        .revision = head.revision,
        .result.value = view_of(at + sizeof head, head.bytes),
    };
    watch->taken_bytes += sizeof head + head.bytes;
    watch->is_over = head.kind == CONSENS_EVENT_END;
    return !watch->is_over;
}

/* ---- changes ---------------------------------------------------------------------------- */

/* Keeps forwarding signals to the command while stderr is blocked. */
static void warn(struct watch *watch, const char *text)
{
    while (watch->child_argv != nullptr &&
           !job_wait(&watch->job, STDERR_FILENO, POLLOUT, -1)) {
        if (watch->job.signal != 0) {
            return;
        }
    }
    log_message("consens watch: %s", text);
}

/* An event may cover several revisions, so a put uses its item's own revision. */
static uint64_t revision_of(const struct response *event,
                            const struct response_item *item)
{
    return item->reason == REASON_WRITTEN ? item->modified_revision : event->revision;
}

/* The initial reset of --since 0 is expected, and is not reported. */
static void handle_reset(struct watch *watch)
{
    if (watch->has_gap || !watch_queue_reset(&watch->queue)) {
        watch->has_missed = watch->is_over = true;
    } else if (watch->queue.complete != 0) {
        warn(watch, "reset: the missed changes were compacted, or the cluster is new, "
                    "so all keys follow, then the deletes. A watch resumed from 0 does "
                    "not report those deletes");
    }
}

static void queue_event(struct watch *watch, const struct response *event)
{
    struct watch_queue *queue = &watch->queue;
    struct cs_view rest = event->result.value;
    struct response_item item;
    if (event->event == WATCH_EVENT_RESET) {
        handle_reset(watch);
        if (watch->has_missed) {
            return;
        }
    } else if (event->event == WATCH_EVENT_SKIPPED &&
               !watch->remote->flags[OPTION_LATEST]) {
        warn(watch, "skipped: the node no longer retains some changes, so intermediate "
                    "values are missing. The latest value of each key follows");
    } else if (event->event == WATCH_EVENT_SYNC) {
        watch_queue_sync(queue, event->revision);
        watch->has_gap = false;
    } else if (event->revision > queue->complete) {
        queue->complete = event->revision - 1;
    }
    while (response_item_take(&rest, &item)) {
        const struct change change = {.key = item.key,
                                      .revision = revision_of(event, &item),
                                      .reason = item.reason,
                                      .value = item.value,
                                      .user = item.user};
        watch_queue_put(queue, &change);
    }
    queue->complete = event->revision;
}

/* ---- lines ------------------------------------------------------------------------------ */

/* Escapes spaces too, so that the key is a single field of the line. */
static void put_key(struct cs_buffer *out, struct cs_view key)
{
    const uint8_t *space = nullptr;
    while ((space = memchr(key.data, ' ', key.bytes)) != nullptr) {
        size_t bytes = (size_t)(space - key.data);
        escape_append(out, view_of(key.data, bytes));
        text_append(out, "\\x20");
        key = view_of(space + 1, key.bytes - bytes - 1);
    }
    escape_append(out, key);
}

/* Appends a line like `52 put config/a new value` or `53 expired locks/deploy`. */
static void put_change(struct watch *watch, uint64_t since, const struct change *change)
{
    struct cs_buffer *out = &watch->line;
    struct cs_view value = change->value;
    bool is_truncated = value.bytes > SHOWN_BYTES && terminal_is(stdout);
    text_format(out, "%llu %s ", (unsigned long long)since,
                items_name_event(change->reason));
    if (watch->remote->flags[OPTION_USERS]) {
        put_key(out, change->user.bytes > 0 ? change->user : view_of_text("-"));
        text_append(out, " ");
    }
    put_key(out, change->key);
    if (change->reason == REASON_WRITTEN && !watch->remote->flags[OPTION_KEYS]) {
        text_append(out, " ");
        escape_append(out, view_of(value.data, is_truncated ? SHOWN_BYTES : value.bytes));
    }
    if (is_truncated) {
        text_format(out, "... (%zu bytes)", value.bytes);
    }
    text_append(out, "\n");
}

/* A reader may stop after any line and resume from its revision (K7). Keys deleted with their owner
 * repeat the revision of the owner's line. */
static void put_changes(struct watch *watch)
{
    struct change change;
    uint64_t since = 0;
    while (watch_queue_take(&watch->queue, &change)) {
        if (change.reason != REASON_OWNER_DELETED || watch->line.bytes == 0) {
            since = change.since;
        }
        put_change(watch, since, &change);
    }
}

static void print_event(struct watch *watch, const struct response *event)
{
    struct cs_buffer *line = &watch->line;
    line->bytes = 0;
    if (watch->remote->is_json) {
        text_append(line, response_json_put_event(line, event) ? "\n" : "");
    } else {
        queue_event(watch, event);
        put_changes(watch);
    }
    if (line->bytes > 0 && (fwrite(line->data, 1, line->bytes, stdout) != line->bytes ||
                            fflush(stdout) != 0)) {
        watch->is_over = true;
    }
}

/* ---- the command -------------------------------------------------------------------------- */

/* An environment variable ends at a zero byte, so the command would see a different key. */
static void warn_skipped(struct watch *watch, const struct change *change)
{
    struct cs_buffer text = {};
    text_format(&text, "the command is not run for \"%s ",
                items_name_event(change->reason));
    put_key(&text, change->key);
    text_append(&text,
                "\": CONSENS_KEY cannot hold a zero byte; read such keys with --json");
    buffer_append(&text, "", 1);
    warn(watch, (const char *)text.data);
    buffer_fini(&text);
}

/* A command that ends after a signal to this process is not expected to succeed. */
static void check_command(struct watch *watch)
{
    const struct child_job *job = &watch->job;
    if (watch->running.bytes == 0 || job_is_running(job)) {
        return;
    }
    if (job->code != CLI_OK && job->signal == 0) {
        struct error text = {};
        (void)error_set(&text, "\"%.*s\" ", SHOWN_BYTES, watch->child_argv[0]);
        job_describe_failure(job, &text);
        error_add(&text, ", and is not run again for %.*s", (int)watch->running.bytes,
                  (const char *)watch->running.data);
        warn(watch, text.text);
    }
    watch->running.bytes = 0;
}

static void name_change(struct cs_buffer *out, const struct change *change)
{
    text_format(out, "revision %llu: %s ", (unsigned long long)change->revision,
                items_name_event(change->reason));
    put_key(out, change->key);
}

static void start(struct watch *watch, const struct change *change)
{
    struct cs_buffer key = {};
    char number[64];
    char since[64];
    char reason[64];
    char writer[64 + LIMIT_ACCOUNT_NAME_BYTES];
    text_append(&key, "CONSENS_KEY=");
    buffer_append(&key, change->key.data, change->key.bytes);
    buffer_append(&key, "", 1);
    (void)snprintf(number, sizeof number, "CONSENS_REVISION=%llu",
                   (unsigned long long)change->revision);
    (void)snprintf(since, sizeof since, "CONSENS_SINCE=%llu",
                   (unsigned long long)change->since);
    (void)snprintf(reason, sizeof reason, "CONSENS_REASON=%s",
                   items_name_event(change->reason));
    (void)snprintf(writer, sizeof writer, "CONSENS_WRITER=%.*s", (int)change->user.bytes,
                   change->user.bytes > 0 ? (const char *)change->user.data : "");
    const char *const variables[] = {
        (const char *)key.data, number, since, reason, writer, nullptr};
    struct child child = {.command = watch->remote->command,
                          .argv = watch->child_argv,
                          .variables = variables,
                          .input = child_input(change->value.data, change->value.bytes)};
    if (job_start(&watch->job, &child)) {
        name_change(&watch->running, change);
    }
    if (child.input >= 0) {
        (void)close(child.input);
    }
    buffer_fini(&key);
}

/* Processes the events read so far, and starts the command if it is idle and a change is queued. */
static void dispatch_changes(struct watch *watch)
{
    struct response event;
    struct change change;
    for (;;) {
        while ((watch->remote->flags[OPTION_LATEST] || watch->queue.waiting_bytes == 0 ||
                watch->queue.is_reset) &&
               take_event(watch, &event)) {
            queue_event(watch, &event);
        }
        if (job_is_running(&watch->job) || watch->job.signal != 0 ||
            !watch_queue_take(&watch->queue, &change)) {
            return;
        }
        if (memchr(change.key.data, '\0', change.key.bytes) != nullptr) {
            warn_skipped(watch, &change);
        } else {
            start(watch, &change);
        }
    }
}

/* ---- the loop ------------------------------------------------------------------------- */

static void check_silence(struct watch *watch, bool is_silent)
{
    char text[128];
    uint64_t now_ms = clock_now_ms();
    if (!is_silent) {
        watch->silent_ms = now_ms + SILENCE_MS;
    } else if (now_ms >= watch->silent_ms) {
        watch->silent_ms = UINT64_MAX;
        (void)snprintf(text, sizeof text,
                       "no node with a quorum has been reachable for %d s; the watch "
                       "resumes as soon as one is",
                       SILENCE_MS / 1000);
        warn(watch, text);
    }
}

/* Polls stdout too, to detect a closed pipe while there is nothing to write. */
static void follow_lines(struct watch *watch)
{
    struct response event;
    struct pollfd polled[] = {{.fd = watch->ends[0], .events = POLLIN},
                              {.fd = STDOUT_FILENO, .events = 0}};
    while (!watch->is_over) {
        (void)poll(polled, 2, SILENCE_MS);
        if (polled[0].revents != 0) {
            read_pipe(watch);
        }
        while (take_event(watch, &event)) {
            print_event(watch, &event);
        }
        check_silence(watch, polled[0].revents == 0);
        watch->is_over = watch->is_over || polled[1].revents != 0;
    }
}

/* If the node ends the watch, the command still runs for the queued changes. After a signal it is
 * not started again, and this process dies of that signal when the job has ended. */
static void follow_with_command(struct watch *watch)
{
    struct child_job *job = &watch->job;
    job_open(job);
    while (job_is_running(job) || (!watch->is_over && job->signal == 0)) {
        size_t bytes =
            watch->queue.waiting_bytes + watch->read.bytes - watch->taken_bytes;
        bool is_reading = !watch->is_over && bytes <= WAITING_BYTES_MAX;
        bool has_input =
            job_wait(job, is_reading ? watch->ends[0] : -1, POLLIN, SILENCE_MS);
        if (has_input) {
            read_pipe(watch);
        }
        check_silence(watch, is_reading && !has_input);
        check_command(watch);
        dispatch_changes(watch);
    }
    job_close(job, job->signal);
}

static int end_watch(struct watch *watch, consens_future_t **future)
{
    int code = CLI_OK;
    if (watch->has_missed) {
        log_message("consens watch: the missed changes were compacted, or the cluster is "
                    "new, and the watch cannot tell which keys were deleted. Discard "
                    "what it has reported, and list the present keys with --since 0");
        code = CLI_NOT_APPLIED;
    } else if (consens_future_is_done(*future)) {
        code = remote_check(watch->remote, consens_future_get(*future));
    } else {
        if (ferror(stdout) == 0) {
            (void)signal(SIGPIPE, SIG_DFL);
            (void)raise(SIGPIPE); // the reader has closed the pipe
        }
        code = console_flush(CLI_IO_ERROR);
    }
    (void)close(watch->ends[0]); // the callback may be writing
    consens_future_destroy(future);
    return code;
}

/* ---- the starting point ------------------------------------------------------------ */

/* Remembers the keys that existed at `since`. Newer keys arrive as changes. */
static int remember_page(void *context, const struct consens_answer *page)
{
    struct watch *watch = context;
    if (!watch->has_since) {
        watch->has_since = true;
        watch->since = page->revision;
    }
    if (watch->since == 0) {
        return CLI_OK;
    }
    for (uint32_t i = 0; i < page->item_count; i++) {
        const struct consens_item *item = page->items[i];
        struct cs_view key = view_of(item->key, item->key_bytes);
        if (item->created_revision <= watch->since &&
            (!watch->remote->flags[OPTION_EXACT] || view_is_text(key, watch->prefix))) {
            watch_queue_remember(&watch->queue, key);
        }
    }
    watch->has_gap = watch->has_gap || page->revision != watch->since;
    watch->queue.is_partial = page->has_more && !watch->remote->flags[OPTION_EXACT];
    return CLI_CONTINUE;
}

/* Lists the existing keys. This also makes a watch fail at once if no node is reachable. */
static int begin(struct watch *watch, consens_client_t *client)
{
    struct key_scan scan = {.prefix = watch->prefix,
                            .is_keys_only = true,
                            .visit = remember_page,
                            .context = watch};
    if (watch->child_argv == nullptr) {
        scan.limit = watch->remote->is_json ? 1 : LISTED_KEYS_MAX;
        watch->queue.keys_max = KNOWN_KEYS_MAX;
    }
    if (watch->remote->flags[OPTION_EXACT]) {
        scan.limit = 1; // the key itself sorts first under its prefix
    }
    int code = key_scan_run(watch->remote, client, &scan);
    watch->queue.complete = watch->since;
    check_silence(watch, false);
    return code;
}

static consens_request_t *request_watch(const struct watch *watch)
{
    const struct remote *remote = watch->remote;
    consens_request_t *request =
        consens_request_watch(watch->prefix, strlen(watch->prefix));
    (void)remote_set_options(remote, request); // --timeout; begin() has checked it
    consens_request_set_since(request, watch->since);
    consens_request_set_users(request);
    if (remote->flags[OPTION_EXACT]) {
        consens_request_set_exact(request);
    }
    if (remote->flags[OPTION_EVERY]) {
        consens_request_set_every(request);
    }
    if (remote->flags[OPTION_LATEST]) {
        consens_request_set_latest(request);
    }
    if (remote->flags[OPTION_KEYS]) {
        consens_request_set_keys_only(request);
    }
    return request;
}

static int run(struct watch *watch)
{
    const struct remote *remote = watch->remote;
    watch->prefix = remote->arguments.count > 0 ? remote->arguments.values[0] : "";
    consens_client_t *client = nullptr;
    link_limit_unread(watch->child_argv != nullptr ? COMMAND_EVENTS_MAX
                                                   : LINE_EVENTS_MAX);
    int code = remote_connect(remote, &client);
    if (code != CLI_OK) {
        return code;
    }
    code = begin(watch, client);
    client_bind(client, false); // a new cluster causes a reset
    if (code == CLI_OK) {
        console_say_waiting("watch", "for changes %s \"%s\"",
                            remote->flags[OPTION_EXACT] ? "to" : "under", watch->prefix);
        consens_request_t *request = request_watch(watch);
        consens_future_t *future = consens_watch(client, request, forward_event, watch);
        consens_request_destroy(&request);
        if (watch->child_argv == nullptr) {
            follow_lines(watch);
        } else {
            follow_with_command(watch);
        }
        code = end_watch(watch, &future);
    }
    consens_client_destroy(&client);
    return code;
}

int cli_run_watch(struct remote *remote)
{
    const struct value_rule rule = {.type = VALUE_COUNT, .max = INT64_MAX};
    struct watch watch = {.remote = remote,
                          .has_since = remote->values[OPTION_SINCE] != nullptr,
                          .child_argv = remote->child_argv};
    if (watch.child_argv != nullptr && watch.child_argv[0] == nullptr) {
        log_message("consens watch: the command after -- is missing");
        return CLI_USAGE;
    }
    if (remote->flags[OPTION_PREV_ITEM] &&
        (!remote->is_json || watch.child_argv != nullptr)) {
        log_message("consens watch: --prev-item needs --json, and takes no command");
        return CLI_USAGE;
    }
    if (remote->flags[OPTION_EVERY] && remote->flags[OPTION_LATEST]) {
        log_message("consens watch: --every and --latest exclude each other");
        return CLI_USAGE;
    }
    if (!remote_read_number(remote, OPTION_SINCE, rule, &watch.since)) {
        return CLI_USAGE;
    }
    target_export(&remote->target);
    CHECK(pipe2(watch.ends, O_CLOEXEC) == 0);
    watch_queue_init(&watch.queue);
    int code = run(&watch);
    (void)close(watch.ends[1]);
    watch_queue_fini(&watch.queue);
    buffer_fini(&watch.read);
    buffer_fini(&watch.line);
    buffer_fini(&watch.running);
    return code;
}
