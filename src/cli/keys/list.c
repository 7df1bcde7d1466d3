/*
 * list.c - `consens ls` prints key names; `consens export` prints everything that `consens import`
 * needs to recreate the keys.
 */
#include "base/escape.h"
#include "base/log.h"
#include "base/plural.h"
#include "cli/commands.h"
#include "cli/console.h"
#include "cli/remote/items.h"
#include "cli/remote/key_scan.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

struct list_output {
    const char *command;
    struct cs_buffer out; // of one page
    bool is_json;
    bool is_terminal;
    bool shows_progress;
    uint64_t keys;
    uint64_t revision; // of the first page
    bool has_warned;
    bool warns_of_leases;
};

/* Names are printed verbatim, except that control characters are masked on a terminal. */
static void put_name(struct list_output *listing, const struct consens_item *item)
{
    size_t from = listing->out.bytes;
    buffer_append(&listing->out, item->key, item->key_bytes);
    if (listing->is_terminal) {
        escape_mask(listing->out.data + from, item->key_bytes);
    }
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
                    "revision. Raise server/limits/history, or upgrade a node that runs "
                    "a release before 0.4.0",
                    listing->command, (unsigned long long)listing->keys,
                    (unsigned long long)listing->revision);
    }
}

static void check_leases(struct list_output *listing, const struct consens_answer *page)
{
    if (page->lease != 0 && listing->warns_of_leases) {
        listing->warns_of_leases = false;
        console_clear_progress();
        log_message("consens %s: warning: etcd leases are not exported, so their keys "
                    "would never expire after an import. consens snapshot save "
                    "includes them",
                    listing->command);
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
    listing->out.bytes = 0;
    check_revision(listing, page);
    check_leases(listing, page);
    if (listing->is_json) {
        const struct consens_result details = items_details_of(page);
        items_put_lines(&listing->out, &details);
    } else {
        for (uint32_t i = 0; i < page->item_count; i++) {
            put_name(listing, page->items[i]);
            buffer_append(&listing->out, "\n", 1);
        }
    }
    listing->keys += page->item_count;
    if (listing->shows_progress) {
        console_show_progress(listing->keys, UINT64_MAX);
    }
    console_write(listing->out.data, listing->out.bytes);
    return console_flush(CLI_CONTINUE);
}

static int print_keys(const struct remote *remote,
                      struct key_scan *scan,
                      struct list_output *listing)
{
    consens_client_t *client = NULL;
    int code = remote_connect(remote, &client);
    if (code != CLI_OK) {
        return code;
    }
    scan->prefix = remote->arguments.count > 0 ? remote->arguments.values[0] : NULL;
    scan->visit = remote->flags[OPTION_COUNT_KEYS] ? print_count : print_page;
    listing->command = remote->command;
    scan->context = listing;
    code = key_scan_run(remote, client, scan);
    console_clear_progress();
    consens_client_destroy(&client);
    buffer_fini(&listing->out);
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

int cli_run_list(struct remote *remote)
{
    struct key_scan scan = {0};
    if (!read_page_options(remote, &scan.limit)) {
        return CLI_USAGE;
    }
    scan.is_keys_only = !remote->is_json || remote->flags[OPTION_KEYS];
    if (remote->flags[OPTION_COUNT_KEYS]) {
        scan = (struct key_scan){.is_keys_only = true, .limit = 1};
    }
    struct list_output listing = {.is_json = remote->is_json,
                                  .is_terminal = isatty(STDOUT_FILENO) != 0};
    return print_keys(remote, &scan, &listing);
}

int cli_run_export(struct remote *remote)
{
    struct key_scan scan = {0};
    if (!cli_allow_arguments(remote->command, &remote->arguments, 1,
                             "it takes one prefix and writes to stdout")) {
        return CLI_USAGE;
    }
    struct list_output listing = {.is_json = true,
                                  .warns_of_leases = true,
                                  .shows_progress = isatty(STDERR_FILENO) != 0 &&
                                                    isatty(STDOUT_FILENO) == 0};
    int code = print_keys(remote, &scan, &listing);
    if (code == CLI_OK && listing.shows_progress) {
        (void)fprintf(stderr, "%s\n", plural_of(listing.keys, "key").text);
    }
    return code;
}
