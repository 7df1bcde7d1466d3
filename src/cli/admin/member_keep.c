/*
 * member_keep.c - `consens member keep`: demotes or removes all members but the named ones.
 *
 * Each step reads the member list and requests one change, which the leader judges as if an
 * operator had asked for it (Z6). The command has no state of its own in the cluster, so it may be
 * interrupted, repeated, or run twice at once.
 */
#include "base/clock.h"
#include "base/json.h"
#include "base/log.h"
#include "cli/admin/member_rows.h"
#include "cli/commands.h"
#include "cli/console.h"
#include "cli/remote/remote.h"
#include "protocol/wire/in_json.h"
#include "protocol/wire/member_info.h"

#include <jansson.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>

struct keep_options { // of `member keep`
    bool removes;
    bool promotes;
    const char *wait;
};

static const struct keep_options *options_of(const struct remote *remote)
{
    return remote->own;
}

enum {
    STEPS_MAX = 4 * PAXOS_MEMBERS_MAX, // changes in one run, as nodes may keep joining
    RETRY_MS = 250, // after a refusal that may pass; it spares the cluster the attempts
    WAIT_MAX_MS = 24 * 60 * 60 * 1000,
};

enum rank {       // the order of the changes
    RANK_PROMOTE, // of a named replica
    RANK_LEARNER, // the leader would promote it in place of a voter that has left
    RANK_DOWN,
    RANK_UNFIT,
    RANK_FIT,
    RANK_LEADER,
    RANK_CONTACT, // it exits, and the command may know no other node
    RANK_NONE,    // it needs no change
};

struct member {
    char name[MEMBER_NAME_BYTES];
    bool is_named;
    bool is_replica;
    enum rank rank;
};

struct member_list {
    struct member members[PAXOS_MEMBERS_MAX];
    uint32_t count;
    bool is_current; // its node is in touch with a quorum
};

struct keep {
    const struct remote *remote;
    struct cli_arguments names;
    consens_client_t *client;
    uint64_t timeout_ms;                     // of each request
    char done[STEPS_MAX][MEMBER_NAME_BYTES]; // the leader has confirmed their change
    uint32_t done_count;
    uint32_t change_count;
    bool has_noted_strangers;
    // Why the last attempt failed: a response, or else a reason of this command.
    consens_future_t *failure;
    struct error reason;
    bool may_pass;
};

/* ---- failures ---- */

/* Takes the future. Of several refusals it keeps the first, which is about the best candidate. */
static int fail_with(struct keep *keep, consens_future_t **future)
{
    int code = remote_exit_code(consens_future_get(*future));
    if (keep->failure == nullptr || code != CLI_CONFLICT) {
        consens_future_destroy(&keep->failure);
        keep->failure = *future;
        *future = nullptr;
    }
    consens_future_destroy(future);
    keep->may_pass = code != CLI_USAGE && code != CLI_DENIED;
    return code;
}

static void forget_failure(struct keep *keep)
{
    consens_future_destroy(&keep->failure);
    keep->reason.text[0] = '\0';
    keep->may_pass = false;
}

static struct error describe_failure(const struct keep *keep)
{
    struct error text = keep->reason;
    if (keep->failure != nullptr) {
        const struct consens_answer *answer = consens_future_get(keep->failure);
        (void)error_set(&text, "%s: %s", answer->word, answer->detail);
    }
    console_sanitize(text.text);
    return text;
}

/* ---- the member list ---- */

static enum rank rank_other(const struct keep *keep,
                            const json_t *body,
                            const json_t *row,
                            const char *name)
{
    if (options_of(keep->remote)->removes && member_rows_has(body, "node", name)) {
        return RANK_CONTACT;
    }
    return member_rows_has(row, "membership", "learner") ? RANK_LEARNER
           : member_rows_has(row, "role", "unheard")     ? RANK_DOWN
           : member_rows_has(body, "leader", name)       ? RANK_LEADER
           : member_rows_has(row, "role", "follower")    ? RANK_FIT
                                                         : RANK_UNFIT;
}

static bool read_member(const struct keep *keep,
                        const json_t *body,
                        const json_t *row,
                        struct member *out)
{
    const char *name = json_string_value(json_object_get(row, "name"));
    if (name == nullptr || strlen(name) >= sizeof out->name) {
        return false;
    }
    *out = (struct member){.is_replica = member_rows_has(row, "membership", "replica")};
    memcpy(out->name, name, strlen(name) + 1);
    for (int i = 0; i < keep->names.count; i++) {
        out->is_named = out->is_named || member_rows_is_name(keep->names.values[i], name);
    }
    // The leader is asked even about a replica: its demotion may not be settled yet (Z4).
    out->rank = !out->is_named ? rank_other(keep, body, row, name)
                : out->is_replica && options_of(keep->remote)->promotes ? RANK_PROMOTE
                                                                        : RANK_NONE;
    for (uint32_t i = 0; i < keep->done_count; i++) {
        out->rank = strcmp(keep->done[i], name) == 0 ? RANK_NONE : out->rank;
    }
    return true;
}

static bool read_list(const struct keep *keep,
                      const struct consens_answer *answer,
                      struct member_list *out)
{
    json_t *body = in_json_load(view_of(answer->value, answer->value_bytes));
    const json_t *rows = json_object_get(body, "members");
    size_t count = json_array_size(rows);
    bool is_read = count > 0 && count <= PAXOS_MEMBERS_MAX;
    for (out->count = 0; is_read && out->count < count; out->count++) {
        is_read = read_member(keep, body, json_array_get(rows, out->count),
                              &out->members[out->count]);
    }
    out->is_current = out->is_current && json_is_string(json_object_get(body, "leader"));
    json_decref(body);
    return is_read;
}

/* A linearizable read comes first. It moves the client away from a node that is cut off. */
static int fetch_list(struct keep *keep, struct member_list *out)
{
    consens_future_t *read = remote_send_timed(
        keep->client, remote_request(OP_GET, "any key"), keep->timeout_ms / 2 + 1);
    out->is_current = remote_exit_code(consens_future_get(read)) <= CLI_NOT_FOUND;
    consens_future_destroy(&read);
    consens_future_t *future = remote_send_timed(
        keep->client, remote_request(OP_MEMBERS, nullptr), keep->timeout_ms);
    if (remote_exit_code(consens_future_get(future)) != CLI_OK) {
        return fail_with(keep, &future);
    }
    bool is_read = read_list(keep, consens_future_get(future), out);
    consens_future_destroy(&future);
    if (!is_read) {
        (void)error_set(&keep->reason, "cannot parse the member list; \"consens member "
                                       "ls --json\" prints it");
    }
    return is_read ? CLI_OK : CLI_NOT_APPLIED;
}

/* ---- checks before a change ---- */

/* Appends the given names that no member has, and returns their number. */
static uint32_t
add_strangers(const struct keep *keep, const struct member_list *list, struct error *out)
{
    uint32_t count = 0;
    for (int i = 0; i < keep->names.count; i++) {
        bool is_member = false;
        for (uint32_t at = 0; at < list->count; at++) {
            is_member = is_member || member_rows_is_name(keep->names.values[i],
                                                         list->members[at].name);
        }
        if (!is_member) {
            error_add(out, "%s\"%.64s\"", count++ > 0 ? ", " : "", keep->names.values[i]);
        }
    }
    error_add(out, count == 1 ? " is not a member" : " are not members");
    return count;
}

static bool takes_from(const struct keep *keep, const struct member *member)
{
    return !member->is_named && member->rank != RANK_NONE &&
           (options_of(keep->remote)->removes || !member->is_replica);
}

/* A mistyped name must not cost a voter. */
static int check_names(struct keep *keep, const struct member_list *list)
{
    struct error strangers = {};
    struct error others = {};
    bool has_transferee = false; // a named member that votes, or will
    for (uint32_t i = 0; i < list->count; i++) {
        const struct member *member = &list->members[i];
        if (takes_from(keep, member)) {
            error_add(&others, "%s%s", others.text[0] != '\0' ? ", " : "", member->name);
        }
        has_transferee = has_transferee ||
                         (member->is_named &&
                          (!member->is_replica || options_of(keep->remote)->promotes));
    }
    bool has_strangers = add_strangers(keep, list, &strangers) > 0;
    keep->may_pass = !list->is_current;
    if (others.text[0] != '\0' && has_strangers) {
        (void)error_set(&keep->reason,
                        "%s, so the cluster keeps %s. Correct the names; \"consens "
                        "member ls\" lists them",
                        strangers.text, others.text);
        return CLI_NOT_FOUND;
    }
    if (others.text[0] != '\0' && !has_transferee) {
        (void)error_set(&keep->reason,
                        "all named members are replicas, so no voter would remain. Add "
                        "--promote, or name a voter");
        return CLI_CONFLICT;
    }
    if (has_strangers && !keep->has_noted_strangers) {
        keep->has_noted_strangers = true;
        console_sanitize(strangers.text);
        log_message("consens member: note: %s", strangers.text);
    }
    keep->may_pass = false;
    return CLI_OK;
}

/* ---- changes ---- */

static void note_change(struct keep *keep, struct cs_view text)
{
    keep->change_count++;
    if (!keep->remote->is_json) {
        console_write(text.data, text.bytes);
        (void)putchar('\n');
        (void)fflush(stdout);
    }
}

static int change(struct keep *keep, const struct member *member)
{
    uint32_t operation = member->is_named                    ? OP_MEMBER_PROMOTE
                         : options_of(keep->remote)->removes ? OP_MEMBER_REMOVE
                                                             : OP_MEMBER_DEMOTE;
    consens_future_t *future = remote_send_timed(
        keep->client, remote_request(operation, member->name), keep->timeout_ms);
    const struct consens_answer *answer = consens_future_get(future);
    int code = remote_exit_code(answer);
    if (code != CLI_OK && code != CLI_NOT_FOUND) {
        return fail_with(keep, &future);
    }
    // Not found: another run was faster, or an earlier try of a slow removal has succeeded.
    if (code == CLI_OK && (member->is_named || takes_from(keep, member))) {
        note_change(keep, view_of(answer->value, answer->value_bytes));
    } else if (operation == OP_MEMBER_REMOVE && answer->try_count > 1) {
        struct error text = {};
        (void)error_set(&text, "%s is no longer a member", member->name);
        note_change(keep, view_of_text(text.text));
    }
    memcpy(keep->done[keep->done_count++], member->name, sizeof member->name);
    consens_future_destroy(&future);
    forget_failure(keep);
    return CLI_OK;
}

static uint32_t count_pending(const struct member_list *list)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < list->count; i++) {
        count += list->members[i].rank != RANK_NONE ? 1 : 0;
    }
    return count;
}

/*
 * Only the leader knows every health problem (Z12), so a refusal passes the turn to the next
 * member. But no vote is taken while a promotion is due.
 */
static int change_one(struct keep *keep, const struct member_list *list)
{
    int code = CLI_OK;
    for (enum rank rank = RANK_PROMOTE; rank < RANK_NONE; rank++) {
        for (uint32_t i = list->count; i-- > 0;) {
            if (list->members[i].rank != rank) {
                continue;
            }
            code = change(keep, &list->members[i]);
            if (code != CLI_CONFLICT) {
                return code;
            }
        }
        if (rank == RANK_PROMOTE && code != CLI_OK) {
            break;
        }
    }
    return code;
}

/* Makes changes until none is left or one fails. */
static int attempt(struct keep *keep)
{
    while (keep->done_count < STEPS_MAX) {
        struct member_list list = {};
        int code = fetch_list(keep, &list);
        code = code == CLI_OK ? check_names(keep, &list) : code;
        if (code == CLI_OK && !list.is_current && count_pending(&list) == 0) {
            log_message("consens member: note: the cluster has no leader, so the member "
                        "list may be out of date");
        }
        code = code == CLI_OK ? change_one(keep, &list) : code;
        // After the last change, the node that has responded so far may be gone.
        if (code != CLI_OK || count_pending(&list) == 0 ||
            (count_pending(&list) == 1 && list.is_current)) {
            return code;
        }
    }
    (void)error_set(&keep->reason,
                    "further nodes keep joining, after %d changes. Stop them, and repeat "
                    "the command",
                    STEPS_MAX);
    return CLI_CONFLICT;
}

static int attempt_until(struct keep *keep, uint64_t until_ms)
{
    struct error shown = {};
    int code = attempt(keep);
    while (code != CLI_OK && keep->may_pass && clock_now_ms() < until_ms) {
        const struct error why = describe_failure(keep);
        if (strcmp(why.text, shown.text) != 0) {
            log_message("consens member: waiting: %s", why.text);
            shown = why;
        }
        forget_failure(keep);
        (void)poll(nullptr, 0, RETRY_MS);
        code = attempt(keep);
    }
    return code;
}

/* ---- the command ---- */

static int report(const struct keep *keep, int code)
{
    if (keep->failure != nullptr) {
        code = remote_check(keep->remote, consens_future_get(keep->failure));
    } else if (code != CLI_OK) {
        log_message("consens member: %s", describe_failure(keep).text);
    } else if (keep->remote->is_json) {
        struct cs_buffer line = {};
        struct json json = json_open_line(&line);
        json_put_text(&json, "code", "ok");
        json_put_u64(&json, "changes", keep->change_count);
        (void)json_print_line(&json);
    } else if (keep->change_count == 0) {
        (void)puts("nothing to change");
    }
    return console_flush(code);
}

int cli_keep_members(const struct remote *remote, struct cli_arguments names)
{
    const struct value_rule rule = {VALUE_DURATION, .min = 0, .max = WAIT_MAX_MS};
    struct keep keep = {.remote = remote,
                        .names = names,
                        .timeout_ms = CONSENS_TIMEOUT_MS};
    uint64_t wait_ms = 0;
    if (!cli_read_number("member", "wait", options_of(remote)->wait, rule, &wait_ms) ||
        !remote_read_timeout(remote, &keep.timeout_ms)) {
        return CLI_USAGE;
    }
    uint64_t until_ms = clock_now_ms() + wait_ms;
    int code = remote_connect(remote, &keep.client);
    if (code == CLI_OK) {
        code = report(&keep, attempt_until(&keep, until_ms));
    }
    forget_failure(&keep);
    consens_client_destroy(&keep.client);
    return code;
}

bool cli_has_keep_options(const struct remote *remote)
{
    const struct keep_options *options = remote->own;
    return options->removes || options->promotes || options->wait != nullptr;
}

#define FIELD(name) REMOTE_OWN(struct keep_options, name)
const struct cli_option cli_member_options[] = {
    {.help = "\n"
             "keep demotes all members but the named ones, one by one. It takes:\n"},
    {"remove", nullptr, FIELD(removes), "remove them instead, running or not"},
    {"promote", nullptr, FIELD(promotes), "first give the named replicas a vote"},
    {"wait", "TIME", FIELD(wait),
     "retry this long while a change is refused or the\n"
     "cluster is unavailable"},
    {},
};
