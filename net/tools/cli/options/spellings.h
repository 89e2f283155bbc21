/* net/tools/cli/options/spellings.h -- the names that rpk and Kafka's scripts have for Ringmain's commands. Pure. */
#ifndef RINGMAIN_NET_TOOLS_CLI_OPTIONS_SPELLINGS_H
#define RINGMAIN_NET_TOOLS_CLI_OPTIONS_SPELLINGS_H

/* Rearranges the program's arguments into the command's own name and what follows it. Returns the index of that name,
 * which is `argc` if there is none. */
int spellings_find_command(int argc, char **argv);
/* For a subcommand of rpk that would mean something else here. NULL: there is no advice. */
const char *spellings_advice(const char *command, const char *subcommand);

#endif
