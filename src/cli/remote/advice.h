/*
 * advice.h - sentences that name the options for a missing endpoint or credential. libconsens
 * knows no options, so commands pass these to it.
 *
 * Thread: main only. The results are constants.
 */
#ifndef CONSENS_CLI_REMOTE_ADVICE_H
#define CONSENS_CLI_REMOTE_ADVICE_H

#define SYSTEM_DIRECTORY "/etc/consens"
#define SYSTEM_FILE_NAME "consens.cfg"
#define PACKAGE_FILE     SYSTEM_DIRECTORY "/" SYSTEM_FILE_NAME
#define DEV_FILE         "./consens-dev/consens.cfg"

#define ADVICE_NO_CREDENTIAL                                                             \
    "Pass a token with --token-file or CONSENS_TOKEN, a user with --user or "            \
    "CONSENS_USER, or the secret with --config, --secret or CONSENS_SECRET"
#define ADVICE_TOKEN                                                                     \
    "The token comes from --token-file or CONSENS_TOKEN, and the CA file from --ca or "  \
    "CONSENS_CA"
#define ADVICE_USER                                                                      \
    "The user comes from --user NAME:PASSWORD, or CONSENS_USER and CONSENS_PASSWORD. "   \
    "An encrypted port also needs --secret or CONSENS_SECRET"
#define ADVICE_SECRET                                                                    \
    "The secret file comes from --secret, CONSENS_SECRET, or the file in --config or "   \
    "CONSENS_CONFIG, by default " PACKAGE_FILE

/*
 * For a failure of the default endpoint. It suggests the file of `consens dev` if that exists.
 * Commands never read it unasked, because a trial must not stand in for a real cluster.
 */
const char *advice_for_default_endpoint(void);

#endif
