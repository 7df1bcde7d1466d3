/*
 * The Config on disk and the list of seats a core is started with: quorums are counted in
 * the list, so the two must be of one cluster (G1).
 */
#include "unit/support/changed.h"

#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <sys/wait.h>
#include <unistd.h>

static void config_of_these_seats_fits(void **state)
{
    (void)state;
    for (uint32_t members = 1; members <= PAXOS_MEMBERS_MAX; members++) {
        struct paxos_rig rig;
        paxos_rig_init(&rig, members - 1, members);
        assert_true(paxos_config_fits(&rig.settings, &rig.recovered.config));
        rig.recovered.config.started = 0;
        assert_true(paxos_config_fits(&rig.settings, &rig.recovered.config));
    }
}

static void config_of_another_list_does_not_fit(void **state)
{
    (void)state;
    struct paxos_rig rig;
    paxos_rig_init(&rig, 1, 5);
    const struct paxos_config *config = &rig.recovered.config;
    struct paxos_settings fewer = rig.settings;
    fewer.member_count = 3;
    assert_false(paxos_config_fits(&fewer, config));
    struct paxos_settings more = rig.settings;
    more.member_count = 7;
    assert_false(paxos_config_fits(&more, config));
    struct paxos_settings moved = rig.settings;
    moved.member_index = 2;
    assert_false(paxos_config_fits(&moved, config));
    struct paxos_settings beyond = rig.settings; // a seat that the Config does not have
    beyond.member_count = 7;
    beyond.member_index = 6;
    assert_false(paxos_config_fits(&beyond, config));
    struct paxos_settings replaced = rig.settings;
    replaced.incarnation = paxos_rig_incarnation(6);
    assert_false(paxos_config_fits(&replaced, config));
}

static void config_that_is_none_or_of_another_epoch_does_not_fit(void **state)
{
    (void)state;
    struct paxos_rig rig;
    paxos_rig_init(&rig, 1, 3);
    rig.recovered.config.epoch = 2;
    assert_false(paxos_config_fits(&rig.settings, &rig.recovered.config));
    rig.recovered.config = (struct paxos_config){0};
    assert_false(paxos_config_fits(&rig.settings, &rig.recovered.config));
}

/* It would elect itself, and acknowledge what two others know nothing of. */
static void node_of_three_does_not_start_alone(void **state)
{
    (void)state;
    struct paxos_rig rig;
    paxos_rig_init(&rig, 0, 3);
    rig.settings.member_count = 1;
    pid_t child = fork();
    assert_true(child >= 0);
    if (child == 0) {
        (void)signal(SIGABRT, SIG_DFL);
        (void)close(STDERR_FILENO); // what it says is not of interest
        paxos_rig_start(&rig);
        _exit(rig.view.role == PAXOS_LEADER ? 3 : 0);
    }
    int status = 0;
    assert_int_equal(waitpid(child, &status, 0), child);
    assert_true(WIFSIGNALED(status));
    assert_int_equal(WTERMSIG(status), SIGABRT);
}

static void a_changed_config_is_valid_only_if_it_is_consistent(void **state)
{
    (void)state;
    enum { CASES = 14 };
    const struct paxos_config good = changed_config("v-lr", GENERATION);
    assert_true(paxos_config_is_valid(&good));
    struct paxos_config bad[CASES];
    for (int i = 0; i < CASES; i++) {
        bad[i] = good;
    }
    bad[0].member_count = 0;
    bad[1].member_count = 40;
    bad[2].epoch = 2;
    bad[3].started = 0;
    bad[4].cluster_id = (struct paxos_id){0};
    bad[5].learners |= 2; // a vacant seat
    bad[6].learners |= 8; // a replica
    bad[7].name[2] = good.name[0];
    bad[8].node[2] = good.node[0];
    bad[9].name[1] = paxos_rig_name(1);
    bad[10].incarnation[3] = (struct paxos_id){0};
    bad[11].node[6] = 7;
    bad[12] = changed_config("vv-", GENERATION);
    bad[13] = changed_config("lr", GENERATION);
    for (int i = 0; i < CASES; i++) {
        assert_false(paxos_config_is_valid(&bad[i]));
    }
}

static void seats_are_vacated_and_used_again(void **state)
{
    (void)state;
    const struct paxos_config full = changed_config("v-lr", GENERATION);
    assert_int_equal(paxos_config_find(&full, paxos_rig_name(3)), 3);
    assert_int_equal(paxos_config_find(&full, 0), NO_MEMBER);
    struct paxos_config config = config_without(&full, 3);
    config = config_without(&config, 2);
    struct paxos_config expected = changed_config("v", GENERATION + 2);
    assert_memory_equal(&config, &expected, sizeof config);
    const struct applicant applicant = {.incarnation = guest_id(2),
                                        .name = paxos_rig_name(2)};
    config_admit(&config, 2, &applicant);
    expected = changed_config("v-L", GENERATION + 2);
    assert_memory_equal(&config, &expected, sizeof config);
    // The settings no longer say who is a member.
    struct paxos_settings settings = {.member_index = 2, .member_count = 7};
    assert_false(paxos_config_fits(&settings, &config));
    settings.incarnation = guest_id(2);
    assert_true(paxos_config_fits(&settings, &config));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(config_of_these_seats_fits),
        cmocka_unit_test(config_of_another_list_does_not_fit),
        cmocka_unit_test(config_that_is_none_or_of_another_epoch_does_not_fit),
        cmocka_unit_test(node_of_three_does_not_start_alone),
        cmocka_unit_test(a_changed_config_is_valid_only_if_it_is_consistent),
        cmocka_unit_test(seats_are_vacated_and_used_again),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
