/* net/tools/cli/apply/command.h -- `ringmain apply` and `ringmain export`. They follow cli.h. */
#ifndef RINGMAIN_NET_TOOLS_CLI_APPLY_COMMAND_H
#define RINGMAIN_NET_TOOLS_CLI_APPLY_COMMAND_H

int apply_command(int argc, char **argv);
int export_command(int argc, char **argv);

#endif
