/* Goal: the small functions that all modules share are right at their limits. */
#include "io/base/backoff.h"
#include "io/base/duration.h"
#include "io/base/hex.h"
#include "io/base/prefix.h"
#include "io/base/topic_partition.h"
#include "io/base/utf8.h"
#include "tests/support/test.h"

#include <ctype.h>
#include <stdlib.h>

static void a_backoff_doubles_up_to_its_maximum(void **state)
{
    static const int64_t delays[] = {0, 100, 200, 400, 800, 801, 801};
    for (size_t i = 1; i < COUNT_OF(delays); i++) {
        assert_int_equal(backoff_next(delays[i - 1], 100, 801), delays[i]);
        assert_int_equal(backoff_after((int64_t)i - 1, 100, 801), delays[i]);
    }
    assert_int_equal(backoff_next(0, 100, 50), 50);
    assert_int_equal(backoff_after(0, 100, 50), 50);
}

static void long_delays_do_not_overflow(void **state)
{
    assert_int_equal(backoff_next(INT64_MAX - 1, 1, INT64_MAX), INT64_MAX);
    assert_int_equal(backoff_after(1000, 1, INT64_MAX), INT64_MAX);
    assert_int_equal(INT32_MAX * NS_PER_MS, 2147483647000000);
}

static void hex_digits_are_those_of_libc(void **state)
{
    for (int c = 0; c <= UINT8_MAX; c++)
        assert_int_equal(hex_digit_value((uint8_t)c), isxdigit(c) ? strtol((char[]){(char)c, 0}, NULL, 16) : -1);
}

static void a_prefix_or_suffix_may_be_empty_or_the_whole_text(void **state)
{
    static const struct {
        const char *part;
        bool is_prefix, is_suffix;
    } cases[] = {{"", true, true}, {"ab", true, true}, {"a", true, false}, {"b", false, true}, {"abab", false, false}};
    for (size_t i = 0; i < COUNT_OF(cases); i++) {
        assert_int_equal(string_starts_with("ab", cases[i].part), cases[i].is_prefix);
        assert_int_equal(slice_starts_with(slice_of("abab", 2), slice_from_string(cases[i].part)), cases[i].is_prefix);
        assert_int_equal(string_ends_with("ab", cases[i].part), cases[i].is_suffix);
    }
}

static void partition_keys_differ_by_topic_and_by_index(void **state)
{
    const struct topic_partition keys[] = {{{{1}}, 0}, {{{1}}, 1}, {{{2}}, 0}};
    for (size_t i = 0; i < COUNT_OF(keys); i++) {
        assert_int_equal(topic_partition_equal(keys[0], keys[i]), i == 0);
        assert_int_equal(topic_partition_hash(keys[0], 7) == topic_partition_hash(keys[i], 7), i == 0);
    }
}

static void every_code_point_but_a_surrogate_survives_utf8(void **state)
{
    for (uint32_t code = 0; code <= 0x10ffff; code++) {
        uint8_t bytes[UTF8_CHARACTER_MAX_BYTES];
        uint32_t decoded;
        size_t length = utf8_encode(code, bytes);
        assert_int_equal(utf8_decode(bytes, bytes + length, &decoded), code >= 0xd800 && code <= 0xdfff ? 0 : length);
        assert_int_equal(decoded, code);
        if (length > 1)
            assert_int_equal(utf8_invalid_length(bytes, bytes + length - 1), length - 1);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_backoff_doubles_up_to_its_maximum),
        cmocka_unit_test(long_delays_do_not_overflow),
        cmocka_unit_test(hex_digits_are_those_of_libc),
        cmocka_unit_test(a_prefix_or_suffix_may_be_empty_or_the_whole_text),
        cmocka_unit_test(partition_keys_differ_by_topic_and_by_index),
        cmocka_unit_test(every_code_point_but_a_surrogate_survives_utf8),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
