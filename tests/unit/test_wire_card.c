/* Cards and the address book come back as they were packed, and damage is always noticed. */
#include "protocol/wire/member_info.h"
#include "protocol/wire/reader.h"
#include "support/address_book.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static struct address_book book; // large
static struct address_book again;

static void book_comes_back_unless_it_is_damaged(void **state)
{
    (void)state;
    book.own_index = 6;
    address_book_list(&book, 0, "n1", "tcp://relay:1");
    book.infos[6] = (struct member_info){.name = "n7",
                                         .peer = "tcp://[::1]:1",
                                         .http = "https://n7:2",
                                         .client = "tcp://n7:3",
                                         .secure = "tcp://n7:4",
                                         .incarnation = {UINT64_MAX, 5},
                                         .boot = 1ULL << 40,
                                         .has_joined = true};
    memset(book.dialed[3], 'x', MEMBER_ADDRESS_BYTES - 1);
    struct cs_buffer bytes = {};
    address_book_pack(&bytes, &book);
    size_t packed_bytes = bytes.bytes;
    memset(buffer_extend(&bytes, 3), 0, 3);
    assert_true(address_book_unpack(view_of_buffer(&bytes), &again));
    assert_int_equal(again.own_index, 6);
    assert_memory_equal(again.dialed, book.dialed, sizeof book.dialed);
    assert_memory_equal(again.listed, book.listed, sizeof book.listed);
    for (uint32_t seat = 0; seat < PAXOS_MEMBERS_MAX; seat++) {
        assert_memory_equal(&again.infos[seat], &book.infos[seat],
                            offsetof(struct member_info, has_joined) + 1);
    }
    for (size_t i = 0; i < bytes.bytes * 8; i++) {
        bytes.data[i / 8] ^= (uint8_t)(1U << (i % 8));
        assert_false(address_book_unpack(view_of_buffer(&bytes), &again));
        bytes.data[i / 8] ^= (uint8_t)(1U << (i % 8));
    }
    for (size_t i = 0; i < packed_bytes; i++) {
        assert_false(address_book_unpack(view_of(bytes.data, i), &again));
    }
    buffer_fini(&bytes);
}

static bool takes(const struct cs_buffer *bytes, struct member_info *out_card)
{
    struct reader reader = reader_over(view_of_buffer(bytes), true);
    member_info_take(&reader, out_card);
    return reader_end(&reader);
}

static void text_that_could_break_a_log_line_or_json_never_passes(void **state)
{
    (void)state;
    enum { NAME_AT = 3 }; // after the heads of the array and of the bin
    static const uint8_t BAD[] = {'\0', '\n', ' ', '"', '\\', 0x7f, 0xc3};
    struct member_info card;
    struct cs_buffer bytes = {};
    member_info_pack(&bytes, &(struct member_info){.name = "n1", .http = "http://a b"});
    assert_true(takes(&bytes, &card));
    assert_string_equal(card.name, "n1");
    assert_string_equal(card.http, "");
    for (size_t i = 0; i < sizeof BAD; i++) {
        bytes.data[NAME_AT] = BAD[i];
        assert_false(takes(&bytes, &card));
    }
    buffer_fini(&bytes);
}

/* Directories store these digests. */
static void digest_of_a_name_never_changes(void **state)
{
    (void)state;
    assert_true(member_name_digest("") == 0x2d06800538d394c2);
    assert_true(member_name_digest("abc") == 0x78af5f94892f3950);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(book_comes_back_unless_it_is_damaged),
        cmocka_unit_test(text_that_could_break_a_log_line_or_json_never_passes),
        cmocka_unit_test(digest_of_a_name_never_changes),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
