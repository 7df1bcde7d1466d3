#include "cli/shell_line.h"

#include "base/text.h"

#include <stdio.h>
#include <stdlib.h>

enum { NAME_BYTES = 128 };

struct splitter {
    enum shell shell;
    struct shell_line *line;
    const char *at; // the next character
    size_t used;    // of line->text
    size_t start;   // of the present word there
    char quote;
    bool has_word;     // it may be empty: ''
    bool is_file;      // the word belongs to a redirection
    bool is_redundant; // its remainder follows the cursor
    bool has_failed;
};

static bool is_one_of(char character, const char *set)
{
    return character != '\0' && strchr(set, character) != nullptr;
}

static void add(struct splitter *splitter, char character)
{
    splitter->has_word = true;
    splitter->has_failed |= splitter->used + 1 >= SHELL_LINE_BYTES;
    if (!splitter->has_failed) {
        splitter->line->text[splitter->used++] = character;
    }
}

static void end_word(struct splitter *splitter)
{
    struct shell_line *line = splitter->line;
    if (splitter->has_word && !splitter->is_file && !splitter->is_redundant) {
        add(splitter, '\0');
        splitter->has_failed |= line->count == SHELL_WORDS_MAX;
        if (!splitter->has_failed) {
            line->words[line->count++] = line->text + splitter->start;
        }
        splitter->start = splitter->used;
    }
    splitter->used = splitter->start;
    splitter->is_file &= !splitter->has_word;
    splitter->has_word = splitter->is_redundant = false;
}

/* Only bash splits a value at whitespace, and only outside quotes. */
static void add_variable(struct splitter *splitter, const char *name, bool may_split)
{
    // No other thread exists yet. NOLINTNEXTLINE(concurrency-mt-unsafe)
    const char *value = getenv(name);
    // Text that is inserted directly after a name would change the name.
    splitter->has_failed |=
        value == nullptr || (splitter->at[0] == '\0' && splitter->line->current < 0);
    for (; value != nullptr && *value != '\0'; value++) {
        if (may_split && text_is_whitespace(*value)) {
            end_word(splitter);
        } else {
            add(splitter, *value);
        }
    }
}

static void take_variable(struct splitter *splitter)
{
    char name[NAME_BYTES];
    bool has_braces = *splitter->at == '{';
    const char *first = splitter->at + has_braces;
    size_t bytes = strspn(first, TEXT_ALPHANUMERIC "_");
    if (bytes == 0 || bytes >= sizeof name || (has_braces && first[bytes] != '}')) {
        splitter->has_failed = true;
        return;
    }
    (void)snprintf(name, sizeof name, "%.*s", (int)bytes, first);
    splitter->at = first + bytes + has_braces;
    add_variable(splitter, name, splitter->shell == SHELL_BASH && splitter->quote == 0);
}

static void take_escaped(struct splitter *splitter)
{
    char next = *splitter->at;
    if (next == '\0') {
        splitter->line->is_escaping |= splitter->line->current < 0;
    } else if (next == '\n' && splitter->quote != '\'') {
        splitter->at++;
    } else if (splitter->quote == 0 ||
               is_one_of(next, splitter->quote == '"' ? "\"\\$`" : "'\\") ||
               (next == '!' && splitter->shell == SHELL_ZSH)) {
        add(splitter, *splitter->at++);
    } else {
        add(splitter, '\\');
    }
}

static void take_unquoted(struct splitter *splitter, char character)
{
    if (character == '"' || character == '\'') {
        splitter->quote = character;
        splitter->has_word = true;
        splitter->line->is_at_quote |=
            *splitter->at == '\0' && splitter->line->current < 0;
    } else if (text_is_whitespace(character)) {
        end_word(splitter);
    } else if (character == '<' || character == '>') {
        splitter->is_redundant |= splitter->used == splitter->start + 1 && // as in 2>
                                  is_one_of(splitter->at[-2], "012");
        end_word(splitter);
        splitter->is_file = true;
    } else if (character == '~' && !splitter->has_word && *splitter->at == '/') {
        add_variable(splitter, "HOME", false);
    } else {
        splitter->has_failed |= character == '(';
        add(splitter, character);
    }
}

static void take_cursor(struct splitter *splitter)
{
    splitter->has_failed |= splitter->is_file || splitter->line->current >= 0;
    splitter->line->current = splitter->line->count;
    splitter->line->quote = splitter->quote;
    splitter->has_word = true;
    end_word(splitter);
    splitter->is_redundant = true;
}

bool shell_line_split(enum shell shell, struct cs_view typed, struct shell_line *out)
{
    const char *text = (const char *)typed.data;
    struct splitter splitter = {.shell = shell, .line = out, .at = text};
    *out = (struct shell_line){.current = -1};
    while (!splitter.has_failed && splitter.at < text + typed.bytes) {
        char character = *splitter.at++;
        bool is_literal = splitter.quote == '\'';
        if (character == '\0') {
            take_cursor(&splitter);
        } else if (character == splitter.quote) {
            splitter.quote = 0;
        } else if (character == '\\' && (!is_literal || shell == SHELL_FISH)) {
            take_escaped(&splitter);
        } else if (character == '$' && !is_literal) {
            take_variable(&splitter);
        } else if (character == '`' && !is_literal && shell != SHELL_FISH) {
            splitter.has_failed = true;
        } else if (splitter.quote != 0) {
            add(&splitter, character);
        } else {
            take_unquoted(&splitter, character);
        }
    }
    end_word(&splitter);
    return !splitter.has_failed && out->current >= 0;
}

static void add_quoted(struct cs_buffer *out, char quote, char character)
{
    bool is_plain =
        (uint8_t)character >= 0x80 || is_one_of(character, TEXT_ALPHANUMERIC "_-./:=@%+");
    if (quote != 0 && character == (quote == '"' ? '!' : '\'')) { // has no escape there
        const char outside[] = {quote, '\\', character, quote};
        buffer_append(out, outside, sizeof outside);
        return;
    }
    if (quote == 0 ? !is_plain : quote == '"' && is_one_of(character, "\"\\$`")) {
        text_append(out, "\\");
    }
    buffer_append(out, &character, 1);
}

bool shell_line_quote_for_bash(const struct shell_line *line,
                               struct cs_view rest,
                               struct cs_buffer *out)
{
    struct cs_buffer quoted = {};
    for (size_t i = 0; i < rest.bytes; i++) {
        add_quoted(&quoted, line->quote, (char)rest.data[i]);
    }
    struct cs_view text = view_of_buffer(&quoted);
    bool is_possible = !line->is_escaping || text_take_prefix(&text, "\\");
    if (is_possible && text.bytes > 0) {
        // Readline takes a quote at either end of the text for the opening or the closing one.
        const uint8_t quote = (uint8_t)line->quote;
        buffer_append(out, &quote, line->is_at_quote && text.data[0] == quote);
        buffer_append(out, text.data, text.bytes);
        buffer_append(out, &quote, text.data[text.bytes - 1] == quote);
    }
    buffer_fini(&quoted);
    return is_possible;
}
