/* net/tools/cli/group/group_delete.h -- `ringmain group delete`, by name or by pattern, state and age.
 *
 * Core: the command line's one thread. Memory: cli->arena. Errors: false, after the reason has been printed.
 */
#ifndef RINGMAIN_NET_TOOLS_CLI_GROUP_GROUP_DELETE_H
#define RINGMAIN_NET_TOOLS_CLI_GROUP_GROUP_DELETE_H

#include "net/tools/cli/cli.h"

/* A group is selected if it meets every condition that is given. The names are the command's words. */
struct group_selection {
    const char *pattern; /* a regular expression for the whole group id */
    const char *const *states;
    int state_count;
    int64_t idle_ms; /* -1: any */
    bool is_dry_run, is_confirmed;
};

bool group_delete_selected(struct cli *cli, const struct group_selection *selection);
/* A number with the unit ms, s, m, h or d. Keeps *ms if the text is NULL. */
bool group_parse_age(const char *text, int64_t *ms);

#endif
