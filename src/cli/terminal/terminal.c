#define _GNU_SOURCE // vasprintf(), wcwidth(), FNM_EXTMATCH

#include "cli/terminal/terminal.h"

#include "base/alloc.h"
#include "base/extremes.h"
#include "base/masking.h"
#include "base/text.h"
#include "base/utf8.h"

#include <fnmatch.h>
#include <locale.h>
#include <pthread.h>
#include <stdarg.h>
#include <stdlib.h>
#include <unistd.h>
#include <wchar.h>

#define PROGRAM "@(consens|etcdctl)"

enum { DEFAULT_COLUMNS = 80, DEFAULT_ROWS = 24 };

static locale_t utf8; // NULL if the system has no such locale
static size_t (*_Atomic edit_message)(char text[LOG_LINE_BYTES]);

/* ---- the terminal ---- */

static struct cs_view variable(const char *name)
{
    return view_of_text(
        getenv(name)); // NOLINT(concurrency-mt-unsafe): no thread sets one
}

bool terminal_is(FILE *stream)
{
    return isatty(fileno(stream)) != 0;
}

bool terminal_has_controls(FILE *stream)
{
    return !view_is_text(variable("TERM"), "dumb") && terminal_is(stream);
}

bool terminal_has_color(FILE *stream)
{
    return variable("NO_COLOR").bytes == 0 && terminal_has_controls(stream);
}

struct winsize terminal_size(FILE *stream)
{
    struct winsize size = {};
    (void)ioctl(fileno(stream), TIOCGWINSZ, &size);
    size.ws_col = size.ws_col > 0 ? size.ws_col : DEFAULT_COLUMNS;
    size.ws_row = size.ws_row > 0 ? size.ws_row : DEFAULT_ROWS;
    return size;
}

void terminal_paint(struct cs_buffer *out, enum tone tone, struct cs_view text)
{
    if (tone != TONE_PLAIN && text.bytes > 0 && terminal_has_color(stdout)) {
        text_format(out, "\033[%dm%.*s\033[0m", (int)tone, (int)text.bytes,
                    (const char *)text.data);
    } else {
        buffer_append(out, text.data, text.bytes);
    }
}

/* ---- widths ---- */

static void load_locale(void)
{
    utf8 = newlocale(LC_CTYPE_MASK, "C.UTF-8", nullptr);
}

/* Without a UTF-8 locale, each character counts as one column. */
static size_t character_width(struct cs_view character)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    (void)pthread_once(&once, load_locale);
    locale_t before = uselocale(utf8); // NULL changes nothing
    wchar_t wide = L'?';
    // It has its own state. NOLINTNEXTLINE(concurrency-mt-unsafe)
    (void)mbrtowc(&wide, (const char *)character.data, character.bytes, &(mbstate_t){});
    const int columns = wcwidth(wide);
    (void)uselocale(before);
    return columns < 0 ? 1 : (size_t)columns;
}

/* Returns the bytes of the longest start of the text that fits into `limit` columns. */
static size_t measure(struct cs_view text, size_t limit, size_t *out_columns)
{
    size_t at = 0;
    *out_columns = 0;
    for (bool is_sequence = false; at < text.bytes;) {
        const struct cs_view rest = view_of(text.data + at, text.bytes - at);
        const size_t bytes = larger(utf8_character_bytes(rest), 1);
        is_sequence = is_sequence || rest.data[0] == '\033';
        const size_t columns =
            bytes > 1 ? character_width(view_of(rest.data, bytes)) : !is_sequence;
        is_sequence = is_sequence && rest.data[0] != 'm';
        if (*out_columns + columns > limit) {
            break;
        }
        *out_columns += columns;
        at += bytes;
    }
    return at;
}

size_t terminal_width(struct cs_view text)
{
    size_t columns = 0;
    (void)measure(text, SIZE_MAX, &columns);
    return columns;
}

struct cs_view terminal_fit(struct cs_view text, size_t columns)
{
    return view_of(text.data, measure(text, columns, &(size_t){}));
}

/* ---- wrapping ---- */

/* True if an unquoted command goes on after this space: with its name, an option or a value. */
static bool continues_command(const char *command, size_t space)
{
    char head[LOG_LINE_BYTES];
    (void)snprintf(head, sizeof head, "%.*s", (int)space, command);
    const char *next = command + space + 1;
    return command[space] == ' ' &&
           (fnmatch(PROGRAM "?( @(config|member|snapshot|token)|* --+([-a-z]))", head,
                    FNM_EXTMATCH) == 0 ||
            (fnmatch(PROGRAM " *[!.,:;]", head, FNM_EXTMATCH) == 0 &&
             (next[0] == '-' || strspn(next, "ABCDEFGHIJKLMNOPQRSTUVWXYZ") > 1)));
}

/* The bytes up to the next space outside quotes and commands. A word may hold an apostrophe. */
static size_t word_bytes(const char *word)
{
    size_t at = 0;
    for (; strchr(" \n", word[at]) == nullptr || continues_command(word, at); at++) {
        if (word[at] == '"' || word[at] == '`' || (word[at] == '\'' && at == 0)) {
            const size_t end =
                at + 1 + strcspn(word + at + 1, (char[]){word[at], '\n', 0});
            at = word[end] == word[at] ? end : at;
        }
    }
    return at;
}

void terminal_wrap(char *text, size_t columns)
{
    size_t used = 0; // of the line, with the space before the next word
    for (char *word = text; *word != '\0';) {
        const size_t bytes =
            used == 0 && *word == ' ' ? strcspn(word, "\n") : word_bytes(word);
        const size_t width = terminal_width(view_of(word, bytes));
        if (used > 0 && width > 0 && used + width > columns) {
            word[-1] = '\n';
            used = 0;
        }
        used = word[bytes] == ' ' ? used + width + 1 : 0;
        word += bytes + (word[bytes] != '\0');
    }
}

void terminal_say(FILE *stream, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    char *text = nullptr;
    if (vasprintf(&text, format, arguments) < 0) {
        alloc_fail();
    }
    va_end(arguments);
    terminal_wrap(text, terminal_is(stream) ? terminal_size(stream).ws_col : SIZE_MAX);
    (void)fputs(text, stream);
    free(text);
}

static size_t wrap_message(char text[LOG_LINE_BYTES])
{
    const size_t bytes = edit_message != nullptr ? edit_message(text) : strlen(text);
    if (terminal_is(stderr)) {
        masking_hide_secrets(text, bytes); // the log would miss a password on two lines
        terminal_wrap(text, terminal_size(stderr).ws_col);
    }
    return bytes;
}

void terminal_wrap_messages(size_t (*edit)(char text[LOG_LINE_BYTES]))
{
    edit_message = edit;
    log_set_rewriter(wrap_message);
}

/* ---- units ---- */

struct plural terminal_bytes(uint64_t bytes)
{
    static const char *const UNITS[] = {"B", "KiB", "MiB", "GiB", "TiB", "PiB", "EiB"};
    struct plural shown;
    double amount = (double)bytes;
    size_t unit = 0;
    for (; amount >= 1023.5; unit++) {
        amount /= 1024;
    }
    (void)snprintf(shown.text, sizeof shown.text, "%.*f %s", unit > 0 && amount < 9.95,
                   amount, UNITS[unit]);
    return shown;
}

struct plural terminal_duration(uint64_t duration_ms)
{
    static const struct {
        const char *name;
        uint64_t ms;
    } UNITS[] = {{"d", 86400000}, {"h", 3600000}, {"min", 60000}, {"s", 1000}};
    struct plural shown;
    size_t unit = 0;
    // "1 h" could hide another 59 minutes, so a unit begins at two.
    while (UNITS[unit].ms > 1000 && duration_ms < 2 * UNITS[unit].ms) {
        unit++;
    }
    (void)snprintf(shown.text, sizeof shown.text, "%llu %s",
                   (unsigned long long)(duration_ms / UNITS[unit].ms), UNITS[unit].name);
    return shown;
}
