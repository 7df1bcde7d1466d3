#include "node/recover.h"

#include "base/clock.h"
#include "node/book_store.h"
#include "node/directory.h"
#include "node/restore.h"
#include "node/state_file.h"
#include "replica/origin.h"
#include "start/hearing.h"
#include "wal/restored.h"
#include "wire/card.h"

#include <string.h>

/* ---- the new cluster ---- */

/*
 * The Config has a generation, so it holds the node's name and counts whichever other nodes the
 * settings list. The node keeps its seat among those: they expect it there.
 */
static struct paxos_config draw_config(const struct settings *settings,
                                       struct paxos_id origin,
                                       const struct refound_chance *chance)
{
    uint32_t seat = settings->node_index;
    const struct settings_node *own = &settings->nodes[seat];
    uint64_t site = digest_128(own->peer_advertise, strlen(own->peer_advertise), 0).low;
    struct paxos_id incarnation = chance->incarnation;
    struct paxos_config config = {
        .cluster_id =
            origin_draw_cluster_id(origin, site, chance->wall_us, chance->cluster),
        .epoch = 1,
        .member_count = seat + 1,
        .started = 1,
        .generation = RECOVERY_GENERATION,
        .vacant = (1u << seat) - 1,
        .founders = incarnation.high ^ incarnation.low,
    };
    config.node[seat] = seat + 1;
    config.incarnation[seat] = incarnation;
    config.name[seat] = card_name_digest(own->name);
    return config;
}

struct founder {
    const struct settings *settings;
    const struct survivor *survivor;
    const struct refound_chance *chance;
};

static bool write_cluster(const struct files *stage, void *context, struct error *out_why)
{
    const struct founder *founder = context;
    const struct survivor *survivor = founder->survivor;
    struct snapshot_head head = survivor->head;
    head.digest =
        head.state; // there is no backup file from which the origin could follow
    restore_prepare(survivor->kv, &head, "", ORIGIN_JUMP_BY_CLOCK);
    struct wal_base base = snapshot_base_of(&head);
    base.origin = head.cluster_id;
    struct paxos_config config =
        draw_config(founder->settings, base.origin, founder->chance);
    config.cluster_id =
        origin_mark_successor(config.cluster_id, survivor->head.cluster_id);
    int error = restored_format_member(stage, &base, &config);
    return error == 0 ? state_file_write(stage, survivor->kv, &head, out_why)
                      : error_set(out_why, "%s", files_strerror(error).text);
}

/* A second recovery would lose the mark of the lost cluster (Z13). */
static bool is_just_recovered(const struct refound *refound)
{
    const struct settings *settings = refound->settings;
    struct superblock found;
    return datadir_read_superblock(&refound->files, &found) && found.boot == 0 &&
           found.config.generation == RECOVERY_GENERATION &&
           found.config.name[settings->node_index] ==
               card_name_digest(settings->nodes[settings->node_index].name);
}

/* ---- the steps ---- */

/* The new Config gives the node the name of its settings, so a mistake would rename it. */
static bool is_own_directory(const struct refound *refound, struct error *out_error)
{
    const struct settings *settings = refound->settings;
    struct address_book book;
    book_store_read(&refound->files, &book);
    const char *name = book.cards[book.own_seat].name;
    const char *given = settings->nodes[settings->node_index].name;
    return name[0] == '\0' || strcmp(name, given) == 0 ||
           error_set(
               out_error,
               "the data directory %s belongs to %s, not to %s. Nothing was changed. "
               "Pass the options with which that node was started",
               settings->data_directory, name, given);
}

int refound_open(struct refound *out_refound,
                 const struct settings *settings,
                 struct survivor *out_survivor,
                 struct error *out_error)
{
    *out_refound = (struct refound){.settings = settings};
    struct files *files = &out_refound->files;
    const char *directory = settings->data_directory;
    // Inspected first, because opening would create a directory that is missing.
    int refused = files_inspect_directory(files, directory, out_error->text,
                                          sizeof out_error->text);
    files_close_directory(files);
    int code = refused != 0
                   ? ENGINE_EXIT_DIRECTORY
                   : (int)directory_open(files, directory, FOR_RESCUE, out_error);
    return code == ENGINE_EXIT_OK ? refound_read(out_refound, out_survivor, out_error)
                                  : code;
}

int refound_read(struct refound *refound,
                 struct survivor *out_survivor,
                 struct error *out_error)
{
    if (!is_own_directory(refound, out_error)) {
        return ENGINE_EXIT_DIRECTORY;
    }
    return survivor_read_locked(&refound->files, refound->settings->data_directory,
                                out_survivor, out_error);
}

int refound_write(struct refound *refound,
                  const struct survivor *survivor,
                  struct error *out_error)
{
    const struct refound_chance chance = {directory_draw_id(), directory_draw_id(),
                                          clock_wall_us()};
    return refound_write_with(refound, survivor, &chance, out_error);
}

int refound_write_with(struct refound *refound,
                       const struct survivor *survivor,
                       const struct refound_chance *chance,
                       struct error *out_error)
{
    const char *directory = refound->settings->data_directory;
    struct founder founder = {refound->settings, survivor, chance};
    struct datadir_change change = {FATE_RECOVERY, write_cluster, &founder,
                                    datadir_find_kept(&refound->files)};
    bool is_done = change.kept.text[0] != '\0' && is_just_recovered(refound);
    enum engine_exit code =
        is_done ? ENGINE_EXIT_OK
                : directory_replace(&refound->files, directory, &change, out_error);
    (void)snprintf(refound->kept, sizeof refound->kept, "%s/%s", directory,
                   change.kept.text);
    return (int)code;
}

void refound_close(struct refound *refound)
{
    files_close_directory(&refound->files);
}
