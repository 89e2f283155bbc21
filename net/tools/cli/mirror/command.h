/* net/tools/cli/mirror/command.h -- `ringmain mirror`; see docs/mirroring.md. */
#ifndef RINGMAIN_NET_TOOLS_CLI_MIRROR_COMMAND_H
#define RINGMAIN_NET_TOOLS_CLI_MIRROR_COMMAND_H

int mirror_command(int argc, char **argv);

#endif
