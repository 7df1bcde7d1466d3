/*
 * secure_rig.h - three nodes (nodes.h) that check credentials. A caller's hash and key are made of
 * its name. "root" is the token of the first secret, and "root2" that of a second one.
 *
 * Thread: the test's.
 */
#ifndef CONSENS_TESTS_UNIT_SECURE_RIG_H
#define CONSENS_TESTS_UNIT_SECURE_RIG_H

#include "unit/support/nodes.h"

struct secure_rig {
    struct nodes *nodes;
    uint32_t leader;
    uint32_t follower;
    struct cs_buffer audit; // the lines of all nodes, with a terminating NUL
    struct cs_buffer audit_of[NODES_MAX]; // those of one, with a NUL after its bytes
    struct audit_backlog backlog;         // counts the lines of administration
    enum log_share share;                 // of the last line
    uint32_t revoked_calls;
    uint32_t change_count; // the changes that watchers have got
};

extern struct secure_rig secure;

/*
 * For cmocka. The mode is SERVICE_SECURE. The user "web" may write web/ and read pub/, and the key
 * db/password exists.
 */
int secure_setup(void **state);
int secure_teardown(void **state);
#define SECURE_TEST(name)                                                                \
    cmocka_unit_test_setup_teardown(name, secure_setup, secure_teardown)

void secure_set_mode(uint32_t security, bool audits_writes);
/* `second` may be NULL. */
void secure_set_roots(const char *first, const char *second);
/* Loses the messages to the follower, or delivers them again. */
void secure_cut_follower(bool is_cut);

/* `name` is NULL for a caller without a credential. The views last until the teardown. */
struct caller secure_caller(const char *name, uint32_t kind);
struct request secure_request(const char *name, uint32_t operation, const char *key);
/* JSON has ' for " in these. */
struct request secure_txn(const char *name, const char *json);
struct request secure_token_add(const char *name, const char *user, const char *json);

/* Returns the ticket. */
uint64_t secure_send(uint32_t seat, struct request request);
/* Awaits the response, and checks its status and a part of its value or message. */
const struct nodes_answer *
secure_await(uint64_t ticket, enum cs_status status, const char *text);
/* Both, at the leader. */
const struct nodes_answer *
secure_expect(struct request request, enum cs_status status, const char *text);
/* As root. */
void secure_add(const char *user, const char *json);
void secure_remove(const char *user);

/* Fails if the response has more than its status and a message without a node's name. */
void secure_assert_bare(const struct nodes_answer *answer);

#endif
