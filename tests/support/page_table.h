/* tests/support/page_table.h -- keeps a table in a page of the manual equal to the one that a test prints. */
#ifndef RINGMAIN_TESTS_SUPPORT_PAGE_TABLE_H
#define RINGMAIN_TESTS_SUPPORT_PAGE_TABLE_H

#include "tests/support/test.h"

#include <stdio.h>
#include <stdlib.h>

/* The table begins with `heading` and ends at the next empty line. `make docs` writes it instead. */
static inline void assert_table_in_page(const char *path, const char *heading, void (*print)(FILE *out))
{
    static char page[1 << 16], expected[sizeof page];
    FILE *file = fopen(path, "r");
    assert_non_null(file);
    size_t length = fread(page, 1, sizeof(page) - 1, file);
    assert_true(length < sizeof(page) - 1);
    page[length] = 0;
    fclose(file);
    const char *table = strstr(page, heading);
    assert_non_null(table);
    FILE *out = fmemopen(expected, sizeof(expected), "w");
    fwrite(page, 1, (size_t)(table - page), out);
    print(out);
    fputs(strstr(table, "\n\n") + 1, out);
    fclose(out);
    if (getenv("RINGMAIN_WRITE_DOCS") == NULL) {
        assert_string_equal(page, expected); /* stale: make docs */
        return;
    }
    file = fopen(path, "w");
    assert_non_null(file);
    fputs(expected, file);
    fclose(file);
}

#endif
