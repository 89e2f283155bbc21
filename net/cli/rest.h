/* net/cli/rest.h -- `ringmain rest`, which runs the gateway of net/rest. */
#ifndef RINGMAIN_NET_CLI_REST_H
#define RINGMAIN_NET_CLI_REST_H

int rest_command(int argc, char **argv);

#endif
