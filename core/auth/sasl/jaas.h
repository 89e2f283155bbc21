/* core/auth/sasl/jaas.h -- Java's JAAS login configuration: the value of sasl.jaas.config, and login files.
 *
 *   a value   MODULE FLAG key="value" key=word ... ;
 *   a file    SECTION { MODULE FLAG ... ; MODULE FLAG ... ; }; SECTION { ... };
 *
 * Pure. Memory: everything is copied into the arena. Errors: ERR_INVALID with a line number and a static text. No part
 * of the input is quoted, because after a missing quotation mark any part may be a password.
 * Kafka: JaasConfig. Java: sun.security.provider.ConfigFile and the escapes of StreamTokenizer.
 */
#ifndef RINGMAIN_CORE_AUTH_SASL_JAAS_H
#define RINGMAIN_CORE_AUTH_SASL_JAAS_H

#include "io/base/arena.h"
#include "io/base/bytes.h"
#include "io/base/err.h"

struct jaas_option {
    const char *name, *value;
    const struct jaas_option *next; /* the one before it in the text */
};

struct jaas_module {
    const char *section; /* NULL in a value */
    const char *name;    /* of the Java class */
    const struct jaas_option *options;
    const struct jaas_module *next; /* the one after it in the text */
};

struct jaas_error {
    int line;
    const char *text;
};

enum err jaas_parse_value(struct slice text, struct arena *arena, const struct jaas_module **module,
                          struct jaas_error *error) MUST_CHECK;
/* *modules: those of all sections; NULL if there is none. */
enum err jaas_parse_file(struct slice text, struct arena *arena, const struct jaas_module **modules,
                         struct jaas_error *error) MUST_CHECK;
/* The last option of that name. NULL: there is none, or the module is NULL. */
const char *jaas_option(const struct jaas_module *module, const char *name);

#endif
