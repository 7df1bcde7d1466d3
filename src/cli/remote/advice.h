/*
 * advice.h - sentences that name the options for a missing endpoint or credential. libconsens
 * knows no options, so commands pass these to it.
 *
 * Thread: main only. The results are constants.
 */
#ifndef CONSENS_CLI_REMOTE_ADVICE_H
#define CONSENS_CLI_REMOTE_ADVICE_H

#define PACKAGE_FILE "/etc/consens/consens.cfg"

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
    "CONSENS_CONFIG"

/*
 * For a failure of the default endpoint. It suggests the usual configuration files that exist.
 * Commands never read them unasked, because they may describe another cluster.
 */
const char *advice_for_default_endpoint(void);

#endif
