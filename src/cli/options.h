/*
 * options.h - parses the options and checks the arguments of a command. One table describes its
 * options for the parser, the help and the completion.
 *
 * Thread: main only.
 */
#ifndef CONSENS_CLI_OPTIONS_H
#define CONSENS_CLI_OPTIONS_H

#include "base/bytes.h"
#include "base/limits.h"
#include "config/value.h"

#include <stddef.h>

enum { OPTIONS_MAX = 32 };

struct cli_list { // the values of an option that may be repeated
    const char *values[LIMIT_USER_GRANTS];
    size_t count; // may exceed that limit: further values are only counted
};

struct cli_optional { // an option that may have a value: --join, --join=URL
    bool is_given;
    const char *value;
};

// The type of the field that receives an option. The last occurrence of a CLI_VALUE wins.
enum cli_kind { CLI_FLAG, CLI_VALUE, CLI_LIST, CLI_OPTIONAL };

/* A row without a name only adds its `help` verbatim. A table ends with {0}. */
struct cli_option {
    const char *name;     // without dashes
    const char *argument; // its word in the help; NULL for a flag
    size_t offset;        // of the field
    enum cli_kind kind;
    const char *help;     // lines, without the last newline; NULL: the prose describes it
    uint32_t subcommands; // for a command that filters its table
    char letter;          // of a flag that also has a short form, such as -l; or 0
    bool is_key;          // its value is a key or a prefix, which the shell completes
};

// Initializes `offset` and `kind`, so `help` may follow it.
// clang-format off
#define CLI_FIELD(type, field) CLI_FIELD_AT(0, type, field)
#define CLI_FIELD_AT(base, type, field)                                                  \
    .offset = (base) + offsetof(type, field),                                            \
    .kind = _Generic(((type *)nullptr)->field, bool: CLI_FLAG, const char *: CLI_VALUE,  \
                     struct cli_list: CLI_LIST, struct cli_optional: CLI_OPTIONAL)
// clang-format on

struct cli_arguments { // the positional arguments, in order
    int count;
    char **values; // points into argv, which is reordered
};

/*
 * argv[0] is the name of the command. `options` may be NULL; `fields` is the struct that they name.
 * `dash_advice`, if not NULL, is added to the error for an unknown short option, and explains how
 * to pass an argument that begins with "-". Returns CLI_CONTINUE, CLI_SHOW_HELP, or CLI_USAGE after
 * printing an error.
 */
int cli_parse(int argc,
              char **argv,
              const struct cli_option *options,
              void *fields,
              const char *dash_advice,
              struct cli_arguments *out_arguments);

/* False at the end of a table, and for NULL. */
static inline bool cli_is_row(const struct cli_option *option)
{
    return option != nullptr && (option->name != nullptr || option->help != nullptr);
}

/* Append the help lines of the options, and their completion words. */
void cli_append_option_help(struct cs_buffer *out, const struct cli_option *options);
void cli_append_option_words(struct cs_buffer *out, const struct cli_option *options);

/* Removes the argument at this index, and returns it. */
char *cli_take_argument(int *argc, char **argv, int index);

/* False: there are more than `max` arguments. The printed error ends with `advice`. */
bool cli_allow_arguments(const char *command,
                         const struct cli_arguments *arguments,
                         int max,
                         const char *advice);
/* False: there is not exactly one argument, and an error was printed. `noun` is like "file". */
bool cli_require_argument(const char *command,
                          const struct cli_arguments *arguments,
                          const char *noun);

/* Reports a missing ("") or unknown subcommand. Returns CLI_USAGE. */
int cli_reject_subcommand(const char *command,
                          const char *given,
                          const char *const *names,
                          size_t name_count);
/* Corrects a mistyped option (with its dashes): returns the only name with that initial, or the
 * most similar one, or NULL. */
const char *
cli_suggest_option(const char *given, const char *const *names, size_t name_count);

/* Parses the value of --OPTION. A NULL `text` keeps *number. False: an error was printed. */
bool cli_read_number(const char *command,
                     const char *option,
                     const char *text,
                     struct value_rule rule,
                     uint64_t *number);

#endif
