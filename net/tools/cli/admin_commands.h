/* net/tools/cli/admin_commands.h -- the commands that replace Kafka's scripts for records, lag, features, log
 * directories and quotas, and the debug bundle. Each has a file of its own and follows the conventions of cli.h.
 */
#ifndef RINGMAIN_NET_TOOLS_CLI_ADMIN_COMMANDS_H
#define RINGMAIN_NET_TOOLS_CLI_ADMIN_COMMANDS_H

#include "net/tools/cli/cli.h"

int features_command(int argc, char **argv);
int log_dirs_command(int argc, char **argv);
int scrub_command(int argc, char **argv);
int quota_command(int argc, char **argv);
int bundle_command(int argc, char **argv);

/* Subcommands of `topic` and `group`, after cli_connect. */
struct delete_records_options {
    const char *offset, *timestamp, *partition;
    bool is_all;
};
int topic_delete_records(struct cli *cli, const struct delete_records_options *options, bool is_dry_run);

struct group_lag_options {
    int64_t interval_ms;
    int64_t count; /* of samples; 0: until it is interrupted */
};
bool group_lag(struct cli *cli, const struct group_lag_options *options);

#endif
