/* net/tools/cli/profile/show.h -- `ringmain profile list` and `print`. It follows cli.h and keys.h. */
#ifndef RINGMAIN_NET_TOOLS_CLI_PROFILE_SHOW_H
#define RINGMAIN_NET_TOOLS_CLI_PROFILE_SHOW_H

#include "net/tools/cli/profile/store.h"

bool profile_show_list(struct cli *cli);
bool profile_show_one(struct cli *cli, const char *name);

#endif
