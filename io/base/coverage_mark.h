/* io/base/coverage_mark.h -- named branches, with which a regression test proves that it has reached its case.
 *
 * COVERAGE_MARK(name) stands in the rare branch that a fix is about, and the fix's test calls assert_mark_reached(name)
 * (tests/support/marks.h). Lint checks that each mark has such a test.
 *
 * Only a test sets the observer, before it starts a thread. Otherwise a mark costs one comparison. */
#ifndef RINGMAIN_IO_BASE_COVERAGE_MARK_H
#define RINGMAIN_IO_BASE_COVERAGE_MARK_H

#include "io/base/check.h"

extern void (*coverage_mark_observer)(const char *name);

#define COVERAGE_MARK(name) (UNLIKELY(coverage_mark_observer != NULL) ? coverage_mark_observer(#name) : (void)0)

#endif
