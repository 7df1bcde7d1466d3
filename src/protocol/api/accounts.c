#include "protocol/api/accounts.h"

#include "base/limits.h"

static_assert(LIMIT_ACCOUNT_NAME_BYTES == 256 && LIMIT_ACCOUNTS == 16384 &&
                  LIMIT_ROLES == 16384 && LIMIT_ACCOUNTS_BYTES == 4 * 1024 * 1024 &&
                  LIMIT_ACCOUNT_ROLES == 128 && LIMIT_ROLE_PERMISSIONS == 4096 &&
                  LIMIT_ROLE_BYTES == 1024 * 1024,
              "in the texts");

const char *auth_verdict_text(enum auth_verdict verdict)
{
#define X(NAME, text) [AUTH_##NAME] = (text),
    static const char *const TEXTS[AUTH_VERDICT_COUNT] = {[AUTH_OK] = "",
                                                          AUTH_VERDICTS(X)};
#undef X
    return TEXTS[verdict];
}

enum auth_verdict auth_verdict_of(struct cs_view text)
{
    for (enum auth_verdict verdict = AUTH_OK; verdict < AUTH_VERDICT_COUNT; verdict++) {
        if (view_is_text(text, auth_verdict_text(verdict))) {
            return verdict;
        }
    }
    return AUTH_OK;
}

bool auth_action_stores(uint32_t action)
{
    return action == AUTH_USER_ADD || action == AUTH_USER_GRANT ||
           action == AUTH_ROLE_ADD || action == AUTH_ROLE_GRANT;
}

const char *auth_action_word(uint32_t action)
{
    static const char *const WORDS[AUTH_ACTIONS] = {
        [0] = "auth_change",
        [AUTH_ENABLE] = "auth_enable",
        [AUTH_DISABLE] = "auth_disable",
        [AUTH_SET_KEY] = "auth_set_key",
        [AUTH_USER_ADD] = "user_add",
        [AUTH_USER_DELETE] = "user_delete",
        [AUTH_USER_PASSWORD] = "user_passwd",
        [AUTH_USER_GRANT] = "user_grant_role",
        [AUTH_USER_REVOKE] = "user_revoke_role",
        [AUTH_ROLE_ADD] = "role_add",
        [AUTH_ROLE_DELETE] = "role_delete",
        [AUTH_ROLE_GRANT] = "role_grant_permission",
        [AUTH_ROLE_REVOKE] = "role_revoke_permission",
    };
    return WORDS[action < AUTH_ACTIONS ? action : 0];
}
