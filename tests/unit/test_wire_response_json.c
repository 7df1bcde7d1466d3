#include "protocol/wire/response_json.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#define ITEM_FIELDS                                                                      \
    "\"key\":\"a\",\"value\":\"1\",\"revision\":7,\"created\":5,\"version\":2"
#define ITEM_JSON "{" ITEM_FIELDS "}"

static struct response_item make_item(void)
{
    return (struct response_item){.key = view_of_text("a"),
                                  .has_value = true,
                                  .value = view_of_text("1"),
                                  .modified_revision = 7,
                                  .created_revision = 5,
                                  .version = 2};
}

static void pack_item(struct cs_buffer *out)
{
    const struct response_item item = make_item();
    response_item_pack(out, &item);
}

/* Empties the buffer. */
static void check_text(struct cs_buffer *text, const char *expected)
{
    buffer_append(text, "", 1);
    assert_string_equal((const char *)text->data, expected);
    buffer_fini(text);
    *text = (struct cs_buffer){};
}

static void check_details(const struct key_result *result, const char *expected)
{
    struct cs_buffer text = {};
    struct json json = json_over(&text);
    json_open_object(&json, nullptr);
    response_json_put_details(&json, result);
    json_close_object(&json);
    check_text(&text, expected);
}

static void a_result_shows_only_the_details_that_it_has(void **state)
{
    (void)state;
    struct cs_buffer items = {};
    pack_item(&items);
    check_details(&(struct key_result){}, "{}");
    check_details(
        &(struct key_result){.ttl_ms = 9, .ttl_left_ms = 4, .owner = view_of_text("o")},
        "{\"ttl_ms\":9,\"ttl_left_ms\":4,\"owner\":\"o\"}");
    check_details(&(struct key_result){.has_count = true}, "{\"count\":0}");
    check_details(&(struct key_result){.items = view_of(items.data, items.bytes),
                                       .item_count = 1,
                                       .has_more_items = true},
                  "{\"items\":[" ITEM_JSON "],\"more\":true}");
    check_details(&(struct key_result){.has_more_items = true}, "{\"dropped\":true}");
    buffer_fini(&items);
}

static void each_item_is_a_line_unless_they_were_dropped(void **state)
{
    (void)state;
    struct cs_buffer items = {};
    struct cs_buffer text = {};
    pack_item(&items);
    pack_item(&items);
    response_json_put_lines(
        &text, &(struct key_result){.items = view_of(items.data, items.bytes),
                                    .item_count = 2,
                                    .has_more_items = true});
    check_text(&text, ITEM_JSON "\n" ITEM_JSON "\n");
    response_json_put_lines(&text, &(struct key_result){.has_more_items = true});
    check_text(&text, "{\"dropped\":true}\n");
    buffer_fini(&items);
}

static void a_change_shows_the_previous_item(void **state)
{
    (void)state;
    struct cs_buffer previous = {};
    struct cs_buffer text = {};
    pack_item(&previous);
    const struct response_item change = {.key = view_of_text("a"),
                                         .reason = REASON_EXPIRED,
                                         .previous =
                                             view_of(previous.data, previous.bytes)};
    response_json_put_item(&text, &change);
    check_text(&text,
               "{\"key\":\"a\",\"reason\":\"expired\",\"previous\":" ITEM_JSON "}");
    buffer_fini(&previous);
}

static void an_export_repeats_a_signed_lease_as_a_string(void **state)
{
    (void)state;
    struct cs_buffer text = {};
    struct response_item item = make_item();
    response_json_put_exported(&text, &item);
    check_text(&text, ITEM_JSON);
    item.lease = (uint64_t)INT64_MIN;
    response_json_put_exported(&text, &item);
    check_text(&text, "{" ITEM_FIELDS ",\"lease\":-9223372036854775808,"
                      "\"lease_id\":\"-9223372036854775808\"}");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_result_shows_only_the_details_that_it_has),
        cmocka_unit_test(each_item_is_a_line_unless_they_were_dropped),
        cmocka_unit_test(a_change_shows_the_previous_item),
        cmocka_unit_test(an_export_repeats_a_signed_lease_as_a_string),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
