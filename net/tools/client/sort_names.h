/* net/tools/client/sort_names.h -- sorts arrays of names, such as topics or groups, by their bytes. Pure. */
#ifndef RINGMAIN_NET_TOOLS_CLIENT_SORT_NAMES_H
#define RINGMAIN_NET_TOOLS_CLIENT_SORT_NAMES_H

#include "io/base/bytes.h"

void sort_names(struct slice *names, size_t count);
/* Also removes the repeated names. Returns how many are left. */
size_t sort_names_distinct(struct slice *names, size_t count);

#endif
