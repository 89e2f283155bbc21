#include "net/start/exit_code.h"

#include "io/base/check.h"
#include "io/base/err.h"

#include <string.h>

/* The loaders of settings, key stores and logins return one code for all their failures, and quote the system error. */
bool exit_code_may_pass(const char *message)
{
    static const enum err system_errors[] = {ERR_NOT_FOUND,     ERR_ACCESS,  ERR_IO,   ERR_AGAIN,       ERR_NO_MEMORY,
                                             ERR_NO_DESCRIPTOR, ERR_TIMEOUT, ERR_BUSY, ERR_UNREACHABLE, ERR_CLOSED};
    static const char *const others[] = {
        "is not valid before",       /* the clock may not have been set yet */
        "the keytab cannot be used", /* Kerberos reads that file, and has texts of its own */
    };
    for (size_t i = 0; i < COUNT_OF(system_errors); i++)
        if (strstr(message, err_text(system_errors[i])) != NULL)
            return true;
    for (size_t i = 0; i < COUNT_OF(others); i++)
        if (strstr(message, others[i]) != NULL)
            return true;
    return false;
}
