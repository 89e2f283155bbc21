/* net/tools/cli/profile/endpoints.h -- the brokers and the schema registry that a profile names.
 *
 * Only the placeholders of the keys that are needed are replaced, so a login that is not used need not be available.
 * Blocks. Memory: cli_value_arena. Errors: false, after printing the reason without any value.
 */
#ifndef RINGMAIN_NET_TOOLS_CLI_PROFILE_ENDPOINTS_H
#define RINGMAIN_NET_TOOLS_CLI_PROFILE_ENDPOINTS_H

#include "net/tools/cli/profile/store.h"

/* The URL includes the login. Each is NULL if the profile does not set it. */
struct profile_registry {
    const char *url, *ca_file, *trusted_pem;
};

bool profile_brokers_are_valid(const char *brokers); /* as cli_value_brokers returns them; prints nothing */
bool profile_brokers(struct cli *cli, const struct profile *profile, const char **brokers);
bool profile_registry(struct cli *cli, const struct profile *profile, struct profile_registry *registry);

#endif
