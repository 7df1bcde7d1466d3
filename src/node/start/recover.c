/*
 * After the loss of a majority, this makes one surviving node a new cluster of one. The cluster
 * gets a new id, because the lost members may return and decide under the old one.
 */
#include "node/start/recover.h"

#include "base/clock.h"
#include "engine/paxos/member.h"
#include "engine/wal/restored.h"
#include "node/datadir/notes.h"
#include "node/run/members_writer.h"
#include "node/start/beginning.h"
#include "node/start/directory.h"
#include "node/start/state_file.h"
#include "protocol/wire/member_info.h"

#include <string.h>

enum { RECOVERY_GENERATION = 1 }; // of the first Config of a recovered cluster

/* ---- the new cluster ---- */

/*
 * The Config has a generation, so it holds the node's name and counts whichever other nodes the
 * settings list. The node keeps its index among those: they expect it there.
 */
static struct paxos_config draw_config(const struct settings *settings,
                                       struct paxos_id cluster_id,
                                       const struct recover_chance *chance)
{
    uint32_t member = settings->node_index;
    const struct settings_node *own = &settings->nodes[member];
    struct paxos_id incarnation = chance->incarnation;
    struct paxos_config config = {
        .cluster_id = cluster_id,
        .epoch = 1,
        .member_count = member + 1,
        .started = 1,
        .generation = RECOVERY_GENERATION,
        .vacant = (1u << member) - 1,
        .founders = incarnation.high ^ incarnation.low,
    };
    config.node[member] = member + 1;
    config.incarnation[member] = incarnation;
    config.name[member] = member_name_digest(own->name);
    return config;
}

static bool write_cluster(const struct files *stage, void *context, struct error *out_why)
{
    const struct recover_job *job = context;
    const struct offline_replay *replay = job->replay;
    struct snapshot_head head = replay->head;
    head.digest =
        head.state; // there is no backup file from which the origin could follow
    beginning_prepare(
        replay->kv, &head, "",
        (struct origin_loss){.jump = job->jump,
                             .is_lone = mask_count(replay->members) == 1 &&
                                        replay->damage.text[0] == '\0',
                             .has_root_token = settings_has_root_token(job->settings)});
    struct wal_base base = snapshot_base_of(&head);
    base.origin = head.cluster_id;
    const struct source_note source = {replay->head.cluster_id, .is_recovery = true};
    const struct paxos_id cluster_id =
        beginning_draw_id(&(struct beginning_source){.origin = base.origin,
                                                     .predecessor = source.predecessor},
                          job->chance.wall_us, job->chance.cluster);
    const struct paxos_config config =
        draw_config(job->settings, cluster_id, &job->chance);
    // A node that starts as etcd, and this command, take the node's name from its address book.
    struct address_book address_book = {.own_index = job->settings->node_index};
    memcpy(address_book.infos[address_book.own_index].name,
           job->settings->nodes[address_book.own_index].name, MEMBER_NAME_BYTES);
    int error = restored_format_member(stage, &base, &config);
    error = error != 0 ? error : members_writer_write(stage, &address_book);
    error = error != 0 ? error : note_write_source(stage, &source);
    return error == 0 ? state_file_write(stage, replay->kv, &head, out_why)
                      : error_set(out_why, "%s", files_strerror(error).text);
}

/* True if a recovery wrote these files and no node has run on them, so a second one is needless. */
static bool is_just_recovered(const struct recover_job *job)
{
    const struct settings *settings = job->settings;
    struct superblock found;
    return datadir_read_superblock(job->files, &found) && found.boot == 0 &&
           found.config.generation == RECOVERY_GENERATION &&
           found.config.name[settings->node_index] ==
               member_name_digest(settings->nodes[settings->node_index].name);
}

/* ---- the steps ---- */

/* Randomness and time are passed into a recovery, so that a test can repeat it. */
struct recover_chance recover_draw_chance(void)
{
    return (struct recover_chance){directory_draw_id(), directory_draw_id(),
                                   clock_wall_us()};
}

/*
 * Replays the old log and writes nothing. It also chooses how far the revision jumps, because
 * clients may have seen later revisions from the lost members.
 */
int recover_read(struct recover_job *job, struct error *out_error)
{
    const struct settings *settings = job->settings;
    struct address_book address_book;
    members_writer_read(job->files, &address_book);
    const char *name = address_book.infos[address_book.own_index].name;
    const char *given = settings->nodes[settings->node_index].name;
    // The new Config gives the node the name of its settings, so a mistake would rename it.
    if (!job->renames && name[0] != '\0' && strcmp(name, given) != 0) {
        (void)error_set(
            out_error,
            "the data directory %s belongs to %s, not to %s. Nothing was changed. "
            "Pass the options with which that node was started",
            settings->data_directory, name, given);
        return ENGINE_EXIT_DIRECTORY;
    }
    int code = offline_replay_read_locked(job->files, settings->data_directory,
                                          job->replay, out_error);
    if (code != ENGINE_EXIT_OK) {
        return code;
    }
    const struct beginning_order order = beginning_order_of(
        job->order != nullptr ? job->order : &(struct bootstrap_order){},
        job->chance.wall_us);
    return beginning_choose_jump(settings, &order, kv_revision(job->replay->kv),
                                 &job->jump, out_error)
               ? ENGINE_EXIT_OK
               : ENGINE_EXIT_SETTINGS;
}

/*
 * Replaces the files with the new cluster's and keeps the old ones. A repetition changes nothing.
 */
int recover_write(struct recover_job *job, struct error *out_error)
{
    struct datadir_change change = {FATE_RECOVERY, write_cluster, job,
                                    datadir_find_kept(job->files)};
    enum engine_exit code = ENGINE_EXIT_OK;
    if (change.kept.text[0] == '\0' || !is_just_recovered(job)) {
        code = directory_replace(job->files, job->settings->data_directory, &change,
                                 out_error);
    }
    job->kept = change.kept;
    return (int)code;
}
