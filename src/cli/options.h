/*
 * options.h - parses the options and checks the arguments of a command.
 *
 * Thread: main only.
 */
#ifndef CONSENS_CLI_OPTIONS_H
#define CONSENS_CLI_OPTIONS_H

#include <stdbool.h>
#include <stddef.h>

enum { OPTIONS_MAX = 24 };

struct cli_list { // the values of an option that may be repeated
    const char **values;
    size_t capacity;
    size_t count; // may exceed the capacity: further values are only counted
};

/*
 * An option has one of `value`, `flag` and `list`, or the first two if its value is optional. A
 * table of options ends with {0}.
 */
struct cli_option {
    const char *name;   // without dashes
    const char **value; // receives the option's value; the last occurrence wins
    bool *flag;         // set to true if the option is present
    struct cli_list *list;
};

struct cli_arguments { // the positional arguments, in order
    int count;
    char **values; // points into argv, which is reordered
};

/*
 * argv[0] is the name of the command; `options` may be NULL. `dash_advice`, if not NULL, is added
 * to the error for an unknown short option, and explains how to pass an argument that begins with
 * "-". Returns CLI_CONTINUE, CLI_SHOW_HELP, or CLI_USAGE after printing an error.
 */
int cli_parse(int argc,
              char **argv,
              const struct cli_option *options,
              const char *dash_advice,
              struct cli_arguments *out_arguments);

/* Removes "--" and all arguments after it. Returns those arguments, or NULL if there is no "--". */
char **cli_take_command(int *argc, char **argv);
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

#endif
