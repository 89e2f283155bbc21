/* net/start/config_providers.h -- replaces ${provider:[path:]key} in the values of a node's or a client's settings.
 *
 *   FileConfigProvider        ${file:/etc/secrets.properties:password}   a key of a properties file
 *   DirectoryConfigProvider   ${dir:/etc/secrets:password}               the whole content of a file
 *   EnvVarConfigProvider      ${env:PASSWORD}                            an environment variable
 *
 * As in Kafka, only the names in config.providers count, and a replacement is not searched again. Kafka leaves a
 * variable that has no value in place; here that is an error, since the text of the variable would become a password.
 *
 * Blocks. Memory: the arena. Errors are added to `problems`, and never include a resolved value.
 * Rules: KIP-297, KIP-632, KIP-887, KIP-993; Kafka's ConfigTransformer.
 */
#ifndef RINGMAIN_NET_START_CONFIG_PROVIDERS_H
#define RINGMAIN_NET_START_CONFIG_PROVIDERS_H

#include "core/config/config.h"
#include "io/reactor/fs.h"

/* Also removes the config.providers.* settings, which have no further use. */
enum err config_providers_resolve(struct fs *fs, struct arena *arena, struct config_settings *settings,
                                  struct config_problems *problems) MUST_CHECK;

#endif
