/*
 * hints.c - after `clear`, `rollback` or `undo`, prints the command that reverts or resumes it.
 * Pasted into a shell, that command must reach exactly the same cluster and keys.
 */
#define _GNU_SOURCE // program_invocation_name

#include "cli/rollback/hints.h"

#include "base/escape.h"
#include "base/log.h"
#include "base/text.h"
#include "cli/remote/sources.h"
#include "config/shell_command.h"

#include <errno.h>
#include <stdio.h>
#include <unistd.h>

/*
 * Prints one shell word, quoted if necessary, and as $'...' if it has unprintable bytes. It
 * bypasses the log, which would truncate or mask a key.
 */
static void print_word(const char *word)
{
    const size_t bytes = strlen(word);
    if (bytes > 0 && strspn(word, TEXT_ALPHANUMERIC "_-+./:@,") == bytes) {
        (void)fprintf(stderr, " %s", word);
        return;
    }
    const bool is_safe = escape_safe_bytes(view_of(word, bytes)) == bytes;
    (void)fputs(is_safe ? " '" : " $'", stderr);
    for (size_t i = 0; i < bytes; i++) {
        if (!is_safe && !text_is_graphic(view_of(word + i, 1), "'\\!")) {
            (void)fprintf(stderr, "\\%03o", (unsigned)(uint8_t)word[i]);
        } else {
            (void)fprintf(stderr, "%s%c", word[i] == '\'' ? "'\\'" : "", word[i]);
        }
    }
    (void)fputc('\'', stderr);
}

static void print_option(const char *name, const char *value)
{
    if (value != NULL) {
        (void)fprintf(stderr, " %s", name);
        print_word(value);
    }
}

/*
 * Prints a whole command line, without any token or password. Variables become options, because
 * they may have been set for one command only.
 */
static void print_command(const struct remote *remote,
                          const char *command,
                          const char *argument,
                          const char *fence)
{
    const char *prefix = remote->arguments.values[0];
    struct sources sources = {0};
    sources_read(&remote->target, &sources);
    (void)fputc(' ', stderr);
    print_word(program_invocation_name);
    (void)fputs(shell_command_is_etcd(program_invocation_name) ? " consens" : "", stderr);
    print_option(command, argument);
    if (prefix[0] != '-') {
        print_word(prefix);
    }
    print_option("--end", remote->values[OPTION_END]);
    print_option("--fence", fence);
    print_option("--endpoints", sources.endpoints);
    print_option("--config", sources.config);
    if (sources.secret != NULL && access(sources.secret, F_OK) == 0) {
        print_option("--secret", sources.secret); // a path, not a misplaced secret
    }
    print_option("--ca", sources.ca);
    print_option("--token-file", remote->target.token_file);
    print_option("--user", sources.account != NULL ? sources.account->name : NULL);
    (void)fputs(" --yes", stderr);
    print_option("--", prefix[0] == '-' ? prefix : NULL);
    (void)fputc('\n', stderr);
}

void hints_print_undo(const struct remote *remote, uint64_t revision)
{
    char number[24];
    (void)snprintf(number, sizeof number, "%llu", (unsigned long long)revision);
    print_command(remote, "undo", number, NULL);
}

void hints_print_resume(const struct remote *remote,
                        const char *directory,
                        const char *fence)
{
    print_command(remote, "rollback --resume", directory, fence);
}

/*
 * Lists one key of the range, as a cheap test that the node can still read this revision (0: now).
 */
consens_future_t *hints_try_revision(const struct remote *remote,
                                     consens_client_t *client,
                                     uint64_t revision)
{
    const char *prefix = remote->arguments.values[0];
    consens_request_t *list = consens_request_list(prefix, strlen(prefix));
    (void)remote_set_options(remote, list);
    consens_request_set_limit(list, 1);
    if (revision > 0) {
        consens_request_set_revision(list, revision);
    }
    consens_future_t *future = consens_send(client, list);
    consens_request_destroy(&list);
    return future;
}

/* Tells a person how to undo a `clear`, after checking that the history still allows it. */
void hints_explain_clear(const struct remote *remote,
                         consens_client_t *client,
                         const struct consens_answer *cleared)
{
    if (isatty(STDERR_FILENO) == 0 ||
        view_is_text(view_of(cleared->value, cleared->value_bytes), "0")) {
        return;
    }
    // The history drops the oldest values first, so the first key stands for all.
    consens_future_t *future = hints_try_revision(remote, client, cleared->revision - 1);
    if (consens_future_get(future)->code == CONSENS_CHANGES_LOST) {
        log_message("consens clear: the node's history no longer has the deleted keys. "
                    "To get them from a backup, see \"Undo a deletion\" in recovery.md");
    } else {
        log_message("consens clear: while the history has the keys, this brings back "
                    "those without a TTL, an owner or a lease:");
        hints_print_undo(remote, cleared->revision);
    }
    consens_future_destroy(&future);
}
