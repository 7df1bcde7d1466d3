/* Frames pass between nodes unless both have a realm and the realms differ (G8). */
#include "node/run/realm.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

enum { LEVEL = 7, NOW_MS = 1000 };

static const char FRAME[] = "a frame of more than sixteen bytes";

/* True if the receiver gets the frame as it was sent, false if it drops the frame and warns. */
static bool passes(const char *from, const char *to, uint32_t level)
{
    struct realm sender;
    struct realm receiver;
    struct error warning = {};
    realm_init(&sender, from);
    realm_init(&receiver, to);
    struct cs_view frame = realm_label_copy(&sender, level, view_of_text(FRAME));
    bool is_admitted = realm_admit(&receiver, &frame, NOW_MS);
    assert_int_equal(view_compare(frame, view_of_text(FRAME)), 0);
    realm_explain(&receiver, NOW_MS + REALM_WARNING_MS, &warning);
    assert_string_equal(warning.text, "");
    realm_explain(&receiver, NOW_MS, &warning);
    assert_int_equal(warning.text[0] == '\0', is_admitted);
    realm_fini(&sender);
    realm_fini(&receiver);
    return is_admitted;
}

static void only_different_realms_are_kept_apart(void **state)
{
    (void)state;
    assert_true(passes("production", "production", LEVEL));
    assert_true(passes("production", "", LEVEL));
    assert_true(passes("", "production", LEVEL));
    assert_false(passes("staging", "production", LEVEL));
}

static void a_founder_sends_no_label(void **state)
{
    (void)state;
    struct realm realm;
    realm_init(&realm, "production");
    struct cs_view frame = view_of_text(FRAME);
    assert_int_equal(realm_label_copy(&realm, LEVEL - 1, frame).bytes, frame.bytes);
    assert_int_equal(realm_label_copy(&realm, LEVEL, frame).bytes,
                     frame.bytes + REALM_LABEL_BYTES);
    realm_fini(&realm);
}

static void short_frame_has_no_label(void **state)
{
    (void)state;
    struct realm realm;
    realm_init(&realm, "production");
    struct cs_view frame = view_of_text("c-realm!");
    assert_true(realm_admit(&realm, &frame, NOW_MS));
    assert_int_equal(frame.bytes, 8);
    realm_fini(&realm);
}

static void founders_with_different_tokens_ignore_each_other(void **state)
{
    (void)state;
    static const struct {
        const char *token;
        bool is_admitted;
    } RECEIVERS[] = {{"etcd-cluster", true}, {"other", false}, {nullptr, true}};
    struct realm sender;
    struct realm receiver;
    realm_init(&sender, "");
    realm_init(&receiver, "");
    realm_set_token(&sender, "");
    for (size_t i = 0; i < sizeof RECEIVERS / sizeof *RECEIVERS; i++) {
        struct cs_view frame = realm_label_copy(&sender, 0, view_of_text("hello"));
        realm_set_token(&receiver, RECEIVERS[i].token);
        assert_int_equal(realm_admit_token(&receiver, &frame, 1),
                         RECEIVERS[i].is_admitted);
        assert_true(view_is_text(frame, "hello"));
    }
    realm_fini(&sender);
    realm_fini(&receiver);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(founders_with_different_tokens_ignore_each_other),
        cmocka_unit_test(only_different_realms_are_kept_apart),
        cmocka_unit_test(a_founder_sends_no_label),
        cmocka_unit_test(short_frame_has_no_label),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
