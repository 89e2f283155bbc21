/* net/start/exit_code.h -- which failures of a start may pass by themselves.
 *
 * systemd restarts the service after every exit code but 2, so that code is only for a configuration that somebody has
 * to edit. A file that is not there yet, a name that does not resolve yet or a peer that is down end with code 1.
 */
#ifndef RINGMAIN_NET_START_EXIT_CODE_H
#define RINGMAIN_NET_START_EXIT_CODE_H

#include <stdbool.h>

/* `message` is an error about the configuration or a file that it names. */
bool exit_code_may_pass(const char *message);

#endif
