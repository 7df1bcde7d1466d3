#include "config/environment.h"

#include "base/bytes.h"
#include "base/text.h"

#include <stdlib.h>

static struct cs_view unquote(struct cs_view text)
{
    bool is_quoted = text.bytes >= 2 && (text.data[0] == '"' || text.data[0] == '\'') &&
                     text.data[text.bytes - 1] == text.data[0];
    return is_quoted ? view_of(text.data + 1, text.bytes - 2) : text;
}

static const char *clean(const char *raw, char out_text[ENVIRONMENT_TEXT_BYTES])
{
    struct cs_view text = unquote(text_trim_whitespace(view_of_text(raw)));
    if (text.bytes == 0) {
        return nullptr;
    }
    if (text.bytes >= ENVIRONMENT_TEXT_BYTES) {
        return raw;
    }
    memcpy(out_text, text.data, text.bytes);
    out_text[text.bytes] = '\0';
    return out_text;
}

const char *environment_read(const char *name, char out_text[ENVIRONMENT_TEXT_BYTES])
{
    // Nothing in this program calls setenv(). NOLINTNEXTLINE(concurrency-mt-unsafe)
    return clean(getenv(name), out_text);
}

static const char *find_raw(char *const *variables, const char *name)
{
    size_t bytes = strlen(name);
    for (; variables != nullptr && *variables != nullptr; variables++) {
        if (strncmp(*variables, name, bytes) == 0 && (*variables)[bytes] == '=') {
            return *variables + bytes + 1;
        }
    }
    return nullptr;
}

const char *environment_find(char *const *variables,
                             const char *name,
                             char out_text[ENVIRONMENT_TEXT_BYTES])
{
    return clean(find_raw(variables, name), out_text);
}

bool environment_check_filled(char *const *variables,
                              const char *name,
                              const char *otherwise,
                              struct error *out_error)
{
    char text[ENVIRONMENT_TEXT_BYTES];
    const char *raw = find_raw(variables, name);
    return raw == nullptr || clean(raw, text) != nullptr ||
           error_set(out_error, "%s is set but empty; give it a value, or unset it to %s",
                     name, otherwise);
}
