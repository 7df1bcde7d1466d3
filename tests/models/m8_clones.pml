/*
 * m8_clones.pml - clones of data directories run at other addresses beside the originals.
 *
 * Rules: G2, G5, G6 and Z9. A node accepts a process only if it responds at the address that the
 * node dials. It tries a stated address only while the member is silent, the silent voters are no
 * quorum, and the caller has not voted elsewhere. The address is kept once the caller votes.
 * Properties: I25, a running member that its peers hear keeps its vote and its address; no
 * directory votes after its clone has voted with an original, or the reverse; no original takes an
 * entry that clones decided among themselves; and once the clones are gone, all three originals
 * vote again at their own addresses.
 * Bounds: three members; the clones in the mask CLONES, each dialling any mix of originals and
 * clones; STOPS stops of originals, and any number of restarts of clones.
 *
 * Abstracted away, and why that is sound:
 *   Boot numbers: a watermark names the original or the clone, whichever was accepted last.
 *     Whether it also proves that the clone lacks blocks is a free choice. It does prove that once
 *     a clone has taken another seat, because the member has then stored a new watermark (G3).
 *   Time: "silent for 3 s" is true of every stopped process, so each race is included.
 *   Ballots: two voting processes that accept each other decide (m1_core.pml has the rest).
 *     Two clones that dial each other decide at once.
 *   Relays are instant, watermarks durable, and a stop is noticed at once: the assumption of G3.
 *   A move after a clean stop: that directory is the member's newest, so it is no clone.
 *
 * Left out, and unsafe: a clone has taken the seat of a stopped member, and its settings lead it
 * to a second clone. The two may decide before an original halts the second one (G6).
 */
#ifndef MUTANT
#define MUTANT 0
#endif
#ifndef CLONES
#define CLONES 7
#endif
#ifndef STOPS
#define STOPS 2
#endif

#define DOWN 0
#define GATED 1
#define VOTES 2

/* Processes 0 to 2 are the originals, 3 to 5 their clones. */
#define SEAT(p) ((p) % 3)
#define SIDE(p) ((p) / 3)
#define DIALS(p, s) ((s) + 3 * ((route[p] >> (s)) & 1))
#define ACCEPTS(p, s) ((s) + 3 * ((mark[p] >> (s)) & 1))
#define SET(mask, s, side) mask = (mask & (7 ^ (1 << (s)))) | ((side) << (s))
#define NEXT(p, d) (((p) + (d)) % 3)
#define THIRD(p, q) (3 - SEAT(p) - SEAT(q))
#define IS_MEMBER(p) (state[p] != DOWN && !is_stale[p])
#define HEARS(p, s) \
    (IS_MEMBER(DIALS(p, s)) && DIALS(p, s) == ACCEPTS(p, s) && DIALS(DIALS(p, s), SEAT(p)) == p)
#define IS_LINKED(p, q) (DIALS(p, SEAT(q)) == q && DIALS(q, SEAT(p)) == p)
#define IS_PAIR(p, q) (IS_LINKED(p, q) && HEARS(p, SEAT(q)) && HEARS(q, SEAT(p)))
#define IS_SUPERSEDED(p, q) (SIDE(p) == 0 && ACCEPTS(q, SEAT(p)) != p)

byte state[6];
bit is_stale[6];   /* a learner (M1); a clone stays halted */
byte route[6];     /* by seat: 1 if it dials the clone */
byte mark[6];      /* by seat: 1 if its watermark is the clone's */
byte book[3];      /* the stored routes of the originals */
bit has_own[3];    /* the clone has entries that clones decided */
bit has_served[3]; /* the clone has voted with an original */
bit was_stopped[3];
byte stops;
byte taken;        /* seats for which an original has accepted the clone */
byte k, i, j, n;

inline demote(p)
{
    printf("%d is stale\n", p);
    assert(SIDE(p) == 1 || was_stopped[p]);
    is_stale[p] = 1;
    state[p] = (SIDE(p) == 1 -> DOWN : GATED)
}

/* q accepts p, and relays its Hello to the third member. */
inline accept(q, p)
{
    printf("%d accepts %d\n", q, p);
    SET(mark[q], SEAT(p), SIDE(p));
    taken = taken | ((SIDE(q) == 0 && SIDE(p) == 1) << SEAT(p));
    k = DIALS(q, THIRD(p, q));
    if
    :: IS_PAIR(q, k) && IS_SUPERSEDED(p, k) -> demote(p)
    :: IS_PAIR(q, k) && !IS_SUPERSEDED(p, k) && !HEARS(k, SEAT(p)) ->
        SET(mark[k], SEAT(p), SIDE(p));
        taken = taken | ((SIDE(k) == 0 && SIDE(p) == 1) << SEAT(p))
    :: else
    fi;
    k = 0
}

#define IS_OUTDATED(p) ((taken & (7 ^ (1 << SEAT(p)))) != 0)
#define IS_NEW(p, q) (state[p] == GATED || ACCEPTS(q, SEAT(p)) != p)
/* A trial ends when the member calls again, or when the silent voters become a quorum. */
#define IS_STILL_SAFE(p, q) \
    (SIDE(q) == 1 || ACCEPTS(q, SEAT(p)) == p || \
     (!IS_OUTDATED(p) && (MUTANT == 2 || HEARS(q, THIRD(p, q))) && \
      (MUTANT == 6 || !IS_MEMBER(SEAT(p)))))
#define MAY_TRY(q, p) \
    ((MUTANT == 1 || state[DIALS(q, SEAT(p))] == DOWN) && \
     (MUTANT == 2 || HEARS(q, THIRD(p, q))) && \
     (MUTANT == 3 || SIDE(p) == 0 || !has_own[SEAT(p)]))

#define IS_DIALLED(p) (((route[0] | route[1] | route[2] | taken) >> SEAT(p)) & 1)

inline decide(p, q)
{
    if
    :: SIDE(p) == 1 && SIDE(q) == 0 ->
        assert(!has_own[SEAT(p)] && !has_served[q]);
        has_served[SEAT(p)] = 1;
        SET(book[q], SEAT(p), 1)
    :: SIDE(p) == 0 && SIDE(q) == 0 ->
        assert(!has_served[p] && !has_served[q]);
        SET(book[q], p, 0)
    :: else
    fi
}

/* One of the two is an original. */
inline meet(p, q)
{
    if
    :: IS_LINKED(p, q) && IS_SUPERSEDED(p, q) -> demote(p)
    :: IS_LINKED(p, q) && SIDE(p) == 1 && ACCEPTS(q, SEAT(p)) != p -> demote(p)
    :: IS_LINKED(p, q) && !IS_SUPERSEDED(p, q) && IS_NEW(p, q) && IS_STILL_SAFE(p, q) ->
        state[p] = VOTES;
        accept(q, p)
    :: IS_PAIR(p, q) && state[p] == VOTES && state[q] == VOTES -> decide(p, q)
    :: !IS_LINKED(p, q) && SIDE(p) == 1 && MUTANT == 4 -> accept(q, p)
    :: !IS_LINKED(p, q) && HEARS(q, SEAT(p)) && (state[p] == GATED || SIDE(p) == 1) ->
        demote(p)
    :: !IS_LINKED(p, q) && SIDE(q) == 0 && MAY_TRY(q, p) ->
        assert(SIDE(p) == 0 || !HEARS(q, SEAT(p)));
        SET(route[q], SEAT(p), SIDE(p))
    :: else
    fi
}

/* A message of p reaches q. */
inline call(p, q)
{
    printf("%d calls %d\n", p, q);
    if
    :: SIDE(p) == 1 && SIDE(q) == 1 ->
        if
        :: IS_LINKED(p, q) && !IS_DIALLED(p) && !IS_DIALLED(q) ->
            state[p] = VOTES;
            has_own[SEAT(p)] = 1
        :: else
        fi
    :: else -> meet(p, q)
    fi
}

/* The two other members admit the learner p at the address where it last was a member (Z6). */
#define MAY_ADMIT(p) \
    (MUTANT != 5 && state[p] != DOWN && is_stale[p] && IS_PAIR(NEXT(p, 1), NEXT(p, 2)) && \
     !HEARS(NEXT(p, 1), p) && !HEARS(NEXT(p, 2), p))

inline admit(p)
{
    for (k : 0 .. 2) {
        SET(route[k], p, 0);
        SET(book[k], p, 0);
        SET(mark[k], p, 0)
    }
    k = 0;
    is_stale[p] = 0;
    has_served[p] = 0;
    taken = taken & ~(1 << p);
    is_stale[p + 3] = 1; /* its incarnation has left the Config (G1) */
    state[p + 3] = DOWN
}

#define CALLS(p, q) (SEAT(p) != SEAT(q) && IS_MEMBER(p) && IS_MEMBER(q) && DIALS(p, SEAT(q)) == q)

inline recover()
{
    for (i : 0 .. 2) {
        state[i + 3] = DOWN;
        state[i] = (state[i] == DOWN -> GATED : state[i]);
        route[i] = book[i]
    }
    for (n : 1 .. 5) {
        for (i : 0 .. 2) {
            for (j : 0 .. 2) {
                if
                :: CALLS(i, j) -> call(i, j)
                :: else
                fi
            }
            if
            :: MAY_ADMIT(i) -> admit(i)
            :: else
            fi
        }
    }
    for (i : 0 .. 2) {
        assert(IS_MEMBER(i) && state[i] == VOTES && route[i] == 0 && book[i] == 0)
    }
}

init
{
    byte a, b;
    atomic {
        for (a : 0 .. 2) {
            state[a] = VOTES;
            is_stale[a + 3] = ((CLONES >> a) & 1) == 0;
            for (b : 0 .. 2) {
                if
                :: a != b && ((CLONES >> a) & (CLONES >> b) & 1) -> SET(route[a + 3], b, 1)
                :: true
                fi
            }
        }
        a = 0;
        b = 0
    }
    do
    :: atomic {
        select (a : 0 .. 5);
        select (b : 0 .. 5);
        if
        :: CALLS(a, b) -> call(a, b)
        :: a == b && state[a] == DOWN && (a < 3 || !is_stale[a]) -> state[a] = GATED
        :: a == b && state[a] != DOWN && a >= 3 -> state[a] = DOWN
        :: a == b && state[a] != DOWN && a < 3 && stops < STOPS ->
            printf("%d stops\n", a);
            stops++;
            was_stopped[a] = 1;
            state[a] = DOWN;
            route[a] = book[a]
        :: a == b && a < 3 && MAY_ADMIT(a) -> admit(a)
        :: a < 3 && b < 3 && a != b && !HEARS(a, b) -> /* a trial ends */
            SET(route[a], b, (book[a] >> b) & 1)
        :: else
        fi;
        a = 0;
        b = 0
    }
    :: d_step { recover(); skip }; break
    od
}
