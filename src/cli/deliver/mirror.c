/*
 * mirror.c - keeps the copy of a prefix that `sync` and `env` deliver. Each change triggers a whole
 * new listing, so the copy never mixes revisions.
 */
#include "cli/deliver/mirror.h"

#include "base/alloc.h"
#include "base/clock.h"
#include "base/extremes.h"
#include "base/log.h"
#include "cli/console.h"
#include "cli/jobs/job.h"
#include "client/client.h"
#include "protocol/api/lock.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>

enum {
    PAUSE_MIN_MS = 100, // between the listings of a busy prefix, to coalesce changes
    CREDIT_MS = 400,    // a quiet prefix is listed four times before the first pause
    PAUSE_MAX_MS = 5000,
    REFRESH_MIN_MS = 5000,
    REFRESH_MAX_MS = 60 * 1000,
    REFRESH_BYTES_PER_MS = 32, // a larger prefix is read less often
    TIME_MAX_MS = 24 * 60 * 60 * 1000,
};

/* ---- the client's thread ------------------------------------------------------------ */

/* If the watch ends, the timer's next listing reports the reason or starts another. */
static void note_event(const struct consens_event *event, void *context)
{
    struct mirror *mirror = context;
    bool is_change = event->item_count > 0 || event->kind == CONSENS_EVENT_RESET;
    if (is_change && !atomic_exchange(&mirror->is_stale, true)) {
        job_wake();
    }
}

/* ---- the end of a listing ----------------------------------------------------------- */

static void forget_listing(struct mirror *mirror)
{
    consens_future_destroy(&mirror->future);
    consens_request_destroy(&mirror->list);
    key_set_fini(&mirror->next);
}

static void fail(struct mirror *mirror, int code, const char *reason)
{
    struct error error = {};
    (void)error_set(&error, "cannot read \"%.300s\": %s", mirror->prefix, reason);
    console_sanitize(error.text);
    forget_listing(mirror);
    consens_future_destroy(&mirror->watch); // the cluster may return with other revisions
    if (code == CLI_DENIED) {
        consens_client_destroy(&mirror->client); // the token may be replaced
    }
    if (!mirror->has_copy && clock_now_ms() >= mirror->give_up_ms) {
        report_line(mirror->remote->command, "%s", error.text);
        mirror->code = code;
        return;
    }
    retry_fail(&mirror->retry, &error);
    if (!mirror->has_copy) {
        mirror->retry.due_ms = smaller(mirror->retry.due_ms, mirror->give_up_ms);
    }
    mirror->refresh_ms = 0;
}

static void keep_watching(struct mirror *mirror, uint64_t revision)
{
    if (mirror->watch != nullptr && !consens_future_is_done(mirror->watch)) {
        return;
    }
    consens_request_t *request =
        consens_request_watch(mirror->prefix, strlen(mirror->prefix));
    (void)remote_set_options(mirror->remote, request);
    consens_request_set_since(request, revision);
    consens_request_set_keys_only(request);
    consens_future_destroy(&mirror->watch);
    mirror->watch = consens_watch(mirror->client, request, note_event, mirror);
    consens_request_destroy(&request);
}

/* Keeps the last copy, if any, in place of an empty listing, and says so at intervals. */
static void refuse_empty(struct mirror *mirror)
{
    bool gives_up = !mirror->has_copy && clock_now_ms() >= mirror->give_up_ms;
    mirror->is_changed = false;
    mirror->code = gives_up ? CLI_NOT_FOUND : CLI_OK;
    if (!gives_up && clock_now_ms() < mirror->warn_ms) {
        return;
    }
    mirror->warn_ms = clock_now_ms() + REPORT_REPEAT_MS;
    consens_future_destroy(&mirror->watch); // it may await a lost revision
    report_line(
        mirror->remote->command,
        "no key begins with \"%.300s\"; %s. Check the prefix and the endpoints, or "
        "pass --allow-empty if no keys is a valid configuration",
        mirror->prefix,
        gives_up           ? "nothing is delivered"
        : mirror->has_copy ? "keeping the last delivery until one does"
                           : "waiting until one does");
}

/* Makes the finished listing the copy to deliver, and notes whether its content is new. */
static void replace_copy(struct mirror *mirror)
{
    if (mirror->warn_ms != 0) {
        report_line(mirror->remote->command, "the prefix has keys, which are delivered");
    }
    mirror->warn_ms = 0;
    mirror->is_changed = view_compare(view_of_buffer(&mirror->keys.pairs),
                                      view_of_buffer(&mirror->next.pairs)) != 0;
    key_set_fini(&mirror->keys);
    mirror->keys = mirror->next;
    mirror->next = (struct key_set){};
    mirror->has_copy = true;
}

static void accept_listing(struct mirror *mirror)
{
    uint64_t now_ms = clock_now_ms();
    uint64_t revision = mirror->next.revision;
    retry_reset(&mirror->retry, "the prefix can be read again");
    if (key_set_is_empty(&mirror->next) && !mirror->remote->allows_empty) {
        refuse_empty(mirror);
    } else {
        replace_copy(mirror);
    }
    forget_listing(mirror);
    mirror->refresh_ms = UINT64_MAX;
    if (mirror->code == CLI_OK && (mirror->follows || !mirror->has_copy)) {
        uint64_t size_ms = mirror->keys.pairs.bytes / REFRESH_BYTES_PER_MS;
        mirror->refresh_ms = now_ms + smaller(REFRESH_MIN_MS + size_ms, REFRESH_MAX_MS);
        if (!mirror->has_copy) {
            mirror->refresh_ms = smaller(mirror->refresh_ms, mirror->give_up_ms);
        }
        // Constant changes keep the node busy for at most half of the time.
        uint64_t took_ms = now_ms - mirror->began_ms;
        uint64_t pause_ms = smaller(PAUSE_MIN_MS + took_ms, PAUSE_MAX_MS);
        mirror->retry.due_ms =
            pace_charge(&mirror->pace, mirror->began_ms, took_ms + pause_ms, CREDIT_MS);
        keep_watching(mirror, revision);
    }
}

/* ---- listing ------------------------------------------------------------------------ */

static void request_page(struct mirror *mirror)
{
    consens_future_destroy(&mirror->future);
    mirror->future = consens_send(mirror->client, mirror->list);
    consens_future_then(mirror->future, job_wake_callback, nullptr);
}

static void append_page(struct mirror *mirror, const struct consens_answer *page)
{
    size_t skip = strlen(mirror->prefix);
    mirror->next.revision = page->revision;
    for (uint32_t i = 0; i < page->item_count; i++) {
        const struct consens_item *item = page->items[i];
        const struct key_set_pair pair = {
            .name = view_of((const char *)item->key + skip, item->key_bytes - skip),
            .value = view_of(item->value, item->value_bytes),
            .created_revision = item->created_revision};
        // A lock's marker would need a directory with the name of the lock's file.
        if (!lock_is_marker(view_of(item->key, item->key_bytes),
                            view_of(item->owner, item->owner_bytes))) {
            key_set_append(&mirror->next, &pair);
        }
    }
}

/* True: the listing is complete. */
static bool take_page(struct mirror *mirror, const struct consens_answer *page)
{
    append_page(mirror, page);
    if (mirror->next.count > MIRROR_KEYS_MAX ||
        mirror->next.pairs.bytes > MIRROR_BYTES_MAX) {
        char text[128];
        (void)snprintf(text, sizeof text,
                       "it has more than %d keys or %d MiB; choose a longer prefix",
                       MIRROR_KEYS_MAX, MIRROR_BYTES_MAX >> 20);
        fail(mirror, CLI_USAGE, text);
    } else if (consens_request_next_page(mirror->list, page)) {
        request_page(mirror);
    } else {
        return true;
    }
    return false;
}

static bool take_response(struct mirror *mirror)
{
    const struct consens_answer *answer = consens_future_get(mirror->future);
    if (answer->code == CONSENS_OK) {
        return take_page(mirror, answer);
    }
    struct error reason = {};
    int code = remote_exit_code(answer);
    (void)error_set(&reason, "%s: %s", answer->word, answer->detail);
    fail(mirror, code == CLI_DENIED || code == CLI_USAGE ? code : CLI_NOT_APPLIED,
         reason.text);
    return false;
}

/* Reads the credential again after a failure, unless it came from a pipe. */
static void connect_client(struct mirror *mirror)
{
    const char *command = mirror->remote->command;
    struct target_options options = mirror->remote->target;
    struct target target;
    struct stat status;
    if (mirror->retry.pause_ms != 0 && options.token_file != nullptr &&
        stat(options.token_file, &status) == 0 && S_ISREG(status.st_mode) &&
        target_read_credential(command, &options) == CLI_OK &&
        target_find(command, &options, &target) == CLI_OK) {
        mirror->target = target;
    }
    mirror->client = target_connect(&mirror->target, TARGET_ANY_NODE);
}

static void begin_listing(struct mirror *mirror)
{
    if (mirror->client == nullptr) {
        connect_client(mirror);
    }
    if (mirror->client == nullptr) {
        fail(mirror, CLI_NOT_APPLIED, "no endpoint can be used");
        return;
    }
    client_bind(mirror->client, false);
    atomic_store(&mirror->is_stale, false);
    mirror->began_ms = clock_now_ms();
    mirror->list = consens_request_list(mirror->prefix, strlen(mirror->prefix));
    consens_request_set_limit(mirror->list, CONSENS_LIST_MAX);
    (void)remote_set_options(mirror->remote,
                             mirror->list); // mirror_open() has checked them
    request_page(mirror);
}

static uint64_t next_listing_ms(const struct mirror *mirror)
{
    if (mirror->future != nullptr || mirror->code != CLI_OK) {
        return UINT64_MAX;
    }
    return atomic_load(&mirror->is_stale) || mirror->refresh_ms < mirror->retry.due_ms
               ? mirror->retry.due_ms
               : mirror->refresh_ms;
}

bool mirror_step(struct mirror *mirror)
{
    if (clock_now_ms() >= next_listing_ms(mirror)) {
        begin_listing(mirror);
    }
    bool is_complete = mirror->future != nullptr &&
                       consens_future_is_done(mirror->future) && take_response(mirror);
    if (is_complete) {
        accept_listing(mirror);
    }
    return is_complete && mirror->has_copy;
}

int mirror_wait_ms(const struct mirror *mirror, uint64_t due_ms)
{
    uint64_t now_ms = clock_now_ms();
    uint64_t next_ms = smaller(next_listing_ms(mirror), due_ms);
    return next_ms <= now_ms ? 0 : (int)smaller(next_ms - now_ms, REFRESH_MAX_MS);
}

/* ---- opening ------------------------------------------------------------------------ */

bool mirror_read_time(const struct remote *remote,
                      const char *option,
                      const char *text,
                      uint64_t *time_ms)
{
    const struct value_rule rule = {VALUE_DURATION, .max = TIME_MAX_MS};
    return cli_read_number(remote->command, option, text, rule, time_ms);
}

/* "app" means "app/", and does not include "apple/". "app." and "APP_" stay, and need --partial. */
static char *complete_prefix(const struct remote *remote)
{
    const char *given = remote->arguments.values[0];
    size_t bytes = strlen(given);
    char *prefix = alloc_zeroed(bytes + 2, 1);
    memcpy(prefix, given, bytes + 1);
    if (bytes > 0 && !remote->flags[OPTION_PARTIAL] &&
        strchr("/._-:", given[bytes - 1]) == nullptr) {
        prefix[bytes] = '/';
    }
    return prefix;
}

static bool check_request(const struct remote *remote, const char *prefix)
{
    consens_request_t *request = consens_request_list(prefix, strlen(prefix));
    bool is_valid =
        remote_check_prefix(remote, prefix) && remote_set_options(remote, request);
    if (is_valid && consens_request_check(request) != CONSENS_OK) {
        log_message("consens %s: the prefix is longer than any key", remote->command);
        is_valid = false;
    }
    consens_request_destroy(&request);
    return is_valid;
}

int mirror_open(struct mirror *mirror,
                const struct remote *remote,
                bool follows,
                uint64_t wait_ms)
{
    *mirror = (struct mirror){
        .prefix = complete_prefix(remote),
        .remote = remote,
        .follows = follows,
        .retry = {.command = remote->command, .pause_max_ms = PAUSE_MAX_MS},
    };
    int code =
        mirror_read_time(remote, "wait", delivery_options_of(remote)->wait, &wait_ms) &&
                check_request(remote, mirror->prefix)
            ? target_find(remote->command, &remote->target, &mirror->target)
            : CLI_USAGE;
    mirror->give_up_ms = wait_ms == UINT64_MAX ? wait_ms : clock_now_ms() + wait_ms;
    if (code != CLI_OK) {
        mirror_close(mirror);
    }
    return code;
}

void mirror_close(struct mirror *mirror)
{
    forget_listing(mirror);
    consens_future_destroy(&mirror->watch);
    consens_client_destroy(&mirror->client);
    key_set_fini(&mirror->keys);
    free(mirror->prefix);
    mirror->prefix = nullptr;
}
