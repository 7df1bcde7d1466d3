/*
 * history.c - `consens history` walks back through a key's changes. A read at the revision before a
 * change yields the one before it.
 */
#include "base/clock.h"
#include "base/escape.h"
#include "base/extremes.h"
#include "base/log.h"
#include "base/text.h"
#include "cli/console.h"
#include "cli/history/prefix.h"
#include "cli/remote/local_time.h"
#include "cli/terminal/terminal.h"

#include <inttypes.h>

enum {
    PAGE_BYTES = 4096,   // of rows that a terminal gets at once, so that they align
    VALUE_COLUMNS = 200, // that a terminal gets of each value
    WRITES_DEFAULT = 1000,
    WRITES_MAX = 10000, // each takes memory, and a request for its time
};

const struct cli_option cli_history_options[] = {
    {"prefix", nullptr, REMOTE_OWN(struct history_options, is_prefix),
     .help = "list the writes to all keys that begin with KEY"},
    {"since", "TIME", REMOTE_OWN(struct history_options, since),
     .help = "with --prefix: only from this time on, such as 09:00 or 24h"},
    {"limit", "N", CLI_FIELD(struct remote, values[OPTION_LIMIT]),
     .help = "only the latest N changes; with --prefix, 1000 by default"},
    {"users", nullptr, REMOTE_OWN(struct history_options, shows_users),
     .help = "print who made each change, also into a pipe"},
    {},
};

/* `read` has the value of a put. */
static void print_change(struct history_walk *walk,
                         struct prefix_write write,
                         const struct consens_answer *read)
{
    const bool is_put = read->code == CONSENS_OK;
    write.time_s = is_put && read->time_s != 0
                       ? read->time_s
                       : walk_find_time(walk, is_put ? read->revision : write.revision);
    const struct cs_view value = view_of(read->value, read->value_bytes);
    struct cs_buffer *line = &walk->table.rows;
    struct json json = walk_begin_line(walk, &write);
    walk->since_s = write.time_s != 0 ? write.time_s : walk->since_s;
    if (walk->remote->is_json) {
        if (is_put) {
            json_put_bytes_flat(&json, "value", value);
        }
        json_close_line(&json);
    } else {
        text_append(line, is_put ? "\t" : "");
        const struct cs_view shown =
            walk->table.heading != nullptr ? terminal_fit(value, VALUE_COLUMNS) : value;
        escape_append(line, shown);
        text_append(line, shown.bytes < value.bytes ? "... (--json shows all)\n" : "\n");
    }
    if (walk->table.heading == nullptr || line->bytes >= PAGE_BYTES) {
        table_print(&walk->table);
    }
}

/* Finds the last change up to the cursor, which a read does not show. CLI_NOT_FOUND: none. */
static int find_change(struct history_walk *walk, struct prefix_write *out)
{
    const bool may_have_more =
        walk->oldest == 0 || (walk->write_count > walk->limit &&
                              walk->writes[walk->limit].revision > walk->cursor);
    const int code = may_have_more ? walk_collect(walk) : CLI_OK;
    for (size_t i = 0; i < walk->write_count && code == CLI_OK; i++) {
        if (walk->writes[i].revision <= walk->cursor) {
            *out = walk->writes[i];
            return CLI_OK;
        }
    }
    return code != CLI_OK ? code : CLI_NOT_FOUND;
}

/* Prints the last change up to the read's revision. CLI_NOT_FOUND: the history has none. */
static int step(struct history_walk *walk, const struct consens_answer *read)
{
    struct prefix_write change = {read->item_revision,
                                  .event = items_name_event(REASON_WRITTEN)};
    int code = CLI_OK;
    walk_set_user(&change, read->user);
    walk->cursor = cluster_query_is_readable(read) ? read->revision : walk->cursor;
    if (read->code == CONSENS_CHANGES_LOST && read->oldest_revision == 0) {
        consens_future_t *future = walk_read_key(walk, OP_HEAD, walk->cursor);
        change = (struct prefix_write){consens_future_get(future)->item_revision,
                                       .event = "erased"};
        walk_set_user(&change, consens_future_get(future)->user);
        code = remote_check(walk->remote, consens_future_get(future));
        consens_future_destroy(&future);
    } else if (read->code == CONSENS_CHANGES_LOST) {
        walk->oldest = read->oldest_revision;
        code = CLI_NOT_FOUND;
    } else if (read->code == CONSENS_NOT_FOUND) {
        code = find_change(walk, &change);
    } else if (read->code != CONSENS_OK) {
        code = remote_check(walk->remote, read);
    }
    if (code != CLI_OK) {
        return code;
    }
    print_change(walk, change, read);
    walk->cursor = change.revision - 1;
    return console_flush(CLI_OK);
}

/* True if the missing key ends in a slash, or other keys begin with it. */
static bool is_prefix(const struct history_walk *walk)
{
    consens_future_t *future = walk_read_key(walk, OP_LIST, 0);
    const bool has_keys = consens_future_get(future)->item_count > 0;
    consens_future_destroy(&future);
    return has_keys || walk->key.data[walk->key.bytes - 1] == '/';
}

/* Prints the newest change first, and says so if the node's history ends before the key's does. */
static int print_changes(struct history_walk *walk, uint64_t limit)
{
    uint64_t count = 0;
    int code = CLI_OK;
    do {
        consens_future_t *future = walk_read_key(walk, OP_GET, walk->cursor);
        code = step(walk, consens_future_get(future));
        consens_future_destroy(&future);
    } while (code == CLI_OK && ++count < limit && walk->cursor > 0);
    table_print(&walk->table);
    code = code != CLI_IO_ERROR ? console_flush(code) : code;
    if (code == CLI_NOT_FOUND && walk->oldest > larger(walk->first, 1)) {
        log_message(
            "consens history: the node's history begins at revision %" PRIu64 "%s",
            walk->oldest, count == 0 ? ", and the key has not existed since" : "");
    } else if (code == CLI_NOT_FOUND && count == 0) {
        log_message("consens history: the key has never existed");
    }
    if (code == CLI_NOT_FOUND && count == 0 && is_prefix(walk)) {
        log_message("consens history: for the keys that begin with it, add --prefix");
    } else if (code == CLI_NOT_FOUND && walk->oldest > larger(walk->first, 1)) {
        walk_explain_backups(walk);
    }
    return code == CLI_NOT_FOUND && count > 0 ? CLI_OK : code;
}

/* A day without a time means its start, as for journalctl. */
static bool read_since(const char *text, uint64_t *out_s, struct error *out_error)
{
    const uint64_t now_s = clock_wall_us() / 1000000;
    struct error midnight = {};
    error_add(&midnight, "%s 00:00", text);
    return local_time_parse(text, now_s, out_s, out_error) ||
           (text[0] != '\0' &&
            local_time_parse(midnight.text, now_s, out_s, &(struct error){}));
}

int cli_run_history(struct remote *remote)
{
    const struct history_options *options = remote->own;
    const struct value_rule count = {.type = VALUE_COUNT,
                                     .min = 1,
                                     .max = options->is_prefix ? WRITES_MAX : INT64_MAX};
    uint64_t limit = options->is_prefix ? WRITES_DEFAULT : UINT64_MAX;
    uint64_t timeout_ms = 0;
    if (remote->arguments.count != 1 ||
        (options->since != nullptr && !options->is_prefix)) {
        log_message(
            "consens history: name one key: consens history KEY, or one prefix: consens "
            "history --prefix PREFIX [--since TIME]");
        return CLI_USAGE;
    }
    if (!remote_read_number(remote, OPTION_LIMIT, count, &limit) ||
        !remote_read_timeout(remote, &timeout_ms)) {
        return CLI_USAGE;
    }
    struct history_walk walk = {
        .remote = remote,
        .key = view_of_text(remote->arguments.values[0]),
        .limit = options->is_prefix ? limit : smaller(limit, WRITES_DEFAULT)};
    if (!remote->is_json) {
        walk.table =
            table_of(options->is_prefix ? "REVISION\tTIME\tAGE\tEVENT\t!USER\tKEYS"
                                        : "REVISION\tTIME\tAGE\tEVENT\t!USER\tVALUE");
    }
    struct error error = {};
    if (options->since != nullptr && !read_since(options->since, &walk.since_s, &error)) {
        log_message("consens history: --since: \"%.64s\" %s", options->since, error.text);
        return CLI_USAGE;
    }
    int code = cluster_query_open(remote, &walk.query);
    code = code == CLI_OK ? walk_choose_node(&walk, remote) : code;
    if (code == CLI_OK) {
        code = options->is_prefix ? history_print_prefix(&walk)
                                  : print_changes(&walk, limit);
    }
    walk_close(&walk);
    return code;
}
