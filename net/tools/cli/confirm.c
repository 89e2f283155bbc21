#include "net/tools/cli/confirm.h"

#include <strings.h>

bool confirm_prompt(const struct cli *cli, const char *text)
{
    char line[64];
    const char *why;
    size_t length;
    if (cli->json || !console_input_is_terminal() || !console_is_terminal())
        return true;
    fflush(stdout);
    fprintf(stderr, "%s [y/N] ", text);
    if (!console_read(stdin, line, sizeof line - 1, &length, &why)) /* a terminal returns one line per read */
        return cli_error("No answer: %s. Nothing was changed.", why);
    line[length] = '\0';
    return strcasecmp(line, "y\n") == 0 || strcasecmp(line, "yes\n") == 0 || cli_error("Nothing was changed.");
}
