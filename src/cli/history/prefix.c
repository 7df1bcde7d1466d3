/* prefix.c - lists the writes to a prefix, and groups them by the pauses between them. */
#include "cli/history/prefix.h"

#include "base/escape.h"
#include "base/extremes.h"
#include "base/log.h"
#include "base/text.h"
#include "cli/console.h"
#include "cli/remote/hints.h"
#include "cli/remote/key_scan.h"
#include "cli/remote/local_time.h"
#include "cli/terminal/terminal.h"

#include <inttypes.h>
#include <stdio.h>

enum {
    PAUSE_S = 5 * 60, // separates two groups of writes, such as two deployments
    GROUPS_SHOWN = 5,
};

/* Finds the revision at --since, which only another node may know. */
static int find_start(struct history_walk *walk)
{
    const struct remote *remote = walk->remote;
    struct cluster_query *query = &walk->query;
    consens_request_t *request = walk_request_key(walk, OP_LIST, 0);
    request->base.past.at_s = walk->since_s;
    consens_future_t *future = consens_send(query->client, request);
    if (!cluster_query_is_readable(consens_future_get(future))) {
        (void)cluster_query_ask(query, request, cluster_query_is_readable, &future,
                                &(struct endpoint){});
    }
    const struct consens_answer *answer = consens_future_get(future);
    walk->start = cluster_query_is_readable(answer) ? answer->revision : 0;
    const int code =
        answer->code == CONSENS_FUTURE_REVISION ? remote_check(remote, answer) : CLI_OK;
    consens_future_destroy(&future);
    consens_request_destroy(&request);
    return code;
}

static int take_page(void *context, const struct consens_answer *page)
{
    struct history_walk *walk = context;
    for (uint32_t i = 0; i < page->item_count; i++) {
        if (page->items[i]->item_revision <= walk->oldest) {
            walk_add_key(walk, page->items[i], page->items[i]->item_revision);
        }
    }
    return CLI_CONTINUE;
}

/*
 * Beyond the history, each key still has the revision of its last write. This also finds revision
 * 1, before which no watch can start.
 */
static int collect_last_writes(struct history_walk *walk)
{
    struct remote remote = *walk->remote;
    remote.values[OPTION_REVISION] = walk->oldest == 1 ? "1" : nullptr;
    const struct key_scan scan = {remote.arguments.values[0], .is_keys_only = true,
                                  .wants_users = true, .visit = take_page,
                                  .context = walk};
    return key_scan_run(&remote, walk->query.client, &scan);
}

static void print_write(struct history_walk *walk, const struct prefix_write *write)
{
    const size_t shown = smaller(write->key_count, KEYS_SHOWN);
    struct cs_buffer *line = &walk->table.rows;
    struct json json = walk_begin_line(walk, write);
    if (walk->remote->is_json) {
        json_put_u64(&json, "count", write->key_count);
        json_open_array(&json, "keys");
        for (size_t i = 0; i < shown; i++) {
            json_put_bytes(&json, nullptr, view_of_buffer(&write->keys[i]));
        }
        json_close_array(&json);
        json_close_line(&json);
        return;
    }
    const bool is_piped = walk->table.heading == nullptr;
    const char *separator = "\t";
    if (is_piped || shown > 1) {
        text_format(line, "\t%s", plural_of(write->key_count, "key").text);
        separator = is_piped ? "\t" : ": ";
    }
    for (size_t i = 0; i < shown; i++) {
        text_append(line, separator);
        escape_append(line, view_of_buffer(&write->keys[i]));
        separator = is_piped ? "\t" : ", ";
    }
    text_append(line, write->key_count > shown ? separator : "");
    text_append(line, write->key_count > shown ? "...\n" : "\n");
}

/* The borders of a gap in the times count as a pause, unless the writes around it are close. */
static bool begins_group(const struct history_walk *walk, size_t index)
{
    const struct prefix_write *newer = &walk->writes[index];
    const struct prefix_write *older = newer + 1;
    const struct prefix_write *last = &walk->writes[walk->write_count - 1];
    if (newer == last || (newer->time_s == 0 && older->time_s == 0)) {
        return newer == last;
    }
    while (newer->time_s == 0 && newer > walk->writes) {
        newer--;
    }
    while (older->time_s == 0 && older < last) {
        older++;
    }
    return newer->time_s == 0 || newer->time_s > older->time_s + PAUSE_S;
}

/*
 * Prints the previews that go back to before each of the latest groups of writes. A group that the
 * limit cuts gets none, because that state would lie in the middle of a deployment.
 */
static void explain_groups(const struct history_walk *walk)
{
    const size_t count = smaller(walk->write_count, walk->limit);
    if (count > 0 && walk->writes[0].revision > walk->oldest) {
        hints_explain_undo(walk->remote, walk->query.client,
                           "to preview an undo of the latest write alone:",
                           (struct hint){.undone = walk->writes[0].revision});
    }
    for (size_t i = 0, shown = 0; i < count && shown < GROUPS_SHOWN; i++) {
        const struct prefix_write *write = &walk->writes[i];
        const bool is_exact = write->revision > walk->oldest;
        if (begins_group(walk, i) && write->revision > 1) {
            shown++;
            log_message(
                "consens history: to preview a rollback to %sbefore revision %" PRIu64
                " (%s):",
                is_exact ? "" : "the last backup ", write->revision,
                write->time_s != 0 ? local_time_format(write->time_s).text
                                   : "time unknown");
            const struct hint hint = {.backup =
                                          is_exact ? nullptr : HINTS_BACKUP_DIRECTORY,
                                      .time_s = is_exact ? 0 : write->time_s,
                                      .revision = write->revision - 1};
            hints_print(walk->remote, hint);
        }
    }
    if (walk->write_count > count && walk->start == walk->oldest) {
        log_message("consens history: to preview a rollback to the time of --since:");
        hints_print(walk->remote, (struct hint){.revision = walk->start});
    }
}

/* Prints the newest write first, and then says what the list lacks. */
static int print_writes(struct history_walk *walk)
{
    bool is_whole = walk->oldest <= larger(larger(walk->start, walk->first), 1);
    for (size_t i = 0; i < walk->write_count; i++) {
        struct prefix_write *write = &walk->writes[i];
        const bool is_exact = write->revision > walk->oldest || walk->oldest == 1;
        walk->key = view_of_buffer(&write->keys[0]);
        write->time_s = walk_find_time(walk, is_exact ? write->revision : walk->cursor);
        if (write->revision <= walk->start ||
            (write->time_s != 0 && write->time_s < walk->since_s)) {
            is_whole = is_whole || is_exact;
            walk_drop_writes(walk, i);
        } else if (i < walk->limit) {
            print_write(walk, write);
        }
    }
    table_print(&walk->table);
    const int code = console_flush(walk->write_count > 0 ? CLI_OK : CLI_NOT_FOUND);
    if (walk->write_count > walk->limit) {
        log_message(
            "consens history: there are earlier writes; raise --limit, or name a longer "
            "prefix");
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
    if (terminal_is(stderr)) {
        explain_groups(walk);
    }
    // Users copy the last command, so it names a backup only if the list cannot help them.
    if (!is_whole && walk->write_count <= walk->limit &&
        (walk->since_s != 0 || walk->write_count == 0)) {
        walk_explain_backups(walk);
    }
    return code;
}

int history_print_prefix(struct history_walk *walk)
{
    int code = walk->since_s != 0 ? find_start(walk) : CLI_OK;
    code = code == CLI_OK ? walk_collect(walk) : code;
    if (code == CLI_OK && walk->oldest > walk->start &&
        walk->write_count <= walk->limit) {
        code = collect_last_writes(walk);
    }
    return code == CLI_OK ? print_writes(walk) : code;
}
