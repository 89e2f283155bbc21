/* Subscription patterns behave as in RE2/J. tests/cluster/groups/consumer_protocol.py compares random ones
 * with Kafka. */
#include "core/group/consumer/topic_regex.h"

#include "tests/support/test.h"

static bool regex_test_matches(const char *text, const char *name, int64_t *step_count)
{
    struct arena arena;
    arena_init(&arena, test_mem(), 1 << 26);
    struct topic_regex *regex = topic_regex_compile(slice_from_string(text), &arena);
    assert_non_null(regex);
    bool matches = topic_regex_matches(regex, slice_from_string(name), step_count);
    arena_fini(&arena);
    return matches;
}

static void an_expression_must_match_the_whole_name(void **state)
{
    static const char *const cases[][3] = {
        /* an expression, a name that it matches, and one that it does not */
        {"topic.*", "topic-1", "a-topic"},     {"^topic", "topic", "topic-1"},
        {"topic*", "topiccc", "topic-1"},      {"(^a.*)|(^b$)|c", "b", "bb"},
        {"a{2,3}b{2}", "aaabb", "aaaabb"},     {"(ab){0,2}c{2,}", "ababccc", "abc"},
        {"(?i)or[d-e]+RS", "ORders", "or"},    {"(?i:a)b", "Ab", "AB"},
        {"[^\\d_]\\w\\.\\pL", "a_.Z", "1_.Z"}, {"\\Qa.b\\E+", "a.bb", "axb"},
        {"a\\b.\\x41\\101", "a-AA", "abAA"},   {"[[:upper:]-]+?", "A-B", "a"},
        {"(?P<env>a|)(b*)*c", "bbc", "aac"},   {"ab{0}c|d{,1}", "ac", "d"},
    };
    int64_t step_count = 0;
    for (size_t i = 0; i < COUNT_OF(cases); i++)
        if (!regex_test_matches(cases[i][0], cases[i][1], &step_count) ||
            regex_test_matches(cases[i][0], cases[i][2], &step_count))
            fail_msg("%s", cases[i][0]);
}

static void what_re2_refuses_is_refused(void **state)
{
    static const char *const cases[] = {
        "(",     ")",   "[a",   "*a",      "a**", "a++",    "(a)\\1", "(?=a)",   "(?<!a)",           "a{1001}",
        "[b-a]", "a\\", "\\pX", "(?P<>a)", "\\Z", "a{2,1}", "(?-)",   "[[:x:]]", "((a{99}){99}){99}"};
    for (size_t i = 0; i < COUNT_OF(cases); i++)
        if (topic_regex_check(slice_from_string(cases[i])) == NULL)
            fail_msg("%s", cases[i]);
}

static void nested_repetitions_take_linear_time(void **state)
{
    char name[250] = {0};
    int64_t step_count = 0;
    memset(name, 'a', sizeof name - 1);
    assert_false(regex_test_matches("((a+)+)+b", name, &step_count));
    assert_true(step_count < 10 * (int64_t)sizeof name);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_expression_must_match_the_whole_name),
        cmocka_unit_test(what_re2_refuses_is_refused),
        cmocka_unit_test(nested_repetitions_take_linear_time),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
