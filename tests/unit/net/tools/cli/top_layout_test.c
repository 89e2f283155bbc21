/* How `ringmain top` fits its summary and its tables into a terminal. */
#include "net/tools/cli/top/top_layout.h"

#include "core/wire/text.h"
#include "tests/support/test.h"

#include <stdio.h>

enum { SHARD_COUNT = 64, TEXT_BYTES = 64 << 10 };

static const struct top_table shards = {.noun = "shard",
                                        .priority = 0,
                                        .headings = {"SHARD", "BUSY%", "SQE", "MEMORY"},
                                        .widths = {-5, 5, 7, 6},
                                        .ranks = {0, 1, 3, 2}};
static const struct top_table clients = {
    .noun = "client", .priority = 2, .headings = {"CLIENT", "IN"}, .widths = {-10, 4}, .ranks = {0, 1}};
static const struct top_table partitions = {
    .noun = "partition", .priority = 1, .headings = {"PARTITION", "IN"}, .widths = {-12, 4}, .ranks = {0, 1}};

static struct arena arena;
static struct top_layout layout;

#define ADD_ROW(weight, ...) top_layout_add_row(&layout, weight, (const char *[CLI_TABLE_COLUMNS_MAX]){__VA_ARGS__})

static int begin(void **state)
{
    arena_init(&arena, test_mem(), 1 << 20);
    layout = (struct top_layout){.arena = &arena, .hint = "q quits."};
    return 0;
}

static int end(void **state)
{
    arena_fini(&arena);
    return 0;
}

static void add_everything(void)
{
    top_layout_add_line(&layout, TOP_WARNING, "WARNING: There is no active controller, or this node cannot reach it.");
    top_layout_add_line(&layout, TOP_DETAIL, "ringmain 1.0  node 1  cluster 5Bz2IT6NQBisuIPCv-KRxg");
    top_layout_add_line(&layout, TOP_HEALTH, "partitions 24, offline 3  leaderless 2");
    top_layout_add_table(&layout, &shards);
    for (int i = 0; i < SHARD_COUNT; i++)
        ADD_ROW(i == 40 ? 99 : 1, CLI_INTEGER(i), i == 40 ? "99.0" : "1.0", "142 /s", "3.3 MB");
    top_layout_add_table(&layout, &clients);
    ADD_ROW(0, "注文を処理するとても長い名前のクライアント🚀e\xcc\x81", "159k");
    ADD_ROW(0, "a\033[2Jb\n\xff", "0");
    top_layout_add_table(&layout, &partitions);
    for (int i = 0; i < 3; i++)
        ADD_ROW(0, CLI_CELL("a-very-long-topic-name.with.many.parts-%d", i), "10k");
}

/* Without the codes for reverse video. */
static const char *draw(int columns, int rows)
{
    static char text[TEXT_BYTES];
    struct page page = {.text = text, .capacity = sizeof text};
    text[0] = '\0';
    top_layout_draw(&layout, columns, rows, &page);
    assert_true(page.length < page.capacity && !arena.failed);
    char *to = text;
    for (const char *at = text; *at != '\0';)
        if (strncmp(at, "\033[7m", 4) == 0 || strncmp(at, "\033[m", 3) == 0)
            at = strchr(at, 'm') + 1;
        else
            *to++ = *at++;
    *to = '\0';
    return text;
}

static void assert_fits(int columns, int rows)
{
    const char *text = draw(columns, rows);
    int count = 0;
    assert_true(text_is_utf8(slice_from_string(text)) && strchr(text, '\033') == NULL);
    for (const char *at = text; *at != '\0'; at = strchr(at, '\n') + 1, count++)
        if (text_width(slice_of(at, strcspn(at, "\n"))) > (size_t)columns)
            fail_msg("a line is wider than %d columns:\n%s", columns, text);
    assert_in_range(count, 1, rows);
    if (columns >= 40 && rows >= 3)
        assert_true(strstr(text, "WARNING") == text && strstr(text, "offline 3") != NULL);
}

static void nothing_wraps_or_scrolls_at_any_size(void **state)
{
    add_everything();
    top_layout_add_line(&layout, TOP_DETAIL, "空白のないとても長い言葉");
    for (int columns = 1; columns <= 90; columns += columns < 30 ? 1 : 10)
        for (int rows = 1; rows <= 90; rows += rows < 25 ? 1 : 13)
            assert_fits(columns, rows);
    assert_fits(200, 60);
}

static void tables_shrink_by_priority_and_keep_their_heaviest_rows(void **state)
{
    add_everything();
    assert_string_equal(draw(80, 9), "WARNING: There is no active controller, or this node cannot reach it.\n"
                                     "ringmain 1.0  node 1  cluster 5Bz2IT6NQBisuIPCv-KRxg\n"
                                     "partitions 24, offline 3  leaderless 2\n"
                                     "SHARD BUSY%     SQE MEMORY\n"
                                     "0       1.0  142 /s 3.3 MB\n"
                                     "40     99.0  142 /s 3.3 MB\n"
                                     "PARTITION                                  IN\n"
                                     "a-very-long-topic-name.with.many.parts-0  10k\n"
                                     "Hidden: 62 shards, 2 clients, 2 partitions.  q quits.\n");
}

static void a_large_terminal_hides_and_shortens_nothing(void **state)
{
    add_everything();
    const char *text = draw(200, 100);
    assert_null(strstr(text, "Hidden"));
    assert_null(strstr(text, ".."));
    assert_non_null(strstr(text, "\n63 "));
    assert_non_null(strstr(text, "\n\nCLIENT"));
    assert_non_null(strstr(text, "\na?[2Jb?? "));
}

static void a_narrow_terminal_shortens_names_and_leaves_out_whole_columns(void **state)
{
    add_everything();
    const char *text = draw(20, 200);
    assert_non_null(strstr(text, "\nSHARD BUSY% MEMORY\n0       1.0 3.3 MB\n"));
    assert_non_null(strstr(text, "\na-very..parts-2  10k\n"));
    assert_non_null(strstr(text, "\n注文を..ント🚀e\xcc\x81 159k\n"));
    assert_non_null(strstr(text, "\nHidden: columns.\n"));
}

static void the_details_of_the_summary_go_before_its_health_lines(void **state)
{
    add_everything();
    assert_string_equal(draw(100, 3), "WARNING: There is no active controller, or this node cannot reach it.\n"
                                      "partitions 24, offline 3  leaderless 2\n"
                                      "Hidden: part of the summary, 64 shards, 2 clients, 3 partitions.  q quits.\n");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(nothing_wraps_or_scrolls_at_any_size, begin, end),
        cmocka_unit_test_setup_teardown(tables_shrink_by_priority_and_keep_their_heaviest_rows, begin, end),
        cmocka_unit_test_setup_teardown(a_large_terminal_hides_and_shortens_nothing, begin, end),
        cmocka_unit_test_setup_teardown(a_narrow_terminal_shortens_names_and_leaves_out_whole_columns, begin, end),
        cmocka_unit_test_setup_teardown(the_details_of_the_summary_go_before_its_health_lines, begin, end),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
