/*
 * Keeps credentials out of the log. An error message may quote any argument, so the passwords of
 * the command line and of the environment's URLs are remembered at the start. Tokens, cluster
 * secrets and other URLs are recognized by their form.
 */
#include "base/masking.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>

extern char **environ;

enum {
    SECRET_DIGITS = 64,    // of a token (protocol/api/token.h), and of a cluster
    SECRET_DIGITS_MIN = 8, // fewer are not taken for the start of a token
    ARGUMENTS_MAX = 16,    // with a password
    ARGUMENT_BYTES = 512,
};

static struct argument {
    char text[ARGUMENT_BYTES]; // a copy, because a command overwrites its password
    size_t shown_bytes;        // the password follows
} arguments[ARGUMENTS_MAX];
static size_t argument_count;

static size_t count_digits(const char *text)
{
    return strspn(text, "0123456789abcdefABCDEF");
}

/* Goes backwards, because a token's first letter is also a hexadecimal digit. */
void masking_hide_tokens(char *text, size_t bytes)
{
    for (size_t at = bytes; at >= 4; at--) {
        bool is_token = text[at - 1] == '_' && memcmp(text + at - 4, "cs1_", 4) == 0;
        size_t digits = is_token ? count_digits(text + at) : 0;
        if (digits >= SECRET_DIGITS_MIN) {
            memset(text + at, '*', digits < SECRET_DIGITS ? digits : SECRET_DIGITS);
        }
    }
}

/* True for -u, --user and their misspellings, whose value may be NAME:PASSWORD. */
static bool is_user_option(const char *word)
{
    return word[0] == '-' && tolower((unsigned char)word[strspn(word, "-")]) == 'u';
}

/* True if this colon of a URL begins "://" or a port, and therefore no password. */
static bool is_scheme_or_port(const char *colon)
{
    size_t digits = strspn(colon + 1, "0123456789");
    return digits == 0 ? strncmp(colon, "://", strlen("://")) == 0
                       : colon[digits + 1] == '/' || colon[digits + 1] == ',';
}

/*
 * Remembers the text from `start` to `end`, whose password follows `mark` (NULL: it has none). The
 * part before the password lets hide_argument() recognize a quotation.
 */
static void note(const char *start, const char *mark, const char *end)
{
    if (mark != nullptr && mark < end && argument_count < ARGUMENTS_MAX) {
        struct argument *argument = &arguments[argument_count++];
        (void)snprintf(argument->text, sizeof argument->text, "%.*s", (int)(end - start),
                       start);
        argument->shown_bytes = (size_t)(mark + 1 - start);
    }
}

/*
 * Remembers the passwords of the URLs in `word`. Their form is not enough to find them later: a
 * message that splits a password at a comma or a space has lost the @.
 */
static void note_urls(const char *word)
{
    const char *end = strrchr(word, '@');
    for (const char *at = strstr(word, "://"); end != nullptr && at != nullptr;
         at = strstr(at + 1, "://")) {
        const char *colon = strchr(at + 1, ':');
        note(at, colon != nullptr && !is_scheme_or_port(colon) ? colon : nullptr, end);
    }
}

/*
 * Returns the separator before the password in an argument such as --password=X, ETCD_PASSWORD=X or
 * --user NAME:X, or NULL. `before` is the previous argument.
 */
static const char *find_password(const char *before, const char *word)
{
    const char *name = strstr(word, word[0] == '-' ? "-pas" : "_PASSWORD");
    if (name != nullptr && name < word + strcspn(word, "= ")) {
        return strpbrk(word, "= ");
    }
    bool is_value = is_user_option(before) && strpbrk(before, "=:") == nullptr;
    return is_value || is_user_option(word) ? strchr(word, ':') : nullptr;
}

void masking_note_arguments(int argc, char *const *argv)
{
    argument_count = 0;
    for (int i = 1; i < argc; i++) {
        note(argv[i], find_password(argv[i - 1], argv[i]), strchr(argv[i], '\0'));
        note_urls(argv[i]);
    }
    for (char *const *variable = environ; variable != nullptr && *variable != nullptr;
         variable++) {
        note_urls(*variable);
    }
}

/* Masks the password wherever the text quotes the argument, or only its beginning. */
static void hide_argument(char *text, const struct argument *argument)
{
    for (char *at = text; *at != '\0'; at++) {
        size_t same = 0;
        while (at[same] != '\0' && at[same] == argument->text[same]) {
            same++;
        }
        if (same > argument->shown_bytes) {
            memset(at + argument->shown_bytes, '*', same - argument->shown_bytes);
        }
    }
}

/*
 * Masks the password in SCHEME://NAME:PASSWORD@HOST and NAME:PASSWORD@HOST:PORT. It requires a
 * scheme or a port, so that a key such as user:ann@site stays readable.
 */
static void hide_in_address(char *word, size_t bytes)
{
    char *host = word + bytes;
    while (host > word && host[-1] != '@') {
        host--;
    }
    char *colon = memchr(word, ':', (size_t)(host - word));
    bool has_scheme = colon != nullptr && strncmp(colon, "://", strlen("://")) == 0;
    while (colon != nullptr && is_scheme_or_port(colon)) {
        colon = memchr(colon + 1, ':', (size_t)(host - colon - 1));
    }
    const char *port = memchr(host, ':', bytes - (size_t)(host - word));
    if (colon != nullptr &&
        (has_scheme || (port != nullptr && isdigit((unsigned char)port[1])))) {
        memset(colon + 1, '*', (size_t)(host - colon - 2));
    }
}

/* Masks a message in place before it is logged: passwords, URLs' credentials, and secrets. */
void masking_hide_secrets(char *text, size_t bytes)
{
    for (size_t i = 0; i < argument_count; i++) {
        hide_argument(text, &arguments[i]);
    }
    for (size_t at = 0, length = 0; at < bytes; at += length + 1) {
        length = strcspn(text + at, " \n");
        hide_in_address(text + at, length);
    }
    for (size_t at = 0, digits = 0; at < bytes; at += digits + 1) {
        digits = count_digits(text + at);
        if (digits >= SECRET_DIGITS) {
            memset(text + at, '*', digits);
        }
    }
}
