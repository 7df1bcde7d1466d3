#include "engine/service/logins.h"

#include "base/alloc.h"
#include "base/extremes.h"
#include "base/level.h"
#include "engine/kv/auth/accounts.h"
#include "protocol/wire/auth_change.h"

#include <openssl/crypto.h>
#include <stdlib.h>

enum {
    TURN_STEPS = 64,     // each compares all logins of a stage
    CHECK_MS = 20,       // between checks of the quorum
    KEY_RETRY_MS = 1000, // between proposals of a login key
    PAUSE_MAX_MS = 1000,
};

static const char STAYS_ON[] =
    "a cluster with a secret always authenticates. To shut out its users of etcd's API, "
    "delete them";
static const char LONG_PASSWORD[] =
    "a password has at most 72 bytes, and no zero byte: choose another";
static const char COSTLY_HASH[] =
    "the hash of the password has a bcrypt cost above 14 and above this node's "
    "bcrypt-cost, so each login would hold up the others: use a lower cost";

/* ---- the table ---- */

static uint64_t now_of(const struct logins *logins)
{
    return replica_now_ms(logins->replica);
}

static struct cs_view name_of(const struct login *login)
{
    return view_of(login->name, login->name_bytes);
}

static void forget(struct logins *logins, struct login *login)
{
    login_queue_leave(logins->queue, login);
    wait_index_remove(&logins->responder->index, &login->entry);
    logins->count--;
    limit_return(&login->share);
    usage_row_of(&logins->responder->usage, &login->from.identity)->waiting--;
    logins->change = logins->change == login ? nullptr : logins->change;
    OPENSSL_cleanse(login->password, sizeof login->password);
    free(login);
}

/* Allocates the queues on first use, because they are large and most nodes never see a password. */
static struct login_queue *open_queue(struct logins *logins)
{
    if (logins->queue == nullptr) {
        logins->queue = alloc_zeroed(1, sizeof *logins->queue);
        struct password_cache *cache = &logins->queue->cache;
        for (size_t i = 0; i < sizeof cache->salt / sizeof *cache->salt; i++) {
            cache->salt[i] = logins->responder->callbacks.draw();
        }
    }
    return logins->queue;
}

static struct login *add(struct logins *logins,
                         const struct requester *from,
                         const struct request *request,
                         const struct auth_change *given,
                         enum login_stage stage)
{
    const struct cs_view address = request->caller.address;
    struct login *login = alloc_zeroed(1, sizeof *login + given->user.bytes);
    login->from = *from;
    login->sender =
        password_sender_of(&logins->queue->cache, &request->caller, given->user);
    login->number = ++logins->last_number;
    struct wait_index *index = &logins->responder->index;
    wait_index_add(index, &login->entry, WAIT_LOGIN, login,
                   (struct request_name){from->client, from->ticket});
    wait_index_schedule(index, &login->entry, now_of(logins) + request->timeout_ms);
    login->action = given->action;
    login->user = request->command.user;
    login->generation = request->command.generation;
    login->name_bytes = given->user.bytes;
    login->address_bytes = (uint8_t)address.bytes;
    store_view(login->name, given->user);
    store_view(login->password, given->secret);
    store_view(login->address, view_of(address.data, login->address_bytes));
    login_queue_enter(logins->queue, login, stage);
    logins->count++;
    struct limit_claim claim = {RESOURCE_LOGINS,
                                .caller = callers_identify(nullptr, &request->caller)};
    claim.caller.user =
        caller_user_of(given->user); // guesses at one password must not block the others
    login->share = limit_hold(&claim);
    // A row that is not held could pass to another caller before the response.
    usage_row_of(&logins->responder->usage, &from->identity)->waiting++;
    return login;
}

/* ---- responses ---- */

/* The response says nothing about the cluster. */
static void refuse_stranger(struct logins *logins,
                            const struct requester *from,
                            enum cs_status status,
                            const char *text)
{
    struct responder *responder = logins->responder;
    struct response response = response_of(status, view_of_text(text));
    response.id = from->ticket;
    responder->refused_count++;
    if (from->identity.is_node) {
        logins->on_own(logins->own_context, &response);
    } else {
        struct usage_row *row = usage_row_of(&responder->usage, &from->identity);
        const struct response denial = {.result.status = CS_UNAUTHORIZED};
        usage_add_response(row, &denial);
        usage_offer(&responder->usage, &from->identity,
                    &(struct command){.op.number = OP_LOGIN}, &denial);
        responder->callbacks.respond(responder->callbacks.context, from->client,
                                     &response);
    }
}

/* Ends a login without a verdict on its password, as at an overload, a deadline or a stop. */
void logins_refuse(struct logins *logins, struct login *login, enum cs_status status)
{
    const char *text =
        status == CS_OVERLOADED ? limit_count_refusal(RESOURCE_LOGINS) : "";
    if (login->stage == LOGIN_HASHING) {
        responder_refuse_text(logins->responder, &login->from, status, text);
    } else {
        refuse_stranger(logins, &login->from, status, text);
    }
    forget(logins, login);
}

/* The line names only an account that exists: any other name may be a misplaced password. */
static void deny(struct logins *logins, struct login *login, enum auth_verdict verdict)
{
    const struct kv *kv = replica_state(logins->replica);
    const struct account *account = kv_account_by_name(kv, name_of(login));
    if (!kv_auth_is_enabled(kv) || kv_login_key(kv) == nullptr) {
        // After AUTH_NOT_ENABLED a client goes on without a credential.
        bool is_secure = logins->settings->security == SERVICE_SECURE;
        verdict = is_secure ? AUTH_BAD_PASSWORD : AUTH_NOT_ENABLED;
    }
    const struct request request = {.command.op.number = OP_LOGIN,
                                    .caller.address =
                                        view_of(login->address, login->address_bytes)};
    const struct audit_subject subject = {
        .request = &request,
        .key = account != nullptr ? account->name : view_of(nullptr, 0)};
    if (verdict != AUTH_NOT_ENABLED) {
        logins->responder->callers->denials[DENIAL_UNKNOWN]++;
        audit_refusal(logins->responder->audit, &subject, CS_UNAUTHORIZED,
                      now_of(logins));
    }
    refuse_stranger(logins, &login->from, CS_CHANGE_REFUSED, auth_verdict_text(verdict));
    forget(logins, login);
}

static void
admit(struct logins *logins, struct login *login, const struct account *account)
{
    uint8_t token[LOGIN_BYTES];
    char text[LOGIN_TEXT_BYTES];
    login_tokens_sign(&logins->responder->callers->logins,
                      (struct login_claim){account->user->id, account->generation},
                      token);
    login_format(token, text);
    struct response response = response_of(CS_OK, view_of_text(text));
    login->from.identity.visibility = SEES_REVISION;
    response.id = login->from.ticket;
    if (login->from.identity.is_node) {
        logins->on_own(logins->own_context, &response);
    } else {
        responder_send(logins->responder, &login->from, &response);
    }
    forget(logins, login);
}

/* ---- logins ---- */

/* The bcrypt cost for new hashes and for decoy checks; the default if the setting is unusable. */
static uint32_t own_cost(const struct logins *logins)
{
    uint32_t cost = logins->settings->password_cost;
    bool is_valid = cost >= PASSWORD_COST_MIN && cost <= PASSWORD_COST_LAST;
    return is_valid ? cost : PASSWORD_COST_DEFAULT;
}

/* A client may supply a hash, and each step of its cost doubles the time that a check takes. */
static bool is_too_costly(const struct logins *logins, struct cs_view hash)
{
    uint32_t cost = password_cost_of(hash);
    return cost > PASSWORD_COST_MAX && cost > own_cost(logins);
}

/* Empty: no password is right. Finding that out takes as long as any other check. */
static struct cs_view hash_of(const struct logins *logins, const struct account *account)
{
    bool is_usable = account != nullptr && password_cost_of(account->hash) != 0 &&
                     !is_too_costly(logins, account->hash);
    return is_usable ? account->hash : view_of(nullptr, 0);
}

/*
 * True if the login may get a token. Many of etcd's clients log in only once, so they get one even
 * while auth is off, if their account exists. The native ports get the password with each request.
 */
static bool is_eligible(const struct logins *logins, const struct login *login)
{
    const struct kv *kv = replica_state(logins->replica);
    return kv_auth_is_enabled(kv) || (login->from.identity.is_etcd &&
                                      logins->settings->security != SERVICE_SECURE &&
                                      kv_account_by_name(kv, name_of(login)) != nullptr);
}

static bool lacks_key(const struct logins *logins, const struct login *login)
{
    const struct kv *kv = replica_state(logins->replica);
    bool has_key =
        kv_auth_is_enabled(kv) ? kv_login_key(kv) != nullptr : kv_has_early_login_key(kv);
    return !has_key && is_eligible(logins, login);
}

/* Responds, or queues the login for the account's present hash. */
static void judge(struct logins *logins, struct login *login)
{
    const struct kv *kv = replica_state(logins->replica);
    const struct account *account = kv_account_by_name(kv, name_of(login));
    if (!is_eligible(logins, login) || lacks_key(logins, login)) {
        deny(logins, login, AUTH_NOT_ENABLED);
        return;
    }
    if (account != nullptr && account->has_no_password) {
        deny(logins, login, AUTH_PASSWORD_UNUSED);
        return;
    }
    login->attempt = password_attempt_of(&logins->queue->cache, name_of(login),
                                         login->password, hash_of(logins, account));
    enum password_attempt_result result = password_cache_try(
        &logins->queue->cache, &login->attempt, login->sender, now_of(logins));
    if (result == PASSWORD_ATTEMPT_OPEN) {
        login_queue_move(logins->queue, login, LOGIN_QUEUED);
    } else if (result == PASSWORD_ATTEMPT_RIGHT && account != nullptr) {
        admit(logins, login, account);
    } else {
        deny(logins, login, AUTH_BAD_PASSWORD);
    }
}

static bool has_zero(struct cs_view text)
{
    return text.bytes > 0 && memchr(text.data, 0, text.bytes) != nullptr;
}

void logins_add(struct logins *logins,
                const struct requester *from,
                const struct request *request)
{
    struct auth_change given = {.user = request->command.op.key,
                                .secret = request->command.op.value};
    if (responder_is_closed(logins->responder, from) ||
        logins->responder->callbacks.start_password == nullptr) {
        refuse_stranger(logins, from, CS_STOPPING, "");
        return;
    }
    // As in etcd, where such a hash may come from.
    given.secret.bytes = smaller(given.secret.bytes, PASSWORD_BYTES_MAX);
    if (given.user.bytes > LIMIT_ACCOUNT_NAME_BYTES || has_zero(given.secret)) {
        given.user.bytes = 0; // no account has this name
    }
    if (logins->count - open_queue(logins)->counts[LOGIN_HASHING] == LOGINS_MAX) {
        logins_refuse(logins, login_queue_choose_worst(logins->queue), CS_OVERLOADED);
    }
    if (from->identity.is_node && request->consistency == REQUEST_LOCAL) {
        (void)add(logins, from, request, &given, LOGIN_READY);
        return;
    }
    add(logins, from, request, &given, LOGIN_BARRIER)->barrier_id =
        barrier_want(logins->barrier);
}

/* ---- changes ---- */

static void propose(struct logins *logins,
                    const struct requester *from,
                    struct request request,
                    struct auth_change change)
{
    uint64_t key[LOGIN_KEY_BYTES / sizeof(uint64_t)];
    if (change.action == AUTH_ENABLE || change.action == AUTH_SET_KEY) {
        for (size_t i = 0; i < sizeof key / sizeof *key; i++) {
            key[i] = logins->responder->callbacks.draw();
        }
        change.secret = view_of(key, sizeof key);
    }
    struct cs_buffer value = {};
    auth_change_pack(&value, &change);
    request.command.op =
        (struct operation){.number = OP_AUTH_CHANGE, .value = view_of_buffer(&value)};
    (void)write_path_add(logins->writes, from, &request);
    buffer_fini(&value);
}

/* NULL: the change may go on. */
static const char *find_refusal(const struct logins *logins,
                                const struct auth_change *change)
{
    if (change->action == AUTH_DISABLE && logins->settings->security != SERVICE_OPEN) {
        return STAYS_ON;
    }
    if (change->secret_kind != SECRET_PASSWORD) {
        return is_too_costly(logins, change->secret) ? COSTLY_HASH : nullptr;
    }
    if (change->user.bytes > LIMIT_ACCOUNT_NAME_BYTES) {
        return auth_verdict_text(AUTH_BAD_NAME);
    }
    return change->secret.bytes > PASSWORD_BYTES_MAX || has_zero(change->secret)
               ? LONG_PASSWORD
               : nullptr;
}

void logins_add_change(struct logins *logins,
                       const struct requester *from,
                       const struct request *request)
{
    struct responder *responder = logins->responder;
    struct auth_change change;
    bool is_valid = auth_change_unpack(request->command.op.value, &change);
    bool has_password =
        change.action == AUTH_USER_ADD || change.action == AUTH_USER_PASSWORD;
    const char *refusal = find_refusal(logins, &change);
    if (!is_valid || (!has_password && change.secret_kind != SECRET_STORED) ||
        responder->callbacks.start_password == nullptr) {
        responder_refuse(responder, from, CS_MALFORMED);
    } else if (refusal != nullptr) {
        responder_refuse_text(responder, from, CS_CHANGE_REFUSED, refusal);
    } else if (change.secret_kind != SECRET_PASSWORD) {
        propose(logins, from, *request, change);
    } else if (responder_is_closed(responder, from)) {
        responder_refuse(responder, from, CS_STOPPING);
    } else if (open_queue(logins)->counts[LOGIN_HASHING] == LOGINS_HASHING_MAX) {
        responder_refuse_text(responder, from, CS_OVERLOADED,
                              limit_count_refusal(RESOURCE_LOGINS));
    } else {
        (void)add(logins, from, request, &change, LOGIN_HASHING);
    }
}

/* The caller's rights may have changed meanwhile. The state machine tests them again (U9). */
static void
finish_change(struct logins *logins, struct login *login, const struct password_job *job)
{
    if (!job->has_succeeded || now_of(logins) >= login->entry.deadline_ms.number) {
        logins_refuse(logins, login, CS_TIMED_OUT);
        return;
    }
    const struct request request = {
        .ticket = login->from.ticket,
        .is_etcd = login->from.identity.is_etcd, // so that a cancel still finds it
        .command = {.user = login->user, .generation = login->generation},
        .timeout_ms = login->entry.deadline_ms.number - now_of(logins)};
    propose(logins, &login->from, request,
            (struct auth_change){login->action, .user = name_of(login),
                                 .secret = view_of_text(job->hash)});
    forget(logins, login);
}

/* ---- jobs ---- */

/*
 * Gives the job the account's present hash, and gathers the queued logins with the same guess, so
 * that one job serves them all. False: a running job already checks that guess.
 */
static bool
prepare_check(struct logins *logins, struct login *login, struct password_job *job)
{
    const struct cs_view hash = hash_of(
        logins, kv_account_by_name(replica_state(logins->replica), name_of(login)));
    login->attempt =
        password_attempt_of(&logins->queue->cache, name_of(login), login->password, hash);
    login_queue_gather(logins->queue, &login->attempt);
    for (uint32_t i = 0; i < LIMIT_THREADS; i++) {
        if (logins->jobs[i].is_running &&
            password_attempt_is_same(&logins->jobs[i].attempt, &login->attempt)) {
            return false;
        }
    }
    store_view(job->hash, hash);
    return true;
}

/* Responds to the logins with this guess, or queues them again if it has no result. */
static void judge_all(struct logins *logins, const struct password_attempt *attempt)
{
    struct login_queue *queue = logins->queue;
    login_queue_gather(queue, attempt);
    for (uint32_t i = queue->counts[LOGIN_CHECKING]; i-- > 0;) {
        if (password_attempt_is_same(&queue->stages[LOGIN_CHECKING][i]->attempt,
                                     attempt)) {
            judge(logins, queue->stages[LOGIN_CHECKING][i]);
        }
    }
}

/*
 * Starts one job of bcrypt. Changes and logins take turns, so that a flood of logins cannot keep an
 * administrator from changing a password. Returns whether another job may start.
 */
static bool maybe_start_job(struct logins *logins)
{
    bool has_login =
        logins->queue->counts[LOGIN_QUEUED] > 0 &&
        now_of(logins) >= logins->pause_until_ms &&
        (logins->job_count == 0 || now_of(logins) >= logins->single_until_ms);
    bool has_change = logins->queue->counts[LOGIN_HASHING] > 0 && !logins->is_hashing;
    if (logins->job_count >= larger(logins->settings->password_jobs, 1) ||
        (!has_login && !has_change)) {
        return false;
    }
    bool is_change = logins->was_change =
        has_change && !(has_login && logins->was_change);
    struct login *login =
        login_queue_choose(logins->queue, is_change ? LOGIN_HASHING : LOGIN_QUEUED);
    struct password_job job = {.cost = own_cost(logins)};
    if (!is_change && !prepare_check(logins, login, &job)) {
        return true;
    }
    while (logins->jobs[job.index].is_running) {
        job.index++;
    }
    struct login_job *own = &logins->jobs[job.index];
    *own = (struct login_job){.is_change = is_change,
                              .is_decoy = job.hash[0] == '\0',
                              .attempt = login->attempt,
                              .started_ms = now_of(logins)};
    const struct service_callbacks *callbacks = &logins->responder->callbacks;
    memcpy(job.password, login->password, sizeof job.password);
    own->is_running = callbacks->start_password(callbacks->context, &job);
    OPENSSL_cleanse(job.password, sizeof job.password);
    if (!own->is_running) {
        logins_refuse(logins, login, CS_OVERLOADED);
        judge_all(logins, &own->attempt);
        return false;
    }
    logins->job_count++;
    logins->is_hashing = logins->is_hashing || is_change;
    logins->change = is_change ? login : logins->change;
    return true;
}

/*
 * Continues the requests that waited for this job. A wrong password pauses the checks and then
 * serializes them for a while, so that more threads allow no more guesses.
 */
void logins_take_job(struct logins *logins, const struct password_job *job)
{
    struct login_job *own = &logins->jobs[job->index];
    own->is_running = false;
    logins->job_count--;
    if (own->is_change) {
        logins->is_hashing = false;
        if (logins->change != nullptr) {
            finish_change(logins, logins->change, job);
        }
        return;
    }
    bool is_right = job->has_succeeded && !own->is_decoy;
    uint64_t took_ms = now_of(logins) - own->started_ms;
    password_cache_store(&logins->queue->cache, &own->attempt, is_right);
    if (!is_right) {
        logins->pause_until_ms = now_of(logins) + smaller(took_ms, PAUSE_MAX_MS);
        // Waiting this long costs a caller as many guesses as all threads then check at once.
        uint64_t single_ms = 2 * took_ms * logins->settings->password_jobs;
        logins->single_until_ms =
            larger(logins->single_until_ms, now_of(logins) + single_ms);
    }
    judge_all(logins, &own->attempt);
}

/* ---- a turn ---- */

/*
 * etcd's clients log in before any call. During an outage, a node that knows no account says so,
 * which grants nothing and lets them go on to the status and local reads.
 */
static bool needs_no_barrier(const struct logins *logins, const struct login *login)
{
    return login->from.identity.is_etcd &&
           replica_refusal(logins->replica, QUORUM_PATIENCE_MS) != CS_OK &&
           kv_account_count(replica_state(logins->replica)) == 0;
}

/*
 * Moves on the logins whose barrier has passed, and refuses those that lack a quorum for it. After
 * a restore or an import, and while auth is off, they may also wait for a key to sign tokens, which
 * this proposes.
 */
static void pass_barriers(struct logins *logins)
{
    bool is_check = now_of(logins) >= logins->check_ms;
    bool wants_key = false;
    logins->check_ms = is_check ? now_of(logins) + CHECK_MS : logins->check_ms;
    // From the end, because the last login takes the place of one that leaves.
    for (uint32_t i = logins->queue->counts[LOGIN_BARRIER]; i-- > 0;) {
        struct login *login = logins->queue->stages[LOGIN_BARRIER][i];
        enum cs_status refusal =
            is_check ? responder_refusal(logins->responder, &login->from.identity)
                     : CS_OK;
        if (refusal != CS_OK) {
            logins_refuse(logins, login, refusal);
        } else if (lacks_key(logins, login)) {
            wants_key = true;
        } else if (barrier_has_passed(logins->barrier, login->barrier_id) ||
                   needs_no_barrier(logins, login)) {
            login_queue_move(logins->queue, login, LOGIN_READY);
        }
    }
    if (wants_key && now_of(logins) >= logins->key_retry_ms) {
        logins->key_retry_ms = now_of(logins) + KEY_RETRY_MS;
        propose(logins, REQUESTER_NODE,
                (struct request){.timeout_ms = CLIENT_TIMEOUT_DEFAULT_MS},
                (struct auth_change){.action = AUTH_SET_KEY});
    }
}

void logins_flush(struct logins *logins)
{
    if (logins->count == 0) {
        return;
    }
    pass_barriers(logins);
    for (uint32_t i = 0; i < TURN_STEPS && logins->queue->counts[LOGIN_READY] > 0 &&
                         now_of(logins) >= password_cache_next_ms(&logins->queue->cache);
         i++) {
        judge(logins, login_queue_choose(logins->queue, LOGIN_READY));
    }
    while (maybe_start_job(logins)) {
    }
}

uint64_t logins_next_ms(const struct logins *logins)
{
    if (logins->count == 0) {
        return UINT64_MAX;
    }
    if (logins->queue->counts[LOGIN_BARRIER] > 0 &&
        !lacks_key(logins, logins->queue->stages[LOGIN_BARRIER][0]) &&
        barrier_has_passed(logins->barrier,
                           logins->queue->stages[LOGIN_BARRIER][0]->barrier_id)) {
        return now_of(logins);
    }
    uint64_t next_ms = logins->check_ms; // which also ends a pause
    uint64_t budget_ms = password_cache_next_ms(&logins->queue->cache);
    next_ms = logins->queue->counts[LOGIN_READY] > 0 && budget_ms < next_ms ? budget_ms
                                                                            : next_ms;
    return larger(next_ms, now_of(logins));
}
