/*
 * A write is new if its session has no result for its sequence number, and the number is above both
 * `acknowledged` and highest - LIMIT_SESSION_RESULTS. It may be below `highest`, because the writes
 * of a session may overtake each other.
 */
#include "engine/kv/store/sessions.h"

#include "base/alloc.h"
#include "base/check.h"
#include "base/extremes.h"
#include "base/limits.h"
#include "base/tree.h"
#include "engine/kv/records/record.h"
#include "engine/kv/store/teams.h"

#include <stdlib.h>

/* A session's digest covers these fields in this order: only uint64_t may be added. */
struct kept {          // the result of a write
    uint64_t sequence; // 0: unused
    uint64_t status;
    uint64_t revision;
    uint64_t item_revision;
    uint64_t created_revision;
    uint64_t version;
};

struct session {
    RB_ENTRY(session) links;
    TAILQ_ENTRY(session) by_use;
    TAILQ_ENTRY(session) of_user;
    uint64_t id;
    uint64_t user;
    uint64_t used_ms;      // log time of its last use
    uint64_t highest;      // the highest sequence number that was applied
    uint64_t acknowledged; // the client has the results up to this number
    struct kept results[LIMIT_SESSION_RESULTS]; // at sequence % LIMIT_SESSION_RESULTS
};

struct holder { // a user that has sessions
    RB_ENTRY(holder) links;
    struct session_queue used; // by last use, the oldest first
    uint64_t user;
    uint64_t team;
    uint64_t count;
};

enum {
    HEAD_WORDS = 4,
    KEPT_WORDS = sizeof(struct kept) / sizeof(uint64_t),
    RESULTS_WORDS = sizeof(struct kept) * LIMIT_SESSION_RESULTS / sizeof(uint64_t),
    WORDS_MAX = HEAD_WORDS + RESULTS_WORDS + 1, // the user comes last, unless it is 0
};

static int compare(const struct session *left, const struct session *right)
{
    return (left->id > right->id) - (left->id < right->id);
}

TREE_DEFINE(session_tree, session, links, compare);

static int compare_holders(const struct holder *left, const struct holder *right)
{
    return (left->user > right->user) - (left->user < right->user);
}

TREE_DEFINE(holder_tree, holder, links, compare_holders);

/* NULL: the user has no session. */
static struct holder *find_holder(struct sessions *sessions, uint64_t user)
{
    struct holder wanted = {.user = user};
    return RB_FIND(holder_tree, &sessions->holders, &wanted);
}

/* From the name, because a parent that is replaced gets a new id, and may keep its children. */
static uint64_t find_team(const struct sessions *sessions, uint64_t id)
{
    const struct user *team =
        users_find_id(sessions->users, users_team_of(sessions->users, id));
    return team != nullptr ? digest_64(team->name.data, team->name.bytes, 0) : id;
}

static void join_holder(struct sessions *sessions, struct session *session)
{
    struct holder *holder = find_holder(sessions, session->user);
    if (holder == nullptr) {
        holder = alloc_zeroed(1, sizeof *holder);
        holder->user = session->user;
        holder->team = find_team(sessions, session->user);
        TAILQ_INIT(&holder->used);
        (void)RB_INSERT(holder_tree, &sessions->holders, holder);
    }
    TAILQ_INSERT_TAIL(&holder->used, session, of_user);
    holder->count++;
    fair_table_add(&sessions->teams, holder->team, 1);
}

static void leave_holder(struct sessions *sessions, struct session *session)
{
    struct holder *holder = find_holder(sessions, session->user);
    CHECK(holder != nullptr);
    TAILQ_REMOVE(&holder->used, session, of_user);
    fair_table_remove(&sessions->teams, holder->team, 1);
    if (--holder->count == 0) {
        (void)RB_REMOVE(holder_tree, &sessions->holders, holder);
        free(holder);
    }
}

static struct cs_digest digest_session(const struct session *session)
{
    uint64_t words[WORDS_MAX];
    words[0] = session->id;
    words[1] = session->used_ms;
    words[2] = session->highest;
    words[3] = session->acknowledged;
    memcpy(words + HEAD_WORDS, session->results, sizeof session->results);
    words[WORDS_MAX - 1] = session->user;
    return digest_words(words, session->user != 0 ? WORDS_MAX : WORDS_MAX - 1);
}

/* The sessions' part of the state's digest. The stored sum lacks the session that changed last. */
struct cs_digest sessions_sum(const struct sessions *sessions)
{
    struct cs_digest sum = sessions->sum;
    if (sessions->changing != nullptr) {
        digest_add(&sum, digest_session(sessions->changing));
    }
    return sum;
}

/*
 * Takes the session out of the sum of digests before it changes. Hashing its 800 bytes is costly,
 * so it stays out until another session changes: consecutive writes then need only two hashes.
 */
static void begin_change(struct sessions *sessions, struct session *session)
{
    if (sessions->changing != session) {
        sessions->sum = sessions_sum(sessions);
        sessions->changing = session;
        digest_subtract(&sessions->sum, digest_session(session));
    }
}

static void remove_session(struct sessions *sessions, struct session *session)
{
    begin_change(sessions, session);
    sessions->changing = nullptr;
    (void)RB_REMOVE(session_tree, &sessions->tree, session);
    TAILQ_REMOVE(&sessions->used, session, by_use);
    leave_holder(sessions, session);
    sessions->count--;
    free(session);
}

void sessions_init(struct sessions *sessions, const struct users *users)
{
    *sessions = (struct sessions){
        .users = users,
        .count_max = LIMIT_SESSIONS,
        .idle_ms = LIMIT_SESSION_IDLE_MS,
    };
    RB_INIT(&sessions->tree);
    RB_INIT(&sessions->holders);
    TAILQ_INIT(&sessions->used);
}

void sessions_fini(struct sessions *sessions)
{
    while (!TAILQ_EMPTY(&sessions->used)) {
        remove_session(sessions, TAILQ_FIRST(&sessions->used));
    }
}

void sessions_end_all(struct sessions *sessions, uint64_t gap)
{
    sessions_fini(sessions);
    sessions->last_id += gap;
}

void sessions_end_user(struct sessions *sessions, uint64_t user)
{
    const struct holder *holder = nullptr;
    while ((holder = find_holder(sessions, user)) != nullptr) {
        remove_session(sessions, TAILQ_FIRST(&holder->used));
    }
}

/* Adds a copy as the most recently used session. */
static void add(struct sessions *sessions, const struct session *from)
{
    struct session *session = alloc_bytes(sizeof *session);
    *session = *from;
    const struct session *duplicate = RB_INSERT(session_tree, &sessions->tree, session);
    CHECK(duplicate == nullptr);
    TAILQ_INSERT_TAIL(&sessions->used, session, by_use);
    join_holder(sessions, session);
    sessions->count++;
    digest_add(&sessions->sum, digest_session(session));
}

/*
 * The victim is the user with the most sessions in the team with the most. Among equals, `opener`
 * loses one, or else the lowest id.
 */
static void evict(struct sessions *sessions, uint64_t opener)
{
    const struct holder *most = nullptr;
    uint64_t most_rank = 0;
    struct holder *holder = nullptr;
    RB_FOREACH(holder, holder_tree, &sessions->holders)
    {
        const uint64_t rank = fair_table_held_by(&sessions->teams, holder->team) << 32 |
                              holder->count << 1 | (holder->user == opener);
        // cppcheck-suppress knownConditionTrueFalse ; RB_FOREACH is a loop
        if (rank > most_rank) {
            most = holder;
            most_rank = rank;
        }
    }
    CHECK(most != nullptr);
    remove_session(sessions, TAILQ_FIRST(&most->used));
}

uint64_t sessions_open(struct sessions *sessions, uint64_t user, uint64_t time_ms)
{
    if (sessions->count == sessions->count_max) {
        evict(sessions, user);
    }
    const struct session session = {.id = ++sessions->last_id,
                                    .user = user,
                                    .used_ms = time_ms};
    add(sessions, &session);
    return session.id;
}

/* `session` may be NULL. */
static bool
is_idle(const struct sessions *sessions, const struct session *session, uint64_t time_ms)
{
    return session != nullptr && time_ms - session->used_ms > sessions->idle_ms;
}

void sessions_expire(struct sessions *sessions, uint64_t time_ms)
{
    // remove_session() takes the session off the queue before it frees it. The analyzer
    // does not see that.
    // NOLINTNEXTLINE(clang-analyzer-unix.Malloc)
    while (is_idle(sessions, TAILQ_FIRST(&sessions->used), time_ms)) {
        remove_session(sessions, TAILQ_FIRST(&sessions->used));
    }
}

static struct session *find(const struct sessions *sessions, uint64_t id)
{
    struct session *session = RB_ROOT(&sessions->tree);
    while (session != nullptr && session->id != id) {
        session = id < session->id ? RB_LEFT(session, links) : RB_RIGHT(session, links);
    }
    return session;
}

static struct kept *place_of(struct session *session, uint64_t sequence)
{
    return &session->results[sequence % LIMIT_SESSION_RESULTS];
}

/* Changes the session's digest. */
static void
note_use(struct session *session, const struct command *command, uint64_t time_ms)
{
    session->used_ms = time_ms;
    if (command->acknowledged > session->acknowledged) {
        session->acknowledged = command->acknowledged;
    }
}

static void move_to_newest(struct sessions *sessions, struct session *session)
{
    TAILQ_REMOVE(&sessions->used, session, by_use);
    TAILQ_INSERT_TAIL(&sessions->used, session, by_use);
    struct holder *holder = find_holder(sessions, session->user);
    CHECK(holder != nullptr);
    TAILQ_REMOVE(&holder->used, session, of_user);
    TAILQ_INSERT_TAIL(&holder->used, session, of_user);
}

/* True if the session no longer keeps the result of this write. */
static bool is_passed(const struct session *session, uint64_t sequence)
{
    bool is_after = sequence + LIMIT_SESSION_RESULTS <= session->highest;
    return is_after || sequence <= session->acknowledged;
}

/* A command acknowledges only earlier writes, so note_use() cannot change its verdict. */
static enum session_verdict classify(struct session *session,
                                     const struct command *command,
                                     struct response *out_response)
{
    const struct kept *kept = place_of(session, command->sequence);
    if (kept->sequence == command->sequence) {
        out_response->result.status = (enum cs_status)kept->status;
        out_response->revision = kept->revision;
        out_response->result.item_revision = kept->item_revision;
        out_response->result.created_revision = kept->created_revision;
        out_response->result.version = kept->version;
        return SESSION_REPLAY;
    }
    return is_passed(session, command->sequence) ? SESSION_STALE : SESSION_NEW_WRITE;
}

enum session_verdict sessions_begin_write(struct sessions *sessions,
                                          const struct command *command,
                                          uint64_t time_ms,
                                          struct response *out_response)
{
    struct session *session = find(sessions, command->session);
    if (session == nullptr || session->user != command->user) {
        return SESSION_EXPIRED;
    }
    move_to_newest(sessions, session);
    enum session_verdict verdict = classify(session, command, out_response);
    if (verdict != SESSION_NEW_WRITE) {
        begin_change(sessions, session);
        note_use(session, command, time_ms);
    }
    return verdict;
}

void sessions_finish_write(struct sessions *sessions,
                           const struct command *command,
                           uint64_t time_ms,
                           const struct response *response)
{
    struct session *session = find(sessions, command->session);
    if (session == nullptr) {
        return; // an admin has removed its own token
    }
    begin_change(sessions, session);
    note_use(session, command, time_ms);
    // A write has one result, so it replaces only that of an earlier write (I14).
    CHECK(place_of(session, command->sequence)->sequence < command->sequence);
    *place_of(session, command->sequence) = (struct kept){
        .sequence = command->sequence,
        .status = response->result.status,
        .revision = response->revision,
        .item_revision = response->result.item_revision,
        .created_revision = response->result.created_revision,
        .version = response->result.version,
    };
    session->highest = larger(session->highest, command->sequence);
}

uint64_t sessions_bytes(const struct sessions *sessions)
{
    return sessions->count * sizeof(struct session);
}

struct cs_digest sessions_digest(const struct sessions *sessions)
{
    struct cs_digest digest = sessions_sum(sessions);
    digest.high ^= sessions->last_id; // covers sessions that were opened and have ended
    return digest;
}

/* ---- as records -------------------------------------------------------------------- */

void sessions_save(const struct sessions *sessions, struct cs_buffer *out)
{
    const struct session *session = nullptr;
    TAILQ_FOREACH(session, &sessions->used, by_use)
    {
        uint64_t words[WORDS_MAX] = {session->id, session->used_ms, session->highest,
                                     session->acknowledged};
        size_t count = HEAD_WORDS;
        for (size_t i = 0; i < LIMIT_SESSION_RESULTS; i++) {
            if (session->results[i].sequence != 0) {
                memcpy(words + count, &session->results[i], sizeof(struct kept));
                count += KEPT_WORDS;
            }
        }
        if (session->user != 0) {
            words[count++] = session->user;
        }
        kv_record_put_words(out, KV_RECORD_SESSION, words, count);
    }
}

static bool unpack(struct cs_view fields, struct session *out_session)
{
    uint64_t words[WORDS_MAX];
    size_t count = kv_record_take_words(fields, words, WORDS_MAX);
    bool has_user = count > HEAD_WORDS && (count - HEAD_WORDS) % KEPT_WORDS == 1;
    uint64_t user = has_user ? words[count - 1] : 0;
    count -= user != 0 ? 1 : 0;
    if (count < HEAD_WORDS || (count - HEAD_WORDS) % KEPT_WORDS != 0) {
        return false;
    }
    *out_session = (struct session){
        .id = words[0],
        .user = user,
        .used_ms = words[1],
        .highest = words[2],
        .acknowledged = words[3],
    };
    for (size_t at = HEAD_WORDS; at < count; at += KEPT_WORDS) {
        struct kept kept = {};
        memcpy(&kept, words + at, sizeof(kept));
        struct kept *place = place_of(out_session, kept.sequence);
        if (kept.sequence == 0 || kept.sequence > out_session->highest ||
            kept.status >= CS_STATUS_COUNT || place->sequence != 0) {
            return false;
        }
        *place = kept;
    }
    return true;
}

struct cs_digest sessions_digest_record(struct cs_view fields)
{
    struct session session = {};
    return unpack(fields, &session) ? digest_session(&session) : (struct cs_digest){};
}

bool sessions_load(struct sessions *sessions, struct cs_view fields)
{
    struct session loaded = {};
    if (!unpack(fields, &loaded) || loaded.id == 0 || loaded.id > sessions->last_id ||
        sessions->count == sessions->count_max || find(sessions, loaded.id) != nullptr) {
        return false;
    }
    add(sessions, &loaded);
    return true;
}
