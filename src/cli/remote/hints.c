/*
 * hints.c - pasted into the same shell, a printed command must reach exactly the same cluster and
 * keys. So it repeats how the user has called this program.
 */
#define _GNU_SOURCE // basename(), FNM_EXTMATCH

#include "cli/remote/hints.h"

#include "base/check.h"
#include "base/escape.h"
#include "base/text.h"
#include "cli/remote/local_time.h"
#include "cli/remote/sources.h"
#include "cli/terminal/terminal.h"
#include "config/shell_command.h"

#include <fnmatch.h>
#include <unistd.h>

// The commands that messages advise for the same cluster.
#define ADVISED                                                                          \
    "consens @(ls|member|status|token @(confirm|ls|rm|root)|top|whoami)[ \"`]*"
#define DESCRIPTOR "/@(dev/stdin|dev/fd/*|proc/self/fd/*)"

enum { WORDS_BYTES = 128 * 1024 }; // holds all options with the longest paths, escaped

const char HINTS_FLAG[] = "";

// Shell words, each after a space.
static char program[WORDS_BYTES], connection[WORDS_BYTES];

/*
 * Prints one shell word, quoted if necessary, and as $'...' if it has unprintable bytes. It
 * bypasses the log, which would truncate or mask a key.
 */
static void print_word(FILE *out, const char *word)
{
    const size_t bytes = strlen(word);
    if (bytes > 0 && strspn(word, TEXT_ALPHANUMERIC "_-+./:@,") == bytes) {
        (void)fprintf(out, " %s", word);
        return;
    }
    const bool is_safe = escape_safe_bytes(view_of(word, bytes)) == bytes;
    (void)fputs(is_safe ? " '" : " $'", out);
    for (size_t i = 0; i < bytes; i++) {
        if (!is_safe && !text_is_graphic(view_of(word + i, 1), "'\\!")) {
            (void)fprintf(out, "\\%03o", (unsigned)(uint8_t)word[i]);
        } else {
            (void)fprintf(out, "%s%c", word[i] == '\'' ? "'\\'" : "", word[i]);
        }
    }
    (void)fputc('\'', out);
}

static void print_option(FILE *out, const char *name, const char *value)
{
    if (value != nullptr) {
        (void)fprintf(out, " %s", name);
        print_word(out, value);
    }
}

/*
 * A descriptor, as from <(...), is gone when the advice is followed. The option stays, because
 * without it the command would act on another cluster, or as another user.
 */
static void print_file(FILE *out, const char *name, const char *path)
{
    bool is_gone = path != nullptr && fnmatch(DESCRIPTOR, path, FNM_EXTMATCH) == 0;
    print_option(out, name, is_gone ? "FILE" : path);
}

static void print_number(const char *name, uint64_t number)
{
    if (number > 0) {
        (void)fprintf(stderr, " %s %llu", name, (unsigned long long)number);
    }
}

/*
 * Repeats sudo if its command line has this call, also behind env or timeout, because the user's
 * shell cannot read the secret. A shell that sudo has started needs none, and would lose its
 * variables. The name alone does not tell: in `sudo su consens` it is a user.
 */
void hints_note_program(const char *path, const char *first_argument)
{
    FILE *out = fmemopen(program, sizeof program, "w+");
    CHECK(out != nullptr);
    char command[ENVIRONMENT_TEXT_BYTES] = "";
    (void)environment_read("SUDO_COMMAND", command);
    char call[ENVIRONMENT_TEXT_BYTES];
    // GNU's basename() has no state. NOLINTBEGIN(concurrency-mt-unsafe)
    (void)snprintf(call, sizeof call, "%s %s", basename(path), first_argument);
    const bool has_call = strstr(command, call) != nullptr;
    command[strcspn(command, " ")] = '\0';
    if (has_call || strcmp(basename(command), basename(path)) == 0) {
        // NOLINTEND(concurrency-mt-unsafe)
        char user[ENVIRONMENT_TEXT_BYTES];
        print_word(out, "sudo");
        print_option(out, "-u",
                     geteuid() != 0 ? environment_read("USER", user) : nullptr);
    }
    print_word(out, path);
    (void)fputs(shell_command_is_etcd(path) ? " consens" : "", out);
    (void)fclose(out);
}

const char *hints_program(FILE *stream)
{
    return stream == stderr || terminal_is(stream) ? program + 1 : "consens";
}

/* Variables become options, because they may have been set for one command only. */
void hints_note(const struct remote *remote)
{
    struct sources sources = {};
    sources_read(&remote->target, &sources);
    FILE *out = fmemopen(connection, sizeof connection, "w+");
    CHECK(out != nullptr);
    print_option(out, "--endpoints", sources.endpoints);
    print_file(out, "--config", sources.config);
    if (sources.secret != nullptr && access(sources.secret, F_OK) == 0) {
        print_file(out, "--secret", sources.secret); // a path, not a misplaced secret
    }
    print_file(out, "--ca", sources.ca);
    print_file(out, "--token-file", remote->target.token_file);
    print_option(out, "--user",
                 sources.account != nullptr ? sources.account->name : nullptr);
    print_file(out, "--cacert", remote->target.tls.authority);
    print_file(out, "--cert", remote->target.tls.certificate);
    print_file(out, "--key", remote->target.tls.key);
    (void)fputs(remote->target.tls.trusts_any ? " --insecure-skip-tls-verify" : "", out);
    (void)fclose(out);
    terminal_wrap_messages(hints_complete);
}

size_t hints_complete(char text[LOG_LINE_BYTES])
{
    for (char *at = text; (at = strpbrk(at, "\"`")) != nullptr; at++) {
        const char *rest = strchr(at + 1, *at);
        if (rest == nullptr || fnmatch(ADVISED, at + 1, FNM_EXTMATCH) != 0) {
            continue;
        }
        char whole[LOG_LINE_BYTES];
        const char *words = strchr(at, ' ');
        int bytes =
            snprintf(whole, sizeof whole, "%.*s%s%.*s%s%s", (int)(at + 1 - text), text,
                     program + 1, (int)(rest - words), words, connection, rest);
        if (bytes < LOG_LINE_BYTES - 1) { // the log adds a newline
            at = text + bytes - strlen(rest);
            memcpy(text, whole, (size_t)bytes + 1);
        }
    }
    return strlen(text);
}

void hints_print(const struct remote *remote, struct hint hint)
{
    const char *prefix = remote->arguments.count > 0 ? remote->arguments.values[0] : "";
    const char *end = remote->values[OPTION_END];
    const struct key_range range = {view_of_text(prefix), view_of_text(end)};
    const bool has_prefix = hint.undone == 0 || prefix[0] != '\0' || end != nullptr;
    (void)fprintf(stderr, "  %s%s", hints_program(stderr),
                  hint.undone == 0 ? " rollback" : "");
    print_number("undo", hint.undone);
    if (hint.last_undone > hint.undone) {
        (void)fprintf(stderr, "-%llu", (unsigned long long)hint.last_undone);
    }
    if (has_prefix && prefix[0] != '-') {
        print_word(stderr, prefix);
    }
    if (has_prefix && prefix_find_refusal(range, (struct prefix_options){}) != nullptr) {
        const bool is_partial =
            prefix_find_refusal(range, (struct prefix_options){.is_partial = true}) ==
            nullptr;
        (void)fputs(is_partial ? " --partial" : " --all", stderr);
    }
    print_file(stderr, "--from", hint.backup);
    print_option(stderr, "--at",
                 hint.time_s > 0 ? local_time_format(hint.time_s).text : nullptr);
    print_number("--revision", hint.revision);
    print_option(stderr, "--end", end);
    if (hint.has_as_of) {
        (void)fprintf(stderr, " --as-of %llu", (unsigned long long)hint.as_of);
    }
    print_option(stderr, "--timeout", remote->values[OPTION_TIMEOUT]);
    print_option(stderr, "--fence", hint.fence);
    (void)fputs(connection, stderr);
    (void)fputs(hint.is_forced ? " --force" : "", stderr);
    (void)fputs(hint.is_confirmed ? " --yes" : "", stderr);
    print_option(stderr, "--", prefix[0] == '-' ? prefix : nullptr);
    (void)fputc('\n', stderr);
}

void hints_print_command(const struct remote *remote,
                         const char *const *options,
                         struct cli_arguments arguments)
{
    bool has_dash = false;
    for (int i = 0; i < arguments.count; i++) {
        has_dash = has_dash || arguments.values[i][0] == '-';
    }
    (void)fprintf(stderr, "  %s %s", hints_program(stderr), remote->command);
    for (int i = 0; i < arguments.count && !has_dash; i++) {
        print_word(stderr, arguments.values[i]);
    }
    for (; options[0] != nullptr; options += 2) {
        if (options[1] == HINTS_FLAG) {
            print_word(stderr, options[0]);
        } else {
            print_option(stderr, options[0], options[1]);
        }
    }
    print_option(stderr, "--timeout", remote->values[OPTION_TIMEOUT]);
    print_option(stderr, "--fence", remote->values[OPTION_FENCE]);
    (void)fprintf(stderr, "%s%s --yes%s", connection, remote->is_forced ? " --force" : "",
                  has_dash ? " --" : "");
    for (int i = 0; i < arguments.count && has_dash; i++) {
        print_word(stderr, arguments.values[i]);
    }
    (void)fputc('\n', stderr);
}

void hints_explain_backups(const struct remote *remote, uint64_t time_s)
{
    log_message("consens %s: a backup may reach further back. On a machine that has the "
                "backups, this previews a rollback of all keys with this prefix:",
                remote->command);
    hints_print(remote,
                (struct hint){.backup = HINTS_BACKUP_DIRECTORY, .time_s = time_s});
}

static enum consens_code
preview_undo(consens_client_t *client, const struct remote *remote, uint64_t revision)
{
    const char *prefix = remote->arguments.count > 0 ? remote->arguments.values[0] : "";
    consens_request_t *undo = remote_request(OP_UNDO, prefix);
    (void)remote_set_options(remote, undo);
    consens_request_set_revision(undo, revision);
    consens_future_t *future = remote_send(client, undo);
    const enum consens_code code = consens_future_get(future)->code;
    consens_future_destroy(&future);
    return code;
}

/*
 * Deleted keys may have owned others outside the prefix. So the command names no prefix, unless the
 * caller may not read all keys.
 */
void hints_explain_undo(const struct remote *remote,
                        consens_client_t *client,
                        const char *purpose,
                        struct hint hint)
{
    const struct remote everywhere = {.flags[OPTION_ALL] = true};
    enum consens_code code = preview_undo(client, &everywhere, hint.undone);
    const bool is_confined = code == CONSENS_FORBIDDEN;
    code = is_confined ? preview_undo(client, remote, hint.undone) : code;
    if (code != CONSENS_CHANGES_LOST) { // as after --force
        log_message("consens %s: %s", remote->command, purpose);
        hints_print(is_confined ? remote : &everywhere, hint);
    }
}
