/*
 * hints.h - makes printed commands ready to be pasted into a shell: those that messages advise, and
 * those that undo or resume a change. None has a token, a password or a secret.
 *
 * Thread: main only, except hints_complete().
 */
#ifndef CONSENS_CLI_REMOTE_HINTS_H
#define CONSENS_CLI_REMOTE_HINTS_H

#include "base/log.h"
#include "cli/remote/remote.h"

#include <stdio.h>

#define HINTS_BACKUP_DIRECTORY "/var/backups/consens" // of consens-backup.service

/* Call it first, with argv[0]. */
void hints_note_program(const char *path, const char *first_argument);
/*
 * The words before a command's name, such as `sudo ./consens`. Scripts parse results, so a stdout
 * that is no terminal gets `consens`.
 */
const char *hints_program(FILE *stream);
/*
 * Notes the connection options for the functions below, and applies hints_complete() to all later
 * messages. Call it once, after target_read_credential().
 */
void hints_note(const struct remote *remote);
/*
 * Gives each advised command between " or ` the program and those options, unless they do not fit.
 * Returns the new length.
 */
size_t hints_complete(char text[LOG_LINE_BYTES]);

struct hint {             // 0 and NULL: the command has no such part
    uint64_t undone;      // `undo N`; without it, the command is `rollback`
    uint64_t last_undone; // `undo N-LAST`, if it is later
    uint64_t revision;    // --revision
    const char *backup;   // --from
    uint64_t time_s;      // --at, as Unix time
    uint64_t as_of;
    bool has_as_of;
    const char *fence;
    bool is_forced;
    bool is_confirmed; // --yes
};

/*
 * Prints one indented command to stderr. Its prefix is the first argument of `remote`, which also
 * gives --end. It adds --partial or --all if the prefix needs that.
 */
void hints_print(const struct remote *remote, struct hint hint);
extern const char HINTS_FLAG[];
/*
 * Prints the running command again, with --yes. `options` has pairs of a name and its value, and
 * ends with NULL. A flag's value is HINTS_FLAG; an option whose value is NULL is left out.
 */
void hints_print_command(const struct remote *remote,
                         const char *const *options,
                         struct cli_arguments arguments);
/* For a time that the history has lost: a sentence, and `rollback --from DIRECTORY --at TIME`. */
void hints_explain_backups(const struct remote *remote, uint64_t time_s);
/* Prints `purpose` and the command that undoes all of hint.undone, if the history has that. */
void hints_explain_undo(const struct remote *remote,
                        consens_client_t *client,
                        const char *purpose,
                        struct hint hint);

#endif
