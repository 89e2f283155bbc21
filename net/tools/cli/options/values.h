/* net/tools/cli/options/values.h -- durations, sizes, times and addresses as people type them.
 *
 * What the help calls an option's value decides which units it takes. cli_parse converts it, so a command reads a plain
 * number. A text that cannot be converted stays as it is, and the command or the broker reports it.
 *
 *   MS, S, SECONDS   90s, 7d, 1h30m, PT1H
 *   DURATION         the same, converted to a number with the unit ms
 *   BYTES, SIZE      64K, 1GiB, 1GB; all units are powers of 1024
 *   KEY=...          of --set, --config and --override: either, by the end of the key's name
 *   TIME             is not converted, because an age needs the clock; see cli_time_parse
 *
 * Core: the command line's one thread. Memory: converted texts are in cli_value_arena, which lives as long as argv.
 */
#ifndef RINGMAIN_NET_TOOLS_CLI_OPTIONS_VALUES_H
#define RINGMAIN_NET_TOOLS_CLI_OPTIONS_VALUES_H

#include "net/tools/cli/cli.h"

struct arena *cli_value_arena(void);
const char *cli_value_convert(const struct cli_option *option, const char *text); /* NULL: out of memory */
/* A list of brokers as HOST:PORT,HOST:PORT. NULL: out of memory. */
const char *cli_value_brokers(const char *text);
bool cli_value_duration(const char *text, int64_t *duration_ms); /* it needs a unit */
/* For the help: a line about the option's units, or NULL. */
const char *cli_value_help(const struct cli_option *option);

struct cli_time {
    int64_t ms; /* since 1970, or before now */
    bool is_age;
    bool is_doubtful; /* a number that is probably in another unit; a warning has been printed */
};

/* Keeps *moment if the text is NULL. False: the error has been printed. */
bool cli_time_parse(const char *option, const char *text, struct cli_time *moment);
int64_t cli_time_ms(struct cli_time moment, int64_t now_ms);

#endif
