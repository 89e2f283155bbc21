/* Goal: a file of offsets is read as Kafka's tool or a spreadsheet has meant it, or is refused with the line. */
#include "io/base/prng.h"
#include "net/tools/cli/group/offsets_csv.h"
#include "tests/support/test.h"

/* The rows as they are printed, or the error. The caller frees it. */
static char *read_back(const char *text)
{
    struct arena arena;
    struct offsets_csv csv;
    char why[WHY_SIZE], *printed = NULL;
    size_t length = 0;
    FILE *out = open_memstream(&printed, &length);
    arena_init(&arena, test_mem(), 1 << 20);
    bool ok = offsets_csv_parse(slice_from_string(text), &arena, &csv, why);
    for (int32_t i = 0; ok && i < csv.count; i++)
        offsets_csv_print(out, &csv.rows[i]);
    fputs(ok ? "" : why, out);
    fclose(out);
    arena_fini(&arena);
    return printed;
}

static void what_spreadsheets_save_is_read(void **state)
{
    static const char plain[] = "a,0,5\nb,1,1234\n";
    static const char *const cases[][2] = {
        {"b,1,1234\na,0,5\n\n", plain},
        {"a,0,5\r\nb,1,1234", plain},
        {"a;0;5;;\r\n;;;;\r\nb;1;1234;;\r\n", plain},
        {"\t\t\na\t0\t5\nb\t1\t1234\n", plain},
        {"\"a\",\"0\",\"5\",\"\"\r\n\"b\",\"1\",\"1234\"\r", plain},
        {"Topic, Partition, Offset\na, 0, 5\n b ,01,1234 \n", plain},
        {"offset;topic;partition\n5;a;0\n1234;b;1\n", plain},
        {"a,0,5\nb,1,1234\na,0,5\n", plain},
        {"topic,0,9223372036854775807\n", "topic,0,9223372036854775807\n"},
        {"GROUP,TOPIC,PARTITION,NEW-OFFSET\nh,a,0,1\ng,a,0,2\n", "g,a,0,2\nh,a,0,1\n"},
        {"w,x,y,z;a;0;1\n", "\"w,x,y,z\",a,0,1\n"},
        {"v;w;x;y;z,a,0,1\n", "\"v;w;x;y;z\",a,0,1\n"},
        {"=1+1,a,0,1\n\"say \"\"a,b\"\"\",a,0,2\n", "\"=1+1\",a,0,1\n\"say \"\"a,b\"\"\",a,0,2\n"},
    };
    for (size_t i = 0; i < COUNT_OF(cases); i++) {
        char *printed = read_back(cases[i][0]);
        assert_string_equal(printed, cases[i][1]);
        free(printed);
    }
}

static void what_is_unclear_is_refused_with_its_line(void **state)
{
    static const char *const cases[][2] = {
        {"", "line 1: The file ends"},
        {"topic,partition,offset\n", "line 2: The file ends"},
        {"a,0,5\r\n\r\na,1,1.23457E+11\r\n", "line 3: The offset '1.23457E+11'"},
        {"a,0,\"1,234\"\n", "line 1: The offset '1,234'"},
        {"a;0;1,234\n", "line 1: The offset '1,234'"},
        {"a;0;1.234\n", "line 1: The offset '1.234'"},
        {"a,0,1 234\n", "line 1: The offset '1 234'"},
        {"a,0,5\na,1,1,234\n", "line 2: The line has 4 columns"},
        {"a,0,5\na,1,\n", "line 2: The line has 2 columns"},
        {"a,0,5\na;1;5\n", "line 2: The line has 1 column,"},
        {"g,a,0,5,note\n", "line 1: The line has 5 columns"},
        {"Offsets\na,0,5\n", "line 1: The line has 1 column."},
        {"topic,partition,lag\na,0,5\n", "line 1: The partition 'partition'"},
        {"a,0,5\ntopic,partition,offset\n", "line 2: The partition 'partition'"},
        {"a,0,-1\n", "line 1: The offset '-1'"},
        {"a,0,9223372036854775808\n", "line 1: The offset"},
        {"a,4294967296,5\n", "line 1: The partition"},
        {"g,a,0,5\n,a,1,5\n", "line 2: The group is empty"},
        {",0,5\n", "line 1: The topic is empty"},
        {"caf\xe9,a,0,5\n", "line 1: The group is not UTF-8"},
        {"\"g\nh\",a,0,5\n\"g,a,0,5\n", "line 3: A field begins with a quote"},
        {"a,0,\"5\"6\n", "line 1: A field begins with a quote"},
        {"a,0,5\nb,0,5\na,0,6\n", "line 3: Partition 0 of topic a has the offset 6, but 5 in line 1."},
    };
    for (size_t i = 0; i < COUNT_OF(cases); i++) {
        char *printed = read_back(cases[i][0]);
        if (strstr(printed, cases[i][1]) != printed)
            fail_msg("%s: %s", cases[i][0], printed);
        free(printed);
    }
}

static void any_name_of_a_group_is_read_as_it_was_printed(void **state)
{
    static const char letters[] = "a1,;\t\"= \r\n#\\";
    struct prng prng;
    prng_seed(&prng, 1);
    for (int round = 0; round < 5000; round++) {
        char name[8], why[WHY_SIZE], *text = NULL;
        size_t name_length = 1 + prng_below(&prng, sizeof name), length = 0;
        for (size_t i = 0; i < name_length; i++)
            name[i] = letters[prng_below(&prng, sizeof letters - 1)];
        struct offsets_csv_row row = {slice_of(name, name_length), SLICE_LITERAL("t"), .offset = round};
        struct offsets_csv csv;
        struct arena arena;
        FILE *out = open_memstream(&text, &length);
        offsets_csv_print(out, &row);
        fclose(out);
        arena_init(&arena, test_mem(), 1 << 20);
        if (!offsets_csv_parse(slice_of(text, length), &arena, &csv, why) || csv.count != 1 ||
            !slice_equal(csv.rows[0].group, row.group) || csv.rows[0].offset != round)
            fail_msg("%s", text);
        arena_fini(&arena);
        free(text);
    }
}

static void names_that_a_spreadsheet_changes_are_recognized(void **state)
{
    static const char *const changed[][2] = {{"007", "7"}, {"1.10", "1.1"}, {"1e3", "1000"}, {"true", "TRUE"}};
    static const char *const kept[][2] = {{"7", "7"}, {"7", "007"}, {"8", "7"}, {"0x7", "7"}, {"TRUE", "true"}};
    for (size_t i = 0; i < COUNT_OF(changed); i++)
        assert_true(offsets_csv_may_become(slice_from_string(changed[i][0]), slice_from_string(changed[i][1])));
    for (size_t i = 0; i < COUNT_OF(kept); i++)
        assert_false(offsets_csv_may_become(slice_from_string(kept[i][0]), slice_from_string(kept[i][1])));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(what_spreadsheets_save_is_read),
        cmocka_unit_test(what_is_unclear_is_refused_with_its_line),
        cmocka_unit_test(any_name_of_a_group_is_read_as_it_was_printed),
        cmocka_unit_test(names_that_a_spreadsheet_changes_are_recognized),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
