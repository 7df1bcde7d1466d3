/*
 * list.c - `consens ls` prints names, rows or sizes; `consens export` prints everything that
 * `consens import` needs to recreate the keys.
 */
#include "cli/keys/list.h"

#include "base/duration.h"
#include "base/escape.h"
#include "base/log.h"
#include "base/plural.h"
#include "base/text.h"
#include "cli/commands.h"
#include "cli/console.h"
#include "cli/output.h"
#include "cli/remote/at.h"
#include "cli/remote/from.h"
#include "cli/remote/items.h"
#include "cli/remote/key_scan.h"
#include "cli/terminal/table.h"
#include "cli/terminal/terminal.h"
#include "client/request.h"
#include "kv/store/list_page.h"
#include "node/starting/backup.h"

#include <string.h>
#include <unistd.h>

enum { HEADS_AT_ONCE = 250, WRITTEN_BYTES = 64 * 1024 };

const struct cli_option cli_list_options[] = {
    {"long", NULL, CLI_FIELD(struct remote, shows_all), .letter = 'l',
     .help = "print each key with its TTL, revision and value"},
    {"sizes", NULL, CLI_FIELD(struct remote, shows_sizes),
     .help = "print the bytes and the number of keys of each group.\n"
             "The default delimiter is /"},
    {"from", "BACKUP", CLI_FIELD(struct remote, backup),
     .help = "with --sizes, read this file instead of a cluster"},
    {0},
};

const struct cli_option cli_export_options[] = {
    {"from", "BACKUP", CLI_FIELD(struct remote, backup),
     .help = "read a backup, or a snapshot of etcd, instead of\n"
             "a cluster. In a directory: the cluster's newest\n"
             "backup, or the last one before --at"},
    {0},
};

struct list_output {
    const struct remote *remote;
    consens_client_t *client;
    struct key_range range;
    struct cs_buffer out; // not written yet
    FILE *file;           // NULL: stdout
    bool is_json;
    bool is_terminal;
    bool shows_progress;
    bool shows_leases;
    bool has_leases;
    bool has_warned;
    uint64_t keys;
    uint64_t revision;      // of the first page
    struct cs_buffer group; // --sizes: the name of the present one
    uint64_t group_keys;
    uint64_t group_bytes;
    bool is_long;
    bool has_values;
    struct table table; // without a heading, the lines are not aligned
};

/* Names are printed verbatim, except that control characters are masked on a terminal. */
static void put_name(struct list_output *listing, struct cs_view name)
{
    size_t from = listing->out.bytes;
    buffer_append(&listing->out, name.data, name.bytes);
    if (listing->is_terminal || listing->remote->shows_sizes) {
        escape_mask(listing->out.data + from, name.bytes);
    }
    buffer_append(&listing->out, "\n", 1);
}

/*
 * For -l: key, TTL, revision and value, separated by tabs. The TTL is as --ttl takes it, or else
 * says what the key ends with. The value is last, because it alone may be empty.
 */
static void put_long(struct list_output *listing, const struct response_item *item)
{
    struct cs_buffer *out = &listing->out;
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
    if (listing->has_values) {
        text_append(out, "\t");
        escape_append(out, item->value);
    }
    text_append(out, "\n");
}

/* For --sizes: appends the totals of the current group, if there is one, and resets them. */
static void end_group(struct list_output *listing)
{
    if (listing->group_keys > 0 && listing->is_json) {
        struct json json = json_open_line(&listing->out);
        json_put_bytes(&json, "name", view_of_buffer(&listing->group));
        json_put_u64(&json, "bytes", listing->group_bytes);
        json_put_u64(&json, "keys", listing->group_keys);
        json_close_line(&json);
    } else if (listing->group_keys > 0) {
        if (listing->is_terminal) {
            text_append(&listing->out, terminal_bytes(listing->group_bytes).text);
        } else {
            text_append_u64(&listing->out, listing->group_bytes);
        }
        text_format(&listing->out, "\t%llu\t", (unsigned long long)listing->group_keys);
        put_name(listing, view_of_buffer(&listing->group));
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
    const uint8_t *end =
        from < name.bytes
            ? memchr(name.data + from, given != NULL ? given[0] : '/', name.bytes - from)
            : NULL;
    name.bytes = end != NULL ? (size_t)(end - name.data) + 1 : name.bytes;
    if (view_compare(name, view_of_buffer(&listing->group)) != 0) {
        end_group(listing);
        buffer_append(&listing->group, name.data, name.bytes);
    }
    listing->group_keys++;
    listing->group_bytes += item->key.bytes + item->value.bytes;
}

/* Formats or counts one key. Keys from a cluster and from a backup thus give the same output. */
static void put_item(struct list_output *listing, const struct response_item *item)
{
    listing->keys++;
    if (listing->remote->shows_sizes) {
        add_to_group(listing, item);
    } else if (listing->is_long) {
        put_long(listing, item);
    } else if (listing->is_json) {
        listing->has_leases |= item->lease != 0;
        response_json_put_exported(&listing->out, item);
        buffer_append(&listing->out, "\n", 1);
    } else {
        put_name(listing, item->key);
    }
}

static void write_out(struct list_output *listing)
{
    if (listing->shows_progress) {
        console_show_progress(listing->keys, UINT64_MAX);
    }
    if (listing->out.bytes > 0 && listing->table.heading != NULL) {
        listing->table.rows = listing->out;
        listing->out = (struct cs_buffer){0};
        table_print(&listing->table);
    }
    if (listing->out.bytes > 0) {
        (void)fwrite(listing->out.data, 1, listing->out.bytes,
                     listing->file != NULL ? listing->file : stdout);
    }
    listing->out.bytes = 0;
}

static void check_revision(struct list_output *listing, const struct consens_answer *page)
{
    if (listing->keys == 0) {
        listing->revision = page->revision;
    } else if (page->revision != listing->revision && !listing->has_warned) {
        listing->has_warned = true;
        console_clear_progress();
        log_message("consens %s: warning: the first %llu keys are from revision %llu, "
                    "the rest from others: the node's history does not have that "
                    "revision. Run the command again. If this recurs, raise "
                    "server/limits/history, or upgrade a node that runs a release "
                    "before 0.4.0",
                    listing->remote->command, (unsigned long long)listing->keys,
                    (unsigned long long)listing->revision);
    }
}

/*
 * Exports up to HEADS_AT_ONCE keys of the page, and requests the lease of each: a node before
 * release 0.8.0 only says that some key of a page has one. Returns the exit code.
 */
static int put_with_leases(struct list_output *listing,
                           const struct consens_answer *page,
                           uint32_t from)
{
    consens_future_t *futures[HEADS_AT_ONCE];
    const struct consens_item *const *items = page->items + from;
    uint32_t count = 0;
    int code = CLI_OK;
    for (; count < HEADS_AT_ONCE && from + count < page->item_count; count++) {
        consens_request_t *head =
            consens_request_head(items[count]->key, items[count]->key_bytes);
        if (listing->remote->values[OPTION_REVISION] == NULL) {
            request_set_option(head, OPTION_PREFER_REVISION,
                               (struct option_value){.number = page->revision});
        }
        (void)remote_set_options(listing->remote, head);
        futures[count] = remote_send(listing->client, head);
    }
    for (uint32_t i = 0; i < count; i++) {
        const struct consens_answer *head = consens_future_get(futures[i]);
        struct response_item item = items_convert(items[i]);
        item.lease = head->lease;
        if (code == CLI_OK && (head->code == CONSENS_OK || item.is_prefix)) {
            put_item(listing, &item);
        } else if (code == CLI_OK && head->code != CONSENS_NOT_FOUND) {
            code = remote_check(listing->remote, head);
        }
        consens_future_destroy(&futures[i]);
    }
    return code;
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
    bool lacks_leases = listing->shows_leases && page->lease != 0;
    int code = CLI_OK;
    check_revision(listing, page);
    for (uint32_t i = 0; lacks_leases && i < page->item_count && code == CLI_OK;
         i += HEADS_AT_ONCE) {
        code = put_with_leases(listing, page, i);
    }
    for (uint32_t i = 0; !lacks_leases && i < page->item_count; i++) {
        struct response_item item = items_convert(page->items[i]);
        item.lease = page->items[i]->lease;
        put_item(listing, &item);
    }
    write_out(listing);
    return console_flush(code == CLI_OK ? CLI_CONTINUE : code);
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
    if (listing->out.bytes >= WRITTEN_BYTES) {
        write_out(listing);
    }
    return true;
}

/*
 * For --from: loads a backup into memory and lists its keys, without a cluster. It uses the highest
 * limits, because the settings of the backup's cluster are unknown.
 */
static int print_backup(struct list_output *listing)
{
    const struct remote *remote = listing->remote;
    const struct settings settings = {.limit_key_bytes = LIMIT_KEY_BYTES,
                                      .limit_value_bytes = LIMIT_VALUE_BYTES,
                                      .limit_memory_bytes = UINT64_MAX};
    struct progress_bar progress = progress_bar_of_stderr();
    const struct backup_source source = {.path = remote->backup,
                                         .settings = &settings,
                                         .progress = &progress};
    struct backup backup = {0};
    struct error error = {0};
    for (int id = 0; id < OPTION_COUNT; id++) {
        if (remote->values[id] != NULL && id != OPTION_END && id != OPTION_DELIMITER &&
            id != OPTION_TIMEOUT) {
            log_message("consens %s: --from reads the one revision of a file; "
                        "select keys only by a prefix and --end",
                        remote->command);
            return CLI_USAGE;
        }
    }
    int code = backup_check_wrapping(source.path, &error)
                   ? backup_read(&source, &backup, &error)
                   : CLI_USAGE;
    progress_bar_clear(&progress);
    if (code == CLI_OK) {
        kv_walk_from(backup.kv, listing->range.key, print_stored, listing);
    } else {
        log_message("consens %s: %s", remote->command, error.text);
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
    scan->prefix = remote->arguments.count > 0 ? remote->arguments.values[0] : NULL;
    scan->visit = remote->flags[OPTION_COUNT_KEYS] ? print_count : print_page;
    scan->context = listing;
    listing->remote = remote;
    listing->range = (struct key_range){view_of_text(scan->prefix),
                                        view_of_text(remote->values[OPTION_END])};
    code = remote->backup != NULL ? print_backup(listing)
                                  : remote_connect(remote, &listing->client);
    if (listing->client != NULL) {
        code = key_scan_run(remote, listing->client, scan);
    }
    if (code == CLI_OK) {
        end_group(listing);
        write_out(listing);
    }
    console_clear_progress();
    consens_client_destroy(&listing->client);
    buffer_fini(&listing->out);
    buffer_fini(&listing->group);
    return code;
}

static bool read_page_options(const struct remote *remote, uint64_t *out_limit)
{
    const struct value_rule rule = {.type = VALUE_COUNT, .min = 1, .max = INT64_MAX};
    if (!remote_read_number(remote, OPTION_LIMIT, rule, out_limit)) {
        return false;
    }
    if (remote->values[OPTION_DELIMITER] != NULL &&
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
                        : remote->shows_sizes              ? "sizes"
                        : remote->backup != NULL           ? "from"
                                                           : NULL;
    if (other != NULL) {
        log_message("consens ls: -l excludes --%s; %s", other,
                    remote->backup != NULL
                        ? "\"consens export --from BACKUP\" prints a backup's values"
                        : "each selects a format, so omit one of them");
    }
    return other == NULL;
}

int cli_run_list(struct remote *remote)
{
    const bool is_long = remote->shows_all;
    struct key_scan scan = {.wants_leases = is_long};
    if (!read_page_options(remote, &scan.limit) || (is_long && !check_long(remote))) {
        return CLI_USAGE;
    }
    if (remote->shows_sizes ? remote->flags[OPTION_COUNT_KEYS] || scan.limit > 0
                            : remote->backup != NULL) {
        log_message("consens ls: %s", remote->shows_sizes
                                          ? "--sizes excludes --count and --limit"
                                          : "--from needs --sizes");
        return CLI_USAGE;
    }
    scan.is_keys_only = !remote->shows_sizes &&
                        (!(remote->is_json || is_long) || remote->flags[OPTION_KEYS]);
    if (remote->flags[OPTION_COUNT_KEYS]) {
        scan = (struct key_scan){.is_keys_only = true, .limit = 1};
    }
    struct list_output listing = {.is_json = remote->is_json,
                                  .is_terminal = terminal_is(stdout),
                                  .shows_leases = is_long,
                                  .is_long = is_long,
                                  .has_values = !scan.is_keys_only};
    if (is_long) {
        listing.table = table_of(listing.has_values ? "KEY\tTTL\tREVISION\t~VALUE"
                                                    : "KEY\tTTL\tREVISION");
    } else if (remote->shows_sizes && !remote->is_json) {
        // The last group comes after the last page, and must not shift the columns.
        listing.table = table_of(">    SIZE\t>    KEYS\tNAME");
    }
    return print_keys(remote, &scan, &listing);
}

/* Exports to a file, for `rollback` and `undo`, which compare such exports. */
int list_export(struct remote *remote, FILE *file)
{
    struct key_scan scan = {.wants_leases = true};
    struct list_output listing = {.file = file,
                                  .is_json = true,
                                  .shows_leases = true,
                                  .shows_progress = true};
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
                                  .shows_leases = true,
                                  .shows_progress =
                                      terminal_is(stderr) && !terminal_is(stdout)};
    int code = print_keys(remote, &scan, &listing);
    if (listing.has_leases) {
        log_message("consens export: warning: etcd leases are not exported, only their "
                    "IDs, so their keys would never expire after an import without "
                    "--keep-leases");
    }
    if (code == CLI_OK && listing.shows_progress) {
        (void)fprintf(stderr, "%s\n", plural_of(listing.keys, "key").text);
    }
    return code;
}
