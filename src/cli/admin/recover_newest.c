/*
 * recover_newest.c - after a cluster has lost its majority, compares the logs of the surviving
 * nodes. Recovering from any but the newest could lose acknowledged writes that still exist.
 */
#include "cli/admin/recover_newest.h"

#include "base/alloc.h"
#include "base/json.h"
#include "cli/commands.h"
#include "cli/terminal/terminal.h"
#include "engine/wal/fields.h"

#include <stdio.h>
#include <stdlib.h>

/* Fails if the files name different clusters, whose ballots and slots cannot be compared. */
static bool
check_clusters(const struct log_position *all, size_t count, struct error *out_error)
{
    const struct log_position *known = nullptr;
    for (const struct log_position *one = all; one < all + count; one++) {
        if (one->cluster.text[0] == '\0') {
            continue;
        }
        if (known != nullptr && strcmp(known->cluster.text, one->cluster.text) != 0) {
            return error_set(out_error,
                             "%s and %s are of different clusters, %s and %s. "
                             "Give only the files of the cluster to recover",
                             known->path, one->path, known->cluster.text,
                             one->cluster.text);
        }
        known = one;
    }
    return true;
}

/*
 * True if damage has cut this log off before a slot that some survivor knows to be decided. It then
 * adds nothing, and must not win by its ballot: it is only a part of that ballot's log.
 */
static bool is_cut_before_a_decision(const struct log_position *log,
                                     const struct log_position *all,
                                     size_t count)
{
    for (size_t i = 0; i < count && log->is_partial; i++) {
        if (all[i].decided > log->length) {
            return true;
        }
    }
    return false;
}

/*
 * Ranks the logs that have decided `slot` as a new leader would: by accepted ballot, then by length
 * (P2). Returns the best, or NULL if there is none.
 */
static const struct log_position *
find_best(const struct log_position *all, size_t count, cs_slot slot)
{
    const struct log_position *best = nullptr;
    for (const struct log_position *one = all; one < all + count; one++) {
        if (!one->has_ballot || one->decided < slot ||
            is_cut_before_a_decision(one, all, count)) {
            continue;
        }
        int order =
            best == nullptr ? 1 : paxos_ballot_compare(one->accepted, best->accepted);
        if (order > 0 || (order == 0 && one->length > best->length)) {
            best = one;
        }
    }
    return best;
}

/* Backups with equal content are equally new, even if they do not record their ballots. */
static bool is_same_backup(const struct log_position *one,
                           const struct log_position *other)
{
    return one->is_backup && other->is_backup && one->length == other->length &&
           digest_equal(one->head.chain, other->head.chain) &&
           field_same_digest(one->head.state, other->head.state);
}

/*
 * Adds a sentence on why `other` is not newer, or fails if that is unknown. Length and log time
 * alone prove nothing: a deposed leader's log may be the longest and lack acknowledged writes.
 */
static bool explain(const struct log_position *best,
                    const struct log_position *other,
                    struct error *why)
{
    int order = paxos_ballot_compare(best->accepted, other->accepted);
    bool has_ballots = best->has_ballot && other->has_ballot;
    const char *reason = nullptr;
    if (is_same_backup(best, other) ||
        (has_ballots && order == 0 && best->length == other->length)) {
        reason = "is equally new";
    } else if (best->has_ballot && best->decided >= other->length) {
        reason = "ends within the slots that the newest has decided";
    } else if (!has_ballots) {
        return error_set(why,
                         "only the reports can decide between %s and %s: the backup %s "
                         "does not record its ballot. Give the output of consens recover "
                         "FILE instead",
                         best->path, other->path, other->path);
    } else if (best->is_partial && other->length > best->length) {
        return error_set(why,
                         "%s would be the newest, but it ends at damage, and %s is "
                         "longer. Each may have acknowledged writes that the other "
                         "lacks. Restore them apart and compare their keys",
                         best->path, other->path);
    } else if (order > 0) {
        reason = "has accepted a lower ballot";
    } else if (order == 0 && best->length > other->length) {
        reason = "has the same ballot and a shorter log";
    } else if (other->is_partial) {
        reason = "ends at damage, and lacks decided slots";
    } else {
        reason = "has decided fewer slots, and its ballot was overtaken";
    }
    error_add(why, "%s %s. ", other->path, reason);
    return true;
}

/* Returns the newest log only if every other one is provably not newer, and otherwise NULL. */
const struct log_position *
recover_choose(const struct log_position *all, size_t count, struct error *out_why)
{
    out_why->text[0] = '\0';
    if (!check_clusters(all, count, out_why)) {
        return nullptr;
    }
    // A node can fetch decided slots of a later ballot than the one it has accepted (A8).
    const struct log_position *best = all;
    for (const struct log_position *next = find_best(all, count, 0); next != nullptr;) {
        best = next;
        next =
            best->length < UINT64_MAX ? find_best(all, count, best->length + 1) : nullptr;
    }
    bool has_clusters = true;
    for (const struct log_position *one = all; one < all + count; one++) {
        if (one != best && !explain(best, one, out_why)) {
            return nullptr;
        }
        has_clusters = has_clusters && one->cluster.text[0] != '\0';
    }
    if (count == 1) {
        error_add(out_why, "No other file was given. ");
    } else if (!has_clusters) {
        error_add(out_why, "Reports of release 0.6.0 and earlier name no cluster. Check "
                           "that consens snapshot verify shows one cluster_id for all "
                           "backups. ");
    }
    if (best->is_partial) {
        error_add(out_why, "The newest ends at damage, and lacks the writes after it. ");
    }
    return best;
}

static bool print_json(const struct log_position *best, const char *why)
{
    struct cs_buffer line = {};
    struct json json = json_open_line(&line);
    json_put_bytes_flat(&json, "newest", view_of_text(best->path));
    json_put_text(&json, "node", best->is_backup ? nullptr : best->node);
    json_put_bytes_flat(&json, "reason", view_of(why, strlen(why) - 1));
    return json_print_line(&json);
}

static bool print_text(const struct log_position *best, const char *why)
{
    (void)printf("newest: %s\n", best->path);
    if (!best->is_backup) {
        (void)printf("node: %s\n", best->node);
    }
    terminal_say(stdout, "\n%.*s\n", (int)strlen(why) - 1, why);
    return fflush(stdout) == 0 && ferror(stdout) == 0;
}

int recover_print_newest(const struct cli_arguments *files,
                         bool is_json,
                         struct error *out_error)
{
    size_t count = (size_t)files->count;
    struct log_position *all = alloc_zeroed(count, sizeof *all);
    int code = CLI_OK;
    for (size_t i = 0; i < count && code == CLI_OK; i++) {
        code = recover_read_position(files->values[i], &all[i], out_error);
    }
    if (code == CLI_OK) {
        struct error why;
        const struct log_position *best = recover_choose(all, count, &why);
        if (best == nullptr) {
            *out_error = why;
            code = CLI_CONFLICT;
        } else if (!(is_json ? print_json(best, why.text) : print_text(best, why.text))) {
            (void)error_set(out_error, "the result could not be printed");
            code = CLI_IO_ERROR;
        }
    }
    free(all);
    return code;
}
