#include "tests/support/marks.h"

#include "io/base/coverage_mark.h"
#include "tests/support/test.h"

#include <stdio.h>

enum { MARKS_MAX = 256 };

static struct mark {
    const char *name;
    uint64_t count;
} marks[MARKS_MAX];

/* The entry of that name, or the first unused one. */
static struct mark *marks_find(const char *name)
{
    struct mark *mark = marks;
    while (mark->name != NULL && strcmp(mark->name, name) != 0) {
        mark++;
        ASSERT(mark < marks + MARKS_MAX);
    }
    return mark;
}

static void marks_observe(const char *name)
{
    struct mark *mark = marks_find(name);
    mark->name = name;
    mark->count++;
}

void marks_reset(void)
{
    memset(marks, 0, sizeof marks);
    coverage_mark_observer = marks_observe;
}

uint64_t marks_count(const char *name)
{
    ASSERT(coverage_mark_observer == marks_observe);
    return marks_find(name)->count;
}

void marks_assert_reached(const char *name, const char *file, int line)
{
    if (marks_count(name) > 0)
        return;
    (void)fprintf(stderr, "%s:%d: the test has not reached the coverage mark %s\n", file, line, name);
    fail();
}
