/*
 * put_lines.c - puts each line of stdin as a key, through one client of libconsens.
 *
 *     put-lines ENDPOINT
 *
 * Prints "applied" or "failed" for each.
 */
#include <consens/client.h>

#include <stdio.h>
#include <string.h>

int main(int argc, char **argv)
{
    char line[256];
    consens_client_t *client =
        argc == 2 ? consens_client_new(argv[1], line, sizeof line) : NULL;
    if (client == NULL) {
        return 2;
    }
    while (fgets(line, sizeof line, stdin) != NULL) {
        consens_request_t *put = consens_request_put(line, strcspn(line, "\n"), "v", 1);
        consens_future_t *future = consens_send(client, put);
        (void)puts(consens_future_get(future)->applied == CONSENS_APPLIED_YES ? "applied"
                                                                              : "failed");
        (void)fflush(stdout);
        consens_future_destroy(&future);
        consens_request_destroy(&put);
    }
    consens_client_destroy(&client);
    return 0;
}
