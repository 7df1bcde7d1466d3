/*
 * list.c - `consens ls` prints names, rows or sizes; `consens export` prints everything that
 * `consens import` needs to recreate the keys.
 *
 * The output is spooled until the last page has arrived. So a slow reader cannot make the history
 * lose the pages' revision, and a reader gets nothing from a command that fails.
 */
#include "cli/keys/list.h"

#include "base/duration.h"
#include "base/escape.h"
#include "base/fs/files.h"
#include "base/log.h"
#include "base/plural.h"
#include "base/text.h"
#include "cli/commands.h"
#include "cli/console.h"
#include "cli/import/import_file.h"
#include "cli/output.h"
#include "cli/remote/at.h"
#include "cli/remote/from.h"
#include "cli/remote/items.h"
#include "cli/remote/key_scan.h"
#include "cli/spool.h"
#include "cli/terminal/table.h"
#include "cli/terminal/terminal.h"
#include "engine/kv/store/list_page.h"
#include "node/start/backup.h"

#include <string.h>
#include <unistd.h>

struct list_options {
    bool is_long;
    bool shows_sizes;
    bool ends_with_zero;
};

static const struct list_options *options_of(const struct remote *remote)
{
    return remote->own;
}

const struct cli_option cli_list_options[] = {
    {"long", nullptr, REMOTE_OWN(struct list_options, is_long), .letter = 'l',
     .help = "print each key with its TTL, revision and value"},
    {"null", nullptr, REMOTE_OWN(struct list_options, ends_with_zero), .letter = '0',
     .help = "end each key with a zero byte, for xargs -0"},
    {"sizes", nullptr, REMOTE_OWN(struct list_options, shows_sizes),
     .help = "print the bytes and the number of keys of each group.\n"
             "The default delimiter is /"},
    {"from", "BACKUP", CLI_FIELD(struct remote, backup),
     .help = "with --sizes, read this file instead of a cluster"},
    {},
};

const struct cli_option cli_export_options[] = {
    {"from", "BACKUP", CLI_FIELD(struct remote, backup),
     .help = "read a backup, or a snapshot of etcd, instead of\n"
             "a cluster. In a directory: the cluster's newest\n"
             "backup, or the last one before --at"},
    {},
};

struct list_output {
    const struct remote *remote;
    consens_client_t *client;
    struct key_range range;
    struct spool spool;
    int code; // of a printed error, or CLI_OK
    bool is_json;
    bool is_terminal;
    bool is_marked; // the first and the last line get the marks of an export
    bool shows_progress;
    uint64_t keys;
    struct cs_buffer group; // --sizes: the name of the present one
    uint64_t group_keys;
    uint64_t group_bytes;
    bool is_long;
    bool has_users;
    bool has_values;
    struct table table; // without a heading, the lines are not aligned
};

/* Names are printed verbatim, except that control characters are masked on a terminal. */
static void put_name(struct list_output *listing, struct cs_view name)
{
    struct cs_buffer *out = &listing->spool.tail;
    const char end = options_of(listing->remote)->ends_with_zero ? '\0' : '\n';
    const char *advice = memchr(name.data, 0, name.bytes) != nullptr
                             ? "use --json or -l"
                             : "add -0 for xargs -0, or use --json";
    buffer_append(out, name.data, name.bytes);
    if (listing->is_terminal) {
        escape_mask(out->data + out->bytes - name.bytes, name.bytes);
    } else if (!console_check_name(listing->remote->command, name, end, advice)) {
        listing->code = CLI_USAGE;
    }
    buffer_append(out, &end, 1);
}

/* Replaces the closing brace of the last line. */
static void put_mark(struct list_output *listing, const char *mark)
{
    listing->spool.tail.bytes -= strlen("}\n");
    text_format(&listing->spool.tail, "%s\n", mark);
}

/*
 * For -l: key, TTL, revision, user and value, separated by tabs. The TTL is as --ttl takes it, or
 * else says what the key ends with. The value is last, because it alone may be empty.
 */
static void put_long(struct list_output *listing, const struct response_item *item)
{
    struct cs_buffer *out = &listing->spool.tail;
    escape_append(out, item->key);
    if (item->is_prefix) {
        text_append(out, "\t-\t-");
    } else {
        text_append(out, item->ttl_ms != 0       ? "\t"
                         : item->lease != 0      ? "\tlease"
                         : item->owner.bytes > 0 ? "\towner"
                                                 : "\t-");
        duration_append(out, item->ttl_ms);
        text_append(out, "\t");
        text_append_u64(out, item->modified_revision);
    }
    if (listing->has_users) {
        text_append(out, "\t");
        items_put_user(out, item->user);
    }
    if (listing->has_values) {
        text_append(out, "\t");
        escape_append(out, item->value);
    }
    text_append(out, "\n");
}

/* For --sizes: appends the totals of the current group, if there is one, and resets them. */
static void end_group(struct list_output *listing)
{
    struct cs_buffer *out = &listing->spool.tail;
    if (listing->group_keys > 0 && listing->is_json) {
        struct json json = json_open_line(out);
        json_put_bytes(&json, "name", view_of_buffer(&listing->group));
        json_put_u64(&json, "bytes", listing->group_bytes);
        json_put_u64(&json, "keys", listing->group_keys);
        json_close_line(&json);
    } else if (listing->group_keys > 0) {
        if (listing->is_terminal) {
            text_append(out, terminal_bytes(listing->group_bytes).text);
        } else {
            text_append_u64(out, listing->group_bytes);
        }
        text_format(out, "\t%llu\t", (unsigned long long)listing->group_keys);
        escape_append(out, view_of_buffer(&listing->group));
        text_append(out, "\n");
    }
    listing->group.bytes = listing->group_keys = listing->group_bytes = 0;
}

/*
 * For --sizes: counts the key under its name up to the first delimiter after the prefix. Keys
 * arrive in order, so only one group is in memory at a time.
 */
static void add_to_group(struct list_output *listing, const struct response_item *item)
{
    const char *given = listing->remote->values[OPTION_DELIMITER];
    struct cs_view name = item->key;
    size_t from = range_common_prefix(listing->range).bytes;
    const uint8_t *end = from < name.bytes
                             ? memchr(name.data + from, given != nullptr ? given[0] : '/',
                                      name.bytes - from)
                             : nullptr;
    name.bytes = end != nullptr ? (size_t)(end - name.data) + 1 : name.bytes;
    if (view_compare(name, view_of_buffer(&listing->group)) != 0) {
        end_group(listing);
        buffer_append(&listing->group, name.data, name.bytes);
    }
    listing->group_keys++;
    listing->group_bytes += item->key.bytes + item->value.bytes;
}

/* Prints and empties the spool. */
static void write_out(struct list_output *listing)
{
    struct cs_view chunk;
    uint64_t at = 0;
    bool is_read = true;
    console_clear_progress();
    while ((is_read = spool_read(&listing->spool, &at, &chunk)) && chunk.bytes > 0) {
        if (listing->table.heading != nullptr) {
            buffer_append(&listing->table.rows, chunk.data, chunk.bytes);
            table_print(&listing->table);
        } else {
            (void)fwrite(chunk.data, 1, chunk.bytes, stdout);
        }
    }
    if (!is_read) {
        log_message("consens %s: the temporary file cannot be read: %s",
                    listing->remote->command, files_strerror(listing->spool.error).text);
    }
    listing->code = console_flush(is_read ? CLI_OK : CLI_IO_ERROR);
    spool_fini(&listing->spool);
}

/* Formats or counts one key. Keys from a cluster and from a backup thus give the same output. */
static void put_item(struct list_output *listing, const struct response_item *item)
{
    if (listing->is_marked && listing->keys == 1) {
        put_mark(listing, IMPORT_FIRST_MARK);
    }
    if (!spool_settle(&listing->spool)) {
        write_out(listing); // without room for the spool, the output goes on in parts
    }
    listing->keys++;
    if (options_of(listing->remote)->shows_sizes) {
        add_to_group(listing, item);
    } else if (listing->is_long) {
        put_long(listing, item);
    } else if (listing->is_json) {
        response_json_put_exported(&listing->spool.tail, item);
        text_append(&listing->spool.tail, "\n");
    } else {
        put_name(listing, item->key);
    }
    if (listing->shows_progress) {
        console_show_progress(listing->keys, UINT64_MAX);
    }
}

static int print_count(void *context, const struct consens_answer *page)
{
    const struct list_output *listing = context;
    if (listing->is_json) {
        (void)printf("{\"count\":%llu,\"revision\":%llu}\n",
                     (unsigned long long)page->count, (unsigned long long)page->revision);
    } else {
        (void)printf("%llu\n", (unsigned long long)page->count);
    }
    return console_flush(CLI_OK);
}

static int print_page(void *context, const struct consens_answer *page)
{
    struct list_output *listing = context;
    for (uint32_t i = 0; i < page->item_count && listing->code == CLI_OK; i++) {
        struct response_item item = items_convert(page->items[i]);
        item.lease = page->items[i]->lease;
        put_item(listing, &item);
    }
    return listing->code == CLI_OK ? CLI_CONTINUE : listing->code;
}

/* Visits one key of a loaded backup. False ends the walk, at the end of the range. */
static bool print_stored(void *context, const struct kv_item *item)
{
    struct list_output *listing = context;
    if (!range_reaches(listing->range, item->key)) {
        return false;
    }
    struct response_item converted = response_item_of(item, true);
    converted.lease = item->lease;
    put_item(listing, &converted);
    return listing->code == CLI_OK;
}

/* It uses the highest limits, because the settings of the backup's cluster are unknown. */
int list_load_backup(const char *command, const char *path, struct backup *out_backup)
{
    const struct settings settings = {.limit_key_bytes = LIMIT_KEY_BYTES,
                                      .limit_value_bytes = LIMIT_VALUE_BYTES,
                                      .limit_memory_bytes = UINT64_MAX};
    struct progress_bar progress = progress_bar_of_stderr();
    const struct backup_source source = {.path = path,
                                         .settings = &settings,
                                         .progress = &progress};
    struct error error = {};
    const int code = backup_check_wrapping(path, &error)
                         ? backup_read(&source, out_backup, &error)
                         : CLI_USAGE;
    progress_bar_clear(&progress);
    return code == CLI_OK ? code : console_fail(command, code, &error);
}

/* For --from: lists the keys of a backup, without a cluster. */
static int print_backup(struct list_output *listing)
{
    const struct remote *remote = listing->remote;
    struct backup backup = {};
    for (int id = 0; id < OPTION_COUNT; id++) {
        if (remote->values[id] != nullptr && id != OPTION_END && id != OPTION_DELIMITER &&
            id != OPTION_TIMEOUT) {
            log_message("consens %s: --from reads the one revision of a file; "
                        "select keys only by a prefix and --end",
                        remote->command);
            return CLI_USAGE;
        }
    }
    const int code = list_load_backup(remote->command, remote->backup, &backup);
    if (code == CLI_OK) {
        kv_walk_from(backup.kv, listing->range.key, print_stored, listing);
    }
    backup_fini(&backup);
    return code;
}

static int
print_keys(struct remote *remote, struct key_scan *scan, struct list_output *listing)
{
    int code = from_apply(remote);
    code = code == CLI_OK ? at_apply(remote) : code;
    if (code != CLI_OK) {
        return code;
    }
    scan->prefix = remote->arguments.count > 0 ? remote->arguments.values[0] : nullptr;
    scan->visit = remote->flags[OPTION_COUNT_KEYS] ? print_count : print_page;
    scan->context = listing;
    listing->remote = remote;
    listing->range = (struct key_range){view_of_text(scan->prefix),
                                        view_of_text(remote->values[OPTION_END])};
    code = remote->backup != nullptr ? print_backup(listing)
                                     : remote_connect(remote, &listing->client);
    if (listing->client != nullptr) {
        code = key_scan_run(remote, listing->client, scan);
    }
    if (code == CLI_OK && listing->code == CLI_OK) {
        end_group(listing);
        if (listing->is_marked && listing->keys > 1) {
            char mark[sizeof IMPORT_MARK IMPORT_COUNT_END + 20];
            (void)snprintf(mark, sizeof mark, IMPORT_MARK "%llu" IMPORT_COUNT_END,
                           (unsigned long long)listing->keys);
            put_mark(listing, mark);
        }
        write_out(listing);
    }
    console_clear_progress();
    consens_client_destroy(&listing->client);
    spool_fini(&listing->spool);
    buffer_fini(&listing->group);
    return code == CLI_OK ? listing->code : code;
}

static bool read_page_options(const struct remote *remote, uint64_t *out_limit)
{
    const struct value_rule rule = {.type = VALUE_COUNT, .min = 1, .max = INT64_MAX};
    if (!remote_read_number(remote, OPTION_LIMIT, rule, out_limit)) {
        return false;
    }
    if (remote->values[OPTION_DELIMITER] != nullptr &&
        strlen(remote->values[OPTION_DELIMITER]) != 1) {
        log_message("consens %s: --delimiter: \"%.64s\" is invalid: expected one "
                    "ASCII character, such as /",
                    remote->command, remote->values[OPTION_DELIMITER]);
        return false;
    }
    return true;
}

/* Returns false after printing an error. */
static bool check_long(const struct remote *remote)
{
    const char *other = remote->is_json                    ? "json"
                        : remote->flags[OPTION_COUNT_KEYS] ? "count"
                        : options_of(remote)->shows_sizes  ? "sizes"
                        : remote->backup != nullptr        ? "from"
                                                           : nullptr;
    if (other != nullptr) {
        log_message("consens ls: -l excludes --%s; %s", other,
                    remote->backup != nullptr
                        ? "\"consens export --from BACKUP\" prints a backup's values"
                        : "each selects a format, so omit one of them");
    }
    return other == nullptr;
}

static struct table table_for(const struct remote *remote,
                              const struct list_output *listing)
{
    if (listing->is_long) {
        return table_of(listing->has_values ? "KEY\tTTL\tREVISION\t!USER\t~VALUE"
                                            : "KEY\tTTL\tREVISION\t!USER");
    }
    // The last group comes after the last page, and must not shift the columns.
    return options_of(remote)->shows_sizes && !remote->is_json
               ? table_of(">    SIZE\t>    KEYS\tNAME")
               : (struct table){};
}

int cli_run_list(struct remote *remote)
{
    const bool is_long =
        options_of(remote)->is_long || (remote->flags[OPTION_USERS] && !remote->is_json);
    struct key_scan scan = {.wants_leases = is_long || remote->is_json,
                            .is_ungrouped = options_of(remote)->shows_sizes};
    if (options_of(remote)->ends_with_zero &&
        (scan.wants_leases || options_of(remote)->shows_sizes ||
         remote->flags[OPTION_COUNT_KEYS])) {
        log_message("consens ls: -0 excludes -l, --json, --sizes and --count, whose "
                    "output is safe with any key");
        return CLI_USAGE;
    }
    if (!read_page_options(remote, &scan.limit) || (is_long && !check_long(remote))) {
        return CLI_USAGE;
    }
    if (options_of(remote)->shows_sizes
            ? remote->flags[OPTION_COUNT_KEYS] || scan.limit > 0
            : remote->backup != nullptr) {
        log_message("consens ls: %s", options_of(remote)->shows_sizes
                                          ? "--sizes excludes --count and --limit"
                                          : "--from needs --sizes");
        return CLI_USAGE;
    }
    scan.is_keys_only = !options_of(remote)->shows_sizes &&
                        (!(remote->is_json || is_long) || remote->flags[OPTION_KEYS]);
    scan.wants_users = scan.wants_leases;
    if (remote->flags[OPTION_COUNT_KEYS]) {
        scan = (struct key_scan){.is_keys_only = true, .limit = 1};
    }
    struct list_output listing = {.is_json = remote->is_json,
                                  .is_terminal = terminal_is(stdout),
                                  .is_long = is_long,
                                  .has_users =
                                      remote->flags[OPTION_USERS] || terminal_is(stdout),
                                  .has_values = !scan.is_keys_only};
    listing.table = table_for(remote, &listing);
    return print_keys(remote, &scan, &listing);
}

int cli_run_export(struct remote *remote)
{
    struct key_scan scan = {.wants_leases = true};
    if (!cli_allow_arguments(remote->command, &remote->arguments, 1,
                             "it takes one prefix and writes to stdout")) {
        return CLI_USAGE;
    }
    (void)output_make_private(STDOUT_FILENO); // as for a backup
    struct list_output listing = {.is_json = true,
                                  .is_marked = true,
                                  .shows_progress =
                                      terminal_is(stderr) && !terminal_is(stdout)};
    int code = print_keys(remote, &scan, &listing);
    if (code == CLI_OK && listing.shows_progress) {
        (void)fprintf(stderr, "%s\n", plural_of(listing.keys, "key").text);
    }
    return code;
}
