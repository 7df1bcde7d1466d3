/*
 * local_time.h - times as people name them, in the zone of TZ or of the machine.
 *
 * Thread: main only.
 */
#ifndef CONSENS_CLI_REMOTE_LOCAL_TIME_H
#define CONSENS_CLI_REMOTE_LOCAL_TIME_H

#include "base/error.h"
#include "base/timestamp.h"

/*
 * Reads a time of today or yesterday, a date with a time as logs and date(1) print it, @SECONDS, or
 * an age such as 1h30m. All times are Unix seconds. Refuses a local time if TZ is invalid, or if
 * daylight saving skips or repeats it. The error continues a sentence that begins with the text.
 */
bool local_time_parse(const char *text,
                      uint64_t now_s,
                      uint64_t *out_s,
                      struct error *out_error);
struct timestamp local_time_format(uint64_t time_s);

#endif
