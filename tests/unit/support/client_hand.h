/*
 * client_hand.h - a client without a thread: the test is its I/O thread, its two nodes and its
 * clock. So minutes pass at once, and nothing happens in between.
 *
 * Thread: the test's.
 */
#ifndef CONSENS_TESTS_UNIT_SUPPORT_CLIENT_HAND_H
#define CONSENS_TESTS_UNIT_SUPPORT_CLIENT_HAND_H

#include "client/client.h"

enum { CLIENT_HAND_NODES = 2, CLIENT_HAND_CLUSTER = 77 };

struct client_hand {
    struct consens_client *client;
    struct calls *calls;
    void *nodes[CLIENT_HAND_NODES]; // the other ends of the client's links
    uint32_t join_count;
    uint64_t now_ms;
    struct cs_buffer message; // that was taken last
};

/* A test whose state is a new one. */
#define CLIENT_HAND_TEST(name)                                                           \
    cmocka_unit_test_setup_teardown(name, client_hand_open, client_hand_close)
int client_hand_open(void **state);
int client_hand_close(void **state);

/* Sends the request and destroys it. The clock then shows that moment. */
consens_future_t *client_hand_send(struct client_hand *hand, consens_request_t *request);
/* So much later, the client does what is due. */
void client_hand_pass(struct client_hand *hand, uint64_t time_ms);
/* The next request that the node has; fails the test if there is none. Valid until the next one. */
struct request client_hand_take(struct client_hand *hand, uint32_t node);
bool client_hand_is_quiet(struct client_hand *hand, uint32_t node);
void client_hand_answer(struct client_hand *hand,
                        uint32_t node,
                        const struct response *reply);
/* Answers the request with this status. */
void client_hand_say(struct client_hand *hand,
                     uint32_t node,
                     const struct request *request,
                     enum cs_status status);
/* The connection to the node ends; a new one is there at once. */
void client_hand_cut(struct client_hand *hand, uint32_t node);

#endif
