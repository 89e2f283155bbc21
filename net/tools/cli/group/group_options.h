/* net/tools/cli/group/group_options.h -- the options of `ringmain group`, and the partitions that they select.
 *
 * Core: the command line's one thread. Memory: cli->arena. Errors: false, after the reason has been printed.
 */
#ifndef RINGMAIN_NET_TOOLS_CLI_GROUP_GROUP_OPTIONS_H
#define RINGMAIN_NET_TOOLS_CLI_GROUP_GROUP_OPTIONS_H

#include "net/tools/cli/admin_commands.h"
#include "net/tools/cli/group/group_view.h"

struct group_options {
    const char *states[CLI_REPEAT_MAX], *topics[CLI_REPEAT_MAX];
    int state_count, topic_count;
    const char *type, *partition, *offset, *timestamp, *duration, *pattern, *age;
    const char *shift, *file, *source_group;
    bool earliest, latest, current, exports, executes, dry_run, is_confirmed;
    struct group_lag_options lag;
};

/* Adds the partitions of --topic with their committed offsets. Without --topic: all that the group has offsets of. */
bool group_choose_partitions(struct group_view *view, const struct group_options *options);

#endif
