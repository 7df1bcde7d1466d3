/*
 * promise_state.h - what the clients and the judges of the world of promises (promises.h) share.
 *
 * Thread: any one at a time.
 */
#ifndef CONSENS_TESTS_SIM_PROMISE_STATE_H
#define CONSENS_TESTS_SIM_PROMISE_STATE_H

#include "sim/world.h"

#include "engine/replica/slot.h"
#include "protocol/api/txn.h"
#include "protocol/wire/undo.h"

enum {
    PROMISE_CALLS_MAX = 2000,
    PROMISE_FIRST_CLIENT = 1 << 28, // no other client has such a number
    SECRETS_MAX = 128,
    SECRET_NAME_BYTES = 16,
    MARK_BYTES = 7, // "#v0123#" begins each value, and names the call that first sent it
    STORE_BYTES = 128 * 1024,
    TEAM_QUOTA_BYTES = 4000,
};

/* All teams write below s/. Only root may read h/. */
enum shared_key : uint8_t {
    KEY_NONE,
    KEY_A,
    KEY_B,
    KEY_C,
    KEY_OWNER,
    KEY_LOCK,
    KEY_MARKER,
    KEY_HIDDEN,
    SHARED_KEYS,
};

/* The first secrets. The others belong to tokens that come and go. */
enum actor : uint8_t {
    ACTOR_ANONYMOUS,
    ACTOR_ROOT,
    ACTOR_READER, // may only read s/, but like every token can be granted leases
    ACTOR_MODEST, // has one small key
    ACTOR_BOUND,  // has a quota
    ACTOR_CHILD,  // of that one
    ACTOR_FREE,   // has none
    ACTORS,
};

/* The client that tries to fill the store. */
enum hog : uint8_t {
    HOG_NONE, // the store has no limit
    HOG_KEYS,
    HOG_LEASES,
    HOG_RESPONSES,
    HOG_CHILDREN, // fills the table of users instead
};

enum purpose : uint8_t {
    FOR_NOTHING_SPECIAL,
    FOR_GRANT,
    FOR_PAGE,  // the transaction of an undo
    FOR_TWINS, // a preview of two keys: one has a hidden owner, the other a missing one
};

enum scene : uint8_t {
    SCENE_LOCK,
    SCENE_WRITE,
    SCENE_READ,
    SCENE_UNDO,
    SCENE_ERASE,
    SCENE_QUOTA,
    SCENE_HOG,
    SCENE_TOKEN,
    SCENES,
};

struct picture_key {
    uint64_t created; // 0: it is missing, and the rest is 0 too
    uint64_t modified;
    uint64_t ttl_ms;
    uint64_t deadline_ms;
    uint64_t lease;
    enum shared_key owner;
    uint32_t value; // the call that its mark names; 0: none
    bool is_lock;   // a holder has it, or it is that one's marker
};

struct picture { // of the witness's state
    uint64_t revision;
    struct picture_key keys[SHARED_KEYS];
};

struct sent_value {
    enum shared_key key;   // that has had it
    cs_slot old_slot;      // since which that key has another one; 0: it has this one
    uint64_t old_revision; // likewise
    cs_slot erased_slot;   // 0: it is not erased
    uint64_t acked_us;     // when a client was told so; 0: none was
    int32_t unlogged;      // commands that carry it, and are not in the chosen log
    // A touch or an undo makes another version with the same value. An erasure may take only one.
    uint64_t first_old_revision; // at which its first version was replaced; 0: none was
    bool was_erased;             // any version
    bool may_be_on_disk; // a client has sent it again, so it may follow its erasure there
};

struct promise_call {
    struct request request;
    enum purpose purpose;
    uint32_t caller; // its secret
    uint32_t node;
    uint32_t first;  // the call that it repeats; or itself
    uint32_t secret; // that it declares
    uint64_t ttl_ms; // that it gives a token; 0: it names none
    uint64_t since;  // the revision to which an undo returns

    uint64_t sent_us;
    cs_slot chosen;     // when it was sent
    uint64_t mark;      // of etcd's compaction, likewise
    size_t acked_steps; // likewise: those that every client could know of
    cs_slot applied;    // by its node, when it arrived
    bool is_answered;
    uint64_t ended_us; // when its outcome became known; 0: never

    bool is_executed; // by the witness, which has read these values:
    uint64_t read_digest;
    struct sent_value value;
};

struct token_life {
    char name[SECRET_NAME_BYTES];
    uint64_t ttl_ms; // of its declarations; 0: none
    uint64_t quota_bytes;
    bool is_large; // its rights take a sixteenth of the table of users

    bool exists;
    uint32_t parent;       // 0: none
    uint64_t end_us;       // when it expires, in the time of the world; or NEVER
    uint64_t given_ttl_ms; // the last TTL that it got

    uint64_t last_us; // the latest end that it has ever had
};

struct promise_step { // one command of the chosen log, or the expiries of a slot
    cs_slot slot;
    uint64_t time_ms;
    const struct command *command; // nullptr: expiries
    struct branches branches;      // also of a single operation
    const struct response *response;
    struct promise_call *call; // nullptr: the command does not name it
    struct picture before;
    struct picture after;
};

struct usage_step {
    cs_slot slot;
    uint64_t asked_bytes;    // the sum of all that the commands so far could add
    uint64_t bytes;          // of the store
    uint64_t response_bytes; // of these
};

struct clock_drift { // the range of a monotonic clock's lead over the world's time
    uint64_t life;
    int64_t least_us;
    int64_t most_us;
    uint64_t widest_us; // in any life
};

struct promises {
    struct random random;
    enum hog hog;
    uint32_t weights[SCENES];
    uint32_t wrong_clocks; // mask of seats
    int64_t clock_errors_us[PROCESSES_MAX];
    struct clock_drift drifts[PROCESSES_MAX];

    struct promise_call calls[PROMISE_CALLS_MAX]; // the first is unused
    uint32_t next_call;
    bool is_set_up;        // the actors have their tokens, and the store its ballast
    struct cs_buffer kept; // struct cs_buffer: the bytes that calls point to
    uint64_t leases[2];    // the newest that were asked for on behalf of s/
    uint32_t modest_call;  // the last one of its kind
    uint32_t crowd_call;   // likewise
    struct token_life secrets[SECRETS_MAX];
    uint32_t secret_count;
    uint64_t user_removals;

    struct ledger log; // only its entries
    struct kv *witness;
    cs_slot applied;
    struct slot_run run;
    struct branches_storage storage;
    struct picture picture;
    struct cs_buffer pictures; // the first one of each revision
    struct cs_buffer digests;  // of the state after each slot

    uint64_t lock_token; // 0: nobody holds the lock
    uint64_t lock_ttl_ms;

    struct cs_buffer usage; // struct usage_step
    size_t acked_steps;
    uint64_t team_bytes_most;
    uint64_t data_bytes_most; // without stored responses
    uint64_t bytes_most;
    uint32_t hog_responses; // that it has had stored
    uint64_t hog_bytes;     // that one token has added since it could know of the reserve
    uint64_t end_us;        // when the seed was first ready to end; 0: not yet
};

#define PROMISE_FAIL(world, rule, node, ...)                                             \
    report_fail(world, rule, node, (world)->promises->applied, NO_BALLOT, __VA_ARGS__)
#define PROMISE_SAW(world, SIGHT) ((world)->stats->promises[PROMISE_SAW_##SIGHT]++)

static inline uint64_t promise_draw(struct world *world, uint64_t below)
{
    return random_below(&world->promises->random, below);
}

static inline bool promise_one_in(struct world *world, uint64_t count)
{
    return promise_draw(world, count) == 0;
}

static inline uint32_t promise_number(const struct world *world,
                                      const struct promise_call *call)
{
    return (uint32_t)(call - world->promises->calls);
}

/* ---- promises.c ---- */
/* A call to some node, which is sent after about this delay. */
struct promise_call *
promise_new_call(struct world *world, uint32_t caller, uint64_t delay_max_us);
/* True while one more scene, or one call that follows from a response, may begin. */
bool promise_may_call(const struct world *world);
/* These return bytes that stay until the seed ends. The first one takes the buffer. */
struct cs_view promise_keep(struct world *world, struct cs_buffer *bytes);
[[gnu::format(printf, 2, 3)]] struct cs_view
promise_format(struct world *world, const char *format, ...);

/* ---- promise_calls.c ---- */
void promise_calls_draw(struct world *world);
/* Sends what a client sends after this response: a retry, or the next step of an undo. */
void promise_calls_follow(struct world *world,
                          const struct promise_call *call,
                          const struct response *response);

/* ---- promise_witness.c ---- */
struct cs_view promise_key(enum shared_key key);
enum shared_key promise_find_key(struct cs_view key);
/* Applies and judges the slots that were chosen since the last call. */
void promise_witness_advance(struct world *world);
/* The shared keys as they were when the store reached this revision. */
const struct picture *promise_picture_at(const struct world *world, uint64_t revision);

/* ---- promise_keys.c ---- */
/* It sets is_lock in step->after. */
void promise_keys_judge_step(struct world *world, struct promise_step *step);
void promise_keys_judge_page(struct world *world,
                             const struct node *node,
                             const struct promise_call *call,
                             const struct response *response);

/* ---- promise_values.c ---- */
/* Takes `rest` up to the end of its first mark, and returns that one's call. 0: it has none. */
uint32_t promise_values_take_mark(struct cs_view *rest);
void promise_values_note_sent(struct world *world, const struct promise_call *call);
void promise_values_judge_step(struct world *world, const struct promise_step *step);
void promise_values_judge_response(struct world *world,
                                   const struct node *node,
                                   const struct promise_call *call,
                                   const struct response *response);
/* False: a disk still has an erased value, and may keep it a little longer. */
bool promise_values_judge_disks(struct world *world);

/* ---- promise_limits.c ---- */
void promise_limits_judge_step(struct world *world, const struct promise_step *step);
void promise_limits_judge_response(struct world *world,
                                   const struct node *node,
                                   const struct promise_call *call,
                                   const struct response *response);

/* ---- promise_tokens.c ---- */
void promise_tokens_reset(struct promises *promises);
struct token_digests promise_tokens_digests(uint32_t secret);
/* Declares an actor's token that is still missing. False: all exist. */
bool promise_tokens_set_up(struct world *world);
void promise_tokens_draw(struct world *world);
/* Declares the next of the tokens that fill the table of users. */
void promise_tokens_crowd(struct world *world);
void promise_tokens_note_clock(struct world *world, const struct node *node);
void promise_tokens_judge_step(struct world *world, const struct promise_step *step);
void promise_tokens_judge_response(struct world *world,
                                   const struct node *node,
                                   const struct promise_call *call,
                                   const struct response *response);

#endif
