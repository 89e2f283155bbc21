/* net/start/environment.h -- `ringmain start --env`: the configuration from variables, as in Kafka's container images.
 *
 *   KAFKA_LOG_DIRS, KAFKA_CFG_LOG_DIRS -> log.dirs          `_` is `.`, `__` is `_`, and `___` is `-`
 *   CLUSTER_ID                         -> the id with which empty directories are formatted
 *
 * KAFKA_CFG_ (Bitnami's prefix) takes precedence. Variables for the JVM, and those that Kubernetes derives from a
 * Service named kafka, are left out.
 *
 * All functions block. Memory: the arena. Errors: ERR_NO_MEMORY; everything else is added to `problems`.
 * Rules: KafkaDockerWrapper and the `configure` script of Apache Kafka's image; libkafka.sh of Bitnami's.
 */
#ifndef RINGMAIN_NET_START_ENVIRONMENT_H
#define RINGMAIN_NET_START_ENVIRONMENT_H

#include "core/config/config.h"
#include "io/reactor/fs.h"

/* Adds the variables to `settings`, replacing those that are there. `variables` is like environ(7). */
enum err environment_read(char *const *variables, struct fs *fs, struct arena *arena, struct config_settings *settings,
                          struct config_problems *problems) MUST_CHECK;
/* A password file that a variable names must exist only if a listener has TLS. */
enum err environment_check_password_files(char *const *variables, struct fs *fs, const struct broker_config *config,
                                          struct arena *arena, struct config_problems *problems) MUST_CHECK;
/* Fills in `listeners`, if it is not set, so that the node can be reached from outside of its container. */
enum err environment_default_listeners(struct arena *arena, struct config_settings *settings) MUST_CHECK;
/* Formats the directories if all of them are empty. Returns false after logging an error, also if they belong to a
 * cluster other than CLUSTER_ID. */
bool environment_format(char *const *variables, struct io *io, struct arena *arena,
                        const struct broker_config *config) MUST_CHECK;

enum { ENVIRONMENT_SECRET_COUNT = 5 }; /* the variables that name a file with a store or its password */
/* NULL: that variable is not set or names a store, or there is no memory. */
const char *environment_password_file(char *const *variables, int index, struct arena *arena);

#endif
