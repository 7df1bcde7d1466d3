#define _GNU_SOURCE 1 // NOLINT(bugprone-reserved-identifier): POLLRDHUP
#include "base/hung_up.h"

#include <poll.h>

bool has_hung_up(int descriptor)
{
    struct pollfd polled = {.fd = descriptor, .events = POLLRDHUP};
    return descriptor > 0 && poll(&polled, 1, 0) > 0;
}
