#include "node/run/halt_messages.h"

#include "base/check.h"
#include "base/log.h"
#include "engine/replica/slot.h"
#include "engine/wal/small_files.h"

static const char *own_name(const struct engine *engine)
{
    return engine->settings->nodes[engine->settings->node_index].name;
}

/* ---- startup failures ---- */

/* After a change of members, a directory is tied to its node's name. */
static void explain_misnamed(const struct engine *engine, struct error *out)
{
    const struct address_book *stored = &engine->membership.sources.stored;
    const char *owner = stored->infos[stored->own_index].name;
    (void)error_set(out, "the data directory %s does not belong to %s",
                    engine->settings->data_directory, own_name(engine));
    if (engine->membership.sources.has_new_index) {
        error_add(out,
                  " any longer: that node has left the cluster and joined again. Move "
                  "it aside, and start with --join");
        return;
    }
    if (owner[0] != '\0' && strcmp(owner, own_name(engine)) != 0) {
        error_add(out, ", but to %s", owner);
    }
    error_add(out,
              ". Start each node with its own directory. A member keeps its name; to "
              "give it another address, edit the file or pass --node NAME --http "
              "HOST:PORT");
}

void halt_message_misplaced(const struct engine *engine, struct error *out)
{
    const struct settings *settings = engine->settings;
    uint32_t member_count = engine->recovery.core.config.member_count;
    if (engine->recovery.core.config.generation > 0 ||
        engine->membership.sources.has_new_index) {
        explain_misnamed(engine, out);
        return;
    }
    if (member_count != settings->node_count) {
        (void)error_set(
            out,
            "the data directory %s belongs to a cluster of %u, but the configuration "
            "lists %u. The node refuses to start, because a wrong quorum size could "
            "lose acknowledged writes. Configure the same nodes as before (CLUSTER or "
            "the --config file), or use another data directory. To resize the cluster, "
            "start it as it was, then use --join and consens member rm",
            settings->data_directory, member_count, settings->node_count);
        return;
    }
    (void)error_set(
        out,
        "the data directory %s does not belong to %s, node %u of %u: it was moved, or a "
        "change of names or addresses has reordered the nodes. Start with the same "
        "nodes as before and with this node's own data directory",
        settings->data_directory, own_name(engine), settings->node_index + 1,
        settings->node_count);
}

void halt_message_unrepairable(const struct engine *engine, struct error *out)
{
    size_t count = 0;
    const struct wal_fault *faults = wal_faults(engine->wal, &count);
    const struct wal_damage *damages = wal_damages(engine->wal, &count);
    CHECK(count > 0);
    (void)error_set(
        out,
        "log-%010llu in %s is damaged at offset %llu: slots %llu to %llu are lost, and "
        "this node has no peers to repair them from. Keep its files, and " WAL_RESCUE,
        (unsigned long long)damages[0].segment, engine->settings->data_directory,
        (unsigned long long)damages[0].from_bytes, (unsigned long long)faults[0].first,
        (unsigned long long)faults[0].last);
}

void halt_message_lost_in_replay(const struct engine *engine,
                                 cs_slot slot,
                                 struct error *out)
{
    (void)error_set(
        out,
        "the log in %s was intact when it was opened, but slots near %llu can no longer "
        "be read. The next start determines which slots are lost and repairs them from "
        "the peers, if there are any. The disk is failing: replace it soon",
        engine->settings->data_directory, (unsigned long long)slot);
}

void halt_message_unreadable(const struct engine *engine, cs_slot slot, struct error *out)
{
    (void)error_set(
        out, "the log in %s cannot be applied: ", engine->settings->data_directory);
    slot_explain(slot, replica_needed_level(engine->replica), out);
}

/* ---- starting with a stale directory ---- */

void halt_message_stale_start(const struct engine *engine)
{
    const struct settings *settings = engine->settings;
    const struct wal_recovery *recovery = &engine->recovery;
    bool is_learner = recovery->core.config.is_joining != 0;
    const char *why = recovery->staleness != WAL_STALE_NONE
                          ? recovery->message
                          : "this data directory may be out of date";
    struct error peers = {};
    const struct member_layout *layout = &engine->membership.layout;
    uint32_t own = 1u << layout->address_book.own_index;
    member_index_add_names(&layout->address_book, layout->members & ~own, &peers);
    bool is_admitted =
        memcmp(&recovery->core.config.incarnation[layout->address_book.own_index],
               &recovery->incarnation, sizeof recovery->incarnation) == 0;
    if (is_learner && is_admitted && recovery->core.config.generation > 0) {
        log_line(LOG_LEVEL_INFO, "event=guest staleness=%u", recovery->staleness);
    } else if (is_learner && paxos_config_members(&recovery->core.config) == own) {
        log_line(LOG_LEVEL_WARN, "event=guest staleness=%u", recovery->staleness);
        log_text(LOG_LEVEL_WARN,
                 "%s (%s). %s was the only voter, but others may have joined since, so "
                 "it waits 3 seconds for their call. Without one it uses the directory "
                 "as it is: any acknowledged writes that it lacks are lost",
                 why, settings->data_directory, own_name(engine));
    } else if (is_learner && paxos_config_voters(&recovery->core.config) == own) {
        log_line(LOG_LEVEL_WARN, "event=guest staleness=%u", recovery->staleness);
        log_text(LOG_LEVEL_WARN,
                 "%s (%s). %s was the only voter, and waits, because %s may have later "
                 "writes. The warnings in /-/status say what to do",
                 why, settings->data_directory, own_name(engine), peers.text);
    } else if (is_learner) {
        log_line(LOG_LEVEL_WARN, "event=guest staleness=%u", recovery->staleness);
        log_text(
            LOG_LEVEL_WARN,
            "%s (%s). %s does not vote until %s have brought it up to date, which is "
            "automatic. If too few voters remain for that, this log and the warnings in "
            "/-/status say what to do",
            why, settings->data_directory, own_name(engine), peers.text);
    } else if (recovery->staleness != WAL_STALE_NONE) {
        log_line(LOG_LEVEL_WARN, "event=taken_as_it_is staleness=%u",
                 recovery->staleness);
        log_text(
            LOG_LEVEL_WARN,
            "%s (%s). The node uses it as it is: any acknowledged writes that it lacks "
            "are lost",
            why, settings->data_directory);
    }
}

/* ---- halts ---- */

// The peer has proved that this directory is stale (M1).
#define STALE(why)                                                                       \
    "{peer} has seen a later state of {node} than the one in its data directory "        \
    "({directory}): " why ". {node} restarts as a learner and votes "                    \
    "again once the other nodes have brought it up to date"
#define WAY_BACK                                                                         \
    "If etcdctl member list on the other members shows it, start it on an empty "        \
    "data-dir with initial-cluster-state=existing and all members in "                   \
    "initial-cluster. If it was removed or never added, {join}"

// clang-format off
static const char *const HALTS[] = {
[PAXOS_HALT_NONE] =
    "the node has not halted",
[PAXOS_HALT_WIPED] =
    "the data directory of {node} ({directory}) is empty, but {peer} reports that the "
    "cluster exists already. Check that the disk is mounted and the path is correct. "
    "If the data is lost, or the node is new, start {node} with {flag} to copy it from "
    "the other nodes; the directory can stay as it is. Never put a backup there. The "
    "other nodes continue without {node} as long as they have a quorum. If a majority "
    "of the disks are lost, run consens recover FILE on each node that still has its "
    "data, to save that as a backup",
[PAXOS_HALT_LOST] =
    "slots {lost} of the log are damaged in the data directory of {node} "
    "({directory}), and no other node has a copy of them. Acknowledged writes may be "
    "lost, so {node} stops. Keep the data directories of all nodes unchanged, and "
    "never replace one with an older copy, which could lose more writes. To continue, "
    "stop each node, and " WAL_RESCUE,
[PAXOS_HALT_NEW_INDEX] =
    "{node} restarts to join with the member index {index}",
[PAXOS_HALT_CALLED] =
    "{node} runs as a cluster of one, but nodes of another cluster know it as their "
    "member: it has taken that member's address, or its data directory ({directory}) "
    "is an old copy or was created after the disk was lost. Its own writes exist only "
    "there; consens recover FILE saves them. To stay alone, correct the address, or "
    "run consens member rm {node} in the other cluster. To join that cluster, which "
    "loses those writes, move the directory aside or delete the volume, and start with "
    "--join=URL or with CONSENS_JOIN=1 and all members in CONSENS_NODES. If this was "
    "its only voter, put the original directory back, or run consens recover FILE on "
    "each learner and replica",
[PAXOS_HALT_APPOINTMENT] =
    "the data directories of {node} ({directory}) and {peer} are from a release before "
    "0.5.0, and disagree about the replacement of a member. This release cannot finish "
    "that change, so {node} stops; its log and its votes are unchanged. Run release "
    "0.10.0 on all nodes until /-/status shows cluster_level 6, then stop them "
    "all and upgrade. If the other nodes already serve with this release, only start "
    "{node} again: it then rejoins as a learner",
[PAXOS_HALT_STATE] =
    "this node's state is corrupted in memory, which indicates faulty memory or a "
    "faulty processor. The corrupted state was not written to disk. Restart the node; "
    "if the error recurs, replace the machine",
[PAXOS_HALT_OUTVOTED] =
    "the state of {node} differs from the majority's after the same writes: this "
    "machine has faulty memory, or {node} runs a different release. {node} stops, and "
    "the other nodes continue. Its data in {directory} is also wrong: test the memory, "
    "then start {node} with --join on an empty data directory or a new volume. The "
    "other nodes have all acknowledged writes",
[PAXOS_HALT_DIVERGED] =
    "the decided logs of {node} and {peer} differ, so {node} stops. Disks have lost "
    "synced writes or were rolled back; if not, report this as a bug. Keep all data "
    "directories, because each may have writes that the others lack. Stop all nodes, "
    "run consens recover FILE on each, and compare the output of consens export --from "
    "FILE",
[PAXOS_HALT_REMOVED] = HALTED_REMOVED
    "{node} is no longer a member of its cluster, and stops. While that cluster "
    "serves, the data directory {directory} is not needed. To join again, move it "
    "aside or delete the volume, and start the node with --join=URL",
[PAXOS_HALT_REPLACED] = STALE(
    "another directory has taken its place in the cluster. If this is the old machine "
    "of a node that was moved, shut it down"),
[PAXOS_HALT_CLONE] = STALE(
    "another process is running on a copy of it. Stop the one that you do not need"),
[PAXOS_HALT_AMNESIA] = STALE(
    "the disk was rolled back, lost synced writes, or is a copy"),
};

static const char *const HALTS_AS_ETCD[sizeof HALTS / sizeof *HALTS] = {
[PAXOS_HALT_REMOVED] = HALTED_REMOVED
    "{node} was removed from its cluster, and stops. To join again, {join}",
[PAXOS_HALT_WIPED] =
    "the data-dir of {node} ({data}) is empty, but its cluster exists already. Check the "
    "path and the disk. " WAY_BACK,
[PAXOS_HALT_CALLED] =
    "{node} has founded a cluster of one in {data}, but is a member of another cluster. "
    "Writes since then exist only there; consens recover FILE --data-dir {data} saves "
    "them. " WAY_BACK,
};
// clang-format on

void halt_message_clone(const struct engine *engine, struct error *out)
{
    const struct address_book *stored = &engine->membership.sources.stored;
    const char *own = own_name(engine);
    (void)error_set(
        out,
        "the data directory %s is a clone: the member %s, last at %s, is still running. "
        "This node stops, and the cluster is not affected. To run clones as a separate "
        "cluster, list all of them with their new addresses in their configuration "
        "file. To move %s here, stop the original first, and start with an empty "
        "directory or a new volume, and --join=URL",
        engine->settings->data_directory, own, stored->infos[stored->own_index].peer,
        own);
}

/*
 * Replaces the {placeholders} of a message, so that its remedy names this node's paths and peers.
 */
static void fill_in(const struct engine *engine, const char *text, struct error *out)
{
    const struct settings *settings = engine->settings;
    uint32_t member = replica_halt_peer(engine->replica);
    const char *peer =
        member < NO_MEMBER ? replica_member_info(engine->replica, member)->name : "";
    struct error texts[3] = {};
    cs_slot first = 0;
    cs_slot last = 0;
    replica_lost_slots(engine->replica, &first, &last);
    error_add(&texts[0], "%llu to %llu", (unsigned long long)first,
              (unsigned long long)last);
    error_add(&texts[1], "%u", member);
    disk_facts_add_way_in(settings, &texts[2]);
    const struct start_word words[] = {
        {"lost", texts[0].text},
        {"index", texts[1].text},
        {"join", texts[2].text},
        {"node", own_name(engine)},
        {"peer",
         peer[0] != '\0' && strcmp(peer, own_name(engine)) != 0 ? peer : "a peer"},
        {"directory", settings->data_directory},
        {"data", settings->as_etcd.directory},
        {"flag",
         settings->node_count == 1 ? "--join=URL of a member" : "JOIN=true (or --join)"},
        {},
    };
    start_format(text, words, out);
}

void halt_message_halt(const struct engine *engine, struct error *out)
{
    uint32_t halt = replica_halt(engine->replica);
    if (halt == PAXOS_HALT_UNREADABLE) {
        halt_message_unreadable(engine, replica_applied(engine->replica) + 1, out);
    } else if (halt == PAXOS_HALT_CLONE && engine->membership.layout.home.has_moved) {
        halt_message_clone(engine, out);
    } else {
        CHECK(halt < sizeof HALTS / sizeof *HALTS && HALTS[halt] != nullptr);
        bool is_etcd = engine->settings->as_etcd.is_on && HALTS_AS_ETCD[halt] != nullptr;
        fill_in(engine, is_etcd ? HALTS_AS_ETCD[halt] : HALTS[halt], out);
    }
}
