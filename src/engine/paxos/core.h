/*
 * core.h - the internal interface between the files of this folder.
 *
 * README.md describes each file. rules.md and membership.md explain the rule ids.
 *
 * Thread: the core's caller.
 */
#ifndef CONSENS_ENGINE_PAXOS_CORE_H
#define CONSENS_ENGINE_PAXOS_CORE_H

#include "base/check.h"
#include "base/marks.h"
#include "engine/paxos/state.h"
#include "engine/paxos/sync_times.h"

/* ---- quorum.c ---- */
bool ballot_is_none(struct paxos_ballot ballot);
bool ballot_less(struct paxos_ballot left, struct paxos_ballot right);
bool ballot_equal(struct paxos_ballot left, struct paxos_ballot right);
/* The largest slot that at least `quorum` of `count` slots reach. Sorts `slots`. */
cs_slot quorum_slot(cs_slot *slots, uint32_t count, uint32_t quorum);

/* True if the members in `mask` include q1 of `voters`; with --adopt, all of them (M1). */
bool quorum_promises(const struct paxos_core *core, uint32_t voters, uint32_t mask);
/* True if they include q2 of `voters`. */
bool quorum_accepts(uint32_t voters, uint32_t mask);

/* ---- config.c ---- */
/* True if this directory is the member at this index. */
bool config_lists(const struct paxos_config *config,
                  uint32_t member,
                  struct paxos_id incarnation);
/* This node's Config; in generation 0 with the names and the digest of the founders. */
struct paxos_config config_complete(const struct paxos_core *core);
/* The next generation, in which this index is vacant. */
struct paxos_config config_without(const struct paxos_config *config, uint32_t member);
/* Makes the applicant the member at this vacant index, without a vote. */
void config_admit(struct paxos_config *config,
                  uint32_t member,
                  const struct applicant *applicant);
/* A node number above those of the founders, which are 1 to PAXOS_MEMBERS_MAX. */
uint32_t config_node_of(struct paxos_id incarnation);

/* ---- known_members.c ---- */
/* Masks in paxos_latest_of(); before forming, the founders. */
uint32_t known_members_in_config(const struct paxos_core *core);
uint32_t known_members_voters(const struct paxos_core *core);
/* Mask of the other nodes in that Config or in this node's own. */
uint32_t known_members_peers(const struct paxos_core *core);
/* The Config that names the node with which this one exchanges messages at an index. */
const struct paxos_config *known_members_at(const struct paxos_core *core,
                                            uint32_t member);
/* True if this directory is a voter in paxos_latest_of(). */
bool known_members_has_vote(const struct paxos_core *core);
/* Mask of the peers that replied to a heartbeat within the stall time. */
uint32_t known_members_answering(const struct paxos_core *core);
/* Another node holds this Config with this accepted ballot (Z5). */
void known_members_hear(struct paxos_core *core,
                        const struct paxos_config *config,
                        struct paxos_ballot ballot);
/* Forgets such a Config once its holder is silent. */
void known_members_expire(struct paxos_core *core);
/* Drops that Config at once. */
void known_members_forget_heard(struct paxos_core *core);
/* Makes `config` this node's own, unless its generation is 0. Call it when `accepted` changes. */
void known_members_install(struct paxos_core *core, const struct paxos_config *config);

/* ---- config_exchange.c ---- */
/* Sends this node's Config to the members in the mask. */
void config_exchange_send(struct paxos_core *core, uint32_t members);
void config_exchange_tick(struct paxos_core *core);
void config_exchange_receive(struct paxos_core *core,
                             const struct paxos_message *message);
/* Tells a directory that is no contact who the members are. The message may have any indexes. */
void config_exchange_answer_stranger(struct paxos_core *core,
                                     const struct paxos_message *message);

/* ---- appointments.c ---- */
/*
 * Compares the founders in a Config message with this node's. True: they conflict, so it is
 * dropped.
 */
bool appointments_receive(struct paxos_core *core, const struct paxos_message *message);
/* Halts if such a conflict has lasted without a leader. */
void appointments_tick(struct paxos_core *core);
/* False while this contact may hold another Config of generation 0 (Z19). */
bool appointments_admit(const struct paxos_core *core, uint32_t member);

/* ---- changes.c ---- */
/* True if this node leads, and a quorum has acknowledged its ballot (Z4). */
bool changes_is_settled(const struct paxos_core *core);
/* Runs after each acknowledgement and sync of a leader. */
void changes_maybe_settle(struct paxos_core *core);
void changes_note_applicant(struct paxos_core *core, const struct paxos_message *message);
/* The leader admits or promotes a learner, if that is possible now (Z6). */
void changes_tick(struct paxos_core *core);
void changes_request(struct paxos_core *core, const struct paxos_change *change);
void changes_receive(struct paxos_core *core, const struct paxos_message *message);

/* ---- core.c ---- */
uint32_t core_own_node(const struct paxos_core *core);
/* The member index of a ballot's proposer, or NO_MEMBER. */
uint32_t core_member_of(const struct paxos_core *core, struct paxos_ballot ballot);
/* A random number below this limit: for jitter, not for secrets. */
uint32_t core_draw(struct paxos_core *core, uint32_t below);

/* ---- output.c ---- */
/* Returns a message with its header set, for the caller to fill in during this step. */
struct paxos_message *core_send_now(struct paxos_core *core, uint32_t type, uint32_t to);
struct paxos_message *
core_send_after_sync(struct paxos_core *core, uint32_t type, uint32_t to);
/*
 * The same for a Config message to the sender of the step's message. `to` may be any member index.
 */
struct paxos_message *core_reply_config(struct paxos_core *core, uint32_t to);
/* Emits the step's record, with the next token. A step has at most one record. */
void core_persist(struct paxos_core *core,
                  uint32_t kind,
                  cs_slot first_slot,
                  uint32_t entry_count);
void core_trace(struct paxos_core *core,
                uint32_t kind,
                uint32_t peer,
                struct paxos_ballot ballot,
                cs_slot slot);
void core_halt(struct paxos_core *core, uint32_t reason, uint32_t peer);
/* Tells the caller to keep the payloads of these entries of the event's message. */
void core_take(struct paxos_core *core, uint32_t first, uint32_t count);

/* ---- log.c ---- */
void log_init(struct slot_log *log,
              struct slot_record *ring,
              uint64_t ring_entries,
              const struct paxos_recovered *recovered);
struct slot_record *log_record(const struct slot_log *log, cs_slot slot);
struct paxos_digest log_chain_at(const struct slot_log *log, cs_slot slot);
/* This node has the slots after this one, in memory or on disk. */
cs_slot log_start(const struct slot_log *log);
uint64_t log_time_at(const struct slot_log *log, cs_slot slot);
/* Payload bytes of slots (from, to]. */
uint64_t log_bytes_between(const struct slot_log *log, cs_slot from, cs_slot to);
void log_append(struct slot_log *log, const struct paxos_entry *entry);
void log_truncate(struct slot_log *log, cs_slot length);
/* Evicts the oldest entries, none above `limit`, until slots to `length` fit. False: no space. */
bool log_make_room(struct slot_log *log, cs_slot length, cs_slot limit);
/* Evicts the oldest entries, none above `limit`, until the decided ones fit in bytes_max. */
void log_trim_bytes(struct slot_log *log, uint64_t bytes_max, cs_slot limit);
/* log_make_room() for core->log, with core->drop_limit. */
bool core_make_room(struct paxos_core *core, cs_slot length);
/*
 * True if the decided entries that are not yet durable here, plus `more_bytes`, fit in ring_bytes.
 * They must stay in memory, and a SYNC record with them must fit in one log block, so a node with a
 * slow disk has to stop taking entries.
 */
bool core_disk_keeps_up(const struct paxos_core *core, uint64_t more_bytes);

/*
 * Compares the entries of a message, which follow slot `from`, with the log.
 *   HELD      the log has the first `held` of them, and nothing that contradicts the rest
 *   CONFLICT  the log has the first `held` of them, and another entry at conflict_slot
 *   GAP       the log ends before `from`
 *   MISMATCH  the logs differ at `from` or before
 *   BELOW     all entries lie below base, so nothing can be compared
 */
enum walk_result { WALK_HELD = 1, WALK_CONFLICT, WALK_GAP, WALK_MISMATCH, WALK_BELOW };
struct walk {
    uint32_t result;
    uint32_t held;
    cs_slot conflict_slot; // CONFLICT; MISMATCH: `from`
};
struct walk log_walk(const struct slot_log *log,
                     cs_slot from,
                     struct paxos_digest from_chain,
                     const struct paxos_message *message);

/* ---- staging, in log.c ---- */
/* Starts an empty staging area after slot `from` of the log. */
void core_stage_after(struct paxos_core *core,
                      struct paxos_ballot ballot,
                      cs_slot from,
                      struct paxos_digest from_chain);
cs_slot staging_end(const struct staging *staging);
struct paxos_digest staging_chain(const struct staging *staging);
bool staging_add(struct staging *staging,
                 const struct paxos_entry *entries,
                 uint32_t count,
                 uint64_t capacity);
/*
 * Replaces the log after staging.from with the staged entries and sets accepted = ballot, in one
 * SYNC record. Ends staging. False if nothing was replaced: there is no space, or the new log would
 * contradict the decided prefix.
 */
bool core_install_staged(struct paxos_core *core, struct paxos_ballot ballot);
/* The chain that the log will have at a slot in [base, staging_end] with these entries. */
struct paxos_digest
staging_chain_at(const struct staging *staging, const struct slot_log *log, cs_slot slot);

/* ---- member_health.c ---- */
enum member_health {       // in rising order
    MEMBER_HEALTH_NONE,    // it does not store writes
    MEMBER_HEALTH_FOR_NOW, // it does, but its disk is full or damaged
    MEMBER_HEALTH_LASTING, // it can go on, although the state exceeds its limit (S9)
    MEMBER_HEALTH_WHOLE,
};
enum member_health member_health_of(const struct paxos_core *core, uint32_t member);
/* Mask of the members that are at least this fit. */
uint32_t member_health_find(const struct paxos_core *core, enum member_health least);
/* True if it replies to heartbeats and would promise. */
bool member_health_is_voting(const struct paxos_core *core, uint32_t member);
/* True if this node's disk is full or stuck. */
bool member_health_is_blocked(const struct paxos_core *core);
/* The enum paxos_problem that this node reports of itself. */
uint32_t member_health_own_problem(const struct paxos_core *core);
void member_health_tick(struct paxos_core *core);
/*
 * A leader calls this with each repetition of a request. Returns the mask of the members that have
 * stored a slot that is newer than the request.
 */
uint32_t member_health_probe(struct paxos_core *core);
bool member_health_wants_entry(const struct paxos_core *core);

/* ---- forming.c ---- */
/* Member 0 takes the next step of forming the cluster (C8), if one is due. */
void forming_tick(struct paxos_core *core);
void forming_found(struct paxos_core *core, struct paxos_id cluster_id);
void forming_resend(struct paxos_core *core);
void forming_receive_form(struct paxos_core *core, const struct paxos_message *message);
void forming_receive_form_reply(struct paxos_core *core,
                                const struct paxos_message *message);
void forming_receive_start(struct paxos_core *core, const struct paxos_message *message);
void forming_persisted(struct paxos_core *core);
void forming_answer_hello(struct paxos_core *core, uint32_t member);
/* The cluster id that this node advertises. Without a Config it is the origin (C9). */
struct paxos_id forming_shown_id(const struct paxos_core *core);

/* ---- startup_check.c ---- */
void startup_check_tick(struct paxos_core *core);
/* False if this directory is the only voter: no other node can vouch for it. */
bool startup_check_is_needed(const struct paxos_core *core);
bool startup_check_is_vouched(const struct paxos_core *core);
void startup_check_send_hello(struct paxos_core *core, uint32_t member);
/* Sends the response to a Hello to this member, and returns it. */
struct paxos_hello_reply *startup_check_answer(struct paxos_core *core,
                                               const struct paxos_hello *hello,
                                               uint32_t to);
void startup_check_receive_hello(struct paxos_core *core,
                                 const struct paxos_message *message);
void startup_check_receive_hello_reply(struct paxos_core *core,
                                       const struct paxos_message *message);
/* False: the sender is not a member (G1). */
bool startup_check_admit(struct paxos_core *core, const struct paxos_message *message);
/* Records the values that a member has reported of itself (G3). */
void startup_check_note(struct paxos_core *core,
                        uint32_t member,
                        struct paxos_watermark shown);

/* ---- unconfirmed.c ---- */
/* True if this process has a contact's incarnation, but not its known boot number (G5). */
bool unconfirmed_is_sender(const struct paxos_core *core,
                           uint32_t member,
                           struct paxos_id incarnation,
                           uint64_t boot);
/* False: the sender is unconfirmed: it has not responded at the member's address. */
bool unconfirmed_admit(struct paxos_core *core, const struct paxos_message *message);
/* Sends Hello to the member's address. The response shows which process is there. */
void unconfirmed_greet(struct paxos_core *core, uint32_t member);
/* A learner with an old Config of this cluster asks for the sender's index. */
void unconfirmed_note_copy(struct paxos_core *core, const struct paxos_message *message);
/* Two processes run for this index, which may be this node's own (G6). */
void unconfirmed_note_clone(struct paxos_core *core, uint32_t member);

/* ---- members.c ---- */
/* True if this node is a learner that no Config lists yet (M1). */
bool members_is_unnamed(const struct paxos_core *core);
/* True for a learner or a node with lost slots (P5): its promises are not votes; it never acks. */
bool members_abstains(const struct paxos_core *core);
/* Asks which directory is at a peer's address. */
void members_ask(struct paxos_core *core, uint32_t member);
void members_receive(struct paxos_core *core, const struct paxos_message *message);

/* ---- round_trips.c ---- */
/* A heartbeat was sent to the peer; the peer replied to one; its connection closed. */
void round_trips_begin_round(struct paxos_core *core, uint32_t member);
void round_trips_note_reply(struct paxos_core *core, uint32_t member, uint64_t round);
void round_trips_note_closed(struct paxos_core *core, uint32_t member);
/* The round's wait for replies is over. */
void round_trips_end_round(struct paxos_core *core);
/* How long a round waits for a reply over a link with this round trip (E9). */
uint32_t round_trips_patience_ms(uint32_t round_trip_ms);
/* Call it before sending the slots after `from` up to `to`. Announces them if large (E9). */
void round_trips_announce(struct paxos_core *core,
                          uint32_t member,
                          cs_slot from,
                          cs_slot to);
/* Takes such a notice from the round of a heartbeat. */
void round_trips_note_marker(struct paxos_core *core, uint32_t member, uint64_t round);
/* A round's wait for the members in this mask, which grows while their links are loaded (E9). */
uint32_t round_trips_wait_ms(const struct paxos_core *core, uint32_t members);
/* The longest round trip to the members in this mask (E9). */
uint32_t round_trips_longest_ms(const struct paxos_core *core, uint32_t members);
/*
 * True if `due_ms` has passed and nothing that the peer had sent by then is still in flight. Sends
 * a marker to find out (A11).
 */
bool round_trips_is_overdue(struct paxos_core *core, uint32_t member, uint64_t due_ms);

/* ---- election.c ---- */
void election_tick(struct paxos_core *core);
/* Ends the long rounds of an idle group. */
void election_note_activity(struct paxos_core *core, const struct paxos_event *event);
void election_receive_heartbeat(struct paxos_core *core,
                                const struct paxos_message *message);
void election_receive_reply(struct paxos_core *core, const struct paxos_message *message);
/* heard_now of this period and the two before it. */
uint32_t election_heard(const struct paxos_core *core);
/* Starts a new period of heard_now if this one is at least period_ms old. */
void election_count_heard(struct paxos_core *core, uint32_t period_ms);
void election_end_answered_round(struct paxos_core *core);
void election_peer_lost(struct paxos_core *core, uint32_t member);
void election_note_promise(struct paxos_core *core, struct paxos_ballot ballot);
/* False for nodes that must not or should not lead (E5). */
bool election_is_eligible(const struct paxos_core *core);

/* ---- sync_times.c; sync_times.h has the rest ---- */
/* The sync in flight has taken this long so far; a sync has finished. */
void sync_times_note_running(struct paxos_core *core, uint64_t sync_us);
void sync_times_note_finished(struct paxos_core *core, uint64_t sync_us);
/* The longest of the median, the latest sync and the sync in flight. */
uint32_t sync_times_present_us(const struct disk *disk);
/* A member has reported that value, or UINT32_MAX. */
void sync_times_note_report(struct paxos_core *core, uint32_t member, uint32_t disk_us);
/* True if the member's syncs have lately taken long enough for a needless one to matter. */
bool sync_times_is_slow(const struct paxos_core *core, uint32_t member);
bool sync_times_is_stuck(const struct paxos_core *core);
/* How long this member's disk may take for a new ballot, also if it alone is slow. */
uint64_t sync_times_longest_wait_ms(const struct paxos_core *core, uint32_t member);
/* The same, but 0 if that disk may be stuck (Z12). */
uint64_t sync_times_excuse_ms(const struct paxos_core *core, uint32_t member);
/* True if the sync in flight is stuck, or takes far longer than those of a quorum (E5). */
bool sync_times_is_late(const struct paxos_core *core);
/* True if this leader's disk is stuck, or far slower than the transferee's and the others' (E6). */
bool sync_times_is_outrun(const struct paxos_core *core, uint32_t transferee);

/* ---- acceptor.c ---- */
void acceptor_receive_prepare(struct paxos_core *core,
                              const struct paxos_message *message);
/* Stores the promise for which this peer's Prepare will ask, if that waits for a slow disk (P1). */
void acceptor_anticipate(struct paxos_core *core, uint32_t member);
void acceptor_receive_accept(struct paxos_core *core,
                             const struct paxos_message *message);
void acceptor_persisted(struct paxos_core *core);
/* True if this node follows the message's ballot. Otherwise nacks or requests Prepare (A9). */
bool acceptor_is_promised(struct paxos_core *core, const struct paxos_message *message);
void acceptor_nack(struct paxos_core *core, const struct paxos_message *message);
/* The leader reports that slots up to `decided` are decided (A6). */
void acceptor_note_decided(struct paxos_core *core, cs_slot decided);
/* Appends the message's entries from index `first` on. False: no space, nothing changed. */
bool acceptor_append(struct paxos_core *core,
                     const struct paxos_message *message,
                     uint32_t first);
/* Sends Accepted if this node may acknowledge its log (A4). */
void acceptor_maybe_ack(struct paxos_core *core);
/* Asks a leader to start over with Prepare; at most once per ASK_AGAIN_MS. */
void acceptor_ask_prepare(struct paxos_core *core, uint32_t member);

/* ---- sync.c ---- */
void sync_receive(struct paxos_core *core, const struct paxos_message *message);
void sync_receive_entries(struct paxos_core *core, const struct paxos_message *message);
void sync_tick(struct paxos_core *core);

/* ---- proposer.c ---- */
void proposer_take_over(struct paxos_core *core);
void proposer_tick(struct paxos_core *core);
void proposer_persisted(struct paxos_core *core);
void proposer_receive_promise(struct paxos_core *core,
                              const struct paxos_message *message);
void proposer_receive_nack(struct paxos_core *core, const struct paxos_message *message);
void proposer_receive_prepare_request(struct paxos_core *core,
                                      const struct paxos_message *message);
void proposer_receive_entries(struct paxos_core *core,
                              const struct paxos_message *message);
void proposer_send_prepare(struct paxos_core *core, uint32_t member, bool after_sync);
/* Makes a leader or preparing node a follower. `because` is the ballot for the trace. */
void proposer_step_down(struct paxos_core *core,
                        struct paxos_ballot because,
                        uint32_t trace_kind);

/* ---- adoption.c ---- */
bool adoption_needs_jump(const struct paxos_core *core);
/* Call it for each promise that counts. False: this node has given up its ballot instead. */
bool adoption_admit_promise(struct paxos_core *core, const struct paxos_message *message);
/* Call it before a leader appends an entry. */
void adoption_note_proposal(struct paxos_core *core);
/* Call it at the end of a step. It may use the step's record. */
void adoption_maybe_end(struct paxos_core *core);

/* ---- leader.c ---- */
void leader_become(struct paxos_core *core);
void leader_start_stream(struct paxos_core *core, uint32_t member);
void leader_propose(struct paxos_core *core, const struct paxos_event *event);
void leader_receive_accepted(struct paxos_core *core,
                             const struct paxos_message *message);
void leader_decide(struct paxos_core *core);
/* Mask of the members whose clients wait for a slot above `from`, up to `to`. */
uint32_t leader_find_waiting(const struct paxos_core *core, cs_slot from, cs_slot to);
/* Sends each follower its missing entries, subject to flow control. Runs after each event. */
void leader_pump(struct paxos_core *core);
/* When to report new decisions, unless entries carry them first (A6); UINT64_MAX: never. */
uint64_t leader_report_ms(const struct paxos_core *core, uint32_t member);
void leader_tick(struct paxos_core *core);
/* Sends an empty Accept, which carries the leader's decided slot and read round. */
void leader_send_decide(struct paxos_core *core, uint32_t member);
void leader_send_decide_to(struct paxos_core *core, uint32_t mask);
/*
 * Resends the last sequence number without entries: a follower that has it acks again, one that
 * lacks it detects the gap (A3).
 */
void leader_probe(struct paxos_core *core, uint32_t member);
bool leader_can_propose(const struct paxos_core *core, uint32_t payload_bytes);

/* ---- votes.c ---- */
/* After a sync: sends this leader's vote to the followers whose clients wait (A12). */
void votes_offer(struct paxos_core *core);
/* `request` is the number of a read request that may be served at this slot (R9), or 0. */
void votes_send(struct paxos_core *core, uint32_t member, cs_slot slot, uint64_t request);
/* Notes that a follower's clients read, which votes for the other one would delay (A12). */
void votes_note_reader(struct paxos_core *core, const struct paxos_message *request);
/* Mask of the peers that may have decided more than this leader. */
uint32_t votes_find_holders(const struct paxos_core *core);
/* Those of them that are not in `heard`, or have restarted since they got the vote. */
uint32_t votes_find_unheard(const struct paxos_core *core, uint32_t heard);
void votes_receive(struct paxos_core *core, const struct paxos_message *message);
/* Decides the slots that are on this follower's disk and on its leader's. */
void votes_decide(struct paxos_core *core);

/* ---- handover.c ---- */
void leader_resign(struct paxos_core *core);
/* A client asks for this member to lead. Other nodes forward the request to the leader (E8). */
void leader_hand_over(struct paxos_core *core, uint32_t transferee);
/* Hands over to any voter that can lead, if there is one (E8). */
void leader_step_aside(struct paxos_core *core);
void leader_receive_handover(struct paxos_core *core,
                             const struct paxos_message *message);
/* Another node leads now: the last handover succeeded. */
void leader_end_handover(struct paxos_core *core);
/* True if slots have waited for settings.stall_ms without any decision, even on slow disks. */
bool leader_is_stalled(const struct paxos_core *core);
void handover_continue(struct paxos_core *core);
void handover_pause(struct paxos_core *core);

/* ---- log_time.c ---- */
/* Log time resumes from that of S_b, so time without a leader does not count (T3). */
void log_time_begin(struct paxos_core *core);
/* A quorum has just replied to this leader's heartbeat. */
void log_time_confirm(struct paxos_core *core);
void log_time_note_skipped(struct paxos_core *core);
/* Sets the limit of an event. The time for which the previous limit has held is omitted (T5). */
void log_time_limit(struct paxos_core *core, uint64_t limit_ms);

/* ---- fetch.c ---- */
/* True while entries that this node has requested may still arrive (A11). */
bool fetch_is_under_way(struct paxos_core *core);
/* Asks a node for decided entries up to `goal`, unless another Fetch is in flight. */
void fetch_start(struct paxos_core *core, uint32_t member, cs_slot goal);
void fetch_receive(struct paxos_core *core, const struct paxos_message *message);
void fetch_receive_entries(struct paxos_core *core, const struct paxos_message *message);
void fetch_persisted(struct paxos_core *core);
void fetch_tick(struct paxos_core *core);
/* Installs the message's entries up to decided_upto, which are decided (A8). False: none. */
bool fetch_install(struct paxos_core *core,
                   const struct paxos_message *message,
                   cs_slot decided_upto);

/* Continues after a reply from this peer: fetches more, or follows the leader. */
void fetch_go_on(struct paxos_core *core, uint32_t member);

/* ---- snapshot.c ---- */
/* Replies to a FETCH of slots that this log no longer has. */
void offer_send(struct paxos_core *core, const struct paxos_message *fetch);
void offer_receive(struct paxos_core *core, const struct paxos_message *message);
/* Reports which snapshot is needed, if any. Runs at the end of each step. */
void offer_tell_pull(struct paxos_core *core);

/* ---- repair.c ---- */
void repair_init(struct paxos_core *core, const struct paxos_recovered *recovered);
void repair_persisted(struct paxos_core *core);
void repair_tick(struct paxos_core *core);
/* Handles entries without a ballot while this node has lost slots. */
void repair_receive_entries(struct paxos_core *core, const struct paxos_message *message);

/* ---- lag.c ---- */

/* Every write that was acknowledged before `began_ms` is in a slot up to this one (R4). */
void lag_note_proof(struct paxos_core *core, cs_slot slot, uint64_t began_ms);
/* Call after a reply to the present heartbeat round. */
void lag_note_replies(struct paxos_core *core);

/* ---- reads.c ---- */
/* Assigns the next id to a read that arrived at this node. */
void reads_add(struct paxos_core *core);
void reads_receive(struct paxos_core *core, const struct paxos_message *message);
void reads_receive_reply(struct paxos_core *core, const struct paxos_message *message);
void reads_receive_vote(struct paxos_core *core, const struct paxos_message *message);
void reads_receive_round_ack(struct paxos_core *core,
                             const struct paxos_message *message);
/* Starts, repeats and completes read rounds. Runs at the end of each step. */
/* True if this node could acknowledge a round of this ballot now (R7). */
bool reads_can_confirm(const struct paxos_core *core, struct paxos_ballot ballot);
void reads_pump(struct paxos_core *core);
/* When a round goes to the remaining members (R6), or the next begins (R8); UINT64_MAX: never. */
uint64_t reads_next_ms(const struct paxos_core *core);
/* On a change of role or leader, pending reads start over under the next leader. */
void reads_forget_role(struct paxos_core *core);

#endif
