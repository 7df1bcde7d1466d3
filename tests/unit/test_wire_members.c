/* Entries of the member table, their lists of URLs, and the edit of the member list. */
#include "protocol/wire/member_entry.h"
#include "protocol/wire/member_list.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

static struct member_entry started_entry(void)
{
    return (struct member_entry){.id = 7,
                                 .stage = ENTRY_STARTED,
                                 .name = view_of_text("a"),
                                 .peer_urls = view_of_text("http://a:2380"),
                                 .client_urls = view_of_text("http://a:2379")};
}

static bool is_unpacked(struct member_entry entry)
{
    struct cs_buffer bytes = {};
    struct member_entry taken;
    member_entry_pack(&bytes, &entry);
    bool is_valid = member_entry_unpack(view_of_buffer(&bytes), &taken);
    assert_true(is_valid == member_entry_is_valid(&entry));
    buffer_fini(&bytes);
    return is_valid;
}

static void an_entry_has_an_id_and_a_name_unless_it_is_reserved(void **state)
{
    (void)state;
    static const struct {
        uint64_t id;
        const char *name;
        uint32_t stage;
        bool is_valid;
    } rows[] = {
        {7, "a", ENTRY_STARTED, true},   {7, "", ENTRY_RESERVED, true},
        {0, "a", ENTRY_STARTED, false},  {7, "a", ENTRY_STARTED + 1, false},
        {7, "a", ENTRY_RESERVED, false}, {7, "", ENTRY_CLAIMED, false},
    };
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        struct member_entry entry = started_entry();
        entry.id = rows[i].id;
        entry.stage = rows[i].stage;
        entry.name = view_of_text(rows[i].name);
        assert_true(is_unpacked(entry) == rows[i].is_valid);
    }
}

static void the_texts_of_an_entry_are_printable_and_limited(void **state)
{
    (void)state;
    static char letters[ENTRY_URLS_BYTES_MAX + 1];
    memset(letters, 'x', sizeof letters);
    for (size_t i = 0; i < 3; i++) {
        struct member_entry entry = started_entry();
        struct cs_view *texts[] = {&entry.name, &entry.peer_urls, &entry.client_urls};
        size_t bytes_max = i == 0 ? ENTRY_NAME_BYTES_MAX : ENTRY_URLS_BYTES_MAX;
        *texts[i] = view_of(letters, bytes_max);
        assert_true(is_unpacked(entry));
        *texts[i] = view_of(letters, bytes_max + 1);
        assert_false(is_unpacked(entry));
        *texts[i] = view_of_text("!~");
        assert_true(is_unpacked(entry));
        *texts[i] = view_of_text("a b");
        assert_false(is_unpacked(entry));
        *texts[i] = view_of_text("a\x7f");
        assert_false(is_unpacked(entry));
    }
}

static void urls_overlap_by_host_and_port(void **state)
{
    (void)state;
    static const struct {
        const char *left;
        const char *right;
        bool overlap;
    } rows[] = {
        {"http://a:1,http://b:1", "http://c:1,https://B:1", true},
        {"http://localhost:1", "127.0.0.1:1", true},
        {"http://localhost:1", "http://127.0.0.1:2", false},
        {"http://a:1", "http://a:10", false},
        {"x/a:1", "a:1", false},
        {"http://", "https://", false},
        {"", "", false},
    };
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        assert_true(entry_urls_overlap(view_of_text(rows[i].left),
                                       view_of_text(rows[i].right)) == rows[i].overlap);
    }
}

/* Replaces the text `context` by the name of its field and the number of members. */
static bool replace(const void *context,
                    const char *field,
                    size_t member_count,
                    char text[MEMBER_ADDRESS_BYTES])
{
    assert_string_not_equal(text, "");
    if (strcmp(text, context) != 0) {
        return false;
    }
    (void)snprintf(text, MEMBER_ADDRESS_BYTES, "%s of %zu", field, member_count);
    return true;
}

static void only_the_addresses_of_a_member_list_are_edited(void **state)
{
    (void)state;
    const struct cs_view list =
        view_of_text("{\"members\":[{\"name\":\"x\",\"url\":\"x\",\"client\":\"y\"},"
                     "{\"url\":null,\"client\":\"\",\"client_secure\":\"x\","
                     "\"id\":7}],\"url\":\"x\"}");
    struct cs_buffer out = {};
    assert_false(member_list_edit(list, replace, "z", &out));
    assert_false(member_list_edit(view_of_text("{\"members\":"), replace, "x", &out));
    assert_int_equal(out.bytes, 0);
    assert_true(member_list_edit(list, replace, "x", &out));
    buffer_append(&out, "", 1);
    assert_string_equal(
        (const char *)out.data,
        "{\"members\":[{\"name\":\"x\",\"url\":\"url of 2\",\"client\":\"y\"},"
        "{\"url\":null,\"client\":\"\",\"client_secure\":\"client_secure of 2\","
        "\"id\":7}],\"url\":\"x\"}\n");
    buffer_fini(&out);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_entry_has_an_id_and_a_name_unless_it_is_reserved),
        cmocka_unit_test(the_texts_of_an_entry_are_printable_and_limited),
        cmocka_unit_test(urls_overlap_by_host_and_port),
        cmocka_unit_test(only_the_addresses_of_a_member_list_are_edited),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
