/*
 * main.c - the program. The commands are in cli/.
 */
#include "cli/cli.h"

#include <openssl/crypto.h>

int main(int argc, char **argv)
{
    // An abandoned task (base/task.h) may use OpenSSL until the process has ended.
    (void)OPENSSL_init_crypto(OPENSSL_INIT_NO_ATEXIT, nullptr);
    return cli_main(argc, argv);
}
