#include "io/real/shared_library.h"

#include <dlfcn.h>
#include <stdio.h>
#include <string.h>

bool shared_library_load(const char *file, const struct shared_symbol *symbols, size_t count,
                         char why[SHARED_LIBRARY_WHY_SIZE])
{
    void *library = dlopen(file, RTLD_NOW | RTLD_LOCAL);
    if (library == NULL) {
        snprintf(why, SHARED_LIBRARY_WHY_SIZE, "%s", dlerror());
        return false;
    }
    for (size_t i = 0; i < count; i++) {
        void *address = dlsym(library, symbols[i].name);
        if (address == NULL) {
            snprintf(why, SHARED_LIBRARY_WHY_SIZE, "%s has no symbol %s", file, symbols[i].name);
            return false;
        }
        memcpy(symbols[i].pointer, &address, sizeof address);
    }
    return true;
}
