/*
 * accounts_rig.h - the nodes of secure_rig.h with accounts.
 *
 * Thread: the test's.
 */
#ifndef CONSENS_TESTS_UNIT_ACCOUNTS_RIG_H
#define CONSENS_TESTS_UNIT_ACCOUNTS_RIG_H

#include "protocol/api/login.h"
#include "unit/support/fake_bcrypt.h"
#include "unit/support/secure_rig.h"

enum { ACCOUNTS_JOB_MS = 70 };

extern struct caller accounts_root; // its login

/*
 * For cmocka. The mode is SERVICE_OPEN, and auth is enabled. The account "pg" has the role "pg",
 * which may read and write pg/. Each password is the account's name.
 */
int accounts_setup(void **state);
int accounts_teardown(void **state);
#define ACCOUNTS_TEST(name)                                                              \
    cmocka_unit_test_setup_teardown(name, accounts_setup, accounts_teardown)

/* As nodes_run() and secure_await(), but they also end the jobs. */
void accounts_run(uint64_t ms);
const struct nodes_answer *
accounts_await(uint64_t ticket, enum cs_status status, const char *text);

/* The views last until the teardown. */
struct request
accounts_request(struct caller caller, uint32_t operation, const char *key);
struct request accounts_change_request(struct caller caller, struct auth_change change);
struct request accounts_login_request(const char *name, const char *password);
/* These go to the leader. */
void accounts_expect(struct request request, enum cs_status status, const char *text);
struct caller accounts_log_in(const char *name, const char *password);
/* As root. `user` and `role` may be NULL. A new user's password is its name. */
void accounts_change(uint32_t action, const char *user, const char *role);
void accounts_set_password(const char *user, const char *password);
/* AUTH_ROLE_GRANT or AUTH_ROLE_REVOKE, for reading and writing. */
void accounts_permit(uint32_t action, const char *role, const char *key, const char *end);

#endif
