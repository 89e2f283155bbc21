/* net/tools/cli/completion_names.h -- `ringmain __complete topics|groups`, from which completion.bash takes names.
 *
 * Each line of the output is the text that bash inserts for one name, quoted so that the shell reads it as that name.
 * Topics need one Metadata request to any broker. For groups, all brokers are asked at once, and each response is
 * printed as it arrives, because the script kills the command when its time is over.
 *
 * Thread: the command line's. Errors: a broker that does not respond is left out.
 */
#ifndef RINGMAIN_NET_TOOLS_CLI_COMPLETION_NAMES_H
#define RINGMAIN_NET_TOOLS_CLI_COMPLETION_NAMES_H

int completion_names_command(int argc, char **argv);

#endif
