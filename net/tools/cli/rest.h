/* net/tools/cli/rest.h -- `ringmain rest`, which runs the gateway of net/tools/rest. */
#ifndef RINGMAIN_NET_TOOLS_CLI_REST_H
#define RINGMAIN_NET_TOOLS_CLI_REST_H

int rest_command(int argc, char **argv);

#endif
