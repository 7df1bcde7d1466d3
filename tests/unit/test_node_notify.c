/* The addresses in NOTIFY_SOCKET. tests/system/hosting/notify.sh shows when a node sends. */
#include "node/notify.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <cmocka.h>

static bool send_to(const char *name)
{
    // NOLINTNEXTLINE(concurrency-mt-unsafe): this program has one thread
    assert_int_equal(setenv("NOTIFY_SOCKET", name, 1), 0);
    return notify_send(NOTIFY_READY);
}

// Binds an abstract address of `bytes`, and writes its name as systemd does.
static int listen_at(size_t bytes, char *out_name)
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    (void)snprintf(out_name, bytes + 1, "@%0*d", (int)bytes - 1, (int)getpid());
    memcpy(address.sun_path + 1, out_name + 1, bytes - 1);
    int handle = socket(AF_UNIX, SOCK_DGRAM | SOCK_NONBLOCK, 0);
    socklen_t address_bytes = (socklen_t)(offsetof(struct sockaddr_un, sun_path) + bytes);
    assert_int_equal(bind(handle, (struct sockaddr *)&address, address_bytes), 0);
    return handle;
}

static void an_abstract_address_gets_the_message(void **state)
{
    (void)state;
    char name[32];
    char message[64] = "";
    int handle = listen_at(sizeof name - 1, name);
    assert_true(send_to(name));
    assert_true(recv(handle, message, sizeof message - 1, 0) > 0);
    assert_string_equal(message, NOTIFY_READY);
    assert_int_equal(close(handle), 0);
    assert_false(send_to(name));
}

static void an_address_without_room_for_its_terminator_is_refused(void **state)
{
    (void)state;
    char name[sizeof((struct sockaddr_un){}).sun_path + 1];
    int handle = listen_at(sizeof name - 1, name);
    assert_false(send_to(name));
    assert_int_equal(close(handle), 0);
}

static void an_empty_variable_is_no_failure(void **state)
{
    (void)state;
    assert_true(send_to(""));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_abstract_address_gets_the_message),
        cmocka_unit_test(an_address_without_room_for_its_terminator_is_refused),
        cmocka_unit_test(an_empty_variable_is_no_failure),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
