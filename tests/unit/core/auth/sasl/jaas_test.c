#include "core/auth/sasl/jaas.h"
#include "tests/support/test.h"

static struct arena arena;
static struct jaas_error error;
static const struct jaas_module *module;

static const char file[] = "// a comment\n"
                           "KafkaServer {\n"
                           "  a.Plain required /* two\n lines */ user_a=\"x\";\n"
                           "  a.Scram optional;\n"
                           "};\n"
                           "\"client.KafkaServer\" { a.Plain REQUIRED user_b=y; };\n"
                           "Empty { };";

static int open_arena(void **state)
{
    arena_init(&arena, test_mem(), 16 << 20);
    return 0;
}

static int close_arena(void **state)
{
    arena_fini(&arena);
    return 0;
}

static void a_value_has_javas_quotes_escapes_and_comments(void **state)
{
    static const char text[] = " a.b.Module Sufficient a=\"x;y // z\" b='say \"hi\"' c=word-1_$ /* d=\"no\" */ "
                               "\"user_j@x\" = \"\\\\\\\"\\n\\101\\344\\q\" e=\"\" a2=\"j\303\266rg\" c=last; // end";
    assert_int_equal(jaas_parse_value(slice_from_string(text), &arena, &module, &error), ERR_OK);
    assert_string_equal(module->name, "a.b.Module");
    assert_string_equal(jaas_option(module, "a"), "x;y // z");
    assert_string_equal(jaas_option(module, "b"), "say \"hi\"");
    assert_string_equal(jaas_option(module, "c"), "last");
    assert_null(jaas_option(module, "d"));
    assert_string_equal(jaas_option(module, "user_j@x"), "\\\"\nA\303\244q");
    assert_string_equal(jaas_option(module, "e"), "");
    assert_string_equal(jaas_option(module, "a2"), "j\303\266rg");
}

static void a_damaged_value_is_refused_with_its_cause(void **state)
{
    static const char *const cases[][2] = {
        {"", "class name"},
        {"M a=\"b\";", "required, requisite"},
        {"M required a=\"b\"", "semicolon"},
        {"M required a=\"b;", "not closed"},
        {"M required a=\"b\\", "not closed"},
        {"M required a=\"b\nc\";", "not closed"},
        {"M required a;", "no value"},
        {"M required a=/path;", "quotation marks"},
        {"M required a=\"b\"c\";", "no value"},
        {"M required a=\"b\\0c\";", "NUL"},
        {"M required; N required;", "exactly one"},
        {"M required /* ;", "comment"},
    };
    for (size_t i = 0; i < COUNT_OF(cases); i++) {
        assert_int_equal(jaas_parse_value(slice_from_string(cases[i][0]), &arena, &module, &error), ERR_INVALID);
        assert_non_null(strstr(error.text, cases[i][1]));
    }
}

static void a_file_has_sections_of_several_modules(void **state)
{
    assert_int_equal(jaas_parse_file(slice_from_string(file), &arena, &module, &error), ERR_OK);
    assert_string_equal(module->section, "KafkaServer");
    assert_string_equal(jaas_option(module, "user_a"), "x");
    assert_string_equal(module->next->name, "a.Scram");
    assert_string_equal(module->next->next->section, "client.KafkaServer");
    assert_null(module->next->next->next);
}

static void a_file_that_is_cut_inside_a_section_is_refused_with_the_line(void **state)
{
    size_t begin = (size_t)(strchr(file, 'K') - file) + 1, end = (size_t)(strstr(file, "};") - file) + 1;
    for (size_t length = begin; length <= end; length++)
        assert_int_equal(jaas_parse_file(slice_of(file, length), &arena, &module, &error), ERR_INVALID);
    assert_int_equal(error.line, 6);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_value_has_javas_quotes_escapes_and_comments),
        cmocka_unit_test(a_damaged_value_is_refused_with_its_cause),
        cmocka_unit_test(a_file_has_sections_of_several_modules),
        cmocka_unit_test(a_file_that_is_cut_inside_a_section_is_refused_with_the_line),
    };
    return cmocka_run_group_tests(tests, open_arena, close_arena);
}
