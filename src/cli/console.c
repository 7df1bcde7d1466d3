#include "cli/console.h"

#include "base/clock.h"
#include "base/escape.h"
#include "base/log.h"
#include "base/plural.h"
#include "cli/commands.h"
#include "cli/terminal/terminal.h"

#include <stdarg.h>
#include <stdio.h>

enum { PROGRESS_EVERY_MS = 200, SHOWN_KEY_BYTES = 120 };

static bool is_progress_shown;
static uint64_t progress_due_ms;

void console_write(const void *data, size_t bytes)
{
    if (bytes > 0) {
        (void)fwrite(data, 1, bytes, stdout);
    }
}

void console_print(struct cs_buffer *text)
{
    console_write(text->data, text->bytes);
    buffer_fini(text);
}

int console_flush(int code)
{
    if (fflush(stdout) != 0 || ferror(stdout) != 0) {
        log_message("consens: stdout could not be written");
        return CLI_IO_ERROR;
    }
    return code;
}

int console_fail(const char *command, int code, const struct error *error)
{
    log_message("consens %s: %s", command, error->text);
    return code;
}

void console_sanitize(char *text)
{
    escape_mask(text, strlen(text));
}

struct shown_key console_show_key(struct cs_view key)
{
    struct shown_key shown;
    struct cs_buffer escaped = {};
    const bool is_cut = key.bytes > SHOWN_KEY_BYTES;
    escape_append(&escaped, view_of(key.data, is_cut ? SHOWN_KEY_BYTES : key.bytes));
    buffer_append(&escaped, "", 1);
    (void)snprintf(shown.text, sizeof shown.text, "%.250s%s", (const char *)escaped.data,
                   is_cut ? "..." : "");
    buffer_fini(&escaped);
    return shown;
}

/* Many readers also end a line at a carriage return, and shells drop or stop at a zero byte. */
bool console_check_name(const char *command,
                        struct cs_view name,
                        char end,
                        const char *advice)
{
    for (size_t i = 0; i < name.bytes; i++) {
        const uint8_t byte = name.data[i];
        if (byte == '\0' || (end == '\n' && (byte == '\n' || byte == '\r'))) {
            console_clear_progress();
            log_message("consens %s: the key \"%s\" contains a %s, so a program would "
                        "read it as two keys; %s",
                        command, console_show_key(name).text,
                        byte == '\0' ? "zero byte" : "line break", advice);
            return false;
        }
    }
    return true;
}

/* Tells a person, once, why the command seems to hang. The stderr of a script stays unchanged. */
void console_say_waiting(const char *command, const char *format, ...)
{
    static bool is_said;
    if (!is_said && terminal_is(stderr)) {
        char text[LOG_LINE_BYTES];
        va_list arguments;
        va_start(arguments, format);
        (void)vsnprintf(text, sizeof text, format, arguments);
        va_end(arguments);
        console_sanitize(text);
        log_message("consens %s: waiting %s", command, text);
    }
    is_said = true;
}

void console_show_progress(uint64_t keys, uint64_t percent)
{
    uint64_t now_ms = clock_now_ms();
    if (now_ms < progress_due_ms) {
        return;
    }
    progress_due_ms = now_ms + PROGRESS_EVERY_MS;
    if (!terminal_is(stderr)) {
        return;
    }
    is_progress_shown = true;
    (void)fprintf(stderr, "\r%s", plural_of(keys, "key").text);
    if (percent <= 100) {
        (void)fprintf(stderr, ", %llu %% [%-20.*s] ", (unsigned long long)percent,
                      (int)(percent / 5), "####################");
    }
}

void console_clear_progress(void)
{
    if (is_progress_shown) {
        // Spaces also work on a dumb terminal.
        (void)fprintf(stderr, "\r%*s\r", terminal_size(stderr).ws_col - 1, "");
        is_progress_shown = false;
    }
}
