#include "node/notify.h"

#include "base/log.h"
#include "config/environment.h"

#include <errno.h>
#include <stddef.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <sys/un.h>
#include <unistd.h>

// The receiver's queue can be full while the machine boots, and READY=1 is sent only once.
enum { SEND_TIMEOUT_S = 5 };

// `name` is a path, or an abstract address after '@'. Returns 0 or an errno.
static int send_datagram(const char *name, const char *message)
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    size_t name_bytes = strlen(name);
    if (name_bytes >= sizeof address.sun_path) {
        return ENAMETOOLONG;
    }
    memcpy(address.sun_path, name, name_bytes);
    if (name[0] == '@') {
        address.sun_path[0] = '\0';
    }
    int handle = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    if (handle < 0) {
        return errno;
    }
    const struct timeval timeout = {.tv_sec = SEND_TIMEOUT_S};
    size_t address_bytes = offsetof(struct sockaddr_un, sun_path) + name_bytes;
    int error = 0;
    if (setsockopt(handle, SOL_SOCKET, SO_SNDTIMEO, &timeout, sizeof timeout) != 0 ||
        sendto(handle, message, strlen(message), MSG_NOSIGNAL,
               (const struct sockaddr *)&address, (socklen_t)address_bytes) < 0) {
        error = errno;
    }
    (void)close(handle);
    return error;
}

bool notify_send(const char *message)
{
    char text[ENVIRONMENT_TEXT_BYTES];
    const char *name = environment_read("NOTIFY_SOCKET", text);
    int error = name != nullptr ? send_datagram(name, message) : 0;
    if (error != 0) {
        log_line(LOG_LEVEL_WARN,
                 "event=notify_failed errno=%d meaning=\"systemd was not told the node's "
                 "state and may keep waiting for it; check NOTIFY_SOCKET\"",
                 error);
    }
    return error == 0;
}
