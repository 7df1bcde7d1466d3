/*
 * history.c - `consens history` walks back through a key's changes. A read at the revision before a
 * change yields the one before it. Only a watch tells when a missing key was deleted, or what
 * was written to a prefix.
 */
#include "base/clock.h"
#include "base/escape.h"
#include "base/extremes.h"
#include "base/log.h"
#include "base/text.h"
#include "cli/console.h"
#include "cli/remote/canvass.h"
#include "cli/remote/items.h"
#include "cli/remote/key_scan.h"
#include "cli/remote/local_time.h"
#include "cli/rollback/hints.h"
#include "client/request.h"

#include <inttypes.h>
#include <stdatomic.h>
#include <stdio.h>
#include <unistd.h>

enum {
    WRITES_DEFAULT = 1000,
    WRITES_MAX = 10000, // each takes memory, and a request for its time
    KEYS_SHOWN = 3,     // of one write
    PAUSE_S = 5 * 60,   // separates two groups of writes, such as two deployments
    GROUPS_SHOWN = 5,
    DAY_S = 24 * 60 * 60,
};

const struct cli_option cli_history_options[] = {
    {"prefix", NULL, CLI_FIELD(struct remote, is_prefix),
     .help = "list the writes to all keys that begin with KEY"},
    {"since", "TIME", CLI_FIELD(struct remote, since),
     .help = "with --prefix: only from this time on, such as 09:00 or 24h"},
    {"limit", "N", CLI_FIELD(struct remote, values[OPTION_LIMIT]),
     .help = "only the latest N changes; with --prefix, 1000 by default"},
    {0},
};

struct change {
    uint64_t revision;
    enum change_reason reason;
};

struct write { // the changes of one revision within the prefix
    uint64_t revision;
    uint64_t time_s; // 0: unknown
    uint64_t key_count;
    const char *event;
    struct cs_buffer keys[KEYS_SHOWN];
};

struct walk {
    const struct remote *remote;
    struct canvass canvass;
    struct cs_view key;
    uint64_t cursor; // the revision to read next; 0: the current one
    uint64_t oldest; // at which the walk ends; 0: not known yet
    // Of struct change, oldest first. The node's history bounds their number.
    struct cs_buffer deletions;
    atomic_bool
        is_replayed; // until then, the watch's thread owns `deletions` and `writes`
    uint64_t limit;
    uint64_t since_s; // --since; for a key, the earliest time that was printed
    uint64_t start;   // the revision at --since; 0: no node has it
    // Newest first; NULL without --prefix. One write beyond the limit shows that there are more.
    struct write *writes;
    size_t write_count;
};

static const char *name_event(enum change_reason reason)
{
    return reason == REASON_WRITTEN ? "put" : change_reason_word(reason);
}

static bool is_ok(const struct consens_answer *answer)
{
    return answer->code == CONSENS_OK;
}

static bool has_time(const struct consens_answer *answer)
{
    return answer->time_s != 0;
}

/*
 * Builds a request for the key at this revision (0: the current one), with the command's options.
 */
static consens_request_t *
request_key(const struct walk *walk, uint32_t operation, uint64_t revision)
{
    consens_request_t *request =
        request_of(operation, walk->key.data, walk->key.bytes, NULL, 0);
    request->base.past.revision = revision;
    (void)remote_set_options(walk->remote, request); // cli_run_history() has checked them
    if (operation == OP_LIST) {
        consens_request_set_limit(request, 1);
    }
    return request;
}

static consens_future_t *
read_key(const struct walk *walk, uint32_t operation, uint64_t revision)
{
    consens_request_t *request = request_key(walk, operation, revision);
    consens_future_t *future = consens_send(walk->canvass.client, request);
    consens_request_destroy(&request);
    return future;
}

/*
 * Returns the Unix time of the key's last change up to that revision, or 0. A node may lack a time
 * that another has recorded, so the others are asked too.
 */
static uint64_t find_time(struct walk *walk, uint64_t revision)
{
    consens_request_t *request = request_key(walk, OP_HEAD, revision);
    consens_future_t *future = consens_send(walk->canvass.client, request);
    if (!has_time(consens_future_get(future))) {
        (void)canvass_ask(&walk->canvass, request, has_time, &future);
    }
    uint64_t time_s = consens_future_get(future)->time_s;
    consens_future_destroy(&future);
    consens_request_destroy(&request);
    return time_s;
}

/* ---- the replay ---- */

static void drop_writes(struct walk *walk, size_t kept_count)
{
    for (; walk->write_count > kept_count; walk->write_count--) {
        for (size_t i = 0; i < KEYS_SHOWN; i++) {
            buffer_fini(&walk->writes[walk->write_count - 1].keys[i]);
        }
    }
}

/* Adds a changed key to the write of its revision, unless that is too old for the limit. */
static void add_key(struct walk *walk, const struct consens_item *item, uint64_t revision)
{
    const char *event = name_event((enum change_reason)item->reason);
    size_t at = 0;
    while (at < walk->write_count && walk->writes[at].revision > revision) {
        at++;
    }
    if (at > walk->limit || revision > walk->cursor) {
        return;
    }
    struct write *write = &walk->writes[at];
    if (at == walk->write_count || write->revision != revision) {
        drop_writes(walk, walk->limit);
        memmove(write + 1, write, (walk->write_count++ - at) * sizeof *write);
        *write = (struct write){.revision = revision, .event = event};
    }
    write->event = strcmp(write->event, event) == 0 ? event : "mixed";
    if (write->key_count++ < KEYS_SHOWN) {
        buffer_append(&write->keys[write->key_count - 1], item->key, item->key_bytes);
    }
}

static void take_event(const struct consens_event *event, void *context)
{
    struct walk *walk = context;
    if (event->kind == CONSENS_EVENT_END || atomic_load(&walk->is_replayed)) {
        return;
    }
    if (walk->writes != NULL) {
        for (uint32_t i = 0; i < event->item_count; i++) {
            add_key(walk, event->items[i],
                    event->revision + ((const struct client_event *)event)->has_more);
        }
    } else if (event->item_count > 0 && event->revision <= walk->cursor) {
        const struct change change = {event->revision,
                                      (enum change_reason)event->items[0]->reason};
        buffer_append(&walk->deletions, &change,
                      change.reason != REASON_WRITTEN ? sizeof change : 0);
    }
    atomic_store(&walk->is_replayed, event->revision >= walk->cursor);
}

/*
 * Collects the changes from walk->oldest to the cursor, by a watch that starts in the past.
 * CLI_CONTINUE: the node has dropped that start from its history meanwhile.
 */
static int replay(struct walk *walk)
{
    consens_request_t *request = request_key(walk, OP_WATCH, 0);
    if (walk->writes == NULL) {
        consens_request_set_exact(request);
    }
    consens_request_set_every(request);
    consens_request_set_keys_only(request);
    consens_request_set_since(request, walk->oldest);
    const uint64_t until_ms = clock_now_ms() + request->base.timeout_ms;
    consens_future_t *future =
        consens_watch(walk->canvass.client, request, take_event, walk);
    int code = CLI_OK;
    while (code == CLI_OK && !atomic_load(&walk->is_replayed)) {
        if (consens_future_wait(future, 1)) {
            const struct consens_answer *end = consens_future_get(future);
            code = end->code == CONSENS_CHANGES_LOST ? CLI_CONTINUE
                                                     : remote_check(walk->remote, end);
        } else if (clock_now_ms() >= until_ms) {
            log_message("consens history: the search timed out; raise --timeout");
            code = CLI_TIMED_OUT;
        }
    }
    consens_future_destroy(&future);
    consens_request_destroy(&request);
    return code;
}

/*
 * Finds the changes back to --since, or as far as the history reaches. A busy node drops its oldest
 * ones meanwhile, so the retries skip 1/64, 1/16, 1/4 and finally all of the range.
 */
static int collect(struct walk *walk)
{
    int code = CLI_CONTINUE;
    for (uint64_t share = 0; code == CLI_CONTINUE; share = larger(1, share * 4)) {
        consens_future_t *future =
            read_key(walk, walk->writes != NULL ? OP_LIST : OP_HEAD, 1);
        uint64_t oldest =
            smaller(larger(consens_future_get(future)->oldest_revision, 1), walk->cursor);
        consens_future_destroy(&future);
        walk->oldest = larger(oldest + (walk->cursor - oldest) * share / 64, walk->start);
        walk->deletions.bytes = 0; // those of a failed attempt
        drop_writes(walk, 0);
        code = walk->oldest < walk->cursor ? replay(walk) : CLI_OK;
    }
    return code;
}

/* ---- one key ---- */

/* Writes the columns that both forms of the command have. */
static struct json
begin_line(const struct walk *walk, const struct write *write, struct cs_buffer *line)
{
    const struct timestamp time = local_time_format(write->time_s);
    struct json json = json_over(line);
    if (walk->remote->is_json) {
        json_open_object(&json, NULL);
        json_put_u64(&json, "revision", write->revision);
        json_put_text(&json, "time", write->time_s != 0 ? time.text : NULL);
        json_put_text(&json, "event", write->event);
    } else {
        (void)printf("%" PRIu64 "\t%s\t%s", write->revision,
                     write->time_s != 0 ? time.text : "unknown", write->event);
    }
    return json;
}

static void
print_change(struct walk *walk, struct change change, const struct consens_answer *read)
{
    const bool is_put = change.reason == REASON_WRITTEN;
    const uint64_t time_s =
        is_put && has_time(read)
            ? read->time_s
            : find_time(walk, is_put ? read->revision : change.revision);
    const struct write write = {change.revision, time_s,
                                .event = name_event(change.reason)};
    const struct cs_view value = view_of(read->value, read->value_bytes);
    struct cs_buffer line = {0};
    struct json json = begin_line(walk, &write, &line);
    walk->since_s = time_s != 0 ? time_s : walk->since_s;
    if (walk->remote->is_json) {
        if (is_put) {
            json_put_bytes_flat(&json, "value", value);
        }
        json_close_line(&json);
    } else {
        text_append(&line, is_put ? "\t" : "");
        escape_append(&line, value);
        text_append(&line, "\n");
    }
    console_write(line.data, line.bytes);
    buffer_fini(&line);
}

/* Prints the last change up to the read's revision. CLI_NOT_FOUND: the history has none. */
static int step(struct walk *walk, const struct consens_answer *read)
{
    struct change change = {read->item_revision, REASON_WRITTEN};
    walk->cursor = read->revision;
    if (read->code == CONSENS_CHANGES_LOST) {
        walk->oldest = read->oldest_revision;
        return CLI_NOT_FOUND;
    }
    if (read->code == CONSENS_NOT_FOUND) {
        int code = walk->oldest == 0 ? collect(walk) : CLI_OK;
        if (code != CLI_OK || walk->deletions.bytes == 0) {
            return code != CLI_OK ? code : CLI_NOT_FOUND;
        }
        walk->deletions.bytes -= sizeof change;
        memcpy(&change, walk->deletions.data + walk->deletions.bytes, sizeof change);
    } else if (read->code != CONSENS_OK) {
        return remote_check(walk->remote, read);
    }
    print_change(walk, change, read);
    walk->cursor = change.revision - 1;
    return console_flush(CLI_OK);
}

/* True if the missing key ends in a slash, or other keys begin with it. */
static bool is_prefix(const struct walk *walk)
{
    consens_future_t *future = read_key(walk, OP_LIST, 0);
    const bool has_keys = consens_future_get(future)->item_count > 0;
    consens_future_destroy(&future);
    return has_keys || walk->key.data[walk->key.bytes - 1] == '/';
}

/* Without a known time, the command names the backup of a day ago. */
static void explain_backups(const struct walk *walk)
{
    hints_explain_backups(walk->remote, walk->since_s != 0
                                            ? walk->since_s
                                            : clock_wall_us() / 1000000 - DAY_S);
}

/* Prints the newest change first, and says so if the node's history ends before the key's does. */
static int print_changes(struct walk *walk)
{
    uint64_t count = 0;
    int code = CLI_OK;
    do {
        consens_future_t *future = read_key(walk, OP_GET, walk->cursor);
        code = step(walk, consens_future_get(future));
        consens_future_destroy(&future);
    } while (code == CLI_OK && ++count < walk->limit && walk->cursor > 0);
    if (code == CLI_NOT_FOUND && walk->oldest > 1) {
        log_message(
            "consens history: the node's history begins at revision %" PRIu64 "%s",
            walk->oldest, count == 0 ? ", and the key has not existed since" : "");
    } else if (code == CLI_NOT_FOUND && count == 0) {
        log_message("consens history: the key has never existed");
    }
    if (code == CLI_NOT_FOUND && count == 0 && is_prefix(walk)) {
        log_message("consens history: for the keys that begin with it, add --prefix");
    } else if (code == CLI_NOT_FOUND && walk->oldest > 1) {
        explain_backups(walk);
    }
    return code == CLI_NOT_FOUND && count > 0 ? CLI_OK : code;
}

/* ---- a prefix ---- */

/*
 * Finds the revision at --since, and the current one. If only another node's history reaches that
 * far, as after a crash, the walk uses that node.
 */
static int find_range(struct walk *walk, struct remote *remote)
{
    struct canvass *canvass = &walk->canvass;
    consens_future_t *future = read_key(walk, OP_LIST, 0);
    int code = remote_check(remote, consens_future_get(future));
    walk->cursor = consens_future_get(future)->revision;
    consens_future_destroy(&future);
    if (code != CLI_OK || walk->since_s == 0) {
        return code;
    }
    consens_request_t *request = request_key(walk, OP_LIST, 0);
    request->base.past.at_s = walk->since_s;
    future = consens_send(canvass->client, request);
    const struct endpoint *node = is_ok(consens_future_get(future))
                                      ? NULL
                                      : canvass_ask(canvass, request, is_ok, &future);
    const struct consens_answer *answer = consens_future_get(future);
    walk->start = is_ok(answer) ? answer->revision : 0;
    code =
        answer->code == CONSENS_FUTURE_REVISION ? remote_check(remote, answer) : CLI_OK;
    consens_future_destroy(&future);
    consens_request_destroy(&request);
    if (node != NULL) {
        remote->preferred = *node;
        consens_client_destroy(&canvass->client);
        code = remote_connect(remote, &canvass->client);
    }
    return code;
}

static int take_page(void *context, const struct consens_answer *page)
{
    struct walk *walk = context;
    for (uint32_t i = 0; i < page->item_count; i++) {
        if (page->items[i]->item_revision <= walk->oldest) {
            add_key(walk, page->items[i], page->items[i]->item_revision);
        }
    }
    return CLI_CONTINUE;
}

/*
 * Beyond the history, each key still has the revision of its last write. This also finds revision
 * 1, before which no watch can start.
 */
static int collect_last_writes(struct walk *walk)
{
    struct remote remote = *walk->remote;
    remote.values[OPTION_REVISION] = walk->oldest == 1 ? "1" : NULL;
    const struct key_scan scan = {remote.arguments.values[0], .is_keys_only = true,
                                  .visit = take_page, .context = walk};
    return key_scan_run(&remote, walk->canvass.client, &scan);
}

static void print_write(const struct walk *walk, const struct write *write)
{
    const size_t shown = smaller(write->key_count, KEYS_SHOWN);
    struct cs_buffer line = {0};
    struct json json = begin_line(walk, write, &line);
    if (walk->remote->is_json) {
        json_put_u64(&json, "count", write->key_count);
        json_open_array(&json, "keys");
        for (size_t i = 0; i < shown; i++) {
            json_put_bytes(&json, NULL, view_of_buffer(&write->keys[i]));
        }
        json_close_array(&json);
        json_close_line(&json);
    } else {
        (void)printf("\t%" PRIu64 " key%s", write->key_count, shown > 1 ? "s" : "");
        for (size_t i = 0; i < shown; i++) {
            text_append(&line, "\t");
            escape_append(&line, view_of_buffer(&write->keys[i]));
        }
        text_append(&line, write->key_count > shown ? "\t...\n" : "\n");
    }
    console_write(line.data, line.bytes);
    buffer_fini(&line);
}

/*
 * Prints the previews that go back to before each of the latest groups of writes. A group that the
 * limit cuts gets none, because that state would lie in the middle of a deployment.
 */
static void explain_groups(const struct walk *walk)
{
    const size_t count = smaller(walk->write_count, walk->limit);
    if (count > 0 && walk->writes[0].revision > walk->oldest) {
        log_message("consens history: to preview an undo of the latest write alone:");
        hints_print(walk->remote, (struct hint){.undone = walk->writes[0].revision});
    }
    for (size_t i = 0, shown = 0; i < count && shown < GROUPS_SHOWN; i++) {
        const struct write *write = &walk->writes[i];
        const bool is_first =
            i + 1 == walk->write_count || write->time_s > write[1].time_s + PAUSE_S;
        const bool is_exact = write->revision > walk->oldest;
        if (is_first && write->revision > 1 && (is_exact || write->time_s != 0)) {
            shown++;
            log_message(
                "consens history: to preview a rollback to %sbefore revision %" PRIu64
                " (%s):",
                is_exact ? "" : "the last backup ", write->revision,
                write->time_s != 0 ? local_time_format(write->time_s).text
                                   : "time unknown");
            hints_print(walk->remote,
                        is_exact ? (struct hint){.revision = write->revision - 1}
                                 : (struct hint){.backup = HINTS_BACKUP_DIRECTORY,
                                                 .time_s = write->time_s});
        }
    }
    if (walk->write_count > count && walk->start == walk->oldest) {
        log_message("consens history: to preview a rollback to the time of --since:");
        hints_print(walk->remote, (struct hint){.revision = walk->start});
    }
}

/* Prints the newest write first, and then says what the list lacks. */
static int print_writes(struct walk *walk)
{
    bool is_whole = walk->oldest <= larger(walk->start, 1);
    for (size_t i = 0; i < walk->write_count; i++) {
        struct write *write = &walk->writes[i];
        const bool is_exact = write->revision > walk->oldest || walk->oldest == 1;
        walk->key = view_of_buffer(&write->keys[0]);
        write->time_s = find_time(walk, is_exact ? write->revision : walk->cursor);
        if (write->revision <= walk->start ||
            (write->time_s != 0 && write->time_s < walk->since_s)) {
            is_whole = is_whole || is_exact;
            drop_writes(walk, i);
        } else if (i < walk->limit) {
            print_write(walk, write);
        }
    }
    const int code = console_flush(walk->write_count > 0 ? CLI_OK : CLI_NOT_FOUND);
    if (walk->write_count > walk->limit) {
        log_message(
            "consens history: there are earlier writes; raise --limit, or name a longer prefix");
    } else if (walk->write_count == 0) {
        log_message("consens history: no writes to this prefix were found");
    }
    if (!is_whole) {
        log_message(
            "consens history: the node's history begins at revision %" PRIu64
            ". Up to there, "
            "the list has only the last write of each existing key, and no deletions",
            walk->oldest);
    }
    if (isatty(STDERR_FILENO) != 0) {
        explain_groups(walk);
    }
    if (!is_whole) {
        explain_backups(walk);
    }
    return code;
}

static int run_prefix(struct walk *walk, struct remote *remote)
{
    struct cs_buffer memory = {0};
    walk->writes =
        (void *)buffer_extend(&memory, (walk->limit + 1) * sizeof *walk->writes);
    int code = find_range(walk, remote);
    code = code == CLI_OK ? collect(walk) : code;
    code =
        code == CLI_OK && walk->oldest > walk->start ? collect_last_writes(walk) : code;
    code = code == CLI_OK ? print_writes(walk) : code;
    drop_writes(walk, 0);
    buffer_fini(&memory);
    return code;
}

int cli_run_history(struct remote *remote)
{
    const struct value_rule count = {.type = VALUE_COUNT,
                                     .min = 1,
                                     .max = remote->is_prefix ? WRITES_MAX : INT64_MAX};
    const struct value_rule duration = {VALUE_DURATION, .min = 1,
                                        .max = CLIENT_TIMEOUT_MAX_MS};
    uint64_t limit = remote->is_prefix ? WRITES_DEFAULT : UINT64_MAX;
    uint64_t timeout_ms = 0;
    if (remote->arguments.count != 1 || (remote->since != NULL && !remote->is_prefix)) {
        log_message(
            "consens history: name one key: consens history KEY, or one prefix: consens history --prefix PREFIX [--since TIME]");
        return CLI_USAGE;
    }
    if (!remote_read_number(remote, OPTION_LIMIT, count, &limit) ||
        !remote_read_number(remote, OPTION_TIMEOUT, duration, &timeout_ms)) {
        return CLI_USAGE;
    }
    struct walk walk = {.remote = remote,
                        .key = view_of_text(remote->arguments.values[0]),
                        .limit = limit};
    struct error error = {0};
    if (remote->since != NULL &&
        !local_time_parse(remote->since, clock_wall_us() / 1000000, &walk.since_s,
                          &error)) {
        log_message("consens history: --since: \"%.64s\" %s", remote->since, error.text);
        return CLI_USAGE;
    }
    int code = canvass_open(remote, &walk.canvass);
    if (code == CLI_OK) {
        code = remote->is_prefix ? run_prefix(&walk, remote) : print_changes(&walk);
    }
    canvass_close(&walk.canvass);
    buffer_fini(&walk.deletions);
    return code;
}
