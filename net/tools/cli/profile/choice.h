/* net/tools/cli/profile/choice.h -- decides whether a command uses the selected profile. docs/profiles.md has the
 * rules.
 *
 * A profile's login and registry are used only with the profile's own brokers. Options and variables win over a
 * profile, except that --profile, being an option, wins over the variables.
 *
 * Blocks. Memory: cli_value_arena. Errors: false, after printing the reason.
 */
#ifndef RINGMAIN_NET_TOOLS_CLI_PROFILE_CHOICE_H
#define RINGMAIN_NET_TOOLS_CLI_PROFILE_CHOICE_H

#include "net/tools/cli/profile/endpoints.h"

bool profile_is_named(const struct cli *cli); /* by --profile */
/* For cli_connect, before --command-config is applied. If the profile is used, it sets cli->used_profile and the
 * client's address, and the profile becomes cli->command_config unless there is one. */
bool profile_choose(struct cli *cli) MUST_CHECK;
/* For a command that uses or names a profile, and has no --schema-registry. A URL of NULL stands for the cluster's
 * registry. */
bool profile_choose_registry(struct cli *cli, struct profile_registry *registry) MUST_CHECK;

#endif
