/*
 * complete.c - completes a key. The command's own parser reads the line, so the same options and
 * variables select the cluster and the credential as when the command runs.
 */
#include "cli/keys/complete.h"

#include "base/escape.h"
#include "base/extremes.h"
#include "base/text.h"
#include "cli/console.h"
#include "cli/remote/input.h"
#include "cli/remote/remote.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

enum { LIMIT_S = 1, OFFERS_MAX = 200, OPTION_BYTES = 64 };

static const char MARK[] = "\001"; // stands for the key while the line is parsed

static struct {
    enum shell shell;
    struct shell_line line;
    const char *typed;   // the start of the key
    size_t option_bytes; // before that in its word, as in --after=KEY
    bool follows_dashes; // "--", so that a key may begin with a dash
    // See struct cli_command:
    int key_argument;
    const struct cli_option *options;
} completion;

static bool is_mark(const char *text)
{
    return text != nullptr && strcmp(text, MARK) == 0;
}

static bool has_mark(const struct cli_list *list)
{
    return list->count > 0 && list->count <= LIMIT_USER_GRANTS &&
           is_mark(list->values[list->count - 1]);
}

static bool is_key_option(const struct remote *remote)
{
    bool is_key =
        is_mark(remote->values[OPTION_AFTER]) || is_mark(remote->values[OPTION_END]) ||
        is_mark(remote->values[OPTION_OWNER]) || is_mark(remote->values[OPTION_OWNED_BY]);
    for (const struct cli_option *row = completion.options; cli_is_row(row); row++) {
        const void *field = (const char *)remote + row->offset;
        is_key = is_key || (row->is_key && (row->kind == CLI_LIST
                                                ? has_mark(field)
                                                : is_mark(*(const char *const *)field)));
    }
    return is_key;
}

/* False for a key with control characters, one that the command would take for an option, and one
 * that fish would insert without quotes and then expand. */
static bool can_offer(struct cs_view key)
{
    size_t typed_bytes = strlen(completion.typed);
    if (key.bytes < larger(typed_bytes, 1) || escape_safe_bytes(key) < key.bytes) {
        return false;
    }
    if (completion.shell == SHELL_FISH &&
        (view_is_text(key, "%self") || (key.data[0] == '~' && typed_bytes == 0))) {
        return false;
    }
    return key.data[0] != '-' || completion.follows_dashes;
}

static void offer(struct cs_view key, struct cs_buffer *out)
{
    const char *word = completion.line.words[completion.line.current];
    const char *slash = strrchr(completion.typed, '/');
    size_t from = strlen(completion.typed);
    if (completion.shell == SHELL_BASH) {
        struct cs_view rest = view_of(key.data + from, key.bytes - from);
        if (!shell_line_quote_for_bash(&completion.line, rest, out)) {
            return;
        }
    } else {
        bool is_zsh = completion.shell == SHELL_ZSH;
        from = is_zsh && slash != nullptr ? (size_t)(slash + 1 - completion.typed) : 0;
        buffer_append(out, word,
                      is_zsh && slash == nullptr ? completion.option_bytes : 0);
        buffer_append(out, key.data + from, key.bytes - from);
    }
    text_append(out, "\n");
}

/* Offers the keys of a page, and shortens `common` to the start that all keys so far share. */
static void offer_page(const struct consens_answer *page,
                       struct cs_buffer *common,
                       struct cs_buffer *out)
{
    for (uint32_t i = 0; i < page->item_count; i++) {
        struct cs_view key = view_of(page->items[i]->key, page->items[i]->key_bytes);
        size_t same = 0;
        if (common->data == nullptr) {
            buffer_append(common, key.data, key.bytes);
        }
        while (same < smaller(common->bytes, key.bytes) &&
               common->data[same] == key.data[same]) {
            same++;
        }
        common->bytes = same;
        if (can_offer(key)) {
            offer(key, out);
        }
    }
}

/*
 * A shell inserts the start that all offers share. If there are more keys than OFFERS_MAX, that
 * start could exclude the later ones, so the first key beyond it is offered too, until none is.
 */
static void offer_keys(consens_client_t *client, struct cs_buffer *out)
{
    struct cs_buffer common = {};
    consens_request_t *request =
        consens_request_list(completion.typed, strlen(completion.typed));
    consens_request_set_keys_only(request);
    consens_request_set_delimiter(request, '/');
    consens_request_set_limit(request, OFFERS_MAX);
    consens_request_set_consistency(request, CONSENS_LOCAL); // needs no quorum
    for (bool goes_on = true; goes_on;) {
        consens_future_t *future = consens_send(client, request);
        const struct consens_answer *page = consens_future_get(future);
        offer_page(page, &common, out);
        goes_on = page->has_more && common.bytes > strlen(completion.typed);
        consens_future_destroy(&future);
        buffer_append(&common, "\xff", 1); // above all text
        consens_request_set_after(request, common.data, common.bytes--);
        consens_request_set_limit(request, 1);
    }
    consens_request_destroy(&request);
    buffer_fini(&common);
}

/* Runs in place of the command. */
static int print_offers(struct remote *remote)
{
    int index = completion.key_argument - 1;
    consens_client_t *client = nullptr;
    struct cs_buffer out = {};
    if (is_key_option(remote)) {
        completion.follows_dashes = true;
    } else if (index < 0 || index >= remote->arguments.count ||
               !is_mark(remote->arguments.values[index])) {
        return CLI_NOT_FOUND;
    }
    if (remote_connect(remote, &client) == CLI_OK) {
        offer_keys(client, &out);
    }
    console_write(out.data, out.bytes);
    (void)fflush(stdout); // the time may end during the next step
    consens_client_destroy(&client);
    buffer_fini(&out);
    return CLI_OK;
}

/* Applies the assignments before the program's name. Returns the index of that name. */
static int take_assignments(const struct shell_line *line)
{
    int index = 0;
    for (; index < line->current; index++) {
        char *word = line->words[index];
        if (word[strspn(word, TEXT_ALPHANUMERIC "_")] != '=') {
            break;
        }
        *strchr(word, '=') = '\0';
        if (text_begins(word, "CONSENS_")) {
            // No other thread exists yet. NOLINTNEXTLINE(concurrency-mt-unsafe)
            (void)setenv(word, word + strlen(word) + 1, 1);
        }
    }
    return index;
}

static int complete_line(const struct shell_line *line,
                         complete_find_command *find_command)
{
    int first = take_assignments(line) + 1;
    const struct cli_command *command =
        first < line->current ? find_command(line->words[first]) : nullptr;
    const char *word = line->words[line->current];
    for (int i = first; i < line->current; i++) {
        completion.follows_dashes |= strcmp(line->words[i], "--") == 0;
    }
    if (word[0] == '-' && !completion.follows_dashes) {
        completion.option_bytes = strcspn(word, "=") + 1;
    }
    if (command == nullptr || command->run_client == nullptr ||
        completion.option_bytes > smaller(strlen(word), OPTION_BYTES)) {
        return CLI_NOT_FOUND;
    }
    char marked[OPTION_BYTES + sizeof MARK];
    char *argv[SHELL_WORDS_MAX + 1];
    (void)snprintf(marked, sizeof marked, "%.*s%s", (int)completion.option_bytes, word,
                   MARK);
    memcpy(argv, line->words, sizeof argv);
    argv[line->current] = marked;
    completion.typed = word + completion.option_bytes;
    completion.key_argument = command->key_argument;
    completion.options = command->options;
    struct cli_command stand_in = *command;
    stand_in.takes = remote_takes_of(command);
    stand_in.operation = 0; // arguments may still be missing
    stand_in.run_client = print_offers;
    int code = cli_run_client(&stand_in, line->count - first, argv + first);
    return code == CLI_OK ? CLI_OK : CLI_NOT_FOUND;
}

static void give_up(int number)
{
    (void)number;
    _exit(CLI_OK);
}

int complete_keys(enum shell shell, complete_find_command *find_command)
{
    struct cs_buffer typed = {};
    // One limit for all that can hang: a file, a name server, a node.
    (void)sigaction(SIGALRM, &(struct sigaction){.sa_handler = give_up}, nullptr);
    (void)alarm(LIMIT_S);
    bool is_read = input_read_file(nullptr, SHELL_LINE_BYTES, &typed) == 0 &&
                   typed.bytes < SHELL_LINE_BYTES;
    buffer_append(&typed, "", 1);
    completion.shell = shell;
    bool is_split =
        is_read &&
        shell_line_split(shell, view_of(typed.data, typed.bytes - 1), &completion.line);
    buffer_fini(&typed);
    return is_split ? complete_line(&completion.line, find_command) : CLI_NOT_FOUND;
}
