/*
 * main.c - the program. The commands are in cli/.
 */
#include "cli/cli.h"
#include "node/pid_cache.h"

#include <unistd.h>

// It is defined here because libconsens takes from the archive whatever it calls.
__attribute__((used, visibility("default"))) pid_t getpid(void)
{
    return pid_cache_get();
}

int main(int argc, char **argv)
{
    return cli_main(argc, argv);
}
