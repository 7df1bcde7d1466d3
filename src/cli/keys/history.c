/*
 * history.c - `consens history` walks back through a key's changes. A read at the revision before a
 * change yields the one before it. Only a watch tells when a missing key was deleted.
 */
#include "base/clock.h"
#include "base/escape.h"
#include "base/extremes.h"
#include "base/log.h"
#include "base/text.h"
#include "cli/console.h"
#include "cli/remote/canvass.h"
#include "cli/remote/items.h"
#include "cli/remote/local_time.h"
#include "client/request.h"

#include <inttypes.h>
#include <stdatomic.h>
#include <stdio.h>

const struct cli_option cli_history_options[] = {
    {"limit", "N", CLI_FIELD(struct remote, values[OPTION_LIMIT]),
     .help = "only the latest N changes"},
    {0},
};

struct change {
    uint64_t revision;
    enum change_reason reason;
};

struct walk {
    const struct remote *remote;
    struct canvass canvass;
    struct cs_view key;
    uint64_t cursor; // the revision to read next; 0: the current one
    uint64_t oldest; // at which the walk ends; 0: not known yet
    // Of struct change, oldest first. The node's history bounds their number.
    struct cs_buffer deletions;
    atomic_bool is_replayed; // until then, the watch's thread owns `deletions`
};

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

/* ---- deletions ---- */

static void take_event(const struct consens_event *event, void *context)
{
    struct walk *walk = context;
    if (event->kind == CONSENS_EVENT_END || atomic_load(&walk->is_replayed)) {
        return;
    }
    if (event->item_count > 0 && event->revision <= walk->cursor) {
        const struct change change = {event->revision,
                                      (enum change_reason)event->items[0]->reason};
        buffer_append(&walk->deletions, &change,
                      change.reason != REASON_WRITTEN ? sizeof change : 0);
    }
    atomic_store(&walk->is_replayed, event->revision >= walk->cursor);
}

/*
 * Collects the key's deletions from walk->oldest to the cursor, by a watch that starts in the past.
 * CLI_CONTINUE: the node has dropped that start from its history meanwhile.
 */
static int replay(struct walk *walk)
{
    consens_request_t *request = request_key(walk, OP_WATCH, 0);
    consens_request_set_exact(request);
    consens_request_set_every(request);
    consens_request_set_keys_only(request);
    consens_request_set_since(request, walk->oldest);
    walk->deletions.bytes = 0;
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
            log_message(
                "consens history: the search for deletions timed out; raise --timeout");
            code = CLI_TIMED_OUT;
        }
    }
    consens_future_destroy(&future);
    consens_request_destroy(&request);
    return code;
}

/*
 * Finds the deletions as far back as the history reaches. A busy node drops its oldest changes
 * meanwhile, so the retries skip 1/64, 1/16, 1/4 and finally all of the range.
 */
static int collect_deletions(struct walk *walk)
{
    int code = CLI_CONTINUE;
    for (uint64_t share = 0; code == CLI_CONTINUE; share = larger(1, share * 4)) {
        consens_future_t *future = read_key(walk, OP_HEAD, 1);
        uint64_t oldest =
            smaller(larger(consens_future_get(future)->oldest_revision, 1), walk->cursor);
        consens_future_destroy(&future);
        walk->oldest = oldest + (walk->cursor - oldest) * share / 64;
        code = walk->oldest < walk->cursor ? replay(walk) : CLI_OK;
    }
    if (code == CLI_OK && !atomic_load(&walk->is_replayed)) {
        walk->deletions.bytes = 0; // those of a failed attempt
    }
    return code;
}

/* ---- the walk ---- */

static void
print_change(struct walk *walk, struct change change, const struct consens_answer *read)
{
    const bool is_put = change.reason == REASON_WRITTEN;
    const uint64_t time_s =
        is_put && has_time(read)
            ? read->time_s
            : find_time(walk, is_put ? read->revision : change.revision);
    const struct timestamp time = local_time_format(time_s);
    const char *event = is_put ? "put" : change_reason_word(change.reason);
    const struct cs_view value = view_of(read->value, read->value_bytes);
    struct cs_buffer line = {0};
    if (walk->remote->is_json) {
        struct json json = json_over(&line);
        json_open_object(&json, NULL);
        json_put_u64(&json, "revision", change.revision);
        json_put_text(&json, "time", time_s != 0 ? time.text : NULL);
        json_put_text(&json, "event", event);
        if (is_put) {
            json_put_bytes_flat(&json, "value", value);
        }
        json_close_line(&json);
    } else {
        (void)printf("%" PRIu64 "\t%s\t%s%s", change.revision,
                     time_s != 0 ? time.text : "unknown", event, is_put ? "\t" : "");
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
        int code = walk->oldest == 0 ? collect_deletions(walk) : CLI_OK;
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

/* Prints the newest change first, and says so if the node's history ends before the key's does. */
static int print_changes(struct walk *walk, uint64_t limit)
{
    uint64_t count = 0;
    int code = CLI_OK;
    do {
        consens_future_t *future = read_key(walk, OP_GET, walk->cursor);
        code = step(walk, consens_future_get(future));
        consens_future_destroy(&future);
    } while (code == CLI_OK && ++count < limit && walk->cursor > 0);
    if (code == CLI_NOT_FOUND && walk->oldest > 1) {
        log_message(
            "consens history: the node's history begins at revision %" PRIu64 "%s",
            walk->oldest, count == 0 ? ", and the key has not existed since" : "");
    } else if (code == CLI_NOT_FOUND && count == 0) {
        log_message("consens history: the key has never existed");
    }
    return code == CLI_NOT_FOUND && count > 0 ? CLI_OK : code;
}

int cli_run_history(struct remote *remote)
{
    const struct value_rule count = {.type = VALUE_COUNT, .min = 1, .max = INT64_MAX};
    const struct value_rule duration = {VALUE_DURATION, .min = 1,
                                        .max = CLIENT_TIMEOUT_MAX_MS};
    uint64_t limit = UINT64_MAX;
    uint64_t timeout_ms = 0;
    if (remote->arguments.count != 1) {
        log_message("consens history: name one key: consens history KEY");
        return CLI_USAGE;
    }
    if (!remote_read_number(remote, OPTION_LIMIT, count, &limit) ||
        !remote_read_number(remote, OPTION_TIMEOUT, duration, &timeout_ms)) {
        return CLI_USAGE;
    }
    struct walk walk = {.remote = remote,
                        .key = view_of_text(remote->arguments.values[0])};
    int code = canvass_open(remote, &walk.canvass);
    code = code == CLI_OK ? print_changes(&walk, limit) : code;
    canvass_close(&walk.canvass);
    buffer_fini(&walk.deletions);
    return code;
}
