/*
 * refusal.h - the reason for rejecting an HTTP request. A check fills it in and returns false; the
 * front formats it as the body of the reply.
 *
 * Thread: any; the caller owns the refusal.
 */
#ifndef CONSENS_NET_HTTP_REFUSAL_H
#define CONSENS_NET_HTTP_REFUSAL_H

#include "base/bytes.h"
#include "base/limits/resources.h"
#include "base/status.h"

enum { REFUSAL_DETAIL_BYTES = 320 };

struct refusal {
    enum cs_status status;
    char detail[REFUSAL_DETAIL_BYTES]; // one line of printable ASCII; "": status_text()
    const char *allow;                 // 405: the allowed methods
    uint64_t limit;                    // that the request exceeds; 0: none
    uint64_t actual;
    bool is_more_than_actual; // counting stopped at `actual`
    bool must_close;          // the connection cannot carry another request
};

/* Always returns false, to allow `return refuse(...)`. Pass client input through text_show(). */
bool refuse(struct refusal *refusal, enum cs_status status, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

/* As refuse(), and closes the connection after the reply. */
bool refuse_and_close(struct refusal *refusal,
                      enum cs_status status,
                      const char *format,
                      ...) __attribute__((format(printf, 3, 4)));

/* As refuse(), with 429 and the message of this limit. It counts the refusal. */
bool refuse_claim(struct refusal *refusal, struct limit_claim claim);

/* Copies an error message, replacing everything but printable ASCII by '?'. */
void refusal_take_detail(struct refusal *refusal, struct cs_view message);

const char *refusal_detail(const struct refusal *refusal);

#endif
