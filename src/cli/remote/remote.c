#include "cli/remote/remote.h"

#include "base/extremes.h"
#include "base/json.h"
#include "base/log.h"
#include "base/text.h"
#include "cli/console.h"
#include "cli/remote/fencing.h"
#include "cli/remote/hints.h"
#include "cli/remote/items.h"
#include "cli/remote/sources.h"
#include "cli/terminal/terminal.h"
#include "client/request.h"
#include "protocol/wire/in_json.h"

#include <stdio.h>
#include <string.h>

enum {
    SHOWN_BYTES = 1024,
    PATH_BYTES_MAX = 128, // the hint repeats the key four times
};

/* ---- the client -------------------------------------------------------------------- */

int remote_connect(const struct remote *remote, consens_client_t **out_client)
{
    struct target target;
    int code = target_find(remote->command, &remote->target, &target);
    if (code == CLI_OK && remote->preferred.name[0] != '\0') {
        target.endpoints = (struct endpoints){.items = {remote->preferred}, .count = 1};
    }
    *out_client = code == CLI_OK ? target_connect(&target, TARGET_ANY_NODE) : nullptr;
    return code == CLI_OK && *out_client == nullptr ? CLI_USAGE : code;
}

/* ---- responses --------------------------------------------------------------------- */

int remote_exit_code(const struct consens_answer *answer)
{
    if (answer->applied == CONSENS_APPLIED_UNKNOWN) {
        return CLI_UNKNOWN;
    }
    if (answer->code <= CONSENS_DELETED) {
        return CLI_OK;
    }
    switch ((int)answer->code) {
    case CONSENS_NOT_FOUND:
        return CLI_NOT_FOUND;
    case CONSENS_PRECONDITION_FAILED:
    case CONSENS_NO_KEY:
    case CONSENS_NO_LEASE:
    case CONSENS_NO_OWNER:
    case CONSENS_NO_NUMBER:
    case CONSENS_TOO_MANY:
    case CONSENS_CHANGE_REFUSED:
    case CONSENS_NOT_UNDOABLE:
    case CONSENS_LOCKED:
        return CLI_CONFLICT;
    case CONSENS_MALFORMED:
    case CONSENS_TOO_LARGE:
    case CONSENS_KEY_TOO_LONG:
    case CONSENS_WRITTEN_TWICE:
    case CONSENS_OTHER_REQUEST:
    case CONSENS_FUTURE_REVISION:
        return CLI_USAGE;
    case CONSENS_UNAUTHORIZED:
    case CONSENS_FORBIDDEN:
        return CLI_DENIED;
    case CONSENS_RESULT_LOST:
        return CLI_IO_ERROR;
    case CONSENS_TIMED_OUT:
        return CLI_TIMED_OUT;
    default:
        return CLI_NOT_APPLIED;
    }
}

/* The key "/k" is easily confused with the HTTP path /k, which addresses the key "k". */
static void explain_slash(const char *key, char *out, size_t bytes)
{
    static const char PLAIN[] = TEXT_ALPHANUMERIC "-_./";
    size_t key_bytes = strlen(key);
    bool is_path = key[0] == '/' && key_bytes > 1 && key_bytes <= PATH_BYTES_MAX &&
                   key[key_bytes - 1] != '/' && strncmp(key, "/-/", 3) != 0 &&
                   strspn(key, PLAIN) == key_bytes;
    if (is_path) {
        (void)snprintf(out, bytes,
                       "; the HTTP path %s is the key \"%s\", and the key \"%s\" has "
                       "the path /%%2F%s",
                       key, key + 1, key, key + 1);
    }
}

/* False for a transaction whose operations have only read, renewed, or found nothing to delete. */
static bool has_written(const struct consens_answer *answer)
{
    for (uint32_t i = 0; i < answer->result_count; i++) {
        if (answer->results[i]->code != CONSENS_OK &&
            answer->results[i]->code != CONSENS_NOT_FOUND) {
            return true;
        }
    }
    return answer->result_count == 0;
}

static void print_error(const struct remote *remote, const struct consens_answer *answer)
{
    char shown[SHOWN_BYTES];
    char hint[SHOWN_BYTES] = "";
    if (answer->code == CONSENS_NOT_FOUND && remote->arguments.count > 0) {
        explain_slash(remote->arguments.values[0], hint, sizeof hint);
    }
    if (answer->code == CONSENS_NOT_UNDOABLE) {
        (void)snprintf(hint, sizeof hint, "; to delete them for good, add --force");
    }
    if (answer->code == CONSENS_RESULT_LOST && has_written(answer)) {
        (void)snprintf(hint, sizeof hint, "; read them with --revision %llu",
                       (unsigned long long)minus(answer->revision, 1));
    }
    struct sources given = {};
    sources_read(&remote->target, &given);
    if (remote_exit_code(answer) == CLI_DENIED && given.token != nullptr &&
        (given.config != nullptr || given.secret != nullptr)) {
        (void)snprintf(hint, sizeof hint, "; %s takes precedence over the secret%s",
                       remote->target.token_file != nullptr ? "--token-file"
                                                            : "CONSENS_TOKEN",
                       given.config != nullptr ? " of the configuration file" : "");
    }
    (void)snprintf(shown, sizeof shown, "%s: %s%s", answer->word, answer->detail, hint);
    console_sanitize(shown);
    log_message("consens %s: %s", remote->command, shown);
}

void remote_print_word(const struct remote *remote, const struct consens_answer *answer)
{
    (void)remote;
    (void)puts(answer->word);
}

static bool has_cleared_nothing(const struct remote *remote,
                                const struct consens_answer *answer)
{
    return remote->operation == OP_CLEAR && answer->value != nullptr &&
           strcmp(answer->value, "0") == 0;
}

/* A read has the names of HTTP's JSON form. A write's `revision` is the one that it made. */
static void write_revisions(struct json *json,
                            const struct remote *remote,
                            const struct consens_answer *answer)
{
    if (remote->operation == OP_GET) {
        json_put_u64(json, "revision", answer->item_revision);
        json_put_u64(json, "created", answer->created_revision);
        json_put_u64(json, "store_revision", answer->revision);
    } else { // the store's revision would make an undo revert another client's write
        json_put_u64(json, "revision",
                     has_cleared_nothing(remote, answer) ? 0 : answer->revision);
    }
    json_put_u64(json, "item_revision", answer->item_revision);
    json_put_u64(json, "created_revision", answer->created_revision);
    json_put_u64(json, "version", answer->version);
}

static void write_error(struct json *json, const struct consens_answer *answer)
{
    json_put_text(json, "applied",
                  answer->applied == CONSENS_APPLIED_NO    ? "no"
                  : answer->applied == CONSENS_APPLIED_YES ? "yes"
                                                           : "unknown");
    json_put_bool(json, "retryable", answer->is_retryable);
    json_put_bytes_flat(json, "detail", view_of_text(answer->detail));
    if (answer->limit != 0) {
        json_put_u64(json, "limit", answer->limit);
        json_put_u64(json, "actual", answer->actual);
    }
    if (answer->oldest_revision != 0) {
        json_put_u64(json, "oldest_revision", answer->oldest_revision);
    }
    if (answer->leader != nullptr) {
        json_put_text(json, "leader", answer->leader);
    }
}

void remote_print_line(const struct remote *remote, const struct consens_answer *answer)
{
    (void)remote;
    console_write(answer->value, answer->value_bytes);
    (void)putchar('\n');
}

void remote_print_json(const struct remote *remote, const struct consens_answer *answer)
{
    struct cs_buffer line = {};
    struct json json = json_open_line(&line);
    json_put_text(&json, "code", answer->word);
    if (remote->operation == OP_ADD && answer->code == CONSENS_CREATED) {
        json_put_bytes_flat(&json, "key", view_of(answer->value, answer->value_bytes));
    } else if (remote->arguments.count > 0) {
        json_put_bytes_flat(&json, "key", view_of_text(remote->arguments.values[0]));
    }
    if (answer->value != nullptr) {
        json_put_bytes_flat(&json, "value", view_of(answer->value, answer->value_bytes));
    }
    if (answer->code <= CONSENS_PRECONDITION_FAILED) {
        write_revisions(&json, remote, answer);
    }
    const struct consens_result details = items_details_of(answer);
    items_put_details(&json, &details);
    if (answer->user != nullptr) {
        json_put_bytes(&json, "user", view_of_text(answer->user));
    }
    if (answer->current_revision != 0) {
        json_put_u64(&json, "current_revision", answer->current_revision);
    }
    if (answer->code == CONSENS_RESULT_LOST ||
        (answer->applied != CONSENS_APPLIED_YES && answer->code != CONSENS_NOT_FOUND)) {
        write_error(&json, answer);
    }
    if (answer->is_replay) {
        json_put_bool(&json, "replay", true);
    }
    if (answer->is_gone) {
        json_put_bool(&json, "gone", true);
    }
    if (remote->flags[OPTION_CONSISTENCY] && answer->code <= CONSENS_NOT_FOUND) {
        json_put_u64(&json, "lag_ms", answer->lag_ms);
    }
    if (answer->durability != nullptr) {
        json_put_text(&json, "durability", answer->durability);
    }
    (void)json_print_line(&json);
}

int remote_check(const struct remote *remote, const struct consens_answer *answer)
{
    int code = remote_exit_code(answer);
    if (code != CLI_OK && remote->is_json) {
        remote_print_json(remote, answer);
        return console_flush(code);
    }
    if (code != CLI_OK) {
        print_error(remote, answer);
    }
    return code;
}

/* ---- requests ---------------------------------------------------------------------- */

consens_request_t *remote_request(uint32_t operation, const char *key)
{
    return request_of(operation, key, view_of_text(key).bytes, nullptr, 0);
}

consens_future_t *remote_send(consens_client_t *client, consens_request_t *request)
{
    consens_future_t *future = consens_send(client, request);
    consens_request_destroy(&request);
    return future;
}

consens_future_t *remote_send_timed(consens_client_t *client,
                                    consens_request_t *request,
                                    uint64_t timeout_ms)
{
    timeout_ms = smaller(timeout_ms, CONSENS_TIMEOUT_MAX_MS);
    consens_request_set_timeout(request, (uint32_t)timeout_ms);
    return remote_send(client, request);
}

/*
 * With --wait, a silent command would seem to hang, so a terminal is soon told what it waits for.
 */
void remote_explain_wait(const struct remote *remote, consens_future_t *future)
{
    const char *wait = remote->values[OPTION_WAIT];
    if (wait != nullptr && !consens_future_wait(future, CONSOLE_SILENT_WAIT_MS)) {
        const char *what = remote->operation == OP_LIST  ? "a key with the prefix"
                           : remote->operation == OP_GET ? "the key"
                           : remote->operation == OP_TXN ? "the conditions in"
                                                         : "the condition on";
        const char *unnamed = remote->operation == OP_TXN ? "stdin" : "";
        console_say_waiting(remote->command, "up to %s for %s \"%s\"", wait, what,
                            remote->arguments.count > 0 ? remote->arguments.values[0]
                                                        : unnamed);
    }
}

int remote_call(const struct remote *remote,
                consens_request_t *request,
                consens_client_t **out_client,
                consens_future_t **out_future)
{
    consens_client_t *own = nullptr;
    out_client = out_client != nullptr ? out_client : &own;
    int code = remote_set_options(remote, request) ? remote_connect(remote, out_client)
                                                   : CLI_USAGE;
    if (code == CLI_OK) {
        *out_future = fencing_send(remote->values[OPTION_FENCE], *out_client, request);
        remote_explain_wait(remote, *out_future);
        fencing_wait(remote->values[OPTION_FENCE], *out_future, request);
    }
    consens_request_destroy(&request);
    consens_client_destroy(&own);
    return code;
}

int remote_call_json(const struct remote *remote, uint32_t operation, json_t **out_body)
{
    consens_future_t *future = nullptr;
    int code = remote_call(remote, remote_request(operation, nullptr), nullptr, &future);
    if (code == CLI_OK) {
        const struct consens_answer *answer = consens_future_get(future);
        code = remote_check(remote, answer);
        *out_body = in_json_load(view_of(answer->value, answer->value_bytes));
    }
    consens_future_destroy(&future);
    return code;
}

/* A script would take a dropped value for an empty one. */
static int check_whole(const struct remote *remote, const struct consens_answer *answer)
{
    bool is_dropped = answer->is_dropped;
    for (uint32_t i = 0; i < answer->result_count; i++) {
        is_dropped = is_dropped || answer->results[i]->is_dropped;
    }
    if (is_dropped && !has_written(answer)) {
        log_message(
            "consens %s: the output is incomplete, because the node has dropped what "
            "it read. No value was written, so run the command again",
            remote->command);
    } else if (is_dropped) {
        log_message(
            "consens %s: the write was applied as revision %llu, but the output is "
            "incomplete: a repeated request gets no result above 1 KiB, and none after "
            "an erase. Read the previous values with --revision %llu",
            remote->command, (unsigned long long)answer->revision,
            (unsigned long long)minus(answer->revision, 1));
    }
    return is_dropped ? CLI_IO_ERROR : CLI_OK;
}

int remote_run(const struct remote *remote,
               consens_request_t *request,
               remote_printer *print_text,
               remote_printer *print_json)
{
    consens_client_t *client = nullptr;
    consens_future_t *future = nullptr;
    if (op_takes(request_op(request), TAKES_UNDOABLE) && !remote->is_forced) {
        request_set_option(request, OPTION_UNDOABLE, (struct option_value){});
    }
    int code = remote_call(remote, request, &client, &future);
    if (code != CLI_OK) {
        return code;
    }
    const struct consens_answer *answer = consens_future_get(future);
    code = remote_check(remote, answer);
    if (code == CLI_OK && !remote->is_quiet) {
        (remote->is_json ? print_json : print_text)(remote, answer);
        code = console_flush(check_whole(remote, answer));
    }
    if (remote->operation == OP_CLEAR && answer->applied == CONSENS_APPLIED_YES &&
        !has_cleared_nothing(remote, answer) && terminal_is(stderr)) {
        hints_explain_undo(
            remote, client, "to undo this:",
            (struct hint){.undone = answer->revision, .is_confirmed = true});
    }
    consens_client_destroy(&client);
    consens_future_destroy(&future);
    return code;
}
