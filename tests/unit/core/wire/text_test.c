/* Strings of clients as text for people. */
#include "core/wire/text.h"
#include "tests/support/test.h"

static void what_is_quoted_cannot_end_its_quotes_or_its_line(void **state)
{
    char out[32];
    assert_string_equal(text_quotable(SLICE_LITERAL("a\"b\nc\x7f"), out, sizeof out), "a'b?c?");
    assert_string_equal(text_quotable(slice_of("a\0b", 3), out, sizeof out), "a?b");
    assert_string_equal(text_quotable(SLICE_NULL, out, sizeof out), "");
}

static void characters_stay_whole_and_broken_ones_are_marked(void **state)
{
    char out[5];
    assert_string_equal(text_quotable(SLICE_LITERAL("\xc3\xa9\xc3\xa9\xc3\xa9"), out, sizeof out), "\xc3\xa9\xc3\xa9");
    assert_string_equal(text_quotable(SLICE_LITERAL("abc\xc3\xa9"), out, sizeof out), "abc");
    assert_string_equal(text_quotable(SLICE_LITERAL("a\xff\xc3"), out, sizeof out), "a??");
}

static void c1_controls_are_replaced_and_their_neighbors_are_kept(void **state)
{
    char out[32];
    struct slice text = SLICE_LITERAL("\"\xc2\x80\xc2\x9f\xc2\xa0\xc3\x9b\"");
    assert_string_equal(text_printable(text, out, sizeof out), "\"??\xc2\xa0\xc3\x9b\"");
    assert_string_equal(text_quotable(text, out, sizeof out), "'??\xc2\xa0\xc3\x9b'");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(what_is_quoted_cannot_end_its_quotes_or_its_line),
        cmocka_unit_test(characters_stay_whole_and_broken_ones_are_marked),
        cmocka_unit_test(c1_controls_are_replaced_and_their_neighbors_are_kept),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
