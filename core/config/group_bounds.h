/* core/config/group_bounds.h -- the rules between the keys of group_coordinator.def.
 *
 * Kafka refuses to start when one is broken. Here it is a warning and the value is used, because earlier releases
 * started with any combination. Pure; any thread. Rules: Kafka 4.3's GroupCoordinatorConfig and ShareGroupConfig.
 */
#ifndef RINGMAIN_CORE_CONFIG_GROUP_BOUNDS_H
#define RINGMAIN_CORE_CONFIG_GROUP_BOUNDS_H

#include "core/config/config.h"

enum err group_bounds_check(const struct broker_config *config, struct arena *arena, struct config_problems *problems,
                            const struct config_settings *node) MUST_CHECK;
/* Whether the key is a list of assignors, and the value names one that is not built in. */
bool group_bounds_names_plugin(const char *key, const char *value);

#endif
