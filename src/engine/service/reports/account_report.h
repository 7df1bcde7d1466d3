/*
 * account_report.h - the response to `whoami` for an account.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_ENGINE_SERVICE_REPORTS_ACCOUNT_REPORT_H
#define CONSENS_ENGINE_SERVICE_REPORTS_ACCOUNT_REPORT_H

#include "base/json.h"
#include "engine/kv/auth/accounts.h"

enum { ACCOUNT_REPORT_PREFIXES_MAX = 256 }; // for each of the two rights

/* Has the fields of a token, and `roles`. Of the permissions it lists only those for a prefix. */
void account_report_write(const struct kv *kv,
                          const struct account *account,
                          struct json *json);

#endif
