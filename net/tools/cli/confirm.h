/* net/tools/cli/confirm.h -- the question that a command asks on a terminal before it deletes something.
 *
 * Scripts are never asked. A command that asks has the option --yes, which skips the question.
 *
 * Core: the command line's one thread. Memory: none.
 */
#ifndef RINGMAIN_NET_TOOLS_CLI_CONFIRM_H
#define RINGMAIN_NET_TOOLS_CLI_CONFIRM_H

#include "net/tools/cli/cli.h"

#define CONFIRM_OPTION(is_confirmed)                                                                                   \
    {                                                                                                                  \
        "--yes", NULL, "Do not ask for confirmation.", .flag = (is_confirmed)                                          \
    }

/* Asks if standard input and standard error are terminals and --json was not given, and otherwise returns true.
 * False: the answer was not yes, and "Nothing was changed." has been printed. */
bool confirm_prompt(const struct cli *cli, const char *text);

#endif
