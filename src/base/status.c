#include "base/status.h"

#define X(name, word, http, applied, retryable, text)                                    \
    [name] = {word, text, sizeof(word) - 1, http, CS_APPLIED_##applied, retryable},
const struct status_row STATUS_ROWS[CS_STATUS_COUNT + 1] = {
    X(CS_STATUS_COUNT, "unknown_status", 500, UNKNOWN, false, "unknown status")
        CS_STATUS_LIST(X)};
#undef X
