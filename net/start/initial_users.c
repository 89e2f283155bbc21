#include "net/start/initial_users.h"

#include "net/start/scram_argument.h"

#include <stdio.h>

enum err initial_users_read(struct io *io, const struct broker_config *config, struct arena *arena,
                            struct meta_records *records, char why[512])
{
    char cause[512];
    const char *rest = config->ringmain_initial_scram_users != NULL ? config->ringmain_initial_scram_users : "";
    for (rest += strspn(rest, "; \t"); *rest != '\0'; rest += strspn(rest, "; \t")) {
        const char *end = strstr(rest, "];");
        size_t length = end != NULL ? (size_t)(end + 1 - rest) : strlen(rest);
        if (!scram_argument_parse(io, slice_of(rest, length), arena, records, cause)) {
            snprintf(why, 512, "ringmain.initial.scram.users: %.470s", cause);
            return ERR_INVALID;
        }
        rest += length;
    }
    return ERR_OK;
}
