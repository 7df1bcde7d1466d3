/* erase.c - `consens erase` removes a key's old values from every node's history. */
#include "base/log.h"
#include "cli/console.h"
#include "cli/history/walk.h"

static bool never_suffices(const struct consens_answer *answer)
{
    (void)answer;
    return false;
}

/* A node responds to a linearizable read only after it has applied the erasure. */
static void await_nodes(struct history_walk *walk)
{
    consens_request_t *request = walk_request_key(walk, OP_HEAD, 0);
    consens_future_t *unused = nullptr;
    (void)cluster_query_ask(&walk->query, request, never_suffices, &unused,
                            &(struct endpoint){});
    consens_request_destroy(&request);
}

/* A mistyped name must not look like a success, so a missing key is sought in the history. */
static int check_name(struct history_walk *walk, struct remote *remote)
{
    int code = walk_choose_node(walk, remote);
    code = code == CLI_OK ? walk_collect(walk) : code;
    if (code != CLI_OK || walk->write_count > 0) {
        return code;
    }
    consens_future_t *future = walk_read_key(walk, OP_HEAD, walk->oldest);
    if (walk->oldest == 0 || consens_future_get(future)->code != CONSENS_OK) {
        log_message("consens erase: the key does not exist, and no node that responds "
                    "has it in its history; check its name");
        code = CLI_NOT_FOUND;
    }
    consens_future_destroy(&future);
    return code;
}

static int erase(struct history_walk *walk, struct remote *remote)
{
    consens_future_t *future = walk_read_key(walk, OP_ERASE, 0);
    const struct consens_answer *answer = consens_future_get(future);
    const bool exists = answer->item_revision != 0;
    int code = remote_check(remote, answer);
    if (code == CLI_OK) {
        await_nodes(walk);
        code = exists ? CLI_OK : check_name(walk, remote);
    }
    if (code == CLI_OK) {
        (remote->is_json ? remote_print_json : remote_print_word)(remote, answer);
        log_message("consens erase: the old values are erased%s. The nodes' files lose "
                    "them soon, but earlier backups still hold them, so replace a secret "
                    "that has leaked",
                    exists ? ", but the key keeps its current value" : "");
    }
    consens_future_destroy(&future);
    return console_flush(code);
}

int cli_run_erase(struct remote *remote)
{
    uint64_t timeout_ms = 0;
    if (remote->arguments.count != 1 || remote->arguments.values[0][0] == '\0') {
        log_message("consens erase: name one key: consens erase KEY");
        return CLI_USAGE;
    }
    if (!remote_read_timeout(remote, &timeout_ms)) {
        return CLI_USAGE;
    }
    struct history_walk walk = {.remote = remote,
                                .key = view_of_text(remote->arguments.values[0])};
    int code = cluster_query_open(remote, &walk.query);
    code = code == CLI_OK ? erase(&walk, remote) : code;
    walk_close(&walk);
    return code;
}
