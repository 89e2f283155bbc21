/* tests/support/marks.h -- counts the coverage marks (io/base/coverage_mark.h) that a test reaches, on one thread.
 *
 *     marks_reset();
 *     ... the step that must take the branch ...
 *     assert_mark_reached(name);
 *
 * A test also asserts the behavior itself, because a mark only shows that the case has occurred. */
#ifndef RINGMAIN_TESTS_SUPPORT_MARKS_H
#define RINGMAIN_TESTS_SUPPORT_MARKS_H

#include <stdint.h>

/* Starts to count, from zero. */
void marks_reset(void);
uint64_t marks_count(const char *name);
/* Fails the unit test. In a program without cmocka's runner, it ends the process with an error. */
void marks_assert_reached(const char *name, const char *file, int line);

#define assert_mark_reached(name) marks_assert_reached(#name, __FILE__, __LINE__)

#endif
