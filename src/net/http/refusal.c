#include "net/http/refusal.h"

#include "base/text.h"

#include <stdarg.h>
#include <stdio.h>

bool refuse(struct refusal *refusal, enum cs_status status, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(refusal->detail, sizeof(refusal->detail), format, arguments);
    va_end(arguments);
    refusal->status = status;
    return false;
}

bool refuse_and_close(struct refusal *refusal,
                      enum cs_status status,
                      const char *format,
                      ...)
{
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(refusal->detail, sizeof(refusal->detail), format, arguments);
    va_end(arguments);
    refusal->status = status;
    refusal->must_close = true;
    return false;
}

bool refuse_claim(struct refusal *refusal, struct limit_claim claim)
{
    return refuse(refusal, CS_OVERLOADED, "%s", limit_refuse(&claim).text);
}

void refusal_take_detail(struct refusal *refusal, struct cs_view message)
{
    text_copy_printable(message, refusal->detail, sizeof refusal->detail);
}

const char *refusal_detail(const struct refusal *refusal)
{
    return refusal->detail[0] != '\0' ? refusal->detail : status_text(refusal->status);
}
