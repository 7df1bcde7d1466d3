/* Which seat and addresses a node starts with: from its directory, its settings, or a URL. */
#include "node/start/decision/member_index.h"
#include "node/start/join.h"
#include "support/address_book.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

static struct settings settings;
static struct member_index_sources sources;
static struct member_layout seating;

/* A file with a node for each letter; the capital one starts. Node a has peer port 97. */
static void list(const char *letters)
{
    settings = (struct settings){.is_file_cluster = true};
    for (const char *at = letters; *at != '\0'; at++) {
        int letter = *at | ' ';
        settings.node_index = letter != *at ? settings.node_count : settings.node_index;
        struct settings_node *node = &settings.nodes[settings.node_count++];
        node->name[0] = (char)letter;
        (void)snprintf(node->peer_advertise, sizeof node->peer_advertise, "tcp://h:%d",
                       letter);
    }
    settings.own_written = settings.nodes[settings.node_index];
}

/* A directory whose Config has these names by seat ('-': vacant); it is the capital one's. */
static void make_directory(const char *letters, uint32_t generation)
{
    sources = (struct member_index_sources){.settings = &settings};
    struct paxos_config *config = &sources.config;
    *config = (struct paxos_config){.cluster_id = {1, 1},
                                    .epoch = 1,
                                    .started = 1,
                                    .generation = generation,
                                    .member_count = (uint32_t)strlen(letters)};
    for (uint32_t seat = 0; seat < config->member_count; seat++) {
        const char name[] = {(char)(letters[seat] | ' '), '\0'};
        if (name[0] == '-') {
            config->vacant |= 1u << seat;
            continue;
        }
        config->node[seat] = seat + 1;
        config->incarnation[seat] = (struct paxos_id){7, seat + 1};
        config->name[seat] = generation > 0 ? member_name_digest(name) : 0;
        address_book_list(&sources.stored, seat, name, "tcp://stored:1");
        sources.stored.infos[seat].boot = 1;
        if (name[0] != letters[seat]) {
            sources.stored.own_index = seat;
            sources.incarnation = config->incarnation[seat];
        }
    }
    member_index_note_listed(&settings, &sources.stored);
}

static void assert_seated(const char *letters)
{
    char seen[PAXOS_MEMBERS_MAX + 1] = "";
    assert_true(member_index_choose(&sources, &seating));
    for (uint32_t seat = 0; seat < seating.member_count; seat++) {
        const char *name = seating.address_book.infos[seat].name;
        assert_true(name[0] == '\0' || seating.names[seat] == member_name_digest(name));
        const char *shown = seating.names[seat] == 0 ? "-" : name[0] == '\0' ? "?" : name;
        seen[seat] =
            (char)(seat == seating.address_book.own_index ? shown[0] - ' ' : shown[0]);
    }
    assert_string_equal(seen, letters);
}

static void founders_stay_whatever_the_settings_list(void **state)
{
    (void)state;
    list("bCd");
    make_directory("bCd", 0);
    const char *const lists[] = {"bCd", "C", "abCde", "bCe"};
    for (size_t i = 0; i < sizeof lists / sizeof lists[0]; i++) {
        uint32_t seat = 0;
        list(lists[i]);
        assert_seated("bCd");
        assert_int_equal(member_index_count_founders(&sources, &seat), 3);
        assert_int_equal(seat, 1);
    }
    list("bCd");
    settings.nodes[2].name[0] = 'x'; // renamed in place
    assert_seated("bCx");
    list("Bcd");
    assert_false(member_index_choose(&sources, &seating));
    // Without the file, only the same number of nodes gives the right quorum.
    sources.stored = (struct address_book){};
    list("bC");
    assert_false(member_index_choose(&sources, &seating));
    list("bCd");
    assert_seated("bCd");
}

static void a_member_has_the_seat_of_its_name(void **state)
{
    (void)state;
    list("aBz");
    make_directory("c-aB", 4);
    assert_seated("c-aB");
    assert_string_equal(seating.address_book.dialed[2], "tcp://stored:1");
    memcpy(settings.nodes[0].peer_advertise, "tcp://edited:1", sizeof "tcp://edited:1");
    assert_seated("c-aB");
    assert_string_equal(seating.address_book.dialed[2], "tcp://edited:1");
    assert_string_equal(seating.address_book.dialed[0], "tcp://stored:1");
    sources.stored = (struct address_book){};
    assert_seated("?-aB");
    list("Ab");
    assert_false(member_index_choose(&sources, &seating));
    sources.config.is_joining = 1; // a copy, which must not take the seat of another name
    list("abZ");
    assert_false(member_index_choose(&sources, &seating));
}

static void a_learner_moves_to_the_seat_that_it_is_told(void **state)
{
    (void)state;
    list("Abc");
    make_directory("c-b", 3);
    const struct paxos_config heard = sources.config;
    sources = (struct member_index_sources){.settings = &settings};
    assert_seated("Abc");
    member_index_move(&seating.address_book, &heard, 1, &sources.told);
    sources.has_new_index = true;
    assert_seated("cAb");
    assert_string_equal(seating.address_book.dialed[0], "tcp://h:99");
}

/* ---- --join=URL ---- */

static struct join_listing listing;
static struct error why;

static enum fetch_outcome hear(const char *status, const char *body)
{
    char response[2048];
    (void)snprintf(response, sizeof response, "HTTP/1.1 %s\r\nA: b\r\n\r\n%s", status,
                   body);
    const struct member_info own = member_index_own_info(&settings);
    struct fetch_response parsed = fetch_parse(view_of_text(response));
    enum fetch_outcome outcome = join_read_listing(&parsed, &listing, &why);
    json_decref(parsed.body);
    return outcome == FETCH_OK ? join_take_index(&own, &listing, &why) : outcome;
}

#define MEMBERS(list) "{\"level\":5,\"later\":[{}],\"members\":[" list "]}"
#define NAMED(name)   "{\"name\":\"" #name "\"}"

static void an_interrupted_join_never_forms_a_cluster(void **state)
{
    (void)state;
    list("D");
    memcpy(settings.join_url, "http://h:1", sizeof "http://h:1");
    assert_int_equal(
        hear("200",
             MEMBERS(NAMED(
                 a) ",{\"name\":\"b\",\"seat\":2,\"url\":null,\"peer\":\"tcp://h:2\"}")),
        FETCH_OK);
    sources = (struct member_index_sources){.settings = &settings,
                                            .told = listing.address_book};
    assert_seated("aDb");
    assert_string_equal(seating.address_book.dialed[2], "tcp://h:2");
    list("D");
    sources = (struct member_index_sources){.settings = &settings,
                                            .stored = seating.address_book};
    assert_seated("aDb");
    assert_true(seating.joins);
}

static void a_listing_may_refuse_the_join(void **state)
{
    (void)state;
    const struct {
        const char *status;
        const char *body;
        enum fetch_outcome outcome;
        const char *part;
    } cases[] = {
        {"200", MEMBERS(NAMED(d)), FETCH_REFUSED, "its only member is named d"},
        {"200",
         MEMBERS(NAMED(1) "," NAMED(2) "," NAMED(3) "," NAMED(4) "," NAMED(5) "," NAMED(
             6) "," NAMED(7)),
         FETCH_REFUSED, "the maximum"},
        {"200", MEMBERS("{\"name\":\"a\",\"peer\":\"tcp://0.0.0.0:1\"}"), FETCH_REFUSED,
         "peer-advertise"},
        {"200", MEMBERS("{\"name\":\"a\",\"peer\":\"tcp://h:100\"}"), FETCH_REFUSED,
         "consens member rm a"},
        {"200", MEMBERS("{\"name\":\"a\",\"seat\":7}"), FETCH_REFUSED,
         "like a consens node"},
        {"200", "<html>", FETCH_REFUSED, "like a consens node"},
        {"401", "{\"detail\":\"no\\u001btoken\"}", FETCH_REFUSED, "no token"},
        {"503", "{\"detail\":\"starting\"}", FETCH_DOWN, "starting"},
    };
    list("D");
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        assert_int_equal(hear(cases[i].status, cases[i].body), cases[i].outcome);
        assert_non_null(strstr(why.text, cases[i].part));
    }
    const struct fetch_response zeromq = fetch_parse(view_of_text("\xff"));
    assert_int_equal(join_read_listing(&zeromq, &listing, &why), FETCH_REFUSED);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(founders_stay_whatever_the_settings_list),
        cmocka_unit_test(a_member_has_the_seat_of_its_name),
        cmocka_unit_test(a_learner_moves_to_the_seat_that_it_is_told),
        cmocka_unit_test(an_interrupted_join_never_forms_a_cluster),
        cmocka_unit_test(a_listing_may_refuse_the_join),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
