// also under: tsan
/*
 * The real loop on real threads, disk and loopback: a node serves, restarts with what
 * it acknowledged, refuses to start where it must not, and ends with the promised exit
 * codes.
 */
#include "base/limits.h"
#include "base/log.h"
#include "front/inproc/inproc.h"
#include "node/run/engine.h"
#include "node/start/starting.h"
#include "unit/support/held_port.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/epoll.h>

#include <cmocka.h>
#include <dirent.h>
#include <pthread.h>
#include <unistd.h>
#include <zmq.h>

enum { NODES = 2, WAIT_MS = 10000 };

struct node {
    struct settings settings;
    void *context;
    struct engine *engine;
    struct starting starting;
    struct progress progress;
    pthread_t thread;
    struct inproc *client;
    int poll; // of the client
    struct error error;
    int exit_code;
};

struct world {
    char directory[64];
    struct node nodes[NODES];
};

/* ---- the world ---- */

static void find_endpoints(char (*endpoints)[SETTINGS_TEXT_BYTES])
{
    for (uint32_t i = 0; i < NODES; i++) {
        (void)snprintf(endpoints[i], sizeof endpoints[i], "tcp://127.0.0.1:%u",
                       held_port_take().number);
    }
}

static int set_up(void **state)
{
    struct world *world = calloc(1, sizeof *world);
    assert_non_null(world);
    (void)snprintf(world->directory, sizeof world->directory,
                   "/tmp/consens-engine-XXXXXX");
    assert_non_null(mkdtemp(world->directory));
    char endpoints[NODES][SETTINGS_TEXT_BYTES];
    find_endpoints(endpoints);
    for (uint32_t seat = 0; seat < NODES; seat++) {
        struct settings *settings = &world->nodes[seat].settings;
        settings->node_index = seat;
        settings->log_segment_bytes = 1024 * 1024;
        settings->heartbeat_ms = 50;
        settings->limit_value_bytes = LIMIT_VALUE_BYTES;
        (void)snprintf(settings->data_directory, sizeof settings->data_directory,
                       "%s/n%u", world->directory, seat + 1);
        for (uint32_t i = 0; i < NODES; i++) {
            struct settings_node *node = &settings->nodes[i];
            (void)snprintf(node->name, sizeof node->name, "n%u", i + 1);
            (void)snprintf(node->peer, sizeof node->peer, "%.200s", endpoints[i]);
            (void)snprintf(node->peer_advertise, sizeof node->peer_advertise, "%.200s",
                           endpoints[i]);
        }
    }
    *state = world;
    return 0;
}

static void remove_files(const char *path)
{
    DIR *directory = opendir(path);
    if (directory == NULL) {
        return;
    }
    for (struct dirent *entry = readdir(directory); entry != NULL;
         entry = readdir(directory)) {
        char name[512];
        (void)snprintf(name, sizeof name, "%s/%s", path, entry->d_name);
        (void)unlink(name);
    }
    (void)closedir(directory);
    (void)rmdir(path);
}

static void *run(void *context)
{
    struct node *node = context;
    node->exit_code = engine_run(node->engine);
    return NULL;
}

static bool try_start(struct world *world, uint32_t seat, uint32_t node_count)
{
    struct node *node = &world->nodes[seat];
    node->settings.node_count = node_count;
    node->settings.own_written = node->settings.nodes[node->settings.node_index];
    node->context = zmq_ctx_new();
    node->progress = (struct progress){0};
    node->starting = (struct starting){0};
    assert_int_equal(starting_look(&node->starting, &node->settings, &node->error), 0);
    node->engine =
        engine_open(&node->starting, &node->progress, &node->exit_code, &node->error);
    if (node->engine != NULL && !engine_load(node->engine, node->context, "1.0-test",
                                             &node->exit_code, &node->error)) {
        (void)engine_close(&node->engine);
    }
    assert_int_equal(node->progress.is_over, node->engine != NULL);
    if (node->engine == NULL) {
        (void)zmq_ctx_term(node->context);
        node->context = NULL;
        return false;
    }
    node->poll = epoll_create1(EPOLL_CLOEXEC);
    node->client = inproc_open(node->context, node->poll, NULL);
    assert_non_null(node->client);
    assert_int_equal(pthread_create(&node->thread, NULL, run, node), 0);
    return true;
}

static void start(struct world *world, uint32_t seat, uint32_t node_count)
{
    if (!try_start(world, seat, node_count)) {
        fail_msg("%s", world->nodes[seat].error.text);
    }
}

/* Waits for the engine to end by itself or because it was asked to. */
static int finish(struct world *world, uint32_t seat)
{
    struct node *node = &world->nodes[seat];
    assert_int_equal(pthread_join(node->thread, NULL), 0);
    inproc_close(&node->client);
    (void)close(node->poll);
    assert_int_equal(engine_close(&node->engine), 0);
    (void)zmq_ctx_term(node->context);
    node->context = NULL;
    return node->exit_code;
}

static int stop(struct world *world, uint32_t seat)
{
    engine_ask_stop(world->nodes[seat].engine);
    return finish(world, seat);
}

static int tear_down(void **state)
{
    struct world *world = *state;
    for (uint32_t seat = 0; seat < NODES; seat++) {
        if (world->nodes[seat].engine != NULL) {
            (void)stop(world, seat);
        }
        remove_files(world->nodes[seat].settings.data_directory);
    }
    (void)rmdir(world->directory);
    free(world);
    return 0;
}

/* ---- requests ---- */

static struct response ask(struct world *world, uint32_t seat, struct request *request)
{
    struct response reply = {0};
    request->timeout_ms = WAIT_MS;
    struct inproc *client = world->nodes[seat].client;
    struct inproc_pending pending = {0};
    struct epoll_event event;
    (void)inproc_ask(client, request, &pending);
    assert_true(inproc_flush(client));
    while (!inproc_take(client, &reply, &pending)) {
        assert_int_equal(epoll_wait(world->nodes[seat].poll, &event, 1, WAIT_MS + 1000),
                         1);
    }
    return reply;
}

static enum cs_status
put(struct world *world, uint32_t seat, const char *key, const char *value)
{
    struct request request = {
        .command = {.op.number = OP_PUT,
                    .op.key = view_of_text(key),
                    .op.value = view_of_text(value)},
    };
    return ask(world, seat, &request).result.status;
}

static void
assert_holds(struct world *world, uint32_t seat, const char *key, const char *value)
{
    struct request request = {
        .command = {.op.number = OP_GET, .op.key = view_of_text(key)},
    };
    struct response reply = ask(world, seat, &request);
    assert_int_equal(reply.result.status, CS_OK);
    assert_int_equal(reply.result.value.bytes, strlen(value));
    assert_memory_equal(reply.result.value.data, value, strlen(value));
}

/* ---- tests ---- */

static void single_node_serves_and_keeps_what_it_acknowledged(void **state)
{
    struct world *world = *state;
    start(world, 0, 1);
    for (int i = 0; i < 50; i++) {
        char value[16];
        (void)snprintf(value, sizeof value, "v%d", i);
        assert_int_equal(put(world, 0, "k", value), i == 0 ? CS_CREATED : CS_UPDATED);
    }
    assert_holds(world, 0, "k", "v49");
    assert_int_equal(stop(world, 0), 0);
    start(world, 0, 1);
    assert_holds(world, 0, "k", "v49");
    assert_int_equal(put(world, 0, "k", "v50"), CS_UPDATED);
    assert_int_equal(stop(world, 0), 0);
}

static void second_process_on_a_directory_is_refused(void **state)
{
    struct world *world = *state;
    start(world, 0, 1);
    struct node *second = &world->nodes[1];
    (void)snprintf(second->settings.data_directory,
                   sizeof second->settings.data_directory, "%s",
                   world->nodes[0].settings.data_directory);
    assert_false(try_start(world, 1, 1));
    assert_int_equal(second->exit_code, 73);
    assert_non_null(strstr(second->error.text, second->settings.data_directory));
}

static void unusable_directory_is_refused(void **state)
{
    struct world *world = *state;
    struct settings *settings = &world->nodes[0].settings;
    (void)snprintf(settings->data_directory, sizeof settings->data_directory,
                   "/proc/consens-cannot-be-here");
    assert_false(try_start(world, 0, 1));
    assert_int_equal(world->nodes[0].exit_code, 73);
    assert_true(strlen(world->nodes[0].error.text) > 0);
}

static void busy_peer_port_is_refused(void **state)
{
    struct world *world = *state;
    start(world, 0, 2);
    struct settings *second = &world->nodes[1].settings;
    (void)snprintf(second->nodes[1].peer, sizeof second->nodes[1].peer, "%s",
                   world->nodes[0].settings.nodes[0].peer);
    assert_false(try_start(world, 1, 2));
    assert_int_equal(world->nodes[1].exit_code, 69);
    assert_non_null(strstr(world->nodes[1].error.text, second->nodes[1].peer));
}

static void two_nodes_form_a_cluster_and_answer_alike(void **state)
{
    struct world *world = *state;
    start(world, 0, 2);
    start(world, 1, 2);
    assert_int_equal(put(world, 0, "a", "one"), CS_CREATED);
    assert_int_equal(put(world, 1, "b", "two"), CS_CREATED);
    for (uint32_t seat = 0; seat < 2; seat++) {
        assert_holds(world, seat, "a", "one");
        assert_holds(world, seat, "b", "two");
    }
    assert_int_equal(stop(world, 0), 0);
    start(world, 0, 2);
    assert_holds(world, 0, "b", "two");
    assert_int_equal(put(world, 0, "b", "three"), CS_UPDATED);
    assert_holds(world, 1, "b", "three");
}

static void wiped_node_ends_with_65(void **state)
{
    struct world *world = *state;
    start(world, 0, 2);
    start(world, 1, 2);
    assert_int_equal(put(world, 0, "a", "one"), CS_CREATED);
    assert_int_equal(stop(world, 1), 0);
    remove_files(world->nodes[1].settings.data_directory);
    start(world, 1, 2);
    assert_int_equal(finish(world, 1), 65);
}

static void lose_members_file(const struct node *node)
{
    char path[sizeof node->settings.data_directory + sizeof "/members"];
    (void)snprintf(path, sizeof path, "%s/members", node->settings.data_directory);
    (void)unlink(path); // an earlier release has none
}

/* Counted in a list of one, the majority of two would be one: it would acknowledge alone. */
static void node_of_two_does_not_start_alone(void **state)
{
    struct world *world = *state;
    start(world, 0, 2);
    start(world, 1, 2);
    assert_int_equal(put(world, 0, "a", "one"), CS_CREATED);
    assert_int_equal(stop(world, 0), 0);
    const struct node *node = &world->nodes[0];
    lose_members_file(node);
    assert_false(try_start(world, 0, 1));
    assert_int_equal(node->exit_code, 65);
    assert_non_null(strstr(node->error.text, node->settings.data_directory));
    assert_non_null(
        strstr(node->error.text, "a cluster of 2, but the configuration lists 1"));
    start(world, 0, 2); // with the list it ran with it serves again
    assert_holds(world, 0, "a", "one");
}

static void node_alone_does_not_start_as_one_of_two(void **state)
{
    struct world *world = *state;
    start(world, 0, 1);
    assert_int_equal(put(world, 0, "a", "one"), CS_CREATED);
    assert_int_equal(stop(world, 0), 0);
    lose_members_file(&world->nodes[0]);
    assert_false(try_start(world, 0, 2));
    assert_int_equal(world->nodes[0].exit_code, 65);
    assert_non_null(
        strstr(world->nodes[0].error.text, "of 1, but the configuration lists 2"));
}

static void directory_of_another_seat_is_refused(void **state)
{
    struct world *world = *state;
    start(world, 0, 2);
    start(world, 1, 2);
    assert_int_equal(put(world, 0, "a", "one"), CS_CREATED);
    assert_int_equal(stop(world, 0), 0);
    struct node *node = &world->nodes[0];
    node->settings.node_index = 1; // as if its name came second now
    assert_false(try_start(world, 0, 2));
    assert_int_equal(node->exit_code, 65);
    assert_non_null(strstr(node->error.text, node->settings.data_directory));
    assert_non_null(strstr(node->error.text, "does not belong to n2, node 2 of 2"));
}

static void an_idle_node_stops_before_the_deadline(void **state)
{
    struct world *world = *state;
    FILE *log = tmpfile();
    assert_non_null(log);
    int real_stderr = dup(STDERR_FILENO);
    assert_true(dup2(fileno(log), STDERR_FILENO) >= 0);
    log_set_level(LOG_LEVEL_INFO);
    start(world, 0, 1);
    enum cs_status status = put(world, 0, "k", "v");
    int exit_code = stop(world, 0);
    log_set_level(LOG_LEVEL_WARN);
    assert_true(dup2(real_stderr, STDERR_FILENO) >= 0);
    (void)close(real_stderr);

    char text[4 * LOG_LINE_BYTES] = "";
    assert_true(pread(fileno(log), text, sizeof text - 1, 0) > 0);
    (void)fclose(log);
    assert_int_equal(status, CS_CREATED);
    assert_int_equal(exit_code, 0);
    assert_non_null(strstr(text, "event=drained"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(single_node_serves_and_keeps_what_it_acknowledged,
                                        set_up, tear_down),
        cmocka_unit_test_setup_teardown(second_process_on_a_directory_is_refused, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(unusable_directory_is_refused, set_up, tear_down),
        cmocka_unit_test_setup_teardown(busy_peer_port_is_refused, set_up, tear_down),
        cmocka_unit_test_setup_teardown(two_nodes_form_a_cluster_and_answer_alike, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(wiped_node_ends_with_65, set_up, tear_down),
        cmocka_unit_test_setup_teardown(node_of_two_does_not_start_alone, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(node_alone_does_not_start_as_one_of_two, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(directory_of_another_seat_is_refused, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(an_idle_node_stops_before_the_deadline, set_up,
                                        tear_down),
    };
    log_set_level(LOG_LEVEL_WARN);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
