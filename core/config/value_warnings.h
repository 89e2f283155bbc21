/* core/config/value_warnings.h -- valid values of broker keys that do not have the effect that their author expects.
 * Earlier releases accepted them, so they are not refused. Pure. */
#ifndef RINGMAIN_CORE_CONFIG_VALUE_WARNINGS_H
#define RINGMAIN_CORE_CONFIG_VALUE_WARNINGS_H

#include "io/base/why.h"

enum { CONFIG_BROKER_REPLICAS_MAX = 100000 };

/* False: `why` has the warning, which names the key. */
bool config_value_has_full_effect(const char *name, const char *value, char why[WHY_SIZE]) MUST_CHECK;

#endif
