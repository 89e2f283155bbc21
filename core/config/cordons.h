/* core/config/cordons.h -- the value of cordoned.log.dirs (KIP-1066): "*", or entries of log.dirs, separated by commas.
 *
 * Paths are compared as text, without trailing slashes. A NULL setting is an empty one. Pure; any core.
 */
#ifndef RINGMAIN_CORE_CONFIG_CORDONS_H
#define RINGMAIN_CORE_CONFIG_CORDONS_H

#include "core/config/config.h"

bool cordons_include(const char *setting, struct slice path);
bool cordons_include_all(const char *setting); /* it is "*" */
/* NULL if the setting is valid for the log directories of this node; else the reason, a sentence. */
const char *cordons_problem(const char *setting, const struct broker_config *config);

#endif
