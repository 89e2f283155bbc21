#include "io/base/coverage_mark.h"

void (*coverage_mark_observer)(const char *name);
