/* core/auth/login/config_providers.h -- replaces ${provider:[path:]key} in the values of a node's or a client's
 * settings.
 *
 *   FileConfigProvider        ${file:/etc/secrets.properties:password}   a key of a properties file
 *   DirectoryConfigProvider   ${dir:/etc/secrets:password}               the whole content of a file
 *   EnvVarConfigProvider      ${env:PASSWORD}                            an environment variable
 *
 * As in Kafka, only the names in config.providers count, and a replacement is not searched again. Kafka leaves a
 * variable that has no value in place; here that is an error, since the text of the variable would become a password.
 * In a secret, so is a variable of no provider. The text of a secret with such an error is discarded.
 *
 * Blocks. Memory: the arena. Errors are added to `problems`, and never include a resolved value.
 * Rules: KIP-297, KIP-632, KIP-887, KIP-993; Kafka's ConfigTransformer.
 */
#ifndef RINGMAIN_CORE_AUTH_LOGIN_CONFIG_PROVIDERS_H
#define RINGMAIN_CORE_AUTH_LOGIN_CONFIG_PROVIDERS_H

#include "core/config/config.h"
#include "io/reactor/fs.h"

/* Also removes the config.providers.* settings, which have no further use. */
enum err config_providers_resolve(struct fs *fs, struct arena *arena, struct config_settings *settings,
                                  struct config_problems *problems) MUST_CHECK;

/* Whether the text has ${name} or ${name:...}. */
bool config_has_placeholder(struct slice text);

struct config_resolved {
    struct config_layers layers;
    struct config_problems problems; /* each begins with the name of its setting, whose value is then unusable */
    struct config_settings _node, _broker;
};

/* The layers of a running node, with the current values of the variables in the TLS settings of its file and in its
 * dynamic TLS and SASL settings. `unresolved` is the file as it was before config_providers_resolve, or NULL.
 * As in Kafka, dynamic settings may declare providers, but not if the file restricts what one of its own may read. */
enum err config_providers_resolve_layers(struct fs *fs, struct arena *arena, const struct config_settings *unresolved,
                                         const struct config_layers *layers,
                                         struct config_resolved *resolved) MUST_CHECK;
/* Why a variable in the setting with that name has no value; NULL: all have one. */
const char *config_resolved_problem(const struct config_resolved *resolved, const char *name);

#endif
