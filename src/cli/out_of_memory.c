#include "cli/out_of_memory.h"

#include "base/alloc.h"
#include "cli/commands.h"
#include "net/crypto/heap.h"
#include "protocol/wire/json_heap.h"

void out_of_memory_install(bool runs_nodes)
{
    alloc_exit_on_failure(CLI_OS_ERROR,
                          runs_nodes
                              ? "Raise the limit of the container or of ulimit, or lower "
                                "server/limits/memory to 60% of what the node may use"
                              : "Raise the limit of the container or of ulimit");
    json_heap_install();
    crypto_heap_install();
}
