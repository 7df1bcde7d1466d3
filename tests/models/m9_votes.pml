/*
 * m9_votes.pml - a follower decides with its leader's vote, and reads hear each holder.
 *
 * Rules: A12 and R9 as built (src/engine/paxos/votes.c, reads.c), with R1, R2, R7 and R8.
 * Properties: I13, a read's slot >= every slot that any node knew as decided when the read began,
 *   and so every slot that an earlier read has shown. I9, a decided slot is on two disks under one
 *   ballot. I3, the next leader has it. A read's slot is decided, so the wait to apply it ends.
 * Bounds: 3 voters, SLOTS writes, RESTARTS restarts, and ROUNDS rounds in flight at a time.
 *   Node 0 leads ballot 1. If SUCCESSOR is defined, that node may take over with ballot 2. With
 *   MIXED, node 2 starts as release 0.9.0, and each restart may change a node's release.
 *   The numbers of rounds, reads, votes, losses, repetitions and delays are not bounded.
 *
 * Abstracted away, and why that is sound:
 *   Policy: the leader may send any vote, and begin a round, at any time.
 *   Reads: the youngest read of a round or request must see the most, so one begins with each. A
 *     round that confirms earlier ones therefore satisfies their reads too.
 *   Requests: one at a time is followed. The others only cause votes and rounds, which are free.
 *     Their numbers, and so replies to an earlier request or process, are m4_reads.pml's.
 *   The network is a set, and streams are ignored: each vote, up to the highest that was sent to a
 *     node, may reach any of its processes at any time. So may any Accepted reach the leader.
 *   A response permits a round to end, but never forces it. So each follower responds to each round
 *     in flight after every step, and the weakest response of each process is kept. It counts once
 *     the leader has decided all that its arrival would decide. Likewise, a request is marked (R7)
 *     as soon as it can be.
 *   Once the leader has decided a slot, the votes for it and the followers' decisions are
 *     forgotten. They could only raise the slot of a follower's read.
 *   Logs are lengths, phase 1 is one step, and promises are durable at once (m1_core.pml).
 *   Entries count once they are on a disk, so their proposal and arrival are no steps.
 *   Learning a decision from another node (A6, A8) only raises the slot of a follower's read. It is
 *     left out, except where it ends a wait: for a voted reply, and for a new leader (R2).
 * Not modelled: other numbers of voters, learners, abstention and clones.
 *
 * Mutants from 101 on change nothing. Each is a witness: it fails where a case is reached.
 * State counts: tests/models/README.md.
 */
#ifndef MUTANT
#define MUTANT 0
#endif
#ifndef SLOTS
#define SLOTS 2
#endif
#ifndef ROUNDS
#define ROUNDS 2
#endif
#ifndef REQUESTS
#define REQUESTS 1 /* 0: only the leader's reads */
#endif
#ifndef RESTARTS
#define RESTARTS 0
#endif
#ifndef RESTARTING
#define RESTARTING 7 /* mask of the nodes that may restart */
#endif
#ifdef SUCCESSOR
#define BALLOTS 2
#else
#define BALLOTS 1
#define SUCCESSOR 1
#endif
#define NODES 3
#define BOOTS (RESTARTS + 1)
#define OWNER(b) ((b) == 1 -> 0 : SUCCESSOR)
#define MIN(x, y) ((x) < (y) -> (x) : (y))
#define MAX(x, y) ((x) > (y) -> (x) : (y))
#define WITNESS(number, is_reached) assert(MUTANT != (number) || !(is_reached))

/* By node: on disk, */
byte promised[NODES] = 1;
byte disk_accepted[NODES] = 1;
byte durable[NODES];
byte boot[NODES];
/* and in memory. */
byte accepted[NODES] = 1;
byte decided[NODES];
byte vote[NODES]; /* stream.vote */
bit is_old[NODES]; /* release 0.9.0 */

byte restarts;
byte known; /* ghost: the largest slot that any node has ever decided */

#define COUNTS 1
typedef round_state {
    byte slot;
    byte vote;
    byte holders; /* mask */
    byte floor;   /* ghost: `known` when it began */
    bit has_request;
    /* By node and boot: 0 none, COUNTS, or COUNTS + d if it makes the leader decide slot d. */
    byte response[NODES * BOOTS]
}

typedef ballot_state {
    bit is_led;
    byte sync_length;
    byte stored[NODES]; /* ghost: the most that a disk ever had under this ballot */
    byte given[NODES];  /* peer.vote; the messages outlive the leader */
    /* The rest ends with the leadership. */
    byte seen_boot[NODES];
    byte vote_boot[NODES];
    byte flying;
    round_state round[ROUNDS] /* the oldest first */
}
ballot_state ballots[BALLOTS];
#define B(b) ballots[(b) - 1]
#define OLDEST(b) B(b).round[0]

/* The request that is followed. */
byte asked_ballot; /* 0: none */
byte asker;
byte asked_floor; /* ghost */
byte asked_slot;  /* the asker's decided slot when it began */
byte asked_vote;  /* the lowest vote that was sent as a reply, or 0 */
bit is_marked;    /* a copy confirms the leader (R7) */

hidden byte i, j, k;

#define LEADS(n, b) (B(b).is_led && OWNER(b) == (n))
#define IS_LEADER(n) (LEADS(n, 1) || LEADS(n, BALLOTS))
#define FOLLOWS(n, b) (OWNER(b) != (n) && promised[n] == (b) && accepted[n] == (b))
#define IS_SYNCED(n) (disk_accepted[n] == accepted[n])
#define ON_TWO_DISKS(b, slot) \
    ((B(b).stored[0] >= (slot)) + (B(b).stored[1] >= (slot)) + (B(b).stored[2] >= (slot)) >= 2)

/* ---- decisions ---- */

inline decide(b, upto)
{
    if
    :: (upto > decided[n]) ->
        assert(ON_TWO_DISKS(b, upto)); /* I9 */
        /* I3 */
        assert(b == BALLOTS || promised[SUCCESSOR] == 1 || upto <= B(BALLOTS).sync_length);
        decided[n] = upto;
        known = MAX(known, decided[n])
    :: else
    fi
}

/* votes_decide() */
#if MUTANT == 8 /* the vote alone decides */
#define OWN_VOTE vote[n]
#elif MUTANT == 11 /* entries of an earlier ballot count as this node's vote */
#define OWN_VOTE durable[n]
#else
#define OWN_VOTE (IS_SYNCED(n) -> durable[n] : 0)
#endif
inline decide_by_vote()
{
    k = MIN(vote[n], OWN_VOTE);
    WITNESS(101, k > known);
    WITNESS(102, k > known && accepted[n] == 2);
    WITNESS(103, k > known && !B(accepted[n]).is_led);
    decide(accepted[n], k)
}

/* ---- holders ---- */

#define IS_HOLDER(b, p) (B(b).given[p] > decided[n])
#define HAS_RESTARTED(b, p) (B(b).vote_boot[p] != B(b).seen_boot[p])
#define IS_UNNOTICED(b, p) (B(b).seen_boot[p] < boot[p])
#define MASK(test, b) (test(b, 0) | (test(b, 1) << 1) | (test(b, 2) << 2))
#define HOLDERS(b) MASK(IS_HOLDER, b)
#define TOP_VOTE(b) MAX(B(b).given[0], MAX(B(b).given[1], B(b).given[2]))
/* votes_find_unheard() */
#define UNHEARD(b, heard) (HOLDERS(b) & ~((heard) & ~MASK(HAS_RESTARTED, b)))

/* votes_send(). 4: a restarted holder gets a vote, and so counts as heard again. */
#define MAY_GET_VOTE(b, p) (MUTANT == 4 || !IS_HOLDER(b, p) || !HAS_RESTARTED(b, p))
inline send_vote(b, p, upto)
{
    B(b).given[p] = MAX(B(b).given[p], upto);
    B(b).vote_boot[p] = B(b).seen_boot[p]
}

/* ---- reads ---- */

inline serve(at, least)
{
    assert(at >= least); /* I13 */
    assert(at <= known)
}

inline forget_request()
{
    for (i : 0 .. BALLOTS * ROUNDS - 1) {
        ballots[i / ROUNDS].round[i % ROUNDS].has_request = 0
    }
    asked_ballot = 0;
    asker = 0;
    asked_floor = 0;
    asked_slot = 0;
    asked_vote = 0;
    is_marked = 0
}

/* The reply names slot k. What the asker does with it does not depend on when it arrives.
 * 6: it ignores its own decided slot. */
inline reply()
{
    k = (is_old[asker] || MUTANT == 6 -> k : MAX(k, asked_slot));
    serve(k, asked_floor)
}

#define SHIFT(field) \
    B(b).round[i].field = (i + 1 < ROUNDS -> B(b).round[(i + 1) % ROUNDS].field : 0)
inline drop_oldest_round(b)
{
    for (i : 0 .. ROUNDS - 1) {
        SHIFT(slot);
        SHIFT(vote);
        SHIFT(holders);
        SHIFT(floor);
        SHIFT(has_request);
        for (j : 0 .. NODES * BOOTS - 1) {
            SHIFT(response[j])
        }
    }
    B(b).flying--
}

inline end_leadership(m)
{
    k = promised[m];
    if
    :: LEADS(m, k) ->
        do
        :: (B(k).flying > 0) -> drop_oldest_round(k)
        :: else -> break
        od;
        for (i : 0 .. NODES - 1) {
            B(k).seen_boot[i] = 0;
            B(k).vote_boot[i] = 0
        }
        B(k).is_led = 0
    :: else
    fi
}

/* ---- the leader ---- */

#define RESPONSE(b, r, p, its_boot) B(b).round[r].response[(p) * BOOTS + (its_boot)]
#define IF_UNDECIDED(slot) ((slot) > decided[n] -> (slot) : 0)
inline forget_decided_votes(b)
{
    for (i : 0 .. NODES - 1) {
        B(b).given[i] = IF_UNDECIDED(B(b).given[i]);
        B(b).vote_boot[i] = (B(b).given[i] > 0 -> B(b).vote_boot[i] : 0);
        if
        :: FOLLOWS(i, b) ->
            vote[i] = IF_UNDECIDED(vote[i]);
            decided[i] = IF_UNDECIDED(decided[i])
        :: else
        fi;
        for (j : 0 .. ROUNDS * BOOTS - 1) {
            k = RESPONSE(b, j / BOOTS, i, j % BOOTS);
            RESPONSE(b, j / BOOTS, i, j % BOOTS) = (k > 0 -> COUNTS + IF_UNDECIDED(k - COUNTS) : 0)
        }
    }
    skip /* a d_step must not end with a loop */
}

/* A5: an Accepted arrives. */
#define NEXT_SLOT(b) MAX(decided[n] + 1, B(b).sync_length)
#define DECIDE(b) \
    :: d_step { (LEADS(n, b) && ON_TWO_DISKS(b, NEXT_SLOT(b))) -> \
        k = NEXT_SLOT(b); \
        decide(b, k); \
        forget_decided_votes(b) }

#if MUTANT == 9 /* the leader votes before its sync */
#define LEADERS_VOTE SLOTS
#elif MUTANT == 12 /* ... or before its disk has the new ballot */
#define LEADERS_VOTE durable[n]
#else
#define LEADERS_VOTE (IS_SYNCED(n) -> durable[n] : 0)
#endif
#define NEXT_VOTE(b, p) MAX(NEXT_SLOT(b), B(b).given[p] + 1)
#define OFFER(b, p) \
    :: d_step { (LEADS(n, b) && p != n && NEXT_VOTE(b, p) <= LEADERS_VOTE && \
                 MAY_GET_VOTE(b, p)) -> \
        k = NEXT_VOTE(b, p); \
        send_vote(b, p, k) }

/* G5: from now on, messages of this process count, and those of earlier ones are dropped. */
#define SEEN_RESPONSE(b, r, p) RESPONSE(b, r, p, B(b).seen_boot[p])
#define SEE_BOOT(b, p) \
    :: d_step { (LEADS(n, b) && p != n && IS_UNNOTICED(b, p)) -> \
        for (i : 0 .. ROUNDS - 1) { \
            k = B(b).seen_boot[p] + 1; \
            RESPONSE(b, i, p, k) = \
                (SEEN_RESPONSE(b, i, p) == COUNTS -> COUNTS : RESPONSE(b, i, p, k)); \
            SEEN_RESPONSE(b, i, p) = 0 \
        } \
        B(b).seen_boot[p]++ }

#define MAY_READ(b) (LEADS(n, b) && decided[n] >= B(b).sync_length) /* R2 */
#define HAS_REQUEST(b) (asked_ballot == b && B(b).seen_boot[asker] == boot[asker])
#define NEWEST(b) B(b).round[B(b).flying - 1]
#if MUTANT == 1 /* a round ignores holders */
#define ROUND_HOLDERS(b) 0
#elif MUTANT == 25 /* a round takes the holders of the round before it */
#define ROUND_HOLDERS(b) (B(b).flying > 1 -> OLDEST(b).holders : HOLDERS(b))
#else
#define ROUND_HOLDERS(b) HOLDERS(b)
#endif
#define BEGIN_ROUND(b) \
    :: d_step { (MAY_READ(b) && B(b).flying < ROUNDS) -> \
        B(b).flying++; \
        NEWEST(b).slot = decided[n]; \
        WITNESS(108, known > decided[n] && UNHEARD(b, 7) != 0); \
        NEWEST(b).holders = ROUND_HOLDERS(b); \
        NEWEST(b).vote = (NEWEST(b).holders != 0 -> TOP_VOTE(b) : 0); \
        NEWEST(b).floor = known; \
        NEWEST(b).has_request = HAS_REQUEST(b) }

/* try_confirm() */
#define HAS_ACKED(b, p) (SEEN_RESPONSE(b, 0, p) == COUNTS)
#define CONFIRMING(b) MASK(HAS_ACKED, b)
#if MUTANT == 3 /* a restarted holder counts as heard in a round */
#define MISSING(b) (OLDEST(b).holders & HOLDERS(b) & ~CONFIRMING(b))
#elif MUTANT == 13 /* one holder speaks for both */
#define MISSING(b) ((OLDEST(b).holders & ~UNHEARD(b, CONFIRMING(b))) == 0)
#else
#define MISSING(b) (OLDEST(b).holders & UNHEARD(b, CONFIRMING(b)))
#endif
#if MUTANT == 7 /* the round keeps its first slot */
#define ROUND_SLOT(b) OLDEST(b).slot
#elif MUTANT == 14 /* the round's slot is the vote, which may never be chosen */
#define ROUND_SLOT(b) MAX(OLDEST(b).slot, OLDEST(b).vote)
#else
#define ROUND_SLOT(b) (OLDEST(b).holders != 0 -> MIN(OLDEST(b).vote, decided[n]) : OLDEST(b).slot)
#endif
/* 23: a round whose votes are decided needs no quorum */
#define HAS_QUORUM(b) (CONFIRMING(b) != 0 || MUTANT == 23 && OLDEST(b).holders != 0)
#define CONFIRM(b) \
    :: d_step { (LEADS(n, b) && B(b).flying > 0 && HAS_QUORUM(b) && \
                 (OLDEST(b).vote <= decided[n] || MISSING(b) == 0)) -> \
        WITNESS(104, OLDEST(b).floor > OLDEST(b).slot && OLDEST(b).holders == 6); \
        WITNESS(105, OLDEST(b).vote > decided[n] && \
                     (HOLDERS(b) & OLDEST(b).holders & MASK(IS_UNNOTICED, b)) != 0); \
        WITNESS(106, OLDEST(b).floor > OLDEST(b).slot && B(b).flying > 1 && \
                     B(b).round[ROUNDS - 1].floor > OLDEST(b).floor); \
        WITNESS(107, OLDEST(b).vote > decided[n]); \
        WITNESS(109, OLDEST(b).floor > OLDEST(b).slot && b == 2); \
        WITNESS(110, OLDEST(b).has_request && asked_floor > MAX(asked_slot, OLDEST(b).slot)); \
        WITNESS(111, OLDEST(b).has_request && asked_floor > OLDEST(b).slot && is_old[asker]); \
        k = ROUND_SLOT(b); \
        j = (MUTANT == 24 -> NEWEST(b).floor : OLDEST(b).floor); /* 24: later rounds end too */ \
        serve(k, j); \
        if \
        :: OLDEST(b).has_request -> reply() \
        :: else \
        fi; \
        drop_oldest_round(b) }

/* reply_without_round(). The request may also join any round that begins from now on. */
#if MUTANT == 2 /* a request ignores holders */
#define OTHER_HOLDERS(b) 0
#elif MUTANT == 15 /* a restarted holder counts as heard in its own request */
#define OTHER_HOLDERS(b) (HOLDERS(b) & ~(1 << asker))
#else
#define OTHER_HOLDERS(b) UNHEARD(b, 1 << asker)
#endif
#define REPLY_VOTE(b) (MUTANT == 16 -> B(b).given[asker] : TOP_VOTE(b)) /* 16: its own last vote */
/* 17: a request that does not confirm the leader gets a vote as its reply. */
#define RECEIVE_REQUEST(b) \
    :: d_step { (MAY_READ(b) && HAS_REQUEST(b) && \
                 (is_marked || MUTANT == 17 && HOLDERS(b) != 0)) -> \
        if \
        :: (OTHER_HOLDERS(b) == 0 && is_marked) -> \
            WITNESS(112, asked_floor > decided[n]); \
            k = decided[n]; \
            reply() \
        :: (OTHER_HOLDERS(b) != 0 && MAY_GET_VOTE(b, asker)) -> \
            k = REPLY_VOTE(b); \
            send_vote(b, asker, k); \
            asked_vote = (asked_vote == 0 -> k : asked_vote) \
        :: else \
        fi }

/* ---- a follower ---- */

inline promise(m, b)
{
    end_leadership(m);
    promised[m] = b;
    vote[m] = (MUTANT == 19 -> vote[m] : 0) /* 19: a vote outlives its ballot */
}

/* Phase 1 with the promise of p. A promise reports only what is on disk. */
#define TAKE_OVER(p, has_learned) \
    :: d_step { (n == SUCCESSOR && p != n && promised[n] == 1) -> \
        promise(n, 2); \
        promise(p, 2); \
        B(2).sync_length = MAX(durable[n], durable[p]); \
        assert(B(2).sync_length >= known); /* I3 */ \
        decided[n] = (has_learned -> known : MAX(decided[n], decided[p])); \
        accepted[n] = 2; \
        B(2).is_led = 1; \
        B(2).seen_boot[p] = boot[p] }

/* A2 */
#define ADOPT \
    :: d_step { (n != SUCCESSOR && promised[SUCCESSOR] == 2 && accepted[n] == 1) -> \
        promise(n, 2); \
        accepted[n] = 2 }

/* votes_receive(). 18: a vote of an earlier ballot counts. 22: any vote counts as a reply. */
#define TAKES_VOTE(b) (!is_old[n] && (FOLLOWS(n, b) || MUTANT == 18 && FOLLOWS(n, BALLOTS)))
#define RECEIVE_VOTE(b) \
    :: d_step { (TAKES_VOTE(b) && vote[n] < B(b).given[n]) -> \
        vote[n] = MAX(vote[n], (B(b).is_led -> decided[OWNER(b)] : 0)) + 1; \
        asked_vote = (MUTANT == 22 && asked_ballot == b && asker == n -> vote[n] : asked_vote); \
        decide_by_vote() }

/* note_read_round(): RoundAck, or else Accepted. 5: always RoundAck. */
#define MAY_ROUND_ACK(b, p) (vote[p] <= decided[OWNER(b)] || MUTANT == 5)
#define OWN_RESPONSE(b, r, p) RESPONSE(b, r, p, boot[p])
inline respond(b)
{
    for (i : 0 .. NODES - 1) {
        if
        :: (FOLLOWS(i, b) && (MAY_ROUND_ACK(b, i) || IS_SYNCED(i))) ->
            k = (MAY_ROUND_ACK(b, i) -> 0 : MIN(durable[i], B(b).stored[OWNER(b)]));
            k = COUNTS + (k > decided[OWNER(b)] -> k : 0);
            for (j : 1 .. B(b).flying) {
                OWN_RESPONSE(b, j - 1, i) =
                    (OWN_RESPONSE(b, j - 1, i) == 0 -> k : MIN(OWN_RESPONSE(b, j - 1, i), k))
            }
        :: else
        fi
    }
    is_marked = is_marked || asked_ballot == b && FOLLOWS(asker, b)
}

#define ASK(b) \
    :: d_step { (REQUESTS && asked_ballot == 0 && B(b).is_led && !IS_LEADER(n)) -> \
        asked_ballot = b; \
        asker = n; \
        asked_floor = known; \
        asked_slot = decided[n]; \
        /* 21: a former leader takes its own last vote for a reply */ \
        asked_vote = (MUTANT == 21 && n == 0 && HOLDERS(1) != 0 -> TOP_VOTE(1) : 0) }

/* end_voted_round(). The asker may learn of any decision, also by A6 or A8. */
#if MUTANT == 10 /* the read is served from what is decided here, without waiting */
#define VOTED_SLOT MIN(asked_vote, decided[n])
#else
#define VOTED_SLOT asked_vote
#endif
/* 20: the read is served at the vote before any node has decided it. */
#define MAY_END_VOTED (known >= asked_vote || MUTANT == 10 || MUTANT == 20)

/* ---- every node ---- */

#define MAY_RESTART (restarts < RESTARTS && (RESTARTING >> n & 1) && (n != 0 || BALLOTS == 2))
inline restart()
{
    end_leadership(n);
    if
    :: (asker == n) -> forget_request()
    :: else
    fi;
    restarts++;
    boot[n]++;
    accepted[n] = disk_accepted[n];
    decided[n] = 0;
    vote[n] = 0
}

#define FOR_PEER(b, p) \
    OFFER(b, p) \
    SEE_BOOT(b, p)

#define FOR_BALLOT(b) \
    CONFIRM(b) \
    RECEIVE_REQUEST(b) \
    FOR_PEER(b, 0) \
    FOR_PEER(b, 1) \
    FOR_PEER(b, 2) \
    DECIDE(b) \
    BEGIN_ROUND(b) \
    RECEIVE_VOTE(b) \
    ASK(b)

proctype node(byte n)
{
    do
    :: atomic { /* one step, and the responses to it */
        if
        FOR_BALLOT(1)
#if BALLOTS == 2
        FOR_BALLOT(2)
        TAKE_OVER(0, false)
        TAKE_OVER(0, true)
        TAKE_OVER(1, false)
        TAKE_OVER(1, true)
        TAKE_OVER(2, false)
        TAKE_OVER(2, true)
        ADOPT
#endif
        :: d_step { /* a sync ends */
            (!IS_SYNCED(n) || promised[n] == accepted[n] && durable[n] < SLOTS &&
             (OWNER(accepted[n]) != n || IS_LEADER(n))) ->
            durable[n] = (IS_SYNCED(n) -> durable[n] + 1 : B(accepted[n]).sync_length);
            disk_accepted[n] = accepted[n];
            B(accepted[n]).stored[n] = durable[n];
            decide_by_vote() }
        :: d_step { (asker == n && asked_vote > 0 && !is_old[n] && MAY_END_VOTED) ->
            WITNESS(113, asked_floor > asked_slot && asked_floor > decided[OWNER(asked_ballot)]);
            k = VOTED_SLOT;
            serve(k, asked_floor) }
        :: d_step { MAY_RESTART -> restart() }
#ifdef MIXED
        :: d_step { MAY_RESTART -> restart(); is_old[n] = !is_old[n] }
#endif
        fi;
        d_step {
            respond(1);
#if BALLOTS == 2
            respond(2)
#endif
        }
    }
    od
}

init
{
    atomic {
        B(1).is_led = 1;
#ifdef MIXED
        is_old[2] = 1;
#endif
        run node(0);
        run node(1);
        run node(2)
    }
}
