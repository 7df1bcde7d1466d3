#include "node/start/decision/reasons.h"

#include <string.h>

#define WAITS "{node} waits to take over from etcd, "

// clang-format off
// Neither of two clusters is the newer one, so only their keys can be compared.
#define GIVE_UP                                                                          \
    "Each may have writes that the other lacks: back up both, and compare the output "   \
    "of consens export --from FILE. To give one up with its writes, stop its nodes, "    \
    "move their directories aside, and join them to the other (recovery.md)"
#define UNRELATED                                                                        \
    "If the clusters are unrelated, an address was reused: correct it, and change no "   \
    "data. Otherwise one has replaced the other. " GIVE_UP

static const struct {
    enum engine_exit code;
    const char *text;
} REASONS[START_REASONS] = {
[WHY_NONE] = {.text = ""},
[WHY_BESIDE_ETCD] = {ENGINE_EXIT_DAMAGED,
    "{data}/member holds the data of consens, and also files of etcd ({detail}), as a "
    "restore leaves them. Nothing was changed. To serve etcd's, replace the whole "
    "directory by the restored one, which discards the data of consens. To keep that, "
    "move etcd's files elsewhere"},
[WHY_TAKEOVER_GONE] = {ENGINE_EXIT_DAMAGED,
    "{data}/member was taken over from etcd, but the data in its directory consens is "
    "gone. To rejoin the other members, run etcdctl member remove and member add "
    "there, and set initial-cluster-state=existing. If no member has data left, "
    "restore a snapshot or undo the migration (move-from-etcd.md); both lose later "
    "writes"},
[WHY_PARTIAL_LOG] = {ENGINE_EXIT_DAMAGED,
    "no member has a better log than this one, but {failure}"},
[WHY_CORRUPT] = {ENGINE_EXIT_DAMAGED,
    "etcd has the alarm CORRUPT, and a migration could give one member's wrong data to "
    "all" START_ETCD_AGAIN "all, find the corrupt one with etcdctl endpoint "
    "hashkv --cluster, remove it, run etcdctl alarm disarm, and try again"},
[WHY_FORCE_CORRUPT] = {ENGINE_EXIT_DAMAGED,
    "force-new-cluster is refused, because etcd has marked this member as corrupt. "
    "Use the flag on another member; writes that it had not received are lost. To "
    "keep this data all the same, first start etcd with the flag, and run etcdctl "
    "alarm disarm"},
[WHY_FORCE_REMOVED] = {ENGINE_EXIT_DAMAGED,
    "force-new-cluster is refused, because this member was removed from its cluster. Use "
    "the flag on one that stayed. If no other disk is left, run consens recover --force "
    "--data-dir {data}, and start without the flag; later writes are lost"},
[WHY_TAKEOVER_LEFT] = {.text =
    "{node} has taken over from etcd, but has not served, and other members have "
    "imported again. Their data may be newer, so do not recover from this node: stop "
    "it, undo its migration (move-from-etcd.md), and start it again"},
[WHY_TAKEOVER_SPLIT] = {.text =
    "other members wait with etcd's data, but {node} has served, {found}. Either side "
    "may have writes that the other lacks, so first start any member that is down. An "
    "undo discards this node's writes since the migration, but saves them in a backup. "
    "If etcd may have served since, undo the migration here (move-from-etcd.md), and "
    "compare consens export --from BACKUP with etcdctl get. Otherwise give up the data "
    "of the waiting members: stop them, and restart this node with force-new-cluster"},
[WHY_TAKEOVER_FORMED] = {.text = WAITS
    "{found}. The directories of {formed} belong to a cluster of consens already. "
    "Either side may be newer: etcdctl endpoint status shows their revision. If they "
    "do not serve, follow their logs first; an undo there saves and discards their "
    "later writes. To give up this node's data and join them, move it aside, run "
    "etcdctl member remove and member add there, and set "
    "initial-cluster-state=existing. To give up theirs for a restore, replace them "
    "too"},
[WHY_TAKEOVER_DIFFERS] = {.text = WAITS
    "{found}. The members differ, so no cluster forms. To finish a restore, which "
    "discards later writes, restore one snapshot on all. Otherwise a member has "
    "missed a change of members, or is empty or corrupt" START_ETCD_AGAIN
    "those with data, and let them catch up. Compare them with etcdctl endpoint hashkv "
    "--cluster, remove any member that is empty or corrupt, and try again"},
[WHY_TAKEOVER_RESTORED] = {.text = WAITS
    "{found}. There is no response from {silent}: the cluster forms once all members "
    "are restored and run. If one is lost for good, start all others, and if they "
    "still say this, restore again with an initial-cluster that omits it"},
[WHY_TAKEOVER_SILENT] = {.text = WAITS
    "{found}. There is no response from {silent}: the cluster forms once all members "
    "are migrated, so start the same release of consens there. If it runs already, a "
    "member may have missed a change of members. That needs etcd, and so does the "
    "removal of a member that is lost for good" START_ETCD_AGAIN "all that are left, "
    "let them catch up, run etcdctl member remove for a lost one, and try again. Only "
    "if etcd cannot serve, restart one node with force-new-cluster while the others "
    "run: it compares their logs, and names the next step"},
[WHY_TAKEOVER_WAITS] = {.text = WAITS
    "{found}"},
[WHY_TAKEOVER_FETCHES] = {.text = WAITS
    "and fetches the data of {best}"},
[WHY_NEARBY] = {ENGINE_EXIT_DAMAGED,
    "{detail}"},
[WHY_REJOIN_UNREADABLE] = {ENGINE_EXIT_DAMAGED,
    "server/rejoin cannot tell to which cluster the data directory {directory} "
    "belonged: its superblock is damaged, or of a later release. Move it aside, and "
    "start the node with --join"},
[WHY_REMOVED] = {ENGINE_EXIT_REMOVED,
    "{detail}"},
[WHY_HALTED] = {ENGINE_EXIT_DAMAGED,
    "{node} halted in an earlier run, and a restart will not help. {detail}. Once its "
    "data directory is safe to use again, remove {directory}/halted and start the node. "
    "Deleting its volume also ends the halt, but loses all data that no other node "
    "holds"},
[WHY_SMALLER_RECOVERY] = {ENGINE_EXIT_DAMAGED,
    "this node's cluster was recovered twice. The other recovered cluster has more "
    "members, so this node serves no more. Each side may hold writes that the other "
    "lacks; consens recover FILE saves them. To join that cluster, start this node "
    "with an empty directory. To keep this one instead, stop the other's nodes and "
    "delete {directory}/recovered-twice"},
[WHY_RESTORED_JOINS] = {ENGINE_EXIT_DAMAGED,
    "the data directory {directory} holds a restored backup, which begins a new "
    "cluster. If that cluster already runs, join it with an empty directory. Otherwise "
    "omit --join"},
[WHY_OTHER_CLUSTER] = {ENGINE_EXIT_DAMAGED,
    "the data directory {directory} belongs to another cluster than {url}. To keep "
    "this node in its cluster, omit --join. To join the other one without this data, "
    "choose an empty directory with --data, or move this one aside"},
[WHY_OUT_OF_TOUCH] = {ENGINE_EXIT_DAMAGED,
    "all members that the data directory {directory} knows have left the cluster at "
    "{url}, and the present ones do not call this address. If this node has moved, "
    "start it once at its old address. Otherwise move the directory aside to join again"},
[WHY_MISPLACED] = {ENGINE_EXIT_DAMAGED,
    "{detail}"},
[WHY_REJOIN_ALONE] = {ENGINE_EXIT_SETTINGS,
    "server/rejoin knows no member to ask. List the members in the settings, or start "
    "the node with --join=URL"},
[WHY_EXISTING_ALONE] = {ENGINE_EXIT_REFUSED,
    "initial-cluster-state is existing, but the data directory is empty and "
    "initial-cluster names no other member. To found a cluster, set the state to new. "
    "To join one, {join}"},
[WHY_REPLACED] = {ENGINE_EXIT_DAMAGED,
    "this node's cluster was recovered or restored, and the new cluster {other} has "
    "replied at a member's address. This node does not serve beside it. Each side may "
    "hold writes that the other lacks; consens recover FILE saves them. If that was a "
    "mistake, stop the new cluster's nodes and move their directories aside, delete "
    "{directory}/replaced on each old node that has it, and restart those. Otherwise "
    "move {directory} aside, and {join}"},
[WHY_BESIDE_PREDECESSOR] = {.text =
    "two clusters serve: this one, and the cluster {other} that it has replaced. "
    GIVE_UP},
[WHY_BESIDE_OTHER] = {.text =
    "another cluster ({other}) responds at a member's address. " UNRELATED},
[WHY_CALLED] = {.text =
    "a member of another cluster ({other}) calls this node by its name. " UNRELATED},
[WHY_DROPPED_BY_COPY] = {.text =
    "the only voter runs on a copy of its directory, which does not list this node as "
    "a member. This node may have writes that the copy lacks: stop "
    "it, and save them with consens recover FILE. To return without them, move "
    "{directory} aside, and {join}"},
[WHY_EMPTY_ADOPTS] = {.text =
    "the data directory {directory} is empty, so there is nothing to adopt, and no "
    "cluster forms. Put the copy there and restart the node. If there is no copy, "
    "restart it without --adopt"},
[WHY_EMPTY_BESIDE_KEPT] = {.text =
    "this node waits to join a cluster, and founds none, because {directory}/{kept} "
    "holds its earlier data. consens recover FILE saves that. To begin empty, move it "
    "elsewhere and restart the node"},
[WHY_EMPTY_WAITS] = {.text =
    "{node} has no data in {directory}, and waits for a cluster. If it had data, check "
    "that its volume is mounted and that the path is right. If other members have the "
    "data, it joins them by itself. Only if none has: run consens bootstrap once to "
    "found an empty cluster, or consens bootstrap --from BACKUP to restore one"},
[WHY_NO_CLOCK] = {ENGINE_EXIT_PORT_BUSY,
    START_NO_CLOCK ", and start the node again"},
[WHY_ORDER_BESIDE_RESTORE] = {.text =
    "{node} holds the data of consens snapshot restore, and forms its cluster by itself "
    "once all founders have restored that backup"},
[WHY_ORDER_NO_FOUNDER] = {ENGINE_EXIT_REFUSED,
    "{node} was started to join a cluster, so it cannot found one. List it among the "
    "founders, and start it without the URL of --join, on an empty directory"},
[WHY_ORDER_HEARS_DATA] = {.text =
    "{node} hears a node that has the data of a cluster, which may be newer than any "
    "backup. If that cluster has lost its majority, recover it with consens bootstrap "
    "--from-node NAME. To give it up instead, stop its nodes"},
[WHY_ORDER_WAITS] = {.text =
    "{node} waits for {unwilling}: each founder must run, be empty, and be reachable at "
    "its peer port"},
[WHY_RESTORE_BESIDE_LEADER] = {.text =
    "{node} holds a restored backup, but is a member of the cluster {other}, which "
    "serves. A restore would stop that cluster, and lose its later writes, so this node "
    "waits. To repair only this member, move {directory} aside, and {join}. To give up "
    "those writes, stop all other members"},
[WHY_ORDER_FAILED] = {ENGINE_EXIT_REFUSED,
    "{node} {failure}"},
[WHY_RECOVER_NO_DATA] = {ENGINE_EXIT_REFUSED,
    "{node} has not received its cluster's data. Name a node that has it"},
[WHY_RECOVER_HAS_QUORUM] = {.text =
    "the cluster of {node} has a quorum, so it needs no recovery"},
[WHY_RECOVER_TWICE] = {ENGINE_EXIT_REFUSED,
    "the cluster of {node} was already recovered or restored, as {other}. Name the node "
    "from which that began, and {node} joins it"},
[WHY_RECOVER_FAILED] = {ENGINE_EXIT_REFUSED,
    "{node} cannot be recovered: {failure}"},
[WHY_RECOVER_NEWER] = {.text =
    "the log of {newer} is newer than that of {node}, and may hold acknowledged writes. "
    "Recover from there instead. To give those writes up, stop that node, and name it in "
    "--give-up"},
[WHY_RECOVER_NO_EVIDENCE] = {.text =
    "{node} waits for {unproven}, which may have newer data. Start each, with its own "
    "directory or an empty one. To give up the data of a node, name it in --give-up"},
[WHY_FORCE_DIALED] = {.text =
    "force-new-cluster waits, because another member is running. This node knows of "
    "no newer log, but has not seen the log of {unranked}, which may hold "
    "acknowledged writes: if possible, start consens etcd there to compare it. To "
    "give those writes up, stop all other members and restart this node"},
[WHY_FORCE_EMPTY] = {.text =
    "force-new-cluster has recovered nothing, because {data} held no data. If you "
    "expected some, stop this node before clients write, and correct data-dir. Otherwise "
    "remove the flag, and restart the node"},
[WHY_FORCE_SPENT] = {.text =
    "force-new-cluster has no further effect: since it was set, the cluster has been "
    "recovered or has had a quorum. Remove it, and restart the node: it acts again only "
    "after a start without it"},
[WHY_FORCE_FAILED] = {.text =
    "force-new-cluster has failed on this node: {failure}"},
[WHY_FORCE_NEWER] = {.text =
    "force-new-cluster waits, because the log of {newer} is newer than this node's, and "
    "may hold acknowledged writes. Stop this node, and use the flag there. To give those "
    "writes up, stop that member"},
};
// clang-format on

/* Replaces each {name} with its word, so that messages can be constants. An unknown name stays. */
void start_format(const char *text, const struct start_word *words, struct error *out)
{
    out->text[0] = '\0';
    for (const char *at = text; *at != '\0';) {
        size_t bytes = *at == '{' ? strcspn(at, "}") + 1 : strcspn(at, "{");
        const struct start_word *word = words;
        while (word->name != nullptr && (*at != '{' || strlen(word->name) + 2 != bytes ||
                                         memcmp(word->name, at + 1, bytes - 2) != 0)) {
            word++;
        }
        if (word->name != nullptr) {
            error_add(out, "%s", word->text);
        } else {
            error_add(out, "%.*s", (int)bytes, at);
        }
        at += bytes;
    }
}

// Turns the table's reason into the operator's message and the process's exit code.
enum engine_exit
start_explain(enum start_reason reason, const struct start_word *words, struct error *out)
{
    start_format(REASONS[reason].text, words, out);
    return REASONS[reason].code;
}
