/* net/tools/cli/top/slow.h -- `ringmain slow`, which lists the slowest requests of all brokers. */
#ifndef RINGMAIN_NET_TOOLS_CLI_TOP_SLOW_H
#define RINGMAIN_NET_TOOLS_CLI_TOP_SLOW_H

int slow_command(int argc, char **argv);

#endif
