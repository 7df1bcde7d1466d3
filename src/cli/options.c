#include "cli/options.h"

#include "base/check.h"
#include "base/error.h"
#include "base/log.h"
#include "base/text.h"
#include "cli/commands.h"
#include "config/names.h"

#include <ctype.h>
#include <getopt.h>
#include <stdio.h>
#include <string.h>

enum {
    FIRST_VALUE = 256, // above all short options
    NAME_BYTES = 256,
    HELP_COLUMN = 22,
};

void cli_append_option_help(struct cs_buffer *out, const struct cli_option *options)
{
    for (const struct cli_option *row = options; cli_is_row(row); row++) {
        if (row->name == nullptr) {
            text_append(out, row->help);
            continue;
        }
        char head[NAME_BYTES];
        struct cs_view rest = view_of_text(row->help);
        struct cs_view line;
        const char short_form[] = {'-', row->letter, ',', ' ', '\0'};
        (void)snprintf(head, sizeof head, "  %s--%s%s%s",
                       row->letter != 0 ? short_form : "", row->name,
                       row->kind == CLI_OPTIONAL ? "=" : " ",
                       row->argument != nullptr ? row->argument : "");
        if (row->help != nullptr && strlen(head) >= HELP_COLUMN) {
            text_format(out, "%s\n", head);
            head[0] = '\0';
        }
        while (row->help != nullptr && text_take_part(&rest, '\n', &line)) {
            text_format(out, "%-*s%.*s\n", HELP_COLUMN, head, (int)line.bytes,
                        (const char *)line.data);
            head[0] = '\0';
        }
    }
}

static bool needs_value(const struct cli_option *option)
{
    return option->kind == CLI_VALUE || option->kind == CLI_LIST;
}

void cli_append_option_words(struct cs_buffer *out, const struct cli_option *options)
{
    for (const struct cli_option *row = options; cli_is_row(row); row++) {
        if (row->name != nullptr) {
            text_format(out, "--%s%s ", row->name, needs_value(row) ? "=" : "");
        }
    }
}

const char *
cli_suggest_option(const char *given, const char *const *names, size_t name_count)
{
    char name[NAME_BYTES] = "";
    const char *letters = given + strspn(given, "-");
    (void)snprintf(name, sizeof name, "%.*s", (int)strcspn(letters, "="), letters);
    const char *found = nullptr;
    size_t found_count = 0;
    for (size_t i = 0; i < name_count && strlen(name) == 1; i++) {
        // Nobody means the key of a certificate by -k.
        if (names[i][0] == name[0] && strcmp(names[i], "key") != 0) {
            found = names[i];
            found_count++;
        }
    }
    return found_count == 1 ? found : name_find_nearest(name, names, name_count);
}

// Returns the argument that getopt_long() has just parsed as an option.
static const char *given_option(int value, char **argv)
{
    bool has_separate_value = value >= FIRST_VALUE && optarg == argv[optind - 1];
    bool is_short = value == '?' && optopt != 0 && optopt != 'h' && optopt < FIRST_VALUE;
    const char short_name[] = {'-', (char)optopt, '\0'};
    if (is_short && strcmp(argv[optind - 1], short_name) != 0) {
        return argv[optind]; // in "-12", only "1" has been parsed
    }
    return argv[optind - (has_separate_value ? 2 : 1)];
}

// Rejects abbreviations. getopt_long() accepts --conf for --config, but a later release may add an
// option with the same prefix.
static bool is_exact(int value, char **argv, const struct option *longs)
{
    if (value == '?') {
        return false;
    }
    const char *given = given_option(value, argv);
    const char *name = longs[value == 'h' ? 0 : value - FIRST_VALUE + 1].name;
    CHECK(name != nullptr);
    if (strncmp(given, "--", 2) != 0) {
        return strlen(given) == 2 || strcmp(given, "-help") == 0; // not -http-addr
    }
    size_t name_bytes = strcspn(given + 2, "=");
    return strlen(name) == name_bytes && strncmp(given + 2, name, name_bytes) == 0;
}

// The flags of etcdctl and "consul kv". Each word of a list stands between spaces.
// clang-format off
static const struct {
    const char *commands; // NULL: all that have the option with which the advice begins
    const char *flags;
    const char *advice;
} HABITS[] = {
    {" get ", " prefix recurse keys-only ",
     "\"consens ls PREFIX\" to list keys; with --json it also prints their values"},
    {" get ", " keys separator ", "\"consens ls PREFIX --delimiter /\" for one level"},
    {" get ", " limit ", "\"consens ls PREFIX --limit N\""},
    {" del ", " prefix recurse ",
     "\"consens clear PREFIX\", with the same connection options, to delete a "
     "whole prefix"},
    {" ls watch clear export ", " prefix recurse ", "the prefix alone, as an argument"},
    {" get ls ", " count-only ", "\"consens ls PREFIX --count\""},
    {" get ls ", " from-key ", "\"consens ls --after KEY\", which omits KEY itself"},
    {" get ", " print-value-only ", "no option: get prints only the value"},
    {" watch ", " rev ", "--since N-1 --every to start at a revision N above 1"},
    {" put ", " lease session ", "--ttl TIME, or --owner KEY to expire with that key"},
    {" put ", " acquire release ",
     "\"consens lock NAME -- COMMAND\", which holds a lock until COMMAND exits"},
    {" put ", " ignore-lease ", "--keep --must-exist"},
    {" put ", " ignore-value ", "--keep-value --must-exist, with '' as the value"},
    {" lock ", " timeout try ", "--wait TIME to limit the wait for the lock"},
    {" rollback ", " resume ",
     "the same command again, with --as-of N if it had that; it needs no directory"},
    {nullptr, " rev ", "--revision N"},
    {nullptr, " keys-only ", "--keys"},
    {nullptr, " separator ", "--delimiter C"},
    {nullptr, " consistency stale ",
     "--local for a read that may be stale, and otherwise no option"},
    {nullptr, " prev-kv ", "--prev-item"},
    {nullptr, " cas modify-index ", "--if-revision N"},
    {nullptr, " w write-out detailed format ",
     "--json for output as JSON, with the fields of consens"},
    {nullptr, " http-addr ", "--endpoints LIST"},
    {nullptr, " ca-file ", "--ca FILE"},
    {nullptr, " token ", "--token-file FILE, or set CONSENS_TOKEN"},
    {nullptr, " command-timeout dial-timeout ", "--timeout TIME"},
};
// clang-format on

/* True if `given`, without any "=VALUE", is in the list, whose words have a space on both sides. */
static bool has_word(const char *list, const char *given)
{
    char word[NAME_BYTES];
    (void)snprintf(word, sizeof word, " %.*s ", (int)strcspn(given, "="), given);
    return strstr(list, word) != nullptr;
}

/* Users type the flags of etcdctl or Consul from habit. Returns the equivalent here, or NULL. */
static const char *
translate_habit(const char *command, const char *given, const struct option *longs)
{
    for (size_t i = 0; i < sizeof HABITS / sizeof HABITS[0]; i++) {
        const char *advice = HABITS[i].advice;
        struct cs_view option = view_of(advice + 2, strcspn(advice + 2, " "));
        bool applies =
            HABITS[i].commands != nullptr && has_word(HABITS[i].commands, command);
        for (size_t j = 0; HABITS[i].commands == nullptr && longs[j].name != nullptr;
             j++) {
            applies = applies || view_is_text(option, longs[j].name);
        }
        if (applies && has_word(HABITS[i].flags, given + strspn(given, "-"))) {
            return advice;
        }
    }
    return nullptr;
}

/* Appends the advice, but withholds it if it would delete all keys. */
static void add_translation(struct error *out, char **argv, const char *advice)
{
    for (char **word = argv; *word != nullptr; word++) {
        if (**word == '\0' && strstr(advice, "consens clear") != nullptr) {
            error_add(out, "an empty prefix would delete every key");
            return;
        }
    }
    error_add(out, "use %s", advice);
}

static int reject_option(char **argv,
                         const char *given,
                         const struct option *longs,
                         const char *dash_advice)
{
    const char *names[OPTIONS_MAX + 1];
    size_t count = 0;
    for (; longs[count].name != nullptr; count++) {
        names[count] = longs[count].name;
    }
    const char *nearest = cli_suggest_option(given, names, count);
    const char *ours = translate_habit(argv[0], given, longs);
    const char *value = strchr(given, '=');
    bool may_be_argument = has_word(" lock env ", argv[0]); // they need a command
    struct error advice = {};
    if (value != nullptr &&
        (has_word(" false False FALSE f F ", value + 1) ||
         strcmp(given, "--prefix=0") == 0 || strcmp(given, "-recurse=0") == 0)) {
        error_add(&advice, "to turn a flag off, omit it");
    } else if (ours != nullptr) {
        add_translation(&advice, argv, ours);
    } else if (nearest != nullptr) {
        error_add(&advice, "did you mean \"--%s\"?", nearest);
    } else {
        error_add(&advice, "see \"consens help %s\"", argv[0]);
        may_be_argument = may_be_argument || strncmp(given, "--", 2) != 0;
    }
    if (may_be_argument && dash_advice != nullptr) {
        error_add(&advice, "%s %s",
                  ours == nullptr && nearest != nullptr ? " Also," : ";", dash_advice);
    }
    // The value of another program's flag may be a token.
    log_message("consens %s: unknown option \"%.*s\"; %s", argv[0],
                (int)strcspn(given, ours != nullptr ? "=" : ""), given, advice.text);
    return CLI_USAGE;
}

static void store(enum cli_kind kind, void *field, const char *value)
{
    if (kind == CLI_FLAG) {
        *(bool *)field = true;
    } else if (kind == CLI_VALUE) {
        *(const char **)field = value;
    } else if (kind == CLI_OPTIONAL) {
        struct cli_optional *optional = field;
        optional->is_given = true;
        optional->value = value != nullptr ? value : optional->value;
    } else {
        struct cli_list *list = field;
        if (list->count++ < LIMIT_USER_GRANTS) {
            list->values[list->count - 1] = value;
        }
    }
}

/* getopt_long(), which here reports the short form of a flag like its long form. */
static int next_option(int argc,
                       char **argv,
                       const struct option *longs,
                       const struct cli_option *const *named)
{
    char shorts[(OPTIONS_MAX + 1) * sizeof "h::"] = ":h::";
    for (size_t i = 0, used = strlen(shorts); longs[i + 1].name != nullptr; i++) {
        if (named[i]->letter != 0) { // with "::", -limit is one word, and not -l -i ...
            used += (size_t)snprintf(shorts + used, sizeof shorts - used,
                                     "%c::", named[i]->letter);
        }
    }
    // No other thread exists yet. NOLINTNEXTLINE(concurrency-mt-unsafe)
    int value = getopt_long(argc, argv, shorts, longs, nullptr);
    for (size_t i = 0; longs[i + 1].name != nullptr; i++) {
        value = value == named[i]->letter ? longs[i + 1].val : value;
    }
    return value;
}

int cli_parse(int argc,
              char **argv,
              const struct cli_option *options,
              void *fields,
              const char *dash_advice,
              struct cli_arguments *out_arguments)
{
    struct option longs[OPTIONS_MAX + 2] = {{.name = "help", .val = 'h'}};
    const struct cli_option *named[OPTIONS_MAX] = {};
    int count = 0;
    for (const struct cli_option *row = options; cli_is_row(row); row++) {
        CHECK(count < OPTIONS_MAX);
        if (row->name != nullptr) {
            longs[count + 1] = (struct option){
                .name = row->name,
                .has_arg = needs_value(row)        ? required_argument
                           : row->kind == CLI_FLAG ? no_argument
                                                   : optional_argument,
                .val = FIRST_VALUE + count,
            };
            named[count++] = row;
        }
    }
    opterr = 0;
    optind = 0; // resets getopt_long()
    int value = 0;
    while ((value = next_option(argc, argv, longs, named)) != -1) {
        if (value == ':') {
            log_message("consens %s: option %s needs a value", argv[0], argv[optind - 1]);
            return CLI_USAGE;
        }
        if (!is_exact(value, argv, longs)) {
            return reject_option(argv, given_option(value, argv), longs, dash_advice);
        }
        if (value == 'h') {
            return CLI_SHOW_HELP;
        }
        const struct cli_option *option = named[value - FIRST_VALUE];
        CHECK(option != nullptr);
        // An unset variable in `--write $PREFIX --https-only` must not swallow the next option.
        if (option->kind == CLI_LIST && optarg == argv[optind - 1] &&
            strncmp(optarg, "--", 2) == 0) {
            log_message("consens %s: option --%s needs a value, but \"%s\" follows; "
                        "if that is the value, write --%s=%s",
                        argv[0], option->name, optarg, option->name, optarg);
            return CLI_USAGE;
        }
        store(option->kind, (char *)fields + option->offset, optarg);
    }
    *out_arguments =
        (struct cli_arguments){.count = argc - optind, .values = argv + optind};
    return CLI_CONTINUE;
}

char *cli_take_argument(int *argc, char **argv, int index)
{
    char *argument = argv[index];
    memmove(&argv[index], &argv[index + 1], (size_t)(*argc - index) * sizeof *argv);
    (*argc)--;
    return argument;
}

bool cli_allow_arguments(const char *command,
                         const struct cli_arguments *arguments,
                         int max,
                         const char *advice)
{
    if (arguments->count > max) {
        log_message("consens %s: unexpected argument \"%s\"; %s", command,
                    arguments->values[max], advice);
    }
    return arguments->count <= max;
}

bool cli_require_argument(const char *command,
                          const struct cli_arguments *arguments,
                          const char *noun)
{
    char text[NAME_BYTES] = "";
    if (arguments->count == 0) {
        for (size_t i = 0; noun[i] != '\0'; i++) {
            text[i] = (char)toupper(noun[i]);
        }
        log_message("consens %s: the %s is missing: consens %s %s", command, noun,
                    command, text);
        return false;
    }
    (void)snprintf(text, sizeof text, "it takes one %s", noun);
    return cli_allow_arguments(command, arguments, 1, text);
}

int cli_reject_subcommand(const char *command,
                          const char *given,
                          const char *const *names,
                          size_t name_count)
{
    const char *nearest = name_find_nearest(given, names, name_count);
    struct error choices = {};
    for (size_t i = 0; i < name_count; i++) {
        const char *separator = i + 1 < name_count ? ", " : " or ";
        error_add(&choices, "%s%s", i > 0 ? separator : "", names[i]);
    }
    if (given[0] == '\0') {
        log_message("consens %s: the subcommand is missing; use %s", command,
                    choices.text);
    } else if (nearest != nullptr) {
        log_message("consens %s: unknown command \"%s\"; did you mean \"%s\"?", command,
                    given, nearest);
    } else {
        log_message("consens %s: unknown command \"%s\"; use %s", command, given,
                    choices.text);
    }
    return CLI_USAGE;
}

bool cli_read_number(const char *command,
                     const char *option,
                     const char *text,
                     struct value_rule rule,
                     uint64_t *number)
{
    struct value value = {.number = *number};
    struct error error = {};
    if (text != nullptr && !value_parse(&rule, text, &value, &error)) {
        log_message("consens %s: --%s: %s", command, option, error.text);
        return false;
    }
    *number = value.number;
    return true;
}
