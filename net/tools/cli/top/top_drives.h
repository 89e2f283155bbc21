/* net/tools/cli/top/top_drives.h -- the table of `ringmain top` with the drive of each log directory. */
#ifndef RINGMAIN_NET_TOOLS_CLI_TOP_TOP_DRIVES_H
#define RINGMAIN_NET_TOOLS_CLI_TOP_TOP_DRIVES_H

#include "net/tools/cli/top/top_layout.h"
#include "net/tools/cli/top/top_sample.h"

/* Prints nothing if the sample has no such metrics. */
void top_drives_print(const struct top_sample *sample);
void top_drives_lay_out(const struct top_sample *sample, struct top_layout *layout);

#endif
