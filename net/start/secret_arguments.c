#include "net/start/secret_arguments.h"

#include "core/config/config.h"
#include "io/real/console.h"

bool secret_arguments_hide(int argc, char **argv)
{
    for (int i = 1; i < argc; i++) {
        char *original = argv[i], *equals = strchr(original, '=');
        if (strcmp(argv[i - 1], "--override") != 0 || equals == NULL)
            continue;
        const struct config_key *key = config_broker_key(slice_of(original, (size_t)(equals - original)));
        if (key != NULL && !config_key_sensitive(key))
            continue;
        argv[i] = console_alloc(strlen(original) + 1);
        if (argv[i] == NULL)
            return false;
        memcpy(argv[i], original, strlen(original) + 1);
        memset(equals + 1, '*', strlen(equals + 1));
    }
    return true;
}
