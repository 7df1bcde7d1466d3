/*
 * The table in src/node/start/decision decides a start but does no I/O. This file reads its facts
 * from the disk, writes the notes that carry a decision to later starts, and fills in its messages.
 */
#include "node/start/disk_facts.h"

#include "engine/replica/origin.h"
#include "engine/wal/fields.h"
#include "engine/wal/small_files.h"
#include "node/datadir/notes.h"
#include "node/start/directory.h"
#include "node/start/last_directory.h"
#include "node/start/nearby_data.h"

#include <errno.h>

#define FORCED "force-new-cluster" // in NOTE_OUTLIVED

/* ---- the node's directory ---- */

/* A failed read sets *error, so that an unreadable note is not taken for a missing one. */
static bool
has_note(const struct files *files, const char *name, struct error *out, int *error)
{
    int result = note_read(files, name, out);
    *error = result == 0 || result == ENOENT ? *error : result;
    return result == 0;
}

/*
 * Finds out whether the directory has been part of a cluster. That may read the whole log, so it is
 * done only for a restore or a start as etcd, whose decisions depend on it.
 */
static void take_usage(bool *facts, const struct files *files)
{
    struct wal_recovery log = {};
    if (!facts[DISK_NODE] || !(facts[SET_ETCD] || facts[DISK_ORDERED])) {
        return;
    }
    enum datadir_usage usage = datadir_find_usage(files, &log);
    facts[DISK_STARTED] = usage == USAGE_STARTED;
    facts[DISK_CONFIG] = usage != USAGE_NONE || log.core.config.member_count > 0;
    facts[DISK_RESTORED] = origin_is_one(log.base.origin);
}

/*
 * Reads the note "OWN_ID SUCCESSOR_ID": a recovered cluster has replaced this node's. True if it
 * applies. Release 0.7.0 leaves the note behind when it replaces the files, so the cluster must
 * match.
 */
static bool take_successor(struct disk_facts *found, const char *note)
{
    const struct id_text own = field_format_id(found->stored_id);
    const char *space = strchr(note, ' ');
    (void)error_set(&found->successor, "%s", space != nullptr ? space + 1 : "");
    return strncmp(note, own.text, strlen(own.text)) == 0;
}

/*
 * Tells the table whether the directory has a node, why it halted, and what earlier starts noted.
 */
int disk_facts_take_disk(struct disk_facts *found, const struct files *files)
{
    bool *facts = found->peer_facts.start.facts;
    struct datadir_listing listing;
    struct superblock superblock;
    struct error note = {};
    char why[HALTED_BYTES];
    int error = datadir_list(files, &listing);
    error = error == 0 ? note_read_source(files, &found->source) : error;
    found->peer_facts.staged = found->source.backup;
    found->kept = datadir_find_kept(files);
    facts[DISK_NODE] = listing.has[PART_SUPERBLOCK];
    facts[DISK_KEPT] = listing.kept[KEPT_RECOVERY] > 0 || listing.kept[KEPT_REJOIN] > 0;
    facts[DISK_READABLE] = datadir_read_superblock(files, &superblock);
    found->stored_id = superblock.config.cluster_id;
    facts[DISK_HALTED] = halted_read(files, why);
    facts[DISK_REMOVED] = facts[DISK_HALTED] && halted_is_removal(why);
    if (facts[DISK_HALTED]) {
        (void)error_set(&found->detail, "%s", why);
    }
    facts[DISK_SUCCESSOR] = !id_is_none(found->source.predecessor);
    facts[DISK_ORDERED] = has_note(files, NOTE_ORDERED, &note, &error);
    facts[DISK_IMPORTING] = has_note(files, NOTE_IMPORTING, &note, &error);
    facts[DISK_TWICE] = has_note(files, NOTE_TWICE, &note, &error);
    facts[DISK_REPLACED] =
        has_note(files, NOTE_REPLACED, &note, &error) && take_successor(found, note.text);
    facts[WAS_FORCED] |= facts[SET_FORCE] &&
                         has_note(files, NOTE_OUTLIVED, &note, &error) &&
                         strcmp(note.text, FORCED) == 0;
    take_usage(facts, files);
    return error;
}

/*
 * Records a decision that a restart must not undo: the node has met its successor (YIELD), or has
 * had a quorum (OUTLIVED). That spends force-new-cluster, which must not act at a later outage.
 */
int disk_facts_note(const struct disk_facts *found,
                    const struct files *files,
                    const struct start_plan *plan)
{
    const struct peer_facts *peer_facts = &found->peer_facts;
    struct error note = {};
    if (plan->action == DO_YIELD) {
        (void)error_set(&note, "%s %s", field_format_id(peer_facts->cluster_id).text,
                        field_format_id(peer_facts->other).text);
        return note_write(files, NOTE_REPLACED, note.text);
    }
    return plan->action == DO_NOTE_OUTLIVED ? note_write(files, NOTE_OUTLIVED, FORCED)
                                            : 0;
}

int disk_facts_drop_outlived(const struct disk_facts *found, const struct files *files)
{
    return found->peer_facts.start.facts[WAS_FORCED] ? 0
                                                     : note_remove(files, NOTE_OUTLIVED);
}

/* ---- the files around it ---- */

/* Looks before the directory is created, so that a refused start leaves no new one behind. */
enum engine_exit disk_facts_take_paths(struct disk_facts *found, struct error *out_error)
{
    const struct settings *settings = found->peer_facts.settings;
    bool *facts = found->peer_facts.start.facts;
    struct files files;
    struct error unused; // opening the directory reports it
    enum engine_exit code =
        directory_settle(settings->data_directory, FOR_NODE, out_error);
    facts[DISK_NODE] = nearby_data_is_node(settings->data_directory);
    if (code == ENGINE_EXIT_OK &&
        files_inspect_directory(&files, settings->data_directory, unused.text,
                                sizeof unused.text) == 0) {
        (void)disk_facts_take_disk(found, &files);
        files_close_directory(&files);
    }
    facts[FILES_NEARBY] = !facts[DISK_NODE] && !settings->as_etcd.is_on &&
                          (nearby_data_find(settings, &found->detail) ||
                           last_directory_find(settings, &found->detail));
    return code;
}

/* ---- messages ---- */

/* Appends the advice on how an empty node joins, which differs for one that starts as etcd. */
void disk_facts_add_way_in(const struct settings *settings, struct error *out)
{
    if (!settings->as_etcd.is_on) {
        error_add(out, "start this node %s",
                  settings->awaits_bootstrap ? "again" : "with --join");
        return;
    }
    error_add(
        out,
        "start this node with an empty data-dir and the variables that this command "
        "prints on a member: etcdctl member add %s --peer-urls=%s",
        settings->nodes[settings->node_index].name, settings->as_etcd.peer_urls);
}

/* Lists the members of a mask for a message. Before the node runs, there is no address book. */
static const char *
format_names(const struct address_book *address_book, uint32_t members, struct error *out)
{
    member_index_add_names(address_book, address_book != nullptr ? members : 0, out);
    return out->text;
}

/* Words a refusal or warning with this node's paths and peers, and returns its exit code. */
enum engine_exit disk_facts_explain(const struct disk_facts *found,
                                    enum start_reason reason,
                                    const struct address_book *address_book,
                                    struct error *out)
{
    const struct peer_facts *peer_facts = &found->peer_facts;
    const struct settings *settings = peer_facts->settings;
    const struct id_text other = field_format_id(peer_facts->other);
    struct error texts[8] = {};
    disk_facts_add_way_in(settings, &texts[0]);
    const struct start_word words[] = {
        {"join", texts[0].text},
        {"other",
         peer_facts->start.facts[DISK_REPLACED] ? found->successor.text : other.text},
        {"newer", format_names(address_book, peer_facts->newer, &texts[1])},
        {"unproven", format_names(address_book, peer_facts->unproven, &texts[2])},
        {"unwilling", format_names(address_book, peer_facts->unwilling, &texts[3])},
        {"unranked",
         format_names(address_book, peer_facts->takeover.unranked, &texts[4])},
        {"silent", format_names(address_book, peer_facts->takeover.silent, &texts[5])},
        {"formed",
         peer_facts->takeover.formed != 0
             ? format_names(address_book, peer_facts->takeover.formed, &texts[6])
             : "other members"},
        {"best", format_names(address_book, 1u << peer_facts->takeover.best, &texts[7])},
        {"found", peer_facts->takeover.data.text},
        {"node", settings->nodes[settings->node_index].name},
        {"directory", settings->data_directory},
        {"data", settings->as_etcd.directory},
        {"url", settings->join_url},
        {"kept", found->kept.text},
        {"detail", found->detail.text},
        {"failure", found->failure.text},
        {},
    };
    return start_explain(reason, words, out);
}
