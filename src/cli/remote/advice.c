/* advice.c - chooses the advice for a command that was given no endpoint. */
#include "cli/remote/advice.h"

#include <unistd.h>

#define OTHER_NODES                                                                      \
    "Only that default endpoint was tried, and other nodes may be up. Name them with "   \
    "--endpoints or CONSENS_ENDPOINTS, or name a cluster's file with --config or "       \
    "CONSENS_CONFIG"

const char *advice_for_default_endpoint(void)
{
    return access(DEV_FILE, F_OK) == 0 ? OTHER_NODES ": try --config " DEV_FILE
                                       : OTHER_NODES;
}
