/* The defaults of the options that say which cluster a command uses. */
#include "net/tools/cli/options/parser.h"

#include <stdlib.h>

const char *environment_variable(const char *name)
{
    const char *value = getenv(name);
    return value == NULL || *value == '\0' ? NULL : value;
}

const char *environment_bootstrap(void)
{
    return environment_variable("RINGMAIN_BOOTSTRAP");
}

/* The command line comes before the environment, also if its address is the bootstrap.servers of its file. The names do
 * not begin with KAFKA_, because a broker in a container takes those as settings. */
bool environment_apply(struct parser *parser)
{
    struct cli *cli = parser->cli;
    bool has_option = parser_has_any(parser, "--bootstrap");
    const char *bootstrap = has_option ? NULL : environment_bootstrap();
    cli->has_bootstrap = has_option || (bootstrap != NULL && cli->command_config == NULL);
    cli->has_bootstrap_option = has_option;
    cli->has_command_config_option = cli->command_config != NULL;
    if (cli->command_config == NULL)
        cli->command_config = environment_variable("RINGMAIN_COMMAND_CONFIG");
    return bootstrap == NULL || parser_set(parser, "--bootstrap", bootstrap);
}
