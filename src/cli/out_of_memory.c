#include "cli/out_of_memory.h"

#include "base/alloc.h"
#include "cli/commands.h"
#include "crypto/heap.h"
#include "wire/json_heap.h"

#include <errno.h>
#include <signal.h>

/*
 * libzmq and libstdc++ abort when an allocation fails, and so does a CHECK of a library's result.
 * The thread's errno still shows the cause. Any other abort continues.
 */
static void explain_abort(int number)
{
    if (errno == ENOMEM) {
        alloc_fail();
    }
    (void)raise(number);
}

void out_of_memory_install(bool runs_nodes)
{
    struct sigaction action = {.sa_handler = explain_abort,
                               .sa_flags = (int)SA_RESETHAND};
    alloc_exit_on_failure(CLI_OS_ERROR,
                          runs_nodes
                              ? "Raise the limit of the container or of ulimit, or lower "
                                "server/limits/memory to 60% of what the node may use"
                              : "Raise the limit of the container or of ulimit");
    (void)sigaction(SIGABRT, &action, NULL);
    json_heap_install();
    crypto_heap_install();
}
