/* core/config/tiered.h -- the rule between a broker's local and total retention, for changes at run time.
 *
 * Pure; any thread. Rules: Kafka's DynamicLogConfig.validateReconfiguration.
 */
#ifndef RINGMAIN_CORE_CONFIG_TIERED_H
#define RINGMAIN_CORE_CONFIG_TIERED_H

#include "core/config/config.h"

/* False: log.local.retention.ms or .bytes exceeds the total retention. */
bool config_check_local_retention(const struct broker_config *broker, char why[CONFIG_WHY_SIZE]) MUST_CHECK;

#endif
