/* net/tools/cli/key_hints.h -- "did you mean" for the configuration keys on a command line.
 *
 * The hint goes to standard error and the request is sent unchanged, because the broker may know keys that this program
 * does not. A broker stores an unknown dynamic key of its own without an error, as Kafka does.
 */
#ifndef RINGMAIN_NET_TOOLS_CLI_KEY_HINTS_H
#define RINGMAIN_NET_TOOLS_CLI_KEY_HINTS_H

/* Each of `settings` is KEY=VALUE. */
void key_hints_for_topic(const char *const *settings, int count);
void key_hints_for_broker(const char *const *settings, int count);

#endif
