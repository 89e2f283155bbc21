/* net/tools/cli/profile/command.h -- `ringmain profile`. It follows cli.h. */
#ifndef RINGMAIN_NET_TOOLS_CLI_PROFILE_COMMAND_H
#define RINGMAIN_NET_TOOLS_CLI_PROFILE_COMMAND_H

int profile_command(int argc, char **argv);

#endif
