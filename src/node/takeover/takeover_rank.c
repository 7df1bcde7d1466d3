/*
 * etcd's members stop at different points of their log. Each node therefore tells its peers its
 * rank, the term and index of its last entry, and all take the state of the best log.
 */
#include "node/takeover/takeover_rank.h"

#include "engine/kv/records/import.h"
#include "engine/kv/records/record.h"
#include "engine/replica/inspect.h"
#include "engine/replica/takeover_order.h"
#include "node/datadir/inspect.h"
#include "node/datadir/notes.h"
#include "node/start/decision/facts.h"

/*
 * Digests etcd's cluster id and members, in any order. Ranks are comparable only if this is equal.
 */
static struct cs_digest digest_group(const struct etcd_directory *etcd)
{
    struct cs_digest sum = digest_words(&etcd->log.cluster_id, 1);
    for (uint32_t i = 0; i < etcd->members.count; i++) {
        const struct etcd_member *member = &etcd->members.items[i];
        uint64_t seed = digest_64(member->name, strlen(member->name),
                                  member->id + member->is_learner);
        digest_add(&sum, digest_128(member->peer_urls, strlen(member->peer_urls), seed));
    }
    return sum;
}

/*
 * Sets the rank, and the digest by which founders see whether they have the same data. `is_whole`:
 * all of etcd's WAL could be replayed.
 */
void takeover_rank_describe(struct takeover *takeover, struct kv *kv, bool is_whole)
{
    const struct raft_log *log = &takeover->etcd.log;
    const uint64_t own[] = {log->member_id, log->last_term, log->last_index};
    takeover->data = digest_group(&takeover->etcd);
    takeover->rank = (struct wire_rank){.group = takeover->data.low,
                                        .term = log->has_run ? log->last_term : 0,
                                        .index = log->last_index,
                                        .current_term = log->current_term,
                                        .is_whole = is_whole,
                                        .refuted = takeover->rank.refuted};
    // No other member may seem to have the same data as an incomplete state.
    digest_add(&takeover->data,
               is_whole ? kv_import_digest_data(kv) : digest_words(own, 3));
}

/*
 * Logs that end in the same term come from one leader, so the shorter is a prefix of the other.
 * Otherwise a later leader may have overwritten all entries that were not committed.
 */
enum takeover_verdict takeover_rank_compare(struct takeover *takeover,
                                            const struct files *files,
                                            const struct replica *replica,
                                            struct error *out_why)
{
    const struct takeover_order *order = replica_takeover_order(replica);
    const struct wal_base *fetched = replica_received(replica);
    uint64_t common_revision = order->heard[order->best].term == takeover->rank.term
                                   ? takeover->replay.revision
                                   : takeover->replay.committed_revision;
    enum takeover_verdict verdict = VERDICT_UNREADABLE;
    struct snapshot_reader best;
    if (snapshot_reader_open(&best, files, fetched->slot, KV_RECORD_NEWEST) == WAL_OK) {
        verdict =
            takeover_compare(replica_state(replica), &best, common_revision, out_why);
    } else {
        (void)error_set(out_why, "%s", best.error);
    }
    snapshot_reader_close(&best);
    if (verdict == VERDICT_DIFFERS) {
        takeover->rank.refuted = fetched->origin.high;
    }
    return verdict;
}

/*
 * The text of the note by which a later start sees whether etcd has run since the import. Imported
 * data stays valid while its digest is the same; data fetched from a peer also needs the same rank.
 */
struct error takeover_rank_format_note(const struct takeover *takeover, bool is_fetched)
{
    struct error note = {};
    (void)error_set(&note, "member %llx, data %016llx%016llx\n",
                    (unsigned long long)takeover->etcd.log.member_id,
                    (unsigned long long)takeover->data.high,
                    (unsigned long long)takeover->data.low);
    if (is_fetched) {
        error_add(&note, "replaced at term %llu, index %llu\n",
                  (unsigned long long)takeover->rank.term,
                  (unsigned long long)takeover->rank.index);
    }
    return note;
}

/*
 * Tells the start's table whether an earlier import still holds, and whether etcd's data is
 * incomplete or marked as corrupt.
 */
void takeover_rank_take_facts(const struct takeover *takeover,
                              const struct files *files,
                              bool *facts)
{
    struct wal_recovery log = {};
    struct error note;
    (void)note_read(files, NOTE_IMPORTING, &note);
    facts[DISK_SAME] =
        (strcmp(note.text, takeover_rank_format_note(takeover, false).text) == 0 ||
         strcmp(note.text, takeover_rank_format_note(takeover, true).text) == 0) &&
        (datadir_find_usage(files, &log) == USAGE_STARTED ||
         log.core.config.member_count > 0);
    facts[FILES_PARTIAL] = !takeover->rank.is_whole;
    // A restore copies the alarms of another cluster, and gives all members the same data.
    facts[FILES_ALARM] = takeover->etcd.log.has_run && takeover->corrupt.count > 0;
    facts[FILES_CORRUPT] = false;
    for (uint32_t i = 0; facts[FILES_ALARM] && i < takeover->corrupt.count; i++) {
        facts[FILES_CORRUPT] |=
            takeover->corrupt.members[i] == takeover->etcd.log.member_id;
    }
}
