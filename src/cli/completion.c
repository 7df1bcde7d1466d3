/*
 * completion.c - `consens completion SHELL`: prints a completion script made from the table of
 * commands.
 *
 * In the lists of words an option that takes a value ends with "=": nothing is offered for the
 * value, except where the scripts name the choices. For keys they run keys/complete.c.
 */
#include "base/log.h"
#include "cli/commands.h"
#include "cli/console.h"
#include "cli/keys/complete.h"
#include "cli/options.h"

#include <stdio.h>
#include <string.h>

#define LEVELS       "error warn info debug"
#define DURABILITIES "sync interval:10ms none"

static void print_names(void)
{
    for (size_t i = 0; i < cli_command_count(); i++) {
        (void)printf("%s%s", i > 0 ? " " : "", cli_command_at(i)->name);
    }
}

static void print_words(const struct cli_command *command)
{
    struct cs_buffer words = {};
    if (command->takes_command) {
        print_names();
        (void)printf(" ");
    }
    cli_append_words(&words, command);
    console_print(&words);
}

/* Ends the line with the command's description, quoted so that zsh and fish both read one word. */
static void print_about(const struct cli_command *command)
{
    (void)putchar('\'');
    for (const char *at = command->about; *at != '\0'; at++) {
        (void)printf(*at == '\'' || *at == '\\' ? "'\\%c'" : "%c", *at);
    }
    (void)puts("'");
}

/* It exports the variables that the line uses, because the program expands them. */
static void print_bash_keys(void)
{
    (void)printf(
        "# Fails unless a key belongs at the cursor. $1 is the program, and $2 "
        "the word.\n"
        "_consens_keys() {\n"
        "    local line=${COMP_LINE-} program=${1/#\\~\\//$HOME/} offers rest\n"
        "    [[ $program == */* ]] || program=consens\n"
        "    offers=$(\n"
        "        exec 2>/dev/null\n"
        "        rest=$line\n"
        "        while [[ $rest =~ \\$\\{?([A-Za-z_][A-Za-z0-9_]*)(.*) ]]; do\n"
        "            export \"${BASH_REMATCH[1]}\"\n"
        "            rest=${BASH_REMATCH[2]}\n"
        "        done\n"
        "        printf '%%s\\0%%s' \"${line:0:${COMP_POINT-0}}\" "
        "\"${line:${COMP_POINT-0}}\" |\n"
        "            command \"$program\" completion bash keys && echo .\n"
        "    ) || return\n"
        "    while IFS= read -r rest; do COMPREPLY+=(\"$2$rest\"); done <<<\"$offers\"\n"
        "    unset \"COMPREPLY[${#COMPREPLY[@]} - 1]\" # the dot\n"
        "    [[ ${COMPREPLY[0]-} != */ ]] || compopt -o nospace 2>/dev/null\n"
        "    return 0\n"
        "}\n");
}

static void print_bash(void)
{
    (void)printf("# bash completion of consens\n");
    print_bash_keys();
    (void)printf(
        "# Offers the lines of stdin for the word $1. Bash quotes $ and ` only if\n"
        "# a file has that name.\n"
        "_consens_quoted() {\n"
        "    local name before=${COMP_LINE-}\n"
        "    before=${before:0:${COMP_POINT-0}}\n"
        "    while IFS= read -r name; do\n"
        "        if [[ ${before%%\"$1\"} != *[\\\"\\'] ]]; then\n"
        "            printf -v name %%q \"$name\"\n"
        "        elif [[ $name == *[\\\"\\'\\`\\$\\\\!]* ]]; then # inside quotes\n"
        "            continue\n"
        "        fi\n"
        "        COMPREPLY+=(\"$name\")\n"
        "    done\n"
        "}\n"
        "_consens() {\n"
        "    # Bash makes several words of --config=FILE; it replaces $2.\n"
        "    local current=${2-${COMP_WORDS[COMP_CWORD]}} words=\n"
        "    local previous=${COMP_WORDS[COMP_CWORD - 1]}\n"
        "    [ \"$previous\" != = ] || previous=${COMP_WORDS[COMP_CWORD - 2]}\n"
        "    COMPREPLY=()\n"
        "    _consens_keys \"${1-}\" \"$current\" && return\n"
        "    case $COMP_CWORD,${COMP_WORDS[1]} in\n"
        "    1,*) words=\"");
    print_names();
    (void)printf("\" ;;\n");
    for (size_t i = 0; i < cli_command_count(); i++) {
        (void)printf("    *,%s) words=\"", cli_command_at(i)->name);
        print_words(cli_command_at(i));
        (void)printf("\" ;;\n");
    }
    (void)printf(
        "    esac\n"
        "    case \"${COMP_WORDS[1]} ${COMP_WORDS[*]:2:COMP_CWORD-2} \" in\n"
        "    \"lock \"*\" -- \" | \"watch \"*\"-- \" | \"sync \"*\" -- \" | "
        "\"env \"*\" -- \") # a command\n"
        "        _consens_quoted \"$current\" < <(compgen -c -- \"$current\")\n"
        "        return ;;\n"
        "    \"lock \"*\" -- \"* | \"watch \"*\"-- \"* | \"sync \"*\" -- \"* | "
        "\"env \"*\" -- \"*)\n"
        "        compopt -o default 2>/dev/null\n"
        "        return ;;\n"
        "    esac\n"
        "    case $previous,$current in\n"
        "    txn,-* | import,-*) ;;\n"
        "    --config,* | --ca,* | --token-file,* | --data,* | --file,* | check,* | "
        "save,* | verify,* | restore,* | txn,* | import,*)\n"
        "        compopt -o filenames 2>/dev/null\n"
        "        mapfile -t COMPREPLY < <(compgen -f -- \"$current\")\n"
        "        return ;;\n"
        "    --log-level,*) words=\"" LEVELS "\" ;;\n"
        "    --durability,*) words=\"" DURABILITIES "\" ;;\n"
        "    *) [[ \" $words \" != *\" $previous= \"* ]] || return ;;\n"
        "    esac\n"
        "    [[ ${COMP_WORDS[1]} != @(sync|apply) ]] || compopt -o dirnames 2>/dev/null\n"
        "    mapfile -t COMPREPLY < <(compgen -W \"${words//=/}\" -- \"$current\")\n"
        "}\n"
        "complete -F _consens consens\n");
}

static void print_zsh_keys(void)
{
    (void)printf(
        "    local program=${words[1]/#\\~\\//$HOME/} offers rest MATCH MBEGIN MEND\n"
        "    local -a match mbegin mend assigned=(${(M)${(z)LBUFFER}:#CONSENS_*=*})\n"
        "    [[ $program == */* ]] || program=consens\n"
        "    if offers=$(\n"
        "        exec 2>/dev/null\n"
        "        rest=\"$assigned $words\"\n"
        "        while [[ $rest =~ '[$][{]?([A-Za-z_][A-Za-z0-9_]*)(.*)' ]]; do\n"
        "            (( ! ${(P)+match[1]} )) || export $match[1]\n"
        "            rest=$match[2]\n"
        "        done\n"
        "        printf '%%s\\0 %%s' \"$assigned $words[1,CURRENT]\" "
        "\"$words[CURRENT+1,-1]\" |\n"
        "            command $program completion zsh keys\n"
        "    ); then\n"
        "        choices=(${(f)offers})\n"
        "        compset -P '*/'\n"
        "        compadd -S '' -- ${(M)choices:#*/}\n"
        "        compadd -- ${choices:#*/}\n"
        "        (( compstate[nmatches] ))\n"
        "        return\n"
        "    fi\n");
}

/* The file is either the function _consens itself, loaded by compinit, or is sourced. */
static void print_zsh(void)
{
    (void)printf("#compdef consens\n"
                 "_consens() {\n"
                 "    local -a names choices\n"
                 "    local previous=$words[CURRENT-1]\n"
                 "    names=(\n");
    for (size_t i = 0; i < cli_command_count(); i++) {
        const struct cli_command *command = cli_command_at(i);
        (void)printf("        %s:", command->name);
        print_about(command);
    }
    (void)printf("    )\n"
                 "    if (( CURRENT == 2 )); then\n"
                 "        _describe command names\n"
                 "        return\n"
                 "    fi\n");
    print_zsh_keys();
    (void)printf("    case $words[2] in\n");
    for (size_t i = 0; i < cli_command_count(); i++) {
        (void)printf("    %s) choices=(", cli_command_at(i)->name);
        print_words(cli_command_at(i));
        (void)printf(") ;;\n");
    }
    (void)printf(
        "    esac\n"
        "    local at=$words[(i)--]\n"
        "    if [[ $words[2] == (lock|watch|sync|env) ]] && (( at < CURRENT )); then\n"
        "        shift $at words\n"
        "        (( CURRENT -= at ))\n"
        "        _normal\n"
        "        return\n"
        "    fi\n"
        "    if [[ $PREFIX == (--config=|--ca=|--token-file=|--data=|--file=)* ]]; then\n"
        "        compset -P '(--config=|--ca=|--token-file=|--data=|--file=)'\n"
        "        _files\n"
        "        return\n"
        "    fi\n"
        "    case $previous in\n"
        "    --config | --ca | --token-file | --data | --file | check | save | "
        "verify | restore | txn | import)\n"
        "        _files ;;\n"
        "    --log-level) compadd " LEVELS " ;;\n"
        "    --durability) compadd " DURABILITIES " ;;\n"
        "    *) (( $choices[(Ie)$previous=] )) || compadd -- ${choices%%=}\n"
        "        [[ $words[2] != (sync|apply) || $previous == -* ]] || _files -/ ;;\n"
        "    esac\n"
        "}\n"
        "if [ \"$funcstack[1]\" = _consens ]; then\n"
        "    _consens \"$@\"\n"
        "else\n"
        "    compdef _consens consens\n"
        "fi\n");
}

/* One word of a command: an option with or without a value, or a plain word. */
static void print_fish_word(const char *command, const char *word, int bytes)
{
    static const struct {
        const char *option;
        const char *values;
    } VALUES[] = {{"--config=", "-r -F"},
                  {"--ca=", "-r -F"},
                  {"--token-file=", "-r -F"},
                  {"--data=", "-r -F"},
                  {"--file=", "-r -F"},
                  {"--log-level=", "-x -a '" LEVELS "'"},
                  {"--durability=", "-x -a '" DURABILITIES "'"}};
    bool has_value = word[bytes - 1] == '=';
    const char *values = has_value ? "-x -a '(__consens_keys)'" : "";
    for (size_t i = 0; i < sizeof VALUES / sizeof VALUES[0]; i++) {
        if (strncmp(word, VALUES[i].option, strlen(VALUES[i].option)) == 0) {
            values = VALUES[i].values;
        }
    }
    (void)printf("complete -c consens -n '__fish_seen_subcommand_from %s' ", command);
    if (strncmp(word, "--", 2) == 0) {
        (void)printf("-l %.*s %s\n", bytes - 2 - has_value, word + 2, values);
    } else {
        (void)printf("-a %.*s\n", bytes, word);
    }
}

static void print_fish_keys(void)
{
    (void)printf(
        "function __consens_keys\n"
        "    set -l before (commandline -cp | string collect)\n"
        "    set -l line (commandline -p | string collect)\n"
        "    set -l program (string match -r '^.*/consens$' -- (commandline "
        "-opc)) consens\n"
        "    set program (string replace -r '^~/' $HOME/ -- $program[1])\n"
        "    command -q $program; or return\n"
        "    begin\n"
        "        for name in (string match -ra '(?<=\\$)\\w+' -- $line)\n"
        "            set -q $name; and set -fx $name $$name\n"
        "        end\n"
        "        set -l start (math (string length -- \"$before\") + 1)\n"
        "        printf '%%s\\0%%s' \"$before\" (string sub -s $start -- "
        "\"$line\" | string collect) |\n"
        "            command $program completion fish keys\n"
        "    end 2>/dev/null\n"
        "end\n"
        "complete -c consens -n 'not __fish_use_subcommand' -a '(__consens_keys)'\n");
}

static void print_fish(void)
{
    (void)printf("# fish completion of consens\n"
                 "complete -c consens -f\n");
    print_fish_keys();
    for (size_t i = 0; i < cli_command_count(); i++) {
        const struct cli_command *command = cli_command_at(i);
        struct cs_buffer words = {};
        cli_append_words(&words, command);
        buffer_append(&words, "", 1);
        const char *word = (const char *)words.data;
        (void)printf("complete -c consens -n __fish_use_subcommand -a %s -d ",
                     command->name);
        print_about(command);
        while (*word != '\0') {
            size_t bytes = strcspn(word, " ");
            print_fish_word(command->name, word, (int)bytes);
            word += bytes + strspn(word + bytes, " ");
        }
        buffer_fini(&words);
    }
    (void)printf("complete -c consens -n '__fish_seen_subcommand_from help' -a '");
    print_names();
    (void)printf("'\n"
                 "complete -c consens -F -n '__fish_seen_subcommand_from check save "
                 "verify restore txn import'\n"
                 "complete -c consens -F -n '__fish_seen_subcommand_from lock watch sync "
                 "env; and contains -- -- (commandline -opc)'\n"
                 "complete -c consens -F -n '__fish_seen_subcommand_from sync apply; and "
                 "not contains -- (commandline -opc)[-1] sync apply'\n");
}

int cli_run_completion(int argc, char **argv)
{
    static const struct {
        const char *name;
        void (*print)(void);
    } shells[] = {[SHELL_BASH] = {"bash", print_bash},
                  [SHELL_ZSH] = {"zsh", print_zsh},
                  [SHELL_FISH] = {"fish", print_fish}};
    struct cli_arguments arguments = {};
    int code = cli_parse(argc, argv, nullptr, nullptr, nullptr, &arguments);
    if (code != CLI_CONTINUE) {
        return code;
    }
    bool wants_keys = arguments.count == 2 && strcmp(arguments.values[1], "keys") == 0;
    for (size_t i = 0; i < 3 && (arguments.count == 1 || wants_keys); i++) {
        if (strcmp(arguments.values[0], shells[i].name) == 0) {
            if (wants_keys) {
                return complete_keys((enum shell)i, cli_find_command);
            }
            shells[i].print();
            return CLI_OK;
        }
    }
    log_message("consens completion: expected bash, zsh or fish");
    return CLI_USAGE;
}
